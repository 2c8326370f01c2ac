//! The values of variables and parts, on their way from the engine to the terminal. They go past the messages and the state.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pinnace_core::plan::{HotfixTargets, ImageStep};
use pinnace_core::swarm::id::ServiceId;
use pinnace_engine::docker::{Docker, PartValues, ServiceVariables};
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

    /// Reads the limits and variables of a service, and keeps their values only if they are asked for.
    pub(super) async fn read_variables(
        &self,
        docker: &Docker,
        service: &ServiceId,
        with_values: bool,
    ) -> Result<HotfixTargets, String> {
        let ServiceVariables { targets, values } =
            docker.variables(service).await.map_err(|fault| fault.to_string())?;
        if with_values {
            let shown = |(key, value)| ShownValues { service: service.clone(), key, now: Some(value), earlier: None };
            *self.lock() = values.into_iter().map(shown).collect();
        }
        Ok(targets)
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Vec<ShownValues>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
