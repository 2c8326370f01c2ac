//! How long a step is watched, and what `--timeout` does to it.

use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, OperatorCommand, Wait};
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::text::problem::Problem;

use super::run::{ChangeRun, Turn};
use crate::execute::watch::WatchEnd;

impl ChangeRun {
    /// Returns the time for which the tasks of a step have to stay up.
    pub(super) fn settle_time(&self, turn: Turn<'_>) -> Duration {
        let options = &self.options;
        if turn.step.expects.needs_head_start
            && turn.direction == Direction::Forward
            && options.chosen.settle_seconds.is_none()
        {
            // The job and the servers need their share of the timeout.
            let share = options.deadline.map_or(Duration::MAX, |deadline| deadline.saturating_sub(self.now()) / 3);
            return options.stuck.min(share).max(options.settle);
        }
        if turn.step.settles() { options.settle } else { Duration::ZERO }
    }

    /// Returns the end of a step that waits, or has not begun, when the time is over. A rollback has its own time.
    pub(super) fn time_out(&mut self, turn: Turn<'_>, wait: Option<&Wait>) -> Option<WatchEnd> {
        if turn.direction == Direction::Back
            || self.progress.steps[turn.at].has_returned()
            || self.now() < self.options.deadline?
        {
            return None;
        }
        let problem = match wait {
            // Its tasks are up, so it is about to be done.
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
