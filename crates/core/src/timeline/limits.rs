//! All thresholds for judging tasks, deploys, logs and causes. Each constant has one meaning, even if two constants
//! have the same value.
//!
//! Limits on how much is read or kept are defined beside the code that reads or keeps the data.

use std::time::Duration;

/// How much the timestamps of one event may differ between a service, its tasks and their nodes.
pub const SLACK: Duration = Duration::from_secs(3);
/// The difference between a node's clock and the leader's clock at which `status` mentions the node.
pub const LARGE_CLOCK_DIFFERENCE: Duration = Duration::from_secs(30);
/// How far the timestamp of a service update may lie outside the change that made the update.
pub(crate) const WRITE_TOLERANCE: Duration = Duration::from_secs(5);
/// How long a task must stay up to count as started. A program that cannot work at all usually exits sooner. This is
/// also the default settle time of a change.
pub const SETTLED: Duration = Duration::from_secs(10);
/// The time within which a task usually pulls its image and starts. The swarm usually also notices a node outage within
/// this time.
pub const USUAL_START: Duration = Duration::from_secs(30);
/// The longest time that an image pull plausibly takes. Docker does not keep the start time of an ended task, so the
/// task's known lifetime includes the pull.
pub(crate) const LONGEST_PULL: Duration = Duration::from_secs(300);
/// Events that are further apart than this are treated as unrelated. A task that stays up for this long therefore
/// counts as working, however the task ends.
pub const RECENT: Duration = Duration::from_secs(600);
/// The longest time that an operator plausibly watches an operation. An outage, a held rollout or a job that lasts
/// longer is assumed to be unattended.
pub const UNATTENDED: Duration = Duration::from_secs(3600);
/// For this long after a deploy, subtle problems that came with the deploy are still reported, such as a small share of
/// errors or refused requests.
pub(crate) const NEW_REVISION: Duration = Duration::from_secs(24 * 3600);
/// The longest plausible run of a periodic job: a whole night. A task that exits with code 0 after a longer time is not
/// treated as such a run.
pub(super) const LONGEST_JOB: Duration = Duration::from_secs(12 * 3600);
/// A restart delay of at least this length is treated as a schedule, because nobody leaves a long-running service down
/// for so long on purpose.
pub(super) const SHORTEST_PERIOD: Duration = Duration::from_secs(60);
/// How long an operator waits by default, both for a rollout that makes no progress and for proof that a repair worked.
pub(crate) const DEFAULT_WAIT: Duration = Duration::from_secs(120);
/// Two service updates within this time certainly belong to one deploy, because only a program is that fast.
pub(crate) const CERTAIN_DEPLOY: Duration = Duration::from_secs(10);
/// Two service updates within this time may belong to one deploy. A deploy queries a registry before each update, which
/// can take this long.
pub(crate) const POSSIBLE_DEPLOY: Duration = Duration::from_secs(120);
/// The number of tasks that Docker keeps per slot by default.
pub(super) const KEPT_TASKS: usize = 5;

// Thresholds for finding the cause of a failure.

/// A failure this soon after a deploy is considered to have begun with the deploy.
pub(crate) const FIRST_FAILURE: Duration = Duration::from_secs(25);
/// The time within which a restarting service is expected to run again.
pub(crate) const RESTART: Duration = Duration::from_secs(25);
/// A service that crashed within this time before an event, plus the service's restart delay, counts as still failing
/// at the event.
pub(crate) const STILL_FAILING: Duration = Duration::from_secs(25);
/// A client is expected to start failing within this time after a problem in a service that the client uses.
pub(crate) const CLIENT_FOLLOWS: Duration = Duration::from_secs(120);
/// If a dependency's tasks started this long after its client began to fail, the dependency is assumed to have been
/// down until then.
pub(crate) const LATE_START: Duration = Duration::from_secs(10);
/// The minimum number of writes to the managers' store that one crash and the next start cause.
pub(crate) const WRITES_OF_CRASH: u64 = 4;
/// A spec edit this soon after the deploy of a new image may be an attempt to fix that image.
pub(crate) const EDIT_FOLLOWS: Duration = Duration::from_secs(1800);
/// Tasks that were created within this time of a deploy belong to its rollout.
pub(crate) const ROLLOUT: Duration = Duration::from_secs(120);
/// An error that first appears within this time of another error, a job or a new task counts as having begun together
/// with that event.
pub(crate) const SAME_ONSET: Duration = Duration::from_secs(30);
/// The number of errors needed to draw conclusions from where they occur. Fewer errors may all be on one node by
/// chance.
pub(crate) const TELLING_COUNT: usize = 8;

// Thresholds for logged errors.

/// An error must occur in this many different seconds to count as recurring.
pub(super) const RECURRING: usize = 3;
/// An error that occurs less often than once in this interval does not affect the service's state.
pub(super) const LONGEST_INTERVAL: Duration = Duration::from_secs(60);
/// The shortest pause after which an error can count as stopped.
pub(super) const SHORTEST_PAUSE: Duration = Duration::from_secs(5);
/// An error counts as stopped after this time without it, even if nothing else was logged. A node's clock is assumed to
/// be off by less than this.
pub(super) const CLOCK_ERROR: Duration = Duration::from_secs(60);
/// A pause ends a series of errors if the pause exceeds both this time and ten times the usual interval between the
/// errors.
pub(super) const END_OF_SERIES: Duration = Duration::from_secs(60);
/// An error counts as a small share if it affects fewer than one in this many requests or lines.
pub(super) const SMALL_SHARE: usize = 20;
/// If error lines are this many times as frequent as requests, the errors are not about those requests.
pub(super) const OUTNUMBERED: usize = 10;
/// The number of occurrences that part of a log should contain, at an error's current rate, before the error's absence
/// from that part counts as evidence.
pub(super) const EXPECTED: usize = 5;
/// An error counts as steady unless its rate has grown by this factor.
pub(super) const GROWTH: usize = 10;
/// A worker that used to log regularly has to be silent for at least this long to count as stopped.
pub(super) const SHORTEST_SILENCE: Duration = Duration::from_secs(60);

// Thresholds for the watch at the end of a change.

/// The longest that the watch after a change lasts, in addition to the time allowed for a service to start. Most
/// watches end at their first check.
pub(crate) const LONGEST_WATCH: Duration = Duration::from_secs(90);
/// How long the watch after a change waits for an error to recur, or for proof that the error has stopped.
pub(crate) const ERROR_PATIENCE: Duration = Duration::from_secs(30);
/// Limits the wait to confirm an error. An error is confirmed if it recurs after at least half of the pause that would
/// make it count as stopped. That pause is capped at this time.
pub(crate) const LONGEST_CONFIRMATION: Duration = Duration::from_secs(20);
/// An error that was logged at most this long before the change watch began is not dismissed as part of the task's
/// startup.
pub(crate) const JUST_NOW: Duration = Duration::from_secs(8);
/// The longest wait for new tasks to receive the requests that the old tasks used to get. A proxy may send a new task
/// no requests for 18 s.
pub(crate) const FIRST_REQUESTS: Duration = Duration::from_secs(20);
/// A path that used to be requested at least this often is expected to be requested during the watch after a change.
pub(crate) const REGULAR_REQUESTS: Duration = Duration::from_secs(15);

/// Returns how long a task must stay up to prove itself when earlier tasks crashed after `crash_time`. The time is
/// doubled, because the time until a crash varies.
pub(crate) fn time_to_outlive(crash_time: Duration) -> Duration {
    (crash_time * 2).clamp(SETTLED, RECENT)
}
