//! Rolls periodic services back along with their stack, as long as that starts no run. Otherwise their next scheduled
//! run would use the broken version.

use serde_json::json;

use super::RollbackTargets;
use crate::finding::{Code, Severity};
use crate::history::{RollbackTarget, before_last_deploy, failed_here};
use crate::plan::{Note, SpecEdit};
use crate::planner::check::other_causes::enable_releases_hint;
use crate::planner::{Draft, Inputs, about};
use crate::reference::short;
use crate::swarm::{MODE, Service, ServiceMode};
use crate::timeline::Workload;

/// True if the service is periodic and between runs, so that its spec can be changed without starting or stopping a
/// run.
pub(super) fn is_idle(input: &Inputs<'_>, service: &Service) -> bool {
    if Workload::of_spec(service) != Some(Workload::Periodic) {
        return false;
    }
    match service.mode {
        ServiceMode::Replicated(0) => true,
        ServiceMode::Replicated(_) => {
            service.has_scheduler() && input.world.tasks(&service.id).iter().all(|task| task.state.is_over())
        }
        _ => false,
    }
}

/// Returns the rollback target that undoes an idle periodic service's last deploy. The target does not have to be known
/// to have run, because a deploy removes the earlier tasks, which are the only evidence.
pub(super) fn earlier_target(input: &Inputs<'_>, service: &Service) -> Option<RollbackTarget> {
    let past = input.past(service);
    if !is_idle(input, service) || past.has_gone_back() {
        return None;
    }
    let earlier = *past.images().get(1)?;
    let revision = before_last_deploy(&past).filter(|revision| revision.editable_fields.image == earlier.image);
    let target = revision.as_ref().map_or_else(|| past.image_target(earlier), RollbackTarget::from);
    (!failed_here(input.world, service, earlier.image)).then_some(target)
}

/// Reports the scheduled services that are not rolled back, although the deploy that is being undone may have changed
/// them too. Only applies to a deploy by another tool.
pub(super) fn name_unknown(input: &Inputs<'_>, draft: &mut Draft<'_>, ways: &RollbackTargets) {
    let world = input.world;
    let deployed =
        ways.iter().filter(|(_, way)| way.undoes.is_none()).filter_map(|(service, _)| service.last_update()).max();
    for service in input.members().filter(|service| deployed.is_some() && service.has_scheduler()) {
        let tasks = world.tasks(&service.id);
        let is_known = tasks.is_empty()
            || tasks.iter().any(|task| task.created < deployed)
            || world.releases(input.group).targets(&service.name).next().is_some()
            || ways.iter().any(|(going, _)| going.id == service.id);
        if !is_known {
            let message = format!(
                "stays on {}: the service has run since that deploy, so Docker no longer has its earlier spec",
                short(service.image())
            );
            let hint = format!(
                "if that deploy changed the service, deploy the earlier stack file{}",
                enable_releases_hint(world)
            );
            draft.findings.push(about(service, Severity::Info, Code::LeftOut, message).hint(hint));
        }
    }
}

/// Rolls back an idle periodic service and sets its replicas to 0, as in its stack file, so that no run starts. A
/// scheduler leaves the replicas raised after a run, and raises them again for the next run.
pub(super) fn roll_back(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget) {
    let parked = Service { mode: ServiceMode::Replicated(0), ..service.clone() };
    super::roll_back(input, draft, &parked, way);
    if service.mode != parked.mode
        && let Some(step) = draft.steps.last_mut().filter(|step| step.action.is_active())
        && let Some(image) = step.image_mut()
    {
        let [before, after] =
            [json!(service.replicas), json!(0)].map(|count| json!({ "Replicated": { "Replicas": count } }));
        image.edits.push(SpecEdit { kept: true, ..SpecEdit::new(MODE, Some(before), Some(after)) });
        step.note(Note::Parked);
        draft.projected.entry(service.id.clone()).or_insert(parked);
    }
}
