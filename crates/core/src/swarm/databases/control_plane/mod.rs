//! pgEdge's control plane: what it reports about a database, and the requests that ask it to change a database.
//!
//! A pgEdge database consists of *db nodes*, which replicate to each other with Spock. Each db node is a Patroni
//! cluster of one or more PostgreSQL *instances*. The control plane adds one gate to a plan: replication has to work
//! again after each restart. When the control plane carries out a step, pinnace watches the rollout as it watches its
//! own (`execute/drivers/control_plane/` in the engine crate).
//!
//! Start at [`ManagedDatabase`] for the report, and at [`Delegation`] for a request. `instances` judges replication,
//! `layout` holds the images and versions of a spec, `spec` edits a spec, `completion` restores what reading a spec
//! loses, `tasks` reads the control plane's tasks, and `settings` holds its address.
//!
//! The API is that of `github.com/pgEdge/control-plane` from v0.10.0-rc.1 to 1.0. A spec holds passwords, so only its
//! images and versions are kept, with a hash of the rest.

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
use schemars::JsonSchema;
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

/// The service label that holds the id of a pgEdge instance.
pub const INSTANCE: &str = "pgedge.instance.id";

/// True if a service runs the image `pgedge/control-plane`.
pub fn is_control_plane(service: &Service) -> bool {
    let rest = service.image().split_once("pgedge/control-plane").map(|(_, rest)| rest);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '@']))
}

/// A database as its control plane describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManagedDatabase {
    pub at: Time,
    pub version: String,
    /// `available`, `modifying`, `failed` or `degraded`.
    pub state: String,
    pub instances: Vec<Instance>,
    pub layout: ImageLayout,
    /// The types of the control plane's unfinished tasks for this database.
    pub tasks: Vec<String>,
    /// The id of the control plane task that is updating the database, if any.
    pub(crate) open_update: Option<String>,
    /// The ids of the instances on which an update is known to have failed. `None` if no update has failed since the
    /// last completed update.
    pub(crate) failed: Option<Vec<String>>,
    /// The db nodes in the order of the spec, which is also the order in which the control plane updates them.
    pub(crate) order: Vec<String>,
    /// The ids of the database's hosts on which the control plane's server does not respond.
    pub(crate) unreachable: Vec<String>,
    /// The hash of the database's spec without its images and versions.
    pub(crate) rest: String,
    /// The PostgreSQL versions that the manifests of all the database's hosts offer for its Spock version.
    pub(crate) versions: BTreeSet<String>,
    /// The images that the control plane's `/upgrade` endpoint accepts.
    pub(crate) upgrades: Vec<String>,
    /// Descriptions of the values that the control plane may have omitted or rounded when it returned the spec.
    pub(crate) losses: Vec<String>,
    /// The omitted or rounded values that were restored from the operator's spec file, or why the file is unusable.
    /// `None` without a file.
    pub(crate) completion: Option<Result<completion::SpecCompletion, String>>,
}

/// The control plane's API responses from which a [`ManagedDatabase`] is built.
#[derive(Clone, Copy, Debug)]
pub struct ControlPlaneResponses<'a> {
    pub version: &'a Value,
    pub database: &'a Value,
    pub tasks: &'a Value,
    pub hosts: &'a Value,
    /// The database's services, which have the exact memory limits that the control plane rounds.
    pub services: &'a [Service],
}

fn text(value: &Value) -> String {
    value.as_str().map_or_default(clean)
}

/// True if `image` matches a pin in a database's spec. A pin without a digest matches any digest.
fn gives(pin: &str, image: &str) -> bool {
    pin == image || pin == without_digest(image)
}

/// True if a control plane's `version` is `least` or later.
fn is_at_least(version: &str, least: &[u64]) -> bool {
    Version::at_start(version.trim_start_matches('v')).is_some_and(|(version, _)| version.numbers() >= least)
}

/// True if a control plane preserves the secrets that an update omits, as 0.11 and later do. `version` is the control
/// plane's response to a version request.
pub fn keeps_secrets(version: &Value) -> bool {
    is_at_least(&text(&version["version"]), &[0, 11])
}

