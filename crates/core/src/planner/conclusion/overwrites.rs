//! Notes about what a step overwrites: a pin that was set by hand, or the last copy of a revision.

use crate::finding::Code;
use crate::history::{RollbackTarget, only_in_previous_spec, pinned_by};
use crate::journal::operator_name;
use crate::pins;
use crate::plan::{Note, Step};
use crate::planner::{Draft, Inputs};
use crate::reference::same;
use crate::swarm::{Service, SpecCopy};

pub(super) fn notes(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step) -> Vec<Note> {
    let Some(service) = input.service(step).filter(|_| step.service().is_some()) else { return Vec::new() };
    replaced_pin(input, step, service).into_iter().chain(last_copy(input, draft, step, service)).collect()
}

/// Returns a note if deploying a stack file replaces a pin that was set by hand. Other changes need no note, because an
/// operator who edits the pins can see them.
fn replaced_pin(input: &Inputs<'_>, step: &Step, service: &Service) -> Option<Note> {
    let image = &step.image().filter(|_| input.deploys_file() && !input.restores_release())?.to.image;
    let (_, pin) = input.pins.effective(input.group, service)?;
    if pins::means(pin, image) || step.image()?.keeps_image() {
        return None;
    }
    let entry = pinned_by(input.world, input.group, service)?;
    if entry.record.as_ref()?.plan.deploys_file() {
        return None;
    }
    Some(Note::ReplacesPin {
        image: pin.to_owned(),
        change: entry.ticket.name(),
        by: operator_name(&entry.ticket.labels.by),
    })
}

fn last_copy(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step, service: &Service) -> Option<Note> {
    let is_warned =
        draft.findings.iter().any(|finding| finding.is(Code::OtherEdit) && finding.services.contains(&step.name));
    if input.is_rollback() || input.restores_release() || is_warned || !input.world.is_unsettled(service) {
        return None;
    }
    let revision = only_in_previous_spec(&input.past(service))?;
    // Scaling leaves the revision's tasks running, and an image step may restore the revision.
    let stays = step.image().map_or(revision.running > 0, |image| match image.revisions() {
        Some([_, result]) => revision.is(&image.to.image, &SpecCopy { outer: None, ..result.clone() }),
        None => same(&image.to.image, &revision.editable_fields.image) && service.previous_template.is_none(),
    });
    (!stays).then(|| Note::OverwritesLastCopy(RollbackTarget::from(&revision).name_beside(service)))
}
