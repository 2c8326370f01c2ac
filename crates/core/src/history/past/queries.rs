//! What has to be read before the past of a service is complete.

use std::collections::BTreeSet;

use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, GroupHistory};
use crate::swarm::{GroupKey, Service};
use crate::timeline::Run;
use crate::world::World;

/// The maximum number of changes that are searched.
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

/// Returns the queries for the sources that matter only if journal, tasks and previous spec leave a doubt.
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

/// Docker's events may excuse failures, or know the image of a previous spec that was overwritten.
fn needs_events(world: &World, service: &Service) -> bool {
    let is_overwritten = service.previous.is_some() && !service.has_new_revision();
    let may_explain_failures = is_overwritten || world.used_by(service).next().is_some();
    service.has_scheduler() || (may_explain_failures && world.timeline(service).runs.iter().any(Run::has_failed))
}

/// Returns the queries for the records of these changes that were not read yet.
pub(crate) fn unread<'a>(
    history: &GroupHistory,
    entries: impl Iterator<Item = &'a ChangeEntry>,
) -> BTreeSet<FactQuery> {
    let unread = entries.filter(|entry| entry.record.is_none() && !history.is_gone(entry));
    unread.map(|entry| FactQuery::Record(entry.ticket.change.clone())).collect()
}
