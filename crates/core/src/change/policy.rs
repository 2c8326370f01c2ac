//! The policy for applying a plan: what happens after a failure, and how long the change waits.

use serde::{Deserialize, Serialize};

use crate::swarm::{GroupKey, GroupKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// Rolls back every step that has begun.
    RollBackAll,
    /// Rolls back only the failed step, then asks the operator how to proceed.
    RollBackUnit,
    /// Rolls nothing back, and asks the operator how to proceed.
    Stop,
    /// Continues with the remaining steps, then asks the operator about the failed steps.
    Continue,
}

impl OnFailure {
    /// Returns the default failure policy for this kind of group. Changes in the journal that name no policy rely on
    /// these defaults.
    pub fn of(group: &GroupKey) -> Self {
        match group.kind {
            GroupKind::Database => Self::RollBackUnit,
            GroupKind::Stack | GroupKind::Service => Self::RollBackAll,
            // Reactivating a node does not bring back the tasks that a drain moved, so only a person can decide.
            GroupKind::Nodes => Self::Stop,
        }
    }
}

/// What a deploy does if it is blamed for errors in the logs. Without a choice, only an outage is rolled back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnErrors {
    Keep,
    RollBack,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExecutionPolicy {
    pub on_failure: OnFailure,
    /// True to pause after each step.
    pub step: bool,
    /// True if an operator can answer questions. If false, the change ends instead of asking a question, and detaches
    /// instead of pausing.
    pub asks: bool,
}

/// The operator's overrides of the default policy. The journal stores them for whoever continues the change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PolicyChoice {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_failure: Option<OnFailure>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_errors: Option<OnErrors>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settle_seconds: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stuck_seconds: Option<u64>,
}

impl PolicyChoice {
    #[must_use]
    pub fn or(self, earlier: Self) -> Self {
        Self {
            on_failure: self.on_failure.or(earlier.on_failure),
            on_errors: self.on_errors.or(earlier.on_errors),
            settle_seconds: self.settle_seconds.or(earlier.settle_seconds),
            stuck_seconds: self.stuck_seconds.or(earlier.stuck_seconds),
        }
    }
}

/// Returns the policy that applies unless the operator overrides it. `asks` is true if somebody can answer questions.
pub fn default_policy(group: &GroupKey, asks: bool) -> ExecutionPolicy {
    ExecutionPolicy { on_failure: OnFailure::of(group), step: false, asks }
}
