//! Tests that pinnace's model of the scheduler agrees with Docker's reasons for pending tasks, in the simulator and in
//! the lab. Also covers `pinnace why`, and 32-bit ARM nodes.

use std::collections::BTreeMap;

use pinnace_core::diagnosis::placement::{PendingReason, diagnose};
use serde_json::json;

use crate::conformance::lay;
use crate::lab::{self, SpareLab, limit};
use crate::scripts::*;

/// Returns a replica count and spec fields for each scheduler filter except node availability. Each service needs a
/// different `port`.
fn filters(port: u64) -> Vec<(u64, Value)> {
    let template = |members: Value| json!({ "TaskTemplate": members });
    let placed = |placement: Value| template(json!({ "Placement": placement }));
    let port = json!({ "TargetPort": 80, "PublishedPort": port, "PublishMode": "host" });
    vec![
        (1, template(json!({ "Resources": { "Reservations": { "NanoCPUs": 1_000_000_000_000_u64 } } }))),
        (1, template(json!({ "LogDriver": { "Name": "nosuchlog" } }))),
        (4, placed(json!({ "Constraints": ["node.hostname==node-2"] }))),
        (1, placed(json!({ "Platforms": [{ "Architecture": "arm64", "OS": "linux" }] }))),
        (4, json!({ "EndpointSpec": { "Ports": [port] } })),
        (4, placed(json!({ "MaxReplicas": 1 }))),
    ]
}

/// Returns specs that have at least one unschedulable task. The specs cover each form of each filter, and every pair of
/// filters.
fn stuck() -> Vec<(u64, Value)> {
    let template = |members: Value| json!({ "TaskTemplate": members });
    let constraint = |text: &str| template(json!({ "Placement": { "Constraints": [text] } }));
    let reserved = |resources: Value| template(json!({ "Resources": { "Reservations": resources } }));
    let gpu = json!({ "GenericResources": [{ "DiscreteResourceSpec": { "Kind": "gpu", "Value": 1 } }] });
    let mut all = vec![
        (1, constraint("node.platform.arch==amd64")),
        (1, constraint("node.nonsense!=1")),
        (1, constraint("node.labels.nowhere==1")),
        (1, reserved(json!({ "MemoryBytes": 1_u64 << 50 }))),
        (1, reserved(gpu)),
        (1, template(json!({ "Placement": { "Platforms": [{ "Architecture": "AMD64", "OS": "linux" }] } }))),
    ];
    // Skip the constraint, because on its own it leaves a node where the tasks can run.
    let alone = filters(28_473).into_iter().enumerate().filter(|(at, _)| *at != 2);
    all.extend(alone.map(|(_, one)| one));
    let count = filters(0).len();
    for (one, other) in (0..count).flat_map(|one| (one + 1..count).map(move |other| (one, other))) {
        let specs = filters(28_500 + all.len() as u64);
        let (mut replicas, mut members) = specs[one].clone();
        replicas = replicas.max(specs[other].0);
        lay(&mut members, specs[other].1.clone());
        all.push((replicas, members));
    }
    all
}

fn spec(name: &str, image: &str, (replicas, members): (u64, Value)) -> Value {
    let mut spec = json!({ "Name": name, "Mode": { "Replicated": { "Replicas": replicas } } });
    lay(&mut spec, members);
    lay(&mut spec, json!({ "TaskTemplate": { "ContainerSpec": { "Image": image } } }));
    spec
}

