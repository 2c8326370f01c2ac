//! Finds out since when a node has been down, drained or paused, who caused that, and why. `status` and `why` show the
//! result.

use std::collections::BTreeMap;

use pinnace_core::history::{NodeCondition, node_conditions};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::world::{Observation, World};
use pinnace_engine::docker::TaskFilter;

use crate::cli::connect::session::Session;

/// The maximum number of nodes whose task history is read. The history shows whether a node has been active again since
/// its recorded drain or pause.
const NODES: usize = 20;

/// Returns the conditions of each node that is down, drained or paused. A condition includes its origin if the journal
/// or the local log has recorded one.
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
    let mut found = BTreeMap::new();
    for (at, id) in idle.into_iter().enumerate() {
        if at < NODES {
            read_tasks(session, world, &id).await;
        }
        let conditions = world.nodes.get(&id).map_or_default(|node| node_conditions(world, node));
        found.insert(id, conditions);
    }
    found
}

/// Reads a node's task history into `world`, which holds that history for only one node at a time.
pub async fn read_tasks(session: &Session, world: &mut World, id: &NodeId) {
    if let Ok(tasks) = session.cluster.docker.tasks(TaskFilter::On(id)).await {
        let now = session.cluster.docker.clock().now();
        world.apply(Observation::OnNode { node: id.to_owned(), tasks }, now);
    }
}
