//! Serializes a step as a `Unit`, which is one flat object with the keys of all kinds of step. The journal, saved
//! plans, `--json` and the plan's id use this form, and nothing else does.
//!
//! Older formats are read too. In formats 1 and 2, the kind is inferred from the keys. Format 3 names the kind, with a
//! prefix if the step has gates, and has its gates only under `care` and `patroni`.
//!
//! Start at `Unit`. `notes.rs` stores notes.

mod notes;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};

use self::notes::StoredNotes;
use crate::plan::{
    Canary, CandidateNode, CredentialOrigin, DelegatedStep, ImageRecord, ImageStep, NodeStep, Pace, PlannedGate, Pull,
    ScaleStep, SpecEdit, SpecImage, Step, StepAction, StepKind, StepParts, TaskForecast, TaskImpact, UnknownKeys,
    risks,
};
use crate::swarm::databases::control_plane::Delegation;
use crate::swarm::databases::patroni::MemberRule;
use crate::swarm::{Probe, REPLICAS, UntouchedHash};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum UnitObject {
    #[default]
    Service,
    Node,
}

/// A step in the form in which it is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of its own in the format")]
struct Unit {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    kind: Option<String>,
    /// For a node, `service` holds the host name, `service_id` holds the node's id, and the images are empty.
    #[serde(default, skip_serializing_if = "super::steps::is_default")]
    object: UnitObject,
    service: String,
    service_id: String,
    member: String,
    node: String,
    action: StepAction,
    from: SpecImage,
    to: SpecImage,
    #[serde(flatten)]
    notes: StoredNotes,
    #[serde(default)]
    effect: TaskImpact,
    #[serde(default)]
    edits: Vec<SpecEdit>,
    /// A hash of the unedited parts of the spec.
    rest: UntouchedHash,
    #[serde(default)]
    engine_rolls_back: bool,
    #[serde(default)]
    credentials: CredentialOrigin,
    /// True if the stored credentials are removed, because the service moves to a public image in another registry.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    drops_credentials: bool,

    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lands: Vec<CandidateNode>,
    /// Why the image needs `--unverified`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unchecked: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    from_ran: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    from_failed: bool,
    /// Whether pinnace treats the service as a job.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    job: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    undoes_rollback: bool,
    /// Set if the old image may be unable to read the data after the update.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    changes_data: bool,
    /// Set if the step will not be rolled back automatically once a new task has started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    no_way_back: Option<super::NoWayBack>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rebuilt: Option<Box<super::Rebuilt>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    versions: Option<Box<super::TagVersions>>,
    /// Set if the image was built on the node, and gets a tag in the repository `pinnace-kept`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    keeps_build: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tasks: Vec<TaskForecast>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    parts: Option<Box<StepParts>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pace: Option<Pace>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seconds: Option<u64>,
    /// Docker's monitor period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    monitor_seconds: Option<u64>,
    /// Steps with the same number run at the same time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    wave: Option<u32>,
    #[serde(default, skip_serializing_if = "super::steps::is_default")]
    expects: super::Expectation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rewrite: Option<Box<super::Rewrite>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    operation: Option<super::ObjectStep>,
    #[serde(default, skip_serializing_if = "super::steps::is_default")]
    care: Care,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    patroni: Vec<MemberRule>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    control_plane: Option<Box<Delegation>>,
    /// Everything that is checked before or after the step, including what `care` lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    gates: Option<Vec<PlannedGate>>,
    #[serde(flatten)]
    extra: UnknownKeys,
}

/// The precautions of a step. They repeat the gates of the same names, in the place where the manual shows them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct Care {
    #[serde(skip_serializing_if = "Option::is_none")]
    pull: Option<Pull>,
    #[serde(skip_serializing_if = "Option::is_none")]
    canary: Option<Canary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    probe: Option<Probe>,
    #[serde(skip_serializing_if = "Option::is_none")]
    health_check: Option<bool>,
}

fn kind(step: &Step) -> &str {
    match &step.kind {
        StepKind::Image(image) if image.restore().is_some() => "revision",
        StepKind::Image(image) if image.rewrite.is_some() => "rewrite",
        StepKind::Object(_) if step.only_watches() => "watch",
        StepKind::Object(_) if step.verifies() => "verify",
        StepKind::Object(_) if step.finishes_update() => "finish",
        StepKind::Object(_) => "object",
        StepKind::Image(_) => "image",
        StepKind::ControlPlane(_) => "control-plane",
        StepKind::Scale(_) => "scale",
        StepKind::Node(node) if node.edits_labels() => "node-labels",
        StepKind::Node(_) => "node",
    }
}

