//! Plans the effect of `--with-registry-auth` on a service whose tasks would otherwise keep running.
//!
//! Registry credentials are part of a task's spec. Docker only ignores new credentials for a task that is running and
//! differs in nothing else.

use crate::finding::{Code, Severity};
use crate::plan::{Note, ObjectStep, ProposedService, ServiceFate, TaskImpact};
use crate::planner::object_steps::continued_update;
use crate::planner::object_steps::object_step;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::reason::Reason;
use crate::swarm::{Database, PLACEMENT, Service, ServiceMode, TemplateParts};
use crate::text::hint::Hint;
use crate::timeline::Workload;

pub(super) fn send(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, proposed: &ProposedService) {
    if !proposed.has_login {
        return;
    }
    draft.want_history(input, service);
    let is_parked = service.has_scheduler() && !service.mode.is_job() && service.mode != ServiceMode::Global;
    if let Some(effect) = side_effect(input, service).filter(|_| !is_parked) {
        let message = format!("keeps its registry credentials, because sending new ones would {effect}");
        return draft.findings.push(about(service, Severity::Info, Code::LoginSent, message));
    }
    let repairs = repairs(input, service, proposed);
    let effect = if repairs { retried_tasks(input, service) } else { TaskImpact::default() };
    let effect = add_restarts(input, service, proposed, effect);
    let mut step = object_step(service, ObjectStep::Login { service: service.id.clone() }, effect);
    step.note(Note::LoginOverwritesPrevious);
    if is_parked {
        step.expects.workload = Workload::Periodic;
        let is_resting = input.world.tasks(&service.id).iter().all(|task| task.state.is_over());
        step.add_notes((is_resting && service.mode != ServiceMode::Replicated(0)).then_some(Note::Parked));
    }
    let roll_back = || Hint::from("roll the service back first, unless it is failing for lack of registry credentials");
    if repairs && service.is_rollout_paused() {
        let message = "once the registry credentials are sent, Docker resumes the paused update";
        draft.findings.push(about(service, Severity::Info, Code::AlreadyFailing, message));
    }
    let harm = if repairs {
        None
    } else if service.is_rollout_paused() && !input.world.timeline(service).is_paused_by_its_end() {
        Some(("the service's update is paused, and sending registry credentials would resume it", roll_back()))
    } else if input.world.state(&service.id).is_trouble() && service.has_new_revision() {
        Some((
            "the service is failing, and sending registry credentials may overwrite the last copy of its working spec",
            roll_back(),
        ))
    } else if effect.restarts > 0 && Database::of(service).is_some() {
        let hint =
            Hint::from("send the credentials with the next deploy that changes the service, or accept the restart");
        Some((
            "sending registry credentials restarts this database, because its placement has changed since its task \
            started",
            hint,
        ))
    } else {
        None
    };
    draft.findings.extend(harm.map(|(harm, hint)| about(service, Severity::Warning, Code::LoginSent, harm).hint(hint)));
    draft.steps.push(step);
}

/// True if the credentials are meant to get a service's tasks started, so that the change has to wait for those. A
/// deploy that changes other services does not depend on a service that was failing before.
pub(super) fn repairs(input: &Inputs<'_>, service: &Service, proposed: &ProposedService) -> bool {
    let mut all = input.proposal.iter().flat_map(|proposal| &proposal.services);
    proposed.has_login
        && fails_to_pull(input, service)
        && side_effect(input, service).is_none()
        && (!input.deploys_file() || all.all(|other| other.fate == ServiceFate::Unchanged))
}

/// Counts the tasks that Docker starts once it can pull the image: the missing tasks, and the replacements for old
/// tasks if an update resumes.
fn retried_tasks(input: &Inputs<'_>, service: &Service) -> TaskImpact {
    let missing = input.world.health(&service.id).map_or(0, |health| health.desired.saturating_sub(health.running));
    TaskImpact { starts: missing, ..continued_update(&input.world.timeline(service)) }
}

/// True if the service is failing and its last failure was an image pull, which registry credentials may fix.
fn fails_to_pull(input: &Inputs<'_>, service: &Service) -> bool {
    let timeline = input.world.timeline(service);
    let last = timeline.runs.iter().filter(|run| run.is_current && run.has_failed()).max_by_key(|run| run.task.since);
    input.world.state(&service.id).is_trouble() && last.is_some_and(|run| Reason::of(&run.task.error) == Reason::Pull)
}

/// Describes what new registry credentials would do to a service that is meant to be left alone. The service then keeps
/// its credentials until its tasks are replaced anyway.
pub(super) fn side_effect(input: &Inputs<'_>, service: &Service) -> Option<&'static str> {
    // The task's placement differs from the spec ever since pinnace removed its temporary constraint.
    let restarts = input.deploys_file() && input.world.running_tasks(&service.id).any(|task| task.had_stay);
    if would_rerun(input, service) { Some("run the job again") } else { restarts.then_some("restart its task") }
}

/// True if sending new registry credentials would make Docker run a job or one-off service again.
fn would_rerun(input: &Inputs<'_>, service: &Service) -> bool {
    let timeline = input.world.timeline(service);
    let has_ended = timeline.slots().any(|slot| slot[0].task.state.is_over());
    let is_meant_to_end =
        timeline.workload == Workload::Job || service.mode.is_job() || (timeline.may_be_job() && has_ended);
    is_meant_to_end && service.mode != ServiceMode::Replicated(0)
}

/// Adds to `effect` the tasks that new registry credentials would restart, which are the tasks whose placement or
/// platforms differ from the proposed spec. The count is an upper bound, because no client can read whether the
/// credentials have changed.
pub(super) fn add_restarts(
    input: &Inputs<'_>,
    service: &Service,
    proposed: &ProposedService,
    effect: TaskImpact,
) -> TaskImpact {
    let placement = |template: &TemplateParts| {
        template.parts.iter().filter(|part| part.key.path.starts_with(PLACEMENT)).cloned().collect::<Vec<_>>()
    };
    let wanted = placement(&proposed.content.template);
    let placed_otherwise = input.world.tasks(&service.id).iter().filter(|task| {
        let has_other_rules = task.had_stay || task.parts.as_ref().is_some_and(|own| placement(own) != wanted);
        task.is_up() && (has_other_rules || task.editable_fields.platforms != proposed.after.editable_fields.platforms)
    });
    let more = (placed_otherwise.count() as u64).saturating_sub(effect.restarts + effect.ends);
    TaskImpact {
        restarts: effect.restarts + more,
        stays: effect.stays.saturating_sub(more),
        may_keep: more > 0,
        ..effect
    }
}
