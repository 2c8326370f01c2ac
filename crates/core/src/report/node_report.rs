//! Describes a node before or during maintenance: whether the machine can be stopped, and which services depend on the
//! node.
//!
//! Start at [`node_report`]. The report is built from the swarm and its journal alone, and neither plans nor changes
//! anything.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::history::{ConditionOrigin, NodeCondition, node_conditions};
use crate::image::registry::FactQuery;
use crate::plan::{NodeAction, Step, Target, TaskFate, TaskForecast};
use crate::planner::{DrainForecast, drain_queries, tasks_on};
use crate::swarm::{
    Availability, GroupKey, HealthState, ManagerVotes, Node, NodeId, NodeState, Service, ServiceId, ServiceMode, Task,
    TaskState,
};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::Health;
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeReport {
    /// The reasons why the node accepts no new tasks, such as a drain.
    pub conditions: Vec<NodeCondition>,
    /// What still runs on the node. `None` until the node's tasks have been read, and while the node does not respond.
    pub remaining: Option<RemainingTasks>,
    /// A description of the managers that remain if this node stops. `None` for a worker.
    pub managers: Option<String>,
    /// True if the managers keep their majority when this node stops.
    pub keeps_majority: bool,
    /// The services that would be down without this node. Services that no other node accepts come first.
    pub dependents: Vec<NodeDependent>,
    /// The services that had tasks on this node and are now missing tasks, as `(name, running, desired)`.
    pub short: Vec<(String, u64, u64)>,
    /// The tasks that left the node because of a drain or an outage, with their new nodes.
    pub moved: Vec<MovedTask>,
    /// The services with several replicas that run on a single node since their tasks moved, as `(service, hostname)`.
    pub on_one_node: Vec<(String, String)>,
    /// The reserved and total amount of each resource, such as `1.5 of 4 CPUs`. Empty if the node reports no resources.
    pub reserved: Vec<String>,
}

/// The names of the services that still have unfinished tasks on a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemainingTasks {
    /// The services with tasks that should keep running on the node.
    pub running: BTreeSet<String>,
    pub stopping: BTreeSet<String>,
    /// The jobs on the node, which keep running until they complete.
    pub jobs: BTreeSet<String>,
}

impl RemainingTasks {
    pub fn is_empty(&self) -> bool {
        self.running.is_empty() && self.stopping.is_empty() && self.jobs.is_empty()
    }
}

/// A service that would be down without the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeDependent {
    pub service: String,
    /// The service's role in a database, such as `db node n1, runs nowhere else`. Empty for other services.
    pub member: String,
    /// The reason why no other node accepts the service's task. Empty if another node accepts the task.
    pub refusal: String,
}

/// Builds the report on a node. Returns `None` if the swarm has no such node.
///
/// The node's task list is used only if it was read at `from` or later.
pub fn node_report(world: &World, id: &NodeId, from: Time, now: Time) -> Option<NodeReport> {
    let node = world.nodes.get(id)?;
    let tasks = world.tasks_on_node(id, from);
    let votes = || ManagerVotes::new(world.nodes.values()).after_stop(node);
    let (takes_tasks, conditions) = (node.takes_tasks(), node_conditions(world, node));
    let drained = conditions.iter().find_map(|condition| match condition.origin {
        ConditionOrigin::Change { at, .. } => at,
        _ => None,
    });
    let by_change = conditions.iter().any(|condition| matches!(condition.origin, ConditionOrigin::Change { .. }));
    let moved = tasks.map_or_default(|tasks| moved(world, node, tasks, drained));
    Some(NodeReport {
        conditions,
        on_one_node: on_one_node(world, &moved),
        moved,
        remaining: tasks.filter(|_| node.state == NodeState::Ready).map(|tasks| remaining(world, node, tasks)),
        keeps_majority: node.reachability.is_none() || votes().spare().is_some(),
        managers: node.reachability.as_ref().map(|_| votes().describe()),
        dependents: if node.state == NodeState::Ready { dependents(world, node, now) } else { Vec::new() },
        short: tasks.filter(|_| !takes_tasks).map_or_default(|tasks| short(world, node, tasks, by_change)),
        reserved: reserved(world, node),
    })
}