/// Returns the fields of a step that are hashed into the plan's id. These include everything that determines what the
/// step does, but no value that changes merely because time passes. The result is the same in every journal format.
pub(super) fn identity(step: &Step) -> Value {
    let Unit { service_id, action, from, to, edits, rest, credentials, tasks, parts, pace, .. } = Unit::from(step);
    let mut all =
        vec![json!(service_id), json!(action), json!(from), json!(to), json!(edits), json!(rest), json!(credentials)];
    let risks = risks(&tasks);
    if !risks.is_empty() {
        all.push(json!(risks));
    }
    all.extend(parts.and_then(|parts| parts.restore).map(|ends| json!([ends.from, ends.to])));
    all.extend(step.rewrite().map(|rewrite| json!([rewrite.from, rewrite.to])));
    all.extend(step.object().map(|object| json!([step.name, object])));
    all.extend(step.wave.map(|wave| json!(wave)));
    all.extend(step.image().and_then(ImageStep::replaced_id).map(|id| json!(id)));
    let drops_credentials = step.image().is_some_and(|image| image.credentials == CredentialOrigin::Dropped);
    all.extend(drops_credentials.then(|| json!("drops-credentials")));
    // Any other pace follows from the spec.
    if pace.is_some_and(|pace| pace.all_at_once) {
        all.push(json!("all-at-once"));
    }
    for rule in step.members() {
        all.push(json!([rule.service, rule.is_blind, rule.allows_not_whole, rule.allows_no_replica]));
        all.extend(rule.allows_no_dcs.then(|| json!("allows-no-dcs")));
    }
    all.extend(step.via().map(|request| json!([request.after, request.rest, request.upgrade, request.spec_file])));
    all.extend(step.via().and_then(|request| request.first.as_ref()).map(|first| json!(first)));
    let pulls = step.pull().is_some_and(|pull| pull.is_required);
    if pulls || step.canary().is_some() || step.probe().is_some() {
        all.push(json!([pulls, step.canary(), step.probe()]));
    }
    let is_hashed_above = |gate: &PlannedGate| {
        matches!(gate, PlannedGate::Pull(_) | PlannedGate::Patroni(_) | PlannedGate::Probe(_) | PlannedGate::Canary(_))
    };
    all.extend(step.gates.iter().filter(|gate| !is_hashed_above(gate)).map(|gate| json!(gate)));
    all.into()
}

impl From<&Step> for Unit {
    fn from(step: &Step) -> Self {
        let service = step.service();
        let track_record = service.map_or_default(|service| service.track_record);
        let common = Self {
            kind: Some(kind(step).to_owned()),
            service: step.name.clone(),
            service_id: step.target().id().unwrap_or_default().to_owned(),
            member: step.member.clone(),
            node: step.hosts.clone(),
            action: step.action,
            from: service.map_or_else(|| SpecImage::new(""), |service| service.from.clone()),
            to: service.map_or_else(|| SpecImage::new(""), |service| service.to.clone()),

            effect: step.effect,
            edits: step.edits().to_vec(),
            rest: step.spec().map_or_else(|| UntouchedHash(String::new()), |spec| spec.rest.clone()),
            notes: StoredNotes::of(step),
            lands: service.map_or_default(|service| service.lands.to_vec()),
            from_ran: track_record.ran,
            from_failed: track_record.failed,
            job: track_record.is_job,
            seconds: step.seconds,
            monitor_seconds: step.monitor_seconds,
            wave: step.wave,
            expects: step.expects.clone(),
            keeps_build: step.keeps_build,
            rewrite: step.rewrite().cloned().map(Box::new),
            operation: step.object().cloned(),
            control_plane: step.via().cloned().map(Box::new),
            extra: step.extra.clone(),
            gates: Some(step.gates.clone()),
            patroni: step.members().cloned().collect(),
            care: Care {
                pull: step.pull().cloned(),
                canary: step.canary(),
                probe: step.probe().cloned(),
                health_check: None,
            },
            ..Self::default()
        };
        match &step.kind {
            StepKind::Image(image) | StepKind::ControlPlane(DelegatedStep { image, .. }) => Self {
                engine_rolls_back: image.engine_rolls_back,
                credentials: match image.credentials {
                    CredentialOrigin::Dropped => CredentialOrigin::Stored,
                    other => other,
                },
                drops_credentials: image.credentials == CredentialOrigin::Dropped,
                unchecked: image.unchecked.clone(),
                undoes_rollback: image.undoes_rollback,
                changes_data: image.changes_data,
                no_way_back: image.no_way_back,
                rebuilt: image.rebuilt.clone(),
                versions: image.versions.clone(),
                parts: image.parts.clone(),
                pace: image.pace,
                care: Care { health_check: image.health_check, ..common.care },
                ..common
            },
            StepKind::Object(_) | StepKind::Scale(_) => common,
            StepKind::Node(node) => Self { object: UnitObject::Node, tasks: node.tasks.clone(), ..common },
        }
    }
}

impl TryFrom<Unit> for Step {
    type Error = &'static str;

