//! Nodes, services and tasks as the Docker Engine reports them.
//!
//! These types keep names and hashes in place of the parts of a spec that may be secret, such as the values of
//! environment variables. They use Docker's terms. An enum value that a later engine adds is kept as `Other`, never
//! refused.
//!
//! Start at [`Service`], [`Task`] and [`Node`]. The other files cover these subjects:
//!
//! - `group` sorts services into stacks and databases, and `safety_labels` reads the `pinnace.*` labels.
//!   `label_mistakes` finds misspelled labels and invalid values.
//! - `health_state` lists the states that a service is shown in, and `naming` chooses its short or full name.
//! - `service_filter` implements the filters of `docker service ls`, and `manager_votes` counts the managers' quorum.
//! - `editable_fields`, `spec_names`, `spec_parts` and `spec_difference` edit, summarize and compare specs.
//! - `placement`, `resources`, `ports`, `rollout_end` and `tasks_ended_by_scaling` predict what Docker will do.
//! - `assigned_ports` finds the port numbers that Docker chose, and `host_names` finds possible host names in a spec or
//!   a log line.
//! - `probe` judges the responses to a probe, and `comparison` compares canary tasks with the old tasks.
//! - `reason`, `postmortem` and `checkup` describe why a task ended.
//! - `database` recognizes a database from its spec, and `databases` holds what databases report about themselves.
//!   `members` decides which services form one cluster, and `container_paths` describes mounts and data directories.
//! - `logs` and `usage` hold log lines and resource measurements.

mod api_enums;
mod assigned_ports;
pub mod browse;
mod checkup;
mod comparison;
pub mod container_paths;
mod database;
pub mod databases;
mod editable_fields;
mod error_words;
mod group;
mod health_check;
mod health_state;
pub mod host_names;
pub mod id;
pub mod label_mistakes;
pub mod logs;
pub(crate) mod manager_votes;
pub(crate) mod members;
mod naming;
mod placement;
mod ports;
pub mod postmortem;
mod probe;
pub mod reason;
mod resources;
pub(crate) mod rollout_end;
pub mod routing;
pub mod safety_labels;
pub mod secret_reference;
pub mod service_filter;
mod spec_difference;
mod spec_names;
mod spec_parts;
mod task;
mod tasks_ended_by_scaling;
pub mod usage;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use api_enums::{Availability, FailureAction, NodeState, RestartCondition, Role, TaskState, UpdateState};
pub(crate) use checkup::CheckFault;
pub use checkup::Checkup;
pub use comparison::{CanaryComparison, ComparisonQuery, LogCount, Side, describe_spread};
pub use container_paths::{Mount, MountKind, TaskPair};
pub use database::shared_database;
pub(crate) use database::{Database, MemberRole};
pub use databases::control_plane::settings::ControlPlaneSettings;
pub use editable_fields::{
    AVAILABILITY, CONSTRAINTS, CPU_LIMIT, FORCE, IMAGE, MEMORY_LIMIT, MODE, PLACEMENT, PLATFORMS, REPLICAS,
    ROLLBACK_POLICY, STACK_IMAGE_LABEL, UPDATE_POLICY, WHOLE_NODE, platform_filter,
};
pub(crate) use editable_fields::{NODE_ROLE, with_image};
pub use group::{COMPONENT, DATABASE, DB_NODE, GroupKey, GroupKind, HOST, ROLE, STACK, is_postgres, member_of};
pub(crate) use group::{SERVICE_ID, STACK_IMAGE};
pub use health_check::HealthCheck;
pub use health_state::HealthState;
pub(crate) use id::{ChangeId, NodeId, ServiceId};
pub(crate) use manager_votes::ManagerVotes;
pub use naming::Naming;
pub use placement::{NodeLoads, OwnTasks, SchedulerRefusal, candidates};
pub(crate) use placement::{
    admits, admitted_platforms, compared_value, demanded_label, listed, satisfies, unsatisfiable_constraints,
};
pub(crate) use ports::PortClaims;
pub use ports::{Port, PublishMode, PublishedPort};
pub use probe::{Probe, ProbeAnswer};
pub use resources::{EnginePlugin, NodeDescription, ResourceKind, Resources, Shortage, TaskNeeds};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use spec_difference::{SettingChange, SpecDifference};
pub use spec_names::{Clustering, CommandSigns, NameList, SpecNames};
pub use spec_parts::{
    ComparedSpecs, Fingerprint, MOUNTS, OuterParts, PORTS, PartKey, PartReference, PartsHash, SpecContent, SpecCopy,
    SpecPart, TEMPLATE, TemplateParts, is_bookkeeping,
};
pub(crate) use spec_parts::{PartDifference, part_differences};
pub use task::{RestartLimit, Task, share_slot};
pub(crate) use task::{has_started, tasks_by_slot};
pub(crate) use tasks_ended_by_scaling::scale_down;

