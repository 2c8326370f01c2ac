//! Remembers which images each node was seen to run, even after the tasks and their services are gone.

use std::collections::BTreeMap;

use crate::swarm::{NodeId, Task};
use crate::time::Time;

#[derive(Clone, Debug, Default)]
pub(crate) struct NodeUses(BTreeMap<NodeId, NodeUse>);

#[derive(Clone, Debug, Default)]
struct NodeUse {
    /// The creation time of the newest task that was seen on the node.
    newest_task: Option<Time>,
    /// The images from which the node created containers, by digest.
    images: BTreeMap<String, NodeImageUse>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NodeImageUse {
    /// When a container of the image was last seen on the node.
    pub last: Time,
    pub has_run: bool,
}

impl NodeUses {
    pub(super) fn learn(&mut self, tasks: &[Task], now: Time) {
        for task in tasks {
            let Some(node) = task.node.clone().map(|id| self.0.entry(id).or_default()) else { continue };
            node.newest_task = node.newest_task.max(task.created.filter(|_| task.is_on_its_node()));
            if let Some((_, digest)) = task.image.split_once('@').filter(|_| task.had_its_image()) {
                let image = node.images.entry(digest.to_owned()).or_default();
                image.last = image.last.max(task.since.filter(|_| task.state.is_over()).unwrap_or(now));
                image.has_run |= task.has_running_container();
            }
        }
    }

    pub(crate) fn newest_task(&self, node: &NodeId) -> Option<Time> {
        self.0.get(node)?.newest_task
    }

    pub(crate) fn image(&self, node: &NodeId, digest: &str) -> Option<NodeImageUse> {
        self.0.get(node)?.images.get(digest).copied()
    }
}
