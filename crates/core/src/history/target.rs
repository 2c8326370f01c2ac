//! The default rollback target of a service, and its source.
//!
//! The target is the image that ran immediately before the current one. The journal's newest change names it
//! only while the service still runs the result of that change, and no other client deployed since. Otherwise the engine's
//! previous spec names it, then the list of the service's earlier images. Only an image that is proven to have run, and that
//! did not fail afterwards, is chosen automatically.

use std::collections::BTreeSet;

use crate::history::candidates::replaced_targets;
use crate::history::external_event_detection::external_deploy;
use crate::history::service_steps::{CandidateSource, RollbackTarget, undone, unit_of};
use crate::history::{ImageEvidence, evidence};
use crate::image::{Digest, ImageRef, digest_of, is_named, same};
use crate::journal::{ChangeEntry, ChangeState, UnitState, short_id};
use crate::plan::PlanKind;
use crate::registry::{FactQuery, Facts};
use crate::swarm::GroupKey;
use crate::swarm::Service;
use crate::time::Time;
use crate::world::World;

impl RollbackTarget {
    /// Describes in a clause why a service can go back to a target.
    pub(crate) fn describe(&self, past: &ImageEvidence) -> String {
        if let Some(change) = &self.undoes {
            return format!("{}; the image before change {}", past.describe(), short_id(change));
        }
        match &self.source {
            CandidateSource::Registry => "never ran here: chosen from the registry's tags".to_owned(),
            CandidateSource::Pin(key) => format!("rolls back to {key}"),
            other => format!("{}; {}", past.describe(), other.describe()),
        }
    }
}

/// The result of the search for a service's rollback target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetSearch {
    /// The target was found.
    Found(Box<RollbackTarget>),
    /// The service was already rolled back by this change, and still runs its result.
    AlreadyRolledBack(String),
    /// No earlier image is proven to have run well.
    NoneKnown,
    /// The search needs the answers to these queries first.
    Needs(BTreeSet<FactQuery>),
}

impl RollbackTarget {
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

/// What is known of the builds that references name.
#[derive(Clone, Copy)]
struct KnownBuilds<'a> {
    world: &'a World,
    facts: &'a Facts,
    group: &'a GroupKey,
}

impl KnownBuilds<'_> {
    /// Returns whether two references are known to name the same build: equal ones, or tags of one digest.
    fn are_same(self, one: &str, other: &str) -> bool {
        if is_named(one, other) {
            return true;
        }
        match (self.facts.digest(one), self.facts.digest(other)) {
            (Some(one), Some(other)) => one == other,
            // What ran by the tag alone was the build that it is known to have named.
            (None, Some(other)) => self.has_named(one, &other),
            (_, None) => false,
        }
    }

    /// Returns whether a service or a change of the group has a tag together with this digest.
    fn has_named(self, tag: &str, digest: &Digest) -> bool {
        let is_it = |image: &str| image.split('@').next() == Some(tag) && digest_of(image).as_ref() == Some(digest);
        let records = self.world.history(self.group).newest_first().filter_map(|entry| entry.record.as_ref());
        let mut units = records.flat_map(|record| &record.plan.units);
        self.world.members(self.group).any(|service| is_it(service.image()))
            || units.any(|unit| is_it(&unit.from.image) || is_it(&unit.to.image))
    }
}

