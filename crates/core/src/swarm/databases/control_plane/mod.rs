//! pgEdge's control plane: what it says about a database, and the changes that it is asked to make.
//!
//! Its API is that of `github.com/pgEdge/control-plane` from v0.10.0-rc.1 to 1.0. A spec holds passwords, so only its images and versions
//! are kept; the rest is a hash.

mod completion;
mod instances;
mod layout;
pub(crate) mod settings;
mod spec;
mod tasks;

use std::collections::BTreeSet;

pub(crate) use instances::InstanceTrouble;
pub use instances::{Instance, ReplicationRule, Subscription};
pub use layout::{ImageLayout, NodeLayout};
use serde::{Deserialize, Serialize};
use serde_json::Value;
pub use spec::DatabaseSpec;
pub use tasks::{OpenTask, has_last_success, is_open, names_instance, newest_update, task_cause};

use super::entries;
use crate::reference::tag::Version;
use crate::reference::without_digest;
use crate::swarm::{Service, ServiceId};
use crate::text::clean;
use crate::time::Time;

/// The label that holds the id of an instance.
pub const INSTANCE: &str = "pgedge.instance.id";

/// Returns whether a service is a host's part of the control plane.
pub fn is_control_plane(service: &Service) -> bool {
    let rest = service.image().split_once("pgedge/control-plane").map(|(_, rest)| rest);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '@']))
}

/// A database as its control plane describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManagedDatabase {
    pub at: Time,
    /// The version of the control plane.
    pub version: String,
    /// `available`, `modifying`, `failed` or `degraded`.
    pub state: String,
    pub instances: Vec<Instance>,
    pub layout: ImageLayout,
    /// The types of the tasks that have not ended.
    pub tasks: Vec<String>,
    /// The id of the task that is updating it.
    pub(crate) open_update: Option<String>,
    /// Set if an update has failed, and none has completed since; with the instances that it failed at, as far as they are known.
    pub(crate) failed: Option<Vec<String>>,
    /// Its db nodes in the order of the spec, which is that of a task.
    pub(crate) order: Vec<String>,
    /// Its hosts whose server of the control plane does not answer.
    pub(crate) unreachable: Vec<String>,
    /// The hash of the spec without its layout.
    pub(crate) rest: String,
    /// The PostgreSQL versions that all its hosts have in their manifests, with its version of Spock.
    pub(crate) versions: BTreeSet<String>,
    /// The images that `/upgrade` takes.
    pub(crate) upgrades: Vec<String>,
    /// What reading the spec may have dropped or rounded.
    pub(crate) losses: Vec<String>,
    /// What a file gives back of that, or why it cannot; `None` without a file.
    pub(crate) completion: Option<Result<completion::SpecCompletion, String>>,
}

/// The answers that a [`ManagedDatabase`] is made from.
#[derive(Clone, Copy, Debug)]
pub struct Answers<'a> {
    pub version: &'a Value,
    pub database: &'a Value,
    pub tasks: &'a Value,
    pub hosts: &'a Value,
    /// The services of the database, which have its exact limits.
    pub services: &'a [Service],
}

fn text(value: &Value) -> String {
    value.as_str().map(clean).unwrap_or_default()
}

/// Returns whether an image is that of a pin in a spec.
fn gives(pin: &str, image: &str) -> bool {
    pin == image || pin == without_digest(image)
}

/// Returns whether the version of a control plane is this one or later.
fn is_at_least(version: &str, least: &[u64]) -> bool {
    Version::at_start(version.trim_start_matches('v')).is_some_and(|(version, _)| version.numbers() >= least)
}

/// Returns whether a control plane keeps the secrets that an update omits, by its answer about its version.
pub fn keeps_secrets(version: &Value) -> bool {
    is_at_least(&text(&version["version"]), &[0, 11])
}

