//! Handles the services that already have the stack file's spec, but are not known to work with that spec.

use crate::finding::{Code, Severity};
use crate::history::{has_own_trouble, last_deploy_of, revisions};
use crate::plan::{PlannedGate, StepState, WatchReason};
use crate::planner::object_steps::watch_step;
use crate::planner::order::precautions::probe;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{HealthState, Service};
use crate::text::hint::Hint;
use crate::timeline::limits::{UNATTENDED, USUAL_START};
use crate::timeline::{Health, JobState, RunVerdict, Workload};

/// Handles a service whose spec a deploy does not change. Adds a step that waits for the service if it is not yet known
/// to work, or a finding if it is already failing. Returns true if the service has never worked with its current spec.
pub(super) fn watch_or_report(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    workload: Workload,
) -> bool {
    let state = input.world.state(&service.id);
    let deployed = last_deploy_of(input.world, service);
    let is_unproven = match workload {
        Workload::Job => input.world.timeline(service).job_state() != JobState::Completed,
        Workload::Periodic => false,
        Workload::Server if deployed == Some(StepState::Updating) || is_on_trial(input, service) => true,
        Workload::Server if state.is_trouble() => false,
        Workload::Server => deployed == Some(StepState::Failed) || state == HealthState::Updating,
    };
    if is_unproven && input.deploys_file() {
        let mut step = watch_step(service, WatchReason::Unproven);
        step.expects.workload = workload;
        step.add_gates(probe(input, &step, service, &mut draft.findings).map(PlannedGate::Probe));
        draft.steps.push(step);
        return false;
    }
    if !state.is_trouble() {
        return false;
    }
    draft.want_history(input, service);
    if input.deploys_file() && is_broken_client(input, service) {
        let mut step = watch_step(service, WatchReason::Client);
        step.expects.was_failing = true;
        draft.steps.push(step);
        let finding = about(
            service,
            Severity::Info,
            Code::AlreadyFailing,
            "broken by an earlier deploy, and must recover during this one",
        );
        draft.findings.push(finding.service_hint(Hint::cause));
        return false;
    }
    let never_worked = workload == Workload::Server && never_worked(input, service, deployed);
    let message = if never_worked {
        "the service has not worked since it was deployed"
    } else {
        "already failing, and this deploy does not change it"
    };
    let finding = about(service, Severity::Info, Code::AlreadyFailing, message);
    draft.findings.push(finding.service_hint(Hint::cause));
    never_worked
}

fn never_worked(input: &Inputs<'_>, service: &Service, deployed: Option<StepState>) -> bool {
    let world = input.world;
    let verdict = revisions(world, service).first().map(|present| present.verdict);
    if verdict == Some(RunVerdict::Ran)
        || world.timeline(service).runs.iter().any(|run| run.is_current && run.has_lasted)
    {
        return false;
    }
    if let Some(state) = deployed {
        return state != StepState::Done;
    }
    // The task history proves nothing here, because a crash loop soon pushes out even a task that ran for a month.
    let began = world.health(&service.id).and_then(|health| health.since);
    let began_with_it =
        began.zip(service.last_update()).is_some_and(|(began, written)| began.since(written) < UNATTENDED);
    has_own_trouble(world, service) && (began_with_it || service.is_rollout_paused())
}

pub(super) fn is_on_trial(input: &Inputs<'_>, service: &Service) -> bool {
    input.world.health(&service.id).is_some_and(Health::is_on_trial)
}

/// True if an earlier deploy broke this service by changing one of its dependencies, and the service has been failing
/// ever since.
fn is_broken_client(input: &Inputs<'_>, service: &Service) -> bool {
    let mut steps = input.history.steps();
    let Some(last) = steps.find(|journaled| journaled.step.action.is_active() && journaled.step.name == service.name)
    else {
        return false;
    };
    let began = input.world.health(&service.id).and_then(|health| health.since.filter(|_| !health.since_or_earlier));
    last.step.watches_client()
        && last.state != StepState::Done
        && began <= last.entry.ticket.written.map(|end| end.after(USUAL_START))
}
