//! The update of the pins screen: opening, typing, and the checks and drafts after a pause.

use crate::action::{Action, KeyContext};
use crate::clusters::ClusterId;
use crate::config::KeyMatch;
use crate::dialogs::picker::is_typing;
use crate::dialogs::state::{Dialog, TextDialog};
use crate::layout;
use crate::msg::{Effect, Msg};
use crate::screens::pins::completion::{select_tag, under_cursor};
use crate::screens::pins::editor::Editor;
use crate::screens::pins::state::{EditedPins, PinsMode, PinsPane, PinsState, QUIET, SavedDraft};
use crate::screens::pins::view::images_length;
use crate::screens::{ActionOutcome, NavigationTarget};
use crate::selection::Selection;
use crate::state::{ClusterState, Screen, State};
use pinnace_core::finding::Severity;
use pinnace_core::pins::{self, PinScope};
use pinnace_core::plan::{Goal, plural};
use pinnace_core::sanitize::clean;
use pinnace_core::size::size;
use pinnace_core::swarm::GroupKey;

use crate::update::body;
use crate::update::copy;
use crate::update::motion;

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Plan,
    Action::Revert,
    Action::Complete,
    Action::SelectTag,
    Action::Undo,
    Action::Redo,
    Action::LeaveEditor,
    Action::Edit,
    Action::NextPane,
    Action::PreviousPane,
    Action::NextTrouble,
    Action::PreviousTrouble,
    Action::Copy,
    Action::Details,
    Action::Open,
];

/// The largest text of pins that can be typed or pasted, in bytes. The journal keeps it twice in one config of the swarm,
/// which holds at most 1,023,999 bytes (observed on Docker Engine 20.10 and 28.5).
const LARGEST: usize = 400_000;

/// Opens the pins of the selected group, with the cursor on the selected service.
pub(crate) fn open(state: &mut State, effects: &mut Vec<Effect>) {
    let Selection { cluster, group: Some(group), service, .. } = Selection::of(state) else { return };
    let service = service.map(|service| service.name);
    effects.push(Effect::LoadDraft { cluster, group: group.clone() });
    state.screens.push(Screen::Pins(Box::new(PinsState {
        cluster,
        group,
        service,
        text: None,
        draft: SavedDraft::Asked,
        mode: PinsMode::Editing,
        pane: PinsPane::Text,
        top: 0,
        complete: None,
    })));
}

/// Stores the answer to the look-up of the draft.
pub(crate) fn take_draft(state: &mut State, cluster: ClusterId, group: &GroupKey, kept: &SavedDraft) {
    for screen in &mut state.screens {
        if let Screen::Pins(pins) = screen
            && pins.cluster == cluster
            && pins.group == *group
            && pins.draft == SavedDraft::Asked
        {
            pins.draft = kept.clone();
        }
    }
}

/// Updates the pins screens after every message: opens a text whose data is complete, checks the text on the
/// screen, and saves drafts after the pause. `moved` means that something was observed or learned.
pub(crate) fn after_message(state: &mut State, moved: bool, effects: &mut Vec<Effect>) {
    let now = state.now;
    let count = state.screens.len();
    for (at, screen) in state.screens.iter_mut().enumerate() {
        let Screen::Pins(screen) = screen else { continue };
        let Some(cluster) = state.clusters.get(screen.cluster) else { continue };
        if let Some(text) = screen.text.as_mut().filter(|_| moved) {
            text.has_news = true;
        }
        if screen.text.as_ref().is_some_and(|text| text.edited.is_some_and(|at| now.since(at) >= QUIET)) {
            flush(screen, effects);
        }
        // A pins screen below another screen is parsed and checked when it is on top again.
        if at + 1 == count {
            follow(screen, cluster);
            // The list of images is that of the text as it is.
            let is_listing = screen.complete.is_some();
            if let Some(text) = screen.text.as_mut().filter(|text| is_listing || !text.can_wait()) {
                text.check(&screen.group, cluster);
            }
        }
    }
}

