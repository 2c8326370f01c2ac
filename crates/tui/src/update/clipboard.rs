//! Texts for the clipboard of the operator's terminal.

use pinnace_core::export::FixFormat;
use pinnace_core::finding::Severity;
use pinnace_core::sanitize;

use crate::action::Action;
use crate::dialogs::state::{Dialog, TextDialog};
use crate::msg::Effect;
use crate::state::State;

/// Sends a text to the terminal's clipboard and shows it in a notice.
pub(crate) fn copy(state: &mut State, text: &str, effects: &mut Vec<Effect>) {
    state.say(Severity::Info, format!("sent to the terminal's clipboard: {text}"), "");
    effects.push(copied(text));
}

/// Returns the effect that copies a text, without anything that the terminal would obey into which it is pasted.
pub(crate) fn copied(text: &str) -> Effect {
    Effect::Copy(sanitize::lines(text))
}

/// Copies the permanent fix for the subject of the screen, and shows its notes.
pub(super) fn copy_fix(state: &mut State, effects: &mut Vec<Effect>) {
    match crate::permanent_fix::here(state) {
        Err(reason) => super::refuse(state, Action::CopyFix, &reason),
        Ok(fix) => {
            let mut hint = fix.notes.join("; ");
            // A notice would cut off the steps that keep the database whole.
            if fix.form == FixFormat::PgedgeApi {
                let mut lines: Vec<String> = fix.notes.iter().flat_map(|note| [note.clone(), String::new()]).collect();
                lines.extend(fix.text.lines().map(str::to_owned));
                let title = "how to apply the permanent fix".to_owned();
                state.modal = Some(Dialog::Detail(TextDialog { title, lines, top: 0 }));
                hint.insert_str(0, "merge it into the database's full spec; ");
            }
            state.say(Severity::Info, format!("sent to the terminal's clipboard: {}", fix.describe()), hint);
            effects.push(copied(&fix.text));
        }
    }
}
