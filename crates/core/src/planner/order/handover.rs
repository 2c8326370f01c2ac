//! Hands a published port from a removed service to its successor. A deploy normally removes services last, but has to
//! remove one earlier if another service takes its port.

use crate::plan::{ObjectStep, Step, StepKind};
use crate::planner::{Draft, Inputs};
use crate::swarm::Service;

/// True if the plan moves a published port from the service `holder` to the service named `taker`. A port that `taker`
/// already publishes does not count.
pub(super) fn takes_port(input: &Inputs<'_>, draft: &Draft<'_>, taker: &str, holder: &Service) -> bool {
    let own = input.world.service_named(taker).map_or_default(Service::port_claims);
    let mut claimed = draft.claimed_ports.get(taker).into_iter().flatten();
    claimed.any(|(port, _)| holder.port_claims().contains_key(port) && !own.contains_key(port))
}

pub(super) fn removed<'a>(input: &Inputs<'a>, draft: &Draft<'_>) -> impl Iterator<Item = &'a Service> {
    draft.steps.iter().filter(|step| step.removes_service()).filter_map(|step| input.world.service_named(&step.name))
}

/// Moves the removal of a service to just before the step that takes over its port, so that the port is closed as
/// briefly as possible.
pub(super) fn free_ports(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    for holder in removed(input, draft).collect::<Vec<_>>() {
        let is_taker = |step: &Step| step.changes_service() && takes_port(input, draft, &step.name, holder);
        let Some(taker) = draft.steps.iter().position(is_taker) else { continue };
        let Some(at) = draft.steps.iter().position(|step| step.name == holder.name && step.removes_service()) else {
            continue;
        };
        let mut removal = draft.steps.remove(at);
        let makes_way_for = Some(draft.steps[taker].member.clone());
        removal.kind = StepKind::Object(ObjectStep::RemoveService { service: holder.id.clone(), makes_way_for });
        removal.wave = draft.steps[taker].wave;
        draft.steps.insert(taker, removal);
    }
}
