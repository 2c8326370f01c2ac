//! The monitor's view of specs. Edits are reimplemented here, so that the checks do not depend on the code under test.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};
use swarm_sim::{Node, Spec};

/// An update by pinnace that changed a spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Landing {
    /// The name of the service or node.
    pub(super) object: String,
    pub(super) change: String,
    pub(super) unit: usize,
    pub(super) back: bool,
}

/// The last observed state of a service or a node.
pub(super) struct Track {
    pub(super) id: String,
    /// The group whose changes may edit the service or node.
    pub(super) group: &'static str,
    pub(super) index: u64,
    pub(super) spec: Value,
    /// The service's original update policy.
    pub(super) policy: Value,
    /// The previous spec of a service.
    pub(super) previous: Option<Arc<Spec>>,
    /// All images that the spec has had.
    pub(super) stood: BTreeSet<String>,
    /// The latest update of the spec, or `None` if pinnace did not make that update.
    pub(super) last: Option<Landing>,
}

/// Returns the fields of a node's spec that these tests can edit.
pub(super) fn node_spec(node: &Node) -> Value {
    json!({ "Role": node.role, "Availability": node.availability, "Labels": node.labels })
}

/// Summarises a spec for the log. For a service, the summary is the image and the mode.
pub(super) fn brief(spec: &Value) -> String {
    let image = &spec["TaskTemplate"]["ContainerSpec"]["Image"];
    if image.is_null() { spec.to_string() } else { format!("{image} {}", spec["Mode"]) }
}

/// Returns `spec` with the service's own update policy restored, if its current policy is a temporary one. `policies`
/// is the ticket label that lists the temporary policies.
pub(super) fn with_own_policy(spec: &Value, id: &str, policies: &str) -> Value {
    // Docker omits some zero values when it stores a policy.
    let stored = |policy: &Value| {
        let mut members = policy.as_object().cloned().unwrap_or_default();
        members.retain(|_, value| value.as_f64() != Some(0.0));
        members
    };
    let named: Vec<Value> = serde_json::from_str(policies).unwrap_or_default();
    let stands = |one: &&Value| one["service"] == id && stored(&one["temporary"]) == stored(&spec["UpdateConfig"]);
    let mut own = spec.clone();
    if let Some(policy) = named.iter().find(stands) {
        own["UpdateConfig"] = policy["own"].clone();
    }
    own
}

/// Applies an edit to a spec, independently of the product's code.
pub(super) fn splice(spec: &mut Value, edit: &Value, back: bool) {
    let Some((parent, key)) = edit["path"].as_str().and_then(|path| path.rsplit_once('/')) else { return };
    let key = key.replace("~1", "/").replace("~0", "~");
    let Some(Value::Object(members)) = spec.pointer_mut(parent) else { return };
    match edit.get(if back { "before" } else { "after" }) {
        Some(value) => drop(members.insert(key, value.clone())),
        None => drop(members.remove(&key)),
    }
}
