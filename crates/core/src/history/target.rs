//! The default rollback target of a service, and its source.
//!
//! The target of a failing service is the last revision that worked, as a whole.
//!
//! That of any other is the image that ran immediately before the current one. The journal's newest change names it
//! only while the service still runs the result of that change, and no other tool deployed since. Otherwise the engine's
//! previous spec names it, then the list of the service's earlier images. Only an image that is proven to have run, and that
//! did not fail afterwards, is chosen without a warning; one that likely ran comes before any older one.

use std::collections::BTreeSet;

use super::docker_rollback::DockerRollback;
use super::revision::Revision;
use super::revisions::{has_own_trouble, is_failing, last_good, revisions};
use super::rewrites::before_rewrite;
use super::rollback_target::RollbackTarget;
use crate::history::candidates::{needs_events, replaced_targets};
use crate::history::docker_rollback::has_forgotten_rollback;
use crate::history::external_event_detection::external_deploy;
use crate::history::service_steps::{CandidateSource, undone, unit_of};
use crate::history::{RolledBack, Write, evidence};
use crate::image::registry::{FactQuery, Facts};
use crate::journal::{ChangeEntry, GroupHistory};
use crate::plan::{Step, StepState};
use crate::reference::{ImageRef, digest_of, is_named, same};
use crate::swarm::{ChangeId, EditableFields, GroupKey, Service};
use crate::time::Time;
use crate::timeline::{Evidence, Run, RunVerdict};
use crate::world::World;

impl RollbackTarget {
    /// Describes in a clause why a service can go back to a target.
    pub(crate) fn describe(&self, past: &Evidence, history: &GroupHistory) -> String {
        if let Some(revision) =
            self.revision.as_ref().filter(|one| self.undoes.is_none() || one.verdict == RunVerdict::FailedHere)
        {
            let fared = match revision.verdict {
                RunVerdict::Ran if past.is_good() => past.describe(),
                RunVerdict::Ran if revision.is_proven => "ran here".to_owned(),
                RunVerdict::Ran => "likely ran here".to_owned(),
                RunVerdict::FailedHere => "failed here".to_owned(),
                RunVerdict::NotKnown => "not known to have run here".to_owned(),
            };
            return format!("{fared}; {}", self.source.describe(history));
        }
        if let Some(change) = &self.undoes {
            return format!(
                "{}; the {} before change {}",
                past.describe(),
                if self.revision.is_some() { "revision" } else { "image" },
                history.name_of(change)
            );
        }
        match &self.source {
            CandidateSource::Registry => "not known to have run here: chosen from the registry's tags".to_owned(),
            CandidateSource::Pin(key) => format!("rolls back to {key}"),
            other => format!("{}; {}", past.describe(), other.describe(history)),
        }
    }

    /// Returns whether the target may be another tag of the build that the service has: of one of them, the digest is not known.
    pub fn may_be_present_build(&self, world: &World, facts: &Facts, group: &GroupKey, service: &Service) -> bool {
        let images = [self.places.image.as_str(), service.image()];
        let [Ok(target), Ok(present)] = images.map(ImageRef::parse) else { return false };
        target.same_repository(&present)
            && images.iter().any(|image| facts.digest(image).is_none())
            // What the nodes could not get is no build that runs.
            && !evidence(world, group, service, service.image()).was_missing
    }

    /// Returns the queries that show whether the target is another tag of the build that the service has.
    pub(crate) fn digest_queries(
        &self,
        world: &World,
        facts: &Facts,
        group: &GroupKey,
        service: &Service,
    ) -> BTreeSet<FactQuery> {
        if !self.may_be_present_build(world, facts, group, service) {
            return BTreeSet::new();
        }
        let is_open = |image: &&str| facts.digest(image).is_none() && !facts.image(image).answered();
        let images = [self.places.image.as_str(), service.image()].into_iter().filter(is_open);
        images.map(|image| FactQuery::Image(image.to_owned())).collect()
    }
}

/// The result of the search for a service's rollback target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetSearch {
    Found(Box<RollbackTarget>),
    /// The service was already rolled back by this change, and still runs its result.
    AlreadyRolledBack(ChangeId),
    /// No earlier image is proven to have run well.
    NoneKnown,
    /// The search needs the answers to these queries first.
    Needs(BTreeSet<FactQuery>),
}

