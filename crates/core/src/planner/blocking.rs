//! What the errors of a plan block, and which of them the operator may allow.

use std::collections::BTreeSet;

use super::Planner;
use crate::finding::{Code, Guess, Severity};
use crate::plan::StepAction;
use crate::swarm::Database;
use crate::text::hint::Control;

/// The errors that rest on a guess from names, or on a risk that only the operator can weigh. They may be allowed, on the
/// record.
pub const GUESSES: [Code; 7] = [
    Code::DatabaseReplicas,
    Code::DatabaseStartFirst,
    Code::MajorJump,
    Code::VersionMismatch,
    Code::ClusterNotWhole,
    Code::NoReplicaStreams,
    Code::DcsDown,
];

impl Planner<'_> {
    /// Blocks the steps of the services that an error names, unless the operator allowed it. An error that names no service
    /// blocks all steps.
    pub(super) fn block(&mut self) {
        let is_delegated = self.steps.iter().any(|step| step.via().is_some());
        let mut blocked = BTreeSet::new();
        let mut blocks_all = false;
        for error in self.findings.iter_mut().filter(|finding| finding.severity == Severity::Error) {
            let mut databases = error.services.iter().filter_map(|name| Database::of(self.world.service_named(name)?));
            if error.is(Code::SimilarStack) && self.options.allow.contains(Code::SimilarStack.name()) {
                (error.severity, error.guess, error.hint) =
                    (Severity::Warning, Some(Guess::Allowed), "you allowed this".into());
                continue;
            }
            let is_certain = (error.is(Code::DatabaseReplicas) || error.is(Code::DatabaseStartFirst))
                && databases.any(|database| database.is_certain());
            if !is_certain && let Some(code) = GUESSES.into_iter().find(|code| error.is(*code)) {
                if self.options.allow.contains(code.name()) {
                    error.severity = Severity::Warning;
                    error.guess = Some(Guess::Allowed);
                    error.hint = "you allowed this; the reason of the change records it".into();
                    continue;
                }
                error.guess = Some(Guess::Blocks);
                error.hint =
                    error.hint.clone() + "; if you know better: " + Control::Override.or(format!("--allow {code}"));
            }
            if is_delegated {
                // Each request to the control plane builds on the one before, so none can be left out.
                error.services.clear();
            }
            blocks_all |= error.services.is_empty();
            blocked.extend(&error.services);
        }
        for step in &mut self.steps {
            // Nothing is removed unless all the rest works.
            let lacks_rest = step.stage() == crate::plan::Stage::Removals && !blocked.is_empty();
            if step.action.is_active() && (blocks_all || lacks_rest || blocked.contains(&step.name)) {
                step.action = StepAction::Blocked;
            }
        }
    }
}
