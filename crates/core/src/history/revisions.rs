//! The revisions of a service of which there is a copy: the spec, the previous spec, the specs of the tasks, and releases. The engine
//! keeps five tasks for each slot, so a crash loop leaves of those only the one that this process has rescued.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use super::evidence::of_revision;
use crate::history::{CandidateSource, DockerRollback, Revision};
use crate::reference::same;
use crate::swarm::{GroupKey, HealthState, PORTS, PartDifference, Service, Task, TemplateParts, share_slot};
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
pub fn revisions(world: &World, group: &GroupKey, service: &Service) -> Vec<Revision> {
    let Some(template) = world.template(service).filter(|_| world.knows_history(&service.id)) else {
        return Vec::new();
    };
    let mut all: Vec<(Revision, Vec<&Task>)> =
        of_specs(service, template).into_iter().map(|one| (one, Vec::new())).collect();
    let mut tasks: Vec<&Task> = world.tasks(&service.id).iter().collect();
    let rescued = world.task_log(&service.id).endangered(world.heard.unwrap_or_default());
    tasks.extend(rescued.filter(|rescued| world.tasks(&service.id).iter().all(|task| task.id != rescued.id)));
    tasks.sort_by_key(|task| Reverse(task.created));
    let in_specs = all.len();
    for task in tasks {
        let Some((template, text)) = task.parts.as_ref().zip(task.rest.as_deref()) else { continue };
        // Only its age tells which ports a task has.
        let is_older = task.created < service.last_update();
        let mut matching = all.iter().enumerate().filter(|(_, (one, _))| one.is_of(task)).map(|(at, _)| at);
        match if is_older { matching.next_back() } else { matching.next() } {
            Some(at) => all[at].1.push(task),
            None => all.push((Revision::new(&task.places, CandidateSource::OldTask, template, text), vec![task])),
        }
    }
    let newest: Vec<&Task> = all.iter().take(in_specs).flat_map(|(_, tasks)| tasks.iter().copied()).collect();
    let rollback = DockerRollback::of(world, group, service);
    let clues: HashMap<&str, Clue> =
        world.timeline(service).clues().into_iter().map(|(task, clue)| (&*task.id, clue)).collect();
    let mut replaced = None;
    for (at, (revision, tasks)) in all.iter_mut().enumerate() {
        choose_copy(revision, tasks);
        let listed = tasks.iter().filter_map(|task| clues.get(&*task.id)).copied().collect();
        judge(world, group, service, revision, listed);
        revision.is_rolled_back = at > 0 && rollback.as_ref().is_some_and(|rollback| rollback.took_out(revision));
        if at >= in_specs {
            let is_in_use = |task: &&Task| newest.iter().any(|other| share_slot(service, task, other));
            revision.is_recent = revision.running > 0 || tasks.iter().any(is_in_use);
            revision.last = replaced.or(service.last_update());
        }
        // The first task of a revision that is still listed was made when the one before was replaced, or later.
        let first = tasks.last().and_then(|task| task.created).into_iter().chain(revision.last);
        replaced = first.chain(service.last_update()).min();
    }
    let mut all = all.into_iter().map(|(revision, _)| revision).collect();
    add_released(world, group, service, &mut all);
    all
}

fn judge(world: &World, group: &GroupKey, service: &Service, revision: &mut Revision, listed: Vec<Clue>) {
    let past = of_revision(world, group, service, revision, listed);
    revision.is_proven = past.verdict == RunVerdict::Ran;
    revision.lacked_image = past.was_missing;
    revision.verdict = if past.likely_ran { RunVerdict::Ran } else { past.verdict };
}

/// Adds the revisions that only releases have, and gives those of tasks the ports and labels that they had.
fn add_released(world: &World, group: &GroupKey, service: &Service, all: &mut Vec<Revision>) {
    let releases = world.releases(group);
    let Some(present) = releases.present(&service.name) else { return };
    let rollback = DockerRollback::of(world, group, service);
    for revision in all.iter_mut().filter(|revision| revision.source != CandidateSource::OldTask) {
        revision.outer.get_or_insert_with(|| present.content.outer.clone());
    }
    for (release, spec) in releases.targets(&service.name) {
        let source = CandidateSource::Release(release.number);
        let outer = Some(spec.content.outer.clone());
        all.retain(|revision| revision.is_recent || !revision.is_in(spec));
        if let Some(known) = all.iter_mut().find(|revision| revision.is_in(spec)) {
            if known.outer.is_none() {
                known.source = source;
                known.outer = outer;
            }
            continue;
        }
        let copy = Revision::new(&spec.places, source, &spec.content.template, &spec.content.text);
        let mut revision = Revision { outer, last: release.reached, ..copy };
        judge(world, group, service, &mut revision, Vec::new());
        revision.is_rolled_back = rollback.as_ref().is_some_and(|rollback| rollback.took_out(&revision));
        all.push(revision);
    }
}

