//! Computes how long Docker monitors the new tasks of a rollout, and recognizes a finished rollout that Docker still
//! reports as `updating`.

use std::time::Duration;

use crate::swarm::{Service, Task, TaskState, UpdatePolicy};
use crate::time::Time;

/// How long to wait for Docker to end a rollout, beyond the monitor period and the update delay. The wait needs a
/// limit, because Docker never clears `updating` if the leader is lost.
pub(crate) const LATE: Duration = Duration::from_secs(10);
/// The longest expected delay between the end of a task and Docker's report of that end.
const REPORTED: Duration = Duration::from_secs(3);

/// Returns how long Docker monitors a new task. If the task ends within this time, the update counts as failed.
///
/// Docker extends the monitor period so that it is longer than the update delay (observed on 28.5).
pub(crate) fn monitor_time(policy: &UpdatePolicy) -> Duration {
    if policy.delay >= policy.monitor { policy.delay + Duration::from_secs(1) } else { policy.monitor }
}

/// Returns how long the last new task must run before a rollout counts as finished, even if Docker reports `updating`.
///
/// Docker waits for the update delay even after the last batch, but replaces no more tasks during that wait unless a
/// task ends. The result therefore leaves out a long update delay. A short update delay is included, so that Docker's
/// rollout ends before pinnace's change does.
pub(crate) fn watch_time(policy: &UpdatePolicy) -> Duration {
    policy.monitor + if policy.delay > LATE { REPORTED } else { policy.delay + LATE }
}

/// True if a rollout that Docker still reports as `updating` has nothing left to do: all tasks are up to date, and have
/// run for longer than Docker monitors them.
pub(crate) fn is_rollout_finished(service: &Service, tasks: &[Task], now: Time) -> bool {
    let watched = watch_time(&service.policy);
    let is_done = |task: &Task| {
        task.state == TaskState::Running
            && service.is_up_to_date(task)
            && task.since.is_some_and(|since| now.since(since) > watched)
    };
    let mut wanted = tasks.iter().filter(|task| task.desired <= TaskState::Running).peekable();
    wanted.peek().is_some() && wanted.all(is_done)
}
