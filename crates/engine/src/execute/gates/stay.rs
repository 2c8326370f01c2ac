//! The gate that keeps a single replica on the node with its data.
//!
//! The temporary constraint goes into the step's own writes (`docker/stay.rs`), and `ChangeRun::end_stays` removes it.
//! The plan names the service and the node, so whoever ends the change knows what to remove.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::plan::{Direction, GateWait, Stay, StepState, Target};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Service, Task, TaskState};
use pinnace_core::text::problem::Problem;
use pinnace_core::timeline::Timeline;
use pinnace_core::timeline::limits::USUAL_START;

use super::{AGAIN, Gate, GateVerdict, Ruled};
use crate::docker::ServiceRevision;
use crate::execute::edited_object::{self, RETRY, TRIES};
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct StayGate(pub Stay);

#[async_trait]
impl Gate for StayGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, _: Duration) -> Ruled {
        let Stay { node, host } = &self.0;
        if turn.direction == Direction::Back {
            return Ok(GateVerdict::Pass);
        }
        let docker = run.cluster.docker.clone();
        let nodes = run.retry_read(|| docker.nodes()).await?;
        if nodes.iter().any(|known| known.id == *node && known.takes_tasks()) {
            return Ok(GateVerdict::Pass);
        }
        let why = format!("{host} has the service's data, but no longer accepts tasks");
        Ok(GateVerdict::Fail(Problem::new(why, format!("make {host} available, then plan again")).not_started()))
    }
}

/// Whether a service's task would stay where it is without the temporary constraint.
#[derive(PartialEq, Eq)]
enum Footing {
    Firm,
    /// A task is on its way.
    Starting,
    /// The service is failing, or its update is paused, so Docker would soon start another task.
    Loose,
}

impl Footing {
    /// `has_arrived` is true if the change has seen the tasks of the current spec stay up.
    fn of(service: &Service, tasks: &[Task], has_arrived: bool) -> Self {
        let wanted: Vec<&Task> = tasks.iter().filter(|task| task.desired <= TaskState::Running).collect();
        let is_running = |task: &&Task| task.state == TaskState::Running && service.is_up_to_date(task);
        let has_failed = tasks.iter().any(|task| task.failed() && service.is_up_to_date(task));
        if Timeline::of_tasks(service, tasks).has_finished() || (wanted.is_empty() && has_arrived) {
            Self::Firm
        } else if has_failed && !has_arrived {
            Self::Loose
        } else if !wanted.is_empty() && wanted.iter().all(is_running) {
            Self::Firm
        } else if service.is_rollout_paused() {
            Self::Loose
        } else {
            Self::Starting
        }
    }
}

impl ChangeRun {
    /// Removes the temporary constraints before the change ends. A service that does not run keeps its constraint,
    /// because Docker could start its next task on any node. The service's next change then removes the constraint.
    pub(in crate::execute) async fn end_stays(&mut self) -> Result<(), LeaseLost> {
        let record = self.record.clone();
        for (at, step) in record.plan.active() {
            let Some(stay) = step.stay() else { continue };
            // The plan knows only the name of a service that it creates.
            let service = if let Target::Service(id) = step.target() { id.clone() } else { step.name.as_str().into() };
            let is_removed = self.end_stay(at, &service).await?;
            self.show_wait(at, None, Vec::new());
            if !is_removed {
                let host = &stay.host;
                self.note(
                    at,
                    format!("the temporary constraint to {host} stays until a change leaves the service running"),
                );
            }
        }
        Ok(())
    }

    /// Returns false if the constraint has to stay. The spec is posted twice, so that Docker's previous spec does not
    /// have the constraint either. Like a fence, these writes need no announcement.
    async fn end_stay(&mut self, at: usize, id: &ServiceId) -> Result<bool, LeaseLost> {
        let (docker, began, mut tries) = (self.cluster.docker.clone(), self.now(), 0);
        let has_arrived = matches!(self.state_of(at), StepState::Done | StepState::RolledBack | StepState::Untouched);
        while let Some(now) = edited_object::read::<ServiceRevision>(id, self, &mut tries).await? {
            if !now.has_trace_of_stay() {
                break;
            }
            let tasks = self.retry_read(|| docker.tasks_of(&now.service.id)).await?;
            match Footing::of(&now.service, &tasks, has_arrived) {
                Footing::Firm => {}
                Footing::Starting if self.now() < began + USUAL_START => {
                    self.show_wait(at, Some(GateWait::TaskWithData), Vec::new());
                    self.report_slow_ticket().await?;
                    tokio::time::sleep(AGAIN).await;
                    continue;
                }
                Footing::Starting | Footing::Loose => return Ok(now.service.stays_on.is_none()),
            }
            self.keeper.fresh().await?;
            tries += 1;
            match docker.end_stay(now).await {
                Ok(()) if tries < TRIES => {}
                Err(fault) if tries < TRIES && !fault.is_final() => tokio::time::sleep(RETRY).await,
                Ok(()) => return Ok(false),
                Err(fault) => return Err(LeaseLost::Stuck(fault.to_string())),
            }
        }
        Ok(true)
    }
}
