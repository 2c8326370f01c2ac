//! Version 1 of the JSON formats: plan, record, status, history and image information.

mod changes;
mod image_search;
mod images;
mod inspect;
mod inspection;
mod pending;
mod refresh;
mod releases;
mod tools;
mod wait;

pub use changes::{
    ChangeOutput, Choice, DeployOutput, EndedChangeOutput, NewErrorEntry, RepairEntry, ResumeOffer, StepCheck,
    StepFailure, StepNote, StepTime, UnstartedOutput, UpdateOffer,
};
pub use image_search::{FoundImage, SearchedCluster, UndecidedServiceImage, WhereOutput};
pub use images::{
    KeepOutput, KeptImage, OfferEntry, OutdatedEntry, OutdatedOutput, PruneOutput, PrunedImage, PrunedNode, TagEntry,
    TagsOutput,
};
pub use inspect::{ImageInspectOutput, InspectBase, InspectContractResult, InspectPlatformImage, InspectSignature};
pub use pending::{
    PendingCondition, PendingNode, PendingRemedy, PendingSentence, PendingService, StatusCondition, WhyMissingTasks,
    WhyMovedTask, WhyNode, WhyOutput,
};
pub use refresh::{RefreshOutput, RefreshRemark, RefreshUpdate, RefreshedService};
pub use releases::{
    KeptRelease, ReleaseEntry, ReleaseEntryService, ReleasesEnabled, ReleasesOutput, ReleasesRemoved, SkippedEntry,
};
use serde::{Deserialize, Serialize};
pub use tools::{
    CheckOutput, CodeEntry, ConfigCheckOutput, ConfigInitOutput, ConfigMistake, ConfigPathsOutput, SwarmCheckOutput,
};
pub use wait::{VerifiedSite, WaitFailure, WaitOutput};

pub use crate::change::ChangeRecord;
use crate::diagnosis::concerns::Concern;
use crate::diagnosis::{Diagnosis, NextStep};
use crate::history::HistoryEntry;
use crate::journal::{ChangeEntry, ExternalEvent, ExternalEventKind, OperatorCommandEntry};
pub use crate::plan::{
    Acceptance, CandidateNode, CredentialOrigin, Plan, PlanKind, SpecEdit, SpecImage, Step, StepAction, TaskImpact,
    UnknownKeys,
};
use crate::reference::Digest;
use crate::report::summary::Summary;
use crate::swarm::{ChangeId, PublishMode, PublishedPort, SpecDifference};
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
    /// The databases about which a control plane answered; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub databases: Vec<StatusDatabase>,
    /// Set if the swarm has releases, and not their key; absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub release_key_lost: bool,
    /// The running services whose logs were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread_logs: Vec<String>,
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
    /// By how many seconds its clock is ahead of the leader's, or behind if negative; absent unless the difference is large.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ahead_seconds: Option<i64>,
    /// What is wrong with it and why; absent if there is nothing to say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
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
    /// The service as the console and the table of `status` show it.
    #[serde(default)]
    pub summary: StatusSummary,
    #[serde(default)]
    pub ports: Vec<StatusPort>,
    /// The newest task error, or the reason why a task is pending; only if the state needs attention.
    pub error: Option<String>,
    /// The newest crashes of tasks with the present image and template; absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<StatusCrashes>,
    /// What changed since the last revision that worked; absent unless the service fails and more than its image changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed: Option<StatusChanged>,
    /// What it has again although it was rolled back; absent if nothing is back, or that was accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned: Option<StatusReturned>,
    /// The image of its pin; absent unless it has drifted from that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drifted_from: Option<String>,
    /// Absent unless its last update was a rollback by Docker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rolled_back: Option<StatusRolledBack>,
    /// What is known of it as a member of a database; absent if it is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<StatusMember>,
    /// What is wrong with it and why; absent if there is nothing to say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// What is wrong although its tasks run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub concerns: Vec<Concern>,
    /// What to do, by its diagnosis and the concerns about it and its servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextStep>,
}

/// The summary of a service in [`StatusService`]. Its words are for people, and may change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusSummary {
    pub state: String,
    /// The image that serves: that of the spec, unless only old tasks run.
    pub image: String,
    /// Says that tasks still run another image than the spec's; `null` if none does.
    pub old_version: Option<String>,
    /// One line that explains the state; `null` if there is nothing to explain.
    pub explanation: Option<String>,
}

