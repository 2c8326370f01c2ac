//! Promotes and demotes nodes. A demotion must preserve the quorum, and a new role takes effect after a delay.

use super::model::{Id, Node, NodeState};
use super::time::{MILLI, Nanos};
use super::{ApiError, Timer, World};

/// The time until a promoted node is reachable as a manager.
const PROMOTED: Nanos = 700 * MILLI;
/// The time until a demoted node stops being a manager.
const DEMOTED: Nanos = 200 * MILLI;

impl World {
    /// Returns the engine's error if `node` is the last manager, or if demoting `node` would lose the quorum.
    pub(super) fn may_demote(&self, node: &Node) -> Result<(), ApiError> {
        let others = || self.nodes.values().filter(|other| other.member && other.id != node.id);
        if node.member && others().next().is_none() {
            let why = "attempting to demote the last manager of the swarm";
            return Err(ApiError::rpc("FailedPrecondition", why));
        }
        let reachable = others().filter(|other| other.link && other.state != NodeState::Down).count();
        if node.member && reachable < others().count() / 2 + 1 {
            let why = "can't remove member from the raft: this would result in a loss of quorum";
            return Err(ApiError::rpc("FailedPrecondition", why));
        }
        Ok(())
    }

    /// Schedules a node's promotion or demotion to take effect after a short delay.
    pub(super) fn change_role(&mut self, id: &Id) {
        let is_manager = self.nodes.get(id).is_some_and(|node| node.role == "manager");
        self.set_timer(if is_manager { PROMOTED } else { DEMOTED }, Timer::Role(Id::clone(id)));
    }

    pub(super) fn role_took_effect(&mut self, id: &Id) {
        let Some(node) = self.nodes.get(id).filter(|node| node.member != (node.role == "manager")) else { return };
        let has_led = node.leader;
        self.write_node(id, |node| {
            node.member = node.role == "manager";
            node.leader = false;
        });
        let next = self.nodes.values().find(|node| node.member && node.link).map(|node| node.id.to_string());
        if let Some(next) = next.filter(|_| has_led) {
            let _ = self.elect(&next);
        }
    }
}
