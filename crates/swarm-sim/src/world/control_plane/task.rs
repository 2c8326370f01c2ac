//! Simulates the control plane's tasks, which update a database's services to match the spec, one service at a time.
//!
//! A task waits for each service to start, but never checks the running image or the replication. Nothing is rolled
//! back after a failure, and the next task begins by deploying the failed image again.

use std::collections::VecDeque;

use serde_json::{Value, json};

use super::{label, of_node};
use crate::world::model::Service;
use crate::world::time::{Nanos, SECOND};
use crate::world::{ServiceUpdate, Timer, World, list};

/// How long the control plane waits for a service to start. If PostgreSQL cannot start, the control plane gives up
/// sooner, after `START_FAILS`.
const TIMEOUT: Nanos = 300 * SECOND;
const START_FAILS: Nanos = 30 * SECOND;
const CANCELLING: Nanos = 3 * SECOND;

/// An operation of the control plane on a database: an update, an upgrade or a backup. Unrelated to a swarm task.
#[derive(Clone, Debug)]
pub struct ControlPlaneTask {
    pub id: String,
    pub kind: &'static str,
    pub status: &'static str,
    pub error: Option<String>,
    pub created: Nanos,
    /// The task's log entries, as `(time, message, fields)`.
    pub log: Vec<(Nanos, String, Value)>,
    /// The services that remain to be updated, as `(service name, new image)`.
    left: VecDeque<(String, String)>,
    phase: Phase,
    since: Nanos,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Refresh,
    Next,
    Switchover { is_needed: bool },
    Service,
    Instance,
}

impl Phase {
    /// Returns the resource type that the task's log names for this phase, and the phase's minimum duration.
    fn resource(self) -> (&'static str, Nanos) {
        match self {
            Self::Refresh => ("", 13 * SECOND),
            Self::Next => ("", 0),
            Self::Switchover { is_needed } => ("swarm.switchover", if is_needed { 12 * SECOND } else { 0 }),
            Self::Service => ("swarm.postgres_service", 15 * SECOND),
            Self::Instance => ("database.instance", 10 * SECOND),
        }
    }
}

impl ControlPlaneTask {
    fn say(&mut self, now: Nanos, verb: &str, resource: &str, id: &str) {
        let fields = json!({ "resource_type": resource, "resource_id": id });
        self.log.push((now, format!("{verb} resource {resource}::{id}"), fields));
    }

    /// Logs the start and the end of an update for each of `resources`, which take no simulated time.
    fn pass(&mut self, now: Nanos, resources: &[&str], id: &str) {
        for resource in resources {
            self.say(now, "updating", resource, id);
            self.say(now, "finished updating", resource, id);
        }
    }

    fn enter(&mut self, phase: Phase, now: Nanos, id: &str) {
        for (verb, (resource, _)) in [("finished updating", self.phase.resource()), ("updating", phase.resource())] {
            if !resource.is_empty() {
                self.say(now, verb, resource, id);
            }
        }
        (self.phase, self.since) = (phase, now);
    }
}

impl World {
    fn new_database_task(&mut self, kind: &'static str) -> ControlPlaneTask {
        let (created, number) = (self.now, self.bump());
        ControlPlaneTask {
            id: format!("0199aa00-0000-7000-8000-{number:012}"),
            kind,
            status: "running",
            error: None,
            created,
            log: vec![(created, "refreshing current state".to_owned(), Value::Null)],
            left: VecDeque::new(),
            phase: Phase::Refresh,
            since: created,
        }
    }

    /// Stores a database's new spec, and starts the control plane task that applies the spec.
    pub fn begin_database_task(&mut self, id: &str, kind: &'static str, spec: Value) {
        let task = self.new_database_task(kind);
        let Some(database) = self.database(id) else { return };
        database.tasks.push(task);
        (database.spec, database.state) = (spec, "modifying");
        self.set_timer(SECOND, Timer::DatabaseTask(id.to_owned()));
    }

    /// Records a completed scheduled backup of one db node. A backup appears in the list of tasks, and can run in any
    /// state of the database.
    pub fn back_up_database(&mut self, id: &str) {
        let task = ControlPlaneTask { status: "completed", ..self.new_database_task("node_backup") };
        self.database(id).into_iter().for_each(|database| database.backups.push(task.clone()));
    }

    /// Starts to cancel a database's running control plane task. The cancellation takes three seconds.
    pub fn cancel_database_task(&mut self, id: &str) {
        let now = self.now;
        if let Some(task) = self.database(id).and_then(|database| database.tasks.last_mut()) {
            (task.status, task.since) = ("canceling", now);
        }
    }

    /// Returns the image that a service should run according to the database's spec, or `None` if the spec no longer
    /// includes the service.
    fn desired_image(&mut self, id: &str, service: &Service) -> Option<String> {
        let plane = self.control_plane.as_mut()?;
        let database = plane.databases.get_mut(id)?;
        let find = |of: &str, key: &str, name: &str| list(&database.spec[of]).iter().find(|entry| entry[key] == name);
        match (label(service, "node.name"), label(service, "service.id")) {
            (_, Some(name)) => {
                let pin = find("services", "service_id", name)?["orchestrator_opts"]["swarm"]["image"].as_str();
                pin.filter(|pin| !pin.is_empty()).map(str::to_owned).or_else(|| database.defaults.get(name).cloned())
            }
            (Some(name), None) => {
                let (pin, version) = of_node(&database.spec, find("nodes", "name", name)?);
                database.resolved.retain(|of, (resolved, _)| *of != service.spec.name || resolved == version);
                if let Some(pin) = pin {
                    return Some(pin.to_owned());
                }
                let newest = (version.to_owned(), plane.manifest.get(version).unwrap_or(&service.spec.image).clone());
                Some(database.resolved.entry(service.spec.name.clone()).or_insert(newest).1.clone())
            }
            (None, None) => Some(service.spec.image.clone()),
        }
    }

