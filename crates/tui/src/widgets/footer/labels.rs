//! The labels of the footer's keys: what each of them does here and now.

use super::{BESIDE_NARROW, BESIDE_TARGET, FooterKey};
use crate::action::{Action, KeyContext};
use crate::availability::{available, due_images};
use crate::dialogs::state::{ActionToConfirm, Dialog};
use crate::rollback_target::{RollbackTargetSummary, back_label, is_choice};
use crate::screens::NavigationTarget;
use crate::screens::change::lookup::shown;
use crate::screens::change::state::{ChangeStage, StopRequest, open_in};
use crate::screens::fleet::marked_actions;
use crate::screens::fleet::marks;
use crate::screens::fleet::rows::FleetRow;
use crate::screens::fleet::state::FocusedPane;
use crate::screens::history::update::{event_target, has_only_details, unfinished_change};
use crate::screens::logs::update as logs;
use crate::screens::plan::state::{AcknowledgementState, PauseMode};
use crate::screens::plan::{node_actions, scaling};
use crate::screens::preceding_group;
use crate::screens::service::placement;
use crate::selection::Selection;
use crate::state::{Screen, State};
use crate::widgets::width::{middle, width};
use pinnace_core::change::OperatorCommand;
use pinnace_core::history::TimelineEntry;
use pinnace_core::image::short;
use pinnace_core::plan::{Goal, RedeployImage, UpdateOrderOption};
use pinnace_core::swarm::GroupKey;

/// Returns whether the history key opens an unfinished change.
pub(super) fn opens_change(state: &State) -> bool {
    preceding_group(state)
        .is_some_and(|(cluster, group)| state.clusters.get(cluster).is_some_and(|one| open_in(one, &group).is_some()))
}

/// Names the change of nodes that the rollback key undoes: `undo drain wrk-3`.
pub(super) fn undone_node_change(state: &State, room: usize) -> String {
    let one = state.clusters.get(Selection::of(state).cluster);
    let newest = one.and_then(|one| one.world.history(&GroupKey::nodes()).newest_ended());
    let what = newest.map_or("node change".to_owned(), |entry| TimelineEntry::Change(entry).describe());
    format!("undo {}", middle(&what, if room < 100 { 14 } else { 30 }))
}

/// Returns whether the cursor is on the heading of an unfolded group.
pub(super) fn is_on_open_group(state: &State) -> bool {
    let on_row = state.screens.is_empty() && state.fleet.pane == FocusedPane::Services;
    on_row && matches!(state.row(), Some(FleetRow::Group(row)) if row.open)
}

/// Returns whether the rollback key of the change screen would restore what a rollback replaces.
pub(super) fn undoes_rollback(state: &State) -> bool {
    let Some(Screen::Change(screen)) = state.screens.last() else { return false };
    shown(state, screen).is_some_and(|change| change.returns())
}

/// Names the rollback target in the label of its key, as fully as the keys beside it permit.
pub(super) fn name_target(target: &RollbackTargetSummary, wanted: &mut [FooterKey], free: usize, room: usize) {
    let kept = if room < 100 { &BESIDE_TARGET[..BESIDE_NARROW] } else { &BESIDE_TARGET[..] };
    let beside = |one: &&FooterKey| one.possible && kept.contains(&one.action);
    let beside: usize = wanted.iter().filter(beside).map(FooterKey::cells).sum();
    let Some(key) = wanted.iter_mut().find(|one| one.action == Action::Rollback) else { return };
    let free = free.saturating_sub(beside + width(&key.keys) + 3);
    key.label = target_label(target, free, room);
}

