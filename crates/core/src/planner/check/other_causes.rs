//! Warns if a plan may not fix a failing service, or may make a later rollback impossible.
//!
//! In this module, an *edit* is a change to something other than the image, such as an environment variable.

use crate::finding::{Code, Finding, Severity};
use crate::history::{describe_edits, is_failing, offered, revisions, worked_with_other_parts};
use crate::plan::{ImageStep, Step};
use crate::planner::about;
use crate::reference::{same, short};
use crate::swarm::{GroupKey, HealthState, Service, UpdateState};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, clean, plural};
use crate::timeline::RunVerdict;
use crate::world::{OtherEdit, World};

/// Returns the hint for an edit that must be undone by hand, because Docker no longer has the revision that worked.
pub(crate) fn copy_is_gone(world: &World, service: &str) -> Hint {
    "Docker no longer has the revision that worked: deploy the earlier stack file, or fix an environment variable with "
        + Command::Set(service.to_owned(), vec![Flag::EnvAdd])
        + enable_releases_hint(world)
}

/// Returns a hint suffix that suggests enabling releases, which are snapshots of working specs. The suffix is empty if
/// releases are already enabled or about to be, or if the stored releases were lost.
pub(crate) fn enable_releases_hint(world: &World) -> Hint {
    // If releases were lost, enabling them again would create a new key that gets in the way of restoring a saved key.
    if world.keeps_releases() || world.starts_releases() || world.release_loss().is_some() {
        Hint::default()
    } else {
        "; " + Command::EnableReleases + " saves working revisions from now on"
    }
}

/// Returns a hint if the service's rollout is paused after a change to something other than the image. Only rolling
/// back that change ends the pause.
pub(crate) fn paused_update_hint(world: &World, service: &Service) -> Option<Hint> {
    if !service.is_rollout_paused() {
        return None;
    }
    Some(Hint::from(edited(&world.other_edit(service)?)) + " changed: " + undo_edit_hint(world, service, false))
}

pub(crate) fn check(world: &World, service: &Service, step: &Step, is_rollback: bool) -> Option<Finding> {
    // This step changes other settings too, so it may be the fix for the edit.
    if step.rewrite().is_some_and(crate::plan::Rewrite::has_other_parts) {
        return None;
    }
    let Some(image) = step.image().filter(|image| step.effect.restarts > 0 || image.restore().is_some()) else {
        // The step replaces no tasks, but still overwrites the service's previous spec.
        let warning = other_edit(world, service, Some("this plan keeps that edit"))?;
        return worked_with_other_parts(world, service).then_some(warning);
    };
    // A degraded service has a running task, but that task does not prove that the image works.
    if world.state(&service.id) == HealthState::Degraded && is_rollback {
        return None;
    }
    if image.restore().is_some() {
        return not_the_image(world, service, "the current revision").or_else(|| ran_since(world, service, image));
    }
    let edit = other_edit(world, service, Some(&describe_kept_edit_risk(world, service)));
    if edit.is_some() || !is_rollback || image.keeps_image() {
        return edit;
    }
    edit_since(world, service, image).or_else(|| not_the_image(world, service, &clean(&short(service.image()))))
}

/// Reports a service that is already failing, because another failure would roll back the plan's other updates too.
pub(crate) fn already_failing(world: &World, service: &Service) -> Option<Finding> {
    let state = world.state(&service.id);
    if !state.is_loop() && !matches!(state, HealthState::Failing | HealthState::Paused) {
        return None;
    }
    let message = "the service is already failing; if the new image fails too, the other updates are rolled back";
    let hint = "update this service alone first, or add `--on-failure continue`";
    Some(about(service, Severity::Info, Code::AlreadyFailing, message).hint(hint))
}

/// Warns if something other than the image has changed, and the service has not run well since.
///
/// `effect` describes what the plan does to the service, and is `None` if the plan leaves the service alone.
pub(crate) fn other_edit(world: &World, service: &Service, effect: Option<&str>) -> Option<Finding> {
    let edit = edited(&world.other_edit(service)?);
    let message = format!(
        "{edit} changed, and no task is known to have run well since; {}",
        effect.unwrap_or("that edit stays in place")
    );
    Some(about(service, Severity::Warning, Code::OtherEdit, message).hint(undo_edit_hint(
        world,
        service,
        effect.is_some(),
    )))
}

