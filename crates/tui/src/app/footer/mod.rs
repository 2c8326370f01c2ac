//! The footer: the keys of the current context in the keymap's order; and the last notice, on the line above them.

mod in_trouble;
mod places;

use pinnace_core::change::OperatorCommand;
use pinnace_core::finding::Severity;
use pinnace_core::reference::short;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext, is_command, is_motion};
use crate::app::stack::{self, OpenScreen};
use crate::app::{Dialog, State, resolve_for};
use crate::config::{Binding, StyleRole};
use crate::dialogs::{footer_input, login};
use crate::model::rollback::{RollbackTargetSummary, UndoneParts, selected_rollback, target_summary};
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;
use crate::model::{Model, Notice};
use crate::prompts::{ActionToConfirm, TextDialog};
use crate::screens::change::shown;
use crate::screens::commands::{self, due_images};
use crate::screens::{Destination, FooterPlace, Intent, remedy};
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::wrap::{middle, width};

pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State) {
    let room = usize::from(area.width);
    let mut pen = LineBuilder::new(state.model.theme(), room);
    pen.gap(MARGIN);
    if let Some(Dialog::FooterInput(prompt)) = &state.modal {
        footer_input::put(&mut pen, prompt, &state.model, room);
    } else if let Some(notice) = state.model.notice.as_ref()
        && !state.model.has_notice_line()
    {
        note(&mut pen, notice);
    } else {
        keys(&mut pen, state, room);
    }
    draw(frame, area, 0, &pen.line());
}

fn note(pen: &mut LineBuilder<'_>, notice: &Notice) {
    let role = match notice.severity {
        Severity::Error => StyleRole::Error,
        Severity::Warning => StyleRole::Warning,
        Severity::Info => StyleRole::Info,
    };
    pen.put(role, &notice.text);
    if !notice.hint.is_empty() {
        pen.put(StyleRole::Dim, " · ").put(StyleRole::Hint, &notice.hint);
    }
}

/// Draws the last notice on its line above the keys, if it has one: the keys that it names stay visible.
pub(super) fn notice(frame: &mut Frame<'_>, line: Rect, model: &Model) {
    if let Some(notice) = &model.notice
        && line.height > 0
    {
        let mut pen = LineBuilder::new(model.theme(), usize::from(line.width));
        note(pen.gap(MARGIN), notice);
        draw(frame, line, 0, &pen.line());
    }
}

pub(super) struct FooterKey {
    /// The number of blanks before the entry.
    indent: usize,
    action: Action,
    keys: String,
    label: String,
    /// True if the key works now.
    possible: bool,
    /// True while the place of the key stays empty, because what it confirms was shown just now.
    is_blank: bool,
    /// True if the key opens an unfinished change.
    opens_change: bool,
}

impl FooterKey {
    fn new(action: Action, keys: String, label: String) -> Self {
        Self { indent: 0, action, keys, label, possible: true, is_blank: false, opens_change: false }
    }

    /// Returns the width of the entry with the space around it, in cells.
    fn cells(&self) -> usize {
        width(&self.keys) + width(&self.label) + 3
    }

    /// Returns the number of blanks after the entry.
    fn gap(&self) -> usize {
        if self.label.is_empty() { 1 } else { 2 }
    }
}

/// The actions that the name of a rollback target leaves room for; on a narrow terminal, only for the first ones.
const BESIDE_TARGET: [Action; 7] =
    [Action::Candidates, Action::Logs, Action::Why, Action::NodeActions, Action::ToPin, Action::Pins, Action::Open];

/// The number of those first ones.
const BESIDE_NARROW: usize = 5;

/// The cells before the first key.
pub(super) const MARGIN: usize = 1;

fn keys(pen: &mut LineBuilder<'_>, state: &State, room: usize) {
    for key in shown_keys(state, room) {
        pen.gap(key.indent);
        if key.is_blank {
            pen.gap(width(&key.keys) + 1 + width(&key.label) + key.gap());
            continue;
        }
        let (key_role, label_role) =
            if key.possible { (StyleRole::Key, StyleRole::KeyLabel) } else { (StyleRole::KeyDim, StyleRole::KeyDim) };
        pen.put(key_role, &key.keys).put(StyleRole::KeyLabel, " ").put(label_role, &key.label).gap(key.gap());
    }
}

