//! Normalizes service specs.
//!
//! `as_stored` predicts how the engine changes a posted spec when it stores it. `canonical` returns a form in which
//! equivalent specs are equal.

use pinnace_core::swarm::PLATFORMS;
use serde_json::{Value, json};

use crate::docker::client::is_older;
use crate::docker::spec_parts::{CONFIGS, ENVIRONMENT, NETWORKS, SECRETS};

/// The defaults that the engine fills in, as the object's path, the field and the default value.
const DEFAULTS: [(&str, &str, &str); 11] = [
    ("/TaskTemplate", "Runtime", "container"),
    ("/TaskTemplate/ContainerSpec", "Isolation", "default"),
    ("/TaskTemplate/ContainerSpec/Mounts", "Type", "bind"),
    ("/TaskTemplate/RestartPolicy", "Condition", "any"),
    ("/UpdateConfig", "FailureAction", "pause"),
    ("/UpdateConfig", "Order", "stop-first"),
    ("/RollbackConfig", "FailureAction", "pause"),
    ("/RollbackConfig", "Order", "stop-first"),
    ("/EndpointSpec", "Mode", "vip"),
    ("/EndpointSpec/Ports", "Protocol", "tcp"),
    ("/EndpointSpec/Ports", "PublishMode", "ingress"),
];

/// The fields for which the engine accepts any string, each with the values that it recognizes in any letter case.
/// Other values become the default.
const LENIENT: [(&str, &[&str]); 3] =
    [("Isolation", &["process", "hyperv"]), ("Protocol", &["udp", "sctp"]), ("PublishMode", &["host"])];

/// The first API version that keeps a field, and the field's key in a stack file. `None` if no engine keeps the field.
type KeptSince = Option<(&'static str, &'static str)>;

/// The fields that the engine drops silently, each after the path of its object.
const DROPPED: [(&str, &str, KeptSince); 7] = [
    ("/TaskTemplate/ContainerSpec/Mounts", "Consistency", None),
    ("/TaskTemplate/ContainerSpec/Mounts", "ImageOptions", None),
    ("/TaskTemplate/ContainerSpec/Healthcheck", "StartInterval", Some(("1.44", "healthcheck.start_interval"))),
    ("/TaskTemplate/ContainerSpec/Mounts/VolumeOptions", "Subpath", Some(("1.45", "volume.subpath"))),
    ("/TaskTemplate/ContainerSpec", "OomScoreAdj", Some(("1.46", "oom_score_adj"))),
    ("/TaskTemplate/Resources", "SwapBytes", Some(("1.52", "memswap_limit"))),
    ("/TaskTemplate/Resources", "MemorySwappiness", Some(("1.52", "mem_swappiness"))),
];

/// The fields whose zero values must be kept when a spec is normalized, because zero differs from absent or because the
/// content is user-defined.
const EXACT: [&str; 11] = [
    "Init",
    "StopGracePeriod",
    "Delay",
    "SwapBytes",
    "MemorySwappiness",
    "Mode",
    "Labels",
    "Options",
    "Sysctls",
    "DriverOpts",
    "Runtime",
];

/// The paths of the lists that refer to networks, secrets and configs, each with the field that holds the id.
pub(super) const REFERENCES: [(&str, &str); 3] = [(NETWORKS, "Target"), (SECRETS, "SecretID"), (CONFIGS, "ConfigID")];

/// The path of the credential spec, whose `Config` field repeats the id of one of the service's configs.
pub(super) const CREDENTIALS: &str = "/TaskTemplate/ContainerSpec/Privileges/CredentialSpec";

/// Returns all objects at `path`. Where the path passes through a list, every entry is followed.
pub(super) fn objects<'a>(spec: &'a mut Value, path: &str) -> Vec<&'a mut Value> {
    let mut found = vec![spec];
    for key in path.split('/').skip(1) {
        let inner = found.into_iter().filter_map(|value| value.get_mut(key));
        found = inner
            .flat_map(|value| if let Value::Array(list) = value { list.iter_mut().collect() } else { vec![value] })
            .collect();
    }
    found.retain(|value| value.is_object());
    found
}

/// Changes a spec as an engine with API version `api` does when storing it: fills in the defaults, and drops
/// unsupported fields.
pub(super) fn as_stored(spec: &mut Value, api: &str) {
    fill_in(spec);
    for (path, member, _) in DROPPED.iter().filter(|(.., since)| since.is_none_or(|(since, _)| is_older(api, since))) {
        for object in objects(spec, path).into_iter().filter_map(Value::as_object_mut) {
            object.remove(*member);
        }
    }
}

