//! Tracks the short-lived helper services ("jobs") that a change starts.
//!
//! A job is announced in the ticket before it is created, so that a later owner knows to clean up.

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::docker::DockerError;
use pinnace_core::text::command::Command;

/// The purpose in the name of a job that runs a backup.
pub(super) const BACKUP: &str = "backup";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HelperJobs {
    All,
    /// A backup that an earlier owner started is waited for, because stopping it would leave half a dump.
    ExceptBackups,
}

impl ChangeRun {
    /// Returns the name for a new helper job, after storing that name in the change's ticket (its progress in the
    /// journal). Fails if this process no longer owns the change.
    pub(super) async fn announce_job(&mut self, purpose: &str) -> Result<String, LeaseLost> {
        let name = format!("pinnace-{}-{purpose}", self.record.change);
        if self.keeper.stored().job().as_ref() != Some(&name) {
            let name = name.clone();
            self.write(move |labels| labels.announce_job(&name)).await?;
        }
        self.keeper.fresh().await?;
        Ok(name)
    }

    pub(super) async fn remove_jobs(&mut self, which: HelperJobs) {
        if self.keeper.stored().job().is_none() {
            return;
        }
        let removed = async {
            for (name, change) in self.cluster.docker.jobs().await? {
                if change == *self.record.change && (which == HelperJobs::All || !name.contains(BACKUP)) {
                    self.cluster.docker.remove_job(&name).await?;
                }
            }
            Ok::<(), DockerError>(())
        };
        if let Err(fault) = removed.await {
            self.trouble(&format!(
                "a helper service may be left behind ({}): remove it with {}",
                fault.why(),
                Command::RepairJournal
            ));
        }
    }
}
