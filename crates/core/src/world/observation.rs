//! The observations of a cluster.

use std::collections::BTreeSet;

use super::{ApiList, CallHealth, ConnectionState, EngineInfo, ServiceEvent, World};
use crate::change::ChangeRecord;
use crate::journal::{ChangeTicket, ExternalDeploy, ExternalEvent, UnreadableRecord, UnwatchedTime};
use crate::swarm::{ChangeId, GroupKey, Node, NodeId, Service, ServiceId, Task};
use crate::text::Problem;
use crate::timeline::NodeReturn;

/// One observation of the cluster, the input of [`World::apply`].
#[derive(Clone, Debug, PartialEq)]
pub enum Observation {
    Link(ConnectionState),
    /// What the calls to the cluster show while it answers.
    Calls(CallHealth),
    /// An order of the operator to read everything again: records that were missing or unreadable may exist by now.
    Refreshed,
    /// Facts about the engine.
    Engine(EngineInfo),
    /// The id of another swarm than the expected one, which an address of the cluster leads to.
    RefusedSwarm(String),
    /// The name of a network.
    Network {
        /// The network's id.
        id: String,
        /// Its name; `None` if the network no longer exists.
        name: Option<String>,
    },
    /// The events of services that the engine remembers, the oldest first; none if it does not tell.
    ServiceEvents(Vec<ServiceEvent>),
    /// The time of the oldest event that the engine remembers.
    OldestEvent(Option<crate::time::Time>),
    /// The returns of nodes that the engine remembers.
    NodeReturns(Vec<NodeReturn>),
    /// Whether the tasks of the first list of services are still being read.
    Checking(bool),
    /// What the database of a group said about itself.
    Database(GroupKey, std::sync::Arc<crate::swarm::databases::DatabaseReport>),
    /// The complete list of nodes.
    Nodes(Vec<Node>),
    /// The number of entries of a list that could not be understood; 0 if all were.
    Unreadable(ApiList, usize),
    /// The complete list of services.
    Services(Vec<Service>),
    /// The ids of all services, after a list of them in parts.
    ServiceIds(BTreeSet<ServiceId>),
    /// The current state of some services.
    SomeServices(Vec<Service>),
    /// Ids of services that were removed.
    GoneServices(Vec<ServiceId>),
    /// The tasks with desired state `running`, of some or of all services.
    Running {
        /// The ids of the services; `None` for all.
        of: Option<Vec<ServiceId>>,
        /// The tasks of these services; a service without tasks in the list has none running.
        tasks: Vec<Task>,
    },
    /// The whole task history that the swarm keeps of a service.
    Tasks {
        service: ServiceId,
        /// All tasks, running and ended.
        tasks: Vec<Task>,
    },
    /// What a task of a service left behind.
    Postmortem(ServiceId, Box<crate::swarm::postmortem::Postmortem>),
    /// What the running tasks of a service have logged.
    Logs(Box<crate::timeline::activity::LogReading>),
    /// What the tasks of a stack have logged in the time of its activity chart.
    ChartLogs(Box<crate::timeline::activity::ChartReading>),
    Usage(Box<crate::swarm::usage::UsageReport>),
    /// All tasks that the swarm keeps of a node, also those that are stopping and those of jobs.
    OnNode {
        node: NodeId,
        /// Its tasks, running and ended.
        tasks: Vec<Task>,
    },
    /// Events that no change explains: those of this machine's log first, and later new ones.
    Events(Vec<ExternalEvent>),
    /// All times at which nobody watched the cluster from this machine, the oldest first.
    Unwatched(Vec<UnwatchedTime>),
    /// Whether the swarm has the key of its releases.
    KeepsReleases(bool),
    /// The releases of the group with this hash may have changed.
    ReleasesChanged(String),
    ReleaseLoss(Option<crate::journal::ReleaseLoss>),
    /// The answer to the query with this epoch.
    Releases {
        group: GroupKey,
        epoch: u64,
        releases: std::sync::Arc<crate::journal::GroupReleases>,
    },
    /// The complete list of the journal's tickets.
    Tickets(Vec<ChangeTicket>),
    /// A failed attempt to list the journal's tickets.
    UnreadableJournal(Problem),
    /// The current state of one ticket.
    ChangeTicket(Box<ChangeTicket>),
    /// The current state of one ticket whose owner shows no sign of life.
    Silent(Box<ChangeTicket>),
    /// A ticket whose last heartbeat is dated long ago, and whose owner was seen to miss the next one.
    Overdue(Box<ChangeTicket>),
    /// The result of a lookup of a change's record.
    Record {
        change: ChangeId,
        /// The record; `None` if it does not exist.
        record: Option<Box<ChangeRecord>>,
    },
    /// A change's record that exists and cannot be read.
    UnreadableRecord {
        change: ChangeId,
        /// The record's config, and why it cannot be read.
        record: UnreadableRecord,
    },
    /// All recorded observations of images in a group that other tools deployed.
    Sightings {
        /// The group that the observations belong to.
        group: GroupKey,
        /// The observations, in any order.
        sightings: Vec<ExternalDeploy>,
        /// The images that this machine's own log knows, each with the id of its service.
        known_here: BTreeSet<(ServiceId, String)>,
    },
}

impl Observation {
    /// Returns what an answer also says about the swarm.
    pub fn of_fact(learned: &crate::image::registry::FactUpdate) -> Option<Self> {
        let crate::image::registry::FactUpdate::Database(query, report, _) = learned else { return None };
        Some(Self::Database(query.group.clone(), std::sync::Arc::clone(report)))
    }

    /// Returns whether it makes the picture of the swarm younger. A manager without a leader still answers other calls.
    pub(super) fn renews_picture(&self) -> bool {
        matches!(
            self,
            Self::Nodes(_)
                | Self::Services(_)
                | Self::ServiceIds(_)
                | Self::SomeServices(_)
                | Self::GoneServices(_)
                | Self::Running { .. }
                | Self::Tasks { .. }
                | Self::OnNode { .. }
        )
    }
}

impl World {
    /// Returns whether an observation of the whole swarm is the same as the last one: most polls bring nothing new, and work that
    /// would follow for thousands of services can be left out.
    pub fn knows(&self, seen: &Observation) -> bool {
        match seen {
            Observation::Nodes(nodes) => {
                nodes.len() == self.nodes.len() && nodes.iter().all(|node| self.nodes.get(&node.id) == Some(node))
            }
            Observation::Unreadable(list, count) => self.unreadable.get(list).is_some_and(|known| known == count),
            Observation::Calls(health) => self.calls == *health,
            Observation::Link(link) => self.link == *link,
            Observation::ReleaseLoss(loss) => self.release_loss() == loss.as_ref(),
            Observation::KeepsReleases(is_enabled) => self.keeps_releases() == *is_enabled,
            Observation::Engine(engine) => self.engine == *engine,
            _ => false,
        }
    }
}
