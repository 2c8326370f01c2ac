//! Version 1 of the JSON formats, whose doc comments become the descriptions in `docs/reference/schema.json`.
//!
//! This file has the output of `status`, `history`, `events`, `logs`, `record` and `journal`, starting with
//! [`StatusOutput`]. Plans and change records are re-exported from their own modules.
//!
//! The files in `v1/` have the output of the other commands, and are named after their command, except for these:
//!
//! - `changes.rs`: the commands that change a swarm.
//! - `pending.rs`: `why`.
//! - `image_search.rs`: `where`.
//! - `images.rs`: `outdated`, `keep`, `prune` and `inspect --tags`.
//! - `inspection.rs`: the conversion of an image's inspection to the output in `inspect.rs`.
//! - `objects.rs`: `show` and `remove`.
//! - `tools.rs`: `check` and `config`.

mod changes;
mod image_search;
mod images;
mod inspect;
mod inspection;
mod objects;
mod pending;
mod refresh;
mod releases;
mod tools;
mod wait;

pub use changes::{
    ChangeOutput, DeployOutput, EndedChangeOutput, NewErrorEntry, RepairEntry, ResumeChoiceEntry, ResumeOffer,
    StepCheck, StepFailure, StepNoteEntry, StepTime, UnstartedOutput, UpdateOffer,
};
pub use image_search::{FoundImage, SearchedCluster, UndecidedServiceImage, WhereOutput};
pub use images::{
    KeepOutput, KeptImage, OfferEntry, OutdatedEntry, OutdatedOutput, PruneOutput, PrunedImage, PrunedNode, TagEntry,
    TagsOutput,
};
pub use inspect::{ImageInspectOutput, InspectBase, InspectContractResult, InspectPlatformImage, InspectSignature};
pub use objects::{NamedObjectOutput, ObjectEntry, ObjectsOutput, RemovedObjectsOutput, SettingsOutput};
pub use pending::{
    PendingCondition, PendingNode, PendingRemedy, PendingSentence, PendingService, StatusCondition, WhyMissingTasks,
    WhyMovedTask, WhyNode, WhyOutput,
};
pub use refresh::{RefreshOutput, RefreshRemark, RefreshUpdate, RefreshedService};
pub use releases::{
    KeptReleaseEntry, ReleaseEntry, ReleaseEntryService, ReleasesEnabled, ReleasesOutput, ReleasesRemoved, SkippedEntry,
};
use schemars::JsonSchema;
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusOutput {
    /// The name of the cluster's Docker context, or the cluster's address if there is no context.
    pub cluster: String,
    /// The nodes, sorted by host name.
    pub nodes: Vec<StatusNode>,
    /// The services, the most urgent state first.
    pub services: Vec<StatusService>,
    /// Messages about objects that the Docker Engine listed but pinnace could not parse, such as
    /// `2 services could not be read`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
    /// How the cluster is impaired even though it responds. Absent if the cluster works fully.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub degraded: Option<StatusDegradation>,
    /// The databases that a pgEdge control plane reported. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub databases: Vec<StatusDatabase>,
    /// True if the swarm has stored releases but their encryption key is missing. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub release_key_lost: bool,
    /// The last refresh, if it was cut short before all updates had started. Absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished_refresh: Option<crate::journal::UnfinishedRefresh>,
    /// The running services whose logs were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread_logs: Vec<String>,
}

