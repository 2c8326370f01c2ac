//! The update of the plan screen: making, reviewing, acknowledging and applying a plan.

use crate::action::Action;
use crate::availability::{drift_goal, rollback_goal, unfinished_change_to_roll_back};
use crate::clusters::ClusterId;
use crate::dialogs::state::{ActionToConfirm, Confirmation, Dialog, FooterInputPurpose, TextDialog};
use crate::msg::Effect;
use crate::screens::ActionOutcome;
use crate::screens::change;
use crate::screens::change::state::{in_full, target};
use crate::screens::plan::group_queue;
use crate::screens::plan::protected;
use crate::screens::plan::state::{AcknowledgementState, PauseMode, PlanState, docker_lines, forget_old};
use crate::screens::plan::view::read_warnings;
use crate::selection::Selection;
use crate::state::{Screen, State, WriteProtection};
use pinnace_core::finding::Severity;
use pinnace_core::plan::{CredentialOrigin, UnitAction as Doing};
use pinnace_core::plan::{CredentialPolicy, UpdateOrderOption};
use pinnace_core::plan::{DriftResolution, Goal, RedeployImage, SavedPlan, plural};
use pinnace_core::sanitize::clean;

use crate::update::body;
use crate::update::copy;

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Apply,
    Action::Copy,
    Action::Details,
    Action::Acknowledge,
    Action::AcceptUnverified,
    Action::StepMode,
    Action::Reason,
    Action::Credentials,
    Action::StartFirst,
    Action::StopFirst,
    Action::Override,
    Action::Newest,
    Action::SavePlan,
    Action::DetailsPane,
    Action::MoveUnitDown,
    Action::MoveUnitUp,
    Action::ToggleFold,
    Action::NextTrouble,
    Action::PreviousTrouble,
];

/// Opens the plan for a goal.
pub(crate) fn open(state: &mut State, cluster: ClusterId, goal: Goal) {
    open_all(state, vec![(cluster, goal)]);
}

/// Opens the plans for the goals of one action, one for each group of a cluster. Plans for the same goals that are on the screen
/// stay there.
pub(crate) fn open_all(state: &mut State, mut goals: Vec<(ClusterId, Goal)>) {
    let now = state.now;
    // A failure stops the changes that follow, so protected clusters are last.
    goals.sort_by_key(|(cluster, _)| state.clusters[*cluster].guard);
    if let Some(Screen::Plan(plan)) = state.screens.last()
        && plan.each().map(|plan| (plan.cluster, &plan.goal)).eq(goals.iter().map(|(cluster, goal)| (*cluster, goal)))
    {
        return state.say(Severity::Info, "this is that plan", "");
    }
    for (cluster, goal) in &goals {
        forget_old(goal, &mut state.clusters[*cluster], now);
    }
    let plans = goals.into_iter().map(|(cluster, goal)| PlanState::new(cluster, goal, &state.clusters[cluster], now));
    let plan = PlanState::of_groups(plans.collect()).map(|plan| Screen::Plan(Box::new(plan)));
    state.screens.extend(plan);
}

/// Opens the plan that rolls the selection back, or the unfinished change of its group, whose screen has the same key.
pub(crate) fn open_back(state: &mut State) {
    if let Some((cluster, group, change)) = unfinished_change_to_roll_back(state) {
        change::update::open(state, cluster, group, change);
    } else if let Ok((cluster, goal)) = rollback_goal(state) {
        open(state, cluster, goal);
    }
}

/// Completes or compares the open plans after new observations or facts.
pub(crate) fn after_message(state: &mut State) {
    let now = state.now;
    for screen in &mut state.screens {
        if let Screen::Plan(plan) = screen {
            plan.each_mut(|plan| {
                plan.look(&state.clusters[plan.cluster], now);
                plan.note_wait(now);
            });
        }
    }
}

/// Plans again on the operator's request; the caller drops the facts that are to be looked up again.
pub(crate) fn again(state: &mut State) {
    let now = state.now;
    let Some(Screen::Plan(plan)) = state.screens.last_mut() else { return };
    plan.each_mut(|plan| plan.again(&state.clusters[plan.cluster], now));
}