use super::time::{ClockOffset, Time};
use crate::reference::Platform;

/// One node of the swarm, from `/nodes`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    pub id: NodeId,
    pub hostname: String,
    pub role: Role,
    pub leader: bool,
    /// A manager's reachability as the leader sees it (`reachable`); `None` for workers.
    pub reachability: Option<String>,
    pub availability: Availability,
    pub state: NodeState,
    /// The engine's explanation of the state (`heartbeat failure`); may be empty.
    pub state_message: String,
    /// The node's operating system and architecture, normalized, so that `x86_64` becomes `amd64`.
    pub platform: Platform,
    /// The version of the node's Docker Engine.
    pub engine: String,
    /// The node's IP address; `0.0.0.0` if unknown.
    pub address: String,
    /// The node's labels (`node.labels.*` in constraints).
    pub labels: BTreeMap<String, String>,
    /// The labels of the node's engine (`engine.labels.*` in constraints).
    pub engine_labels: BTreeMap<String, String>,
    /// The architecture, resources and plugins that the node reports.
    pub offer: NodeDescription,
    /// The hash of the node's spec without availability and role. The hash covers the node's labels and name.
    pub rest: UntouchedHash,
    /// When the managers last wrote the node object, which happens after an edit and when the node's engine connects.
    pub written: Option<Time>,
    /// The offset that converted `written` from the managers' clock to the local clock.
    pub clock_offset: ClockOffset,
    /// Docker's `Version.Index`, which must be sent with each update of the node.
    pub index: u64,
}

impl Node {
    /// True if the node is ready and active, so that the scheduler may place a new task on it.
    pub fn takes_tasks(&self) -> bool {
        self.state == NodeState::Ready && self.availability == Availability::Active
    }

    /// Returns one word for the node's condition. For a ready node this is the availability, such as `drained`, and
    /// otherwise the state, such as `down`.
    pub(crate) fn standing(&self) -> &str {
        if self.state == NodeState::Ready { self.availability.label() } else { self.state.as_str() }
    }

    pub fn is_reachable_manager(&self) -> bool {
        self.reachability.as_deref() == Some("reachable")
    }

    /// True if the node is a manager that the leader cannot reach, so that its vote is missing.
    pub fn is_lost_manager(&self) -> bool {
        self.reachability.is_some() && !self.is_reachable_manager()
    }
}

pub fn nodes_by_id(nodes: Vec<Node>) -> BTreeMap<NodeId, Node> {
    nodes.into_iter().map(|node| (node.id.clone(), node)).collect()
}

/// The mode of a service, with the desired number of tasks where the mode has one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceMode {
    Replicated(u64),
    /// One task on each node that satisfies the constraints.
    Global,
    /// A job with a fixed number of completions.
    ReplicatedJob(u64),
    /// A job with one completion on each node that satisfies the constraints.
    GlobalJob,
    /// A mode that this version of pinnace does not know.
    Other(String),
}

