//! Version 1 of the JSON formats: plan, record, status, history and image information.

mod external_records;
mod history_event;
mod image_search;
mod inspect;
mod journal_report;
mod log_line;
mod node;
mod pending;
mod several_clusters;

use serde::{Deserialize, Serialize};

pub use external_records::{ExternalDeployEntry, ExternalDeployReport};
pub use history_event::{HistoryCommand, HistoryExternalEvent, TimelineEvent};
pub use image_search::{FoundImage, SearchedCluster, UndecidedServiceImage, WhereOutput};
pub use inspect::{ImageInspectOutput, InspectBase, InspectContractResult, InspectPlatformImage};
pub use journal_report::{JournalFaultEntry, JournalFaultReport};
pub use log_line::LogLineOutput;
pub use node::{StatusCondition, WhyMissingTasks, WhyMovedTask, WhyNode};
pub use pending::{PendingCondition, PendingNode, PendingRemedy, PendingSentence, PendingService, WhyOutput};
pub use several_clusters::{ClusterLine, ClusterOutput, SeveralClustersOutput};

pub use crate::plan::{
    CandidateNode, ChangeRecord, CredentialOrigin, Plan, PlanKind, SpecEdit, SpecImage, Step, TaskImpact, UnitAction,
    UnknownKeys,
};

use crate::id::ChangeId;
use crate::image::Digest;
use crate::time::Time;

/// The output of `pinnace status --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusOutput {
    /// The name of the cluster: its Docker context, or its address without one.
    pub cluster: String,
    /// The nodes, sorted by host name.
    pub nodes: Vec<StatusNode>,
    /// The services, the most urgent state first.
    pub services: Vec<StatusService>,
    /// What the engine listed and pinnace could not understand: `2 services could not be read`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
    /// What the cluster cannot do although it answers; absent if it can do everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub degraded: Option<StatusDegradation>,
}

/// A limit of a cluster that answers, in [`StatusOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusDegradation {
    /// The state: `cut off`, `write failed` or `slow`.
    pub state: String,
    /// The description of the state.
    pub text: String,
    /// The advice for the operator.
    pub hint: String,
}

/// A node in [`StatusOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusNode {
    /// The host name.
    pub hostname: String,
    /// The role: `manager` or `worker`.
    pub role: String,
    /// The state: `ready`, `down`, `unknown` or `disconnected`.
    pub state: String,
    /// The availability: `active`, `pause` or `drain`.
    pub availability: String,
    /// The conditions in which it takes no new tasks, with their origin as far as it is known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<StatusCondition>,
}

/// A service in [`StatusOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusService {
    /// The service's name, with the stack's prefix where it has one.
    pub name: String,
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The member of the group that the service belongs to.
    pub member: String,
    /// The image reference in the service's spec.
    pub image: String,
    /// The digest in the image reference; `null` if it has only a tag.
    pub digest: Option<Digest>,
    /// The number of tasks that run, not counting those on nodes that are down.
    pub running: u64,
    /// The number of wanted tasks.
    pub desired: u64,
    /// The state, a word of [`State::label`](crate::swarm::HealthState::label).
    pub state: String,
    /// The newest task error, or the reason why a task is pending; only if the state needs attention.
    pub error: Option<String>,
    /// The newest crashes of tasks with the present image and template; absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<StatusCrashes>,
}

/// The newest crashes of a service in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusCrashes {
    /// The number of crashes in the ten minutes before the newest one.
    pub count: u64,
    /// The time from the start of the first of these tasks to the end of the last, in seconds.
    pub seconds: u64,
    /// The mean time between two crashes in the same slot, in seconds; `null` for a single crash, or if the times differ much.
    pub every_seconds: Option<u64>,
    /// The exit codes, each once.
    pub exits: Vec<i64>,
    /// The number of known crashes in the last hour, with earlier images too.
    pub last_hour: u64,
    /// Set if there were no others in the last hour.
    pub is_complete: bool,
    /// The memory limit of each task in bytes; `null` for none.
    pub memory_limit: Option<u64>,
    /// All of this in a sentence.
    pub text: String,
}

