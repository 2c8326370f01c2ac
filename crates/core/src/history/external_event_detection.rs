//! The detection of events that no change of pinnace explains, from the state of the swarm alone: whoever looks sees them,
//! also if nobody was watching when they happened.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use super::service_update::{ServiceUpdate, TOLERANCE};
use crate::journal::{
    ChangeEntry, EventAspect, EventTime, ExternalEvent, ExternalEventKind, KnownEvents, ServiceAction, UnitState,
};
use crate::plan::{ChangeRecord, SpecEdit};
use crate::registry::FactQuery;
use crate::shared_code::SharedSort as _;
use crate::swarm::{AVAILABILITY, Availability, GroupKey, NODE_ROLE, Node, NodeState, Service, member_of};
use crate::time::Time;
use crate::world::{FormerService, NodeEdit, Removal, World};

/// The result of a look at the swarm for what happened without pinnace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventSearch {
    /// The events that are not known yet, the oldest first.
    pub events: Vec<ExternalEvent>,
    /// The queries for the records that say who made the last updates of services, where the engine does not say when.
    pub queries: BTreeSet<FactQuery>,
}

/// Returns what the swarm shows to have happened without pinnace, and `known` does not have yet; nothing before the journal
/// was read.
pub fn external_events(world: &World, known: &[ExternalEvent], now: Time) -> Vec<ExternalEvent> {
    search_events(world, known, now).events
}

/// Looks for events like [`external_events`], and for the records that are still missing, in one pass over the services.
pub fn search_events(world: &World, known: &[ExternalEvent], now: Time) -> EventSearch {
    if !world.knows_journal() {
        return EventSearch::default();
    }
    let known = KnownEvents::new(known);
    let mut queries = BTreeSet::new();
    let mut found: Vec<ExternalEvent> = world.nodes.values().filter_map(|node| of_node(node, now)).collect();
    found.extend(world.node_edits().iter().map(of_node_edit));
    for (group, _) in world.groups() {
        for service in world.members(group) {
            let update = ServiceUpdate::last(group, service, world.seen_edit(service));
            queries.extend(update.and_then(|update| update.query(world)));
            found.extend(of_update(world, &known, service, update));
            found.extend(of_creation(world, &known, group, service));
        }
    }
    found.extend(world.former_services().iter().flat_map(|former| of_former(world, &known, former)));
    found.shared_sort_by_key(|event| event.at);
    found.retain(|event| !known.has(event));
    EventSearch { events: found, queries }
}

fn of_node(node: &Node, now: Time) -> Option<ExternalEvent> {
    let condition = match (&node.state, &node.availability) {
        (NodeState::Down, _) => "down",
        (NodeState::Ready, Availability::Drain) => "drained",
        (NodeState::Ready, Availability::Pause) => "paused",
        (NodeState::Ready, Availability::Active) => "active",
        // A node that is disconnected for a moment is no news.
        _ => return None,
    };
    let (id, name, condition) = (node.id.clone(), node.hostname.clone(), condition.to_owned());
    let what = ExternalEventKind::Node { id, name, condition, revision: None };
    // A setting is at least as old as the last write of the node: one that was drained for days is no news of now.
    let written = node.written.filter(|written| node.state != NodeState::Down && *written < now);
    Some(ExternalEvent { at: written.unwrap_or(now), engine_at: None, is_seen_time: true, by: String::new(), what })
}

fn of_node_edit(edit: &NodeEdit) -> ExternalEvent {
    let NodeEdit { node, name, action, revision, at, .. } = edit;
    let (id, name, condition) = (node.clone(), name.clone(), (*action).to_owned());
    let what = ExternalEventKind::Node { id, name, condition, revision: *revision };
    ExternalEvent { at: *at, engine_at: None, is_seen_time: false, by: String::new(), what }
}

/// Returns an update by another client that is not known yet.
fn of_update(
    world: &World,
    known: &KnownEvents<'_>,
    service: &Service,
    update: Option<ServiceUpdate<'_>>,
) -> Option<ExternalEvent> {
    let update = update.filter(|update| !update.is_known(known))?;
    let is_ours = update.is_explained(world, TOLERANCE) || update.may_be_pruned(world);
    (!is_ours).then(|| update.event(service))
}

