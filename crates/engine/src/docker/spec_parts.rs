//! Splits a spec into parts, and copies parts from one spec to another.
//!
//! A *part* is the unit that a rollback can restore on its own: one environment variable, label, mount, secret or
//! config, or one other field such as the health check. Outside the `docker` module, a part has a fingerprint instead
//! of its value.

use std::collections::BTreeMap;

use pinnace_core::swarm::secret_reference::SecretKind;
use pinnace_core::swarm::{Fingerprint, MOUNTS, PORTS, PartKey, PartReference, SpecPart, TEMPLATE, is_bookkeeping};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::secrets::{self, Secret};
use serde_json::{Map, Value};

use super::shown_settings;
use super::spec_fields::{DEEP, entries, is_empty, words};

pub(super) const LABELS: &str = "/Labels";
pub(super) const CONTAINER_LABELS: &str = "/TaskTemplate/ContainerSpec/Labels";
pub(super) const ENVIRONMENT: &str = "/TaskTemplate/ContainerSpec/Env";
pub(super) const SECRETS: &str = "/TaskTemplate/ContainerSpec/Secrets";
pub(super) const CONFIGS: &str = "/TaskTemplate/ContainerSpec/Configs";
pub(super) const NETWORKS: &str = "/TaskTemplate/Networks";
const COMMAND: &str = "/TaskTemplate/ContainerSpec/Command";
const ARGUMENTS: &str = "/TaskTemplate/ContainerSpec/Args";
const HEALTH_CHECK: &str = "/TaskTemplate/ContainerSpec/Healthcheck";
const LOG_DRIVER: &str = "/TaskTemplate/LogDriver";

/// Splits a task template into parts, sorted by key. The editable fields must already have been removed.
pub(super) fn of_template(template: &Value) -> Vec<SpecPart> {
    let mut parts = Vec::new();
    add_parts(template, TEMPLATE, &mut parts);
    parts.sort_by(|one, other| one.key.cmp(&other.key));
    parts
}

/// Lists the parts of a service spec that its tasks do not store: the published ports and the service labels.
pub(super) fn outer(spec: &Value) -> Vec<SpecPart> {
    let mut parts = Vec::new();
    // Some clients spell out the default endpoint. Treat that as absent.
    let is_default = |ports: &&Value| is_zero(&ports["Ports"]) && ports["Mode"] != "dnsrr";
    for (path, value) in
        [(PORTS, spec.pointer(PORTS).filter(|ports| !is_default(ports))), (LABELS, spec.pointer(LABELS))]
    {
        add_parts(value.unwrap_or(&Value::Null), path, &mut parts);
    }
    parts
}

fn add_parts(value: &Value, path: &str, parts: &mut Vec<SpecPart>) {
    let mut add = |name: String, values: &[&Value]| {
        let fingerprint =
            Fingerprint::of(&values.iter().map(|value| without_zero_fields(value)).collect::<Value>().to_string());
        let references = values.iter().flat_map(|value| references(path, value)).collect();
        let passwords = values.last().map_or_default(|value| Fingerprint::of_secrets(&secrets_of(path, &name, value)));
        parts.push(SpecPart { key: PartKey { path: path.to_owned(), name }, fingerprint, references, passwords });
    };
    if let Some(named) = named_entries(path, value) {
        for (name, values) in named {
            add(name, &values);
        }
    } else if let Some(members) = value.as_object().filter(|_| DEEP.contains(&path)) {
        for (key, inner) in members {
            add_parts(inner, &format!("{path}/{key}"), parts);
        }
    } else if !is_zero(value) {
        add(String::new(), &[value]);
    }
}

/// Finds the secrets in the value of the part `name` at `path`.
fn secrets_of(path: &str, name: &str, value: &Value) -> Vec<Secret> {
    let in_options = |options: &Value| {
        let options = options.as_object().into_iter().flatten();
        options.flat_map(|(name, value)| secrets::in_label(name, value.as_str().unwrap_or_default())).collect()
    };
    let text = value.as_str().unwrap_or_default();
    match path {
        ENVIRONMENT => text.split_once('=').map_or_default(|(name, value)| secrets::in_variable(name, value)),
        LABELS | CONTAINER_LABELS => secrets::in_label(name, text),
        COMMAND | ARGUMENTS => secrets::in_command(&words(value)),
        HEALTH_CHECK => secrets::in_command(&words(&value["Test"])),
        LOG_DRIVER => in_options(&value["Options"]),
        _ => Vec::new(),
    }
}

