//! Remembers services as they were before a recent edit or removal, and the recent edits of nodes. Docker's current
//! state does not show either.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::World;
use crate::swarm::{Node, NodeId, REPLICAS, Role, Service, ServiceId, ServiceMode, SpecDifference};
use crate::time::Time;

/// The longest gap between two complete service lists for which pinnace still counts as having watched continuously.
/// Within this gap, an edit gets the time of the engine's last write, and a removal counts as having just happened.
const LISTED: Duration = Duration::from_secs(120);
/// How long a former service is kept. A short time is enough, because events are detected within seconds.
const KEPT: Duration = Duration::from_secs(120);
/// The maximum number of former services that are kept. The oldest are dropped first.
const MOST: usize = 1000;
/// The tolerated difference between the engine's clock and the local clock.
const TOLERANCE: Duration = Duration::from_secs(5);

/// A service as it was last read before it was edited or removed.
#[derive(Clone, Debug)]
pub(crate) struct FormerService {
    pub(crate) service: Service,
    /// When pinnace noticed that the service had been edited or removed.
    pub(crate) until: Time,
    /// The time of the edit that produced this state of the service; `None` unless that edit was observed.
    pub(crate) edited: Option<Time>,
    /// How the service's removal was noticed; `None` if the service was only edited.
    pub(crate) removal: Option<Removal>,
    /// True if this state was never read, but was reconstructed from Docker's previous spec after several updates
    /// between two readings.
    pub(crate) is_between: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    /// The removal was observed when it happened.
    Seen,
    /// The service was missing from a later list, so the time of the removal is unknown.
    Found,
}

/// The earlier states of recently edited or removed services, and the times of the observed edits.
#[derive(Clone, Debug, Default)]
pub(super) struct FormerServices {
    all: VecDeque<FormerService>,
    /// For each service, the version index and the time of its last observed edit.
    edits: BTreeMap<ServiceId, (u64, Time)>,
    /// The time of the last complete list of services.
    listed: Option<Time>,
}

impl FormerServices {
    /// Records that a complete list of services arrived at `now`, and drops expired entries.
    pub(super) fn note_list(&mut self, now: Time) {
        self.listed = Some(now);
        self.forget_old(now);
    }

    fn forget_old(&mut self, now: Time) {
        while self.all.front().is_some_and(|oldest| self.all.len() > MOST || now.since(oldest.until) >= KEPT) {
            self.all.pop_front();
        }
    }

    /// True if the service is old enough that its absence from a new list of services counts as a removal.
    ///
    /// A new list is requested after the previous list arrives, so it must contain every remaining service that was
    /// created before then. A younger service may be absent only because it is too new.
    pub(super) fn is_missed(&self, service: &Service) -> bool {
        let created = service.created.zip(self.listed);
        created.is_some_and(|(created, listed)| listed.since(created) > TOLERANCE)
    }

    /// Records that the service `former` was edited and has become `next`.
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

    /// Records that a service is gone from the world. `removal` is `None` unless the service is known to have been
    /// removed.
    pub(super) fn note_end(&mut self, former: Service, removal: Option<Removal>, now: Time) {
        let edited = self.edits.remove(&former.id).map(|(_, at)| at);
        let Some(removal) = removal else { return };
        let is_followed = self.listed.is_some_and(|listed| now.since(listed) <= LISTED);
        let removal = Some(if is_followed { removal } else { Removal::Found });
        self.add(FormerService { service: former, until: now, edited, removal, is_between: false });
    }

    fn add(&mut self, former: FormerService) {
        // A list that was requested before an edit may arrive after it, which would record the same edit twice.
        let is_same = |known: &FormerService| {
            let key = |former: &FormerService| (former.service.index, former.removal, former.is_between);
            known.service.id == former.service.id && key(known) == key(&former)
        };
        if !self.all.iter().any(is_same) {
            let now = former.until;
            self.all.push_back(former);
            self.forget_old(now);
        }
    }
}

/// Reconstructs the state that a service had between the readings `former` and `next`, if the service was updated more
/// than once. Several updates are detected when Docker's previous spec has a different image or number of replicas than
/// `former`.
fn between(former: &Service, next: &Service) -> Option<Service> {
    let editable_fields = next.previous.clone()?;
    let replicas =
        |service: &Service| if let ServiceMode::Replicated(count) = service.mode { Some(count) } else { None };
    let before = replicas(former);
    let scaled = next.previous_differs.iter().find(|part| part.path == REPLICAS);
    let after = scaled.map_or_else(|| replicas(next), |part| part.before);
    let is_scaled = before.zip(after).is_some_and(|(before, after)| before != after);
    if !is_scaled && editable_fields.image == former.image() {
        return None;
    }
    let edit = SpecDifference { before, after, ..SpecDifference::of(REPLICAS) };
    Some(Service {
        index: next.index,
        // Date this state just before the engine's last write, which replaced it.
        updated: next.updated.map(|at| Time(at.0 - 1)),
        previous: Some(former.editable_fields.clone()),
        previous_differs: if is_scaled { vec![edit] } else { Vec::new() },
        editable_fields,
        update: None,
        ..former.clone()
    })
}

impl World {
    /// Returns the services as they were before the edits and removals of the last two minutes.
    pub(crate) fn former_services(&self) -> &VecDeque<FormerService> {
        &self.former.all
    }

    /// Returns the time of a service's last edit; `None` unless pinnace was watching when the edit happened.
    pub(crate) fn seen_edit(&self, service: &Service) -> Option<Time> {
        // A list that was requested before an edit may arrive after it, and then has the service without the edit.
        self.former.edits.get(&service.id).filter(|(index, _)| service.index >= *index).map(|(_, at)| *at)
    }
}

// Observed edits of nodes. A node's current state does not show what it was before.

/// How long a node edit is kept. A short time is enough, because events are detected within seconds.
const NODE_EDITS_KEPT: Duration = Duration::from_secs(120);

/// An observed edit of a node's role or labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeEdit {
    pub(crate) node: NodeId,
    pub(crate) name: String,
    /// What was done: `promoted`, `demoted` or `labelled`.
    pub(crate) action: &'static str,
    /// A hash of the node's new labels, or `None` if the edit did not change the labels.
    pub(crate) revision: Option<u64>,
    /// The time of the edit, taken from the node's last update in the swarm. If that is unknown, the time at which
    /// pinnace noticed the edit.
    pub(crate) at: Time,
    seen: Time,
}

impl World {
    /// Returns the node edits that were observed in about the last two minutes.
    pub(crate) fn node_edits(&self) -> &[NodeEdit] {
        &self.node_edits
    }

    /// Records changes of role and labels by comparing `nodes` with the previous list.
    pub(super) fn note_node_edits(&mut self, nodes: &[Node], now: Time) {
        self.node_edits.retain(|edit| now.since(edit.seen) < NODE_EDITS_KEPT);
        for node in nodes {
            let Some(former) = self.nodes.get(&node.id) else { continue };
            let role = if node.role == Role::Manager { "promoted" } else { "demoted" };
            let done = [(node.role != former.role, role), (node.labels != former.labels, "labelled")];
            for (_, action) in done.into_iter().filter(|(is_edited, _)| *is_edited) {
                let at = node.written.map_or(now, |written| written.min(now));
                let revision = (action == "labelled").then(|| node.labels_revision());
                let (node, name) = (node.id.clone(), node.hostname.clone());
                self.node_edits.push(NodeEdit { node, name, action, revision, at, seen: now });
            }
        }
    }
}