/// Returns the action whose key is shown at this column.
pub(super) fn action_at(state: &State, column: usize) -> Option<Action> {
    if matches!(state.modal, Some(Dialog::FooterInput(_)))
        || (state.model.notice.is_some() && !state.model.has_notice_line())
    {
        return None;
    }
    let mut start = MARGIN;
    for key in shown_keys(state, usize::from(state.model.size.width)) {
        start += key.indent;
        let end = start + width(&key.keys) + 1 + width(&key.label);
        if (start..end).contains(&column) {
            return Some(key.action);
        }
        start = end + key.gap();
    }
    None
}

/// Returns as many keys as fit; the keys that lead out and to all others are always shown.
fn shown_keys(state: &State, room: usize) -> Vec<FooterKey> {
    let selection = state.selection();
    if !state.pending.is_empty() {
        return continuations(state, &selection, room);
    }
    let context = state.context();
    let mut last = Vec::new();
    let tour = state.model.tour.is_some().then_some((Action::Tour, "tour"));
    // The key out of a screen is always shown, and so are the keys that list all others.
    let label = if stack::is_narrowed(state) { Action::ClearFilter.label() } else { Action::Back.label() };
    let out = (context != KeyContext::Fleet).then_some((stack::way_out(state), label));
    // In a text, `?` is typed: what helps there has to be found by its label.
    let help = if context.takes_text() { "help" } else { "keys" };
    let always = [(Action::Palette, "commands"), (Action::Help, help)];
    for (action, label) in out.into_iter().chain(tour).chain(always) {
        if let Some(keys) = state.model.config.keymap.keys_for(context, action)
            && state.modal.is_none()
        {
            let label = if room < 100 && action == Action::Palette { "" } else { label };
            last.push(FooterKey::new(action, keys.to_string(), label.to_owned()));
        }
    }
    let reserved: usize = last.iter().map(FooterKey::cells).sum();
    let is_named = state.modal.is_none() && state.top().names_rollback_target(&state.model);
    let target = if is_named { target_summary(&state.model, &selection) } else { None };
    let mut wanted = wanted(state, &selection, target.is_some(), room);
    let are_fixed = places::are_fixed(state, room);
    in_trouble::narrow(state, &selection, &mut wanted, if are_fixed { &places::OF_ALL_ROWS } else { &[] });
    if are_fixed {
        return places::arrange(wanted, target.as_ref(), last, room);
    }
    let free = room.saturating_sub(MARGIN + reserved);
    if let Some(target) = &target {
        name_target(target, &mut wanted, free, room);
    }
    fitting(wanted, free).into_iter().chain(last).collect()
}

/// Returns the sequences that begin with the keys pressed so far.
fn continuations(state: &State, selection: &Selection<'_>, room: usize) -> Vec<FooterKey> {
    let bindings = state.model.config.keymap.bindings_for(state.context());
    let mut keys = Vec::new();
    for binding in bindings.iter().filter(|binding| binding.keys.goes_on_after(&state.pending)) {
        let key = footer_key(state, selection, binding, room);
        keys.push(FooterKey { possible: key.possible && !key.is_blank, is_blank: false, ..key });
    }
    keys
}

/// Makes the entry of a binding, from what its action means now.
fn footer_key(state: &State, selection: &Selection<'_>, binding: &Binding<'_>, room: usize) -> FooterKey {
    let action = binding.action;
    let resolution = resolve_for(state, selection, action);
    let opens_change = matches!(resolution, Ok(Intent::Open(Destination::Change { .. })));
    let label = match (&state.modal, action) {
        (Some(dialog), _) => dialog_label(state, dialog, action),
        (_, Action::Rollback) if opens_change => "roll back the change …".to_owned(),
        (_, Action::History) if opens_change => "open the change".to_owned(),
        _ if let Some(label) = state.top().label(&state.model, selection, action) => label,
        (_, Action::Rollback) if selected_rollback(&state.model, selection).is_some_and(|one| one.ends_hold) => {
            "end the hold".to_owned()
        }
        (_, Action::ToPin) => pin_label(state, selection, room),
        (_, Action::ScaleUp) if replicas(state, selection) == Some(0) => "start".to_owned(),
        (_, Action::ScaleDown) if replicas(state, selection) == Some(1) => "stop".to_owned(),
        _ => action.label().to_owned(),
    };
    let is_blank = resolution == Err(Unavailable::ShownJustNow);
    let possible = is_blank || resolution.is_ok();
    FooterKey { possible, is_blank, opens_change, ..FooterKey::new(action, binding.keys.to_string(), label) }
}