/// Groups labels, environment variables, mounts, secrets or configs by name. Returns `None` for any other field, which
/// is not split by name.
pub(super) fn named_entries<'a>(path: &str, value: &'a Value) -> Option<BTreeMap<String, Vec<&'a Value>>> {
    let mut named: BTreeMap<String, Vec<&Value>> = BTreeMap::new();
    match path {
        LABELS | CONTAINER_LABELS => {
            for ((name, _), values) in
                entries(Some(value), "").into_iter().filter(|((name, _), _)| !is_bookkeeping(name))
            {
                named.entry(clean(name)).or_default().extend(values);
            }
        }
        ENVIRONMENT | MOUNTS | SECRETS | CONFIGS => {
            for entry in value.as_array().into_iter().flatten() {
                named.entry(entry_name(entry)).or_default().push(entry);
            }
        }
        _ => return None,
    }
    Some(named)
}

/// Returns the name of an environment variable, or the target of a mount, secret or config. Using the target makes a
/// new version of a secret replace the old version.
fn entry_name(entry: &Value) -> String {
    match entry.as_str() {
        // An entry without `=` could be anything, including the remainder of a secret.
        Some(variable) => variable.split_once('=').map_or_default(|(name, _)| clean(name)),
        None => text(entry, "/Target") + &text(entry, "/File/Name"),
    }
}

/// Returns the sanitized string at `path`, or an empty string if there is none.
fn text(value: &Value, path: &str) -> String {
    value.pointer(path).and_then(Value::as_str).map_or_default(clean)
}

fn references(path: &str, value: &Value) -> Vec<PartReference> {
    let file = |kind, key: &str| PartReference::File {
        kind,
        id: text(value, &format!("/{key}ID")),
        name: text(value, &format!("/{key}Name")),
    };
    match path {
        SECRETS => vec![file(SecretKind::Secret, "Secret")],
        CONFIGS => vec![file(SecretKind::Config, "Config")],
        MOUNTS => Some(text(value, "/Source"))
            .filter(|source| !source.is_empty())
            .map(PartReference::Source)
            .into_iter()
            .collect(),
        NETWORKS => value
            .as_array()
            .into_iter()
            .flatten()
            .map(|network| PartReference::Network(text(network, "/Target")))
            .collect(),
        _ => shown_settings::of_part(path, value)
            .into_iter()
            .map(|(of, text)| PartReference::Setting { of, text })
            .collect(),
    }
}

/// Removes empty and zero fields recursively, because the engine treats them as absent.
pub(super) fn without_zero_fields(value: &Value) -> Value {
    match value {
        Value::Object(members) => members
            .iter()
            .filter(|(_, inner)| !is_zero(inner))
            .map(|(key, inner)| (key.clone(), without_zero_fields(inner)))
            .collect(),
        Value::Array(list) => list.iter().map(without_zero_fields).collect(),
        scalar => scalar.clone(),
    }
}

/// True if the value is empty, false or 0. The engine writes such values for fields that a client omitted.
fn is_zero(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.values().all(is_zero),
        _ => is_empty(Some(value)) || *value == false || *value == 0 || *value == "",
    }
}

/// Returns the values of the part `key` in a spec, or an empty list if the spec lacks the part.
pub(super) fn values<'a>(spec: &'a Value, key: &PartKey) -> Vec<&'a Value> {
    let Some(field) = spec.pointer(&key.path) else { return Vec::new() };
    named_entries(&key.path, field).map_or_else(|| vec![field], |mut named| named.remove(&key.name).unwrap_or_default())
}

