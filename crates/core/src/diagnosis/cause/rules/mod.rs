//! The rules that give each suspect its link and its objection. Each reads only the facts that are declared beside it, and neither
//! the world nor a task.

pub(super) mod deploy;
pub(super) mod logged_error;
pub(super) mod node;
pub(super) mod peer;
pub(super) mod placement;
pub(super) mod resource;

use std::time::Duration;

use crate::time::Time;

/// When a trouble began.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::diagnosis) struct Beginning {
    pub at: Time,
    /// Set if it may have begun before: the engine keeps five tasks of a slot.
    pub is_forgotten: bool,
    /// By how much its cause may seem to have come later.
    pub slack: Duration,
}

impl Beginning {
    pub(crate) fn may_follow(self, event: Time) -> bool {
        event.since(self.at) <= self.slack
    }
}
