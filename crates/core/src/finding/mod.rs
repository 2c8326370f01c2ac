//! Findings: the errors, warnings and informational messages that checks report about images, pins and plans.
//!
//! Every [`Finding`] has a [`Severity`], a stable [`Code`] and a hint. An error blocks the steps of the services that
//! it names. If an error is only a guess from a name or a tag, the operator can override the error, and the override is
//! recorded in the plan (see [`Guess`]).
//!
//! `code.rs` lists and explains all codes. `diagnosis.rs` has the result of diagnosing a failure.

mod code;
pub(crate) mod diagnosis;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub use code::Code;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::text::Hint;

/// The severity of a finding. Findings are displayed in the order of these variants.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, derive_more::Display, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[display(rename_all = "lowercase")]
pub enum Severity {
    /// A problem that blocks a step, or the whole plan.
    Error,
    /// A risk that the operator must either remove by editing, or acknowledge once per plan.
    Warning,
    /// Useful information that never blocks a plan.
    Info,
}

/// An error, warning or informational message about an image, a pin or a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// The code's stable name, from [`Code::name`]. This is a string so that findings from a newer version of pinnace
    /// can still be displayed.
    pub code: String,
    pub severity: Severity,
    /// What the finding is about, such as a service name, an image, or `n1 on host-1, host-2`.
    pub subject: String,
    pub message: String,
    /// What the operator should do next. Empty if no action is needed.
    #[serde(default)]
    pub hint: Hint,
    /// A variant of `hint` that names no particular service, used when findings about several services are merged.
    #[serde(skip)]
    pub shared_hint: Option<Hint>,
    /// The names of the services that the finding applies to. An error blocks the steps of these services, or the whole
    /// plan if the list is empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<String>,
    /// Set if the finding is an error that pinnace only inferred from names. Such an error may be wrong, so the
    /// operator can override it with `--allow`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guess: Option<Guess>,
}

/// Whether the operator has overridden an error that is only a guess.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Guess {
    /// The error blocks its step until the operator allows it with `--allow`.
    Blocks,
    /// The operator allowed the error, which made it a warning that needs no further acknowledgement.
    Allowed,
}

impl Finding {
    pub fn new(severity: Severity, code: Code, subject: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            code: code.name().to_owned(),
            severity,
            subject: subject.into(),
            message: message.into(),
            hint: Hint::default(),
            shared_hint: None,
            services: Vec::new(),
            guess: None,
        }
    }

    #[must_use]
    pub fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = hint.into();
        self
    }

    /// Sets the names of the services that the finding applies to.
    #[must_use]
    pub fn on(mut self, services: impl IntoIterator<Item = String>) -> Self {
        self.services = services.into_iter().collect();
        self
    }

    /// Sets a hint that mentions a service, usually in a command. `words` receives the service's name if the finding
    /// applies to exactly one service, and the placeholder `SERVICE` otherwise.
    pub(crate) fn service_hint<H: Into<Hint>>(self, words: impl Fn(&str) -> H) -> Self {
        match &self.services[..] {
            [only] => Self { hint: words(only).into(), shared_hint: Some(words("SERVICE").into()), ..self },
            _ => self.hint(words("SERVICE")),
        }
    }

    /// Returns the names that `subject` lists. The field is stored in saved plans as a comma-separated list, in which a
    /// name may be followed by a remark in parentheses: `pg-a (db node n1, primary), web`.
    pub(crate) fn subject_names(&self) -> Vec<&str> {
        let without_remarks = self.subject.split(')').filter_map(|part| part.split(" (").next());
        let names = without_remarks.flat_map(|names| names.split(", "));
        names.filter(|name| !name.is_empty() || self.subject.is_empty()).collect()
    }

    pub fn is(&self, code: Code) -> bool {
        self.code == code.name()
    }

    /// True if the finding is displayed as a risk. This covers all errors and warnings, and some informational findings
    /// that need no acknowledgement.
    pub fn is_risk(&self) -> bool {
        self.severity != Severity::Info
            || [
                Code::DataEnds,
                Code::DataStays,
                Code::SharedStorage,
                Code::NameShared,
                Code::UnsetVariable,
                Code::ManagerMajority,
                Code::OtherUpdater,
            ]
            .into_iter()
            .any(|code| self.is(code))
    }

    /// True if the finding shows that a stack differs from its file, or may differ, in a way that no step changes.
    pub fn is_lasting_difference(&self) -> bool {
        self.is(Code::NetworkDiffers)
            || self.is(Code::NotApplied)
            || self.is(Code::NotInFile)
            || (self.is(Code::NotResolved) && self.severity != Severity::Info)
    }

    /// True if the finding casts doubt on the whole plan, and is therefore shown above the list of services.
    pub fn leads(&self) -> bool {
        self.severity != Severity::Info && (self.is(Code::OtherEdit) || self.is(Code::NotTheImage))
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}: {}: {}", self.severity, self.code, self.subject, self.message)?;
        if !self.hint.is_empty() {
            write!(f, "\nhint: {}", self.hint)?;
        }
        Ok(())
    }
}

