//! Adds the gate that runs a service's `pinnace.backup` command before an update.

use std::time::Duration;

use crate::finding::{Code, Finding, Guess, Severity};
use crate::plan::{Backup, PlannedGate};
use crate::planner::{Draft, Inputs, about};
use crate::swarm::safety_labels::{BACKUP_LABEL, BACKUP_TIMEOUT_LABEL};
use crate::text::duration;

/// The timeout for a backup command, unless the service has the label `pinnace.backup-timeout`.
const USUAL_TIMEOUT: Duration = Duration::from_secs(600);

/// Makes each image update wait for the service's backup command, if the service has one. A rollback never waits for a
/// backup. Neither does the update of a failing service, except in `pinnace refresh`.
pub(super) fn back_up_first(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if input.is_rollback() || input.restores_release() {
        return;
    }
    for step in draft.steps.iter_mut().filter(|step| step.updates_image() && !step.is_job()) {
        let Some(service) = input.service(step) else { continue };
        // A label that arrives with the step counts, and so does one that the step removes.
        let mut specs = draft.projected.get(&service.id).into_iter().chain([service]);
        let Some(labelled) = specs.find(|spec| spec.has_backup_command()) else { continue };
        let why_not = if input.allows(Code::NoBackup) {
            "you allowed the update without a backup"
        } else if input.world.running_tasks(&service.id).next().is_none() {
            "the service has no running task"
        } else if input.world.state(&service.id).is_trouble() && !input.is_refresh {
            "the service is failing"
        } else {
            let timeout = labelled.safety_label(BACKUP_TIMEOUT_LABEL).and_then(|value| duration::read(value).ok());
            step.add_gates([PlannedGate::Backup(Backup {
                timeout_seconds: timeout.unwrap_or(USUAL_TIMEOUT).as_secs(),
            })]);
            continue;
        };
        let message = format!("the `{BACKUP_LABEL}` command is skipped: {why_not}");
        let guess = input.allows(Code::NoBackup).then_some(Guess::Allowed);
        draft.findings.push(Finding { guess, ..about(service, Severity::Info, Code::NoBackup, message) });
    }
}
