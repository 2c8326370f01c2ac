//! Nodes, services and tasks as the Docker Engine reports them, without the other contents of their specs.
//!
//! All words are Docker's. An enum value that the engine adds later is kept as `Other`, never refused.

mod api_enums;
mod assigned_ports;
mod checkup;
mod comparison;
pub mod container_paths;
mod database;
pub mod databases;
mod editable_fields;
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
pub mod safety_labels;
pub mod secret_reference;
pub mod service_filter;
mod spec_difference;
mod spec_names;
mod spec_parts;
mod task;
mod tasks_ended_by_scaling;
pub mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use api_enums::{Availability, FailureAction, NodeState, RestartCondition, Role, TaskState, UpdateState};
pub(crate) use checkup::CheckFault;
pub use checkup::Checkup;
pub use comparison::{Comparison, ComparisonQuery, LogCount, Side, describe_spread};
pub(crate) use database::{Database, MemberRole};
pub use database::{TaskPair, WritableMount, shared_database};
pub use databases::control_plane::settings::ControlPlaneSettings;
pub use editable_fields::{
    AVAILABILITY, CONSTRAINTS, CPU_LIMIT, FORCE, IMAGE, MEMORY_LIMIT, MODE, PLACEMENT, PLATFORMS, REPLICAS,
    ROLLBACK_POLICY, STACK_IMAGE_LABEL, UPDATE_POLICY, WHOLE_NODE,
};
pub(crate) use editable_fields::{NODE_ROLE, with_image};
pub use group::{COMPONENT, DATABASE, DB_NODE, GroupKey, GroupKind, HOST, ROLE, STACK, is_postgres, member_of};
pub(crate) use group::{SERVICE_ID, STACK_IMAGE};
pub use health_check::HealthCheck;
pub use health_state::HealthState;
pub(crate) use id::{ChangeId, NodeId, ServiceId};
pub(crate) use manager_votes::ManagerVotes;
pub use naming::Naming;
pub use placement::{NodeLoads, OwnTasks, Refusal, candidates};
pub(crate) use placement::{admits, admitted_platforms, compared_value, demanded_label, impossible, listed, satisfies};
pub(crate) use ports::PortClaims;
pub use ports::{Port, PublishMode, PublishedPort};
pub use probe::{Probe, ProbeAnswer};
pub use resources::{EnginePlugin, NodeDescription, ResourceKind, Resources, Shortage, TaskNeeds};
use serde::{Deserialize, Serialize};
pub use spec_difference::{SettingChange, SpecDifference};
pub use spec_names::{Clustering, CommandSigns, NameList, SpecNames};
pub use spec_parts::{
    ComparedSpecs, Fingerprint, MOUNTS, OuterParts, PORTS, PartKey, PartReference, PartsHash, Secrecy, SpecContent,
    SpecCopy, SpecPart, TEMPLATE, TemplateParts, is_bookkeeping,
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
    /// The operator's setting whether the node takes tasks.
    pub availability: Availability,
    pub state: NodeState,
    /// The engine's explanation of the state (`heartbeat failure`); may be empty.
    pub state_message: String,
    /// The node's operating system and architecture, normalised.
    pub platform: Platform,
    /// The version of its Docker Engine.
    pub engine: String,
    /// The node's IP address; `0.0.0.0` if unknown.
    pub address: String,
    /// The node's labels (`node.labels.*` in constraints).
    pub labels: BTreeMap<String, String>,
    /// The labels of the node's engine (`engine.labels.*` in constraints).
    pub engine_labels: BTreeMap<String, String>,
    /// What it offers to tasks.
    pub offer: NodeDescription,
    /// The hash of its spec without availability and role: its labels and its name.
    pub rest: UntouchedHash,
    /// The time at which the managers last wrote it: after an edit, and when its engine connects.
    pub written: Option<Time>,
    /// The offset with which that time was converted.
    pub clock_offset: ClockOffset,
    /// The version index.
    pub index: u64,
}

impl Node {
    /// Returns whether the scheduler may place a new task on the node now: it is ready and active.
    pub fn takes_tasks(&self) -> bool {
        self.state == NodeState::Ready && self.availability == Availability::Active
    }

    /// Returns its state in one word: its availability while it is ready.
    pub(crate) fn standing(&self) -> &str {
        if self.state == NodeState::Ready { self.availability.label() } else { self.state.as_str() }
    }

    /// Returns whether the node is a manager that the leader reaches.
    pub fn is_reachable_manager(&self) -> bool {
        self.reachability.as_deref() == Some("reachable")
    }

    /// Returns whether the node is a manager that the leader does not reach, and so has no vote.
    pub fn is_lost_manager(&self) -> bool {
        self.reachability.is_some() && !self.is_reachable_manager()
    }
}

