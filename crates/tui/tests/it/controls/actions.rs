//! Tests that every available action has an effect on its screen.

use std::collections::BTreeMap;

use pinnace_core::time::Time;
use pinnace_tui::action::{Action, KeyContext, is_motion};
use pinnace_tui::app::stack::actions;
use pinnace_tui::app::{Dialog, State, resolve};
use pinnace_tui::dialogs::palette::{Palette, PaletteEntry, PaletteTarget};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::Effect;

use crate::fixture::{self, bad_night, console, press, seen, six_nodes};
use crate::scenario;

/// Key sequences that lead to different states of the `bad_night` console.
const NIGHT: [&str; 43] = [
    "",
    "g g",
    "down",
    "end",
    "tab",
    "tab tab",
    "tab enter",
    "tab j j j enter",
    "/ w e b enter",
    "/ w e b enter enter",
    "/ x x x x enter",
    "enter",
    "enter tab",
    "enter tab tab",
    "n enter",
    "n enter end",
    "h",
    "h end",
    "h enter",
    "h / x x x enter",
    "l",
    "B",
    "B end",
    "B i",
    "i",
    "d",
    "p",
    "p t",
    "p enter",
    "R",
    "n I",
    "enter h",
    "enter B",
    "h B",
    "h i",
    "h R",
    "home space",
    "home space space d down",
    "home space space R n",
    "tab space",
    "c",
    "c home",
    "c end",
];

/// Returns the states to test, each with a name.
pub fn states() -> Vec<(String, State)> {
    let mut night = console(120, 40, seen(bad_night(6), six_nodes(), Vec::new()));
    scenario::send(&mut night, pinnace_tui::msg::Msg::Observed { cluster: ClusterId::FIRST, seen: fixture::history() });
    let mut all = Vec::new();
    for keys in NIGHT {
        let mut state = night.clone();
        press(&mut state, keys);
        all.push((format!("night, {keys}"), state));
    }
    let scaling = ["scale-up", "scale-down", "scale-database", "scaling"];
    for name in
        ["pins", "pins-bad", "plan", "back", "working", "asking", "stuck", "done", "left"].into_iter().chain(scaling)
    {
        let story = scenario::told(name, 120, 40).unwrap();
        for keys in ["", "esc", "enter", "n", "end", "h", "i"] {
            let mut state = story.clone();
            press(&mut state, keys);
            all.push((format!("{name}, {keys}"), state));
        }
    }
    all
}

/// Runs an action through the palette, so that the action needs no key on the current screen.
pub fn carry_out(state: &mut State, action: Action) -> Vec<Effect> {
    let entry = PaletteEntry::new(PaletteTarget::Action(action), "it");
    state.modal = Some(Dialog::Palette(Box::new(Palette::new(vec![entry]))));
    press(state, "enter")
}

/// Returns the state as text, without the fields that change on every key press.
fn state_text(state: &State) -> String {
    let mut state = state.clone();
    (state.model.now, state.model.last_key, state.attended) = (Time(0), None, BTreeMap::new());
    state.pending.clear();
    format!("{state:?}")
}

/// True if the action jumps to a problem, and has an effect when started from the top of the list. In the original
/// state, the cursor may already be on the only problem.
fn moves_from_the_top(state: &State, action: Action) -> bool {
    let mut top = state.clone();
    press(&mut top, "home");
    let before = state_text(&top);
    let is_move = matches!(action, Action::NextTrouble | Action::PreviousTrouble);
    is_move && (!carry_out(&mut top, action).is_empty() || state_text(&top) != before)
}

#[test]
fn every_action_that_is_possible_does_something() {
    let mut silent = Vec::new();
    for (name, mut state) in states() {
        if state.modal.is_some() {
            continue;
        }
        // The first key press also sends deferred queries, so get it out of the way.
        press(&mut state, "f12");
        let context = state.screen_context();
        // The editor does not report whether it can undo. In the editor, `Open` works only while completions are
        // listed.
        let excused = |action: Action| {
            is_motion(action)
                || matches!(action, Action::Undo | Action::Redo | Action::Edit | Action::LeaveEditor)
                || (action == Action::Open && matches!(context, KeyContext::Editor | KeyContext::Pins))
        };
        let before = state_text(&state);
        for action in actions(context).filter(|action| !excused(*action)) {
            if resolve(&state, action).is_err() {
                continue;
            }
            let mut after = state.clone();
            let effects = carry_out(&mut after, action);
            if effects.is_empty() && state_text(&after) == before && !moves_from_the_top(&state, action) {
                silent.push(format!("{name}: {action}"));
            }
        }
    }
    assert!(silent.is_empty(), "possible, and nothing happens:\n{}", silent.join("\n"));
}
