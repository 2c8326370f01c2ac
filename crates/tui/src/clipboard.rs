//! Texts for the clipboard of the operator's terminal.

use crate::prompts::Copyable;
use pinnace_core::finding::Severity;
use pinnace_core::sanitize;

use crate::model::Model;
use crate::msg::Effect;

/// Sends a text to the terminal's clipboard and shows it in a notice.
pub(crate) fn copy(model: &mut Model, text: &str, effects: &mut Vec<Effect>) {
    model.say(Severity::Info, format!("sent to the terminal's clipboard: {text}"), "");
    effects.push(copied(text));
}

/// Returns the effect that copies a text, without anything that the terminal would obey into which it is pasted.
pub(crate) fn copied(text: &str) -> Effect {
    Effect::Copy(sanitize::lines(text))
}

/// Sends a text to the terminal's clipboard, and says what it is.
pub(crate) fn copy_named(model: &mut Model, text: &Copyable, effects: &mut Vec<Effect>) {
    model.say(Severity::Info, format!("sent to the terminal's clipboard: {}", text.what), "");
    effects.push(copied(&text.text));
}
