//! Events of the cluster that no change of pinnace explains, as this machine saw them: what other tools did to services,
//! rollbacks by the engine, nodes that were drained, lost or came back, services in trouble, and registries that did not
//! answer. They are kept in the local log.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::swarm::{GroupKey, HealthState, NodeId, Service, ServiceId, SpecDifference};
use crate::time::{ClockOffset, SwarmTime, Time};

/// One thing that happened in the cluster outside of all changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalEvent {
    /// The time of the event, by this machine's clock.
    pub at: Time,
    /// The same time as the engine wrote it, whatever the clocks say; `None` if the engine does not say when it happened.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine_at: Option<SwarmTime>,
    /// Set if the engine does not say when it happened: `at` is then a later time, such as that at which this machine saw it.
    #[serde(default)]
    pub is_seen_time: bool,
    /// The author, as far as it is known; empty if it is not.
    #[serde(default)]
    pub by: String,
    #[serde(flatten)]
    pub what: ExternalEventKind,
}

/// The kinds of things that happen outside of changes. The fields about a service are those of [`EventService`], with its name in
/// `service`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum ExternalEventKind {
    /// Another tool gave a service another image.
    Deployed {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// The image reference before.
        from: String,
        /// The image reference after.
        to: String,
        /// What else the same update changed.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        edits: Vec<SpecDifference>,
    },
    /// Another tool created or removed a service, or edited it and left its image.
    Service {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// What was done.
        action: ServiceAction,
        /// The image reference of the service then; empty if it is not known.
        image: String,
        /// What an edit changed; [`FORCE`](crate::swarm::FORCE) comes last.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        edits: Vec<SpecDifference>,
        /// A number for the spec that an edit led to, which tells it from others of the same parts; `None` if it is not known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u64>,
    },
    /// The engine rolled a service's update back automatically.
    EngineRolledBack {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// The image reference after the rollback.
        to: String,
    },
    /// A node takes other work than before, or none; or a client changed its role or labels.
    Node {
        id: NodeId,
        /// The host name.
        name: String,
        /// The condition since then: `drained`, `paused`, `down` or `active`; or else what was done: `promoted`, `demoted` or
        /// `labelled`.
        condition: String,
        /// A number for the labels that an edit led to, which tells it from other edits of them; `None` for all else.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u64>,
    },
    /// A service came into trouble, or out of it.
    Health {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// The state since then, in the words of [`HealthState::label`](crate::swarm::HealthState::label).
        state: String,
        /// The cause as far as it was known then; empty if it was not.
        #[serde(default)]
        cause: String,
        /// Set if it may have begun before the time of the event, when nobody watched.
        #[serde(default, rename = "is_least", skip_serializing_if = "std::ops::Not::not")]
        or_earlier: bool,
    },
    /// A registry that services run from stopped answering this machine, or answers again.
    Registry {
        host: String,
        /// `unreachable` or `reachable`.
        condition: String,
        /// The error of the first attempt that failed; empty if it answers.
        #[serde(default)]
        cause: String,
    },
}

/// What a client did to a service, other than to deploy an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServiceAction {
    Created,
    Edited,
    Removed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventService<'a> {
    pub group: &'a GroupKey,
    pub id: &'a ServiceId,
    pub name: &'a str,
    /// The member of the group that the service belongs to.
    pub member: &'a str,
}

/// The time of an event, as far as it is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventTime {
    /// The time by this machine's clock.
    pub(crate) at: Time,
    /// The time as the engine wrote it.
    pub(crate) engine_at: Option<SwarmTime>,
    /// Set if it happened then or earlier.
    pub(crate) is_seen_time: bool,
}

impl EventTime {
    /// Returns the times of both by one clock: that of this machine may have been corrected since.
    pub(super) fn with(self, other: Self) -> (Time, Time) {
        match self.engine_at.zip(other.engine_at) {
            Some((own, others)) => (self.at, ClockOffset::between(own, self.at).to_local(others)),
            None => (self.at, other.at),
        }
    }

    /// Returns whether both happened within a moment.
    pub(super) fn is_near(self, other: Self) -> bool {
        const MOMENT: std::time::Duration = std::time::Duration::from_secs(60);
        let (one, other) = self.with(other);
        one.since(other).max(other.since(one)) <= MOMENT
    }

    /// Returns whether a later look may have found the same: the engine gives the time of an update with its status, which comes
    /// a moment after the update. Without a time from the engine, the same may have happened long before it was found.
    pub(crate) fn may_be_again(self, found: Self) -> bool {
        let (known, at) = self.with(found);
        self.is_near(found) || (found.is_seen_time && (self.is_seen_time || known <= at))
    }
}

/// Returns whether both may be the same revision of a spec: an older version did not log it.
pub(crate) fn may_be_same_revision(one: Option<u64>, other: Option<u64>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other)
}

/// What of a service, node or registry an event is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EventAspect {
    /// The image of a service.
    Image,
    /// The rest of its spec.
    Spec,
    /// Its creation and its removal.
    Existence,
    Health,
    Availability,
    /// The role of a node.
    Role,
    /// The labels of a node.
    Labels,
}

