//! The report on one node for its maintenance: whether its machine can be stopped, and what depends on it. It plans and
//! changes nothing, and follows from the swarm and its journal alone.

mod departure;
#[cfg(test)]
mod tests;

pub use departure::{MovedTask, describe_moves};

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{ConditionOrigin, NodeCondition, node_conditions};
use crate::plan::{DrainForecast, ManagerVotes, NodeAction, TaskFate, TaskForecast, Unit, drain_queries, tasks_on};
use crate::registry::FactQuery;
use crate::swarm::{
    Availability, GroupKey, Health, HealthState, Node, NodeState, Service, ServiceMode, Task, TaskState,
};
use crate::time::Time;
use crate::world::World;

/// The report on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeReport {
    /// The conditions in which it takes no new tasks.
    pub conditions: Vec<NodeCondition>,
    /// What the swarm still runs on it; `None` until its tasks were read, and while it does not respond.
    pub remaining: Option<RemainingTasks>,
    /// The managers that remain without it; `None` for a worker.
    pub managers: Option<String>,
    /// Set if the managers keep their majority without it.
    pub keeps_majority: bool,
    /// The services that would be down without it, those that no other node accepts first.
    pub dependents: Vec<NodeDependent>,
    /// The services that had tasks on it and miss tasks now, with the numbers of running and wanted tasks.
    pub short: Vec<(String, u64, u64)>,
    /// The tasks that left it because it was drained or is down, with where they run now.
    pub moved: Vec<MovedTask>,
    /// Services of these tasks that should have several tasks, and now run on one node alone, with its host name.
    pub on_one_node: Vec<(String, String)>,
    /// Each resource with its reserved and offered amounts: `1.5 of 4 CPUs`; empty if the node reports none.
    pub reserved: Vec<String>,
}

/// The services with tasks on a node that have not ended, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemainingTasks {
    /// Services with tasks that are to run there.
    pub running: BTreeSet<String>,
    /// Services with tasks that are stopping.
    pub stopping: BTreeSet<String>,
    /// Jobs, which run on to their end.
    pub jobs: BTreeSet<String>,
}

impl RemainingTasks {
    /// Returns whether no task is left.
    pub fn is_empty(&self) -> bool {
        self.running.is_empty() && self.stopping.is_empty() && self.jobs.is_empty()
    }
}

/// A service that would be down without the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeDependent {
    /// The name of the service.
    pub service: String,
    /// Its place in a database, such as `db node n1, runs nowhere else`; empty for other services.
    pub member: String,
    /// The reason why no other node accepts its task; empty if one does.
    pub refusal: String,
}

/// Makes the report on a node, by its id; its tasks count if they were read at `from` or later. `None` if the swarm has no
/// such node.
pub fn node_report(world: &World, id: &str, from: Time, now: Time) -> Option<NodeReport> {
    let node = world.nodes.get(id)?;
    let tasks = world.tasks_on_node(id, from);
    let votes = || ManagerVotes::new(world.nodes.values()).after_stop(node);
    let (takes_tasks, conditions) = (node.takes_tasks(), node_conditions(world, node));
    let drained = conditions.iter().find_map(|condition| match condition.origin {
        ConditionOrigin::Change { at, .. } => at,
        _ => None,
    });
    let by_change = conditions.iter().any(|condition| matches!(condition.origin, ConditionOrigin::Change { .. }));
    let moved = tasks.map(|tasks| departure::moved(world, node, tasks, drained)).unwrap_or_default();
    Some(NodeReport {
        conditions,
        on_one_node: departure::on_one_node(world, &moved),
        moved,
        remaining: tasks.filter(|_| node.state == NodeState::Ready).map(|tasks| remaining(world, node, tasks)),
        keeps_majority: node.reachability.is_none() || votes().spare().is_some(),
        managers: node.reachability.as_ref().map(|_| votes().describe()),
        dependents: if node.state == NodeState::Ready { dependents(world, node, now) } else { Vec::new() },
        short: tasks.filter(|_| !takes_tasks).map(|tasks| short(world, node, tasks, by_change)).unwrap_or_default(),
        reserved: reserved(world, node),
    })
}

/// Returns the queries for what a report needs and does not know yet.
pub fn node_report_queries(world: &World, id: &str) -> BTreeSet<FactQuery> {
    let mut queries = crate::history::condition_queries(world);
    if world.nodes.get(id).is_some_and(|node| node.state == NodeState::Ready) {
        queries.extend(drain_queries(world, &[id.to_owned()].into()));
    }
    if let Some((node, tasks)) = world.nodes.get(id).zip(world.tasks_on_node(id, Time(i64::MIN))) {
        queries.extend(departure::queries(world, node, tasks));
    }
    queries
}

