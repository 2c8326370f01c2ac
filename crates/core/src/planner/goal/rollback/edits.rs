//! Handles the rollback of a healthy service whose last deploy changed other settings, with or without the image.

use super::RollbackTargets;
use super::dead_ends::{DeadEnd, DeadEndCause};
use crate::diagnosis::cause::may_undo_last_deploy;
use crate::finding::{Code, Finding, Severity};
use crate::history::{RollbackTarget, TargetSearch, before_last_edit, describe_edits, widen_to_last_deploy};
use crate::plan::Step;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{Service, SpecDifference, is_bookkeeping};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, quoted};

/// Changes the rollback target of each healthy service so that the rollback undoes everything that the last deploy
/// changed, not only the image.
pub(super) fn widen(input: &Inputs<'_>, draft: &mut Draft<'_>, ways: &mut RollbackTargets) {
    for (service, way) in ways.iter_mut().filter(|(service, _)| may_undo_last_deploy(input.world, service)) {
        draft.want_history(input, service);
        let search = TargetSearch::Found(Box::new(way.clone()));
        if let TargetSearch::Found(whole) = widen_to_last_deploy(&input.past(service), search) {
            *way = *whole;
        }
    }
}

/// Returns the rollback target that undoes a healthy service's last deploy. Returns `None` if that deploy changed the
/// image.
pub(super) fn undo(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service) -> Option<(Service, RollbackTarget)> {
    if service.compared.is_none() || !may_undo_last_deploy(input.world, service) {
        return None;
    }
    draft.want_history(input, service);
    let before = before_last_edit(&input.past(service))?;
    Some((service.clone(), RollbackTarget::from(&before)))
}

/// For services that have no earlier image to return to, returns rollback targets that undo the last deploy instead.
/// Empty if the operator passed `--image-only`, or selected particular settings to restore.
pub(super) fn instead_of_images(input: &Inputs<'_>, draft: &mut Draft<'_>, dead_end: &DeadEnd) -> RollbackTargets {
    let options = &input.options.rollback;
    let names_parts = !options.last_deploy && options.parts.iter().any(|part| part.is_taken);
    // If the scope has several services, only those of the newest deploy are rolled back.
    let is_meant = dead_end.cause == DeadEndCause::ImageStayed || input.members_in(&dead_end.scope).nth(1).is_none();
    if options.image_only || names_parts || !is_meant {
        return RollbackTargets::new();
    }
    let services = dead_end.services.iter().filter_map(|name| input.world.service_named(name));
    services.filter_map(|service| undo(input, draft, service)).collect()
}

/// Warns that the rollback undoes other settings, because the last deploy did not change the image. The operator has to
/// agree, since rolling back a healthy service normally changes only its image.
pub(super) fn non_image_rollback_warning(service: &Service) -> Finding {
    let message = "the last deploy did not change the image, so this rollback undoes its other changes";
    about(service, Severity::Warning, Code::NoEarlierImage, message)
        .hint("if that is what you want, add `--last-deploy`")
}

/// Reports ports and labels that were edited after the last image update, and that the rollback `step` does not
/// restore. The rollback overwrites the previous spec, so Docker can no longer undo those edits afterwards.
pub(super) fn left_by(input: &Inputs<'_>, service: &Service, step: &Step) -> Option<Finding> {
    before_last_edit(&input.past(service))?;
    let specs = service.compared.as_ref()?;
    let mut left = Vec::new();
    for edit in &service.previous_differs {
        let is_outer = [&specs.present, &specs.previous]
            .iter()
            .flat_map(|spec| &spec.outer.parts)
            .any(|part| part.key.path == edit.path);
        let is_restored = step.parts().iter().any(|part| part.is_taken && part.key.path == edit.path);
        if is_outer && !is_restored {
            let names = edit.names.iter().filter(|name| !is_bookkeeping(name)).cloned().collect();
            left.push(SpecDifference { names, ..edit.clone() });
        }
    }
    if left.is_empty() || input.options.rollback.last_deploy || !may_undo_last_deploy(input.world, service) {
        return None;
    }
    let message = format!(
        "a newer change is kept, and Docker can no longer undo it after this rollback: {}",
        describe_edits(&left)
    );
    let finding = about(service, Severity::Info, Code::NewerEdit, message);
    Some(finding.service_hint(|name| {
        format!("to undo the last deploy instead, run {}", Command::Rollback(name.to_owned(), vec![Flag::LastDeploy]))
    }))
}

/// Returns a hint on how to undo another tool's last update, if that update only changed settings that a rollback does
/// not restore, such as replicas or a policy.
pub(super) fn settings_hint(input: &Inputs<'_>, service: &Service) -> Option<Hint> {
    let is_by_others = service.last_update() > input.history.newest().and_then(|entry| entry.ticket.written);
    if !is_by_others
        || service.has_scheduler()
        || service.has_new_revision()
        || service.is_relabelled()
        || input.past(service).has_gone_back()
    {
        return None;
    }
    let command = match &service.previous_differs[..] {
        [] => return None,
        [SpecDifference { before: Some(replicas), .. }] => Command::Scale(service.name.clone(), *replicas),
        _ => Command::Line(format!("docker service rollback {}", quoted(&service.name))),
    };
    Some(
        format!("the last update changed only {}; {command} undoes that", describe_edits(&service.previous_differs))
            .into(),
    )
}
