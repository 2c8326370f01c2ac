//! Reads clues about images and revisions from the journal's changes and recorded deploys.

use super::Clues;
use super::members::got_other_build;
use crate::change::{ChangeState, OperatorCommand, StepMark};
use crate::finding::Code;
use crate::history::past::Past;
use crate::history::{CandidateSource, Revision};
use crate::journal::{ChangeEntry, JournaledStep, ServiceChange};
use crate::plan::{ObjectStep, Replaced, RewriteEnd, Step, StepState};
use crate::reference::same;
use crate::swarm::SpecCopy;
use crate::swarm::reason::Fault;
use crate::time::Time;
use crate::timeline::{Clue, Sign, Timeline, Workload};

impl Clues<'_> {
    pub(super) fn add_journal_of_image(&mut self, timeline: &Timeline<'_>) {
        let Self { past, image, .. } = *self;
        let service = past.service;
        if let Some(last) =
            past.history().sightings_of(&service.id).find(|seen| same(image, &seen.editable_fields.image))
        {
            self.found.push(Clue::seen(last.at));
        }
        self.found.extend(journal_says(past, timeline, image));
        self.found.extend(failed_in_rollback(past, timeline, image));
        self.found.extend(created_with(past, image));
        // Each step records whether the image that it replaced had worked. That outlasts the failed tasks, which Docker
        // forgets.
        for JournaledStep { entry, step, .. } in past.history().steps() {
            if let Some(step) = step.service().filter(|step| *step.id == service.id && same(image, &step.from.image)) {
                let at = entry.ticket.labels.at.or(entry.ticket.created);
                // An image that worked when the step was planned had recovered from any earlier failures.
                self.found.extend(step.track_record.ran.then(|| Clue::seen(entry.ticket.created)));
                self.found.extend(step.track_record.failed.then_some(Clue::failed_change(at)));
            }
        }
    }

    /// Returns the time up to which failures are not blamed on the image. If a plan rolled the image back, but warned
    /// that the failures had another cause, this is the time at which that rollback ended.
    pub(super) fn excused_until(&self) -> Option<Time> {
        let service = self.past.service;
        let mut changes = self.past.history().image_steps_of(&service.id);
        let excuse = changes.find(|change| {
            same(self.image, &change.image.from.image) && change.plan.finds(Code::OtherCause, &service.name)
        });
        excuse?.entry.ticket.written
    }

    /// Returns the time from which failures may be due to an unrelated spec edit instead of the image.
    ///
    /// The evidence is a warning about that edit in an unsuccessful change. Only the journal still shows the edit,
    /// because the change overwrote Docker's previous spec.
    pub(super) fn edited_since(&self) -> Option<Time> {
        let Past { world, service, .. } = *self.past;
        if same(self.image, service.image()) && world.has_warned_of_edit(service) {
            return Some(Time::default());
        }
        let mut changes = self.past.history().image_steps_of(&service.id);
        let change = changes.find(|change| same(self.image, &change.image.to.image))?;
        let was_warned = change.state != StepState::Done && change.plan.finds(Code::OtherEdit, &service.name);
        change.entry.ticket.created.filter(|_| was_warned)
    }

    pub(super) fn add_journal_of_revision(&mut self, revision: &Revision) {
        let Self { past, image, .. } = *self;
        let service = past.service;
        if let Some(last) = past.history().sightings_of(&service.id).find(|seen| revision.is_seen_in(seen)) {
            self.found.push(Clue::seen(last.at));
        }
        for ServiceChange { entry, image: step, state, .. } in past.history().updates_of(&service.id) {
            let is_it =
                |image: &str, end: &RewriteEnd| revision.is(image, &SpecCopy { outer: None, ..end.revision.clone() });
            let rewrite = step.rewrite.as_ref().filter(|rewrite| rewrite.replaces == Replaced::ForTemplate);
            match rewrite
                .filter(|rewrite| is_it(&step.from.image, &rewrite.from))
                .and_then(|rewrite| rewrite.origin_worked)
            {
                Some(true) => return self.found.push(Clue::seen(entry.ticket.created)),
                Some(false) => return self.found.push(Clue::failed_change(entry.ticket.created)),
                None => {}
            }
            let brought_it = match step.restore() {
                _ if step.rewrite.is_some() => rewrite.is_some_and(|rewrite| is_it(&step.to.image, &rewrite.to)),
                Some(restore) if restore.origin_failed && revision.is(&step.from.image, &restore.from.copy) => {
                    return self.found.push(Clue::failed_change(entry.ticket.created));
                }
                Some(restore) => revision.is(&step.to.image, &restore.to.copy),
                // An image change records only a hash of the whole spec, which can be compared with the previous spec
                // alone.
                None => {
                    revision.source == CandidateSource::EnginePrevious
                        && same(image, &step.to.image)
                        && service.compared.as_ref().is_some_and(|specs| specs.previous_rest == step.rest)
                }
            };
            if brought_it && state == StepState::Done && was_watched(entry) {
                return self.found.push(Clue::seen(entry.ticket.created));
            }
        }
    }
}

