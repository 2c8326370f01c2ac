//! How format 3 holds gates: under keys of their own, and as a prefix of the kind, so that a program without them refuses the step.
//! Nothing is added here.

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

/// Returns the care that no program may leave out, as a plan's id has it.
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
    /// It is no gate, and stands here in every format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_check: Option<bool>,
}
