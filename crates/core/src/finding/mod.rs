//! Findings: infos, warnings and errors about images, pins and plans.

mod code;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub use code::Code;
use serde::{Deserialize, Serialize};

use crate::text::Hint;

/// The severity of a finding; the order of the variants is the display order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "lowercase")]
#[display(rename_all = "lowercase")]
pub enum Severity {
    /// A problem that blocks its step, or the whole plan.
    Error,
    /// A risk that the operator can remove by editing, or has to acknowledge once per plan.
    Warning,
    /// A fact that is worth knowing.
    Info,
}

/// One finding about an image, a pin or a plan, with its hint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The stable name of its code ([`Code::name`]); a text, so that the findings of a newer pinnace can be displayed.
    pub code: String,
    pub severity: Severity,
    /// The subject: `n1 on host-1, host-2`, a service's name, or an image.
    pub subject: String,
    pub message: String,
    /// The hint for the operator; empty if nothing has to be done.
    #[serde(default)]
    pub hint: Hint,
    /// The same for several services, in case it is merged with their findings.
    #[serde(skip)]
    pub shared_hint: Option<Hint>,
    /// The names of the services whose steps an error blocks. Empty for none, or, for an
    /// error of the pin document, for all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<String>,
    /// Set in a plan on an error that rests on a guess from names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guess: Option<Guess>,
}

/// The state of an error that the operator may override.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Guess {
    /// It blocks until it is allowed.
    Blocks,
    /// It was allowed, and is a warning that needs no further acknowledgement.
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

    /// Sets the services that it concerns.
    #[must_use]
    pub fn on(mut self, services: impl IntoIterator<Item = String>) -> Self {
        self.services = services.into_iter().collect();
        self
    }

    /// Sets a hint with a command. `words` gets the name of its only service, or a placeholder for several.
    pub(crate) fn service_hint<H: Into<Hint>>(self, words: impl Fn(&str) -> H) -> Self {
        match &self.services[..] {
            [only] => Self { hint: words(only).into(), shared_hint: Some(words("SERVICE").into()), ..self },
            _ => self.hint(words("SERVICE")),
        }
    }

    pub fn is(&self, code: Code) -> bool {
        self.code == code.name()
    }

    /// Returns whether it is shown as a risk, also where it needs no acknowledgement.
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

    /// Returns whether a plan shows it above its services: it questions the plan as a whole.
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

/// Merges findings that differ only in their subject, and sorts them: by severity, those that lead first, then by code
/// and subject.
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

/// A finding about several subjects, with what it names already: one for each of a thousand services is merged as well.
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

/// The result of a check for one service: a finding without its subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FindingWithoutSubject {
    /// The severity of the resulting finding; an error blocks the service's step.
    pub severity: Severity,
    pub code: Code,
    pub message: String,
    /// The next step for the operator; may be empty.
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
