//! Creates, updates, rolls back and removes services.

use std::sync::Arc;

use serde_json::Value;

use super::model::{Id, RolloutPhase, Service, TaskState, Update};
use super::spec::{ServiceMode, Spec, list};
use super::time::MILLI;
use super::{ApiError, Timer, World};

/// The spec whose registry credentials are reused when a service update sends none (`registryAuthFrom`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RegistryAuthFrom {
    #[default]
    Spec,
    PreviousSpec,
}

/// The parameters of a `POST /services/{id}/update` request.
#[derive(Clone, Debug, Default)]
pub struct ServiceUpdate {
    /// The version index that the client read. The update is refused if the service has been written since.
    pub version: u64,
    /// The complete new spec, which replaces the current spec.
    pub spec: Value,
    /// New registry credentials, as in `X-Registry-Auth`.
    pub auth: Option<String>,
    /// The source of the credentials if `auth` is `None`.
    pub auth_from: RegistryAuthFrom,
    /// True to roll back to the previous spec, regardless of the spec that was sent.
    pub rollback: bool,
}

impl World {
    /// Finds a service by id, name or id prefix.
    pub fn find_service(&self, name: &str) -> Result<&Service, ApiError> {
        let named = || self.services.values().find(|service| service.spec.name == name);
        if let Some(service) = self.services.get(name).or_else(named) {
            return Ok(service);
        }
        let mut found = self.services.values().filter(|service| service.id.starts_with(name));
        match (found.next(), found.next()) {
            (Some(service), None) => Ok(service),
            (Some(_), Some(_)) => Err(ApiError::new(400, format!("service {name} is ambiguous"))),
            (None, _) => Err(ApiError::new(404, format!("service {name} not found"))),
        }
    }

    pub fn services(&self) -> impl Iterator<Item = &Service> {
        self.services.values()
    }

    /// Validates a spec, creates the service and returns its id. `auth` is the value of the `X-Registry-Auth` header.
    pub fn create_service(&mut self, given: &Value, auth: Option<String>) -> Result<Id, ApiError> {
        let mut given = self.with_networks(given)?;
        if given.get("Name").and_then(Value::as_str).unwrap_or_default().is_empty() {
            given["Name"] = Value::from(format!("nameless_{}", self.dice.roll() % 100_000));
        }
        let version = self.bump();
        let spec = Arc::new(Spec::new(&given, self.engine.minor, version, auth));
        self.validate_service(&spec, None)?;
        if let Some(other) = self.services.values().find(|service| service.spec.name == spec.name) {
            let text = format!("name conflicts with an existing object: service {} already exists", other.spec.name);
            return Err(ApiError::rpc("AlreadyExists", text));
        }
        let id = self.dice.id();
        let job = spec.mode.is_job().then_some(super::model::JobRun { iteration: 0, last: self.now });
        let service = Service {
            id: Id::clone(&id),
            index: self.bump(),
            created: self.now,
            updated: self.now,
            spec,
            previous: None,
            update: None,
            job,
            vips: Vec::new(),
            allocated: false,
        };
        self.log.tell(self.now, "service", "create", &id, [("name", service.spec.name.clone())]);
        self.services.insert(Id::clone(&id), service);
        self.set_timer(2 * MILLI, Timer::AllocateService(Id::clone(&id)));
        self.set_timer(4 * MILLI, Timer::Reconcile(Id::clone(&id)));
        self.settle();
        Ok(id)
    }

    /// Assigns virtual IPs to a service, as Docker's allocator does. This write raises the service's version index
    /// although no client changed the service.
    pub(super) fn allocate_service(&mut self, id: &Id) {
        let Some(service) = self.services.get(id) else { return };
        let endpoint = service.spec.value.pointer("/EndpointSpec/Mode").and_then(Value::as_str);
        let virtual_ip = endpoint != Some("dnsrr");
        let networks = list(&service.spec.value["TaskTemplate"]["Networks"]).iter();
        let networks: Vec<String> =
            networks.filter_map(|network| network["Target"].as_str().map(str::to_owned)).collect();
        if service.allocated || (service.spec.ports.is_empty() && (!virtual_ip || networks.is_empty())) {
            return;
        }
        let overlay = |id: &str| self.networks.get(id).is_some_and(|network| network.driver == "overlay");
        let vips = networks
            .into_iter()
            .filter(|_| virtual_ip)
            .map(|network| {
                let nth = self.allocated_vips;
                self.allocated_vips += 1;
                let address = if overlay(&network) {
                    format!("10.0.{}.{}/24", 1 + nth / 250, 2 + nth % 250)
                } else {
                    String::new()
                };
                (network, address)
            })
            .collect();
        self.write_service(id, |service| {
            service.vips = vips;
            service.allocated = true;
        });
    }

