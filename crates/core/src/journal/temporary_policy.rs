//! Tracks update policies that are in a spec only during a rollback or a canary. The ticket lists each policy before it
//! is posted, so whoever ends the change can restore the service's own policy.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::swarm::id::ServiceId;

/// An update policy that may have temporarily replaced a service's own policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemporaryPolicy {
    pub service: ServiceId,
    pub temporary: Value,
    /// The service's original `UpdateConfig`, unchanged. `None` if the service had none.
    pub own: Option<Value>,
}

impl TemporaryPolicy {
    /// True if the temporary policy holds a rollout after its first batch of tasks.
    pub fn is_hold(&self) -> bool {
        self.temporary["Delay"] == crate::swarm::HOLD_DELAY
    }
}
