//! The state of the node screen.

use std::sync::Arc;

use crate::availability::Unavailable;
use crate::clusters::ClusterId;
use crate::screens::node::tasks;
use crate::selection::Selection;
use crate::state::{ClusterState, ListState};
use pinnace_core::node_report::NodeReport;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::{GroupKey, Node};
use pinnace_core::time::Time;

/// One node with its newest report, and the cursor in its tasks.
#[derive(Clone, Debug)]
pub struct NodeScreenState {
    pub cluster: ClusterId,
    /// The node's id.
    pub node: String,
    /// The host name, kept so that it is known after the node is removed.
    pub name: String,
    /// The time at which the screen was opened: tasks that were read before may be out of date.
    pub opened: Time,
    /// The cursor and the first line shown of the tasks.
    pub scroll: ListState,
    /// The report on the node; rebuilt after every observation.
    pub report: Option<Arc<NodeReport>>,
}

impl NodeScreenState {
    /// Makes the screen of a node.
    pub(crate) fn new(cluster: ClusterId, node: &Node, now: Time) -> Self {
        let (node, name) = (node.id.clone(), node.hostname.clone());
        Self { cluster, node, name, opened: now, scroll: ListState::default(), report: None }
    }

    /// Returns the node, and the task under the cursor with its service and its image.
    pub(crate) fn selection(&self, one: Option<&ClusterState>) -> Selection<'static> {
        let node = one.and_then(|one| one.world.nodes.get(&self.node)).map(|node| node.id.clone());
        let nothing = Selection { node, ..Selection::new(self.cluster, Unavailable::NoRow) };
        let tasks = one.map(|one| tasks::listed(&one.world, self)).unwrap_or_default();
        let Some(task) = tasks.get(self.scroll.at) else { return nothing };
        let selection = Selection { task: Some(task.id.clone()), ..nothing }.with_service(one, &task.service, "");
        let Some(service) = one.and_then(|one| one.world.services.get(task.service.as_str())) else { return selection };
        let selection = selection.with_group(&GroupKey::of(service)).with_scope(Scope::Service(service.name.clone()));
        selection.with_image_of(Some(service))
    }
}
