//! Stores gates the way format 3 does: under separate keys, and as a prefix of the step's kind. The prefix makes a
//! pinnace without those gates refuse the step.
//!
//! This format is frozen, so do not add new gates here.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::plan::{Canary, PlannedGate, Pull, Step};
use crate::swarm::Probe;

pub(super) const PREFIXED_KINDS: [&str; 7] = [
    "patroni-image",
    "patroni-revision",
    "patroni-node",
    "patroni-scale",
    "control-plane-image",
    "careful-image",
    "careful-revision",
];

pub(super) fn holds(gate: &PlannedGate) -> bool {
    matches!(gate, PlannedGate::Pull(_) | PlannedGate::Patroni(_) | PlannedGate::Probe(_) | PlannedGate::Canary(_))
}

pub(super) fn prefixed(kind: &str, step: &Step) -> Option<String> {
    if step.via().is_some() {
        Some("control-plane-image".to_owned())
    } else if step.members().next().is_some() {
        Some(format!("patroni-{kind}"))
    } else {
        binding_care(step).map(|_| format!("careful-{kind}"))
    }
}

/// Returns the step's required pull, canary and probe as JSON, to be hashed into the plan's id. No pinnace version may
/// skip these precautions. Returns `None` if the step has none of them.
pub(super) fn binding_care(step: &Step) -> Option<Value> {
    let pulls = step.pull().is_some_and(|pull| pull.is_required);
    (pulls || step.canary().is_some() || step.probe().is_some()).then(|| json!([pulls, step.canary(), step.probe()]))
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Care {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull: Option<Pull>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub canary: Option<Canary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub probe: Option<Probe>,
    /// Whether the new tasks have a health check. Unlike the gates beside it, this field is stored here in later
    /// journal formats too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_check: Option<bool>,
}
