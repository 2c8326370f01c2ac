//! The line in the footer that takes a typed text, with help for it.

use pinnace_core::swarm::id::NodeId;
use pinnace_core::text::sanitize::clean;
use ratatui::style::Modifier;

use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::filter::completion::FilterHelp;
use crate::model::Model;
use crate::prompts::FooterInputPurpose;
use crate::widgets::line_builder::LineBuilder;
use crate::widgets::line_input::LineInput;
use crate::wrap::width;

/// An input line, shown in the footer.
#[derive(Clone, Debug)]
pub struct FooterInput {
    pub what: FooterInputPurpose,
    pub line: LineInput,
    /// The text before editing, to restore on cancel.
    pub before: String,
    /// Help for the typed text; only the fleet's filter has some.
    pub help: FilterHelp,
    /// The services that the text is for, as they were when the line was opened; empty for the other purposes.
    pub services: Vec<String>,
    /// The node that a label is for.
    pub node: Option<NodeId>,
}

/// Writes the label, the text with its cursor, and the help at the end of the line.
pub(crate) fn put(pen: &mut LineBuilder<'_>, input: &FooterInput, model: &Model, room: usize) {
    let (label, hint) = input.what.words(&model.config.keymap);
    // Only the fleet's filter knows fields.
    let is_plain = input.what == FooterInputPurpose::Filter && !model.is_at_home();
    let hint = if is_plain { "type words to match; !word hides the rows that match" } else { &hint };
    let named = matches!(input.what, FooterInputPurpose::ClusterName(_)).then(|| clean(&model.cluster().name));
    let named = named.map(|name| {
        format!("protected: type {name}, and press {} to continue", model.key(KeyContext::FooterInput, Action::Open))
    });
    let hint = named.as_deref().unwrap_or(hint);
    pen.put(StyleRole::Key, label);
    put_text(pen, input, model.theme());
    let help = &input.help;
    if let Some(mistake) = &help.mistake {
        put_end(pen, StyleRole::Error, &mistake.text, room);
    } else if help.completions.is_empty() || input.line.text().is_empty() {
        put_end(pen, StyleRole::Dim, hint, room);
    } else {
        put_completions(pen, input, model);
    }
}

/// Writes the typed text; a mistake is underlined.
fn put_text(pen: &mut LineBuilder<'_>, input: &FooterInput, theme: &Theme) {
    let (text, cursor) = (input.line.text(), input.line.parts().0.len());
    let mistake = input.help.mistake.as_ref().map(|mistake| mistake.range.clone()).unwrap_or_default();
    let under = text[cursor..].chars().next();
    let end = cursor + under.map_or(0, char::len_utf8);
    // The text is cut wherever its style changes.
    let mut cuts = [0, mistake.start, mistake.end, cursor, end, text.len()];
    cuts.sort_unstable();
    for pair in cuts.windows(2).filter(|pair| pair[0] < pair[1]) {
        let part = &text[pair[0]..pair[1]];
        if pair[0] == cursor {
            pen.put(StyleRole::Cursor, part);
        } else if mistake.contains(&pair[0]) {
            pen.put_styled(theme.style(StyleRole::Error).add_modifier(Modifier::UNDERLINED), part);
        } else {
            pen.put(StyleRole::Text, part);
        }
    }
    if under.is_none() {
        pen.put(StyleRole::Cursor, " ");
    }
}

/// Writes a text at the end of the line.
fn put_end(pen: &mut LineBuilder<'_>, role: StyleRole, text: &str, room: usize) {
    pen.until(room.saturating_sub(width(text) + 1).max(room - pen.room() + 2)).put(role, text);
}

/// Writes the completions beside the text, from the inserted one on if not all of them fit.
fn put_completions(pen: &mut LineBuilder<'_>, input: &FooterInput, model: &Model) {
    let keymap = &model.config.keymap;
    let key = keymap.keys_for(KeyContext::FooterInput, Action::Down);
    pen.gap(3).put(StyleRole::Key, &key.map(ToString::to_string).unwrap_or_default());
    let (all, chosen) = (&input.help.completions, input.help.inserted);
    let cells = |from: usize| all[from..].iter().map(|text| width(text) + 2).sum::<usize>();
    let from = if cells(0) <= pen.room() { 0 } else { chosen.unwrap_or(0) };
    for (at, text) in all.iter().enumerate().skip(from) {
        if pen.room() < width(text) + 4 && at > from {
            pen.gap(2).put(StyleRole::Dim, "…");
            break;
        }
        pen.gap(2).put(if chosen == Some(at) { StyleRole::Accent } else { StyleRole::Dim }, text);
    }
}
