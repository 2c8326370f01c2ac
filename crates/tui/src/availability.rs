//! Availability of actions: whether an action is possible now, and the reason if not. The footer dims an
//! unavailable action, and pressing its key shows the reason.

mod write_actions;

use crate::action::{Action, KeyContext};
use pinnace_core::plan::DriftResolution;

use crate::dialogs::state::Dialog;
use crate::reading_time;
use crate::screens::carries_out;
use crate::screens::fleet::marked_actions;
use crate::screens::fleet::marks;
use crate::screens::fleet::row_motion::has_trouble;
use crate::screens::fleet::rows::FleetRow;
use crate::screens::fleet::state::FocusedPane;
use crate::screens::node::tasks as node_tasks;
use crate::screens::service::placement::is_pending;
use crate::screens::service::state::ServiceTab;
use crate::screens::service::tasks::is_bad;
use crate::selection::Selection;
use crate::state::{Screen, State};

pub(crate) use write_actions::{drift_goal, due_images, is_blocked, rollback_goal, unfinished_change_to_roll_back};

/// The reason why an action is not possible now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unavailable {
    /// No service under the cursor.
    NoService,
    /// No node under the cursor.
    NoNode,
    /// No row under the cursor.
    NoRow,
    /// No filter set.
    NoFilter,
    /// No problem to show or to jump to.
    NothingWrong,
    /// No foldable row under the cursor.
    NothingToFold,
    /// A service or group that no longer exists, and so has neither tasks nor logs.
    Gone,
    /// Marks on services or nodes that no longer exist.
    MarksGone,
    /// No task that waits for a node.
    NothingPending,
    /// No known earlier image that ran well.
    NoRollbackTarget,
    /// A rollback that was already made and still stands, with the id of its change.
    AlreadyRolledBack(String),
    /// An action that this screen does not have.
    NotHere,
    /// Data that is still being read.
    Reading,
    /// Pin text that equals the pins in force.
    NotEdited,
    /// No pinned image here.
    NoPins,
    /// No image at the text cursor.
    NoImage,
    /// Another obstacle, as a message: what blocks the plan, or why an image reference is invalid.
    Obstacle(String),
    /// No drift: what runs matches the pins in force, or there is no pin.
    NoDrift,
    /// The image that the service already has.
    RunsIt,
    /// A plan without warnings.
    NoWarnings,
    /// A plan without units that roll back to an image that no registry confirms.
    AllVerified,
    /// A plan without anything that the action applies to.
    NothingPlanned,
    /// A plan that is not a redeploy.
    NoRedeploy,
    /// A plan that does not set the number of replicas.
    NoScaling,
    /// A plan or a question that the operator had no time to read.
    ShownJustNow,
    /// An incomplete or stale plan.
    Stale,
    /// A read-only cluster or console.
    ReadOnly,
    /// A change that is not finished.
    Unfinished,
    /// A change that has not begun yet.
    Starting,
    /// A change that has ended.
    Ended,
    /// A change that ended without success.
    NotDone,
    /// A change that this console does not carry out.
    ForeignChange,
    /// A change that waits for the operator's answer.
    Asking,
    /// A change that does not wait for an answer.
    NotAsking,
    /// A change that is already rolling back.
    RollingBack,
    /// No search in this log.
    NoSearch,
    /// No line that matches the search.
    NoMatch,
    /// No other task in the slot, or none that has ended.
    NoOtherTask,
    /// No tour; only the demo has one.
    NoTour,
    /// No closed screen that can be opened again.
    NothingClosed,
}