/// Opens the text once its data is complete. Later, follows changes of the pins in force; edited pins stay.
fn follow(screen: &mut PinsState, cluster: &ClusterState) {
    let world = &cluster.world;
    let Some(in_force) = world.knows_journal().then(|| world.history(&screen.group).pins().ok()).flatten() else {
        return;
    };
    let service = screen.service.as_ref().and_then(|name| world.service_named(name));
    let unedited = || match (in_force, service) {
        (None, _) => pins::template(world, &screen.group),
        (Some(text), Some(service)) => pins::with_place_for(text, &screen.group, service),
        (Some(text), None) => text.to_owned(),
    };
    match &mut screen.text {
        None if screen.draft != SavedDraft::Asked => {
            let mut text = EditedPins::open(in_force, &unedited(), &screen.draft);
            text.go_to(&keys_of(cluster, screen));
            screen.text = Some(text);
        }
        Some(text) => {
            let (is_edited, cursor) = (text.is_edited(), text.editor.cursor());
            if text.follow(in_force) {
                let fresh = EditedPins::open(in_force, &unedited(), &SavedDraft::None);
                if is_edited {
                    // A draft that is discarded gives way to the pins in force by then.
                    text.start = fresh.start;
                } else {
                    *text = fresh;
                    text.editor.jump(cursor.0, cursor.1);
                }
            }
        }
        None => {}
    }
}

/// Saves the draft, or deletes it if the text is unchanged; ends the pause, so that images are looked up.
fn flush(screen: &mut PinsState, effects: &mut Vec<Effect>) {
    let Some(text) = &mut screen.text else { return };
    text.edited = None;
    let (cluster, group) = (screen.cluster, screen.group.clone());
    if !text.is_edited() {
        if text.saved.take().is_some() {
            effects.push(Effect::DropDraft { cluster, group });
        }
    } else if !text.saved.as_ref().is_some_and(|saved| text.editor.is(saved)) {
        let text = pins::store_draft(text.saved.insert(text.editor.text()), text.in_force_text.as_deref());
        effects.push(Effect::SaveDraft { cluster, group, text });
    }
}

/// Saves the typed text of every pins screen.
pub(crate) fn flush_all(state: &mut State, effects: &mut Vec<Effect>) {
    for screen in &mut state.screens {
        if let Screen::Pins(screen) = screen
            && screen.text.as_ref().is_some_and(|text| text.edited.is_some())
        {
            flush(screen, effects);
        }
    }
}

/// Deletes the draft of a group after its pins were applied.
pub(crate) fn applied(state: &mut State, cluster: ClusterId, group: &GroupKey, effects: &mut Vec<Effect>) {
    let mine =
        |screen: &Screen| matches!(screen, Screen::Pins(pins) if pins.cluster == cluster && pins.group == *group);
    // If the group's pins are open again, that is a new edit, and its draft stays.
    if !state.screens.iter().any(mine) {
        effects.push(Effect::DropDraft { cluster, group: group.clone() });
    }
}

/// Returns whether a message only edits the text of the pins, so that the thousandth of many costs no more than the first.
pub(crate) fn is_typed(state: &State, msg: &Msg) -> bool {
    let (true, KeyContext::Editor, Msg::Key(key)) = (state.pending.is_empty(), state.context(), msg) else {
        return false;
    };
    match state.config.keymap.lookup(KeyContext::Editor, std::slice::from_ref(key)) {
        KeyMatch::Run(action) => is_typing(action),
        KeyMatch::None => key.text().is_some(),
        KeyMatch::Pending => false,
    }
}

/// Returns the text that takes typed input, if one does.
fn typing(state: &mut State) -> Option<&mut EditedPins> {
    match (&state.modal, state.screens.last_mut()) {
        (None, Some(Screen::Pins(screen))) if screen.mode == PinsMode::Editing => screen.text.as_mut(),
        _ => None,
    }
}