/// Describes a cluster that responds but does not work fully, in [`StatusOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusDegradation {
    /// The state: `cut off`, `write failed` or `slow`.
    pub state: String,
    pub text: String,
    pub hint: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusNode {
    pub hostname: String,
    /// The role: `manager` or `worker`.
    pub role: String,
    /// The state: `ready`, `down`, `unknown` or `disconnected`.
    pub state: String,
    /// The availability: `active`, `pause` or `drain`.
    pub availability: String,
    /// The conditions that keep the node from accepting new tasks, each with its origin if known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<StatusCondition>,
    /// How many seconds the node's clock is ahead of the leader's clock, or behind if negative. Absent unless the
    /// difference is large.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ahead_seconds: Option<i64>,
    /// What is wrong with the node, and why. Absent if there is nothing to report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusService {
    /// The service's full name, including any stack prefix.
    pub name: String,
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The service's name within its group, such as `api` for `shop_api`. For a pgEdge PostgreSQL instance, the name of
    /// its db node.
    pub member: String,
    /// The image reference in the service's spec.
    pub image: String,
    /// The digest in the image reference; `null` if it has only a tag.
    pub digest: Option<Digest>,
    /// The number of running tasks, not counting tasks on nodes that are down.
    pub running: u64,
    pub desired: u64,
    /// `ok`, `updating`, `starting`, `pending`, `failing`, `crash-loop`, `restarting`, `paused`, `held`, `degraded`,
    /// `node-down`, `missing`, `finished`, `stopped` or `unknown`. A service scaled to 0 is `updating` until the last
    /// task has ended.
    pub state: String,
    /// The service's row as the console and the table of `pinnace status` show it.
    #[serde(default)]
    pub summary: StatusSummary,
    /// The published ports, including ports chosen by Docker.
    #[serde(default)]
    pub ports: Vec<StatusPort>,
    /// The newest task error, or the reason why a task is pending. Only set if the service's state needs attention.
    pub error: Option<String>,
    /// The recent crashes of tasks with the current image and task template. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<StatusCrashes>,
    /// What changed since the last working revision. Absent unless the service is failing and more than the image
    /// changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed: Option<StatusChanged>,
    /// What was deployed again after being rolled back. Absent if nothing was, or if the operator accepted that deploy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned: Option<StatusReturned>,
    /// The image that the service is pinned to. Absent unless the service has drifted from that pin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drifted_from: Option<String>,
    /// Details of Docker's own rollback. Absent unless the service's last update was such a rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rolled_back: Option<StatusRolledBack>,
    /// The service's role and replication state in a database. Absent if the service is not a database member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<StatusMember>,
    /// What is wrong with the service, and why. Absent if there is nothing to report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// Problems that the service has even though its tasks are running.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub concerns: Vec<Concern>,
    /// The recommended next step. It takes into account the diagnosis, and other problems of this service and its
    /// dependencies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextStep>,
}

/// A service's state as pinnace displays it. The wording is meant for people and may change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusSummary {
    /// A value of the service's `state`, or one of `errors`, `refusing`, `silent`, `at-limit`, `disk-full`, `moved`,
    /// `off-spec`, `held-back` and `up-again`.
    pub state: String,
    /// The image that is serving. This is the image in the service's spec, unless only old tasks are running.
    pub image: String,
    /// A note that some tasks still run an image other than the one in the spec. `null` if no task does.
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

/// A rollback that Docker performed instead of pinnace, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusRolledBack {
    /// Who started the rollback: `engine` after a failed update, or `client` for `docker service rollback`.
    pub by: String,
    pub at: Option<Time>,
    /// The image that the rollback replaced. `null` if the image did not change, or is no longer known.
    pub image: Option<String>,
    pub text: String,
}

/// A service's role and replication state in a database, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusMember {
    /// `primary`, `replica` or `unknown`.
    pub role: String,
    /// True if the replica is streaming from the primary. `null` for a primary, or if unknown.
    pub streams: Option<bool>,
    /// How many bytes the replica is behind the primary. `null` if unknown.
    pub lag: Option<u64>,
    /// How the member's state was obtained: `port`, `exec`, `job`, `log` or `control plane`.
    pub source: String,
    /// When the member's state was observed.
    pub at: Time,
    /// The member's state, described for people.
    pub text: String,
}

/// A database of pgEdge's control plane, in [`StatusOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusDatabase {
    pub group: String,
    /// The database's state, as the control plane names it.
    pub state: String,
    /// The version of the control plane.
    pub control_plane: String,
    pub postgres_version: String,
    /// The types of the control plane's unfinished tasks for this database.
    pub tasks: Vec<String>,
}

/// What changed in a failing service, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusChanged {
    /// A description of what changed, without the values of environment variables.
    pub text: String,
    /// When the last working revision was replaced. `null` if unknown.
    pub at: Option<Time>,
}

