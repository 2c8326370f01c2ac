//! The objects of a swarm: nodes, services, tasks, configs, networks.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use super::spec::Spec;
use super::time::Nanos;

/// The id of a swarm object, in Docker's format of 25 lowercase letters and digits.
pub type Id = Arc<str>;

/// The state of a task. The variants are ordered as in Docker, so a later stage of the life cycle compares as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TaskState {
    /// The task has been created, but has no network addresses yet.
    New,
    /// Waiting for the scheduler.
    Pending,
    Assigned,
    /// Accepted by the node's agent.
    Accepted,
    /// The node is pulling the image.
    Preparing,
    Ready,
    /// The container is starting, or has not passed its health check yet.
    Starting,
    Running,
    /// Exited with code 0.
    Complete,
    /// Stopped by the swarm.
    Shutdown,
    /// The container failed to start, or exited with a code other than 0.
    Failed,
    /// The node could not run the task, for example because the image is missing.
    Rejected,
    /// The task is marked for removal. This is only ever a desired state.
    Remove,
    /// The task's node is gone, because the node was removed or was down for too long.
    Orphaned,
}

impl TaskState {
    /// Returns the state's name in the Engine API.
    pub const fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Pending => "pending",
            Self::Assigned => "assigned",
            Self::Accepted => "accepted",
            Self::Preparing => "preparing",
            Self::Ready => "ready",
            Self::Starting => "starting",
            Self::Running => "running",
            Self::Complete => "complete",
            Self::Shutdown => "shutdown",
            Self::Failed => "failed",
            Self::Rejected => "rejected",
            Self::Remove => "remove",
            Self::Orphaned => "orphaned",
        }
    }

    /// Parses a state's name in the Engine API.
    pub fn of(word: &str) -> Option<Self> {
        use TaskState::{
            Accepted, Assigned, Complete, Failed, New, Orphaned, Pending, Preparing, Ready, Rejected, Remove, Running,
            Shutdown, Starting,
        };
        let all = [
            New, Pending, Assigned, Accepted, Preparing, Ready, Starting, Running, Complete, Shutdown, Failed,
            Rejected, Remove, Orphaned,
        ];
        all.into_iter().find(|state| state.word() == word)
    }
}

/// The position of a task in its service: a number, or a node for global services.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TaskSlot {
    /// The slot number in a replicated service.
    Nth(u64),
    /// The node in a global service.
    On(Id),
}

#[derive(Clone, Debug, Default)]
pub struct Container {
    /// The container id, or an empty string if no container was created.
    pub id: String,
    /// The process id, or 0 if the container is not running.
    pub pid: u32,
    pub exit: i64,
}

#[derive(Clone, Debug)]
pub struct Task {
    pub id: Id,
    /// The task's `Version.Index`, which grows with every write.
    pub index: u64,
    pub created: Nanos,
    pub updated: Nanos,
    pub service: Id,
    pub slot: TaskSlot,
    /// The id of the task's node, or `None` until the task is assigned.
    pub node: Option<Id>,
    /// The service spec that the task was created from.
    pub spec: Arc<Spec>,
    /// The state that the task is actually in, as opposed to the desired state.
    pub state: TaskState,
    pub desired: TaskState,
    /// The task's `Status.Message`.
    pub message: Cow<'static, str>,
    /// The task's `Status.Err`, or an empty string if there is no error.
    pub err: String,
    /// When the task entered its current state.
    pub since: Nanos,
    /// `None` until the node has prepared the task.
    pub container: Option<Container>,
    /// When the program in the container started, or `None` if the program never started.
    pub started: Option<Nanos>,
    /// The digest of the manifest that the node pulled for this task.
    pub runs: Option<Arc<str>>,
    /// The job iteration that the task belongs to, or `None` if the service is not a job.
    pub iteration: Option<u64>,
    /// The number of the latest state change that the node's agent has scheduled. Timers with an older number are
    /// ignored.
    pub step: u32,
    /// The task's state and desired state when the agent last scheduled a state change. Prevents scheduling the same
    /// change twice.
    pub planned: Option<(TaskState, TaskState)>,
    /// The output and exit code of the task's command, if the simulator implements that command itself.
    pub output: Option<(String, i64)>,
    /// True once the task's program has reached its dependencies and accepts connections.
    pub is_listening: bool,
    /// The error that the task logged when its node, dependencies or data caused a crash. Empty otherwise.
    pub last_words: String,
}

impl Task {
    /// True if the task's desired state is `running` or earlier, or `complete`. In other words, the swarm has not asked
    /// the task to stop.
    pub fn is_wanted(&self) -> bool {
        self.desired <= TaskState::Running || self.desired == TaskState::Complete
    }

    /// Returns the task's IP address, which is derived from the task id and is the same on every network.
    pub(super) fn address(&self) -> Option<String> {
        let [first, .., third, fourth] = self.id.as_bytes() else { return None };
        Some(format!("10.{first}.{third}.{fourth}"))
    }

    /// Returns the `NodeID` that the API reports. A global task has a node id even before the scheduler confirms the
    /// node.
    pub fn named_node(&self) -> Option<&Id> {
        match &self.slot {
            TaskSlot::On(node) => Some(node),
            TaskSlot::Nth(_) => self.node.as_ref(),
        }
    }

    pub fn is_alive(&self) -> bool {
        self.state <= TaskState::Running
    }
}