impl From<Summary> for StatusSummary {
    fn from(summary: Summary) -> Self {
        Self {
            state: summary.status.word.to_owned(),
            image: summary.image,
            old_version: summary.old_version,
            explanation: summary.explanation.map(|explanation| explanation.brief),
        }
    }
}

/// Docker's own rollback, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusRolledBack {
    /// `engine` after a failed update, `client` for `docker service rollback`.
    pub by: String,
    pub at: Option<Time>,
    /// The image that it took out; `null` if the image stayed, or is not known any more.
    pub image: Option<String>,
    pub text: String,
}

/// A member of a database, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusMember {
    /// `primary`, `replica` or `unknown`.
    pub role: String,
    /// Whether it streams; `null` for a primary, and if that is unknown.
    pub streams: Option<bool>,
    /// The bytes by which it is behind the primary; `null` if unknown.
    pub lag: Option<u64>,
    /// `port`, `exec`, `job`, `log` or `control plane`.
    pub source: String,
    /// The time at which that was so.
    pub at: Time,
    /// All of it in words.
    pub text: String,
}

/// A database of pgEdge's control plane, in [`StatusOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusDatabase {
    pub group: String,
    /// The control plane's word for its state.
    pub state: String,
    /// The version of the control plane.
    pub control_plane: String,
    pub postgres_version: String,
    /// The types of the tasks that have not ended.
    pub tasks: Vec<String>,
}

/// What changed in a failing service, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusChanged {
    /// The difference in words, without the values of variables.
    pub text: String,
    /// The time at which the revision that worked was replaced; `null` if unknown.
    pub at: Option<Time>,
}

/// What another tool deployed again after a rollback, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusReturned {
    /// The id of the rollback, or of the change that was ordered back.
    pub change: ChangeId,
    /// The operator who rolled it back; `null` if unknown.
    pub by: Option<String>,
    /// The time of the rollback; `null` if unknown.
    pub at: Option<Time>,
    /// The operator's reason; `null` without one.
    pub reason: Option<String>,
    /// The image that is back; `null` if only other parts are.
    pub image: Option<String>,
    /// The names of the other parts that are back, such as `environment.DB_URL`.
    pub parts: Vec<String>,
    /// All of this in a sentence.
    pub text: String,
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
    /// Images that other tools deployed, as they were recorded; newest first. Empty unless a group is named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub external: Vec<ExternalDeployEntry>,
    /// The rollback candidates of a service, newest first, then immutable tags of its repository.
    /// Empty unless a service is named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub candidates: Vec<HistoryCandidate>,
    /// The revisions of a service of which the engine has a copy: the present one, then those that ran. Empty unless a service is
    /// named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub revisions: Vec<HistoryRevision>,
}

/// A revision in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryRevision {
    /// The id that `--to` accepts.
    pub id: String,
    #[serde(flatten)]
    pub image: SpecImage,
    /// Set on the revision that the service's spec has now.
    #[serde(rename = "now")]
    pub is_now: bool,
    /// The time at which the service is last known to have had it.
    pub last: Option<Time>,
    /// How it fared, in the words of [`HistoryCandidate::result`].
    pub result: String,
    /// Its difference from the revision before it, in words; `None` for the oldest one.
    pub difference: Option<String>,
    /// Set if it differs from the present revision in more than the image.
    #[serde(rename = "other_parts")]
    pub has_other_parts: bool,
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
    /// The time of its build, if that was read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub built: Option<Time>,
    /// The first digits of the commit that its labels name, if its tag names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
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
    /// The versions behind the two images, if they have the same moving tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versions: Option<crate::plan::TagVersions>,
    /// The value before the change, if it was not about an image: `3 replicas`, `active`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_before: Option<String>,
    /// The value that the change was to bring, if it was not about an image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_after: Option<String>,
    /// The parts besides the image that a rollback was to restore, in words: `environment DB_URL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored: Option<String>,
    /// What a deploy or a hotfix was to change, in words: `environment DB_URL changed`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
    /// The state of the unit: `untouched`, `updating`, `done`, `rolling-back`, `rolled-back`, `failed` or `superseded`.
    pub outcome: String,
}

