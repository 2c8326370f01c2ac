//! Global services that no node may run. The engine makes no task for them, and counts 0 of 0.

use super::HealthInput;
use crate::swarm::{Node, NodeState, ServiceMode, candidates};

impl HealthInput<'_> {
    /// Describes why a global service can have no task; `None` if it can, for other services, and before the nodes are known.
    pub(super) fn no_node(&self) -> Option<String> {
        if !matches!(self.service.mode, ServiceMode::Global | ServiceMode::GlobalJob) || self.nodes.is_empty() {
            return None;
        }
        let nodes = candidates(self.service, self.nodes.values());
        if nodes.iter().any(|node| node.takes_tasks()) {
            return None;
        }
        let standing = |node: &Node| match node.state {
            NodeState::Ready => node.availability.label().to_owned(),
            _ => node.state.to_string(),
        };
        let why = match nodes.as_slice() {
            [] => format!("none satisfies {}", self.service.constraints.join(" and ")),
            [node] => format!("{} is {}", node.hostname, standing(node)),
            _ => format!("none of its {} nodes is ready and active", nodes.len()),
        };
        Some(crate::sanitize::clean(&format!("runs on no node: {why}")))
    }
}