pub(crate) fn run(state: &mut State, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
    let page = usize::from(body(state).height);
    note_read_warnings(state);
    let Some(Screen::Plan(plan)) = state.screens.last_mut() else { return ActionOutcome::NotMine };
    match action {
        Action::Apply => ask_to_apply(state, effects),
        Action::Copy => {
            let is_one = plan.clusters().len() == 1;
            let lines = plan.each().map(|plan| {
                let name = clean(&state.clusters[plan.cluster].name);
                let cluster = if is_one { String::new() } else { format!("# cluster {name}\n") };
                cluster + &docker_lines(&plan.shown.plan)
            });
            let text = lines.collect::<Vec<_>>().join("\n");
            copy(state, &text, effects);
        }
        Action::Details => details(state),
        Action::Acknowledge => acknowledge(state),
        // What is decided here is decided for all groups on the screen.
        Action::AcceptUnverified => {
            let said = plan.unchecked.turned();
            plan.each_mut(|plan| plan.unchecked = said);
        }
        Action::StepMode => {
            let mode = if plan.stepping == PauseMode::On { PauseMode::Off } else { PauseMode::On };
            plan.each_mut(|plan| plan.stepping = mode);
        }
        Action::Reason => crate::dialogs::update::open_line(state, FooterInputPurpose::Reason),
        Action::Credentials | Action::StartFirst | Action::StopFirst | Action::Override | Action::Newest => {
            choose(state, action);
        }
        Action::SavePlan => save(state, effects),
        Action::DetailsPane => crate::screens::fleet::details::turn(state),
        Action::MoveUnitDown => plan.move_unit(1),
        Action::MoveUnitUp => plan.move_unit(-1),
        Action::ToggleFold => {
            if !plan.folded.remove(&plan.at) {
                plan.folded.insert(plan.at);
            }
        }
        Action::NextTrouble | Action::PreviousTrouble => plan.next_finding(action == Action::NextTrouble),
        _ => {
            return ActionOutcome::handled(plan.scroll(action, page / 3));
        }
    }
    ActionOutcome::Handled
}

/// Acknowledges the warnings of all groups, or takes that back. Those that were not on the screen yet are shown first.
fn acknowledge(state: &mut State) {
    let body = body(state);
    let Some(Screen::Plan(plan)) = state.screens.last() else { return };
    let is_given = plan.warnings == AcknowledgementState::Given;
    let next = read_warnings(state, plan, body).1.filter(|_| !is_given);
    let Some(Screen::Plan(plan)) = state.screens.last_mut() else { return };
    let Some(steps) = next else {
        let said = plan.warnings.turned();
        return plan.each_mut(|plan| plan.warnings = said);
    };
    let motion = if steps < 0 { Action::Up } else { Action::Down };
    for _ in 0..steps.unsigned_abs() {
        plan.scroll(motion, 1);
    }
    state.say(Severity::Info, "these warnings were not on the screen yet", "read them, then acknowledge");
}

/// Notes which warnings were on the screen until now.
fn note_read_warnings(state: &mut State) {
    let body = body(state);
    let Some(Screen::Plan(plan)) = state.screens.last() else { return };
    let (read, _) = read_warnings(state, plan, body);
    if let Some(Screen::Plan(plan)) = state.screens.last_mut() {
        plan.each_mut(|plan| plan.read_warnings = read);
    }
}

/// Opens the plan that restarts the tasks of the selection.
pub(crate) fn open_redeploy(state: &mut State) {
    let selection = Selection::of(state);
    let cluster = selection.cluster;
    let Ok((group, scope)) = selection.planned() else { return };
    open(state, cluster, Goal::Redeploy { group, scope, by: RedeployImage::Same });
}

/// Opens the plan that resolves the drift of the selection.
pub(crate) fn open_drift(state: &mut State, how: DriftResolution) {
    if let Ok((cluster, goal)) = drift_goal(state, how) {
        open(state, cluster, goal);
    }
}

/// Toggles an option of the plan, and plans again.
fn choose(state: &mut State, action: Action) {
    let now = state.now;
    let Some(Screen::Plan(plan)) = state.screens.last_mut() else { return };
    let sends = plan.shown.plan.active().any(|(_, unit)| unit.credentials == CredentialOrigin::Operator);
    let sending = if sends { CredentialPolicy::Stored } else { CredentialPolicy::Operator };
    let order = if action == Action::StopFirst { UpdateOrderOption::StopFirst } else { UpdateOrderOption::StartFirst };
    let replacing = if plan.manner.replacing == order { UpdateOrderOption::AsItIs } else { order };
    let guess = plan.next_guess().map(str::to_owned);
    let is_same = matches!(plan.goal, Goal::Redeploy { by: RedeployImage::Same, .. });
    plan.each_mut(|plan| {
        let one = &mut state.clusters[plan.cluster];
        match (action, &mut plan.goal) {
            (Action::Credentials, _) => plan.manner.sending = sending,
            (Action::StartFirst | Action::StopFirst, _) => plan.manner.replacing = replacing,
            (Action::Override, _) if guess.is_none() => plan.manner.allow.clear(),
            (Action::Override, _) => plan.manner.allow.extend(guess.clone()),
            (_, Goal::Redeploy { by, .. }) => {
                *by = if is_same { RedeployImage::Tag } else { RedeployImage::Same };
                forget_old(&plan.goal, one, now);
            }
            _ => {}
        }
        plan.choose(one, now);
    });
}

