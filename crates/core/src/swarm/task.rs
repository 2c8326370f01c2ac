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

/// The restart policy's limit on how many times Docker replaces a task that ends or is stopped with its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestartLimit {
    /// The maximum number of replacements in one slot; 0 for the restart condition `none`.
    pub attempts: u64,
    /// The period in which restart attempts are counted. Zero means that all attempts count.
    pub window: Duration,
}

/// One task of a service, from `/tasks`. A failing swarm can have tens of thousands of tasks, so equal values are
/// shared between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    pub id: String,
    pub service: ServiceId,
    /// The slot number among the service's replicas; `None` for global services.
    pub slot: Option<u64>,
    /// `None` until the scheduler assigns the task to a node.
    pub node: Option<NodeId>,
    pub image: ArcStr,
    /// The image, platforms and force counter in the task's spec. Tasks with the same template share this value. Its
    /// `update` field is always `None`, because a task has no update policy.
    pub editable_fields: Arc<EditableFields>,
    /// The resources that the task reserves on its node; `None` if it reserves nothing.
    pub reserved: Option<Arc<Resources>>,
    /// The limit on restarts. `None` if the restart policy always replaces the task.
    pub restart_limit: Option<Arc<RestartLimit>>,
    /// The hash of the task's template without the editable fields; `None` until the service's task history is read.
    pub rest: Option<Arc<UntouchedHash>>,
    /// The task's template split into parts, without the editable fields. Known whenever `rest` is known.
    pub parts: Option<Arc<TemplateParts>>,
    /// True if the task started under pinnace's temporary constraint, which `rest` and `parts` leave out.
    pub had_stay: bool,
    pub state: TaskState,
    pub desired: TaskState,
    pub message: ArcStr,
    /// The engine's error; empty if there is none.
    pub error: ArcStr,
    /// The container's exit code; `None` until the container has ended.
    pub exit_code: Option<i64>,
    /// The short id of the task's container; `None` until the container is created.
    pub container: Option<ArcStr>,
    /// The host-mode ports that the node publishes for this task; `None` if there are none.
    pub host_ports: Option<Arc<[PublishedPort]>>,
    /// The version index of the task's last write. The managers number all their writes in one sequence.
    pub index: u64,
    pub created: Option<Time>,
    /// When the task entered its current state.
    pub since: Option<Time>,
    /// True if the task may have completed long before `since`. An engine that restarts gives its completed tasks a new
    /// timestamp.
    pub is_end_doubtful: bool,
}

impl Task {
    pub fn reason(&self) -> Reason {
        Reason::of(&self.error)
    }

    /// True if the engine rejected the task because its node no longer satisfies the constraints.
    pub fn was_evicted(&self) -> bool {
        self.state == TaskState::Rejected && self.reason() == Reason::Evicted
    }

    /// How long Docker waits for a task to stop before starting the next task (measured as 61 s on 28.5).
    ///
    /// A rollback waits this long even for a task that has no node. An update raises the spec's version, which ends
    /// such a task at once.
    pub(crate) const AWAITED_STOP: Duration = Duration::from_secs(60);

    /// True if the task is pending because no node accepts it.
    pub(crate) fn is_unplaced(&self) -> bool {
        self.state == TaskState::Pending && !self.error.is_empty()
    }

    pub(crate) fn waits_for_node(&self) -> bool {
        self.is_unplaced() && self.desired <= TaskState::Running
    }

    /// Returns the time from the task's creation until it entered its current state. For an ended task, this includes
    /// the wait before its start.
    pub(crate) fn lifetime(&self) -> Duration {
        self.since.zip(self.created).map_or_default(|(since, created)| since.since(created))
    }

    /// True if the task was told to stop, and has not ended yet.
    pub fn is_stopping(&self) -> bool {
        !self.state.is_over() && self.desired > TaskState::Complete
    }

    /// True if the task was told to stop, but its container is still running.
    pub fn lingers(&self) -> bool {
        self.is_stopping() && self.state == TaskState::Running
    }