/// Returns whether two references are known to name the same build: equal ones, or tags of one digest.
fn is_same_build(world: &World, facts: &Facts, group: &GroupKey, one: &str, other: &str) -> bool {
    if is_named(one, other) {
        return true;
    }
    let Some(digest) = facts.digest(other) else { return false };
    if let Some(own) = facts.digest(one) {
        return own == digest;
    }
    // What ran by the tag alone was the build that a service or a change of the group has together with it.
    let is_it = |image: &str| image.split('@').next() == Some(one) && digest_of(image).as_ref() == Some(&digest);
    let records = world.history(group).newest_first().filter_map(|entry| entry.record.as_ref());
    let mut steps = records.flat_map(|record| &record.plan.steps).filter_map(Step::service);
    world.members(group).any(|service| is_it(service.image()))
        || steps.any(|step| is_it(&step.from.image) || is_it(&step.to.image))
}

/// Finds the default rollback target of a service. One that looks healthy has failed all the same if it `breaks_others`.
pub(crate) fn whole_way_back(
    world: &World,
    facts: &Facts,
    group: &GroupKey,
    service: &Service,
    breaks_others: bool,
) -> TargetSearch {
    let by_image = image_way_back(world, facts, group, service);
    if matches!(by_image, TargetSearch::Needs(_))
        || !(breaks_others || world.is_unsettled(service))
        || is_mended_by_docker(world, group, service)
    {
        return by_image;
    }
    if !world.knows_history(&service.id) {
        return TargetSearch::Needs(BTreeSet::from([FactQuery::Tasks(service.id.clone())]));
    }
    if let Some(query) = world.release_query(group) {
        return TargetSearch::Needs([query].into());
    }
    let all = revisions(world, group, service);
    let present = all.first().filter(|present| breaks_others || is_failing(world, service, present));
    let Some((present, good)) = present.zip(last_good(&all)) else { return by_image };
    let image = &good.places.image;
    let is_usable = || {
        let past = evidence(world, group, service, image);
        !past.has_failed() && !past.was_missing && !is_same_build(world, facts, group, image, service.image())
    };
    let whole = RollbackTarget::from(good);
    match by_image {
        // Without running tasks to keep, the journal's target is as good, and says which pins go with it.
        TargetSearch::Found(way) if same(&way.places.image, image) => {
            if !present.has_other_parts(good) && good.running == 0 && evidence(world, group, service, image).is_good() {
                return TargetSearch::Found(way);
            }
            let places = EditableFields { update: way.places.update.clone(), ..whole.places };
            TargetSearch::Found(Box::new(RollbackTarget { places, revision: whole.revision, ..*way }))
        }
        // What that rollback took out is no way back.
        TargetSearch::AlreadyRolledBack(ref change) if took_out(world, group, service, change, good) => by_image,
        _ if present.has_other_parts(good) => TargetSearch::Found(Box::new(whole)),
        _ if breaks_others && is_usable() => TargetSearch::Found(Box::new(whole)),
        TargetSearch::NoneKnown if present.verdict != RunVerdict::Ran && is_usable() => {
            TargetSearch::Found(Box::new(whole))
        }
        other => other,
    }
}

fn took_out(world: &World, group: &GroupKey, service: &Service, change: &ChangeId, revision: &Revision) -> bool {
    let step = world.history(group).find(change).and_then(|entry| unit_of(world, group, entry, service).ok()?);
    step.is_some_and(|(step, _)| match step.revisions() {
        Some([out, _]) => revision.is(&step.from.image, out),
        None => same(&revision.places.image, &step.from.image),
    })
}

/// Returns whether Docker has taken the last update of a service back, or is doing so, and what it restores does not fail.
pub(crate) fn is_mended_by_docker(world: &World, group: &GroupKey, service: &Service) -> bool {
    let has_gone_back = DockerRollback::of(world, group, service).is_some() || has_forgotten_rollback(world, service);
    if !has_gone_back || has_own_trouble(world, service) {
        return false;
    }
    let has_crashed_since =
        |run: &Run<'_>| run.is_current && run.has_crashed() && run.task.since > service.last_update();
    !(world.is_unsettled(service) && world.timeline(service).runs.iter().any(has_crashed_since))
}

