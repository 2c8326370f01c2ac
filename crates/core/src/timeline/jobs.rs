//! Services whose tasks are meant to end. Unless they have a job mode, the engine's updater does not know that: it counts any end
//! within the monitor time as a failure, and pauses or rolls back (seen on 28.5).

use super::{Run, RunState, Timeline, Workload};
use crate::swarm::{RestartCondition, Task, TaskState};

/// Returns the newest run of a slot that began, or is due.
pub(super) fn last_run<'t>(slot: &'t [Run<'t>]) -> Option<&'t Run<'t>> {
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

impl Timeline<'_> {
    /// Iterates over the last run of each slot that the service still has.
    pub(crate) fn last_runs(&self) -> impl Iterator<Item = &Run<'_>> {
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
