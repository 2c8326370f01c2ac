//! What became of the tasks of a node that was drained or is down: where their successors run, and which services have less
//! redundancy since.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::id::NodeId;
use crate::registry::FactQuery;
use crate::sanitize::clean;
use crate::swarm::{Availability, Node, NodeState, Service, ServiceMode, Task, TaskState};
use crate::time::Time;
use crate::world::World;

/// The time within which a drain stops the tasks of a node: what ended longer before its last task left for another reason.
const TOGETHER: Duration = Duration::from_secs(120);

/// A task that left a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovedTask {
    /// The name of its service.
    pub service: String,
    /// The host name of its successor's node; `None` while it has none.
    pub to: Option<String>,
}

/// Returns the tasks that left a node because it was drained or is down, by the name of their service; empty for a node that
/// takes tasks. `since` is the time of the drain, if it is known.
pub(super) fn moved(world: &World, node: &Node, tasks: &[Task], since: Option<Time>) -> Vec<MovedTask> {
    let mut found: Vec<MovedTask> = Vec::new();
    for task in left(world, node, tasks, since) {
        let Some(service) = world.services.get(task.service.as_str()) else { continue };
        let is_successor = |other: &&Task| {
            other.slot == task.slot && other.created > task.created && other.desired <= TaskState::Running
        };
        let successor = world.tasks(&service.id).iter().filter(is_successor).max_by_key(|other| other.created);
        let is_wanted = world.health(&service.id).is_none_or(|health| health.running < health.desired);
        let placed = successor
            .filter(|other| other.state > TaskState::Pending && !other.state.is_over())
            .and_then(|other| other.node.as_ref());
        let to = placed.and_then(|id| world.nodes.get(id)).map(|node| node.hostname.clone());
        // Without a successor, a service that has all its tasks was scaled down.
        if to.is_some() || is_wanted {
            found.push(MovedTask { service: service.name.clone(), to });
        }
    }
    found.sort_by(|one, other| one.service.cmp(&other.service).then_with(|| one.to.cmp(&other.to)));
    found
}

/// Returns the last task of each slot on a node, of those that ran when the node was left.
fn left<'a>(world: &World, node: &Node, tasks: &'a [Task], since: Option<Time>) -> Vec<&'a Task> {
    if node.takes_tasks() || node.availability == Availability::Pause && node.state == NodeState::Ready {
        return Vec::new();
    }
    let is_replicated = |task: &&Task| {
        let mode = world.services.get(task.service.as_str()).map(|service| &service.mode);
        matches!(mode, Some(ServiceMode::Replicated(_)))
    };
    let mut newest: BTreeMap<(&str, Option<u64>), &Task> = BTreeMap::new();
    for task in tasks.iter().filter(is_replicated) {
        let known = newest.entry((&task.service, task.slot)).or_insert(task);
        if task.created > known.created {
            *known = task;
        }
    }
    // On a node that is down, nobody reports the end of a task.
    let is_cut_off = |task: &&Task| !task.state.is_over() && task.desired > TaskState::Complete;
    let was_stopped = |task: &&Task| node.availability == Availability::Drain && task.state == TaskState::Shutdown;
    let last = newest.values().copied().filter(was_stopped).filter_map(|task| task.since).max();
    let from = since.or_else(|| last.map(|last| Time(last.0 - i64::try_from(TOGETHER.as_millis()).unwrap_or(0))));
    let is_of_drain = |task: &Task| task.since.zip(from).is_some_and(|(ended, from)| ended >= from);
    let left = |task: &&Task| is_cut_off(task) || (was_stopped(task) && is_of_drain(task));
    let at = since.or(node.written);
    newest.into_values().filter(left).filter(|task| !was_updated(world, task, at)).collect()
}

/// Returns whether an update replaced a task before its node was left, which was at `left` or earlier: the next task in its
/// slot is older than that, and has another template.
fn was_updated(world: &World, task: &Task, left: Option<Time>) -> bool {
    let history = world.tasks(&task.service);
    // Only the service's history has the rest of the template.
    let task = history.iter().find(|known| known.id == task.id).unwrap_or(task);
    let later = history.iter().filter(|other| other.slot == task.slot && other.created > task.created);
    later.min_by_key(|other| other.created).is_some_and(|next| {
        let differs = next.image != task.image
            || next.places.force_count() != task.places.force_count()
            || next.rest.as_ref().zip(task.rest.as_ref()).is_some_and(|(next, own)| next != own);
        differs && left.is_none_or(|left| next.created < Some(left))
    })
}

/// Returns the queries for the task histories that tell which tasks left a node, and which ones an update replaced.
pub(super) fn queries(world: &World, node: &Node, tasks: &[Task]) -> BTreeSet<FactQuery> {
    let services = left(world, node, tasks, None).into_iter().map(|task| &task.service);
    services.filter(|id| !world.knows_history(id)).map(|id| FactQuery::Tasks(id.to_owned())).collect()
}

/// Returns those services of moved tasks that should have several tasks, and now run on one node alone, with its host name.
pub(super) fn on_one_node(world: &World, moved: &[MovedTask]) -> Vec<(String, String)> {
    let names: BTreeSet<&str> = moved.iter().map(|task| task.service.as_str()).collect();
    let alone = |service: &Service| {
        let wants_several = matches!(service.mode, ServiceMode::Replicated(replicas) if replicas > 1);
        let nodes: BTreeSet<&NodeId> = world
            .tasks(&service.id)
            .iter()
            .filter(|task| super::runs(task))
            .filter_map(|task| task.node.as_ref())
            .collect();
        let only = nodes.first().filter(|_| nodes.len() == 1 && wants_several)?;
        Some((service.name.clone(), world.nodes.get(*only)?.hostname.clone()))
    };
    names.into_iter().filter_map(|name| world.service_named(name)).filter_map(alone).collect()
}

/// Describes where the tasks of a node went, by destination: `to node-1: api, web (2 tasks); not running elsewhere: db`.
pub fn describe_moves(moved: &[MovedTask]) -> String {
    let mut places: BTreeMap<(bool, &str), BTreeMap<&str, usize>> = BTreeMap::new();
    for task in moved {
        let place = (task.to.is_some(), task.to.as_deref().unwrap_or_default());
        *places.entry(place).or_default().entry(&task.service).or_default() += 1;
    }
    let place = |((is_placed, node), services): ((bool, &str), BTreeMap<&str, usize>)| {
        let name = |(name, count): (&str, usize)| match count {
            1 => clean(name),
            _ => format!("{} ({count} tasks)", clean(name)),
        };
        let names = services.into_iter().map(name).collect::<Vec<_>>().join(", ");
        if is_placed { format!("to {}: {names}", clean(node)) } else { format!("not running elsewhere: {names}") }
    };
    places.into_iter().map(place).collect::<Vec<_>>().join("; ")
}
