//! The checklist of a plan's options, such as a canary or start-first, with the state and the key of each.

use pinnace_core::plan::{
    CredentialOrigin, CredentialPolicy, Goal, RedeployImage, RollbackOptions, UpdateOrderOption, Via,
};

use super::readiness::check_action;
use super::{PlanState, forget_old};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::changes::PauseMode;
use crate::model::unavailable::Unavailable;
use crate::widgets::pane::{Pane, Title};
use pinnace_pages::wrap::{left, width};

/// The actions that turn an option on or off, in the order of the checklist.
pub(super) const OPTIONS: &[Action] = &[
    Action::Canary,
    Action::PullFirst,
    Action::StepMode,
    Action::StartFirst,
    Action::StopFirst,
    Action::AllAtOnce,
    Action::WholeDeploy,
    Action::Newest,
    Action::Credentials,
    Action::Via,
    Action::Override,
];

fn is_on(screen: &PlanState, action: Action) -> bool {
    let options = &screen.options;
    match action {
        Action::Canary => options.care.canary.is_some(),
        Action::PullFirst => screen.pulls_first(),
        Action::StepMode => screen.stepping == PauseMode::On,
        Action::StartFirst => options.replacing == UpdateOrderOption::StartFirst,
        Action::StopFirst => options.replacing == UpdateOrderOption::StopFirst,
        Action::AllAtOnce => options.rollback.all_at_once,
        Action::WholeDeploy => options.rollback.whole_deploy,
        Action::Newest => matches!(screen.goal, Goal::Redeploy { by: RedeployImage::Tag, .. }),
        Action::Credentials => {
            screen.shown.plan.image_updates().any(|placed| placed.image.credentials == CredentialOrigin::Operator)
        }
        Action::Via => screen.is_delegated(),
        Action::Override => !options.allow.is_empty(),
        _ => false,
    }
}

/// Lists the options that are turned on, in checklist order.
pub(super) fn chosen(screen: &PlanState) -> impl Iterator<Item = Action> {
    OPTIONS.iter().copied().filter(|action| is_on(screen, *action))
}

/// Lists the options for the checklist: those that are turned on, and those that would change the plan.
pub(super) fn offered(model: &Model, screen: &PlanState) -> impl DoubleEndedIterator<Item = Action> {
    // An option that is only waiting for a lookup stays in the list.
    let is_possible = |action| matches!(check_action(model, screen, action), Ok(()) | Err(Unavailable::Stale));
    OPTIONS.iter().copied().filter(move |action| is_on(screen, *action) || is_possible(*action))
}

/// Builds the pane with the checklist, one line per option.
pub(super) fn pane<'a>(model: &'a Model, screen: &PlanState) -> Pane<'a> {
    let mut pane = Pane::new(model, Title::new("Options"));
    let offered: Vec<Action> = offered(model, screen).collect();
    let names = offered.iter().map(|action| width(action.label())).max().unwrap_or(0);
    for action in offered {
        let key = model.config.keymap.keys_for(KeyContext::Plan, action).map(ToString::to_string);
        pane.line(&[
            (StyleRole::Text, if is_on(screen, action) { "[x] " } else { "[ ] " }.to_owned()),
            (StyleRole::Key, key.unwrap_or_default() + "  "),
            (StyleRole::Text, left(action.label(), names + 2)),
            (StyleRole::Dim, effect(action).to_owned()),
        ]);
    }
    pane
}

fn effect(action: Action) -> &'static str {
    match action {
        Action::Canary => "update one task, then ask before the rest",
        Action::PullFirst => "pull the image before any task stops",
        Action::StepMode => "ask before each further service",
        Action::StartFirst => "start a new task before the old one stops",
        Action::StopFirst => "stop the old task before a new one starts",
        Action::AllAtOnce => "replace all tasks together",
        Action::WholeDeploy => "include the services from the same deploy",
        Action::Newest => "use the digest that the tag points to now",
        Action::Credentials => "send your registry credentials",
        Action::Via => "let the control plane make the change",
        _ => "continue despite an inferred error",
    }
}

/// Toggles an option in the plans of all groups, and replans.
pub(super) fn choose(model: &mut Model, plan: &mut PlanState, action: Action) {
    let now = model.now;
    let sends = is_on(plan, Action::Credentials);
    let sending = if sends { CredentialPolicy::Stored } else { CredentialPolicy::Operator };
    let order = if action == Action::StopFirst { UpdateOrderOption::StopFirst } else { UpdateOrderOption::StartFirst };
    let replacing = if plan.options.replacing == order { UpdateOrderOption::AsItIs } else { order };
    let (pulls, canary) = (plan.pulls_first(), plan.options.care.canary.xor(Some(1)));
    let guess = plan.next_overridable_error().map(str::to_owned);
    let RollbackOptions { whole_deploy, all_at_once, .. } = plan.options.rollback;
    let is_same = matches!(plan.goal, Goal::Redeploy { by: RedeployImage::Same, .. });
    plan.each_mut(|plan| {
        let cluster_state = &mut model.clusters[plan.cluster];
        match (action, &mut plan.goal) {
            (Action::Credentials, _) => plan.options.sending = sending,
            (Action::StartFirst | Action::StopFirst, _) => plan.options.replacing = replacing,
            (Action::Via, _) => {
                plan.options.via = Some(if plan.is_delegated() { Via::Direct } else { Via::ControlPlane });
            }
            (Action::Canary, _) => plan.options.care.canary = canary,
            (Action::PullFirst, _) => plan.options.care.pull_first = Some(!pulls),
            (Action::WholeDeploy, _) => plan.options.rollback.whole_deploy = !whole_deploy,
            (Action::AllAtOnce, _) => plan.options.rollback.all_at_once = !all_at_once,
            (Action::Override, _) if guess.is_none() => plan.options.allow.clear(),
            (Action::Override, _) => plan.options.allow.extend(guess.clone()),
            (_, Goal::Redeploy { by, .. }) => {
                *by = if is_same { RedeployImage::Tag } else { RedeployImage::Same };
                forget_old(&plan.goal, cluster_state, now);
            }
            _ => {}
        }
        plan.choose(cluster_state, now);
    });
}
