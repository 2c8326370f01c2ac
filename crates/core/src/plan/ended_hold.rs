//! Lets a plan end an earlier change that is held after its canary, and that would otherwise block the plan.

use serde::{Deserialize, Serialize};

use crate::swarm::id::ChangeId;
use crate::text::sanitize::clean;

/// An earlier change that is still held after its canary. The plan ends that change before running its own first step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedHold {
    pub change: ChangeId,
    pub service: String,
    /// True if the hold is still in the service's spec; false if another tool has overwritten it.
    pub stands: bool,
}

impl EndedHold {
    pub fn describe(&self) -> String {
        let name = clean(&self.service);
        if self.stands {
            format!("roll back the canary of {name}")
        } else {
            format!("end the hold of {name}, which another tool superseded")
        }
    }
}
