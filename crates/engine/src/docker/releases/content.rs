//! The decrypted content of a release, and its *outline*: a description without values, which may leave the `docker`
//! module.

use std::collections::BTreeMap;

use pinnace_core::journal::{ReleaseFault, ReleasedService, SpecOutline, SpecStanding};
use pinnace_core::swarm::{FORCE, Fingerprint, IMAGE, PLATFORMS, REPLICAS, STACK, STACK_IMAGE_LABEL};
use pinnace_core::text::sanitize::clean;
use pinnace_core::timeline::Workload;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{ReleaseKey, ReleasePlace};
use crate::docker::json_decoder;
use crate::docker::restore::content;
use crate::docker::spec_changes::changes;
use crate::docker::spec_fields::editable_fields_of;
use crate::docker::spec_parts::set;
use crate::docker::stored_form::canonical;

#[derive(Serialize, Deserialize)]
pub struct ReleaseContent {
    pub(super) by: String,
    pub(in crate::docker) services: Vec<StoredService>,
    /// Maps network ids to names, because a spec refers to a network only by its id.
    pub(in crate::docker) networks: BTreeMap<String, String>,
    /// The requests that recreate the stack's own networks, keyed by network id. Empty in releases from older pinnace
    /// versions.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(in crate::docker) own_networks: BTreeMap<String, Value>,
}

#[derive(Serialize, Deserialize)]
pub(in crate::docker) struct StoredService {
    pub spec: Value,
    pub workload: Workload,
    pub standing: SpecStanding,
}

impl StoredService {
    pub fn name(&self) -> &str {
        self.spec["Name"].as_str().unwrap_or_default()
    }
}

impl ReleaseContent {
    pub fn open(key: &ReleaseKey, place: ReleasePlace<'_>, sealed: &[u8]) -> Result<Self, ReleaseFault> {
        // Discard the parser's error, because it may quote a secret value.
        let mut content: Self = serde_json::from_slice(&key.open(place, sealed)?).map_err(|_| ReleaseFault::Damaged)?;
        let is_spec = |service: &StoredService| !service.name().is_empty() && service.spec["TaskTemplate"].is_object();
        if !content.services.iter().all(is_spec) {
            return Err(ReleaseFault::Damaged);
        }
        content.services.sort_by(|service, other| service.name().cmp(other.name()));
        Ok(content)
    }

    pub(super) fn spec(&self, name: &str) -> Option<&Value> {
        self.services.binary_search_by_key(&name, StoredService::name).ok().map(|at| &self.services[at].spec)
    }

    /// Summarizes each service in the release, with its changes since the release `before`. Values that may be secret,
    /// such as those of environment variables, are left out.
    pub fn outline(&self, before: Option<&Self>) -> Vec<ReleasedService> {
        let service = |stored: &StoredService| {
            let earlier = before.and_then(|before| before.spec(stored.name())).filter(|spec| **spec != stored.spec);
            ReleasedService {
                spec: outline(&stored.spec),
                workload: stored.workload,
                standing: stored.standing,
                crashed_later: false,
                changes: earlier.map_or_default(|earlier| changes(&state(earlier), &state(&stored.spec))),
            }
        };
        self.services.iter().map(service).collect()
    }
}

/// Normalizes a spec, and removes the fields that do not justify a new release: the force counter and the replicas. The
/// platforms and the stack's image label are removed too, because they follow from the image.
fn state(spec: &Value) -> Value {
    let mut state = spec.clone();
    for path in [FORCE, REPLICAS, PLATFORMS, STACK_IMAGE_LABEL] {
        set(&mut state, path, None);
    }
    canonical(&state)
}

pub(super) fn outline(spec: &Value) -> SpecOutline {
    let text = |path: &str| spec.pointer(path).and_then(Value::as_str);
    let name = text("/Name").unwrap_or_default();
    let short_name = spec["Labels"][STACK].as_str().and_then(|stack| name.strip_prefix(stack)?.strip_prefix('_'));
    let image = text(IMAGE).unwrap_or_default().to_owned();
    SpecOutline {
        name: clean(name),
        short_name: clean(short_name.unwrap_or(name)),
        state: Fingerprint::of(&state(spec).to_string()),
        editable_fields: editable_fields_of(
            image,
            spec["TaskTemplate"].get("Placement").cloned(),
            spec.pointer(FORCE).cloned(),
        ),
        stack_image: text(STACK_IMAGE_LABEL).map(str::to_owned),
        content: content(spec),
        orders: json_decoder::policy(spec).orders(),
    }
}
