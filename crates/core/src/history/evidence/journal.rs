//! What changes and recorded deploys show.

use super::{Clues, ProvenRun};
use crate::change::{ChangeState, OperatorCommand};
use crate::finding::Code;
use crate::history::revision::Revision;
use crate::history::service_steps::{CandidateSource, unit_of};
use crate::journal::ChangeEntry;
use crate::plan::{ImageRecord, PlacedImageStep, Replaced, RewriteEnd, Step, StepState};
use crate::reference::same;
use crate::swarm::{GroupKey, Service, SpecCopy, Task, has_crashed};
use crate::time::Time;
use crate::world::World;

impl Clues<'_> {
    pub(super) fn add_journal_of_image(&mut self) {
        let Self { world, group, service, image, .. } = *self;
        let mut sightings = world.history(group).sightings();
        if let Some(last) = sightings.find(|seen| seen.service_id == service.id && same(image, &seen.places.image)) {
            self.runs.push(ProvenRun::seen(last.at));
        }
        match journal_says(world, group, service, image) {
            Some((JournalVerdict::Ran, at)) => self.runs.push(ProvenRun::seen(at)),
            Some((JournalVerdict::Failed, at)) => self.failures.push(at),
            Some((JournalVerdict::Lacked, at)) => self.missing.push(at),
            None => {}
        }
        // The engine forgets failed tasks, and the image that a rollback replaced needs no change of its own.
        for (fared, at) in replaced(world, group, service, image) {
            self.runs.extend(fared.ran.then(|| ProvenRun::seen(None)));
            self.failures.extend(fared.failed.then_some(at));
        }
    }

    /// Drops the failures that had a better suspect when a rollback replaced the image all the same.
    pub(super) fn excuse_replaced(&mut self) {
        let Self { world, group, service, image, .. } = *self;
        for entry in world.history(group).newest_first() {
            let Some(plan) = entry.record.as_ref().map(|record| &record.plan) else { continue };
            let Some(placed) = plan.image_step(&service.id) else { continue };
            if same(image, &placed.image.from.image) && plan.finds(Code::OtherCause, &service.name) {
                return self.failures.retain(|at| at.is_none() || *at > entry.slot.written);
            }
        }
    }

    pub(super) fn add_journal_of_revision(&mut self, revision: &Revision) {
        let Self { world, group, service, image, .. } = *self;
        let history = world.history(group);
        if let Some(last) = history.sightings().find(|seen| seen.service_id == service.id && revision.is_seen_in(seen))
        {
            self.runs.push(ProvenRun::seen(last.at));
        }
        for entry in history.newest_first() {
            let Ok(Some((step, state))) = unit_of(world, group, entry, service) else { continue };
            let is_it =
                |image: &str, end: &RewriteEnd| revision.is(image, &SpecCopy { outer: None, ..end.revision.clone() });
            let rewrite = step.rewrite.as_ref().filter(|rewrite| rewrite.replaces == Replaced::ForTemplate);
            match rewrite
                .filter(|rewrite| is_it(&step.from.image, &rewrite.from))
                .and_then(|rewrite| rewrite.origin_worked)
            {
                Some(true) => return self.runs.push(ProvenRun::seen(entry.slot.created)),
                Some(false) => return self.failures.push(entry.slot.created),
                None => {}
            }
            let brought_it = match step.restore() {
                _ if step.rewrite.is_some() => rewrite.is_some_and(|rewrite| is_it(&step.to.image, &rewrite.to)),
                Some(restore) if restore.origin_failed && revision.is(&step.from.image, &restore.from.copy) => {
                    return self.failures.push(entry.slot.created);
                }
                Some(restore) => revision.is(&step.to.image, &restore.to.copy),
                // A change knows a spec by the hash of all of it, which only the previous spec can be compared with.
                None => {
                    revision.source == CandidateSource::EnginePrevious
                        && same(image, &step.to.image)
                        && service.compared.as_ref().is_some_and(|specs| specs.previous_rest == step.rest)
                }
            };
            if brought_it && state == StepState::Done && was_watched(entry) {
                return self.runs.push(ProvenRun::seen(entry.slot.created));
            }
        }
    }
}

