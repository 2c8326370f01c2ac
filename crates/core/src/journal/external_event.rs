//! Defines the cluster events that pinnace did not cause, as this machine observed them. They are kept in the local
//! log.
//!
//! Events cover edits by other tools, Docker's automatic rollbacks, nodes that were drained, lost or recovered,
//! unhealthy services and unreachable registries.
//!
//! Start at [`ExternalEvent`]. The same event is found again at each check, so `KnownEvents` filters out repeats.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::swarm::{GroupKey, HealthState, NodeId, Service, ServiceId, SpecDifference};
use crate::time::{ClockOffset, SwarmTime, Time};

/// Something that happened in the cluster and was not caused by a pinnace change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalEvent {
    /// When the event happened, by this machine's clock.
    pub at: Time,
    /// The event's time as Docker wrote it, without correcting for the clock offset. `None` if Docker gives no time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine_at: Option<SwarmTime>,
    /// True if Docker gives no time for the event. `at` is then an upper bound, such as when this machine noticed the
    /// event.
    #[serde(default)]
    pub is_seen_time: bool,
    /// The tool that caused the event, or empty if unknown.
    #[serde(default)]
    pub by: String,
    #[serde(flatten)]
    pub what: ExternalEventKind,
}

/// What happened in an external event. Variants about a service have the fields of [`EventService`], with the service's
/// name in `service`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum ExternalEventKind {
    /// Another tool changed a service's image.
    Deployed {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// The image before the deploy.
        from: String,
        /// The image after the deploy.
        to: String,
        /// What the same update changed besides the image.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        edits: Vec<SpecDifference>,
    },
    /// Another tool created or removed a service, or edited it without changing the image.
    Service {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        action: ServiceAction,
        /// The service's image at the time of the event, or empty if unknown.
        image: String,
        /// The edited spec fields. A forced restart is listed last, as [`FORCE`](crate::swarm::FORCE).
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        edits: Vec<SpecDifference>,
        /// A number that identifies the resulting spec, to tell apart successive edits of the same fields. `None` if
        /// unknown.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u64>,
    },
    /// Docker automatically rolled back a service's update.
    EngineRolledBack {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// The image that the rollback restored.
        to: String,
    },
    /// A node's state or availability changed, or a client changed the node's role or labels.
    Node {
        id: NodeId,
        /// The node's host name.
        name: String,
        /// The node's new condition (`drained`, `paused`, `down` or `active`), or the edit that was made (`promoted`,
        /// `demoted` or `labelled`).
        condition: String,
        /// A number that identifies the resulting labels, to tell apart successive label edits. `None` for other node
        /// events.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u64>,
    },
    /// A service became unhealthy, or recovered.
    Health {
        group: GroupKey,
        service_id: ServiceId,
        service: String,
        member: String,
        /// The service's new health state, as a [`HealthState::label`](crate::swarm::HealthState::label).
        state: String,
        /// The cause of the problem as known at the time, or empty if unknown.
        #[serde(default)]
        cause: String,
        /// True if the state may have begun before the event's time, while nobody was watching.
        #[serde(default, rename = "is_least", skip_serializing_if = "std::ops::Not::not")]
        or_earlier: bool,
    },
    /// A registry of the cluster's images became unreachable from this machine, or reachable again.
    Registry {
        host: String,
        /// `unreachable` or `reachable`.
        condition: String,
        /// The error of the last failed request before the event, or empty if the registry is reachable.
        #[serde(default)]
        cause: String,
    },
}

/// What another tool did to a service, apart from changing its image.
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
    /// The service's name within its group.
    pub member: &'a str,
}

/// When an event happened, by both clocks, and whether that time is exact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventTime {
    /// The time by this machine's clock.
    pub(crate) at: Time,
    /// The time as Docker wrote it, or `None` if Docker gives no time.
    pub(crate) engine_at: Option<SwarmTime>,
    /// True if `at` is only an upper bound, because the exact time is unknown.
    pub(crate) is_seen_time: bool,
}

impl EventTime {
    /// Returns the times of `self` and `other` on the same clock. Docker's times are preferred, because this machine's
    /// clock may have been corrected in between.
    pub(super) fn with(self, other: Self) -> (Time, Time) {
        match self.engine_at.zip(other.engine_at) {
            Some((own, others)) => (self.at, ClockOffset::between(own, self.at).to_local(others)),
            None => (self.at, other.at),
        }
    }

    /// True if the two times are at most a minute apart.
    pub(super) fn is_near(self, other: Self) -> bool {
        const MOMENT: std::time::Duration = std::time::Duration::from_secs(60);
        let (one, other) = self.with(other);
        one.since(other).max(other.since(one)) <= MOMENT
    }

    /// True if a newly detected event with the time `found` may be the same as a known event with the time `self`.
    ///
    /// Times that are close together match, because Docker's update status gets its timestamp a moment after the
    /// update. If Docker gave no time for `found`, earlier times match too, because the event may have happened long
    /// before it was detected.
    pub(crate) fn may_be_same_event(self, found: Self) -> bool {
        let (known, at) = self.with(found);
        self.is_near(found) || (found.is_seen_time && (self.is_seen_time || known <= at))
    }
}

/// True if the `revision` numbers of two events are equal. A missing number matches any other, because older versions
/// of pinnace did not log the number.
pub(crate) fn may_be_same_revision(one: Option<u64>, other: Option<u64>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other)
}

/// The aspect of a service, node or registry that an event is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EventAspect {
    Image,
    /// Any part of a service's spec except the image.
    Spec,
    /// The creation or removal of a service.
    Existence,
    Health,
    Availability,
    /// Whether a node is a manager or a worker.
    Role,
    /// A node's labels. A service's labels belong to `Spec`.
    Labels,
}