// Records of images that other tools deployed: the output of `pinnace record --json`, and a part of `pinnace history --json`.

/// A service with the image that it was observed to run without trouble.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalDeployEntry {
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The service's name, with the stack's prefix where it has one.
    pub service: String,
    /// The member of the group that the service belongs to.
    pub member: String,
    /// The host names that it ran on, joined by commas.
    pub node: String,
    /// The image reference in the service's spec.
    pub image: String,
    /// The digest in the reference; `null` if it had only a tag.
    pub digest: Option<Digest>,
    /// The time of the observation, by the clock of the machine that recorded it.
    pub at: Option<Time>,
    /// The operator who recorded it.
    pub by: String,
}

/// The output of `pinnace record --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalDeployReport {
    /// The services that were recorded now, because their image was not known yet.
    pub recorded: Vec<ExternalDeployEntry>,
    /// The names of services whose image is not known, but which have not run without trouble for long enough, or
    /// did not pass their probe.
    pub unstable: Vec<String>,
    /// The releases that were stored now; absent unless the swarm keeps releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub releases: Option<Vec<KeptRelease>>,
}

/// The output of `pinnace journal check --json` and `pinnace journal repair --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalFaultReport {
    /// The faulty entries, by the names of their configs; empty if the journal is sound.
    pub faults: Vec<JournalFaultEntry>,
}

/// A faulty entry in [`JournalFaultReport`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalFaultEntry {
    /// The name of the Docker config.
    pub config: String,
    /// The fault.
    pub problem: String,
    /// The harm that it does.
    pub harm: String,
    /// The repair: `remove`, `restore` (the record is written again from the local log) or `keep`.
    pub repair: String,
    /// The advice, if the entry is kept.
    pub hint: Option<String>,
    /// Set once the repair was carried out.
    pub is_repaired: bool,
}

/// A line of `pinnace logs --json`; each is an object on a line of its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLineOutput {
    /// The time of the line; `null` if it has none.
    pub at: Option<Time>,
    /// The name of the service.
    pub service: String,
    /// The slot of the task; `null` for a global service.
    pub slot: Option<u64>,
    /// The host name of the task's node; `null` if it is not known.
    pub node: Option<String>,
    /// The id of the task.
    pub task: Option<String>,
    /// The stream: `stdout` or `stderr`.
    pub stream: String,
    /// The text, without escape sequences.
    pub text: String,
    /// Set if later lines of other tasks were printed before; absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub late: bool,
}

/// The output of a reading command with `--json` and several clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeveralClustersOutput {
    /// The answers, in the order in which the clusters were named.
    pub clusters: Vec<ClusterOutput>,
}

/// A line of JSON about one of several clusters: the line of a single one, with its name.
#[derive(Clone, Debug, Serialize)]
pub struct ClusterLine<'a, T> {
    /// The name of the cluster.
    pub cluster: &'a str,
    /// The line that the command prints for this cluster alone.
    #[serde(flatten)]
    pub line: &'a T,
}

/// The answer of one cluster in [`SeveralClustersOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterOutput {
    /// The name of the cluster.
    pub cluster: String,
    /// The exit code that the command has for this cluster alone; 4: it cannot be reached or used.
    pub exit_code: u8,
    /// The document that the command prints for this cluster alone; `null` without an answer.
    pub output: Option<serde_json::Value>,
    /// The reason why there is no answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// What to do about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// An event that no change explains, in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryExternalEvent {
    /// The time of the event, by the leader's clock; or when it was first seen.
    pub at: Time,
    /// Set if the engine does not say when: `at` is then a later time, such as that at which this machine first saw it.
    pub is_seen_time: bool,
    /// The event: `deployed`, `rolled-back` (by the engine), a service that was `created`, `scaled`, `restarted`, `edited` or
    /// `removed`, or a node that is `drained`, `paused`, `down` or `active`.
    pub event: String,
    /// The service's group; `null` for a node.
    pub group: Option<String>,
    /// The service's name; `null` for a node.
    pub service: Option<String>,
    /// The node's host name; `null` for a service.
    pub node: Option<String>,
    /// The image before; `null` if it is not known.
    pub from: Option<String>,
    /// The image after; `null` for a node.
    pub to: Option<String>,
    /// What was edited beside the image, without values that may be secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub edits: Vec<SpecDifference>,
    /// The author, as far as it is known; empty if it is not.
    pub by: String,
}

