//! The log of a task that still runs when its step fails, as at a gate. Once the rollback has stopped that task, nothing marks it
//! as the one that failed, and the end of its log is about its shutdown.

use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, TaskLine};

use super::run::ChangeRun;
use crate::logs::last_lines;

const LINES: u32 = 10;
/// The most time by which a silent node delays the rollback.
const PATIENCE: Duration = Duration::from_secs(5);

impl ChangeRun {
    pub(super) async fn quote_output(&mut self, at: usize) {
        let Some(task) = self.progress.steps.get(at).and_then(|step| TaskLine::surviving(&step.tasks)) else { return };
        let docker = &self.cluster.docker;
        let reading = Box::pin(docker.postmortem(&task.id, last_lines(docker, &task.id, LINES)));
        if let Ok(found) = tokio::time::timeout(PATIENCE, reading).await {
            self.emit(ChangeEventKind::Quoted { unit: at, output: found.output });
        }
    }
}
