//! Decides whether the plan on the screen can be applied now, and which of the screen's other actions are possible.

use pinnace_core::admission::{Admitted, Freshness, Need, admit};
use pinnace_core::finding::Code;
use pinnace_core::plan::{
    Goal, PaceChoice, Plan, PlanKind, Step, StepAction, UpdateOrderOption, forbids_start_first, needs_stop_first,
};
use pinnace_core::planner::forbids_canary;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::GroupKind;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::ConnectionState;

use crate::action::Action;
use crate::model::Model;
use crate::model::unavailable::Unavailable;
use crate::screens::plan::{PlanState, parts};

/// Returns why the plans on the screen cannot be applied now, or `None` if they can. If there are several groups, the
/// groups that would be skipped are ignored.
pub fn obstacle(model: &Model, screen: &PlanState) -> Option<String> {
    if !screen.has_others() {
        return obstacle_of(model, screen);
    }
    let mut applied = screen.each().filter(|plan| !plan.is_left_out()).peekable();
    if applied.peek().is_none() {
        return Some("nothing to do in any of these plans".to_owned());
    }
    applied.find_map(|plan| {
        let group = model.name_of(plan.cluster, plan.goal.group());
        Some(format!("{group}: {}", obstacle_of(model, plan)?))
    })
}

/// Returns the reason why the plan of one group cannot be applied now.
fn obstacle_of(model: &Model, screen: &PlanState) -> Option<String> {
    let cluster = &model.clusters[screen.cluster];
    let needs = screen.request().needs(model.guard(screen.cluster), &screen.consent());
    let need = needs.into_iter().find(|need| !need.is_question());
    let of_cluster = match need {
        Some(Need::Locked(_) | Need::ReadOnly) => None,
        // Report an unreachable cluster first, because no other obstacle can be fixed without the cluster.
        _ if cluster.world.link != ConnectionState::Live => {
            Some(format!("cluster {} is not responding", cluster.title()))
        }
        Some(Need::Incomplete | Need::Checking | Need::Stale(_)) => None,
        Some(Need::NothingToDo) if screen.offers_parts() => Some("select a setting to restore first".to_owned()),
        _ => cluster.world.degradation().and_then(|limit| limit.obstacle(model.offset)),
    };
    of_cluster.map(|text| clean(&text)).or(need.map(|need| need.to_string()))
}

/// Checks that one group's plan may be applied, and returns the proof that the executor requires. The error is the
/// reason why the plan cannot be applied now.
pub(crate) fn admitted(model: &Model, screen: &PlanState) -> Result<Admitted, String> {
    if let Some(why) = obstacle_of(model, screen) {
        return Err(why);
    }
    admit(screen.request(), model.guard(screen.cluster), &screen.consent()).map_err(|needs| needs[0].to_string())
}

/// Checks that the selected step can swap places with its neighbour.
fn check_move(screen: &PlanState, action: Action) -> Result<(), Unavailable> {
    let plan = &screen.shown.plan;
    let has_peers = |step: &Step| step.member_rule().is_some_and(|rule| rule.cluster.len() > 1);
    let why = if plan.steps.iter().any(|step| step.via().is_some() || has_peers(step)) {
        "the database decides the order of this plan"
    } else if plan.kind == PlanKind::Nodes {
        "the steps of a node plan cannot be reordered"
    } else if action == Action::MoveUnitUp && screen.at == 0 && plan.steps.len() > 1 {
        "this is already the first step"
    } else if action == Action::MoveUnitDown && screen.at + 1 == plan.steps.len() && screen.at > 0 {
        "this is already the last step"
    } else if screen.at >= plan.steps.len() {
        "select a step to move; findings cannot be moved"
    } else {
        let moves = plan.steps.iter().filter(|step| step.action != StepAction::None).count();
        return if moves > 1 { Ok(()) } else { Err(Unavailable::NothingPlanned) };
    };
    Err(Unavailable::Obstacle(why.to_owned()))
}