/// What another tool deployed again after a rollback, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusReturned {
    /// The id of the rollback, or of the change that an operator ordered to roll back.
    pub change: ChangeId,
    /// The operator who ran the rollback. `null` if unknown.
    pub by: Option<String>,
    /// The time of the rollback; `null` if unknown.
    pub at: Option<Time>,
    /// The reason that the operator gave for the rollback. `null` if none was given.
    pub reason: Option<String>,
    /// The image that was deployed again after the rollback. `null` if only other parts of the spec came back.
    pub image: Option<String>,
    /// The other parts of the spec that were deployed again after the rollback, such as `environment.DB_URL`.
    pub parts: Vec<String>,
    /// One sentence that describes the rollback and what was deployed again.
    pub text: String,
}

/// Statistics about a service's recent crashes, in [`StatusService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusCrashes {
    /// The number of crashes in the ten minutes before the newest crash.
    pub count: u64,
    /// The number of seconds from the start of the first crashed task to the end of the last.
    pub seconds: u64,
    /// The mean time between two crashes in the same slot, in seconds. `null` for a single crash, or if the intervals
    /// vary widely.
    pub every_seconds: Option<u64>,
    /// The distinct exit codes of the crashed tasks.
    pub exits: Vec<i64>,
    /// The number of known crashes in the last hour, including crashes of earlier images.
    pub last_hour: u64,
    /// True if `last_hour` is known to include every crash of the last hour.
    pub is_complete: bool,
    /// The memory limit of each task in bytes; `null` for none.
    pub memory_limit: Option<u64>,
    /// One sentence that summarizes the crashes.
    pub text: String,
}

/// The output of `pinnace history --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryOutput {
    /// The changes in the swarm's journal, newest first.
    pub changes: Vec<HistoryChange>,
    /// The last refresh, if it was cut short before all updates had started. Absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished_refresh: Option<crate::journal::UnfinishedRefresh>,
    /// The events that this machine observed and that pinnace did not cause, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<HistoryExternalEvent>,
    /// Changes that exist only in this machine's local log: pruned from the swarm's journal, or made in a store
    /// that no longer exists. Newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub local_only: Vec<HistoryChange>,
    /// The recorded images that other tools deployed, newest first. Empty unless the command names a group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub external: Vec<ExternalDeployEntry>,
    /// The images that a service can be rolled back to, newest first, followed by the immutable tags of the service's
    /// repository. Empty unless the command names a service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub candidates: Vec<HistoryCandidate>,
    /// The revisions of a service that the Docker Engine has a copy of: the current revision, then earlier revisions
    /// that ran. Empty unless the command names a service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub revisions: Vec<HistoryRevision>,
}

/// One version of a service's task template and image, in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryRevision {
    /// The revision's id, which `--to` accepts.
    pub id: String,
    #[serde(flatten)]
    pub image: SpecImage,
    /// True if this is the service's current revision.
    #[serde(rename = "now")]
    pub is_now: bool,
    /// The last time at which the service is known to have had this revision.
    pub last: Option<Time>,
    /// The outcome of the revision's last run, with the same values as [`HistoryCandidate::result`].
    pub result: String,
    /// A description of how this revision differs from the previous revision. `None` for the oldest revision.
    pub difference: Option<String>,
    /// True if this revision differs from the current revision in more than the image.
    #[serde(rename = "other_parts")]
    pub has_other_parts: bool,
}

