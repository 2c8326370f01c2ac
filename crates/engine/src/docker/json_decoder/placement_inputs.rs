//! Reads what Swarm's scheduler compares: what nodes offer, and what tasks need.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::swarm::{
    EnginePlugin, NodeDescription, PublishMode, PublishedPort, Resources, RestartLimit, TaskNeeds,
};
use serde_json::Value;

use super::{list, member, nanos, number, text};

/// Reads a node's architecture, resources and plugins, which decide whether a task can be scheduled there.
pub(super) fn offer(node: &Value) -> NodeDescription {
    let plugins = member(node, "/Description/Engine/Plugins").and_then(Value::as_array);
    let plugin = |plugin: &Value| -> EnginePlugin { (text(plugin, "/Type"), text(plugin, "/Name")) };
    NodeDescription {
        architecture: text(node, "/Description/Platform/Architecture"),
        // Every node has memory, so zero means that the resources are unknown.
        resources: member(node, "/Description/Resources").map(resources).filter(|resources| resources.memory > 0),
        plugins: plugins.map(|plugins| plugins.iter().map(plugin).collect()),
    }
}

/// Reads what each task of a service requires from its node, such as reserved resources, plugins and host ports.
pub(super) fn needs(spec: &Value, ports: &[PublishedPort]) -> TaskNeeds {
    let mounts = list(spec, "/TaskTemplate/ContainerSpec/Mounts");
    let of_cluster = mounts.iter().filter(|mount| text(mount, "/Type") == "cluster");
    let drivers = mounts
        .iter()
        .filter(|mount| text(mount, "/Type") == "volume")
        .map(|mount| text(mount, "/VolumeOptions/DriverConfig/Name"))
        .filter(|driver| !driver.is_empty() && driver != "local");
    let log = Some(text(spec, "/TaskTemplate/LogDriver/Name")).filter(|driver| !driver.is_empty() && driver != "none");
    TaskNeeds {
        reserved: member(spec, "/TaskTemplate/Resources").and_then(reserved).unwrap_or_default(),
        plugins: drivers
            .map(|driver| ("Volume".to_owned(), driver))
            .chain(log.map(|driver| ("Log".to_owned(), driver)))
            .collect(),
        ports: ports.iter().filter_map(|port| port.claim(PublishMode::Host)).collect(),
        max_per_node: number(spec, "/TaskTemplate/Placement/MaxReplicas").unwrap_or(0),
        has_preferences: !list(spec, "/TaskTemplate/Placement/Preferences").is_empty(),
        cluster_volumes: of_cluster.map(|mount| text(mount, "/Source")).collect(),
    }
}

/// Returns the name of the log driver if Docker cannot read the service's logs back. That applies to `none`, and to a
/// remote driver with `cache-disabled`.
///
/// The engine then returns no lines and no error (measured on Docker 28.5).
pub(super) fn unreadable_log(spec: &Value) -> Option<String> {
    let driver = text(spec, "/TaskTemplate/LogDriver/Name");
    let has_copy = text(spec, "/TaskTemplate/LogDriver/Options/cache-disabled") != "true";
    match driver.as_str() {
        "none" => Some(driver),
        "" | "json-file" | "local" | "journald" => None,
        _ if has_copy => None,
        _ => Some(driver),
    }
}

/// Reads from a restart policy how many times a task is replaced. Returns `None` if there is no limit, so that a task
/// is always replaced after its node stops.
pub(super) fn restart_limit(policy: &Value) -> Option<RestartLimit> {
    let attempts = number(policy, "/MaxAttempts").filter(|attempts| *attempts > 0);
    if text(policy, "/Condition") == "none" {
        return Some(RestartLimit { attempts: 0, window: Duration::ZERO });
    }
    Some(RestartLimit { attempts: attempts?, window: nanos(policy, "/Window").unwrap_or_default() })
}

/// Reads the reservations from a task template's `Resources`. Returns `None` if nothing is reserved.
pub(super) fn reserved(value: &Value) -> Option<Resources> {
    Some(resources(value.get("Reservations")?)).filter(|resources| !resources.is_empty())
}