impl ManagedDatabase {
    /// Builds the report from the control plane's responses. `file` is the operator's complete spec, or why that file
    /// cannot be read.
    ///
    /// # Errors
    /// Fails if the response has no spec with db nodes.
    pub fn read(
        answers: ControlPlaneResponses<'_>,
        file: Option<Result<Value, String>>,
        at: Time,
    ) -> Result<Self, String> {
        let ControlPlaneResponses { version, database, tasks, hosts, services } = answers;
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
            versions: hosts.map(offered).reduce(|all, of_host| &all & &of_host).unwrap_or_default(),
            upgrades: entries(&database["available_upgrades"]).iter().map(|upgrade| text(&upgrade["image"])).collect(),
            losses: exact.losses(keeps_secrets(version)),
            completion: file.map(|file| exact.clone().complete(&file?, keeps_secrets(version))),
            layout,
        })
    }

    pub(crate) fn instance(&self, service: &Service) -> Option<&Instance> {
        self.instances.iter().find(|instance| service.label(INSTANCE) == Some(&instance.id))
    }

    /// Returns the image that the database's spec pins for a service, if the service has a different image. Returns
    /// `None` while the control plane is busy, because its task is about to resolve the difference.
    pub fn other_image(&self, service: &Service) -> Option<&str> {
        self.layout.pin(service).filter(|pin| !gives(pin, service.image()) && self.activity().is_none())
    }

    /// True if the control plane obeys an image that is set in a database's spec. Versions before 0.10 accept the field
    /// and ignore it.
    pub(crate) fn takes_images(&self) -> bool {
        is_at_least(&self.version, &[0, 10])
    }

    /// True if the control plane sets `output_plugin_libraries` for the PostgreSQL versions that need that setting.
    pub(crate) fn allows_spock_plugin(&self) -> bool {
        is_at_least(&self.version, &[0, 10, 1])
    }

    /// True if the control plane reports the database as unhealthy. Before 0.11, the state only reflects the result of
    /// the last operation.
    fn is_degraded(&self) -> bool {
        self.state == "degraded" && is_at_least(&self.version, &[0, 11])
    }

    /// Describes what the control plane is doing to the database; `None` if it is idle.
    pub fn activity(&self) -> Option<String> {
        let is_busy = ["creating", "modifying", "deleting", "restoring"].contains(&self.state.as_str());
        let tasks = if self.tasks.is_empty() { String::new() } else { format!(" (task: {})", self.tasks.join(", ")) };
        is_busy.then(|| format!("the control plane is {} the database{tasks}", self.state))
    }
}

/// A request that asks the control plane to carry out a step. All steps of one db node share one request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delegation {
    pub database: String,
    /// The control plane's service in the swarm, used if no address is configured.
    pub service: Option<ServiceId>,
    pub before: ImageLayout,
    pub after: ImageLayout,
    /// The hash of the database's spec without its images and versions.
    pub rest: String,
    /// The image to send to the control plane's `/upgrade`; `None` to send the whole spec instead.
    pub upgrade: Option<String>,
    /// The operator's spec file, which restores the values that the control plane omits or rounds.
    pub spec_file: Option<String>,
    /// The db node that moves to the front of the spec, because the last update failed there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<String>,
}

impl Delegation {
    /// Describes how the request changes the database's spec, one line for each difference.
    pub(crate) fn describe(&self) -> Vec<String> {
        let how = if self.upgrade.is_some() { "control plane upgrades all db nodes" } else { "control plane's spec" };
        let first = self.first.iter().map(|name| format!("{name} goes first, because the last update failed there"));
        let lines = self.before.differences(&self.after).into_iter().chain(first);
        lines.map(|line| format!("{how}: {line}")).collect()
    }

    /// True if the service's current image could be the result of this request. If the request pins no image for the
    /// service, the control plane chooses the build, so any image that the previous spec did not pin is accepted.
    pub fn allows(&self, service: &Service) -> bool {
        match self.after.pin(service) {
            Some(pin) => gives(pin, service.image()),
            None => !self.before.images().any(|replaced| gives(replaced, service.image())),
        }
    }
}
