//! Recognises a machine that has left the swarm and joined it again. Docker gives such a node a new id, and keeps the old one as down.

use crate::journal::ExternalEventKind;
use crate::swarm::{Node, NodeId, NodeState};
use crate::world::World;

/// Returns the host name of a node. A removed node's host name is known only if this machine recorded an event about
/// the node.
pub(super) fn hostname<'w>(world: &'w World, node: &NodeId) -> Option<&'w str> {
    if let Some(node) = world.nodes.get(node) {
        return Some(&node.hostname);
    }
    world.events().iter().rev().find_map(|event| match &event.what {
        ExternalEventKind::Node { id, name, .. } if id == node => Some(name.as_str()),
        _ => None,
    })
}

/// True if the machine of a node that is down has joined the swarm again under a new id.
pub(super) fn has_rejoined(world: &World, node: &Node) -> bool {
    successor(world, &node.id).is_some()
}

/// Finds the new node that a machine became by rejoining the swarm. `id` is the machine's old node, which is down or
/// removed. Returns `None` unless exactly one ready node has the same host name.
pub(super) fn successor<'w>(world: &'w World, id: &NodeId) -> Option<&'w Node> {
    if world.nodes.get(id).is_some_and(|node| node.state != NodeState::Down) {
        return None;
    }
    let name = hostname(world, id)?;
    let mut namesakes = world.nodes.values().filter(|node| node.hostname == name && node.state == NodeState::Ready);
    let first = namesakes.next()?;
    namesakes.next().is_none().then_some(first)
}
