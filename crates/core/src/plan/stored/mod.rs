//! Serializes a step as a `Unit`, which is one flat object with the keys of all kinds of step. The journal, saved
//! plans, `--json` and the plan's id use this form, and nothing else does.
//!
//! In formats 1 and 2, the kind is inferred from the keys. Format 3 names the kind in `kind`, and format 4 also lists
//! the `gates`. If a step has an unknown kind or gate, pinnace reads only the fields that every row of a plan shows.
//!
//! Start at `Unit`. `format_3.rs` stores gates the way format 3 did, and `notes.rs` stores notes.

mod format_3;
mod notes;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};

use self::format_3::{Care, PREFIXED_KINDS};
use self::notes::StoredNotes;
use super::steps::StepForm;
use crate::plan::{
    CandidateNode, CredentialOrigin, DEPLOY_VERSION, DelegatedStep, FIRST_VERSION, GATED_VERSION, ImageRecord,
    ImageStep, NodeStep, Pace, PlannedGate, ScaleStep, SpecEdit, SpecImage, Stage, Step, StepAction, StepKind,
    StepParts, TAGGED_VERSION, TaskForecast, TaskImpact, UnknownKeys, UnknownStep, risks,
};
use crate::swarm::databases::control_plane::Delegation;
use crate::swarm::databases::patroni::MemberRule;
use crate::swarm::{REPLICAS, UntouchedHash};
use crate::timeline::Workload;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum UnitObject {
    #[default]
    Service,
    /// The step acts on a node. Supported since format version 2.
    Node,
}

/// A step in the form in which it is stored. `docs/reference/json.md` describes the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of its own in the format")]
pub(super) struct Unit {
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
    rest: UntouchedHash,
    #[serde(default)]
    engine_rolls_back: bool,
    #[serde(default)]
    credentials: CredentialOrigin,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    drops_credentials: bool,

    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lands: Vec<CandidateNode>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unchecked: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    from_ran: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    from_failed: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    job: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    undoes_rollback: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    changes_data: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    no_way_back: Option<super::NoWayBack>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rebuilt: Option<Box<super::Rebuilt>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    versions: Option<Box<super::TagVersions>>,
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    monitor_seconds: Option<u64>,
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    gates: Option<Vec<PlannedGate>>,
    #[serde(flatten)]
    extra: UnknownKeys,
}

const KINDS: [&str; 11] = [
    "image",
    "revision",
    "rewrite",
    "object",
    "watch",
    "verify",
    "finish",
    "control-plane",
    "scale",
    "node",
    "node-labels",
];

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
        StepKind::Unknown(step) => &step.kind,
    }
}

fn tag(step: &Step) -> Option<String> {
    match step.form {
        StepForm::Untagged => None,
        StepForm::Tagged if let Some(prefixed) = format_3::prefixed(kind(step), step) => Some(prefixed),
        StepForm::Tagged | StepForm::Gated => Some(kind(step).to_owned()),
    }
}

/// Returns the oldest format in which older pinnace versions would apply the step exactly as this version does.
pub(super) fn oldest_format(step: &Step) -> u32 {
    // The step involves the control plane, or has a format 3 gate that must not be skipped.
    let has_party = format_3::prefixed(kind(step), step).is_some();
    let parks = step.stage() == Stage::Logins && step.expects.workload == Workload::Periodic;
    let asks_control_plane = |gate: &PlannedGate| matches!(gate, PlannedGate::Replication(_) | PlannedGate::Cancel(_));
    let is_guarded_request = step.via().is_some_and(|request| request.first.is_some() || step.member_rule().is_some());
    if step.stay().is_some() {
        super::STAY_VERSION
    } else if step.backup().is_some() {
        super::BACKUP_VERSION
    } else if is_guarded_request || step.gates.iter().any(asks_control_plane) {
        super::REPLICATION_VERSION
    } else if step.finishes_update() {
        super::FINISH_VERSION
    } else if parks
        || step.verifies()
        || step.probe().is_some_and(|probe| probe.host.is_some())
        || (step.removes_service() && step.rolls_out())
    {
        super::VERIFIED_VERSION
    } else if step.image().is_some_and(|image| image.rebuilt.is_some()) {
        super::REBUILT_VERSION
    } else if step.only_watches() || step.expects.is_binding() || (step.is_job() && step.action.is_active()) {
        super::JOBS_VERSION
    } else if step.wave.is_some() || step.labels_node() || step.image().is_some_and(ImageStep::restores_settings) {
        DEPLOY_VERSION
    } else if !step.gates.iter().all(format_3::holds) {
        GATED_VERSION
    } else if has_party || step.image().is_some_and(ImageStep::needs_format_3) {
        TAGGED_VERSION
    } else {
        FIRST_VERSION
    }
}

