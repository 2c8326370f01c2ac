//! Changes that happen outside a client's request: edits by another operator, and writes that are applied after the
//! client got an error.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::services::ServiceUpdate;
use super::{ApiError, World};

/// Changes a service's image or sets a `key=value` label, as another tool would.
///
/// # Errors
/// Returns the engine's error if the service does not exist or the image is invalid.
pub fn edit_service(
    world: &mut World,
    service: &str,
    image: Option<&str>,
    label: Option<&str>,
) -> Result<(), ApiError> {
    let found = world.find_service(service)?;
    let (mut spec, version, id) = (found.spec.value.clone(), found.index, found.id.to_string());
    if let Some(image) = image
        && let Some(place) = spec.pointer_mut("/TaskTemplate/ContainerSpec/Image")
    {
        *place = Value::from(image);
    }
    if let Some((key, value)) = label.and_then(|label| label.split_once('='))
        && let Some(labels) = spec.get_mut("Labels").and_then(Value::as_object_mut)
    {
        labels.insert(key.to_owned(), Value::from(value));
    }
    world.update_service(&id, ServiceUpdate { version, spec, ..ServiceUpdate::default() })
}

/// A write that the swarm still applies after the client's request has failed.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DelayedWrite {
    /// The kind of write: `service`, `service-create`, `config` or `config-create`.
    #[serde(rename = "late")]
    pub write: String,
    /// Name or id of the object.
    pub name: String,
    /// The version index that the client read.
    pub version: u64,
    pub spec: Value,
    /// The request's registry credentials, as sent in `X-Registry-Auth`.
    pub auth: Option<String>,
    pub rollback: bool,
}

impl DelayedWrite {
    /// Applies the delayed write to the world.
    ///
    /// # Errors
    /// Returns the error that the client would have received.
    pub fn carry_out(self, world: &mut World) -> Result<(), ApiError> {
        let store = super::configs::ConfigOrSecret::Configs;
        let Self { write, name, version, spec, auth, rollback } = self;
        match write.as_str() {
            "service-create" => world.create_service(&spec, auth).map(drop),
            "config" => world.update_config(store, &name, version, &spec),
            "config-create" => world.create_config(store, &spec).map(drop),
            _ => world.update_service(&name, ServiceUpdate { version, spec, auth, rollback, ..Default::default() }),
        }
    }
}