    fn try_from(unit: Unit) -> Result<Self, Self::Error> {
        let Unit { service_id: id, from, to, edits, rest, lands, .. } = unit;
        let track_record = ImageRecord { ran: unit.from_ran, failed: unit.from_failed, is_job: unit.job };
        let only = |edits: Vec<SpecEdit>| {
            <[SpecEdit; 1]>::try_from(edits)
                .map(|[edit]| edit)
                .map_err(|_| "a node or scale step must have exactly one edit")
        };
        let kind = match unit.object {
            _ if let Some(object) = unit.operation => StepKind::Object(object),
            UnitObject::Node => {
                let step = NodeStep { node: id.into(), edits, rest, tasks: unit.tasks };
                StepKind::Node(if step.edits_labels() {
                    step
                } else {
                    NodeStep { edits: vec![only(step.edits)?], ..step }
                })
            }
            UnitObject::Service if edits.iter().any(|edit| edit.path == REPLICAS) => StepKind::Scale(ScaleStep {
                service: id.into(),
                edit: only(edits)?,
                rest,
                image: from,
                track_record,
                lands,
            }),
            UnitObject::Service => StepKind::Image(ImageStep {
                service: id.into(),
                from,
                to,
                edits,
                rest,
                track_record,
                engine_rolls_back: unit.engine_rolls_back,
                credentials: if unit.drops_credentials { CredentialOrigin::Dropped } else { unit.credentials },
                lands,
                unchecked: unit.unchecked,
                undoes_rollback: unit.undoes_rollback,
                changes_data: unit.changes_data,
                no_way_back: unit.no_way_back,
                rebuilt: unit.rebuilt,
                versions: unit.versions,
                parts: unit.parts,
                rewrite: unit.rewrite,
                pace: unit.pace,
                health_check: unit.care.health_check,
            }),
        };
        let kind = match (kind, unit.control_plane) {
            (kind, None) => kind,
            (StepKind::Image(image), Some(request)) => StepKind::ControlPlane(DelegatedStep { request, image }),
            _ => return Err("only an image step can have a control plane request"),
        };
        let Unit { service: name, member, node: hosts, action, notes, effect, seconds, extra, .. } = unit;
        let notes = notes.into_notes();
        let mut step = Self { member, hosts, notes, effect, seconds, extra, ..Self::new(&name, action, kind) };
        (step.monitor_seconds, step.wave) = (unit.monitor_seconds, unit.wave);
        step.expects = unit.expects;
        step.keeps_build = unit.keeps_build;
        step.add_gates(unit.gates.unwrap_or_else(|| {
            let Care { pull, canary, probe, .. } = unit.care;
            let care = [pull.map(PlannedGate::Pull), probe.map(PlannedGate::Probe), canary.map(PlannedGate::Canary)];
            unit.patroni.into_iter().map(PlannedGate::Patroni).chain(care.into_iter().flatten()).collect()
        }));
        if unit.kind.is_some_and(|stored| without_prefix(&stored) != self::kind(&step)) {
            return Err("a step's keys do not match its kind");
        }
        Ok(step)
    }
}

/// Returns today's name for a kind of format 3.
fn without_prefix(kind: &str) -> &str {
    match kind {
        "control-plane-image" => "control-plane",
        _ => kind.trim_start_matches("patroni-").trim_start_matches("careful-"),
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Unit::from(self).serialize(serializer)
    }
}

impl JsonSchema for Step {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Step".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        Unit::json_schema(generator)
    }
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Unit::deserialize(deserializer)?.try_into().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swarm::{AVAILABILITY, IMAGE, NODE_ROLE, WHOLE_NODE};

    #[test]
    fn values_in_words() {
        for (object, path, before, after, wanted) in [
            ("service", REPLICAS, None, Some(3.into()), Some(("1 replica", "3 replicas"))),
            ("service", REPLICAS, Some(5.into()), Some(0.into()), Some(("5 replicas", "0 replicas"))),
            ("node", AVAILABILITY, Some("active".into()), Some("drain".into()), Some(("active", "drain"))),
            ("node", NODE_ROLE, Some("manager".into()), Some("worker".into()), Some(("manager", "worker"))),
            ("node", WHOLE_NODE, Some("drain".into()), None, Some(("in the swarm", "removed"))),
            ("service", IMAGE, Some("r/a:1".into()), Some("r/a:2".into()), None),
        ] {
            let (edit, image) = (SpecEdit { path: path.to_owned(), before, after, kept: false }, SpecImage::new(""));
            let unit = json!({"object": object, "service": "a", "service_id": "a", "member": "a", "node": "",
                "action": "new", "from": image, "to": image, "reasons": [], "rest": "", "edits": [edit]});
            let step = Step::deserialize(&unit).unwrap();
            let words = step.plain_values();
            assert_eq!(words.as_ref().map(|words| (words.from.as_str(), words.to.as_str())), wanted, "{path}");
            assert_eq!(Step::deserialize(json!(step)).unwrap(), step, "{path}");
        }
    }
}
