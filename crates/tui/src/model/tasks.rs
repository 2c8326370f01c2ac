//! The tasks of a service: their order and their hosts.

use std::sync::Arc;

use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

/// Sorts a service's tasks by slot (for a global service by node), the newest task of each slot first.
pub(crate) fn by_slot<'a>(world: &'a World, service: &ServiceId) -> Vec<&'a Task> {
    let tasks = world.tasks(service);
    order(world, service).iter().filter_map(|at| tasks.get(*at)).collect()
}

/// Returns the places of a service's tasks in the world's list, in the order of [`by_slot`].
pub(crate) fn order(world: &World, service: &ServiceId) -> Arc<[usize]> {
    let tasks = world.tasks(service);
    let mut order: Vec<usize> = (0..tasks.len()).collect();
    order.sort_by_cached_key(|at| {
        let task = &tasks[*at];
        (place(world, task), std::cmp::Reverse((task.created, task.since)))
    });
    order.into()
}

/// Sorts a service's tasks by time, the newest first.
pub fn newest_first<'a>(world: &'a World, service: &ServiceId) -> Vec<&'a Task> {
    let mut tasks: Vec<_> = world.tasks(service).iter().collect();
    tasks.sort_by_key(|task| std::cmp::Reverse((task.since.max(task.created), task.created)));
    tasks
}

/// Returns the sort key of a task: its slot, or the node for a task of a global service.
pub fn place(world: &World, task: &Task) -> (u64, Option<String>) {
    match task.slot {
        Some(slot) => (slot, None),
        None => (0, Some(host(world, task))),
    }
}

/// Returns the host name of a task's node, or the node's id if the node is unknown; empty without a node.
pub fn host(world: &World, task: &Task) -> String {
    let Some(id) = &task.node else { return String::new() };
    world.nodes.get(id).map_or_else(|| clean(id), |node| clean(&node.hostname))
}

/// Returns whether a task failed, or should run and reports an error.
pub(crate) fn is_bad(task: &Task) -> bool {
    task.state.is_failure() || (!task.error.is_empty() && task.desired == TaskState::Running)
}

/// Returns whether a task has ended, or is to end.
pub(crate) fn is_past(task: &Task) -> bool {
    task.state.is_over() || task.desired > TaskState::Complete
}
