//! The requests from which the planner makes plans.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::PlanOptions;
use super::RollbackOptions;
use super::scope::Scope;
use super::{NodeAction, NodeLabels, Proposal};
use crate::pins::PinScope;
use crate::swarm::{ChangeId, GroupKey, NodeId};
use crate::text::clean;
use crate::time::Time;

/// The operator's request, from which a plan is made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Goal {
    /// Replaces the group's pins (the TOML document that lists the images to run), and updates the services to match.
    Pins {
        group: GroupKey,
        /// The edited document, in TOML.
        text: String,
        /// The pins that the operator explicitly set or cleared. A pin that is set here is applied even if its value is
        /// unchanged, which corrects services that another tool has changed.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        set: BTreeSet<PinScope>,
    },
    /// One of the updates that `pinnace refresh` chose. The planner converts the update into an edit of the pins that
    /// are current at the time of planning.
    Refresh {
        group: GroupKey,
        /// The new image of each service, by service name.
        images: BTreeMap<String, String>,
        /// When `pinnace refresh` began. All updates from one run of the command have the same value.
        #[serde(skip)]
        began: Option<Time>,
    },
    /// Rolls services back to what they ran before.
    Back {
        group: GroupKey,
        scope: Scope,
        /// The chosen target; `None` for what ran immediately before.
        to: Option<RollbackChoice>,
    },
    /// Restarts the tasks of services.
    Redeploy {
        group: GroupKey,
        scope: Scope,
        /// The image that the new tasks get.
        by: RedeployImage,
        /// True if the restart is meant to spread the tasks across the nodes.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        spreads: bool,
    },
    /// Finishes an update that Docker has paused.
    Finish {
        group: GroupKey,
        service: String,
    },
    /// Resolves drift, which is a difference between the pins and the running images. Either the services return to
    /// their pins, or their images become the pins.
    Drift {
        group: GroupKey,
        scope: Scope,
        how: DriftResolution,
    },
    /// Writes the current pins and running images into the database spec that pgEdge's control plane keeps.
    Permanent {
        group: GroupKey,
    },
    /// Applies a stack file, a stored release or a hotfix. This goal cannot be serialized, because the new specs exist
    /// only in the memory of the process that proposed them.
    #[serde(skip)]
    Deploy {
        group: GroupKey,
        proposal: Arc<Proposal>,
    },
    Scale {
        group: GroupKey,
        /// The wanted number of replicas, by service name.
        replicas: BTreeMap<String, ReplicaTarget>,
    },
    /// Changes the availability or role of nodes, or removes them.
    Nodes {
        /// Always [`GroupKey::nodes`], the group to which all changes of nodes belong.
        group: GroupKey,
        /// The ids of the nodes, in the order in which they are changed.
        nodes: Vec<NodeId>,
        action: NodeAction,
    },
    Labels {
        group: GroupKey,
        node: NodeId,
        labels: NodeLabels,
    },
}

impl Goal {
    pub fn nodes(nodes: Vec<NodeId>, action: NodeAction) -> Self {
        Self::Nodes { group: GroupKey::nodes(), nodes, action }
    }

    pub fn labels(node: NodeId, labels: NodeLabels) -> Self {
        Self::Labels { group: GroupKey::nodes(), node, labels }
    }

    pub fn undoes_refresh(&self) -> bool {
        matches!(self, Self::Back { to: Some(RollbackChoice::Refresh(_)), .. })
    }

    pub fn group(&self) -> &GroupKey {
        match self {
            Self::Pins { group, .. }
            | Self::Refresh { group, .. }
            | Self::Back { group, .. }
            | Self::Redeploy { group, .. }
            | Self::Finish { group, .. }
            | Self::Drift { group, .. }
            | Self::Permanent { group }
            | Self::Deploy { group, .. }
            | Self::Nodes { group, .. }
            | Self::Labels { group, .. }
            | Self::Scale { group, .. } => group,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RollbackChoice {
    /// Rolls back to the state before the change with this id.
    Change(ChangeId),
    /// Rolls back to the state before these changes. The changes come from one run of `pinnace refresh`, and each
    /// updated different services.
    Refresh(Vec<ChangeId>),
    /// Rolls back to an image from the service's history, or to a tag in the service's repository. The string is a full
    /// reference, a tag or a digest.
    Image(String),
    /// Rolls back to the revision with this id. Docker must still have a copy of the revision.
    Revision(String),
}

/// The image that a redeploy starts the tasks with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RedeployImage {
    /// The digest that the tasks already run. If the service's image has no digest, the digest that its tag currently
    /// points to is used.
    #[default]
    Same,
    /// The digest that the service's tag currently points to.
    Tag,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplicaTarget {
    /// An absolute number of replicas; 0 stops the service.
    Count(u64),
    /// Starts a stopped service with the number of replicas that it had before, according to the journal.
    Start,
}

impl ReplicaTarget {
    /// Parses `5`, `+1`, `-1` or `start` for a service that has `now` replicas.
    ///
    /// A relative value becomes an absolute number here, so that planning or applying a second time does not add the
    /// difference again.
    ///
    /// # Errors
    ///
    /// Returns a message for the operator if the text has none of these forms, or if the result would be below 0.
    pub fn read(text: &str, now: u64) -> Result<Self, String> {
        let text = text.trim();
        if text == "start" {
            return Ok(Self::Start);
        }
        let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
        // `parse` would accept a second plus sign. Docker accepts more than 32 bits, but no swarm could run that many
        // tasks.
        let number = if digits.starts_with('+') { None } else { digits.parse::<u32>().ok() };
        let number = u64::from(number.ok_or_else(|| format!("`{}` is not a number of replicas", clean(text)))?);
        Ok(Self::Count(match text.chars().next() {
            Some('+') => now.saturating_add(number),
            Some('-') => now
                .checked_sub(number)
                .ok_or_else(|| format!("cannot scale down by {number}: the replica count is {now}"))?,
            _ => number,
        }))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DriftResolution {
    /// Updates the services to their pinned images.
    Back,
    /// Pins the images that are running, without touching any service.
    Accept,
}

impl PlanOptions {
    /// Returns the options that the console starts with when it plans `goal`.
    pub fn offered_for(goal: &Goal) -> Self {
        let last_deploy = matches!(goal, Goal::Back { to: None, .. });
        Self {
            rollback: RollbackOptions { last_deploy, ..RollbackOptions::default() },
            is_interactive: true,
            ..Self::default()
        }
    }
}