/// Changes the text that takes typed input; returns false if none does.
pub(crate) fn edit(state: &mut State, change: impl FnOnce(&mut Editor)) -> bool {
    let now = state.now;
    let Some(text) = typing(state) else { return false };
    let before = text.editor.edits();
    change(&mut text.editor);
    if text.editor.edits() != before {
        text.edited = Some(now);
    }
    true
}

/// Inserts a typed character, if a text takes input and has room.
pub(crate) fn type_in(state: &mut State, c: char) {
    if has_room(state, c.len_utf8()) {
        edit(state, |editor| editor.insert(c));
    }
}

/// Returns whether so many bytes can be added to the text; else says that it is full.
fn has_room(state: &mut State, more: usize) -> bool {
    let Some(text) = typing(state) else { return true };
    if text.editor.size() + more <= LARGEST {
        return true;
    }
    let text = format!("not inserted: pins can have at most {}", size(LARGEST as u64));
    state.say(Severity::Warning, text, "remove lines that are not needed");
    false
}

/// Inserts a pasted text; returns false if no text takes input.
///
/// A database spec from pgEdge's API is converted to a pin document. Other JSON is rejected: it is no pin
/// document, and it may contain passwords, which a draft would store on disk.
pub(crate) fn paste(state: &mut State, pasted: &str) -> bool {
    if typing(state).is_none() {
        return false;
    }
    if !pins::is_json(pasted) {
        // Half of a document would be another one: all of it is inserted, or nothing.
        return !has_room(state, pasted.len()) || edit(state, |editor| editor.paste(pasted));
    }
    let Some(Screen::Pins(screen)) = state.screens.last() else { return false };
    let Some(cluster) = state.clusters.get(screen.cluster) else { return false };
    match pins::import(pasted, &screen.group, &cluster.world) {
        Err(error) => state.say(Severity::Warning, format!("not pasted: {error}"), error.hint()),
        Ok(taken) if taken.text.len() > LARGEST => {
            state.say(Severity::Warning, format!("not pasted: pins can have at most {}", size(LARGEST as u64)), "");
        }
        Ok(taken) => {
            let count = taken.remarks.len();
            for remark in &taken.remarks {
                state.say(Severity::Info, remark.message.clone(), remark.hint.clone());
            }
            edit(state, |editor| {
                editor.replace(&taken.text);
                editor.jump(0, 0);
            });
            let more =
                if count == 0 { String::new() } else { format!("; press m for {count} {}", plural(count, "finding")) };
            state.say(Severity::Info, taken.told, format!("press ctrl-z to undo it{more}"));
        }
    }
    true
}

pub(crate) fn run(state: &mut State, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
    let parts = layout::pins(state.size, body(state));
    let page = usize::from(parts.text.height);
    let mut typed = false;
    edit(state, |editor| typed = editor.run(action, page));
    if typed {
        return ActionOutcome::Handled;
    }
    let Some(Screen::Pins(screen)) = state.screens.last_mut() else { return ActionOutcome::NotMine };
    match action {
        Action::Plan => {
            if let Some(opening) = planned(state, effects) {
                return ActionOutcome::Open(opening);
            }
        }
        Action::Revert => revert(state, effects),
        Action::Complete => {
            if let Some(text) = screen.text.as_mut().filter(|text| under_cursor(text).is_none()) {
                select_tag(text);
            }
            crate::screens::pins::completion_update::open(state);
        }
        Action::SelectTag => {
            screen.complete = None;
            if let Some(text) = &mut screen.text {
                select_tag(text);
            }
        }
        Action::LeaveEditor => {
            screen.mode = PinsMode::Reading;
            flush(screen, effects);
        }
        Action::Edit => (screen.mode, screen.pane) = (PinsMode::Editing, PinsPane::Text),
        Action::NextPane | Action::PreviousPane => {
            screen.pane = if screen.pane == PinsPane::Text { PinsPane::Images } else { PinsPane::Text };
        }
        Action::NextTrouble | Action::PreviousTrouble => next_trouble(screen, action == Action::NextTrouble),
        Action::Copy => {
            if let Some(text) = screen.text.as_ref().map(|text| text.editor.text()) {
                copy(state, &text, effects);
            }
        }
        Action::Details => details(state),
        _ if screen.pane == PinsPane::Images => {
            let area = if parts.is_both() { parts.images } else { parts.text };
            let mut top = screen.top;
            let is_motion = motion::slide(&mut top, action, images_length(state, area), below_heading(area));
            if let Some(Screen::Pins(screen)) = state.screens.last_mut() {
                screen.top = top;
            }
            return ActionOutcome::handled(is_motion);
        }
        _ => {
            let text = screen.text.as_mut();
            return ActionOutcome::handled(text.is_some_and(|text| text.editor.run(action, page)));
        }
    }
    ActionOutcome::Handled
}

