//! Warnings that a service's trouble does not come from its image, so that another image would only cost it its healthy tasks.

use crate::finding::{Code, Finding, Severity};
use crate::history::describe_edits;
use crate::image::short;
use crate::plan::planner::Planner;
use crate::plan::{ImageStep, PlanKind, Step, plural};
use crate::registry::FactQuery;
use crate::sanitize::{clean, quoted};
use crate::swarm::{GroupKey, HealthState, Service, UpdateState, member_of};
use crate::world::{OtherEdit, World};

impl Planner<'_> {
    /// Adds these warnings for the steps that replace tasks.
    pub(in crate::plan) fn other_causes(&mut self) {
        let world = self.world;
        for unit in self.steps.iter().filter(|step| step.effect.restarts > 0).filter_map(Step::image) {
            let Some(service) = world.services.get(&unit.service) else { continue };
            let is_rollback = self.kind == PlanKind::Rollback;
            if !world.knows_history(&service.id) && (is_rollback || world.state(&service.id).is_trouble()) {
                self.wants.insert(FactQuery::Tasks(service.id.clone()));
            }
            let goes_back = is_rollback && !unit.keeps_image();
            let about_target = || edit_since(world, service, unit).or_else(|| not_the_image(world, service));
            self.findings.extend(other_edit(world, service, Some(unit)).or_else(|| goes_back.then(about_target)?));
        }
        // No plan is the way out of a rollout that such an edit has paused.
        for finding in self.findings.iter_mut().filter(|finding| finding.is(Code::RolloutActive)) {
            let Some(service) = finding.services.first().and_then(|name| world.service_named(name)) else { continue };
            match world.other_edit(service).filter(|_| service.is_rollout_paused()) {
                Some(edit) if finding.severity == Severity::Error => {
                    finding.hint = format!("{} changed: {}", edited(&edit), way_out(service, &edit, false));
                }
                Some(_) => finding.hint.clear(),
                None => {}
            }
        }
    }
}

/// Warns about an edit of more than the image after which a service has not run well; `unit` is what the plan does to it.
pub(in crate::plan) fn other_edit(world: &World, service: &Service, unit: Option<&ImageStep>) -> Option<Finding> {
    let edit = world.other_edit(service)?;
    let effect = unit.map_or_else(|| "no image rollback undoes that".to_owned(), |_| risk(world, service));
    let message = format!("{} changed, and no task is known to have run well since; {effect}", edited(&edit));
    Some(warning(Code::OtherEdit, service, message, way_out(service, &edit, unit.is_some())))
}

/// Warns about a rollback to an image that ran with another template than the present one.
fn edit_since(world: &World, service: &Service, step: &ImageStep) -> Option<Finding> {
    let edit = world.edit_since(service, &step.to.image)?;
    let message =
        format!("{} changed since {} ran; {}", edited(&edit), clean(&short(&step.to.image)), risk(world, service));
    let hint = if edit.docker_undoes {
        way_out(service, &edit, true)
    } else {
        "make sure that this image works with it, or restore both with `docker service update`".to_owned()
    };
    Some(warning(Code::OtherEdit, service, message, hint))
}

fn edited(edit: &OtherEdit) -> String {
    if edit.parts.is_empty() { "more than the image".to_owned() } else { describe_edits(&edit.parts) }
}

/// Describes what a plan that leaves the edit in place may do to a service.
fn risk(world: &World, service: &Service) -> String {
    match world.health(&service.id).map_or(0, |health| health.running) {
        0 => "this plan does not undo that, so its new tasks may fail too".to_owned(),
        1 => "this plan does not undo that, and may cost the only running task".to_owned(),
        running => format!("this plan does not undo that, and may cost the {running} tasks that run"),
    }
}

/// Says how an edit is undone. `is_posted` is set if the plan updates the service, which overwrites its previous spec.
fn way_out(service: &Service, edit: &OtherEdit, is_posted: bool) -> String {
    let rollback = format!("`docker service rollback {}` undoes that edit", quoted(&service.name));
    match (edit.docker_undoes, is_posted) {
        (true, true) => format!("{rollback}, but not after this plan is applied"),
        (true, false) => rollback,
        (false, _) => {
            "undo that edit with `docker service update`, or deploy the earlier stack file: Docker's previous \
                       spec is no way back"
                .to_owned()
        }
    }
}

/// Warns about a rollback of a service in trouble whose image runs well in some of its tasks.
fn not_the_image(world: &World, service: &Service) -> Option<Finding> {
    let state = world.state(&service.id);
    // A rollout of the image that has not ended is reason enough to go back.
    let is_over = |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
    let is_rolling_out = service.update.as_ref().is_some_and(|update| !is_over(&update.state))
        && service.previous.as_ref().is_some_and(|previous| previous.image != service.image());
    let lacks_tasks = state.is_trouble() || state == HealthState::Starting;
    if !lacks_tasks || is_rolling_out {
        return None;
    }
    let good = Some(world.runs_well_in(service)).filter(|count| *count > 0)?;
    let message = format!(
        "{} runs well in {good} {}, so the image may not be the cause; this plan replaces {} too",
        clean(&short(service.image())),
        plural(good, "task"),
        if good == 1 { "it" } else { "them" }
    );
    let group = quoted(&GroupKey::of(service).to_string());
    let hint = format!("find the cause first: `l` shows the logs, `pinnace status {group}` the last error");
    Some(warning(Code::NotTheImage, service, message, hint))
}

fn warning(code: Code, service: &Service, message: String, hint: String) -> Finding {
    Finding::new(Severity::Warning, code, member_of(service), message).hint(hint).on([service.name.clone()])
}
