//! Filters the log of a task that runs Patroni. Patroni keeps running when its PostgreSQL fails, so the reason for the
//! failure is buried in routine lines.

use std::collections::BTreeSet;

use super::fields::LogFields;
use super::level::LogLevel;
use super::line::{LineReader, Piece};
use crate::swarm::databases::patroni::{ATTEMPT, ServerStarts};
use crate::swarm::logs::{ColouredText, LogEntry};

/// Log messages that only repeat that PostgreSQL is not up yet.
const ROUTINE: [&str; 4] =
    ["Retry got exception", "Postgresql is not running", "- no response", "- rejecting connections"];

pub struct PatroniLog {
    pub starts: ServerStarts,
    /// The log lines that are not routine, without repetitions. JSON lines are reduced to their level and message.
    pub lines: Vec<LogEntry>,
}

impl PatroniLog {
    /// Extracts the informative lines from a Patroni log. Returns `None` for the log of any other program.
    pub fn read(log: &[&LogEntry]) -> Option<Self> {
        let has = |entry: &LogEntry, words: &[&str]| words.iter().any(|words| entry.text.as_str().contains(words));
        log.iter().find(|entry| has(entry, &[ATTEMPT, "Lock owner: ", "no action. I am ("]))?;
        let mut starts = ServerStarts::default();
        for entry in log {
            starts.read(entry.text.as_str());
        }

        let unwrapped: Vec<LogEntry> = log.iter().copied().map(unwrapped).collect();
        let mut kinds = BTreeSet::new();
        let is_new = |entry: &&LogEntry| kinds.insert(entry.text.as_str().replace(|c: char| c.is_ascii_digit(), ""));
        let telling = unwrapped.iter().rev().filter(|entry| !has(entry, &ROUTINE) && !is_progress(entry.text.as_str()));
        let mut lines: Vec<LogEntry> = telling.filter(is_new).cloned().collect();
        lines.reverse();
        if lines.is_empty() {
            lines.extend(unwrapped.iter().rfind(|entry| !has(entry, &ROUTINE)).cloned());
        }
        Some(Self { starts, lines })
    }
}

fn unwrapped(entry: &LogEntry) -> LogEntry {
    let fields = LogFields::of(entry.text.as_str());
    let structured = fields.as_ref().and_then(|fields| Some((fields.level()?.1, fields.message()?.lines().next()?)));
    let text = structured
        .map_or_else(|| entry.text.clone(), |(level, message)| ColouredText::read(&format!("{level}: {message}")));
    LogEntry { text, ..entry.clone() }
}

/// True for Patroni's INFO lines, and for the `pg_controldata` output that follows such a line, including its final
/// empty line.
fn is_progress(text: &str) -> bool {
    let Piece::Message(message) = LineReader::default().read(text) else { return text.trim().is_empty() };
    let is_info = message.level == Some(LogLevel::Low) && message.text.starts_with("INFO");
    is_info || (text.starts_with("  ") && text.contains(": "))
}

#[cfg(test)]
mod tests {
    use super::super::LogTail;
    use super::super::tests::entries;
    use super::*;

    fn read(lines: &[&str]) -> Option<PatroniLog> {
        PatroniLog::read(&Vec::from_iter(&entries(lines)))
    }

    #[test]
    fn another_program_has_no_such_log() {
        assert!(read(&["LOG:  database system is shut down"]).is_none());
    }

    #[test]
    fn the_fatal_line_of_a_real_instance_is_its_error() {
        let captured = include_str!("../../../../../tests/captures/pgedge/nostart.log");
        let log = read(&captured.lines().collect::<Vec<_>>()).unwrap();
        let lines: Vec<&str> = log.lines.iter().map(|entry| entry.text.as_str()).collect();
        assert_eq!((log.starts.failed(), lines.len()), (2, 2), "{lines:#?}");
        let words = LogTail::read(lines, &crate::text::TaskInputs::default()).last_words().unwrap();
        assert!(words.text.contains("FATAL: could not load library"), "{}", words.text);
    }
}