impl ServiceMode {
    /// True for both job modes. Most edits of a job run the job again.
    pub fn is_job(&self) -> bool {
        matches!(self, Self::ReplicatedJob(_) | Self::GlobalJob)
    }
}

/// The update delay that holds a rollout after its first batch, in nanoseconds. This is the longest delay that the
/// engine accepts.
pub const HOLD_DELAY: u64 = i64::MAX.unsigned_abs();

/// The update policy of a service (`UpdateConfig`), with the engine's defaults filled in.
#[derive(Clone, Debug, PartialEq)]
pub struct UpdatePolicy {
    /// The number of tasks that are replaced at once; 0 means all.
    pub parallelism: u64,
    /// The delay between batches.
    pub delay: Duration,
    /// What Docker does when a new task fails.
    pub on_failure: FailureAction,
    /// How long Docker monitors a new task after its start. A failure within this time counts against the update.
    pub monitor: Duration,
    /// The tolerated share of failed tasks, from 0 to 1.
    pub max_failure_ratio: f64,
    /// True for the order `start-first`: the new task starts before the old task stops.
    pub start_first: bool,
    pub rollback: RollbackPolicy,
    /// True if the spec has an `UpdateConfig`. Otherwise the update settings are the engine's defaults.
    pub explicit: bool,
}

impl Default for UpdatePolicy {
    /// Returns the values that `?insertDefaults=true` shows for a spec without `UpdateConfig`.
    fn default() -> Self {
        Self {
            parallelism: 1,
            delay: Duration::ZERO,
            on_failure: FailureAction::Pause,
            monitor: Duration::from_secs(5),
            max_failure_ratio: 0.0,
            start_first: false,
            rollback: RollbackPolicy::default(),
            explicit: false,
        }
    }
}

/// The rollback policy of a service (`RollbackConfig`), with the engine's defaults filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackPolicy {
    /// The number of tasks that are replaced at once; 0 means all.
    pub parallelism: u64,
    /// The delay between batches.
    pub delay: Duration,
    /// What Docker does when a restored task fails: pause or continue.
    pub on_failure: FailureAction,
    /// How long Docker monitors a restored task after its start. A failure within this time counts against the
    /// rollback.
    pub monitor: Duration,
    pub start_first: bool,
}

impl Default for RollbackPolicy {
    fn default() -> Self {
        let monitor = Duration::from_secs(5);
        Self { parallelism: 1, delay: Duration::ZERO, on_failure: FailureAction::Pause, monitor, start_first: false }
    }
}

/// Whether a service's update policy and its rollback policy use the order `start-first`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StartFirst {
    pub on_update: bool,
    pub on_rollback: bool,
}

impl UpdatePolicy {
    /// True if Docker pauses or rolls back an update when all new tasks fail.
    pub(crate) fn halts_on_failure(&self) -> bool {
        matches!(self.on_failure, FailureAction::Pause | FailureAction::Rollback) && self.max_failure_ratio < 1.0
    }

    pub fn orders(&self) -> StartFirst {
        StartFirst { on_update: self.start_first, on_rollback: self.rollback.start_first }
    }

    /// Returns the policy by which the engine replaces tasks during a rollback.
    pub(crate) fn in_rollback(&self) -> Self {
        let RollbackPolicy { parallelism, delay, on_failure, monitor, start_first } = self.rollback.clone();
        Self { parallelism, delay, on_failure, monitor, start_first, ..self.clone() }
    }
}

/// The engine's report on the last rollout of a service (`UpdateStatus`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpdateStatus {
    pub state: UpdateState,
    /// The engine's message; after a failure it names the failed task.
    pub message: String,
    /// When the rollout began, if the engine reports the time.
    pub started: Option<Time>,
    /// When the rollout completed; `None` until then.
    pub completed: Option<Time>,
}

