//! pgEdge's control plane: the specs that it stores, and the tasks that bring the services to them, one after another.
//!
//! It follows the source of v0.10.0-rc.1 and the changelogs up to 1.0 (`github.com/pgEdge/control-plane`); the real one was not run.

use std::collections::{BTreeMap, VecDeque};

use serde::Deserialize;
use serde_json::{Value, json};

use super::model::{Nanos, SECOND, Service, TaskState};
use super::{ServiceUpdate, Timer, World, list};

/// The time that a service has to come up.
const START_TIMEOUT: Nanos = 300 * SECOND;

/// The control plane, as a scenario's `[control_plane]` gives it. Its databases are made from the labels of the services.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ControlPlane {
    pub version: String,
    /// Its manifest: the images of PostgreSQL by version.
    pub manifest: BTreeMap<String, String>,
    /// Further members of the specs, by database.
    pub spec: BTreeMap<String, Value>,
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
    /// The oldest first.
    pub tasks: Vec<Task>,
    /// The images of supporting services without a pin.
    defaults: BTreeMap<String, String>,
}

/// An update or an upgrade.
#[derive(Clone, Debug)]
pub struct Task {
    pub id: String,
    pub kind: &'static str,
    pub status: &'static str,
    pub error: Option<String>,
    pub created: Nanos,
    pub log: Vec<(Nanos, String)>,
    /// The services that are left, and since when the first is waited for.
    left: VecDeque<String>,
    since: Option<Nanos>,
}

pub fn label<'a>(service: &'a Service, key: &str) -> Option<&'a str> {
    service.spec.value["Labels"][format!("pgedge.{key}")].as_str()
}