impl From<&ExternalEvent> for HistoryExternalEvent {
    fn from(event: &ExternalEvent) -> Self {
        let (node, from, to, edits) = match &event.what {
            ExternalEventKind::Deployed { from, to, edits, .. } => (None, Some(from), Some(to), edits.as_slice()),
            ExternalEventKind::EngineRolledBack { to, .. } => (None, None, Some(to), [].as_slice()),
            ExternalEventKind::Service { edits, .. } => (None, None, None, edits.as_slice()),
            ExternalEventKind::Node { name, .. } => (Some(name), None, None, [].as_slice()),
            ExternalEventKind::Health { .. } | ExternalEventKind::Registry { .. } => (None, None, None, [].as_slice()),
        };
        Self {
            at: event.at,
            is_seen_time: event.is_seen_time,
            event: HistoryEntry::Event(event).outcome().to_owned(),
            group: event.group().map(ToString::to_string),
            service: event.service().map(|service| service.name.to_owned()),
            node: node.cloned(),
            from: from.cloned(),
            to: to.cloned(),
            edits: edits.to_vec(),
            by: event.by.clone(),
        }
    }
}

/// A line of `pinnace events --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineEvent {
    /// The time, by the leader's clock; for what was seen by this machine, when it was first seen. `null` if not known.
    pub at: Option<Time>,
    /// Set if it may have happened before `at`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_least: bool,
    /// The end of a time at which nobody watched; `null` for all else.
    pub until: Option<Time>,
    /// The outcome of a change, `deployed`, `rolled-back`, `created`, `scaled`, `restarted`, `edited`, `removed`, the state of a
    /// service or node, `unreachable` or `reachable`;
    /// `unwatched` for a time at which nobody watched from this machine.
    pub event: String,
    /// The group, the node's host name, or the registry's host; empty for `unwatched`.
    pub subject: String,
    /// What happened, in one line.
    pub summary: String,
    /// As in [`HistoryChange`]: why nobody is known to carry out an open change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The author, as far as it is known; empty if it is not, or if there is none.
    pub by: String,
    /// The id of the change; `null` if it was none of pinnace.
    pub change: Option<ChangeId>,
}

impl From<&HistoryEntry<'_>> for TimelineEvent {
    fn from(entry: &HistoryEntry<'_>) -> Self {
        Self {
            at: entry.at(),
            is_least: matches!(entry, HistoryEntry::Event(event) if event.may_be_earlier()),
            until: if let HistoryEntry::Gap(gap) = entry { Some(gap.until) } else { None },
            event: entry.change().map_or_else(|| entry.outcome(), |change| change.journaled_outcome()).to_owned(),
            subject: entry.group_name(),
            summary: entry.describe(),
            owner: entry.change().and_then(ChangeEntry::missing_owner).map(str::to_owned),
            by: entry.by_in_json(),
            change: entry.change().map(|change| change.ticket.change.clone()),
        }
    }
}

/// An operator's order to a change, in [`HistoryChange`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryCommand {
    /// The time of the order, by the clock of the operator's machine.
    pub at: Time,
    /// The order: `continue`, `stop`, `roll back`, `keep as is`, `detach` or `take over`.
    pub order: String,
    /// The operator who gave it.
    pub by: String,
}

impl From<OperatorCommandEntry> for HistoryCommand {
    fn from(OperatorCommandEntry { at, order, by }: OperatorCommandEntry) -> Self {
        Self { at, order, by }
    }
}

/// A port that a service publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusPort {
    /// Also if Docker chose it; `null` if each node chooses its own.
    pub published: Option<u16>,
    pub target: u16,
    pub protocol: String,
    /// `ingress` or `host`.
    pub mode: String,
}

impl From<&PublishedPort> for StatusPort {
    fn from(port: &PublishedPort) -> Self {
        let mode = if port.mode == PublishMode::Host { "host" } else { "ingress" };
        Self { published: port.published, target: port.target, protocol: port.protocol.clone(), mode: mode.to_owned() }
    }
}
