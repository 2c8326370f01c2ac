//! Tests of the keys that texts name: each works where the text is shown.

use std::collections::BTreeSet;
use std::path::Path;

use pinnace_tui::action::{Action, KeyContext};
use pinnace_tui::app::{State, resolve};
use pinnace_tui::model::unavailable::Unavailable;

use crate::controls::actions::{carry_out, states};
use crate::pictures::screens::lines_of;

fn bound(state: &State, context: KeyContext, key: &str) -> Option<Action> {
    let bindings = state.model.config.keymap.bindings_for(context);
    bindings.into_iter().find(|binding| binding.keys.to_string() == key).map(|binding| binding.action)
}

/// Returns the controls that the sources at a path name.
fn controls_in(path: &Path) -> BTreeSet<String> {
    if let Ok(entries) = path.read_dir() {
        return entries.flat_map(|entry| controls_in(&entry.unwrap().path())).collect();
    }
    let text = std::fs::read_to_string(path).unwrap();
    text.split("Control::").skip(1).map(|rest| rest.chars().take_while(char::is_ascii_alphabetic).collect()).collect()
}

#[test]
fn findings_name_keys_that_work_beside_them() {
    let core = Path::new(env!("CARGO_MANIFEST_DIR")).join("../core/src");
    let mut controls = &controls_in(&core.join("planner")) | &controls_in(&core.join("text/hint.rs"));
    // Drift is a finding about what runs, never one of a plan; the hint about variables says where its key works.
    controls.retain(|name| !["AcceptDrift", "ToPin", "Variables"].contains(&name.as_str()));
    assert!(controls.len() > 10);
    let state = crate::scenario::plan(120, 40);
    let bindings = state.model.config.keymap.bindings_for(KeyContext::Plan);
    controls.retain(|name| {
        let Some(here) = bindings.iter().find(|binding| format!("{:?}", binding.action) == *name) else { return true };
        // On other screens, the hints about these options add "in the plan".
        let is_option =
            [Action::Credentials, Action::ToggleFold, Action::Via, Action::WholeDeploy].contains(&here.action);
        let elsewhere = bound(&state, KeyContext::Fleet, &here.keys.to_string()).filter(|_| !is_option);
        resolve(&state, here.action) == Err(Unavailable::NotHere) || elsewhere.is_some_and(|other| other != here.action)
    });
    assert!(controls.is_empty(), "dead or ambiguous in a plan: {controls:?}");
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
            // Most actions are refused for the same few reasons.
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