/// Returns the queries that must still be answered for a complete [`node_report`].
pub fn node_report_queries(world: &World, id: &NodeId) -> BTreeSet<FactQuery> {
    let mut queries = crate::history::condition_queries(world);
    if world.nodes.get(id).is_some_and(|node| node.state == NodeState::Ready) {
        queries.extend(drain_queries(world, &[id.to_owned()].into()));
    }
    if let Some((node, tasks)) = world.nodes.get(id).zip(world.tasks_on_node(id, Time(i64::MIN))) {
        // The task histories show which tasks left the node, and which were replaced by an update.
        let services = left(world, node, tasks, None).into_iter().map(|task| &task.service);
        queries.extend(services.filter(|id| !world.knows_history(id)).map(|id| FactQuery::Tasks(id.to_owned())));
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
            // After a drain, the swarm is about to stop the task, even if its desired state does not show that yet.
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
    task.is_up()
}

/// True if the service has a running task on another node that is ready.
fn runs_elsewhere(world: &World, node: &Node, service: &Service) -> bool {
    let responds =
        |id: &NodeId| *id != node.id && world.nodes.get(id).is_some_and(|other| other.state == NodeState::Ready);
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

/// Lists the replicated services that had a task on this node and have no replacement for that task yet, as
/// `(name, running, desired)`.
fn short(world: &World, node: &Node, tasks: &[Task], by_change: bool) -> Vec<(String, u64, u64)> {
    let short = |id: &ServiceId| {
        let is_replicated = |service: &&Service| matches!(service.mode, ServiceMode::Replicated(_));
        let is_short = |health: &&Health| health.running < health.desired && health.state != HealthState::Finished;
        world.services.get(id).filter(is_replicated).zip(world.health(id).filter(is_short))
    };
    let mut found = BTreeMap::new();
    // The engine soon forgets the tasks of a service that keeps failing, but the drain's journal record still lists
    // them.
    for forecast in drained_tasks(world, node).filter(|_| by_change) {
        let Some((service, health)) = short(&forecast.service_id) else { continue };
        if !world.tasks(&service.id).iter().any(|task| runs(task) && task.slot == forecast.slot) {
            found.insert(service.name.clone(), (health.running, health.desired));
        }
    }
    for task in tasks {
        let Some((service, health)) = short(&task.service) else { continue };
        let has_run =
            |other: &Task| matches!(other.state, TaskState::Running | TaskState::Complete | TaskState::Shutdown);
        let is_successor = |other: &Task| other.slot == task.slot && other.created > task.created && has_run(other);
        if !world.tasks(&service.id).iter().any(is_successor) {
            found.insert(service.name.clone(), (health.running, health.desired));
        }
    }
    found.into_iter().map(|(name, (running, desired))| (name, running, desired)).collect()
}

/// Returns the tasks that the node's most recent drain had to move, according to the journal.
fn drained_tasks<'a>(world: &'a World, node: &Node) -> impl Iterator<Item = &'a TaskForecast> {
    let is_drain =
        |step: &&Step| step.target() == Target::Node(&node.id) && step.node_action() == Some(NodeAction::Drain);
    let mut records = world.history(&GroupKey::nodes()).newest_first().filter_map(|entry| entry.record.as_ref());
    let drain = records.find_map(|record| record.plan.steps.iter().find(is_drain));
    drain.into_iter().flat_map(Step::forecast).filter(|task| task.has_to_move())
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

// The rest of this file follows the tasks that left a drained or down node: where their replacements run, and which
// services have lost redundancy.

/// The time within which a drain stops all tasks of a node. A task that ended more than this long before the node's
/// last task is assumed to have stopped for another reason.
const TOGETHER: Duration = Duration::from_secs(120);

/// A task that left a node because the node was drained or went down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovedTask {
    pub service: String,
    /// The hostname of the node with the replacement task. `None` until a replacement has been placed.
    pub to: Option<String>,
}

