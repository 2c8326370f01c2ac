//! What a verb says to people: paragraphs and tables, which are laid out for their stream when they are printed.

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::report::inspect::Section;
use pinnace_core::text::invocation::Invocation;

use super::text::hanging;
use super::{Table, Text, Tone};
use pinnace_core::text::command::Command;

#[derive(Clone, Debug)]
enum Block {
    Gap,
    Paragraph { lead: Text, text: Text },
    Table(Table),
}

#[derive(Clone, Debug, Default)]
pub struct Document(Vec<Block>);

impl Document {
    /// Begins another section. It takes a blank line only between two that have something.
    pub fn gap(&mut self) {
        self.0.push(Block::Gap);
    }

    /// Adds a paragraph whose further lines are indented as far as `lead` reaches.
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

    /// Adds nothing for an empty text.
    pub fn hint(&mut self, indent: usize, text: &str) {
        if !text.is_empty() {
            self.paragraph(Text::blank(indent) + Tone::Strong.of("hint:") + " ", Tone::Plain.prose(text));
        }
    }

    /// Offers a command, with what it does below it.
    pub fn choice(&mut self, command: &Command, effect: &str) {
        self.paragraph("", Tone::Command.of(command.line()));
        self.paragraph("    ", effect);
    }

    pub fn table(&mut self, table: Table) {
        if !table.is_empty() {
            self.0.push(Block::Table(table));
        }
    }

    /// Adds lines with labels. One without a label continues the line before.
    pub fn labelled(&mut self, indent: usize, lines: &[(&str, String)]) {
        let mut table = Table::labelled(indent);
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
        let mut table = Table::new(2, &[("", super::Fit::Cut), ("", super::Fit::Wrap)]);
        for line in &section.lines {
            table.row([Text::from(&line.key), Tone::from(line.tone).of(&*line.text)]);
        }
        self.table(table);
    }

    /// Adds the cluster to each command.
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

    /// Lays it out in so many cells, or in whole lines.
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
