//! The `--json` output of `show` and `remove`.

use schemars::JsonSchema;
use serde::Serialize;

use crate::plan::RemovedObject;
use crate::swarm::browse::{ConfigText, Setting};
use crate::time::Time;

/// The output of `pinnace show service`. The names and values are worded for people, and may change.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SettingsOutput<'a> {
    pub settings: &'a [Setting],
}

/// The output of `pinnace show` for configs, secrets, networks and volumes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ObjectsOutput<'a> {
    pub objects: Vec<ObjectEntry<'a>>,
    pub notes: &'a [String],
}

/// The output of `pinnace show` for one named config, secret, network or volume.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct NamedObjectOutput<'a> {
    #[serde(flatten)]
    pub found: ObjectsOutput<'a>,
    /// The content of a config; `null` for the other kinds.
    pub content: Option<&'a ConfigText>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ObjectEntry<'a> {
    pub id: String,
    pub name: String,
    pub created: Option<Time>,
    /// The node that has the volume; `null` for the other kinds.
    pub node: Option<&'a str>,
    pub used_by: Vec<&'a str>,
    /// The services that use the object only in a spec that a rollback could restore.
    pub needed_by_rollback_of: Vec<&'a str>,
}

/// The output of `pinnace remove` for configs, secrets and networks.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RemovedObjectsOutput<'a> {
    pub objects: &'a [RemovedObject],
    /// False for a dry run.
    pub is_removed: bool,
}
