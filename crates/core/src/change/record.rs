//! The immutable part of a change in the journal: its id, plan and policy.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::change::PolicyChoice;
use crate::plan::{Plan, UnknownKeys};
use crate::swarm::id::ChangeId;

const POLICY: &str = "policy";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The format version, which equals the plan's.
    pub v: u32,
    pub change: ChangeId,
    pub plan: Plan,
    /// All other JSON keys, such as the operator's `PolicyChoice`.
    #[serde(flatten)]
    pub extra: UnknownKeys,
}

impl ChangeRecord {
    pub fn new(change: ChangeId, plan: Plan, policy: PolicyChoice) -> Self {
        let mut extra = UnknownKeys::new();
        if policy != PolicyChoice::default() {
            extra.insert(POLICY.to_owned(), json!(policy));
        }
        Self { v: plan.v, change, plan, extra }
    }

    /// Returns the operator's overrides of the failure policy and the time limits. Returns `None` if they include a
    /// setting that only a newer pinnace knows.
    pub fn policy(&self) -> Option<PolicyChoice> {
        self.extra.get(POLICY).map_or(Some(PolicyChoice::default()), |stored| PolicyChoice::deserialize(stored).ok())
    }

    /// Returns the size in bytes of the record's JSON, as the journal stores it.
    pub fn size(&self) -> usize {
        serde_json::to_vec(self).map_or(usize::MAX, |data| data.len())
    }
}