/// True if the label of a health state means that the service needs no attention.
pub(crate) fn is_well(state: &str) -> bool {
    [HealthState::Ok, HealthState::Finished, HealthState::Stopped].iter().any(|well| well.label() == state)
}

impl ExternalEvent {
    /// Returns the event's aspect and the id of its service, node or registry. Only the newest event for each such pair
    /// describes the current state.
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

    /// Returns the service that the event is about, or `None` for an event about a node or a registry.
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

    /// Returns the group of the event's service, or `None` for an event about a node or a registry.
    pub fn group(&self) -> Option<&GroupKey> {
        self.service().map(|service| service.group)
    }

    pub(crate) fn when(&self) -> EventTime {
        EventTime { at: self.at, engine_at: self.engine_at, is_seen_time: self.is_seen_time }
    }

    /// True for health and registry events, which appear in the timeline of an incident but not in the history of
    /// changes.
    pub(crate) fn is_incident(&self) -> bool {
        matches!(self.what, ExternalEventKind::Health { .. } | ExternalEventKind::Registry { .. })
    }

    /// True if the event may have happened before its recorded time. Always false for nodes and registries, whose
    /// events only describe the state in which they were found.
    pub(crate) fn may_be_earlier(&self) -> bool {
        match &self.what {
            ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. } => self.is_seen_time,
            ExternalEventKind::Health { or_earlier, .. } => *or_earlier,
            _ => false,
        }
    }

    /// True if the event reports a normal state, such as an active node. Such an event is only logged as a recovery,
    /// after an event that reported a problem.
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

    /// True if both events report the same thing about the same subject, ignoring their times. A health problem counts
    /// as the same even if its state or cause changes.
    pub(super) fn says_the_same(&self, other: &Self) -> bool {
        match (&self.what, &other.what) {
            (ExternalEventKind::Health { .. }, ExternalEventKind::Health { .. })
            | (ExternalEventKind::Registry { .. }, ExternalEventKind::Registry { .. }) => {
                self.subject() == other.subject() && self.is_normal() == other.is_normal()
            }
            // Ignore the edits, because older versions did not log them for a deploy.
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
                // A service is created and removed only once, so the image is compared only for edits.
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

    /// True if `other` may be the same occurrence as this event. Removals match at any time, because a service is
    /// removed only once.
    pub(super) fn repeats(&self, other: &Self) -> bool {
        self.says_the_same(other) && (self.is_removal() || self.when().may_be_same_event(other.when()))
    }

    /// True if this event is the same deploy or edit as `other`, and has the exact time that `other` lacks.
    pub(super) fn corrects(&self, other: &Self) -> bool {
        let is_by_client = matches!(self.what, ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. });
        is_by_client && !self.is_seen_time && other.is_seen_time && self.repeats(other)
    }
}

// The rest of this file removes duplicates, so that no event is logged twice.

/// The maximum number of events held in memory, not counting the newest of each service and node. The oldest events are
/// dropped first.
const MOST: usize = 1000;

/// The events that are already logged, with an index of the newest event for each subject.
pub(crate) struct KnownEvents<'a> {
    all: &'a [ExternalEvent],
    newest: BTreeMap<(EventAspect, &'a str), &'a ExternalEvent>,
}

impl<'a> KnownEvents<'a> {
    /// Indexes the logged events, which must be sorted oldest first.
    pub(crate) fn new(all: &'a [ExternalEvent]) -> Self {
        Self { all, newest: all.iter().map(|event| (event.subject(), event)).collect() }
    }

    /// Returns the newest known event about one aspect of the service with this id.
    pub(crate) fn newest(&self, aspect: EventAspect, service: &str) -> Option<&'a ExternalEvent> {
        self.newest.get(&(aspect, service)).copied()
    }

    pub(crate) fn all(&self) -> &'a [ExternalEvent] {
        self.all
    }

    /// True if an event at the time `at` is too old to be among the events kept in memory. If added, such an event
    /// would be dropped, and then detected as new again at every check.
    pub(crate) fn would_drop(&self, at: Time) -> bool {
        self.all.iter().nth_back(MOST - 1).is_some_and(|oldest| at <= oldest.at)
    }

    /// Returns when an earlier service with the same name was last removed, by this machine's clock.
    pub(crate) fn removal_before(&self, service: &Service) -> Option<Time> {
        let is_it = |event: &&ExternalEvent| {
            event.is_removal()
                && event.service().is_some_and(|other| other.name == service.name && other.id != &service.id)
        };
        self.all.iter().rev().find(is_it).map(|event| event.at)
    }

    /// True if the event is already known and does not add a more exact time.
    ///
    /// The same deploy can happen twice, so `event` is normally compared only with the newest known event of its
    /// subject. The earlier events are searched only if `event` is older than the newest known event.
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

/// Keeps the events that are not in `known`, or that add an exact time to a known event. The order is preserved.
pub fn unknown_events(mut events: Vec<ExternalEvent>, known: &[ExternalEvent]) -> Vec<ExternalEvent> {
    if !events.is_empty() {
        let known = KnownEvents::new(known);
        events.retain(|event| !known.has(event));
    }
    events
}

/// Inserts events in chronological order. Then drops the events that were corrected by others, and the oldest events if
/// there are too many.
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
    // Keep the newest event of each service and node, or it would be found again every second. Removed services are
    // exempt, because they produce no more events and any number of them can come and go.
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

/// Removes duplicates: if a deploy or edit was logged both with and without its exact time, only the event with the
/// exact time is kept.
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
