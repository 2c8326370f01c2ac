//! Tasks that are meant to end. The engine counts such an end within the monitor time as a failure of the update.

use super::UnitObservation;
use crate::check::rollout_end::monitor_time;
use crate::swarm::{RestartCondition, Task, TaskState, share_slot};
use crate::time::span;

impl UnitObservation<'_> {
    /// Returns whether the service's tasks may end: true for jobs, and for a restart condition other than `any`.
    fn ends(&self) -> bool {
        self.service.mode.is_job() || self.service.restart != RestartCondition::Any
    }

    /// Returns whether a task may end as it did: a server's may not, whatever its restart condition.
    pub(crate) fn may_end(&self, task: &Task) -> bool {
        self.ends() && self.service.server_sign(task, self.tasks).is_none()
    }

    /// Returns whether every slot has run the target, or runs it.
    pub(crate) fn has_run_to_its_end(&self) -> bool {
        self.ends() && self.wanted().is_ok_and(|wanted| self.up().len() as u64 >= wanted) && self.old().is_none()
    }

    /// Returns whether a task has completed, and stands for its slot. The engine does not run a slot again whose last task
    /// has the present template, however old that is; of a job it runs all.
    pub(crate) fn has_completed(&self, task: &Task) -> bool {
        let is_kept = || {
            let is_later = |other: &Task| other.created > task.created && share_slot(self.service, task, other);
            !self.service.mode.is_job()
                && task.desired != TaskState::Remove
                && task.rest.as_ref().is_none_or(|rest| **rest == self.service.template)
                && !self.tasks.iter().any(is_later)
        };
        task.state == TaskState::Complete && self.may_end(task) && (self.is_new(task) || is_kept())
    }

    /// Returns the new tasks of the target that completed as they may.
    pub(crate) fn completed(&self) -> impl Iterator<Item = &Task> {
        let is_it = |task: &&Task| task.state == TaskState::Complete && task.image == self.target && self.is_new(task);
        self.tasks.iter().filter(is_it).filter(|task| self.may_end(task))
    }

    /// Says why the engine objects to a task that completed as it may.
    pub(crate) fn describe_completion(&self) -> String {
        format!(
            "it exited with code 0, and within {} the engine counts that as a failure",
            span(monitor_time(&self.service.policy))
        )
    }
}
