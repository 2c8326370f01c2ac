//! How a verb ends: its exit code, and the message and hint of a failure.

use std::process::ExitCode;

use pinnace_core::report::outcome::Verdict;
use pinnace_core::world::selector::NameMatchError;
use pinnace_engine::docker::DockerError;
use pinnace_engine::execute::StartRefusal;

use crate::out::Printer;

/// The result of a verb; the number is the exit code of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Success, or nothing to do.
    Done = 0,
    /// A failed change that was rolled back, errors among findings, or a service that needs attention.
    Trouble = 1,
    /// A mistake in the command line.
    Usage = 2,
    /// A stale plan, or a choice that is needed and printed.
    Choice = 3,
    /// A cluster that cannot be reached or used.
    Unusable = 4,
    /// A change that was left partially applied.
    Partial = 5,
    /// A command that succeeded, and whose output could not be written.
    OutputLost = 6,
    /// A dry run with `--exit-code` whose plan would change something, and needs no decision.
    Differs = 7,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

impl From<Verdict> for Exit {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Done | Verdict::Undone => Self::Done,
            Verdict::Failed => Self::Trouble,
            Verdict::TooEarly | Verdict::NeedsAttention | Verdict::Partial | Verdict::Held | Verdict::Unfinished => {
                Self::Partial
            }
        }
    }
}

/// The failure of a verb.
#[derive(Debug)]
pub struct Failure {
    /// The statement of what failed.
    pub message: String,
    /// The hint for the operator; may be empty.
    pub hint: String,
    /// The exit code of the process.
    pub exit: Exit,
}

impl Failure {
    /// Prints the failure to the error stream, and returns its exit code.
    pub(super) fn report(self, out: &Printer) -> Exit {
        out.failure(&self.message, &self.hint);
        self.exit
    }
}

impl From<DockerError> for Failure {
    fn from(fault: DockerError) -> Self {
        Self { message: fault.why(), hint: fault.hint(), exit: Exit::Unusable }
    }
}

impl From<NameMatchError> for Failure {
    fn from(error: NameMatchError) -> Self {
        let exit = if matches!(error, NameMatchError::Ambiguous { .. }) { Exit::Choice } else { Exit::Usage };
        Self { message: error.to_string(), hint: error.hint(), exit }
    }
}

impl From<StartRefusal> for Failure {
    fn from(refusal: StartRefusal) -> Self {
        let exit = match &refusal {
            StartRefusal::CutOff(_) | StartRefusal::Fault(_) | StartRefusal::JournalRefused(_) => Exit::Unusable,
            _ => Exit::Choice,
        };
        Self { message: refusal.to_string(), hint: refusal.hint(), exit }
    }
}

/// Creates a failure with the exit code of a usage error.
pub fn usage(message: impl Into<String>, hint: impl Into<String>) -> Failure {
    Failure { message: message.into(), hint: hint.into(), exit: Exit::Usage }
}

/// Creates a failure with exit code 1.
pub fn trouble(message: impl Into<String>, hint: impl Into<String>) -> Failure {
    Failure { exit: Exit::Trouble, ..usage(message, hint) }
}
