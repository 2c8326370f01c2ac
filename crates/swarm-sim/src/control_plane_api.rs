//! Serves the HTTP API of pgEdge's control plane. Start at [`answer`].
//!
//! The pitfalls of the real API are reproduced:
//!
//! - An update replaces the whole spec.
//! - A spec is returned without its secrets, and with `memory` rounded.
//! - Every update has to include the Azure key again.
//! - Versions before 0.10 ignore images in the spec.
//! - Versions before 0.11 lose the secrets that an update omits.
//! - A task is cancelled with a GET request.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::http::HttpRequest;
use crate::world::control_plane::{ControlPlaneTask, inherit_versions, of_node, version_of};
use crate::world::time::rfc3339;
use crate::world::{World, list};

type Answer = Result<Value, (u16, &'static str, String)>;

fn invalid(message: impl Into<String>) -> Answer {
    Err((400, "invalid_input", message.into()))
}

fn not_found<T>() -> Result<T, (u16, &'static str, String)> {
    Err((404, "not_found", "not found".to_owned()))
}

/// Returns the HTTP status and body for a request, or `None` if the world has no control plane.
pub fn answer(world: &mut World, asked: &HttpRequest) -> Option<(u16, Value)> {
    let plane = world.control_plane.clone()?;
    let parts: Vec<&str> = asked.parts.iter().map(String::as_str).collect();
    let answer = match parts[..] {
        ["v1", "version"] => {
            Ok(json!({ "version": plane.version, "revision": "sim", "revision_time": rfc3339(0), "arch": "amd64" }))
        }
        ["v1", "hosts"] => {
            let versions: Vec<Value> = plane
                .manifest
                .keys()
                .map(|version| json!({ "postgres_version": version, "spock_version": "5" }))
                .collect();
            let parts = plane.databases.values().flat_map(|database| list(&database.spec["nodes"]));
            let ids: BTreeSet<&str> =
                parts.flat_map(|node| list(&node["host_ids"])).filter_map(Value::as_str).collect();
            let host = |id: &str| {
                let state = if plane.unreachable.iter().any(|host| host == id) { "unreachable" } else { "healthy" };
                json!({ "id": id, "orchestrator": "swarm", "data_dir": "/data", "peer_addresses": [id], "client_addresses": [id],
                    "status": { "state": state, "updated_at": rfc3339(world.now()), "components": {} }, "supported_pgedge_versions": versions })
            };
            Ok(json!({ "hosts": ids.into_iter().map(host).collect::<Value>() }))
        }
        ["v1", "databases", id, ref rest @ ..] if plane.databases.contains_key(id) => {
            world.note_running_versions(id);
            of_database(world, asked, id, rest)
        }
        _ => not_found(),
    };
    Some(answer.map_or_else(
        |(status, name, message)| (status, json!({ "name": name, "message": message })),
        |body| (200, body),
    ))
}

fn of_database(world: &mut World, asked: &HttpRequest, id: &str, path: &[&str]) -> Answer {
    let body: Value = serde_json::from_slice(&asked.body).unwrap_or_default();
    let Some(stored) = world.database(id).cloned() else { return not_found() };
    let find = |task: &str| stored.tasks.iter().find(|entry| entry.id == task).map_or_else(not_found, Ok);
    let (kind, spec) = match (asked.method.as_str(), path) {
        ("GET", []) => return Ok(database(world, id, asked.value("include") == "available_upgrades")),
        ("GET", ["tasks"]) => {
            let mut all: Vec<&ControlPlaneTask> = stored.tasks.iter().chain(&stored.backups).collect();
            all.sort_by(|one, other| other.id.cmp(&one.id));
            let first = all.iter().position(|entry| entry.id == asked.value("after_task_id")).map_or(0, |at| at + 1);
            let page = all[first..].iter().take(asked.value("limit").parse().unwrap_or(usize::MAX));
            return Ok(json!({ "tasks": page.map(|entry| task(id, entry)).collect::<Vec<_>>() }));
        }
        ("GET", ["tasks", one]) => return Ok(task(id, find(one)?)),
        ("GET", ["tasks", one, "log"]) => return Ok(log(id, find(one)?, asked)),
        ("GET", ["tasks", one, "cancel"]) if find(one)?.status == "running" => {
            world.cancel_database_task(id);
            return Ok(task(id, &ControlPlaneTask::clone(find(one)?)));
        }
        ("POST", _) if asked.header("content-type").is_none() => return invalid("the request has no content type"),
        ("POST", []) => ("update", updated(world, &stored.spec, body["spec"].clone())?),
        ("POST", ["upgrade"]) => {
            let mut spec = stored.spec.clone();
            let upgrade = upgrades(world, &spec).into_iter().find(|upgrade| upgrade["image"] == body["image"]);
            let Some(upgrade) = upgrade else { return invalid("image is not an available upgrade") };
            spec["postgres_version"] = upgrade["postgres_version"].clone();
            inherit_versions(&mut spec);
            ("upgrade", spec)
        }
        _ => return not_found(),
    };
    if stored.state == "modifying" {
        return Err((409, "database_not_modifiable", "the target database is not in a modifiable state".to_owned()));
    }
    world.begin_database_task(id, kind, spec);
    let begun = world.database(id).and_then(|database| database.tasks.last().map(|last| task(id, last)));
    Ok(json!({ "task": begun, "database": database(world, id, false) }))
}

/// Validates a posted database spec. Like the real control plane, copies certain omitted values from the stored spec.
fn updated(world: &World, stored: &Value, mut spec: Value) -> Answer {
    let plane = world.control_plane.clone().unwrap_or_default();
    if spec["database_name"] != stored["database_name"] || list(&spec["nodes"]).is_empty() {
        return invalid("database_name and nodes are required, and the name cannot change");
    }
    if !plane.is_at_least([0, 10]) {
        strip(&mut spec, &|key| key == "image");
    }
    let parts = || list(&spec["nodes"]).iter().chain([&spec]);
    let lacks_key = |repository: &Value| repository["type"] == "azure" && repository["azure_key"].is_null();
    if parts().flat_map(|part| list(&part["backup_config"]["repositories"])).any(lacks_key) {
        return invalid("backup_config.repositories: azure_key is required for azure repositories");
    }
    // The real control plane returns this error only after five minutes.
    if parts()
        .flat_map(|node| list(&node["host_ids"]))
        .any(|id| plane.unreachable.iter().any(|host| id == host.as_str()))
    {
        return Err((500, "server_error", "the validation timed out".to_owned()));
    }
    let keep = |new: &mut Value, old: &Value, key: &str| {
        if new[key].is_null() && !old[key].is_null() {
            new[key] = old[key].clone();
        }
    };
    keep(&mut spec, stored, "postgres_version");
    keep(&mut spec, stored, "spock_version");
    for (of, name, key) in [("nodes", "name", "postgres_version"), ("database_users", "username", "password")] {
        for new in spec.get_mut(of).and_then(Value::as_array_mut).into_iter().flatten() {
            let old = list(&stored[of]).iter().find(|old| old[name] == new[name]);
            keep(new, old.unwrap_or(&Value::Null), key);
        }
    }
    if plane.is_at_least([0, 11]) {
        if spec["spock_version"] != stored["spock_version"] {
            return invalid("spock_version: the major version cannot change");
        }
        for new in spec.get_mut("services").and_then(Value::as_array_mut).into_iter().flatten() {
            let old = list(&stored["services"]).iter().find(|old| old["service_id"] == new["service_id"]);
            keep_secrets(&mut new["config"], old.map_or(&Value::Null, |old| &old["config"]));
        }
    }
    for node in list(&spec["nodes"]) {
        let (pin, version) = of_node(&spec, node);
        if !plane.manifest.contains_key(version) {
            return invalid(format!("host does not support version combination postgres={version}, spock=5"));
        }
        if pin.and_then(version_of).is_some_and(|tagged| tagged != version) {
            return invalid(format!("image tag does not match postgres version {version}"));
        }
    }
    for service in list(&spec["services"]) {
        let old = list(&stored["services"]).iter().find(|old| old["service_id"] == service["service_id"]);
        let lacks_key =
            old.is_some_and(|old| old["config"]["api_key"].is_string()) && service["config"]["api_key"].is_null();
        if lacks_key || !service["config"]["init_token"].is_null() {
            return invalid("services.config: api_key is required, and init_token can only be set initially");
        }
    }
    Ok(spec)
}

fn is_secret(key: &str) -> bool {
    ["password", "secret", "token", "api_key", "azure_key"].iter().any(|word| key.contains(word))
}

/// Copies secrets from the `old` config wherever the `new` config omits them or leaves them empty. List entries are
/// matched by name, or else by position.
fn keep_secrets(new: &mut Value, old: &Value) {
    match new {
        Value::Object(new) => {
            for (key, old) in old.as_object().into_iter().flatten() {
                if is_secret(key) && key != "init_token" && new.get(key).is_none_or(|value| value == "") {
                    new.insert(key.clone(), old.clone());
                } else if let Some(new) = new.get_mut(key) {
                    keep_secrets(new, old);
                }
            }
        }
        Value::Array(new) => {
            for (at, new) in new.iter_mut().enumerate() {
                let named = list(old).iter().find(|old| old["name"].is_string() && old["name"] == new["name"]);
                keep_secrets(new, named.unwrap_or(&old[at]));
            }
        }
        _ => {}
    }
}

/// Removes every key for which `is_meant` returns true, at any depth of the JSON value.
fn strip(value: &mut Value, is_meant: &dyn Fn(&str) -> bool) {
    match value {
        Value::Object(object) => {
            object.retain(|key, _| !is_meant(key));
            object.values_mut().for_each(|inner| strip(inner, is_meant));
        }
        Value::Array(list) => list.iter_mut().for_each(|inner| strip(inner, is_meant)),
        _ => {}
    }
}

fn upgrades(world: &World, spec: &Value) -> Vec<Value> {
    let numbers = |version: &str| version.split('.').map(|number| number.parse().unwrap_or(0)).collect::<Vec<u32>>();
    let now = numbers(spec["postgres_version"].as_str().unwrap_or_default());
    let manifest = world.control_plane.iter().flat_map(|plane| &plane.manifest);
    let newer = manifest.filter(|(version, _)| numbers(version) > now && numbers(version).first() == now.first());
    newer.map(|(version, image)| json!({ "image": image, "postgres_version": version, "spock_version": "5" })).collect()
}

fn database(world: &mut World, id: &str, with_upgrades: bool) -> Value {
    let stored = world.database(id).cloned().unwrap_or_default();
    let (mut spec, now, services) = (stored.spec, rfc3339(world.now()), world.database_services(id));
    strip(&mut spec, &is_secret);
    let memory = spec["memory"].as_str().unwrap_or_default();
    let gibibytes = memory.strip_suffix("GiB").and_then(|size| size.parse::<f64>().ok());
    if let Some(bytes) = gibibytes.map(|size| size * 1_073_741_824.0).or(memory.parse().ok()) {
        spec["memory"] = format!("{:.1}GB", bytes / 1e9).into();
    }
    let name_no_image = |part: &mut Value| {
        if let Some(options) = part.pointer_mut("/orchestrator_opts/swarm").and_then(Value::as_object_mut) {
            options.entry("image").or_insert_with(|| "".into());
        }
    };
    name_no_image(&mut spec);
    spec["nodes"].as_array_mut().into_iter().flatten().for_each(name_no_image);
    let instances: Vec<Value> = services.iter().filter_map(|service| world.describe_instance(service, &spec)).collect();
    let follows = world.control_plane.as_ref().is_some_and(|plane| plane.is_at_least([0, 11]));
    let is_ill =
        follows && stored.state == "available" && instances.iter().any(|instance| instance["state"] != "available");
    let state = if is_ill { "degraded" } else { stored.state };
    let mut database =
        json!({ "id": id, "state": state, "created_at": now, "updated_at": now, "instances": instances });
    if with_upgrades {
        database["available_upgrades"] = upgrades(world, &spec).into();
    }
    database["spec"] = spec;
    database
}

fn task(id: &str, task: &ControlPlaneTask) -> Value {
    let mut answer = json!({ "task_id": task.id, "scope": "database", "entity_id": id, "type": task.kind, "status": task.status, "created_at": rfc3339(task.created) });
    if let Some(error) = &task.error {
        answer["error"] = error.as_str().into();
    }
    answer
}

fn log(id: &str, task: &ControlPlaneTask, asked: &HttpRequest) -> Value {
    let entry_id = |count: usize| format!("0199aa00-0000-7000-9000-{count:012}");
    let after = (1..=task.log.len()).find(|count| entry_id(*count) == asked.value("after_entry_id")).unwrap_or(0);
    // A limit keeps the newest entries.
    let first = after.max(task.log.len().saturating_sub(asked.value("limit").parse().unwrap_or(usize::MAX)));
    let entry = |(at, text, fields): &(_, String, Value)| {
        let mut entry = json!({ "timestamp": rfc3339(*at), "message": text });
        if fields.is_object() {
            entry["fields"] = fields.clone();
        }
        entry
    };
    let entries: Vec<Value> = task.log[first..].iter().map(entry).collect();
    let mut log = json!({ "task_id": task.id, "scope": "database", "entity_id": id, "task_status": task.status, "entries": entries });
    if first < task.log.len() {
        log["last_entry_id"] = entry_id(task.log.len()).into();
    }
    log
}
