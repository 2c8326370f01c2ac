//! The parts of `pinnace history` that tell what happened beside the changes themselves.

use serde::{Deserialize, Serialize};

use crate::history::TimelineEntry;
use crate::id::ChangeId;
use crate::journal::{ChangeEntry, ExternalEvent, ExternalEventKind, OperatorCommandEntry};
use crate::swarm::SpecDifference;
use crate::time::Time;

/// An event that no change explains, in [`HistoryOutput`](super::HistoryOutput).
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
            event: TimelineEntry::Event(event).outcome().to_owned(),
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
    /// As in [`HistoryChange`](super::HistoryChange): why nobody is known to carry out an open change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The author, as far as it is known; empty if it is not, or if there is none.
    pub by: String,
    /// The id of the change; `null` if it was none of pinnace.
    pub change: Option<ChangeId>,
}

impl From<&TimelineEntry<'_>> for TimelineEvent {
    fn from(entry: &TimelineEntry<'_>) -> Self {
        Self {
            at: entry.at(),
            is_least: matches!(entry, TimelineEntry::Event(event) if event.may_be_earlier()),
            until: if let TimelineEntry::Gap(gap) = entry { Some(gap.until) } else { None },
            event: entry.change().map_or_else(|| entry.outcome(), |change| change.journaled_outcome()).to_owned(),
            subject: entry.group_name(),
            summary: entry.describe(),
            owner: entry.change().and_then(ChangeEntry::missing_owner).map(str::to_owned),
            by: entry.by(),
            change: entry.change().map(|change| change.slot.change.clone()),
        }
    }
}

/// An operator's order to a change, in [`HistoryChange`](super::HistoryChange).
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
