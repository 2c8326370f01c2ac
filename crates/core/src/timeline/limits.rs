//! Every threshold by which tasks, revisions and deploys are judged.

use std::time::Duration;

/// By how much the times of one event differ between a service, its tasks and their nodes.
pub const SLACK: Duration = Duration::from_secs(3);
/// `status` mentions a node whose clock differs from the leader's by this much.
pub const LARGE_CLOCK_DIFFERENCE: Duration = Duration::from_secs(30);
/// By how much the time of a write may lie outside the change that made it.
pub(crate) const WRITE_TOLERANCE: Duration = Duration::from_secs(5);
/// A program that cannot work at all usually ends sooner. It is the default settle time of a change.
pub const SETTLED: Duration = Duration::from_secs(10);
/// Pulls and starts usually take less, and so does finding a node down.
pub const USUAL_START: Duration = Duration::from_secs(30);
/// Docker does not keep when an ended task started, and its life includes the pull. Hardly any pull takes this long.
pub(crate) const LONGEST_PULL: Duration = Duration::from_secs(300);
/// Events that are further apart have nothing to do with each other. So a task that is up this long has lasted, however it ends.
pub const RECENT: Duration = Duration::from_secs(600);
/// No wait for a node, no hold and hardly any job takes this long while somebody is watching.
pub const UNATTENDED: Duration = Duration::from_secs(3600);
/// For this long, what a deploy has brought is news: a small share of errors, or requests that are refused.
pub(crate) const NEW_REVISION: Duration = Duration::from_secs(24 * 3600);
/// A task that ends with exit code 0 after more than a night was not a periodic run.
pub(super) const LONGEST_JOB: Duration = Duration::from_secs(12 * 3600);
/// Nobody leaves a server down for this long on purpose, so such a restart delay is a schedule.
pub(super) const SHORTEST_PERIOD: Duration = Duration::from_secs(60);
/// How long an operator waits by default: for a rollout that makes no progress, and for the proof of a repair.
pub(crate) const DEFAULT_WAIT: Duration = Duration::from_secs(120);
/// Only a program writes two services this quickly, so they are certainly one deploy.
pub(crate) const CERTAIN_DEPLOY: Duration = Duration::from_secs(10);
/// A deploy asks a registry before each write, which can take this long.
pub(crate) const POSSIBLE_DEPLOY: Duration = Duration::from_secs(120);
/// The number of tasks that Docker keeps of a slot by default.
pub(super) const KEPT_TASKS: usize = 5;

/// Returns how long a task has to stay up to outlive tasks that crashed after this time. Their lives vary, hence twice as long.
pub(crate) fn time_to_outlive(crash_time: Duration) -> Duration {
    (crash_time * 2).clamp(SETTLED, RECENT)
}
