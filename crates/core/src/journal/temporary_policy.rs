//! Update policies that stand in a spec only for the time of a rollback. The slot names each one before it is posted, so that
//! whoever ends the change can restore the service's own.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::SlotContent;
use crate::id::ServiceId;

/// The slot's label with the list, as JSON; absent while there is none.
pub(super) const LABEL: &str = "pinnace.policies";

/// An update policy that may stand in for a service's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemporaryPolicy {
    pub service: ServiceId,
    pub temporary: Value,
    /// The service's own `UpdateConfig`, exactly; `None` if it has none.
    pub own: Option<Value>,
}

impl SlotContent {
    /// Returns the policies that may still have to be restored; none if the label cannot be read.
    pub fn policies(&self) -> Vec<TemporaryPolicy> {
        self.extra.get(LABEL).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    pub fn set_policies(&mut self, policies: &[TemporaryPolicy]) {
        match serde_json::to_string(policies).ok().filter(|_| !policies.is_empty()) {
            Some(text) => self.extra.insert(LABEL.to_owned(), text),
            None => self.extra.remove(LABEL),
        };
    }
}
