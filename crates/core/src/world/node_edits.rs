//! Edits of nodes that were seen to happen: the present state of a node does not show what it was before.

use std::time::Duration;

use super::World;
use crate::id::NodeId;
use crate::swarm::{Node, Role};
use crate::time::Time;

/// How long an edit is kept: events are looked for within seconds.
const KEPT: Duration = Duration::from_secs(120);

/// An edit of a node's role or labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeEdit {
    pub(crate) node: NodeId,
    /// Its host name.
    pub(crate) name: String,
    /// What was done: `promoted`, `demoted` or `labelled`.
    pub(crate) action: &'static str,
    /// A number for the labels that it led to; `None` if it left them.
    pub(crate) revision: Option<u64>,
    /// The time of the managers' last write, or that at which it was seen.
    pub(crate) at: Time,
    seen: Time,
}

impl World {
    /// Returns the edits of nodes in the last minutes.
    pub(crate) fn node_edits(&self) -> &[NodeEdit] {
        &self.node_edits
    }

    /// Compares the nodes with those of the last list.
    pub(super) fn note_node_edits(&mut self, nodes: &[Node], now: Time) {
        self.node_edits.retain(|edit| now.since(edit.seen) < KEPT);
        for node in nodes {
            let Some(former) = self.nodes.get(&node.id) else { continue };
            let role = if node.role == Role::Manager { "promoted" } else { "demoted" };
            let done = [(node.role != former.role, role), (node.labels != former.labels, "labelled")];
            for (_, action) in done.into_iter().filter(|(is_edited, _)| *is_edited) {
                let at = node.written.map_or(now, |written| written.min(now));
                let revision = (action == "labelled").then(|| node.labels_revision());
                let (node, name) = (node.id.clone(), node.hostname.clone());
                self.node_edits.push(NodeEdit { node, name, action, revision, at, seen: now });
            }
        }
    }
}