    /// Returns when the task entered its state. Returns `None` for a task that is stopping, because Docker then reports
    /// `running` again with a new timestamp.
    pub fn state_since(&self) -> Option<Time> {
        self.since.or(self.created).filter(|_| !self.is_stopping())
    }

    /// Returns a key that is equal for tasks that replace each other: the service and the slot or, without a slot, the
    /// node.
    pub fn series(&self) -> (&str, Option<u64>, Option<&str>) {
        (&self.service, self.slot, self.node.as_deref().filter(|_| self.slot.is_none()))
    }

    /// Returns the details to show beside the state of an ended task: Docker's message, unless it only repeats the
    /// state, and the exit code.
    pub fn end_note(&self) -> String {
        let message = if self.message == self.state.as_str() { "" } else { &self.message };
        match self.exit_code {
            Some(code) if message.is_empty() => format!("exit {code}"),
            Some(code) => format!("{message} (exit {code})"),
            None => message.to_owned(),
        }
    }

    /// True if the task ended with an error that its image, spec or node is to blame for. False if the engine only
    /// evicted or lost the task, or aborted its start.
    pub fn failed(&self) -> bool {
        self.state.is_failure() && !self.reason().is_displacement()
    }

    /// True if the task ended without being told to stop, so that its successor waits for the restart delay.
    pub(crate) fn ended_by_itself(&self) -> bool {
        self.state.is_failure() || self.state == TaskState::Complete
    }

    /// True if the task is running, and its desired state is `running` too.
    pub fn is_up(&self) -> bool {
        self.state == TaskState::Running && self.desired == TaskState::Running
    }

    pub(crate) fn has_running_container(&self) -> bool {
        self.state == TaskState::Running
    }

    /// True if two tasks have the same template, or if either template is unknown.
    pub(crate) fn shares_template(&self, other: &Self) -> bool {
        let parts = self.parts.as_ref().zip(other.parts.as_ref());
        self.rest == other.rest || parts.is_none_or(|(own, others)| own.parts == others.parts)
    }

    pub(crate) fn was_unhealthy(&self) -> bool {
        self.reason() == Reason::Unhealthy
    }

    /// True if the task's error reports a non-zero exit code.
    pub fn exited_with_error(&self) -> bool {
        reports_exit(&self.error)
    }

    /// True if the task's node could not pull the image, because the image is missing or the registry did not respond.
    /// Such a failure says nothing about how the image runs.
    pub(crate) fn lacked_its_image(&self) -> bool {
        self.state == TaskState::Rejected && self.reason() == Reason::Pull
    }

    /// True if the task has reached its node and has not ended. A pending task does not count, even if it already names
    /// a node.
    pub(crate) fn is_on_its_node(&self) -> bool {
        self.state > TaskState::Pending && !self.state.is_over()
    }

    /// True if a container was created for the task, which proves that the node had the image. The container may never
    /// have run.
    pub(crate) fn had_its_image(&self) -> bool {
        matches!(self.state, TaskState::Ready | TaskState::Starting | TaskState::Running) || self.exit_code.is_some()
    }
}

/// True if a task's state and error show that its program has started.
pub(crate) fn has_started(state: &TaskState, error: &str) -> bool {
    match state {
        TaskState::Starting | TaskState::Running | TaskState::Complete => true,
        TaskState::Failed => !reports_failed_start(error),
        _ => false,
    }
}

// A series is a sequence of tasks that replace each other: a slot of a replicated service, or a node of a global
// service.

/// Identifies a series of tasks that replace each other: by slot number, or by node id for a global service.
pub(crate) type TaskSlotKey<'a> = (Option<u64>, Option<&'a str>);

/// Returns the key that a task shares with the tasks that it replaces. Docker omits the slot number 0, which the first
/// slot of a job has.
pub(crate) fn slot_key<'t>(service: &Service, task: &'t Task) -> TaskSlotKey<'t> {
    let is_by_node = task.slot.is_none() && !matches!(service.mode, ServiceMode::ReplicatedJob(_));
    (task.slot, task.node.as_deref().filter(|_| is_by_node))
}

/// True if one of two tasks of a service replaced the other, directly or indirectly.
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
