//! Changes of protected clusters: each has a reason, and the operator types the cluster's name before a plan is applied or an
//! unfinished change is taken over.

use std::collections::BTreeSet;

use crate::clusters::ClusterId;
use crate::dialogs::state::{ActionToConfirm, FooterInputPurpose};
use crate::dialogs::update::{open_empty_line, open_line};
use crate::msg::Effect;
use crate::screens;
use crate::screens::change::lookup::shown;
use crate::screens::change::state::ShownChange;
use crate::screens::change::update as change;
use crate::screens::plan::update::confirm;
use crate::state::{Screen, State, WriteProtection};
use pinnace_core::finding::Severity;
use pinnace_core::sanitize::clean;

/// Returns the protected clusters whose names must be typed before an action on the top screen. What returns to what ran needs
/// no typing: it is for incidents.
fn clusters_to_name(state: &State, what: ActionToConfirm) -> BTreeSet<ClusterId> {
    let mut clusters = BTreeSet::new();
    match (state.screens.last(), what) {
        (Some(Screen::Plan(screen)), ActionToConfirm::Apply) => {
            let changes = screen.each().filter(|plan| !plan.is_left_out() && !plan.shown.plan.returns_to_what_ran());
            clusters.extend(changes.map(|plan| plan.cluster));
        }
        (Some(Screen::Change(screen)), ActionToConfirm::OperatorCommand(order)) => {
            let left = shown(state, screen).filter(ShownChange::is_left_open);
            let returns = |seen: &ShownChange<'_>| seen.plan.is_some_and(|plan| order.returns_to_what_ran(plan));
            clusters.extend(left.filter(|seen| !returns(seen)).map(|_| screen.cluster));
        }
        _ => {}
    }
    clusters.retain(|cluster| state.clusters[*cluster].guard == WriteProtection::Protected);
    clusters
}

/// Asks for the reason or for the name of a cluster, if the action needs them; returns whether it asks.
pub(crate) fn asks(state: &mut State, what: ActionToConfirm) -> bool {
    let Some(cluster) = clusters_to_name(state, what).first().copied() else { return false };
    if screens::line(state, FooterInputPurpose::Reason).is_some_and(|why| !why.trim().is_empty()) {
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
    if typed.trim() != name {
        let text = format!("not confirmed: the name of this cluster is {}", clean(&name));
        state.say(Severity::Warning, text, "type it, or press esc to cancel");
        return ask_name(state, cluster, what);
    }
    let next = clusters_to_name(state, what).into_iter().find(|other| *other > cluster);
    match (next, what) {
        (Some(next), _) => ask_name(state, next, what),
        (None, ActionToConfirm::OperatorCommand(order)) => change::confirm(state, order),
        (None, _) => confirm(state, false, effects),
    }
}