/// Returns the revision of the spec, and that of the previous spec if it is another one.
fn of_specs(service: &Service, template: &Arc<TemplateParts>) -> Vec<Revision> {
    let mut present = Revision::new(&service.places, CandidateSource::Now, template, &service.template);
    let Some(places) = &service.previous else { return vec![present] };
    let mut previous = Revision::new(places, CandidateSource::EnginePrevious, template, &service.template);
    previous.last = service.last_update();
    if let Some(specs) = &service.compared {
        (previous.template, previous.text) = (Arc::clone(&specs.previous.template), specs.previous.text.clone());
        (present.outer, previous.outer) = (Some(specs.present.outer.clone()), Some(specs.previous.outer.clone()));
    }
    let replaces_tasks = |part: &PartDifference<'_>| part.key.is_in_template() || part.key.path == PORTS;
    let is_other = !same(&places.image, service.image()) || present.differences(&previous).iter().any(replaces_tasks);
    std::iter::once(present).chain(is_other.then_some(previous)).collect()
}

/// Returns the previous spec if only its labels differ. It has no tasks of its own, so the revisions of the service do not list it.
pub(super) fn before_relabelling(service: &Service, present: &Revision) -> Option<Revision> {
    let specs = service.compared.as_ref()?;
    service.is_relabelled().then(|| Revision {
        outer: Some(specs.previous.outer.clone()),
        source: CandidateSource::EnginePrevious,
        last: service.last_update(),
        ..present.clone()
    })
}

/// Chooses the copy with which the most tasks of a revision stay.
fn choose_copy(revision: &mut Revision, tasks: &[&Task]) {
    let runs = |task: &&&Task| task.is_up();
    let running: Vec<&&Task> = tasks.iter().filter(runs).collect();
    revision.running = running.len();
    if revision.source != CandidateSource::Now {
        // The newest come first, and win a draw. A few are enough to choose from.
        let peers = |task: &Task| {
            running.iter().filter(|other| (&other.rest, &other.places) == (&task.rest, &task.places)).count()
        };
        if let Some(task) = running.iter().take(20).rev().max_by_key(|task| peers(task)) {
            revision.copy_from(task);
        }
    }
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
    let unproven = others
        .first()
        .filter(|one| one.source == CandidateSource::EnginePrevious && one.verdict == RunVerdict::NotKnown);
    let ran = others.iter().filter(|one| one.verdict == RunVerdict::Ran && one.is_recent);
    ran.chain(unproven).find(|one| !one.is_rolled_back)
}

/// Returns the revision whose other parts a rollback to an image offers: the last one with that image, else the last of all.
/// One that failed or was rolled back is not offered.
pub fn offered<'a>(all: &'a [Revision], image: &str) -> Option<&'a Revision> {
    let others = || {
        all.iter().skip(1).filter(|one| one.verdict != RunVerdict::FailedHere && one.is_recent && !one.is_rolled_back)
    };
    let with_image = others().find(|one| same(image, &one.places.image));
    with_image.or_else(|| others().next()).filter(|one| all[0].has_other_parts(one))
}

/// Describes what changed in a failing service since the last revision that worked; `None` if it is well, or that is not known.
pub fn changed_since_good(world: &World, group: &GroupKey, service: &Service) -> Option<RevisionChange> {
    let all = if world.is_unsettled(service) { revisions(world, group, service) } else { Vec::new() };
    let present = all.first().filter(|present| is_failing(world, service, present))?;
    let good = last_good(&all)?;
    Some(RevisionChange {
        words: good.describe_change(present),
        has_parts: good.has_other_parts(present),
        // A release knows when it worked, and not when it was replaced.
        at: good.last.filter(|_| !matches!(good.source, CandidateSource::Release(_))),
    })
}
