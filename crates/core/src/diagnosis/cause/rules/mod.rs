//! The rules that give each suspect its link and its objection. Each reads only the facts that are declared beside it, and neither
//! the world nor a task.

pub(super) mod deploy;
pub(super) mod limits;
pub(super) mod node;
pub(super) mod peer;
pub(super) mod placement;
pub(super) mod resource;

use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, SLACK};

/// When a trouble began.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::diagnosis) struct Beginning {
    pub at: Time,
    /// Set if it may have begun before: the engine keeps five tasks of a slot.
    pub is_forgotten: bool,
    /// Set if `at` is the start of the rollout that the first crashes paused. That does not put them before the other writes of the deploy.
    pub is_rollout_start: bool,
}

impl Beginning {
    pub(crate) fn may_follow(self, event: Time) -> bool {
        event.since(self.at) <= if self.is_rollout_start { CERTAIN_DEPLOY } else { SLACK }
    }
}
