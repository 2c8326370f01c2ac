//! The parts of a rollback on the plan screen: their rows below the steps, and the operator's choices about them.

use pinnace_core::finding::Code;
use pinnace_core::plan::{Pace, PaceChoice, PartChoice, PlannedPart, Step, StepAction};
use pinnace_core::planner::{PlanDraft, plan};
use pinnace_core::time::Time;

use crate::action::Action;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::model::unavailable::Unavailable;
use crate::screens::plan::PlanState;

/// The name by which a choice means every part.
const ALL: &str = "all";

/// Returns the name by which a choice means one part of one service.
fn choice_name(step: &Step, part: &PlannedPart) -> String {
    format!("{}:{}", step.name, part.name())
}

impl PlanState {
    /// Returns the part under the cursor, with its step.
    pub(super) fn chosen_part(&self) -> Option<(&Step, &PlannedPart)> {
        let step = self.shown.plan.steps.get(self.at)?;
        Some((step, step.parts().get(self.part?)?))
    }

    /// Takes the part under the cursor or leaves it out, and plans again; returns false if the cursor is on no part.
    pub(super) fn toggle_part(&mut self, model: &Model) -> bool {
        let Some((step, part)) = self.chosen_part() else { return false };
        let choice = PartChoice { name: choice_name(step, part), is_taken: !part.is_taken };
        let choices = &mut self.options.rollback.parts;
        choices.retain(|earlier| earlier.name != choice.name);
        choices.push(choice);
        self.choose(&model.clusters[self.cluster], model.now);
        true
    }

    /// Returns whether the plan leaves out a part that it could restore.
    pub(super) fn offers_parts(&self) -> bool {
        self.shown.plan.steps.iter().flat_map(Step::parts).any(|part| !part.is_taken && part.obstacle.is_none())
    }

    /// Takes every part, and plans again.
    pub(super) fn take_all_parts(&mut self, model: &Model) {
        self.options.rollback.parts = vec![PartChoice { name: ALL.to_owned(), is_taken: true }];
        self.choose(&model.clusters[self.cluster], model.now);
    }

    /// Plans with the operator's options. Choices of parts that the plan no longer has are dropped: they would be errors, and no
    /// row is left to take them back on.
    pub(super) fn draft(&mut self, one: &ClusterState, now: Time) -> PlanDraft {
        let draft = plan(&self.goal, &self.options, &one.world, &one.facts, now);
        let has = |name: &str, step: &Step| step.parts().iter().any(|part| choice_name(step, part) == name);
        let choices = &mut self.options.rollback.parts;
        let before = choices.len();
        let is_there = |name: &str| name == ALL || draft.plan.steps.iter().any(|step| has(name, step));
        choices.retain(|choice| !draft.wants.is_empty() || is_there(&choice.name));
        if choices.len() == before { draft } else { plan(&self.goal, &self.options, &one.world, &one.facts, now) }
    }

    /// Returns the step whose values are shown: the one under the cursor, else the first that has any.
    pub(super) fn step_with_values(&self) -> Option<&Step> {
        let steps = &self.shown.plan.steps;
        steps.get(self.at).into_iter().chain(steps).find(|step| step.parts().iter().any(|part| !part.is_image()))
    }

    /// Returns whether the plan rolls a service back whose tasks may be replaced together.
    fn can_hurry(&self, model: &Model) -> bool {
        let world = &model.clusters[self.cluster].world;
        let choice = PaceChoice { all_at_once: true, start_first: None };
        let plan = &self.shown.plan;
        // A redeploy that spreads tasks has a pace too, but a fixed one.
        let goes_back = |step: &Step| step.action == StepAction::Rollback || plan.restored_release().is_some();
        let paced = plan.image_updates().filter(|placed| placed.image.pace.is_some() && goes_back(placed.step));
        let mut services = paced.filter_map(|placed| world.services.get(&placed.image.service));
        services.any(|service| Pace::of(service, choice).is_some_and(|pace| pace.all_at_once))
    }
}

/// Checks whether an action on the parts or the options of a rollback is possible.
pub(super) fn check(model: &Model, screen: &PlanState, action: Action) -> Result<(), Unavailable> {
    let options = &screen.options.rollback;
    let names_others = |plan: &PlanState| plan.shown.plan.findings.iter().any(|finding| finding.is(Code::SameDeploy));
    let why = match (action, screen.chosen_part()) {
        (Action::WholeDeploy, _) if !options.whole_deploy && !screen.each().any(names_others) => {
            "this plan already includes every service from that deploy".to_owned()
        }
        (Action::MarkAll, _) if !screen.each().any(PlanState::offers_parts) => {
            "every setting is already included".to_owned()
        }
        (Action::AllAtOnce, _) if screen.options.care.canary.is_some() => "this plan has a canary".to_owned(),
        (Action::AllAtOnce, _) if !options.all_at_once && !screen.each().any(|plan| plan.can_hurry(model)) => {
            "only available in a rollback, and never for a database".to_owned()
        }
        (Action::Values, _) if screen.shown.plan.deploy.is_some() => {
            "this plan shows only the names of environment variables".to_owned()
        }
        (Action::Values, _) if screen.step_with_values().is_none() => "this plan restores only images".to_owned(),
        (Action::ToggleFold, Some((_, part))) if part.obstacle.is_some() => format!("this setting {}", part.fate()),
        _ => return Ok(()),
    };
    Err(Unavailable::Obstacle(why))
}