pub fn nodes_by_id(nodes: Vec<Node>) -> BTreeMap<NodeId, Node> {
    nodes.into_iter().map(|node| (node.id.clone(), node)).collect()
}

/// The mode of a service, with the number of wanted tasks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceMode {
    /// A fixed number of replicas.
    Replicated(u64),
    /// One task on each node that satisfies the constraints.
    Global,
    /// A job with a fixed number of completions.
    ReplicatedJob(u64),
    /// A job with one completion on each node that satisfies the constraints.
    GlobalJob,
    /// A mode that this version does not know.
    Other(String),
}

impl ServiceMode {
    /// Returns whether the service is a job, which most edits would run again.
    pub fn is_job(&self) -> bool {
        matches!(self, Self::ReplicatedJob(_) | Self::GlobalJob)
    }
}

/// The delay of an update policy that holds a rollout, in nanoseconds: the longest that the engine takes.
pub const HOLD_DELAY: u64 = i64::MAX.unsigned_abs();

/// The update policy of a service (`UpdateConfig`), with the engine's defaults filled in.
#[derive(Clone, Debug, PartialEq)]
pub struct UpdatePolicy {
    /// The number of tasks that are replaced at once; 0 means all.
    pub parallelism: u64,
    /// The delay between batches.
    pub delay: Duration,
    /// The action when a new task fails.
    pub on_failure: FailureAction,
    /// The period after its start in which the failure of a new task counts.
    pub monitor: Duration,
    /// The tolerated share of failed tasks, from 0 to 1.
    pub max_failure_ratio: f64,
    /// Set for order `start-first`: the new task starts before the old one stops.
    pub start_first: bool,
    pub rollback: RollbackPolicy,
    /// Set when the spec has an `UpdateConfig`; otherwise all values are the engine's defaults.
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
    /// The action when a restored task fails: pause or continue.
    pub on_failure: FailureAction,
    /// The period after its start in which the failure of a restored task counts.
    pub monitor: Duration,
    pub start_first: bool,
}

impl Default for RollbackPolicy {
    fn default() -> Self {
        let monitor = Duration::from_secs(5);
        Self { parallelism: 1, delay: Duration::ZERO, on_failure: FailureAction::Pause, monitor, start_first: false }
    }
}

/// Which policies of a spec have the order start-first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StartFirst {
    pub on_update: bool,
    pub on_rollback: bool,
}

impl UpdatePolicy {
    /// Returns whether Docker pauses or rolls back an update whose tasks all fail.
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
    /// The start time; `None` if the engine does not report it.
    pub started: Option<Time>,
    /// The end time; `None` while the rollout is not completed.
    pub completed: Option<Time>,
}

/// One editable field of a service spec, with its current value.
///
/// If a parent is absent or `null`, `path` is the highest such parent: to restore the field, exactly that is removed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SpecField {
    /// The field's JSON pointer in the spec.
    pub path: String,
    /// The current value; `None` if the field is absent.
    pub value: Option<serde_json::Value>,
    /// Set when the parent has no other member, so that the parent is removed together with the field.
    #[serde(default)]
    pub alone: bool,
}

/// The editable fields of a service spec: all that a change may write.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EditableFields {
    /// The image reference, at `/TaskTemplate/ContainerSpec/Image`.
    pub image: String,
    /// The platforms, at `/TaskTemplate/Placement/Platforms` or its highest absent parent.
    pub platforms: SpecField,
    /// The force counter, at `/TaskTemplate/ForceUpdate`; a higher value restarts the tasks.
    pub force: SpecField,
    /// The whole update policy, at `/UpdateConfig`; only start-first edits it. `None` in a previous spec and in
    /// a task, where it must not be restored because it is not part of what ran.
    pub update: Option<SpecField>,
}

impl EditableFields {
    /// Returns the same fields with the force counter incremented, so that the tasks restart.
    pub(crate) fn with_restart(&self) -> Self {
        let force = SpecField { value: Some((self.force_count() + 1).into()), ..self.force.clone() };
        Self { force, ..self.clone() }
    }

    /// Returns the number of forced updates until then.
    pub(crate) fn force_count(&self) -> u64 {
        self.force.value.as_ref().and_then(serde_json::Value::as_u64).unwrap_or(0)
    }
}

/// A SHA-256 over the key-sorted JSON of a spec without its editable fields image, platforms and force counter.
/// It stays equal as long as nothing else in the spec is edited.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct UntouchedHash(pub String);

/// The rules by which a spec chooses nodes, besides its platforms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlacementRules {
    pub constraints: Vec<String>,
    /// What else its tasks need of their node.
    pub needs: TaskNeeds,
}

