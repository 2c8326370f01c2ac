//! Services whose tasks may end for good: their restart condition is `none` or `on-failure`.
//!
//! The engine's updater does not know that such an end is meant. It counts any end of a new task within the monitor time as
//! a failure, and pauses or rolls back (seen on Docker Engine 28.5).

use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::swarm::rollout_end::monitor_time;
use crate::swarm::{FailureAction, RestartCondition, Service, Task, TaskState, tasks_by_slot};
use crate::text::sanitize::quoted;
use crate::time::span;

/// Returns whether a task of the service that exits with code 0 is not started again. Jobs have no rollouts, and are left out.
pub(crate) fn may_end(service: &Service) -> bool {
    service.restart != RestartCondition::Any && !service.mode.is_job()
}

/// Returns the newest task of each slot that the service still has.
fn newest<'t>(service: &Service, tasks: &'t [Task]) -> impl Iterator<Item = &'t Task> {
    let slots = tasks_by_slot(service, tasks).into_iter().filter_map(|slot| slot.first().copied());
    slots.filter(|task| task.desired != TaskState::Remove)
}

/// Returns whether the last task of a slot has completed, and nothing shows that it was a server's.
fn has_completed(service: &Service, tasks: &[Task]) -> bool {
    newest(service, tasks).any(|task| task.state == TaskState::Complete && service.server_sign(task, tasks).is_none())
}

/// Returns whether the service is a one-shot that has run: a task of it completed, and none runs.
pub(crate) fn has_finished(service: &Service, tasks: &[Task]) -> bool {
    may_end(service) && has_completed(service, tasks) && newest(service, tasks).all(|task| task.state.is_over())
}

/// Returns whether a service is a job or a one-shot, such as a migration, also if its last run failed or still goes on.
pub(crate) fn runs_once(service: &Service, tasks: &[Task]) -> bool {
    if !may_end(service) {
        return service.mode.is_job();
    }
    let is_end_of_run = |task: &Task| {
        task.state.is_over() && task.state != TaskState::Shutdown && service.server_sign(task, tasks).is_none()
    };
    tasks.iter().any(|task| task.state == TaskState::Complete && is_end_of_run(task))
        || (service.restart == RestartCondition::None && tasks.iter().all(is_end_of_run))
}

/// Returns whether the engine's `paused` only stands for the end of a one-shot: every slot has run the present template, or
/// still does, so that an edit has nothing to resume.
pub fn is_paused_by_its_end(service: &Service, tasks: &[Task]) -> bool {
    let is_done =
        |task: &Task| matches!(task.state, TaskState::Running | TaskState::Complete) && service.is_up_to_date(task);
    service.is_rollout_paused()
        && may_end(service)
        && has_completed(service, tasks)
        && newest(service, tasks).all(is_done)
}

/// Returns what the engine does when the new tasks end within the monitor time; `None` if it lets them end.
fn reaction(service: &Service) -> Option<&FailureAction> {
    let policy = &service.policy;
    let stops = matches!(policy.on_failure, FailureAction::Pause | FailureAction::Rollback);
    (may_end(service) && stops && policy.max_failure_ratio < 1.0).then_some(&policy.on_failure)
}

/// Predicts what the engine will do with the end of a one-shot's new tasks; `None` for other services, and if it does nothing.
pub(crate) fn forecast(service: &Service, tasks: &[Task], restarts: u64) -> Option<String> {
    let is_finished = has_finished(service, tasks);
    // Many servers have `on-failure`: only a finished run shows a one-shot.
    if !is_finished && service.restart != RestartCondition::None {
        return None;
    }
    let then = match reaction(service)? {
        FailureAction::Rollback => "rolls back, which runs the old spec again",
        _ if !is_finished => "pauses",
        _ if restarts <= 1 => "pauses; pinnace counts exit code 0 as done",
        _ => "pauses; after exit code 0 pinnace continues until every task has run",
    };
    Some(format!(
        "if a task ends within {}, Docker takes that for a failure and {then}",
        span(monitor_time(&service.policy))
    ))
}

/// Warns that the engine will take back the update of a one-shot that ends quickly.
pub(super) fn rolls_back(service: &Service, tasks: &[Task]) -> Option<FindingWithoutSubject> {
    if reaction(service) != Some(&FailureAction::Rollback) || !has_finished(service, tasks) {
        return None;
    }
    let message = format!(
        "if it ends within {}, even with exit code 0, Docker rolls this change back and runs the old spec again",
        span(monitor_time(&service.policy))
    );
    let hint = format!("first run `docker service update -d --update-failure-action pause {}`", quoted(&service.name));
    Some(FindingWithoutSubject::new(Severity::Warning, Code::DangerousPolicy, message, hint))
}
