//! Rollback candidates: every image that a service is known to have had, newest first, then
//! immutable tags of its repository.
//!
//! The sources are the journal's changes, the observations of consoles and `pinnace record`, the service's task history
//! and the engine's previous spec. Each image has one entry: identified by its digest if known, else by its text.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::history::ran_on;
use crate::history::service_steps::{THIS_MACHINE, replaced_images};
use crate::history::{CandidateSource, RollbackTarget, ServiceChangeEntry, steps};
use crate::history::{ImageRunOutcome, RunVerdict, did_run, evidence, run_time};
use crate::image::{Digest, ImageRef, digest_of, same};
use crate::image_tag::{constancy, family};
use crate::journal::{ChangeEntry, ExternalEvent, ExternalEventKind, UnitState};
use crate::registry::FactQuery;
use crate::registry::Facts;
use crate::registry::tags;
use crate::shared_code::SharedSort as _;
use crate::swarm::GroupKey;
use crate::swarm::with_image;
use crate::swarm::{EditableFields, Service, Task, TaskState};
use crate::time::Time;
use crate::world::World;

/// The maximum number of changes that are searched.
pub const CHANGES: usize = 50;
/// The maximum number of tags that are offered.
const TAGS: usize = 50;

/// A rollback candidate: an image that a service may go back to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackCandidate {
    /// The values of the editable fields that a rollback restores.
    pub places: EditableFields,
    /// The image's digest; `None` if only a tag is known.
    pub digest: Option<Digest>,
    /// The source of this knowledge.
    pub source: CandidateSource,
    /// The time at which the service is last known to have had the image; for a tag that it never had, the build time.
    pub last: Option<Time>,
    /// The outcome of its run in the service.
    pub fared: ImageRunOutcome,
    /// The host names of the nodes that are known to have run it.
    pub nodes: Vec<String>,
    /// Set on the image that the spec has now.
    pub is_now: bool,
}

/// Lists the rollback candidates: first every image that the service is known to have had, in the order of [`known`],
/// then immutable tags of the same families, those of the current family first.
pub fn earlier(world: &World, group: &GroupKey, service: &Service, facts: &Facts, now: Time) -> Vec<RollbackCandidate> {
    let mut all = known(world, group, service, now);
    let offered = offered(service, facts, &all);
    all.extend(offered);
    all
}

/// Returns the queries that are needed before the list of candidates is complete. Queries about a
/// single candidate are in [`wants_of`].
pub fn queries(world: &World, group: &GroupKey, service: &Service, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    if !world.knows_journal() {
        wants.insert(FactQuery::Journal);
    }
    let history = world.history(group);
    let unread = |entry: &&ChangeEntry| entry.record.is_none() && !history.is_gone(entry);
    let records = history.newest_first().take(CHANGES).filter(unread);
    wants.extend(records.map(|entry| FactQuery::Record(entry.slot.change.clone())));
    if !history.knows_sightings() {
        wants.insert(FactQuery::ExternalDeploys(group.clone()));
    }
    if !world.knows_history(&service.id) {
        wants.insert(FactQuery::Tasks(service.id.clone()));
    }
    if let Ok(image) = ImageRef::parse(service.image())
        && !facts.tags(image.repository()).answered()
    {
        wants.insert(FactQuery::Tags(image.repository().to_owned()));
    }
    wants
}

/// Returns the queries for one candidate: the image's availability, and the build time of a tag that never ran here.
pub fn wants_of(one: &RollbackCandidate, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    let Ok(image) = ImageRef::parse(&one.places.image) else { return wants };
    if !facts.image(&image.text).answered() {
        wants.insert(FactQuery::Image(image.text.clone()));
    }
    if let (CandidateSource::Registry, Some(digest)) = (&one.source, &one.digest)
        && !facts.image_info(&image.by_digest(digest)).answered()
    {
        wants.insert(FactQuery::ImageInfo(image.by_digest(digest)));
    }
    wants
}

