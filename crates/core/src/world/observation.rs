//! Observations: the pieces of news about a cluster from which its world is built.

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
    /// Whether recent API calls were slow, or failed to write.
    Calls(CallHealth),
    /// The operator asked to reload everything, so missing or unreadable journal records and all releases must be read
    /// again.
    Refreshed,
    Engine(EngineInfo),
    /// One of the cluster's addresses leads to an unexpected swarm, which has this id.
    RefusedSwarm(String),
    Network {
        id: String,
        /// The network's name. `None` if the network no longer exists.
        name: Option<String>,
    },
    /// The service events that the engine remembers, oldest first. Empty if the engine does not report them.
    ServiceEvents(Vec<ServiceEvent>),
    OldestEvent(Option<crate::time::Time>),
    /// The times at which nodes became ready again, according to the events that the engine remembers.
    NodeReturns(Vec<NodeReturn>),
    /// True during startup, while the services have been listed but their tasks are still being read.
    Checking(bool),
    /// A report from the Patroni or the control plane of a group.
    Database(GroupKey, std::sync::Arc<crate::swarm::databases::DatabaseReport>),
    Nodes(Vec<Node>),
    /// How many entries of one of the engine's lists could not be parsed. May be 0.
    Unreadable(ApiList, usize),
    /// The complete list of services.
    Services(Vec<Service>),
    /// The ids of all services. When the service list arrives in batches, this follows the last batch to show which
    /// services exist.
    ServiceIds(BTreeSet<ServiceId>),
    /// The current state of some services.
    SomeServices(Vec<Service>),
    GoneServices(Vec<ServiceId>),
    /// The tasks with desired state `running`, of some or of all services.
    Running {
        /// The services whose tasks were read; `None` for all services.
        of: Option<Vec<ServiceId>>,
        /// The tasks that should run. A service that was read and has no task in this list has none running.
        tasks: Vec<Task>,
    },
    /// The whole task history that the swarm keeps for a service, including ended tasks.
    Tasks {
        service: ServiceId,
        tasks: Vec<Task>,
    },
    /// The last log lines and the container state of one of a service's tasks.
    Postmortem(ServiceId, Box<crate::swarm::postmortem::Postmortem>),
    /// What the running tasks of a service have logged.
    Logs(Box<crate::timeline::activity::LogReading>),
    /// What a stack's tasks have logged during the period of its activity chart.
    ChartLogs(Box<crate::timeline::activity::ChartReading>),
    Usage(Box<crate::swarm::usage::UsageReport>),
    /// All tasks that the swarm keeps for a node, including ended tasks, stopping tasks and the tasks of jobs.
    OnNode {
        node: NodeId,
        tasks: Vec<Task>,
    },
    /// Events that pinnace did not cause. The events from this machine's log arrive first, and new events follow.
    Events(Vec<ExternalEvent>),
    /// All periods in which this machine did not watch the cluster, oldest first.
    Unwatched(Vec<UnwatchedTime>),
    /// True if the swarm has the key for encrypting releases (snapshots of working specs). Without that key, no
    /// releases are stored.
    KeepsReleases(bool),
    /// True if the swarm has no releases, and nobody has disabled them.
    ReleasesUnused(bool),
    /// The releases of the group with this hash may have changed.
    ReleasesChanged(String),
    ReleaseLoss(Option<crate::journal::ReleaseLoss>),
    /// The stored releases of a group. `epoch` is copied from the query, so that the answer can be ignored if the
    /// releases may have changed since the query was sent.
    Releases {
        group: GroupKey,
        epoch: u64,
        releases: std::sync::Arc<crate::journal::GroupReleases>,
    },
    /// All tickets in the journal. A ticket holds the progress of one change.
    Tickets(Vec<ChangeTicket>),
    UnreadableJournal(Problem),
    ChangeTicket(Box<ChangeTicket>),
    /// The ticket (progress in the journal) of an unfinished change, whose process appears to have died.
    Silent(Box<ChangeTicket>),
    /// The ticket (progress in the journal) of a change whose process may have died: the last heartbeat is old, and the
    /// next one did not arrive on time.
    Overdue(Box<ChangeTicket>),
    Record {
        change: ChangeId,
        /// The journal record that holds the change's plan, or `None` if the journal has no such record.
        record: Option<Box<ChangeRecord>>,
    },
    UnreadableRecord {
        change: ChangeId,
        /// The Docker config that holds the record, and why it cannot be read.
        record: UnreadableRecord,
    },
    /// All recorded deploys that other tools made in a group.
    Sightings {
        group: GroupKey,
        /// The deploys by other tools, in any order.
        sightings: Vec<ExternalDeploy>,
        /// The images that are already recorded in the local log on this machine, each with the id of its service.
        known_here: BTreeSet<(ServiceId, String)>,
    },
}

impl Observation {
    /// Converts a database report from a fact into an observation. Returns `None` for any other fact.
    pub fn of_fact(learned: &crate::image::registry::FactUpdate) -> Option<Self> {
        let crate::image::registry::FactUpdate::Database(query, report, _) = learned else { return None };
        Some(Self::Database(query.group.clone(), std::sync::Arc::clone(report)))
    }

    /// True if the observation has fresh data about nodes, services or tasks. Other responses do not count, because a
    /// manager without a leader still answers other calls.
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
    /// True if applying the observation would change nothing. Most polls bring no news, so this saves reassessing
    /// thousands of services.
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
            Observation::ReleasesUnused(is_unused) => self.releases.is_unused == *is_unused,
            Observation::Engine(engine) => self.engine == *engine,
            _ => false,
        }
    }
}
