//! The tasks of a node, in the order of the screen.

use std::cmp::Reverse;

use crate::screens::node::state::NodeScreenState;
use crate::screens::service::tasks::is_bad;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::world::World;

/// Returns whether a task has ended, or is to end.
pub(crate) fn is_past(task: &Task) -> bool {
    task.state.is_over() || task.desired > TaskState::Complete
}

/// Lists the tasks of the screen's node: those that stop, those that run, with an error first, and the past ones, the newest first. Until all of
/// them were read, these are the known ones.
pub(crate) fn listed<'a>(world: &'a World, screen: &NodeScreenState) -> Vec<&'a Task> {
    let mut tasks: Vec<&Task> = if let Some(tasks) = world.tasks_on_node(&screen.node, screen.opened) {
        tasks.iter().collect()
    } else {
        let all = world.services.keys().flat_map(|id| world.tasks(id));
        all.filter(|task| task.node.as_ref() == Some(&screen.node)).collect()
    };
    tasks.sort_by_cached_key(|task| {
        let is_over = task.state.is_over();
        let since = is_over.then_some(Reverse(task.since));
        let is_well = is_over || !is_bad(task);
        (is_over, !is_past(task), is_well, since, world.service_name(task).to_owned(), task.slot, Reverse(task.created))
    });
    tasks
}
