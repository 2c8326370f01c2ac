//! Availability of the actions that change the swarm: pins, plans, rollbacks, orders to a change.

use std::collections::BTreeSet;

use crate::action::Action;
use crate::clusters::ClusterId;
use crate::rollback_target::{selected_rollback, selected_service};
use crate::screens::candidates::state as earlier;
use crate::screens::change::lookup::shown;
use crate::screens::change::state::{ChangeId, ChangeStage, ShownChange, StopRequest, is_offered, open_in};
use crate::screens::pins::completion::{on_cursor_line, under_cursor};
use crate::screens::pins::state::PinsMode;
use crate::screens::plan::state::{Freshness, PlanState};
use crate::selection::Selection;
use crate::state::{Screen, State};
use pinnace_core::change::OperatorCommand;
use pinnace_core::history::{TargetSearch, TimelineEntry};
use pinnace_core::plan::{DriftResolution, Goal, RollbackChoice, Scope};
use pinnace_core::plan::{Plan, PlanKind, UnitAction as Doing, needs_stop_first};
use pinnace_core::swarm::{GroupKey, GroupKind, Service};
use pinnace_core::world::World;

use crate::availability::{Unavailable, was_read};

/// Returns the goal of a rollback here: on the history screen, and on that of a change, to the state before the
/// change; else of the selected service or group.
pub(crate) fn rollback_goal(state: &State) -> Result<(ClusterId, Goal), Unavailable> {
    let selection = Selection::of(state);
    let cluster = selection.cluster;
    if matches!(state.screens.last(), Some(Screen::Node(_))) {
        // The changes of all nodes share one history, with one way back.
        return Ok((cluster, Goal::Back { group: GroupKey::nodes(), scope: Scope::Group, to: None }));
    }
    let Some(Screen::History(_) | Screen::Change(_)) = state.screens.last() else {
        let (group, scope) = selection.planned()?;
        return Ok((cluster, Goal::Back { group, scope, to: None }));
    };
    if selection.change.is_none() {
        // The row is what another client did to a service, or an event of a node.
        let (group, scope) = selection.planned()?;
        return Ok((cluster, Goal::Back { group, scope, to: None }));
    }
    let change = selection.change.clone().ok_or(Unavailable::NoRow)?;
    let group = selection.group.ok_or(Unavailable::NotHere)?;
    let world = state.clusters.get(cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    let entry = world.history(&group).newest_first().find(|entry| entry.slot.change == change);
    let entry = entry.ok_or(Unavailable::NoRow)?;
    if !entry.slot.labels.state.is_terminal() {
        return Err(Unavailable::Unfinished);
    }
    if entry.record.as_ref().is_some_and(|record| record.plan.removes_nodes()) {
        return Err(Unavailable::Obstacle(NO_RETURN.to_owned()));
    }
    if matches!(state.screens.last(), Some(Screen::Change(_))) && entry.left_nothing() {
        return Err(Unavailable::Obstacle("nothing of this change is left to roll back".to_owned()));
    }
    Ok((cluster, Goal::Back { group, scope: Scope::Group, to: Some(RollbackChoice::Change(change)) }))
}

/// Returns the unfinished change that the rollback key opens: until it ends, no plan for its group can be applied.
pub(crate) fn unfinished_change_to_roll_back(state: &State) -> Option<(ClusterId, GroupKey, ChangeId)> {
    let (cluster, goal) = rollback_goal(state).ok()?;
    let Goal::Back { group, to: None, .. } = goal else { return None };
    let change = open_in(state.clusters.get(cluster)?, &group)?;
    Some((cluster, group, change))
}

pub(crate) fn rollback(state: &State) -> Result<(), Unavailable> {
    if matches!(state.screens.last(), Some(Screen::Change(_))) && !here(state)?.has_ended() {
        return order(state, OperatorCommand::RollBack);
    }
    let (cluster, goal) = rollback_goal(state)?;
    if unfinished_change_to_roll_back(state).is_some() {
        return Ok(());
    }
    if let Goal::Back { group, to: None, .. } = &goal
        && group.kind == GroupKind::Nodes
    {
        let world = &state.clusters.get(cluster).ok_or(Unavailable::Gone)?.world;
        return undo_on_node(world, Selection::of(state).node.as_deref());
    }
    if !matches!(goal, Goal::Back { scope: Scope::Service(_), .. }) {
        return Ok(());
    }
    let (one, group, service) = selected_service(state).ok_or(Unavailable::Gone)?;
    let rollback = selected_rollback(state).ok_or(Unavailable::Gone)?;
    match &rollback.search {
        // The key opens the list to choose from.
        _ if rollback.is_choice => Ok(()),
        // The plan names the edit, and how to undo it.
        _ if rollback.has_other_edit => Ok(()),
        TargetSearch::NoneKnown | TargetSearch::AlreadyRolledBack(_)
            if was_scaled_last(&one.world, &group, service) =>
        {
            let why = "the last change set the number of tasks, and no older image is known; press `h`, then `R` there";
            Err(Unavailable::Obstacle(why.to_owned()))
        }
        TargetSearch::NoneKnown => Err(Unavailable::NoRollbackTarget),
        TargetSearch::AlreadyRolledBack(change) => Err(Unavailable::AlreadyRolledBack(change.clone())),
        TargetSearch::Found(_) | TargetSearch::Needs(_) => Ok(()),
    }
}

/// Returns whether the newest change of a service's group set the number of its tasks.
fn was_scaled_last(world: &World, group: &GroupKey, service: &Service) -> bool {
    let plan = world.history(group).newest_ended().and_then(|entry| entry.record.as_ref()).map(|record| &record.plan);
    let scaled = |plan: &Plan| plan.units.iter().any(|unit| unit.service_id == service.id && unit.replicas().is_some());
    plan.is_some_and(scaled)
}

/// The reason why a rollback would change nothing.
const REPLACED: &str = "nothing is left to roll back: no unit has what the change set";

/// The reason why the removal of a node has no way back.
const NO_RETURN: &str = "a removed node does not come back: its machine has to join the swarm again";

/// Checks whether the last change of nodes can be taken back from this node: only if it is about it.
fn undo_on_node(world: &World, node: Option<&str>) -> Result<(), Unavailable> {
    let newest = world.history(&GroupKey::nodes()).newest_ended();
    let newest =
        newest.ok_or_else(|| Unavailable::Obstacle("no change of nodes is known that can be taken back".into()))?;
    let plan = &newest.record.as_ref().ok_or(Unavailable::Reading)?.plan;
    if plan.removes_nodes() {
        return Err(Unavailable::Obstacle(NO_RETURN.to_owned()));
    }
    let history = world.history(&GroupKey::nodes());
    let mut ended = history.newest_first().filter(|entry| entry.slot.labels.state.is_terminal());
    let before = ended.find(|entry| entry.slot.seq < newest.slot.seq).and_then(|entry| entry.record.as_ref());
    if newest.left_nothing() || before.is_some_and(|before| plan.takes_back(&before.plan)) {
        let why = "the last change of nodes was taken back already; press `h` to take back an older one";
        return Err(Unavailable::Obstacle(why.to_owned()));
    }
    if node.is_none_or(|id| plan.units.iter().any(|unit| unit.service_id == id)) {
        return Ok(());
    }
    let what = TimelineEntry::Change(newest).describe();
    Err(Unavailable::Obstacle(format!(
        "the last change of nodes was of another one: {what}; press `h` to take back an older one"
    )))
}

/// Returns the goal of resolving the drift of the selected service or group; an error if there is none.
pub(crate) fn drift_goal(state: &State, how: DriftResolution) -> Result<(ClusterId, Goal), Unavailable> {
    let selection = Selection::of(state);
    let (cluster, (group, scope)) = (selection.cluster, selection.planned()?);
    let world = state.clusters.get(cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    if world.history(&group).unfinished().is_some() {
        return Err(Unavailable::Unfinished);
    }
    world.history(&group).pins().map_err(|_| Unavailable::Reading)?;
    let any = !due_images(state).is_empty();
    if any { Ok((cluster, Goal::Drift { group, scope, how })) } else { Err(Unavailable::NoDrift) }
}

/// Returns the images that the pins in force demand of the selected services which have others.
pub(crate) fn due_images(state: &State) -> BTreeSet<&str> {
    let selection = Selection::of(state);
    let Ok((group, scope)) = selection.planned() else { return BTreeSet::new() };
    let Some(world) = state.clusters.get(selection.cluster).map(|one| &one.world) else { return BTreeSet::new() };
    // The footer asks for each frame, so the answer was worked out with the rows.
    let due = |service: &Service| state.fleet.list.summary.drifted.get(&service.id).map(String::as_str);
    world.members(&group).filter(|service| scope.holds(service)).filter_map(due).collect()
}

/// Checks whether a rollback to the selected candidate is possible.
pub(crate) fn on_earlier(state: &State) -> Result<(), Unavailable> {
    let Some(Screen::Candidates(screen)) = state.screens.last() else { return Err(Unavailable::NotHere) };
    earlier::goal(screen).map(drop)
}

/// Checks whether the pins of the selected group can be opened.
pub(crate) fn pins_of(state: &State) -> Result<(), Unavailable> {
    if matches!(state.screens.last(), Some(Screen::Pins(_))) {
        return Err(Unavailable::NotHere);
    }
    has_members(state)
}

/// Checks whether the group that a plan would be made for has services.
fn has_members(state: &State) -> Result<(), Unavailable> {
    let selection = Selection::of(state);
    let (group, _) = selection.planned()?;
    let one = state.clusters.get(selection.cluster);
    if group.kind == GroupKind::Nodes {
        return Err(selection.missing);
    }
    let there = one.is_some_and(|one| one.world.members(&group).next().is_some());
    if there { Ok(()) } else { Err(Unavailable::Gone) }
}

/// Checks whether the selected service or group can be redeployed.
pub(crate) fn redeploy(state: &State) -> Result<(), Unavailable> {
    let selection = Selection::of(state);
    if selection.service().is_ok() {
        // A service that was made anew with the same name is another one.
        selection.service_id()?;
    }
    has_members(state)
}

/// Checks whether an action is possible on the pins screen.
pub(crate) fn on_pins(state: &State, action: Action) -> Result<(), Unavailable> {
    let Some(Screen::Pins(screen)) = state.screens.last() else { return Err(Unavailable::NotHere) };
    let text = screen.text.as_ref().ok_or(Unavailable::Reading)?;
    match action {
        Action::Revert if !text.is_edited() => Err(Unavailable::NotEdited),
        Action::Complete | Action::SelectTag if screen.mode != PinsMode::Editing => Err(Unavailable::NotHere),
        Action::Complete if under_cursor(text).is_none() && on_cursor_line(text).is_none() => Err(Unavailable::NoImage),
        Action::SelectTag if on_cursor_line(text).is_none() => Err(Unavailable::NoImage),
        Action::NextTrouble | Action::PreviousTrouble | Action::Details if text.placed.is_empty() => {
            Err(Unavailable::NothingWrong)
        }
        _ => Ok(()),
    }
}

/// Checks whether an action is possible on the plan screen.
pub(crate) fn on_plan(state: &State, screen: &PlanState, action: Action) -> Result<(), Unavailable> {
    let plan = &screen.shown.plan;
    match action {
        Action::Apply => crate::screens::plan::readiness::obstacle(state, screen)
            .map_or_else(|| was_read(state), |why| Err(Unavailable::Obstacle(why))),
        Action::Acknowledge if screen.each().all(|one| is_blocked(&one.shown.plan)) => {
            Err(Unavailable::Obstacle("errors block every unit".to_owned()))
        }
        Action::Acknowledge if screen.each().all(|one| one.shown.plan.warnings() == 0) => Err(Unavailable::NoWarnings),
        Action::AcceptUnverified if screen.each().all(|one| one.shown.plan.unchecked().next().is_none()) => {
            Err(Unavailable::AllVerified)
        }
        Action::NextTrouble | Action::PreviousTrouble
            if screen.each().all(|one| one.shown.plan.findings.is_empty()) =>
        {
            Err(Unavailable::NothingWrong)
        }
        Action::Newest if !matches!(screen.goal, Goal::Redeploy { .. }) => Err(Unavailable::NoRedeploy),
        Action::SavePlan if state.guard(screen.cluster).read_only().is_some() => Err(Unavailable::ReadOnly),
        Action::SavePlan if screen.fresh != Freshness::UpToDate => Err(Unavailable::Stale),
        Action::StopFirst if !screen.each().any(|one| offers_stop_first(state, one)) => {
            Err(Unavailable::Obstacle("no service of this plan is start-first with tasks that could clash".to_owned()))
        }
        Action::Override if screen.each().flat_map(|one| &one.shown.plan.findings).all(|one| one.guess.is_none()) => {
            Err(Unavailable::Obstacle("no error of this plan rests on a guess".to_owned()))
        }
        Action::StopFirst | Action::Override if screen.each().any(|one| !one.queries().is_empty()) => {
            Err(Unavailable::Stale)
        }
        // They are about the update of an image.
        Action::Credentials | Action::StartFirst if plan.active().all(|(_, unit)| !unit.edits_image()) => {
            Err(Unavailable::NothingPlanned)
        }
        Action::Credentials | Action::StartFirst if screen.each().any(|one| !one.queries().is_empty()) => {
            Err(Unavailable::Stale)
        }
        Action::StepMode | Action::Copy | Action::Credentials | Action::StartFirst | Action::Reason
            if plan.active().next().is_none() =>
        {
            Err(Unavailable::NothingPlanned)
        }
        Action::MoveUnitDown | Action::MoveUnitUp if plan.kind == PlanKind::Nodes => {
            Err(Unavailable::Obstacle("the order of a plan for nodes is fixed".to_owned()))
        }
        Action::MoveUnitUp if screen.at == 0 && plan.units.len() > 1 => {
            Err(Unavailable::Obstacle("it is the first unit already".to_owned()))
        }
        Action::MoveUnitDown if screen.at + 1 == plan.units.len() && screen.at > 0 => {
            Err(Unavailable::Obstacle("it is the last unit already".to_owned()))
        }
        Action::MoveUnitDown | Action::MoveUnitUp if screen.at >= plan.units.len() => {
            Err(Unavailable::Obstacle("the cursor is on a finding, which has no place in the order".to_owned()))
        }
        Action::MoveUnitDown | Action::MoveUnitUp => {
            let moves = plan.units.iter().filter(|unit| unit.action != Doing::None).count();
            if moves > 1 { Ok(()) } else { Err(Unavailable::NothingPlanned) }
        }
        _ => Ok(()),
    }
}

/// Returns whether a plan replaces tasks of a service that needs the order stop-first.
fn offers_stop_first(state: &State, screen: &PlanState) -> bool {
    let Some(one) = state.clusters.get(screen.cluster) else { return false };
    let units = screen.shown.plan.units.iter().filter(|unit| unit.action != Doing::None && unit.edits_image());
    units.filter_map(|unit| one.world.services.get(&unit.service_id)).any(needs_stop_first)
}

/// Returns whether errors block every unit of a plan, so that there is nothing to acknowledge or to apply.
pub(crate) fn is_blocked(plan: &Plan) -> bool {
    plan.active().next().is_none() && plan.units.iter().any(|unit| unit.action == Doing::Blocked)
}

/// Checks whether an action is possible on the change screen.
pub(crate) fn on_change(state: &State, action: Action) -> Result<(), Unavailable> {
    match action {
        Action::ContinuePastFailure | Action::ResumeContinue => order(state, OperatorCommand::Continue),
        Action::ResumeKeep => order(state, OperatorCommand::KeepAsIs),
        Action::Stop => order(state, OperatorCommand::Stop),
        Action::NextTrouble | Action::PreviousTrouble => {
            let failed = here(state)?.progress.units.iter().any(|unit| unit.failure.is_some());
            if failed { Ok(()) } else { Err(Unavailable::NothingWrong) }
        }
        Action::Details => here(state).map(|_| ()),
        _ => Ok(()),
    }
}

fn here(state: &State) -> Result<ShownChange<'_>, Unavailable> {
    let Some(Screen::Change(screen)) = state.screens.last() else { return Err(Unavailable::NotHere) };
    shown(state, screen).ok_or(Unavailable::Reading)
}

/// Checks whether the change on the screen can take an order now.
fn order(state: &State, order: OperatorCommand) -> Result<(), Unavailable> {
    let Some(Screen::Change(screen)) = state.screens.last() else { return Err(Unavailable::NotHere) };
    let seen = here(state)?;
    if seen.is_left_open() {
        return match order {
            _ if state.guard(screen.cluster).read_only().is_some() => Err(Unavailable::ReadOnly),
            OperatorCommand::Stop => Err(Unavailable::ForeignChange),
            _ if seen.plan.is_none() => Err(Unavailable::Reading),
            _ => Ok(()),
        };
    }
    let stop = match seen.stage {
        Some(ChangeStage::Claiming | ChangeStage::TakingOver { .. }) => return Err(Unavailable::Starting),
        Some(ChangeStage::Running { stop, .. }) if seen.progress.ended.is_none() => *stop,
        Some(ChangeStage::Running { .. } | ChangeStage::Refused { .. } | ChangeStage::Over { .. }) | None => {
            return Err(Unavailable::Ended);
        }
    };
    let asking = seen.progress.asking.as_ref();
    match order {
        OperatorCommand::RollBack if seen.plan.is_some_and(Plan::removes_nodes) => {
            Err(Unavailable::Obstacle(NO_RETURN.to_owned()))
        }
        OperatorCommand::RollBack if asking.is_some() && !seen.edited.is_empty() && !is_offered(order, &seen) => {
            Err(Unavailable::Obstacle(REPLACED.to_owned()))
        }
        OperatorCommand::Stop if asking.is_some() => Err(Unavailable::Asking),
        OperatorCommand::Stop if stop == StopRequest::Detached => Err(Unavailable::Ended),
        OperatorCommand::RollBack if asking.is_none() && seen.progress.going_back => Err(Unavailable::RollingBack),
        OperatorCommand::Stop | OperatorCommand::RollBack => Ok(()),
        _ if asking.is_some_and(|question| question.choices().contains(&order)) => Ok(()),
        _ => Err(Unavailable::NotAsking),
    }
}
