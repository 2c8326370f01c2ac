//! Predicts how Docker treats an update of a one-off service, whose restart condition is `none` or `on-failure`.
//!
//! Docker's updater does not know that these tasks are meant to exit. It counts any exit within the monitor period as a
//! failure, and then pauses or rolls back (observed on Docker Engine 28.5).

use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::plan::{EarlyEnd, Note};
use crate::swarm::rollout_end::monitor_time;
use crate::swarm::{FailureAction, RestartCondition, Service, Task};
use crate::text::sanitize::quoted;
use crate::time::span;
use crate::timeline::{Timeline, Workload};

/// True if a task that exits with code 0 is not restarted immediately. Always false for jobs, which have no rollouts.
pub(crate) fn may_end(service: &Service) -> bool {
    (service.restart != RestartCondition::Any || Workload::of_spec(service) != Some(Workload::Server))
        && !service.mode.is_job()
}

/// Returns the failure action that Docker takes if a one-off service's new tasks exit within the monitor period, or
/// `None` if Docker lets the update continue.
fn reaction(service: &Service) -> Option<&FailureAction> {
    let policy = &service.policy;
    (may_end(service) && policy.halts_on_failure()).then_some(&policy.on_failure)
}

/// Returns a note that predicts Docker's reaction, such as a rollback, if a one-off service's new tasks exit within the
/// update's monitor period. Returns `None` for other services, or if Docker lets the update continue.
pub(crate) fn forecast(service: &Service, tasks: &[Task], restarts: u64) -> Option<Note> {
    let is_finished = Timeline::of_tasks(service, tasks).has_finished();
    // Many long-running services use `on-failure` too, so only a finished run identifies a one-off service.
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

/// Warns that Docker will roll back the update of a one-off service if the new task exits quickly.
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
