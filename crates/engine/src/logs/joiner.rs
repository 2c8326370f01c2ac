//! Reassembles log lines. Docker stores a long line in several pieces, and the pieces of different tasks and output
//! streams arrive interleaved.

use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::logs::{ColouredText, LogOrigin};
use pinnace_core::text::size::size;
use pinnace_core::time::Time;
use tokio::time::Instant;

use crate::docker::LogPiece;

/// A reassembled log line, with the task and node ids that the engine sent along.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LogLine {
    pub source: LogOrigin,
    pub at: Option<Time>,
    pub task: Option<String>,
    pub node: Option<NodeId>,
    pub text: ColouredText,
}

/// Joins log pieces into lines. It holds at most one unfinished line for each task and output stream.
#[derive(Debug)]
pub(super) struct LineJoiner {
    open: Vec<OpenLine>,
    /// The length in bytes at which a line is truncated.
    longest: usize,
}

#[derive(Debug)]
struct OpenLine {
    first: LogPiece,
    kept: Vec<u8>,
    /// The number of bytes received for this line, including any that were truncated.
    length: usize,
    last_arrival: Instant,
}

impl LineJoiner {
    pub(super) fn new(longest: usize) -> Self {
        Self { open: Vec::new(), longest }
    }

    /// Adds a piece to its line. If the piece completes the line, appends the line to `lines`.
    pub(super) fn push(&mut self, piece: LogPiece, lines: &mut Vec<LogLine>) {
        let found =
            self.open.iter().position(|open| open.first.task == piece.task && open.first.source == piece.source);
        let (text, is_partial, now) = (piece.text.clone(), piece.is_partial, Instant::now());
        // The pieces of one line can have different timestamps, so only a missing line break shows that a line
        // continues.
        let mut line = match found {
            Some(at) => self.open.remove(at),
            None => OpenLine { first: piece, kept: Vec::new(), length: 0, last_arrival: now },
        };
        line.kept.extend_from_slice(&text[..text.len().min(self.longest - line.kept.len())]);
        line.length += text.len();
        line.last_arrival = now;
        if is_partial { self.open.push(line) } else { lines.push(line.close(true)) }
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.open.is_empty()
    }

    /// Stops waiting for lines that have received nothing since `by`, and returns them marked as unfinished.
    pub(super) fn release(&mut self, by: Instant) -> Vec<LogLine> {
        self.open.extract_if(.., |open| open.last_arrival <= by).map(|open| open.close(false)).collect()
    }
}

impl OpenLine {
    fn close(self, has_ended: bool) -> LogLine {
        let is_cut = self.length > self.kept.len();
        let received = String::from_utf8_lossy(&self.kept);
        // Truncation may have split a UTF-8 character.
        let text =
            ColouredText::read(received.trim_end_matches(if is_cut { char::REPLACEMENT_CHARACTER } else { '\r' }));
        let (kept, length) = (self.kept.len() as u64, self.length as u64);
        let text = match (is_cut, has_ended) {
            (false, true) => text,
            (false, false) => text.with_note("unfinished line"),
            (true, true) => text.cut_with_note(&format!("cut at {}; {} in all", size(kept), size(length))),
            (true, false) => text.cut_with_note(&format!("cut at {}; unfinished after {}", size(kept), size(length))),
        };
        let LogPiece { source, at, task, node, .. } = self.first;
        LogLine { source, at, task, node, text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Joins pieces that are given as (task, stream, millisecond, text). A text that ends with `+` is a partial line.
    fn join(longest: usize, pieces: &[(&str, LogOrigin, i64, &'static [u8])]) -> Vec<String> {
        let (mut joiner, mut lines) = (LineJoiner::new(longest), Vec::new());
        for (task, source, at, text) in pieces.iter().copied() {
            let (is_partial, text) = (text.ends_with(b"+"), text.strip_suffix(b"+").unwrap_or(text).into());
            let (task, at) = (Some(task.to_owned()), Some(Time(at)));
            joiner.push(LogPiece { source, at, stamp: None, task, node: None, text, is_partial, hash: 0 }, &mut lines);
        }
        lines.extend(joiner.release(Instant::now()));
        lines.iter().map(|line| line.text.as_str().to_owned()).collect()
    }

    #[test]
    fn pieces_are_joined_by_task_and_stream() {
        let (out, err) = (LogOrigin::Out, LogOrigin::Err);
        let pieces: [(_, _, _, &[u8]); 7] = [
            ("a", out, 1, b"gr\xc3+"),
            ("a", err, 2, b"\x1b[3+"),
            ("b", out, 3, b"QQ+"),
            ("b", out, 3, b"QQ+"),
            ("a", err, 2, b"1mred\r"),
            ("a", out, 1, b"\xbcn"),
            ("b", out, 3, b""),
        ];
        assert_eq!(join(100, &pieces), ["red", "grün", "QQQQ"]);
    }

    #[test]
    fn journald_gives_each_piece_its_own_time() {
        let out = LogOrigin::Out;
        assert_eq!(
            join(100, &[("a", out, 1, b"no such+"), ("a", out, 2, b" table"), ("a", out, 3, b"next")]),
            ["no such table", "next"]
        );
    }

    #[test]
    fn a_line_that_is_not_whole_says_so() {
        let out = LogOrigin::Out;
        let pieces: [(_, _, _, &[u8]); 5] = [
            ("a", out, 1, b"abc\xc3+"),
            ("a", out, 1, b"\xbcdef"),
            ("b", out, 2, b"ab+"),
            ("a", out, 3, b"next"),
            ("a", out, 4, b"abcde+"),
        ];
        let expected = [
            "abc… (cut at 4 B; 8 B in all)",
            "next",
            "ab… (unfinished line)",
            "abcd… (cut at 4 B; unfinished after 5 B)",
        ];
        assert_eq!(join(4, &pieces), expected);
    }
}
