//! Recovers deploys, removals and scalings from Docker's event log, when nobody watched them and the service specs no
//! longer show them.

use std::collections::{BTreeMap, BTreeSet};

use super::service_update::ServiceUpdate;
use crate::history::past::queries::task_query;
use crate::history::past::{Deploy, Past, ROUNDING, Trace};
use crate::history::targets::rewrites::is_by_deploy;
use crate::image::registry::FactQuery;
use crate::journal::{ExternalEvent, ExternalEventKind, KnownEvents, ServiceAction};
use crate::swarm::{GroupKey, GroupKind, REPLICAS, ServiceId, SpecDifference, member_of};
use crate::swarm::{Service, UpdateState};
use crate::timeline::limits::WRITE_TOLERANCE;
use crate::world::{ServiceEvent, ServiceEventKind, World};

/// Finds the services that other tools removed or scaled, according to Docker's recent events. Events that are already
/// in `known` or `found` are left out.
pub(super) fn unlogged_removals_and_scalings(
    world: &World,
    known: &KnownEvents<'_>,
    found: &[ExternalEvent],
) -> Vec<ExternalEvent> {
    let remembered = world.remembered_events();
    let mut by_service: BTreeMap<&ServiceId, Vec<&ExternalEvent>> =
        remembered.iter().map(|event| (&event.service, Vec::new())).collect();
    for event in known.all().iter().chain(found) {
        if let Some(service) = event.service()
            && let Some(recorded) = by_service.get_mut(service.id)
        {
            recorded.push(event);
        }
    }
    let mut events = Vec::new();
    for (nth, event) in remembered.iter().enumerate() {
        let (service, recorded) = (world.services.get(&event.service), &by_service[&event.service]);
        let (action, edits) = match event.kind {
            ServiceEventKind::Removed
                if service.is_none() && !recorded.iter().copied().any(ExternalEvent::is_removal) =>
            {
                (ServiceAction::Removed, Vec::new())
            }
            ServiceEventKind::Scaled { from, to } => {
                let edit = SpecDifference { before: Some(from), after: Some(to), ..SpecDifference::of(REPLICAS) };
                let again = remembered[nth + 1..]
                    .iter()
                    .find(|later| (&later.service, &later.kind) == (&event.service, &event.kind));
                // The service's spec shows its last update in more detail than the event does.
                let is_last =
                    again.is_none() && service.is_some_and(|service| service.previous_differs.contains(&edit));
                if is_last
                    || recorded.iter().any(|recorded| has_edit(recorded, &edit) && is_same_time(recorded, event, again))
                {
                    continue;
                }
                (ServiceAction::Edited, vec![edit])
            }
            _ => continue,
        };
        let (group, member) = if let Some(service) = service {
            (GroupKey::of(service), member_of(service))
        } else if let Some(service) = recorded.last().and_then(|recorded| recorded.service()) {
            (service.group.clone(), service.member.to_owned())
        } else {
            likely_place(world, &event.name)
        };
        if action == ServiceAction::Removed && is_by_deploy(world, &group, &event.name, event.at) {
            continue;
        }
        let what = ExternalEventKind::Service {
            group,
            service_id: event.service.clone(),
            service: event.name.clone(),
            member,
            action,
            image: String::new(),
            edits,
            revision: None,
        };
        let event = ExternalEvent { at: event.at, engine_at: None, is_seen_time: false, by: String::new(), what };
        let is_ours = ServiceUpdate::of(&event)
            .is_some_and(|update| update.is_explained(world, WRITE_TOLERANCE) || update.may_be_pruned(world));
        if !is_ours && !known.would_drop(event.at) {
            events.push(event);
        }
    }
    events
}

