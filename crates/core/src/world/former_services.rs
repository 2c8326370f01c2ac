//! Services as they were before another edit or their removal: their present state does not show what happened before.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::World;
use crate::id::ServiceId;
use crate::swarm::{REPLICAS, Service, ServiceMode, SpecDifference};
use crate::time::Time;

/// The longest time between two complete lists while the swarm is observed without a gap. An edit or removal that is seen
/// within it is as old as the engine's last write, or new.
const LISTED: Duration = Duration::from_secs(120);
/// How long a former service is kept: what happened to it is looked for within seconds.
const KEPT: Duration = Duration::from_secs(120);
/// The most former services that are kept; the oldest go first.
const MOST: usize = 1000;
/// The tolerance for the clocks of engine and machine.
const TOLERANCE: Duration = Duration::from_secs(5);

/// A service as it was read last before it was edited or removed.
#[derive(Clone, Debug)]
pub(crate) struct FormerService {
    /// Its state then.
    pub(crate) service: Service,
    /// The time at which it was seen to be so no more.
    pub(crate) until: Time,
    /// The time of the edit that it came from, if that was seen to happen.
    pub(crate) edited: Option<Time>,
    /// Set if it was removed.
    pub(crate) removal: Option<Removal>,
    /// Set if it was never read: only the engine's previous spec shows that it was so in between.
    pub(crate) is_between: bool,
}

/// How the removal of a service was noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    /// At once.
    Seen,
    /// By a later list without it.
    Found,
}

/// The former services, and the times of the edits that were seen to happen.
#[derive(Clone, Debug, Default)]
pub(super) struct FormerServices {
    all: VecDeque<FormerService>,
    /// The last edits that were seen to happen, each with the version index that it led to, by the id of the service.
    edits: BTreeMap<ServiceId, (u64, Time)>,
    /// The time of the last complete list of services.
    listed: Option<Time>,
}

impl FormerServices {
    /// Notes the time of a complete list.
    pub(super) fn note_list(&mut self, now: Time) {
        self.listed = Some(now);
        self.forget_old(now);
    }

    fn forget_old(&mut self, now: Time) {
        while self.all.front().is_some_and(|oldest| self.all.len() > MOST || now.since(oldest.until) >= KEPT) {
            self.all.pop_front();
        }
    }

    /// Returns whether a list that arrives now must have a service: it was asked for after the last one had arrived.
    pub(super) fn is_missed(&self, service: &Service) -> bool {
        let created = service.created.zip(self.listed);
        created.is_some_and(|(created, listed)| listed.since(created) > TOLERANCE)
    }

    /// Takes in a service whose spec was edited since.
    pub(super) fn note_edit(&mut self, former: Service, next: &Service, now: Time) {
        let edited = self.edits.remove(&former.id).map(|(_, at)| at);
        if let Some(at) = next.updated.filter(|at| self.listed.is_some_and(|listed| at.since(listed) <= LISTED)) {
            self.edits.insert(former.id.clone(), (next.index, at));
        }
        let between = between(&former, next);
        self.add(FormerService { service: former, until: now, edited, removal: None, is_between: false });
        if let Some(service) = between {
            self.add(FormerService { service, until: now, edited: None, removal: None, is_between: true });
        }
    }

    /// Takes in a service that is gone; `removal` is set if it is known to be removed.
    pub(super) fn note_end(&mut self, former: Service, removal: Option<Removal>, now: Time) {
        let edited = self.edits.remove(&former.id).map(|(_, at)| at);
        let Some(removal) = removal else { return };
        let is_followed = self.listed.is_some_and(|listed| now.since(listed) <= LISTED);
        let removal = Some(if is_followed { removal } else { Removal::Found });
        self.add(FormerService { service: former, until: now, edited, removal, is_between: false });
    }

    fn add(&mut self, former: FormerService) {
        // A list that was asked for before an edit may arrive after it.
        let is_same = |one: &FormerService| {
            let key = |former: &FormerService| (former.service.index, former.removal, former.is_between);
            one.service.id == former.service.id && key(one) == key(&former)
        };
        if !self.all.iter().any(is_same) {
            let now = former.until;
            self.all.push_back(former);
            self.forget_old(now);
        }
    }
}

/// Returns a service as it was between two readings, if the engine's previous spec has another image or number of replicas than
/// the first: it was updated more than once.
fn between(former: &Service, next: &Service) -> Option<Service> {
    let places = next.previous.clone()?;
    let replicas =
        |service: &Service| if let ServiceMode::Replicated(count) = service.mode { Some(count) } else { None };
    let before = replicas(former);
    let scaled = next.previous_differs.iter().find(|part| part.path == REPLICAS);
    let after = scaled.map_or_else(|| replicas(next), |part| part.before);
    let is_scaled = before.zip(after).is_some_and(|(before, after)| before != after);
    if !is_scaled && places.image == former.image() {
        return None;
    }
    let edit = SpecDifference { before, after, ..SpecDifference::of(REPLICAS) };
    Some(Service {
        index: next.index,
        // The engine's last write is later.
        updated: next.updated.map(|at| Time(at.0 - 1)),
        previous: Some(former.places.clone()),
        previous_differs: if is_scaled { vec![edit] } else { Vec::new() },
        places,
        update: None,
        ..former.clone()
    })
}

impl World {
    /// Returns the services as they were before the edits and removals of the last minutes.
    pub(crate) fn former_services(&self) -> &VecDeque<FormerService> {
        &self.former.all
    }

    /// Returns the time of the last edit of a service, if it was seen to happen.
    pub(crate) fn seen_edit(&self, service: &Service) -> Option<Time> {
        // A list that was asked for before an edit may arrive after it, and has the service without the edit.
        self.former.edits.get(&service.id).filter(|(index, _)| service.index >= *index).map(|(_, at)| *at)
    }
}
