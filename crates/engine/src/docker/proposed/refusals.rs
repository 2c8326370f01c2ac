//! What the engine would refuse in the middle of a deploy, as far as one spec shows it (swarmkit's `controlapi`).

use std::collections::BTreeSet;

use pinnace_core::plan::Resource;
use pinnace_core::swarm::{MOUNTS, PublishMode, PublishedPort};
use pinnace_core::text::problem::Problem;
use serde_json::Value;

const LEAST_MEMORY: u64 = 4 << 20;
const LEAST_CPU: u64 = 1_000_000;

pub(super) fn uses_mesh(spec: &Value) -> bool {
    PublishedPort::of_endpoint(&spec["EndpointSpec"]).iter().any(|port| port.mode == PublishMode::Ingress)
}

pub(super) fn of_service(spec: &Value, has_ingress: bool) -> Option<Problem> {
    let list = |path: &str| spec.pointer(path).and_then(Value::as_array).into_iter().flatten();
    let is_below = |member: &str, least: u64| {
        let amounts = ["Limits", "Reservations"].map(|kind| spec["TaskTemplate"]["Resources"][kind][member].as_u64());
        amounts.into_iter().flatten().any(|amount| (1..least).contains(&amount))
    };
    let ports = PublishedPort::of_endpoint(&spec["EndpointSpec"]);
    let is_job = ["ReplicatedJob", "GlobalJob"].iter().any(|mode| spec["Mode"][mode].is_object());
    let mut constraints = list("/TaskTemplate/Placement/Constraints").filter_map(Value::as_str);
    Some(if let Some(port) = repeated(ports.iter().filter_map(|port| port.claim(port.mode))) {
        Problem::new(format!("it publishes port {port} twice"), "remove one from its `ports`")
    } else if let Some(target) = repeated(list(MOUNTS).filter_map(|mount| mount["Target"].as_str())) {
        Problem::new(format!("it has two mounts at {target}"), "remove one from its `volumes`")
    } else if uses_mesh(spec) && spec["EndpointSpec"]["Mode"] == "dnsrr" {
        Problem::new("the routing mesh does not work with `endpoint_mode: dnsrr`", "give its ports `mode: host`")
    } else if uses_mesh(spec) && !has_ingress {
        let hint = "give its ports `mode: host`, or run `docker network create --driver overlay --ingress ingress`";
        Problem::new("it publishes a port, and the swarm has no ingress network", hint)
    } else if is_job && spec["UpdateConfig"].is_object() {
        Problem::new("a job cannot have an update policy", "remove its `update_config`")
    } else if is_below("MemoryBytes", LEAST_MEMORY) {
        Problem::new("its memory is below the engine's minimum of 4 MiB", "write it with a unit, such as `512M`")
    } else if is_below("NanoCPUs", LEAST_CPU) {
        Problem::new("its CPUs are below the engine's minimum of 0.001", "raise its `cpus`")
    } else if let Some(constraint) = constraints.find(|text| !is_constraint(text)) {
        Problem::new(format!("`{constraint}` is not a constraint"), "write `KEY == VALUE` or `KEY != VALUE`")
    } else {
        return of_name(spec, 63, "-_");
    })
}

pub(super) fn size_limit(resource: Resource) -> Option<usize> {
    match resource {
        Resource::Network => None,
        Resource::Secret => Some(511_999),
        Resource::Config => Some(1_023_999),
    }
}

/// For a secret or config that does not exist yet.
pub(super) fn of_resource(resource: Resource, spec: &Value) -> Option<Problem> {
    let limit = size_limit(resource)?;
    let size = spec["Data"].as_str().unwrap_or_default().trim_end_matches('=').len() * 3 / 4;
    if !(1..=limit).contains(&size) && !spec["Driver"].is_object() {
        let why = format!("a {} must have 1 to {limit} bytes, and this one has {size}", resource.word());
        return Some(Problem::new(why, "check its `file`"));
    }
    of_name(spec, 64, "-_.")
}

fn of_name(spec: &Value, longest: usize, signs: &str) -> Option<Problem> {
    let name = spec["Name"].as_str()?;
    let is_letter = |letter: char| letter.is_ascii_alphanumeric();
    let why = if name.len() > longest {
        format!("its name has {} characters, and the engine takes {longest}", name.len())
    } else if name.starts_with(is_letter)
        && name.ends_with(is_letter)
        && name.chars().all(|c| is_letter(c) || signs.contains(c))
    {
        return None;
    } else {
        format!("its name may only have letters and digits, with one of `{signs}` between them")
    };
    Some(Problem::new(why, "rename it in the file"))
}

fn is_constraint(text: &str) -> bool {
    text.split_once("==")
        .or_else(|| text.split_once("!="))
        .is_some_and(|(key, value)| !key.trim().is_empty() && !value.trim().is_empty())
}

fn repeated<T: Ord + Clone>(mut all: impl Iterator<Item = T>) -> Option<T> {
    let mut seen = BTreeSet::new();
    all.find(|entry| !seen.insert(entry.clone()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_refusal_has_a_neighbour_that_passes() {
        let ports = |mode: &str, ports: Value| json!({ "EndpointSpec": { "Mode": mode, "Ports": ports } });
        let task = |template: Value| json!({ "TaskTemplate": template });
        let mounts =
            |other: &str| task(json!({ "ContainerSpec": { "Mounts": [{ "Target": "/a" }, { "Target": other }] } }));
        let memory = |bytes: u64| task(json!({ "Resources": { "Reservations": { "MemoryBytes": bytes } } }));
        let placed = |rule: &str| task(json!({ "Placement": { "Constraints": [rule] } }));
        let mode = |mode: &str| json!({ "Mode": { mode: {} }, "UpdateConfig": {} });
        let http = json!({ "PublishedPort": 80 });
        for (refused, taken) in [
            (
                ports("vip", json!([http, http])),
                ports("vip", json!([http, { "PublishedPort": 80, "Protocol": "udp" }, {}, {}])),
            ),
            (ports("dnsrr", json!([http])), ports("dnsrr", json!([{ "PublishedPort": 80, "PublishMode": "host" }]))),
            (mounts("/a"), mounts("/b")),
            (memory(512), memory(4 << 20)),
            (placed("node.role = manager"), placed("node.role != manager")),
            (mode("GlobalJob"), mode("Global")),
            (json!({ "Name": "a".repeat(64) }), json!({ "Name": "a".repeat(63) })),
            (json!({ "Name": "shop_a.b" }), json!({ "Name": "shop_a-b" })),
        ] {
            assert!(of_service(&refused, true).is_some(), "{refused}");
            assert_eq!(of_service(&taken, true), None);
        }
        assert!(of_service(&ports("vip", json!([http])), false).is_some());
        let is_taken = |kind, letters: usize| of_resource(kind, &json!({ "Data": "A".repeat(letters) })).is_none();
        assert_eq!([0, 682_666, 682_667].map(|letters| is_taken(Resource::Secret, letters)), [false, true, false]);
        assert!(is_taken(Resource::Config, 682_667));
    }
}