/// Saves the plan to a file, to be applied later from the command line.
fn save(state: &State, effects: &mut Vec<Effect>) {
    let Some(Screen::Plan(screen)) = state.screens.last() else { return };
    let (goal, manner, plan) = (screen.goal.clone(), screen.manner.clone(), screen.shown.plan.clone());
    let name = format!("{}-{}", plan.group.name, plan.id);
    effects.push(Effect::SavePlan { name, text: SavedPlan::new(goal, manner, plan).write() });
}

/// Opens a dialog with all details of the chosen unit or finding.
fn details(state: &mut State) {
    let Some(Screen::Plan(screen)) = state.screens.last() else { return };
    let plan = &screen.shown.plan;
    let (title, lines) = match plan.units.get(screen.at) {
        Some(unit) => {
            let (from, to) = in_full(unit);
            let mut lines = vec![
                format!("action   {}", plan.action_label(unit)),
                format!("from     {from}"),
                format!("to       {to}"),
                format!("member   {}", clean(&unit.member)),
                format!("host     {}", clean(&unit.node)),
            ];
            lines.extend(unit.reasons.iter().map(|reason| format!("reason   {}", clean(reason))));
            lines.extend(unit.edits.iter().map(|edit| format!("{:<8} {}", edit.label(), clean(&edit.path))));
            (clean(&unit.service), lines)
        }
        None => match plan.findings.get(screen.at.saturating_sub(plan.units.len())) {
            Some(finding) => {
                let lines = vec![clean(&finding.subject), clean(&finding.message), clean(&finding.hint)];
                (format!("{} {}", finding.severity, clean(&finding.code)), lines)
            }
            None => return,
        },
    };
    state.modal = Some(Dialog::Detail(TextDialog { title, lines, top: 0 }));
}

/// Applies the plan. Asks first for what a protected cluster needs, and for confirmation if units are left out.
fn ask_to_apply(state: &mut State, effects: &mut Vec<Effect>) {
    if !protected::asks(state, ActionToConfirm::Apply) {
        confirm(state, true, effects);
    }
}

/// Applies the plan; asks for confirmation first if units are left out, or if the cluster is protected and nothing else was
/// asked.
pub(super) fn confirm(state: &mut State, is_first_question: bool, effects: &mut Vec<Effect>) {
    let Some(Screen::Plan(screen)) = state.screens.last() else { return };
    let mut lines = left_out(screen);
    let clusters = screen.clusters().into_iter().map(|cluster| &state.clusters[cluster]);
    let protected = clusters.filter(|one| is_first_question && one.guard == WriteProtection::Protected);
    lines.extend(protected.map(|one| format!("Cluster {} is protected: confirm the change.", clean(&one.name))));
    if lines.is_empty() {
        return apply(state, effects);
    }
    let count = screen.each().map(|plan| plan.shown.plan.active().count()).sum();
    let what = if screen.has_others() {
        format!("{} groups, one after another", screen.each().filter(|plan| !plan.is_left_out()).count())
    } else {
        target(&screen.shown.plan)
    };
    let title = format!("Apply {count} {}: {what}?", plural(count, "unit"));
    lines.push(String::new());
    lines.push("press enter to apply, esc to cancel".to_owned());
    state.modal = Some(Dialog::Ask(Confirmation { what: ActionToConfirm::Apply, title, lines }));
}

/// Lists the services that applying leaves out, in a line of text.
fn left_out(screen: &PlanState) -> Vec<String> {
    let units = screen.each().flat_map(|plan| &plan.shown.plan.units);
    let blocked: Vec<_> = units.filter(|unit| unit.action == Doing::Blocked).collect();
    if blocked.is_empty() {
        return Vec::new();
    }
    let names = blocked.iter().map(|unit| clean(&unit.service)).collect::<Vec<_>>().join(", ");
    let count = blocked.len();
    vec![format!("Left out, because an error blocks {}: {names}", if count == 1 { "it" } else { "them" })]
}

/// Applies the plan, or those of several groups one after another, and opens the screen of the first change.
pub(crate) fn apply(state: &mut State, effects: &mut Vec<Effect>) {
    state.modal = None;
    let Some(Screen::Plan(screen)) = state.screens.last() else { return };
    if let Some(why) = crate::screens::plan::readiness::obstacle(state, screen) {
        return state.say(Severity::Warning, format!("not applied: {why}"), "");
    }
    let plans = screen.clone().into_applied();
    group_queue::begin(state, plans, effects);
}