/// Warns about a rollback to an image that ran with different settings than the service has today.
///
/// The finding is only informational if the service is healthy and its current image also ran with the earlier
/// settings. The settings then changed independently of the image, as with a new password.
fn edit_since(world: &World, service: &Service, step: &ImageStep) -> Option<Finding> {
    let edit = edited(&world.edit_since(service, &step.to.image)?);
    let image = clean(&short(&step.to.image));
    let all = revisions(world, service);
    let earlier = offered(&all, &step.to.image);
    let came_later = earlier.is_some_and(|earlier| {
        all.iter().any(|revision| {
            same(&revision.editable_fields.image, service.image()) && revision.template.parts == earlier.template.parts
        })
    });
    let hint = match earlier {
        Some(_) => "if this image needs the earlier settings, restore them too (" + Flag::WithAll + ")",
        None => "make sure that this image works with the current settings".into(),
    };
    let (severity, message) = if came_later && !world.is_unsettled(service) {
        (Severity::Info, format!("{edit} changed since {image} ran; this plan keeps that edit"))
    } else {
        (Severity::Warning, format!("{edit} changed since {image} ran; {}", describe_kept_edit_risk(world, service)))
    };
    Some(about(service, severity, Code::OtherEdit, message).hint(hint))
}

/// Warns that the settings which the step rolls back may not be the cause of the failure, because the service ran well
/// with those settings at first.
fn ran_since(world: &World, service: &Service, step: &ImageStep) -> Option<Finding> {
    let parts = step.restored_parts()?;
    let fails = world.state(&service.id).is_trouble() && !is_rolling_out(service);
    if !fails || revisions(world, service).first()?.verdict != RunVerdict::Ran {
        return None;
    }
    let message = format!("the service ran well after its last edit, so {} may not be the cause", clean(&parts));
    Some(cause_in_doubt(service, message))
}

fn edited(edit: &OtherEdit) -> String {
    if edit.parts.is_empty() { "more than the image".to_owned() } else { describe_edits(&edit.parts) }
}

/// Describes what may happen to a service's tasks if the plan keeps an earlier spec edit that is suspected of causing
/// failures.
fn describe_kept_edit_risk(world: &World, service: &Service) -> String {
    match world.health(&service.id).map_or(0, |health| health.running) {
        0 => "this plan keeps that edit, so the new tasks may fail too".to_owned(),
        1 => "this plan keeps that edit, and may take down the only running task".to_owned(),
        running => format!("this plan keeps that edit, and may take down the {running} running tasks"),
    }
}

/// Returns a hint on how to undo a change to a service's settings. `is_posted` is true if the plan updates the service,
/// which overwrites the service's previous spec.
fn undo_edit_hint(world: &World, service: &Service, is_posted: bool) -> Hint {
    let all = revisions(world, service);
    let rollback = if all.first().is_some_and(|present| is_failing(world, service, present)) {
        Command::rollback(&service.name) + " undoes that edit"
    } else {
        Command::Rollback(service.name.clone(), vec![Flag::WithAll]) + " can undo that edit"
    };
    let is_released = world.releases(&GroupKey::of(service)).worked(&service.name).next().is_some();
    match (worked_with_other_parts(world, service), is_posted && !is_released) {
        (true, true) => rollback + "; after this plan, Docker may no longer have the revision that worked",
        (true, false) => rollback,
        (false, _) => copy_is_gone(world, &service.name),
    }
}

/// True if the rollout of a new image or task template has not completed, which alone justifies a rollback.
fn is_rolling_out(service: &Service) -> bool {
    let is_over = |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
    service.update.as_ref().is_some_and(|update| !is_over(&update.state))
        && service
            .previous
            .as_ref()
            .is_some_and(|previous| previous.image != service.image() || service.compared.is_some())
}

/// Warns that a rollback may not help, because some tasks of the unhealthy service run well. `what` names the image or
/// revision that is being rolled back.
fn not_the_image(world: &World, service: &Service, what: &str) -> Option<Finding> {
    let state = world.state(&service.id);
    if !(state.is_trouble() || state == HealthState::Starting) || is_rolling_out(service) {
        return None;
    }
    let good = Some(world.count_working_tasks(service)).filter(|count| *count > 0)?;
    let (tasks, them) = (plural(good, "task"), if good == 1 { "that task" } else { "those tasks" });
    let message =
        format!("{what} runs well in {good} {tasks}, so it may not be the cause; this plan replaces {them} too");
    Some(cause_in_doubt(service, message))
}

fn cause_in_doubt(service: &Service, message: String) -> Finding {
    let how = Command::Why(service.name.clone()).shows("the diagnosis, and ")
        + Command::Logs(service.name.clone())
        + " the logs";
    about(service, Severity::Warning, Code::NotTheImage, message).hint("find the cause first: " + how)
}