impl ManagedDatabase {
    /// Reads the answers; `file` is the operator's complete spec, or why it cannot be read.
    ///
    /// # Errors
    /// If the answer has no spec with db nodes.
    pub fn read(answers: Answers<'_>, file: Option<Result<Value, String>>, at: Time) -> Result<Self, String> {
        let Answers { version, database, tasks, hosts, services } = answers;
        let spec = DatabaseSpec::of(database)?;
        let (layout, exact) = (spec.layout(), spec.clone().with_limits(services));
        let offered = |host: &Value| -> BTreeSet<String> {
            let pairs = entries(&host["supported_pgedge_versions"]).iter();
            let pairs = pairs.filter(|pair| pair["spock_version"] == layout.spock_version.as_str());
            pairs.map(|pair| text(&pair["postgres_version"])).collect()
        };
        let hosts = entries(&hosts["hosts"]).iter().filter(|host| spec.uses_host(&host["id"]));
        let unreachable = hosts.clone().filter(|host| host["status"]["state"] == "unreachable");
        let instance = |instance: &Value| {
            let is_silent = unreachable.clone().any(|host| host["id"] == instance["host_id"]);
            if is_silent { Instance::read(instance).silenced() } else { Instance::read(instance) }
        };
        let instances: Vec<Instance> = entries(&database["instances"]).iter().map(instance).collect();
        let open = entries(&tasks["tasks"]).iter().filter(|task| is_open(&task["status"]));
        Ok(Self {
            at,
            version: text(&version["version"]),
            state: text(&database["state"]),
            open_update: newest_update(tasks).filter(|(_, is_open)| *is_open).map(|(task, _)| task),
            failed: tasks::failed_instances(tasks, &instances),
            instances,
            order: spec.order(),
            unreachable: unreachable.map(|host| text(&host["id"])).collect(),
            tasks: open.map(|task| text(&task["type"])).collect(),
            rest: spec.rest(),
            versions: hosts.map(offered).reduce(|all, one| &all & &one).unwrap_or_default(),
            upgrades: entries(&database["available_upgrades"]).iter().map(|upgrade| text(&upgrade["image"])).collect(),
            losses: exact.losses(keeps_secrets(version)),
            completion: file.map(|file| exact.clone().complete(&file?, keeps_secrets(version))),
            layout,
        })
    }

    /// Returns the instance that a service runs.
    pub(crate) fn instance(&self, service: &Service) -> Option<&Instance> {
        self.instances.iter().find(|instance| service.label(INSTANCE) == Some(&instance.id))
    }

    /// Returns the image that the spec names for a service, if that has another one. A task that is under way is about to end that.
    pub fn other_image(&self, service: &Service) -> Option<&str> {
        self.layout.pin(service).filter(|pin| !gives(pin, service.image()) && self.activity().is_none())
    }

    /// Returns whether it knows images in a spec. An older one accepts them, and ignores them.
    pub(crate) fn takes_images(&self) -> bool {
        is_at_least(&self.version, &[0, 10])
    }

    /// Returns whether it sets `output_plugin_libraries` for the versions of PostgreSQL that need it.
    pub(crate) fn allows_spock_plugin(&self) -> bool {
        is_at_least(&self.version, &[0, 10, 1])
    }

    /// Returns whether it says that the database is in ill health. Before 0.11, the state is only the result of the last operation.
    fn is_degraded(&self) -> bool {
        self.state == "degraded" && is_at_least(&self.version, &[0, 11])
    }

    /// Describes what the control plane is doing to the database; `None` if nothing.
    pub fn activity(&self) -> Option<String> {
        let is_busy = ["creating", "modifying", "deleting", "restoring"].contains(&self.state.as_str());
        let tasks = if self.tasks.is_empty() { String::new() } else { format!(" (task: {})", self.tasks.join(", ")) };
        is_busy.then(|| format!("the control plane is {} the database{tasks}", self.state))
    }
}

/// The request that carries a step out. The steps of one db node share it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delegation {
    pub database: String,
    /// The control plane's service in the swarm, for the case that no address is configured.
    pub service: Option<ServiceId>,
    pub before: ImageLayout,
    pub after: ImageLayout,
    /// The hash of the spec without its layout.
    pub rest: String,
    /// The image for `/upgrade`; without one, the whole spec is posted.
    pub upgrade: Option<String>,
    /// The file that gives back what reading the spec loses.
    pub spec_file: Option<String>,
    /// The db node that moves to the front of the spec, because the last update failed there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<String>,
}

impl Delegation {
    /// Describes the request: how it changes the spec.
    pub(crate) fn describe(&self) -> Vec<String> {
        let how = if self.upgrade.is_some() { "control plane upgrades all db nodes" } else { "control plane's spec" };
        let first = self.first.iter().map(|name| format!("{name} goes first, because the last update failed there"));
        let lines = self.before.differences(&self.after).into_iter().chain(first);
        lines.map(|line| format!("{how}: {line}")).collect()
    }

    /// Returns whether a service has an image that the request may give it. Without a pin, the control plane chooses the build.
    pub fn allows(&self, service: &Service) -> bool {
        match self.after.pin(service) {
            Some(pin) => gives(pin, service.image()),
            None => !self.before.images().any(|replaced| gives(replaced, service.image())),
        }
    }
}