    /// Removes the services that the database's spec omits, and returns the other services with their target images, in
    /// update order.
    ///
    /// The order is:
    ///
    /// 1. The deployments that failed earlier, unless the failed service is the first to update anyway.
    /// 2. The instances, one db node at a time, with each db node's primary last.
    /// 3. The supporting services.
    fn plan_task(&mut self, id: &str) -> VecDeque<(String, String)> {
        let stored = self.database(id).cloned().unwrap_or_default();
        let mut services: Vec<Service> = self.database_services(id).into_iter().cloned().collect();
        services.sort_by_key(|service| {
            let db_node = label(service, "node.name");
            let place = list(&stored.spec["nodes"]).iter().position(|node| node["name"].as_str() == db_node);
            let primary = db_node.and_then(|db_node| self.primary_of(id, db_node));
            (place.unwrap_or(usize::MAX), primary.is_some_and(|primary| primary.id == service.id))
        });
        let mut wanted = Vec::new();
        for service in &services {
            match self.desired_image(id, service) {
                Some(image) => wanted.push((service.spec.name.clone(), image)),
                None => drop(self.remove_service(&service.spec.name)),
            }
        }
        let first = wanted.first().map(|(name, _)| name.clone());
        stored.failed.into_iter().filter(|(name, _)| Some(name) != first.as_ref()).chain(wanted).collect()
    }

    /// Returns the service update that the control plane would send to deploy `image`, or `None` if the service's spec
    /// would not change.
    fn update_for(service: &Service, image: &str) -> Option<ServiceUpdate> {
        let mut spec = service.spec.value.clone();
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = image.into();
        if let Some(placement) = spec.pointer_mut("/TaskTemplate/Placement").and_then(Value::as_object_mut) {
            placement.remove("Platforms");
        }
        (spec != service.spec.value).then(|| ServiceUpdate { version: service.index, spec, ..ServiceUpdate::default() })
    }

    /// Advances a running control plane task by one phase. Returns true if the task can advance again immediately.
    fn advance_task(&mut self, id: &str, task: &mut ControlPlaneTask) -> bool {
        let (now, (resource, least)) = (self.now, task.phase.resource());
        if now < task.since + least {
            return false;
        }
        if task.phase == Phase::Refresh {
            task.log.push((now, "finished refreshing current state".to_owned(), Value::Null));
            (task.left, task.phase) = (self.plan_task(id), Phase::Next);
        }
        let Some((name, image)) = task.left.front().cloned() else {
            task.status = "completed";
            return false;
        };
        let Ok(service) = self.find_service(&name).cloned() else { return task.left.pop_front().is_some() };
        let (instance, update) = (label(&service, "instance.id").unwrap_or(&name), Self::update_for(&service, &image));
        match task.phase {
            Phase::Refresh | Phase::Next if update.is_none() => drop(task.left.pop_front()),
            Phase::Refresh | Phase::Next => {
                task.pass(now, &["swarm.postgres_service_spec", "swarm.check_will_restart"], instance);
                let is_needed = self.hand_over(&service);
                task.enter(Phase::Switchover { is_needed }, now, instance);
            }
            Phase::Switchover { .. } => {
                if let Some(update) = update {
                    drop(self.update_service(&name, update));
                }
                task.enter(Phase::Service, now, instance);
            }
            Phase::Service if self.settled_task(&service).is_some() => task.enter(Phase::Instance, now, instance),
            Phase::Instance if self.serves(&service) => {
                task.enter(Phase::Next, now, instance);
                let others =
                    ["database.node", "monitor.instance", "database.postgres_database", "database.subscription"];
                task.pass(now, &others, instance);
                task.left.pop_front();
            }
            Phase::Service | Phase::Instance => {
                let (limit, cause) = if task.phase == Phase::Service {
                    (TIMEOUT, "failed to wait for postgres service to start: context deadline exceeded")
                } else {
                    (START_FAILS, "failed to wait for patroni to enter running state: start failed")
                };
                if now > task.since + limit {
                    task.say(now, "error while updating", resource, instance);
                    task.status = "failed";
                    task.error = Some(format!("failed to update resource {resource}::{instance}: {cause}"));
                    self.database(id)
                        .into_iter()
                        .for_each(|database| drop(database.failed.insert(name.clone(), image.clone())));
                }
                return false;
            }
        }
        true
    }

    pub(in crate::world) fn database_task_goes_on(&mut self, id: &str) {
        let Some(mut task) = self.database(id).and_then(|database| database.tasks.last().cloned()) else { return };
        if task.status == "canceling" && self.now >= task.since + CANCELLING {
            task.status = "canceled";
            if self.control_plane.as_ref().is_some_and(|plane| plane.cancelling_fails) {
                task.status = "failed";
                task.error = Some("failed to apply plans: context canceled".to_owned());
            }
        }
        while task.status == "running" && self.advance_task(id, &mut task) {}
        let is_open = matches!(task.status, "running" | "canceling");
        if is_open {
            self.set_timer(SECOND, Timer::DatabaseTask(id.to_owned()));
        }
        let Some(database) = self.database(id) else { return };
        database.state = match task.status {
            _ if is_open => "modifying",
            "completed" => {
                database.failed.clear();
                "available"
            }
            _ => "failed",
        };
        database.tasks.pop();
        database.tasks.push(task);
    }
}
