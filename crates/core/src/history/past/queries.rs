//! Lists the queries that must be answered before a service's list of deploys is complete.

use std::collections::BTreeSet;

use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, GroupHistory};
use crate::swarm::{GroupKey, Service};
use crate::timeline::Run;
use crate::world::World;

/// The maximum number of a group's changes whose records are read to find a service's deploys.
pub const CHANGES: usize = 50;

pub(crate) fn past_queries(world: &World, group: &GroupKey, service: &Service) -> BTreeSet<FactQuery> {
    let history = world.history(group);
    let mut wants = unread(history, history.newest_first().take(CHANGES));
    if !world.knows_journal() {
        wants.insert(FactQuery::Journal);
    }
    wants.extend(task_query(world, service));
    wants.extend(further_queries(world, group, service));
    wants
}

pub(in crate::history) fn task_query(world: &World, service: &Service) -> Option<FactQuery> {
    (!world.knows_history(&service.id)).then(|| FactQuery::Tasks(service.id.clone()))
}

/// Returns the queries for the remaining sources of a service's history: releases (stored snapshots of specs), deploys
/// by other tools, and Docker's events. These sources matter only if the journal, the tasks and the previous spec are
/// inconclusive.
pub(in crate::history) fn further_queries(world: &World, group: &GroupKey, service: &Service) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::from_iter(world.release_query(group));
    if !world.history(group).knows_sightings() {
        wants.insert(FactQuery::ExternalDeploys(group.clone()));
    }
    if !world.knows_service_events() && needs_events(world, service) {
        wants.insert(FactQuery::EngineEvents);
    }
    wants
}

/// True if Docker's events are worth reading for this service. The events may show that tasks failed for an outside
/// reason, or reveal the image of a previous spec that has since been overwritten.
fn needs_events(world: &World, service: &Service) -> bool {
    let is_overwritten = service.previous.is_some() && !service.has_new_revision();
    let may_explain_failures = is_overwritten || world.used_by(service).next().is_some();
    service.has_scheduler() || (may_explain_failures && world.timeline(service).runs.iter().any(Run::has_failed))
}

/// Returns queries for the unread records among `entries`. Records that are known to be missing or unreadable are
/// skipped.
pub(crate) fn unread<'a>(
    history: &GroupHistory,
    entries: impl Iterator<Item = &'a ChangeEntry>,
) -> BTreeSet<FactQuery> {
    let unread = entries.filter(|entry| entry.record.is_none() && !history.is_gone(entry));
    unread.map(|entry| FactQuery::Record(entry.ticket.change.clone())).collect()
}