/// Returns the height of a list with a heading in this area.
fn below_heading(area: layout::ScreenArea) -> usize {
    usize::from(area.height.saturating_sub(1))
}

fn next_trouble(screen: &mut PinsState, forward: bool) {
    let Some(text) = &mut screen.text else { return };
    let mut lines: Vec<usize> = text.placed.iter().map(|placed| text.line_of(placed.at.start)).collect();
    lines.dedup();
    let here = text.editor.cursor().0;
    let next = if forward {
        lines.iter().find(|line| **line > here).or(lines.first())
    } else {
        lines.iter().rev().find(|line| **line < here).or(lines.last())
    };
    if let Some(line) = next {
        text.editor.jump(*line, 0);
    }
}

/// Opens a dialog with the findings of the cursor's line, or with all findings if the line has none.
fn details(state: &mut State) {
    let Some(Screen::Pins(screen)) = state.screens.last() else { return };
    let Some(text) = &screen.text else { return };
    let line = text.editor.cursor().0;
    let all = |here: bool| text.placed.iter().filter(move |placed| !here || text.line_of(placed.at.start) == line);
    let here = all(true).next().is_some();
    let lines = all(here).flat_map(|placed| {
        let finding = &placed.finding;
        let mut lines = vec![format!("{} {}", finding.severity, clean(&finding.code)), clean(&finding.subject)];
        lines.push(clean(&finding.message));
        if !finding.hint.is_empty() {
            lines.push(format!("hint: {}", clean(&finding.hint)));
        }
        lines.push(String::new());
        lines
    });
    let lines = lines.collect();
    let title = if here { format!("line {}", line + 1) } else { "all findings".to_owned() };
    state.modal = Some(Dialog::Detail(TextDialog { title, lines, top: 0 }));
}

/// Returns the screen of the plan for the edited pins, after saving the draft.
fn planned(state: &mut State, effects: &mut Vec<Effect>) -> Option<NavigationTarget> {
    flush_all(state, effects);
    let Some(Screen::Pins(screen)) = state.screens.last() else { return None };
    let text = screen.text.as_ref()?;
    let goal =
        Goal::Pins { group: screen.group.clone(), text: text.editor.text(), set: std::collections::BTreeSet::new() };
    Some(NavigationTarget::Plan(screen.cluster, goal))
}

/// Restores the pins in force, or the template; undo takes this back like an edit.
fn revert(state: &mut State, effects: &mut Vec<Effect>) {
    let Some(Screen::Pins(screen)) = state.screens.last_mut() else { return };
    let Some(text) = &mut screen.text else { return };
    let cursor = text.editor.cursor();
    text.editor.replace(&text.start.clone());
    text.editor.jump(cursor.0, cursor.1);
    text.from_draft = None;
    flush(screen, effects);
    state.say(Severity::Info, "draft deleted; the text is the pins in force again", "");
}

/// Returns the keys by which the opened service can be pinned, the most specific first.
fn keys_of(cluster: &ClusterState, screen: &PinsState) -> Vec<PinScope> {
    let service = screen.service.as_ref().and_then(|name| cluster.world.service_named(name));
    service.map(|service| pins::keys_of(&screen.group, service)).unwrap_or_default()
}
