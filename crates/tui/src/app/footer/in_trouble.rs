//! The keys of a row in trouble: the remedy first, and only what helps now. The help has the others.

use super::FooterKey;
use crate::action::{Action, KeyContext};
use crate::app::State;
use crate::model::selection::Selection;
use crate::screens::fleet::marked_actions::has_marks;
use crate::screens::remedy;
use pinnace_core::timeline::Health;

const HELPFUL: [Action; 13] = [
    Action::Rollback,
    Action::Candidates,
    Action::Logs,
    Action::Open,
    Action::PickImage,
    Action::Variables,
    Action::Why,
    Action::NodeActions,
    Action::Shell,
    Action::Login,
    Action::ToPin,
    Action::AskDatabase,
    Action::ClearFilter,
];

/// Narrows the keys if the cursor is on such a row. Those that are `fixed` keep their places.
pub(super) fn narrow(state: &State, selection: &Selection<'_>, keys: &mut Vec<FooterKey>, fixed: &[Action]) {
    let Ok(service) = selection.service_id() else { return };
    if state.context() != KeyContext::Fleet || has_marks(&state.model, &state.fleet) {
        return;
    }
    let remedy = remedy::of_selection(&state.model, state.top(), selection);
    if remedy.is_none() && !state.model.world().state(service).is_trouble() {
        return;
    }
    // What has begun to recover is watched, not rolled back.
    let is_up_again = state.model.world().health(service).is_some_and(Health::is_up_again);
    let remedy = remedy.or(is_up_again.then_some(Action::Logs));
    keys.retain(|key| {
        fixed.contains(&key.action)
            || (key.possible && (key.opens_change || HELPFUL.contains(&key.action) || Some(key.action) == remedy))
    });
    // Nothing else can be done until an unfinished change has ended.
    keys.sort_by_key(|key| {
        if fixed.contains(&key.action) { (true, true) } else { (!key.opens_change, Some(key.action) != remedy) }
    });
}
