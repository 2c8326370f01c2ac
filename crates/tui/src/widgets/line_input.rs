//! A single-line text input, as in the filter and the palette. It uses the same editor as the pins.

use std::ops::Range;

use pinnace_core::text::sanitize::clean;
use ratatui::text::Line;

use crate::action::{Action, is_typing};
use crate::config::{StyleRole, Theme};
use crate::widgets::editor::Editor;
use crate::widgets::line_builder::LineBuilder;
use pinnace_pages::wrap::{end, width};

/// The maximum length of the input, in bytes. Registry tokens can be several thousand bytes long.
const LONGEST: usize = 16_000;

/// One line of text with a cursor.
#[derive(Clone, Debug, Default)]
pub struct LineInput(Editor);

impl PartialEq for LineInput {
    fn eq(&self, other: &Self) -> bool {
        self.text() == other.text()
    }
}

impl Eq for LineInput {}

impl LineInput {
    /// Creates an input with this text and the cursor at the end.
    pub fn new(text: &str) -> Self {
        let mut editor = Editor::new(&clean(text));
        editor.run(Action::CursorEnd, 1);
        Self(editor)
    }

    pub fn text(&self) -> &str {
        self.0.lines().first().map_or("", String::as_str)
    }

    /// Returns the text before and after the cursor.
    pub fn parts(&self) -> (&str, &str) {
        let text = self.text();
        text.split_at(text.char_indices().nth(self.0.cursor().1).map_or(text.len(), |(at, _)| at))
    }

    /// Inserts a character; control characters are ignored.
    pub fn insert(&mut self, c: char) {
        if self.text().len() < LONGEST {
            self.0.insert(c);
        }
    }

    /// Inserts pasted text as one line, without control characters. If the text is too long, inserts nothing and
    /// returns false, because a truncated password or token would be wrong.
    pub(crate) fn paste(&mut self, text: &str) -> bool {
        let text = text.trim_end();
        let fits = self.text().len() + text.len() <= LONGEST;
        if fits {
            self.0.paste(&clean(text));
        }
        fits
    }

    /// Replaces a byte range of the text, and moves the cursor to the end of the new text.
    pub(crate) fn replace(&mut self, part: Range<usize>, text: &str) {
        let characters = |bytes: usize| self.text()[..bytes].chars().count();
        let part = characters(part.start)..characters(part.end);
        self.0.replace_in_line(part, text);
    }

    /// Performs an action for which [`edits_line`] returns true.
    pub(crate) fn run(&mut self, action: Action) {
        self.0.run(action, 1);
    }
}

/// True if an action moves the cursor within a line, or deletes text.
pub(crate) fn edits_line(action: Action) -> bool {
    is_typing(action) && !matches!(action, Action::CursorUp | Action::CursorDown | Action::Newline)
}

/// Builds a `> ` prompt with the typed text. A long text loses its beginning, so that the cursor stays visible.
pub(crate) fn typed(line: &LineInput, theme: &Theme, room: usize) -> Line<'static> {
    let mut pen = LineBuilder::new(theme, room);
    put_typed(pen.put(StyleRole::Key, "> "), line, room.saturating_sub(3));
    pen.line()
}

/// Writes as much of an input's text around the cursor as fits into `room` cells.
pub(crate) fn put_typed(pen: &mut LineBuilder<'_>, line: &LineInput, room: usize) {
    let (before, after) = line.parts();
    let mut cells = 0;
    let hidden = before
        .char_indices()
        .rfind(|(at, letter)| {
            cells += width(&before[*at..at + letter.len_utf8()]);
            cells + 2 > room
        })
        .filter(|_| width(before) >= room);
    let before =
        hidden.map_or_else(|| before.to_owned(), |(at, letter)| format!("…{}", &before[at + letter.len_utf8()..]));
    let mut rest = after.chars();
    let under = rest.next().map_or(" ".to_owned(), String::from);
    let after = end(rest.as_str(), room.saturating_sub(width(&before) + width(&under)));
    pen.put(StyleRole::Text, &before).put(StyleRole::Cursor, &under).put(StyleRole::Text, &after);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_at_characters_not_bytes() {
        let mut line = LineInput::new("größe web");
        line.run(Action::CursorWordLeft);
        assert_eq!(line.parts(), ("größe ", "web"));
        line.run(Action::DeleteWordBack);
        assert_eq!(line.parts(), ("", "web"));
        assert!(line.paste("a\u{1b}[31mé\n"));
        assert_eq!(line.parts(), ("aé", "web"));
        line.run(Action::DeleteBack);
        line.run(Action::DeleteForward);
        line.run(Action::CursorWordRight);
        assert_eq!(line.parts(), ("aeb", ""));
        line.run(Action::CursorLeft);
        line.run(Action::CursorHome);
        line.run(Action::CursorRight);
        assert_eq!(line.parts(), ("a", "eb"));
        assert!(!line.paste(&"x".repeat(LONGEST)));
        assert_eq!(line.parts(), ("a", "eb"), "all of it or nothing");
    }
}
