//! How a plan is carried out: what a failure leads to, and how long the change waits.

use serde::{Deserialize, Serialize};

use crate::swarm::{GroupKey, GroupKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// Rolls back every touched step.
    RollBackAll,
    /// Rolls back the failed step, then asks.
    RollBackUnit,
    /// Leaves every step as it is, and asks.
    Stop,
    /// Continues with the remaining steps, then asks about the failed ones.
    Continue,
}

impl OnFailure {
    /// Returns the default. Records that name no other rely on it.
    pub fn of(group: &GroupKey) -> Self {
        match group.kind {
            GroupKind::Database => Self::RollBackUnit,
            GroupKind::Stack | GroupKind::Service => Self::RollBackAll,
            // What a drain moved does not come back with the availability: only a person can decide.
            GroupKind::Nodes => Self::Stop,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExecutionPolicy {
    pub on_failure: OnFailure,
    /// Set to pause after each step.
    pub step: bool,
    /// Set when an operator can be asked. Otherwise the change ends, or detaches after a pause, instead of asking.
    pub asks: bool,
}

/// What an operator chose instead of the defaults. The journal keeps it for whoever continues the change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PolicyChoice {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_failure: Option<OnFailure>,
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
            settle_seconds: self.settle_seconds.or(earlier.settle_seconds),
            stuck_seconds: self.stuck_seconds.or(earlier.stuck_seconds),
        }
    }

    /// Returns whether a program that ignores it would roll back other steps. One that only waits for other times may go on.
    pub(crate) fn is_binding(self, group: &GroupKey) -> bool {
        self.on_failure.is_some_and(|chosen| chosen != OnFailure::of(group))
    }
}

/// Returns how a change of a group is carried out unless the operator says otherwise; `asks` is set if somebody can answer
/// questions.
pub fn default_policy(group: &GroupKey, asks: bool) -> ExecutionPolicy {
    ExecutionPolicy { on_failure: OnFailure::of(group), step: false, asks }
}
