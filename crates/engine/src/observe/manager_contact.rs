//! Keeps what is known about the managers across reconnections: whether the leader reaches the others, and how healthy
//! the API calls are.

use std::time::Duration;

use pinnace_core::swarm::Node;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::world::{CallHealth, CutOff};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::docker::{ApiListing, Docker, DockerError};

/// The pause before the nodes are listed again to confirm that the leader is cut off.
const CONFIRM: Duration = Duration::from_secs(2);

/// The state of pinnace's connection to the current manager, and of that manager's connection to the others.
pub(super) struct ManagerContact {
    /// The value of the last `Observation::KeepsReleases`, which says whether the swarm stores snapshots of its specs.
    /// Only a change of this value is reported.
    pub(super) keeps_releases: bool,
    pub(super) health: watch::Receiver<CallHealth>,
    /// Set if the latest node list shows the leader as cut off from the other managers.
    pub(super) cut_off: Option<CutOff>,
    /// The id of the node that pinnace is connected to.
    pub(super) engine: NodeId,
    /// The leader's node id. `None` if the swarm has only one manager or no leader.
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

    /// True if the current node leads a swarm with several managers.
    ///
    /// The node list must then be polled. A leader that is cut off cannot write an event about that, and keeps serving
    /// lists for another 14 s.
    pub(super) fn is_leader(&self) -> bool {
        self.leader.as_ref() == Some(&self.engine)
    }
}

/// Lists the nodes, and lists them again if the leader seems to be cut off. A manager that has just joined appears
/// unreachable for a moment.
pub(crate) async fn confirmed_nodes(docker: &Docker) -> Result<ApiListing<Node>, DockerError> {
    let first = docker.list_nodes().await?;
    if CutOff::of(first.items.iter()).is_none() {
        return Ok(first);
    }
    sleep(CONFIRM).await;
    // A leader that is cut off may stop answering at any moment.
    Ok(docker.list_nodes().await.unwrap_or(first))
}