/// One service of the swarm, from `/services`.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    pub id: ServiceId,
    /// The service's name, with the stack's prefix where it has one.
    pub name: String,
    /// The version index, which every update has to name; the engine also increments it on its own.
    pub index: u64,
    /// The time of creation, by the engine's clock.
    pub created: Option<Time>,
    /// The time at which the engine last wrote the service, for whatever reason.
    pub updated: Option<Time>,
    /// The labels of the service; container labels are not among them.
    pub labels: BTreeMap<String, String>,
    pub editable_fields: EditableFields,
    /// The hash of the rest of the spec.
    pub rest: UntouchedHash,
    /// The hash of the task template without its editable fields, to compare with [`Task::rest`].
    pub template: UntouchedHash,
    /// The editable fields of the engine's previous spec; `None` if it keeps none.
    pub previous: Option<EditableFields>,
    /// All other parts in which the previous spec differs; empty without a previous spec.
    pub previous_differs: Vec<SpecDifference>,
    /// The hash of the previous spec's task template, if that differs in more than its editable fields.
    pub previous_template: Option<UntouchedHash>,
    /// The parts of both specs; `None` if they differ at most in the editable fields, the replicas and the policies. Most do,
    /// and thousands are read for the first screen.
    pub compared: Option<Box<ComparedSpecs>>,
    /// The placement rules of the previous spec, if they differ.
    pub previous_placement: Option<Box<PlacementRules>>,
    pub previous_orders: Option<StartFirst>,
    pub mode: ServiceMode,
    /// The number of replicas exactly as in the spec, to edit it; `None` if it is absent, which the engine takes as 1.
    pub replicas: Option<serde_json::Value>,
    /// The same for the rollback policy.
    pub rollback_config: Option<Box<serde_json::Value>>,
    /// The placement constraints, exactly as in the spec.
    pub constraints: Vec<String>,
    /// What else its tasks need of their node.
    pub needs: TaskNeeds,
    /// The memory limit of each task in bytes; `None` for none.
    pub memory_limit: Option<u64>,
    /// The same for CPU, in billionths of one.
    pub cpu_limit: Option<u64>,
    pub policy: UpdatePolicy,
    /// The condition under which ended tasks are started again.
    pub restart: RestartCondition,
    /// The wait before an ended task is started again; the engine's default is 5 s.
    pub restart_delay: Duration,
    /// The time that a task may take to stop; the engine's default is 10 s.
    pub stop_grace: Duration,
    /// The start period of the health check; `None` without a health check.
    pub health_start: Option<Duration>,
    pub health_check: HealthCheck,
    /// Set when the service uses host ports, or writable binds or volumes, so that two of its
    /// tasks would conflict on one node.
    pub exclusive: bool,
    /// The bind mounts and named volumes that its tasks write to.
    pub storage: Vec<WritableMount>,
    /// The names in the spec, for display.
    pub names: Box<SpecNames>,
    /// Set when the spec replaces the image's command or its arguments.
    pub own_command: bool,
    /// The log driver, if the engine cannot read back what it writes.
    pub unreadable_log: Option<String>,
    /// The engine's report on the last rollout; also `None` for 60–400 ms after each update.
    pub update: Option<UpdateStatus>,
    /// The offset with which the times above were converted.
    pub clock_offset: ClockOffset,
    /// The number of tasks that the engine counts as running, whatever their nodes and images.
    pub running: Option<u64>,
    /// The number of tasks that the engine wants.
    pub desired: Option<u64>,
    /// The number of completed tasks of a job.
    pub completed: Option<u64>,
    /// When the present run began, if it has a job mode.
    pub job_started: Option<Time>,
}

impl Service {
    pub fn image(&self) -> &str {
        &self.editable_fields.image
    }

