//! A task as the Docker Engine reports it.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use arcstr::ArcStr;

use super::reason::{Reason, reports_exit, reports_failed_start};
use super::{
    EditableFields, NodeId, PublishedPort, Resources, Service, ServiceId, ServiceMode, TaskState, TemplateParts,
    UntouchedHash,
};
use crate::time::Time;

/// The limit of the replacements of a task that ends or is stopped with its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestartLimit {
    /// The most replacements in one slot; 0 for the restart condition `none`.
    pub attempts: u64,
    /// The period in which they are counted; zero for all of them.
    pub window: Duration,
}

/// One task of a service, from `/tasks`. A swarm in trouble has tens of thousands, so they share what they have in common.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    pub id: String,
    pub service: ServiceId,
    /// The slot number among the service's replicas; `None` for global services.
    pub slot: Option<u64>,
    /// The id of its node; `None` until it is assigned to one.
    pub node: Option<NodeId>,
    /// The image reference in the task's spec.
    pub image: ArcStr,
    /// The editable fields in the task's spec, shared by the tasks of one template; `update` is `None`.
    pub editable_fields: Arc<EditableFields>,
    /// The resources that it reserves on its node; `None` for none.
    pub reserved: Option<Arc<Resources>>,
    /// The limit of its replacements; `None` if it is always replaced.
    pub restart_limit: Option<Arc<RestartLimit>>,
    /// The hash of the rest of its template; `None` unless the service's task history was read.
    pub rest: Option<Arc<UntouchedHash>>,
    /// The parts of that rest; known whenever its hash is.
    pub parts: Option<Arc<TemplateParts>>,
    pub state: TaskState,
    /// The state that the swarm wants the task to be in.
    pub desired: TaskState,
    /// The engine's message about the state.
    pub message: ArcStr,
    /// The engine's error; empty if there is none.
    pub error: ArcStr,
    /// The exit code of the container, once it ended.
    pub exit_code: Option<i64>,
    /// The short id of its container, once it has one.
    pub container: Option<ArcStr>,
    /// The ports that its node publishes for it alone; `None` for none.
    pub host_ports: Option<Arc<[PublishedPort]>>,
    /// The version index of its last write. The managers count all their writes in one series.
    pub index: u64,
    /// The time of creation, by the engine's clock.
    pub created: Option<Time>,
    /// The time at which the task entered its state.
    pub since: Option<Time>,
    /// Set if it completed, perhaps long before `since`: an engine that restarts gives its completed tasks a new time.
    pub is_end_doubtful: bool,
}

impl Task {
    pub fn reason(&self) -> Reason {
        Reason::of(&self.error)
    }

    /// Returns whether the engine rejected it because its node stopped satisfying its constraints.
    pub fn was_evicted(&self) -> bool {
        self.state == TaskState::Rejected && self.reason() == Reason::Evicted
    }

    /// How long the engine waits for the stop of a task before it starts the next one (61 s on 28.5). Its rollback waits that long
    /// for a task that has no node; an update ends such a task at once, because it raises the version of the spec.
    pub(crate) const AWAITED_STOP: Duration = Duration::from_secs(60);

    /// Returns whether the task was refused by every node.
    pub(crate) fn is_unplaced(&self) -> bool {
        self.state == TaskState::Pending && !self.error.is_empty()
    }

    pub(crate) fn waits_for_node(&self) -> bool {
        self.is_unplaced() && self.desired <= TaskState::Running
    }

    /// Returns the time from its creation to its present state; for an ended task that includes the wait for its start.
    pub(crate) fn lifetime(&self) -> Duration {
        self.since.zip(self.created).map(|(since, created)| since.since(created)).unwrap_or_default()
    }

    /// Returns whether it was told to stop, and has not ended yet.
    pub fn is_stopping(&self) -> bool {
        !self.state.is_over() && self.desired > TaskState::Complete
    }

    /// Returns whether it was told to stop, and its container still runs.
    pub fn lingers(&self) -> bool {
        self.is_stopping() && self.state == TaskState::Running
    }

    /// Returns the time at which it entered its state. A task that is told to stop reports `running` once more, with a new time.
    pub fn state_since(&self) -> Option<Time> {
        self.since.or(self.created).filter(|_| !self.is_stopping())
    }

    /// Returns what tasks have in common that replace each other: a service, and a slot or, without one, a node.
    pub fn series(&self) -> (&str, Option<u64>, Option<&str>) {
        (&self.service, self.slot, self.node.as_deref().filter(|_| self.slot.is_none()))
    }

    /// Returns what the engine adds to the state of an ended task: its message, unless it repeats the state, and the exit
    /// code.
    pub fn end_note(&self) -> String {
        let message = if self.message == self.state.as_str() { "" } else { &self.message };
        match self.exit_code {
            Some(code) if message.is_empty() => format!("exit {code}"),
            Some(code) => format!("{message} (exit {code})"),
            None => message.to_owned(),
        }
    }

    /// Returns whether the task ended with an error that says something about its image, spec or node.
    pub fn failed(&self) -> bool {
        self.state.is_failure() && !self.reason().is_displacement()
    }

    /// Returns whether it ended without being told to, so that its successor waits for the restart delay.
    pub(crate) fn ended_by_itself(&self) -> bool {
        self.state.is_failure() || self.state == TaskState::Complete
    }

    /// Returns whether it runs, and should keep running.
    pub fn is_up(&self) -> bool {
        self.state == TaskState::Running && self.desired == TaskState::Running
    }

    pub(crate) fn has_running_container(&self) -> bool {
        self.state == TaskState::Running
    }

    /// Returns whether two tasks have the same template, as far as that is known.
    pub(crate) fn shares_template(&self, other: &Self) -> bool {
        let parts = self.parts.as_ref().zip(other.parts.as_ref());
        self.rest == other.rest || parts.is_none_or(|(own, others)| own.parts == others.parts)
    }

    pub(crate) fn was_unhealthy(&self) -> bool {
        self.reason() == Reason::Unhealthy
    }

    /// Returns whether its error says that the program ended with another exit code than 0.
    pub fn exited_with_error(&self) -> bool {
        reports_exit(&self.error)
    }

    /// Returns whether its node could not get its image: it may be missing, or its registry may not have answered. That says
    /// nothing about how the image runs.
    pub(crate) fn lacked_its_image(&self) -> bool {
        self.state == TaskState::Rejected && self.reason() == Reason::Pull
    }

    /// Returns whether the task has reached its node and has not ended. One that waits for room may name its node already.
    pub(crate) fn is_on_its_node(&self) -> bool {
        self.state > TaskState::Pending && !self.state.is_over()
    }

    /// Returns whether the task's node is known to have had its image: a container was created from it. That does not prove
    /// that the container ran.
    pub(crate) fn had_its_image(&self) -> bool {
        matches!(self.state, TaskState::Ready | TaskState::Starting | TaskState::Running) || self.exit_code.is_some()
    }
}

/// Returns whether the state and the error of a task show that its program has started.
pub(crate) fn has_started(state: &TaskState, error: &str) -> bool {
    match state {
        TaskState::Starting | TaskState::Running | TaskState::Complete => true,
        TaskState::Failed => !reports_failed_start(error),
        _ => false,
    }
}

// The series of tasks that replace each other: the slots of a replicated service, the nodes of a global one.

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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn the_start_of_a_task_that_is_being_stopped_is_not_known() {
        let task = sample::task("t", &sample::service("web", "app:1"), "n", TaskState::Running, 1);
        assert!(task.state_since().is_some());
        assert_eq!(Task { desired: TaskState::Shutdown, ..task }.state_since(), None);
    }
}
