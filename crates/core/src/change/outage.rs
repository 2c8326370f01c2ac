//! Decides whether an update is rolled back if it causes an outage without crashing: its version fails most requests, or
//! is stuck while no task runs.

use super::Progress;
use crate::plan::{Plan, Step, StepState};
use crate::swarm::TaskState;

impl Progress {
    /// True if an outage rolls the update back.
    ///
    /// A job may have migrated the data, so that the previous version no longer works. The decision is then left to the
    /// operator.
    pub fn undoes_outage(&self, plan: &Plan) -> bool {
        let has_earlier_version = plan.is_update() && plan.deploy.as_ref().is_none_or(|source| !source.is_first);
        has_earlier_version && self.started_job(plan).is_none() && !self.has_started_irreversible_step(plan)
    }

    /// Returns the first job of the plan that has run, or is still running.
    pub fn started_job<'a>(&self, plan: &'a Plan) -> Option<&'a Step> {
        plan.active().find(|(at, step)| step.is_job() && self.carries(*at)).map(|(_, step)| step)
    }

    /// True if one of the services that are being updated has no running task, old or new, although it was not failing
    /// before the change.
    pub fn has_service_without_task(&self, plan: &Plan) -> bool {
        let should_run = |step: &Step| {
            let starts_tasks = step.effect.restarts + step.effect.starts > 0;
            step.settles() && starts_tasks && !step.expects.was_failing && !step.is_member()
        };
        plan.active().filter(|(_, step)| should_run(step)).any(|(at, _)| {
            let own = &self.steps[at];
            let has_task = own.tasks.iter().any(|task| task.word() == TaskState::Running.as_str());
            own.state == StepState::Updating && own.wait.is_some() && !has_task
        })
    }

    /// True once a deploy has started a step that cannot be rolled back, such as removing a service.
    pub fn has_started_irreversible_step(&self, plan: &Plan) -> bool {
        plan.active().any(|(at, step)| step.runs_after_services_work() && self.state(at) != StepState::Untouched)
    }
}
