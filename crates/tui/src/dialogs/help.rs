//! The help: the keys of a screen, with the reason for each that is not possible now.

use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::model::Model;
use crate::model::unavailable::Unavailable;
use crate::motion::ListState;
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::widgets::popup::{note_hidden, window};
use crate::wrap::{width, wrapped};

/// A line of the help window: a heading, or keys with a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HelpLine {
    /// The heading of a part.
    Title(&'static str),
    /// Keys and the sentence about their action.
    Keys(String, String),
    /// Keys of an action that is not possible now, with the sentence about it and the reason.
    Dimmed(String, String),
}

/// The width of the column of keys in the help, in cells.
pub(crate) const HELP_KEYS: usize = 16;

/// Lists the keys of the current screen: its own first, then the global ones.
pub(crate) fn help(model: &Model, why_not: &dyn Fn(Action) -> Option<Unavailable>) -> Vec<HelpLine> {
    let context = model.focus.screen;
    let keymap = &model.config.keymap;
    let bindings = keymap.bindings_for(context);
    let is_own = |action: Action| bindings.iter().any(|b| b.action == action && b.context != KeyContext::Global);
    let all = keymap.actions_for(context);
    let line = |(action, keys): &(Action, Vec<&crate::config::KeySequence>)| {
        let mut names = fitting(keys.iter().map(ToString::to_string));
        let why_not = why_not(*action);
        let room = usize::from(model.size.width).saturating_sub(HELP_KEYS + 8).clamp(20, 90);
        let text = why_not.as_ref().map_or(action.help().to_owned(), |why| format!("{} Now: {why}.", action.help()));
        let line = if why_not.is_some() { HelpLine::Dimmed } else { HelpLine::Keys };
        let mut lines = Vec::new();
        for text in folded(&text, room) {
            lines.push(line(std::mem::take(&mut names), text));
        }
        lines
    };
    let mut lines = vec![HelpLine::Title(context.help())];
    lines.extend(all.iter().filter(|(action, _)| is_own(*action)).flat_map(line));
    lines.push(HelpLine::Title(KeyContext::Global.help()));
    lines.extend(all.iter().filter(|(action, _)| !is_own(*action)).flat_map(line));
    lines
}

/// Joins the keys that fit into their column of the help; the palette shows all of them.
pub(crate) fn fitting(keys: impl Iterator<Item = String>) -> String {
    let mut names = String::new();
    for key in keys {
        if width(&names) + width(&key) + 2 < HELP_KEYS {
            names.push_str(if names.is_empty() { "" } else { "  " });
            names.push_str(&key);
        }
    }
    names
}

/// Breaks a sentence into lines of `room` cells, at blanks, and inside of words that are longer than a line.
pub(crate) fn folded(text: &str, room: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if width(line) + width(word) < room => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.extend(wrapped(word, room)),
        }
    }
    lines
}

pub(crate) fn view(
    frame: &mut Frame<'_>,
    area: Rect,
    model: &Model,
    theme: &Theme,
    lines: &[HelpLine],
    scroll: ListState,
) {
    let longest = lines.iter().map(|line| match line {
        HelpLine::Title(text) => width(text),
        HelpLine::Keys(_, text) | HelpLine::Dimmed(_, text) => HELP_KEYS + width(text),
    });
    let inner = window(frame, area, model, theme, "keys", (longest.max().unwrap_or(0), lines.len()));
    let room = usize::from(inner.width);
    for (at, line) in lines.iter().skip(scroll.top).take(usize::from(inner.height)).enumerate() {
        let mut pen = LineBuilder::new(theme, room);
        match line {
            HelpLine::Title(text) => pen.put(StyleRole::TableHeader, text),
            HelpLine::Keys(view, text) => pen.column(StyleRole::Key, view, HELP_KEYS).put(StyleRole::KeyLabel, text),
            HelpLine::Dimmed(view, text) => pen.column(StyleRole::KeyDim, view, HELP_KEYS).put(StyleRole::KeyDim, text),
        };
        draw(frame, inner, at, &pen.line());
    }
    note_hidden(frame, inner, model, theme, (scroll.top, lines.len()));
}
