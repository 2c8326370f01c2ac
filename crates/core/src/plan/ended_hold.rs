//! Lets a plan end an earlier change that is held after its canary, and that would otherwise block the plan.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::swarm::id::ChangeId;
use crate::text::sanitize::clean;

/// An earlier change whose rollout is still paused after its canary tasks. A new plan ends that change before running
/// its own first step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EndedHold {
    pub change: ChangeId,
    pub service: String,
    /// True if the service's spec still has the update policy that pauses the rollout. False if another tool has
    /// overwritten the policy.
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
