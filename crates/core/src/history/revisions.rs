//! The revisions of a service of which the engine has a copy, and which of them worked.
//!
//! A revision is a task template with its image. The copies are the spec, the previous spec, and the specs of the tasks: five
//! for each slot, so that a crash loop leaves only the first two. Replicas, force counter, policies and labels make no other
//! revision. Ports do, because the engine replaces the tasks for them.

use std::cmp::Reverse;
use std::sync::Arc;

use super::edit_description::{join_parts, part_words};
use super::evidence::{RunVerdict, evidence};
use super::service_steps::{CandidateSource, unit_of};
use crate::image::{apart, same};
use crate::journal::{ExternalDeploy, StepState, sorted_hash};
use crate::plan::ImageStep;
use crate::swarm::world::World;
use crate::swarm::{
    EditableFields, GroupKey, HealthState, OuterParts, PORTS, PartDifference, PartsHash, RestartCondition, Service,
    SpecCopy, Task, TaskState, TemplateParts, UntouchedHash, part_differences, share_slot,
};
use crate::time::Time;

/// What the id of a revision starts with, so that it is not taken for a tag or a change.
pub(super) const ID_PREFIX: &str = "rev-";
/// The number of hexadecimal digits in the id of a revision.
pub(super) const ID_DIGITS: usize = 8;

/// Returns whether a text has the form of a revision's id.
pub(crate) fn is_revision_id(text: &str) -> bool {
    text.strip_prefix(ID_PREFIX)
        .is_some_and(|hex| hex.len() == ID_DIGITS && hex.bytes().all(|digit| digit.is_ascii_hexdigit()))
}

/// A revision, as in the copy that a rollback would restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Revision {
    /// The image, the platforms and the force counter.
    pub places: EditableFields,
    pub source: CandidateSource,
    pub verdict: RunVerdict,
    /// The time at which the service last had it.
    pub last: Option<Time>,
    pub(crate) template: Arc<TemplateParts>,
    /// The hash of the template's text.
    pub(crate) text: UntouchedHash,
    /// `None` if they are unknown, or not known to differ between the two specs.
    pub(crate) outer: Option<OuterParts>,
    /// The number of its tasks that run.
    pub(crate) running: usize,
    /// Unset if only slots that no longer take tasks have it, such as that of a drained node: it may be months old.
    is_recent: bool,
}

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

impl Revision {
    fn new(
        places: &EditableFields,
        source: CandidateSource,
        template: &Arc<TemplateParts>,
        text: &UntouchedHash,
    ) -> Self {
        Self {
            places: places.clone(),
            source,
            verdict: RunVerdict::NotKnown,
            last: None,
            template: Arc::clone(template),
            text: text.clone(),
            outer: None,
            running: 0,
            is_recent: true,
        }
    }

    /// Returns the id by which an operator names it: a hash of its whole template.
    pub fn id(&self) -> String {
        let ports = self.outer.iter().flat_map(|outer| &outer.parts).filter(|part| part.key.path == PORTS);
        // Only the previous spec can have other ports with the same template.
        let ports = ports.filter(|_| self.source == CandidateSource::EnginePrevious);
        let hash = PartsHash::of(self.template.parts.iter().chain(ports));
        format!("{ID_PREFIX}{}", &sorted_hash(&serde_json::json!([hash.as_str(), self.places.image]))[..ID_DIGITS])
    }

    /// Lists the parts, besides the image, in which another revision differs.
    pub(crate) fn differences<'a>(&'a self, to: &'a Self) -> Vec<PartDifference<'a>> {
        let mut all = part_differences(&self.template.parts, &to.template.parts);
        if let (Some(from), Some(to)) = (&self.outer, &to.outer) {
            all.extend(part_differences(&from.parts, &to.parts));
        }
        all
    }

    /// Returns whether another revision differs in more than the image.
    pub fn has_other_parts(&self, other: &Self) -> bool {
        !self.differences(other).is_empty()
    }

