//! Follows services whose tasks are meant to end.
//!
//! Unless such a service uses a job mode, the engine's updater does not expect the tasks to end. The updater counts any
//! exit within the monitor time as a failure, and pauses or rolls back the update (seen on Docker 28.5).

use super::{Run, RunState, Timeline, Workload};
use crate::swarm::{RestartCondition, ServiceMode, Task, TaskState, share_slot};

/// Returns the newest task in a slot, as a `Run`, that has started or is due to start. A task that only waits for the
/// next scheduled time is skipped.
pub(super) fn last_run<'s, 't>(slot: &'s [Run<'t>]) -> Option<&'s Run<'t>> {
    // Skip the task that waits for the next period, which may also have been evicted or replaced.
    slot.iter().find(|run| match run.state {
        _ if run.task.desired == TaskState::Ready => false,
        RunState::Stopped | RunState::Displaced(_) => slot[0].state != RunState::Waiting,
        _ => true,
    })
}

/// True if the slot's last task has completed, and no further task is due to start yet.
pub(super) fn rests(slot: &[Run<'_>]) -> bool {
    last_run(slot).is_some_and(|run| run.state == RunState::Completed)
}

/// The progress of a job. If the job's slots are in different states, the state that is listed first applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum JobState {
    /// A first attempt has been assigned to a node. Any update of the service may stop the attempt halfway.
    Running,
    /// An attempt failed, and Docker does not retry the job.
    Failed,
    Retrying,
    /// The first attempt has not been assigned to a node yet.
    Pending,
    /// The job has completed, but Docker keeps starting it again.
    Repeating,
    Completed,
}

impl<'a> Timeline<'a> {
    pub fn job_state(&self) -> JobState {
        match self.surplus() {
            Some(surplus) if surplus.goes_on => return JobState::Repeating,
            Some(_) if self.has_open_attempt() => return JobState::Running,
            _ => {}
        }
        if matches!(self.service.mode, ServiceMode::ReplicatedJob(wanted) if self.service.completed >= Some(wanted)) {
            return JobState::Completed;
        }
        let states =
            self.slots().filter(|slot| slot[0].task.desired != TaskState::Remove).map(|slot| match slot[0].state {
                // Docker stopped the run halfway, for example for a drain, and has not replaced it.
                RunState::Stopped if !self.service.mode.is_job() && self.service.is_up_to_date(slot[0].task) => {
                    JobState::Failed
                }
                RunState::Completed | RunState::Stopped => JobState::Completed,
                RunState::Running | RunState::Waiting if self.failed_attempts(slot[0].task) > 0 => JobState::Retrying,
                RunState::Waiting if slot[0].task.state <= TaskState::Pending => JobState::Pending,
                RunState::Running | RunState::Waiting => JobState::Running,
                // The slot belongs to an earlier run of the job, for example on a node that has left the swarm.
                _ if self.service.mode.is_job() && !self.service.is_up_to_date(slot[0].task) => JobState::Completed,
                _ if self.is_retried(slot[0].task) => JobState::Retrying,
                _ => JobState::Failed,
            });
        states.min().unwrap_or(JobState::Completed)
    }

    /// Counts the consecutive failures with the same spec in the slot of `task`, up to and including `task`.
    pub(crate) fn failed_attempts(&self, task: &Task) -> u64 {
        let since = self.runs.iter().skip_while(|run| run.task.id != task.id).take_while(|run| {
            share_slot(self.service, run.task, task)
                && (&run.task.editable_fields, &run.task.rest) == (&task.editable_fields, &task.rest)
                && run.state != RunState::Completed
        });
        since.filter(|run| run.has_failed()).count() as u64
    }

    /// True if Docker replaces the failed task. Docker retries a global job regardless of the restart policy (seen on
    /// Docker 28.5).
    pub(crate) fn is_retried(&self, failed: &Task) -> bool {
        let service = self.service;
        let is_replaced =
            self.tasks.iter().any(|task| share_slot(service, task, failed) && task.created > failed.created);
        let has_attempts = (failed.restart_limit.as_ref())
            .is_none_or(|limit| limit.attempts > 0 && self.failed_attempts(failed) <= limit.attempts);
        let counts_as_failure = failed.state != TaskState::Complete || service.restart == RestartCondition::Any;
        is_replaced || service.mode == ServiceMode::GlobalJob || (has_attempts && counts_as_failure)
    }

    /// Iterates over the last run of each slot that the service still has.
    pub(crate) fn last_runs(&self) -> impl Iterator<Item = &Run<'a>> {
        self.slots().filter_map(last_run).filter(|run| run.task.desired != TaskState::Remove)
    }

    /// Returns a failed task whose failure is final, because the restart condition is `none`, or because the service is
    /// periodic and only runs again at its next scheduled time.
    pub(crate) fn final_failure(&self) -> Option<&Task> {
        let is_final = self.workload == Workload::Periodic || self.service.restart == RestartCondition::None;
        self.last_runs().find(|run| is_final && run.is_current && run.has_failed()).map(|run| run.task)
    }

    fn has_completed_outside_job_mode(&self) -> bool {
        !self.service.mode.is_job() && self.last_runs().any(|run| run.state == RunState::Completed)
    }

    /// True if a one-off service has finished: it does not use Docker's job modes, one of its tasks has completed, and
    /// no task is still active.
    pub fn has_finished(&self) -> bool {
        self.has_completed_outside_job_mode() && self.last_runs().all(|run| run.task.state.is_over())
    }

    /// True if Docker paused the update only because a task completed normally, which Docker counts as a failure. Every
    /// slot must have completed with the current spec, or still be running it.
    pub fn is_paused_by_its_end(&self) -> bool {
        let is_done = |run: &Run<'_>| {
            matches!(run.state, RunState::Running | RunState::Completed) && self.service.is_up_to_date(run.task)
        };
        self.service.is_rollout_paused()
            && self.runs.iter().any(|run| run.is_current && run.state == RunState::Completed)
            && self.last_runs().all(is_done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::Service;

    #[test]
    fn a_run_that_was_stopped_halfway_has_not_completed() {
        let job = Service { restart: RestartCondition::None, ..sample::service("migrate", "r/web:1") };
        for (story, state) in [
            ("exited:5", JobState::Completed),
            ("stopped:5", JobState::Failed),
            ("stopped:5 exited:5", JobState::Completed),
        ] {
            assert_eq!(sample::timeline(&job, &sample::story(&job, story)).job_state(), state, "{story}");
        }
    }
}
