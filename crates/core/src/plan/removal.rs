//! The removal of a stack or a service. Its services go as steps of a change, and its other objects when that change ends.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Resource;

/// What the engine has found that belongs to a removed stack, besides its services.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProposedRemoval {
    pub objects: Vec<RemovedObject>,
    /// The objects that stay, each with the other services that use it. Without such a service, an object stays so that
    /// the removal can be undone.
    pub kept: Vec<(RemovedObject, Vec<String>)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RemovedObject {
    pub resource: Resource,
    pub id: String,
    pub name: String,
}

/// The part of a removal that is stored with its plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Removal {
    pub objects: Vec<RemovedObject>,
    /// The services that the plan says a rollback brings back. They are removed only if a release has them.
    pub restorable: Vec<String>,
}