/// Returns whether a state of a service needs no attention.
pub(crate) fn is_well(state: &str) -> bool {
    [HealthState::Ok, HealthState::Finished, HealthState::Stopped].iter().any(|well| well.label() == state)
}

impl ExternalEvent {
    /// Returns the aspect that the event is about, and the id of its service, node or registry: of each, only the newest
    /// event says how it is now.
    pub(super) fn subject(&self) -> (EventAspect, &str) {
        match &self.what {
            ExternalEventKind::Deployed { service_id, .. } | ExternalEventKind::EngineRolledBack { service_id, .. } => {
                (EventAspect::Image, service_id)
            }
            ExternalEventKind::Service { service_id, action: ServiceAction::Edited, .. } => {
                (EventAspect::Spec, service_id)
            }
            ExternalEventKind::Service { service_id, .. } => (EventAspect::Existence, service_id),
            ExternalEventKind::Node { id, condition, .. } => match condition.as_str() {
                "promoted" | "demoted" => (EventAspect::Role, id),
                "labelled" => (EventAspect::Labels, id),
                _ => (EventAspect::Availability, id),
            },
            ExternalEventKind::Health { service_id, .. } => (EventAspect::Health, service_id),
            ExternalEventKind::Registry { host, .. } => (EventAspect::Availability, host),
        }
    }

    /// Returns the service that the event is about; `None` for a node or a registry.
    pub fn service(&self) -> Option<EventService<'_>> {
        match &self.what {
            ExternalEventKind::Deployed { group, service_id: id, service: name, member, .. }
            | ExternalEventKind::EngineRolledBack { group, service_id: id, service: name, member, .. }
            | ExternalEventKind::Service { group, service_id: id, service: name, member, .. }
            | ExternalEventKind::Health { group, service_id: id, service: name, member, .. } => {
                Some(EventService { group, id, name, member })
            }
            ExternalEventKind::Node { .. } | ExternalEventKind::Registry { .. } => None,
        }
    }

    /// Returns the group of the service; `None` for a node or a registry.
    pub fn group(&self) -> Option<&GroupKey> {
        self.service().map(|service| service.group)
    }

    pub(crate) fn when(&self) -> EventTime {
        EventTime { at: self.at, engine_at: self.engine_at, is_seen_time: self.is_seen_time }
    }

    /// Returns whether the event belongs to the course of an incident only, and to no history of changes.
    pub(crate) fn is_incident(&self) -> bool {
        matches!(self.what, ExternalEventKind::Health { .. } | ExternalEventKind::Registry { .. })
    }

    /// Returns whether it may have happened before the time of the event. Of nodes and registries, an event only says how they
    /// were found then.
    pub(crate) fn may_be_earlier(&self) -> bool {
        match &self.what {
            ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. } => self.is_seen_time,
            ExternalEventKind::Health { or_earlier, .. } => *or_earlier,
            _ => false,
        }
    }

    /// Returns whether the event says that all is as it should be, which needs no event until something else is seen.
    pub(super) fn is_normal(&self) -> bool {
        match &self.what {
            ExternalEventKind::Node { condition, .. } => condition == "active",
            ExternalEventKind::Health { state, .. } => is_well(state),
            ExternalEventKind::Registry { condition, .. } => condition == "reachable",
            ExternalEventKind::Deployed { .. }
            | ExternalEventKind::EngineRolledBack { .. }
            | ExternalEventKind::Service { .. } => false,
        }
    }

    /// Returns whether both say the same of the same subject. Trouble stays the same while its form and cause change.
    pub(super) fn says_the_same(&self, other: &Self) -> bool {
        match (&self.what, &other.what) {
            (ExternalEventKind::Health { .. }, ExternalEventKind::Health { .. })
            | (ExternalEventKind::Registry { .. }, ExternalEventKind::Registry { .. }) => {
                self.subject() == other.subject() && self.is_normal() == other.is_normal()
            }
            // An older version did not log what else a deploy changed.
            (
                ExternalEventKind::Deployed { service_id, from, to, .. },
                ExternalEventKind::Deployed { service_id: other, from: before, to: after, .. },
            ) => (service_id, from, to) == (other, before, after),
            (
                ExternalEventKind::Service { service_id, action, image, edits, revision, .. },
                ExternalEventKind::Service {
                    service_id: id,
                    action: act,
                    image: other,
                    edits: parts,
                    revision: next,
                    ..
                },
            ) => {
                // A service is created and removed once, whatever is known of its image.
                let is_same_edit = (image, edits) == (other, parts) && may_be_same_revision(*revision, *next);
                (service_id, action) == (id, act) && (*action != ServiceAction::Edited || is_same_edit)
            }
            (
                ExternalEventKind::Node { id, name, condition, revision },
                ExternalEventKind::Node { id: other, name: called, condition: found, revision: next },
            ) => (id, name, condition) == (other, called, found) && may_be_same_revision(*revision, *next),
            (one, another) => one == another,
        }
    }

    pub(crate) fn is_removal(&self) -> bool {
        matches!(self.what, ExternalEventKind::Service { action: ServiceAction::Removed, .. })
    }

    /// Returns whether both tell the same. A service is removed only once.
    pub(super) fn repeats(&self, other: &Self) -> bool {
        self.says_the_same(other) && (self.is_removal() || self.when().may_be_again(other.when()))
    }

    /// Returns whether this is the same deploy or edit as the other event, now with its time.
    pub(super) fn corrects(&self, other: &Self) -> bool {
        let is_by_client = matches!(self.what, ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. });
        is_by_client && !self.is_seen_time && other.is_seen_time && self.repeats(other)
    }
}

