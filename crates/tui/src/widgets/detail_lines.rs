//! The lines of a pane of details: sections with labelled facts, wrapped to the width of the pane.

use pinnace_core::swarm::postmortem::OutputLine;
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::widgets::line_builder::LineBuilder;
use crate::wrap::{middle, width, wrapped};

/// The width of the labels.
pub(crate) const LABEL: usize = 11;

/// A text in parts, each with its style.
pub(crate) type StyledText = Vec<(StyleRole, String)>;

/// A labelled fact about a service or a node.
#[derive(Clone, Debug)]
pub(crate) struct SummaryLine {
    /// The label; empty for a line that continues the one above.
    pub label: &'static str,
    /// The text, with its styles.
    pub parts: StyledText,
}

/// The lines of a pane of details under construction.
pub(crate) struct DetailLines<'a> {
    pub theme: &'a Theme,
    /// The width of the pane in cells.
    pub room: usize,
    /// The finished lines.
    pub lines: Vec<Line<'static>>,
}

impl<'a> DetailLines<'a> {
    /// Starts a pane of `room` cells.
    pub(crate) fn new(theme: &'a Theme, room: usize) -> Self {
        Self { theme, room, lines: Vec::new() }
    }

    /// Returns a builder for a line of the pane.
    pub(crate) fn pen(&self) -> LineBuilder<'a> {
        LineBuilder::new(self.theme, self.room)
    }

    /// Adds the line of a builder.
    pub(crate) fn push(&mut self, mut pen: LineBuilder<'_>) {
        self.lines.push(pen.line());
    }

    /// Adds the name of what the pane is about, with a note at its right end.
    pub(crate) fn title(&mut self, name: &str, note: &str) {
        let mut pen = self.pen();
        let most = self.room.saturating_sub(width(note) + 2);
        pen.put(StyleRole::Title, &middle(name, most));
        pen.until(self.room.saturating_sub(width(note))).put(StyleRole::Dim, note);
        self.push(pen);
    }

    /// Begins a section, below a blank line unless it follows the title.
    pub(crate) fn section(&mut self, name: &str, note: &str) {
        if self.lines.len() > 1 && self.lines.last().is_some_and(|line| !line.spans.is_empty()) {
            self.lines.push(Line::default());
        }
        self.lines.push(self.pen().put(StyleRole::TableHeader, name).gap(2).put(StyleRole::Dim, note).line());
    }

    /// Adds a labelled fact.
    pub(crate) fn fact(&mut self, label: &str, parts: &[(StyleRole, String)]) {
        for (at, text) in wrapped_parts(parts, self.room.saturating_sub(LABEL)).into_iter().enumerate() {
            let mut pen = self.pen();
            pen.column(StyleRole::Dim, if at == 0 { label } else { "" }, LABEL).put_all(&text);
            self.push(pen);
        }
    }

    pub(crate) fn paragraph(&mut self, role: StyleRole, text: String) {
        self.text(0, &[(role, text)], usize::MAX);
    }

    /// Adds a text of at most `most` lines, indented.
    pub(crate) fn text(&mut self, indent: usize, parts: &[(StyleRole, String)], most: usize) {
        for text in wrapped_parts(parts, self.room.saturating_sub(indent)).into_iter().take(most) {
            self.lines.push(self.pen().gap(indent).put_all(&text).line());
        }
    }
}

/// Breaks a text in parts into lines of at most `cells` cells.
pub(crate) fn wrapped_parts(parts: &[(StyleRole, String)], cells: usize) -> Vec<StyledText> {
    let whole: String = parts.iter().map(|(_, text)| text.as_str()).collect();
    let mut source = parts.iter().flat_map(|(role, text)| text.chars().map(move |c| (*role, c))).peekable();
    let mut lines = Vec::new();
    for line in wrapped(&whole, cells) {
        // The blanks at a break belong to no line.
        while !lines.is_empty() && source.next_if(|(_, c)| c.is_whitespace()).is_some() {}
        let mut text: StyledText = Vec::new();
        for (role, c) in source.by_ref().take(line.chars().count()) {
            match text.last_mut() {
                Some((last, text)) if *last == role => text.push(c),
                _ => text.push((role, c.to_string())),
            }
        }
        lines.push(text);
    }
    lines
}
impl DetailLines<'_> {
    /// Adds lines of a task's output, each with its time unless that repeats.
    pub(crate) fn output(&mut self, lines: &[OutputLine], offset: i32) {
        let mut last_time = String::new();
        for line in lines {
            let mut pen = self.pen();
            let time = line.at.map(|at| at.clock(offset)).unwrap_or_default();
            if time != last_time {
                pen.put(StyleRole::Dim, &time);
            }
            last_time = time;
            pen.until(10);
            pen.put(if line.is_error { StyleRole::TintRed } else { StyleRole::Text }, &line.text);
            self.push(pen);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_keep_their_styles_across_line_breaks() {
        let parts = [(StyleRole::Failing, "no such image".to_owned()), (StyleRole::Dim, ", 12m ago".to_owned())];
        let text = |role, text: &str| (role, text.to_owned());
        assert_eq!(
            wrapped_parts(&parts, 12),
            [
                vec![text(StyleRole::Failing, "no such")],
                vec![text(StyleRole::Failing, "image"), text(StyleRole::Dim, ", 12m")],
                vec![text(StyleRole::Dim, "ago")],
            ]
        );
        assert_eq!(wrapped_parts(&[], 12), [Vec::new()]);
    }
}
