//! Returns a service to the version that was serving when its rollback fails.
//!
//! The usual reason is that the newer version has converted the data, so the older version cannot read it. This module
//! covers both kinds of rollback: a plan of its own, and the undoing of a failed step.

use super::Decision;
use crate::change::{ExecutionPolicy, OnFailure, Progress, StepMark};
use crate::plan::{Plan, Step, StepState};

/// True if the step's service may be updated to the newer version again when its rollback fails.
///
/// This excludes members of a database cluster, which have their own rules, and restarts, which have only one version.
/// It also excludes a step that undoes a rollback, because the operator explicitly asked for the version that failed.
fn may_fall_back(step: &Step) -> bool {
    let has_two_versions = step.image().is_some_and(|image| !image.only_restarts() && !image.undoes_rollback);
    has_two_versions && step.may_relapse() && step.via().is_none()
}

/// Looks for a step whose rollback has failed, and decides to restore the version that its service had before the
/// rollback. Returns `None` if no step needs that.
pub(super) fn next(plan: &Plan, progress: &Progress, mode: ExecutionPolicy) -> Option<Decision> {
    let mut steps = plan.active().filter(|(_, step)| may_fall_back(step) && progress.halt.is_none());
    steps.find_map(|(at, step)| {
        let own = &progress.steps[at];
        if plan.is_rollback() && !progress.going_back {
            let has_failed = matches!(own.state, StepState::Failed | StepState::RollingBack)
                && own.marks.contains(&StepMark::Culprit);
            let is_wanted = plan.before.serving.contains(&step.name) && mode.on_failure != OnFailure::Stop;
            return (has_failed && is_wanted && !progress.not_back.contains(&at)).then_some(Decision::RollBack(at));
        }
        let is_due = if own.has_returned() {
            own.state == StepState::Updating
        } else {
            own.has_failed_both_ways() && own.marks.contains(&StepMark::StayedUp)
        };
        is_due.then_some(Decision::Return(at))
    })
}
