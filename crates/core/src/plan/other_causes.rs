//! Warnings that a service's trouble does not come from its image, so that another image would only cost it its healthy tasks.

use super::planner::Planner;
use super::{PlanKind, Unit, plural};
use crate::finding::{Code, Finding, Severity};
use crate::history::describe_edits;
use crate::image::short;
use crate::registry::FactQuery;
use crate::sanitize::{clean, quoted};
use crate::swarm::{GroupKey, HealthState, Service, UpdateState, member_of};
use crate::world::World;

impl Planner<'_> {
    /// Adds these warnings for the units that replace tasks.
    pub(super) fn other_causes(&mut self) {
        let world = self.world;
        for unit in self.units.iter().filter(|unit| unit.edits_image() && unit.effect.restarts > 0) {
            let Some(service) = world.services.get(&unit.service_id) else { continue };
            if !world.knows_history(&service.id) && world.state(&service.id).is_trouble() {
                self.wants.insert(FactQuery::Tasks(service.id.clone()));
            }
            let is_rollback = self.kind == PlanKind::Rollback;
            let found = other_edit(world, service, Some(unit));
            self.findings.extend(found.or_else(|| not_the_image(world, service, unit).filter(|_| is_rollback)));
        }
    }
}

/// Warns about an edit of more than the image after which a service has not run well; `unit` is what the plan does to it.
pub(super) fn other_edit(world: &World, service: &Service, unit: Option<&Unit>) -> Option<Finding> {
    let edit = world.other_edit(service)?;
    let what = if edit.parts.is_empty() { "more than the image".to_owned() } else { describe_edits(&edit.parts) };
    let effect = match (unit, world.health(&service.id).map_or(0, |health| health.running)) {
        (None, _) => "no image rollback undoes that".to_owned(),
        (Some(_), 0) => "this plan does not undo that, so its new tasks may fail too".to_owned(),
        (Some(_), running) => format!(
            "this plan does not undo that, and may cost it its {running} running {}",
            plural(usize::try_from(running).unwrap_or(2), "task")
        ),
    };
    let message = format!("{what} changed, and no task is known to have run well since; {effect}");
    let rollback = format!("`docker service rollback {}`", quoted(&service.name));
    let hint = match (edit.docker_undoes, unit) {
        (true, Some(_)) => format!("{rollback} undoes that edit, but not after this plan is applied"),
        (true, None) => format!("{rollback} undoes that edit"),
        (false, _) => {
            "undo that edit with `docker service update`, or deploy the earlier stack file: Docker's previous \
                       spec is no way back"
                .to_owned()
        }
    };
    Some(warning(Code::OtherEdit, service, message, hint))
}

/// Warns about a rollback of a service in trouble whose image runs well in some of its tasks.
fn not_the_image(world: &World, service: &Service, unit: &Unit) -> Option<Finding> {
    let state = world.state(&service.id);
    // A rollout of the image that has not ended is reason enough to go back.
    let is_over = |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
    let is_rolling_out = service.update.as_ref().is_some_and(|update| !is_over(&update.state))
        && service.previous.as_ref().is_some_and(|previous| previous.image != service.image());
    let lacks_tasks = state.is_trouble() || state == HealthState::Starting;
    if !lacks_tasks || is_rolling_out || unit.from.image == unit.to.image {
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