impl std::fmt::Display for Unavailable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::NoService => "choose a service first",
            Self::NoNode => "choose a node first",
            Self::NoRow => "no row is selected",
            Self::NoFilter => "no filter is set",
            Self::NothingWrong => "no trouble is known here",
            Self::NothingClosed => "no screen was closed before this one",
            Self::NothingToFold => "nothing to fold here",
            Self::Gone => "the service no longer exists",
            Self::MarksGone => "what you marked no longer exists",
            Self::NothingPending => "no task of this service waits for a node",
            Self::NoRollbackTarget => "no earlier image of this service is known",
            Self::AlreadyRolledBack(change) => {
                return write!(f, "already rolled back by change {change}, and no other image is known");
            }
            Self::NotHere => "not on this screen",
            Self::Reading => "still loading",
            Self::NotEdited => "the text equals the pins in force",
            Self::NoPins => "no image is pinned here: nothing to make permanent",
            Self::NoImage => "the cursor is not inside an `image = \"…\"`",
            Self::Obstacle(why) => return f.write_str(why),
            Self::NoDrift => "no drift in the selected row",
            Self::RunsIt => "the service already has this image",
            Self::NoWarnings => "the plan has no warnings",
            Self::AllVerified => "no unit of this plan rolls back to an unverified image",
            Self::NothingPlanned => "the plan has no unit that this applies to",
            Self::NoRedeploy => "only in the plan of a redeploy",
            Self::NoScaling => "this plan does not set the number of replicas: leave it first",
            Self::ShownJustNow => "shown just now, so not confirmed yet",
            Self::Stale => "the plan is incomplete or out of date",
            Self::ReadOnly => "this cluster is read-only here",
            Self::Unfinished => "the change is unfinished",
            Self::Starting => "the change has not begun yet",
            Self::Ended => "the change has ended",
            Self::NotDone => "the change did not succeed: nothing to make permanent",
            Self::ForeignChange => "this console does not run the change",
            Self::Asking => "the change waits for your answer",
            Self::NotAsking => "the change does not wait for an answer",
            Self::RollingBack => "the change is already rolling back",
            Self::NoSearch => "no text is searched for",
            Self::NoMatch => "no line matches the search",
            Self::NoOtherTask => "no other task is known here",
            Self::NoTour => "only `pinnace demo` has a tour",
        })
    }
}

impl Unavailable {
    /// Names the keys that help and work now; empty if there are none.
    pub(crate) fn hint(&self, state: &State, refused: Action) -> String {
        let context = state.context();
        let press = |action: Action, text: &str| {
            let key = state.config.keymap.keys_for(context, action);
            key.map(|key| text.replace("KEY", &key.to_string())).unwrap_or_default()
        };
        match self {
            Self::ShownJustNow => return press(refused, "read it, then press KEY again"),
            Self::MarksGone => return press(Action::ClearFilter, "press KEY to clear the marks"),
            Self::NoDrift if !state.fleet.list.summary.drifted.is_empty() => {
                return press(Action::Filter, "press KEY and type drift to see what has drifted");
            }
            _ => {}
        }
        // Only in the history does the key that opens a row lead to its change, and only the fleet has a pane of nodes.
        let is_astray = |other: Action| {
            (other == Action::Open && context != KeyContext::History)
                || (other == Action::NextPane && context != KeyContext::Fleet)
        };
        let helps = self.remedies().iter().filter(|other| **other != refused && !is_astray(**other));
        let helps = helps.filter(|other| available(state, **other).is_ok());
        let key =
            |action: &Action| Some(format!("{} ({})", state.config.keymap.keys_for(context, *action)?, action.label()));
        let keys: Vec<String> = helps.filter_map(key).collect();
        if keys.is_empty() { String::new() } else { format!("press {}", keys.join(" or ")) }
    }

    /// Returns the actions that help.
    fn remedies(&self) -> &'static [Action] {
        match self {
            Self::NoRollbackTarget | Self::AlreadyRolledBack(_) => &[Action::Candidates, Action::Pins],
            Self::Gone => &[Action::History],
            Self::Asking | Self::ForeignChange => &[Action::ContinuePastFailure, Action::Rollback, Action::ResumeKeep],
            Self::Unfinished => &[Action::Open, Action::History],
            Self::Ended => &[Action::Rollback],
            Self::Stale => &[Action::Refresh],
            Self::NoNode => &[Action::NextPane],
            Self::NoFilter => &[Action::Filter],
            Self::NoSearch | Self::NoMatch => &[Action::Search],
            Self::NoPins => &[Action::Pins],
            Self::NotHere => &[Action::Help],
            _ => &[],
        }
    }
}

/// Checks whether an action is possible in the current context: in the open dialog, else on the top screen.
pub fn available(state: &State, action: Action) -> Result<(), Unavailable> {
    if state.modal.is_some() {
        return in_modal(state, action);
    }
    available_under(state, action)
}

