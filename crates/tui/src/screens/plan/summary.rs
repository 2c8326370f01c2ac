//! The summary rows of a plan that has not been applied yet. Their wording must not suggest that anything has already
//! happened.

use pinnace_core::plan::Plan;
use pinnace_pages::plan::failures::Failures;

use super::PlanState;
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::plan_summary::{self, PlanSummary};
use crate::widgets::styled_text::themed;

pub(super) fn of(model: &Model, screen: &PlanState) -> PlanSummary {
    let (mut failures, mut down) = (Failures::default(), Vec::new());
    for state in screen.each() {
        let (cluster, plan) = (&model.clusters[state.cluster], &state.shown.plan);
        failures = failures.joined(Failures::of(&cluster.world, &cluster.facts, plan));
        for (_, step) in plan.active() {
            let health = step.service().and_then(|service| cluster.world.health(service.id));
            if health.is_some_and(|health| health.state.is_trouble() && health.running == 0) {
                down.push(step.short_name());
            }
        }
    }

    let plans: Vec<&Plan> = screen.each().map(|state| &state.shown.plan).collect();
    let groups = plans.iter().filter(|plan| plan.active().next().is_some()).count();
    let when =
        if groups > 1 && !screen.shown.plan.refresh { "afterwards, one group at a time, " } else { "afterwards, " };
    let how =
        vec![(StyleRole::Text, when.to_owned()), (StyleRole::Key, model.key(KeyContext::Change, Action::Rollback))];
    PlanSummary {
        impact: themed(&pinnace_pages::plan::summary::impact(&plans, &down)),
        fixes: plan_summary::failing(model, &failures, ["is failing", "are failing"]),
        undo: plan_summary::undo(&plans, how),
    }
}
