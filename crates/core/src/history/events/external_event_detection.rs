//! Detects events that pinnace did not cause. The events are derived from the state of the swarm, so they are found
//! even if nobody was watching when they happened.
//!
//! Start at `search_events`.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use super::remembered_events;
use super::service_update::ServiceUpdate;
use crate::change::ChangeRecord;
use crate::history::targets::rewrites::is_by_deploy;
use crate::image::registry::FactQuery;
use crate::journal::{
    ChangeEntry, EventAspect, EventTime, ExternalEvent, ExternalEventKind, KnownEvents, ServiceAction,
};
use crate::plan::{SpecEdit, StepState, Target};
use crate::swarm::{AVAILABILITY, Availability, GroupKey, NODE_ROLE, Node, NodeId, NodeState, Service, member_of};
use crate::time::Time;
use crate::timeline::limits::WRITE_TOLERANCE;
use crate::world::{FormerService, NodeEdit, Removal, World};

/// The result of one search for events that pinnace did not cause.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EventSearch {
    /// The newly found events, oldest first.
    pub events: Vec<ExternalEvent>,
    /// The queries that are still open. They request the journal records that show who made an update, and the tasks
    /// that show what the update changed.
    pub queries: BTreeSet<FactQuery>,
}

/// Returns the events that pinnace did not cause and that are not in `known` yet. Empty until the journal has been
/// read.
pub fn external_events(world: &World, known: &[ExternalEvent], now: Time) -> Vec<ExternalEvent> {
    search_events(world, known, now).events
}

/// Returns the queries that must be answered before [`external_events`] can find every event.
pub fn external_event_queries(world: &World, now: Time) -> BTreeSet<FactQuery> {
    search_events(world, world.events(), now).queries
}

/// Finds the external events that are not in `known`, and the queries that are still open, in one pass over the
/// services.
pub(crate) fn search_events(world: &World, known: &[ExternalEvent], now: Time) -> EventSearch {
    if !world.knows_journal() {
        return EventSearch::default();
    }
    let known = KnownEvents::new(known);
    let mut queries = BTreeSet::new();
    let mut found: Vec<ExternalEvent> = world.nodes.values().filter_map(|node| of_node(node, now)).collect();
    for NodeEdit { node, name, action, revision, at, .. } in world.node_edits() {
        let (id, name, condition) = (node.clone(), name.clone(), (*action).to_owned());
        let what = ExternalEventKind::Node { id, name, condition, revision: *revision };
        found.push(ExternalEvent { at: *at, engine_at: None, is_seen_time: false, by: String::new(), what });
    }
    for (group, _) in world.groups() {
        for service in world.members(group) {
            let update = ServiceUpdate::last(group, service, world.seen_edit(service));
            queries.extend(update.and_then(|update| update.query(world)));
            found.extend(of_update(world, &known, service, update));
            found.extend(of_creation(world, &known, service));
        }
    }
    found.extend(world.former_services().iter().flat_map(|former| of_former(world, &known, former)));
    found.extend(remembered_events::unlogged_removals_and_scalings(world, &known, &found));
    let mut deploys = remembered_events::overwritten_deploys(world, &found, &mut queries);
    deploys.retain(|event| !known.would_drop(event.at));
    found.append(&mut deploys);
    found.sort_by_key(|event| event.at);
    found.retain(|event| !known.has(event));
    EventSearch { events: found, queries }
}

fn of_node(node: &Node, now: Time) -> Option<ExternalEvent> {
    let condition = match (&node.state, &node.availability) {
        (NodeState::Down, _) => "down",
        (NodeState::Ready, Availability::Drain) => "drained",
        (NodeState::Ready, Availability::Pause) => "paused",
        (NodeState::Ready, Availability::Active) => "active",
        // A brief disconnection is not worth an event.
        _ => return None,
    };
    let (id, name, condition) = (node.id.clone(), node.hostname.clone(), condition.to_owned());
    let what = ExternalEventKind::Node { id, name, condition, revision: None };
    // The availability was set no later than the node's last write. A node that was drained days ago must not appear as
    // a new event.
    let written = node.written.filter(|written| node.state != NodeState::Down && *written < now);
    Some(ExternalEvent { at: written.unwrap_or(now), engine_at: None, is_seen_time: true, by: String::new(), what })
}

/// Returns an event for `update` if another tool made the update and it is not known yet.
fn of_update(
    world: &World,
    known: &KnownEvents<'_>,
    service: &Service,
    update: Option<ServiceUpdate<'_>>,
) -> Option<ExternalEvent> {
    let update = update.filter(|update| !update.is_known(known))?;
    let is_ours = update.is_explained(world, WRITE_TOLERANCE) || update.may_be_pruned(world);
    (!is_ours).then(|| update.event(service))
}

/// Returns an event for the creation of a service, unless it is known or pinnace created the service. Only creations
/// after this machine first watched the swarm count, because otherwise every service would get an event.
fn of_creation(world: &World, known: &KnownEvents<'_>, service: &Service) -> Option<ExternalEvent> {
    let first = world.unwatched().first().filter(|gap| gap.from.is_none())?.until;
    let at = service.created.filter(|created| *created > first)?;
    if known.newest(EventAspect::Existence, &service.id).is_some()
        || is_by_deploy(world, &GroupKey::of(service), &service.name, at)
    {
        return None;
    }
    let engine_at = Some(service.clock_offset.to_swarm(at));
    // Service names are unique, so an earlier service of this name was removed first, even if the removal was seen a
    // moment later.
    let removal =
        known.removal_before(service).filter(|removal| *removal >= at && removal.since(at) <= WRITE_TOLERANCE);
    let at = removal.map_or(at, |removal| Time(removal.0 + 1));
    let when = EventTime { at, engine_at, is_seen_time: false };
    let image = first_image(world, service).unwrap_or_default();
    Some(existence(service, ServiceAction::Created, image, when))
}

