//! What `status` and `why` know of nodes that take no new tasks: since when, by whom and why.

use std::collections::BTreeMap;

use pinnace_core::history::{NodeCondition, condition_queries, node_conditions};
use pinnace_core::image::registry::Facts;
use pinnace_core::report::node_report::node_report_queries;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::world::{Observation, World};
use pinnace_engine::docker::TaskFilter;

use crate::cli::connect::session::Session;

/// The most change records that are read to find who drained a node.
const RECORDS: usize = 20;
/// The most nodes whose stored tasks are read: a later task proves that a node was active since.
const NODES: usize = 20;

/// Returns the conditions of the nodes that are down, drained or paused, by id, with the origin as far as journal and local
/// log know it.
pub async fn read(session: &Session, world: &mut World) -> BTreeMap<NodeId, Vec<NodeCondition>> {
    let idle: Vec<NodeId> =
        world.nodes.values().filter(|node| !node.takes_tasks()).map(|node| node.id.clone()).collect();
    if idle.is_empty() {
        return BTreeMap::new();
    }
    let cluster = &session.cluster;
    match cluster.logged_events(&world.engine.swarm).await {
        Ok(events) => drop(world.apply(Observation::Events(events), cluster.docker.clock().now())),
        Err(error) => session.out.warn(&error.to_string(), ""),
    }
    for _ in 0..RECORDS {
        let wants = condition_queries(world);
        // What cannot be read is unknown, and no reason to fail.
        if wants.is_empty() || cluster.learn(&wants, world, &mut Facts::default()).await.is_err() {
            break;
        }
    }
    let mut found = BTreeMap::new();
    for (at, id) in idle.into_iter().enumerate() {
        if at < NODES {
            read_stored_tasks(session, world, &id).await;
        }
        let conditions = world.nodes.get(&id).map(|node| node_conditions(world, node)).unwrap_or_default();
        found.insert(id, conditions);
    }
    found
}

/// Reads the tasks of a node, and what else its report needs to say what became of them.
pub async fn read_tasks(session: &Session, world: &mut World, id: &NodeId) {
    read_stored_tasks(session, world, id).await;
    // What cannot be read is unknown, and no reason to fail.
    let _ = session.cluster.learn(&node_report_queries(world, id), world, &mut Facts::default()).await;
}

/// Reads all stored tasks of a node into the world, which keeps those of one node at a time.
async fn read_stored_tasks(session: &Session, world: &mut World, id: &NodeId) {
    if let Ok(tasks) = session.cluster.docker.tasks(TaskFilter::On(id)).await {
        let now = session.cluster.docker.clock().now();
        world.apply(Observation::OnNode { node: id.to_owned(), tasks }, now);
    }
}