/// Lists the tasks that left a node because of a drain or an outage, sorted by service name. Empty for a node that
/// accepts tasks.
///
/// `since` is the time of the drain, if known.
fn moved(world: &World, node: &Node, tasks: &[Task], since: Option<Time>) -> Vec<MovedTask> {
    let mut found: Vec<MovedTask> = Vec::new();
    for task in left(world, node, tasks, since) {
        let Some(service) = world.services.get(task.service.as_str()) else { continue };
        let is_successor = |other: &&Task| {
            other.slot == task.slot && other.created > task.created && other.desired <= TaskState::Running
        };
        let successor = world.tasks(&service.id).iter().filter(is_successor).max_by_key(|other| other.created);
        let is_wanted = world.health(&service.id).is_none_or(|health| health.running < health.desired);
        let placed = successor
            .filter(|other| other.state > TaskState::Pending && !other.state.is_over())
            .and_then(|other| other.node.as_ref());
        let to = placed.and_then(|id| world.nodes.get(id)).map(|node| node.hostname.clone());
        // If a task has no replacement and its service is missing no task, the service was scaled down.
        if to.is_some() || is_wanted {
            found.push(MovedTask { service: service.name.clone(), to });
        }
    }
    found.sort_by(|one, other| one.service.cmp(&other.service).then_with(|| one.to.cmp(&other.to)));
    found
}

/// Returns the tasks of replicated services that were running on the node when the node was drained or went down. Only
/// the newest task of each slot counts.
fn left<'a>(world: &World, node: &Node, tasks: &'a [Task], since: Option<Time>) -> Vec<&'a Task> {
    if node.takes_tasks() || node.availability == Availability::Pause && node.state == NodeState::Ready {
        return Vec::new();
    }
    let is_replicated = |task: &&Task| {
        let mode = world.services.get(task.service.as_str()).map(|service| &service.mode);
        matches!(mode, Some(ServiceMode::Replicated(_)))
    };
    let mut newest: BTreeMap<(&str, Option<u64>), &Task> = BTreeMap::new();
    for task in tasks.iter().filter(is_replicated) {
        let known = newest.entry((&task.service, task.slot)).or_insert(task);
        if task.created > known.created {
            *known = task;
        }
    }
    // On a node that is down, nobody reports the end of a task.
    let is_cut_off = |task: &&Task| !task.state.is_over() && task.desired > TaskState::Complete;
    let was_stopped = |task: &&Task| node.availability == Availability::Drain && task.state == TaskState::Shutdown;
    let last = newest.values().copied().filter(was_stopped).filter_map(|task| task.since).max();
    let from = since.or_else(|| last.map(|last| Time(last.0 - i64::try_from(TOGETHER.as_millis()).unwrap_or(0))));
    let is_of_drain = |task: &Task| task.since.zip(from).is_some_and(|(ended, from)| ended >= from);
    let left = |task: &&Task| is_cut_off(task) || (was_stopped(task) && is_of_drain(task));
    let at = since.or(node.written);
    newest.into_values().filter(left).filter(|task| !was_updated(world, task, at)).collect()
}

/// True if the task ended because of a service update, not because its node was drained or went down. The evidence is
/// that the next task in the slot has a different template, and was created before `left`.
///
/// `left` is the latest time at which the drain or outage can have begun.
fn was_updated(world: &World, task: &Task, left: Option<Time>) -> bool {
    let history = world.tasks(&task.service);
    // Only the service's task history includes the rest of the task's template.
    let task = history.iter().find(|known| known.id == task.id).unwrap_or(task);
    let later = history.iter().filter(|other| other.slot == task.slot && other.created > task.created);
    later.min_by_key(|other| other.created).is_some_and(|next| {
        let differs = next.image != task.image
            || next.editable_fields.force_count() != task.editable_fields.force_count()
            || next.rest.as_ref().zip(task.rest.as_ref()).is_some_and(|(next, own)| next != own);
        differs && left.is_none_or(|left| next.created < Some(left))
    })
}

