//! How long the engine watches the new tasks of a rollout, and when a rollout is over whatever it reports.

use std::time::Duration;

use crate::swarm::{Service, Task, TaskState, UpdatePolicy};
use crate::time::Time;

/// The time on top of the service's monitor period after which a rollout without an outdated task is over, whatever the
/// engine reports: if the leader is lost, it never clears `updating`.
pub(crate) const LATE: Duration = Duration::from_secs(10);
/// The time in which the end of a task is reported.
const REPORTED: Duration = Duration::from_secs(3);

/// Returns the time after its start in which the engine counts the end of a new task as a failure: it extends the monitor
/// period beyond the update delay (seen on 28.5).
pub(crate) fn monitor_time(policy: &UpdatePolicy) -> Duration {
    if policy.delay >= policy.monitor { policy.delay + Duration::from_secs(1) } else { policy.monitor }
}

/// Returns how long the last new task must have run until a rollout is taken for over, although the engine says `updating`.
/// The engine also waits for the update delay after the last batch, but replaces no task any more unless one ends.
/// A short delay is waited for, so that the engine has ended its rollout when a change does.
pub(crate) fn watch_time(policy: &UpdatePolicy) -> Duration {
    policy.monitor + if policy.delay > LATE { REPORTED } else { policy.delay + LATE }
}

/// Returns whether a rollout has nothing left to do although the engine still reports `updating`: all tasks are of the
/// present template, and have run for longer than the engine watches them.
pub(crate) fn is_left_over(service: &Service, tasks: &[Task], now: Time) -> bool {
    let watched = watch_time(&service.policy);
    let is_done = |task: &Task| {
        task.state == TaskState::Running
            && service.is_up_to_date(task)
            && task.since.is_some_and(|since| now.since(since) > watched)
    };
    let mut wanted = tasks.iter().filter(|task| task.desired <= TaskState::Running).peekable();
    wanted.peek().is_some() && wanted.all(is_done)
}
