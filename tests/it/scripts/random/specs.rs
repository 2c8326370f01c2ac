//! Specs as the monitor compares them, edited without the product's code.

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
    /// The group whose changes may edit it.
    pub(super) group: &'static str,
    pub(super) index: u64,
    pub(super) spec: Value,
    /// The update policy that it had at first.
    pub(super) policy: Value,
    /// The previous spec of a service.
    pub(super) previous: Option<Arc<Spec>>,
    /// All images that the spec has had.
    pub(super) stood: BTreeSet<String>,
    /// The last change of the spec; `None` if it was not pinnace's.
    pub(super) last: Option<Landing>,
}

/// Returns a node's spec, as far as it can be edited here.
pub(super) fn node_spec(node: &Node) -> Value {
    json!({ "Role": node.role, "Availability": node.availability, "Labels": node.labels })
}

/// Returns the part of a spec that changes edit.
pub(super) fn brief(spec: &Value) -> String {
    let image = &spec["TaskTemplate"]["ContainerSpec"]["Image"];
    if image.is_null() { spec.to_string() } else { format!("{image} {}", spec["Mode"]) }
}

/// Returns a spec with its service's own update policy, if it has a temporary one that `policies`, the label of a slot, names.
pub(super) fn with_own_policy(spec: &Value, id: &str, policies: &str) -> Value {
    // The engine does not store every zero.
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
