//! The objects of a swarm: nodes, services, tasks, configs, networks.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use super::spec::Spec;
use super::time::Nanos;

/// Id of an object, as the engine formats it.
pub type Id = Arc<str>;

/// The state of a task, in the engine's order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TaskState {
    /// Created, without its networks.
    New,
    /// Waiting for the scheduler.
    Pending,
    Assigned,
    /// Accepted by the node's agent.
    Accepted,
    /// Preparing: the node pulls the image.
    Preparing,
    Ready,
    /// Starting, or not healthy yet.
    Starting,
    Running,
    /// Exited with code 0.
    Complete,
    /// Stopped by the swarm.
    Shutdown,
    /// Exited with another code.
    Failed,
    /// Rejected by the node.
    Rejected,
    /// Marked for removal; a desired state only.
    Remove,
    /// Lost: the node was down for too long.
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
    /// Id; empty if no container was created.
    pub id: String,
    /// Process id while it runs, else 0.
    pub pid: u32,
    pub exit: i64,
}

#[derive(Clone, Debug)]
pub struct Task {
    pub id: Id,
    /// The version index of its last write.
    pub index: u64,
    pub created: Nanos,
    /// Time of the last write.
    pub updated: Nanos,
    pub service: Id,
    /// Position in the service.
    pub slot: TaskSlot,
    /// Id of its node; `None` until it is assigned.
    pub node: Option<Id>,
    /// The service spec that it was created from.
    pub spec: Arc<Spec>,
    /// The observed state.
    pub state: TaskState,
    pub desired: TaskState,
    /// The member `Message` of its status.
    pub message: Cow<'static, str>,
    /// The error of its status; empty: none.
    pub err: String,
    /// Timestamp of its status.
    pub since: Nanos,
    /// The container; `None` until the task was prepared.
    pub container: Option<Container>,
    /// The time at which the program in the container started; `None` if it never did.
    pub started: Option<Nanos>,
    /// Digest of the manifest that the node pulled for it.
    pub runs: Option<Arc<str>>,
    /// Iteration of the job that it belongs to; `None` unless its service is a job.
    pub iteration: Option<u64>,
    /// Counts the steps scheduled on the node, so that superseded ones are dropped.
    pub step: u32,
    /// The observed and desired state for which the next step on the node was scheduled.
    pub planned: Option<(TaskState, TaskState)>,
    /// What its command printed, and its exit code, if the simulator runs that itself.
    pub output: Option<(String, i64)>,
    /// Set once its program has reached what it needs, and accepts connections.
    pub is_listening: bool,
    /// What it logged when its surroundings made it crash.
    pub last_words: String,
}

impl Task {
    /// Returns true if the task should keep running or complete.
    pub fn is_wanted(&self) -> bool {
        self.desired <= TaskState::Running || self.desired == TaskState::Complete
    }

    /// Returns the address that the task has in a network.
    pub(super) fn address(&self) -> Option<String> {
        let [first, .., third, fourth] = self.id.as_bytes() else { return None };
        Some(format!("10.{first}.{third}.{fourth}"))
    }

    /// Returns the node that the engine names: that of a global task already before the scheduler confirms it.
    pub fn named_node(&self) -> Option<&Id> {
        match &self.slot {
            TaskSlot::On(node) => Some(node),
            TaskSlot::Nth(_) => self.node.as_ref(),
        }
    }

    /// Returns true if the task has not ended yet.
    pub fn is_alive(&self) -> bool {
        self.state <= TaskState::Running
    }
}

/// The state of a rollout: an update or a rollback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RolloutPhase {
    Updating,
    /// The update was paused by a failure.
    Paused,
    Completed,
    RollbackStarted,
    /// The rollback was paused by a failure.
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

/// The member `UpdateStatus` of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    pub phase: RolloutPhase,
    pub started: Nanos,
    /// Time of completion; `None` while it runs or is paused.
    pub completed: Option<Nanos>,
    pub message: String,
}

/// The member `JobStatus` of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobRun {
    /// Counts the updates of the job; each starts a new iteration.
    pub iteration: u64,
    /// Start time of the iteration.
    pub last: Nanos,
}

#[derive(Clone, Debug)]
pub struct Service {
    pub id: Id,
    /// The version index of its last write.
    pub index: u64,
    pub created: Nanos,
    /// Time of the last write.
    pub updated: Nanos,
    pub spec: Arc<Spec>,
    /// The member `PreviousSpec`, the target of a rollback.
    pub previous: Option<Arc<Spec>>,
    /// Status of the last rollout; `None` before the first one, and right after an update.
    pub update: Option<Update>,
    /// Job status; `None` unless the service is a job.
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
    /// Unknown since an election.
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
    /// The version index of its last write.
    pub index: u64,
    /// The time at which it joined.
    pub created: Nanos,
    /// Time of the last write.
    pub updated: Nanos,
    pub hostname: String,
    pub address: String,
    /// Desired role: `manager` or `worker`.
    pub role: String,
    /// One of `active`, `pause` and `drain`.
    pub availability: String,
    /// Labels of its spec.
    pub labels: BTreeMap<String, String>,
    /// Architecture as the kernel names it, `x86_64`.
    pub architecture: String,
    /// Version of its engine.
    pub engine: String,
    /// CPUs, in billionths (`NanoCPUs`).
    pub cpus: u64,
    /// Memory in bytes.
    pub memory: u64,
    /// True while it is one of the managers. Its role runs ahead of that.
    pub member: bool,
    /// True for the leader of the managers.
    pub leader: bool,
    /// State as the managers see it.
    pub state: NodeState,
    /// The member `Message` of its status.
    pub message: String,
    /// True while its network link is up. The managers notice a change only later.
    pub link: bool,
    /// True while its engine hangs: it accepts requests and never answers.
    pub is_frozen: bool,
    /// Each change of its clock: the time, and by how many seconds it is ahead of the leader's from then on.
    pub clock_changes: Vec<(Nanos, i64)>,
    /// Counts the changes of its link.
    pub flips: u32,
    /// Pulled images: manifest digests by requested reference.
    pub images: BTreeMap<String, Arc<str>>,
    /// Tasks on it that have not ended.
    pub tasks: BTreeSet<Id>,
    /// The options of its local volumes, by name.
    pub volumes: BTreeMap<String, Value>,
    pub defect: Option<NodeDefect>,
}

/// What is wrong with a node that the managers take for ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeDefect {
    /// Every task crashes on it.
    Crashing,
    /// It rejects new tasks.
    DiskFull,
    /// It cannot join new tasks to their networks.
    NoNetwork,
    /// Its tasks start, but reach no other service.
    Isolated,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub id: Id,
    /// The version index of its last write.
    pub index: u64,
    pub created: Nanos,
    /// Time of the last write.
    pub updated: Nanos,
    pub name: String,
    pub labels: BTreeMap<String, String>,
    /// Data in base64, as received.
    pub data: String,
    /// The member `Templating` of its spec, as received.
    pub templating: Option<Value>,
}

/// A network that services can refer to.
#[derive(Clone, Debug)]
pub struct Network {
    pub id: Id,
    pub name: String,
    /// Driver: `overlay`, `host` or `bridge`.
    pub driver: String,
    pub created: Nanos,
    /// The other members of the request that created it, such as `Internal` and `Labels`.
    pub settings: serde_json::Map<String, Value>,
}

/// A file that a host serves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServedFile {
    /// Media type.
    pub kind: String,
    pub body: String,
}
