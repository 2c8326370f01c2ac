//! All thresholds for judging tasks, deploys, logs and causes. Each constant has one meaning, even if two constants
//! have the same value.
//!
//! Limits on how much is read or kept are defined beside the code that reads or keeps the data.

use std::time::Duration;

/// How much the timestamps of one event may differ between a service, its tasks and their nodes.
pub const SLACK: Duration = Duration::from_secs(3);
/// The difference between a node's clock and the leader's clock at which `status` mentions the node.
pub const LARGE_CLOCK_DIFFERENCE: Duration = Duration::from_secs(30);
/// The tolerance for matching a service update to a change by time. The update's timestamp may be this much before the
/// change began or after it ended.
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
/// The longest time that an operator plausibly watches an operation. If an outage, a rollout paused after its canary,
/// or a job lasts longer, pinnace assumes that nobody is watching.
pub const UNATTENDED: Duration = Duration::from_secs(3600);
/// How long after a deploy pinnace still reports minor problems that began with the deploy, such as a small share of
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
/// Two service updates that are at most this far apart certainly belong to the same deploy, because a person could not
/// make them that quickly.
pub(crate) const CERTAIN_DEPLOY: Duration = Duration::from_secs(10);
/// Two service updates that are at most this far apart may belong to the same deploy. A deploy queries a registry
/// before each update, which can take this long.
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
/// If a service begins to fail, and the tasks of one of its dependencies start this much later, the dependency is
/// assumed to have been down in between.
pub(crate) const LATE_START: Duration = Duration::from_secs(10);
/// The minimum number of writes to the managers' store that one crash and the next start cause.
pub(crate) const WRITES_OF_CRASH: u64 = 4;
/// If a service's spec is edited this soon after a new image was deployed, the edit may be an attempt to get that image
/// working.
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
/// An error that has not been logged for this long counts as stopped, even if nothing else was logged either. A shorter
/// silence could be explained by an error in the node's clock.
pub(super) const CLOCK_ERROR: Duration = Duration::from_secs(60);
/// An unusually long pause ends a series of errors if the pause also exceeds this time.
pub(super) const END_OF_SERIES: Duration = Duration::from_secs(60);
/// An error counts as a small share if it affects fewer than one in this many requests or lines.
pub(super) const SMALL_SHARE: usize = 20;
/// If a log has this many times more error lines than requests, the errors are assumed to be unrelated to the requests.
pub(super) const OUTNUMBERED: usize = 10;
/// The number of occurrences below which a pattern in a log may be chance. For example, an error's absence from part of
/// a log is evidence only if, at its current rate, the error would have occurred this often there.
pub(super) const EXPECTED: usize = 5;
/// The factor by which an error's rate must grow before the error counts as having become worse.
pub(super) const GROWTH: usize = 10;
/// A worker that used to log regularly has to be silent for at least this long to count as stopped.
pub(super) const SHORTEST_SILENCE: Duration = Duration::from_secs(60);

// Thresholds for the watch at the end of a change.

/// The longest time for which pinnace checks services for harm after a change, not counting the time allowed for a
/// service to start. Usually, the first check is conclusive.
pub(crate) const LONGEST_WATCH: Duration = Duration::from_secs(90);
/// After a change, how long pinnace waits for a logged error to recur, or for proof that the error has stopped.
pub(crate) const ERROR_PATIENCE: Duration = Duration::from_secs(30);
/// Limits how long pinnace waits to confirm that a logged error persists. The error must occur again after at least
/// half of the silence that would count as stopped, or half of this time if that is shorter.
pub(crate) const LONGEST_CONFIRMATION: Duration = Duration::from_secs(20);
/// When pinnace begins to check services after a change, it dismisses older errors as noise from a task's startup. An
/// error that was logged at most this long before still counts.
pub(crate) const JUST_NOW: Duration = Duration::from_secs(8);
/// The longest wait for new tasks to receive the requests that the old tasks used to get. A proxy can take 18 s to send
/// a new task its first request.
pub(crate) const FIRST_REQUESTS: Duration = Duration::from_secs(20);
/// If a URL path was requested at least once in this interval before a change, pinnace expects to see requests for the
/// path while it checks the service afterwards.
pub(crate) const REGULAR_REQUESTS: Duration = Duration::from_secs(15);

/// Returns how long a task must stay up to count as working, given that earlier tasks crashed after running for
/// `crash_time`. The time is doubled, because the time until a crash varies.
pub(crate) fn time_to_outlive(crash_time: Duration) -> Duration {
    (crash_time * 2).clamp(SETTLED, RECENT)
}
