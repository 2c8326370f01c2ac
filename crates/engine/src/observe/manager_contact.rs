//! What is known of the managers beyond one session: whether the leader reaches the others, and what the calls show.

use std::time::Duration;

use pinnace_core::swarm::Node;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::world::{CallHealth, CutOff};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::docker::{ApiListing, Docker, DockerError};

/// The time between two lists that both have to say that the leader is cut off.
const CONFIRM: Duration = Duration::from_secs(2);

/// The contact of the connected manager with the others, and of pinnace with it.
pub(super) struct ManagerContact {
    /// What was last reported of the key of the releases.
    pub(super) keeps_releases: bool,
    pub(super) health: watch::Receiver<CallHealth>,
    /// The state of the leader in the newest list of nodes.
    pub(super) cut_off: Option<CutOff>,
    /// The node id of the connected engine.
    pub(super) engine: NodeId,
    /// The node id of the leader, if there are other managers.
    leader: Option<NodeId>,
}

impl ManagerContact {
    pub(super) fn new(docker: &Docker) -> Self {
        Self {
            health: docker.call_health(),
            cut_off: None,
            engine: NodeId::default(),
            leader: None,
            keeps_releases: false,
        }
    }

    pub(super) fn learn(&mut self, nodes: &[Node]) {
        self.cut_off = CutOff::of(nodes.iter());
        let has_others = nodes.iter().filter(|node| node.reachability.is_some()).count() > 1;
        self.leader = nodes.iter().find(|node| node.leader && has_others).map(|node| node.id.clone());
    }

    /// Returns whether the connected engine leads other managers. If it is cut off from them it can write no event about it, and
    /// serves lists for 14 s more, so its list of nodes is read regularly.
    pub(super) fn is_leader(&self) -> bool {
        self.leader.as_ref() == Some(&self.engine)
    }
}

/// Lists the nodes. A manager that just joined reads as unreachable for a moment, so a leader that seems to be cut off is asked
/// twice.
pub(crate) async fn confirmed_nodes(docker: &Docker) -> Result<ApiListing<Node>, DockerError> {
    let first = docker.list_nodes().await?;
    if CutOff::of(first.items.iter()).is_none() {
        return Ok(first);
    }
    sleep(CONFIRM).await;
    // Its answers may end at any moment.
    Ok(docker.list_nodes().await.unwrap_or(first))
}
