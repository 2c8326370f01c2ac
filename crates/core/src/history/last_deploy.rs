//! What a service had before its last deploy, which is what `docker service rollback` restores. A rollback is no deploy.

use super::docker_rollback::has_forgotten_rollback;
use super::revisions::before_relabelling;
use super::service_steps::unit_of;
use super::{Revision, RollbackTarget, TargetSearch, revisions};
use crate::image::registry::FactQuery;
use crate::plan::StepState;
use crate::reference::same;
use crate::swarm::{GroupKey, Service};
use crate::timeline::RunVerdict;
use crate::world::World;

/// Returns whether the last write to a service took something back, whoever made it.
pub(crate) fn has_gone_back(world: &World, group: &GroupKey, service: &Service) -> bool {
    if service.rollback().is_some() || (has_forgotten_rollback(world, service) && !service.is_relabelled()) {
        return true;
    }
    for entry in world.history(group).newest_first() {
        let Ok(Some((step, state))) = unit_of(world, group, entry, service) else { continue };
        if state == StepState::Untouched {
            continue;
        }
        let is_rollback = entry.record.as_ref().is_some_and(|record| record.plan.goes_back()) && !step.undoes_rollback;
        let is_last_write = (entry.slot.created..=entry.slot.written).contains(&service.last_update());
        return is_last_write && is_rollback != (state == StepState::RolledBack);
    }
    false
}

/// Returns what the last deploy replaced, unless that had failed.
pub(crate) fn before_last_deploy(world: &World, group: &GroupKey, service: &Service) -> Option<Revision> {
    if has_gone_back(world, group, service) {
        return None;
    }
    let all = revisions(world, group, service);
    let before = before_relabelling(service, all.first()?).or_else(|| all.into_iter().nth(1))?;
    (before.verdict != RunVerdict::FailedHere).then_some(before)
}

/// Returns the previous spec, if the last write was a deploy that kept the image.
pub(crate) fn before_last_edit(world: &World, group: &GroupKey, service: &Service) -> Option<Revision> {
    let keeps_image = same(&service.previous.as_ref()?.image, service.image());
    let is_edited = service.has_new_revision() || service.is_relabelled();
    if keeps_image && is_edited { before_last_deploy(world, group, service) } else { None }
}

/// Turns the search for the previous image of a healthy service into that for all that its last deploy replaced.
pub(crate) fn widen_to_last_deploy(
    world: &World,
    group: &GroupKey,
    service: &Service,
    search: TargetSearch,
) -> TargetSearch {
    let found = match &search {
        TargetSearch::Needs(_) => return search,
        TargetSearch::Found(way) => Some(way),
        TargetSearch::AlreadyRolledBack(_) | TargetSearch::NoneKnown => None,
    };
    if service.compared.is_some() && !world.knows_history(&service.id) {
        return TargetSearch::Needs([FactQuery::Tasks(service.id.clone())].into());
    }
    let revision = found.and_then(|way| way.revision.as_deref());
    if let Some(before) = before_last_edit(world, group, service) {
        // The journal's target also says which pins and settings go with it.
        let is_found = revision.is_some_and(|revision| revision.is(service.image(), &before.copy(true)));
        return if is_found { search } else { TargetSearch::Found(Box::new((&before).into())) };
    }
    if let (Some(way), None) = (found, revision)
        && let Some(before) = before_last_deploy(world, group, service)
        && same(&before.places.image, &way.places.image)
        && revisions(world, group, service).first().is_some_and(|present| present.has_other_parts(&before))
    {
        return TargetSearch::Found(Box::new(RollbackTarget { revision: Some(Box::new(before)), ..(**way).clone() }));
    }
    search
}
