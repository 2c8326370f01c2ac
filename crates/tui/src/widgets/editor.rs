//! The text editor behind every input. It is driven by actions, so that keymaps apply. The underlying text area's own
//! key handling and drawing are not used.

use pinnace_core::text::sanitize;
use tui_textarea::{CursorMove, TextArea};

use crate::action::Action;

/// The maximum number of edits that can be undone.
const UNDOS: usize = 1000;

/// A text with a cursor and an undo history.
#[derive(Clone, Debug, Default)]
pub struct Editor {
    area: TextArea<'static>,
    edits: u64,
}

impl Editor {
    /// Creates an editor with this text and the cursor at its start; terminal control sequences are removed.
    pub fn new(text: &str) -> Self {
        let mut area = TextArea::new(sanitize::lines(text).split('\n').map(str::to_owned).collect());
        area.set_max_histories(UNDOS);
        Self { area, edits: 0 }
    }

    pub fn text(&self) -> String {
        self.area.lines().join("\n")
    }

    /// True if the editor's text equals `text`. This avoids the allocation that `self.text() == text` would need.
    pub(crate) fn is(&self, text: &str) -> bool {
        self.size() == text.len() && self.lines().iter().map(String::as_str).eq(text.split('\n'))
    }

    /// Returns a number that changes with each edit.
    pub(crate) fn edits(&self) -> u64 {
        self.edits
    }

    /// Returns the size of the text in bytes.
    pub(crate) fn size(&self) -> usize {
        self.lines().iter().map(|line| line.len() + 1).sum::<usize>() - 1
    }

    /// Returns the lines of the text. There is always at least one line.
    pub fn lines(&self) -> &[String] {
        self.area.lines()
    }

    /// Returns the cursor's line and its column in characters.
    pub fn cursor(&self) -> (usize, usize) {
        let cursor = self.area.cursor();
        (cursor.0, cursor.1)
    }

    /// Moves the cursor to a line and a column, or as near as the text allows.
    pub fn jump(&mut self, line: usize, column: usize) {
        self.area.cancel_selection();
        self.move_to(line, column);
    }

    fn move_to(&mut self, line: usize, column: usize) {
        let cell = |at: usize| u16::try_from(at).unwrap_or(u16::MAX);
        self.area.move_cursor(CursorMove::Jump(cell(line), cell(column)));
    }

    /// Selects a range of characters in the cursor's line, so that typing replaces them.
    pub(crate) fn select(&mut self, characters: &std::ops::Range<usize>) {
        let line = self.cursor().0;
        self.jump(line, characters.start);
        self.area.start_selection();
        self.move_to(line, characters.end);
    }

    /// Returns the range of selected characters in the cursor's line, which is empty if nothing is selected.
    pub(crate) fn selected(&self) -> std::ops::Range<usize> {
        self.area.selection_range().map_or(0..0, |((_, from), (_, to))| from..to)
    }

    /// Replaces the whole text, as one step for undo.
    pub fn replace(&mut self, text: &str) {
        self.area.select_all();
        self.area.insert_str(sanitize::lines(text));
        self.edits += 1;
    }

    /// Replaces the whole text, and keeps the cursor on the nearest line that has the same content as its current line.
    pub(crate) fn replace_around_cursor(&mut self, text: &str) {
        if self.is(text) {
            return;
        }
        let (line, column) = self.cursor();
        let equal =
            text.split('\n').enumerate().filter(|(_, new)| self.lines().get(line).is_some_and(|old| old == new));
        let line = equal.map(|(at, _)| at).min_by_key(|at| at.abs_diff(line)).unwrap_or(line);
        self.replace(text);
        self.jump(line, column);
    }

    /// Replaces a range of characters in the cursor's line.
    pub(crate) fn replace_in_line(&mut self, characters: std::ops::Range<usize>, text: &str) {
        self.jump(self.cursor().0, characters.start);
        self.area.delete_str(characters.len());
        self.area.insert_str(sanitize::clean(text));
        self.edits += 1;
    }

    /// Inserts a character; ignores control characters.
    pub fn insert(&mut self, c: char) {
        if !c.is_control() {
            self.area.insert_char(c);
            self.edits += 1;
        }
    }

    /// Inserts a pasted text with its line breaks, as one edit.
    pub(crate) fn paste(&mut self, pasted: &str) {
        self.area.insert_str(sanitize::lines(&pasted.replace("\r\n", "\n").replace('\r', "\n")));
        self.edits += 1;
    }

