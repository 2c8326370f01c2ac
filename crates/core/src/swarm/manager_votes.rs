//! The votes of a swarm's managers: a majority of them has to be reachable, or nothing can be changed any more.

use crate::swarm::Node;

/// The managers of a swarm, as the leader sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ManagerVotes {
    /// All managers: each of them counts for the majority.
    pub(crate) members: usize,
    /// Those that the leader reaches.
    pub(crate) reachable: usize,
}

impl ManagerVotes {
    /// Counts the managers among the nodes.
    pub(crate) fn new<'a>(nodes: impl Iterator<Item = &'a Node>) -> Self {
        let mut votes = Self { members: 0, reachable: 0 };
        for node in nodes.filter(|node| node.reachability.is_some()) {
            votes.members += 1;
            votes.reachable += usize::from(node.is_reachable_manager());
        }
        votes
    }

    /// Returns how many more reachable managers may be lost; `None` if the majority is lost already.
    pub(crate) fn spare(self) -> Option<usize> {
        self.reachable.checked_sub(self.members / 2 + 1)
    }

    /// Returns the votes after a node became a worker.
    pub(crate) fn without(self, node: &Node) -> Self {
        let (member, reached) = (usize::from(node.reachability.is_some()), usize::from(node.is_reachable_manager()));
        Self { members: self.members - member, reachable: self.reachable - reached }
    }

    /// Returns the votes after the machine of a node was stopped: it stays a member.
    pub(crate) fn after_stop(self, node: &Node) -> Self {
        Self { reachable: self.reachable - usize::from(node.is_reachable_manager()), ..self }
    }

    /// Describes the managers that remain, and how many more may be lost: `2 of 3 managers remain, and no further one may be
    /// lost`.
    pub(crate) fn describe(self) -> String {
        let then = match self.spare() {
            None => ": the swarm then accepts no changes",
            Some(0) => ", and the swarm cannot lose another",
            Some(_) => "",
        };
        format!("{} of {} managers remain{then}", self.reachable, self.members)
    }

    /// Returns the votes after a worker became a manager. Until it is reachable, it only raises the majority.
    pub(crate) fn with_one_more(self) -> Self {
        Self { members: self.members + 1, reachable: self.reachable + 1 }
    }
}
