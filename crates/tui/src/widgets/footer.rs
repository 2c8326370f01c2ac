//! The footer: the keys of the current context in the keymap's order; and the last notice, on the line above them.

mod labels;
mod places;

use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::availability::{Unavailable, available, due_images, is_blocked};
use crate::config::{Binding, StyleRole, Theme};
use crate::dialogs::login::state as login;
use crate::dialogs::picker::{is_command, is_motion};
use crate::dialogs::state::Dialog;
use crate::rollback_target::back_label;
use crate::screens;
use crate::screens::change::lookup::shown;
use crate::screens::change::state::{ShownChange, is_offered};
use crate::screens::change::unfinished_change_texts::runs_elsewhere;
use crate::screens::fleet::marked_actions;
use crate::screens::fleet::state::FocusedPane;
use crate::screens::history::state::HistoryScope;
use crate::screens::history::update::has_only_details;
use crate::screens::plan::{node_actions, scaling};
use crate::state::{Notice, Screen, State};
use pinnace_core::change::OperatorCommand;
use pinnace_core::finding::Severity;
use pinnace_core::plan::{Goal, Plan};
use pinnace_core::swarm::GroupKind;

use self::labels::{label, name_target, opens_change};
use crate::widgets::footer_input;
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::widgets::width::width;

