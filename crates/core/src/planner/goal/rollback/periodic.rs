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

/// Returns the version that a periodic service had before its last deploy, if the service is between runs. No proof is
/// required that this version worked, because a deploy removes the earlier tasks, which are the only evidence.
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

/// Adds a finding for each scheduled service that a rollback must leave out, because Docker no longer has the service's
/// earlier spec. This applies only when undoing another tool's deploy, which may have changed those services too.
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

/// Rolls back a periodic service that is between runs, and sets its replicas to 0 as in its stack file.
///
/// The external scheduler scales the service up for each run, and leaves it scaled up afterwards. With that replica
/// count, the rollback itself would start a run.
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