/// The output of `pinnace history --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryOutput {
    /// The changes in the swarm's journal, newest first.
    pub changes: Vec<HistoryChange>,
    /// What happened without pinnace as far as this machine saw it, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<HistoryExternalEvent>,
    /// Changes that exist only in this machine's local log: pruned from the swarm's journal, or made in a store
    /// that no longer exists. Newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub local_only: Vec<HistoryChange>,
    /// Images that other clients deployed, as they were recorded; newest first. Empty unless a group is named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub external: Vec<ExternalDeployEntry>,
    /// The rollback candidates of a service, newest first, then immutable tags of its repository.
    /// Empty unless a service is named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub candidates: Vec<HistoryCandidate>,
}

/// A rollback candidate in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryCandidate {
    /// The image, in a form that `--to` accepts.
    #[serde(flatten)]
    pub image: SpecImage,
    /// Set on the image that the service's spec has now.
    #[serde(rename = "now")]
    pub is_now: bool,
    /// The time at which the service is last known to have had the image; for a tag that it never had, the build time.
    pub last: Option<Time>,
    /// The outcome of its last run: `running`, `ran`, `runs-in-sibling`, `ran-then-failed`, `failed`, `never-started`, `unknown` or `never-ran`.
    pub result: String,
    /// The longest known run time in seconds.
    pub ran_seconds: Option<u64>,
    /// The availability in its registry: `yes`, `gone` or `unknown`.
    pub available: String,
    /// The host names of the nodes that are known to have run it.
    pub nodes: Vec<String>,
    /// The source of this entry: `change`, `external`, `previous-spec`, `task`, `spec` or `registry`.
    pub source: String,
    /// The id of the change that is the source.
    pub change: Option<ChangeId>,
}

/// A change in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryChange {
    /// The change's id, a `UUIDv7`.
    pub id: ChangeId,
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The change's number within its group.
    pub seq: u64,
    /// The time of the claim, by the leader's clock; for a change in the local log only, by that machine's clock.
    pub at: Option<Time>,
    /// The operator who started it: user, sudo, SSH origin and host; empty for a change in the local log only.
    pub operator: String,
    /// The reason that the operator gave.
    pub reason: Option<String>,
    /// The kind of its plan: `pin`, `rollback` or `redeploy`; `null` if the record does not exist any more.
    pub kind: Option<String>,
    /// The state of the change: `running`, `detached`, `done`, `failed`, `rolled-back`, `partial`, `abandoned`; `newer` if a newer
    /// pinnace made it; `local-only` if the local log does not know its end.
    pub outcome: String,
    /// Why nobody is known to carry out a change that is `running` or `detached`: `none` if it has no owner, `unresponsive` if
    /// its owner shows no sign of life. `null` for all others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The units; empty if the record does not exist any more.
    pub units: Vec<HistoryUnit>,
    /// The newest orders to the change, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub orders: Vec<HistoryCommand>,
}

/// A unit in [`HistoryChange`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryUnit {
    /// The service's name, with the stack's prefix where it has one.
    pub service: String,
    /// The member of the group that the service belongs to.
    pub member: String,
    /// The action that was planned: `none`, `rollback`, `update` or `blocked`.
    pub action: String,
    /// The image before the change.
    pub from: SpecImage,
    /// The image that the change was to bring.
    pub to: SpecImage,
    /// The value before the change, if it was not about an image: `3 replicas`, `active`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_before: Option<String>,
    /// The value that the change was to bring, if it was not about an image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_after: Option<String>,
    /// The state of the unit: `untouched`, `updating`, `done`, `rolling-back`, `rolled-back`, `failed` or `superseded`.
    pub outcome: String,
}
