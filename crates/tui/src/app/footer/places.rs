//! The places of the fleet's keys on a wide terminal: those that every row has sit at the right end and stay there while
//! the cursor moves, so that the eye finds them, and a slow line does not have to carry them again.

use crate::action::{Action, KeyContext};
use crate::app::State;
use crate::app::footer::{FooterKey, MARGIN, fitting, name_target};
use crate::model::rollback::RollbackTargetSummary;
use crate::screens::fleet::FocusedPane;
use crate::screens::fleet::marked_actions::has_marks;

/// The minimum width of a terminal with room for both.
const LEAST: usize = 160;

/// The minimum width with room for all of them beside a rollback target in full; below it, only the first ones are shown.
const LEAST_FOR_ALL: usize = 190;

/// The number of those first ones.
const FIRST: usize = 5;

/// The keys that every row has.
pub(super) const OF_ALL_ROWS: [Action; 8] = [
    Action::Pins,
    Action::Open,
    Action::Logs,
    Action::History,
    Action::PickImage,
    Action::Filter,
    Action::NextTrouble,
    Action::Mark,
];

/// The keys that depend on the row, beside them.
const OF_THE_ROW: [Action; 16] = [
    Action::Redeploy,
    Action::Shell,
    Action::Variables,
    Action::Rollback,
    Action::Candidates,
    Action::Why,
    Action::AskDatabase,
    Action::MakePermanent,
    Action::NodeActions,
    Action::ToPin,
    Action::AcceptDrift,
    Action::Login,
    Action::Outdated,
    Action::ScaleUp,
    Action::ClearFilter,
    Action::FlatList,
];

/// Returns whether the keys have places of their own here.
pub(crate) fn are_fixed(state: &State, room: usize) -> bool {
    let is_on_rows = state.context() == KeyContext::Fleet && state.fleet.pane == FocusedPane::Services;
    room >= LEAST && is_on_rows && !has_marks(&state.model, &state.fleet)
}

/// Puts the keys at their places in front of the last ones; returns those that fit.
pub(crate) fn arrange(
    wanted: Vec<FooterKey>,
    target: Option<&RollbackTargetSummary>,
    last: Vec<FooterKey>,
    room: usize,
) -> Vec<FooterKey> {
    let kept = if room < LEAST_FOR_ALL { &OF_ALL_ROWS[..FIRST] } else { &OF_ALL_ROWS[..] };
    let (mut of_all, others): (Vec<_>, Vec<_>) = wanted.into_iter().partition(|key| kept.contains(&key.action));
    of_all.extend(last);
    let mut of_row: Vec<_> =
        others.into_iter().filter(|key| key.possible && OF_THE_ROW.contains(&key.action)).collect();
    let cells = |keys: &[FooterKey]| keys.iter().map(FooterKey::cells).sum::<usize>();
    let free = room.saturating_sub(MARGIN + cells(&of_all));
    if let Some(target) = target {
        name_target(target, &mut of_row, free, room);
    }
    let mut shown = fitting(of_row, free);
    if let Some(first) = of_all.first_mut() {
        first.indent = free.saturating_sub(cells(&shown));
    }
    shown.extend(of_all);
    shown
}
