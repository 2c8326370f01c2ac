//! Services whose tasks may end for good: their restart condition is `none` or `on-failure`.
//!
//! The engine's updater does not know that such an end is meant. It counts any end of a new task within the monitor time as
//! a failure, and pauses or rolls back (seen on Docker Engine 28.5).

use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::plan::{EarlyEnd, Note};
use crate::swarm::rollout_end::monitor_time;
use crate::swarm::{FailureAction, RestartCondition, Service, Task};
use crate::text::sanitize::quoted;
use crate::time::span;
use crate::timeline::{Timeline, Workload};

/// Returns whether a task of the service that exits with code 0 is not started again at once. Jobs have no rollouts, and are left out.
pub(crate) fn may_end(service: &Service) -> bool {
    (service.restart != RestartCondition::Any || Workload::of_spec(service) != Some(Workload::Server))
        && !service.mode.is_job()
}

/// Returns what the engine does when the new tasks end within the monitor time; `None` if it lets them end.
fn reaction(service: &Service) -> Option<&FailureAction> {
    let policy = &service.policy;
    (may_end(service) && policy.halts_on_failure()).then_some(&policy.on_failure)
}

/// Predicts what the engine will do with the end of a one-shot's new tasks; `None` for other services, and if it does nothing.
pub(crate) fn forecast(service: &Service, tasks: &[Task], restarts: u64) -> Option<Note> {
    let is_finished = Timeline::of_tasks(service, tasks).has_finished();
    // Many servers have `on-failure`: only a finished run shows a one-shot.
    if !is_finished && service.restart != RestartCondition::None {
        return None;
    }
    let then = match reaction(service)? {
        FailureAction::Rollback => EarlyEnd::RollsBack,
        _ if !is_finished => EarlyEnd::Pauses,
        _ if restarts <= 1 => EarlyEnd::CountsAsDone,
        _ => EarlyEnd::IsContinued,
    };
    Some(Note::EarlyEndFails { monitor: monitor_time(&service.policy), then })
}

/// Warns that the engine will take back the update of a one-shot that ends quickly.
pub(super) fn rolls_back(service: &Service, tasks: &[Task]) -> Option<FindingWithoutSubject> {
    if reaction(service) != Some(&FailureAction::Rollback) || !Timeline::of_tasks(service, tasks).has_finished() {
        return None;
    }
    let message = format!(
        "if the task exits within {}, even with code 0, Docker rolls back and runs the old spec again",
        span(monitor_time(&service.policy))
    );
    let hint = format!("first run `docker service update -d --update-failure-action pause {}`", quoted(&service.name));
    Some(FindingWithoutSubject::new(Severity::Warning, Code::DangerousPolicy, message, hint))
}
