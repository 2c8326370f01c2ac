//! Lets the operator choose which *parts* of a service a rollback restores. A part is one piece of the spec, such as
//! the image or an environment variable, and has its own row below its step.

use pinnace_core::finding::Code;
use pinnace_core::plan::{Pace, PaceChoice, PartChoice, PlannedPart, Step, StepAction};
use pinnace_core::planner::{PlanDraft, plan};
use pinnace_core::time::Time;

use crate::action::Action;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::model::unavailable::Unavailable;
use crate::screens::plan::PlanState;

/// The name in a [`PartChoice`] that selects every part.
const ALL: &str = "all";

/// Returns the name in a [`PartChoice`] that selects one part of one service, as `service:part`.
fn choice_name(step: &Step, part: &PlannedPart) -> String {
    format!("{}:{}", step.name, part.name())
}

impl PlanState {
    /// Returns the spec field under the cursor, such as an environment variable that a rollback would restore, and the
    /// step that edits the field's service.
    pub(super) fn chosen_part(&self) -> Option<(&Step, &PlannedPart)> {
        let step = self.shown.plan.steps.get(self.at)?;
        Some((step, step.parts().get(self.part?)?))
    }

    /// Includes or excludes the part under the cursor, and replans. Returns false if the cursor is not on a part.
    pub(super) fn toggle_part(&mut self, model: &Model) -> bool {
        let Some((step, part)) = self.chosen_part() else { return false };
        let choice = PartChoice { name: choice_name(step, part), is_taken: !part.is_taken };
        let choices = &mut self.options.rollback.parts;
        choices.retain(|earlier| earlier.name != choice.name);
        choices.push(choice);
        self.choose(&model.clusters[self.cluster], model.now);
        true
    }

    /// True if the rollback leaves out a setting that it could restore.
    pub(super) fn offers_parts(&self) -> bool {
        self.shown.plan.steps.iter().flat_map(Step::parts).any(|part| !part.is_taken && part.obstacle.is_none())
    }

    /// Includes every restorable setting in the rollback, and replans.
    pub(super) fn take_all_parts(&mut self, model: &Model) {
        self.options.rollback.parts = vec![PartChoice { name: ALL.to_owned(), is_taken: true }];
        self.choose(&model.clusters[self.cluster], model.now);
    }

    /// Plans with the operator's options. Choices about parts that the plan no longer has are dropped. Such a choice
    /// would cause an error, and the operator would have no row on which to undo the choice.
    pub(super) fn draft(&mut self, cluster_state: &ClusterState, now: Time) -> PlanDraft {
        let draft = plan(&self.goal, &self.options, &cluster_state.world, &cluster_state.facts, now);
        let has = |name: &str, step: &Step| step.parts().iter().any(|part| choice_name(step, part) == name);
        let choices = &mut self.options.rollback.parts;
        let before = choices.len();
        let is_there = |name: &str| name == ALL || draft.plan.steps.iter().any(|step| has(name, step));
        choices.retain(|choice| !draft.wants.is_empty() || is_there(&choice.name));
        if choices.len() == before {
            draft
        } else {
            plan(&self.goal, &self.options, &cluster_state.world, &cluster_state.facts, now)
        }
    }

    /// Returns a step that restores settings other than the image, preferring the step under the cursor.
    pub(super) fn step_with_values(&self) -> Option<&Step> {
        let steps = &self.shown.plan.steps;
        steps.get(self.at).into_iter().chain(steps).find(|step| step.parts().iter().any(|part| !part.is_image()))
    }

    /// True if the option to replace all tasks at once is available for at least one service that the plan rolls back.
    fn can_hurry(&self, model: &Model) -> bool {
        let world = &model.clusters[self.cluster].world;
        let choice = PaceChoice { all_at_once: true, start_first: None };
        let plan = &self.shown.plan;
        // A rebalancing redeploy also has a pace, but that pace cannot be changed.
        let goes_back = |step: &Step| step.action == StepAction::Rollback || plan.restored_release().is_some();
        let paced = plan.image_updates().filter(|placed| placed.image.pace.is_some() && goes_back(placed.step));
        let mut services = paced.filter_map(|placed| world.services.get(&placed.image.service));
        services.any(|service| Pace::of(service, choice).is_some_and(|pace| pace.all_at_once))
    }
}

/// Returns an error with the reason if `action` is unavailable for this plan. This covers the actions that choose which
/// settings a rollback restores, and how the rollback runs.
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
