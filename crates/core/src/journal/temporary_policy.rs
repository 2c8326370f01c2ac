//! Tracks update policies that are in a spec only during a rollback or a canary. The ticket lists each policy before it
//! is posted, so whoever ends the change can restore the service's own policy.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::swarm::id::ServiceId;

/// An `UpdateConfig` that pinnace sets on a service during a change, with the original to restore afterwards. The
/// service may or may not have the temporary policy at the moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemporaryPolicy {
    pub service: ServiceId,
    pub temporary: Value,
    /// The service's original `UpdateConfig`, unchanged. `None` if the service had none.
    pub own: Option<Value>,
}

impl TemporaryPolicy {
    /// True if the temporary policy pauses a rollout after its first batch of tasks (the canary), by means of a very
    /// long delay.
    pub fn is_hold(&self) -> bool {
        self.temporary["Delay"] == crate::swarm::HOLD_DELAY
    }
}