    /// Describes the step to another revision: `image 1.0.0 → 1.1.0 · environment DB_URL · secret db_pw_v2 → v3`.
    pub(crate) fn describe_change(&self, to: &Self) -> String {
        let (old, new) = apart(&self.places.image, &to.places.image);
        let image =
            (!same(&self.places.image, &to.places.image)).then(|| ("image".to_owned(), format!("{old} → {new}")));
        let words: Vec<_> = image.into_iter().chain(self.differences(to).iter().map(part_words)).collect();
        join_parts(words.iter().map(|(word, name)| (word.as_str(), name.as_str())))
    }

    /// Returns the names of the parts, besides the image, in which another revision differs: `DB_URL`, `command`.
    pub fn part_names(&self, other: &Self) -> Vec<String> {
        let name = |part: &PartDifference<'_>| match (part_words(part), part.from.and_then(|part| part.referred_name()))
        {
            ((word, name), None) if name.is_empty() => word,
            ((_, name), None) => name,
            ((word, _), Some(_)) => word,
        };
        let mut names: Vec<String> = self.differences(other).iter().map(name).collect();
        names.dedup();
        names
    }

    /// Returns the hashes by which its copy is found again.
    pub(crate) fn copy(&self, with_outer: bool) -> SpecCopy {
        SpecCopy {
            template: PartsHash::of(&self.template.parts),
            outer: self.outer.as_ref().filter(|_| with_outer).map(|outer| PartsHash::of(&outer.parts)),
            text: Some(self.text.clone()),
        }
    }

    /// Returns whether it has this image and these parts.
    pub(crate) fn is(&self, image: &str, copy: &SpecCopy) -> bool {
        let own = self.copy(copy.outer.is_some());
        same(image, &self.places.image) && (own.template, own.outer) == (copy.template.clone(), copy.outer.clone())
    }

    /// Returns whether a console or `pinnace record` observed this revision.
    pub(super) fn is_seen_in(&self, seen: &ExternalDeploy) -> bool {
        seen.template.as_ref() == Some(&self.text) && same(&seen.places.image, &self.places.image)
    }

    fn is_of(&self, task: &Task) -> bool {
        let has_parts = || task.parts.as_ref().is_some_and(|template| template.parts == self.template.parts);
        (task.image == self.places.image || same(&task.image, &self.places.image))
            && (task.rest.as_deref() == Some(&self.text) || has_parts())
    }

    /// Takes its copy from a task, unless it has the same already.
    fn copy_from(&mut self, task: &Task) {
        let Some((template, text)) = task.parts.as_ref().zip(task.rest.as_deref()) else { return };
        let is_same = *text == self.text
            && task.image == self.places.image
            && task.places.platforms.value == self.places.platforms.value
            && task.places.force_count() == self.places.force_count();
        if !is_same {
            (self.template, self.text) = (Arc::clone(template), text.clone());
            (self.places, self.source) = ((*task.places).clone(), CandidateSource::OldTask);
        }
    }
}

