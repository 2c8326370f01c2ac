//! Copies text to the clipboard of the operator's terminal, and reports the copy in a notice.

use pinnace_core::finding::Severity;
use pinnace_core::text::sanitize;

use crate::model::Model;
use crate::msg::Effect;

/// Sends a text to the clipboard and shows it in a notice.
pub(crate) fn copy(model: &mut Model, text: &str, effects: &mut Vec<Effect>) {
    copy_named(model, text, text, "", effects);
}

/// Sends a text to the clipboard, and shows a notice. `what` names the text in the notice, such as `the report`.
/// Control sequences are removed, because a terminal would execute them when the text is pasted.
pub(crate) fn copy_named(model: &mut Model, text: &str, what: &str, hint: &str, effects: &mut Vec<Effect>) {
    model.say(Severity::Info, format!("sent to the terminal's clipboard: {what}"), hint);
    model.last_copy = model.notice.clone().map(|notice| (notice, what.to_owned()));
    effects.push(Effect::Copy(sanitize::lines(text)));
}

/// Updates the "copied" notice with the path of the file in which the text was also saved. Does nothing if the notice
/// is no longer shown.
pub(crate) fn note_file(model: &mut Model, path: &str) {
    let Some((sent, what)) = model.last_copy.take() else { return };
    let Some(mut notice) = model.notice.take_if(|notice| *notice == sent) else { return };
    model.messages.pop_back_if(|last| last.text == notice.text);
    // A terminal may silently ignore the copy, so the path comes first, where it is not cut off.
    notice.text = format!("copied, and saved to {path}: {}", sanitize::clean(&what));
    model.note(notice);
}
