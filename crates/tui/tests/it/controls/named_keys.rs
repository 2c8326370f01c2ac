//! Tests that every key mentioned in a message works on the screen that shows the message.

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
fn findings_name_keys_that_work_beside_them() {
    // In a plan's findings, the console replaces commands and flags with the keys of these actions.
    let mut actions = vec![Action::Candidates, Action::CopyFix, Action::History, Action::Inspect, Action::Login];
    actions.extend([Action::Logs, Action::Rollback, Action::SetReplicas, Action::AcceptUnverified, Action::MarkAll]);
    actions.extend([Action::Override, Action::MoveUnitDown]);
    // On other screens, the hints about these options add "in the plan".
    let options = [
        Action::Credentials,
        Action::StepMode,
        Action::StopFirst,
        Action::ToggleFold,
        Action::Via,
        Action::WholeDeploy,
    ];
    actions.extend(options);
    let state = crate::scenario::plan(120, 40);
    let bindings = state.model.config.keymap.bindings_for(KeyContext::Plan);
    actions.retain(|action| {
        let Some(here) = bindings.iter().find(|binding| binding.action == *action) else { return true };
        let elsewhere = bound(&state, KeyContext::Fleet, &here.keys.to_string()).filter(|_| !options.contains(action));
        resolve(&state, here.action) == Err(Unavailable::NotHere) || elsewhere.is_some_and(|other| other != here.action)
    });
    assert!(actions.is_empty(), "dead or ambiguous in a plan: {actions:?}");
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
        let mut reasons = Vec::new();
        for action in Action::ALL.iter().copied() {
            let Err(reason) = resolve(&state, action) else { continue };
            // Most actions are refused for the same few reasons, so test each reason only once.
            if reasons.contains(&reason) {
                continue;
            }
            reasons.push(reason);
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
