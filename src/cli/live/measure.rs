//! Measures resource usage for a command.
//!
//! By default, only the reachable engines are queried. `--all-nodes` also starts the *sampler*, a temporary service
//! that measures every node.

use std::time::Duration;

use pinnace_core::diagnosis::circumstances::with_servers;
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::Service;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::usage::{SAMPLER_MOUNT, UsageQuery};
use pinnace_core::text::command::Command;
use pinnace_core::world::{MEASURED_TASKS, Observation, World};

use crate::cli::connect::session::Session;
use crate::cli::{Exit, Failure, trouble};

/// How long the temporary measuring service keeps running if the command is killed.
const SAMPLER_LIFE: Duration = Duration::from_secs(45);

pub fn query<'a>(session: &Session, world: &World, services: impl IntoIterator<Item = &'a Service>) -> UsageQuery {
    let has_node_host = session.config.settings.node_host.is_some();
    world.usage_query(services, has_node_host, MEASURED_TASKS, session.cluster.docker.clock().now())
}

/// Builds a usage query for the given services and the services that they depend on. Only services with a resource
/// limit are included.
pub fn query_for_limits(session: &Session, world: &World, ids: &[ServiceId]) -> UsageQuery {
    let services: Vec<_> = ids.iter().filter_map(|id| world.services.get(id)).collect();
    query(session, world, with_servers(world, &services).into_iter().filter(|service| service.has_limit()))
}

/// Measures the CPU and memory usage of tasks by asking the Docker Engines that pinnace can reach, without starting the
/// sampler service. Stores the result in `world`.
pub async fn by_engines(session: &Session, world: &mut World, query: &UsageQuery) {
    if !query.containers.is_empty() {
        let report = Box::pin(session.cluster.usage(query)).await;
        world.apply(Observation::Usage(Box::new(report)), session.cluster.docker.clock().now());
    }
}

/// Measures usage, and stores the result in `world`. With `all_nodes`, runs the temporary sampler service until every
/// node has answered.
pub async fn read(session: &Session, world: &mut World, query: &UsageQuery, all_nodes: bool) -> Result<(), Failure> {
    if !all_nodes {
        by_engines(session, world, query).await;
        return Ok(());
    }
    if session.guard == WriteProtection::ReadOnly {
        return Err(Failure::new(
            Exit::Choice,
            format!("`--all-nodes` starts a temporary service, but cluster {} is read-only", session.name),
            "remove `--all-nodes`; to measure tasks on other nodes without a service, set `node_host` in \
             the configuration",
        ));
    }

    let cluster = &session.cluster;
    let image = &session.config.settings.probe_image;
    session.out.note(&format!("measuring with a temporary service: {image}, which reads {SAMPLER_MOUNT}"));
    let nodes: Vec<_> = world.nodes.values().filter(|node| node.takes_tasks()).map(|node| node.id.clone()).collect();
    // Catch signals from here on, so that the sampler is removed before the process exits.
    let mut signals = cluster.docker.process().end_signals();
    Box::pin(cluster.start_sampler(image, SAMPLER_LIFE)).await?;
    let report = tokio::select! {
        report = Box::pin(cluster.usage_of_nodes(query, &nodes)) => report.map_err(Failure::from),
        _ = signals.next() => Err(trouble("interrupted before all nodes had answered", "")),
    };
    if let Err(fault) = cluster.stop_sampler().await {
        session.out.warn(
            &format!("cannot remove the temporary service, but its tasks will stop by themselves: {fault}"),
            &(Command::RepairJournal + " removes the service"),
        );
    }
    world.apply(Observation::Usage(Box::new(report?)), cluster.docker.clock().now());
    Ok(())
}