/// Returns the label of a rollback to this target in at most `free` cells, if that leaves enough of the image's name. The
/// name gets shorter first; then the note is left out. A question mark says that it may be the present build.
pub(super) fn target_label(target: &RollbackTargetSummary, free: usize, room: usize) -> String {
    const LEAST: usize = 12;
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

/// Returns the label of the key that answers a question with yes.
fn answer(state: &State, asked: ActionToConfirm) -> String {
    let is_rollback = match state.screens.last() {
        Some(Screen::Change(screen)) => shown(state, screen).is_some_and(|seen| seen.returns()),
        _ => false,
    };
    // "Roll back" would read as the way back to what ran.
    match asked {
        ActionToConfirm::OperatorCommand(OperatorCommand::RollBack) if is_rollback => "undo the rollback".to_owned(),
        _ => asked.label().to_owned(),
    }
}

/// Returns the label of a key.
pub(super) fn label(state: &State, action: Action, room: usize) -> String {
    if let (Some(Dialog::Ask(question)), Action::Open) = (&state.modal, action) {
        return answer(state, question.what);
    }
    let leaves_pane = state.fleet.pane != FocusedPane::Services && !marks::any(state);
    if action == Action::ClearFilter && state.screens.is_empty() && leaves_pane {
        return "services".to_owned();
    }
    if matches!((&state.modal, action), (Some(Dialog::Images(_) | Dialog::NodeActions(..)), Action::Open)) {
        return "plan it".to_owned();
    }
    if state.modal.is_none() && marked_actions::is_for_marks(state, action) {
        return marked_actions::label(state, action, room);
    }
    let is_on_nodes = state.screens.is_empty() && state.fleet.pane == FocusedPane::Nodes;
    match (state.context(), action) {
        (_, Action::Rollback) if state.modal.is_none() && (is_on_nodes || state.context() == KeyContext::Node) => {
            return undone_node_change(state, room);
        }
        (_, Action::ToPin) if state.modal.is_none() => return pin_label(state, room),
        (KeyContext::Fleet | KeyContext::Service, Action::NodeActions) => {
            return node_actions::label(state).unwrap_or_else(|| action.label().to_owned());
        }
        _ => {}
    }
    match (state.context(), action) {
        (KeyContext::Fleet, _) if let Some(label) = fleet_label(state, action, is_on_nodes) => label,
        (KeyContext::Plan, _) if let Some(label) = plan_label(state, action) => label,
        (KeyContext::Change, Action::Stop) if is_stopping(state) => "detach now",
        (KeyContext::Complete, Action::Open) => "insert",
        (_, Action::Open) if let Some(label) = state.modal.as_ref().and_then(open_label) => label,
        (KeyContext::Fleet | KeyContext::Service, Action::Rollback) if is_choice(state) => "choose a rollback",
        (KeyContext::Node, Action::Open) => "service",
        (KeyContext::Candidates, Action::Open) => "plan it",
        (KeyContext::Node, Action::NodeActions) => "actions",
        (KeyContext::Node, Action::Logs) if room >= 100 => "service logs",
        (_, Action::ScaleUp | Action::ScaleDown) => scaling::label(state, action),
        (KeyContext::Ask, Action::Back) => "cancel",
        (_, Action::History) if opens_change(state) => "open the change",
        (KeyContext::Fleet, Action::History) => "changes",
        // It stands behind the key that rolls back to its target, and reads on from there.
        (KeyContext::Fleet | KeyContext::Service, Action::Candidates) if back_label(state).is_some() => "to another",
        (KeyContext::History, Action::Rollback) if Selection::of(state).change.is_some() => "undo this change",
        (KeyContext::Change, Action::Rollback) if undoes_rollback(state) => "undo rollback",
        (KeyContext::Change, Action::Rollback) if available(state, Action::Stop).is_ok() => "roll back now",
        (KeyContext::Service, Action::Copy) if placement::copies_command(state) => "copy the command",
        (KeyContext::Change, Action::Copy) => "copy id",
        (KeyContext::History, Action::Copy) => "copy record",
        (KeyContext::Plan, Action::Copy) => "copy commands",
        (KeyContext::History, Action::Open) if has_only_details(state) => "details",
        (KeyContext::History, Action::Open) if let Some(NavigationTarget::Node(_)) = event_target(state) => "open node",
        (KeyContext::History, Action::Open) if event_target(state).is_some() => "open service",
        (KeyContext::History, Action::Open) if unfinished_change(state).is_some() => "open the change",
        (KeyContext::History, Action::Open) => "fold/unfold",
        (KeyContext::Change, Action::NextTrouble) => "next failed",
        (KeyContext::Logs, _) => logs::label(state, action),
        (KeyContext::Editor, Action::LeaveEditor) => "leave text (then P: plan)",
        _ => action.label(),
    }
    .to_owned()
}

/// Returns the label of the key that confirms a choice in a dialog.
fn open_label(dialog: &Dialog) -> Option<&'static str> {
    match dialog {
        Dialog::Login(_) => Some("log in"),
        Dialog::Themes(..) => Some("use this theme"),
        Dialog::Palette(_) => Some("go"),
        _ => None,
    }
}

/// Returns the label of a key that depends on what the fleet shows.
fn fleet_label(state: &State, action: Action, is_on_nodes: bool) -> Option<&'static str> {
    match action {
        Action::ClearFilter if marks::any(state) => Some("clear marks"),
        Action::AllClusters if state.fleet.all_clusters => Some("one cluster"),
        Action::FlatList if state.fleet.is_flat() => Some("by cluster"),
        Action::Open if is_on_nodes => Some("open node"),
        Action::Filter if is_on_nodes => Some("its services"),
        Action::Open if is_on_open_group(state) => Some("fold"),
        _ => None,
    }
}

/// Returns the label of a key that takes back what was chosen in the plan.
fn plan_label(state: &State, action: Action) -> Option<&'static str> {
    let Some(Screen::Plan(plan)) = state.screens.last() else { return None };
    match action {
        Action::StepMode if plan.stepping == PauseMode::On => Some("no pauses"),
        Action::Acknowledge if plan.warnings == AcknowledgementState::Given => Some("withdraw acknowledgement"),
        Action::StartFirst if plan.manner.replacing == UpdateOrderOption::StartFirst => Some("own order"),
        Action::StopFirst if plan.manner.replacing == UpdateOrderOption::StopFirst => Some("own order"),
        Action::Override if plan.next_guess().is_none() => Some("withdraw override"),
        Action::Newest if matches!(plan.goal, Goal::Redeploy { by: RedeployImage::Tag, .. }) => Some("same images"),
        _ => None,
    }
}

/// Returns whether the change on the screen stops after its unit, so that the same key detaches it.
fn is_stopping(state: &State) -> bool {
    let Some(Screen::Change(screen)) = state.screens.last() else { return false };
    let stage = shown(state, screen).and_then(|change| change.stage);
    matches!(stage, Some(ChangeStage::Running { stop: StopRequest::AfterUnit, .. }))
}

/// Returns the label of the key that undoes drift, with the image that it brings back.
pub(super) fn pin_label(state: &State, room: usize) -> String {
    let due = due_images(state);
    let most = if room < 100 { 14 } else { 24 };
    match due.iter().next() {
        Some(image) if due.len() == 1 => format!("to pin {}", middle(&short(image), most)),
        Some(_) => format!("to {} pinned images", due.len()),
        None => Action::ToPin.label().to_owned(),
    }
}
