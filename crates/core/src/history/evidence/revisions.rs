//! Lists the revisions of a service that can still be restored, each with a verdict on whether it worked.

use std::collections::HashMap;

use crate::history::evidence::of_revision;
use crate::history::past::{Deploy, Past, Template};
use crate::history::{CandidateSource, DockerRollback, Revision};
use crate::reference::same;
use crate::swarm::{HealthState, Service};
use crate::timeline::{Clue, RunVerdict};
use crate::world::World;

/// Lists a service's restorable revisions (task templates), each with whether it is known to have worked. The current
/// revision comes first, then the others, newest first. Empty until the service's tasks have been read.
pub fn revisions(world: &World, service: &Service) -> Vec<Revision> {
    revisions_in(&Past::of(world, service))
}

pub(in crate::history) fn revisions_in(past: &Past<'_>) -> Vec<Revision> {
    let mut order: Vec<usize> = (0..past.copies.len()).collect();
    order.sort_by_key(|at| {
        past.deploys.iter().position(|deploy| deploy.template == Template::Copy(*at)).unwrap_or(usize::MAX)
    });
    judged(past, &order)
}

/// Lists a service's revisions, each with whether it is known to have worked. The order is that of `Past::copies`, so
/// the index in a `Template::Copy` is also an index into the result.
pub(in crate::history) fn revisions_by_copy(past: &Past<'_>) -> Vec<Revision> {
    judged(past, &(0..past.copies.len()).collect::<Vec<_>>())
}

/// Returns the revision (task template) that a deploy set, and whether it is known to have worked. Returns `None` if no
/// copy of the revision is left.
pub(crate) fn revision_of(past: &Past<'_>, deploy: &Deploy<'_>) -> Option<Revision> {
    let Template::Copy(at) = deploy.template else { return None };
    judged(past, &[at]).pop()
}

fn judged(past: &Past<'_>, copies: &[usize]) -> Vec<Revision> {
    let rollback = DockerRollback::of(past.world, &past.group, past.service);
    let clues: HashMap<&str, Clue> =
        past.world.timeline(past.service).clues().into_iter().map(|(task, clue)| (&*task.id, clue)).collect();
    let mut all = Vec::new();
    for &at in copies {
        let mut revision = past.copies[at].revision.clone();
        let listed = past.copies[at].tasks.iter().filter_map(|task| clues.get(&*task.id)).copied().collect();
        let evidence = of_revision(past, at, listed);
        revision.is_proven = evidence.verdict == RunVerdict::Ran;
        revision.lacked_image = evidence.was_missing;
        revision.verdict = if evidence.likely_ran { RunVerdict::Ran } else { evidence.verdict };
        if at > 0 {
            revision.is_rolled_back = rollback.as_ref().is_some_and(|rollback| rollback.took_out(&revision));
            revision.last = past
                .deploys
                .iter()
                .find(|deploy| deploy.template == Template::Copy(at))
                .and_then(|deploy| deploy.until);
        }
        all.push(revision);
    }
    all
}

/// Returns the previous spec as a revision if it differs from the current spec only in its labels. Such a spec has no
/// tasks of its own, so `revisions` does not list it.
pub(in crate::history) fn before_relabelling(service: &Service, present: &Revision) -> Option<Revision> {
    let specs = service.compared.as_ref()?;
    service.is_relabelled().then(|| Revision {
        outer: Some(specs.previous.outer.clone()),
        source: CandidateSource::EnginePrevious,
        last: service.last_update(),
        ..present.clone()
    })
}

/// True if the service is unhealthy and its current revision may be the cause. An unavailable node does not count, and
/// neither does a rollout whose new tasks are running.
pub(crate) fn is_failing(world: &World, service: &Service, present: &Revision) -> bool {
    world.is_unsettled(service)
        && match present.verdict {
            RunVerdict::FailedHere => true,
            RunVerdict::NotKnown if present.running == 0 => true,
            _ => has_own_trouble(world, service),
        }
}

/// True if a service is unhealthy, and not merely because a node is down or drained, or because Docker keeps restarting
/// a completed one-off service.
pub(crate) fn has_own_trouble(world: &World, service: &Service) -> bool {
    world.health(&service.id).is_some_and(|health| {
        let by_node =
            health.state == HealthState::NodeDown || (health.state == HealthState::Pending && !health.left.is_empty());
        health.state.is_trouble() && !by_node && !health.repeats()
    })
}

/// Chooses the revision whose other settings the operator may restore when rolling back to `image`. This is the newest
/// earlier revision with that image, or else the newest with any image. Only recent revisions that neither failed nor
/// were rolled back are considered.
///
/// Returns `None` if the chosen revision has the same settings as the current revision.
pub fn offered<'a>(all: &'a [Revision], image: &str) -> Option<&'a Revision> {
    let others = || {
        all.iter().skip(1).filter(|revision| {
            revision.verdict != RunVerdict::FailedHere && revision.is_recent && !revision.is_rolled_back
        })
    };
    let with_image = others().find(|revision| same(image, &revision.editable_fields.image));
    with_image.or_else(|| others().next()).filter(|revision| all[0].has_other_parts(revision))
}