/// Returns the creation of a service since this machine watched the swarm first, if it is not known yet: each service was
/// created at some time.
fn of_creation(world: &World, known: &KnownEvents<'_>, group: &GroupKey, service: &Service) -> Option<ExternalEvent> {
    let first = world.unwatched().first().filter(|gap| gap.from.is_none())?.until;
    let at = service.created.filter(|created| *created > first)?;
    if known.newest(EventAspect::Existence, &service.id).is_some() {
        return None;
    }
    let engine_at = Some(Time(at.0.saturating_add(service.clock_offset)));
    // Names are unique: the removal of an earlier service came first, and was only seen a moment later.
    let removal = known.removal_before(service).filter(|removal| *removal >= at && removal.since(at) <= TOLERANCE);
    let at = removal.map_or(at, |removal| Time(removal.0 + 1));
    let when = EventTime { at, engine_at, is_seen_time: false };
    let image = first_image(world, service).unwrap_or_default();
    Some(existence(group, service, (ServiceAction::Created, image), when))
}

/// Returns the image that a service was created with; `None` if it was updated before it was read first.
fn first_image<'a>(world: &'a World, service: &'a Service) -> Option<&'a str> {
    let former = world.former_services().iter().map(|former| &former.service).filter(|former| former.id == service.id);
    // The first update leaves a previous spec, or else the status of the engine's rollback.
    former.chain([service]).find(|one| one.previous.is_none() && one.update.is_none()).map(Service::image)
}

/// Returns what happened to a service before it was edited again, or removed.
fn of_former(world: &World, known: &KnownEvents<'_>, former: &FormerService) -> Vec<ExternalEvent> {
    let service = &former.service;
    let group = GroupKey::of(service);
    let update = ServiceUpdate::last(&group, service, former.edited);
    let update = update.map(|update| if former.is_between { update.followed_by_others() } else { update });
    let update = of_update(world, known, service, update);
    let is_gone = |_: &Removal| {
        let last = known.newest(EventAspect::Existence, &service.id).map(|event| &event.what);
        let is_known = matches!(last, Some(ExternalEventKind::Service { action: ServiceAction::Removed, .. }));
        !is_known && !world.services.contains_key(&service.id)
    };
    let removal = former.removal.filter(is_gone).map(|removal| {
        let next = next_created(world, service).map(|created| Time(created.0 - 1));
        let at = next.map_or(former.until, |next| next.min(former.until));
        let when = EventTime { at, engine_at: None, is_seen_time: removal == Removal::Found };
        existence(&group, service, (ServiceAction::Removed, service.image()), when)
    });
    let creation = removal.as_ref().and_then(|_| of_creation(world, known, &group, service));
    creation.into_iter().chain(update).chain(removal).collect()
}

/// Returns when the next service of the same name was created: names are unique, so that the removal came before.
fn next_created(world: &World, service: &Service) -> Option<Time> {
    let all = world.services.values().chain(world.former_services().iter().map(|former| &former.service));
    let others = all.filter(|other| other.name == service.name && other.id != service.id);
    others.filter_map(|other| other.created).filter(|created| Some(*created) > service.created).min()
}

/// Returns the event that a service was created or removed, with its image then; the text is empty if that is not known.
fn existence(
    group: &GroupKey,
    service: &Service,
    (action, image): (ServiceAction, &str),
    when: EventTime,
) -> ExternalEvent {
    let what = ExternalEventKind::Service {
        group: group.clone(),
        service_id: service.id.clone(),
        service: service.name.clone(),
        member: member_of(service),
        action,
        image: image.to_owned(),
        edits: Vec::new(),
        revision: None,
    };
    let EventTime { at, engine_at, is_seen_time } = when;
    ExternalEvent { at, engine_at, is_seen_time, by: String::new(), what }
}

