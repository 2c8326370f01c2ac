//! The steps of the tour through the demo, and those that are done.

use std::collections::BTreeSet;

/// One lesson of the tour, done by a key or an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TourStep {
    /// Finding the failing service.
    Find,
    /// Viewing what changed.
    Changed,
    /// Viewing the pins.
    Pin,
    /// Making a plan.
    Plan,
    /// Applying the plan.
    Apply,
    /// Watching the change until it ends.
    Watch,
    /// Rolling the change back.
    Undo,
}

impl TourStep {
    /// All steps, in order.
    pub const ALL: [Self; 7] = [Self::Find, Self::Changed, Self::Pin, Self::Plan, Self::Apply, Self::Watch, Self::Undo];

    /// Returns the title: one to three words.
    pub fn title(self) -> &'static str {
        match self {
            Self::Find => "find it",
            Self::Changed => "changes",
            Self::Pin => "pins",
            Self::Plan => "plan",
            Self::Apply => "apply",
            Self::Watch => "watch",
            Self::Undo => "roll back",
        }
    }

    pub(crate) fn describe(self) -> &'static str {
        match self {
            Self::Find => "the service with the problem, its tasks and their errors",
            Self::Changed => "all changes, and what ran before",
            Self::Pin => "the image that each service should run",
            Self::Plan => "what would happen; nothing changes yet",
            Self::Apply => "this applies the plan, one service after another",
            Self::Watch => "a service is done once its new tasks have kept running for a while",
            Self::Undo => "a rollback is a plan too: review it, then apply it",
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
    /// Returns the step after the furthest one that is done; none at the end.
    pub fn next(&self) -> Option<TourStep> {
        let at = self.done.last().map_or(0, |last| TourStep::ALL.iter().position(|step| step == last).unwrap_or(0) + 1);
        TourStep::ALL.get(at).copied()
    }
}
