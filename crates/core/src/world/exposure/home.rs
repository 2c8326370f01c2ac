//! Finds the node that has the local data of a service with one replica. Docker does not record this, so it is inferred
//! from where the service's tasks have worked.

use std::cmp::Reverse;

use crate::plan::StepState;
use crate::swarm::{GroupKey, Mount, NodeId, Service};
use crate::timeline::limits::SLACK;
use crate::timeline::{Run, RunState};
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Home {
    /// No task has written to the mounts yet.
    None,
    Node(NodeId),
    /// Docker has forgotten the tasks that worked, and the later tasks do not agree on a node.
    Unknown,
}

/// Returns the node of the newest task that has worked with one of `mounts`.
pub(crate) fn of_working_task(world: &World, service: &Service, mounts: &[&Mount]) -> Option<NodeId> {
    runs_with(world, service, mounts).iter().find(|run| has_worked(run))?.task.node.clone()
}

/// True if the task's node has data worth keeping. A crashing task does not count, because Docker starts its
/// replacements on any node.
pub(super) fn has_worked(run: &Run<'_>) -> bool {
    run.has_lasted || (run.state == RunState::Lost && has_started(run))
}

/// Returns the most likely node with the data in `mounts`, if no known task has stayed up with them.
pub(crate) fn without_working_task(world: &World, service: &Service, mounts: &[&Mount]) -> Home {
    let history = world.history(&GroupKey::of(service));
    let steps = || history.steps().filter(|past| past.step.name == service.name && past.step.action.is_active());
    let last_stay = steps().filter(|past| past.step.is_on(&service.id)).find_map(|past| past.step.stay());
    if let Some(node) = service.stays_on.as_ref().or(last_stay.map(|stay| &stay.node)) {
        return Home::Node(node.clone());
    }
    let runs = runs_with(world, service, mounts);
    let mut nodes = runs.iter().rev().filter(|run| has_started(run)).filter_map(|run| run.task.node.as_ref());
    let first = nodes.next();

    let oldest = world.tasks(&service.id).iter().filter_map(|task| task.created).min();
    let knows_all_tasks = oldest.zip(service.created).is_some_and(|(task, service)| task.since(service) < SLACK);
    let never_worked =
        steps().any(|past| past.step.creates_service()) && steps().all(|past| past.state != StepState::Done);
    match first {
        Some(first) if knows_all_tasks || nodes.all(|node| node == first) => Home::Node(first.clone()),
        None if knows_all_tasks => Home::None,
        _ if never_worked => Home::None,
        _ => Home::Unknown,
    }
}

fn has_started(run: &Run<'_>) -> bool {
    run.task.container.is_some()
}

/// Lists the service's tasks that had one of `mounts`, the newest first. A task whose template has not been read is
/// taken to have the service's current mounts.
fn runs_with<'a>(world: &'a World, service: &'a Service, mounts: &[&Mount]) -> Vec<Run<'a>> {
    let mut runs = world.timeline(service).runs;
    runs.retain(|run| {
        let own = run.task.parts.as_ref().map_or(&service.mounts, |template| &template.mounts);
        own.iter().any(|own| mounts.iter().any(|mount| mount.source == own.source))
    });
    runs.sort_by_key(|run| Reverse(run.task.created));
    runs
}
