//! pgEdge's control plane, and the specs that it stores.
//!
//! It behaves as v0.10.0-rc.1 was seen to (`tests/captures/pgedge/`), and follows the changelogs up to 1.0.

mod instances;
mod task;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

pub use self::task::Task;
use super::World;
use super::model::Service;

/// The control plane, as a scenario's `[control_plane]` gives it. Its databases are made from the labels of the services.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ControlPlane {
    pub version: String,
    /// Its manifest: the images of PostgreSQL by version.
    pub manifest: BTreeMap<String, String>,
    /// Further members of the specs, by database.
    pub spec: BTreeMap<String, Value>,
    /// The hosts whose server is down, by their ids.
    pub unreachable: Vec<String>,
    /// Set if a cancelled task ends as `failed`, because the error of its interrupted step arrives first.
    pub cancelling_fails: bool,
    #[serde(skip)]
    pub databases: BTreeMap<String, Database>,
}

impl ControlPlane {
    pub fn is_at_least(&self, least: [u32; 2]) -> bool {
        let numbers = self.version.trim_start_matches('v').split('.').map(|number| number.parse().unwrap_or(0));
        numbers.take(2).ge(least)
    }
}

/// A database of the control plane.
#[derive(Clone, Debug, Default)]
pub struct Database {
    /// The stored spec, with its secrets.
    pub spec: Value,
    pub state: &'static str,
    /// Its updates and upgrades, and its backups, each with the oldest first.
    pub tasks: Vec<Task>,
    pub backups: Vec<Task>,
    /// The images of supporting services without a pin.
    defaults: BTreeMap<String, String>,
    /// What each instance got from the manifest, with its version. Only another version looks there again.
    resolved: BTreeMap<String, (String, String)>,
    /// The images at which a task has failed, by their services, until one completes.
    failed: BTreeMap<String, String>,
}

pub fn label<'a>(service: &'a Service, key: &str) -> Option<&'a str> {
    service.spec.value["Labels"][format!("pgedge.{key}")].as_str()
}

pub fn host_of(service: &Service) -> &str {
    label(service, "host.id").unwrap_or("host")
}

/// Returns the PostgreSQL version that the tag of an image names in pgEdge's way.
pub fn version_of(image: &str) -> Option<&str> {
    let tag = image.split('@').next()?.rsplit_once(':')?.1;
    Some(tag.split_once("-spock")?.0)
}

/// Removes the versions of the db nodes that equal the database's. No update does that.
pub fn inherit_versions(spec: &mut Value) {
    let shared = spec["postgres_version"].clone();
    for node in spec["nodes"].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
        node.retain(|key, version| key != "postgres_version" || *version != shared);
    }
}

/// Returns the pin and the version of a db node. Its own options replace the database's entirely.
pub fn of_node<'a>(spec: &'a Value, node: &'a Value) -> (Option<&'a str>, &'a str) {
    let options = node.get("orchestrator_opts").unwrap_or(&spec["orchestrator_opts"]);
    let version = node["postgres_version"].as_str().or(spec["postgres_version"].as_str());
    (options["swarm"]["image"].as_str().filter(|image| !image.is_empty()), version.unwrap_or_default())
}

