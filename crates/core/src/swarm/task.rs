//! A task as the Docker Engine reports it.

use std::sync::Arc;
use std::time::Duration;

use arcstr::ArcStr;

use super::{EditableFields, Resources, TaskState, TemplateParts, UntouchedHash};
use crate::id::{NodeId, ServiceId};
use crate::time::Time;

/// The limit of the replacements of a task that ends or is stopped with its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestartLimit {
    /// The most replacements in one slot; 0 for the restart condition `none`.
    pub attempts: u64,
    /// The period in which they are counted; zero for all of them.
    pub window: Duration,
}

/// One task of a service, from `/tasks`. A swarm in trouble has tens of thousands, so they share what they have in common.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// The task's id.
    pub id: String,
    /// The id of its service.
    pub service: ServiceId,
    /// The slot number among the service's replicas; `None` for global services.
    pub slot: Option<u64>,
    /// The id of its node; `None` until it is assigned to one.
    pub node: Option<NodeId>,
    /// The image reference in the task's spec.
    pub image: ArcStr,
    /// The editable fields in the task's spec, shared by the tasks of one template; `update` is `None`.
    pub places: Arc<EditableFields>,
    /// The resources that it reserves on its node; `None` for none.
    pub reserved: Option<Arc<Resources>>,
    /// The limit of its replacements; `None` if it is always replaced.
    pub restart_limit: Option<Arc<RestartLimit>>,
    /// The hash of the rest of its template; `None` unless the service's task history was read.
    pub rest: Option<Arc<UntouchedHash>>,
    /// The parts of that rest; known whenever its hash is.
    pub parts: Option<Arc<TemplateParts>>,
    /// The state that the task is in.
    pub state: TaskState,
    /// The state that the swarm wants the task to be in.
    pub desired: TaskState,
    /// The engine's message about the state.
    pub message: ArcStr,
    /// The engine's error; empty if there is none.
    pub error: ArcStr,
    /// The exit code of the container, once it ended.
    pub exit_code: Option<i64>,
    /// The time of creation, by the engine's clock.
    pub created: Option<Time>,
    /// The time at which the task entered its state.
    pub since: Option<Time>,
}

impl Task {
    /// Returns the time from its creation to its present state; for an ended task that includes the wait for its start.
    pub(crate) fn lifetime(&self) -> Duration {
        self.since.zip(self.created).map(|(since, created)| since.since(created)).unwrap_or_default()
    }

    /// Returns what tasks have in common that replace each other: a service, and a slot or, without one, a node.
    pub fn series(&self) -> (&str, Option<u64>, Option<&str>) {
        (&self.service, self.slot, self.node.as_deref().filter(|_| self.slot.is_none()))
    }
}