/// Merges findings that differ only in their subject, and sorts the result.
///
/// The order is by severity, then by [`Finding::leads`], then by code and subject.
pub fn gathered(findings: Vec<Finding>) -> Vec<Finding> {
    let mut all: Vec<Merged> = Vec::new();
    let mut places = BTreeMap::new();
    for mut finding in findings {
        let hint = finding.shared_hint.take().unwrap_or_else(|| finding.hint.clone());
        let key = (finding.severity, finding.code.clone(), finding.message.clone(), hint.to_string());
        let at = *places.entry(key).or_insert(all.len());
        match all.get_mut(at) {
            Some(known) => known.add(finding.hint(hint)),
            None => all.push(Merged::new(finding)),
        }
    }
    let mut all: Vec<Finding> = all.into_iter().map(|placed| placed.finding).collect();
    all.sort_by(|a, b| {
        (a.severity, !a.leads(), &a.code, &a.subject).cmp(&(b.severity, !b.leads(), &b.code, &b.subject))
    });
    all
}

/// A finding that others are being merged into. The sets keep the duplicate checks fast, even with a thousand services.
struct Merged {
    finding: Finding,
    subjects: BTreeSet<String>,
    services: BTreeSet<String>,
}

impl Merged {
    fn new(mut finding: Finding) -> Self {
        let mut services = BTreeSet::new();
        finding.services.retain(|service| services.insert(service.clone()));
        let parts = finding.subject.split(", ").map(str::to_owned);
        Self { subjects: parts.collect(), services, finding }
    }

    fn add(&mut self, other: Finding) {
        if !other.subject.split(", ").all(|part| self.subjects.contains(part)) {
            self.finding.subject.push_str(", ");
            self.finding.subject.push_str(&other.subject);
            self.subjects.extend(other.subject.split(", ").map(str::to_owned));
        }
        let fresh = other.services.into_iter().filter(|service| self.services.insert(service.clone()));
        self.finding.services.extend(fresh);
        // Two checks may find the same thing about one service, whose name then stays in the hint.
        if self.finding.services.len() != 1 {
            self.finding.hint = other.hint;
        }
    }
}

/// The result of a check, before the services that it applies to are filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FindingWithoutSubject {
    /// A finding with the severity `Error` blocks the plan's step for the checked service.
    pub severity: Severity,
    pub code: Code,
    pub message: String,
    /// What the operator should do next. Empty if no action is needed.
    pub hint: Hint,
}

impl FindingWithoutSubject {
    pub fn new(severity: Severity, code: Code, message: impl Into<String>, hint: impl Into<Hint>) -> Self {
        Self { severity, code, message: message.into(), hint: hint.into() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_names_its_only_service() {
        let hint = |services: &[&str]| {
            let findings = services.iter().map(|name| {
                let finding = Finding::new(Severity::Info, Code::TaskLost, "", "").on([(*name).to_owned()]);
                finding.service_hint(|name| crate::text::command::Command::Redeploy(name.to_owned(), Vec::new()))
            });
            gathered(findings.collect()).remove(0).hint.to_string()
        };
        assert_eq!(hint(&["shop_web"]), "`pinnace restart shop_web`");
        assert_eq!(hint(&["a", "a"]), "`pinnace restart a`");
        assert_eq!(hint(&["a", "b"]), "`pinnace restart SERVICE`");
    }
}
