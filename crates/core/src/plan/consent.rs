//! The consent that a plan needs from the operator before it is applied.

use super::{Plan, PlanKind};
use crate::finding::{Code, Finding, Severity};
use crate::plan::ImageStep;

impl Plan {
    /// Returns whether the plan only brings back what ran before, so that a protected cluster asks for neither its name nor a
    /// reason. Undoing a rollback does not: it brings back what an operator got rid of.
    pub(crate) fn returns_to_what_ran(&self) -> bool {
        self.kind == PlanKind::Rollback
            && !self.active().any(|(_, unit)| unit.undoes_rollback())
            && self.findings.iter().all(|finding| finding.severity == Severity::Info)
    }

    /// Returns the units that roll back to an image that no registry confirms.
    pub fn unchecked(&self) -> impl Iterator<Item = &ImageStep> {
        self.image_updates().map(|placed| placed.image).filter(|image| image.unchecked.is_some())
    }

    /// Counts the warnings to acknowledge. Images that could not be verified and errors that were allowed are not
    /// counted: they have acknowledgements of their own.
    pub fn warnings(&self) -> usize {
        let counts = |finding: &&Finding| {
            finding.severity == Severity::Warning && !finding.is(Code::NotVerified) && finding.guess.is_none()
        };
        self.findings.iter().filter(counts).count()
    }
}
