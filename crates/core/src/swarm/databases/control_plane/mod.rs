//! pgEdge's control plane: what it says about a database, and the changes that it is asked to make.
//!
//! Its API is that of `github.com/pgEdge/control-plane` from v0.10.0-rc.1 to 1.0. A spec holds passwords, so only its images and versions
//! are kept; the rest is a hash.

mod layout;
pub(crate) mod settings;
mod spec;

use std::collections::BTreeSet;

pub use layout::{ImageLayout, NodeLayout};
use serde::{Deserialize, Serialize};
use serde_json::Value;
pub use spec::DatabaseSpec;

use super::entries;
use crate::reference::tag::Version;
use crate::swarm::{Service, ServiceId};
use crate::text::clean;
use crate::time::Time;

/// The label that holds the id of an instance.
const INSTANCE: &str = "pgedge.instance.id";

/// Returns whether a service is a host's part of the control plane.
pub(crate) fn is_control_plane(service: &Service) -> bool {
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
    /// The hash of the spec without its layout.
    pub(crate) rest: String,
    /// The PostgreSQL versions that all its hosts have in their manifests, with its version of Spock.
    pub(crate) versions: BTreeSet<String>,
    /// The images that `/upgrade` takes.
    pub(crate) upgrades: Vec<String>,
    /// What reading the spec may have dropped or rounded.
    pub(crate) losses: Vec<String>,
    /// What a file gives back of that, or why it cannot; `None` without a file.
    pub(crate) completion: Option<Result<spec::SpecCompletion, String>>,
}

/// A PostgreSQL server of a database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    pub id: String,
    pub state: String,
    /// `primary` or `replica` within its db node; empty if the control plane does not know.
    pub role: String,
    pub version: String,
}

/// The answers that a [`ManagedDatabase`] is made from.
#[derive(Clone, Copy, Debug)]
pub struct Answers<'a> {
    pub version: &'a Value,
    pub database: &'a Value,
    pub tasks: &'a Value,
    pub hosts: &'a Value,
}

fn text(value: &Value) -> String {
    value.as_str().map(clean).unwrap_or_default()
}

/// Returns whether a task with this status may still change something.
pub fn is_open(status: &Value) -> bool {
    matches!(status.as_str(), Some("pending" | "running" | "canceling"))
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
        let Answers { version, database, tasks, hosts } = answers;
        let spec = DatabaseSpec::of(database)?;
        let layout = spec.layout();
        let instance = |instance: &Value| Instance {
            id: text(&instance["id"]),
            state: text(&instance["state"]),
            role: text(&instance["postgres"]["role"]),
            version: text(&instance["postgres"]["version"]),
        };
        let offered = |host: &Value| -> BTreeSet<String> {
            let pairs = entries(&host["supported_pgedge_versions"]).iter();
            let pairs = pairs.filter(|pair| pair["spock_version"] == layout.spock_version.as_str());
            pairs.map(|pair| text(&pair["postgres_version"])).collect()
        };
        let hosts = entries(&hosts["hosts"]).iter().filter(|host| spec.uses_host(&host["id"]));
        let open = entries(&tasks["tasks"]).iter().filter(|task| is_open(&task["status"]));
        Ok(Self {
            at,
            version: text(&version["version"]),
            state: text(&database["state"]),
            instances: entries(&database["instances"]).iter().map(instance).collect(),
            tasks: open.map(|task| text(&task["type"])).collect(),
            rest: spec.rest(),
            versions: hosts.map(offered).reduce(|all, one| &all & &one).unwrap_or_default(),
            upgrades: entries(&database["available_upgrades"]).iter().map(|upgrade| text(&upgrade["image"])).collect(),
            losses: spec.losses(keeps_secrets(version)),
            completion: file.map(|file| spec.clone().complete(&file?, keeps_secrets(version))),
            layout,
        })
    }

    /// Returns the instance that a service runs.
    pub(crate) fn instance(&self, service: &Service) -> Option<&Instance> {
        self.instances.iter().find(|instance| service.label(INSTANCE) == Some(&instance.id))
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
    pub(crate) fn is_degraded(&self) -> bool {
        self.state == "degraded" && is_at_least(&self.version, &[0, 11])
    }

    /// Describes what the control plane is doing to the database; `None` if nothing.
    pub(crate) fn activity(&self) -> Option<String> {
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
}

impl Delegation {
    /// Describes the request: how it changes the spec.
    pub(crate) fn describe(&self) -> Vec<String> {
        let how = if self.upgrade.is_some() { "control plane upgrades all db nodes" } else { "control plane's spec" };
        self.before.differences(&self.after).into_iter().map(|line| format!("{how}: {line}")).collect()
    }
}
