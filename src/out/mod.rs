//! The output of verbs: text for people, JSON for programs. All of it reaches the standard streams through here.

pub(crate) mod standard_output;

use std::io::{IsTerminal as _, Write as _};
use std::sync::{Arc, Mutex, PoisonError};

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::plan::{Step, Values};
use pinnace_core::reference::digest_of;
use pinnace_core::report::inspect::{LabelledLine, LineTone, Section};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::{self, clean};
use pinnace_core::time::Time;
use pinnace_core::wire::v1::ClusterLine;
use serde::Serialize;
use tokio::sync::mpsc::UnboundedSender;

/// The destination of a verb's output.
#[derive(Clone, Debug, Default)]
pub enum Out {
    /// The standard output and error streams of the process.
    #[default]
    Standard,
    /// Two buffers, for output and error stream, for callers that run verbs within their process.
    Kept(Arc<Mutex<(String, String)>>),
    /// A command on one of several clusters, which merges the lines of all.
    Merged(ClusterLines),
}

/// The lines of one of several clusters, on their way to be merged.
#[derive(Clone, Debug)]
pub struct ClusterLines {
    pub cluster: String,
    pub lines: UnboundedSender<MergedLine>,
}

/// A line of one of several clusters.
#[derive(Debug)]
pub enum MergedLine {
    Output(Option<Time>, String),
    /// A line for the error stream.
    Note(String),
}

impl Out {
    /// Prints a line; if that fails, the verb goes on without its output, and a change is not left half done.
    pub fn line(&self, text: &str) {
        match self {
            Self::Standard => standard_output::write(&format!("{text}\n")),
            Self::Kept(kept) => kept.lock().unwrap_or_else(PoisonError::into_inner).0.extend([text, "\n"]),
            Self::Merged(_) => self.note(text),
        }
    }

    /// Prints the content of a file as it is.
    pub(crate) fn bytes(&self, bytes: &[u8]) {
        match self {
            Self::Standard => standard_output::write_bytes(bytes),
            Self::Kept(kept) => {
                kept.lock().unwrap_or_else(PoisonError::into_inner).0.push_str(&String::from_utf8_lossy(bytes));
            }
            Self::Merged(_) => self.note(&String::from_utf8_lossy(bytes)),
        }
    }

    /// Prints a line of a stream that may have no end, about this time; returns false once nobody reads it.
    pub fn stream_line(&self, at: Option<Time>, text: &str) -> bool {
        if let Self::Merged(to) = self {
            return to.lines.send(MergedLine::Output(at, format!("{}  {text}", clean(&to.cluster)))).is_ok();
        }
        self.line(text);
        !matches!(self, Self::Standard) || standard_output::is_open()
    }

    /// Prints a value as JSON on one line of a stream, like [`Out::stream_line`].
    pub fn json_line(&self, at: Option<Time>, value: &impl Serialize) -> bool {
        let text = match self {
            Self::Merged(to) => serde_json::to_string(&ClusterLine { cluster: &to.cluster, line: value }),
            _ => serde_json::to_string(value),
        };
        match (text.map(|text| sanitize::json(&text)), self) {
            (Ok(text), Self::Merged(to)) => to.lines.send(MergedLine::Output(at, text)).is_ok(),
            (Ok(text), _) => self.stream_line(at, &text),
            (Err(_), _) => true,
        }
    }

    /// Returns whether output was lost, and not because its reader had enough.
    pub(crate) fn has_failed(&self) -> bool {
        matches!(self, Self::Standard) && standard_output::has_failed()
    }

    /// Prints a line to the error stream.
    pub fn note(&self, text: &str) {
        match self {
            Self::Standard => drop(writeln!(std::io::stderr().lock(), "{text}")),
            Self::Kept(kept) => kept.lock().unwrap_or_else(PoisonError::into_inner).1.extend([text, "\n"]),
            Self::Merged(to) => drop(to.lines.send(MergedLine::Note(format!("{}: {text}", clean(&to.cluster))))),
        }
    }

