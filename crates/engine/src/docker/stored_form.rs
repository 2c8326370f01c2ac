//! What the engine makes of a posted spec, and the form in which two specs are equal if they mean the same.

use pinnace_core::swarm::PLATFORMS;
use serde_json::{Value, json};

use crate::docker::client::is_older;
use crate::docker::spec_parts::{CONFIGS, ENVIRONMENT, NETWORKS, SECRETS};

/// What the engine fills in: in which objects, which member, and its value.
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

/// The members in which the engine accepts any word. It knows these words in upper and lower case, and takes the default for the rest.
const LENIENT: [(&str, &[&str]); 3] =
    [("Isolation", &["process", "hyperv"]), ("Protocol", &["udp", "sctp"]), ("PublishMode", &["host"])];

/// What the engine drops silently, each with the API version from which it is kept, if there is one.
const DROPPED: [(&str, &str, Option<&str>); 7] = [
    ("/TaskTemplate/ContainerSpec/Mounts", "Consistency", None),
    ("/TaskTemplate/ContainerSpec/Mounts", "ImageOptions", None),
    ("/TaskTemplate/ContainerSpec/Healthcheck", "StartInterval", Some("1.44")),
    ("/TaskTemplate/ContainerSpec/Mounts/VolumeOptions", "Subpath", Some("1.45")),
    ("/TaskTemplate/ContainerSpec", "OomScoreAdj", Some("1.46")),
    ("/TaskTemplate/Resources", "SwapBytes", Some("1.52")),
    ("/TaskTemplate/Resources", "MemorySwappiness", Some("1.52")),
];

/// The members whose zero is not the same as their absence, and those whose content is the user's own.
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

/// The lists that refer to something by its id, each with the member that has it.
pub(super) const REFERENCES: [(&str, &str); 3] = [(NETWORKS, "Target"), (SECRETS, "SecretID"), (CONFIGS, "ConfigID")];

/// Its member `Config` repeats the id of one of the configs.
pub(super) const CREDENTIALS: &str = "/TaskTemplate/ContainerSpec/Privileges/CredentialSpec";

/// Returns the objects at a path, which leads through all entries of a list.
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

/// Turns a posted spec into the one that an engine with this API version stores.
pub(super) fn as_stored(spec: &mut Value, api: &str) {
    fill_in(spec);
    for (path, member, _) in DROPPED.iter().filter(|(.., since)| since.is_none_or(|since| is_older(api, since))) {
        for object in objects(spec, path).into_iter().filter_map(Value::as_object_mut) {
            object.remove(*member);
        }
    }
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

/// Returns a spec without what clients write differently: empty values, and the order of what has none.
pub(in crate::docker) fn canonical(spec: &Value) -> Value {
    let mut spec = spec.clone();
    fill_in(&mut spec);
    if let Some(Value::Array(platforms)) = spec.pointer_mut(PLATFORMS) {
        // Attestations are listed as images of an unknown platform.
        platforms.retain(|platform| platform["OS"] != "unknown");
    }
    prune(&mut spec);
    if let Some(Value::Array(variables)) = spec.pointer_mut(ENVIRONMENT) {
        // Of two with one name, the later one counts.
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

/// Returns the ids of the networks, secrets and configs of a spec.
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

/// Returns the canonical form without any ids but these.
pub(super) fn without_new_ids(spec: &Value, known: &[String]) -> Value {
    let mut spec = canonical(spec);
    for (path, member) in REFERENCES.into_iter().chain([(CREDENTIALS, "Config")]) {
        for entry in objects(&mut spec, path).into_iter().filter(|entry| known.iter().all(|id| entry[member] != **id)) {
            entry[member] = Value::Null;
        }
    }
    spec
}
