//! Carries the values of environment variables and spec parts from the engine to the terminal. The values may be
//! secret, so they bypass the message queue.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pinnace_core::plan::{HotfixTargets, ImageStep};
use pinnace_core::swarm::id::ServiceId;
use pinnace_engine::docker::{Docker, PartValues};
use pinnace_tui::app::{Dialog, State};
use pinnace_tui::dialogs::part_values::ShownValues;
use pinnace_tui::dialogs::variables::RevealedVariable;

/// The spec values that were last read for display, such as those of environment variables. All clones share the same
/// values.
#[derive(Clone, Default)]
pub struct ScreenValues {
    parts: Arc<Mutex<Vec<ShownValues>>>,
    variable: Arc<Mutex<Option<RevealedVariable>>>,
}

impl ScreenValues {
    /// Reads the current and earlier values of the settings that a rollback step affects, such as environment
    /// variables, and stores them for display in place of any earlier result. The error is a message for the operator.
    pub(super) async fn read(&self, docker: &Docker, step: &ImageStep) -> Result<(), String> {
        let values = docker.part_values(step).await.map_err(|fault| fault.to_string())?;
        let values = values.ok_or("Docker no longer has a copy of the earlier revision")?;
        let shown = |PartValues { part, now, earlier }| ShownValues {
            service: step.service.clone(),
            key: part.key,
            now,
            earlier,
        };
        *self.lock() = values.into_iter().map(shown).collect();
        Ok(())
    }

    /// Reads a service's limits and the names of its environment variables. If `reveal` names a variable, its value is
    /// stored for [`Self::hand_to`].
    pub(super) async fn read_variables(
        &self,
        docker: &Docker,
        service: &ServiceId,
        reveal: Option<String>,
    ) -> Result<HotfixTargets, String> {
        let (targets, value) = docker.variables(service, reveal.as_deref()).await.map_err(|fault| fault.to_string())?;
        *self.variable.lock().unwrap_or_else(PoisonError::into_inner) =
            reveal.zip(value).map(|(name, value)| RevealedVariable { service: service.clone(), name, value });
        Ok(targets)
    }

    /// Passes a revealed environment variable to the dialog that edits variables. The value is dropped if that dialog
    /// has been closed.
    pub fn hand_to(&self, state: &mut State) {
        let revealed = self.variable.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let (Some(revealed), Some(Dialog::Variables(dialog))) = (revealed, &mut state.modal) {
            dialog.show(revealed);
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Vec<ShownValues>> {
        self.parts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
