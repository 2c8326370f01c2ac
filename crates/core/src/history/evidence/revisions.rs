//! The revisions of a service of which there is a copy, each with its verdict.

use std::collections::HashMap;

use crate::history::evidence::of_revision;
use crate::history::past::{Deploy, Past, Source, Template};
use crate::history::{CandidateSource, DockerRollback, Revision};
use crate::reference::same;
use crate::swarm::{HealthState, Service};
use crate::time::Time;
use crate::timeline::{Clue, RunVerdict};
use crate::world::World;

/// What changed in a failing service since the last revision that worked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RevisionChange {
    /// The difference: `image 1.0.0 → 1.1.0 · environment DB_URL`.
    pub words: String,
    /// Set if more than the image changed.
    pub has_parts: bool,
    /// The time at which that revision was replaced.
    pub at: Option<Time>,
}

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

/// Returns the last revision that worked, among all of a service. Without one that is proven, it is the previous spec unless
/// that failed: a crash loop soon pushes the proof out of the task history.
pub(crate) fn last_good(all: &[Revision]) -> Option<&Revision> {
    let others = all.get(1..)?;
    let unproven = others.first().filter(|revision| {
        revision.source == CandidateSource::EnginePrevious && revision.verdict == RunVerdict::NotKnown
    });
    let ran = others.iter().filter(|revision| revision.verdict == RunVerdict::Ran && revision.is_recent);
    ran.chain(unproven).find(|revision| !revision.is_rolled_back)
}

/// Returns the revision that a failing service would go back to, if the next write may take its last copy: a crash loop pushes its
/// tasks out.
pub(crate) fn only_in_previous_spec(past: &Past<'_>) -> Option<Revision> {
    let before = past.deploys.get(1).filter(|before| before.is_previous_spec() && past.service.has_new_revision())?;
    let all = revisions_in(past);
    let present = all.first().filter(|present| is_failing(past.world, past.service, present))?;
    let good = last_good(&all).filter(|good| Some(*good) == all.get(1))?;
    let is_kept = before.sources.iter().any(|source| match source {
        Source::Release(..) => true,
        Source::Before(_) | Source::After(_) | Source::Recorded(_) => !present.has_other_parts(good),
        _ => false,
    });
    (!is_kept).then(|| good.clone())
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

/// Describes what changed in a failing service since the last revision that worked; `None` if it is well, or that is not known.
pub fn changed_since_good(world: &World, service: &Service) -> Option<RevisionChange> {
    let all = if world.is_unsettled(service) { revisions(world, service) } else { Vec::new() };
    let present = all.first().filter(|present| is_failing(world, service, present))?;
    let good = last_good(&all)?;
    Some(RevisionChange {
        words: good.describe_change(present),
        has_parts: good.has_other_parts(present),
        // A release knows when it worked, and not when it was replaced.
        at: good.last.filter(|_| !matches!(good.source, CandidateSource::Release(_))),
    })
}
