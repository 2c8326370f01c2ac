//! The gate that guards against two database servers on one data directory. This can happen because Docker starts a new
//! task while the old task is still stopping.
//!
//! `shared_database` in `pinnace_core::swarm` (`database.rs`) decides whether two tasks would share their data, and
//! `ServiceObservation::second_server` in `pinnace_core::rollout` detects that both servers run.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::Wait;
use pinnace_core::plan::{GateWait, Replicas, StepKind};
use pinnace_core::rollout::Convergence;
use pinnace_core::swarm::{TaskPair, shared_database};
use pinnace_core::text::problem::Problem;

use super::{Gate, GateReading, GateVerdict, Ruled};
use crate::docker::ServiceRevision;
use crate::execute::edited_object;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::Watch;

#[derive(Default)]
pub(super) struct TwoServersGate {
    has_told: bool,
}

#[async_trait]
impl Gate for TwoServersGate {
    /// Delays scaling a database up from zero until its old task has ended.
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Ruled {
        let StepKind::Scale(step) = &turn.step.kind else { return Ok(GateVerdict::Pass) };
        let Replicas { from: 0, to: 1.. } = step.replicas(turn.direction) else { return Ok(GateVerdict::Pass) };
        let now = edited_object::read::<ServiceRevision>(&step.service, run, &mut 0).await?;
        if now.is_none_or(|now| shared_database(&now.service, TaskPair::OldAndNew).is_none()) {
            return Ok(GateVerdict::Pass);
        }
        let docker = run.cluster.docker.clone();
        let tasks = run.retry_read(|| docker.tasks_of(&step.service)).await?;
        let Some(old) = tasks.iter().find(|task| !task.state.is_over()) else { return Ok(GateVerdict::Pass) };
        let id = old.node.as_deref().unwrap_or("no node");
        let node = docker.nodes().await.into_iter().flatten().find(|node| node.id == id);
        let wait = GateWait::OldServer { host: node.map_or_else(|| id.to_owned(), |node| node.hostname) };
        if waited <= run.options.stuck {
            return Ok(GateVerdict::Wait(wait));
        }
        let hint = "check the container on that node, and plan again once it has stopped";
        Ok(GateVerdict::Fail(Problem::new(format!("still {wait}"), hint).not_started()))
    }

    /// Warns if an update started the new database server while the old one still ran, and keeps the step from
    /// finishing while both run.
    async fn after(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, sight: &mut GateReading<'_>) -> Ruled {
        let (None, Some(host)) = (sight.look.scaling, sight.look.second_server()) else { return Ok(GateVerdict::Pass) };
        if !std::mem::replace(&mut self.has_told, true) {
            watch.note(run, format!("the new server started while the old one still ran on {host}: check the data"));
        }
        Ok(match sight.verdict {
            Convergence::Converged | Convergence::Pending(Wait::MonitorPeriod | Wait::JudgedAfterDelay(_)) => {
                GateVerdict::Wait(GateWait::TwoServers { host })
            }
            _ => GateVerdict::Pass,
        })
    }
}
