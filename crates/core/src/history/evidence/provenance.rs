//! Checks whether Docker or this machine confirms that a service had an image. The journal alone is weak evidence,
//! because anyone who can create configs in the swarm can write to it.

use std::collections::BTreeSet;

use crate::history::past::{Past, Source};
use crate::image::registry::FactQuery;
use crate::plan::Step;
use crate::reference::is_named;
use crate::swarm::{GroupKey, GroupKind, Service};
use crate::text::clean;
use crate::world::World;

/// True if a source other than the journal shows that the service had the image `text`. Such sources are the spec, the
/// previous spec, a task, another instance of the same database, a stored snapshot of the group's specs, this console's
/// memory and the local log.
///
/// # Errors
///
/// Returns the queries that must be answered first.
pub(crate) fn is_known_beside_journal(
    world: &World,
    group: &GroupKey,
    service: &Service,
    text: &str,
) -> Result<bool, BTreeSet<FactQuery>> {
    let is = |image: &str| is_named(text, image);
    let history = world.history(group);
    let past = Past::of(world, service);
    let mut sources = past.deploys.iter().filter(|deploy| is(deploy.image)).flat_map(|deploy| &deploy.sources);
    if sources.any(|source| !matches!(source, Source::Before(_) | Source::After(_) | Source::Recorded(_)))
        || (group.kind == GroupKind::Database && world.members(group).any(|other| is(other.image())))
        || world.task_log(&service.id).remembered.iter().any(|known| is(&known.image))
        || history.known_here().any(|(id, image)| *id == service.id && is(image))
    {
        return Ok(true);
    }
    let mut wants = BTreeSet::from_iter(world.release_query(group));
    if !world.knows_history(&service.id) {
        wants.insert(FactQuery::Tasks(service.id.clone()));
    }
    if !history.knows_sightings() {
        wants.insert(FactQuery::ExternalDeploys(group.clone()));
    }
    if wants.is_empty() { Ok(false) } else { Err(wants) }
}

/// Describes the newest journal entry that mentions the image `text` for a service, with the author that the entry
/// claims. Returns `None` if no entry read so far mentions the image.
pub(crate) fn claimed_by(world: &World, group: &GroupKey, service: &Service, text: &str) -> Option<String> {
    let history = world.history(group);
    let named = history.newest_first().find(|entry| {
        let Some(plan) = entry.record.as_ref().map(|record| &record.plan) else { return false };
        let mut steps = plan.steps.iter().filter_map(Step::service).filter(|of| *of.id == service.id);
        steps.any(|of| is_named(text, &of.to.image) || is_named(text, &of.from.image))
            || plan.pins_after.as_ref().is_some_and(|pins| pins.contains(text))
    });
    let seen = || history.sightings_of(&service.id).find(|seen| is_named(text, &seen.editable_fields.image));
    let by = |by: &str| if by.is_empty() { "an unnamed operator".to_owned() } else { clean(by) };
    match (named, seen()) {
        (Some(entry), _) => Some(format!("change {} by {}", entry.ticket.name(), by(&entry.ticket.labels.by))),
        (None, Some(seen)) => Some(format!("recorded by {}", by(&seen.by))),
        (None, None) => None,
    }
}
