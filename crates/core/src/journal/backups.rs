//! Stores in the ticket how far each step's backup has come, so that no backup runs twice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::TicketContent;
use crate::swarm::NodeId;

/// The ticket label that maps the index of a step to its [`BackupState`], as JSON.
const BACKUPS: &str = "pinnace.backups";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BackupState {
    /// The command may be running inside the task, as the exec `id` of the engine on `node`.
    Exec {
        node: NodeId,
        id: String,
    },
    /// The command may be running in a helper job.
    Job,
    Done,
}

impl TicketContent {
    /// Returns the state of a step's backup, or `None` if the backup has not begun.
    pub fn backup(&self, step: usize) -> Option<BackupState> {
        self.backups().remove(&step)
    }

    pub fn set_backup(&mut self, step: usize, state: BackupState) {
        let mut all = self.backups();
        all.insert(step, state);
        self.set_json(BACKUPS, Some(all));
    }

    fn backups(&self) -> BTreeMap<usize, BackupState> {
        self.json(BACKUPS).unwrap_or_default()
    }
}