/// Lists the revisions of a service: the present one, then the others, the newest first. Empty until its tasks were read.
pub fn revisions(world: &World, group: &GroupKey, service: &Service) -> Vec<Revision> {
    let Some(template) = world.template(service).filter(|_| world.knows_history(&service.id)) else {
        return Vec::new();
    };
    let mut all: Vec<(Revision, Vec<&Task>)> =
        of_specs(service, template).into_iter().map(|one| (one, Vec::new())).collect();
    let mut tasks: Vec<&Task> = world.tasks(&service.id).iter().collect();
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
    let mut replaced = None;
    for (at, (revision, tasks)) in all.iter_mut().enumerate() {
        weigh(revision, tasks, world, group, service);
        if at >= in_specs {
            let is_in_use = |task: &&Task| newest.iter().any(|other| share_slot(service, task, other));
            revision.is_recent = revision.running > 0 || tasks.iter().any(is_in_use);
            revision.last = replaced.or(service.last_update());
        }
        // The first task of a revision that is still listed was made when the one before was replaced, or later.
        let first = tasks.last().and_then(|task| task.created).into_iter().chain(revision.last);
        replaced = first.chain(service.last_update()).min();
    }
    all.into_iter().map(|(revision, _)| revision).collect()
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

/// Judges a revision by its tasks, and chooses the copy with which the most of them stay.
fn weigh(revision: &mut Revision, tasks: &[&Task], world: &World, group: &GroupKey, service: &Service) {
    let has_failed = |task: &&Task| {
        let ended =
            task.state == TaskState::Complete && service.restart == RestartCondition::Any && !service.mode.is_job();
        ended || (!task.error.is_empty() && !task.was_interrupted())
    };
    let good = world.good_tasks(service, tasks);
    let runs = |task: &&&Task| task.state == TaskState::Running && task.desired == TaskState::Running;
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
    revision.verdict = match (good.is_empty(), tasks.iter().any(has_failed)) {
        (false, _) => RunVerdict::Ran,
        (true, true) => RunVerdict::FailedHere,
        (true, false) if revision.source == CandidateSource::Now => RunVerdict::NotKnown,
        (true, false) => remembered(revision, world, group, service),
    };
}

/// Judges a revision whose tasks say nothing: by what this process saw, by the journal, or by its image.
fn remembered(revision: &Revision, world: &World, group: &GroupKey, service: &Service) -> RunVerdict {
    let image = &revision.places.image;
    let of_journal = || {
        world.history(group).newest_first().find_map(|entry| {
            let (step, state) = unit_of(world, group, entry, service).ok()??;
            let restore = step.restore()?;
            let failed = restore.origin_failed && revision.is(&step.from.image, &restore.from.copy);
            let ran = state == StepState::Done && revision.is(&step.to.image, &restore.to.copy);
            (failed || ran).then_some(ran)
        })
    };
    let of_records = || {
        let history = world.history(group);
        let is_seen = |seen: &ExternalDeploy| seen.service_id == service.id && revision.is_seen_in(seen);
        // A change knows a spec by the hash of all of it, which only the previous spec can be compared with.
        let previous = service.compared.as_ref().filter(|_| revision.source == CandidateSource::EnginePrevious);
        let is_done = |(step, state): (&ImageStep, StepState)| {
            let has_spec =
                previous.is_some_and(|specs| specs.previous_rest == step.rest) && same(image, &step.to.image);
            has_spec && state == StepState::Done && step.restore().is_none()
        };
        let mut steps = history.newest_first().filter_map(|entry| unit_of(world, group, entry, service).ok()?);
        (history.sightings().any(is_seen) || steps.any(is_done)).then_some(true)
    };
    let of_image =
        || (!same(image, service.image()) && evidence(world, group, service, image).has_failed()).then_some(false);
    let was_well = world.memory().was_well(&service.id, &revision.text, image);
    match was_well.or_else(of_journal).or_else(of_records).or_else(of_image) {
        Some(true) => RunVerdict::Ran,
        Some(false) => RunVerdict::FailedHere,
        None => RunVerdict::NotKnown,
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

/// Returns whether a service is in trouble, and not only because one of its nodes is down or drained.
pub(crate) fn has_own_trouble(world: &World, service: &Service) -> bool {
    world.health(&service.id).is_some_and(|health| {
        let by_node =
            health.state == HealthState::NodeDown || (health.state == HealthState::Pending && !health.left.is_empty());
        health.state.is_trouble() && !by_node
    })
}

/// Returns the last revision that worked, among all of a service. Without one that is proven, it is the previous spec unless
/// that failed: a crash loop soon pushes the proof out of the task history.
pub(crate) fn last_good(all: &[Revision]) -> Option<&Revision> {
    let others = all.get(1..)?;
    let unproven = others
        .first()
        .filter(|one| one.source == CandidateSource::EnginePrevious && one.verdict == RunVerdict::NotKnown);
    others.iter().find(|one| one.verdict == RunVerdict::Ran && one.is_recent).or(unproven)
}

/// Returns the revision whose other parts a rollback to an image offers: the last one with that image, else the last of all.
/// One that failed is not offered.
pub fn offered<'a>(all: &'a [Revision], image: &str) -> Option<&'a Revision> {
    let others = || all.iter().skip(1).filter(|one| one.verdict != RunVerdict::FailedHere && one.is_recent);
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
        at: good.last,
    })
}