/// Reads a step that this version does not know. The step counts as an update unless it has a known `action`.
fn unknown(kind: String, stored: UnknownKeys) -> Step {
    let text = |key: &str| stored.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    let notes = StoredNotes::deserialize(&stored).unwrap_or_default().into_notes();
    let action = stored.get("action").and_then(|word| StepAction::deserialize(word).ok()).unwrap_or(StepAction::Update);
    let (name, member, hosts) = (text("service"), text("member"), text("node"));
    let member = if member.is_empty() { name.clone() } else { member };
    let kind = StepKind::Unknown(UnknownStep { kind, stored });
    Step { member, hosts, notes, ..Step::new(&name, action, kind) }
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
    all.extend(format_3::binding_care(step));
    all.extend(step.gates.iter().filter(|gate| !format_3::holds(gate)).map(|gate| json!(gate)));
    all.into()
}

impl From<&Step> for Unit {
    fn from(step: &Step) -> Self {
        let service = step.service();
        let track_record = service.map_or_default(|service| service.track_record);
        let mut common = Self {
            kind: tag(step),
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
            ..Self::default()
        };
        if step.form == StepForm::Gated {
            common.gates = Some(step.gates.clone());
        } else {
            common.patroni = step.members().cloned().collect();
            common.care = Care {
                pull: step.pull().cloned(),
                canary: step.canary(),
                probe: step.probe().cloned(),
                health_check: None,
            };
        }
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
            StepKind::Object(_) | StepKind::Scale(_) | StepKind::Unknown(_) => common,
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
        let form = match (&unit.kind, &unit.gates) {
            (_, Some(_)) => StepForm::Gated,
            (Some(_), None) => StepForm::Tagged,
            (None, None) => StepForm::Untagged,
        };
        let Unit { service: name, member, node: hosts, action, notes, effect, seconds, extra, .. } = unit;
        let notes = notes.into_notes();
        let mut step = Self { member, hosts, notes, effect, seconds, form, extra, ..Self::new(&name, action, kind) };
        (step.monitor_seconds, step.wave) = (unit.monitor_seconds, unit.wave);
        step.expects = unit.expects;
        step.keeps_build = unit.keeps_build;
        step.add_gates(unit.gates.unwrap_or_default());
        step.add_gates(unit.patroni.into_iter().map(PlannedGate::Patroni));
        step.add_gates(unit.care.pull.map(PlannedGate::Pull));
        step.add_gates(unit.care.probe.map(PlannedGate::Probe));
        step.add_gates(unit.care.canary.map(PlannedGate::Canary));
        if unit.kind != tag(&step) {
            return Err("a step's keys do not match its kind");
        }
        Ok(step)
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.kind {
            StepKind::Unknown(step) => step.stored.serialize(serializer),
            _ => Unit::from(self).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let stored = UnknownKeys::deserialize(deserializer)?;
        if let Some(kind) = stored.get("kind").and_then(Value::as_str)
            && !KINDS.contains(&kind)
            && !PREFIXED_KINDS.contains(&kind)
        {
            return Ok(unknown(kind.to_owned(), stored));
        }
        let mut gates = stored.get("gates").and_then(Value::as_array).into_iter().flatten();
        if let Some(gate) = gates.find(|gate| PlannedGate::deserialize(*gate).is_err()) {
            return Ok(unknown(format!("gate {}", gate["gate"].as_str().unwrap_or("?")), stored));
        }
        let unit = Unit::deserialize(Value::Object(stored)).map_err(serde::de::Error::custom)?;
        unit.try_into().map_err(serde::de::Error::custom)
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
            assert_eq!(Unit::from(&step), Unit::deserialize(&unit).unwrap(), "{path}");
        }
    }
}