/// Lists every image that the service is known to have had: the current one first, then those that ran, those that ran
/// and failed later, those of which nothing is known and those that failed, each newest first.
pub fn known(world: &World, group: &GroupKey, service: &Service, now: Time) -> Vec<RollbackCandidate> {
    let judged = |trace: RunEvidence| trace.judged(world, group, service);
    let mut all: Vec<RollbackCandidate> = traces(world, group, service, now).into_iter().map(judged).collect();
    all.shared_sort_by_key(|one| (!one.is_now, one.fared.rank(), std::cmp::Reverse(one.last)));
    all
}

/// Returns whether the service is known to have had another image than the present one. Nothing is weighed for it, so
/// that it can be asked for every frame.
pub fn had_others(world: &World, group: &GroupKey, service: &Service, now: Time) -> bool {
    traces(world, group, service, now).iter().any(|trace| !same(&trace.places.image, service.image()))
}

/// Returns the images that the service had before the present one, the last first. Nothing is weighed for it.
pub(super) fn replaced_targets(world: &World, group: &GroupKey, service: &Service) -> Vec<RollbackTarget> {
    let mut traces = traces(world, group, service, world.heard.unwrap_or_default());
    traces.retain(|trace| !same(&trace.places.image, service.image()));
    traces.shared_sort_by_key(|trace| std::cmp::Reverse(trace.until));
    let target = |trace: RunEvidence| RollbackTarget {
        places: trace.places,
        source: trace.source,
        undoes: None,
        at: trace.until,
    };
    traces.into_iter().map(target).collect()
}

/// Collects what is known of each image that the service had.
fn traces(world: &World, group: &GroupKey, service: &Service, now: Time) -> Vec<RunEvidence> {
    let mut traces = EvidenceList { list: Vec::new() };
    let since = service.update.as_ref().and_then(|update| update.started).or(service.updated);
    let first = traces.note(&service.places, CandidateSource::Now);
    first.until = Some(now);
    let (steps, _) = steps(world, group, service);
    traces.journal(&steps, service, since, now);
    traces.sightings(world, group, service);
    if let Some(previous) = &service.previous {
        let trace = traces.note(previous, CandidateSource::EnginePrevious);
        trace.until = trace.until.max(since);
    }
    for task in world.tasks(&service.id) {
        traces.task(task, service, since, now);
    }
    for (image, at) in replaced_images(world, service) {
        let source = CandidateSource::Seen(THIS_MACHINE.to_owned());
        let trace = traces.note(&with_image(&service.places, image, None), source);
        trace.until = trace.until.max(Some(at));
    }
    for trace in &mut traces.list {
        trace.until = trace.until.max(world.memory().last_in_spec(&service.id, &trace.places.image));
        let ends = world.events().iter().filter_map(|event| replaced_by(event, service));
        let end = ends.filter(|(image, _)| same(image, &trace.places.image)).map(|(_, at)| at).max();
        trace.until = trace.until.max(end);
    }
    traces.list
}

/// Returns the image that a deploy by another client replaced in a service, with the time; `None` for other events.
fn replaced_by<'a>(event: &'a ExternalEvent, service: &Service) -> Option<(&'a str, Time)> {
    match &event.what {
        // Otherwise the time is that at which it was noticed.
        ExternalEventKind::Deployed { service_id, from, .. } if *service_id == service.id && !event.is_seen_time => {
            Some((from, event.at))
        }
        _ => None,
    }
}