/// True unless an operator told the change to stop watching its services early. In that case, a step is marked as done
/// without proof that the image works.
fn was_watched(entry: &ChangeEntry) -> bool {
    entry.ticket.labels.orders().iter().all(|order| order.order != OperatorCommand::EndWatch.code())
}

/// Returns a positive clue if a pinnace deploy created the service with this image and saw it work.
fn created_with(past: &Past<'_>, text: &str) -> Option<Clue> {
    let service = past.service;
    let JournaledStep { entry, step, state, .. } = past.history().steps().find(|JournaledStep { step, .. }| {
        step.action.is_active() && step.creates_service() && step.name == service.name
    })?;
    let has_image = matches!(step.object(), Some(ObjectStep::CreateService { image, .. }) if same(text, image));
    let has_run = step.effect.starts > 0 && step.expects.workload != Workload::Periodic;
    // Another tool may have removed the service and created a new one with the same name.
    let is_same_service = service.created <= entry.ticket.written;
    let is_proof = has_image && has_run && is_same_service && state == StepState::Done && was_watched(entry);
    is_proof.then(|| Clue::seen(entry.ticket.created))
}

/// Returns evidence of whether the image `text` worked in this service. The evidence comes from the newest change that
/// deployed the image and had a conclusive result.
fn journal_says(past: &Past<'_>, timeline: &Timeline<'_>, text: &str) -> Option<Clue> {
    let service = past.service;
    let mut lacked = None;
    for change in past.history().image_steps_of(&service.id).filter(|change| same(text, &change.image.to.image)) {
        let began = change.began();
        // A change to a service without tasks is done immediately, and proves nothing.
        let has_tasks = change.step.effect.restarts + change.step.effect.stays > 0;
        if change.state == StepState::Done && has_tasks && was_watched(change.entry) {
            return Some(Clue::seen(began));
        }
        if !failed_by_image(&change)
            || got_other_build(past.world, service, &change)
            || change.plan.finds(Code::OtherEdit, &service.name)
        {
            continue;
        }
        match timeline.fault(text, began) {
            None | Some(Fault::Program) => return Some(Clue::failed_change(began)),
            Some(Fault::Registry) => lacked = lacked.or(Some(Clue { at: began, sign: Sign::NoImage })),
            Some(Fault::Spec | Fault::Node) => {}
        }
    }
    lacked
}

/// Returns evidence against the image `text` if a failed update was rolled back to that image, and the rollback's tasks
/// failed too.
fn failed_in_rollback(past: &Past<'_>, timeline: &Timeline<'_>, text: &str) -> Option<Clue> {
    let change =
        past.history().updates_of(&past.service.id).filter(|change| !change.image.keeps_image()).find(|change| {
            same(text, &change.image.from.image)
                && change.entry.ticket.labels.has_mark(change.at, StepMark::RollbackFailed)
        })?;
    let is_by_program = matches!(timeline.fault(text, change.began()), None | Some(Fault::Program));
    is_by_program.then(|| Clue::failed_change(change.entry.ticket.written))
}

/// True if the change failed at this step, and the step changed nothing but the image.
fn failed_by_image(change: &ServiceChange<'_>) -> bool {
    let ServiceChange { entry, plan, at, step, state, .. } = *change;
    if !matches!(state, StepState::Failed | StepState::RolledBack) || entry.ticket.labels.is_refused(at) {
        return false;
    }
    // The last step that was touched is the one that failed. Earlier steps may have been rolled back only because of
    // it.
    let is_last = (at + 1..plan.steps.len()).all(|later| entry.step_state(later) == StepState::Untouched);
    let has_other_parts = step.rewrite().is_some_and(|rewrite| rewrite.has_other_parts() || !step.updates_image());
    if !entry.is_culprit(at).unwrap_or(is_last) || has_other_parts {
        return false;
    }
    // An automatic rollback leaves out services that were already failing. If an operator rolled the change back or
    // left it partly applied, a step may have failed during its rollback instead.
    let is_kept = |(at, step): (usize, &Step)| match entry.spec_state(at) {
        StepState::Done => step.image().is_some_and(|image| image.why_kept().is_some()),
        state => matches!(state, StepState::Untouched | StepState::RolledBack),
    };
    match entry.ticket.labels.state {
        ChangeState::Partial => plan.steps.iter().enumerate().all(is_kept),
        state => state == ChangeState::Failed,
    }
}