fn replicas(state: &State, selection: &Selection<'_>) -> Option<u64> {
    commands::scalable(&state.model, selection).ok().map(|service| service.replicas)
}

fn dialog_label(state: &State, dialog: &Dialog, action: Action) -> String {
    let label = match (dialog, action) {
        (Dialog::Ask(question), Action::Open) => return answer(state, question.what),
        (Dialog::Ask(_), Action::Back) => "cancel",
        (Dialog::Images(_) | Dialog::NodeActions(..), Action::Open) => "plan it",
        (Dialog::Detail(TextDialog { copy: Some(text), .. }), Action::Copy) => return format!("copy {}", text.what),
        (Dialog::Variables(dialog), _) => dialog.label(action),
        (Dialog::Login(_), Action::Open) => "log in",
        (Dialog::Themes(..), Action::Open) => "use this theme",
        (Dialog::Palette(_), Action::Open) => "go",
        _ => action.label(),
    };
    label.to_owned()
}

/// Returns the keys that fit. Those that can be pressed now get their room first; the help shows the rest.
pub(super) fn fitting(wanted: Vec<FooterKey>, mut room: usize) -> Vec<FooterKey> {
    let mut fits = vec![false; wanted.len()];
    for now in [true, false] {
        for (at, key) in wanted.iter().enumerate() {
            let cells = key.cells();
            // A shorter entry may still fit.
            if key.possible == now && cells <= room {
                fits[at] = true;
                room -= cells;
            }
        }
    }
    wanted.into_iter().zip(fits).filter_map(|(key, fits)| fits.then_some(key)).collect()
}

/// Returns whether an action is shown in the footer: the purpose of the screen, not navigation.
fn is_shown(context: KeyContext, section: KeyContext, action: Action) -> bool {
    match action {
        Action::Back => section == context || (section == KeyContext::Global && context != KeyContext::Fleet),
        Action::NextPane => section == context || matches!(context, KeyContext::Fleet | KeyContext::Service),
        Action::PreviousTrouble
        | Action::Help
        | Action::Palette
        | Action::DetailsPane
        | Action::SortNext
        | Action::SortPrevious => false,
        Action::MarkAll if context != KeyContext::Plan => false,
        _ => section == context && is_command(action) && !is_motion(action),
    }
}

/// Returns the entries in the order of their importance here, without those that are never shown.
fn wanted(state: &State, selection: &Selection<'_>, has_target: bool, room: usize) -> Vec<FooterKey> {
    let context = state.context();

    let mut seen = Vec::new();
    let mut wanted: Vec<FooterKey> = Vec::new();
    let bindings = state.model.config.keymap.bindings_for(context);
    for binding in bindings.iter().filter(|binding| is_shown(context, binding.context, binding.action)) {
        let is_way_out =
            binding.action == Action::Back || (binding.action == Action::ClearFilter && context != KeyContext::Fleet);
        if seen.contains(&binding.action) || (is_way_out && state.modal.is_none()) {
            continue;
        }
        seen.push(binding.action);

        // A question shows one key for yes, and one for no.
        let is_order = matches!(binding.action, Action::ResumeContinue | Action::ResumeRollBack | Action::ResumeKeep);
        if context == KeyContext::Ask && is_order {
            continue;
        }
        let key = footer_key(state, selection, binding, room);
        match state.top().footer_place(&state.model, key.action, key.possible) {
            FooterPlace::Usual => place(state, selection, key, has_target, &mut wanted),
            FooterPlace::Hidden => {}
            FooterPlace::Leading(others) => {
                let at = wanted.iter().position(|known| !others.contains(&known.action));
                wanted.insert(at.unwrap_or(wanted.len()), key);
            }
        }
    }
    wanted
}