/// Returns the previous spec of a failing service, whatever speaks against it: it may have failed because something else was wrong,
/// and `docker service rollback` would try it. Once a later write has overwritten that, it is the image before, unless that failed.
pub(crate) fn last_resort(world: &World, group: &GroupKey, service: &Service) -> Option<RollbackTarget> {
    let all = revisions(world, group, service);
    if !is_failing(world, service, all.first()?) {
        return None;
    }
    if !service.has_new_revision() {
        let (replaced, _) = Write::last(world, service)?.images?;
        let target =
            replaced_targets(world, group, service).into_iter().find(|target| same(&target.places.image, replaced));
        return target.filter(|_| !evidence(world, group, service, replaced).has_failed());
    }
    let previous = all.get(1)?;
    let is_half_way =
        service.is_rollout_paused() || service.update.as_ref().is_some_and(|update| update.state.is_in_progress());
    let risks_tasks = !is_half_way && previous.verdict == RunVerdict::FailedHere && world.runs_well_in(service) > 0;
    (!risks_tasks).then(|| previous.into())
}

/// Finds the image that a service ran before its present one.
pub(crate) fn image_way_back(world: &World, facts: &Facts, group: &GroupKey, service: &Service) -> TargetSearch {
    let want = |want| TargetSearch::Needs(BTreeSet::from([want]));
    if !world.knows_journal() {
        return want(FactQuery::Journal);
    }
    match journal_way(world, facts, group, service) {
        Ok(Some(answer)) => return answer,
        Ok(None) => {}
        Err(change) => return want(FactQuery::Record(change)),
    }
    if !world.knows_history(&service.id) {
        return want(FactQuery::Tasks(service.id.clone()));
    }
    let taken_out = DockerRollback::of(world, group, service).and_then(|rollback| rollback.image);
    let is_mended = is_mended_by_docker(world, group, service);
    let is_other = |image: &str| {
        !taken_out.is_some_and(|out| same(out, image))
            && (has_own_trouble(world, service) || !was_taken_back(world, group, service, image))
            && !is_same_build(world, facts, group, image, service.image())
    };
    if let Some(previous) = &service.previous
        && is_other(&previous.image)
        && evidence(world, group, service, &previous.image).is_good()
    {
        let at = last_use(world, group, service, &previous.image);
        let target = RollbackTarget::of_image(previous.clone(), CandidateSource::EnginePrevious, at);
        return TargetSearch::Found(Box::new(target));
    }
    if is_mended {
        return TargetSearch::NoneKnown;
    }
    // What a console saw running may prove what the tasks do not.
    if !world.history(group).knows_sightings() {
        return want(FactQuery::ExternalDeploys(group.clone()));
    }
    if let Some(query) = world.release_query(group) {
        return want(query);
    }
    if needs_events(world, service) {
        return want(FactQuery::EngineEvents);
    }
    // After a redeploy the engine's previous spec has the same image, and a crash loop outruns the task history.
    let rolled_back =
        if world.is_unsettled(service) { RolledBack::default() } else { RolledBack::of(world, group, service) };
    let mut nearer = None;
    for target in replaced_targets(world, group, service) {
        let image = &target.places.image;
        if ImageRef::parse(image).is_ok_and(|image| rolled_back.find(&image, image.digest.as_ref()).is_some())
            || !is_other(image)
        {
            continue;
        }
        let past = evidence(world, group, service, image);
        if past.is_good() {
            // A proof is no reason to go back past a release that likely ran.
            return TargetSearch::Found(Box::new(nearer.unwrap_or(target)));
        }
        if past.likely_ran && past.verdict == RunVerdict::NotKnown {
            nearer.get_or_insert(target);
        }
    }
    nearer.map_or(TargetSearch::NoneKnown, |target| TargetSearch::Found(Box::new(target)))
}

