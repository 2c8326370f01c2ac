//! Removes the notes and findings from a plan that a CI pipeline would otherwise print on every run.

use super::{Impact, Plan, PlanKind, Rank};
use crate::finding::{Code, Finding, Severity};

impl Plan {
    /// Returns a copy of the plan without the notes and informational findings that appeared word for word in one of
    /// the `earlier` plans.
    ///
    /// A plan with warnings or errors keeps everything, and an outage is always mentioned.
    #[must_use]
    pub fn without_notes_of(&self, earlier: &[Self]) -> Self {
        let mut plan = self.clone();
        let needs_decision = self.findings.iter().any(|finding| finding.severity != Severity::Info);
        if self.kind != PlanKind::Pin || needs_decision || self.active().next().is_none() {
            return plan;
        }

        let is_same = |one: &Finding, other: &Finding| (&one.subject, &one.message) == (&other.subject, &other.message);
        for before in earlier.iter().filter(|before| before.kind == PlanKind::Pin) {
            plan.findings.retain(|finding| {
                finding.is(Code::WritesStop) || !before.findings.iter().any(|known| is_same(finding, known))
            });
            for step in plan.steps.iter_mut().filter(|step| step.action.is_active()) {
                let is_down = step.impact() == Some(Impact::Down);
                for (_, known) in before.active().filter(|(_, known)| known.name == step.name) {
                    step.notes.retain(|note| {
                        (is_down && note.rank == Rank::Risk) || !known.notes.iter().any(|known| known.text == note.text)
                    });
                }
            }
        }
        plan
    }
}
