//! Enums for the states and settings in the Docker Engine API. A value that a later engine adds is kept as `Other`,
//! never refused.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($(#[$vdoc:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
        #[schemars(inline)]
        #[serde(from = "String", into = "String")]
        pub enum $name {
            $($(#[$vdoc])* $variant,)*
            /// A value that this version of pinnace does not know.
            Other(String),
        }
        impl $name {
            /// Returns the value as the Docker Engine API spells it.
            pub fn as_str(&self) -> &str {
                match self { $(Self::$variant => $text,)* Self::Other(text) => text }
            }
        }
        impl From<String> for $name {
            fn from(text: String) -> Self {
                match text.as_str() { $($text => Self::$variant,)* _ => Self::Other(text) }
            }
        }
        impl From<&str> for $name {
            fn from(text: &str) -> Self { Self::from(text.to_owned()) }
        }
        impl From<$name> for String {
            fn from(value: $name) -> Self { value.as_str().to_owned() }
        }
        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { f.write_str(self.as_str()) }
        }
    };
}

words! {
    Role {
        /// A manager: it holds the Raft store and serves the swarm API.
        Manager = "manager",
        Worker = "worker",
    }
}

words! {
    /// Whether a node accepts tasks, as set by `docker node update --availability`.
    Availability {
        Active = "active",
        /// The node keeps its tasks, but takes no new ones.
        Pause = "pause",
        /// The node's tasks are moved to other nodes, and it takes no new ones.
        Drain = "drain",
    }
}

words! {
    /// The state of a node's connection to the managers.
    NodeState {
        /// The managers receive the node's heartbeats.
        Ready = "ready",
        /// The heartbeat failed: tasks that the node reported as running may have ended.
        Down = "down",
        /// The state is not known, for example right after an election.
        Unknown = "unknown",
        /// The swarm closed the connection to the node.
        Disconnected = "disconnected",
    }
}

words! {
    /// The state of a task. The variants are ordered by the task's life cycle, so states can be compared with `<`.
    TaskState {
        New = "new",
        /// Resources of the task, such as networks, were allocated.
        Allocated = "allocated",
        /// The task waits for the scheduler to assign a node.
        Pending = "pending",
        Assigned = "assigned",
        Accepted = "accepted",
        /// The node pulls the image and prepares the container.
        Preparing = "preparing",
        /// The container is prepared, and waits to be started.
        Ready = "ready",
        /// The container is starting, or its health check has not passed yet.
        Starting = "starting",
        /// The container runs, and is healthy if it has a health check.
        Running = "running",
        /// The container ended with exit code 0.
        Complete = "complete",
        /// The swarm stopped the task.
        Shutdown = "shutdown",
        /// The container ended with an error.
        Failed = "failed",
        /// The node could not start the task: no image, no mount, or too few resources.
        Rejected = "rejected",
        /// The task is about to be removed, with its service or by scaling down.
        Remove = "remove",
        /// The task's node was down for too long.
        Orphaned = "orphaned",
    }
}

impl Availability {
    /// Returns the adjective for a node with this availability, such as `drained` for `drain`.
    pub fn label(&self) -> &str {
        match self {
            Self::Drain => "drained",
            Self::Pause => "paused",
            other => other.as_str(),
        }
    }
}

impl TaskState {
    /// True for `failed` and `rejected`, the states of a task that ended with an error.
    pub fn is_failure(&self) -> bool {
        matches!(self, Self::Failed | Self::Rejected)
    }

    /// True if the task has ended, successfully or not.
    pub fn is_over(&self) -> bool {
        matches!(self, Self::Complete | Self::Shutdown | Self::Failed | Self::Rejected | Self::Remove | Self::Orphaned)
    }
}

words! {
    /// The state that Docker reports for a rollout. The state can be misleading, so always check the spec and the tasks
    /// too.
    UpdateState {
        /// The rollout is in progress, or waits for a task that may never start.
        Updating = "updating",
        /// The rollout stopped after a failure, with some tasks replaced.
        Paused = "paused",
        /// The engine has replaced all tasks; this says nothing about their health.
        Completed = "completed",
        /// The engine is rolling back automatically.
        RollbackStarted = "rollback_started",
        /// The engine's rollback failed as well, and is paused.
        RollbackPaused = "rollback_paused",
        /// The update failed, and the engine has finished rolling it back.
        RollbackCompleted = "rollback_completed",
    }
}

impl UpdateState {
    pub fn is_in_progress(&self) -> bool {
        matches!(self, Self::Updating | Self::RollbackStarted)
    }
}

words! {
    /// What Docker does when a new task fails during a rollout.
    FailureAction {
        /// The rollout stops, and the failed tasks stay.
        Pause = "pause",
        Continue = "continue",
        Rollback = "rollback",
    }
}

words! {
    /// The condition under which an ended task is replaced by a new one.
    RestartCondition {
        Any = "any",
        OnFailure = "on-failure",
        None = "none",
    }
}