/// The actions that are judged by the selection, whatever the screen.
const ON_ANY_SCREEN: [Action; 14] = [
    Action::ToPin,
    Action::AcceptDrift,
    Action::Rollback,
    Action::Redeploy,
    Action::ScaleUp,
    Action::ScaleDown,
    Action::SetReplicas,
    Action::Pins,
    Action::Candidates,
    Action::Logs,
    Action::Tour,
    Action::Inspect,
    Action::CopyFix,
    Action::Forward,
];

/// Checks whether an action is possible on the top screen, regardless of an open dialog.
pub(crate) fn available_under(state: &State, action: Action) -> Result<(), Unavailable> {
    if !carries_out(state.screen_context(), action) {
        return Err(Unavailable::NotHere);
    }
    match state.screens.last() {
        _ if marked_actions::is_for_marks(state, action) => return marked_actions::is_possible(state, action),
        _ if ON_ANY_SCREEN.contains(&action) => {}
        Some(Screen::Logs(logs)) => return crate::screens::logs::update::is_possible(state, logs, action),
        Some(Screen::Pins(_)) => return write_actions::on_pins(state, action),
        Some(Screen::Plan(screen)) => return write_actions::on_plan(state, screen, action),
        Some(Screen::Change(_)) => return write_actions::on_change(state, action),
        _ => {}
    }
    match action {
        Action::Rollback => write_actions::rollback(state),
        Action::Logs => crate::screens::logs::update::subject(state).map(drop),
        Action::Why => pending(state),
        Action::NodeActions => crate::screens::plan::node_actions::is_possible(state),
        Action::Candidates => crate::screens::candidates::update::listable(state).map(drop),
        Action::Open if state.screen_context() == KeyContext::Candidates => write_actions::on_earlier(state),
        Action::Pins => write_actions::pins_of(state),
        Action::PickImage => crate::dialogs::image_picker::update::target(state).map(drop),
        Action::Redeploy => write_actions::redeploy(state),
        Action::ScaleUp | Action::ScaleDown | Action::SetReplicas => {
            crate::screens::plan::scaling::is_possible(state, action)
        }
        Action::ToPin | Action::AcceptDrift => drift_goal(state, DriftResolution::Back).map(drop),
        Action::Inspect if state.screen_context() == KeyContext::Image => Err(Unavailable::NotHere),
        Action::Inspect => Selection::of(state).image_ref().map(drop),
        Action::Files => crate::screens::image_details::update::readable(state),
        Action::ClearFilter => has_filter(state),
        Action::NextTrouble | Action::PreviousTrouble => trouble(state),
        Action::Open if state.screen_context() == KeyContext::Fleet => a_row(state),
        Action::Open | Action::Details if state.screen_context() == KeyContext::Node => on_node(state, action),
        Action::Open | Action::Details | Action::Copy if state.screen_context() == KeyContext::History => {
            on_history(state, action)
        }
        Action::Mark | Action::MarkAll => marks::is_possible(state, action),
        Action::AllClusters | Action::FlatList if state.clusters.count() < 2 => {
            Err(Unavailable::Obstacle("this console has one cluster".to_owned()))
        }
        Action::ToggleFold => foldable(state),
        Action::Details => details(state),
        Action::CopyFix => crate::permanent_fix::is_there(state),
        Action::Forward => state.closed.last().map(drop).ok_or(Unavailable::NothingClosed),
        Action::Tour => state.tour.as_ref().map(|_| ()).ok_or(Unavailable::NoTour),
        Action::Copy => match state.screens.last() {
            None => Selection::of(state).service().map(drop),
            Some(_) => Ok(()),
        },
        _ => Ok(()),
    }
}

/// Checks whether an action is possible on the selected task of a node.
fn on_node(state: &State, action: Action) -> Result<(), Unavailable> {
    let selection = Selection::of(state);
    if action == Action::Open {
        selection.service_id().map(drop)
    } else {
        selection.task.map(drop).ok_or(Unavailable::NoRow)
    }
}

/// Checks whether an action is possible on the selected row of the history.
fn on_history(state: &State, action: Action) -> Result<(), Unavailable> {
    let row = crate::screens::history::lookup::chosen(state).map(drop).ok_or(Unavailable::NoRow);
    match action {
        Action::Open => {
            let selection = Selection::of(state);
            let opens = selection.change.is_some()
                || crate::screens::history::update::event_target(state).is_some()
                || crate::screens::history::update::has_only_details(state);
            row.and(if opens { Ok(()) } else { Err(Unavailable::NothingToFold) })
        }
        _ => row,
    }
}

