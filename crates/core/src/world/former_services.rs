//! Services as they were before another edit or their removal: their present state does not show what happened before.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::World;
use crate::swarm::{Node, NodeId, REPLICAS, Role, Service, ServiceId, ServiceMode, SpecDifference};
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

/// Returns a service as it was between two readings, if the engine's previous spec has another image or number of replicas than
/// the first: it was updated more than once.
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
        // The engine's last write is later.
        updated: next.updated.map(|at| Time(at.0 - 1)),
        previous: Some(former.editable_fields.clone()),
        previous_differs: if is_scaled { vec![edit] } else { Vec::new() },
        editable_fields,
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

// Edits of nodes that were seen to happen: the present state of a node does not show what it was before.

/// How long an edit is kept: events are looked for within seconds.
const NODE_EDITS_KEPT: Duration = Duration::from_secs(120);

/// An edit of a node's role or labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeEdit {
    pub(crate) node: NodeId,
    /// Its host name.
    pub(crate) name: String,
    /// What was done: `promoted`, `demoted` or `labelled`.
    pub(crate) action: &'static str,
    /// A number for the labels that it led to; `None` if it left them.
    pub(crate) revision: Option<u64>,
    /// The time of the managers' last write, or that at which it was seen.
    pub(crate) at: Time,
    seen: Time,
}

impl World {
    /// Returns the edits of nodes in the last minutes.
    pub(crate) fn node_edits(&self) -> &[NodeEdit] {
        &self.node_edits
    }

    /// Compares the nodes with those of the last list.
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
