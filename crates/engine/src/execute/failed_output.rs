//! The log of a task that still runs when its step fails, as at a gate. Once the rollback has stopped that task, nothing marks it
//! as the one that failed, and the end of its log is about its shutdown. Of a job it is the log of the run that failed.

use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, TaskLine};
use pinnace_core::swarm::postmortem::Postmortem;

use super::run::ChangeRun;

const LINES: usize = 10;
/// The most time by which a silent node delays the rollback.
const LOG_TIMEOUT: Duration = Duration::from_secs(5);

impl ChangeRun {
    pub(super) async fn quote_output(&mut self, at: usize) {
        let tasks = &self.progress.steps[at].tasks;
        let failed_run =
            tasks.iter().find(|task| self.record.plan.steps[at].is_job() && task.is_over() && !task.error.is_empty());
        let Some(task) = failed_run.or_else(|| TaskLine::surviving(tasks)) else { return };
        if let Some(mut found) = self.read_output(&task.id).await {
            found.output.drain(..found.output.len().saturating_sub(LINES));
            self.emit(ChangeEventKind::Quoted { unit: at, output: found.output });
        }
    }

    pub(super) async fn read_output(&self, task: &str) -> Option<Postmortem> {
        tokio::time::timeout(LOG_TIMEOUT, Box::pin(self.cluster.postmortem(task))).await.ok()
    }
}