// The events that a machine's log has already: the same one is not told twice.

/// The most events of the cluster that are held in memory, beside the newest of each service and node; the oldest go first.
const MOST: usize = 1000;

/// The events that are known already, and of each subject the newest.
pub(crate) struct KnownEvents<'a> {
    all: &'a [ExternalEvent],
    newest: BTreeMap<(EventAspect, &'a str), &'a ExternalEvent>,
}

impl<'a> KnownEvents<'a> {
    /// Sorts the events of a log, the oldest first.
    pub(crate) fn new(all: &'a [ExternalEvent]) -> Self {
        Self { all, newest: all.iter().map(|event| (event.subject(), event)).collect() }
    }

    /// Returns the newest known event about an aspect of a service, by its id.
    pub(crate) fn newest(&self, aspect: EventAspect, service: &str) -> Option<&'a ExternalEvent> {
        self.newest.get(&(aspect, service)).copied()
    }

    pub(crate) fn all(&self) -> &'a [ExternalEvent] {
        self.all
    }

    /// Returns whether an event of that time is too old to be held, so that it would be found again and again.
    pub(crate) fn would_drop(&self, at: Time) -> bool {
        self.all.iter().nth_back(MOST - 1).is_some_and(|oldest| at <= oldest.at)
    }

    /// Returns when an earlier service of the same name was removed last, by this machine's clock.
    pub(crate) fn removal_before(&self, service: &Service) -> Option<Time> {
        let is_it = |event: &&ExternalEvent| {
            event.is_removal()
                && event.service().is_some_and(|other| other.name == service.name && other.id != &service.id)
        };
        self.all.iter().rev().find(is_it).map(|event| event.at)
    }

    /// Returns whether an event is known, with its time. Of each subject only the newest known event counts, as the same deploy
    /// can happen again; but an event that is older than that one may be any of those before it.
    pub(crate) fn has(&self, event: &ExternalEvent) -> bool {
        let is_among = || {
            self.all
                .iter()
                .any(|known| known.says_the_same(event) && known.when().is_near(event.when()) && !event.corrects(known))
        };
        match self.newest.get(&event.subject()) {
            Some(last) => {
                let (at, newest) = event.when().with(last.when());
                (last.repeats(event) && !event.corrects(last)) || (at < newest && is_among())
            }
            None => event.is_normal(),
        }
    }
}

/// Returns the events that `known` does not have yet, or not with their time, in their order.
pub fn unknown_events(mut events: Vec<ExternalEvent>, known: &[ExternalEvent]) -> Vec<ExternalEvent> {
    if !events.is_empty() {
        let known = KnownEvents::new(known);
        events.retain(|event| !known.has(event));
    }
    events
}

/// Adds events in their order of time, and drops those that others correct, and the oldest if they are too many.
pub(crate) fn add_events(all: &mut Vec<ExternalEvent>, fresh: Vec<ExternalEvent>) {
    for event in fresh {
        // A command may read the log more than once.
        let place = all.partition_point(|known| known.at <= event.at);
        if !all[..place].iter().rev().take_while(|known| known.at == event.at).any(|known| *known == event) {
            all.insert(place, event);
        }
    }
    drop_corrected(all);
    if all.len() <= MOST {
        return;
    }
    // Without the newest event of a service or node, the same would be found again every second. Of a service that is gone,
    // nothing is found any more, and others may come and go all day.
    let (mut subjects, mut gone, mut kept) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for (nth, event) in std::mem::take(all).into_iter().rev().enumerate() {
        let (aspect, id) = event.subject();
        if event.is_removal() {
            gone.insert(id.to_owned());
        }
        let is_newest = subjects.insert((aspect, id.to_owned()));
        if nth < MOST || (is_newest && !gone.contains(id)) {
            kept.push(event);
        }
    }
    kept.reverse();
    *all = kept;
}

/// Drops the deploys that were seen before the engine gave their time, and again with it.
fn drop_corrected(all: &mut Vec<ExternalEvent>) {
    let (mut newest, mut corrected) = (BTreeMap::new(), BTreeSet::new());
    for (nth, event) in all.iter().enumerate() {
        let Some((before, last)) = newest.insert(event.subject(), (nth, event)) else { continue };
        if event.corrects(last) {
            corrected.insert(before);
        } else if last.corrects(event) {
            corrected.insert(nth);
            newest.insert(event.subject(), (before, last));
        }
    }
    let mut nth = 0..;
    all.retain(|_| nth.next().is_none_or(|nth| !corrected.contains(&nth)));
}
