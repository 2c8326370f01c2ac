//! Recognizes a deploy that retries a failed image with different settings.
//!
//! A failed deploy shows that a whole spec is broken, not necessarily the image. For example, the same image may work
//! once a missing environment variable is added.

use super::failures::failed_in_others;
use crate::finding::{Code, Finding, Severity};
use crate::history::{DockerRollback, Reversal, RolledBack};
use crate::plan::{ProposedService, ServiceFate, StepState};
use crate::planner::{Draft, Inputs};
use crate::reference::{ImageRef, digest_of, same};
use crate::swarm::{PartsHash, RollbackOrigin, Service};

/// Lowers a warning about a previously failed image to an informational finding, if the deploy changes the settings
/// that the image failed with.
pub(super) fn lower_if_settings_changed(input: &Inputs<'_>, draft: &Draft<'_>, finding: Finding) -> Finding {
    let named = || draft.proposed(input).filter(|proposed| finding.services.contains(&proposed.after.name));
    let is_repaired = if finding.is(Code::FailedHere) || finding.is(Code::BringsBack) {
        named().all(|proposed| is_untried(input, proposed))
    } else {
        finding.is(Code::FailsElsewhere)
            && named().all(|proposed| changes_all_that_fail(input, draft, proposed.after.image()))
    };
    if !is_repaired || named().next().is_none() || input.restores_release() {
        return finding;
    }
    let message = "this image has failed before, but with other settings".to_owned();
    Finding { severity: Severity::Info, message, shared_hint: None, ..finding }.hint("")
}

fn changes_all_that_fail(input: &Inputs<'_>, draft: &Draft<'_>, image: &str) -> bool {
    let is_changed = |service: &Service| {
        draft.proposed(input).any(|proposed| proposed.after.id == service.id && proposed.fate != ServiceFate::Unchanged)
    };
    let is_unchanged = |service: &Service| !is_changed(service);
    let has_failed_elsewhere = ImageRef::parse(image)
        .is_ok_and(|image| !failed_in_others(input.world, input.facts, &image, is_unchanged).is_empty());
    !has_failed_elsewhere && input.world.crashing().filter(|service| same(service.image(), image)).all(is_changed)
}

/// True if the service has never had the proposed spec. Always false if a person rolled the image back, because that
/// person may have seen a fault in the image itself.
fn is_untried(input: &Inputs<'_>, proposed: &ProposedService) -> bool {
    let Inputs { world, group, .. } = *input;
    let image = proposed.after.image();
    let (Some(service), ServiceFate::Changed { rewrite, .. }, Ok(parsed)) =
        (world.services.get(&proposed.after.id), &proposed.fate, ImageRef::parse(image))
    else {
        return false;
    };
    let reversal = RolledBack::of(world, group, service).find(&parsed, digest_of(image).as_ref());
    if reversal == Some(Reversal::Ordered)
        || DockerRollback::of(world, group, service).is_some_and(|rollback| rollback.by == RollbackOrigin::Client)
    {
        return false;
    }
    // Prefer the journal to the tasks, because the journal also covers labels. A label, such as the probe's, may have
    // caused the failure.
    let mut tries = Vec::new();
    for change in input.history.updates_of(&service.id) {
        if same(&change.image.to.image, image) && change.state != StepState::Untouched {
            tries.extend(change.step.rewrite().map(|earlier| earlier.to.labelled == rewrite.to.labelled));
        }
    }
    if tries.is_empty() {
        let template = PartsHash::of(&proposed.content.template.parts);
        let tasks = world.tasks(&service.id).iter().filter(|task| same(&task.image, image));
        tries.extend(tasks.filter_map(|task| Some(PartsHash::of(&task.parts.as_ref()?.parts) == template)));
    }
    if tries.is_empty() { rewrite.has_other_parts() } else { !tries.contains(&true) }
}