/// Returns whether the last change that brought an image took it back, to the one that the service has.
pub(super) fn was_taken_back(world: &World, group: &GroupKey, service: &Service, image: &str) -> bool {
    for entry in world.history(group).newest_first() {
        let Ok(Some((step, state))) = unit_of(world, group, entry, service) else { continue };
        if same(&step.from.image, image) || entry.record.as_ref().is_some_and(|record| record.plan.goes_back()) {
            return false;
        }
        if same(&step.to.image, image) && state != StepState::Untouched {
            return state == StepState::RolledBack && same(&step.from.image, service.image());
        }
    }
    false
}

/// Returns when a service last had an image, as the list of its earlier images shows it.
fn last_use(world: &World, group: &GroupKey, service: &Service, image: &str) -> Option<Time> {
    replaced_targets(world, group, service).into_iter().find(|target| same(&target.places.image, image))?.at
}

/// Finds the rollback target in the journal: the state before the newest change, if the service still runs that
/// change's result. `Ok(None)` if the journal has no target.
///
/// # Errors
/// The id of a change whose record must be read first.
pub(crate) fn journal_way(
    world: &World,
    facts: &Facts,
    group: &GroupKey,
    service: &Service,
) -> Result<Option<TargetSearch>, ChangeId> {
    if is_mended_by_docker(world, group, service) {
        return Ok(None);
    }
    let (mut now, mut redeployed) = (service.places.clone(), None);
    let deployed = external_deploy(world, group, service);
    for entry in world.history(group).newest_first() {
        let Some((step, state)) = unit_of(world, group, entry, service)? else { continue };
        if matches!(state, StepState::Untouched | StepState::RolledBack | StepState::Superseded) {
            continue;
        }
        // Another tool may have brought the same image again, after a further one.
        if step.to.image != now.image || deployed > began(entry) {
            return Ok(None);
        }
        let is_rollback = entry.record.as_ref().is_some_and(|record| record.plan.goes_back()) && !step.undoes_rollback;
        let is_restored = step.revisions().is_some_and(|[_, restored]| world.has_parts(service, restored));
        if state == StepState::Done && is_rollback && is_restored {
            return Ok(Some(TargetSearch::AlreadyRolledBack(entry.slot.change.clone())));
        }
        if let Some(rewrite) = step.rewrite.as_ref().filter(|rewrite| rewrite.has_other_parts() || !step.keeps_image())
            && !is_rollback
        {
            if !world.knows_history(&service.id) {
                return Ok(Some(TargetSearch::Needs([FactQuery::Tasks(service.id.clone())].into())));
            }
            let stands = service.last_update() <= entry.slot.written || world.has_parts(service, &rewrite.to.revision);
            // What failed before is no way out of a failure.
            if stands && !(rewrite.origin_worked == Some(false) && world.is_unsettled(service)) {
                return Ok(Some(TargetSearch::Found(Box::new(before_rewrite(world, group, service, entry, step)))));
            }
        }
        if is_same_build(world, facts, group, &step.from.image, &step.to.image) {
            // A redeploy with the same image, or the digest of its tag: the tag alone does not lead back to another build.
            now = undone(&now, &step.edits, &step.from.image);
            redeployed = Some(&step.from.image).filter(|image| digest_of(image).is_none());
            continue;
        }
        if redeployed.is_some_and(|tag| had_build_since(world, group, service, tag, began(entry))) {
            return Ok(None);
        }

        if state == StepState::Done && is_rollback {
            return Ok(Some(TargetSearch::AlreadyRolledBack(entry.slot.change.clone())));
        }
        if !evidence(world, group, service, &step.from.image).is_good() {
            return Ok(None);
        }
        let places = undone(&now, &step.edits, &step.from.image);
        return Ok(Some(TargetSearch::Found(Box::new(RollbackTarget {
            places,
            source: CandidateSource::Change(entry.slot.change.clone()),
            undoes: Some(entry.slot.change.clone()),
            at: last_use(world, group, service, &step.from.image),
            revision: None,
        }))));
    }
    Ok(None)
}

