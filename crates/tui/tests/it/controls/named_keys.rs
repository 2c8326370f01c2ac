//! Tests of the keys that texts name: each works where the text is shown.

use pinnace_tui::action::{Action, KeyContext};
use pinnace_tui::app::{State, resolve};
use pinnace_tui::model::unavailable::Unavailable;

use crate::controls::actions::{carry_out, states};
use crate::pictures::screens::lines_of;

fn bound(state: &State, context: KeyContext, key: &str) -> Option<Action> {
    let bindings = state.model.config.keymap.bindings_for(context);
    bindings.into_iter().find(|binding| binding.keys.to_string() == key).map(|binding| binding.action)
}

#[test]
fn what_the_hints_of_findings_name_works_in_a_plan() {
    use Action::{AcceptUnverified, Candidates, CopyFix, History, Inspect, Login, Logs, Rollback, StopFirst};
    let state = crate::scenario::plan(120, 40);
    for action in [AcceptUnverified, Candidates, CopyFix, History, Inspect, Login, Logs, Rollback, StopFirst] {
        assert!(state.model.config.keymap.keys_for(KeyContext::Plan, action).is_some(), "{action:?}");
        assert!(resolve(&state, action) != Err(Unavailable::NotHere), "{action:?}");
    }
}

#[test]
fn a_refusal_names_keys_that_work_and_covers_none() {
    let mut wrong = Vec::new();
    for (name, state) in states() {
        let context = state.screen_context();
        if state.modal.is_some() || matches!(context, KeyContext::Editor | KeyContext::Complete) {
            continue;
        }
        let keys = lines_of(&state).pop().unwrap();
        for action in Action::ALL.iter().copied().filter(|action| resolve(&state, *action).is_err()) {
            let mut after = state.clone();
            carry_out(&mut after, action);
            let Some(notice) = after.model.notice.clone() else { continue };
            if lines_of(&after).pop().unwrap() != keys {
                wrong.push(format!("{name}, {action}: the keys are covered"));
            }
            for (key, label) in
                notice.hint.trim_start_matches("press ").split(" or ").filter_map(|one| one.split_once(" ("))
            {
                let works = bound(&state, context, key).filter(|other| format!("{})", other.label()) == label);
                if works.is_none_or(|other| resolve(&state, other).is_err()) {
                    wrong.push(format!("{name}, {action}: {key} does not {label}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
