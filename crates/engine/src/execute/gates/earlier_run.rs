//! The gate that keeps a deploy from updating a job while it runs, because Docker would stop the job halfway. Docker's
//! retries of a failed run are not waited for.
//!
//! `Timeline::job_state` in `pinnace_core::timeline` (`jobs.rs`) decides whether the job is running.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::plan::{GateWait, Target};
use pinnace_core::swarm::nodes_by_id;
use pinnace_core::timeline::{JobState, Timeline, TimelineContext, Workload};

use super::{Gate, GateVerdict, Ruled};
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct EarlierRunGate;

#[async_trait]
impl Gate for EarlierRunGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, _: Duration) -> Ruled {
        let (Workload::Job, Target::Service(id)) = (turn.step.expects.workload, turn.step.target()) else {
            return Ok(GateVerdict::Pass);
        };
        let docker = run.cluster.docker.clone();
        let Some(now) = run.retry_read(|| docker.service_named(&turn.step.name)).await? else {
            return Ok(GateVerdict::Pass);
        };
        let tasks = run.retry_read(|| docker.tasks_of(id)).await?;
        let nodes = nodes_by_id(run.retry_read(|| docker.nodes()).await?);
        let setting =
            TimelineContext { planned: Some(Workload::Job), ..TimelineContext::at(docker.clock().now(), &nodes) };
        let is_running = Timeline::new(&now.service, &tasks, setting).job_state() == JobState::Running;
        Ok(if is_running { GateVerdict::Wait(GateWait::EarlierRun) } else { GateVerdict::Pass })
    }
}
