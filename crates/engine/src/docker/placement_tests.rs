//! The reasons of pending tasks, as a real engine gave them, against those that follow from its nodes and services.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, from_str, json};

use super::fake_engine::capture;
use super::json_decoder;
use pinnace_core::placement_diagnosis::{NodeVerdict, diagnose};
use pinnace_core::sample;
use pinnace_core::swarm::{Availability, Node, Service, ServiceMode, Task, TaskState};
use pinnace_core::world::{Observation, World};

/// A service whose tasks Docker Engine 28.5.2 could not place on three nodes of 2 CPUs.
#[derive(Deserialize)]
struct PendingCapture {
    case: String,
    /// The nodes that were paused.
    paused: Vec<String>,
    spec: Value,
    /// The number of its tasks that ran, one on each node.
    running: usize,
    /// The errors of its pending tasks.
    pending: Vec<String>,
    /// The case whose service ran at the same time.
    beside: Option<String>,
}

fn service(capture: &PendingCapture) -> Service {
    let mut spec = capture.spec.clone();
    spec["Name"] = json!(capture.case);
    let body = json!({ "ID": capture.case, "Spec": spec }).to_string();
    let raw: &RawValue = from_str(&body).unwrap();
    json_decoder::service(raw).unwrap()
}

fn tasks(capture: &PendingCapture, service: &Service, nodes: &[Node]) -> Vec<Task> {
    let global = matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob);
    let task = |name: &str, nth: usize, node: Option<&Node>, state, error: &str| Task {
        node: node.map(|node| node.id.clone()),
        reserved: Some(std::sync::Arc::new(service.needs.reserved.clone())),
        error: error.into(),
        desired: if service.mode.is_job() { TaskState::Complete } else { TaskState::Running },
        ..sample::task(&format!("{name}-{nth}"), service, "", state, 5)
    };
    let running = (0..capture.running).map(|nth| task("up", nth, nodes.get(nth), TaskState::Running, ""));
    let open: Vec<&Node> = nodes.iter().filter(|node| node.takes_tasks()).collect();
    let pending = capture.pending.iter().enumerate();
    let pending = pending
        .map(|(nth, error)| task("waits", nth, open.get(nth).copied().filter(|_| global), TaskState::Pending, error));
    running.chain(pending).collect()
}

#[test]
fn the_reasons_of_a_real_engine_follow_from_its_nodes() {
    let captures: Vec<PendingCapture> = from_str(&capture("28.5-pending-reasons.json")).unwrap();
    let by_name: BTreeMap<&str, &PendingCapture> = captures.iter().map(|one| (one.case.as_str(), one)).collect();
    let text = capture("base-nodes.json");
    let listed: Vec<&RawValue> = from_str(&text).unwrap();
    let mut contradicted = Vec::new();
    let mut compared = 0;
    for one in captures.iter().filter(|one| !one.pending.is_empty()) {
        let nodes = listed.iter().map(|raw| {
            let mut node = json_decoder::node(raw).unwrap();
            if one.paused.contains(&node.hostname) {
                node.availability = Availability::Pause;
            }
            node
        });
        let nodes: Vec<Node> = nodes.collect();
        let present: Vec<&PendingCapture> =
            [Some(one), one.beside.as_deref().map(|name| by_name[name])].into_iter().flatten().collect();
        let services: Vec<Service> = present.iter().map(|one| service(one)).collect();
        let mut world = World::default();
        world.apply(Observation::Nodes(nodes.clone()), sample::NOW);
        world.apply(Observation::Services(services.clone()), sample::NOW);
        for (one, service) in present.iter().zip(&services) {
            let seen = Observation::Tasks { service: service.id.clone(), tasks: tasks(one, service, &nodes) };
            world.apply(seen, sample::NOW);
        }
        let found = diagnose(&world, &services[0]);
        assert_eq!(found.pending.iter().map(|reason| reason.tasks).sum::<u64>(), one.pending.len() as u64);
        assert!(found.nodes.iter().all(|node| node.verdict != NodeVerdict::Fits), "{}: {found:#?}", one.case);
        compared += 1;
        if found.pending.iter().any(pinnace_core::placement_diagnosis::PendingReason::is_contradicted) {
            contradicted.push((one.case.as_str(), found));
        }
    }
    assert_eq!(compared, 22);
    let names: Vec<_> = contradicted.iter().map(|(name, _)| *name).collect();
    // Nothing says which nodes can mount a cluster volume, and the diagnosis says that.
    assert_eq!(names, ["CSI cluster volume missing"], "{contradicted:#?}");
    assert!(contradicted[0].1.notes[0].contains("nosuchvol: which nodes can mount it is not known"));
}
