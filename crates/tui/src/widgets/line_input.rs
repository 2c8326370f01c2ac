//! A single-line text input, as in the filter and the palette.

use ratatui::text::Line;

use crate::action::Action;
use crate::config::{StyleRole, Theme};
use crate::widgets::line_builder::LineBuilder;
use crate::wrap::{end, width};

/// The longest text of a line, in bytes: tokens of registries have several thousand.
const LONGEST: usize = 16_000;

/// One line of text with a cursor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LineInput {
    text: String,
    /// The byte offset of the cursor, always at a character boundary.
    at: usize,
}

impl LineInput {
    /// Makes a line with this text and the cursor at its end.
    pub fn new(text: &str) -> Self {
        Self { text: text.to_owned(), at: text.len() }
    }

    /// Returns the whole text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the text before and after the cursor.
    pub fn parts(&self) -> (&str, &str) {
        self.text.split_at(self.at)
    }

    /// Inserts a character; control characters are ignored.
    pub fn insert(&mut self, c: char) {
        if !c.is_control() && self.text.len() < LONGEST {
            self.text.insert(self.at, c);
            self.at += c.len_utf8();
        }
    }

    /// Inserts a pasted text as one line, without control characters; inserts nothing and returns false if it is too
    /// long. Half of a password or a token would be another one.
    pub(crate) fn paste(&mut self, text: &str) -> bool {
        let text = text.trim_end();
        let fits = self.text.len() + text.len() <= LONGEST;
        if fits {
            let text = pinnace_core::text::sanitize::clean(text);
            self.text.insert_str(self.at, &text);
            self.at += text.len();
        }
        fits
    }

    /// Replaces a part of the text, given in bytes, and moves the cursor behind the new text.
    pub(crate) fn replace(&mut self, part: std::ops::Range<usize>, text: &str) {
        self.at = part.start + text.len();
        self.text.replace_range(part, text);
    }

    /// Moves left by a character.
    pub fn left(&mut self) {
        self.at = self.before().map_or(0, |(at, _)| at);
    }

    /// Moves right by a character.
    pub fn right(&mut self) {
        self.at += self.parts().1.chars().next().map_or(0, char::len_utf8);
    }

    /// Moves to the start.
    pub fn home(&mut self) {
        self.at = 0;
    }

    /// Moves to the end.
    pub fn end(&mut self) {
        self.at = self.text.len();
    }

    /// Moves left by a word.
    pub(crate) fn word_left(&mut self) {
        self.at = self.word_start();
    }

    /// Moves right by a word.
    pub(crate) fn word_right(&mut self) {
        let after = self.parts().1;
        let word = after.trim_start();
        let blanks = after.len() - word.len();
        self.at += blanks + word.find(char::is_whitespace).unwrap_or(word.len());
    }

    /// Deletes the character before the cursor.
    pub(crate) fn delete_back(&mut self) {
        if let Some((at, _)) = self.before() {
            self.text.remove(at);
            self.at = at;
        }
    }

    /// Deletes the character under the cursor.
    pub(crate) fn delete_forward(&mut self) {
        if self.at < self.text.len() {
            self.text.remove(self.at);
        }
    }

    /// Deletes the word before the cursor.
    pub(crate) fn delete_word_back(&mut self) {
        let start = self.word_start();
        self.text.replace_range(start..self.at, "");
        self.at = start;
    }

    /// Deletes the text.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    fn before(&self) -> Option<(usize, char)> {
        self.parts().0.char_indices().next_back()
    }

    fn word_start(&self) -> usize {
        let before = self.parts().0.trim_end();
        before.rfind(char::is_whitespace).map_or(0, |at| at + before[at..].chars().next().map_or(1, char::len_utf8))
    }
}

/// Builds the line of a typed text. The beginning of a long one gives way to the cursor.
pub(crate) fn typed(line: &LineInput, theme: &Theme, room: usize) -> Line<'static> {
    let mut pen = LineBuilder::new(theme, room);
    put_typed(pen.put(StyleRole::Key, "> "), line, room.saturating_sub(3));
    pen.line()
}

/// Puts as much of a line as fits around its cursor.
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

pub(crate) fn editing(action: Action) -> Option<fn(&mut LineInput)> {
    Some(match action {
        Action::CursorLeft => LineInput::left,
        Action::CursorRight => LineInput::right,
        Action::CursorHome => LineInput::home,
        Action::CursorEnd => LineInput::end,
        Action::CursorWordLeft => LineInput::word_left,
        Action::CursorWordRight => LineInput::word_right,
        Action::DeleteBack => LineInput::delete_back,
        Action::DeleteForward => LineInput::delete_forward,
        Action::DeleteWordBack => LineInput::delete_word_back,
        Action::DeleteLine => LineInput::clear,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_at_characters_not_bytes() {
        let mut line = LineInput::new("größe web");
        line.word_left();
        assert_eq!(line.parts(), ("größe ", "web"));
        line.delete_word_back();
        assert_eq!(line.parts(), ("", "web"));
        assert!(line.paste("a\u{1b}[31mé\n"));
        assert_eq!(line.parts(), ("aé", "web"));
        line.delete_back();
        line.delete_forward();
        line.word_right();
        assert_eq!(line.parts(), ("aeb", ""));
        line.left();
        line.home();
        line.right();
        assert_eq!(line.parts(), ("a", "eb"));
        assert!(!line.paste(&"x".repeat(LONGEST)));
        assert_eq!(line.parts(), ("a", "eb"), "all of it or nothing");
    }
}
