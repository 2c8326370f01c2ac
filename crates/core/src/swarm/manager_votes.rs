//! Counts the quorum of a swarm's managers. Unless a majority of the managers is reachable, the swarm accepts no
//! changes.

use crate::swarm::Node;

/// How many managers a swarm has, and how many of them the leader can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ManagerVotes {
    /// The number of managers, reachable or not. The quorum is a majority of this number.
    pub(crate) members: usize,
    /// The number of managers that the leader can reach.
    pub(crate) reachable: usize,
}

impl ManagerVotes {
    pub(crate) fn new<'a>(nodes: impl Iterator<Item = &'a Node>) -> Self {
        let mut votes = Self { members: 0, reachable: 0 };
        for node in nodes.filter(|node| node.reachability.is_some()) {
            votes.members += 1;
            votes.reachable += usize::from(node.is_reachable_manager());
        }
        votes
    }

    /// Returns how many more reachable managers the swarm can lose; `None` if the quorum is already lost.
    pub(crate) fn spare(self) -> Option<usize> {
        self.reachable.checked_sub(self.members / 2 + 1)
    }

    /// Returns the counts after `node` is demoted to a worker.
    pub(crate) fn without(self, node: &Node) -> Self {
        let (member, reached) = (usize::from(node.reachability.is_some()), usize::from(node.is_reachable_manager()));
        Self { members: self.members - member, reachable: self.reachable - reached }
    }

    /// Returns the counts after the machine of `node` is stopped. A stopped manager still counts towards the total.
    pub(crate) fn after_stop(self, node: &Node) -> Self {
        Self { reachable: self.reachable - usize::from(node.is_reachable_manager()), ..self }
    }

    /// Describes the remaining quorum, for example `2 of 3 managers remain, and the swarm cannot lose another`.
    pub(crate) fn describe(self) -> String {
        let then = match self.spare() {
            None => ": the swarm then accepts no changes",
            Some(0) => ", and the swarm cannot lose another",
            Some(_) => "",
        };
        format!("{} of {} managers remain{then}", self.reachable, self.members)
    }

    /// Returns the counts after a worker is promoted and has become reachable. Until then, a new manager only raises
    /// the required majority.
    pub(crate) fn with_one_more(self) -> Self {
        Self { members: self.members + 1, reachable: self.reachable + 1 }
    }
}
