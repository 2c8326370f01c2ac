//! Reads a swarm once. Start at [`Cluster::world`].

use std::collections::BTreeSet;

use futures_util::FutureExt as _;
use pinnace_core::journal::ChangeTicket;
use pinnace_core::swarm::Node;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::{ApiList, ConnectionState, Observation, World};

use super::task_poll_selector::TaskPollSelector;
use super::{confirmed_nodes, histories_of, left_running, tickets, unreadable};
use crate::cluster::Cluster;
use crate::docker::{Docker, DockerError, LongLists, TaskFilter};
use crate::journal::is_given_up;
use crate::together;

/// Reads the nodes, the services, their running tasks, the journal's tickets, and the task histories of the services
/// that look unhealthy.
///
/// # Errors
/// Fails if the nodes, services or tasks cannot be read. An unreadable journal or engine info is not an error.
pub(crate) async fn snapshot(cluster: &Cluster) -> Result<Vec<Observation>, DockerError> {
    let docker = &cluster.docker;
    docker.ping_unless_answering().await?;
    let short = async { tokio::join!(docker.info(), confirmed_nodes(docker), tickets(&cluster.journal)) };
    let (lists, (info, nodes, tickets)) = match &cluster.focus {
        Some(group) => Box::pin(cluster.kept_lists.renew(docker, group, short)).await,
        None => Box::pin(LongLists::read(docker, short)).await,
    };
    let (nodes, LongLists { services, tasks }) = (nodes?, lists?);

    let mut memory = TaskPollSelector::default();
    let bad_nodes = memory.nodes(&nodes.items);
    let mut histories: BTreeSet<ServiceId> = memory.services(&services.items).into_iter().collect();
    let on_bad_nodes = bad_nodes.iter().map(|node| docker.tasks(TaskFilter::On(node)).boxed());
    for tasks in together(on_bad_nodes.collect()).await {
        histories.extend(left_running(&tasks?));
    }
    histories.extend(memory.running(None, &tasks.items, docker.clock().now()));
    let histories = histories_of(docker, &Vec::from_iter(histories)).await?;

    let mut seen = vec![Observation::Link(ConnectionState::Live)];
    seen.extend(info.ok().map(|info| Observation::Engine(info.engine)));
    seen.push(Observation::Nodes(nodes.items));
    seen.push(Observation::Services(services.items));
    seen.extend(docker.keeps_releases().then_some(Observation::KeepsReleases(true)));
    seen.push(Observation::Unreadable(ApiList::Nodes, nodes.unreadable));
    seen.push(Observation::Unreadable(ApiList::Services, services.unreadable));
    seen.extend(of_journal(docker, tickets));
    seen.push(Observation::Unreadable(ApiList::Tasks, tasks.unreadable));
    seen.push(Observation::Running { of: None, tasks: tasks.items });
    seen.extend(histories.into_iter().map(|(service, tasks)| Observation::Tasks { service, tasks }));
    seen.push(Observation::Calls(docker.call_health().borrow().clone()));
    Ok(seen)
}

fn of_journal(docker: &Docker, tickets: Result<Vec<ChangeTicket>, DockerError>) -> Vec<Observation> {
    let tickets = match tickets {
        Ok(tickets) => tickets,
        Err(fault) => return vec![unreadable(&fault)],
    };
    let is_left = |ticket: &&ChangeTicket| !ticket.labels.state.is_terminal() && is_given_up(ticket, docker.process());
    let left: Vec<_> =
        tickets.iter().filter(is_left).map(|ticket| Observation::Silent(Box::new(ticket.clone()))).collect();
    [Observation::Tickets(tickets)].into_iter().chain(left).collect()
}

impl Cluster {
    /// Reads the whole swarm once, including the task histories of services that look unhealthy.
    pub async fn world(&self) -> Result<World, DockerError> {
        let mut observations = Box::pin(snapshot(self)).await?;
        self.docker.sample_connected_clock().await;
        // The tasks are decoded last. If they reveal that the current manager's clock is off, the earlier observations
        // have wrong times and must be read again.
        let is_misdated = |node: &Node| node.clock_offset != self.docker.clock_offset();
        if observations.iter().any(|seen| matches!(seen, Observation::Nodes(nodes) if nodes.iter().any(is_misdated))) {
            observations = Box::pin(snapshot(self)).await?;
        }
        let mut world = World::default();
        for seen in observations {
            world.apply(seen, self.docker.clock().now());
        }
        Ok(world)
    }

    /// Reads only the nodes, and the services of the group or the service that has exactly this name. Returns `None` if
    /// there is no such service.
    pub async fn only_named(&self, name: &str) -> Result<Option<World>, DockerError> {
        self.docker.ping().await?;
        let (services, nodes) = tokio::try_join!(self.docker.services_named(name), self.docker.nodes())?;
        let mut world = World::default();
        for seen in [Observation::Nodes(nodes), Observation::Services(services)] {
            world.apply(seen, self.docker.clock().now());
        }
        Ok((!world.services.is_empty()).then_some(world))
    }
}
