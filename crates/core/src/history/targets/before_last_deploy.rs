//! Finds what a service had before its last deploy, which is what `docker service rollback` restores. A rollback does
//! not count as a deploy here.

use crate::history::evidence::revisions::{before_relabelling, revision_of, revisions_in};
use crate::history::past::{Past, Template};
use crate::history::{Revision, RollbackTarget, TargetSearch};
use crate::image::registry::FactQuery;
use crate::reference::same;
use crate::timeline::RunVerdict;

/// Returns the revision that the last deploy replaced. Returns `None` if that revision failed, if its spec is no longer
/// available, or if the last deploy was a rollback.
pub(crate) fn before_last_deploy(past: &Past<'_>) -> Option<Revision> {
    if past.has_gone_back() {
        return None;
    }
    let before = before_relabelling(past.service, &revision_of(past, &past.deploys[0])?).or_else(|| {
        let mut earlier = past.deploys.iter().filter(|deploy| deploy.template != Template::Copy(0));
        let before = earlier.find(|deploy| past.copy_of(deploy).is_some() || !same(deploy.image, past.service.image()));
        revision_of(past, before?)
    })?;
    (before.verdict != RunVerdict::FailedHere).then_some(before)
}

/// Returns the revision in Docker's `PreviousSpec`, if the service's last update was a deploy that changed settings but
/// kept the image.
pub(crate) fn before_last_edit(past: &Past<'_>) -> Option<Revision> {
    let before = past.deploys.get(1)?;
    if before.is_previous_spec() && same(before.image, past.service.image()) { before_last_deploy(past) } else { None }
}

/// Extends the rollback target in `search` from the image alone to everything that the last deploy changed, such as
/// environment variables. Meant for a healthy service.
pub(crate) fn widen_to_last_deploy(past: &Past<'_>, search: TargetSearch) -> TargetSearch {
    let Past { world, service, .. } = *past;
    let found = match &search {
        TargetSearch::Needs(_) => return search,
        TargetSearch::Found(way) => Some(way),
        TargetSearch::AlreadyRolledBack(_) | TargetSearch::NoneKnown => None,
    };
    if service.compared.is_some() && !world.knows_history(&service.id) {
        return TargetSearch::Needs([FactQuery::Tasks(service.id.clone())].into());
    }
    let revision = found.and_then(|way| way.revision.as_deref());
    if let Some(before) = before_last_edit(past) {
        // Prefer the journal's target if it has the same revision, because it also knows the matching pins and
        // settings.
        let is_found = revision.is_some_and(|revision| revision.is(service.image(), &before.copy(true)));
        return if is_found { search } else { TargetSearch::Found(Box::new((&before).into())) };
    }
    if let (Some(way), None) = (found, revision)
        && let Some(before) = before_last_deploy(past)
        && same(&before.editable_fields.image, &way.editable_fields.image)
        && revisions_in(past).first().is_some_and(|present| present.has_other_parts(&before))
    {
        return TargetSearch::Found(Box::new(RollbackTarget { revision: Some(Box::new(before)), ..(**way).clone() }));
    }
    search
}