    /// Performs a movement or editing action, and returns false for any other action. `page` is the number of visible
    /// lines.
    pub fn run(&mut self, action: Action, page: usize) -> bool {
        // Deletion applies to the selected characters. Every other action cancels the selection.
        if !matches!(action, Action::DeleteBack | Action::DeleteForward | Action::DeleteWordBack) {
            self.area.cancel_selection();
        }
        let area = &mut self.area;
        match action {
            Action::CursorLeft => area.move_cursor(CursorMove::Back),
            Action::CursorRight => area.move_cursor(CursorMove::Forward),
            Action::CursorUp | Action::Up => area.move_cursor(CursorMove::Up),
            Action::CursorDown | Action::Down => area.move_cursor(CursorMove::Down),
            Action::CursorHome => area.move_cursor(CursorMove::Head),
            Action::CursorEnd => area.move_cursor(CursorMove::End),
            Action::CursorWordLeft => area.move_cursor(CursorMove::WordBack),
            Action::CursorWordRight => area.move_cursor(CursorMove::WordForward),
            Action::Top => self.jump(0, 0),
            Action::Bottom => {
                area.move_cursor(CursorMove::Bottom);
                area.move_cursor(CursorMove::End);
            }
            Action::PageDown | Action::PageUp => {
                let (line, column) = self.cursor();
                let step = page.saturating_sub(1).max(1);
                let last = self.lines().len().saturating_sub(1);
                let line = if action == Action::PageDown { (line + step).min(last) } else { line.saturating_sub(step) };
                self.jump(line, column);
            }
            _ => return self.change(action),
        }
        true
    }

    /// Performs an action that changes the text, and returns false for any other action.
    fn change(&mut self, action: Action) -> bool {
        let area = &mut self.area;
        let changed = match action {
            Action::DeleteBack => area.delete_char(),
            Action::DeleteForward => area.delete_next_char(),
            Action::DeleteWordBack => area.delete_word(),
            Action::DeleteLine => self.delete_line(),
            Action::Newline => {
                area.insert_newline();
                true
            }
            Action::Undo | Action::Redo => {
                let step = if action == Action::Undo { TextArea::undo } else { TextArea::redo };
                // Replacing the text takes two edits. Skip the empty text between them, which the operator never saw.
                let changed = step(area);
                if changed && area.is_empty() {
                    step(area);
                }
                changed
            }
            _ => return false,
        };
        self.edits += u64::from(changed);
        true
    }

    /// Deletes the cursor's line. Returns false if there was nothing to delete.
    fn delete_line(&mut self) -> bool {
        self.area.move_cursor(CursorMove::Head);
        let cells = self.lines().get(self.cursor().0).map_or(0, |line| line.chars().count());
        self.area.delete_str(cells + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(editor: &mut Editor, actions: &[Action]) {
        for action in actions {
            assert!(editor.run(*action, 10), "{action}");
        }
    }

    #[test]
    fn a_text_comes_back_as_it_was() {
        for text in ["", "a", "a\n", "a\n\nb\n", "# größe 日本\n"] {
            assert_eq!(Editor::new(text).text(), text);
        }
        assert_eq!(Editor::new("a\u{1b}[31mb\r\nc\td").text(), "ab\nc d");
    }

    #[test]
    fn edits_are_taken_back_and_made_again() {
        let mut editor = Editor::new("image = \"\"\n");
        editor.jump(0, 9);
        for c in "a日b".chars() {
            editor.insert(c);
        }
        editor.insert('\u{7}');
        assert_eq!((editor.text().as_str(), editor.cursor()), ("image = \"a日b\"\n", (0, 12)));
        run(&mut editor, &[Action::Undo, Action::Undo]);
        assert_eq!(editor.text(), "image = \"a\"\n");
        run(&mut editor, &[Action::Redo]);
        assert_eq!(editor.text(), "image = \"a日\"\n");
        run(&mut editor, &[Action::CursorHome, Action::DeleteForward, Action::CursorEnd, Action::DeleteBack]);
        assert_eq!(editor.text(), "mage = \"a日\n");
    }

    #[test]
    fn a_pasted_text_keeps_its_lines_and_is_one_edit() {
        let mut editor = Editor::new("x");
        editor.paste("[node.n1]\r\nimage = \"a\"\r\u{1b}]52;c;eA==\u{7}");
        assert_eq!((editor.text().as_str(), editor.cursor()), ("[node.n1]\nimage = \"a\"\nx", (2, 0)));
        run(&mut editor, &[Action::Undo]);
        assert_eq!(editor.text(), "x");
    }

    #[test]
    fn typing_replaces_what_is_selected_and_moving_ends_the_selection() {
        let mut editor = Editor::new("image = \"web:1.2\"");
        editor.select(&(13..16));
        assert_eq!(editor.selected(), 13..16);
        editor.insert('2');
        assert_eq!((editor.text().as_str(), editor.selected()), ("image = \"web:2\"", 0..0));
        editor.select(&(13..14));
        run(&mut editor, &[Action::CursorEnd]);
        editor.insert(' ');
        assert_eq!(editor.text(), "image = \"web:2\" ");
        editor.select(&(13..14));
        run(&mut editor, &[Action::DeleteBack]);
        assert_eq!(editor.text(), "image = \"web:\" ");
    }

    #[test]
    fn lines_are_deleted_whole() {
        let mut editor = Editor::new("one\ntwo\n\nthree");
        editor.jump(1, 2);
        run(&mut editor, &[Action::DeleteLine]);
        assert_eq!((editor.text().as_str(), editor.cursor()), ("one\n\nthree", (1, 0)));
        run(&mut editor, &[Action::DeleteLine, Action::DeleteLine]);
        assert_eq!(editor.text(), "one\n");
        run(&mut editor, &[Action::Newline, Action::Top, Action::PageDown]);
        assert_eq!(editor.cursor(), (2, 0));
    }
}
