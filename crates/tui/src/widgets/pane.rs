//! The pane about the selected row: labelled facts, paragraphs and lines of a log, wrapped to its width.

use pinnace_core::swarm::postmortem::OutputLine;
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::layout::Panes;
use crate::model::Model;
use crate::prompts::TextDialog;
use crate::widgets::line_builder::LineBuilder;
use crate::widgets::styled_text::{StyledText, plain, styled, text_width, wrapped_parts};
use crate::wrap::{left, width};

/// The texts in the upper border of a table or a pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct Title {
    pub name: StyledText,
    /// What matters most about the content; it stands at the right end.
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

/// A fact with its label.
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

/// A pane under construction.
pub(crate) struct Pane<'a> {
    pub title: Title,
    pub lines: Vec<Line<'static>>,
    pub theme: &'a Theme,
    /// The width of a line.
    pub room: usize,
}

impl<'a> Pane<'a> {
    pub(crate) fn new(model: &'a Model, title: Title) -> Self {
        Self { title, lines: Vec::new(), theme: model.theme(), room: Panes::without_pane(model.body()).room() }
    }

    /// Adds facts. Their texts begin in one column.
    pub(crate) fn facts(&mut self, facts: &[LabelledText]) {
        let labels = facts.iter().map(|fact| width(fact.label) + 2).max().unwrap_or(0);
        for fact in facts {
            self.hanging(&styled(StyleRole::Dim, left(fact.label, labels)), &fact.text);
        }
    }

    pub(crate) fn paragraph(&mut self, role: StyleRole, text: impl Into<String>) {
        self.hanging(&[], &styled(role, text));
    }

    /// Adds a text whose lines all begin behind its lead, such as a sign.
    pub(crate) fn hanging(&mut self, lead: &[(StyleRole, String)], text: &[(StyleRole, String)]) {
        let indent = text_width(lead);
        let mut pen = LineBuilder::new(self.theme, self.room);
        pen.put_all(lead);
        for line in wrapped_parts(text, self.room.saturating_sub(indent)) {
            self.lines.push(pen.until(indent).put_all(&line).line());
        }
    }

    /// Adds a text behind a sign of this role.
    pub(crate) fn item(&mut self, role: StyleRole, sign: &str, text: &[(StyleRole, String)]) {
        self.hanging(&styled(role, format!("{sign} ")), text);
    }

    /// Adds one line, which is cut if it is too long.
    pub(crate) fn line(&mut self, text: &[(StyleRole, String)]) {
        self.lines.push(LineBuilder::new(self.theme, self.room).put_all(text).line());
    }

    /// Adds lines of a task's output, each with its time unless that repeats.
    pub(crate) fn output<'l>(&mut self, lines: impl IntoIterator<Item = &'l OutputLine>, offset: i32) {
        let mut last_time = String::new();
        for line in lines {
            let time = line.at.map(|at| at.clock(offset)).unwrap_or_default();
            let shown = if time == last_time { "" } else { &time };
            let role = if line.is_error { StyleRole::TintRed } else { StyleRole::Text };
            self.line(&[(StyleRole::Dim, left(shown, TIME)), (role, line.text.clone())]);
            last_time = time;
        }
    }
}

/// The width of the time before a line of a log.
pub(crate) const TIME: usize = 10;

/// Makes facts of some texts. Only the first one gets the label.
pub(crate) fn labelled(
    label: &'static str,
    role: StyleRole,
    texts: impl IntoIterator<Item = String>,
) -> Vec<LabelledText> {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels.zip(texts).map(|(label, text)| LabelledText::new(label, role, text)).collect()
}

impl TextDialog {
    /// Makes the window with all the facts of a pane.
    pub(crate) fn of_facts(title: String, facts: Vec<LabelledText>) -> Self {
        let labels = facts.iter().map(|fact| width(fact.label) + 2).max().unwrap_or(0);
        let line = |fact: LabelledText| left(fact.label, labels) + &plain(&fact.text);
        Self::new(title, facts.into_iter().map(line).collect())
    }
}
