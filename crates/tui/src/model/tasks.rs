//! Helpers for listing tasks: their display order, their hosts, and whether they failed or ended.

use std::sync::Arc;

use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

/// Returns the indexes of a service's tasks in display order: by slot, or by node for a global service, and then with
/// the newest first.
pub(crate) fn order(world: &World, service: &ServiceId) -> Arc<[usize]> {
    let tasks = world.tasks(service);
    let mut order: Vec<usize> = (0..tasks.len()).collect();
    order.sort_by_cached_key(|at| {
        let task = &tasks[*at];
        (place(world, task), std::cmp::Reverse((task.created, task.since)))
    });
    order.into()
}

/// Returns the sort key of a task: its slot, or the node for a task of a global service.
pub fn place(world: &World, task: &Task) -> (u64, Option<String>) {
    match task.slot {
        Some(slot) => (slot, None),
        None => (0, Some(host(world, task))),
    }
}

/// Returns the host name of a task's node, or the node's id if the node is unknown. Empty if the task has no node.
pub fn host(world: &World, task: &Task) -> String {
    let Some(id) = &task.node else { return String::new() };
    world.nodes.get(id).map_or_else(|| clean(id), |node| clean(&node.hostname))
}

/// True if a task has failed, or should be running but reports an error.
pub(crate) fn is_bad(task: &Task) -> bool {
    task.state.is_failure() || (!task.error.is_empty() && task.desired == TaskState::Running)
}

/// True if a task has ended, or Docker wants it to stop.
pub(crate) fn is_past(task: &Task) -> bool {
    task.state.is_over() || task.desired > TaskState::Complete
}
