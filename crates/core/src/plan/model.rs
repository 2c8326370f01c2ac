//! The types of a plan, and of the change record that contains it: stored in the journal, saved in files
//! and printed as JSON.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::task_forecast::TaskForecast;
use crate::finding::Finding;
use crate::image::Digest;
use crate::swarm::{GroupKey, UPDATE_POLICY, UntouchedHash};
use crate::time::Time;

/// The oldest format version of plans and records.
pub(crate) const FIRST_FORMAT: u32 = 1;
/// The newest format version of plans and records that this program knows.
pub(crate) const NEWEST_FORMAT: u32 = 2;

/// Keys that a newer version wrote and this version does not know; they are kept.
pub type UnknownKeys = Map<String, Value>;

/// The action on a unit's service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum UnitAction {
    /// No change; the service stays as it is.
    None,
    /// A rollback to what the service had before. Stored edits of pins and redeploys can have it too, for an image that ran
    /// before: they are updates.
    #[serde(rename = "back")]
    Rollback,
    /// Any other edit: another image, a restart, a number of replicas, a node's setting.
    #[serde(rename = "new")]
    Update,
    /// A change that an error prevents.
    Blocked,
}

impl UnitAction {
    /// Returns whether the action posts an update of the service.
    pub(crate) fn is_active(self) -> bool {
        matches!(self, Self::Rollback | Self::Update)
    }

    /// Returns the action's word in JSON.
    pub fn as_str(self) -> &'static str {
        if self == Self::None { "none" } else { self.label() }
    }

    /// Returns the action's label for display.
    pub fn label(self) -> &'static str {
        match self {
            Self::None => "no change",
            Self::Rollback => "rollback",
            Self::Update => "update",
            Self::Blocked => "blocked",
        }
    }
}

/// An image reference with its digest, if that is known.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SpecImage {
    /// The reference that is, or will be, in the spec.
    pub image: String,
    /// The image's digest; `None` if only a tag is known.
    pub digest: Option<Digest>,
}

impl SpecImage {
    /// Creates the pair from a reference, with the digest that the reference contains, if any.
    pub fn new(image: &str) -> Self {
        Self { image: image.to_owned(), digest: crate::image::digest_of(image) }
    }
}

/// One edited field of a service's spec.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SpecEdit {
    /// A JSON pointer to the field, or to its highest parent that was absent before.
    pub path: String,
    /// The value before; `None` if the field was absent.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub before: Option<Value>,
    /// The value after; `None` if the field is removed.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub after: Option<Value>,
    /// Set if the field keeps its new value when the unit is rolled back.
    #[serde(default, skip_serializing_if = "is_false")]
    pub kept: bool,
}

/// Deserializes a present `null` as a value, so that it differs from an absent key.
fn present<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// The effect of a unit on the tasks of its service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TaskImpact {
    /// The number of tasks that are replaced.
    pub restarts: u64,
    /// The number of tasks that already match the target and keep running.
    pub stays: u64,
    /// The number of tasks that are added; since format version 2.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub starts: u64,
    /// The number of tasks that end without a successor; since format version 2.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub ends: u64,
    /// Set if the engine may keep some of the tasks that are counted as replaced.
    #[serde(default, skip_serializing_if = "is_false")]
    pub may_keep: bool,
}

/// Used by serde, which passes a reference.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature that serde wants")]
fn is_zero(value: &u64) -> bool {
    *value == 0
}

impl TaskImpact {
    /// Describes the effect in a few words: `1 restarts, 2 stay`.
    pub fn describe(self) -> String {
        let Self { restarts, stays, starts, ends, .. } = self;
        if restarts + stays + starts + ends == 0 {
            return "no task runs".to_owned();
        }
        let parts = [(restarts, "restarts"), (starts, "start"), (ends, "end")];
        let mut parts: Vec<String> =
            parts.into_iter().filter(|(count, _)| *count > 0).map(|(count, verb)| format!("{count} {verb}")).collect();
        if parts.is_empty() {
            parts.push("0 restarts".to_owned());
        }
        format!("{}{}, {stays} stay", self.at_most(), parts.join(", "))
    }

