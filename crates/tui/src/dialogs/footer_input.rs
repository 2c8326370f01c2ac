//! Draws the footer's input line, with its hint, completions or error.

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
use pinnace_pages::wrap::width;

/// An input line that replaces the footer's keys while the operator types.
#[derive(Clone, Debug)]
pub struct FooterInput {
    pub what: FooterInputPurpose,
    pub line: LineInput,
    /// The text before editing, to restore on cancel.
    pub before: String,
    /// Completions and errors for the typed text. Only the main screen's filter has any.
    pub help: FilterHelp,
    /// The services that a replica count applies to, as of when the line was opened. Empty for other kinds of input.
    pub services: Vec<String>,
    /// The node to label, if the operator is typing a node label.
    pub node: Option<NodeId>,
}

/// Writes the label, the typed text with its cursor, and then a hint, an error or the completions.
pub(crate) fn put(pen: &mut LineBuilder<'_>, input: &FooterInput, model: &Model, room: usize) {
    let (label, hint) = input.what.words(&model.config.keymap);
    // Only the main screen's filter supports fields such as `state:`.
    let is_plain = input.what == FooterInputPurpose::Filter && !model.is_on_main_screen();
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

/// Writes the typed text with its cursor, and underlines the first mistake.
fn put_text(pen: &mut LineBuilder<'_>, input: &FooterInput, theme: &Theme) {
    let (text, cursor) = (input.line.text(), input.line.parts().0.len());
    let mistake = input.help.mistake.as_ref().map_or_default(|mistake| mistake.range.clone());
    let under = text[cursor..].chars().next();
    let end = cursor + under.map_or(0, char::len_utf8);
    // Split the text wherever its style changes.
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

/// Writes a right-aligned text at the end of the line.
fn put_end(pen: &mut LineBuilder<'_>, role: StyleRole, text: &str, room: usize) {
    pen.until(room.saturating_sub(width(text) + 1).max(room - pen.room() + 2)).put(role, text);
}

/// Writes the completions after the typed text. If they do not all fit, the list starts at the inserted completion.
fn put_completions(pen: &mut LineBuilder<'_>, input: &FooterInput, model: &Model) {
    let keymap = &model.config.keymap;
    let key = keymap.keys_for(KeyContext::FooterInput, Action::Down);
    pen.gap(3).put(StyleRole::Key, &key.map_or_default(ToString::to_string));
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