/// Draws the footer.
pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State, theme: &Theme) {
    let room = usize::from(area.width);
    let mut pen = LineBuilder::new(theme, room);
    pen.gap(MARGIN);
    if let Some(Dialog::FooterInput(prompt)) = &state.modal {
        footer_input::put(&mut pen, prompt, state, theme, room);
    } else if let Some(notice) = state.notice.as_ref().filter(|_| !state.has_notice_line()) {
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
pub(crate) fn notice(frame: &mut Frame<'_>, line: Rect, state: &State, theme: &Theme) {
    let Some(notice) = state.notice.as_ref().filter(|_| line.height > 0) else { return };
    let mut pen = LineBuilder::new(theme, usize::from(line.width));
    pen.gap(1);
    note(&mut pen, notice);
    draw(frame, line, 0, &pen.line());
}

/// An entry of the footer.
struct FooterKey {
    /// The number of blanks before the entry.
    indent: usize,
    action: Action,
    keys: String,
    label: String,
    /// True if the key works now.
    possible: bool,
    /// True while the place of the key stays empty, because what it confirms was shown just now.
    is_blank: bool,
}

impl FooterKey {
    /// Returns the width of the entry with the space around it, in cells.
    fn cells(&self) -> usize {
        width(&self.keys) + width(&self.label) + 3
    }

    /// Returns the number of blanks behind the entry.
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
const MARGIN: usize = 1;

/// Writes the keys.
fn keys(pen: &mut LineBuilder<'_>, state: &State, room: usize) {
    for one in shown_keys(state, room) {
        pen.gap(one.indent);
        if one.is_blank {
            pen.gap(width(&one.keys) + 1 + width(&one.label) + one.gap());
            continue;
        }
        let (key_role, label_role) =
            if one.possible { (StyleRole::Key, StyleRole::KeyLabel) } else { (StyleRole::KeyDim, StyleRole::KeyDim) };
        pen.put(key_role, &one.keys).put(StyleRole::KeyLabel, " ").put(label_role, &one.label).gap(one.gap());
    }
}

/// Returns the action whose key is shown at this column.
pub(crate) fn action_at(state: &State, column: usize) -> Option<Action> {
    if matches!(state.modal, Some(Dialog::FooterInput(_))) || (state.notice.is_some() && !state.has_notice_line()) {
        return None;
    }
    let mut start = MARGIN;
    shown_keys(state, usize::from(state.size.width)).into_iter().find_map(|one| {
        start += one.indent;
        let end = start + width(&one.keys) + 1 + width(&one.label);
        let is_here = (start..end).contains(&column);
        start = end + one.gap();
        is_here.then_some(one.action)
    })
}

/// Returns as many keys as fit; the keys that lead out and to all others are always shown.
fn shown_keys(state: &State, room: usize) -> Vec<FooterKey> {
    if !state.pending.is_empty() {
        return continuations(state, room);
    }
    let context = state.context();
    let keymap = &state.config.keymap;
    let key = |action| keymap.keys_for(context, action).map(ToString::to_string);
    let mut last = Vec::new();
    let tour = state.tour.is_some().then_some((Action::Tour, "tour"));
    // The key out of a screen is always shown, and so are the keys that list all others.
    let label = if screens::is_narrowed(state) { Action::ClearFilter.label() } else { Action::Back.label() };
    let out = (context != KeyContext::Fleet).then_some((screens::way_out(state), label));
    // In a text, `?` is typed: what helps there has to be found by its label.
    let help = if context.takes_text() { "help" } else { "keys" };
    let always = [(Action::Palette, "commands"), (Action::Help, help)];
    // The history leaves out what was no change: nodes, outages, services in trouble.
    let is_of_changes =
        matches!(state.screens.last(), Some(Screen::History(history)) if history.span != HistoryScope::Everything);
    let events = (is_of_changes && room >= 100).then_some((Action::Timeline, "all events"));
    for (action, label) in events.into_iter().chain(out).chain(tour).chain(always) {
        if let Some(key) = key(action).filter(|_| state.modal.is_none()) {
            let label = if room < 100 && action == Action::Palette { "" } else { label };
            last.push(FooterKey {
                indent: 0,
                action,
                keys: key,
                label: label.to_owned(),
                possible: true,
                is_blank: false,
            });
        }
    }
    let reserved: usize = last.iter().map(FooterKey::cells).sum();
    let target = if state.modal.is_none() { back_label(state) } else { None };
    let mut wanted = wanted(state, target.is_some(), room);
    if places::are_fixed(state, room) {
        return places::arrange(wanted, target.as_ref(), last, room);
    }
    let free = room.saturating_sub(MARGIN + reserved);
    if let Some(target) = &target {
        name_target(target, &mut wanted, free, room);
    }
    let fits = fitting(&wanted, free);
    let shown = wanted.into_iter().zip(fits).filter_map(|(one, fits)| fits.then_some(one));
    shown.chain(last).collect()
}

/// Returns the sequences that begin with the keys pressed so far.
fn continuations(state: &State, room: usize) -> Vec<FooterKey> {
    let bindings = state.config.keymap.bindings_for(state.context());
    let begun = bindings.iter().filter(|binding| binding.keys.goes_on_after(&state.pending));
    let key = |binding: &Binding<'_>| FooterKey {
        indent: 0,
        action: binding.action,
        keys: binding.keys.to_string(),
        label: label(state, binding.action, room),
        possible: available(state, binding.action).is_ok(),
        is_blank: false,
    };
    begun.map(key).collect()
}

/// Returns which keys fit, first those that can be pressed now; the help shows the rest.
fn fitting(wanted: &[FooterKey], mut room: usize) -> Vec<bool> {
    let mut fits = vec![false; wanted.len()];
    for now in [true, false] {
        for (at, one) in wanted.iter().enumerate() {
            let cells = one.cells();
            // A shorter entry may still fit.
            if one.possible == now && cells <= room {
                fits[at] = true;
                room -= cells;
            }
        }
    }
    fits
}

/// Returns whether an action is shown in the footer: the purpose of the screen, not navigation.
fn is_shown(context: KeyContext, section: KeyContext, action: Action) -> bool {
    let panes = matches!(context, KeyContext::Fleet | KeyContext::Service) && action == Action::NextPane;
    let own = section == context || panes;
    let always = matches!(action, Action::Back) && section == KeyContext::Global && context != KeyContext::Fleet;
    let noise = matches!(
        action,
        Action::PreviousTrouble
            | Action::Help
            | Action::Palette
            | Action::DetailsPane
            | Action::SortNext
            | Action::SortPrevious
            | Action::MarkAll
    );
    let motion = is_motion(action) && !matches!(action, Action::Back | Action::NextPane);
    ((own && (is_command(action) || matches!(action, Action::Back | Action::NextPane))) || always) && !noise && !motion
}

/// Returns the entries in the order of their importance here, without those that are never shown.
fn wanted(state: &State, has_target: bool, room: usize) -> Vec<FooterKey> {
    let context = state.context();
    let is_misplaced = node_actions::is_misplaced(state);
    let mut seen = Vec::new();
    let mut wanted: Vec<FooterKey> = Vec::new();
    let bindings = state.config.keymap.bindings_for(context);
    for binding in bindings.iter().filter(|binding| is_shown(context, binding.context, binding.action)) {
        let is_way_out =
            binding.action == Action::Back || (binding.action == Action::ClearFilter && context != KeyContext::Fleet);
        if seen.contains(&binding.action) || (is_way_out && state.modal.is_none()) {
            continue;
        }
        seen.push(binding.action);
        let available = available(state, binding.action);
        let is_blank = available == Err(Unavailable::ShownJustNow);
        let possible = is_blank || available.is_ok();
        // A question shows one key for yes, and one for no.
        let is_order = matches!(binding.action, Action::ResumeContinue | Action::ResumeRollBack | Action::ResumeKeep);
        if context == KeyContext::Ask && is_order {
            continue;
        }
        if !possible && context == KeyContext::Fleet && state.fleet.pane != FocusedPane::Services {
            continue;
        }
        let (action, keys) = (binding.action, binding.keys.to_string());
        let one = FooterKey { indent: 0, action, keys, label: label(state, action, room), possible, is_blank };
        place(state, one, (has_target, is_misplaced), &mut wanted);
    }
    wanted
}

/// Adds an entry at its place among the others, unless it is of no use now.
fn place(state: &State, one: FooterKey, (has_target, is_misplaced): (bool, bool), wanted: &mut Vec<FooterKey>) {
    match one.action {
        _ if marked_actions::is_main(state, one.action) => {
            let at = wanted.iter().position(|known| !marked_actions::is_main(state, known.action));
            wanted.insert(at.unwrap_or(wanted.len()), one);
        }
        // Near the front if a registry refuses something; otherwise nobody needs this key.
        Action::Login if login::is_needed(state.cluster()) => wanted.insert(wanted.len().min(1), one),
        Action::Login => {}
        // Hidden while not possible, because few plans and services need these keys.
        Action::AcceptUnverified
        | Action::StopFirst
        | Action::Override
        | Action::ToPin
        | Action::AcceptDrift
        | Action::Why
        | Action::NodeActions
        | Action::ScaleUp
        | Action::ScaleDown
        | Action::SetReplicas
        | Action::AllClusters
        | Action::FlatList
            if !one.possible => {}
        Action::AllClusters | Action::FlatList if state.fleet.pane != FocusedPane::Services => {}
        Action::FlatList if !state.fleet.all_clusters => {}
        // They never work on this plan.
        Action::Apply | Action::Acknowledge if !one.possible && shows_idle_plan(state) => {}
        Action::Rollback | Action::Candidates | Action::PickImage
            if one.possible && shows_idle_plan(state) && !scales(state) =>
        {
            let is_way_out =
                |known: &FooterKey| matches!(known.action, Action::Rollback | Action::Candidates | Action::PickImage);
            let at = wanted.iter().position(|known| !is_way_out(known)).unwrap_or(wanted.len());
            wanted.insert(at, one);
        }
        // Another key shows them as well.
        Action::Details if has_only_details(state) => {}
        Action::CopyFix if !one.possible && is_about_nodes(state) => {}
        Action::Rollback if !one.possible && (shows_removal(state) || state.context() == KeyContext::Node) => {}
        // One entry for the three keys, before those that only look around.
        Action::ScaleDown | Action::SetReplicas if scales_in_one_entry(state) => {}
        Action::ScaleUp if scales_in_one_entry(state) => place_scaling(state, &one, wanted),
        Action::ScaleUp if state.context() != KeyContext::Plan => wanted.insert(0, one),
        Action::ContinuePastFailure | Action::ResumeContinue if !offers(state, OperatorCommand::Continue) => {}
        Action::Rollback | Action::ResumeRollBack if !offers(state, OperatorCommand::RollBack) => {}
        Action::ResumeKeep if !offers(state, OperatorCommand::KeepAsIs) => {}
        // A change that is over takes no orders.
        Action::ContinuePastFailure
        | Action::ResumeContinue
        | Action::ResumeRollBack
        | Action::ResumeKeep
        | Action::Stop
        | Action::NextTrouble
            if !one.possible && state.context() == KeyContext::Change => {}
        // First while the group has an unfinished change: nothing else can be done about it.
        Action::History if opens_change(state) => wanted.insert(0, one),
        // Another image does not help a task that only lacks a node.
        Action::NodeActions | Action::Why if is_misplaced => wanted.insert(0, one),
        // The list to choose from belongs to the target that is proposed.
        Action::Candidates if one.possible && has_target => {
            // On a failed task, its log comes before another image.
            let before = if state.context() == KeyContext::Service { Action::Logs } else { Action::Rollback };
            let at = wanted.iter().position(|known| known.action == before).map_or(0, |at| at + 1);
            wanted.insert(at, one);
        }
        // What runs is better than a pin whose image is known not to exist.
        Action::ToPin if pins_missing_image(state) => {}
        // Near the front if there is drift to resolve, or a pending task to explain.
        Action::ToPin | Action::Why => wanted.insert(wanted.len().min(1), one),
        _ => wanted.push(one),
    }
}

/// Adds one entry for the keys that change the number of replicas.
fn place_scaling(state: &State, one: &FooterKey, wanted: &mut Vec<FooterKey>) {
    let key = |action| state.config.keymap.keys_for(state.context(), action).map(ToString::to_string);
    let all = [Action::ScaleUp, Action::ScaleDown, Action::SetReplicas];
    let (shown, label) = if state.size.width < 100 { (&all[..2], "scale") } else { (&all[..], "replicas") };
    let keys = shown.iter().copied().filter_map(key);
    let one = FooterKey { keys: keys.collect::<Vec<_>>().join(" "), label: label.to_owned(), ..*one };
    // Where little fits, it comes before the keys that open other screens.
    let looks = |known: &FooterKey| match known.action {
        Action::Filter | Action::NextTrouble | Action::Details => true,
        Action::Pins => state.size.width < 100,
        _ => false,
    };
    let at = wanted.iter().position(looks).unwrap_or(wanted.len());
    wanted.insert(at, one);
}

/// Returns whether a pin from which the selection drifted names an image that its registry does not have.
fn pins_missing_image(state: &State) -> bool {
    let facts = &state.cluster().facts;
    due_images(state).into_iter().any(|image| facts.is_gone(image))
}

/// Returns whether the screen shows plans that change nothing: errors block every unit, or there is nothing to do.
fn shows_idle_plan(state: &State) -> bool {
    let Some(Screen::Plan(screen)) = state.screens.last() else { return false };
    screen.each().all(|one| is_blocked(&one.shown.plan) || one.is_left_out())
}

/// Returns whether the screen shows a plan that sets the number of replicas: no image helps it.
fn scales(state: &State) -> bool {
    matches!(state.screens.last(), Some(Screen::Plan(screen)) if matches!(screen.goal, Goal::Scale { .. }))
}

/// Returns whether an order has a use of its own, if the screen shows an unfinished change that waits for one.
fn offers(state: &State, order: OperatorCommand) -> bool {
    let Some(Screen::Change(screen)) = state.screens.last() else { return true };
    let seen = shown(state, screen).filter(|seen| seen.is_left_open() || seen.progress.asking.is_some());
    // What another console carries out needs no order; the screen names the keys.
    let is_elsewhere = |seen: &ShownChange<'_>| seen.is_left_open() && seen.entry.is_some_and(runs_elsewhere);
    seen.is_none_or(|seen| is_offered(order, &seen) && !is_elsewhere(&seen))
}

/// Returns whether the screen shows a change that removes nodes, from which there is no way back.
fn shows_removal(state: &State) -> bool {
    let Some(Screen::Change(screen)) = state.screens.last() else { return false };
    shown(state, screen).and_then(|seen| seen.plan).is_some_and(Plan::removes_nodes)
}

/// Returns whether the screen shows a plan or a change of nodes, which no file describes.
fn is_about_nodes(state: &State) -> bool {
    let group = match state.screens.last() {
        Some(Screen::Plan(screen)) => Some(screen.goal.group()),
        Some(Screen::Change(screen)) => shown(state, screen).and_then(|seen| seen.plan).map(|plan| &plan.group),
        _ => None,
    };
    group.is_some_and(|group| group.kind == GroupKind::Nodes)
}

/// Returns whether the keys for the number of replicas share an entry: where they are some of many, and the service runs.
fn scales_in_one_entry(state: &State) -> bool {
    let is_list = matches!(state.context(), KeyContext::Fleet | KeyContext::Service);
    is_list && scaling::label(state, Action::ScaleUp) != "start"
}
