//! The keys that plan another number of replicas: they open the plan, or change the number in it.

use crate::action::Action;
use crate::availability::Unavailable;
use crate::clusters::ClusterId;
use crate::dialogs::line_input::LineInput;
use crate::dialogs::state::{Dialog, FooterInput, FooterInputPurpose};
use crate::filter::FilterHelp;
use crate::screens::fleet::marked_actions::{has_marks, set_replicas};
use crate::screens::fleet::marks;
use crate::selection::Selection;
use crate::state::{Screen, State};
use pinnace_core::finding::Severity;
use pinnace_core::plan::{Goal, ReplicaTarget, forbids_scaling};
use pinnace_core::swarm::{GroupKey, ServiceMode};

use super::update::open;

/// A service that can be scaled, with its number of replicas: in a plan that sets it, the planned one.
struct ScalableService {
    cluster: ClusterId,
    group: GroupKey,
    name: String,
    replicas: u64,
    is_planned: bool,
}

/// Returns the service that the keys act on; an error if it has no number of replicas.
fn selected(state: &State) -> Result<ScalableService, Unavailable> {
    let selection = Selection::of(state);
    let id = selection.service_id()?;
    let world = state.clusters.get(selection.cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    let service = world.services.get(id).ok_or(Unavailable::Gone)?;
    let planned = match state.screens.last() {
        Some(Screen::Plan(screen)) => match &screen.goal {
            Goal::Scale { .. } => {
                let unit = screen.shown.plan.units.iter().find(|unit| unit.service_id == id);
                unit.and_then(pinnace_core::plan::Unit::replicas).map(|(_, to)| to)
            }
            _ => return Err(Unavailable::NoScaling),
        },
        _ => None,
    };
    let ServiceMode::Replicated(now) = service.mode else {
        return Err(Unavailable::Obstacle(forbids_scaling(service).unwrap_or("it cannot be scaled").to_owned()));
    };
    Ok(ScalableService {
        cluster: selection.cluster,
        group: GroupKey::of(service),
        name: service.name.clone(),
        replicas: planned.unwrap_or(now),
        is_planned: matches!(state.screens.last(), Some(Screen::Plan(_))),
    })
}

/// Checks whether an action that plans a number of replicas is possible.
pub(crate) fn is_possible(state: &State, action: Action) -> Result<(), Unavailable> {
    let service = selected(state)?;
    if action == Action::ScaleDown && service.replicas == 0 {
        return Err(Unavailable::Obstacle("the service is stopped already".to_owned()));
    }
    Ok(())
}

/// Returns the label of an action that plans a number of replicas, where it stops or starts the service.
pub(crate) fn label(state: &State, action: Action) -> &'static str {
    match (action, selected(state).map(|service| service.replicas)) {
        (Action::ScaleUp, Ok(0)) => "start",
        (Action::ScaleDown, Ok(1)) => "stop",
        _ => action.label(),
    }
}

/// Returns the names of the services that a typed number is for.
pub(crate) fn targets(state: &State) -> Vec<String> {
    if has_marks(state) {
        return marks::services(state).cloned().collect();
    }
    selected(state).map(|service| service.name).into_iter().collect()
}

/// Plans one replica more or fewer, or opens the line for a number.
pub(crate) fn run(state: &mut State, action: Action) {
    let Ok(service) = selected(state) else { return };
    let target = match action {
        Action::ScaleUp if service.replicas == 0 && !service.is_planned => ReplicaTarget::Start,
        Action::ScaleUp => ReplicaTarget::Count(service.replicas.saturating_add(1)),
        Action::ScaleDown => ReplicaTarget::Count(service.replicas.saturating_sub(1)),
        _ => {
            let before = service.replicas.to_string();
            let (what, line) = (FooterInputPurpose::Replicas, LineInput::default());
            let (help, services) = (FilterHelp::default(), targets(state));
            state.modal = Some(Dialog::FooterInput(FooterInput { what, line, before, help, services }));
            return;
        }
    };
    set(state, service, target);
}

/// Plans the typed number or difference, and closes its line; a text that gives no number stays.
pub(crate) fn take_number(state: &mut State, text: &str) {
    // A service that vanished meanwhile would leave its number to the next one in the list.
    if matches!(&state.modal, Some(Dialog::FooterInput(input)) if input.services != targets(state)) {
        state.modal = None;
        let hint = "look at the selection, and type the number again";
        return state.say(Severity::Warning, "not planned: the selected services changed meanwhile", hint);
    }
    if let Err(why) = plan_number(state, text) {
        state.say(Severity::Warning, why, "");
    }
}

fn plan_number(state: &mut State, text: &str) -> Result<(), String> {
    if has_marks(state) {
        return set_replicas(state, text);
    }
    let service = selected(state).ok();
    let target = service.as_ref().map(|service| ReplicaTarget::read(text, service.replicas)).transpose()?;
    state.modal = None;
    if let Some((service, target)) = service.zip(target) {
        set(state, service, target);
    }
    Ok(())
}

fn set(state: &mut State, service: ScalableService, target: ReplicaTarget) {
    let now = state.now;
    if let Some(Screen::Plan(screen)) = state.screens.last_mut()
        && let Goal::Scale { replicas, .. } = &mut screen.goal
    {
        replicas.insert(service.name, target);
        if let Some(one) = state.clusters.get(screen.cluster) {
            screen.choose(one, now);
        }
        return;
    }
    let replicas = [(service.name, target)].into();
    open(state, service.cluster, Goal::Scale { group: service.group, replicas });
}
