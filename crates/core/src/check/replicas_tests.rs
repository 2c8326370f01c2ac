//! Tests of the checks of another number of replicas.

use super::*;
use crate::sample;
use crate::swarm::TaskState;
use crate::swarm::{ServiceMode, UpdateStatus, WritableMount};
use crate::world::Observation;

fn world(service: &Service) -> World {
    let mut world = World::default();
    world.apply(Observation::Nodes(["a", "b", "c"].map(sample::node).to_vec()), sample::NOW);
    world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
    world
}

/// Returns severity and code of each finding.
fn told(service: &Service, from: u64, to: u64) -> Vec<String> {
    let group = GroupKey::of(service);
    let found = check(&group, PlannedReplicas { service, from, to }, &world(service), sample::NOW);
    found.iter().map(|finding| format!("{} {}", finding.severity, finding.code)).collect()
}

fn web(change: impl Fn(&mut Service)) -> Service {
    let mut service = sample::service("web", "r/web:1");
    change(&mut service);
    service
}

fn member(service: &mut Service) {
    for (key, value) in [("database.id", "s"), ("component", "postgres"), ("node.name", "n1")] {
        service.labels.insert(format!("pgedge.{key}"), value.into());
    }
}

fn with_mount(target: &'static str) -> impl Fn(&mut Service) {
    move |service| service.storage = vec![WritableMount { source: "vol".into(), target: target.into() }]
}

#[test]
fn what_another_number_means_for_each_service() {
    let label = |key: &'static str| move |service: &mut Service| drop(service.labels.insert(key.into(), "true".into()));
    let cases = vec![
        (web(|_| ()), 1, 5, vec![]),
        (web(member), 1, 2, vec!["error database-replicas"]),
        (web(member), 3, 2, vec!["error database-replicas"]),
        (web(member), 2, 1, vec![]),
        (web(member), 1, 0, vec!["warning will-be-overwritten"]),
        (web(member), 0, 1, vec!["warning will-be-overwritten"]),
        (web(with_mount("/var/lib/postgresql/data")), 1, 2, vec!["error database-replicas"]),
        (web(with_mount("/var/lib/postgresql/data")), 1, 0, vec![]),
        (web(with_mount("/srv")), 1, 2, vec!["warning shared-storage"]),
        (web(with_mount("/srv")), 0, 1, vec![]),
        (web(with_mount("/srv")), 5, 2, vec![]),
        (web(label("sablier.enable")), 1, 2, vec!["info will-be-overwritten"]),
        (web(label("traefik.enable")), 1, 2, vec![]),
    ];
    for (service, from, to, wanted) in cases {
        assert_eq!(told(&service, from, to), wanted, "{from} to {to}: {:?} {:?}", service.labels, service.storage);
    }
}

#[test]
fn a_rollout_is_in_the_way_until_it_is_over() {
    let rolls = |state: &str| {
        web(|service| {
            let (message, started, completed) = (String::new(), Some(sample::NOW), None);
            service.update = Some(UpdateStatus { state: UpdateState::from(state), message, started, completed });
        })
    };
    for (state, blocks) in [
        ("updating", true),
        ("paused", true),
        ("rollback_started", true),
        ("rollback_paused", true),
        ("completed", false),
    ] {
        let service = rolls(state);
        let found = rollout(&service, &[], 2, sample::NOW);
        assert_eq!(found.is_some(), blocks, "{state}");
        assert!(found.is_none_or(|found| found.severity == Severity::Error && !found.hint.is_empty()));
    }
    // If the leader is lost during a rollout, the engine never reports its end.
    let service = rolls("updating");
    let ran = |seconds| [sample::task("t", &service, "a", TaskState::Running, seconds)];
    assert!(rollout(&service, &ran(5), 2, sample::NOW).is_some());
    assert_eq!(rollout(&service, &ran(60), 2, sample::NOW), None);
}

#[test]
fn new_tasks_are_placed_together() {
    let limited = |name: &str| {
        let mut service = sample::service(name, "r/web:1");
        service.mode = ServiceMode::Replicated(0);
        service.needs.reserved.memory = 3;
        service
    };
    let (one, other) = (limited("one"), limited("other"));
    let mut world = World::default();
    let nodes = ["a", "b"].map(|name| {
        let mut node = sample::node(name);
        node.offer.resources = Some(crate::swarm::Resources { memory: 4, nano_cpus: 1, ..Default::default() });
        node
    });
    world.apply(Observation::Nodes(nodes.to_vec()), sample::NOW);
    world.apply(Observation::Services(vec![one.clone(), other.clone()]), sample::NOW);
    let mut loads = world.loads();
    assert_eq!(place(&one, 1, &world, &mut loads), (vec!["a".to_owned(), "b".to_owned()], None));
    let (open, warning) = place(&other, 2, &world, &mut loads);
    assert_eq!(open, ["b"]);
    assert!(warning.is_some_and(|warning| warning.message.starts_with("its nodes have room for 1 of 2 new tasks")));
}
