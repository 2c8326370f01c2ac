//! The revisions of a service of which there is a copy, each with its verdict.

use std::collections::HashMap;

use crate::history::evidence::of_revision;
use crate::history::past::{Deploy, Past, Template};
use crate::history::{CandidateSource, DockerRollback, Revision};
use crate::reference::same;
use crate::swarm::{HealthState, Service};
use crate::timeline::{Clue, RunVerdict};
use crate::world::World;

/// Lists the revisions of a service: the present one, then the others, the newest first. Empty until its tasks were read.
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

/// Lists them by the indexes of their copies.
pub(in crate::history) fn revisions_by_copy(past: &Past<'_>) -> Vec<Revision> {
    judged(past, &(0..past.copies.len()).collect::<Vec<_>>())
}

/// Returns the revision of a deploy, if there is a copy of it.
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

/// Returns the previous spec if only its labels differ. It has no tasks of its own, so the revisions of the service do not list it.
pub(in crate::history) fn before_relabelling(service: &Service, present: &Revision) -> Option<Revision> {
    let specs = service.compared.as_ref()?;
    service.is_relabelled().then(|| Revision {
        outer: Some(specs.previous.outer.clone()),
        source: CandidateSource::EnginePrevious,
        last: service.last_update(),
        ..present.clone()
    })
}

/// Returns whether a service may owe its trouble to its present revision. A node that is away is a cause of its own, and a rollout
/// whose new tasks run is no trouble.
pub(crate) fn is_failing(world: &World, service: &Service, present: &Revision) -> bool {
    world.is_unsettled(service)
        && match present.verdict {
            RunVerdict::FailedHere => true,
            RunVerdict::NotKnown if present.running == 0 => true,
            _ => has_own_trouble(world, service),
        }
}

/// Returns whether a service is in trouble, and not only because one of its nodes is down or drained, or its manager repeats it.
pub(crate) fn has_own_trouble(world: &World, service: &Service) -> bool {
    world.health(&service.id).is_some_and(|health| {
        let by_node =
            health.state == HealthState::NodeDown || (health.state == HealthState::Pending && !health.left.is_empty());
        health.state.is_trouble() && !by_node && !health.repeats()
    })
}

/// Returns the revision whose other parts a rollback to an image offers: the last one with that image, else the last of all.
/// One that failed or was rolled back is not offered.
pub fn offered<'a>(all: &'a [Revision], image: &str) -> Option<&'a Revision> {
    let others = || {
        all.iter().skip(1).filter(|revision| {
            revision.verdict != RunVerdict::FailedHere && revision.is_recent && !revision.is_rolled_back
        })
    };
    let with_image = others().find(|revision| same(image, &revision.editable_fields.image));
    with_image.or_else(|| others().next()).filter(|revision| all[0].has_other_parts(revision))
}