/// Returns the image that a service was created with. Returns `None` if the service had been updated before pinnace
/// first read it.
fn first_image<'a>(world: &'a World, service: &'a Service) -> Option<&'a str> {
    let former = world.former_services().iter().map(|former| &former.service).filter(|former| former.id == service.id);
    // After its first update, a service has a previous spec, or else the status of Docker's rollback.
    former.chain([service]).find(|reading| reading.previous.is_none() && reading.update.is_none()).map(Service::image)
}

/// Derives events from the state that a service had before it was edited or removed: the update that led to that state
/// and, if the service is gone, its creation and removal. Events in `known` are skipped.
fn of_former(world: &World, known: &KnownEvents<'_>, former: &FormerService) -> Vec<ExternalEvent> {
    let service = &former.service;
    let group = GroupKey::of(service);
    let update = ServiceUpdate::last(&group, service, former.edited);
    let update = update.map(|update| if former.is_between { update.followed_by_others() } else { update });
    let update = of_update(world, known, service, update);
    let last = known.newest(EventAspect::Existence, &service.id).map(|event| &event.what);
    let is_known = matches!(last, Some(ExternalEventKind::Service { action: ServiceAction::Removed, .. }));
    if former.removal.is_none() || is_known || world.services.contains_key(&service.id) {
        return update.into_iter().collect();
    }
    let at = next_created(world, service).map_or(former.until, |next| Time(next.0 - 1).min(former.until));
    let when = EventTime { at, engine_at: None, is_seen_time: former.removal == Some(Removal::Found) };
    let removal = (!is_by_deploy(world, &group, &service.name, at))
        .then(|| existence(service, ServiceAction::Removed, service.image(), when));
    of_creation(world, known, service).into_iter().chain(update).chain(removal).collect()
}

/// Returns when the next service of the same name was created. Names are unique, so `service` was removed before that
/// time.
fn next_created(world: &World, service: &Service) -> Option<Time> {
    let all = world.services.values().chain(world.former_services().iter().map(|former| &former.service));
    let others = all.filter(|other| other.name == service.name && other.id != service.id);
    others.filter_map(|other| other.created).filter(|created| Some(*created) > service.created).min()
}