impl World {
    /// Starts the control plane, with a spec for each database that has services.
    pub fn start_control_plane(&mut self, mut plane: ControlPlane, lay: impl Fn(&mut Value, &Value)) {
        let mut services: Vec<&Service> = self.services.values().collect();
        services.sort_by_key(|service| &service.spec.name);
        for service in services {
            let Some(id) = label(service, "database.id") else { continue };
            let database = plane.databases.entry(id.to_owned()).or_insert_with(|| Database {
                spec: json!({ "database_name": id, "spock_version": "5", "nodes": [], "services": [],
                    "database_users": [{ "username": "admin", "password": "stored-password" }] }),
                state: "available",
                ..Database::default()
            });
            let (key, list, entry) = match (label(service, "node.name"), label(service, "service.id")) {
                (_, Some(id)) => {
                    database.defaults.insert(id.to_owned(), service.spec.image.clone());
                    (
                        "service_id",
                        "services",
                        json!({ "service_id": id, "service_type": "mcp", "version": "latest", "connect_as": "admin", "host_ids": [], "config": {} }),
                    )
                }
                (Some(name), None) => ("name", "nodes", json!({ "name": name, "host_ids": [] })),
                (None, None) => continue,
            };
            if let Some(version) =
                version_of(&service.spec.image).filter(|_| database.spec["postgres_version"].is_null())
            {
                database.spec["postgres_version"] = version.into();
            }
            let Some(list) = database.spec[list].as_array_mut() else { continue };
            if list.iter().all(|known| known[key] != entry[key]) {
                list.push(entry.clone());
            }
            let hosts = list
                .iter_mut()
                .find(|known| known[key] == entry[key])
                .and_then(|known| known["host_ids"].as_array_mut());
            if let Some(hosts) = hosts {
                hosts.push(host_of(service).into());
            }
        }
        for (id, database) in &mut plane.databases {
            lay(&mut database.spec, plane.spec.get(id).unwrap_or(&json!({})));
        }
        for service in self.services.values() {
            let Some(database) = label(service, "database.id").and_then(|id| plane.databases.get_mut(id)) else {
                continue;
            };
            let node = super::list(&database.spec["nodes"])
                .iter()
                .find(|node| node["name"].as_str() == label(service, "node.name"));
            let image = service.spec.image.split('@').next().unwrap_or_default();
            if let Some((None, version)) = node.map(|node| of_node(&database.spec, node))
                && version_of(image) == Some(version)
            {
                database.resolved.insert(service.spec.name.clone(), (version.to_owned(), image.to_owned()));
            }
        }
        self.control_plane = Some(plane);
    }

    /// Returns the services of a database, by name.
    pub fn database_services(&self, id: &str) -> Vec<&Service> {
        let mut all: Vec<&Service> =
            self.services.values().filter(|service| label(service, "database.id") == Some(id)).collect();
        all.sort_by_key(|service| &service.spec.name);
        all
    }

    /// Returns whether a server of the control plane answers at an address. Without a service for it, one does everywhere.
    pub fn has_control_plane_at(&self, address: &str) -> bool {
        let mut servers =
            self.services.values().filter(|service| service.spec.image.contains("pgedge/control-plane")).peekable();
        let is_there = |task: &super::model::Task| {
            let node = task.node.as_ref().and_then(|node| self.nodes.get(node));
            task.is_alive() && node.is_some_and(|node| node.address == address && node.link)
        };
        servers.peek().is_none() || servers.any(|server| self.tasks_of(&server.id).any(is_there))
    }

    pub fn database(&mut self, id: &str) -> Option<&mut Database> {
        self.control_plane.as_mut()?.databases.get_mut(id)
    }

    /// Writes the versions that run into the stored spec, as its monitor does.
    pub fn note_running_versions(&mut self, id: &str) {
        let services = self.database_services(id).into_iter().filter(|service| self.serves(service));
        let running = services.filter_map(|service| {
            Some((label(service, "node.name")?.to_owned(), version_of(&service.spec.image)?.to_owned()))
        });
        let running: BTreeMap<String, String> = running.collect();
        let Some(database) = self.database(id).filter(|database| database.state != "modifying") else { return };
        let (shared, before) = (database.spec["postgres_version"].clone(), database.spec.clone());
        for node in database.spec["nodes"].as_array_mut().into_iter().flatten() {
            let version = running.get(node["name"].as_str().unwrap_or_default());
            if let Some(version) =
                version.filter(|version| node.get("postgres_version").unwrap_or(&shared) != version.as_str())
            {
                node["postgres_version"] = version.as_str().into();
            }
        }
        if database.spec != before {
            let mut versions = super::list(&database.spec["nodes"]).iter().map(|node| of_node(&database.spec, node).1);
            if let Some(version) = versions.next().filter(|first| versions.all(|other| other == *first)) {
                database.spec["postgres_version"] = version.to_owned().into();
            }
            inherit_versions(&mut database.spec);
        }
    }
}
