//! The stored form of a step in formats 1 and 2: one flat object with the keys of all kinds. The journal, saved plans, `--json`
//! and the id of a plan all use it, and nothing else does.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};

use super::edits::SpecEdit;
use super::steps::image::{CredentialOrigin, ImageStep};
use super::steps::node::NodeStep;
use super::steps::node::task_forecast::{TaskForecast, risks};
use super::steps::scale::ScaleStep;
use super::steps::{CandidateNode, ImageRecord, SpecImage, Step, StepAction, StepKind, TaskImpact, UnknownKeys};
use crate::swarm::{REPLICAS, UntouchedHash};

/// The kind of object that a unit edits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum UnitObject {
    /// A service, whose spec is edited.
    #[default]
    Service,
    /// A node; since format version 2.
    Node,
}

impl UnitObject {
    /// Used by serde, which passes a reference.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature that serde wants")]
    fn is_service(&self) -> bool {
        *self == Self::Service
    }
}

/// A stored step. docs/json.md describes the keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of its own in the format")]
pub(super) struct Unit {
    /// For a node, `service` and `service_id` are its host name and id, and the images are empty.
    #[serde(default, skip_serializing_if = "UnitObject::is_service")]
    object: UnitObject,
    service: String,
    service_id: String,
    member: String,
    node: String,
    action: StepAction,
    from: SpecImage,
    to: SpecImage,
    reasons: Vec<String>,
    #[serde(default)]
    effect: TaskImpact,
    #[serde(default)]
    edits: Vec<SpecEdit>,
    rest: UntouchedHash,
    #[serde(default)]
    engine_rolls_back: bool,
    #[serde(default)]
    credentials: CredentialOrigin,
    #[serde(default)]
    notes: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lands: Vec<CandidateNode>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unchecked: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    from_ran: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    from_failed: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    undoes_rollback: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    changes_data: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tasks: Vec<TaskForecast>,
    #[serde(flatten)]
    extra: UnknownKeys,
}

impl Unit {
    /// Returns what decides what the step does, and nothing that only ages: its part of the plan's id.
    pub(super) fn identity(&self) -> Value {
        let Self { service_id, action, from, to, edits, rest, credentials, .. } = self;
        match risks(&self.tasks) {
            risks if risks.is_empty() => json!([service_id, action, from, to, edits, rest, credentials]),
            risks => json!([service_id, action, from, to, edits, rest, credentials, risks]),
        }
    }
}

impl From<&Step> for Unit {
    fn from(step: &Step) -> Self {
        let service = step.service();
        let fared = service.map(|service| service.fared).unwrap_or_default();
        let common = Self {
            object: UnitObject::Service,
            service: step.name.clone(),
            service_id: step.target().id().unwrap_or_default().to_owned(),
            member: step.member.clone(),
            node: step.hosts.clone(),
            action: step.action,
            from: service.map_or_else(|| SpecImage::new(""), |service| service.from.clone()),
            to: service.map_or_else(|| SpecImage::new(""), |service| service.to.clone()),
            reasons: step.reasons.clone(),
            effect: step.effect,
            edits: step.edits().to_vec(),
            rest: step.spec().map_or_else(|| UntouchedHash(String::new()), |spec| spec.rest.clone()),
            engine_rolls_back: false,
            credentials: CredentialOrigin::Stored,
            notes: step.notes.clone(),
            lands: service.map(|service| service.lands.to_vec()).unwrap_or_default(),
            unchecked: None,
            from_ran: fared.ran,
            from_failed: fared.failed,
            undoes_rollback: false,
            changes_data: false,
            tasks: Vec::new(),
            extra: step.extra.clone(),
        };
        match &step.kind {
            StepKind::Image(image) => Self {
                engine_rolls_back: image.engine_rolls_back,
                credentials: image.credentials,
                unchecked: image.unchecked.clone(),
                undoes_rollback: image.undoes_rollback,
                changes_data: image.changes_data,
                ..common
            },
            StepKind::Scale(_) => common,
            StepKind::Node(node) => Self { object: UnitObject::Node, tasks: node.tasks.clone(), ..common },
        }
    }
}

impl TryFrom<Unit> for Step {
    type Error = &'static str;

    fn try_from(unit: Unit) -> Result<Self, Self::Error> {
        let Unit { service_id: id, from, to, edits, rest, lands, .. } = unit;
        let fared = ImageRecord { ran: unit.from_ran, failed: unit.from_failed };
        let only = |edits: Vec<SpecEdit>| {
            <[SpecEdit; 1]>::try_from(edits)
                .map(|[edit]| edit)
                .map_err(|_| "a unit for a node or for replicas has one edit")
        };
        let kind = match unit.object {
            UnitObject::Node => {
                StepKind::Node(NodeStep { node: id.into(), edit: only(edits)?, rest, tasks: unit.tasks })
            }
            UnitObject::Service if edits.iter().any(|edit| edit.path == REPLICAS) => {
                StepKind::Scale(ScaleStep { service: id.into(), edit: only(edits)?, rest, image: from, fared, lands })
            }
            UnitObject::Service => StepKind::Image(ImageStep {
                service: id.into(),
                from,
                to,
                edits,
                rest,
                fared,
                engine_rolls_back: unit.engine_rolls_back,
                credentials: unit.credentials,
                lands,
                unchecked: unit.unchecked,
                undoes_rollback: unit.undoes_rollback,
                changes_data: unit.changes_data,
            }),
        };
        let Unit { service: name, member, node: hosts, action, reasons, notes, effect, extra, .. } = unit;
        Ok(Self { name, member, hosts, action, reasons, notes, effect, kind, extra })
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Unit::from(self).serialize(serializer)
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
            assert_eq!(Unit::from(&step), Unit::deserialize(&unit).unwrap(), "{path}");
        }
    }
}