/// Lists the services of `moved` that have several replicas but run on a single node, as `(service, hostname)`.
fn on_one_node(world: &World, moved: &[MovedTask]) -> Vec<(String, String)> {
    let names: BTreeSet<&str> = moved.iter().map(|task| task.service.as_str()).collect();
    let alone = |service: &Service| {
        let wants_several = matches!(service.mode, ServiceMode::Replicated(replicas) if replicas > 1);
        let running = world.tasks(&service.id).iter().filter(|task| runs(task));
        let nodes: BTreeSet<&NodeId> = running.filter_map(|task| task.node.as_ref()).collect();
        let only = nodes.first().filter(|_| nodes.len() == 1 && wants_several)?;
        Some((service.name.clone(), world.nodes.get(*only)?.hostname.clone()))
    };
    names.into_iter().filter_map(|name| world.service_named(name)).filter_map(alone).collect()
}

/// Describes where the tasks of a node went, grouped by destination. For example:
/// `not running elsewhere: db; now on node-1: api, web (2 tasks)`.
pub fn describe_moves(moved: &[MovedTask]) -> String {
    let mut places: BTreeMap<(bool, &str), BTreeMap<&str, usize>> = BTreeMap::new();
    for task in moved {
        let place = (task.to.is_some(), task.to.as_deref().unwrap_or_default());
        *places.entry(place).or_default().entry(&task.service).or_default() += 1;
    }
    let place = |((is_placed, node), services): ((bool, &str), BTreeMap<&str, usize>)| {
        let name = |(name, count): (&str, usize)| match count {
            1 => clean(name),
            _ => format!("{} ({count} tasks)", clean(name)),
        };
        let names = services.into_iter().map(name).collect::<Vec<_>>().join(", ");
        if is_placed { format!("now on {}: {names}", clean(node)) } else { format!("not running elsewhere: {names}") }
    };
    places.into_iter().map(place).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::ChangeRecord;
    use crate::journal::{ChangeTicket, ticket_name};
    use crate::plan::{Goal, PlanOptions};
    use crate::sample;
    use crate::swarm::{Resources, Role, ServiceMode};
    use crate::world::Observation;

    /// Returns a swarm of three managers with the tasks of these services on the named nodes.
    fn world(services: &[(Service, &[&str])], change: impl FnOnce(&mut Vec<Node>)) -> World {
        let node = |name: &str| Node {
            role: Role::Manager,
            reachability: Some("reachable".into()),
            offer: crate::swarm::NodeDescription {
                resources: Some(Resources { nano_cpus: 4_000_000_000, memory: 8 << 30, ..Resources::default() }),
                ..sample::node(name).offer
            },
            ..sample::node(name)
        };
        let mut nodes = ["a", "b", "c"].map(node).to_vec();
        change(&mut nodes);
        let mut world = World::default();
        world.apply(Observation::Nodes(nodes), sample::NOW);
        world.apply(Observation::Services(services.iter().map(|(service, _)| service.clone()).collect()), sample::NOW);
        for (service, on) in services {
            let task = |(slot, node): (u64, &&str)| Task {
                slot: Some(slot),
                reserved: Some(std::sync::Arc::new(service.needs.reserved.clone())),
                desired: if service.mode.is_job() { TaskState::Complete } else { TaskState::Running },
                ..sample::task(&format!("{}-{slot}", service.name), service, node, TaskState::Running, 60)
            };
            let tasks = (1..).zip(*on).map(task).collect();
            world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        }
        world
    }

    fn service(name: &str, change: impl FnOnce(&mut Service)) -> Service {
        let mut service = sample::service(name, "r/a:1");
        change(&mut service);
        service
    }

    fn report(world: &World) -> NodeReport {
        node_report(world, &"a-id".into(), sample::NOW, sample::NOW).unwrap()
    }

    #[test]
    fn what_a_node_carries_alone() {
        let services = [
            (service("web", |one| one.mode = ServiceMode::Replicated(2)), &["a", "b"][..]),
            (service("single", |one| one.needs.reserved.memory = 3 << 30), &["a"]),
            (service("bound", |one| one.constraints = vec!["node.hostname==a".into()]), &["a"]),
            (service("job", |one| one.mode = ServiceMode::ReplicatedJob(1)), &["a"]),
            (service("elsewhere", |_| ()), &["b"]),
        ];
        let report = report(&world(&services, |_| ()));
        let found: Vec<(&str, bool)> = report
            .dependents
            .iter()
            .map(|one| (one.service.as_str(), one.refusal.contains("node.hostname==a")))
            .collect();
        assert_eq!(found, [("bound", true), ("single", false)]);
        assert_eq!(report.reserved, ["0 of 4 CPUs", "3 GiB of 8 GiB of memory"]);
        assert_eq!(report.managers.as_deref(), Some("2 of 3 managers remain, and the swarm cannot lose another"));
        assert_eq!((report.remaining, report.conditions), (None, Vec::new()), "its tasks were not read");
    }

    #[test]
    fn a_machine_can_be_stopped_only_without_tasks() {
        let (web, job) = (service("web", |_| ()), service("job", |one| one.mode = ServiceMode::ReplicatedJob(1)));
        let task = |service: &Service, state, desired| Task { desired, ..sample::task("t", service, "a", state, 5) };
        for (availability, tasks, running, stopping, jobs) in [
            (Availability::Drain, vec![], 0, 0, 0),
            (Availability::Drain, vec![task(&web, TaskState::Shutdown, TaskState::Shutdown)], 0, 0, 0),
            (Availability::Drain, vec![task(&web, TaskState::Ready, TaskState::Ready)], 0, 0, 0),
            (Availability::Drain, vec![task(&web, TaskState::Running, TaskState::Shutdown)], 0, 1, 0),
            (Availability::Drain, vec![task(&web, TaskState::Running, TaskState::Running)], 0, 1, 0),
            (Availability::Drain, vec![task(&job, TaskState::Running, TaskState::Complete)], 0, 0, 1),
            (Availability::Pause, vec![task(&web, TaskState::Running, TaskState::Running)], 1, 0, 0),
            (Availability::Pause, vec![task(&web, TaskState::Ready, TaskState::Ready)], 1, 0, 0),
        ] {
            let mut world =
                world(&[(web.clone(), &[]), (job.clone(), &[])], |nodes| nodes[0].availability = availability);
            world.apply(Observation::OnNode { node: "a-id".into(), tasks: tasks.clone() }, sample::NOW);
            let left = report(&world).remaining.unwrap();
            assert_eq!(
                (left.running.len(), left.stopping.len(), left.jobs.len()),
                (running, stopping, jobs),
                "{tasks:?}"
            );
            let later = Time(sample::NOW.0 + 1);
            assert_eq!(
                node_report(&world, &"a-id".into(), later, later).unwrap().remaining,
                None,
                "they were read before"
            );
        }
    }

    #[test]
    fn a_service_is_short_until_its_task_runs_elsewhere() {
        let web = service("web", |one| one.mode = ServiceMode::Replicated(3));
        let lost = Task { desired: TaskState::Shutdown, ..sample::task("old", &web, "a", TaskState::Running, 600) };
        let down = |nodes: &mut Vec<Node>| nodes[0].state = NodeState::Down;
        for (on, short) in [(&["b"][..], vec![("web".to_owned(), 1, 3)]), (&["b", "c"], vec![])] {
            let mut world = world(&[(web.clone(), on)], down);
            let lost = Task { slot: Some(2), ..lost.clone() };
            world.apply(Observation::OnNode { node: "a-id".into(), tasks: vec![lost] }, sample::NOW);
            let report = report(&world);
            assert_eq!((report.short, report.remaining), (short, None), "nobody knows what runs on it");
        }
    }

    #[test]
    fn where_the_tasks_of_a_node_went() {
        let replicas = |count| move |one: &mut Service| one.mode = ServiceMode::Replicated(count);
        let services = [
            (service("web", replicas(2)), &["b", "b"][..]),
            (service("api", replicas(2)), &["b", "c"]),
            (service("db", |one| one.running = Some(0)), &[]),
            (service("old", replicas(1)), &["c"]),
            (service("smaller", replicas(1)), &["b"]),
        ];
        let ended = |name: &str, slot, state, since| {
            let service = &services.iter().find(|(service, _)| service.name == name).unwrap().0;
            let task = sample::task(&format!("{name}-{slot}-old"), service, "a", state, since);
            Task { slot: Some(slot), desired: TaskState::Shutdown, created: Some(Time(0)), ..task }
        };
        for (change, state) in [
            (&(|node: &mut Node| node.availability = Availability::Drain) as &dyn Fn(&mut Node), TaskState::Shutdown),
            (&|node: &mut Node| node.state = NodeState::Down, TaskState::Running),
        ] {
            let mut world = world(&services, |nodes| change(&mut nodes[0]));
            let mut tasks: Vec<Task> = [("web", 1), ("api", 1), ("db", 1), ("smaller", 2)]
                .map(|(name, slot)| ended(name, slot, state.clone(), 60))
                .into();
            // A rollout replaced this task long before the drain.
            tasks.push(ended("old", 1, TaskState::Shutdown, 9000));
            world.apply(Observation::OnNode { node: "a-id".into(), tasks }, sample::NOW);
            let report = report(&world);
            assert_eq!(describe_moves(&report.moved), "not running elsewhere: db; now on b: api, web", "{state}");
            assert_eq!(report.on_one_node, [("web".to_owned(), "b".to_owned())]);
            assert_eq!(report.short, [("db".to_owned(), 0, 1)]);
        }
    }

    #[test]
    fn a_task_that_an_update_replaced_did_not_move() {
        let web = service("web", |_| ());
        let old = Task {
            slot: Some(1),
            desired: TaskState::Shutdown,
            ..sample::task("old", &web, "a", TaskState::Shutdown, 55)
        };
        // The replacement is a minute old. A replacement that has another image and is newer than the drain came from a
        // paused rollout.
        for (image, drained_ago, has_moved) in [("r/a:0", 30, false), ("r/a:0", 90, true), ("r/a:1", 30, true)] {
            let mut world = world(&[(web.clone(), &["b"])], |nodes| {
                (nodes[0].availability, nodes[0].written) =
                    (Availability::Drain, Some(Time(sample::NOW.0 - drained_ago * 1000)));
            });
            let tasks = vec![Task { image: image.into(), created: Some(Time(0)), ..old.clone() }];
            world.apply(Observation::OnNode { node: "a-id".into(), tasks }, sample::NOW);
            assert_eq!(!report(&world).moved.is_empty(), has_moved, "{image} {drained_ago}");
        }
    }

    #[test]
    fn a_service_that_the_engine_has_no_tasks_of_is_still_missing_after_a_drain() {
        let web = service("web", |one| one.mode = ServiceMode::Replicated(1));
        let mut world = world(&[(web.clone(), &["a"])], |_| ());
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        let (goal, facts) = (Goal::nodes(vec!["a-id".into()], NodeAction::Drain), sample::unanswered(&["r/a:1"]));
        let plan = crate::planner::plan(&goal, &PlanOptions::default(), &world, &facts, sample::NOW).plan;
        let labels = [
            ("pinnace.v", "2"),
            ("pinnace.change", "c1"),
            ("pinnace.state", "done"),
            ("pinnace.units", "d"),
            ("pinnace.by", "ann"),
        ];
        let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let ticket =
            ChangeTicket::read("c1", 1, Some(sample::NOW), &ticket_name(&GroupKey::nodes(), 1), &labels).unwrap();
        let ticket = ChangeTicket { written: Some(sample::NOW), ..ticket };
        let record = ChangeRecord { v: 2, change: "c1".into(), plan, extra: serde_json::Map::new() };
        world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
        world.apply(Observation::Record { change: "c1".into(), record: Some(Box::new(record)) }, sample::NOW);
        let drained = Node { availability: Availability::Drain, ..world.nodes["a-id"].clone() };
        world.apply(Observation::Nodes(vec![drained, sample::node("b"), sample::node("c")]), sample::NOW);
        world.apply(Observation::OnNode { node: "a-id".into(), tasks: Vec::new() }, sample::NOW);
        let failed = Task { slot: Some(1), ..sample::task("new", &web, "b", TaskState::Rejected, 5) };
        world.apply(Observation::Tasks { service: web.id.clone(), tasks: vec![failed] }, sample::NOW);
        assert_eq!(report(&world).short, [("web".to_owned(), 0, 1)]);
        let up = Task { slot: Some(1), ..sample::task("up", &web, "b", TaskState::Running, 5) };
        world.apply(Observation::Tasks { service: web.id.clone(), tasks: vec![up] }, sample::NOW);
        assert_eq!(report(&world).short, []);
    }
}