/// One editable field of a service spec, with its current value.
///
/// If a parent object of the field is absent or `null`, `path` points to the outermost such parent. Undoing an edit
/// then removes the parent too, which restores the spec exactly.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SpecField {
    /// The field's JSON pointer in the spec.
    pub path: String,
    pub value: Option<serde_json::Value>,
    /// True if the field is the only key of its parent object, so that removing the field removes the parent too.
    #[serde(default)]
    pub alone: bool,
}

/// The fields of a service spec that an image update or a restart edits.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EditableFields {
    /// The image reference, at `/TaskTemplate/ContainerSpec/Image`.
    pub image: String,
    /// The platforms, at `/TaskTemplate/Placement/Platforms`. If the spec has no `Placement`, the field's path points
    /// to that missing object instead.
    pub platforms: SpecField,
    /// The force counter, at `/TaskTemplate/ForceUpdate`; a higher value restarts the tasks.
    pub force: SpecField,
    /// The whole update policy, at `/UpdateConfig`. pinnace edits this field only to set the order `start-first`.
    ///
    /// `None` in a previous spec and in a task, because the policy does not affect what runs and must not be restored.
    pub update: Option<SpecField>,
}

impl EditableFields {
    /// Returns a copy with the force counter incremented, so that the tasks restart.
    pub(crate) fn with_restart(&self) -> Self {
        let force = SpecField { value: Some((self.force_count() + 1).into()), ..self.force.clone() };
        Self { force, ..self.clone() }
    }

    /// Returns the spec's `ForceUpdate` counter, or 0 if the spec has none.
    pub(crate) fn force_count(&self) -> u64 {
        self.force.value.as_ref().and_then(serde_json::Value::as_u64).unwrap_or(0)
    }
}

/// A SHA-256 over the key-sorted JSON of a spec, without the image, the platforms and the force counter. The hash
/// changes only when something else in the spec is edited.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub struct UntouchedHash(pub String);

/// The rules by which a spec chooses nodes, besides its platforms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlacementRules {
    pub constraints: Vec<String>,
    /// The resources, plugins, ports and volumes that each task needs on its node.
    pub needs: TaskNeeds,
}