    /// Returns the value of a service label; `None` if it is not set.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.labels.get(key).map(String::as_str)
    }

    pub fn has_limit(&self) -> bool {
        self.cpu_limit.is_some() || self.memory_limit.is_some()
    }

    pub(crate) fn port_claims(&self) -> PortClaims {
        PublishedPort::claims(&self.names.ports)
    }

    /// Returns whether its tasks need addresses in a network, the ingress network included.
    pub(crate) fn needs_addresses(&self) -> bool {
        !self.names.networks.is_empty() || self.uses_ingress()
    }

    /// Returns whether it publishes a port through the routing mesh.
    pub(crate) fn uses_ingress(&self) -> bool {
        self.names.ports.iter().any(|port| port.mode == PublishMode::Ingress)
    }

    /// Returns whether it has another spec than in an earlier reading. The engine also writes it on its own.
    pub(crate) fn is_edited_since(&self, earlier: &Self) -> bool {
        self.index > earlier.index && (self.rest != earlier.rest || self.editable_fields != earlier.editable_fields)
    }

    /// Returns whether its update policy holds a rollout after the first batch.
    pub fn is_held(&self) -> bool {
        self.policy.delay >= Duration::from_nanos(HOLD_DELAY / 2)
    }

    /// Returns whether a task has the image, the force counter and the template of the spec. Until the history is read, only its age
    /// tells the canary of another template from the tasks that wait.
    pub fn is_up_to_date(&self, task: &Task) -> bool {
        let waits = || self.is_held() && self.previous_template.is_some() && task.created < self.last_update();
        self.is_revision_of(task)
            && task.editable_fields.force_count() == self.editable_fields.force_count()
            && (task.rest.is_some() || !waits())
    }

    /// Returns whether a task has the image and, as far as that is known, the template of the spec.
    pub fn is_revision_of(&self, task: &Task) -> bool {
        task.image == self.image() && task.rest.as_deref().is_none_or(|rest| *rest == self.template)
    }

    /// Returns whether the last write gave it another image, template or port.
    pub(crate) fn has_new_revision(&self) -> bool {
        self.previous.as_ref().is_some_and(|previous| previous.image != self.image())
            || self.previous_differs.iter().any(SpecDifference::replaces_tasks)
    }

    /// Returns whether the last write left the spec as it was. That write has still overwritten the previous spec.
    pub(crate) fn is_untouched_by_last_write(&self) -> bool {
        self.previous.is_some() && !self.has_new_revision() && self.previous_differs.is_empty() && !self.is_forced()
    }

    /// Returns whether the last write changed its labels, and nothing that replaces a task.
    pub(crate) fn is_relabelled(&self) -> bool {
        !self.has_new_revision()
            && self.compared.as_ref().is_some_and(|specs| specs.present.outer != specs.previous.outer)
    }

    /// Returns whether its rollout, or the engine's rollback, is paused: it stays half-way until another update.
    pub fn is_rollout_paused(&self) -> bool {
        let state = self.update.as_ref().map(|update| &update.state);
        matches!(state, Some(UpdateState::Paused | UpdateState::RollbackPaused))
    }

    /// Returns whether the engine rolled its last update back on its own, and has finished.
    pub fn is_rolled_back_by_engine(&self) -> bool {
        self.update.as_ref().is_some_and(|update| update.state == UpdateState::RollbackCompleted)
            && self.rollback() == Some(RollbackOrigin::Engine)
    }

    /// Describes a rollback that a client requested as the update that it is for that client: one by the rollback policy.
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

    /// Returns when its last update began; without a rollout, when the engine last wrote it.
    pub(crate) fn last_update(&self) -> Option<Time> {
        self.update.as_ref().and_then(|update| update.started).or(self.updated)
    }

    /// Returns the origin of the rollback that the engine reports; `None` if its last rollout is none. After a rollback of its
    /// own, the engine keeps no previous spec.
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

/// The origin of a rollback that the engine carries out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RollbackOrigin {
    /// The engine, because an update failed.
    Engine,
    /// A client that requested it, as `docker service rollback` does.
    Client,
}

/// The number of characters of a node's id that are shown beside a shared host name.
const SHORT: usize = 6;

/// The names of a swarm's nodes: the host name, followed by the start of the id where several nodes share it, as after
/// cloning a machine.
pub(crate) struct NodeNames<'a> {
    shared: BTreeSet<&'a str>,
}

impl<'a> NodeNames<'a> {
    /// Collects the host names that several of the nodes have.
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

// The difference between two specs of a service or node, in numbers. They are stored, so that they must stay the same.

impl Service {
    /// Returns a number that is another one after each edit of the spec.
    pub(crate) fn revision(&self) -> u64 {
        hash(self.rest.0.bytes().chain(self.image().bytes()).chain(self.editable_fields.force_count().to_le_bytes()))
    }

    /// Returns whether the last update replaced all tasks by force.
    pub(crate) fn is_forced(&self) -> bool {
        self.previous.as_ref().is_some_and(|previous| previous.force_count() != self.editable_fields.force_count())
    }

    /// Returns whether the last update was likely made by `docker stack deploy`: it writes the image into a label too, and never
    /// forces. If another update left that label, it shows nothing.
    pub(crate) fn is_stack_deployed(&self) -> bool {
        let is_written =
            |part: &SpecDifference| part.path == "/Labels" && part.names.iter().any(|name| name == STACK_IMAGE);
        self.label(STACK_IMAGE).is_some_and(|text| text == self.image() || self.image().split('@').next() == Some(text))
            && self.previous_differs.iter().any(is_written)
            && !self.is_forced()
    }
}

impl Node {
    /// Returns a number that is another one after each edit of the node's labels.
    pub(crate) fn labels_revision(&self) -> u64 {
        // No text has the byte 0xff.
        hash(self.labels.iter().flat_map(|(key, value)| key.bytes().chain([0xff]).chain(value.bytes()).chain([0xff])))
    }
}

/// FNV-1a: thousands of services are compared each second.
fn hash(bytes: impl Iterator<Item = u8>) -> u64 {
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}
