//! What a task left behind, or has written so far. It is kept in memory only.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use super::databases::patroni::ServerStarts;
use super::host_names::{HostName, HostNames, host_words};
use crate::swarm::id::{NodeId, ServiceId};
use crate::time::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Postmortem {
    pub task: String,
    /// When the task was created.
    pub created: Option<Time>,
    pub node: Option<NodeId>,
    /// `None` if it wrote nothing; an error says why its log cannot be read.
    pub last_words: Result<Option<LastWords>, String>,
    /// The first error in its log, if a health check may have stopped it.
    pub first_error: Option<LastWords>,
    /// The end of its log, masked like the last words.
    pub output: Vec<OutputLine>,
    /// `None` if its container cannot be read: only the engine of its node has it.
    pub was_out_of_memory: Option<bool>,
    pub stale_volume: Option<StaleVolume>,
    /// The default unless the task runs Patroni.
    pub starts: ServerStarts,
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

/// The excerpt of a log, masked, and what it is about.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct LastWords {
    /// The line that says most.
    pub text: String,
    /// That line without its level, its logger, and the addresses that a web server adds.
    pub message: String,
    pub excerpt: Vec<String>,
    /// The place of that line in the excerpt.
    pub main: usize,
    pub(crate) topic: Topic,
    /// Set if a connection got no answer at all, as opposed to a refusal or a slow response.
    pub(crate) is_unreachable: bool,
    /// All words that may be the name of a service.
    pub(crate) hosts: HostNames,
    /// The variables whose names, values or hosts it has.
    pub(crate) variables: Vec<String>,
    /// The hosts that it could not use, each as it may be shown.
    pub(crate) addresses: Vec<(HostName, String)>,
    /// Those of [`Self::ips`] that are in the task's networks, each with the service whose running task has it.
    pub owners: BTreeMap<Ipv4Addr, Option<ServiceId>>,
    /// The addresses that all lines of its kind could not use, each with the service and the node of the running task that has it.
    pub calls: Calls,
}

pub type Calls = BTreeMap<Ipv4Addr, Option<(ServiceId, NodeId)>>;

/// The most addresses that are kept for one kind of line.
pub(crate) const MOST_CALLS: usize = 64;

impl LastWords {
    /// True if the error is about the connection to another host.
    pub fn is_about_peer(&self) -> bool {
        self.topic.is_about_peer()
    }

    /// For a text that names no host and no variable.
    pub(crate) fn of(text: &str, topic: Topic) -> Self {
        Self {
            text: text.to_owned(),
            message: text.to_owned(),
            excerpt: vec![text.to_owned()],
            topic,
            ..Self::default()
        }
    }

    /// Adds the addresses of earlier lines.
    pub(crate) fn add_calls(&mut self, earlier: &Calls) {
        for (address, task) in earlier.iter().take(MOST_CALLS.saturating_sub(self.calls.len())) {
            self.calls.entry(*address).or_insert_with(|| task.clone());
        }
    }

    /// Returns whether the error has addresses in the task's networks, and no running task has any of them.
    pub(crate) fn names_only_unused_addresses(&self) -> bool {
        !self.owners.is_empty() && self.owners.values().all(Option::is_none) && self.calls.values().all(Option::is_none)
    }

    /// Returns the numeric addresses that it could not use.
    pub fn ips(&self) -> BTreeSet<Ipv4Addr> {
        if !self.topic.is_about_peer() {
            return BTreeSet::new();
        }
        // A proxy also names its caller, without a port. PostgreSQL's clients write `, port 5432`.
        let words = host_words(&self.text).filter(|word| word.is_address || self.text.contains(" port "));
        words
            .filter_map(|word| word.text.parse::<Ipv4Addr>().ok())
            .filter(|ip| !ip.is_loopback() && !ip.is_unspecified())
            .collect()
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Topic {
    /// A host name did not resolve.
    Unresolved,
    /// Another program did not answer.
    Timeout,
    /// Another program refused, or broke off.
    Connection,
    /// Another program refused its password.
    Password,
    /// A database lacks the tables or columns that it expects.
    Schema,
    Memory,
    Disk,
    /// Another fault of its node.
    Machine,
    /// A mistake in the image or the spec, which every task of that revision runs into.
    Defect,
    /// The program's own error, which its data may bring about at any time.
    OwnError,
    OtherError,
    #[default]
    NoError,
}

impl Topic {
    pub(crate) fn is_about_peer(self) -> bool {
        matches!(self, Self::Unresolved | Self::Timeout | Self::Connection | Self::Password)
    }

    /// Returns whether no other service can be the cause. Programs have too many ways to say that one is, so those cannot be listed.
    pub(crate) fn is_own(self) -> bool {
        matches!(self, Self::Memory | Self::Disk | Self::Machine | Self::Defect | Self::OwnError)
    }
}
