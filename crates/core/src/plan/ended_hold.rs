//! A held change that stands in the way of a plan, and that the plan therefore ends.

use serde::{Deserialize, Serialize};

use crate::swarm::id::ChangeId;
use crate::text::sanitize::clean;

/// A held change that a plan ends before its first step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedHold {
    pub change: ChangeId,
    /// The name of its service.
    pub service: String,
    /// Set if the hold is still in the spec; otherwise another tool has replaced it.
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