/// Adds an entry at its place among the others, unless it is of no use now.
fn place(state: &State, selection: &Selection<'_>, key: FooterKey, has_target: bool, wanted: &mut Vec<FooterKey>) {
    // The keys for the number of replicas share one entry on a crowded screen, unless the service is stopped.
    let shares_entry =
        || matches!(state.context(), KeyContext::Fleet | KeyContext::Service) && replicas(state, selection) != Some(0);
    match key.action {
        // Near the front if a registry refuses something; otherwise nobody needs this key.
        Action::Login if login::is_needed(state.model.cluster()) => wanted.insert(wanted.len().min(1), key),
        Action::Login => {}
        _ if !key.possible && state.context() == KeyContext::Variables => {}
        Action::Variables if commands::offered_edit(&state.model, selection).is_some() => wanted.insert(0, key),
        Action::Copy if !key.possible && state.modal.is_some() => {}
        // Hidden while not possible, because few plans and services need these keys.
        Action::Shell
        | Action::LeaveOut
        | Action::AcceptUnverified
        | Action::EndWatch
        | Action::StopFirst
        | Action::Override
        | Action::WholeDeploy
        | Action::AllAtOnce
        | Action::Values
        | Action::Variables
        | Action::ToPin
        | Action::AcceptDrift
        | Action::Why
        | Action::AskDatabase
        | Action::MakePermanent
        | Action::NodeActions
        | Action::ScaleUp
        | Action::ScaleDown
        | Action::SetReplicas
            if !key.possible => {}
        // One entry for the three keys, before those that only look around.
        Action::ScaleDown | Action::SetReplicas if shares_entry() => {}
        Action::ScaleUp if shares_entry() => place_scaling(state, &key, wanted),
        Action::ScaleUp if state.context() != KeyContext::Plan => wanted.insert(0, key),
        // First while the group has an unfinished change: nothing else can be done about it.
        Action::History if key.opens_change => {
            wanted.insert(wanted.iter().take_while(|known| known.action == Action::EndWatch).count(), key);
        }
        // Another image does not help a task that only lacks a node.
        Action::NodeActions | Action::Why if commands::is_misplaced(&state.model, selection) => wanted.insert(0, key),
        // The list to choose from belongs to the target that is proposed.
        Action::Candidates if key.possible && has_target => {
            // On a failed task, its log comes before another image.
            let before = if state.context() == KeyContext::Service { Action::Logs } else { Action::Rollback };
            let at = wanted.iter().position(|known| known.action == before).map_or(0, |at| at + 1);
            wanted.insert(at, key);
        }
        // What runs is better than a pin whose image is known not to exist.
        Action::ToPin
            if due_images(&state.model, selection)
                .into_iter()
                .any(|image| state.model.cluster().facts.is_gone(image)) => {}
        // What is back after a rollback needs attention until this key accepts it.
        Action::AcceptDrift if selection.service_id().is_ok_and(|id| state.model.cluster().returned.contains(id)) => {
            wanted.insert(wanted.len().min(1), key);
        }
        // It works for every pgEdge database, but matters only where the next update would undo what runs.
        Action::MakePermanent if state.context() != KeyContext::Change && !differs_from_spec(state, selection) => {}
        Action::Redeploy
            if places::are_fixed(state, state.model.size.width.into())
                && remedy::of_selection(&state.model, state.top(), selection) != Some(Action::Redeploy) => {}
        // Near the front if there is drift to resolve, a pending task to explain, or a database to ask.
        Action::ToPin | Action::Why | Action::AskDatabase | Action::MakePermanent => {
            wanted.insert(wanted.len().min(1), key);
        }
        _ => wanted.push(key),
    }
}

/// Returns whether the control plane pins a service of the selected group to another image than it runs.
fn differs_from_spec(state: &State, selection: &Selection<'_>) -> bool {
    let world = &state.model.clusters[selection.cluster].world;
    let Some((group, managed)) = selection.group().ok().and_then(|group| Some((group, world.managed(group)?))) else {
        return false;
    };
    world.members(group).any(|service| managed.layout.pin(service).is_some_and(|pin| !service.image().starts_with(pin)))
}

/// Adds one entry for the keys that change the number of replicas.
fn place_scaling(state: &State, key: &FooterKey, wanted: &mut Vec<FooterKey>) {
    let is_narrow = state.model.size.width < 100;
    let all = [Action::ScaleUp, Action::ScaleDown, Action::SetReplicas];
    let (shown, label) = if is_narrow { (&all[..2], "scale") } else { (&all[..], "replicas") };
    let keys = shown.iter().filter_map(|action| state.model.config.keymap.keys_for(state.context(), *action));
    let keys = keys.map(ToString::to_string).collect::<Vec<_>>().join(" ");
    // Where little fits, it comes before the keys that open other screens.
    let at = wanted.iter().position(|known| match known.action {
        Action::Filter | Action::NextTrouble | Action::Details => true,
        Action::Pins => is_narrow,
        _ => false,
    });
    wanted.insert(at.unwrap_or(wanted.len()), FooterKey { keys, label: label.to_owned(), ..*key });
}