/// Finds the deploys by other tools that only Docker's events still show, because a later update overwrote the spec.
///
/// A deploy is returned only after its service's tasks have been read, since the tasks show what else changed. Until
/// then, the task query is added to `queries`.
pub(super) fn overwritten_deploys(
    world: &World,
    found: &[ExternalEvent],
    queries: &mut BTreeSet<FactQuery>,
) -> Vec<ExternalEvent> {
    let mut events = Vec::new();
    for service in services_with_earlier_deploys(world) {
        for deploy in &Past::of(world, service).deploys {
            let is_found = found.iter().any(|event| {
                event.service().is_some_and(|found| *found.id == service.id)
                    && event.at.apart(deploy.at) <= WRITE_TOLERANCE
            });
            let is_only_event =
                deploy.traces.iter().all(|trace| matches!(trace, Trace::ImageEvent | Trace::RolloutEvent));
            if deploy.traces.is_empty() || !is_only_event || is_found {
                continue;
            }
            let event = event_of(service, deploy);
            let Some(update) = ServiceUpdate::of(&event) else { continue };
            if update.is_explained(world, WRITE_TOLERANCE) || update.may_be_pruned(world) {
                continue;
            }
            match task_query(world, service) {
                Some(query) => drop(queries.insert(query)),
                None if deploy.replaces_tasks() => events.push(event),
                None => {}
            }
        }
    }
    events
}

fn services_with_earlier_deploys(world: &World) -> impl Iterator<Item = &Service> {
    let mut services = BTreeMap::new();
    for event in world.remembered_events() {
        let Some(service) = world.services.get(&event.service) else { continue };
        let is_write =
            matches!(event.kind, ServiceEventKind::Image { .. } | ServiceEventKind::Rollout(UpdateState::Updating));
        let is_in_spec =
            service.has_new_revision() && service.last_update().is_some_and(|at| at <= event.at.after(ROUNDING));
        if is_write && !is_in_spec {
            services.insert(&service.id, service);
        }
    }
    services.into_values()
}

fn event_of(service: &Service, deploy: &Deploy<'_>) -> ExternalEvent {
    let group = GroupKey::of(service);
    let service_id = service.id.clone();
    let member = member_of(service);
    let service = service.name.clone();
    let edits = deploy.edits.clone();
    let what = if let Some((from, to)) = deploy.images() {
        ExternalEventKind::Deployed { group, service_id, service, member, from: from.into(), to: to.into(), edits }
    } else {
        let image = deploy.image.to_owned();
        ExternalEventKind::Service {
            group,
            service_id,
            service,
            member,
            action: ServiceAction::Edited,
            image,
            edits,
            revision: None,
        }
    };
    let by = if deploy.rollback.is_some() { "Docker's rollback" } else { "" };
    ExternalEvent { at: deploy.at, engine_at: None, is_seen_time: false, by: by.to_owned(), what }
}

fn has_edit(event: &ExternalEvent, edit: &SpecDifference) -> bool {
    matches!(&event.what, ExternalEventKind::Service { edits, .. } | ExternalEventKind::Deployed { edits, .. } if edits.contains(edit))
}

/// True if the times of the `recorded` event and Docker's `event` allow them to be the same edit. `again` is the next
/// identical edit in Docker's events.
///
/// If `recorded` has only the time at which pinnace noticed the edit, it matches the last identical edit before that
/// time.
fn is_same_time(recorded: &ExternalEvent, event: &ServiceEvent, again: Option<&ServiceEvent>) -> bool {
    event.is_near(recorded.at)
        || (recorded.is_seen_time && event.at <= recorded.at && again.is_none_or(|again| recorded.at < again.at))
}

/// Guesses the group and member of a removed service from its name, because its labels are gone.
fn likely_place(world: &World, name: &str) -> (GroupKey, String) {
    for (at, _) in name.rmatch_indices('_') {
        let stack = GroupKey { kind: GroupKind::Stack, name: name[..at].to_owned() };
        if !world.member_ids(&stack).is_empty() || world.history(&stack).newest_first().next().is_some() {
            return (stack, name[at + 1..].to_owned());
        }
    }
    (GroupKey { kind: GroupKind::Service, name: name.to_owned() }, name.to_owned())
}