/// Finds the default rollback target of a service.
pub fn way_back(world: &World, facts: &Facts, group: &GroupKey, service: &Service) -> TargetSearch {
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
    let builds = KnownBuilds { world, facts, group };
    let is_target =
        |image: &str| !builds.are_same(image, service.image()) && evidence(world, group, service, image).is_good();
    if let Some(previous) = service.previous.as_ref().filter(|previous| is_target(&previous.image)) {
        return TargetSearch::Found(Box::new(RollbackTarget {
            places: previous.clone(),
            source: CandidateSource::EnginePrevious,
            undoes: None,
            at: last_use(world, group, service, &previous.image),
        }));
    }
    // What a console saw running may prove what the tasks do not.
    if !world.history(group).knows_sightings() {
        return want(FactQuery::ExternalDeploys(group.clone()));
    }
    // After a redeploy the engine's previous spec has the same image, and a crash loop outruns the task history.
    let last = replaced_targets(world, group, service).into_iter().find(|target| is_target(&target.places.image));
    last.map_or(TargetSearch::NoneKnown, |target| TargetSearch::Found(Box::new(target)))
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
) -> Result<Option<TargetSearch>, String> {
    let (mut now, mut redeployed) = (service.places.clone(), None);
    let deployed = external_deploy(world, group, service);
    let builds = KnownBuilds { world, facts, group };
    for entry in world.history(group).newest_first() {
        let Some((unit, state)) = unit_of(world, group, entry, service)? else { continue };
        if matches!(state, UnitState::Untouched | UnitState::RolledBack | UnitState::Superseded) {
            continue;
        }
        // Another client may have brought the same image again, after a further one.
        if unit.to.image != now.image || deployed > began(entry) {
            return Ok(None);
        }
        if builds.are_same(&unit.from.image, &unit.to.image) {
            // A redeploy with the same image, or the digest of its tag: the tag alone does not lead back to another build.
            now = undone(&now, &unit.edits, &unit.from.image);
            redeployed = Some(&unit.from.image).filter(|image| digest_of(image).is_none());
            continue;
        }
        if redeployed.is_some_and(|tag| had_build_since(world, group, service, tag, began(entry))) {
            return Ok(None);
        }
        let record = entry.record.as_ref();
        let is_rollback = record.is_some_and(|record| record.plan.kind == PlanKind::Rollback) && !unit.undoes_rollback;
        if state == UnitState::Done && is_rollback {
            return Ok(Some(TargetSearch::AlreadyRolledBack(entry.slot.change.clone())));
        }
        if !evidence(world, group, service, &unit.from.image).is_good() {
            return Ok(None);
        }
        let places = undone(&now, &unit.edits, &unit.from.image);
        return Ok(Some(TargetSearch::Found(Box::new(RollbackTarget {
            places,
            source: CandidateSource::Change(entry.slot.change.clone()),
            undoes: Some(entry.slot.change.clone()),
            at: last_use(world, group, service, &unit.from.image),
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
        let Ok(Some((unit, state))) = unit_of(world, group, entry, service) else { continue };
        let left_it = matches!(state, UnitState::Untouched | UnitState::RolledBack | UnitState::Superseded);
        if left_it || same(&unit.from.image, &unit.to.image) {
            continue;
        }
        if !same(&unit.to.image, now) || deployed > began(entry) {
            break;
        }
        let is_rollback = entry.record.as_ref().is_some_and(|record| record.plan.kind == PlanKind::Rollback);
        if !is_rollback || unit.undoes_rollback {
            return false;
        }
        if same(&unit.from.image, image) {
            return true;
        }
        // It was rolled back further.
        now = &unit.from.image;
    }
    let previous = service.previous.as_ref().filter(|_| service.rollback().is_some());
    previous.is_some_and(|previous| same(&previous.image, image))
}

/// Returns whether somebody took an image out of a service by a rollback, and no change has brought it back since.
pub(crate) fn was_rolled_back(world: &World, group: &GroupKey, service: &Service, image: &str) -> bool {
    let verdict = |entry: &ChangeEntry| {
        let (unit, state) = unit_of(world, group, entry, service).ok()??;
        let is_rollback = entry.record.as_ref()?.plan.kind == PlanKind::Rollback && !unit.undoes_rollback;
        let is_ordered_back = entry.slot.labels.state == ChangeState::RolledBackByUser;
        match (same(&unit.from.image, image), same(&unit.to.image, image), state) {
            (true, false, UnitState::Done) => Some(is_rollback),
            (false, true, UnitState::Done) => Some(false),
            (false, true, UnitState::RolledBack) if is_ordered_back => Some(true),
            _ => None,
        }
    };
    undoes_rollback(world, group, service, image) || world.history(group).newest_first().find_map(verdict) == Some(true)
}

#[cfg(test)]
#[path = "target_tests.rs"]
mod tests;
