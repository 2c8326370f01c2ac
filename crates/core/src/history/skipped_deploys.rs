//! Signs that a service had a deploy between the target of its rollback and its present spec, and that this deploy may have worked.
//!
//! Crash loops soon push its tasks out. What remains is the previous spec, the images on record, and how the engine's rollouts ended.

use super::candidates::replaced_targets;
use super::target::was_taken_back;
use super::{CandidateSource, Revision, RollbackTarget, RolledBack, evidence, has_gone_back, revisions};
use crate::reference::{ImageRef, is_named};
use crate::swarm::{GroupKey, Service, UpdateState};
use crate::time::Time;
use crate::timeline::limits::SLACK;
use crate::timeline::{Clue, RunVerdict};
use crate::world::{ServiceEvent, ServiceEventKind, World};

pub(crate) enum SkippedDeploy {
    /// Nothing is known for or against the previous spec.
    Previous(Box<Revision>),
    /// This image ran, or its rollout completed.
    Image(String),
    /// A rollout of something other than an image began at this time, and completed.
    Edit(Time),
}

/// An update that replaced tasks, as the engine's events tell it.
#[derive(Debug, PartialEq, Eq)]
struct Rollout<'a> {
    began: Time,
    /// When the next one began.
    replaced: Option<Time>,
    /// `None` if it kept the image.
    image: Option<&'a str>,
    is_completed: bool,
}

fn rollouts<'a>(events: impl Iterator<Item = &'a ServiceEvent>) -> Vec<Rollout<'a>> {
    let mut all: Vec<Rollout<'a>> = Vec::new();
    let mut image = None;
    for event in events {
        match (&event.kind, all.last_mut()) {
            (ServiceEventKind::Image { to, .. }, _) => image = Some(to.as_str()),
            (ServiceEventKind::Rollout(UpdateState::Updating), last) => {
                if let Some(last) = last {
                    last.replaced = Some(event.at);
                }
                all.push(Rollout { began: event.at, replaced: None, image: image.take(), is_completed: false });
            }
            // A rollback afterwards speaks against it too.
            (ServiceEventKind::Rollout(state), Some(last)) => {
                last.is_completed = *state == UpdateState::Completed;
                image = None;
            }
            _ => {}
        }
    }
    all
}

/// Returns whether a target is what the service had just before, so that nothing lies between.
pub(crate) fn is_previous(service: &Service, way: &RollbackTarget) -> bool {
    let template = service.compared.as_ref().map(|specs| &specs.previous.template.parts);
    let has_template =
        |target: &Revision| template.map_or(target.text == service.template, |parts| *parts == target.template.parts);
    service.previous.as_ref().is_none_or(|previous| {
        is_named(&previous.image, &way.places.image) && way.revision.as_deref().is_none_or(has_template)
    })
}

impl SkippedDeploy {
    /// Finds the newest one, for a target that is older than the previous spec.
    pub fn find(world: &World, group: &GroupKey, service: &Service, way: &RollbackTarget) -> Option<Self> {
        let all = revisions(world, group, service);
        let rolled_back = RolledBack::of(world, group, service);
        let is_rejected = |image: &str| {
            evidence(world, group, service, image).has_failed()
                || was_taken_back(world, group, service, image)
                || all
                    .iter()
                    .any(|revision| revision.verdict == RunVerdict::FailedHere && revision.places.image == image)
                || ImageRef::parse(image).is_ok_and(|image| rolled_back.find(&image, image.digest.as_ref()).is_some())
        };
        let is_third = |image: &str| !is_named(image, &way.places.image) && !is_named(image, service.image());
        let mut rollouts = rollouts(world.remembered_events().iter().filter(|event| event.service == service.id));
        // The last one is that of the present spec, unless the events were read before it.
        let written = service.last_update().map(|at| at.before(SLACK));
        rollouts.pop_if(|last| !service.has_new_revision() || Some(last.began) >= written);

        if let Some(previous) = all.iter().find(|revision| revision.source == CandidateSource::EnginePrevious)
            && previous.verdict == RunVerdict::NotKnown
            && (way.revision.is_some() || is_third(&previous.places.image))
            && !has_gone_back(world, group, service)
            && rollouts.last().is_none_or(|rollout| rollout.is_completed)
        {
            return Some(Self::Previous(Box::new(previous.clone())));
        }

        let since = way.last_use()?;
        for rollout in rollouts.iter().rev().filter(|rollout| rollout.is_completed && rollout.began >= since) {
            match rollout.image {
                _ if rollout.has_failed_task(world, service) => {}
                Some(image) if is_third(image) && !is_rejected(image) => return Some(Self::Image(image.to_owned())),
                None if way.revision.is_some() && !rollout.is_by_pinnace(world, group) => {
                    return Some(Self::Edit(rollout.began));
                }
                _ => {}
            }
        }
        let later = replaced_targets(world, group, service).into_iter().filter(|other| other.at > Some(since));
        later
            .map(|other| other.places.image)
            .find(|image| is_third(image) && evidence(world, group, service, image).is_good() && !is_rejected(image))
            .map(Self::Image)
    }
}

impl Rollout<'_> {
    /// The engine also completes a rollout whose tasks crash after its monitor period.
    fn has_failed_task(&self, world: &World, service: &Service) -> bool {
        let listed = world.timeline(service).clues().into_iter().map(|(_, clue)| clue);
        let clues = listed.chain(world.task_log(&service.id).remembered.iter().map(|known| known.clue));
        let mut failures = clues.filter(Clue::is_failure).filter_map(|clue| clue.at);
        failures.any(|at| at > self.began && self.replaced.is_none_or(|replaced| at < replaced))
    }

    /// The journal knows better how those ended.
    fn is_by_pinnace(&self, world: &World, group: &GroupKey) -> bool {
        world.history(group).newest_first().any(|entry| entry.slot.was_open_at(self.began))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rollout_counts_as_completed_unless_it_stopped_or_was_rolled_back() {
        for (story, expected) in [
            (":2 updating completed :3 updating paused", &[(Some(":2"), true), (Some(":3"), false)][..]),
            (":2 updating updating completed", &[(Some(":2"), false), (None, true)]),
            (
                ":2 updating completed :1 rollback_started rollback_completed updating",
                &[(Some(":2"), false), (None, false)],
            ),
            ("completed", &[]),
        ] {
            let event = |word: &str| {
                let kind = if word.starts_with(':') {
                    ServiceEventKind::Image { from: String::new(), to: word.to_owned() }
                } else {
                    ServiceEventKind::Rollout(word.into())
                };
                ServiceEvent { service: "web".into(), name: "web".to_owned(), at: Time(0), kind }
            };
            let events: Vec<_> = story.split(' ').map(event).collect();
            let found: Vec<_> =
                rollouts(events.iter()).iter().map(|rollout| (rollout.image, rollout.is_completed)).collect();
            assert_eq!(found, expected, "{story}");
        }
    }
}