    /// Sends what `print` prints to the error stream.
    pub(crate) fn to_notes(&self, print: impl FnOnce(&Self)) {
        let kept = Arc::<Mutex<(String, String)>>::default();
        print(&Self::Kept(kept.clone()));
        self.note(kept.lock().unwrap_or_else(PoisonError::into_inner).0.trim_end());
    }

    /// Prints an error message and its hint to the error stream, and logs them.
    pub fn failure(&self, message: &str, hint: &str) {
        tracing::error!("{message}; hint: {hint}");
        self.note(&format!("pinnace: {}", clean(message)));
        if !hint.is_empty() {
            self.note(&format!("hint: {}", clean(hint)));
        }
    }

    /// Prints a value as JSON, with all control and format characters escaped.
    pub fn json(&self, value: &impl Serialize) {
        match serde_json::to_string_pretty(value) {
            Ok(text) => self.line(&sanitize::json(&text)),
            Err(error) => self.failure(&format!("cannot write JSON: {error}"), ""),
        }
    }

    /// Prints a table with columns as wide as their widest cell; the last column is not padded.
    pub fn table(&self, rows: &[Vec<String>]) {
        for line in aligned(rows) {
            self.line(&line);
        }
    }

    /// Returns the width of the terminal that shows the output; `None` if there is none.
    pub(crate) fn columns(&self) -> Option<usize> {
        let is_terminal = matches!(self, Self::Standard) && std::io::stdout().is_terminal();
        is_terminal.then(crossterm::terminal::size)?.ok().map(|(columns, _)| usize::from(columns)).filter(|it| *it > 0)
    }

    /// Prints a line that programs may search: only on a terminal is it broken, and continued with this indentation.
    pub(crate) fn entry(&self, indent: usize, text: &str) {
        self.line(&broken(text, self.columns().unwrap_or(usize::MAX), indent));
    }

    /// Prints a sentence of a plan, which people read in a CI log too. Callers within the process lay their lines out themselves.
    pub(crate) fn paragraph(&self, indent: usize, text: &str) {
        let room = if matches!(self, Self::Standard) { self.columns().unwrap_or(PROSE).min(PROSE) } else { usize::MAX };
        self.line(&broken(text, room, indent));
    }

