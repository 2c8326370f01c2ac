//! Waits that have lasted too long. The engine has no deadline: it calls a rollout `updating` for as long as a task waits.

use std::time::Duration;

use super::{HealthInput, LIVED, has_crashed};
use crate::swarm::{Task, TaskState};
use crate::time::{Time, span};

/// The default time that a service may wait without progress before it is stuck.
pub(crate) const STUCK: Duration = Duration::from_secs(120);

/// The number of ended tasks in a slot from which the engine may have forgotten earlier ones.
const KEPT: usize = 4;

impl HealthInput<'_> {
    /// Returns whether a slot has waited for a task, or a rollout for its next step, for the stuck time.
    pub(super) fn is_stuck(&self) -> bool {
        self.slots.iter().any(|tasks| self.is_slot_stuck(tasks)) || self.idle_rollout().is_some()
    }

    fn is_slot_stuck(&self, tasks: &[&Task]) -> bool {
        let is_up = |task: &&Task| task.desired <= TaskState::Complete && self.is_running(task);
        if !tasks.iter().any(|task| is_awaited(task)) {
            return false;
        }
        // Beside an old task nothing is missing, so the new one may use the start period of its health check too.
        let grace =
            if tasks.iter().any(is_up) { self.service.health_start.unwrap_or_default() } else { Duration::ZERO };
        self.waits_since(tasks).is_some_and(|since| self.now.since(since) >= self.stuck + grace)
    }

    /// Returns since when no new task of a slot has come up. An edit that replaces a waiting task does not end the wait.
    fn waits_since(&self, tasks: &[&Task]) -> Option<Time> {
        let tries = tasks.iter().take_while(|task| !self.may_have_run(task));
        let (count, first) = (tries.clone().count(), tries.last()?);
        let has_forgotten = tasks.iter().skip(count).all(|task| !task.state.is_over()) && count >= KEPT;
        match tasks.get(count) {
            Some(_) if has_forgotten => {
                self.service.update.as_ref().and_then(|update| update.started).or(first.created)
            }
            None if has_forgotten => self.service.created,
            Some(last) if has_crashed(self.service, last) || self.server_sign(last).is_some() => last.since,
            _ => first.created,
        }
    }

    /// Returns whether a task came up, or nothing says that it did not.
    fn may_have_run(&self, task: &Task) -> bool {
        match task.state {
            TaskState::Rejected => false,
            TaskState::Failed => task.message != "starting",
            // A task has its container already while it waits for the restart delay.
            TaskState::Shutdown => task.exit_code.is_some() && task.lifetime() >= self.service.restart_delay + LIVED,
            _ => task.state >= TaskState::Running,
        }
    }

    /// Describes a rollout that has old tasks left, and has done nothing for the stuck time beyond its own delay.
    pub(super) fn idle_rollout(&self) -> Option<String> {
        let update = self.service.update.as_ref().filter(|update| update.state.is_in_progress())?;
        let old = self.wanted().filter(|task| !self.is_current(task) && !task.state.is_over()).count();
        let moved = self.tasks.iter().filter_map(|task| task.since).chain(update.started).max()?;
        let (policy, idle) = (&self.service.policy, self.now.since(moved));
        let delay = if self.service.rollback().is_some() { policy.rollback_delay } else { policy.delay };
        let is_late = idle >= delay + policy.monitor + self.stuck;
        (old > 0 && is_late).then(|| format!("the rollout has replaced no task for {}; {old} left", span(idle)))
    }
}

/// Returns whether the swarm wants a task to start, now or after a delay.
pub(super) fn is_awaited(task: &Task) -> bool {
    task.desired <= TaskState::Complete && task.state < TaskState::Running
}
