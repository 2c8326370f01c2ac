//! The output of verbs: text for people, JSON for programs. All of it reaches the standard streams through here.

pub(crate) mod charset;
mod document;
mod medium;
mod printer;
pub(crate) mod standard_output;
mod table;
mod text;

use std::io::Write as _;
use std::sync::{Arc, Mutex, PoisonError};

pub(crate) use document::Document;
pub use medium::Transcript;
pub(crate) use medium::{Medium, Stream};
use pinnace_core::finding::Finding;
use pinnace_core::reference::digest_of;
use pinnace_core::report::inspect::Section;
use pinnace_core::swarm::Naming;
use pinnace_core::text::sanitize::{self, clean};
use pinnace_core::time::Time;
use pinnace_core::wire::v1::ClusterLine;
pub(crate) use printer::Printer;
use serde::Serialize;
pub(crate) use table::{Fit, Table};
pub(crate) use text::{Text, Tone};
use tokio::sync::mpsc::UnboundedSender;

/// Clears the line from the cursor on.
const CLEAR: &str = "\x1b[K";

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
    /// Like `Kept`, but laid out for a terminal if it stands for one.
    Transcript(Transcript),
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
    fn write(&self, stream: Stream, text: &str) {
        match (self, stream) {
            (Self::Standard, Stream::Output) => standard_output::write(text),
            (Self::Standard, Stream::Error) => drop(std::io::stderr().lock().write_all(text.as_bytes())),
            (Self::Kept(kept), Stream::Output) => kept.lock().unwrap_or_else(PoisonError::into_inner).0.push_str(text),
            (Self::Kept(kept), Stream::Error) => kept.lock().unwrap_or_else(PoisonError::into_inner).1.push_str(text),
            (Self::Transcript(transcript), _) => transcript.write(stream, text),
            (Self::Merged(to), _) => {
                for line in text.lines() {
                    let _ = to.lines.send(MergedLine::Note(format!("{}: {line}", clean(&to.cluster))));
                }
            }
        }
    }

    pub(crate) fn medium(&self, stream: Stream) -> Medium {
        match self {
            Self::Standard => Medium::of_process(stream),
            Self::Transcript(transcript) => transcript.medium,
            Self::Kept(_) | Self::Merged(_) => Medium::default(),
        }
    }

    /// A terminal has little room, and a log is searched by full names.
    pub(crate) fn naming(&self) -> Naming {
        if self.medium(Stream::Output).columns.is_some() { Naming::Short } else { Naming::Full }
    }

    /// Prints a line as it is; if that fails, the verb goes on without its output, and a change is not left half done.
    pub fn line(&self, text: &str) {
        self.write(Stream::Output, &format!("{text}\n"));
    }

    /// Prints the content of a file as it is.
    pub(crate) fn bytes(&self, bytes: &[u8]) {
        match self {
            Self::Standard => standard_output::write_bytes(bytes),
            _ => self.write(Stream::Output, &String::from_utf8_lossy(bytes)),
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

    /// Prints a line to the error stream as it is.
    pub fn note(&self, text: &str) {
        self.write(Stream::Error, &format!("{text}\n"));
    }

    /// Prints an error message and its hint to the error stream, and logs them. They may quote any argument.
    pub fn failure(&self, message: &str, hint: &str) {
        Printer::from(self.clone()).failure(message, hint);
    }

    /// Prints a value as JSON, with all control and format characters escaped.
    pub fn json(&self, value: &impl Serialize) {
        Printer::from(self.clone()).json(value);
    }

    /// Prints rows in columns, without headings.
    pub fn table(&self, rows: &[Vec<String>]) {
        Printer::from(self.clone()).table(rows);
    }

    /// Prints findings in their order, each with its hint.
    pub fn findings(&self, findings: &[Finding]) {
        Printer::from(self.clone()).findings(findings);
    }

    /// Prints sections, each with a title and two columns.
    pub fn sections(&self, sections: &[Section]) {
        Printer::from(self.clone()).sections(sections);
    }

    /// Sets what follows apart on a terminal.
    pub(crate) fn gap(&self) {
        if self.medium(Stream::Output).columns.is_some() {
            self.line("");
        }
    }

    /// Draws the last line of a terminal again, and leaves the cursor at its beginning. An empty text clears it.
    pub(crate) fn redraw(&self, text: &Text) {
        let medium = self.medium(Stream::Output);
        if let Some(columns) = medium.columns.filter(|_| medium.is_live) {
            self.write(Stream::Output, &format!("{CLEAR}{}\r", text.cut(columns - 1).render(medium.has_colour)));
        }
    }

    /// Returns an image for a table: its name and tag on a terminal, else all but most of its digest.
    pub(crate) fn image(&self, image: &str) -> String {
        if self.naming() == Naming::Short { pinnace_core::reference::short_named(image) } else { short(image) }
    }
}

/// Shortens the digest of an image reference to the eight digits that screens show.
pub fn short(image: &str) -> String {
    match (image.split_once('@'), digest_of(image)) {
        (Some((name, _)), Some(digest)) => format!("{name}@{}", digest.short()),
        _ => image.to_owned(),
    }
}