/// Returns whether another build of a tag is proven to have run well in a service since a change began: it is nearer than the
/// image before that change.
fn had_build_since(world: &World, group: &GroupKey, service: &Service, tag: &str, since: Option<Time>) -> bool {
    let is_build = |image: &str| digest_of(image).is_some() && is_named(tag, image) && !same(image, service.image());
    let mut builds = replaced_targets(world, group, service).into_iter().filter(|one| is_build(&one.places.image));
    builds.any(|one| one.at > since && evidence(world, group, service, &one.places.image).is_good())
}

/// Returns when a change began, by the clock that dates the engine's updates if that is known.
fn began(entry: &ChangeEntry) -> Option<Time> {
    entry.slot.created.or(entry.slot.labels.at)
}

/// Returns whether a rollback replaced an image in a service, so that a change to it takes the rollback back.
pub fn undoes_rollback(world: &World, group: &GroupKey, service: &Service, image: &str) -> bool {
    let mut now = service.image();
    let deployed = external_deploy(world, group, service);
    for entry in world.history(group).newest_first() {
        let Ok(Some((step, state))) = unit_of(world, group, entry, service) else { continue };
        let left_it = matches!(state, StepState::Untouched | StepState::RolledBack | StepState::Superseded);
        if left_it || same(&step.from.image, &step.to.image) {
            continue;
        }
        if !same(&step.to.image, now) || deployed > began(entry) {
            break;
        }
        let is_rollback = entry.record.as_ref().is_some_and(|record| record.plan.goes_back());
        if !is_rollback || step.undoes_rollback {
            return false;
        }
        if same(&step.from.image, image) {
            return true;
        }
        // It was rolled back further.
        now = &step.from.image;
    }
    let previous = service.previous.as_ref().filter(|_| service.rollback().is_some());
    previous.is_some_and(|previous| same(&previous.image, image))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::cause::way_back;
    use crate::history::candidates::tests::{HistorySample, at, pinned};
    use crate::history::{external_events, known};
    use crate::image::registry::{Fact, FactSource, ResolvedImage};
    use crate::sample;
    use crate::swarm::{TaskState, UpdateState, UpdateStatus};
    use crate::world::Observation;

    /// Returns a service that has had an image for long.
    fn service(image: &str) -> HistorySample {
        let mut tale = HistorySample::of(image);
        tale.service.updated = Some(at(100));
        tale.seen();
        tale
    }

    /// Another tool gives the service an image, and a console sees it.
    fn deploy(tale: &mut HistorySample, hours_ago: i64, image: &str) {
        tale.service.previous = Some(tale.service.places.clone());
        tale.service.places.image = image.to_owned();
        tale.service.updated = Some(at(hours_ago));
        let (state, started) = (UpdateState::Completed, Some(at(hours_ago)));
        tale.service.update = Some(UpdateStatus { state, message: String::new(), started, completed: started });
        tale.seen();
        let events = external_events(&tale.world, tale.world.events(), sample::NOW);
        tale.world.apply(Observation::Events(events), sample::NOW);
    }

    /// The tasks of these images ran for hours and were replaced.
    fn ran(tale: &mut HistorySample, images: &[(&str, i64, i64)]) {
        let task = |(image, from, until): &(&str, i64, i64)| {
            let task = tale.task(image, "a", TaskState::Shutdown, *from, *until);
            crate::swarm::Task { exit_code: Some(0), ..task }
        };
        let tasks = images.iter().map(task).collect();
        tale.tasks(tasks);
        let group = tale.group.clone();
        let seen = Observation::Sightings { group, sightings: Vec::new(), known_here: [].into() };
        tale.world.apply(seen, sample::NOW);
    }

    /// Returns the image of the default target, and when the service last had it.
    fn target(tale: &HistorySample) -> Option<(String, Option<Time>)> {
        match way_back(&tale.world, &tale.facts, &tale.group, &tale.service) {
            TargetSearch::Found(way) => {
                let all = known(&tale.world, &tale.group, &tale.service, sample::NOW);
                let listed = all.into_iter().find(|one| same(&one.places.image, &way.places.image)).unwrap();
                assert_eq!(way.at, listed.last, "the list of earlier images says the same");
                Some((way.places.image, way.at))
            }
            TargetSearch::NoneKnown => None,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn an_image_whose_tasks_run_on_was_replaced_when_the_next_one_came() {
        let (one, two) = (pinned("1"), pinned("2"));
        let mut tale = service(&one);
        deploy(&mut tale, 2, &two);
        // Such as in a paused rollout, or on a node that is down.
        let old = tale.task(&one, "a", TaskState::Running, 90, 89);
        tale.tasks(vec![old]);
        assert_eq!(target(&tale), Some((one, Some(at(2)))));
    }

    #[test]
    fn what_another_client_deployed_after_a_change_ran_last() {
        let (one, two, three) = (pinned("1"), pinned("2"), pinned("3"));
        let mut tale = service(&two);
        tale.change(50, &three, StepState::Done, None);
        ran(&mut tale, &[(&two, 90, 50)]);
        assert_eq!(target(&tale), Some((two.clone(), Some(at(50)))));
        deploy(&mut tale, 40, &one);
        deploy(&mut tale, 30, &three);
        assert_eq!(target(&tale), Some((two.clone(), Some(at(50)))), "nothing proves that 1 ran");
        ran(&mut tale, &[(&two, 90, 50), (&one, 40, 30)]);
        assert_eq!(target(&tale), Some((one.clone(), Some(at(30)))));
        // After a restart of its tasks, the engine's previous spec has the same image.
        tale.service.previous = Some(tale.service.places.clone());
        tale.seen();
        assert_eq!(target(&tale), Some((one, Some(at(30)))));
        // A change that is newer than all that leads to the image before it.
        tale.change(20, &pinned("4"), StepState::Done, None);
        assert_eq!(target(&tale), Some((three, Some(at(20)))));
    }

    #[test]
    fn an_image_that_came_back_was_replaced_when_it_last_ran() {
        let (one, two) = (pinned("1"), pinned("2"));
        let mut tale = service(&one);
        tale.change(50, &two, StepState::Done, None);
        deploy(&mut tale, 40, &one);
        deploy(&mut tale, 30, &two);
        ran(&mut tale, &[(&one, 90, 50)]);
        assert_eq!(target(&tale), Some((one, Some(at(30)))));
    }

    #[test]
    fn the_bare_tag_of_the_present_image_is_no_target() {
        let (zero, one) = (pinned("0"), pinned("1"));
        let mut tale = service("r/web:1");
        deploy(&mut tale, 40, "r/web:bad");
        deploy(&mut tale, 30, &one);
        ran(&mut tale, &[("r/web:1", 90, 40)]);
        assert_eq!(target(&tale), None);
        let mut tale = service(&zero);
        tale.change(50, "r/web:1", StepState::Done, None);
        tale.change(40, &one, StepState::Done, None);
        ran(&mut tale, &[(&zero, 90, 50), ("r/web:1", 50, 40)]);
        assert_eq!(target(&tale), Some((zero, Some(at(50)))));
    }

    #[test]
    fn only_a_rollback_that_is_still_in_force_can_be_undone() {
        let (one, two) = (pinned("1"), pinned("2"));
        let mut tale = service(&two);
        tale.kind = crate::plan::PlanKind::Rollback;
        tale.change(50, &one, StepState::Done, None);
        let undoes = |tale: &HistorySample| undoes_rollback(&tale.world, &tale.group, &tale.service, &two);
        assert!(undoes(&tale));
        deploy(&mut tale, 40, &two);
        deploy(&mut tale, 30, &one);
        assert!(!undoes(&tale), "another tool deployed the current image");
    }

    /// Returns `r/web:TAG` with the digest that the registry names for a build.
    fn build(tag: &str, build: &str) -> String {
        format!("r/web:{tag}@{}", digest_of(&pinned(build)).unwrap())
    }

    /// The registry says which build a tag names.
    fn named(tale: &mut HistorySample, tag: &str, build: &str) {
        let value = ResolvedImage::new(digest_of(&pinned(build)).unwrap(), None);
        tale.facts.learn(tag, Fact::Known { value, at: sample::NOW, via: FactSource::Registry });
    }

    #[test]
    fn another_tag_of_the_same_build_is_no_target() {
        let zero = pinned("0");
        for (now, is_journaled) in
            [(build("latest", "A"), false), ("r/web:latest".into(), false), (build("latest", "A"), true)]
        {
            let mut tale = service(&zero);
            let mut replace = |hours, image: &str| {
                if is_journaled {
                    tale.change(hours, image, StepState::Done, None);
                } else {
                    deploy(&mut tale, hours, image);
                }
            };
            replace(50, "r/web:1.2");
            replace(40, &now);
            ran(&mut tale, &[(&zero, 90, 50), ("r/web:1.2", 50, 40)]);
            assert_eq!(target(&tale).unwrap().0, "r/web:1.2", "nobody knows yet what it names");
            named(&mut tale, "r/web:1.2", "B");
            named(&mut tale, "r/web:latest", "A");
            assert_eq!(target(&tale).unwrap().0, "r/web:1.2", "another build");
            named(&mut tale, "r/web:1.2", "A");
            assert_eq!(target(&tale).unwrap().0, zero, "{now}, {is_journaled}");
        }
    }

    #[test]
    fn a_tag_that_a_change_resolved_to_the_present_build_is_no_target() {
        let (zero, now) = (pinned("0"), build("latest", "A"));
        for (resolved, expected) in [("A", &zero), ("B", &"r/web:1.2".to_owned())] {
            let mut tale = service(&pinned("9"));
            for (hours, image) in
                [(80, build("1.2", resolved)), (60, zero.clone()), (50, "r/web:1.2".into()), (40, now.clone())]
            {
                tale.change(hours, &image, StepState::Done, None);
            }
            ran(&mut tale, &[(&zero, 60, 50), ("r/web:1.2", 50, 40)]);
            assert_eq!(target(&tale).unwrap().0, *expected, "no registry was asked");
        }
    }

    #[test]
    fn the_digests_that_tell_target_and_present_image_apart_are_looked_up() {
        let zero = pinned("0");
        for (first, now, open) in [
            ("r/web:1.2".to_owned(), build("latest", "A"), vec!["r/web:1.2"]),
            (build("1.2", "A"), "r/web:latest".into(), vec!["r/web:latest"]),
            ("r/web:1.2".into(), "r/web:latest".into(), vec!["r/web:1.2", "r/web:latest"]),
            (build("1.2", "A"), build("latest", "B"), vec![]),
        ] {
            let mut tale = service(&zero);
            tale.change(50, &first, StepState::Done, None);
            tale.change(40, &now, StepState::Done, None);
            ran(&mut tale, &[(&zero, 90, 50), (&first, 50, 40)]);
            let TargetSearch::Found(way) = way_back(&tale.world, &tale.facts, &tale.group, &tale.service) else {
                panic!()
            };
            assert_eq!(way.places.image, first);
            let wants: BTreeSet<FactQuery> = open.iter().map(|image| FactQuery::Image((*image).to_owned())).collect();
            assert_eq!(way.digest_queries(&tale.world, &tale.facts, &tale.group, &tale.service), wants);
            assert_eq!(
                way.may_be_present_build(&tale.world, &tale.facts, &tale.group, &tale.service),
                !open.is_empty()
            );
        }
    }

    #[test]
    fn a_tag_with_a_new_build_leads_to_its_build_before() {
        let (zero, first, second, tag) = (pinned("0"), build("latest", "A"), build("latest", "B"), "r/web:latest");
        let mut tale = service(&zero);
        tale.change(60, &first, StepState::Done, None);
        tale.change(30, &second, StepState::Done, None);
        ran(&mut tale, &[(&zero, 90, 60), (&first, 60, 30)]);
        assert_eq!(target(&tale), Some((first.clone(), Some(at(30)))));
        // The spec had the tag alone when it was redeployed. Only old tasks know that another tool had the build in between.
        let mut tale = service(&zero);
        tale.change(60, tag, StepState::Done, None);
        tale.change(30, &second, StepState::Done, None);
        ran(&mut tale, &[(&zero, 90, 60), (tag, 60, 50), (tag, 40, 30)]);
        assert_eq!(target(&tale).unwrap().0, zero, "the build of the tag is not known");
        ran(&mut tale, &[(&zero, 90, 60), (tag, 60, 50), (&first, 50, 40), (tag, 40, 30)]);
        assert_eq!(target(&tale), Some((first, Some(at(40)))));
    }
}