fn has_filter(state: &State) -> Result<(), Unavailable> {
    // On a screen, the action leaves it if there is no filter.
    let leaves = !state.screens.is_empty() || state.fleet.pane != FocusedPane::Services;
    let is_possible = leaves || marks::any(state) || !state.fleet.filter.typed().is_empty();
    if is_possible { Ok(()) } else { Err(Unavailable::NoFilter) }
}

fn trouble(state: &State) -> Result<(), Unavailable> {
    match state.screens.last() {
        None => {
            let has_any = has_trouble(state);
            if has_any { Ok(()) } else { Err(Unavailable::NothingWrong) }
        }
        Some(Screen::Service(screen)) => {
            let one = state.clusters.get(screen.cluster);
            let bad = one.is_some_and(|one| one.world.tasks(&screen.service).iter().any(is_bad));
            if bad { Ok(()) } else { Err(Unavailable::NothingWrong) }
        }
        Some(Screen::Node(screen)) => {
            let one = state.clusters.get(screen.cluster);
            let bad = one.is_some_and(|one| node_tasks::listed(&one.world, screen).into_iter().any(is_bad));
            if bad { Ok(()) } else { Err(Unavailable::NothingWrong) }
        }
        _ => Err(Unavailable::NothingWrong),
    }
}

fn a_row(state: &State) -> Result<(), Unavailable> {
    match state.fleet.pane {
        FocusedPane::Services if state.fleet.list.rows.is_empty() => Err(Unavailable::NoRow),
        FocusedPane::Nodes if state.world().nodes.is_empty() => Err(Unavailable::Reading),
        _ => Ok(()),
    }
}

/// Checks whether there is a pending task to explain, and another tab is shown.
fn pending(state: &State) -> Result<(), Unavailable> {
    if matches!(state.screens.last(), Some(Screen::Service(screen)) if screen.tab == ServiceTab::Placement) {
        return Err(Unavailable::Obstacle("it is shown already".to_owned()));
    }
    let selection = Selection::of(state);
    let world = state.clusters.get(selection.cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    let service = selection.service_id()?;
    if is_pending(world, service) { Ok(()) } else { Err(Unavailable::NothingPending) }
}

fn foldable(state: &State) -> Result<(), Unavailable> {
    match (state.screens.last(), state.row()) {
        (None, Some(FleetRow::Service(row))) if !row.nested => Err(Unavailable::NothingToFold),
        (None, Some(FleetRow::Group(row))) if row.cluster.is_some() => Err(Unavailable::NothingToFold),
        (None, Some(_)) if state.fleet.pane == FocusedPane::Services => Ok(()),
        _ => Err(Unavailable::NothingToFold),
    }
}

fn details(state: &State) -> Result<(), Unavailable> {
    let has_details = |tab| matches!(tab, ServiceTab::Tasks | ServiceTab::Placement);
    if matches!(state.screens.last(), Some(Screen::Service(screen)) if !has_details(screen.tab)) {
        return Err(Unavailable::NoRow);
    }
    let any = state.screens.last().is_some() || matches!(state.row(), Some(FleetRow::Service(_)));
    if any || crate::banner::problem(state, state.active).is_some() { Ok(()) } else { Err(Unavailable::NothingWrong) }
}

/// Checks whether the operator had the time to read the question or the plan on the screen.
fn was_read(state: &State) -> Result<(), Unavailable> {
    reading_time::ends_at(state).map_or(Ok(()), |_| Err(Unavailable::ShownJustNow))
}

fn in_modal(state: &State, action: Action) -> Result<(), Unavailable> {
    match (&state.modal, action) {
        (_, Action::Tour) if state.tour.is_none() => Err(Unavailable::NoTour),
        // Of the orders, only the one that is asked about confirms.
        (Some(Dialog::Ask(question)), Action::ResumeContinue | Action::ResumeRollBack | Action::ResumeKeep)
            if !question.what.is_confirmed_by(action) =>
        {
            Err(Unavailable::NotHere)
        }
        (Some(Dialog::Ask(question)), _) if question.what.is_confirmed_by(action) => was_read(state),
        (Some(Dialog::Messages(_)), Action::Details | Action::Copy) if state.messages.is_empty() => {
            Err(Unavailable::NoRow)
        }
        _ => Ok(()),
    }
}
