//! Summaries of parts of a log, reduced to the numbers that matter for one error.

use std::time::Duration;

use crate::time::Time;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Requests {
    pub failed: usize,
    pub all: usize,
}

/// A part of a log, reduced to the numbers that matter for one error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stretch {
    /// How often the error occurred. Requests that failed with a different error do not count.
    pub errors: usize,
    /// How much time the lines that were read cover.
    pub duration: Duration,
    /// The request counts for the failing routes. `None` if the error is a log line, or if there is no access log.
    pub requests: Option<Requests>,
}

/// What was logged before an error began, both by the current revision and by the replaced tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ErrorPast {
    /// When the revision's first task was created.
    pub deployed: Time,
    /// The current revision's log from before the first error, as far as it was read.
    pub start: Stretch,
    /// True if `start` is known to reach from the start of a task to the first error, without a gap.
    pub is_start_whole: bool,
    /// True if the log shows that the failing work still succeeded before the error began. A log that was merely silent
    /// does not count.
    pub has_worked: bool,
    pub before: PreviousLog,
    /// When the old tasks began to log the same error, if they did so after the deploy had started.
    pub in_old_tasks: Option<Time>,
}

/// The log of the previous revision, up to the first write of the change that replaced it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PreviousLog {
    /// Docker no longer has any task of the previous revision.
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
