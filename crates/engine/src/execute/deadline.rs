//! The time limits of a step: how long its tasks must stay up, and what happens when `--timeout` expires.

use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, OperatorCommand, Wait};
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::text::problem::Problem;

use super::run::{ChangeRun, Turn};
use crate::execute::watch::WatchEnd;

impl ChangeRun {
    /// Returns how long a step's tasks must stay up before the step counts as done.
    pub(super) fn settle_time(&self, turn: Turn<'_>) -> Duration {
        let options = &self.options;
        if turn.step.expects.needs_head_start
            && turn.direction == Direction::Forward
            && options.chosen.settle_seconds.is_none()
        {
            // Use at most a third of the remaining timeout, leaving the rest for the job and the long-running services.
            let share = options.deadline.map_or(Duration::MAX, |deadline| deadline.saturating_sub(self.now()) / 3);
            return options.stuck.min(share).max(options.settle);
        }
        if turn.step.settles() { options.settle } else { Duration::ZERO }
    }

    /// Ends a waiting or unstarted step if the `--timeout` deadline has passed. Returns `None` if the step may
    /// continue, as a rollback always may.
    pub(super) fn time_out(&mut self, turn: Turn<'_>, wait: Option<&Wait>) -> Option<WatchEnd> {
        if turn.direction == Direction::Back
            || self.progress.steps[turn.at].has_returned()
            || self.now() < self.options.deadline?
        {
            return None;
        }
        let problem = match wait {
            // The tasks are up, so the step is about to finish.
            Some(Wait::MonitorPeriod) => return None,
            Some(Wait::JobRuns { .. } | Wait::Gate(GateWait::EarlierRun)) => {
                self.note(turn.at, "timed out; the job keeps running");
                self.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
                return Some(WatchEnd::Interrupted);
            }
            Some(wait) => Problem::new(format!("timed out: {wait}"), wait.hint(&turn.step.name)),
            None if turn.step.rolls_out() => {
                Problem::new("timed out before the rollout began", "deploy with a longer `--timeout`")
            }
            None => return None,
        };
        Some(WatchEnd::Failed(problem))
    }
}
