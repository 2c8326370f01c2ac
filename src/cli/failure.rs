//! Exit codes, and the error type of all commands.

use std::process::ExitCode;

use pinnace_core::report::outcome::Verdict;
use pinnace_core::text::problem::not_started;
use pinnace_core::world::selector::NameMatchError;
use pinnace_engine::docker::DockerError;
use pinnace_engine::execute::StartRefusal;

use crate::out::Printer;

/// The result of a command. The discriminant is the exit code of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded, or had nothing to do.
    Done = 0,
    /// A change failed and was rolled back, the findings include an error, or a service needs attention.
    Trouble = 1,
    /// The command line is invalid.
    Usage = 2,
    /// The plan is stale, or the command needs a decision and has printed the choices.
    Choice = 3,
    /// The cluster cannot be reached or used.
    Unusable = 4,
    /// The change was applied only in part, and has been left that way.
    Partial = 5,
    /// The command succeeded, but its output could not be written.
    OutputLost = 6,
    /// A dry run with `--exit-code` found something to change, and the plan needs no decision.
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

/// An error that ends a command. It is printed as an `error:` line and an optional `hint:` line.
#[derive(Debug)]
pub struct Failure {
    pub message: String,
    /// What the operator can do about the error. Empty if there is no advice.
    pub hint: String,
    pub exit: Exit,
}

impl Failure {
    pub(super) fn new(exit: Exit, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { message: message.into(), hint: hint.into(), exit }
    }

    pub(super) fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: hint.into(), ..self }
    }

    /// Converts this failure into a `StartFailure`, whose message says that the change was not started.
    pub(super) fn not_started(self) -> StartFailure {
        StartFailure { failure: Self { message: not_started(&self.message), ..self }, cause: self.message }
    }

    /// Prints the message and the hint to stderr, and returns the exit code.
    pub(super) fn report(self, out: &Printer) -> Exit {
        out.failure(&self.message, &self.hint);
        self.exit
    }
}

impl From<DockerError> for Failure {
    fn from(fault: DockerError) -> Self {
        Self::new(Exit::Unusable, fault.why(), fault.hint())
    }
}

impl From<NameMatchError> for Failure {
    fn from(error: NameMatchError) -> Self {
        let exit = if matches!(error, NameMatchError::Ambiguous { .. }) { Exit::Choice } else { Exit::Usage };
        Self::new(exit, error.to_string(), error.hint())
    }
}

/// A failure to start a change. The bare cause is kept separately for `pinnace refresh`, whose list of updates already
/// says "not started".
#[derive(Debug)]
pub struct StartFailure {
    pub failure: Failure,
    /// What went wrong, without the words that [`Failure::not_started`] adds.
    pub cause: String,
}

impl From<Failure> for StartFailure {
    fn from(failure: Failure) -> Self {
        Self { cause: failure.message.clone(), failure }
    }
}

impl From<StartFailure> for Failure {
    fn from(start: StartFailure) -> Self {
        start.failure
    }
}

impl From<StartRefusal> for Failure {
    fn from(refusal: StartRefusal) -> Self {
        StartFailure::from(refusal).into()
    }
}

impl From<StartRefusal> for StartFailure {
    fn from(refusal: StartRefusal) -> Self {
        use StartRefusal::{
            CutOff, Fault, GroupBusy, JournalRefused, Lost, Misplaced, Newer, NotJournaled, NumberBlocked, Stale,
            Unknown,
        };
        let failure = |exit| Failure::new(exit, refusal.to_string(), refusal.hint());
        match refusal {
            CutOff(_) | Fault(_) | JournalRefused(_) => failure(Exit::Unusable).not_started(),
            NotJournaled { .. } | NumberBlocked { .. } | Unknown { .. } => failure(Exit::Choice).not_started(),
            Stale { .. } | GroupBusy { .. } | Lost { .. } | Newer { .. } | Misplaced { .. } => {
                failure(Exit::Choice).into()
            }
        }
    }
}

/// Creates a failure with exit code 2, for an invalid command line.
pub fn usage(message: impl Into<String>, hint: impl Into<String>) -> Failure {
    Failure::new(Exit::Usage, message, hint)
}

/// Creates a failure with exit code 1.
pub fn trouble(message: impl Into<String>, hint: impl Into<String>) -> Failure {
    Failure::new(Exit::Trouble, message, hint)
}
