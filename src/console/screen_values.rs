//! The values of a rollback's parts, on their way from the engine to the terminal. They go past the messages and the state.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pinnace_core::plan::ImageStep;
use pinnace_engine::docker::{Docker, PartValues};
use pinnace_tui::dialogs::part_values::ShownValues;

/// The values that were read last; all clones share them.
#[derive(Clone, Default)]
pub struct ScreenValues(Arc<Mutex<Vec<ShownValues>>>);

impl ScreenValues {
    /// Reads the values of a step's parts, in place of the earlier ones; the error is a sentence for the operator.
    pub(super) async fn read(&self, docker: &Docker, step: &ImageStep) -> Result<(), String> {
        let values = docker.part_values(step).await.map_err(|fault| fault.to_string())?;
        let values = values.ok_or("the engine no longer has a copy of the earlier revision")?;
        let shown = |PartValues { part, now, earlier }| ShownValues {
            service: step.service.clone(),
            key: part.key,
            now,
            earlier,
        };
        *self.lock() = values.into_iter().map(shown).collect();
        Ok(())
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Vec<ShownValues>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
