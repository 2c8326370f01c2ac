//! What a change has done to one service: whether it is better off, worse off, or as it was.
//!
//! `diagnosis::change_watch` finds that out. The texts quote logs, so they are shown but never stored.

use crate::text::Hint;
use crate::text::command::Command;

#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct ServiceEffect {
    /// Set if the service worked before the change, and the change broke it.
    pub harm: Option<Harm>,
    /// The indexes of the steps that did the harm.
    pub culprits: Vec<usize>,
    /// An error that came with the change. The change is blamed for it only if `harm` says so.
    pub new_error: Option<NewError>,
    /// Set if the service was failing before the change.
    pub repair: Option<Repair>,
    /// Set if the revision that a deploy replaced was failing too, so a rollback to it would not help.
    pub follows_errors: bool,
    /// Set if the watch saw the errors of a service end, although the service kept its tasks.
    pub has_gone_quiet: bool,
    /// Whatever else is wrong or unknown, such as a log that could not be read.
    pub warnings: Vec<String>,
    /// How many requests the new tasks have answered, if nothing else is said about those requests.
    pub requests: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
pub enum Harm {
    /// Its tasks crash. The text says how.
    Crashes(String),
    /// It keeps logging the `new_error`.
    Errors,
    /// It refuses requests that it used to serve. A version that still serves other paths may have dropped one on purpose.
    Refusals { text: String, serves_others: bool },
}

/// How a line about a service is marked. The order is that in which the lines are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NewsKind {
    Good,
    Doubtful,
    Bad,
}

impl ServiceEffect {
    /// True if the harm keeps the change from ending as a success.
    pub fn is_broken(&self) -> bool {
        self.harm.as_ref().is_some_and(|harm| !matches!(harm, Harm::Refusals { serves_others: true, .. }))
    }

    pub fn crashes(&self) -> bool {
        matches!(self.harm, Some(Harm::Crashes(_)))
    }

    /// True if the change was meant to repair the service, and the service still fails.
    pub(crate) fn is_unrepaired(&self) -> bool {
        self.repair.as_ref().is_some_and(|repair| repair.end == RepairEnd::Failed)
    }

    /// Says what to do about a new error, if undoing the deploy would not end it or would bring back another error.
    pub fn instead_of_undo(&self, service: &str) -> Option<Hint> {
        if let Some(job) = self.new_error.as_ref().and_then(|error| error.job.clone()) {
            return Some(Command::Logs(job) + " shows what the job did; a rollback does not undo it");
        }
        let choose =
            Command::Why(service.to_owned()) + " suggests a rollback target; the previous revision logged errors too";
        self.follows_errors.then_some(choose)
    }

    /// Describes the harm, or else a new error for which the change is not blamed. The text continues the name of the service.
    pub fn describe_harm(&self) -> Option<String> {
        match &self.harm {
            Some(Harm::Crashes(text) | Harm::Refusals { text, .. }) => Some(text.clone()),
            Some(Harm::Errors) | None => self.new_error.as_ref().map(NewError::describe),
        }
    }

    /// Says why the error that [`Self::describe_harm`] reports does not fail the change. `None` if there is no such error.
    pub fn why_tolerated(&self) -> Option<&'static str> {
        match &self.harm {
            Some(Harm::Refusals { serves_others: true, .. }) => Some("the service still answers on other paths"),
            None if self.new_error.is_some() => Some("there is too little evidence that the change caused the error"),
            _ => None,
        }
    }

    /// Lists everything that there is to say. Each text continues the name of the service.
    pub fn news(&self) -> Vec<(NewsKind, String)> {
        let harm_kind = if self.is_broken() { NewsKind::Bad } else { NewsKind::Doubtful };
        let mut news = Vec::from_iter(self.describe_harm().map(|text| (harm_kind, text)));
        if let Some(Repair { end, text }) = &self.repair {
            news.push((if *end == RepairEnd::Helped { NewsKind::Good } else { NewsKind::Doubtful }, text.clone()));
        }
        news.extend(self.requests.iter().map(|text| (NewsKind::Good, text.clone())));
        news.extend(self.warnings.iter().map(|text| (NewsKind::Doubtful, text.clone())));
        news
    }
}

/// An error that the tasks of a service have kept logging since a change. Its text is masked.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct NewError {
    pub text: String,
    pub count: usize,
    /// Set if the logs of the old tasks were read, and do not have this error.
    pub is_compared: bool,
    /// Set if the change has replaced the service's tasks.
    pub is_of_new_tasks: bool,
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
            Some(job) => format!("since the job {job} ran, the service's tasks have {what}: {text}"),
            None if !self.is_of_new_tasks => format!("since this change, the service has {what}: {text}"),
            None if self.is_compared => format!("the new tasks {what}, and the old ones did not: {text}"),
            None => format!("the new tasks {what}: {text}"),
        }
    }
}

/// What became of the trouble that a service had before a change.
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
