//! Services whose tasks are meant to end. Unless they have a job mode, the engine's updater does not know that: it counts any end
//! within the monitor time as a failure, and pauses or rolls back (seen on 28.5).

use super::{Run, RunState, Timeline, Workload};
use crate::swarm::{RestartCondition, ServiceMode, Task, TaskState, share_slot};

/// Returns the newest run of a slot that began, or is due.
pub(super) fn last_run<'s, 't>(slot: &'s [Run<'t>]) -> Option<&'s Run<'t>> {
    // The task that waits for the next period may be evicted or replaced.
    slot.iter().find(|run| match run.state {
        _ if run.task.desired == TaskState::Ready => false,
        RunState::Stopped | RunState::Displaced(_) => slot[0].state != RunState::Waiting,
        _ => true,
    })
}

/// Returns whether the last run of a slot has completed, and no other is due.
pub(super) fn rests(slot: &[Run<'_>]) -> bool {
    last_run(slot).is_some_and(|run| run.state == RunState::Completed)
}

/// Where a job stands. Of several slots, the first of these counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum JobState {
    /// A first attempt has a node, and any write may stop it halfway.
    Running,
    /// An attempt failed, and Docker makes no other.
    Failed,
    Retrying,
    /// Its first attempt has no node yet.
    Pending,
    /// It has completed, and Docker keeps starting it again.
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
                // A slot of an earlier run, as on a node that has left.
                _ if self.service.mode.is_job() && !self.service.is_up_to_date(slot[0].task) => JobState::Completed,
                _ if self.is_retried(slot[0].task) => JobState::Retrying,
                _ => JobState::Failed,
            });
        states.min().unwrap_or(JobState::Completed)
    }

    /// Counts the failures in a row in the slot of a task, with its spec, up to that task.
    pub(crate) fn failed_attempts(&self, task: &Task) -> u64 {
        let since = self.runs.iter().skip_while(|run| run.task.id != task.id).take_while(|run| {
            share_slot(self.service, run.task, task)
                && (&run.task.editable_fields, &run.task.rest) == (&task.editable_fields, &task.rest)
                && run.state != RunState::Completed
        });
        since.filter(|run| run.has_failed()).count() as u64
    }

    /// Returns whether Docker replaces a task that failed. It retries a global job whatever its policy says (seen on 28.5).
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

    /// Returns a failed task that has no successor, or only one that waits for the next period.
    pub(crate) fn final_failure(&self) -> Option<&Task> {
        let is_final = self.workload == Workload::Periodic || self.service.restart == RestartCondition::None;
        self.last_runs().find(|run| is_final && run.is_current && run.has_failed()).map(|run| run.task)
    }

    fn has_completed_outside_job_mode(&self) -> bool {
        !self.service.mode.is_job() && self.last_runs().any(|run| run.state == RunState::Completed)
    }

    /// Returns whether it has no job mode, a task of it completed, and none runs.
    pub(crate) fn has_finished(&self) -> bool {
        self.has_completed_outside_job_mode() && self.last_runs().all(|run| run.task.state.is_over())
    }

    /// Returns whether the engine's `paused` only stands for such an end: every slot has run the present spec, or still does.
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
