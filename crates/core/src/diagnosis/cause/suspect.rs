//! What can be to blame, and how much speaks for it.

use std::time::Duration;

use crate::history::Write;
use crate::swarm::postmortem::StaleVolume;
use crate::swarm::{Node, Service};
use crate::time::Time;
use crate::world::RootRemedy;

/// What speaks for a suspect, the least first. This order is the whole ranking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Weight {
    /// It is worth a mention, behind "not known".
    Remote,
    /// One sign points to it.
    Faint,
    /// A recent deploy of the service itself, of which nothing shows that the trouble began with it.
    LastDeploy,
    /// Several faint signs agree.
    Plausible,
    /// It keeps the service down, whatever made it fail.
    GaveUp,
    /// It happened shortly before the trouble, or the failures have it in common.
    Coincides,
    BeganWithIt,
    WorksElsewhere,
    /// The time fits, and the last words name it.
    Named,
    /// The last words name what the deploy edited.
    NamedEdit,
    /// The engine says so.
    Proven,
    /// It explains what the engine says.
    BehindTheProof,
}

pub(super) struct Suspect<'a> {
    pub weight: Weight,
    pub cause: Cause<'a>,
}

pub(super) enum Cause<'a> {
    Deploy(Write<'a>, DeployRecord),
    /// It is known to have failed since it was created, or may have.
    FirstDeploy {
        is_known: bool,
    },
    /// The revision that this deploy replaced.
    EarlierRevision(Write<'a>),
    Service(UsedService<'a>),
    /// Failures have this node in common.
    Node(&'a Node),
    /// It lost tasks with a node that is down or drained.
    NodeAway(&'a Node),
    Memory {
        is_certain: bool,
    },
    Disk {
        is_certain: bool,
    },
    BindSource(&'a str),
    Volume(&'a StaleVolume),
    Port,
    Image,
    Placement,
    RestartsUsedUp(u64),
}

/// How a service fared after its deploy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DeployRecord {
    FailedAtOnce,
    /// Each of its tasks ends after about this time.
    Wears(Duration),
    RanWell(Duration),
    /// Its first failure is forgotten, but the engine saw a task live longer than any does now.
    PassedMonitor,
    FailedBefore,
    Forgotten,
}

pub(super) struct UsedService<'a> {
    pub name: &'a str,
    /// `None` if it no longer exists.
    pub service: Option<&'a Service>,
    pub event: Event<'a>,
    pub at: Option<Time>,
    /// The services between the victim and it.
    pub through: Vec<&'a str>,
    pub link: Link,
    pub remedy: Option<RootRemedy>,
}

impl<'a> UsedService<'a> {
    pub fn new(name: &'a str, event: Event<'a>, link: Link) -> Self {
        Self { name, service: None, event, at: None, through: Vec::new(), link, remedy: None }
    }
}

/// What shows that one service uses another, the weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Link {
    Network,
    Spec,
    LastWords,
}

pub(super) enum Event<'a> {
    Changed(Write<'a>),
    Restarted,
    /// It started anew during the trouble, which that may have ended.
    Returned,
    Fails,
    ScaledToZero,
    Removed,
    /// No service answers to the name.
    Absent,
    Nothing,
}

impl Event<'_> {
    pub(super) fn is_outage(&self) -> bool {
        matches!(self, Self::Fails | Self::ScaledToZero | Self::Removed | Self::Absent)
    }
}