/// One service of the swarm, from `/services`.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    pub id: ServiceId,
    /// The service's name, with the stack's prefix where it has one.
    pub name: String,
    /// Docker's `Version.Index`, which must be sent with each update. The engine also increments the index without an
    /// edit.
    pub index: u64,
    pub created: Option<Time>,
    /// The time at which the engine last wrote the service, for whatever reason.
    pub updated: Option<Time>,
    /// The service's labels, excluding container labels.
    pub labels: BTreeMap<String, String>,
    pub editable_fields: EditableFields,
    /// The hash of the spec without the image, the platforms and the force counter.
    pub rest: UntouchedHash,
    /// The hash of the task template without its editable fields, to compare with [`Task::rest`].
    pub template: UntouchedHash,
    /// The editable fields of Docker's `PreviousSpec`; `None` if the service has no previous spec.
    pub previous: Option<EditableFields>,
    /// How the previous spec differs from the current spec, apart from the editable fields. Empty without a previous
    /// spec.
    pub previous_differs: Vec<SpecDifference>,
    /// The hash of the previous spec's task template. `None` if only the editable fields differ from the current
    /// template, or if there is no previous spec.
    pub previous_template: Option<UntouchedHash>,
    /// The current and the previous spec, split into parts.
    ///
    /// `None` if the specs differ only in the editable fields, the replicas and the policies. Most services are like
    /// that, so skipping the split speeds up the first screen in a swarm with thousands of services.
    pub compared: Option<Box<ComparedSpecs>>,
    /// The placement rules of the previous spec; `None` unless they differ from the current rules.
    pub previous_placement: Option<Box<PlacementRules>>,
    pub previous_orders: Option<StartFirst>,
    pub mode: ServiceMode,
    /// The number of replicas exactly as the spec has it, for use in edits. `None` if absent, which the engine treats
    /// as 1.
    pub replicas: Option<serde_json::Value>,
    /// The spec's `RollbackConfig` as raw JSON, for use in edits; `None` if absent.
    pub rollback_config: Option<Box<serde_json::Value>>,
    /// The placement constraints, exactly as in the spec, but without the temporary constraint of `stays_on`.
    pub constraints: Vec<String>,
    /// The node to which pinnace has temporarily constrained the service, so that a new task finds the service's data.
    pub stays_on: Option<NodeId>,
    /// The resources, plugins, ports and volumes that each task needs on its node.
    pub needs: TaskNeeds,
    /// The memory limit of each task, in bytes; `None` if unlimited.
    pub memory_limit: Option<u64>,
    /// The CPU limit of each task, in billionths of a CPU; `None` if unlimited.
    pub cpu_limit: Option<u64>,
    pub policy: UpdatePolicy,
    pub restart: RestartCondition,
    /// The wait before an ended task is started again; the engine's default is 5 s.
    pub restart_delay: Duration,
    /// The time that a task may take to stop; the engine's default is 10 s.
    pub stop_grace: Duration,
    /// The start period of the health check; `None` without a health check.
    pub health_start: Option<Duration>,
    pub health_check: HealthCheck,
    /// True if two tasks of the service would conflict on one node, because it uses host ports, writable bind mounts or
    /// writable volumes.
    pub exclusive: bool,
    pub mounts: Vec<Mount>,
    /// The ports, mounts, networks, secrets, configs and environment variables that the spec names, without any values.
    pub names: Box<SpecNames>,
    /// True if the spec overrides the image's command or arguments.
    pub own_command: bool,
    /// The name of the log driver, if the engine cannot read logs back from that driver.
    pub unreadable_log: Option<String>,
    /// The engine's report on the last rollout. `None` if there was no rollout, and for 60–400 ms after each update.
    pub update: Option<UpdateStatus>,
    /// The offset that converted the service's times from the managers' clock to the local clock.
    pub clock_offset: ClockOffset,
    /// The number of running tasks, as the engine counts it. The engine ignores the state of their nodes and which
    /// image they run.
    pub running: Option<u64>,
    /// The desired number of tasks, as the engine counts it.
    pub desired: Option<u64>,
    pub completed: Option<u64>,
    /// When the job's current run began; `None` unless the service has a job mode.
    pub job_started: Option<Time>,
}

impl Service {
    pub(crate) fn shares_network(&self, other: &Self) -> bool {
        self.names.networks.iter().any(|own| other.names.networks.iter().any(|theirs| own == theirs))
    }

    pub fn image(&self) -> &str {
        &self.editable_fields.image
    }

    pub fn label(&self, key: &str) -> Option<&str> {
        self.labels.get(key).map(String::as_str)
    }

    /// Iterates over the mounts that the service's tasks write to, and whose files outlast a task.
    pub(crate) fn storage(&self) -> impl Iterator<Item = &Mount> {
        self.mounts.iter().filter(|mount| mount.is_persistent())
    }

