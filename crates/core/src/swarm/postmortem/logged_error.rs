//! An error in the log of a running task: how often it comes, and what the logs before it say. It is kept in memory only.

use std::time::Duration;

use super::LastWords;
use crate::time::{Time, span};

/// Fewer errors are no pattern.
pub(crate) const RECURRING: usize = 3;
/// The shortest pause after which an error has stopped.
const SHORTEST_PAUSE: Duration = Duration::from_secs(5);

/// What the lines of one error have in common, as a hash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ErrorKind(pub(crate) u64);

/// The latest series of one kind of error.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoggedError {
    pub kind: ErrorKind,
    /// Its newest line.
    pub words: LastWords,
    /// Set if it is only the status in an access log. All 5xx are one kind.
    pub(crate) is_status: bool,
    pub count: usize,
    pub(crate) first: Time,
    pub last: Time,
    pub(crate) longest_gap: Duration,
    /// For how long it is known not to have come, without comparing the clocks of two machines.
    pub(crate) quiet: Duration,
    /// The number of all records from its first one on.
    pub(crate) records: usize,
    /// The requests to the paths that fail, from its first one on; `None` without an access log.
    pub(crate) requests: Option<Requests>,
    /// `None` until earlier logs were read.
    pub past: Option<ErrorPast>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Requests {
    pub failed: usize,
    pub all: usize,
}

/// A part of an earlier log, as far as it bears on one error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stretch {
    pub errors: usize,
    pub duration: Duration,
    /// The requests to the paths that fail now.
    pub requests: Option<Requests>,
}

/// What the first task of the revision, and the last task before it, logged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ErrorPast {
    /// When the first task was created.
    pub(crate) deployed: Time,
    /// The oldest time at which the error is known.
    pub(crate) oldest: Time,
    /// Set if the log reaches back far enough to show that the error began then.
    pub(crate) is_beginning: bool,
    /// The start of the first task, up to the error or as far as it was read.
    pub(crate) start: Stretch,
    /// Set if that stretch is known to begin with the task and to end with the error.
    pub(crate) is_start_whole: bool,
    /// Set if the task logged its work in that stretch.
    pub(crate) has_worked: bool,
    pub(crate) before: PreviousLog,
}

/// The end of the log of the previous revision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PreviousLog {
    /// Docker has no task of that revision any more.
    #[default]
    Gone,
    Unreadable,
    Read(Stretch),
}

impl PreviousLog {
    pub(crate) fn read(self) -> Option<Stretch> {
        if let Self::Read(stretch) = self { Some(stretch) } else { None }
    }
}

impl LoggedError {
    pub fn recurs(&self) -> bool {
        self.count >= RECURRING
    }

    pub(crate) fn interval(&self) -> Duration {
        self.last.since(self.first) / u32::try_from(self.count.saturating_sub(1).max(1)).unwrap_or(u32::MAX)
    }

    /// Returns the pause after which it has stopped.
    pub fn telling_pause(&self) -> Duration {
        (2 * self.longest_gap).max(SHORTEST_PAUSE)
    }

    /// Returns the oldest time at which it is known.
    pub(crate) fn since(&self) -> Time {
        self.past.map_or(self.first, |past| past.oldest)
    }

    pub(crate) fn describe_rate(&self) -> String {
        match self.interval() {
            interval if interval < Duration::from_secs(1) => {
                format!("{} times in {}", self.count, span(self.last.since(self.first).max(Duration::from_secs(1))))
            }
            interval => format!("about every {}", span(interval)),
        }
    }
}