/// The state of a rollout: an update or a rollback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RolloutPhase {
    Updating,
    Paused,
    Completed,
    RollbackStarted,
    RollbackPaused,
    RollbackCompleted,
}

impl RolloutPhase {
    /// Returns the state's name in the Engine API.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Updating => "updating",
            Self::Paused => "paused",
            Self::Completed => "completed",
            Self::RollbackStarted => "rollback_started",
            Self::RollbackPaused => "rollback_paused",
            Self::RollbackCompleted => "rollback_completed",
        }
    }
}

/// A service's `UpdateStatus` in the Engine API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    pub phase: RolloutPhase,
    pub started: Nanos,
    /// When the rollout completed, or `None` while the rollout is in progress or paused.
    pub completed: Option<Nanos>,
    pub message: String,
}

/// A service's `JobStatus` in the Engine API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobRun {
    /// The number of times that the job has been updated. Each update starts a new iteration.
    pub iteration: u64,
    /// When the job's current iteration started.
    pub last: Nanos,
}

#[derive(Clone, Debug)]
pub struct Service {
    pub id: Id,
    /// The service's `Version.Index`, which grows with every write.
    pub index: u64,
    pub created: Nanos,
    pub updated: Nanos,
    pub spec: Arc<Spec>,
    /// The service's `PreviousSpec`, which a rollback restores.
    pub previous: Option<Arc<Spec>>,
    /// The status of the last rollout. `None` before the first rollout, and for a moment after each service update.
    pub update: Option<Update>,
    /// `None` unless the service is a job.
    pub job: Option<JobRun>,
    /// Virtual IP addresses as `(network id, address)`.
    pub vips: Vec<(String, String)>,
    /// True once the allocator has assigned addresses and ports.
    pub allocated: bool,
}

/// The availability of a node's agent, as the managers see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// Heartbeats arrive.
    Ready,
    /// Heartbeats have been missing for too long.
    Down,
    /// The managers have not heard from the node since a leader election.
    Unknown,
}

impl NodeState {
    /// Returns the state's name in the Engine API.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Down => "down",
            Self::Unknown => "unknown",
        }
    }
}

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct Node {
    pub id: Id,
    /// The node's `Version.Index`, which grows with every write.
    pub index: u64,
    /// When the node joined the swarm.
    pub created: Nanos,
    pub updated: Nanos,
    pub hostname: String,
    pub address: String,
    /// Desired role: `manager` or `worker`.
    pub role: String,
    /// One of `active`, `pause` and `drain`.
    pub availability: String,
    pub labels: BTreeMap<String, String>,
    /// The architecture as the kernel names it, such as `x86_64`.
    pub architecture: String,
    /// The node's Docker version, such as `28.5.2`.
    pub engine: String,
    /// The CPU capacity, in billionths of a CPU (`NanoCPUs`).
    pub cpus: u64,
    /// Memory in bytes.
    pub memory: u64,
    /// True while the node acts as a manager. After a promotion or demotion, this changes a moment later than `role`.
    pub member: bool,
    pub leader: bool,
    /// The node's state as the managers see it, which lags behind `link`.
    pub state: NodeState,
    /// The node's `Status.Message`, such as `heartbeat failure`.
    pub message: String,
    /// True while the node's network link is up. The managers notice a change only after a delay.
    pub link: bool,
    /// True while the node's engine hangs, accepting requests but never answering.
    pub is_frozen: bool,
    /// The adjustments of the node's clock. Each entry has the time of the adjustment, and the new offset from the
    /// leader's clock in seconds.
    pub clock_changes: Vec<(Nanos, i64)>,
    /// The number of times that the node's link has gone up or down. Timers from an earlier change are ignored.
    pub flips: u32,
    /// The images that the node has pulled, as a map from the requested reference to the manifest digest.
    pub images: BTreeMap<String, Arc<str>>,
    /// The node's tasks that have not ended yet.
    pub tasks: BTreeSet<Id>,
    /// The `VolumeOptions` of the mount that created each of the node's local volumes, keyed by volume name.
    pub volumes: BTreeMap<String, Value>,
    pub defect: Option<NodeDefect>,
}

/// A problem on a node that the managers still report as `ready`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeDefect {
    /// Every task on the node crashes.
    Crashing,
    /// The node rejects new tasks with "no space left on device".
    DiskFull,
    /// The node rejects new tasks because attaching them to their networks fails.
    NoNetwork,
    /// Tasks on the node start, but cannot reach any other service.
    Isolated,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub id: Id,
    /// The object's `Version.Index`, which grows with every write.
    pub index: u64,
    pub created: Nanos,
    pub updated: Nanos,
    pub name: String,
    pub labels: BTreeMap<String, String>,
    /// Data in base64, as received.
    pub data: String,
    /// The `Templating` field of the spec, as the client sent it.
    pub templating: Option<Value>,
}

#[derive(Clone, Debug)]
pub struct Network {
    pub id: Id,
    pub name: String,
    /// Driver: `overlay`, `host` or `bridge`.
    pub driver: String,
    pub created: Nanos,
    /// The remaining fields of the request that created the network, such as `Internal` and `Labels`.
    pub settings: serde_json::Map<String, Value>,
}

/// A plain file that a simulated host serves over HTTP.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServedFile {
    /// The file's media type, such as `application/json`.
    pub kind: String,
    pub body: String,
}
