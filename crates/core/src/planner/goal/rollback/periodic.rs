//! Periodic services go back with their stack where that starts no run. Otherwise the bad code would run at their next turn.

use serde_json::json;

use crate::history::{CandidateSource, RollbackTarget, failed_here, has_gone_back};
use crate::plan::{Remark, SpecEdit};
use crate::planner::{Draft, Inputs};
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

/// Returns the previous image of an idle service. It needs no proof: a deploy removes the tasks that would give one.
pub(super) fn previous_image(input: &Inputs<'_>, service: &Service) -> Option<RollbackTarget> {
    let Inputs { world, group, .. } = *input;
    let previous = service.previous.as_ref().filter(|previous| previous.image != service.image())?;
    if !is_idle(input, service)
        || has_gone_back(world, group, service)
        || failed_here(world, group, service, &previous.image)
    {
        return None;
    }
    Some(RollbackTarget::of_image(previous.clone(), CandidateSource::EnginePrevious, service.last_update()))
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
        step.remark(Remark::fact("it gets 0 replicas until its next turn, so that no run starts now"));
        draft.projected.entry(service.id.clone()).or_insert(parked);
    }
}