/// Lists immutable tags of the repository that are not in `known`.
fn offered(service: &Service, facts: &Facts, known: &[RollbackCandidate]) -> Vec<RollbackCandidate> {
    let Ok(runs) = ImageRef::parse(service.image()) else { return Vec::new() };
    let Some(listed) = facts.tags(runs.repository()).known() else { return Vec::new() };
    // Only families that the service had are offered: no other major version and no other base system.
    let had = known.iter().filter_map(|one| ImageRef::parse(&one.places.image).ok()?.tag);
    let families: BTreeSet<String> = had.map(|tag| family(&tag)).collect();
    let kin = |name: &String| families.is_empty() || families.contains(&family(name));
    let names: Vec<String> =
        listed.names.iter().filter(|name| !constancy(name).floats() && kin(name)).cloned().collect();
    let source = tags::CandidateInput {
        repository: runs.repository(),
        names: Some(&names),
        is_cut: listed.cut,
        runs: std::slice::from_ref(&runs),
        ran: &[],
        failed: &[],
        proposals: &[],
        facts,
    };
    let row = |tag: tags::TagCandidate| {
        let image = ImageRef::parse(&tag.text).ok()?;
        let text = tag.digest.as_ref().map_or_else(|| image.text.clone(), |digest| image.pinned(digest));
        let bare = |one: &RollbackCandidate| one.places.image.split('@').next() == Some(&image.text);
        let is_known =
            |one: &RollbackCandidate| if tag.digest.is_some() { same(&one.places.image, &text) } else { bare(one) };
        if known.iter().any(is_known) {
            return None;
        }
        let platforms = facts.image(&image.text).known().and_then(|fact| fact.platforms.as_deref());
        Some(RollbackCandidate {
            places: with_image(&service.places, &text, platforms),
            digest: tag.digest,
            source: CandidateSource::Registry,
            last: tag.created,
            fared: ImageRunOutcome::Never,
            nodes: Vec::new(),
            is_now: false,
        })
    };
    // To roll back, an older version is more likely meant than a newer one.
    let present = ImageRef::parse(service.image()).ok().and_then(|image| image.tag).unwrap_or_default();
    let mut rows: Vec<_> = tags::candidates(&source).into_iter().filter_map(row).take(TAGS).collect();
    rows.shared_sort_by_key(|row| is_newer(&row.places.image, &present));
    rows
}

/// Returns whether the tag of an image has a higher version than another tag.
fn is_newer(image: &str, than: &str) -> bool {
    let numbers = |tag: &str| -> Vec<u64> {
        tag.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect()
    };
    let tag = ImageRef::parse(image).ok().and_then(|image| image.tag).unwrap_or_default();
    numbers(&tag) > numbers(than)
}

/// The collected evidence of one image in a service.
struct RunEvidence {
    places: EditableFields,
    source: CandidateSource,
    from: Option<Time>,
    until: Option<Time>,
    span: Option<Duration>,
}

/// The evidence of all images. The first source that names an image becomes its source, so the best source comes first.
struct EvidenceList {
    list: Vec<RunEvidence>,
}

impl EvidenceList {
    fn note(&mut self, places: &EditableFields, source: CandidateSource) -> &mut RunEvidence {
        let known = self.list.iter().position(|trace| same(&trace.places.image, &places.image));
        let at = known.unwrap_or_else(|| {
            let places = places.clone();
            self.list.push(RunEvidence { places, source: source.clone(), from: None, until: None, span: None });
            self.list.len() - 1
        });
        let trace = &mut self.list[at];
        // The current image is listed with its origin, not with the spec as its source.
        if trace.source == CandidateSource::Now {
            trace.source = source;
        }
        trace
    }

    /// Adds the changes of the journal, newest first: each started the run of one image and ended that of another. `since` is
    /// the time of the last update.
    fn journal(&mut self, steps: &[ServiceChangeEntry<'_>], service: &Service, since: Option<Time>, now: Time) {
        // The spec's images with their ends, then that which the next newer change replaced.
        let previous = service.previous.as_ref().map(|previous| (previous.image.as_str(), since));
        let mut ends: Vec<(&str, Option<Time>)> = [(service.image(), Some(now))].into_iter().chain(previous).collect();
        for step in steps {
            let at = step.at();
            let source = || CandidateSource::Change(step.entry.slot.change.clone());
            let after = self.note(&step.after, source());
            if matches!(step.state, UnitState::Done) {
                // Where another client brought a further image in between, the end is not known.
                after.was(at, ends.iter().find(|(image, _)| same(image, &step.after.image)).and_then(|(_, end)| *end));
                ends = vec![(&step.before.image, at)];
            } else {
                after.until = after.until.max(at);
            }
            let before = self.note(&step.before, source());
            before.until = before.until.max(at);
        }
    }

    /// Adds the images of external deploys, as consoles and `pinnace record` observed them.
    fn sightings(&mut self, world: &World, group: &GroupKey, service: &Service) {
        for seen in world.history(group).sightings().filter(|seen| seen.service_id == service.id) {
            let trace = self.note(&seen.places, CandidateSource::Seen(seen.by.clone()));
            // Between two observations another image may have run.
            trace.until = trace.until.max(seen.at);
        }
    }

    /// Adds a task. `since` is the time of the last update.
    fn task(&mut self, task: &Task, service: &Service, since: Option<Time>, now: Time) {
        if task.image.is_empty() {
            return;
        }
        let trace = self.note(&task.places, CandidateSource::OldTask);
        let end = if task.state == TaskState::Running { Some(now) } else { task.since };
        // It may outlive its image in the spec, such as in a paused rollout or on a node that is down.
        let replaced = since.filter(|_| !same(&task.image, service.image()));
        let end = end.map(|end| replaced.map_or(end, |replaced| end.min(replaced)));
        if run_time(task, service, now).is_some() {
            trace.was(if task.state == TaskState::Running { task.since } else { task.created }, end);
        } else {
            trace.until = trace.until.max(end);
        }
    }
}

impl RunEvidence {
    /// Adds a period in which the image ran; either end may be unknown.
    fn was(&mut self, from: Option<Time>, until: Option<Time>) {
        self.until = self.until.max(until).max(from);
        self.from = match (self.from, from) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        };
        // A single observation gives no run time.
        let span = from.zip(until).map(|(from, until)| until.since(from)).filter(|span| !span.is_zero());
        self.span = self.span.max(span);
    }

