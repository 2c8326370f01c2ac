//! The checks before a service gets another number of replicas. They are made again before each POST, because another
//! client may have started a rollout since the plan was made.

use std::time::Duration;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::docker::{ServiceRevision, TaskFilter};
use pinnace_core::change::ChangeEventKind;
use pinnace_core::check::image_check_input::FindingWithoutSubject;
use pinnace_core::check::replicas;
use pinnace_core::finding::Code;
use pinnace_core::journal::Direction;
use pinnace_core::plan::Unit;
use pinnace_core::swarm::{Task, TaskPair, shared_database};

/// The interval between two reads of the tasks of a database that still stop.
const LOOK: Duration = Duration::from_millis(500);
/// The maximum number of failed reads of the tasks.
const FAULTS: u32 = 240;

impl ChangeRun {
    /// Returns the reason and a hint if a unit that sets the number of replicas must not do so now; `None` if it may, and
    /// for all other units.
    ///
    /// The engine starts a new task while an old one still stops. For a database, that would be two servers on one data
    /// directory, so the old one is waited for.
    pub(super) async fn forbids_scaling(
        &mut self,
        at: usize,
        revision: &ServiceRevision,
        unit: &Unit,
        direction: Direction,
    ) -> Result<Option<(String, String)>, LeaseLost> {
        let Some((from, to)) = unit.replicas() else { return Ok(None) };
        let (from, to) = if direction == Direction::Forward { (from, to) } else { (to, from) };
        let service = &revision.service;
        if direction == Direction::Forward && service.image() != unit.from.image {
            let why = format!("not started: another client set {} since the plan was made", service.image());
            return Ok(Some((why, "plan again, and look at what changed".to_owned())));
        }
        let began = self.cluster.docker.clock().boottime();
        let (mut waits, mut faults) = (String::new(), 0);
        loop {
            let tasks = match self.cluster.docker.tasks(TaskFilter::History(std::slice::from_ref(&service.id))).await {
                Ok(tasks) => tasks,
                Err(fault) => {
                    faults += 1;
                    if faults > FAULTS {
                        return Err(LeaseLost::Stuck(fault.to_string()));
                    }
                    self.trouble(&fault.to_string());
                    self.report_slow_slot().await?;
                    tokio::time::sleep(LOOK).await;
                    continue;
                }
            };
            self.trouble("");
            let now = self.cluster.docker.clock().now();
            let is_allowed = self.record.plan.allows(Code::DatabaseReplicas, &unit.service);
            let said = replicas::databases(service, to).filter(|_| !is_allowed);
            let said = said.or_else(|| replicas::rollout(service, &tasks, to, now));
            if let Some(FindingWithoutSubject { message, hint, .. }) = said {
                return Ok(Some((format!("not started: {message}"), hint)));
            }
            let is_start = from == 0 && to > 0 && shared_database(service, TaskPair::OldAndNew).is_some();
            let Some(old) = tasks.iter().find(|task| is_start && !task.state.is_over()) else { return Ok(None) };
            let text = format!(
                "waiting for the old task on {} to stop: both would write to its database",
                host(self, old).await
            );
            if self.cluster.docker.clock().boottime().saturating_sub(began) > self.options.stuck {
                let hint = "look at the container on that node: once it has stopped, plan again".to_owned();
                return Ok(Some((format!("not started: still {text}"), hint)));
            }
            if waits != text {
                waits.clone_from(&text);
                self.emit(ChangeEventKind::Tasks { unit: at, tasks: Vec::new(), update: String::new(), waits: text });
            }
            self.report_slow_slot().await?;
            tokio::time::sleep(LOOK).await;
        }
    }
}

/// Returns the host name of a task's node, or its id if that is not known.
async fn host(run: &ChangeRun, task: &Task) -> String {
    let id = task.node.clone().unwrap_or_else(|| "no node".to_owned());
    let nodes = run.cluster.docker.nodes().await.unwrap_or_default();
    nodes.into_iter().find(|node| node.id == id).map_or(id, |node| node.hostname)
}