    /// Applies `change` to a service, logs an update event, and schedules the service's orchestrator.
    pub(super) fn write_service(&mut self, id: &Id, change: impl FnOnce(&mut Service)) {
        let Some(service) = self.services.get_mut(id) else { return };
        let (spec, update) = (Arc::clone(&service.spec), service.update.clone());
        change(service);
        self.index += 1;
        service.index = self.index;
        service.updated = self.now;
        let mut attributes = vec![("name", service.spec.name.clone())];
        if service.spec.image != spec.image {
            attributes.push(("image.new", service.spec.image.clone()));
            attributes.push(("image.old", spec.image.clone()));
        }
        if let (ServiceMode::Replicated(old), ServiceMode::Replicated(new)) = (spec.mode, service.spec.mode)
            && old != new
        {
            attributes.push(("replicas.new", new.to_string()));
            attributes.push(("replicas.old", old.to_string()));
        }
        let (old, new) = (update.map(|update| update.phase), service.update.as_ref().map(|update| update.phase));
        if let Some(new) = new
            && old != Some(new)
        {
            attributes.push(("updatestate.new", new.word().to_owned()));
            if let Some(old) = old {
                attributes.push(("updatestate.old", old.word().to_owned()));
            }
        }
        self.log.tell(self.now, "service", "update", id, attributes);
        self.notes.push_back(super::PendingEvent::Service(Id::clone(id)));
    }

    /// Replaces a service's whole spec, or rolls back to the previous spec.
    pub fn update_service(&mut self, name: &str, change: ServiceUpdate) -> Result<(), ApiError> {
        let given = self.with_networks(&change.spec)?;
        let service = self.find_service(name)?;
        let id = Id::clone(&service.id);
        let auth = match (change.auth, change.auth_from) {
            (Some(auth), _) => Some(auth),
            (None, RegistryAuthFrom::Spec) => service.spec.auth.clone(),
            (None, RegistryAuthFrom::PreviousSpec) => match &service.previous {
                Some(previous) => previous.auth.clone(),
                None => return Err(ApiError::new(500, "service does not have a previous spec")),
            },
        };
        let spec = Spec::new(&given, self.engine.minor, 0, auth);
        self.validate_service(&spec, Some(&id))?;
        let service = self.find_service(&id)?;
        if !service.spec.mode.is_kind_of(spec.mode) {
            return Err(ApiError::rpc("Unimplemented", "service mode change is not allowed"));
        }
        if service.spec.name != spec.name {
            return Err(ApiError::rpc("Unimplemented", "renaming services is not supported"));
        }
        let (index, previous) = (service.index, service.previous.clone());
        if change.rollback && previous.is_none() {
            let text = format!("service {id} does not have a previous spec");
            return Err(ApiError::rpc("FailedPrecondition", text));
        }
        if index != change.version {
            return Err(ApiError::rpc("Unknown", "update out of sequence"));
        }
        let (minor, now) = (self.engine.minor, self.now);
        self.write_service(&id, |service| {
            let old = Arc::clone(&service.spec);
            if let Some(previous) = previous.filter(|_| change.rollback) {
                service.spec = previous;
                service.update = Some(Update {
                    phase: RolloutPhase::RollbackStarted,
                    started: now,
                    completed: None,
                    message: "manually requested rollback".to_owned(),
                });
            } else {
                service.spec = Arc::new(Spec::new(&spec.value, minor, index, spec.auth));
                service.update = None;
            }
            service.previous = Some(old);
            if let Some(job) = &mut service.job {
                job.iteration += 1;
                job.last = now;
            }
        });
        // The orchestrator acts only after a moment; until then `UpdateStatus` is null.
        self.notes.pop_back();
        self.set_timer(super::REACTS, Timer::Reconcile(id));
        self.settle();
        Ok(())
    }

    pub fn remove_service(&mut self, name: &str) -> Result<(), ApiError> {
        let id = Id::clone(&self.find_service(name)?.id);
        if let Some(service) = self.services.remove(&id) {
            self.log.tell(self.now, "service", "remove", &id, [("name", service.spec.name.clone())]);
        }
        self.bump();
        self.rollouts.remove(&id);
        let tasks: Vec<Id> = self.tasks_of(&id).map(|task| Id::clone(&task.id)).collect();
        for task in tasks {
            self.set_desired(&task, TaskState::Remove);
        }
        self.settle();
        Ok(())
    }
}
