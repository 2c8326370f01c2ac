//! Changes of protected clusters: each has a reason, and the operator types the cluster's name before a plan is applied or an
//! unfinished change is taken over.

use std::collections::BTreeSet;

use crate::clusters::ClusterId;
use crate::dialogs::state::{ActionToConfirm, FooterInputPurpose};
use crate::dialogs::update::{open_empty_line, open_line};
use crate::msg::Effect;
use crate::screens::change::lookup::shown;
use crate::screens::change::update as change;
use crate::screens::plan::update::confirm;
use crate::state::{Screen, State};
use pinnace_core::admission::{Need, Request};
use pinnace_core::finding::Severity;
use pinnace_core::sanitize::clean;

/// Returns the clusters on which an action of the top screen has a need of this kind.
fn clusters_with(state: &State, what: ActionToConfirm, is_kind: fn(&Need) -> bool) -> BTreeSet<ClusterId> {
    let has =
        |request: Request<'_>, cluster, consent| request.needs(state.guard(cluster), &consent).iter().any(is_kind);
    match (state.screens.last(), what) {
        (Some(Screen::Plan(screen)), ActionToConfirm::Apply) => {
            let plans = screen.each().filter(|plan| !plan.is_left_out());
            plans.filter(|plan| has(plan.request(), plan.cluster, plan.consent())).map(|plan| plan.cluster).collect()
        }
        (Some(Screen::Change(screen)), ActionToConfirm::OperatorCommand(order)) => {
            let seen = shown(state, screen);
            let request = seen.as_ref().and_then(|seen| screen.takeover(seen, order));
            request
                .filter(|request| has(*request, screen.cluster, screen.consent()))
                .map(|_| screen.cluster)
                .into_iter()
                .collect()
        }
        _ => BTreeSet::new(),
    }
}

fn clusters_to_name(state: &State, what: ActionToConfirm) -> BTreeSet<ClusterId> {
    clusters_with(state, what, |need| matches!(need, Need::ClusterName(_)))
}

/// Sets the typed name for one cluster of the top screen; `None` removes the names of all.
fn set_name(state: &mut State, typed: Option<(ClusterId, &str)>) {
    let set = |cluster, named: &mut Option<String>| {
        if typed.is_none_or(|(of, _)| of == cluster) {
            *named = typed.map(|(_, name)| name.to_owned());
        }
    };
    match state.screens.last_mut() {
        Some(Screen::Plan(screen)) => screen.each_mut(|plan| set(plan.cluster, &mut plan.named)),
        Some(Screen::Change(screen)) => set(screen.cluster, &mut screen.named),
        _ => {}
    }
}

/// Asks for the reason or for the name of a cluster, if the action needs them; returns whether it asks.
pub(crate) fn asks(state: &mut State, what: ActionToConfirm) -> bool {
    // A name holds for one attempt.
    set_name(state, None);
    let Some(cluster) = clusters_to_name(state, what).first().copied() else { return false };
    if clusters_with(state, what, |need| matches!(need, Need::Reason(_))).is_empty() {
        ask_name(state, cluster, what);
        return true;
    }
    let name = clean(&state.clusters[cluster].name);
    let text = format!("cluster {name} is protected: a change needs a reason");
    state.say(Severity::Info, text, "type it, and press enter: then the cluster's name is asked for");
    open_line(state, FooterInputPurpose::ReasonFor(what));
    true
}

/// Opens the line for the name of a cluster. The cursor is on a plan for it, so that the header names it.
fn ask_name(state: &mut State, cluster: ClusterId, what: ActionToConfirm) {
    if let Some(Screen::Plan(screen)) = state.screens.last_mut()
        && screen.cluster != cluster
    {
        screen.turn_to(cluster);
    }
    open_empty_line(state, FooterInputPurpose::ClusterName(what));
}

/// Takes the typed name of the cluster that the header names. If it is the right one, asks for that of the next cluster, or
/// continues.
pub(crate) fn take_name(state: &mut State, what: ActionToConfirm, typed: &str, effects: &mut Vec<Effect>) {
    state.modal = None;
    let (cluster, name) = (state.active, state.cluster().name.clone());
    set_name(state, Some((cluster, typed.trim())));
    let unnamed = clusters_to_name(state, what);
    if unnamed.contains(&cluster) {
        let text = format!("not confirmed: the name of this cluster is {}", clean(&name));
        state.say(Severity::Warning, text, "type it, or press esc to cancel");
        return ask_name(state, cluster, what);
    }
    match (unnamed.first().copied(), what) {
        (Some(next), _) => ask_name(state, next, what),
        (None, ActionToConfirm::OperatorCommand(order)) => change::confirm(state, order),
        (None, _) => confirm(state, false, effects),
    }
}
