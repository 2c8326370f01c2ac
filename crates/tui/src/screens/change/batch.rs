//! Shows a *batch* on the change screen: several plans that were applied together, such as the updates of a refresh.
//!
//! The screen belongs to one change of the batch, and the operator's commands go to that change. The cursor can move
//! over the rows of all plans.

use std::borrow::Cow;
use std::sync::Arc;

use pinnace_core::plan::Plan;

use super::{ChangeScreenState, ShownChange};
use crate::model::Model;
use crate::model::changes::{ChangeKey, LocalChange};
use crate::widgets::step_table::StepPlace;

impl ChangeScreenState {
    pub(super) fn cursor(&self, seen: &ShownChange<'_>) -> StepPlace {
        self.chosen.unwrap_or_else(|| StepPlace { plan: self.place, step: seen.focus().unwrap_or(0), part: None })
    }

    /// Returns the index of the selected step in the change that this screen was opened for. While the cursor is in
    /// another plan of the batch, returns the step that needs attention.
    pub(super) fn selected_step(&self, seen: &ShownChange<'_>) -> Option<usize> {
        self.chosen.filter(|place| place.plan == self.place).map(|place| place.step).or(seen.focus())
    }

    /// Returns the screen state for the change under the cursor. If several plans are applied as a batch, this may be a
    /// different change than the one that `self` shows.
    pub(super) fn at_cursor(&self, model: &Model) -> Cow<'_, Self> {
        match self.chosen.filter(|place| place.plan != self.place) {
            Some(place) => Cow::Owned(self.of_plan(model, place.plan)),
            None => Cow::Borrowed(self),
        }
    }

    /// Builds the screen state for the batch's plan at index `place`. That plan may not have started yet.
    pub(super) fn of_plan(&self, model: &Model, place: usize) -> Self {
        let (cluster, plan) = &self.batch[place];
        let change = self.local_change(model, place).and_then(LocalChange::change);
        let id = change.map_or_else(|| ChangeKey::Plan(plan.id.clone()), |change| ChangeKey::Change(change.clone()));
        let failed =
            self.chosen.and_then(|chosen| model.clusters[*cluster].failed_logs.find(&id, chosen.step)).cloned();
        Self {
            chosen: self.chosen,
            failed,
            batch: Arc::clone(&self.batch),
            place,
            ..Self::new(*cluster, plan.group.clone(), id)
        }
    }

    /// Finds the change for the batch's plan at index `place`, or `None` if that plan has not started yet.
    pub(super) fn local_change<'a>(&self, model: &'a Model, place: usize) -> Option<&'a LocalChange> {
        let (cluster, plan) = self.batch.get(place).filter(|_| place <= self.place)?;
        model.clusters[*cluster].local_changes.iter().rev().find(|change| change.plan.id == plan.id)
    }

    /// Lists all plans of the batch, or the change's own plan if there is no batch.
    pub(super) fn plans<'a>(&'a self, seen: &ShownChange<'a>) -> Vec<&'a Plan> {
        if self.batch.is_empty() {
            Vec::from_iter(seen.plan)
        } else {
            self.batch.iter().map(|(_, plan)| plan).collect()
        }
    }

    /// True if a later plan of the batch is still going to be applied.
    pub(super) fn has_more_to_apply(&self, seen: &ShownChange<'_>) -> bool {
        let is_open = seen.local.is_some_and(|local| local.queue_end.is_empty());
        is_open && self.batch.iter().skip(self.place + 1).any(|(_, plan)| plan.active().next().is_some())
    }
}
