//! The series of tasks that replace each other: the slots of a replicated service, the nodes of a global one.

use std::cmp::Reverse;

use super::{Service, ServiceMode, Task};

/// The key of a series of tasks: a slot number, or a node id for global services.
pub(crate) type TaskSlotKey<'a> = (Option<u64>, Option<&'a str>);

/// Returns the key of a task's series. The engine leaves out the number 0, which the first slot of a job has.
pub(crate) fn slot_key<'t>(service: &Service, task: &'t Task) -> TaskSlotKey<'t> {
    let is_by_node = task.slot.is_none() && !matches!(service.mode, ServiceMode::ReplicatedJob(_));
    (task.slot, task.node.as_deref().filter(|_| is_by_node))
}

/// Returns whether one of two tasks of a service replaced the other, directly or not.
pub fn share_slot(service: &Service, one: &Task, other: &Task) -> bool {
    slot_key(service, one) == slot_key(service, other)
}

/// Returns the tasks of each slot of a service, newest first.
pub(crate) fn tasks_by_slot<'t>(service: &Service, tasks: &'t [Task]) -> Vec<Vec<&'t Task>> {
    let mut tasks: Vec<&Task> = tasks.iter().collect();
    tasks.sort_by_key(|task| (slot_key(service, task), Reverse(task.created)));
    tasks.chunk_by(|one, other| share_slot(service, one, other)).map(<[_]>::to_vec).collect()
}
