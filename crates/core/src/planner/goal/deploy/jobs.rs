//! Decides how a deploy treats jobs, which run once, and periodic services, which run on a schedule.

use super::tasks::wanted_tasks;
use crate::finding::{Code, Finding, Severity};
use crate::history::last_deploy_of;
use crate::plan::{
    CredentialOrigin, Note, ProposedService, Step, StepAction, StepKind, StepState, TaskImpact, WatchReason,
};
use crate::planner::goal::{image_step, service_step};
use crate::planner::object_steps::watch_step;
use crate::planner::{Draft, Inputs, about};
use crate::reference::same;
use crate::swarm::{HealthCheck, PartsHash, RestartCondition, Service};
use crate::timeline::limits::RECENT;
use crate::timeline::{JobState, Run, RunState, Workload};

/// Classifies a service with the proposed spec `after` as long-running, a job or periodic. If the spec is ambiguous,
/// the existing service's task history decides.
pub(super) fn workload(input: &Inputs<'_>, draft: &mut Draft<'_>, after: &Service) -> Workload {
    let by_spec = Workload::of_spec(after);
    let present = input.world.services.get(&after.id).filter(|_| by_spec != Some(Workload::Server));
    // Until a run has completed, the only sign of a schedule is a restart delay that is too long for a long-running
    // service.
    let has_period = after.restart == RestartCondition::Any && after.restart_delay >= RECENT;
    let untried = if has_period { Workload::Periodic } else { Workload::Server };
    let Some(service) = present else { return by_spec.unwrap_or(untried) };
    draft.want_history(input, service);
    let timeline = input.world.timeline(service);
    by_spec.unwrap_or_else(|| match timeline.workload {
        Workload::Job if after.restart != RestartCondition::Any => Workload::Job,
        Workload::Job | Workload::Periodic if after.restart == RestartCondition::Any => Workload::Periodic,
        _ if timeline.runs.iter().any(|run| run.is_running() || run.has_lasted) => Workload::Server,
        _ => untried,
    })
}

/// True if the service's spec could also describe a job, but the service has proven to be long-running: its last deploy
/// succeeded, and a task has stayed up.
pub(super) fn has_served(input: &Inputs<'_>, service: &Service, after: &Service) -> bool {
    Workload::of_spec(after).is_none()
        && after.restart == RestartCondition::OnFailure
        && last_deploy_of(input.world, service) == Some(StepState::Done)
        && input.world.timeline(service).survivors().next().is_some()
}

/// Warns that a new service may be a job, because it has no health check and is never restarted.
pub(super) fn warn_if_maybe_job(service: &Service) -> Option<Finding> {
    let has_check = matches!(service.health_check, HealthCheck::Defined { .. });
    (service.restart == RestartCondition::None && Workload::of_spec(service).is_none() && !has_check).then(|| {
        let message =
            "this may be a job, but is treated as a long-running service: the deploy does not wait for it to finish";
        let hint = "add `pinnace.workload: job` or `pinnace.workload: server` to its `deploy.labels`";
        about(service, Severity::Warning, Code::WorkloadUnknown, message).hint(hint)
    })
}

/// True if deploying a stack file would run an old version of a job again: the `proposed` spec has already completed,
/// and another spec has run since. For example, an old migration would fail on the newer schema.
pub(super) fn is_outdated(input: &Inputs<'_>, service: &Service, proposed: &ProposedService) -> bool {
    let template = PartsHash::of(&proposed.content.template.parts);
    let is_proposed = |image: &str, parts: &PartsHash| same(image, proposed.after.image()) && *parts == template;
    let timeline = input.world.timeline(service);
    let is_running = timeline.job_state() == JobState::Running;
    // The time of each run, and whether the run had the proposed spec.
    let mut runs = Vec::new();
    for run in &timeline.runs {
        if let Some(own) = &run.task.parts
            && (run.state == RunState::Completed || (is_running && !run.task.state.is_over()))
        {
            runs.push((run.task.created, is_proposed(&run.task.image, &PartsHash::of(&own.parts))));
        }
    }
    // Only read the changes to this service id. If the job was removed and recreated, its old tasks are gone, and its
    // database may be too.
    for change in input.history.updates_of(&service.id) {
        let Some(rewrite) = change.step.rewrite() else { continue };
        if rewrite.origin_worked == Some(true) {
            runs.push((None, is_proposed(&change.image.from.image, &rewrite.from.revision.template)));
        }
        if change.state == StepState::Done {
            runs.push((
                change.entry.ticket.created,
                is_proposed(&change.image.to.image, &rewrite.to.revision.template),
            ));
        }
    }
    let newest = |wanted: bool| runs.iter().filter(|(_, is_proposed)| *is_proposed == wanted).map(|(at, _)| *at).max();
    input.deploys_file() && newest(true).is_some() && newest(true) < newest(false)
}

pub(super) fn leave_alone(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service) {
    let message = "left out: this version of the job has already completed, and a newer one has run since";
    draft.findings.push(about(service, Severity::Info, Code::LeftOut, message));
    if input.world.timeline(service).job_state() == JobState::Running {
        draft.steps.push(watch_step(service, WatchReason::Unproven));
    }
}

/// True if an unchanged job has failed and must be updated to run again. That includes a job that Docker retries after
/// a failed pull, because the retries do not get new registry credentials.
pub(super) fn is_due_again(input: &Inputs<'_>, service: &Service) -> bool {
    let timeline = input.world.timeline(service);
    let last_failure = timeline.runs.iter().filter(|run| run.has_failed()).max_by_key(|run| run.task.created);
    input.deploys_file()
        && match timeline.job_state() {
            JobState::Failed => true,
            JobState::Retrying if timeline.runs.iter().any(|run| run.task.has_running_container()) => false,
            JobState::Retrying => last_failure.is_some_and(|run| run.task.lacked_its_image()),
            _ => false,
        }
}

pub(super) fn run_again(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, proposed: &ProposedService) {
    let target = service.editable_fields.with_restart();
    let mut image = image_step(input, service, &target);
    image.credentials = if proposed.has_login { CredentialOrigin::Operator } else { CredentialOrigin::Stored };
    let effect = TaskImpact { starts: wanted_tasks(input, service), ..TaskImpact::default() };
    draft.steps.push(Step { effect, ..service_step(input.world, service, StepAction::Update, StepKind::Image(image)) });
}

/// Returns a note on how the step affects the runs of a job or periodic service, for example that it stops the current
/// run.
pub(super) fn run_note(input: &Inputs<'_>, step: &Step) -> Option<Note> {
    let timeline = input.service(step).map(|service| input.world.timeline(service));
    let is_running = timeline.as_ref().is_some_and(|timeline| timeline.runs.iter().any(Run::is_running));
    let stops = is_running && step.effect.restarts + step.effect.ends > 0;
    let starts = step.effect.restarts + step.effect.starts > 0;
    Some(match step.expects.workload {
        Workload::Job => match timeline?.job_state() {
            JobState::Running => Note::WaitsForRun,
            JobState::Retrying if is_running => Note::StopsRetry,
            JobState::Retrying => Note::ReplacesRetries,
            _ => return None,
        },
        Workload::Periodic if stops => Note::StopsRun { starts_another: starts },
        Workload::Periodic if starts => Note::StartsRun,
        Workload::Periodic if step.effect.stays == 0 && timeline.is_some() => Note::MayStopRun,
        Workload::Periodic | Workload::Server => return None,
    })
}
