//! Removes a *leftover hold*: the endless update delay of a canary that no change will end. Every step that replaces
//! tasks has to remove the delay, or the step would stall too.
//!
//! For example, another tool's deploy replaces a hold. If Docker then rolls that deploy back, all tasks get the
//! canary's image, and the endless delay returns.

use std::time::Duration;

use serde_json::Value;

use super::{effect, keep};
use crate::finding::{Code, Severity};
use crate::history::has_own_trouble;
use crate::plan::{Note, Scope, StepAction, default_policy};
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{EditableFields, HealthState, Service, SpecField, UpdatePolicy};
use crate::text::command::Flag;

/// Plans only the removal of endless update delays that earlier canaries left behind, if nothing else is wrong in
/// `scope`. Returns true if such a removal was planned.
pub(crate) fn end_leftover_holds(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope) -> bool {
    let world = input.world;
    let (held, others): (Vec<&Service>, Vec<&Service>) = input
        .members_in(scope)
        .partition(|member| world.state(&member.id) == HealthState::HeldLong && world.has_leftover_hold(member));
    if held.is_empty() || others.iter().any(|member| has_own_trouble(world, member)) {
        return false;
    }
    for service in held {
        let reason = Note::EndsHold { keeps_canary: service.rollback().is_some() };
        keep(input, draft, service, StepAction::Update, vec![reason]);
    }
    true
}

/// Returns `target` without the endless update delay that an earlier canary left behind, and the update policy that
/// applies instead. `None` if the service has no such delay.
pub(crate) fn without_leftover_hold(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    target: &EditableFields,
) -> Option<(EditableFields, UpdatePolicy)> {
    if !input.world.has_leftover_hold(service) {
        return None;
    }
    let mut holds = input.history.newest_first().filter_map(|entry| entry.ticket.labels.former_hold());
    let order = if service.policy.start_first { "start-first" } else { "stop-first" };
    let (value, which) = match holds.find(|hold| hold.service == service.id) {
        Some(hold) => (hold.own, "the policy from before that canary"),
        None => (Some(default_policy(order)), "Docker's default policy, because the original is unknown"),
    };
    let message = format!("an earlier canary left an endless delay in the update policy; the service gets {which}");
    let waiting = effect(service, target, input.world.tasks(&service.id)).restarts;
    draft.findings.push(if *target == service.editable_fields && waiting > 0 {
        let message = format!("{message}, and the stalled update continues");
        about(service, Severity::Warning, Code::LeftoverHold, message)
            .hint("to roll back instead, choose an image with " + Flag::To("IMAGE".to_owned()))
    } else {
        about(service, Severity::Info, Code::LeftoverHold, message)
    });
    let number = |key: &str| value.as_ref()?.get(key).and_then(Value::as_u64);
    let policy = UpdatePolicy {
        parallelism: number("Parallelism").unwrap_or(1),
        delay: Duration::from_nanos(number("Delay").unwrap_or(0)),
        monitor: number("Monitor").map_or(UpdatePolicy::default().monitor, Duration::from_nanos),
        ..service.policy.clone()
    };
    let update = service.editable_fields.update.clone().map(|field| SpecField { value, ..field });
    Some((EditableFields { update, ..target.clone() }, policy))
}
