//! Update policies that stand in a spec only for the time of a rollback or a canary. The ticket names each one before it is posted, so that
//! whoever ends the change can restore the service's own.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::swarm::id::ServiceId;

/// An update policy that may stand in for a service's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemporaryPolicy {
    pub service: ServiceId,
    pub temporary: Value,
    /// The service's own `UpdateConfig`, exactly; `None` if it has none.
    pub own: Option<Value>,
}

impl TemporaryPolicy {
    /// Returns whether it holds a rollout after its first batch.
    pub fn is_hold(&self) -> bool {
        self.temporary["Delay"] == crate::swarm::HOLD_DELAY
    }
}