/// Names the rollback target in the label of its key, as fully as the keys beside it permit.
pub(super) fn name_target(target: &RollbackTargetSummary, wanted: &mut [FooterKey], free: usize, room: usize) {
    let kept = if room < 100 { &BESIDE_TARGET[..BESIDE_NARROW] } else { &BESIDE_TARGET[..] };
    let beside: usize =
        wanted.iter().filter(|key| key.possible && kept.contains(&key.action)).map(FooterKey::cells).sum();
    let Some(key) = wanted.iter_mut().find(|key| key.action == Action::Rollback && !key.opens_change) else { return };
    let free = free.saturating_sub(beside + width(&key.keys) + 3);
    key.label = target_label(target, free, room);
}

/// Returns the label of a rollback to this target in at most `free` cells, if that leaves enough of the image's name. The
/// name gets shorter first; then the note is left out. A question mark says that it may be the present build.
pub(super) fn target_label(target: &RollbackTargetSummary, free: usize, room: usize) -> String {
    const LEAST: usize = 12;
    if let Some(parts) = &target.parts {
        return parts_label(&target.image, parts, free);
    }
    let most = if room < 100 { 14 } else { 30 };
    let digest = target.digest.as_ref().map(|digest| format!(" @{}", &digest[..4])).unwrap_or_default();
    let digest = if target.may_be_present { digest + "?" } else { digest };
    let note = if room < 100 || target.note.is_empty() { String::new() } else { format!(" ({})", target.note) };
    let verb = if target.undoes_rollback { "undo rollback, to " } else { "roll back to " };
    let left = |note: &str| free.saturating_sub(width(verb) + width(&digest) + width(note));
    let least = LEAST.min(width(&target.image));
    // The whole name is worth more than the note.
    let note = if left(&note) < width(&target.image).min(most) { "" } else { &note };
    format!("{verb}{}{digest}{note}", middle(&target.image, left(note).clamp(least, most.max(least))))
}

/// Returns the label of a rollback that restores more than the image: the fullest wording that fits into `free` cells.
fn parts_label(image: &str, parts: &UndoneParts, free: usize) -> String {
    const LEAST: usize = 12;
    let ago = parts.age.as_ref().map(|age| format!(" ({age} ago)")).unwrap_or_default();
    let names = |most: usize| {
        let more = parts.names.len().saturating_sub(most);
        let listed = parts.names[..parts.names.len() - more].join(", ");
        if more == 0 { listed } else { format!("{listed} +{more}") }
    };
    let named = format!("roll back to {image}, undo ");
    let starts: &[&str] = if parts.with_image { &[&named, "undo image, "] } else { &["undo "] };
    for start in starts {
        for (most, ago) in [(3, ago.as_str()), (1, &ago), (1, "")] {
            let label = format!("{start}{}{ago}", names(most));
            if width(&label) <= free {
                return label;
            }
        }
    }
    let start = starts[starts.len() - 1];
    format!("{start}{}", middle(&names(1), free.saturating_sub(width(start)).max(LEAST)))
}

/// Returns the label of the key that answers a question with yes.
fn answer(state: &State, asked: ActionToConfirm) -> String {
    let is_rollback = match state.screens.last() {
        Some(OpenScreen::Change(screen)) => shown(&state.model, screen).is_some_and(|seen| seen.returns()),
        _ => false,
    };
    // "Roll back" would read as the way back to what ran.
    match asked {
        ActionToConfirm::OperatorCommand(OperatorCommand::RollBack) if is_rollback => "undo the rollback".to_owned(),
        _ => asked.label().to_owned(),
    }
}

/// Returns the label of the key that undoes drift, with the image that it brings back.
pub(super) fn pin_label(state: &State, selection: &Selection<'_>, room: usize) -> String {
    let due = due_images(&state.model, selection);
    let most = if room < 100 { 14 } else { 24 };
    match due.iter().next() {
        Some(image) if due.len() == 1 => format!("to pin {}", middle(&short(image), most)),
        Some(_) => format!("to {} pinned images", due.len()),
        None => Action::ToPin.label().to_owned(),
    }
}
