//! What the log of a service showed at the end of a change. It quotes logs, so it is never stored.

use crate::text::Hint;
use crate::text::command::Command;

#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct LogCheck {
    pub new_error: Option<NewError>,
    /// Set if the tasks that the change replaced were logging an error.
    pub repair: Option<Repair>,
    /// Set if the revision that a deploy replaced was failing too, and so is nothing to go back to.
    pub follows_errors: bool,
    /// Work that has stopped, and a log that could not be read.
    pub warnings: Vec<String>,
    /// How many requests the new tasks have answered, if nothing else is said about those.
    pub requests: Option<String>,
}

impl LogCheck {
    /// Returns whether the change is blamed for an error.
    pub fn is_blamed(&self) -> bool {
        self.new_error.as_ref().is_some_and(|error| error.is_blamed)
    }

    /// Returns whether the change was to end an error, and the service is still marked for one.
    pub(crate) fn has_not_helped(&self) -> bool {
        self.repair.as_ref().is_some_and(|repair| repair.end == RepairEnd::Failed)
    }

    /// Returns what to do about a new error, if to undo the deploy would not end it, or would bring back another one.
    pub fn instead_of_undo(&self, service: &str) -> Option<Hint> {
        if let Some(job) = self.new_error.as_ref().and_then(|error| error.job.clone()) {
            return Some(Command::Logs(job) + " shows what the job did, which a rollback does not undo");
        }
        let choose =
            Command::Why(service.to_owned()) + " says what to go back to; the revision before logged errors too";
        self.follows_errors.then_some(choose)
    }

    /// Iterates over what is in order. Each continues the name of the service.
    pub fn good_news(&self) -> impl Iterator<Item = String> {
        let repair = self.repair.iter().filter(|repair| repair.end == RepairEnd::Helped);
        repair.map(|repair| repair.text.clone()).chain(self.requests.clone())
    }

    /// Iterates over what is wrong or not known.
    pub fn bad_news(&self) -> impl Iterator<Item = String> {
        let repair = self.repair.iter().filter(|repair| repair.end != RepairEnd::Helped);
        let errors = self.new_error.iter().map(NewError::describe).chain(repair.map(|repair| repair.text.clone()));
        errors.chain(self.warnings.iter().cloned())
    }
}

/// An error that the tasks of a service keep writing since a deploy, masked.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct NewError {
    pub text: String,
    pub count: usize,
    /// Set if the logs of old tasks were read, and lack it.
    pub is_compared: bool,
    /// Set if the deploy is blamed for it.
    pub is_blamed: bool,
    /// The number of requests to the paths that fail, of which `count` did.
    pub requests: Option<usize>,
    /// The job with which it began.
    pub job: Option<String>,
}

impl NewError {
    pub fn describe(&self) -> String {
        let Self { text, count, .. } = self;
        let what = match self.requests {
            Some(all) => format!("failed {count} of {all} requests to the affected paths"),
            None => format!("logged this error {count} times"),
        };
        match &self.job {
            Some(job) => format!("since the job {job} ran, its tasks have {what}: {text}"),
            None if self.is_compared => format!("its new tasks {what}, and the old ones did not: {text}"),
            None => format!("its new tasks {what}: {text}"),
        }
    }
}

/// What became of the error that a service was logging before a change.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct Repair {
    pub end: RepairEnd,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum RepairEnd {
    Helped,
    Failed,
    /// Too few requests or too little time have passed, or what is left is too little to mark the service.
    Unknown,
}