    /// Iterates over the constraints that the scheduler obeys, including a temporary one.
    pub(crate) fn constraints_in_force(&self) -> impl Iterator<Item = Cow<'_, str>> {
        let temporary = self.stays_on.iter().map(|node| format!("node.id=={node}").into());
        self.constraints.iter().map(Cow::from).chain(temporary)
    }

    /// True if a task of the service may have been started under a temporary constraint, or may be in the next change.
    ///
    /// Docker keeps a task whose placement differs from the spec even if the published ports change. So a change of
    /// this service's ports has to force a restart.
    pub fn may_ignore_new_ports(&self) -> bool {
        self.mode == ServiceMode::Replicated(1) && self.mounts.iter().any(|mount| mount.kind == MountKind::Local)
    }

    pub fn has_limit(&self) -> bool {
        self.cpu_limit.is_some() || self.memory_limit.is_some()
    }

    pub(crate) fn port_claims(&self) -> PortClaims {
        PublishedPort::claims(&self.names.ports)
    }

    /// True if the service's tasks need IP addresses in a network, which may be the ingress network.
    pub(crate) fn needs_addresses(&self) -> bool {
        !self.names.networks.is_empty() || self.uses_ingress()
    }

    /// True if the service publishes a port through the routing mesh.
    pub(crate) fn uses_ingress(&self) -> bool {
        self.names.ports.iter().any(|port| port.mode == PublishMode::Ingress)
    }

    /// True if the spec has changed since an earlier reading of the service. A higher version index is not enough,
    /// because the engine also writes a service on its own.
    pub(crate) fn is_edited_since(&self, earlier: &Self) -> bool {
        self.index > earlier.index && (self.rest != earlier.rest || self.editable_fields != earlier.editable_fields)
    }

    /// True if the service's update delay is so long that a rollout stops after its first batch, as for a canary.
    pub fn is_held(&self) -> bool {
        self.policy.delay >= Duration::from_nanos(HOLD_DELAY / 2)
    }

    /// True if a task has the image, the force counter and the template of the service's current spec.
    ///
    /// A task's template is unknown until the task history is read. Until then, during a held rollout of a new
    /// template, only the creation time distinguishes the canary from the old tasks.
    pub fn is_up_to_date(&self, task: &Task) -> bool {
        let waits = || self.is_held() && self.previous_template.is_some() && task.created < self.last_update();
        self.is_revision_of(task)
            && task.editable_fields.force_count() == self.editable_fields.force_count()
            && (task.rest.is_some() || !waits())
    }

    /// True if a task has the service's current image and template. A task whose template is unknown is compared by
    /// image only.
    pub fn is_revision_of(&self, task: &Task) -> bool {
        task.image == self.image() && task.rest.as_deref().is_none_or(|rest| *rest == self.template)
    }

    /// True if the last update changed the service's image, task template or published ports.
    pub(crate) fn has_new_revision(&self) -> bool {
        self.previous.as_ref().is_some_and(|previous| previous.image != self.image())
            || self.previous_differs.iter().any(SpecDifference::replaces_tasks)
    }

    /// True if the last update changed nothing in the spec. Such an update still overwrites the previous spec.
    pub(crate) fn is_untouched_by_last_write(&self) -> bool {
        self.previous.is_some() && !self.has_new_revision() && self.previous_differs.is_empty() && !self.is_forced()
    }

    /// True if the last update changed the service's labels, and left the image, the task template and the ports alone.
    pub(crate) fn is_relabelled(&self) -> bool {
        !self.has_new_revision()
            && self.compared.as_ref().is_some_and(|specs| specs.present.outer != specs.previous.outer)
    }

    /// True if Docker has paused the service's update or rollback. The rollout then stays half done until the next
    /// update.
    pub fn is_rollout_paused(&self) -> bool {
        let state = self.update.as_ref().map(|update| &update.state);
        matches!(state, Some(UpdateState::Paused | UpdateState::RollbackPaused))
    }

    /// True if Docker rolled the last update back automatically, and that rollback has completed.
    pub fn is_rolled_back_by_engine(&self) -> bool {
        self.update.as_ref().is_some_and(|update| update.state == UpdateState::RollbackCompleted)
            && self.rollback() == Some(RollbackOrigin::Engine)
    }

    /// Rewrites the update status and the update policy so that a rollback requested by a client looks like an update
    /// that follows the rollback policy. Does nothing for any other rollout.
    pub fn view_rollback_as_update(&mut self) {
        let is_requested = self.rollback() == Some(RollbackOrigin::Client);
        let Some(update) = self.update.as_mut().filter(|_| is_requested) else { return };
        update.state = match update.state {
            UpdateState::RollbackStarted => UpdateState::Updating,
            UpdateState::RollbackPaused => UpdateState::Paused,
            _ => UpdateState::Completed,
        };
        self.policy = self.policy.in_rollback();
    }

    /// Returns when the service's last rollout began or, without a rollout, when the engine last wrote the service.
    pub(crate) fn last_update(&self) -> Option<Time> {
        self.update.as_ref().and_then(|update| update.started).or(self.updated)
    }

    /// Returns who started the rollback that the engine reports; `None` if the last rollout was not a rollback.
    ///
    /// After an automatic rollback, the engine keeps no previous spec. That identifies the origin of a completed or
    /// paused rollback.
    pub fn rollback(&self) -> Option<RollbackOrigin> {
        let update = self.update.as_ref()?;
        let is_requested = match update.state {
            UpdateState::RollbackStarted => update.message.contains("manually requested"),
            UpdateState::RollbackCompleted | UpdateState::RollbackPaused => self.previous.is_some(),
            _ => return None,
        };
        Some(if is_requested { RollbackOrigin::Client } else { RollbackOrigin::Engine })
    }
}

