//! What a task left behind. It is kept in memory only.

use super::host_names::{HostName, HostNames};
use crate::swarm::id::NodeId;

use crate::time::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Postmortem {
    pub task: String,
    /// When the task was created.
    pub created: Option<Time>,
    pub node: Option<NodeId>,
    /// `None` if it wrote nothing; an error says why its log cannot be read.
    pub last_words: Result<Option<LastWords>, String>,
    /// The end of its log, masked like the last words.
    pub output: Vec<OutputLine>,
    /// `None` if its container cannot be read: only the engine of its node has it.
    pub was_out_of_memory: Option<bool>,
    pub stale_volume: Option<StaleVolume>,
}

#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct OutputLine {
    pub at: Option<Time>,
    pub text: String,
    pub is_error: bool,
}

/// A volume that a node has with other options than the spec gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StaleVolume {
    pub name: String,
    /// Set if the volume itself was read.
    pub is_certain: bool,
}

/// The telling line of a log, masked, and what it said before that.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct LastWords {
    pub text: String,
    pub(crate) topic: Topic,
    pub(crate) hosts: HostNames,
    /// The variables whose names, values or hosts it has.
    pub(crate) variables: Vec<String>,
    /// The hosts that may not have resolved, each as it may be shown.
    pub(crate) unresolved: Vec<(HostName, String)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// Another program did not answer, or refused.
    Peer,
    Memory,
    Disk,
    OtherError,
    NoError,
}
