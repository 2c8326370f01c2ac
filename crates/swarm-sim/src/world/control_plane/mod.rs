//! Simulates pgEdge's control plane, which stores a spec for each database and updates the database's services to
//! match.
//!
//! A database consists of *db nodes*, which replicate to each other. Each db node has one or more PostgreSQL
//! *instances*, and each instance is a swarm service. A *supporting service*, such as an MCP server, belongs to a
//! database but does not run PostgreSQL.
//!
//! Start at [`ControlPlane`]. `task` carries out updates, and `instances` reports the state of each instance.
//!
//! The behaviour was observed on v0.10.0-rc.1 (`tests/captures/pgedge/`), and follows the changelogs up to 1.0.

mod instances;
mod task;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

pub use self::task::ControlPlaneTask;
use super::World;
use super::model::Service;

/// pgEdge's control plane, as configured in a scenario's `[control_plane]` table. The databases are derived from the
/// labels of the services.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ControlPlane {
    pub version: String,
    /// The version manifest, which maps each PostgreSQL version to an image.
    pub manifest: BTreeMap<String, String>,
    /// Additional fields to merge into each database's generated spec, keyed by database id.
    pub spec: BTreeMap<String, Value>,
    /// The ids of the hosts on which the control plane's server is down.
    pub unreachable: Vec<String>,
    /// True if a cancelled task ends as `failed`, which happens when the error of the interrupted step arrives first.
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

/// The spec, state and tasks that the control plane stores for one pgEdge database.
#[derive(Clone, Debug, Default)]
pub struct Database {
    /// The database's spec, including the secrets that the API omits.
    pub spec: Value,
    pub state: &'static str,
    /// The database's update and upgrade tasks, oldest first. `backups` has the backup tasks in the same order.
    pub tasks: Vec<ControlPlaneTask>,
    pub backups: Vec<ControlPlaneTask>,
    /// The image that each supporting service runs if the spec names no image, keyed by the id in the spec.
    defaults: BTreeMap<String, String>,
    /// The PostgreSQL version and image that each instance got from the version manifest. The manifest is consulted
    /// again only when the version changes.
    resolved: BTreeMap<String, (String, String)>,
    /// The services that the control plane has failed to update, each with the image that it was deploying. Cleared
    /// when a control plane task completes.
    failed: BTreeMap<String, String>,
}

pub fn label<'a>(service: &'a Service, key: &str) -> Option<&'a str> {
    service.spec.value["Labels"][format!("pgedge.{key}")].as_str()
}

pub fn host_of(service: &Service) -> &str {
    label(service, "host.id").unwrap_or("host")
}

/// Returns the PostgreSQL version in a pgEdge image tag, which is the part before `-spock`.
pub fn version_of(image: &str) -> Option<&str> {
    let tag = image.split('@').next()?.rsplit_once(':')?.1;
    Some(tag.split_once("-spock")?.0)
}

/// Removes `postgres_version` from each db node that has the same version as the database, so that the db node inherits
/// the version. A plain update of the spec never removes the field.
pub fn inherit_versions(spec: &mut Value) {
    let shared = spec["postgres_version"].clone();
    for node in spec["nodes"].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
        node.retain(|key, version| key != "postgres_version" || *version != shared);
    }
}

/// Returns the pinned image, if any, and the PostgreSQL version of a db node. A db node's own `orchestrator_opts`
/// replace those of the database entirely.
pub fn of_node<'a>(spec: &'a Value, node: &'a Value) -> (Option<&'a str>, &'a str) {
    let options = node.get("orchestrator_opts").unwrap_or(&spec["orchestrator_opts"]);
    let version = node["postgres_version"].as_str().or(spec["postgres_version"].as_str());
    (options["swarm"]["image"].as_str().filter(|image| !image.is_empty()), version.unwrap_or_default())
}

impl World {
    /// Starts the control plane, and generates a spec for each database that a service's labels name. `lay` merges the
    /// scenario's additional fields into each spec.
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

    /// Returns the swarm services that belong to a pgEdge database, sorted by name.
    pub fn database_services(&self, id: &str) -> Vec<&Service> {
        let mut all: Vec<&Service> =
            self.services.values().filter(|service| label(service, "database.id") == Some(id)).collect();
        all.sort_by_key(|service| &service.spec.name);
        all
    }

    /// True if the control plane answers at a node's address. If the swarm has no control plane service, the control
    /// plane answers at every address.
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

    /// Writes the running PostgreSQL versions into a database's stored spec, as the control plane's monitor does.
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