/// Waits until Docker has explained the pending tasks of `count` services, and Docker's reasons match pinnace's
/// reasons.
async fn agree(cluster: &Cluster, prefix: &str, count: usize, part: &str) {
    let since = Instant::now();
    loop {
        let world = cluster.world().await.unwrap();
        let services = world.services.values().filter(|service| service.name.starts_with(prefix));
        let found: BTreeMap<&str, Vec<PendingReason>> =
            services.map(|service| (service.name.as_str(), diagnose(&world, service).pending)).collect();
        let is_same = |reason: &PendingReason| reason.engine.contains(part) && !reason.is_contradicted();
        let wrong: Vec<_> =
            found.iter().filter(|(_, reasons)| reasons.is_empty() || !reasons.iter().all(is_same)).collect();
        if found.len() == count && wrong.is_empty() {
            return;
        }
        assert!(since.elapsed() < limit(60), "{} of {count} services, {wrong:#?}", found.len());
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// Posts a body to a simulated engine.
async fn post(swarm: &Swarm, path: &str, query: &[(&str, String)], body: &Value) {
    let asked = HttpRequest {
        method: Method::POST,
        path: path.to_owned(),
        parts: path.split('/').skip(1).map(str::to_owned).collect(),
        query: query.iter().map(|(key, value)| ((*key).to_owned(), value.clone())).collect(),
        headers: HeaderMap::new(),
        body: body.to_string().into(),
    };
    let answer = answer_as_engine(Arc::clone(&swarm.sim), Some("node-1"), asked).await.unwrap();
    assert!(answer.status().is_success(), "{path}: {}", answer.status());
}

/// Returns the path, version and body of a request that pauses a node.
fn paused(node: &Value) -> (String, String, Value) {
    let mut spec = node["Spec"].clone();
    spec["Availability"] = json!("pause");
    (format!("/nodes/{}/update", node["ID"].as_str().unwrap()), node["Version"]["Index"].to_string(), spec)
}

#[tokio::test(start_paused = true)]
async fn the_simulator_says_what_is_computed() {
    let swarm = Swarm::start();
    let stuck = stuck();
    let count = stuck.len();
    for (nth, one) in stuck.into_iter().enumerate() {
        post(&swarm, "/services/create", &[], &spec(&format!("stuck-{nth}"), &swarm.image("app:1").0, one)).await;
    }
    let cluster = swarm.at("node-1").given.cluster;
    agree(&cluster, "stuck-", count, "").await;
    let (_, node) = swarm.ask("node-1", Method::GET, "/nodes/node-3", &[]).await;
    let (path, version, body) = paused(&serde_json::from_str(&node).unwrap());
    post(&swarm, &path, &[("version", version)], &body).await;
    agree(&cluster, "stuck-", count, "1 node not available for new tasks").await;
}

/// This test uses a spare lab, because a paused node would disturb all other tests.
#[tokio::test]
#[ignore = "needs the spare lab"]
async fn a_real_engine_says_what_is_computed() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let image = lab.push("placement/app:1", "sleep", &[]);
    let (engine, prefix) = (lab.engine(1), lab::name("stuck"));
    let stuck = stuck();
    let count = stuck.len();
    for (nth, one) in stuck.into_iter().enumerate() {
        engine.post("/services/create", &spec(&format!("{prefix}-{nth}"), &image.pinned(), one).to_string());
    }
    let given = pinnace_engine::docker::EndpointInputs {
        host_flag: Some(format!("unix://{}", lab.socket(1).display())),
        ..Default::default()
    };
    let cluster = Cluster::new(Docker::new(given.endpoint().unwrap(), true).unwrap(), CredentialStore::default());
    agree(&cluster, &prefix, count, "").await;
    let (path, version, body) = paused(&engine.get("/nodes/node-3"));
    engine.post(&format!("{path}?version={version}"), &body.to_string());
    agree(&cluster, &prefix, count, "1 node not available for new tasks").await;
}

#[tokio::test(start_paused = true)]
async fn the_verb_explains_pending_tasks_and_what_it_cannot_know() {
    let swarm = Swarm::start();
    let image = swarm.image("app:1").0;
    let stack = json!({ "Labels": { "com.docker.stack.namespace": "shop" } });
    for (name, members) in [
        ("shop_big", json!({ "TaskTemplate": { "Resources": { "Reservations": { "MemoryBytes": 1_u64 << 50 } } } })),
        (
            "shop_data",
            json!({ "TaskTemplate": { "ContainerSpec": {
                "Mounts": [{ "Type": "cluster", "Source": "pgdata", "Target": "/data" }] } } }),
        ),
    ] {
        let mut spec = spec(name, &image, (1, members));
        lay(&mut spec, stack.clone());
        post(&swarm, "/services/create", &[], &spec).await;
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    let operator = swarm.at("node-1");
    let said = operator.run(&["why", "shop_big"]).await;
    assert_eq!(said.code, Some(1), "{said:?}");
    for part in [
        "shop_big: 1 task pending: no suitable node (insufficient resources on 3 nodes)",
        "1048576 GiB memory",
        "✖ 10",
        "WHAT WOULD HELP",
        "docker service update --reserve-memory SIZE shop_big",
    ] {
        assert!(said.out.contains(part), "{part}: {}", said.out);
    }
    assert!(!said.out.contains("note:"), "{}", said.out);
    // For a group, `why` lists the services with pending tasks. Docker does not reveal which nodes can mount a cluster
    // volume.
    let said = operator.run(&["why", "stack/shop", "--json"]).await;
    let view = said.json();
    let services = view["services"].as_array().unwrap();
    let names: Vec<_> = services.iter().map(|service| service["name"].as_str().unwrap()).collect();
    assert_eq!((said.code, names), (Some(1), vec!["shop_big", "shop_data"]));
    let nodes = services[1]["nodes"].as_array().unwrap();
    assert!(nodes.len() == 3 && nodes.iter().all(|node| node["verdict"] == "unknown"), "{view:#}");
    assert!(
        services[1]["notes"][0].as_str().unwrap().contains("pgdata, and pinnace cannot tell which nodes support that")
    );
    for (target, code, words) in [
        ("shop_a", 0, "shop_a: ok, 1/1 tasks running"),
        ("storefront", 0, "✓ no service in storefront is failing"),
        ("nothing", 2, ""),
    ] {
        let said = operator.run(&["why", target]).await;
        assert_eq!((said.code, said.out.lines().next().unwrap_or_default()), (Some(code), words), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn boards_with_32_bit_arm_are_updated() {
    let swarm = Swarm::of(include_str!("arm.toml"));
    let operator = swarm.at("mgr-1");
    let (_, new) = swarm.image("edge/agent:1.1.0");
    let tag = "r.example:5000/edge/agent";
    let pins = [format!("seven={tag}:1.1.0"), format!("six={tag}:1.1.0")];
    let said = operator.run(&["apply", "edge", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0"]).await;
    assert_eq!(said.code, Some(0), "{said:?}");
    let running = swarm.tasks(&["edge_seven", "edge_six"]).await;
    assert!(running.len() == 2 && running.iter().all(|(.., image)| *image == new), "{running:?}");
    let spec: Value = serde_json::from_str(&swarm.spec("edge_six").await).unwrap();
    let platforms = &spec["TaskTemplate"]["Placement"]["Platforms"];
    assert_eq!(*platforms, json!([{ "Architecture": "amd64", "OS": "linux" }, { "OS": "linux" }]));

    let findings = async |pin: String| -> Vec<String> {
        let said = operator.run(&["plan", "edge", "--pin", &pin, "--json"]).await;
        let findings = said.json()["findings"].as_array().unwrap().clone();
        let platforms = findings.into_iter().filter(|finding| finding["code"] == "platform-missing");
        platforms.map(|finding| format!("{} {}", finding["severity"], finding["message"])).collect()
    };
    assert_eq!(findings(format!("seven={tag}:1.2.0")).await, [""; 0]);
    let older = findings(format!("six={tag}:1.2.0")).await;
    assert!(older.len() == 1 && older[0].starts_with("\"warning\"") && older[0].contains("pi-6 (armv6l)"), "{older:?}");
    // Without an architecture in the spec, Docker no longer keeps the task off the manager.
    let stray = findings(format!("any={tag}:boards")).await;
    assert!(stray.len() == 1 && stray[0].starts_with("\"warning\"") && stray[0].contains("mgr-1"), "{stray:?}");
}