    /// Returns the words before the number of tasks that restart.
    pub fn at_most(self) -> &'static str {
        if self.may_keep { "up to " } else { "" }
    }
}

/// The source of the registry credentials for an update.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CredentialOrigin {
    /// The credentials stored in the service; they are kept.
    #[default]
    Stored,
    /// The credentials of the engine's previous spec; they are restored (`registryAuthFrom=previous-spec`).
    Previous,
    /// The operator's credentials; they replace the stored ones (`X-Registry-Auth`).
    Operator,
}

/// A node that may run a unit's tasks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CandidateNode {
    /// The node's host name.
    pub node: String,
    /// The number of the service's tasks on the node now.
    pub tasks: u64,
    /// Set when the new image is known to have been on the node: it is then cached, unless pruned.
    pub ran: bool,
    /// The time when it was last known to be there; absent if a task runs it there now, or if the time is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

/// The kind of object that a unit edits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum UnitObject {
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

    /// Returns the word for such an object.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Service => "service",
            Self::Node => "node",
        }
    }
}

/// One edited object in a plan: a service, or since format version 2 a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of its own in the format")]
pub struct Unit {
    /// The kind of object; for a node, `service` and `service_id` are its host name and id.
    #[serde(default, skip_serializing_if = "UnitObject::is_service")]
    pub object: UnitObject,
    /// The service's name.
    pub service: String,
    /// The engine's id of the service.
    pub service_id: String,
    /// The member that the service belongs to.
    pub member: String,
    /// The hosts that its tasks run on, or would run on, joined by commas.
    pub node: String,
    /// The action on the service.
    pub action: UnitAction,
    /// The image that the service runs now.
    pub from: SpecImage,
    /// The image that the service will run.
    pub to: SpecImage,
    /// The reasons for the action, one sentence each.
    pub reasons: Vec<String>,
    /// The numbers of tasks that restart and that keep running.
    #[serde(default)]
    pub effect: TaskImpact,
    /// The edited fields, with their values before and after.
    #[serde(default)]
    pub edits: Vec<SpecEdit>,
    /// The hash of all fields of the spec that are not edited.
    pub rest: UntouchedHash,
    /// Set when the service's update policy makes the engine roll back automatically on a failure.
    #[serde(default)]
    pub engine_rolls_back: bool,
    /// The source of the registry credentials for the update.
    #[serde(default)]
    pub credentials: CredentialOrigin,
    /// The side effects of the unit, one sentence each, the most important first.
    #[serde(default)]
    pub notes: Vec<String>,
    /// The nodes that its tasks may run on, each with whether the new image is known to have run there.
    /// Empty if the digest or the service's task history is unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lands: Vec<CandidateNode>,
    /// The reason why no registry confirms the image of a rollback; applying the unit needs a separate
    /// acknowledgement. Absent if the image was confirmed, or the unit is no rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchecked: Option<String>,
    /// Set if the image before was proven to run in the service when the plan was made.
    #[serde(default, skip_serializing_if = "is_false")]
    pub from_ran: bool,
    /// Set if the image before was known to fail in the service when the plan was made.
    #[serde(default, skip_serializing_if = "is_false")]
    pub from_failed: bool,
    /// Set if a rollback replaced the new image before: the unit takes that rollback back.
    #[serde(default, skip_serializing_if = "is_false")]
    pub undoes_rollback: bool,
    /// Set if the new image has a version that changes the service's data: the image before may not read it afterwards.
    #[serde(default, skip_serializing_if = "is_false")]
    pub changes_data: bool,
    /// The tasks on a node that is drained, with their predicted fates; since format version 2.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tasks: Vec<TaskForecast>,
    /// Keys that this version does not know.
    #[serde(flatten)]
    pub extra: UnknownKeys,
}

