//! Predicts what the engine would reject in the middle of a deploy, so that the deploy can stop before its first write.
//!
//! No option overrides a refusal, so each rule must be certain. `tests/it/changes/deploys/refusals.rs` sends a valid
//! and an invalid case for every rule to a real engine. Mistakes that the Docker CLI rejects never get here, and
//! `pinnace_core::planner::check` checks conflicts between services.
//!
//! Start at `of_service`. `fields` checks single values, `networks` checks networks, and `templates` checks Go
//! templates.

mod fields;
mod networks;
mod templates;

use std::collections::BTreeSet;

pub(super) use networks::Networks;
use pinnace_core::plan::Resource;
use pinnace_core::swarm::{MOUNTS, PublishMode, PublishedPort};
use pinnace_core::text::problem::Problem;
use serde_json::Value;

use crate::docker::ServiceRevision;
use crate::docker::spec_parts::NETWORKS;

/// Lists the reasons why the engine would reject a spec, each paired with the service's name.
///
/// A problem that the current spec (`now`) also has is ignored, because the engine has evidently accepted it.
pub(super) fn of_service(spec: &Value, now: Option<&ServiceRevision>, networks: &Networks) -> Vec<(String, Problem)> {
    let name = spec["Name"].as_str().unwrap_or_default();
    let accepted = now.map_or_default(|now| of_spec(&now.spec, networks));
    let refusals = of_spec(spec, networks).into_iter().filter(|refusal| !accepted.contains(refusal));
    refusals.map(|refusal| (name.to_owned(), refusal)).collect()
}

fn of_spec(spec: &Value, networks: &Networks) -> Vec<Problem> {
    let mut found = fields::refusals(spec);
    found.extend(templates::refusals(spec));
    found.extend(of_ports(spec, networks));
    let targets = |path| values_at(spec, path).into_iter().filter_map(|entry| entry["Target"].as_str());
    found.extend(targets(NETWORKS).filter_map(|target| networks.refusal_to_join(target)));
    if let Some(target) = repeated(targets(MOUNTS)) {
        found.push(Problem::new(format!("`volumes` has two mounts at {target}"), "remove one of them"));
    }
    let is_job = ["ReplicatedJob", "GlobalJob"].iter().any(|mode| spec["Mode"][mode].is_object());
    if is_job && spec["UpdateConfig"].is_object() {
        found.push(Problem::new("a job cannot have an update policy", "remove its `update_config`"));
    }
    found.extend(SERVICE_NAME.refusal(spec));
    found
}

fn of_ports(spec: &Value, networks: &Networks) -> Option<Problem> {
    let ports = PublishedPort::of_endpoint(&spec["EndpointSpec"]);
    if let Some(port) = repeated(ports.iter().filter_map(|port| port.claim(port.mode))) {
        return Some(Problem::new(format!("`ports` publishes port {port} twice"), "remove one of them"));
    }
    if ports.iter().all(|port| port.mode != PublishMode::Ingress) {
        return None;
    }
    if spec["EndpointSpec"]["Mode"] == "dnsrr" {
        let why = "the routing mesh does not work with `endpoint_mode: dnsrr`";
        return Some(Problem::new(why, "set `mode: host` on the service's ports"));
    }
    let hint =
        "set `mode: host` on the service's ports, or run `docker network create --driver overlay --ingress ingress`";
    (!networks.has_ingress())
        .then(|| Problem::new("the service publishes a port, but the swarm has no ingress network", hint))
}

pub(super) fn size_limit(resource: Resource) -> Option<usize> {
    match resource {
        Resource::Network => None,
        Resource::Secret => Some(511_999),
        Resource::Config => Some(1_023_999),
    }
}

/// Returns the reason why the engine would refuse to create a secret or config: its size or its name.
pub(super) fn of_resource(resource: Resource, spec: &Value) -> Option<Problem> {
    let limit = size_limit(resource)?;
    let size = spec["Data"].as_str().unwrap_or_default().trim_end_matches('=').len() * 3 / 4;
    if !(1..=limit).contains(&size) && !spec["Driver"].is_object() {
        let why = format!("a {} must have 1 to {limit} bytes, and this one has {size}", resource.word());
        return Some(Problem::new(why, "check its `file`"));
    }
    SECRET_NAME.refusal(spec)
}

struct NameRule {
    longest: usize,
    /// The punctuation that is allowed inside a name, between letters and digits.
    signs: &'static str,
}

/// The engine's rule for the names of services and networks.
const SERVICE_NAME: NameRule = NameRule { longest: 63, signs: "-_" };
/// The engine's rule for the names of secrets and configs.
const SECRET_NAME: NameRule = NameRule { longest: 64, signs: "-_." };

impl NameRule {
    fn refusal(&self, spec: &Value) -> Option<Problem> {
        let Self { longest, signs } = *self;
        let name = spec["Name"].as_str()?;
        let is_letter = |letter: char| letter.is_ascii_alphanumeric();
        let why = if name.len() > longest {
            format!("the name has {} characters, but Docker allows at most {longest}", name.len())
        } else if name.starts_with(is_letter)
            && name.ends_with(is_letter)
            && name.chars().all(|c| is_letter(c) || signs.contains(c))
        {
            return None;
        } else {
            format!("the name may only contain letters and digits, with one of `{signs}` between them")
        };
        Some(Problem::new(why, "change the name in the stack file"))
    }
}

/// Returns all non-null values at `path`. Where the path passes through a list, every entry is followed.
fn values_at<'a>(spec: &'a Value, path: &str) -> Vec<&'a Value> {
    let entries = |value: &'a Value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let descend =
        |found: Vec<&'a Value>, key| found.iter().filter_map(|value| value.get(key)).flat_map(entries).collect();
    let mut found = path.split('/').skip(1).fold(vec![spec], descend);
    found.retain(|value| !value.is_null());
    found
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
        let networks = Networks(vec![json!({ "Ingress": true })]);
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
            assert_eq!(of_spec(&refused, &networks).len(), 1, "{refused}");
            assert_eq!(of_spec(&taken, &networks), []);
        }
        assert!(!of_spec(&ports("vip", json!([http])), &Networks::default()).is_empty());
        let is_taken = |kind, letters: usize| of_resource(kind, &json!({ "Data": "A".repeat(letters) })).is_none();
        assert_eq!([0, 682_666, 682_667].map(|letters| is_taken(Resource::Secret, letters)), [false, true, false]);
        assert!(is_taken(Resource::Config, 682_667));
    }
}
