//! The journal as it concerns one service.

use super::{ChangeEntry, ExternalDeploy, GroupHistory};
use crate::change::ChangeState;
use crate::plan::{ImageStep, PlacedImageStep, Plan, Step, StepState};
use crate::swarm::ServiceId;
use crate::time::Time;

/// A step of a change, with how far it got.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JournaledStep<'a> {
    pub entry: &'a ChangeEntry,
    pub plan: &'a Plan,
    pub step: &'a Step,
    pub state: StepState,
}

/// The step of a change that is about the image or the template of a service.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ServiceChange<'a> {
    pub entry: &'a ChangeEntry,
    pub plan: &'a Plan,
    /// The index of the step in the plan.
    pub at: usize,
    pub step: &'a Step,
    pub image: &'a ImageStep,
    pub state: StepState,
}

impl<'a> ServiceChange<'a> {
    fn new(entry: &'a ChangeEntry, plan: &'a Plan, placed: PlacedImageStep<'a>) -> Self {
        let PlacedImageStep { at, step, image } = placed;
        Self { entry, plan, at, step, image, state: entry.spec_state(at) }
    }

    /// Returns when the change began: by the owner's clock, else by that of the swarm's leader.
    pub fn began(&self) -> Option<Time> {
        self.entry.ticket.labels.at.or(self.entry.ticket.created)
    }

    /// To undo a rollback is none.
    pub fn is_rollback(&self) -> bool {
        self.plan.goes_back() && !self.image.undoes_rollback
    }

    /// Returns whether the service had what the step wanted when the change ended.
    pub(crate) fn left_result(&self) -> bool {
        !matches!(self.state, StepState::Untouched | StepState::RolledBack | StepState::Superseded)
    }
}

impl ChangeEntry {
    /// `None` also if the record was not read.
    pub(crate) fn update_of(&self, service: &ServiceId) -> Option<ServiceChange<'_>> {
        let plan = &self.record.as_ref().filter(|_| self.ticket.labels.state != ChangeState::Abandoned)?.plan;
        Some(ServiceChange::new(self, plan, plan.image_update(service)?))
    }
}

/// All of these go from the newest change to the oldest, as far as the records were read.
impl GroupHistory {
    pub(crate) fn steps(&self) -> impl Iterator<Item = JournaledStep<'_>> {
        let plans = self.newest_first().filter_map(|entry| Some((entry, &entry.record.as_ref()?.plan)));
        plans.flat_map(|(entry, plan)| {
            let steps = plan.steps.iter().enumerate();
            steps.map(move |(at, step)| JournaledStep { entry, plan, step, state: entry.step_state(at) })
        })
    }

    /// Iterates over the steps that would edit the image or the template of a service, or restart its tasks.
    pub(crate) fn updates_of(&self, service: &ServiceId) -> impl Iterator<Item = ServiceChange<'_>> {
        self.newest_first().filter_map(|entry| entry.update_of(service))
    }

    /// Like [`Self::updates_of`], with the steps that had nothing to do or were blocked.
    pub(crate) fn image_steps_of(&self, service: &ServiceId) -> impl Iterator<Item = ServiceChange<'_>> {
        self.newest_first().filter_map(|entry| {
            let plan = &entry.record.as_ref()?.plan;
            Some(ServiceChange::new(entry, plan, plan.image_step(service)?))
        })
    }

    pub(crate) fn sightings_of(&self, service: &ServiceId) -> impl Iterator<Item = &ExternalDeploy> {
        self.sightings().filter(move |seen| seen.service_id == *service)
    }

    /// Iterates over the changes that may have done something, and whose records can still be read.
    pub(crate) fn unread_changes(&self) -> impl Iterator<Item = &ChangeEntry> {
        self.newest_first().filter(|entry| {
            entry.record.is_none() && !self.is_gone(entry) && entry.ticket.labels.state != ChangeState::Abandoned
        })
    }
}
