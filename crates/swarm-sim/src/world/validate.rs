//! Validates specs and names, with the same error messages as the engine.

use serde_json::Value;

use super::model::Id;
use super::spec::{Spec, constraint};
use super::{ApiError, World, images};

impl World {
    /// Validates a service spec. `own` is the id of the service being updated, or `None` for a new service.
    pub(super) fn validate_service(&self, spec: &Spec, own: Option<&Id>) -> Result<(), ApiError> {
        let invalid = |text: String| Err(ApiError::rpc("InvalidArgument", text));
        name(&spec.name).map_err(|text| ApiError::rpc("InvalidArgument", text))?;
        let list = spec.value.pointer("/TaskTemplate/Placement/Constraints").and_then(Value::as_array);
        for text in list.into_iter().flatten().filter_map(Value::as_str) {
            constraint(text).map_err(|text| ApiError::rpc("Unknown", text))?;
        }
        if spec.image.is_empty() {
            return invalid("ContainerSpec: image reference must be provided".to_owned());
        }
        if images::reference(&spec.image).is_none() {
            return invalid(format!("ContainerSpec: {:?} is not a valid repository/tag", spec.image));
        }
        if spec.mode.is_job() && spec.value.get("UpdateConfig").is_some() {
            return invalid("Jobs may not have an update config".to_owned());
        }
        self.ports_are_free(spec, own)?;
        for (key, kind, kept) in [("Secret", "secret", &self.secrets), ("Config", "config", &self.configs)] {
            for item in spec.container_list(&format!("{key}s")) {
                let text = |member: &str| item[format!("{key}{member}")].as_str().unwrap_or_default();
                if !kept.contains_key(text("ID")) {
                    return invalid(format!("{kind} not found: {}", text("Name")));
                }
            }
        }
        Ok(())
    }

    fn ports_are_free(&self, spec: &Spec, own: Option<&Id>) -> Result<(), ApiError> {
        for port in spec.ports.iter().filter(|port| port.published > 0) {
            let taken = self.services.values().filter(|other| own != Some(&other.id)).find_map(|other| {
                let same = |theirs: &&super::spec::Port| {
                    theirs.published == port.published
                        && theirs.protocol == port.protocol
                        && !(theirs.host && port.host)
                };
                other.spec.ports.iter().find(same).map(|theirs| (other, theirs.host))
            });
            if let Some((other, host)) = taken {
                let how = if host { "a host-published" } else { "an ingress" };
                let text = format!(
                    "port '{}' is already in use by service '{}' ({}) as {how} port",
                    port.published, other.spec.name, other.id
                );
                return Err(ApiError::rpc("InvalidArgument", text));
            }
        }
        Ok(())
    }

    /// Returns the spec with network names replaced by ids.
    pub(super) fn with_networks(&self, given: &Value) -> Result<Value, ApiError> {
        let mut given = given.clone();
        for pointer in ["/TaskTemplate/Networks", "/Networks"] {
            for network in given.pointer_mut(pointer).and_then(Value::as_array_mut).into_iter().flatten() {
                let Some(target) = network["Target"].as_str() else { continue };
                let missing = || ApiError::new(500, format!("network {target} not found"));
                network["Target"] = self.find_network(target).ok_or_else(missing)?.id.as_ref().into();
            }
        }
        Ok(given)
    }
}

/// Checks that an object's name is a valid DNS name component of at most 63 characters. Returns the engine's error
/// message otherwise.
pub(super) fn name(name: &str) -> Result<(), &'static str> {
    let good = |c: char| c.is_ascii_alphanumeric();
    if name.is_empty() {
        return Err("meta: name must be provided");
    }
    if !name.starts_with(good) || !name.ends_with(good) || !name.chars().all(|c| good(c) || "-_.".contains(c)) {
        return Err("name must be valid as a DNS name component");
    }
    if name.len() > 63 { Err("name must be 63 characters or fewer") } else { Ok(()) }
}
