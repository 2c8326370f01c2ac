//! What changes and recorded deploys show.

use super::Clues;
use crate::change::{ChangeState, OperatorCommand};
use crate::finding::Code;
use crate::history::revision::Revision;
use crate::history::service_steps::{CandidateSource, unit_of};
use crate::journal::ChangeEntry;
use crate::plan::{ImageRecord, ObjectStep, PlacedImageStep, Replaced, RewriteEnd, Step, StepState};
use crate::reference::same;
use crate::swarm::reason::Fault;
use crate::swarm::{GroupKey, Service, SpecCopy};
use crate::time::Time;
use crate::timeline::{Clue, Sign, Timeline, Workload};
use crate::world::World;

impl Clues<'_> {
    pub(super) fn add_journal_of_image(&mut self, timeline: &Timeline<'_>) {
        let Self { world, group, service, image, .. } = *self;
        let mut sightings = world.history(group).sightings();
        if let Some(last) = sightings.find(|seen| seen.service_id == service.id && same(image, &seen.places.image)) {
            self.found.push(Clue::seen(last.at));
        }
        self.found.extend(journal_says(world, group, timeline, image));
        self.found.extend(created_with(world, group, service, image));
        // The engine forgets failed tasks, and the image that a rollback replaced needs no change of its own.
        for (fared, at) in replaced(world, group, service, image) {
            self.found.extend(fared.ran.then(|| Clue::seen(None)));
            self.found.extend(fared.failed.then_some(Clue::failed_change(at)));
        }
    }

    /// Returns when a rollback replaced the image although its failures had a better suspect.
    pub(super) fn excused_until(&self) -> Option<Time> {
        self.world.history(self.group).newest_first().find_map(|entry| {
            let plan = &entry.record.as_ref()?.plan;
            let is_replaced = same(self.image, &plan.image_step(&self.service.id)?.image.from.image);
            entry.slot.written.filter(|_| is_replaced && plan.finds(Code::OtherCause, &self.service.name))
        })
    }

    /// Returns from when the image ran with an edit that a failed change was warned of. That change made the engine forget the edit.
    pub(super) fn edited_since(&self) -> Option<Time> {
        let Self { world, group, service, image, .. } = *self;
        if same(image, service.image()) && world.has_warned_of_edit(service) {
            return Some(Time::default());
        }
        world.history(group).newest_first().find_map(|entry| {
            let plan = &entry.record.as_ref()?.plan;
            let placed = plan.image_step(&service.id).filter(|placed| same(image, &placed.image.to.image))?;
            let has_failed = entry.step_state(placed.at) != StepState::Done;
            Some(entry.slot.created.filter(|_| has_failed && plan.finds(Code::OtherEdit, &service.name)))
        })?
    }

    pub(super) fn add_journal_of_revision(&mut self, revision: &Revision) {
        let Self { world, group, service, image, .. } = *self;
        let history = world.history(group);
        if let Some(last) = history.sightings().find(|seen| seen.service_id == service.id && revision.is_seen_in(seen))
        {
            self.found.push(Clue::seen(last.at));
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
                Some(true) => return self.found.push(Clue::seen(entry.slot.created)),
                Some(false) => return self.found.push(Clue::failed_change(entry.slot.created)),
                None => {}
            }
            let brought_it = match step.restore() {
                _ if step.rewrite.is_some() => rewrite.is_some_and(|rewrite| is_it(&step.to.image, &rewrite.to)),
                Some(restore) if restore.origin_failed && revision.is(&step.from.image, &restore.from.copy) => {
                    return self.found.push(Clue::failed_change(entry.slot.created));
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
                return self.found.push(Clue::seen(entry.slot.created));
            }
        }
    }
}

/// A step is also done if an operator ended its watch, and proves nothing then.
fn was_watched(entry: &ChangeEntry) -> bool {
    entry.slot.labels.orders().iter().all(|one| one.order != OperatorCommand::EndWatch.label())
}

/// Returns the proof of a deploy that created the service with this image, and saw it work.
fn created_with(world: &World, group: &GroupKey, service: &Service, text: &str) -> Option<Clue> {
    let (entry, at, step) = world.history(group).newest_first().find_map(|entry| {
        let mut steps = entry.record.as_ref()?.plan.active();
        steps.find(|(_, step)| step.creates_service() && step.name == service.name).map(|(at, step)| (entry, at, step))
    })?;
    let has_image = matches!(step.object(), Some(ObjectStep::CreateService { image, .. }) if same(text, image));
    let has_run = step.effect.starts > 0 && step.expects.workload != Workload::Periodic;
    // Another tool may have removed it, and made another of that name.
    let is_same_service = service.created <= entry.slot.written;
    let is_proof =
        has_image && has_run && is_same_service && entry.step_state(at) == StepState::Done && was_watched(entry);
    is_proof.then(|| Clue::seen(entry.slot.created))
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

/// Returns what the newest change to an image shows about it, among those that show anything.
fn journal_says(world: &World, group: &GroupKey, timeline: &Timeline<'_>, text: &str) -> Option<Clue> {
    let service = timeline.service;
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
            (StepState::Done, _) if tasks > 0 && was_watched(entry) => return Some(Clue::seen(began)),
            _ if plan.finds(Code::OtherEdit, &service.name) || entry.slot.labels.is_refused(at) => {}
            // Of a change that the operator took back or left in part, a step can have failed on its way back.
            (StepState::Failed | StepState::RolledBack, ChangeState::Failed) if is_culprit => {
                match timeline.fault(text, began) {
                    None | Some(Fault::Program) => return Some(Clue::failed_change(began)),
                    Some(Fault::Registry) => lacked = lacked.or(Some(Clue { at: began, sign: Sign::NoImage })),
                    Some(Fault::Spec | Fault::Node) => {}
                }
            }
            _ => {}
        }
    }
    lacked
}
