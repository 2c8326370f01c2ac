//! The gate that cancels a running task of pgEdge's control plane before a rollback, and waits for the task to end.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::ChangeRisk;
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::swarm::databases::control_plane::OpenTask;

use super::peers::FIRST_PATIENCE;
use super::{Gate, GateVerdict, Ruled};
use crate::databases::ControlPlane;
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct CancelGate(pub OpenTask);

#[async_trait]
impl Gate for CancelGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Ruled {
        let OpenTask { database, service, task } = &self.0;
        let concern = ChangeRisk::OpenTask(task.clone());
        if turn.direction == Direction::Back || run.progress.answered.contains(&concern) {
            return Ok(GateVerdict::Pass);
        }
        run.keeper.fresh().await?;
        let cancelled =
            async { ControlPlane::find(&run.cluster, service.as_ref()).await?.cancel(database, task).await };
        let (lack, patience) = match cancelled.await {
            Ok(true) => {
                run.progress.answered.insert(concern);
                run.note(turn.at, "the control plane's task has ended");
                return Ok(GateVerdict::Pass);
            }
            Ok(false) => ("the control plane is cancelling its task".to_owned(), run.options.stuck),
            Err(why) => (format!("the control plane's task cannot be cancelled: {why}"), FIRST_PATIENCE),
        };
        if waited < patience {
            return Ok(GateVerdict::Wait(GateWait::Cluster(lack)));
        }
        Ok(GateVerdict::Ask(
            Some(concern),
            format!("{lack}. After the rollback, that task may still deploy the new image to the next db node"),
        ))
    }
}
