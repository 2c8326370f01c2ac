//! Periodic services go back with their stack where that starts no run. Otherwise the bad code would run at their next turn.

use serde_json::json;

use super::Targets;
use crate::finding::{Code, Severity};
use crate::history::{RollbackTarget, before_last_deploy, failed_here};
use crate::plan::{Note, SpecEdit};
use crate::planner::check::other_causes::keep_copies;
use crate::planner::{Draft, Inputs, about};
use crate::reference::short;
use crate::swarm::{MODE, Service, ServiceMode};
use crate::timeline::Workload;

/// Returns whether a service is periodic, and can get another spec without a run being started or stopped.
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

/// Returns what an idle service had before its last deploy. That needs no proof: a deploy removes the tasks that would give one.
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

/// Names the scheduled services of which nothing shows whether another tool's deploy, which these targets undo, changed them too.
pub(super) fn name_unknown(input: &Inputs<'_>, draft: &mut Draft<'_>, ways: &Targets) {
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
            let hint =
                format!("if that deploy changed the service, deploy the earlier stack file{}", keep_copies(world));
            draft.findings.push(about(service, Severity::Info, Code::LeftOut, message).hint(hint));
        }
    }
}

/// Rolls an idle service back with 0 replicas, as its stack file has it. A scheduler leaves them raised after a run, and raises
/// them again for the next.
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