fn resources(value: &Value) -> Resources {
    let mut generic: BTreeMap<String, u64> = BTreeMap::new();
    for item in list(value, "/GenericResources") {
        // A named resource counts as one unit, such as a GPU that is identified by its serial number.
        let (spec, count) = match (item.get("DiscreteResourceSpec"), item.get("NamedResourceSpec")) {
            (Some(spec), _) => (spec, number(spec, "/Value").unwrap_or(0)),
            (None, Some(spec)) => (spec, 1),
            (None, None) => continue,
        };
        let sum = generic.entry(text(spec, "/Kind")).or_default();
        *sum = sum.saturating_add(count);
    }
    Resources {
        nano_cpus: number(value, "/NanoCPUs").unwrap_or(0),
        memory: number(value, "/MemoryBytes").unwrap_or(0),
        generic,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::docker::fake_engine::capture;

    #[test]
    fn what_a_captured_node_offers() {
        let nodes: Value = serde_json::from_str(&capture("base-nodes.json")).unwrap();
        let offer = offer(&nodes[0]);
        assert_eq!(offer.architecture, "x86_64");
        let resources = offer.resources.unwrap();
        assert_eq!((resources.nano_cpus, resources.memory), (2_000_000_000, 25_276_514_304));
        assert!(offer.plugins.unwrap().contains(&("Volume".to_owned(), "local".to_owned())));
        assert_eq!(super::offer(&json!({"Description": {"Resources": {}}})), NodeDescription::default());
    }

    #[test]
    fn what_tasks_need() {
        let needs = |spec: &Value| needs(spec, &super::super::ports(spec));
        let needs = needs(&json!({
            "EndpointSpec": {"Ports": [
                {"PublishMode": "host", "PublishedPort": 5432, "Protocol": "tcp"},
                {"PublishMode": "host", "TargetPort": 80},
                {"PublishMode": "ingress", "PublishedPort": 80}]},
            "TaskTemplate": {
                "LogDriver": {"Name": "gelf"},
                "Placement": {"MaxReplicas": 2},
                "Resources": {"Limits": {"NanoCPUs": 9}, "Reservations": {"NanoCPUs": 5, "GenericResources": [
                    {"DiscreteResourceSpec": {"Kind": "ssd", "Value": 3}}, {"NamedResourceSpec": {"Kind": "gpu", "Value": "a"}},
                    {"NamedResourceSpec": {"Kind": "gpu", "Value": "b"}}]}},
                "ContainerSpec": {"Mounts": [
                    {"Type": "volume", "VolumeOptions": {"DriverConfig": {"Name": "rexray"}}},
                    {"Type": "volume", "Source": "pg", "VolumeOptions": {"DriverConfig": {"Name": "local"}}}, {"Type": "bind"},
                    {"Type": "cluster", "Source": "pgdata"}]}}}));
        assert_eq!(needs.ports, [pinnace_core::swarm::Port { number: 5432, protocol: "tcp".into() }]);
        assert_eq!((needs.max_per_node, needs.reserved.nano_cpus), (2, 5));
        assert_eq!(needs.reserved.generic, [("gpu".to_owned(), 2), ("ssd".to_owned(), 3)].into());
        assert_eq!(needs.cluster_volumes, ["pgdata"]);
        assert_eq!(needs.plugins, [("Volume".into(), "rexray".into()), ("Log".into(), "gelf".into())]);
        assert_eq!(super::needs(&json!({"TaskTemplate": null}), &[]), TaskNeeds::default());
        assert_eq!(reserved(&json!({"Reservations": {}})), None);
    }

    #[test]
    fn what_limits_replacements() {
        let limit = |policy: Value| restart_limit(&policy).map(|limit| (limit.attempts, limit.window.as_secs()));
        assert_eq!(limit(Value::Null), None);
        assert_eq!(limit(json!({"Condition": "on-failure", "MaxAttempts": 0})), None);
        assert_eq!(limit(json!({"Condition": "none", "MaxAttempts": 3})), Some((0, 0)));
        assert_eq!(limit(json!({"MaxAttempts": 2, "Window": 60_000_000_000_u64})), Some((2, 60)));
    }

    use pinnace_core::diagnosis::placement::{NodeVerdict, diagnose};
    use pinnace_core::sample;
    use pinnace_core::swarm::{Availability, Node, Service, ServiceMode, Task, TaskState};
    use pinnace_core::world::{Observation, World};
    use serde::Deserialize;
    use serde_json::value::RawValue;
    use serde_json::{Value, from_str};

    use crate::docker::json_decoder;

    /// A service whose tasks Docker Engine 28.5.2 could not place on three nodes of 2 CPUs.
    #[derive(Deserialize)]
    struct PendingCapture {
        case: String,
        /// The nodes that were paused.
        paused: Vec<String>,
        spec: Value,
        /// The number of the service's tasks that ran, each on a different node.
        running: usize,
        /// The error messages of the service's pending tasks.
        pending: Vec<String>,
        /// The name of another case whose service ran at the same time.
        beside: Option<String>,
    }

    fn service(capture: &PendingCapture) -> Service {
        let mut spec = capture.spec.clone();
        spec["Name"] = json!(capture.case);
        let body = json!({ "ID": capture.case, "Spec": spec }).to_string();
        let raw: &RawValue = from_str(&body).unwrap();
        json_decoder::service(raw, json_decoder::ClockOffset::default()).unwrap()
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
        let pending = pending.map(|(nth, error)| {
            task("waits", nth, open.get(nth).copied().filter(|_| global), TaskState::Pending, error)
        });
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
                let mut node = json_decoder::node(raw, json_decoder::ClockOffset::default()).unwrap();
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
            if found.pending.iter().any(pinnace_core::diagnosis::placement::PendingReason::is_contradicted) {
                contradicted.push((one.case.as_str(), found));
            }
        }
        assert_eq!(compared, 22);
        let names: Vec<_> = contradicted.iter().map(|(name, _)| *name).collect();
        // The API does not show which nodes can mount a cluster volume, and the diagnosis admits that.
        assert_eq!(names, ["CSI cluster volume missing"], "{contradicted:#?}");
        assert!(contradicted[0].1.notes[0].contains("nosuchvol, and pinnace cannot tell which nodes support that"));
    }
}
