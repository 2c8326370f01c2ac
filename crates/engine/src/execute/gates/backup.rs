//! The gate that runs the command in the `pinnace.backup` label. The backup runs before the first step of the change,
//! because a job in the same change may migrate the data.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, OperatorCommand};
use pinnace_core::finding::Code;
use pinnace_core::plan::{Backup, Direction, GateWait, StepState};
use pinnace_core::swarm::databases::labelled::CommandAnswer;
use pinnace_core::swarm::safety_labels::BACKUP_LABEL;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::{AGAIN, Gate, Ruled};
use crate::docker::HelperCommand;
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct BackupGate(pub Backup);

#[async_trait]
impl Gate for BackupGate {
    async fn prepare(&self, run: &mut ChangeRun, turn: Turn<'_>) -> Ruled<bool> {
        let Some(service) = turn.step.image().map(|image| image.service.clone()) else { return Ok(true) };
        let job = HelperCommand {
            name: run.announce_job("backup").await?,
            change: run.record.change.to_string(),
            ..HelperCommand::default()
        };
        let (docker, timeout, began) =
            (run.cluster.docker.clone(), Duration::from_secs(self.0.timeout_seconds), run.now());
        let backup = tokio::spawn(async move { docker.back_up(&service, job, timeout).await });

        run.note(turn.at, "running the backup command");
        run.show_wait(turn.at, Some(GateWait::Backup), Vec::new());
        while !backup.is_finished() {
            if run.is_called_off_after(AGAIN, Direction::Forward).await? {
                backup.abort();
                run.remove_jobs().await;
                run.show_wait(turn.at, None, Vec::new());
                return Ok(false);
            }
        }
        run.show_wait(turn.at, None, Vec::new());

        let answer = backup.await.unwrap_or_else(|error| CommandAnswer::NotAsked(error.to_string()));
        if answer.passes() {
            run.note(turn.at, format!("backed up in {}", span(run.now().saturating_sub(began))));
            return Ok(true);
        }
        run.remove_jobs().await;
        let hint =
            format!("run the command by hand to see why; to update without a backup, add `--allow {}`", Code::NoBackup);
        run.fail(turn.at, Problem::new(format!("the `{BACKUP_LABEL}` command {answer}"), hint).not_started());
        run.mark(turn.at, StepState::RolledBack, run.doubt).await?;
        run.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
        Ok(false)
    }
}
