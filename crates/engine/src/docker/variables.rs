//! The variables and limits of a service, read for an operator who may edit one.

use std::collections::BTreeMap;

use pinnace_core::plan::HotfixTargets;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{CPU_LIMIT, MEMORY_LIMIT};
use pinnace_core::text::redacted::Redacted;
use pinnace_core::text::sanitize::clean;
use serde_json::Value;

use super::client::Docker;
use super::error::DockerError;
use super::service_update::ServiceRevision;
use super::spec_parts::ENVIRONMENT;

impl Docker {
    /// Reads the variables and limits that a service has now, and the exact value of the variable to `reveal`.
    ///
    /// # Errors
    /// A fault if the service cannot be read.
    pub async fn variables(
        &self,
        service: &ServiceId,
        reveal: Option<&str>,
    ) -> Result<(HotfixTargets, Option<Redacted>), DockerError> {
        let ServiceRevision { spec, service, .. } = self.get_for_update(service).await?;
        let entries = spec.pointer(ENVIRONMENT).and_then(Value::as_array).into_iter().flatten();
        // An entry without `=` may be the rest of a secret. Of two with one name, the container gets the last.
        let values: BTreeMap<_, _> = entries
            .filter_map(|entry| entry.as_str()?.split_once('='))
            .map(|(name, value)| (clean(name), value))
            .collect();
        let limit = |path| spec.pointer(path).and_then(Value::as_u64).unwrap_or(0);
        let revealed = reveal.and_then(|name| values.get(name)).map(|value| Redacted::new(*value));
        let targets = HotfixTargets {
            variables: values.into_keys().collect(),
            memory: limit(MEMORY_LIMIT),
            cpu: limit(CPU_LIMIT),
            constraints: service.constraints,
        };
        Ok((targets, revealed))
    }
}
