//! The output of all commands: text for people, and JSON for programs. Everything reaches stdout and stderr through
//! this module.
//!
//! A command gets a `Doc` from a page, or builds a small one, and prints it with a [`Printer`]. The printer knows the
//! terminal's width and colours. It also adds the user's cluster options to every suggested command, so that a copied
//! command reaches the same cluster.
//!
//! [`Out`] is the destination. `medium.rs` and `charset.rs` detect what a stream can show, and `standard_output.rs`
//! handles write errors. `merge_buffer.rs` orders the lines of several clusters.

pub(crate) mod charset;
mod json;
mod medium;
mod merge_buffer;
mod printer;
pub(crate) mod standard_output;

use std::io::Write as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pinnace_pages::{Text, cut};

pub use json::JsonDocument;
pub use medium::Transcript;
pub(crate) use medium::{Medium, Stream};
pub(crate) use merge_buffer::MergeBuffer;
use pinnace_core::swarm::Naming;
use pinnace_core::text::sanitize::{self, clean};
use pinnace_core::time::Time;
use pinnace_core::wire::v1::ClusterLine;
pub(crate) use printer::Printer;

/// The escape sequence that clears from the cursor to the end of the line.
const CLEAR: &str = "\x1b[K";

/// The destination of a command's output.
#[derive(Clone, Debug, Default)]
pub enum Out {
    /// The standard output and error streams of the process.
    #[default]
    Standard,
    /// Captures stdout and stderr in two buffers, for callers that run a command inside their own process.
    Kept(Arc<Mutex<(String, String)>>),
    /// Sends the lines to a buffer, where they are merged with the lines from other clusters.
    Merged(ClusterLines),
    /// Captures both streams in the order of writing, and can imitate a terminal's layout.
    Transcript(Transcript),
}

/// The buffer through which one cluster's output is merged with that of other clusters.
#[derive(Clone, Debug)]
pub struct ClusterLines {
    pub cluster: String,
    pub lines: Arc<Mutex<MergeBuffer>>,
}

impl ClusterLines {
    fn buffer(&self) -> MutexGuard<'_, MergeBuffer> {
        self.lines.lock().unwrap_or_else(PoisonError::into_inner)
    }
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
                    to.buffer().notes.push(format!("{}: {line}", clean(&to.cluster)));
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

    /// Chooses short service names for a terminal, where space is tight, and full names for logs, which people search.
    pub(crate) fn naming(&self) -> Naming {
        if self.medium(Stream::Output).columns.is_some() { Naming::Short } else { Naming::Full }
    }

    /// Prints a line to stdout unchanged. If the write fails, the command continues without output, so that a change is
    /// not left half done.
    pub fn line(&self, text: &str) {
        self.write(Stream::Output, &format!("{text}\n"));
    }

    /// Writes raw bytes to stdout, such as the content of a file.
    pub(crate) fn bytes(&self, bytes: &[u8]) {
        match self {
            Self::Standard => standard_output::write_bytes(bytes),
            _ => self.write(Stream::Output, &String::from_utf8_lossy(bytes)),
        }
    }

    /// Prints one line of a possibly endless stream, such as a followed log. `at` orders the line among those of other
    /// clusters. Returns false once stdout is closed.
    pub fn stream_line(&self, at: Option<Time>, text: &str) -> bool {
        self.write_line(at, &self.labelled(text))
    }

    /// Prints a value as one line of JSON in a stream. Returns false once stdout is closed. See [`Out::stream_line`].
    pub fn json_line(&self, at: Option<Time>, value: &impl JsonDocument) -> bool {
        self.write_line(at, &self.json_text(value))
    }

    /// Puts the cluster's name in front of a line that will be merged with the lines of other clusters.
    pub(crate) fn labelled(&self, text: &str) -> String {
        match self {
            Self::Merged(to) => format!("{}  {text}", clean(&to.cluster)),
            _ => text.to_owned(),
        }
    }

    /// Formats a value as one line of JSON, with the cluster's name if the line will be merged.
    pub(crate) fn json_text(&self, value: &impl JsonDocument) -> String {
        let text = match self {
            Self::Merged(to) => serde_json::to_string(&ClusterLine { cluster: &to.cluster, line: value }),
            _ => serde_json::to_string(value),
        };
        text.map_or_default(|text| sanitize::json(&text))
    }

    /// Prints a line from [`Out::labelled`] or [`Out::json_text`]. Returns false once stdout is closed.
    pub(crate) fn write_line(&self, at: Option<Time>, text: &str) -> bool {
        if let Self::Merged(to) = self {
            to.buffer().push(at, text.to_owned());
            return true;
        }
        self.line(text);
        !matches!(self, Self::Standard) || standard_output::is_open()
    }

    /// True if a write to stdout failed. A closed pipe does not count as a failure.
    pub(crate) fn has_failed(&self) -> bool {
        matches!(self, Self::Standard) && standard_output::has_failed()
    }

    /// Prints a line to stderr unchanged.
    pub fn note(&self, text: &str) {
        self.write(Stream::Error, &format!("{text}\n"));
    }

    /// Prints an error and its hint to stderr, and logs both. Credentials are removed first, so the texts may quote any
    /// argument.
    pub fn failure(&self, message: &str, hint: &str) {
        Printer::from(self.clone()).failure(message, hint);
    }

    /// Prints a blank line, but only on a terminal.
    pub(crate) fn gap(&self) {
        if self.medium(Stream::Output).columns.is_some() {
            self.line("");
        }
    }

    /// Replaces the terminal's status line, and leaves the cursor at the start of that line. An empty text clears the
    /// line.
    pub(crate) fn redraw(&self, text: &Text) {
        let medium = self.medium(Stream::Output);
        if let Some(columns) = medium.columns.filter(|_| medium.is_live) {
            self.write(Stream::Output, &format!("{CLEAR}{}\r", medium.render(&cut(text, columns - 1))));
        }
    }

    pub(crate) fn image(&self, image: &str) -> String {
        pinnace_pages::signs::image(image, self.naming())
    }
}
