//! Parts of logs, summed up as far as they bear on one error.

use std::time::Duration;

use crate::time::Time;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Requests {
    pub failed: usize,
    pub all: usize,
}

/// A part of a log, as far as it bears on one error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stretch {
    pub errors: usize,
    /// How much of it was read.
    pub duration: Duration,
    /// The requests to the routes that fail; `None` for a line, and without an access log.
    pub requests: Option<Requests>,
}

/// What the start of the revision, and the tasks before it, logged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ErrorPast {
    /// When the first task was created.
    pub deployed: Time,
    /// What was read of the revision before the error.
    pub start: Stretch,
    /// Set if that stretch is known to begin with a task and to end with the error.
    pub is_start_whole: bool,
    /// Set if that stretch shows the work that fails now.
    pub has_worked: bool,
    pub before: PreviousLog,
    /// When the old tasks began to log it, if that was after the first write of the change.
    pub in_old_tasks: Option<Time>,
}

/// The log of the previous revision, up to the first write of the change that replaced it.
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
