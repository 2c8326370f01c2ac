//! Mouse input. A click selects, a double click opens, the wheel scrolls, and a click on a footer key presses that key.
//!
//! Clicks are translated into actions, so the mouse can do nothing that the keyboard cannot.

use std::time::Duration;

use crate::action::{Action, KeyContext};
use crate::app::{Dialog, State, footer, go_to, header, try_run};
use crate::model::clusters::ClusterId;
use crate::msg::{Effect, MouseInput};
use crate::screens::Click;
use crate::screens::fleet::lists::{self, Item};

/// The longest time between the two clicks of a double click.
const DOUBLE: Duration = Duration::from_millis(500);

/// The number of rows that one turn of the wheel scrolls.
const WHEEL: usize = 3;

/// Handles a click or a turn of the wheel.
pub(super) fn take(state: &mut State, input: MouseInput, effects: &mut Vec<Effect>) {
    state.model.last_key = Some(state.model.now);
    match input {
        MouseInput::Wheel(down) => {
            state.model.notice = None;
            if !matches!(state.context(), KeyContext::FooterInput | KeyContext::Ask) {
                move_by(state, down, WHEEL, effects);
            }
        }
        MouseInput::Click { column, row } => click(state, column, row, effects),
    }
}

fn click(state: &mut State, column: u16, row: u16, effects: &mut Vec<Effect>) {
    let last = state.model.mouse.last.replace((state.model.now, row));

    if row == state.model.frame_layout().footer.y {
        // The second click of a double click would press whichever key has moved to this position.
        if last.is_some_and(|(at, _)| state.model.now.since(at) <= DOUBLE) {
            return;
        }
        let pressed = footer::action_at(state, usize::from(column));
        state.model.notice = None;
        if let Some(action) = pressed {
            try_run(state, action, effects);
        }
        return;
    }
    let clicked = match &state.modal {
        Some(Dialog::Palette(palette)) => palette
            .item_at(state.model.frame_layout().dialogs(), column, row)
            .map(|clicked| Click::Item { selected: palette.at, clicked }),
        Some(_) => None,
        None if let Some(id) = cluster_at(state, column, row) => return go_to::go_to_cluster(state, id, effects),
        // The header shows the nodes at its right end.
        None if state.screens.is_empty() && row == state.model.frame_layout().header.y => {
            (column >= state.model.size.width / 2).then_some(Click::Press(Action::NextPane))
        }
        None => {
            let (screen, model) = state.top_mut();
            screen.click(model, column, row)
        }
    };
    let (now, wanted) = match clicked {
        Some(Click::Item { selected, clicked }) => (selected, clicked),
        Some(Click::Press(action)) => return try_run(state, action, effects),
        None => return,
    };
    state.model.notice = None;
    move_by(state, wanted > now, wanted.abs_diff(now), effects);
    let is_double = last.is_some_and(|(at, before)| before == row && state.model.now.since(at) <= DOUBLE);
    if is_double {
        state.model.mouse.last = None;
        let action = match state.context() {
            KeyContext::Editor => return,
            KeyContext::Pins => Action::Edit,
            KeyContext::Plan => Action::ToggleFold,
            KeyContext::Change => Action::Details,
            _ => Action::Open,
        };
        try_run(state, action, effects);
    }
}

/// Returns the cluster whose name is shown at a screen cell. Returns `None` if there is only one cluster.
fn cluster_at(state: &State, column: u16, row: u16) -> Option<ClusterId> {
    let layout = state.model.frame_layout();
    match lists::item_at(&state.model, &state.fleet, column, row) {
        _ if state.model.clusters.count() < 2 => None,
        Some(Item::Cluster(id)) => Some(id),
        _ if row == layout.header.y => header::cluster_at(&layout, state, column.into()),
        _ => None,
    }
}

fn move_by(state: &mut State, down: bool, times: usize, effects: &mut Vec<Effect>) {
    let action = match (state.context(), down) {
        (KeyContext::Editor, true) => Action::CursorDown,
        (KeyContext::Editor, false) => Action::CursorUp,
        (_, true) => Action::Down,
        (_, false) => Action::Up,
    };
    for _ in 0..times {
        try_run(state, action, effects);
    }
}