fn remaining(world: &World, node: &Node, tasks: &[Task]) -> RemainingTasks {
    let mut remaining = RemainingTasks::default();
    // On a drained node, a task that waits for its start (desired `ready`) never runs anything.
    let is_left = |task: &&Task| task.desired != TaskState::Ready || node.availability != Availability::Drain;
    for task in tasks.iter().filter(|task| !task.state.is_over()).filter(is_left) {
        let place = match task.desired {
            TaskState::Complete => &mut remaining.jobs,
            // The order to stop follows the drain within a moment.
            _ if task.desired > TaskState::Complete || node.availability == Availability::Drain => {
                &mut remaining.stopping
            }
            _ => &mut remaining.running,
        };
        place.insert(world.service_name(task).to_owned());
    }
    remaining
}

fn runs(task: &Task) -> bool {
    task.state == TaskState::Running && task.desired == TaskState::Running
}

/// Returns whether a service has a running task on another node that responds.
fn runs_elsewhere(world: &World, node: &Node, service: &Service) -> bool {
    let responds =
        |id: &String| *id != node.id && world.nodes.get(id).is_some_and(|other| other.state == NodeState::Ready);
    world.tasks(&service.id).iter().any(|task| runs(task) && task.node.as_ref().is_some_and(responds))
}

fn dependents(world: &World, node: &Node, now: Time) -> Vec<NodeDependent> {
    let running = tasks_on(world, &node.id).filter(|(_, task)| runs(task));
    let only: BTreeSet<&str> = running
        .filter(|(service, _)| !service.mode.is_job() && !runs_elsewhere(world, node, service))
        .map(|(service, _)| service.id.as_str())
        .collect();
    let leaving = [node.id.clone()].into();
    let mut found = BTreeMap::new();
    for forecast in DrainForecast::new(world, &leaving, now).of_node(node) {
        let is_stranded = forecast.fate == TaskFate::Stranded;
        if is_stranded || only.contains(forecast.service_id.as_str()) {
            let member = forecast.place();
            let refusal = if is_stranded { forecast.why } else { String::new() };
            let key = (refusal.is_empty(), forecast.service.clone());
            found.insert(key, NodeDependent { service: forecast.service, member, refusal });
        }
    }
    found.into_values().collect()
}

/// Returns the services that miss tasks now, and of which a task on this node was the last one of its slot that started.
fn short(world: &World, node: &Node, tasks: &[Task], by_change: bool) -> Vec<(String, u64, u64)> {
    let short = |id: &str| {
        let is_replicated = |service: &&Service| matches!(service.mode, ServiceMode::Replicated(_));
        let is_short = |health: &&Health| health.running < health.desired && health.state != HealthState::Finished;
        world.services.get(id).filter(is_replicated).zip(world.health(id).filter(is_short))
    };
    let mut found = BTreeMap::new();
    // The engine soon forgets the tasks of a service that fails again and again; the record of the drain has them.
    for forecast in drained_tasks(world, node).filter(|_| by_change) {
        let Some((service, health)) = short(&forecast.service_id) else { continue };
        if !world.tasks(&service.id).iter().any(|task| runs(task) && task.slot == forecast.slot) {
            found.insert(service.name.clone(), (health.running, health.desired));
        }
    }
    for task in tasks {
        let Some((service, health)) = short(task.service.as_str()) else { continue };
        let has_run =
            |other: &Task| matches!(other.state, TaskState::Running | TaskState::Complete | TaskState::Shutdown);
        let is_successor = |other: &Task| other.slot == task.slot && other.created > task.created && has_run(other);
        if !world.tasks(&service.id).iter().any(is_successor) {
            found.insert(service.name.clone(), (health.running, health.desired));
        }
    }
    found.into_iter().map(|(name, (running, desired))| (name, running, desired)).collect()
}

/// Returns the tasks that the newest drain of a node moved away.
fn drained_tasks<'a>(world: &'a World, node: &Node) -> impl Iterator<Item = &'a TaskForecast> {
    let id = node.id.clone();
    let is_drain = move |unit: &&Unit| unit.service_id == id && unit.node_action() == Some(NodeAction::Drain);
    let mut records = world.history(&GroupKey::nodes()).newest_first().filter_map(|entry| entry.record.as_ref());
    let drain = records.find_map(|record| record.plan.units.iter().find(is_drain.clone()));
    drain.into_iter().flat_map(|unit| &unit.tasks).filter(|task| task.has_to_move())
}

fn reserved(world: &World, node: &Node) -> Vec<String> {
    let Some(offered) = &node.offer.resources else { return Vec::new() };
    let loads = world.loads();
    let text = |(kind, offered): (crate::swarm::ResourceKind, u64)| {
        let used = loads.reserved(node).map_or(0, |reserved| reserved.of(&kind));
        format!("{} of {}", kind.quantity(used), kind.describe(offered))
    };
    offered.each().map(text).collect()
}
