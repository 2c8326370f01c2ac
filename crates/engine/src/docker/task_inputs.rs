//! Collects what a task was given, so that the task's secrets can be masked in its log.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pinnace_core::plan::Resource;
use pinnace_core::text::{TaskInputs, masked_lines};
use serde::Deserialize as _;
use serde_json::Value;

use super::ServiceRevision;
use super::client::Docker;
use super::spec_fields::words;

impl Docker {
    /// Masks a service's secrets in log lines.
    pub(crate) fn masked(&self, service: &ServiceRevision, lines: &[String]) -> Vec<String> {
        masked_lines(lines, &self.inputs_of(&service.spec["TaskTemplate"]["ContainerSpec"]))
    }

    /// Reads a task's inputs from its container spec. Docker never returns the content of a secret, so only the secret
    /// files of a proposed deploy are known. All of those are included, because services pass secrets to each other.
    pub(super) fn inputs_of(&self, spec: &Value) -> TaskInputs {
        let held = self.held();
        let secrets = held.resources.iter().filter(|((kind, _), _)| *kind == Resource::Secret);
        let files: BTreeMap<&str, Vec<u8>> = secrets
            .filter_map(|((_, name), secret)| Some((name.as_str(), STANDARD.decode(secret["Data"].as_str()?).ok()?)))
            .collect();
        let mut mounted = spec["Secrets"].as_array().into_iter().flatten();
        TaskInputs {
            image: spec["Image"].as_str().unwrap_or_default().to_owned(),
            variables: words(&spec["Env"]),
            command: [&spec["Command"], &spec["Args"], &spec["Healthcheck"]["Test"]].map(words).concat(),
            labels: BTreeMap::deserialize(&spec["Labels"]).unwrap_or_default().into_iter().collect(),
            has_unknown_secret: mounted
                .any(|secret| secret["SecretName"].as_str().is_none_or(|name| !files.contains_key(name))),
            secret_files: files.into_values().collect(),
        }
    }
}