/// Returns the PostgreSQL version that the tag of an image names in pgEdge's way.
pub fn version_of(image: &str) -> Option<&str> {
    let tag = image.split('@').next()?.rsplit_once(':')?.1;
    Some(tag.split_once("-spock")?.0)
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
                        json!({ "service_id": id, "service_type": "mcp", "version": "latest", "connect_as": "admin", "host_ids": ["host"], "config": {} }),
                    )
                }
                (Some(name), None) => ("name", "nodes", json!({ "name": name, "host_ids": ["host"] })),
                (None, None) => continue,
            };
            if let Some(version) =
                version_of(&service.spec.image).filter(|_| database.spec["postgres_version"].is_null())
            {
                database.spec["postgres_version"] = version.into();
            }
            if let Some(list) =
                database.spec[list].as_array_mut().filter(|list| list.iter().all(|known| known[key] != entry[key]))
            {
                list.push(entry);
            }
        }
        for (id, database) in &mut plane.databases {
            lay(&mut database.spec, plane.spec.get(id).unwrap_or(&json!({})));
        }
        self.control_plane = Some(plane);
    }

    /// Returns the services of a database in the order of a task: by db node, the primary last, then the supporting ones.
    pub fn database_services(&self, id: &str) -> Vec<&Service> {
        let mut all: Vec<&Service> =
            self.services.values().filter(|service| label(service, "database.id") == Some(id)).collect();
        all.sort_by_key(|service| {
            (label(service, "service.id"), label(service, "node.name"), std::cmp::Reverse(&service.spec.name))
        });
        all
    }

    pub fn database(&mut self, id: &str) -> Option<&mut Database> {
        self.control_plane.as_mut()?.databases.get_mut(id)
    }

    /// Writes the versions that run into the stored spec, as its monitor does.
    pub fn note_running_versions(&mut self, id: &str) {
        let services = self.database_services(id).into_iter().filter(|service| self.is_up(service));
        let running = services.filter_map(|service| {
            Some((label(service, "node.name")?.to_owned(), version_of(&service.spec.image)?.to_owned()))
        });
        let running: BTreeMap<String, String> = running.collect();
        let Some(database) = self.database(id).filter(|database| database.state != "modifying") else { return };
        let shared = database.spec["postgres_version"].clone();
        for node in database.spec["nodes"].as_array_mut().into_iter().flatten() {
            let version = running.get(node["name"].as_str().unwrap_or_default());
            if let Some(version) =
                version.filter(|version| node.get("postgres_version").unwrap_or(&shared) != version.as_str())
            {
                node["postgres_version"] = version.as_str().into();
            }
        }
    }

    pub fn is_up(&self, service: &Service) -> bool {
        let runs = |task: &super::model::Task| {
            task.state == TaskState::Running && task.is_wanted() && task.spec.image == service.spec.image
        };
        self.tasks_of(&service.id).any(|task| runs(task) && self.now >= task.since + 3 * SECOND)
    }

    /// Stores a spec, and begins the task that carries it out.
    pub fn begin_database_task(&mut self, id: &str, kind: &'static str, spec: Value) {
        let left = self.database_services(id).into_iter().map(|service| service.spec.name.clone()).collect();
        let (created, number) = (self.now, self.bump());
        let Some(database) = self.database(id) else { return };
        let task = format!("0199aa00-0000-7000-8000-{number:012}");
        let log = vec![(created, "refreshing current state".to_owned())];
        database.tasks.push(Task { id: task, kind, status: "running", error: None, created, log, left, since: None });
        (database.spec, database.state) = (spec, "modifying");
        self.plant(SECOND, Timer::DatabaseTask(id.to_owned()));
    }

    /// Returns the image that the spec gives a service; `Err` if it has no place for it.
    fn desired_image(&self, id: &str, service: &Service) -> Result<Option<String>, ()> {
        let plane = self.control_plane.as_ref().ok_or(())?;
        let database = plane.databases.get(id).ok_or(())?;
        let find = |key: &str, name: &str, of: &str| {
            list(&database.spec[of]).iter().find(|entry| entry[key] == name).ok_or(())
        };
        Ok(match (label(service, "node.name"), label(service, "service.id")) {
            (_, Some(name)) => {
                let pin = find("service_id", name, "services")?["orchestrator_opts"]["swarm"]["image"].as_str();
                pin.map(str::to_owned).or_else(|| database.defaults.get(name).cloned())
            }
            (Some(name), None) => {
                let (pin, version) = of_node(&database.spec, find("name", name, "nodes")?);
                pin.map(str::to_owned).or_else(|| plane.manifest.get(version).cloned())
            }
            (None, None) => None,
        })
    }

    /// Brings a service to the spec; returns whether it had to be written.
    fn deploy(&mut self, id: &str, name: &str) -> bool {
        let Ok(service) = self.find_service(name) else { return false };
        let Ok(image) = self.desired_image(id, service) else { return self.remove_service(name).is_ok() };
        let Some(image) = image else { return false };
        let (mut spec, version) = (service.spec.value.clone(), service.index);
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = image.into();
        if let Some(placement) = spec.pointer_mut("/TaskTemplate/Placement").and_then(Value::as_object_mut) {
            placement.remove("Platforms");
        }
        spec != service.spec.value
            && self.update_service(name, ServiceUpdate { version, spec, ..ServiceUpdate::default() }).is_ok()
    }

    /// Takes the running task of a database one step further.
    pub(super) fn database_task_goes_on(&mut self, id: &str) {
        let Some(mut task) = self
            .database(id)
            .and_then(|database| database.tasks.last().cloned())
            .filter(|task| task.status == "running")
        else {
            return;
        };
        match (task.left.front().cloned(), task.since) {
            (None, _) => task.status = "completed",
            (Some(name), None) if self.deploy(id, &name) => {
                task.log.push((self.now, format!("updating resource swarm.service::{name}")));
                task.since = Some(self.now);
            }
            (Some(name), Some(since)) if self.find_service(&name).is_ok_and(|service| !self.is_up(service)) => {
                if self.now > since + START_TIMEOUT {
                    (task.status, task.error) = ("failed", Some(format!("timed out waiting for service {name}")));
                }
            }
            (Some(_), _) => (_, task.since) = (task.left.pop_front(), None),
        }
        if task.status == "running" {
            self.plant(SECOND, Timer::DatabaseTask(id.to_owned()));
        }
        if let Some(database) = self.database(id) {
            database.state = match task.status {
                "running" => "modifying",
                "completed" => "available",
                _ => "failed",
            };
            database.tasks.pop();
            database.tasks.push(task);
        }
    }
}