/// Checks that the plan can be switched between a direct update and the control plane.
fn check_via(model: &Model, screen: &PlanState) -> Result<(), Unavailable> {
    let group = &screen.shown.plan.group;
    let is_known = || model.clusters[screen.cluster].world.has_control_plane(group) || screen.is_delegated();
    if !matches!(screen.goal, Goal::Pins { .. } | Goal::Refresh { .. }) {
        Err(Unavailable::Obstacle("only available for a pin change or a refresh".to_owned()))
    } else if let Some(why) = why_route_is_fixed(screen) {
        Err(Unavailable::Obstacle(why))
    } else if group.kind == GroupKind::Database && is_known() {
        Ok(())
    } else {
        Err(Unavailable::Obstacle("no control plane is known for these services".to_owned()))
    }
}

/// Returns why the plan cannot switch between updating the services directly and updating them through pgEdge's control
/// plane, or `None` if it can. The answer comes from the hint of the `UpdateWay` finding.
fn why_route_is_fixed(screen: &PlanState) -> Option<String> {
    let hint = &screen.shown.plan.findings.iter().find(|finding| finding.is(Code::UpdateWay))?.hint;
    if screen.is_delegated() {
        hint.is_empty().then(|| "a direct update would not work".to_owned())
    } else {
        (!hint.is_empty()).then(|| hint.to_string())
    }
}

/// Checks that an action is possible for the plans on the screen. The error is the reason shown to the operator.
pub(crate) fn check_action(model: &Model, screen: &PlanState, action: Action) -> Result<(), Unavailable> {
    let plan = &screen.shown.plan;
    match action {
        Action::Apply => obstacle(model, screen).map_or(Ok(()), |why| Err(Unavailable::Obstacle(why))),
        Action::Acknowledge if screen.each().all(|plan| is_blocked(&plan.shown.plan)) => {
            Err(Unavailable::Obstacle("this plan is blocked by an error".to_owned()))
        }
        Action::Acknowledge if screen.each().all(|plan| plan.shown.plan.warnings() == 0) => {
            Err(Unavailable::NoWarnings)
        }
        Action::AcceptUnverified if screen.each().all(|plan| plan.shown.plan.unchecked().next().is_none()) => {
            Err(Unavailable::AllVerified)
        }
        Action::NextTrouble | Action::PreviousTrouble if !screen.has_findings(model) => Err(Unavailable::NothingWrong),
        Action::ToggleFold if screen.chosen_option.is_some() => Ok(()),
        Action::WholeDeploy | Action::AllAtOnce | Action::Values | Action::ToggleFold | Action::MarkAll => {
            parts::check(model, screen, action)
        }

        Action::EndWatch => screen.watched_change(model).map(drop),
        Action::SavePlan | Action::Copy if plan.deploy.is_some() => Err(Unavailable::Obstacle(
            "a hotfix or restore cannot be saved or copied, because its plan omits the values".to_owned(),
        )),
        Action::StartFirst | Action::Credentials if plan.deploy.is_some() => {
            Err(Unavailable::Obstacle("not available for a hotfix or restore".to_owned()))
        }
        Action::StopFirst if plan.deploy.is_some() && !has_pace(plan) => {
            Err(Unavailable::Obstacle("this plan keeps the service's update order".to_owned()))
        }
        Action::Canary if plan.deploy.is_some() && !chosen_pace(screen).allows_canary() => {
            Err(Unavailable::Obstacle("a canary cannot be combined with the update pace that you chose".to_owned()))
        }
        Action::LeaveOut => screen.step_to_leave_out().map(drop),
        Action::Via => check_via(model, screen),
        Action::Newest if !matches!(screen.goal, Goal::Redeploy { .. }) => Err(Unavailable::NoRedeploy),
        Action::SavePlan if model.guard(screen.cluster).read_only().is_some() => Err(Unavailable::ReadOnly),
        Action::SavePlan if screen.fresh != Freshness::UpToDate => Err(Unavailable::Stale),
        Action::StopFirst if !screen.each().any(|plan| offers_stop_first(model, plan)) => Err(Unavailable::Obstacle(
            "no service in this plan is start-first with tasks that could conflict".to_owned(),
        )),
        Action::Override
            if screen.each().flat_map(|plan| &plan.shown.plan.findings).all(|finding| finding.guess.is_none()) =>
        {
            Err(Unavailable::Obstacle("no error in this plan can be overridden".to_owned()))
        }
        Action::StopFirst | Action::Override if screen.each().any(|plan| !plan.queries().is_empty()) => {
            Err(Unavailable::Stale)
        }
        // These options only affect image updates.
        Action::Credentials | Action::StartFirst if plan.image_updates().next().is_none() => {
            Err(Unavailable::NothingPlanned)
        }
        Action::Credentials | Action::StartFirst if screen.each().any(|plan| !plan.queries().is_empty()) => {
            Err(Unavailable::Stale)
        }
        Action::StepMode | Action::Copy | Action::Credentials | Action::StartFirst | Action::Reason
            if plan.active().next().is_none() =>
        {
            Err(Unavailable::NothingPlanned)
        }
        // Step mode also pauses between groups.
        Action::StepMode if screen.each().count() > 1 => Ok(()),
        Action::Canary | Action::PullFirst | Action::StepMode | Action::Credentials | Action::StartFirst => {
            let reasons: Option<Vec<_>> =
                screen.each().map(|plan| why_option_has_no_effect(model, plan, action)).collect();
            reasons.into_iter().flatten().next().map_or(Ok(()), |why| Err(Unavailable::Obstacle(why)))
        }
        Action::MoveUnitDown | Action::MoveUnitUp => check_move(screen, action),
        _ => Ok(()),
    }
}

