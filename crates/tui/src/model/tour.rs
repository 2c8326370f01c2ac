//! The steps of the demo's guided tour, and the operator's progress through them.

use std::collections::BTreeSet;

/// One lesson of the demo's guided tour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TourStep {
    /// Reading the log of the failing service.
    Logs,
    /// Opening a plan.
    Plan,
    Apply,
    /// Watching the change until it ends.
    Watch,
}

impl TourStep {
    pub const ALL: [Self; 4] = [Self::Logs, Self::Plan, Self::Apply, Self::Watch];

    pub(crate) fn describe(self) -> &'static str {
        match self {
            Self::Logs => "read the failing service's log",
            Self::Plan => "preview the change; nothing is applied yet",
            Self::Apply => "nothing changes until you press this key",
            Self::Watch => "a service is done once its new tasks keep running",
        }
    }
}

/// The operator's progress in the tour.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tour {
    pub done: BTreeSet<TourStep>,
    /// True while the tour is hidden.
    pub away: bool,
}

impl Tour {
    /// Returns the step after the furthest completed step, or `None` when the tour is finished.
    pub fn next(&self) -> Option<TourStep> {
        let at = self.done.last().map_or(0, |last| TourStep::ALL.iter().position(|step| step == last).unwrap_or(0) + 1);
        TourStep::ALL.get(at).copied()
    }
}
