//! Errors that rest on a guess from names: the operator may allow them, on the record.

use std::collections::BTreeSet;

use super::Plan;
use super::planner::Planner;
use crate::finding::{Code, Guess, Severity};
use crate::swarm::Database;

/// The findings whose errors can be allowed.
pub const GUESSES: [Code; 4] =
    [Code::DatabaseReplicas, Code::DatabaseStartFirst, Code::MajorJump, Code::VersionMismatch];

impl Planner<'_> {
    /// Marks the errors that are guesses, and lets those pass that the operator allowed.
    pub(super) fn override_guesses(&mut self) {
        let world = self.world;
        let is_certain =
            |name: &String| world.service_named(name).and_then(Database::of).is_some_and(|one| one.is_certain());
        for finding in self.findings.iter_mut().filter(|finding| finding.severity == Severity::Error) {
            let Some(code) = GUESSES.into_iter().find(|code| finding.is(*code)) else { continue };
            let is_about_sharing = matches!(code, Code::DatabaseReplicas | Code::DatabaseStartFirst);
            if is_about_sharing && finding.services.iter().any(is_certain) {
                continue;
            }
            if self.options.allow.contains(code.name()) {
                (finding.severity, finding.guess) = (Severity::Warning, Some(Guess::Allowed));
                "you allowed this; the reason of the change records it".clone_into(&mut finding.hint);
            } else {
                finding.guess = Some(Guess::Blocks);
                finding.hint = format!("{}; if you know better: `O` (`--allow {code}`)", finding.hint);
            }
        }
    }
}

impl Plan {
    /// Returns the codes of the guesses in this state.
    pub fn guesses(&self, state: Guess) -> BTreeSet<&str> {
        let found = self.findings.iter().filter(|finding| finding.guess == Some(state));
        found.map(|finding| finding.code.as_str()).collect()
    }

    /// Returns whether the operator allowed an error about a service.
    pub fn allows(&self, code: Code, service: &str) -> bool {
        self.finds(code, service) && self.guesses(Guess::Allowed).contains(code.name())
    }

    /// Returns the reason of the change: what the operator allowed, then the operator's own words.
    pub fn reason(&self, own: &str) -> String {
        let allowed: Vec<&str> = self.guesses(Guess::Allowed).into_iter().collect();
        match (allowed.join(", "), own) {
            (allowed, own) if allowed.is_empty() => own.to_owned(),
            (allowed, "") => format!("allowed {allowed}"),
            (allowed, own) => format!("allowed {allowed}; {own}"),
        }
    }
}
