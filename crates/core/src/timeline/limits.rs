//! Every threshold by which tasks, deploys, logs and causes are judged. Each has one meaning, even where two have the same value.
//!
//! Limits on how much is read or kept are defined beside the code that reads or keeps it.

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

// Causes.

/// A failure this soon after a deploy came with that deploy.
pub(crate) const FIRST_FAILURE: Duration = Duration::from_secs(25);
/// A service that restarts is back within this time.
pub(crate) const RESTART: Duration = Duration::from_secs(25);
/// A service that crashed this shortly before an event, not counting its restart delay, was failing at that event.
pub(crate) const STILL_FAILING: Duration = Duration::from_secs(25);
/// A client starts to fail within this time of what happened to its server.
pub(crate) const CLIENT_FOLLOWS: Duration = Duration::from_secs(120);
/// If a server's tasks started this long after its client began to fail, the server was away until then.
pub(crate) const LATE_START: Duration = Duration::from_secs(10);
/// The fewest writes to the managers' store that a crash and the next start take.
pub(crate) const WRITES_OF_CRASH: u64 = 4;
/// An edit this soon after a new image may be an attempt to fix that image.
pub(crate) const EDIT_FOLLOWS: Duration = Duration::from_secs(1800);
/// Tasks that were created within this time of a deploy belong to its rollout.
pub(crate) const ROLLOUT: Duration = Duration::from_secs(120);
/// An error that first appears this close to another error, a job or a new task began together with it.
pub(crate) const SAME_ONSET: Duration = Duration::from_secs(30);
/// Fewer errors than this may all be on one node by chance.
pub(crate) const TELLING_COUNT: usize = 8;

// Logged errors.

/// An error has to occur in this many different seconds to be a pattern.
pub(super) const RECURRING: usize = 3;
/// An error that occurs less often than this does not mark its service.
pub(super) const LONGEST_INTERVAL: Duration = Duration::from_secs(60);
/// The shortest pause after which an error has stopped.
pub(super) const SHORTEST_PAUSE: Duration = Duration::from_secs(5);
/// An error has stopped after this time without it, even if nothing else was logged. A node's clock may be off by less.
pub(super) const CLOCK_ERROR: Duration = Duration::from_secs(60);
/// A pause ends a series of errors if it is this long, and ten times their usual interval.
pub(super) const END_OF_SERIES: Duration = Duration::from_secs(60);
/// An error in fewer than one of so many requests or lines is a small share.
pub(super) const SMALL_SHARE: usize = 20;
/// Error lines that are this many times as frequent as requests are not about those requests.
pub(super) const OUTNUMBERED: usize = 10;
/// A part of a log without an error proves something if it would have had this many at the current rate.
pub(super) const EXPECTED: usize = 5;
/// An error is steady unless it has grown by this factor.
pub(super) const GROWTH: usize = 10;
/// A worker that used to log regularly has to be silent for at least this long to count as stopped.
pub(super) const SHORTEST_SILENCE: Duration = Duration::from_secs(60);

// The watch at the end of a change.

/// The longest that the watch lasts beyond the time that it gives a server to start. Most watches end at their first look.
pub(crate) const LONGEST_WATCH: Duration = Duration::from_secs(90);
/// How long the watch waits for an error to occur again, or for proof that it has stopped.
pub(crate) const ERROR_PATIENCE: Duration = Duration::from_secs(30);
/// An error is confirmed when it occurs again after half of its usual pause, or after half of this time.
pub(crate) const LONGEST_CONFIRMATION: Duration = Duration::from_secs(20);
/// An error from this shortly before the watch is not part of the task's start.
pub(crate) const JUST_NOW: Duration = Duration::from_secs(8);
/// The longest wait for the requests that the old tasks used to get. A proxy may send a new task none for 18 s.
pub(crate) const FIRST_REQUESTS: Duration = Duration::from_secs(20);
/// A path that was requested at least this often will be requested during the watch.
pub(crate) const REGULAR_REQUESTS: Duration = Duration::from_secs(15);

/// Returns how long a task has to stay up to outlive tasks that crashed after this time. Their lives vary, hence twice as long.
pub(crate) fn time_to_outlive(crash_time: Duration) -> Duration {
    (crash_time * 2).clamp(SETTLED, RECENT)
}
