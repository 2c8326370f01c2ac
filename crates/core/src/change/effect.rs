//! Describes whether a change broke a service, repaired it, or made no difference.
//!
//! `diagnosis::change_watch` produces these values. The texts quote logs, so they are shown but never stored.

use crate::text::Hint;
use crate::text::command::Command;

#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct ServiceEffect {
    /// How the change broke the service. `None` if the change did no harm, or if the service was already failing.
    pub harm: Option<Harm>,
    /// The indexes of the steps that did the harm.
    pub culprits: Vec<usize>,
    /// An error that first appeared with the change. The change is blamed for the error only if `harm` is set.
    pub new_error: Option<NewError>,
    /// Whether the change fixed the service. `None` unless the service was failing before the change.
    pub repair: Option<Repair>,
    /// True if the revision that the deploy replaced was failing too, so a rollback would not help.
    pub follows_errors: bool,
    /// True if the service stopped logging errors while pinnace watched the change's effects, although its tasks were
    /// not replaced.
    pub has_gone_quiet: bool,
    /// Other problems and gaps in the evidence, such as a log that could not be read.
    pub warnings: Vec<String>,
    /// A sentence on how many requests the new tasks have answered. `None` if another message covers those requests.
    pub requests: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
pub enum Harm {
    /// The service's tasks crash. The text describes the crash.
    Crashes(String),
    /// The service keeps logging the error in `ServiceEffect::new_error`.
    Errors,
    /// The service refuses requests that it served before the change. If it still serves other paths (`serves_others`),
    /// the new version may have dropped a path on purpose.
    Refusals { text: String, serves_others: bool },
}

/// Whether a line about a service reports good, doubtful or bad news. Lines are printed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NewsKind {
    Good,
    Doubtful,
    Bad,
}

impl ServiceEffect {
    /// True if the service is harmed so badly that the change cannot end as a success.
    pub fn is_broken(&self) -> bool {
        self.harm.as_ref().is_some_and(|harm| !matches!(harm, Harm::Refusals { serves_others: true, .. }))
    }

    /// True if the service fails most of its requests because of the change, or refuses all of them.
    pub fn is_outage(&self) -> bool {
        match self.harm {
            Some(Harm::Errors) => self.new_error.as_ref().is_some_and(|error| error.fails_most_requests),
            Some(Harm::Refusals { serves_others, .. }) => !serves_others,
            Some(Harm::Crashes(_)) | None => false,
        }
    }

    pub fn crashes(&self) -> bool {
        matches!(self.harm, Some(Harm::Crashes(_)))
    }

    /// True if the change was meant to repair the service, and the service still fails.
    pub(crate) fn is_unrepaired(&self) -> bool {
        self.repair.as_ref().is_some_and(|repair| repair.end == RepairEnd::Failed)
    }

    /// Returns a hint to show instead of suggesting a rollback. A rollback does not help if a job caused the new error,
    /// or if the previous revision logged errors too.
    pub fn instead_of_undo(&self, service: &str) -> Option<Hint> {
        if let Some(job) = self.new_error.as_ref().and_then(|error| error.job.clone()) {
            return Some(Command::Logs(job).shows("what the job did; a rollback does not undo it"));
        }
        let choose =
            Command::Why(service.to_owned()) + " suggests a rollback target; the previous revision logged errors too";
        self.follows_errors.then_some(choose)
    }

    /// Describes how the change harmed the service. If there is no harm, describes any new error, although the change
    /// is not blamed for that error. The text is printed after the service's name.
    pub fn describe_harm(&self) -> Option<String> {
        match &self.harm {
            Some(Harm::Crashes(text) | Harm::Refusals { text, .. }) => Some(text.clone()),
            Some(Harm::Errors) | None => self.new_error.as_ref().map(NewError::describe),
        }
    }

    /// Explains why the error that [`Self::describe_harm`] reports does not fail the change. `None` if there is no such
    /// error.
    pub fn why_tolerated(&self) -> Option<&'static str> {
        match &self.harm {
            Some(Harm::Refusals { serves_others: true, .. }) => Some("the service still answers on other paths"),
            None if self.new_error.is_some() => Some("there is too little evidence that the change caused the error"),
            _ => None,
        }
    }

    /// Returns all lines to show about the service. Each text is printed after the service's name.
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

/// An error that a service's tasks have kept logging since a change. Secrets in the text are masked.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct NewError {
    pub text: String,
    pub count: usize,
    /// True if the error is confirmed to be new: the old tasks logged enough to have shown it, and did not.
    pub is_compared: bool,
    /// True if the change replaced the service's tasks.
    pub is_of_new_tasks: bool,
    /// The total number of requests to the failing paths. `count` of these requests failed.
    pub requests: Option<usize>,
    /// True if most of the service's requests have failed since the error began, counting all paths.
    pub fails_most_requests: bool,
    /// The name of the job after whose run the error first appeared.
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

/// Whether a change fixed a problem that the service had before the change.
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
    /// The evidence is inconclusive. For example, there has been too little time or traffic to tell, or the service
    /// still logs errors, but too few to count as failing.
    Unknown,
}
