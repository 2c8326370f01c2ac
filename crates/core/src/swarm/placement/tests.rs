//! Table tests of the scheduler's rules.

use super::*;
use crate::sample;
use crate::swarm::{Availability, SpecField};

/// Returns a node with 2 CPUs, 4 GB and the usual plugins.
fn node(name: &str) -> Node {
    let mut node = sample::node(name);
    node.offer.resources = Some(Resources { nano_cpus: 2_000_000_000, memory: 4 << 30, ..Resources::default() });
    node.offer.plugins = Some([("Volume".to_owned(), "local".to_owned()), ("Log".into(), "gelf:latest".into())].into());
    node
}

/// Returns a service that needs everything that the filters look at, and fits on [`node`] once.
fn demanding() -> Service {
    let mut service = sample::service("db", "r/db:1");
    service.needs = TaskNeeds {
        reserved: Resources { memory: 5 << 29, ..Resources::default() },
        plugins: vec![("Log".into(), "gelf".into()), ("Network".into(), "weave".into())],
        ports: vec![HostModePort { number: 5432, protocol: "tcp".into() }],
        max_per_node: 1,
        local_data: Vec::new(),
        cluster_volumes: Vec::new(),
    };
    service
}

fn platforms(value: Value) -> EditableFields {
    let field = SpecField { path: PLATFORMS.to_owned(), value: Some(value), alone: false };
    EditableFields { platforms: field, ..sample::places("r/db:1") }
}

#[test]
fn the_first_filter_that_refuses_is_named() {
    // All filters refuse at first; each step satisfies the next one.
    let mut node = node("a");
    node.availability = Availability::Drain;
    let other = Service { id: "other-id".into(), ..demanding() };
    let mut task = sample::task("t1", &other, "a", TaskState::Running, 60);
    task.reserved = Some(std::sync::Arc::new(other.needs.reserved.clone()));
    let mut service = demanding();
    service.needs.plugins.push(("Volume".into(), "rexray".into()));
    service.constraints = vec!["node.role==manager".into(), "node.labels.disk==ssd".into()];
    let arm = platforms(serde_json::json!([{"Architecture": "arm64", "OS": "linux"}]));
    let tasks = [task];
    let loads = NodeLoads::new([(&other, &tasks[..])].into_iter());
    let refusal = |node: &Node, service: &Service, places| {
        loads.refusal(node, service, places, OwnTasks::Stay).map(|refusal| refusal.to_string()).unwrap_or_default()
    };
    assert_eq!(refusal(&node, &service, &arm), "accepts no new tasks");
    node.availability = Availability::Active;
    assert_eq!(refusal(&node, &service, &arm), "1 GiB of memory short");
    service.needs.reserved.memory = 3 << 29;
    assert_eq!(refusal(&node, &service, &arm), "no volume plugin `rexray`");
    service.needs.plugins.pop();
    assert_eq!(refusal(&node, &service, &arm), "does not satisfy node.labels.disk==ssd");
    node.labels.insert("disk".into(), "ssd".into());
    assert_eq!(refusal(&node, &service, &arm), "another platform");
    let any = sample::places("r/db:1");
    assert_eq!(refusal(&node, &service, &any), "port 5432/tcp in use");
    service.needs.ports[0].protocol = "udp".into();
    assert_eq!(refusal(&node, &service, &any), "");
}

#[test]
fn a_service_frees_its_own_place_only_if_its_task_leaves() {
    let service = demanding();
    let places = &service.places;
    let mut task = sample::task("t1", &service, "a", TaskState::Running, 60);
    task.reserved = Some(std::sync::Arc::new(service.needs.reserved.clone()));
    let tasks = [task.clone()];
    let loads = NodeLoads::new([(&service, &tasks[..])].into_iter());
    let short = Refusal::Resources(vec![Shortage { kind: ResourceKind::Memory, by: 1 << 30 }]);
    assert_eq!(loads.refusal(&node("a"), &service, places, OwnTasks::Stay), Some(short));
    assert_eq!(loads.refusal(&node("a"), &service, places, OwnTasks::Leave), None);
    assert_eq!((loads.room(&node("a"), &service, places), loads.room(&node("b"), &service, places)), (1, 1));
    let mut spread = sample::service("db", "r/db:1");
    spread.needs.max_per_node = 1;
    assert_eq!(loads.refusal(&node("a"), &spread, places, OwnTasks::Stay), Some(Refusal::MaxPerNode(1)));
    // A task that is stopping frees its place too, and one that waits for room has none yet.
    let stopping = Task { desired: TaskState::Shutdown, ..task.clone() };
    for task in [stopping, Task { state: TaskState::Pending, ..task }] {
        let tasks = [task];
        let loads = NodeLoads::new([(&service, &tasks[..])].into_iter());
        assert_eq!(loads.refusal(&node("a"), &service, places, OwnTasks::Stay), None);
    }
}

#[test]
fn platforms_are_compared_as_the_scheduler_does() {
    for (architecture, os, reported, fits) in [
        ("amd64", "linux", "x86_64", true),
        ("x86_64", "linux", "amd64", true),
        ("arm64", "linux", "aarch64", true),
        ("AMD64", "linux", "x86_64", false),
        ("amd64", "Linux", "x86_64", false),
        ("arm", "linux", "armv7l", false),
        ("", "linux", "armv7l", true),
        ("386", "linux", "i686", false),
        ("unknown", "unknown", "x86_64", false),
        ("amd64", "", "x86_64", true),
    ] {
        let mut node = node("a");
        node.offer.architecture = reported.to_owned();
        let places = platforms(serde_json::json!([{"Architecture": architecture, "OS": os, "Variant": "v9"}]));
        assert_eq!(admits(&places, &node), fits, "{os}/{architecture} on {reported}");
    }
    assert!(admits(&platforms(serde_json::json!([])), &node("a")));
    let two = serde_json::json!([{"Architecture": "arm64", "OS": "linux"}, {"Architecture": "amd64", "OS": "linux"}]);
    assert!(admits(&platforms(two), &node("a")));
}
