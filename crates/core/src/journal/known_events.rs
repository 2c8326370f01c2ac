//! The events that a machine's log has already: the same one is not told twice.

use std::collections::{BTreeMap, BTreeSet};

use crate::journal::external_event::{EventAspect, ExternalEvent, ExternalEventKind, ServiceAction};
use crate::swarm::Service;
use crate::time::Time;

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

    /// Returns when an earlier service of the same name was removed last, by this machine's clock.
    pub(crate) fn removal_before(&self, service: &Service) -> Option<Time> {
        let is_it = |event: &&ExternalEvent| {
            let is_removal = matches!(event.what, ExternalEventKind::Service { action: ServiceAction::Removed, .. });
            is_removal && event.service().is_some_and(|other| other.name == service.name && other.id != &service.id)
        };
        self.all.iter().rev().find(is_it).map(|event| event.at)
    }

    /// Returns whether an event is known, with its time. Of each subject only the newest known event counts, as the same deploy
    /// can happen again; but an event that is older than that one may be any of those before it.
    pub(crate) fn has(&self, event: &ExternalEvent) -> bool {
        let is_among = || {
            self.all
                .iter()
                .any(|one| one.says_the_same(event) && one.when().is_near(event.when()) && !event.corrects(one))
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
    all.extend(fresh);
    all.sort_by_key(|event| event.at);
    drop_corrected(all);
    if all.len() <= MOST {
        return;
    }
    // Without the newest event of a service or node, the same would be found again every second. Of a service that is gone,
    // nothing is found any more, and others may come and go all day.
    let (mut subjects, mut gone, mut kept) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for (nth, event) in std::mem::take(all).into_iter().rev().enumerate() {
        let (aspect, id) = event.subject();
        if matches!(event.what, ExternalEventKind::Service { action: ServiceAction::Removed, .. }) {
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