/// Returns why an option would have no effect on the plan, or `None` if the option is useful. An option that is on can
/// always be turned off.
fn why_option_has_no_effect(model: &Model, screen: &PlanState, action: Action) -> Option<String> {
    let (cluster_state, plan, options) = (&model.clusters[screen.cluster], &screen.shown.plan, &screen.options);
    let mut steps = plan
        .image_updates()
        .filter_map(|placed| Some((placed, cluster_state.world.services.get(&placed.image.service)?)));
    let why = match action {
        Action::Canary if options.care.canary.is_none() => {
            let all: Option<Vec<String>> =
                steps.map(|(placed, service)| forbids_canary(placed.step, service, 1)).collect();
            return Some(format!("no canary: {}", all?.first().map_or("no image changes", String::as_str)));
        }
        Action::PullFirst if plan.kind == PlanKind::Rollback => "a rollback never waits for a pull",
        Action::PullFirst
            if options.care.pull_first.is_none() && steps.all(|(placed, _)| placed.image.keeps_image()) =>
        {
            "no image changes"
        }
        Action::StepMode if plan.active().count() == 1 => {
            "this plan has only one service, and Docker cannot pause within a service"
        }
        Action::Credentials | Action::StartFirst if screen.is_delegated() => {
            "not available when the control plane makes the change"
        }
        Action::StartFirst
            if options.replacing != UpdateOrderOption::StartFirst
                && steps.all(|(_, service)| service.policy.start_first || forbids_start_first(service).is_some()) =>
        {
            "every service is already start-first, or its tasks could conflict"
        }
        Action::Credentials
            if steps.all(|(placed, _)| {
                ImageRef::parse(&placed.image.to.image)
                    .is_ok_and(|image| cluster_state.facts.login(&image.host).known() == Some(&false))
            }) =>
        {
            "you have no registry credentials for these images"
        }
        _ => return None,
    };
    Some(why.to_owned())
}

/// True if the plan replaces tasks of a service that needs the stop-first update order.
fn offers_stop_first(model: &Model, screen: &PlanState) -> bool {
    let plan = &screen.shown.plan;
    let lacks_room = plan.findings.iter().any(|finding| finding.is(Code::NoRoom));
    if has_pace(plan) && (lacks_room || screen.options.replacing == UpdateOrderOption::StopFirst) {
        return true;
    }
    let cluster_state = &model.clusters[screen.cluster];
    let steps = plan.image_steps().filter(|placed| placed.step.action != StepAction::None);
    steps.filter_map(|placed| cluster_state.world.services.get(&placed.image.service)).any(needs_stop_first)
}

/// True if the plan temporarily overrides a service's update policy, as a rollback does.
fn has_pace(plan: &Plan) -> bool {
    plan.image_steps().any(|placed| placed.image.pace.is_some())
}

fn chosen_pace(screen: &PlanState) -> PaceChoice {
    PaceChoice::for_restore(screen.options.replacing, screen.options.rollback.all_at_once)
}

/// True if errors block every step of the plan, so there is nothing to acknowledge or apply.
pub(crate) fn is_blocked(plan: &Plan) -> bool {
    plan.active().next().is_none() && plan.steps.iter().any(|step| step.action == StepAction::Blocked)
}
