//! The details pane for the selected row. It holds labelled facts, paragraphs and log lines, fitted to the pane's
//! width.

use pinnace_core::swarm::postmortem::OutputLine;
use pinnace_pages::wrap::{left, width};
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::line_builder::LineBuilder;
use crate::widgets::styled_text::{StyledText, styled, text_width, wrapped_parts};

/// The texts in the upper border of a table or a pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct Title {
    pub name: StyledText,
    /// The most important status of the content, shown at the right end of the border.
    pub note: StyledText,
}

impl Title {
    pub(crate) fn new(name: impl Into<String>) -> Self {
        Self { name: styled(StyleRole::Title, name), note: Vec::new() }
    }

    pub(crate) fn with_note(self, note: StyledText) -> Self {
        Self { note, ..self }
    }
}

/// A labelled line in a pane, such as the label `state` with a node's state.
#[derive(Clone, Debug)]
pub(crate) struct LabelledText {
    /// Empty for a line that continues the one above.
    pub label: &'static str,
    pub text: StyledText,
}

impl LabelledText {
    pub(crate) fn new(label: &'static str, role: StyleRole, text: impl Into<String>) -> Self {
        Self { label, text: styled(role, text) }
    }
}

/// The title and lines of a details pane, which a screen fills before drawing.
pub(crate) struct Pane<'a> {
    pub title: Title,
    pub lines: Vec<Line<'static>>,
    pub theme: &'a Theme,
    /// The width of a line, in cells.
    pub room: usize,
}

impl<'a> Pane<'a> {
    pub(crate) fn new(model: &'a Model, title: Title) -> Self {
        Self { title, lines: Vec::new(), theme: model.theme(), room: Panes::without_pane(model.body()).room() }
    }

    /// Adds labelled lines, with their texts aligned in one column.
    pub(crate) fn facts(&mut self, facts: &[LabelledText]) {
        let labels = facts.iter().map(|fact| width(fact.label) + 2).max().unwrap_or(0);
        for fact in facts {
            self.hanging(&styled(StyleRole::Dim, left(fact.label, labels)), &fact.text);
        }
    }

    pub(crate) fn paragraph(&mut self, role: StyleRole, text: impl Into<String>) {
        self.hanging(&[], &styled(role, text));
    }

    /// Adds a text after `lead`, such as a symbol or a label. Wrapped lines are indented by the width of `lead`.
    pub(crate) fn hanging(&mut self, lead: &[(StyleRole, String)], text: &[(StyleRole, String)]) {
        let indent = text_width(lead);
        let mut pen = LineBuilder::new(self.theme, self.room);
        pen.put_all(lead);
        for line in wrapped_parts(text, self.room.saturating_sub(indent)) {
            self.lines.push(pen.until(indent).put_all(&line).line());
        }
    }

    /// Adds a list item, with `sign` as its bullet in the style of `role`.
    pub(crate) fn item(&mut self, role: StyleRole, sign: &str, text: &[(StyleRole, String)]) {
        self.hanging(&styled(role, format!("{sign} ")), text);
    }

    /// Adds one line, which is truncated rather than wrapped.
    pub(crate) fn line(&mut self, text: &[(StyleRole, String)]) {
        self.lines.push(LineBuilder::new(self.theme, self.room).put_all(text).line());
    }

    /// Adds a task's log lines, each with its time unless the previous line has the same time.
    pub(crate) fn output<'l>(&mut self, lines: impl IntoIterator<Item = &'l OutputLine>, offset: i32) {
        let mut last_time = String::new();
        for line in lines {
            let time = line.at.map_or_default(|at| at.clock(offset));
            let shown = if time == last_time { "" } else { &time };
            let role = if line.is_error { StyleRole::TintRed } else { StyleRole::Text };
            self.line(&[(StyleRole::Dim, left(shown, TIME)), (role, line.text.clone())]);
            last_time = time;
        }
    }
}

/// The width of the time column in front of a log line.
pub(crate) const TIME: usize = 10;