/// Builds the event for the creation or removal of a service. `image` is the service's image at that time, or empty if
/// unknown.
fn existence(service: &Service, action: ServiceAction, image: &str, when: EventTime) -> ExternalEvent {
    let what = ExternalEventKind::Service {
        group: GroupKey::of(service),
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

/// True if a pinnace change caused the event. A service update may precede the start of the change by up to `early`.
pub(super) fn is_explained(world: &World, event: &ExternalEvent, early: Duration) -> bool {
    if let Some(update) = ServiceUpdate::of(event) {
        return update.is_explained(world, early);
    }
    // A node's condition is explained if the newest earlier change left the node in that condition, or was still
    // running.
    let ExternalEventKind::Node { id, condition, .. } = &event.what else { return false };
    let (path, value_then) = match condition.as_str() {
        "drained" => (AVAILABILITY, "drain"),
        "paused" => (AVAILABILITY, "pause"),
        "active" => (AVAILABILITY, "active"),
        "promoted" => (NODE_ROLE, "manager"),
        "demoted" => (NODE_ROLE, "worker"),
        "labelled" => return was_being_labelled(world, id, event.at),
        _ => return false,
    };
    if condition == "active" && was_down_before(world, id, event.at) {
        return false;
    }
    let history = world.history(&GroupKey::nodes());
    for entry in history.newest_first() {
        let ticket = &entry.ticket;
        let began = ticket.created.or(ticket.labels.at);
        if ticket.is_unbegun() || began.is_some_and(|began| began.since(event.at) > Duration::ZERO) {
            continue;
        }
        let Some(record) = &entry.record else { return !history.is_gone(entry) };
        let is_open = ticket.ended().is_none_or(|ended| event.at.since(ended) <= WRITE_TOLERANCE);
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

/// True if a change was editing the node's labels at the time `at`.
fn was_being_labelled(world: &World, node: &NodeId, at: Time) -> bool {
    world.history(&GroupKey::nodes()).newest_first().any(|entry| {
        let ticket = &entry.ticket;
        let had_begun = !ticket.is_unbegun() && ticket.created.or(ticket.labels.at).is_some_and(|began| began <= at);
        let mut steps = entry.record.iter().flat_map(|record| record.plan.active()).filter_map(|(_, step)| step.node());
        had_begun
            && ticket.ended().is_none_or(|ended| at.since(ended) <= WRITE_TOLERANCE)
            && steps.any(|step| step.node == *node && step.edits_labels())
    })
}

/// True if the node's last event before `at` shows it as down. An `active` event then means that the node came back,
/// not that a change activated it.
fn was_down_before(world: &World, node: &NodeId, at: Time) -> bool {
    let condition = |event: &ExternalEvent| match &event.what {
        ExternalEventKind::Node { id, condition, .. } if id == node && event.at < at => Some(condition == "down"),
        _ => None,
    };
    world.events().iter().rev().find_map(condition).unwrap_or(false)
}

/// Returns a change's edits to the node field at `path` (availability or role), each with the state of its step.
pub(super) fn node_edits<'a>(
    entry: &ChangeEntry,
    record: &'a ChangeRecord,
    node: &NodeId,
    path: &str,
) -> Vec<(StepState, &'a SpecEdit)> {
    let of_node = record.plan.active().filter(|(_, step)| step.target() == Target::Node(node));
    let edits = of_node.filter_map(|(at, step)| {
        let edit = step.edits().iter().find(|edit| edit.path == path);
        edit.map(|edit| (entry.step_state(at), edit))
    });
    edits.collect()
}

/// Returns the value that a field has after these edits. Returns `None` if none of the edits was made.
pub(super) fn value_left<'a>(edits: &[(StepState, &'a SpecEdit)]) -> Option<&'a Option<Value>> {
    let carrying = |state: &StepState| matches!(state, StepState::Updating | StepState::Done | StepState::Failed);
    // The last edit that was not rolled back decides. If there is none, the field has the value from before the first
    // edit.
    let last = edits.iter().rev().find(|(state, _)| carrying(state)).map(|(_, edit)| &edit.after);
    let first = edits.iter().find(|(state, _)| *state != StepState::Untouched).map(|(_, edit)| &edit.before);
    last.or(first)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::journal::{ChangeTicket, ticket_name};
    use crate::sample;
    use crate::swarm::{Role, UpdateState, UpdateStatus};
    use crate::world::Observation;

    pub(in crate::history) fn ago(seconds: i64) -> Time {
        Time(sample::NOW.0 - seconds * 1000)
    }

    /// Returns a service that was updated from one image to another `seconds` ago.
    fn updated(from: &str, to: &str, seconds: i64, state: UpdateState) -> Service {
        Service {
            previous: Some(sample::editable_fields(from)),
            updated: Some(ago(seconds)),
            update: Some(UpdateStatus { state, message: String::new(), started: Some(ago(seconds)), completed: None }),
            ..sample::service("web", to)
        }
    }

    pub(in crate::history) fn world(service: Service) -> World {
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
        world.apply(Observation::Services(vec![service]), sample::NOW);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        world
    }

    #[test]
    fn a_deploy_is_told_once_and_again_only_if_it_happens_again() {
        let deployed = |seconds| world(updated("r/web:1", "r/web:2", seconds, UpdateState::Completed));
        let first = external_events(&deployed(500), &[], sample::NOW);
        assert_eq!((first.len(), first[0].at), (1, ago(500)));
        assert_eq!(external_events(&deployed(500), &first, sample::NOW), []);
        assert_eq!(external_events(&deployed(499), &first, sample::NOW), [], "the engine dates it a moment later");
        assert_eq!(external_events(&deployed(5), &first, sample::NOW).len(), 1, "the same deploy once more");
        let unread = {
            let mut world = World::default();
            world.apply(
                Observation::Services(vec![updated("r/web:1", "r/web:2", 5, UpdateState::Completed)]),
                sample::NOW,
            );
            world
        };
        assert_eq!(external_events(&unread, &[], sample::NOW), [], "it may be a change of ours");
    }

    #[test]
    fn an_event_that_is_older_than_the_newest_known_is_told_once() {
        // The swarm was restored from a backup, so its last deploy is older than events that this machine has seen.
        let mut known =
            external_events(&world(updated("r/web:1", "r/web:2", 5, UpdateState::Completed)), &[], sample::NOW);
        let restored = world(updated("r/web:0", "r/web:1", 5000, UpdateState::Completed));
        let looks: Vec<usize> = (0..3)
            .map(|_| {
                let fresh = external_events(&restored, &known, sample::NOW);
                let count = fresh.len();
                crate::journal::add_events(&mut known, fresh);
                count
            })
            .collect();
        assert_eq!(looks, [1, 0, 0]);
    }

    #[test]
    fn a_deploy_that_is_seen_before_the_engine_dates_it_gets_its_time() {
        let dated = updated("r/web:1", "r/web:2", 3, UpdateState::Updating);
        let mut world = world(Service { update: None, updated: Some(ago(4)), ..dated.clone() });
        let told = |world: &mut World| {
            let fresh = external_events(world, world.events(), sample::NOW);
            world.apply(Observation::Events(fresh.clone()), sample::NOW);
            let entries = crate::history::history_entries(world, None);
            (fresh, entries.iter().map(crate::history::HistoryEntry::describe).collect::<Vec<_>>())
        };
        let (mut logged, early) = told(&mut world);
        assert_eq!(early, ["web: 2 (was 1) (possibly earlier)"]);
        world.apply(Observation::Services(vec![dated]), sample::NOW);
        let (late, right) = told(&mut world);
        assert_eq!(right, ["web: 2 (was 1)"]);
        assert_eq!(told(&mut world).0, [], "once is enough");
        // The log keeps both events.
        logged.extend(late);
        let mut next = World::default();
        next.apply(Observation::Events(logged), sample::NOW);
        assert_eq!(next.events(), world.events());
    }

    #[test]
    fn a_deploy_is_the_same_after_the_clock_was_corrected() {
        let deployed = |seconds: i64, offset| Service {
            clock_offset: crate::time::ClockOffset(offset),
            ..updated("r/web:1", "r/web:2", seconds, UpdateState::Completed)
        };
        let first = external_events(&world(deployed(5000, 0)), &[], sample::NOW);
        // This machine was an hour ahead of the swarm.
        assert_eq!(external_events(&world(deployed(1400, -3_600_000)), &first, sample::NOW), []);
        assert_eq!(external_events(&world(deployed(1400, 0)), &first, sample::NOW).len(), 1);
    }

    #[test]
    fn a_node_that_was_drained_long_ago_is_no_news_of_now() {
        for (state, availability, at) in [
            (NodeState::Ready, Availability::Drain, ago(7200)),
            // It is not certain that the managers update a node's timestamp when they lose the node.
            (NodeState::Down, Availability::Active, sample::NOW),
        ] {
            let mut world = world(updated("r/web:1", "r/web:1", 500, UpdateState::Completed));
            let node = Node { state, availability, written: Some(ago(7200)), ..sample::node("a") };
            world.apply(Observation::Nodes(vec![node]), sample::NOW);
            let found = external_events(&world, &[], sample::NOW);
            let times: Vec<Time> = found.iter().filter(|event| event.group().is_none()).map(|event| event.at).collect();
            assert_eq!(times, [at]);
        }
    }

    #[test]
    fn a_node_is_told_when_its_condition_changes() {
        let mut world = world(sample::service("web", "r/web:1"));
        assert_eq!(external_events(&world, &[], sample::NOW), []);
        let mut known = Vec::new();
        for (availability, state, told) in [
            (Availability::Drain, NodeState::Ready, Some("drained")),
            (Availability::Drain, NodeState::Ready, None),
            (Availability::Drain, NodeState::Down, Some("down")),
            (Availability::Active, NodeState::Unknown, None),
            (Availability::Active, NodeState::Ready, Some("active")),
            (Availability::Active, NodeState::Ready, None),
        ] {
            let node = Node { availability, state, ..sample::node("a") };
            world.apply(Observation::Nodes(vec![node]), sample::NOW);
            let fresh = external_events(&world, &known, sample::NOW);
            let words: Vec<&str> = fresh
                .iter()
                .map(|event| match &event.what {
                    ExternalEventKind::Node { condition, .. } => condition.as_str(),
                    other => panic!("{other:?}"),
                })
                .collect();
            assert_eq!(words, told.into_iter().collect::<Vec<_>>());
            known.extend(fresh);
        }
    }

    /// Returns the ticket of a change in the service's group that ran for ten seconds, `seconds` ago.
    fn change(service: &Service, seq: u64, seconds: i64) -> ChangeTicket {
        let name = ticket_name(&GroupKey::of(service), seq);
        let labels = [("pinnace.change", "c"), ("pinnace.state", "done"), ("pinnace.units", "d")];
        let labels: BTreeMap<String, String> = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let ticket = ChangeTicket::read(&name, 1, Some(ago(seconds)), &name, &labels).unwrap();
        ChangeTicket { written: Some(ago(seconds - 10)), ..ticket }
    }

    #[test]
    fn an_election_is_no_deploy() {
        // Docker gives a job no update status, and each leader election rewrites the job.
        let job = |written| Service {
            update: None,
            updated: Some(ago(written)),
            ..updated("r/web:1", "r/web:2", 0, UpdateState::Completed)
        };
        let first = external_events(&world(job(5000)), &[], sample::NOW);
        assert_eq!(first.len(), 1);
        assert_eq!(external_events(&world(job(50)), &first, sample::NOW), []);
        let mut ours = world(job(50));
        ours.apply(Observation::Tickets(vec![change(&job(50), 1, 5000)]), sample::NOW);
        assert_eq!(external_events(&ours, &[], sample::NOW), [], "the change made it, long before the election");
    }

    #[test]
    fn only_the_engines_own_rollback_is_called_so() {
        let by_hand = updated("r/web:2", "r/web:1", 50, UpdateState::RollbackCompleted);
        let alone = Service { previous: None, ..by_hand.clone() };
        for (service, by_engine) in [(by_hand, false), (alone, true)] {
            let found = external_events(&world(service), &[], sample::NOW);
            assert_eq!(found.len(), 1);
            assert_eq!(matches!(found[0].what, ExternalEventKind::EngineRolledBack { .. }), by_engine, "{found:?}");
            assert_eq!(found[0].by, if by_engine { "the engine" } else { "docker service rollback" });
        }
    }

    #[test]
    fn a_change_that_is_read_late_or_was_pruned_is_not_another_clients() {
        let service = updated("r/web:1", "r/web:2", 500, UpdateState::Completed);
        let mut world = world(service.clone());
        let early = external_events(&world, &[], sample::NOW);
        world.apply(Observation::Events(early), sample::NOW);
        assert_eq!(crate::history::history_entries(&world, None).len(), 1);
        world.apply(Observation::Tickets(vec![change(&service, 1, 505)]), sample::NOW);
        let late = crate::history::history_entries(&world, None);
        assert!(late.len() == 1 && late[0].change().is_some(), "{late:?}");
        // Change 2 ran between these two changes.
        let around = vec![change(&service, 1, 900), change(&service, 3, 100)];
        world.apply(Observation::Tickets(around), sample::NOW);
        assert_eq!(external_events(&world, &[], sample::NOW), []);
    }

    #[test]
    fn more_events_than_are_held_are_not_found_again() {
        let service = |nth: i64| {
            let service = updated("r/web:1", "r/web:2", 500 + nth, UpdateState::Completed);
            Service { id: format!("id-{nth}").into(), name: format!("web-{nth}"), ..service }
        };
        let mut world = World::default();
        world.apply(Observation::Services((0..1500).map(service).collect()), sample::NOW);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        let found = external_events(&world, world.events(), sample::NOW);
        assert_eq!(found.len(), 1500);
        world.apply(Observation::Events(found), sample::NOW);
        assert_eq!(external_events(&world, world.events(), sample::NOW), []);
    }

    #[test]
    fn a_node_that_a_change_drained_is_no_news() {
        let event = |seconds: i64, condition: &str| ExternalEvent {
            at: ago(seconds),
            engine_at: None,
            is_seen_time: true,
            by: String::new(),
            what: ExternalEventKind::Node {
                id: "a-id".into(),
                name: "a".into(),
                condition: condition.into(),
                revision: None,
            },
        };
        let unit = |from: &str, to: &str| {
            serde_json::json!({"object": "node", "service": "a", "service_id": "a-id", "member": "a", "node": "",
            "action": "new", "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null}, "reasons": [],
            "rest": "", "edits": [{"path": "/Availability", "before": from, "after": to}]})
        };
        for (letters, seconds, condition, explained) in [
            ("dd", 50, "drained", true),
            ("dd", 50, "active", false),
            ("dd", 99, "paused", true),
            ("dd", 500, "drained", false),
            ("UU", 50, "active", true),
            ("UU", 50, "drained", false),
            ("--", 50, "drained", false),
        ] {
            let mut world = world(sample::service("web", "r/web:1"));
            let labels =
                [("pinnace.v", "1"), ("pinnace.change", "c1"), ("pinnace.state", "done"), ("pinnace.units", letters)];
            let labels: BTreeMap<String, String> =
                labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into_iter().collect();
            let mut ticket =
                ChangeTicket::read("id", 1, Some(ago(100)), &ticket_name(&GroupKey::nodes(), 1), &labels).unwrap();
            ticket.written = Some(ago(90));
            world.apply(Observation::Tickets(vec![ticket]), sample::NOW);
            let plan = serde_json::json!({"v": 2, "id": "", "created": "", "group": "swarm/nodes", "parent": 0, "kind": "node",
            "units": [unit("active", "pause"), unit("pause", "drain")], "findings": []});
            let record = crate::change::ChangeRecord {
                v: 2,
                change: "c1".into(),
                plan: serde_json::from_value(plan).unwrap(),
                extra: serde_json::Map::new(),
            };
            world.apply(Observation::Record { change: "c1".into(), record: Some(Box::new(record)) }, sample::NOW);
            let found = is_explained(&world, &event(seconds, condition), Duration::ZERO);
            assert_eq!(found, explained, "{letters} {condition} {seconds} s ago");
            world.apply(Observation::Events(vec![event(80, "down")]), sample::NOW);
            let came_back = condition == "active";
            let found = is_explained(&world, &event(seconds, condition), Duration::ZERO);
            assert_eq!(found, explained && !came_back, "it was lost in between: {letters} {condition} {seconds} s ago");
        }
    }

    #[test]
    fn each_edit_of_a_nodes_role_and_labels_is_known_once() {
        let mut world = world(sample::service("web", "r/web:1"));
        world.apply(Observation::Events(Vec::new()), sample::NOW);
        let mut all = Vec::new();
        let labelled = |zone: &str| BTreeMap::from([("zone".to_owned(), zone.to_owned())]);
        let first = sample::node("a");
        let other = if first.role == Role::Manager { Role::Worker } else { Role::Manager };
        let word = |role: &Role| if *role == Role::Manager { "promoted" } else { "demoted" };
        for (role, labels, seconds, done) in [
            (first.role.clone(), first.labels.clone(), 60, None),
            (other.clone(), first.labels.clone(), 50, Some(word(&other))),
            (first.role.clone(), first.labels.clone(), 40, Some(word(&first.role))),
            (other.clone(), first.labels.clone(), 30, Some(word(&other))),
            (other.clone(), labelled("a"), 20, Some("labelled")),
            (other.clone(), labelled("b"), 10, Some("labelled")),
            (other.clone(), labelled("a"), 5, Some("labelled")),
        ] {
            let node = Node { role, labels, written: Some(ago(seconds)), ..first.clone() };
            world.apply(Observation::Nodes(vec![node]), ago(seconds - 1));
            let fresh = external_events(&world, world.events(), sample::NOW);
            world.apply(Observation::Events(fresh), sample::NOW);
            assert_eq!(external_events(&world, world.events(), sample::NOW), [], "once is enough");
            all.extend(done.map(|done| (ago(seconds), done)));
            let entries = crate::history::history_entries(&world, None);
            let found: Vec<_> = entries.iter().rev().map(|entry| (entry.at().unwrap(), entry.outcome())).collect();
            assert_eq!(found, all);
        }
    }

    use crate::history::{HistoryEntry, history_entries};
    use crate::journal::UnwatchedTime;
    use crate::swarm::{REPLICAS, ServiceMode, SpecDifference, UntouchedHash};

    const ENV: &str = "/TaskTemplate/ContainerSpec/Env";

    fn replicas(before: u64, after: u64) -> SpecDifference {
        SpecDifference { before: Some(before), after: Some(after), ..SpecDifference::of(REPLICAS) }
    }

    /// Returns a service after an update that kept its image. `index` is its version index, and `seconds` the age of
    /// its last write.
    fn edited(differs: &[SpecDifference], index: u64, seconds: i64) -> Service {
        let scaled = differs.iter().find_map(|part| part.after);
        Service {
            index,
            mode: ServiceMode::Replicated(scaled.unwrap_or(3)),
            previous: Some(sample::editable_fields("r/web:1")),
            previous_differs: differs.to_vec(),
            rest: UntouchedHash(format!("{differs:?}")),
            updated: Some(ago(seconds)),
            ..sample::service("web", "r/web:1")
        }
    }

    fn started(service: Service, seconds: i64) -> Service {
        let update = UpdateStatus {
            state: UpdateState::Completed,
            message: String::new(),
            started: Some(ago(seconds)),
            completed: None,
        };
        Service { update: Some(update), ..service }
    }

    fn journaled(service: Service) -> World {
        listed(service, 100)
    }

    /// Returns a world whose services were listed `seconds` ago.
    fn listed(service: Service, seconds: i64) -> World {
        let mut world = World::default();
        world.apply(Observation::Services(vec![service]), ago(seconds));
        world.apply(Observation::Tickets(Vec::new()), ago(seconds));
        world
    }

    /// Adds the new events to the world and returns the whole timeline, oldest first, with each entry's age in seconds.
    fn look(world: &mut World) -> Vec<(i64, String)> {
        let fresh = external_events(world, world.events(), sample::NOW);
        world.apply(Observation::Events(fresh), sample::NOW);
        assert_eq!(external_events(world, world.events(), sample::NOW), [], "once is enough");
        let line = |entry: &HistoryEntry<'_>| {
            ((sample::NOW.0 - entry.at().unwrap().0) / 1000, format!("{} {}", entry.outcome(), entry.describe()))
        };
        history_entries(world, None).iter().rev().map(line).collect()
    }

    fn said(lines: &[(i64, &str)]) -> Vec<(i64, String)> {
        lines.iter().map(|(seconds, line)| (*seconds, (*line).to_owned())).collect()
    }

    #[test]
    fn one_reading_shows_the_last_edit() {
        let environment = SpecDifference { names: vec!["MODE".into()], ..SpecDifference::of(ENV) };
        let forced = {
            let mut service = started(edited(&[], 10, 50), 50);
            service.editable_fields.force.value = Some(1.into());
            service
        };
        let image = |service: Service| Service { previous: Some(sample::editable_fields("r/web:0")), ..service };
        for (service, lines) in [
            (edited(&[], 10, 50), vec![]),
            // The engine does not date an update that replaces no task.
            (edited(&[replicas(3, 0)], 10, 50), vec![(50, "scaled web: 3 replicas → 0 replicas (possibly earlier)")]),
            (
                started(edited(std::slice::from_ref(&environment), 10, 50), 60),
                vec![(60, "edited web: environment (MODE)")],
            ),
            (forced, vec![(60 - 10, "restarted web: forced restart")]),
            (
                image(started(edited(&[environment, replicas(1, 2)], 10, 50), 60)),
                vec![(60, "deployed web: 1 (was 0); 1 replica → 2 replicas; environment (MODE)")],
            ),
        ] {
            assert_eq!(look(&mut journaled(service)), said(&lines));
        }
    }

    #[test]
    fn edits_between_two_looks_are_all_known_with_their_times() {
        let mut world = journaled(edited(&[], 10, 5000));
        let edits = [replicas(3, 1), replicas(1, 3), SpecDifference::of("/Labels")];
        for ((index, seconds), edit) in [(11, 30), (12, 29), (13, 28)].into_iter().zip(edits) {
            world.apply(Observation::SomeServices(vec![edited(&[edit], index, seconds)]), ago(seconds));
        }
        let all = said(&[
            (30, "scaled web: 3 replicas → 1 replica"),
            (29, "scaled web: 1 replica → 3 replicas"),
            (28, "edited web: labels"),
        ]);
        assert_eq!(look(&mut world), all);
        // An election writes the service again, and a list from before the last edit arrives late.
        for (index, seconds) in [(20, 3), (12, 29), (21, 1)] {
            let edit = if index == 12 { replicas(1, 3) } else { SpecDifference::of("/Labels") };
            world.apply(Observation::Services(vec![edited(&[edit], index, seconds)]), ago(seconds.min(2)));
            assert_eq!(look(&mut world), all);
        }
        // A newly started console finds the last edit in the log.
        let mut next = self::world(edited(&[SpecDifference::of("/Labels")], 21, 1));
        next.apply(Observation::Events(world.events().to_vec()), sample::NOW);
        assert_eq!(look(&mut next), all);
    }

    #[test]
    fn an_edit_while_the_connection_was_lost_has_no_time() {
        let mut world = listed(edited(&[], 10, 5000), 1000);
        world.apply(Observation::Services(vec![edited(&[replicas(3, 0)], 11, 10)]), ago(5));
        assert_eq!(look(&mut world), said(&[(10, "scaled web: 3 replicas → 0 replicas (possibly earlier)")]));
    }

    #[test]
    fn an_edit_before_the_last_one_is_known_from_two_readings() {
        let environment = SpecDifference::of(ENV);
        let stopped = ServiceMode::Replicated(0);
        for (before, next, line) in [
            (ServiceMode::Replicated(3), "r/web:1", "scaled web: 3 replicas → 0 replicas (possibly earlier)"),
            (stopped.clone(), "r/web:0", "deployed web: 0 (was 1) (possibly earlier)"),
        ] {
            let mut world = listed(Service { mode: before, ..edited(&[], 10, 5000) }, 1000);
            let mut service = Service { mode: stopped.clone(), ..edited(std::slice::from_ref(&environment), 12, 10) };
            (service.editable_fields, service.previous) =
                (sample::editable_fields(next), Some(sample::editable_fields(next)));
            world.apply(Observation::Services(vec![service]), ago(5));
            assert_eq!(look(&mut world), said(&[(10, line), (10, "edited web: environment (possibly earlier)")]));
        }
    }

    #[test]
    fn a_removal_is_known_if_it_is_proven() {
        let service = || edited(&[], 10, 5000);
        let list = |services: Vec<Service>| Observation::Services(services);
        let unreadable = Observation::Unreadable(crate::world::ApiList::Services, 1);
        let young = Service { created: Some(ago(101)), ..service() };
        for (first, seen, at, lines) in [
            (
                service(),
                vec![Observation::GoneServices(vec!["web-id".into()])],
                50,
                vec![(50, "removed web: last image was r/web:1")],
            ),
            (service(), vec![list(vec![])], 50, vec![(50, "removed web: last image was r/web:1 (possibly earlier)")]),
            // After being suspended for an hour, the console reads an old event.
            (
                service(),
                vec![Observation::GoneServices(vec!["web-id".into()])],
                -3600,
                vec![(-3600, "removed web: last image was r/web:1 (possibly earlier)")],
            ),
            (service(), vec![unreadable, list(vec![])], 50, vec![]),
            (service(), vec![list(vec![]), list(vec![service()])], 50, vec![]),
            // The list may have been made before the service was created.
            (young, vec![list(vec![])], 50, vec![]),
        ] {
            let mut world = journaled(first);
            for one in seen {
                world.apply(one, ago(at));
            }
            assert_eq!(look(&mut world), said(&lines));
        }
    }

    #[test]
    fn only_services_that_were_created_since_the_first_watch_are_news() {
        let created = Service { created: Some(ago(500)), previous: None, ..edited(&[], 10, 500) };
        for (first_watch, lines) in
            [(None, vec![]), (Some(400), vec![]), (Some(600), vec![(500, "created web: with r/web:1")])]
        {
            let mut world = journaled(created.clone());
            let gaps = first_watch.map(|until| UnwatchedTime { from: None, until: ago(until) });
            world.apply(Observation::Unwatched(gaps.into_iter().collect()), sample::NOW);
            assert_eq!(look(&mut world), said(&lines));
        }
    }

    #[test]
    fn a_service_was_created_with_its_first_image() {
        let first = Service { created: Some(ago(50)), previous: None, ..edited(&[], 10, 50) };
        let next = Service {
            index: 11,
            editable_fields: sample::editable_fields("r/web:2"),
            previous: Some(sample::editable_fields("r/web:1")),
            ..started(first.clone(), 40)
        };
        let deployed = (40, "deployed web: 2 (was 1)");
        let with = (50, "created web: with r/web:1");
        let unknown = (50, "created web: a new service");
        for (seen, lines) in [
            (vec![&first], vec![with]),
            (vec![&first, &next], vec![with, deployed]),
            (vec![&next], vec![unknown, deployed]),
        ] {
            let mut world = World::default();
            let unwatched = vec![UnwatchedTime { from: None, until: ago(600) }];
            for one in
                [Observation::Services(Vec::new()), Observation::Tickets(Vec::new()), Observation::Unwatched(unwatched)]
            {
                world.apply(one, ago(100));
            }
            for service in seen {
                world.apply(Observation::SomeServices(vec![service.clone()]), ago(30));
            }
            assert_eq!(look(&mut world), said(&lines));
        }
    }

    /// Adds a change that scaled from 3 to 0 replicas and ran from 100 s to 90 s ago. Its record is added if `is_read`
    /// is set.
    fn with_change(world: &mut World, service: &Service, is_read: bool) {
        let group = GroupKey::of(service);
        let labels = [("pinnace.v", "1"), ("pinnace.change", "c1"), ("pinnace.state", "done"), ("pinnace.units", "d")];
        let labels: BTreeMap<String, String> = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let mut ticket = ChangeTicket::read("id", 1, Some(ago(100)), &ticket_name(&group, 1), &labels).unwrap();
        ticket.written = Some(ago(90));
        world.apply(Observation::Tickets(vec![ticket]), sample::NOW);
        if !is_read {
            return;
        }
        let unit = serde_json::json!({"service": "web", "service_id": "web-id", "member": "web", "node": "",
        "action": "new", "from": {"image": "r/web:1", "digest": null}, "to": {"image": "r/web:1", "digest": null},
        "reasons": [], "rest": "", "edits": [{"path": REPLICAS, "before": 3, "after": 0}]});
        let plan = serde_json::json!({"v": 2, "id": "", "created": "", "group": group.to_string(), "parent": 0,
        "kind": "scale", "units": [unit], "findings": []});
        let plan = serde_json::from_value(plan).unwrap();
        let record = ChangeRecord { v: 2, change: "c1".into(), plan, extra: serde_json::Map::new() };
        world.apply(Observation::Record { change: "c1".into(), record: Some(Box::new(record)) }, sample::NOW);
    }

    #[test]
    fn an_edit_of_pinnace_is_no_event_of_another_client() {
        let scaled = |before, after, seconds| edited(&[replicas(before, after)], 10, seconds);
        let labels = |seconds| edited(&[SpecDifference::of("/Labels")], 10, seconds);
        for (service, is_read, is_event) in [
            (scaled(3, 0, 95), true, false),
            // The change is done, so it did not restore anything.
            (scaled(0, 3, 95), true, true),
            (scaled(0, 5, 95), true, true),
            (labels(95), true, true),
            // Long after the change: an election may have written the service.
            (scaled(3, 0, 5), true, false),
            (scaled(0, 5, 5), true, true),
            (scaled(0, 5, 5), false, false),
            (started(labels(50), 50), false, true),
            (started(labels(95), 95), false, false),
        ] {
            let mut world = journaled(service.clone());
            with_change(&mut world, &service, is_read);
            let EventSearch { events, queries } = search_events(&world, &[], sample::NOW);
            assert_eq!(events.len(), usize::from(is_event), "{service:?}");
            assert_eq!(queries.is_empty(), is_read || is_event, "{queries:?}");
        }
    }

    #[test]
    fn services_that_come_and_go_all_day_are_forgotten() {
        let mut world = journaled(edited(&[], 10, 5000));
        for nth in 0..1100 {
            let job = Service { id: format!("job-{nth}").into(), name: format!("job-{nth}"), ..edited(&[], 10, 5000) };
            world.apply(Observation::SomeServices(vec![job.clone()]), ago(2000 - nth));
            world.apply(Observation::GoneServices(vec![job.id]), ago(2000 - nth));
            let fresh = external_events(&world, world.events(), sample::NOW);
            world.apply(Observation::Events(fresh), sample::NOW);
        }
        assert!(world.former_services().len() < 200);
        assert_eq!(world.events().len(), 1000);
    }

    #[test]
    fn repeated_edits_within_a_minute_are_all_known() {
        let environment = SpecDifference { names: vec!["FOO".into()], ..SpecDifference::of(ENV) };
        let variable = |nth: u64, seconds| Service {
            rest: UntouchedHash(format!("FOO={nth}")),
            ..started(edited(std::slice::from_ref(&environment), 10 + nth, seconds), seconds)
        };
        let restart = |nth: u64, seconds| {
            let mut service = started(edited(&[], 10 + nth, seconds), seconds);
            service.editable_fields.force.value = Some(nth.into());
            service.previous.as_mut().unwrap().force.value = Some((nth - 1).into());
            service
        };
        for (is_restart, line) in [(false, "edited web: environment (FOO)"), (true, "restarted web: forced restart")] {
            let edit = |nth, seconds| if is_restart { restart(nth, seconds) } else { variable(nth, seconds) };
            let mut world = journaled(edited(&[], 10, 5000));
            let mut all = Vec::new();
            for (nth, seconds) in [(1, 50), (2, 30), (3, 10)] {
                world.apply(Observation::SomeServices(vec![edit(nth, seconds)]), ago(seconds));
                all.push((seconds, line));
                assert_eq!(look(&mut world), said(&all));
            }
            // Another console finds the events in the log, even if an older version wrote the log.
            for is_old in [false, true] {
                let mut events = world.events().to_vec();
                for event in &mut events {
                    let ExternalEventKind::Service { revision, .. } = &mut event.what else { panic!("{event:?}") };
                    *revision = revision.filter(|_| !is_old);
                }
                let mut next = self::world(edit(3, 10));
                next.apply(Observation::Events(events), sample::NOW);
                assert_eq!(look(&mut next), said(&all));
            }
        }
    }

    #[test]
    fn only_an_update_that_wrote_the_stacks_label_is_likely_a_stack_deploy() {
        let label = SpecDifference { names: vec![crate::swarm::STACK_IMAGE.into()], ..SpecDifference::of("/Labels") };
        for (differs, force, by, line) in [
            (vec![label.clone()], 0, "likely docker stack deploy", "web: 2 (was 1)"),
            (vec![SpecDifference::of(ENV)], 0, "", "web: 2 (was 1); environment"),
            (vec![label], 1, "", "web: 2 (was 1); forced restart"),
            (vec![], 1, "", "web: 2 (was 1); forced restart"),
        ] {
            let mut service = started(edited(&differs, 10, 50), 50);
            service.editable_fields = sample::editable_fields("r/web:2");
            service.editable_fields.force.value = Some(force.into());
            service.labels.insert(crate::swarm::STACK_IMAGE.into(), "r/web:2".into());
            let found = external_events(&journaled(service), &[], sample::NOW);
            assert_eq!(found.iter().map(|event| event.by.as_str()).collect::<Vec<_>>(), [by], "{differs:?}");
            assert_eq!(HistoryEntry::Event(&found[0]).describe(), line);
        }
    }

    #[test]
    fn a_service_that_was_created_again_is_not_removed_after_that() {
        let next = || Service { id: "next-id".into(), created: Some(ago(50)), previous: None, ..edited(&[], 20, 50) };
        let lines = ["removed web: last image was r/web:1", "created web: with r/web:1"];
        for looks_between in [false, true] {
            let mut world = journaled(Service { created: Some(ago(5000)), ..edited(&[], 10, 5000) });
            let first = UnwatchedTime { from: None, until: ago(6000) };
            world.apply(Observation::Unwatched(vec![first]), sample::NOW);
            look(&mut world);
            // The removal is seen after the time that the leader gives for the creation that followed it.
            world.apply(Observation::GoneServices(vec!["web-id".into()]), Time(ago(50).0 + 300));
            if looks_between {
                look(&mut world);
            }
            world.apply(Observation::SomeServices(vec![next()]), Time(ago(50).0 + 400));
            let all: Vec<String> = look(&mut world).into_iter().map(|(_, line)| line).collect();
            assert_eq!(all[1..], lines);
        }
    }
}
