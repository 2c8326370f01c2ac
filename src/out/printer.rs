//! Prints a command's output. Every suggested command in the output gets the options that the user gave to select the
//! cluster.

use std::sync::Arc;

use pinnace_core::finding::Finding;
use pinnace_core::report::inspect::Section;
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::passwords::without_logins;
use pinnace_core::text::sanitize;
use pinnace_core::time::Time;
use pinnace_pages::{Doc, Fit, Table, Text, Tone};

use super::{JsonDocument, Out, Stream, standard_output};

#[derive(Clone, Debug, Default)]
pub struct Printer {
    pub out: Out,
    pub invocation: Arc<Invocation>,
    /// True if the user asked for JSON instead of text.
    pub is_json: bool,
}

impl std::ops::Deref for Printer {
    type Target = Out;

    fn deref(&self) -> &Out {
        &self.out
    }
}

impl From<Out> for Printer {
    fn from(out: Out) -> Self {
        Self { out, ..Self::default() }
    }
}

impl Printer {
    pub fn invocation_mut(&mut self) -> &mut Invocation {
        Arc::make_mut(&mut self.invocation)
    }

    /// Prints one entry of a stream: as a wrapped paragraph of `lead` and `text` on a terminal, and as the plain `line`
    /// elsewhere. Returns false once stdout is closed.
    pub fn stream_entry(&self, at: Option<Time>, line: &str, lead: Text, text: Text) -> bool {
        if self.medium(Stream::Output).columns.is_none() {
            return self.stream_line(at, line);
        }
        self.compose(Stream::Output, |document| document.paragraph(lead, text));
        standard_output::is_open()
    }

    pub fn print_to(&self, stream: Stream, document: &Doc) {
        let medium = self.medium(stream);
        let completed = document.edited(|tone, text| match tone {
            Tone::Command => self.invocation.complete(text),
            Tone::Code => self.invocation.sentence(text),
            _ => text.to_owned(),
        });
        let lines = completed.lines(medium.columns);
        let text: String = lines.iter().map(|line| medium.render(line) + "\n").collect();
        if !text.is_empty() {
            self.out.write(stream, &text);
        }
    }

    pub fn print(&self, document: &Doc) {
        self.print_to(Stream::Output, document);
    }

    fn compose(&self, stream: Stream, add: impl FnOnce(&mut Doc)) {
        let mut document = Doc::default();
        add(&mut document);
        self.print_to(stream, &document);
    }

    pub fn say(&self, text: &str) {
        self.compose(Stream::Output, |document| document.say(text));
    }

    /// Prints a line with a green check mark to stdout.
    pub fn success(&self, text: &str) {
        self.compose(Stream::Output, |document| document.paragraph(Tone::Good.of("✓ "), Tone::Plain.prose(text)));
    }

    /// Prints a side note to stderr, so that it stays out of the command's result.
    pub fn remark(&self, text: &str) {
        self.compose(Stream::Error, |document| document.say(text));
    }

    /// Prints a warning to stderr, followed by the hint unless the hint is empty.
    pub fn warn(&self, message: &str, hint: &str) {
        self.compose(Stream::Error, |document| document.warning(message));
        self.hint(hint);
    }

    pub fn hint(&self, text: &str) {
        self.compose(Stream::Error, |document| document.hint(0, text));
    }

    /// Prints an error and its hint to stderr, and logs both. Credentials are removed first, so the texts may quote any
    /// argument.
    pub fn failure(&self, message: &str, hint: &str) {
        let message = &without_logins(message);
        let hint = &without_logins(hint);
        tracing::error!("{message}; hint: {hint}");
        self.compose(Stream::Error, |document| document.error(message));
        self.hint(hint);
    }

    pub fn print_table(&self, table: Table) {
        self.compose(Stream::Output, |document| document.table(table));
    }

    /// Prints a value as JSON, with all control and format characters escaped.
    pub fn json(&self, value: &impl JsonDocument) {
        match super::json::format(value, &self.invocation) {
            Ok(text) => self.line(&sanitize::json(&text)),
            Err(error) => self.failure(&format!("cannot write JSON: {error}"), ""),
        }
    }

    /// Prints rows in columns, without headings.
    pub fn table(&self, rows: &[Vec<String>]) {
        let mut columns = vec![("", Fit::Text); rows.iter().map(Vec::len).max().unwrap_or(1).saturating_sub(1)];
        columns.push(("", Fit::Wrap));
        let mut table = Table::new(0, &columns);
        for row in rows {
            table.row(row);
        }
        self.print_table(table);
    }

    /// Prints findings in their order, each with its hint.
    pub fn findings(&self, findings: &[Finding]) {
        self.compose(Stream::Output, |document| {
            for finding in findings {
                document.finding(
                    0,
                    &Finding { hint: self.invocation.place_flags(&finding.hint).into(), ..finding.clone() },
                );
            }
        });
    }

    /// Prints sections, each with a title and two columns.
    pub fn sections(&self, sections: &[Section]) {
        self.compose(Stream::Output, |document| sections.iter().for_each(|section| document.section(section)));
    }
}