/// An image that a service can be rolled back to, in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryCandidate {
    /// The image, in a form that `--to` accepts.
    #[serde(flatten)]
    pub image: SpecImage,
    /// True if this is the image in the service's current spec.
    #[serde(rename = "now")]
    pub is_now: bool,
    /// The last time at which the service is known to have had the image. For a tag that the service never had, this is
    /// the build time.
    pub last: Option<Time>,
    /// The outcome of the image's last run: `running`, `ran`, `runs-in-sibling`, `ran-then-failed`, `failed`,
    /// `never-started`, `unknown` or `never-ran`.
    pub result: String,
    /// The longest known run time in seconds.
    pub ran_seconds: Option<u64>,
    /// Whether the registry still has the image: `yes`, `gone` or `unknown`.
    pub available: String,
    /// The host names of the nodes that are known to have run the image.
    pub nodes: Vec<String>,
    /// The source of this entry: `change`, `external`, `previous-spec`, `task`, `spec` or `registry`.
    pub source: String,
    /// The id of the change that this entry comes from, if any.
    pub change: Option<ChangeId>,
    /// The image's build time, if it was looked up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub built: Option<Time>,
    /// The abbreviated commit id from the image's labels. Absent if the tag already contains a commit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryChange {
    /// The change's id, a `UUIDv7`.
    pub id: ChangeId,
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The change's number within its group.
    pub seq: u64,
    /// When the change was claimed in the journal, by the leader's clock. A change that is only in the local log uses
    /// that machine's clock.
    pub at: Option<Time>,
    /// Who started the change: user, sudo, SSH origin and host. Empty for a change that is only in the local log.
    pub operator: String,
    /// The reason that the operator gave for the change.
    pub reason: Option<String>,
    /// The kind of the change's plan: `pin`, `rollback`, `redeploy`, `scale` or `node`. `null` if the change's record
    /// no longer exists.
    pub kind: Option<String>,
    /// The state of the change: `running`, `detached`, `done`, `failed`, `rolled-back`, `partial` or `abandoned`. The
    /// value is `newer` if a newer pinnace made the change, and `local-only` if the local log does not know how the
    /// change ended.
    pub outcome: String,
    /// Set if no process is known to be carrying out a `running` or `detached` change: `none` if the change has no
    /// owner, or `unresponsive` if the owner shows no sign of life.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The steps of the change. Empty if the change's record no longer exists.
    pub units: Vec<HistoryUnit>,
    /// The most recent orders that operators gave to the change, such as `stop`, in chronological order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub orders: Vec<HistoryCommand>,
}

/// One step of a [`HistoryChange`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryUnit {
    /// The service's full name, including any stack prefix.
    pub service: String,
    /// The service's name within its group, such as `api` for `shop_api`. For a pgEdge PostgreSQL instance, the name of
    /// its db node.
    pub member: String,
    /// The action that was planned: `none`, `rollback`, `update` or `blocked`.
    pub action: String,
    /// The image before the change.
    pub from: SpecImage,
    /// The image that the change was meant to deploy.
    pub to: SpecImage,
    /// The versions behind `from` and `to`, if both images have the same moving tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versions: Option<crate::plan::TagVersions>,
    /// The value before the change, for a step that does not change an image: `3 replicas`, `active`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_before: Option<String>,
    /// The value that the change was meant to set, for a step that does not change an image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_after: Option<String>,
    /// The settings, other than the image, that a rollback was meant to restore, such as `environment DB_URL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored: Option<String>,
    /// Descriptions of what a deploy or hotfix was meant to change: `environment DB_URL changed`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
    /// The state of the step: `untouched`, `updating`, `done`, `rolling-back`, `rolled-back`, `failed` or `superseded`.
    pub outcome: String,
}

// Records of images that other tools deployed: the output of `pinnace record --json`, and a part of `pinnace history --json`.

/// A record that a service ran an image without problems after another tool deployed the image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExternalDeployEntry {
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The service's full name, including any stack prefix.
    pub service: String,
    /// The service's name within its group, such as `api` for `shop_api`. For a pgEdge PostgreSQL instance, the name of
    /// its db node.
    pub member: String,
    /// The host names of the nodes that ran the image, separated by commas.
    pub node: String,
    /// The image reference in the service's spec.
    pub image: String,
    /// The digest in the reference; `null` if it had only a tag.
    pub digest: Option<Digest>,
    /// The time of the observation, by the clock of the machine that recorded it.
    pub at: Option<Time>,
    /// The operator who recorded the deploy.
    pub by: String,
}

/// The output of `pinnace record --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExternalDeployReport {
    /// The services whose current images this command added to the history.
    pub recorded: Vec<ExternalDeployEntry>,
    /// The services that have a new image but were not recorded, because they have not been healthy for long enough or
    /// failed their probe.
    pub unstable: Vec<String>,
    /// The releases that this command stored. Absent unless releases are enabled for the swarm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub releases: Option<Vec<KeptReleaseEntry>>,
}

/// The output of `pinnace journal check --json` and `pinnace journal repair --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JournalFaultReport {
    /// The faulty journal entries, ordered by config name. Empty if the journal has no faults.
    pub faults: Vec<JournalFaultEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JournalFaultEntry {
    /// The name of the Docker config that holds the faulty journal entry.
    pub config: String,
    pub problem: String,
    /// The consequence of leaving the fault unrepaired.
    pub harm: String,
    /// The repair: `remove`, `restore` (the record is written again from the local log) or `keep`.
    pub repair: String,
    /// Advice for the operator if the repair keeps the faulty entry.
    pub hint: Option<String>,
    pub is_repaired: bool,
    /// True if `config` names a leftover helper service instead of a journal entry.
    #[serde(skip)]
    pub is_service: bool,
}

