//! A command's text output, as paragraphs and tables. A [`Document`] is laid out only when it is printed, to fit its
//! stream.

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::report::inspect::Section;
use pinnace_core::text::invocation::Invocation;

use super::text::hanging;
use super::{Text, TextTable, Tone};
use pinnace_core::text::command::Command;

#[derive(Clone, Debug)]
enum Block {
    Gap,
    Paragraph { lead: Text, text: Text },
    Table(TextTable),
}

#[derive(Clone, Debug, Default)]
pub struct Document(Vec<Block>);

impl Document {
    /// Starts a new section. A blank line is printed only between two sections that both have content.
    pub fn gap(&mut self) {
        self.0.push(Block::Gap);
    }

    /// Adds a paragraph with the prefix `lead`. Wrapped lines are indented by the width of that prefix.
    pub fn paragraph(&mut self, lead: impl Into<Text>, text: impl Into<Text>) {
        self.0.push(Block::Paragraph { lead: lead.into(), text: text.into() });
    }

    pub fn title(&mut self, text: &str) {
        self.gap();
        self.paragraph("", Tone::Strong.of(text));
    }

    pub fn say(&mut self, text: &str) {
        self.paragraph("", Tone::Plain.prose(text));
    }

    pub fn error(&mut self, text: &str) {
        self.paragraph(Tone::Bad.of("error:") + " ", Tone::Plain.prose(text));
    }

    pub fn warning(&mut self, text: &str) {
        self.paragraph(Tone::Warning.of("warning:") + " ", Tone::Plain.prose(text));
    }

    /// Adds a `hint:` line, unless `text` is empty.
    pub fn hint(&mut self, indent: usize, text: &str) {
        if !text.is_empty() {
            self.paragraph(Text::blank(indent) + Tone::Strong.of("hint:") + " ", Tone::Plain.prose(text));
        }
    }

    /// Adds a suggested command, with a description of its effect on the next line.
    pub fn choice(&mut self, command: &Command, effect: &str) {
        self.paragraph("", Tone::Command.of(command.line()));
        self.paragraph("    ", effect);
    }

    pub fn table(&mut self, table: TextTable) {
        if !table.is_empty() {
            self.0.push(Block::Table(table));
        }
    }

    /// Adds pairs of label and text in two aligned columns. A pair with an empty label continues the previous one.
    pub fn labelled(&mut self, indent: usize, lines: &[(&str, String)]) {
        let mut table = TextTable::labelled(indent);
        for (label, text) in lines {
            table.row([Tone::Quiet.of(label), Text::from(text)]);
        }
        self.table(table);
    }

    pub fn finding(&mut self, indent: usize, finding: &Finding) {
        let Finding { severity, code, subject, message, hint, .. } = finding;
        let (tone, word) = match severity {
            Severity::Error => (Tone::Bad, "error"),
            Severity::Warning => (Tone::Warning, "warning"),
            Severity::Info => (Tone::Quiet, "info"),
        };
        let text = tone.of(format!("{code}:")) + Tone::Plain.prose(format!(" {subject}: {message}"));
        self.paragraph(Text::blank(indent) + tone.of(word) + " ", text);
        self.hint(indent + 2, hint);
    }

    pub fn section(&mut self, section: &Section) {
        self.title(&section.title.to_uppercase());
        let mut table = TextTable::new(2, &[("", super::Shrink::Cut), ("", super::Shrink::Wrap)]);
        for line in &section.lines {
            table.row([Text::from(&line.key), Tone::from(line.tone).of(&*line.text)]);
        }
        self.table(table);
    }

    /// Adds the blocks of another document at the end.
    pub fn append(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Returns how many lines the document takes at a width of `room` columns.
    pub fn height(&self, room: Option<usize>) -> usize {
        self.lines(room).len()
    }

    /// Returns a copy of the document in which every suggested command has the user's cluster options.
    pub(super) fn completed(&self, invocation: &Invocation) -> Self {
        let mut document = self.clone();
        for block in &mut document.0 {
            match block {
                Block::Gap => {}
                Block::Paragraph { text, .. } => text.complete(invocation),
                Block::Table(table) => table.complete(invocation),
            }
        }
        document
    }

    /// Lays the document out for a width of `room` columns. With `None`, lines are not wrapped.
    pub(super) fn lines(&self, room: Option<usize>) -> Vec<Text> {
        let mut lines = Vec::new();
        let mut has_gap = false;
        for block in &self.0 {
            let own = match block {
                Block::Gap => {
                    has_gap = !lines.is_empty();
                    continue;
                }
                Block::Paragraph { lead, text } => hanging(lead, text, room),
                Block::Table(table) => table.lines(room),
            };
            if std::mem::take(&mut has_gap) {
                lines.push(Text::default());
            }
            lines.extend(own);
        }
        lines
    }
}
