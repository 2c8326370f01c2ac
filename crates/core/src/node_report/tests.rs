//! Tests of the report on a node.

use super::*;
use crate::journal::{ChangeSlot, slot_name};
use crate::plan::{ChangeRecord, Goal, PlanOptions};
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
    node_report(world, "a-id", sample::NOW, sample::NOW).unwrap()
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
    let found: Vec<(&str, bool)> =
        report.dependents.iter().map(|one| (one.service.as_str(), one.refusal.contains("node.hostname==a"))).collect();
    assert_eq!(found, [("bound", true), ("single", false)]);
    assert_eq!(report.reserved, ["0 of 4 CPUs", "3 GiB of 8 GiB of memory"]);
    assert_eq!(report.managers.as_deref(), Some("2 of 3 managers remain, and no further one may be lost"));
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
        let mut world = world(&[(web.clone(), &[]), (job.clone(), &[])], |nodes| nodes[0].availability = availability);
        world.apply(Observation::OnNode { node: "a-id".into(), tasks: tasks.clone() }, sample::NOW);
        let left = report(&world).remaining.unwrap();
        assert_eq!((left.running.len(), left.stopping.len(), left.jobs.len()), (running, stopping, jobs), "{tasks:?}");
        let later = Time(sample::NOW.0 + 1);
        assert_eq!(node_report(&world, "a-id", later, later).unwrap().remaining, None, "they were read before");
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
        // A rollout replaced this one long before.
        tasks.push(ended("old", 1, TaskState::Shutdown, 9000));
        world.apply(Observation::OnNode { node: "a-id".into(), tasks }, sample::NOW);
        let report = report(&world);
        assert_eq!(describe_moves(&report.moved), "not running elsewhere: db; to b: api, web", "{state}");
        assert_eq!(report.on_one_node, [("web".to_owned(), "b".to_owned())]);
        assert_eq!(report.short, [("db".to_owned(), 0, 1)]);
    }
}

#[test]
fn a_task_that_an_update_replaced_did_not_move() {
    let web = service("web", |_| ());
    let old =
        Task { slot: Some(1), desired: TaskState::Shutdown, ..sample::task("old", &web, "a", TaskState::Shutdown, 55) };
    // The successor is a minute old. One with another image that is younger than the drain came from a paused rollout.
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
    world.apply(Observation::Slots(Vec::new()), sample::NOW);
    let (goal, facts) = (Goal::nodes(vec!["a-id".into()], NodeAction::Drain), sample::unanswered(&["r/a:1"]));
    let plan = crate::plan::plan(&goal, &PlanOptions::default(), &world, &facts, sample::NOW).plan;
    let labels = [
        ("pinnace.v", "2"),
        ("pinnace.change", "c1"),
        ("pinnace.state", "done"),
        ("pinnace.units", "d"),
        ("pinnace.by", "ann"),
    ];
    let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    let slot = ChangeSlot::read("c1", 1, Some(sample::NOW), &slot_name(&GroupKey::nodes(), 1), &labels).unwrap();
    let slot = ChangeSlot { written: Some(sample::NOW), ..slot };
    let record = ChangeRecord { v: 2, change: "c1".into(), plan, extra: serde_json::Map::new() };
    world.apply(Observation::ChangeSlot(Box::new(slot)), sample::NOW);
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
