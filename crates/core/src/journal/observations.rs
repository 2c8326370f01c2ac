//! The ticket labels that record details about a change's steps and services, besides the state of each step.

use std::collections::BTreeSet;

use super::TicketContent;
use crate::change::StepMark;

const REFUSED: &str = "pinnace.refused";
const QUIET: &str = "pinnace.quiet";

fn label(mark: StepMark) -> &'static str {
    match mark {
        StepMark::Culprit => "pinnace.failed",
        StepMark::StayedUp => "pinnace.stayed-up",
        StepMark::RollbackFailed => "pinnace.rollback-failed",
        StepMark::Returned => "pinnace.returned",
        StepMark::Harmful => "pinnace.harmful",
    }
}

impl TicketContent {
    /// True if a step failed before it changed anything. The ticket lists such a step as rolled back, but its image was
    /// never tried.
    pub fn is_refused(&self, step: usize) -> bool {
        self.steps(REFUSED).contains(&step)
    }

    pub fn add_refused(&mut self, step: usize) {
        self.add_step(REFUSED, step);
    }

    pub(crate) fn has_mark(&self, step: usize, mark: StepMark) -> bool {
        self.steps(label(mark)).contains(&step)
    }

    pub(crate) fn has_any_mark(&self, mark: StepMark) -> bool {
        !self.steps(label(mark)).is_empty()
    }

    pub fn add_mark(&mut self, step: usize, mark: StepMark) {
        self.add_step(label(mark), step);
    }

    /// Lists the names of the services that had stopped logging errors when the change ended. The ticket stores the
    /// names, because the logs alone may not show that the errors stopped.
    pub(crate) fn quiet_services(&self) -> Vec<String> {
        self.json(QUIET).unwrap_or_default()
    }

    pub fn set_quiet_services(&mut self, names: &[String]) {
        self.set_json(QUIET, (!names.is_empty()).then_some(names));
    }

    fn steps(&self, label: &str) -> BTreeSet<usize> {
        self.json(label).unwrap_or_default()
    }

    fn add_step(&mut self, label: &str, step: usize) {
        let mut steps = self.steps(label);
        steps.insert(step);
        self.set_json(label, Some(steps));
    }
}