    /// Returns a text in the colour of an SGR code, if the output may have colours.
    fn painted(&self, code: &str, text: &str) -> String {
        let has_colour = matches!(self, Self::Standard)
            && std::io::stdout().is_terminal()
            && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
        if has_colour { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// Prints findings in their order, each with its hint.
    pub fn findings(&self, findings: &[Finding]) {
        self.findings_by(Self::entry, findings.iter());
    }

    /// Prints findings like [`Self::findings`], each sentence by `print`.
    pub(crate) fn findings_by<'a>(&self, print: fn(&Self, usize, &str), findings: impl Iterator<Item = &'a Finding>) {
        for Finding { severity, code, subject, message, hint, .. } in findings {
            let severity = match severity {
                Severity::Error => self.painted("31;1", "error"),
                Severity::Warning => self.painted("33", "warning"),
                Severity::Info => self.painted("2", "info"),
            };
            print(self, 2, &format!("{severity} {}: {}: {}", clean(code), clean(subject), clean(message)));
            if !hint.is_empty() {
                print(self, 4, &format!("  hint: {}", clean(hint)));
            }
        }
    }

    /// Prints sections, each with a title and two columns.
    pub fn sections(&self, sections: &[Section]) {
        for section in sections {
            self.line(&section.title.to_uppercase());
            let keys: Vec<String> = section.lines.iter().map(|line| cut(&clean(&line.key))).collect();
            let wide = keys.iter().map(|key| key.chars().count()).max().unwrap_or(0);
            for (key, LabelledLine { text, tone, .. }) in keys.iter().zip(&section.lines) {
                let text = clean(text);
                let text = match tone {
                    LineTone::Bad => self.painted("31;1", &text),
                    LineTone::Warn => self.painted("33", &text),
                    LineTone::Good => self.painted("32", &text),
                    LineTone::Quiet => self.painted("2", &text),
                    LineTone::Plain => text,
                };
                let gap = " ".repeat(wide - key.chars().count() + if wide == 0 { 0 } else { 2 });
                self.line(format!("  {key}{gap}{text}").trim_end());
            }
        }
    }
}

/// Returns the lines of a table.
pub(crate) fn aligned(rows: &[Vec<String>]) -> Vec<String> {
    let rows: Vec<Vec<String>> = rows.iter().map(|row| row.iter().map(|cell| cut(&clean(cell))).collect()).collect();
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let length = |cell: &String| cell.chars().count();
    // The last cell of a short row, such as an error under a service, may reach below the next columns.
    let is_padded = |row: &&Vec<String>, column: usize| column + 1 < row.len() || row.len() == columns;
    let wide = |column: usize| {
        let padded = rows.iter().filter(|row| is_padded(row, column));
        padded.filter_map(|row| row.get(column)).map(length).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..columns).map(wide).collect();
    let line = |row: &Vec<String>| {
        let gap = |(cell, wide): (&String, &usize)| cell.clone() + &" ".repeat(wide.saturating_sub(length(cell)));
        row.iter().zip(&widths).map(gap).collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}

/// The most characters in a line of prose.
const PROSE: usize = 100;

/// Breaks a text at blanks. What stands in backquotes stays in one line, so that it can be copied.
fn broken(text: &str, room: usize, indent: usize) -> String {
    let mut is_quoted = false;
    let words = text.split(|letter| {
        is_quoted ^= letter == '`';
        letter == ' ' && !is_quoted
    });
    let (mut all, mut used) = (String::new(), 0);
    for (nth, word) in words.enumerate() {
        let cells = word.chars().count();
        if used > indent && used + 1 + cells > room {
            all.extend(["\n", &" ".repeat(indent)]);
            used = indent;
        } else if nth > 0 {
            all.push(' ');
            used += 1;
        }
        all.push_str(word);
        used += cells;
    }
    all
}

/// Formats a count with its noun: `3 services`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {}", plural(count, noun))
}

/// Returns what a step changes, before and after: its image or another value.
pub fn edit(step: &Step) -> String {
    if let Some(parts) = step.parts_alone() {
        return format!("restores {parts}");
    }
    let Values { from, to } = step.values(short);
    format!("{from} → {to}")
}

/// Shortens the digest of an image reference to the eight digits that screens show.
pub fn short(image: &str) -> String {
    match (image.split_once('@'), digest_of(image)) {
        (Some((name, _)), Some(digest)) => format!("{name}@{}", digest.short()),
        _ => image.to_owned(),
    }
}

/// The most characters of a table's cell: one hostile label must not push all other columns away.
const CELL: usize = 400;

/// Cuts a cell that is too long, and marks that.
fn cut(cell: &str) -> String {
    match cell.char_indices().nth(CELL) {
        Some((end, _)) => format!("{}…", &cell[..end]),
        None => cell.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_or_cell_of_any_length_leaves_room_for_the_others() {
        let out = Out::Kept(Arc::default());
        let long = "x".repeat(70_000);
        let line = |key: &str| LabelledLine { key: key.into(), text: "value".into(), tone: LineTone::Plain };
        out.sections(&[Section { title: "t".into(), lines: vec![line(&long), line("a\u{301}")] }]);
        out.table(&[vec![long, "value".into()], vec!["a".into(), "value".into()]]);
        let Out::Kept(kept) = out else { return };
        let text = kept.lock().unwrap().0.clone();
        assert!(text.lines().skip(1).all(|line| line.ends_with("  value") && line.chars().count() < 500), "{text}");
    }
}
