//! The immutable part of a change in the journal.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::change::PolicyChoice;
use crate::plan::{GATED_VERSION, Plan, UnknownKeys};
use crate::swarm::id::ChangeId;

const POLICY: &str = "policy";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The format version, that of the plan.
    pub v: u32,
    pub change: ChangeId,
    pub plan: Plan,
    /// Keys that this version may not understand, as they are stored. The policy is among them.
    #[serde(flatten)]
    pub extra: UnknownKeys,
}

impl ChangeRecord {
    pub fn new(change: ChangeId, mut plan: Plan, policy: PolicyChoice) -> Self {
        let mut extra = UnknownKeys::new();
        if policy != PolicyChoice::default() {
            extra.insert(POLICY.to_owned(), json!(policy));
        }
        if policy.is_binding(&plan.group) {
            plan.use_format(plan.v.max(GATED_VERSION));
        }
        Self { v: plan.v, change, plan, extra }
    }

    /// Returns the policy of its execution; `None` if only a newer pinnace knows a part of it.
    pub fn policy(&self) -> Option<PolicyChoice> {
        self.extra.get(POLICY).map_or(Some(PolicyChoice::default()), |stored| PolicyChoice::deserialize(stored).ok())
    }

    /// Returns the size of its JSON as the journal stores it, in bytes.
    pub fn size(&self) -> usize {
        serde_json::to_vec(self).map_or(usize::MAX, |data| data.len())
    }
}