impl SpecDifference {
    pub(crate) fn replaces_tasks(&self) -> bool {
        self.is_in_template() || self.path == PORTS
    }
}

/// Who started a rollback that Docker carries out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RollbackOrigin {
    /// Docker rolled back automatically, because an update failed.
    Engine,
    /// A client requested the rollback, as `docker service rollback` does.
    Client,
}

/// The number of characters of a node's id that are shown beside a shared host name.
const SHORT: usize = 6;

/// Gives nodes distinct display names. Where several nodes share a host name, as after cloning a machine, the start of
/// the node's id is appended.
pub(crate) struct NodeNames<'a> {
    shared: BTreeSet<&'a str>,
}

impl<'a> NodeNames<'a> {
    /// Finds the host names that occur more than once among `nodes`.
    pub fn new(nodes: impl Iterator<Item = &'a Node>) -> Self {
        let mut seen = BTreeSet::new();
        Self { shared: nodes.map(|node| node.hostname.as_str()).filter(|name| !seen.insert(*name)).collect() }
    }

    pub fn of(&self, node: &Node) -> String {
        if !self.shared.contains(node.hostname.as_str()) {
            return node.hostname.clone();
        }
        let id: String = node.id.chars().take(SHORT).collect();
        format!("{} ({id})", node.hostname)
    }
}

// Hashes that detect edits of a service or node. They are stored, so their computation must not change.

impl Service {
    /// Returns a hash that changes when the service's spec is edited.
    pub(crate) fn revision(&self) -> u64 {
        hash(self.rest.0.bytes().chain(self.image().bytes()).chain(self.editable_fields.force_count().to_le_bytes()))
    }

    /// True if the last update changed the force counter, as `docker service update --force` does.
    pub(crate) fn is_forced(&self) -> bool {
        self.previous.as_ref().is_some_and(|previous| previous.force_count() != self.editable_fields.force_count())
    }

    /// True if the last update was probably made by `docker stack deploy`. The evidence is that the update wrote the
    /// current image into the label `com.docker.stack.image`, and did not change the force counter.
    pub(crate) fn is_stack_deployed(&self) -> bool {
        let is_written =
            |part: &SpecDifference| part.path == "/Labels" && part.names.iter().any(|name| name == STACK_IMAGE);
        self.label(STACK_IMAGE).is_some_and(|text| text == self.image() || self.image().split('@').next() == Some(text))
            && self.previous_differs.iter().any(is_written)
            && !self.is_forced()
    }
}

impl Node {
    /// Returns a hash that changes when the node's labels are edited.
    pub(crate) fn labels_revision(&self) -> u64 {
        // The byte 0xff is a safe separator, because UTF-8 never contains it.
        hash(self.labels.iter().flat_map(|(key, value)| key.bytes().chain([0xff]).chain(value.bytes()).chain([0xff])))
    }
}

/// Hashes with FNV-1a, which is fast enough to compare thousands of services each second.
fn hash(bytes: impl Iterator<Item = u8>) -> u64 {
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}