/// Copies the part `key` from `source` to `spec`. If `source` lacks the part, removes it from `spec`.
pub(super) fn copy_part(spec: &mut Value, source: &Value, key: &PartKey) {
    let (own, earlier) = (spec.pointer(&key.path), source.pointer(&key.path));
    let field = match key.path.as_str() {
        LABELS | CONTAINER_LABELS => {
            let labels = |field: Option<&Value>, is_wanted: bool| {
                let all = field.and_then(Value::as_object).cloned().unwrap_or_default();
                all.into_iter().filter(move |(name, _)| (clean(name) == key.name) == is_wanted)
            };
            Some(labels(own, false).chain(labels(earlier, true)).collect())
        }
        ENVIRONMENT | MOUNTS | SECRETS | CONFIGS => {
            let mut list = own.and_then(Value::as_array).cloned().unwrap_or_default();
            let at = list.iter().position(|entry| entry_name(entry) == key.name).unwrap_or(list.len());
            list.retain(|entry| entry_name(entry) != key.name);
            list.splice(at..at, values(source, key).into_iter().cloned());
            Some(list.into())
        }
        _ => earlier.cloned(),
    };
    set(spec, &key.path, field);
}

/// Sets the field at `path`, and creates missing parents. If `value` is `None`, removes the field.
pub(super) fn set(spec: &mut Value, path: &str, value: Option<Value>) {
    let Some((parents, key)) = path.rsplit_once('/') else { return };
    let Some(value) = value else {
        return drop(spec.pointer_mut(parents).and_then(Value::as_object_mut).and_then(|parent| parent.remove(key)));
    };
    let mut place = spec;
    for name in path.split('/').skip(1) {
        if !place.is_object() {
            *place = Map::new().into();
        }
        place = &mut place[name];
    }
    *place = value;
}

#[cfg(test)]
mod tests {
    use pinnace_core::swarm::PartsHash;
    use serde_json::json;

    use super::*;

    fn template(container: &Value) -> Value {
        json!({ "ContainerSpec": container })
    }

    /// The journal stores this hash, so it must never change.
    #[test]
    fn the_hash_of_parts_stays() {
        let parts = of_template(&template(
            &json!({"Env": ["A=1"], "Args": ["-v"], "Secrets": [{"SecretID": "x", "File": {"Name": "pw"}}]}),
        ));
        assert_eq!(json!(PartsHash::of(&parts)), "59853283c3cee8538a1f33b220b69a27");
    }

    #[test]
    fn templates_that_mean_the_same_have_the_same_parts() {
        let parts = |container: Value| of_template(&json!({ "ContainerSpec": container, "Resources": {} }));
        let plain = parts(json!({"Env": ["A=1", "B=hunter2"], "Privileges": null}));
        let rewritten = json!({"Env": ["B=hunter2", "A=1"], "DNSConfig": {}, "Privileges": {"NoNewPrivileges": false}});
        assert_eq!(plain, parts(rewritten));
        assert_ne!(plain, parts(json!({"Env": ["A=1", "B=other"]})));
        assert_ne!(plain, parts(json!({"Env": ["A=1", "B=hunter2"], "User": "app"})));
        assert!(!format!("{plain:?}{:?}", parts(json!({"Env": ["hunter2"]}))).contains("hunter2"));
    }

    #[test]
    fn order_empty_values_and_bookkeeping_make_no_other_parts() {
        let one = json!({"Env": ["A=1", "B=2"], "Labels": {"com.docker.stack.namespace": "a"}});
        let other = json!({"Env": ["B=2", "A=1"], "DNSConfig": {}, "Init": false});
        assert_eq!(of_template(&template(&one)), of_template(&template(&other)));
        assert_ne!(
            of_template(&template(&json!({"Args": ["ab"]}))),
            of_template(&template(&json!({"Args": ["a", "b"]})))
        );
    }

    #[test]
    fn copying_each_part_gives_the_other_spec() {
        let spec = |container: Value, labels: Value| json!({"Labels": labels, "TaskTemplate": template(&container)});
        let secret = |name: &str| json!([{"SecretName": name, "File": {"Name": "pw"}}]);
        let now =
            spec(json!({"Env": ["A=2", "NEW=1", "bare"], "Secrets": secret("v3"), "User": "x"}), json!({"a": "2"}));
        let earlier =
            spec(json!({"Env": ["OLD=1", "A=1"], "Secrets": secret("v2"), "Args": ["-v"]}), json!({"b": "1"}));
        let parts = |spec: &Value| [of_template(&spec["TaskTemplate"]), outer(spec)].concat();
        let mut mixed = now.clone();
        for part in [parts(&now), parts(&earlier)].concat() {
            copy_part(&mut mixed, &earlier, &part.key);
        }
        assert_eq!(parts(&mixed), parts(&earlier));
        assert!(!format!("{:?}", parts(&now)).contains("bare"));
    }
}