/// One log line in the output of `pinnace logs --json`, which prints one JSON object per line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogLineOutput {
    /// The log line's timestamp. `null` if the line has no timestamp.
    pub at: Option<Time>,
    pub service: String,
    /// The slot of the task; `null` for a global service.
    pub slot: Option<u64>,
    /// The host name of the task's node; `null` if it is not known.
    pub node: Option<String>,
    pub task: Option<String>,
    /// The stream: `stdout` or `stderr`.
    pub stream: String,
    /// The log message, with escape sequences removed.
    pub text: String,
    /// True if the line is out of order, because later lines from other tasks were already printed. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub late: bool,
}

/// The `--json` output of a read-only command that was run against several clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeveralClustersOutput {
    /// The result for each cluster, in the order in which the clusters were named.
    pub clusters: Vec<ClusterOutput>,
}

/// One line of streamed JSON output when several clusters are queried. Adds the cluster's name to the line that a
/// single cluster would produce.
#[derive(Clone, Debug, Serialize)]
pub struct ClusterLine<'a, T> {
    pub cluster: &'a str,
    /// The line that the command prints for this cluster alone.
    #[serde(flatten)]
    pub line: &'a T,
}

/// One cluster's result in [`SeveralClustersOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterOutput {
    pub cluster: String,
    /// The exit code that the command would have for this cluster alone. 4 means that the cluster cannot be reached or
    /// used.
    pub exit_code: u8,
    /// The JSON that the command would print for this cluster alone. `null` if the cluster gave no result.
    pub output: Option<serde_json::Value>,
    /// The reason why the cluster gave no result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Advice on how to resolve `error`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// An event that no pinnace change accounts for, in [`HistoryOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryExternalEvent {
    /// When the event happened, by the leader's clock, or else when the event was first seen.
    pub at: Time,
    /// True if the Docker Engine did not report when the event happened. `at` is then a later time, such as when this
    /// machine first saw the event.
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
    /// The service's image before the event. `null` if unknown.
    pub from: Option<String>,
    /// The service's image after the event. `null` for an event about a node.
    pub to: Option<String>,
    /// The edits to the spec other than the image, without any values that may be secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub edits: Vec<SpecDifference>,
    /// Who caused the event. Empty if unknown.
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimelineEvent {
    /// When the event happened, by the leader's clock. For an event that this machine observed, when the event was
    /// first seen. `null` if unknown.
    pub at: Option<Time>,
    /// True if the event may have happened before `at`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_least: bool,
    /// For an `unwatched` event, the end of the period in which nobody was watching. Otherwise `null`.
    pub until: Option<Time>,
    /// The kind of event: the outcome of a change, `deployed`, `rolled-back`, `created`, `scaled`, `restarted`,
    /// `edited`, `removed`, the state of a service or node, `unreachable` or `reachable`. `unwatched` marks a period in
    /// which this machine was not watching.
    pub event: String,
    /// What the event is about: a group, a node's host name or a registry's host. Empty for `unwatched`.
    pub subject: String,
    /// What happened, in one line.
    pub summary: String,
    /// Set if no process is known to be carrying out an unfinished change: `none` or `unresponsive`, as in
    /// [`HistoryChange`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// Who caused the event. Empty if unknown, or if nobody did.
    pub by: String,
    /// The id of the change. `null` if the event is not a pinnace change.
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryCommand {
    /// The time of the order, by the clock of the operator's machine.
    pub at: Time,
    /// The order: `continue`, `stop`, `roll back`, `keep as is`, `detach` or `take over`.
    pub order: String,
    /// The operator who gave the order.
    pub by: String,
}

impl From<OperatorCommandEntry> for HistoryCommand {
    fn from(OperatorCommandEntry { at, order, by }: OperatorCommandEntry) -> Self {
        Self { at, order, by }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusPort {
    /// The published port, whether the user or Docker chose the number. `null` if each node chooses its own port.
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
