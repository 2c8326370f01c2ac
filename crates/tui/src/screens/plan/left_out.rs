//! Lets the operator leave a service out of a plan, or include it again.

use pinnace_core::plan::{Step, StepAction};

use crate::model::Model;
use crate::model::unavailable::Unavailable;
use crate::screens::plan::PlanState;

impl PlanState {
    pub(super) fn has_left_out(&self, step: &Step) -> bool {
        step.action == StepAction::None && self.options.left_out.contains(&step.name)
    }

    /// Returns the selected step if it can be left out of the plan or included again, and otherwise the reason why not.
    pub(super) fn step_to_leave_out(&self) -> Result<&Step, Unavailable> {
        let plan = &self.shown.plan;
        let step = plan.steps.get(self.at).ok_or(Unavailable::NoService)?;
        let mut planned =
            self.each().flat_map(|plan| &plan.shown.plan.steps).filter(|step| step.action != StepAction::None);
        let why = if self.has_left_out(step) {
            return Ok(step);
        } else if step.action == StepAction::None {
            "this step changes nothing"
        } else if planned.nth(1).is_none() {
            "this is the plan's only step"
        } else if !self.goal.can_leave_out(plan.kind, step) {
            "the plan requires this step"
        } else {
            return Ok(step);
        };
        Err(Unavailable::Obstacle(why.to_owned()))
    }

    /// Leaves the selected step out or includes it again, and then replans with the cursor on the same service.
    pub(super) fn toggle_step(&mut self, model: &Model) {
        let Ok(name) = self.step_to_leave_out().map(|step| step.name.clone()) else { return };
        if !self.options.left_out.remove(&name) {
            self.options.left_out.insert(name.clone());
        }
        self.choose(&model.clusters[self.cluster], model.now);
        if let Some(at) = self.shown.plan.steps.iter().position(|step| step.name == name) {
            (self.at, self.part) = (at, None);
        }
    }
}