/// Returns when another client brought a service its present image, as the engine or an event shows it; `None` if a change
/// did, or if that is not known.
pub(super) fn external_deploy(world: &World, group: &GroupKey, service: &Service) -> Option<Time> {
    let is_it = |update: &ServiceUpdate<'_>| update.brought(service) && !update.is_explained(world, TOLERANCE);
    let last = ServiceUpdate::last(group, service, world.seen_edit(service)).filter(is_it);
    // After a restart of the tasks, only the event still shows the deploy.
    let newest = world.events().iter().rev().filter_map(ServiceUpdate::of).find(is_it);
    last.into_iter().chain(newest).map(|update| update.when.at).max()
}

/// Returns whether a change explains an event. An event may be `early` by so much before the change began.
pub(super) fn is_explained(world: &World, event: &ExternalEvent, early: Duration) -> bool {
    match ServiceUpdate::of(event) {
        Some(update) => update.is_explained(world, early),
        None => is_node_explained(world, event),
    }
}

/// Returns whether a change of nodes explains the condition that a node was found in: the newest one that began before
/// left it so, or was under way.
fn is_node_explained(world: &World, event: &ExternalEvent) -> bool {
    let ExternalEventKind::Node { id, condition, .. } = &event.what else { return false };
    let (path, value_then) = match condition.as_str() {
        "drained" => (AVAILABILITY, "drain"),
        "paused" => (AVAILABILITY, "pause"),
        "active" => (AVAILABILITY, "active"),
        "promoted" => (NODE_ROLE, "manager"),
        "demoted" => (NODE_ROLE, "worker"),
        _ => return false,
    };
    if condition == "active" && was_down_before(world, id, event.at) {
        return false;
    }
    let history = world.history(&GroupKey::nodes());
    for entry in history.newest_first() {
        let slot = &entry.slot;
        let began = slot.created.or(slot.labels.at);
        if slot.is_unbegun() || began.is_some_and(|began| began.since(event.at) > Duration::ZERO) {
            continue;
        }
        let Some(record) = &entry.record else { return !history.is_gone(entry) };
        let ended = slot.written.filter(|_| slot.labels.state.is_terminal());
        let is_open = ended.is_none_or(|ended| event.at.since(ended) <= TOLERANCE);
        let edits = node_edits(entry, record, id, path);
        let is = |value: &Option<Value>| value.as_ref().is_some_and(|value| value == value_then);
        if is_open && edits.iter().any(|(_, edit)| is(&edit.before) || is(&edit.after)) {
            return true;
        }
        if let Some(left) = value_left(&edits) {
            return is(left);
        }
    }
    false
}

/// Returns whether a node was last found down before this time: then it came back, whatever a change had made of it.
fn was_down_before(world: &World, node: &str, at: Time) -> bool {
    let condition = |event: &ExternalEvent| match &event.what {
        ExternalEventKind::Node { id, condition, .. } if id == node && event.at < at => Some(condition == "down"),
        _ => None,
    };
    world.events().iter().rev().find_map(condition).unwrap_or(false)
}

/// Returns the edits of a node's availability or role by a change, each with the state of its unit.
pub(super) fn node_edits<'a>(
    entry: &ChangeEntry,
    record: &'a ChangeRecord,
    node: &str,
    path: &str,
) -> Vec<(UnitState, &'a SpecEdit)> {
    let of_node = record.plan.active().filter(|(_, unit)| unit.service_id == node);
    let edits = of_node.filter_map(|(at, unit)| {
        let edit = unit.edits.iter().find(|edit| edit.path == path);
        edit.map(|edit| (entry.unit_state(at), edit))
    });
    edits.collect()
}

/// Returns the value that these edits left; `None` if none of them was made.
pub(super) fn value_left<'a>(edits: &[(UnitState, &'a SpecEdit)]) -> Option<&'a Option<Value>> {
    let carrying = |state: &UnitState| matches!(state, UnitState::Updating | UnitState::Done | UnitState::Failed);
    // What stays of several edits of a node is the last one that was not rolled back, or else the value before the first.
    let last = edits.iter().rev().find(|(state, _)| carrying(state)).map(|(_, edit)| &edit.after);
    let first = edits.iter().find(|(state, _)| *state != UnitState::Untouched).map(|(_, edit)| &edit.before);
    last.or(first)
}

#[cfg(test)]
#[path = "service_events_tests.rs"]
mod service_events_tests;
#[cfg(test)]
#[path = "external_events_tests.rs"]
mod tests;