    fn judged(self, world: &World, group: &GroupKey, service: &Service) -> RollbackCandidate {
        let text = &self.places.image;
        let is_now = same(text, service.image());
        let tasks: Vec<_> = world.tasks(&service.id).iter().filter(|task| same(text, &task.image)).collect();
        let up = world.health(&service.id).is_some_and(|health| health.fresh > 0 && !health.state.is_trouble());
        let fared = if is_now && up {
            ImageRunOutcome::Runs
        } else {
            let past = evidence(world, group, service, text);
            let span = self.span.max(past.longest);
            match past.verdict {
                RunVerdict::Ran if past.in_sibling => ImageRunOutcome::InSibling,
                RunVerdict::Ran if past.failed_last => ImageRunOutcome::RanThenFailed(span),
                RunVerdict::Ran => ImageRunOutcome::Ran(span),
                RunVerdict::NotKnown => ImageRunOutcome::Unknown,
                RunVerdict::FailedHere => {
                    let started = |task: &&Task| task.exit_code.is_some() || task.state == TaskState::Running;
                    let none = !tasks.is_empty() && !tasks.iter().any(started);
                    if none { ImageRunOutcome::NeverStarted } else { ImageRunOutcome::Failed }
                }
            }
        };
        let digest = digest_of(text);
        let nodes = match &digest {
            Some(digest) => ran_on(world, group, digest, did_run).into_keys().collect(),
            None => hosts(world, service, &tasks),
        };
        RollbackCandidate { digest, source: self.source, last: self.until, fared, nodes, is_now, places: self.places }
    }
}

/// Returns the host names of the tasks that run or are proven to have run.
fn hosts(world: &World, service: &Service, tasks: &[&Task]) -> Vec<String> {
    let now = world.heard.unwrap_or_default();
    let ids = tasks.iter().filter(|task| did_run(task, service, now)).filter_map(|task| task.node.as_ref());
    let names: BTreeSet<String> = ids.filter_map(|id| Some(world.nodes.get(id)?.hostname.clone())).collect();
    names.into_iter().collect()
}

impl RollbackCandidate {
    /// Returns whether a typed text names this candidate: by its reference, tag or digest, or by `@` and the
    /// first digits of the digest, at least four (`@1f2e3d4c`).
    pub(crate) fn is_meant(&self, text: &str) -> bool {
        let image = &self.places.image;
        if let Some(start) = text.strip_prefix('@') {
            let hex = self.digest.as_ref().and_then(|digest| digest.as_str().strip_prefix("sha256:"));
            return start.len() >= 4 && hex.is_some_and(|hex| hex.starts_with(start));
        }
        let read = ImageRef::parse(image).ok();
        let tag = read.as_ref().and_then(|image| image.tag.as_deref());
        let digest = self.digest.as_ref().map(Digest::as_str);
        same(image, text) || image.split('@').next() == Some(text) || tag == Some(text) || digest == Some(text)
    }
}

#[cfg(test)]
#[path = "candidates_tests.rs"]
pub(crate) mod tests;
