//! The gate that lets a service finish starting before it is rolled back. When another service fails the deploy, a
//! service that is still starting may be in the middle of a migration.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::plan::{Direction, GateWait, StepState};
use pinnace_core::swarm::{Task, TaskState};

use super::{Gate, GateVerdict, Ruled};
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct FirstStartGate;

#[async_trait]
impl Gate for FirstStartGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, _: Duration) -> Ruled {
        let now = run.now();
        let has_time = run.sparing_since.is_none_or(|since| now < since + run.options.stuck)
            && run.options.deadline.is_none_or(|deadline| now < deadline);
        let goes_along = turn.direction == Direction::Back
            && run.record.plan.deploys_file()
            && !run.progress.ordered_back
            && run.state_of(turn.at) == StepState::Updating;
        // Without a health check, nothing shows when the service has finished starting.
        let Some(step) = turn.step.image().filter(|step| goes_along && has_time && step.health_check != Some(false))
        else {
            return Ok(GateVerdict::Pass);
        };
        // A failed read must not delay the rollback.
        let docker = &run.cluster.docker;
        let Ok((read, tasks)) = tokio::try_join!(docker.get_for_update(&step.service), docker.tasks_of(&step.service))
        else {
            return Ok(GateVerdict::Pass);
        };
        let is_new = |task: &&Task| {
            task.image == step.to.image && read.service.is_revision_of(task) && task.created >= run.progress.begun
        };
        if tasks.iter().filter(is_new).map(|task| &task.state).max() != Some(&TaskState::Starting) {
            return Ok(GateVerdict::Pass);
        }
        run.sparing_since.get_or_insert(now);
        Ok(GateVerdict::Wait(GateWait::FirstStart))
    }
}