/// A step is also done if an operator ended its watch, and proves nothing then.
fn was_watched(entry: &ChangeEntry) -> bool {
    entry.slot.labels.orders().iter().all(|one| one.order != OperatorCommand::EndWatch.label())
}

/// Returns the steps of changes that replaced this image in a service, with the start of the change. They say how it ran then.
fn replaced<'a>(
    world: &'a World,
    group: &GroupKey,
    service: &'a Service,
    text: &'a str,
) -> impl Iterator<Item = (ImageRecord, Option<Time>)> {
    let steps = world.history(group).newest_first().flat_map(|entry| {
        let began = entry.slot.labels.at.or(entry.slot.created);
        let steps = entry.record.iter().flat_map(|record| &record.plan.steps);
        steps.filter_map(Step::service).map(move |step| (step, began))
    });
    steps.filter(|(of, _)| *of.id == service.id && same(text, &of.from.image)).map(|(of, began)| (of.fared, began))
}

/// The outcome of a change to an image in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JournalVerdict {
    Ran,
    Failed,
    /// The nodes could not get the image.
    Lacked,
}

/// Returns the outcome of the newest change to this image that tells something about it in a service, and when it began;
/// `None` if no change does.
fn journal_says(
    world: &World,
    group: &GroupKey,
    service: &Service,
    text: &str,
) -> Option<(JournalVerdict, Option<Time>)> {
    let mut lacked = None;
    for entry in world.history(group).newest_first() {
        let Some(plan) = entry.record.as_ref().map(|record| &record.plan) else { continue };
        let units = &plan.steps;
        // Another number of replicas says nothing about the image: a new task may fail for lack of room.
        let placed = plan.image_step(&service.id).filter(|placed| same(text, &placed.image.to.image));
        let Some(PlacedImageStep { at, .. }) = placed else { continue };

        let began = entry.slot.labels.at.or(entry.slot.created);
        // A change of a service without tasks is done at once, and proves nothing.
        let tasks = units.get(at).map_or(0, |step| step.effect.restarts + step.effect.stays);
        // The last step that was touched is the one that failed: those before it may have gone back only because of it.
        let is_last = (at + 1..units.len()).all(|later| entry.step_state(later) == StepState::Untouched);
        // Any other part that changed with the image may have been the fault.
        let is_culprit = entry.is_culprit(at).unwrap_or(is_last)
            && units[at].rewrite().is_none_or(|rewrite| !rewrite.has_other_parts() && units[at].tries_build());
        // A rollback that nobody ordered leaves services that were failing before: otherwise such a change is a failed one.
        let is_kept = |(at, step): (usize, &Step)| match entry.step_state(at) {
            StepState::Done => step.image().is_some_and(|image| image.why_kept().is_some()),
            state => matches!(state, StepState::Untouched | StepState::RolledBack),
        };
        let change = match entry.slot.labels.state {
            ChangeState::Partial if units.iter().enumerate().all(is_kept) => ChangeState::Failed,
            state => state,
        };
        match (entry.step_state(at), change) {
            (StepState::Done, _) if tasks > 0 && was_watched(entry) => return Some((JournalVerdict::Ran, began)),
            _ if plan.finds(Code::OtherEdit, &service.name) || entry.slot.labels.is_refused(at) => {}
            // Of a change that the operator took back or left in part, a step can have failed on its way back.
            (StepState::Failed | StepState::RolledBack, ChangeState::Failed) if is_culprit => {
                let failures = failures_since(world, service, text, began);
                if failures.is_empty() || !failures.iter().all(|task| task.spares_its_image()) {
                    return Some((JournalVerdict::Failed, began));
                }
                if failures.iter().any(|task| task.lacked_its_image()) {
                    lacked = lacked.or(Some((JournalVerdict::Lacked, began)));
                }
            }
            _ => {}
        }
    }
    lacked
}

/// Returns the tasks with an image that were created since then, and failed or crashed.
fn failures_since<'a>(world: &'a World, service: &Service, image: &str, since: Option<Time>) -> Vec<&'a Task> {
    let tasks = world.tasks(&service.id).iter().filter(|task| same(image, &task.image) && task.created >= since);
    tasks.filter(|task| task.failed() || has_crashed(service, task)).collect()
}
