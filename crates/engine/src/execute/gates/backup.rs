//! The gate that runs the command in the `pinnace.backup` label. The backup runs before the first step of the change,
//! because a job in the same change may migrate the data.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, OperatorCommand};
use pinnace_core::finding::Code;
use pinnace_core::journal::BackupState;
use pinnace_core::plan::{Backup, Direction, GateWait, StepState};
use pinnace_core::swarm::databases::labelled::CommandAnswer;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::safety_labels::BACKUP_LABEL;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::{Gate, Ruled};
use crate::docker::{BackupRun, Docker, DockerError, HelperCommand};
use crate::execute::jobs::{BACKUP, HelperJobs};
use crate::execute::run::{ChangeRun, Turn};

/// How often to check whether the backup has finished.
const LOOK: Duration = Duration::from_millis(500);

pub(super) struct BackupGate(pub Backup);

#[async_trait]
impl Gate for BackupGate {
    async fn prepare(&self, run: &mut ChangeRun, turn: Turn<'_>) -> Ruled<bool> {
        let Some(service) = turn.step.image().map(|image| &image.service) else { return Ok(true) };
        // Once a step has begun, the backups are done. Another one would store data that the step may have migrated.
        let has_begun = run.record.plan.active().any(|(at, _)| run.state_of(at) != StepState::Untouched);
        if has_begun || run.keeper.stored().backup(turn.at) == Some(BackupState::Done) {
            return Ok(true);
        }
        if run.stops_for_values(turn) {
            return Ok(false);
        }
        let began = run.now();
        run.note(turn.at, "running the backup command");
        run.show_wait(turn.at, Some(GateWait::Backup), Vec::new());
        let answer = self.run_to_end(run, turn, service).await?;
        run.show_wait(turn.at, None, Vec::new());

        let has_passed = answer.as_ref().is_some_and(CommandAnswer::passes);
        if has_passed {
            let at = turn.at;
            run.write(move |labels| labels.set_backup(at, BackupState::Done)).await?;
            run.note(at, format!("backed up in {}", span(run.now().saturating_sub(began))));
        }
        run.remove_jobs(HelperJobs::All).await;
        let Some(answer) = answer.filter(|_| !has_passed) else { return Ok(has_passed) };
        let hint =
            format!("run the command by hand to see why; to update without a backup, add `--allow {}`", Code::NoBackup);
        run.fail(turn.at, Problem::new(format!("the `{BACKUP_LABEL}` command {answer}"), hint).not_started());
        run.mark(turn.at, StepState::RolledBack, run.doubt).await?;
        run.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
        Ok(false)
    }
}

impl BackupGate {
    /// Starts the backup, or joins the one that an earlier owner started, and waits for its result. A lost connection
    /// only delays that. Returns `None` if the operator calls the change off.
    async fn run_to_end(
        &self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        service: &ServiceId,
    ) -> Ruled<Option<CommandAnswer>> {
        let (docker, at) = (run.cluster.docker.clone(), turn.at);
        let job = HelperCommand {
            name: run.announce_job(&format!("{BACKUP}-{at}")).await?,
            change: run.record.change.to_string(),
            ..HelperCommand::default()
        };
        let (timeout, began) = (Duration::from_secs(self.0.timeout_seconds), run.now());
        let mut backup: Option<BackupRun> = None;
        loop {
            let result = if let Some(backup) = &mut backup {
                docker.follow_backup(backup).await
            } else {
                let announced = run.keeper.stored().backup(at);
                match find_or_prepare(&docker, turn, service, announced, &job).await {
                    Ok(Ok(found)) => {
                        let state = backup.insert(found).state();
                        run.write(move |labels| labels.set_backup(at, state)).await?;
                        run.keeper.fresh().await?;
                        continue;
                    }
                    other => other.map(Result::err),
                }
            };
            match result {
                Ok(Some(answer)) => return Ok(Some(answer)),
                Ok(None) => run.trouble(""),
                Err(fault) if fault.is_final() => return Ok(Some(CommandAnswer::NotAsked(fault.why()))),
                Err(fault) => run.report_fault(&fault),
            }
            if run.now() > began.saturating_add(timeout) {
                return Ok(Some(CommandAnswer::TimedOut(timeout)));
            }
            if run.is_called_off_after(LOOK, Direction::Forward).await? {
                return Ok(None);
            }
        }
    }
}

async fn find_or_prepare(
    docker: &Docker,
    turn: Turn<'_>,
    service: &ServiceId,
    announced: Option<BackupState>,
    job: &HelperCommand,
) -> Result<Result<BackupRun, CommandAnswer>, DockerError> {
    if let Some(state) = announced
        && let Some(found) = docker.find_backup(&state, job).await?
    {
        return Ok(Ok(found));
    }
    docker.prepare_backup(service, turn.step.rewrite().map(|_| turn.step.name.as_str()), job).await
}
