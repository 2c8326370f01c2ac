//! The images that were rolled back in a service: no update offers them, and no stack file should bring them back.

use std::collections::{BTreeMap, BTreeSet};

use super::evidence;
use crate::change::ChangeState;
use crate::history::past::docker_rollback::DockerRollback;
use crate::history::unread;
use crate::image::registry::FactQuery;
use crate::journal::ServiceChange;
use crate::plan::{Rewrite, StepState};
use crate::reference::{Digest, ImageRef};
use crate::swarm::reason::Fault;
use crate::swarm::{GroupKey, RollbackOrigin, Service};
use crate::timeline::RunVerdict;
use crate::world::World;

/// Why a service no longer has an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reversal {
    /// A person wanted it out, who may have seen a fault that no task shows.
    Ordered,
    /// Its update failed, and pinnace or Docker took that back.
    AfterFailure,
    /// Docker took it out together with other edits, any of which may have been the fault.
    WithOtherEdits,
    /// Its tasks failed, and a later deploy replaced it.
    Replaced,
}

impl Reversal {
    pub(crate) fn describe(self) -> &'static str {
        if self == Self::Replaced { "failed here" } else { "was rolled back" }
    }
}

/// The images of one service.
#[derive(Clone, Debug, Default)]
pub struct RolledBack(Vec<(ImageRef, Reversal)>);

impl RolledBack {
    /// Returns the queries for the records of a group that are not read yet.
    pub fn queries(world: &World, group: &GroupKey) -> BTreeSet<FactQuery> {
        let history = world.history(group);
        let mut queries = unread(history, history.newest_first());
        queries.extend((!world.knows_journal() && world.journal_fault().is_none()).then_some(FactQuery::Journal));
        queries
    }

    /// Finds them in Docker's last rollback, the journal and the tasks that were read. The newest word about an image counts.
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
                    words.entry(to).or_insert(None);
                    if is_against_it {
                        words.entry(from).or_insert(Some(Reversal::Ordered));
                    }
                }
                StepState::RolledBack if super::members::got_other_build(world, service, &change) => {}
                StepState::RolledBack
                    if from != to && !plan.goes_back() && !entry.ticket.labels.is_refused(change.at) =>
                {
                    // Unasked, the steps before the one that failed went back only because of it.
                    let failed =
                        plan.image_updates().filter(|other| entry.step_state(other.at) != StepState::Untouched).last();
                    if entry.ticket.labels.state == ChangeState::RolledBackByUser {
                        words.entry(to).or_insert(Some(Reversal::Ordered));
                    } else if let Some(is_culprit) = entry.is_culprit(change.at) {
                        // After a bad variable, the next file rightly has the same image.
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

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Looks for an image: by digest if both are known, since a tag may have been built again.
    pub fn find(&self, image: &ImageRef, digest: Option<&Digest>) -> Option<Reversal> {
        let found = self.0.iter().find(|(back, _)| match back.digest.as_ref().zip(digest) {
            Some((theirs, ours)) => theirs == ours,
            None => back.same_repository(image) && back.tag_or_latest() == image.tag_or_latest(),
        });
        found.map(|(_, reversal)| *reversal)
    }

    /// Returns the query for the tasks of a service that may have had other images.
    pub fn task_query(world: &World, service: &Service) -> Option<FactQuery> {
        (service.previous.is_some() && !world.knows_history(&service.id)).then(|| FactQuery::Tasks(service.id.clone()))
    }
}