/// Used by serde, which passes a reference.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature that serde wants")]
fn is_false(value: &bool) -> bool {
    !value
}

impl Unit {
    /// Returns whether the unit switches the service's update policy to start-first.
    pub fn starts_first(&self) -> bool {
        self.edits.iter().any(|edit| edit.path == UPDATE_POLICY && edit.after.as_ref().is_some_and(is_start_first))
    }

    /// Returns whether the unit switches the service's update policy to stop-first, which no rollback takes back.
    pub fn stops_first(&self) -> bool {
        self.edits.iter().any(|edit| edit.path == UPDATE_POLICY && edit.kept)
    }
}

fn is_start_first(policy: &Value) -> bool {
    policy.get("Order").is_some_and(|order| order == "start-first")
}

/// The purpose of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PlanKind {
    /// An edit of the pins.
    Pin,
    /// A rollback; it is never rolled back automatically.
    #[serde(rename = "back")]
    Rollback,
    /// A restart of tasks, with the same image or with what its tag names now.
    Redeploy,
    /// Another number of replicas; since format version 2.
    Scale,
    /// An edit of nodes: whether they take tasks, or their role; since format version 2.
    #[serde(rename = "node")]
    Nodes,
    /// No change: a record of external deploys.
    #[serde(rename = "seen")]
    ExternalDeploy,
}

impl PlanKind {
    /// Returns the format version that a plan of this kind needs. Everything that version 1 can express is written in it,
    /// so that an older program can finish it.
    pub fn format(self) -> u32 {
        match self {
            Self::Pin | Self::Rollback | Self::Redeploy | Self::ExternalDeploy => FIRST_FORMAT,
            Self::Scale | Self::Nodes => NEWEST_FORMAT,
        }
    }

    /// Returns the kind's word in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pin => "pin",
            Self::Rollback => "rollback",
            Self::Redeploy => "redeploy",
            Self::Scale => "scale",
            Self::Nodes => "node",
            Self::ExternalDeploy => "external",
        }
    }
}

/// A complete description of a change: applying it makes no further decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The format version that the plan needs, from [`PlanKind::format`].
    pub v: u32,
    /// A hash over everything that decides what is done: equal inputs give an equal id.
    pub id: String,
    /// The time of planning; not part of the id.
    pub created: Time,
    /// The engine's id of the swarm.
    #[serde(default)]
    pub swarm: String,
    /// The group that the plan is for.
    pub group: GroupKey,
    /// The number of the group's newest change at the time of planning: the new change will be number
    /// `parent + 1`.
    pub parent: u64,
    /// The purpose of the plan.
    pub kind: PlanKind,
    /// The engine's API version with which the specs were read.
    #[serde(default)]
    pub api: String,
    /// The pin document in force; `None` if there never was one.
    #[serde(default)]
    pub pins_before: Option<String>,
    /// The pin document after the change.
    #[serde(default)]
    pub pins_after: Option<String>,
    /// The services, in the order in which they are updated.
    pub units: Vec<Unit>,
    /// The findings of the checks and of the planner.
    pub findings: Vec<Finding>,
    /// Keys that this version does not know.
    #[serde(flatten)]
    pub extra: UnknownKeys,
}

/// The immutable part of a change in the journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The format version, that of the plan.
    pub v: u32,
    /// The change's id, a `UUIDv7`.
    pub change: String,
    /// The complete plan.
    pub plan: Plan,
    /// Keys that this version does not know.
    #[serde(flatten)]
    pub extra: UnknownKeys,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_needs_it_is_written_in_the_new_format() {
        let kinds = [PlanKind::Pin, PlanKind::Rollback, PlanKind::Redeploy, PlanKind::ExternalDeploy];
        assert!(kinds.iter().all(|kind| kind.format() == 1));
        assert_eq!([PlanKind::Scale, PlanKind::Nodes].map(PlanKind::format), [2, 2]);
    }
}
