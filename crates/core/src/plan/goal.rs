//! The goals of a plan, with their scope and targets.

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
    /// An edit of the group's pin document.
    Pins {
        group: GroupKey,
        /// The edited document, in TOML.
        text: String,
        /// The pins that the operator named, to set or to clear them. The services of those that are set get these images, also
        /// if the pins are as before and another tool changed the services.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        set: BTreeSet<PinScope>,
    },
    /// One update of a refresh: an edit of the pins that are in force when it is planned.
    Refresh {
        group: GroupKey,
        /// By the names of the services.
        images: BTreeMap<String, String>,
        /// The same for all updates of one refresh.
        #[serde(skip)]
        began: Option<Time>,
    },
    /// A rollback of services to what they ran before.
    Back {
        group: GroupKey,
        /// The services to roll back.
        scope: Scope,
        /// The chosen target; `None` for what ran immediately before.
        to: Option<RollbackChoice>,
    },
    /// A restart of the tasks of services.
    Redeploy {
        group: GroupKey,
        /// The services whose tasks restart.
        scope: Scope,
        /// The image that the new tasks get.
        by: RedeployImage,
        /// Set if it is meant to spread the tasks over the nodes.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        spreads: bool,
    },
    /// The rest of an update that Docker has paused.
    Finish { group: GroupKey, service: String },
    /// A resolution of drift: the services return to their pins, or their images become the pins.
    Drift {
        group: GroupKey,
        /// The services whose drift is resolved.
        scope: Scope,
        how: DriftResolution,
    },
    /// The pins in force and what runs, written into the spec that a database's control plane keeps.
    Permanent { group: GroupKey },
    /// A stack file or a hotfix. It cannot be saved, because its values are in one process only.
    #[serde(skip)]
    Deploy { group: GroupKey, proposal: Arc<Proposal> },
    /// Other numbers of replicas.
    Scale {
        group: GroupKey,
        /// The wanted numbers, by the names of the services.
        replicas: BTreeMap<String, ReplicaTarget>,
    },
    /// Another availability or role of nodes.
    Nodes {
        /// The group of all changes of nodes, [`GroupKey::nodes`].
        group: GroupKey,
        /// The ids of the nodes, in the order in which they are changed.
        nodes: Vec<NodeId>,
        /// The action on each of them.
        action: NodeAction,
    },
    /// Other labels of a node.
    Labels { group: GroupKey, node: NodeId, labels: NodeLabels },
}

impl Goal {
    /// Makes the goal of an action on nodes, by their ids.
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

/// The chosen target of a rollback.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RollbackChoice {
    /// The state before the change with this id.
    Change(ChangeId),
    /// The state before these updates of one refresh, each of which changed other services.
    Refresh(Vec<ChangeId>),
    /// An image of a service's history, or a tag of its repository, given as reference, tag or digest.
    Image(String),
    /// A revision of which the engine has a copy, by its id.
    Revision(String),
}

/// The image that a redeploy starts the tasks with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RedeployImage {
    /// The digest that the tasks run; for a bare tag, the digest that it names now.
    #[default]
    Same,
    /// The digest that the tag names now.
    Tag,
}

/// The wanted number of replicas of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplicaTarget {
    /// This number; 0 stops the service.
    Count(u64),
    /// The number that the service had before it was stopped, from the journal.
    Start,
}

impl ReplicaTarget {
    /// Parses what an operator typed for a service that has `now` replicas: `5`, `+1`, `-1` or `start`. A difference becomes a
    /// number here, so that a plan which is made again, or applied twice, does not add it twice.
    ///
    /// # Errors
    /// A sentence for the operator, if the text is none of these or the number would be below 0.
    pub fn read(text: &str, now: u64) -> Result<Self, String> {
        let text = text.trim();
        if text == "start" {
            return Ok(Self::Start);
        }
        let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
        // `parse` would take a second plus sign. The engine takes more than 32 bits, and no swarm could run them.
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
    /// A rollback of the services to their pins.
    Back,
    /// An update of the pins to what runs; no service is touched.
    Accept,
}

impl PlanOptions {
    /// Returns the options with which the console opens a plan.
    pub fn offered_for(goal: &Goal) -> Self {
        let last_deploy = matches!(goal, Goal::Back { to: None, .. });
        Self {
            rollback: RollbackOptions { last_deploy, ..RollbackOptions::default() },
            is_interactive: true,
            ..Self::default()
        }
    }
}