/// Lists the stack file's keys that `spec` sets, and that only an engine newer than the API version `api` keeps.
pub(super) fn too_new(spec: &Value, api: &str) -> Vec<&'static str> {
    let mut spec = canonical(spec);
    let keys = DROPPED.into_iter().filter_map(|(path, member, since)| {
        let (_, key) = since.filter(|(since, _)| is_older(api, since))?;
        objects(&mut spec, path).iter().any(|object| object.get(member).is_some()).then_some(key)
    });
    keys.collect()
}

fn fill_in(spec: &mut Value) {
    fill(spec, "", "EndpointSpec", &json!({}));
    for (path, member, default) in DEFAULTS {
        for object in objects(spec, path) {
            let word = object[member].as_str().filter(|word| !word.is_empty()).unwrap_or(default);
            let stored = match LENIENT.iter().find(|(lenient, _)| *lenient == member) {
                Some((_, known)) => known.iter().find(|known| known.eq_ignore_ascii_case(word)).unwrap_or(&default),
                None => word,
            };
            object[member] = stored.to_owned().into();
        }
    }
    fill(spec, "/TaskTemplate/RestartPolicy", "MaxAttempts", &json!(0));
    fill(spec, "/Mode/Replicated", "Replicas", &json!(1));
    fill(spec, "/Mode/ReplicatedJob", "MaxConcurrent", &json!(1));
    let at_once = spec.pointer("/Mode/ReplicatedJob/MaxConcurrent").cloned().unwrap_or_default();
    fill(spec, "/Mode/ReplicatedJob", "TotalCompletions", &at_once);
}

fn fill(spec: &mut Value, path: &str, member: &str, default: &Value) {
    for object in objects(spec, path).into_iter().filter(|object| object[member].is_null()) {
        object[member] = default.clone();
    }
}

/// Normalizes a spec so that equivalent specs compare equal. Fills in defaults, removes empty values, and sorts the
/// lists whose order does not matter.
pub(in crate::docker) fn canonical(spec: &Value) -> Value {
    let mut spec = spec.clone();
    fill_in(&mut spec);
    if let Some(Value::Array(platforms)) = spec.pointer_mut(PLATFORMS) {
        // Attestations are listed as images of an unknown platform.
        platforms.retain(|platform| platform["OS"] != "unknown");
    }
    prune(&mut spec);
    if let Some(Value::Array(variables)) = spec.pointer_mut(ENVIRONMENT) {
        // Sort stably and by name only, because the later of two variables with the same name wins.
        variables.sort_by_cached_key(|entry| entry.as_str().and_then(|text| text.split('=').next()).map(str::to_owned));
    }
    for path in [PLATFORMS, SECRETS, CONFIGS] {
        if let Some(Value::Array(list)) = spec.pointer_mut(path) {
            list.sort_by_cached_key(|entry| entry.get("File").unwrap_or(entry).to_string());
            list.dedup();
        }
    }
    spec
}

fn prune(value: &mut Value) {
    match value {
        Value::Array(list) => list.iter_mut().for_each(prune),
        Value::Object(members) => members.retain(|key, inner| {
            let is_exact = EXACT.contains(&key.as_str());
            if !is_exact {
                prune(inner);
            }
            match inner {
                Value::Null => false,
                Value::Array(list) => !list.is_empty(),
                Value::Object(members) => !members.is_empty(),
                scalar => is_exact || !(*scalar == false || *scalar == 0 || *scalar == ""),
            }
        }),
        _ => {}
    }
}

pub(super) fn ids(spec: &Value) -> Vec<String> {
    let of = |(path, member): (&str, &'static str)| {
        spec.pointer(path)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .filter_map(move |entry| entry[member].as_str())
    };
    REFERENCES.into_iter().flat_map(of).map(str::to_owned).collect()
}

/// Returns the canonical form of a spec, with every network, secret and config id that is not in `known` set to null.
pub(super) fn without_new_ids(spec: &Value, known: &[String]) -> Value {
    let mut spec = canonical(spec);
    for (path, member) in REFERENCES.into_iter().chain([(CREDENTIALS, "Config")]) {
        for entry in objects(&mut spec, path).into_iter().filter(|entry| known.iter().all(|id| entry[member] != **id)) {
            entry[member] = Value::Null;
        }
    }
    spec
}
