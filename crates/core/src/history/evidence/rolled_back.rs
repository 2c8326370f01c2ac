//! Finds the images that failed or were rolled back in a service. Updates do not offer these images, and a stack file
//! should not bring them back.

use std::collections::{BTreeMap, BTreeSet};

use super::evidence;
use crate::change::{ChangeState, StepMark};
use crate::history::past::docker_rollback::DockerRollback;
use crate::history::unread;
use crate::image::registry::FactQuery;
use crate::journal::ServiceChange;
use crate::plan::{Rewrite, StepState};
use crate::reference::{Digest, ImageRef, same};
use crate::swarm::reason::Fault;
use crate::swarm::{GroupKey, RollbackOrigin, Service};
use crate::timeline::RunVerdict;
use crate::world::World;

/// How an image came to be rejected in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reversal {
    /// A person rolled the image back, possibly because of a fault that no task shows.
    Ordered,
    /// The update to the image failed, and pinnace or Docker rolled it back.
    AfterFailure,
    /// Docker rolled the image back together with other edits, any of which may have been the cause.
    WithOtherEdits,
    /// The image's tasks failed or broke a service, and a later deploy replaced the image.
    Replaced,
}

impl Reversal {
    pub(crate) fn describe(self) -> &'static str {
        if self == Self::Replaced { "failed here" } else { "was rolled back" }
    }
}

/// The images that failed or were rolled back in one service, each with the reason.
#[derive(Clone, Debug, Default)]
pub struct RolledBack(Vec<(ImageRef, Reversal)>);

impl RolledBack {
    /// Returns the queries for the parts of a group's journal that have not been read. `RolledBack::of` may miss images
    /// until these queries are answered.
    pub fn queries(world: &World, group: &GroupKey) -> BTreeSet<FactQuery> {
        let history = world.history(group);
        let mut queries = unread(history, history.newest_first());
        queries.extend((!world.knows_journal() && world.journal_fault().is_none()).then_some(FactQuery::Journal));
        queries
    }

    /// Collects a service's rejected images from Docker's last rollback, the journal and the tasks read so far. The
    /// newest information about an image wins.
    pub fn of(world: &World, group: &GroupKey, service: &Service) -> Self {
        let mut words = BTreeMap::from([(service.image(), None)]);
        if let Some(DockerRollback { image: Some(image), by, edits, .. }) = DockerRollback::of(world, group, service) {
            let reversal = match by {
                _ if !edits.is_empty() => Reversal::WithOtherEdits,
                RollbackOrigin::Engine => Reversal::AfterFailure,
                RollbackOrigin::Client => Reversal::Ordered,
            };
            words.insert(image, Some(reversal));
        }
        for change in world.history(group).updates_of(&service.id) {
            let ServiceChange { entry, plan, .. } = change;
            let (from, to) = (change.image.from.image.as_str(), change.image.to.image.as_str());
            match change.state {
                StepState::Done => {
                    let is_against_it = change.is_rollback() && !plan.takes_along(service);
                    words.entry(to).or_insert(has_done_harm(&change).then_some(Reversal::Replaced));
                    if is_against_it {
                        words.entry(from).or_insert(Some(Reversal::Ordered));
                    }
                }
                StepState::RolledBack if super::members::got_other_build(world, service, &change) => {}
                StepState::RolledBack
                    if from != to && !plan.goes_back() && !entry.ticket.labels.is_refused(change.at) =>
                {
                    // In an automatic rollback, the steps before the failed step were rolled back only because of that
                    // step.
                    let failed =
                        plan.image_updates().filter(|other| entry.step_state(other.at) != StepState::Untouched).last();
                    if entry.ticket.labels.state == ChangeState::RolledBackByUser {
                        words.entry(to).or_insert(Some(Reversal::Ordered));
                    } else if let Some(is_culprit) = entry.is_culprit(change.at) {
                        // If a bad environment variable may be the cause, the next stack file can rightly have the same
                        // image.
                        if is_culprit && !change.step.rewrite().is_some_and(Rewrite::has_other_parts) {
                            words.entry(to).or_insert(Some(Reversal::AfterFailure));
                        }
                    } else if failed.is_some_and(|failed| {
                        failed.image.to.image == to || entry.step_state(failed.at) == StepState::Done
                    }) {
                        words.entry(to).or_insert(Some(Reversal::AfterFailure));
                    }
                }
                _ => {}
            }
        }
        let timeline = world.timeline(service);
        words.retain(|image, word| {
            *word != Some(Reversal::AfterFailure) || timeline.fault(image, None) != Some(Fault::Node)
        });
        let crashed = timeline.runs.iter().filter(|run| run.task.image != service.image() && run.has_crashed());
        for image in crashed.map(|run| run.task.image.as_str()).collect::<BTreeSet<_>>() {
            if evidence(world, service, image).verdict == RunVerdict::FailedHere {
                words.entry(image).or_default().get_or_insert(Reversal::Replaced);
            }
        }
        Self(words.into_iter().filter_map(|(image, word)| Some((ImageRef::parse(image).ok()?, word?))).collect())
    }

    /// Returns only the images that are known to have failed. A person may roll back an image that works, and Docker
    /// may roll back an update because of another edit.
    pub(super) fn only_failed(&self, world: &World, service: &Service) -> Self {
        let history = world.history(&GroupKey::of(service));
        let has_failed = |image: &str| {
            let arrival = history.updates_of(&service.id).find(|change| same(&change.image.to.image, image));
            let departure = history.updates_of(&service.id).find(|change| same(&change.image.from.image, image));
            arrival.is_some_and(|change| has_done_harm(&change))
                || departure.is_some_and(|change| change.plan.before.with_errors.contains(&service.name))
                || evidence(world, service, image).has_failed()
        };
        let failed = self.0.iter().filter(|(image, reversal)| {
            matches!(reversal, Reversal::AfterFailure | Reversal::Replaced) || has_failed(&image.text)
        });
        Self(failed.cloned().collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns why an image was rejected, or `None` if it was not. Digests are compared if both are known, because a
    /// tag may have been rebuilt.
    pub fn find(&self, image: &ImageRef, digest: Option<&Digest>) -> Option<Reversal> {
        let found = self.0.iter().find(|(back, _)| match back.digest.as_ref().zip(digest) {
            Some((theirs, ours)) => theirs == ours,
            None => back.same_repository(image) && back.tag_or_latest() == image.tag_or_latest(),
        });
        found.map(|(_, reversal)| *reversal)
    }

    /// Returns the query for a service's task history, if the service has ever been updated and the history is unread.
    pub fn task_query(world: &World, service: &Service) -> Option<FactQuery> {
        (was_updated(service) && !world.knows_history(&service.id)).then(|| FactQuery::Tasks(service.id.clone()))
    }
}

/// True if the service has had another spec. After an automatic rollback, Docker keeps no previous spec.
pub(super) fn was_updated(service: &Service) -> bool {
    service.previous.is_some() || service.rollback().is_some()
}

/// True if the change was kept although it broke a service, and nothing but the new image can be the cause.
fn has_done_harm(change: &ServiceChange<'_>) -> bool {
    change.entry.ticket.labels.has_mark(change.at, StepMark::Harmful)
        && !change.image.keeps_image()
        && !change.step.rewrite().is_some_and(Rewrite::has_other_parts)
}
