//! Reads the log of a task: the excerpt that says why it ended, or the error that it keeps writing. All that leaves here is masked.

mod excerpt;
mod line;
mod recurring;
mod topic;

use std::collections::{BTreeMap, BTreeSet};

use line::{Line, Severity};
pub use line::{is_error, json_message, timestamp_length};

use crate::swarm::host_names::{HostName, host_words, variable_words};
use crate::swarm::logs::LogEntry;
use crate::swarm::postmortem::{LastWords, OutputLine, RecurringError, Topic};
use crate::text::mask::Mask;
use crate::text::sanitize::without_middle;
use crate::time::Time;

/// The most bytes that are kept of a line; its middle goes.
const LENGTH: usize = 400;
/// The most lines of a task's output that are kept.
const OUTPUT: usize = 16;
/// The most lines in which the mask looks for secrets that others may repeat.
const SEARCHED: usize = 200;

/// The end of the log of a task.
pub struct LogTail<'a> {
    raw: Vec<&'a str>,
    /// One for each of `raw`.
    lines: Vec<Option<Line>>,
    variables: &'a [String],
    command: &'a [String],
    mask: Mask,
}

impl<'a> LogTail<'a> {
    /// Reads the lines of a task with these variables (`NAME=value`) and this command.
    pub fn read(raw: Vec<&'a str>, variables: &'a [String], command: &'a [String]) -> Self {
        let mut mask = Mask::new(variables, command);
        raw.iter().rev().take(SEARCHED).for_each(|line| mask.learn(line));
        Self { lines: line::read(&raw), raw, variables, command, mask }
    }

    /// Returns whether a stack trace fills it, so that its error is further up.
    pub fn is_all_trace(&self) -> bool {
        self.lines.iter().flatten().all(|line| line.severity == Severity::ExitNotice || !line.begins_record)
            && self.lines.iter().flatten().count() < self.lines.len() / 10
    }

    fn masked(&self, line: &str) -> String {
        without_middle(self.mask.apply(line), LENGTH)
    }

    fn quoted(&self, line: &Line) -> String {
        self.masked(&format!("{}{}", line.text, line.fields))
    }

    /// Returns its last lines. `entries` are those that it was read from.
    pub fn output(&self, entries: &[&LogEntry]) -> Vec<OutputLine> {
        let last = entries[entries.len().saturating_sub(OUTPUT)..].iter().map(|entry| (entry.at, entry.text.as_str()));
        last.map(|(at, text)| OutputLine { at, text: self.masked(text), is_error: is_error(text) }).collect()
    }

    /// `entries` are those that it was read from.
    pub fn recurring_error(&self, entries: &[&LogEntry]) -> Option<RecurringError> {
        self.most_frequent(self.timed(entries))
    }

    /// Like [`Self::recurring_error`], among the errors that the `old` log lacks. One that has not come `lately` was a part of the start.
    pub fn new_error(&self, entries: &[&LogEntry], old: &LogTail<'_>, lately: Time) -> Option<RecurringError> {
        let known = old.lines.iter().flatten().filter(|line| recurring::tells_of_error(line));
        let known: BTreeSet<String> = known.map(Line::pattern).collect();
        let recent = self.timed(entries).filter(|(line, at)| *at >= lately && recurring::tells_of_error(line));
        let new = &recent.map(|(line, _)| line.pattern()).collect::<BTreeSet<_>>() - &known;
        self.most_frequent(self.timed(entries).filter(|(line, _)| new.contains(&line.pattern())))
    }

    fn timed<'t>(&'t self, entries: &'t [&LogEntry]) -> impl Iterator<Item = (&'t Line, Time)> {
        self.lines.iter().zip(entries).filter_map(|(line, entry)| line.as_ref().zip(entry.at))
    }

    fn most_frequent<'t>(&self, lines: impl Iterator<Item = (&'t Line, Time)>) -> Option<RecurringError> {
        let (line, times) = recurring::find(lines)?;
        Some(RecurringError {
            words: self.words(&[line], 0),
            count: times.len(),
            first: *times.first()?,
            last: *times.last()?,
        })
    }

    /// `None` if it is empty.
    pub fn last_words(&self) -> Option<LastWords> {
        let mut lines: Vec<Line> = self.lines.iter().flatten().cloned().collect();
        if lines.is_empty() {
            let written = self.raw.iter().filter(|line| !line.trim().is_empty());
            lines.extend(written.map(|line| Line {
                text: (*line).to_owned(),
                fields: String::new(),
                severity: Severity::Plain,
                begins_record: true,
                has_cause: false,
            }));
        }
        let excerpt = excerpt::choose(&lines)?;
        let mut words = self.words(&excerpt.lines, excerpt.main);
        if let Some(context) = excerpt.context {
            words.excerpt.insert(0, self.quoted(context));
            words.main += 1;
        }
        Some(words)
    }

    fn words(&self, lines: &[&Line], main: usize) -> LastWords {
        let mut headline = lines[main].text.trim().to_owned();
        // A Rust program's panic has its message on the next line, as have many others.
        if let Some(next) = lines.get(main + 1).filter(|next| headline.ends_with(':') && !next.begins_record) {
            headline = format!("{headline} {}", next.text.trim());
        }
        // An error that only sums up follows the one with the details.
        let all = lines.iter().map(|line| line.text.as_str()).collect::<Vec<_>>().join(" ");
        let (topic, error) = match topic::of(&headline) {
            Topic::OtherError | Topic::Schema if lines[main].is_error() => (topic::of(&all), all.as_str()),
            topic if lines[main].is_error() => (topic, all.as_str()),
            topic if topic.is_about_peer() && lines[main].has_cause => (topic, headline.as_str()),
            _ => (Topic::NoError, ""),
        };
        let words: Vec<&str> = host_words(error).map(|word| word.text).collect();
        let mut variables = Vec::new();
        for entry in self.variables {
            let (name, value) = entry.split_once('=').unwrap_or((entry, ""));
            let has_host = variable_words(entry).any(|word| word.is_address && words.contains(&word.text));
            if has_host || words.contains(&name) || (value.len() > 3 && error.contains(value)) {
                variables.push(name.to_owned());
            }
        }
        let addresses = topic::addresses(error, topic, self.variables, self.command);
        LastWords {
            text: self.masked(&headline),
            excerpt: lines.iter().map(|line| self.quoted(line)).collect(),
            main,
            topic,
            hosts: words.into_iter().collect(),
            variables,
            owners: BTreeMap::new(),
            addresses: addresses.into_iter().map(|host| (HostName::of(host), self.mask.apply(host))).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swarm::logs::{LogOrigin, StyledText};

    fn entries(lines: &[&str]) -> Vec<LogEntry> {
        let entry = |(text, second): (&&str, i64)| LogEntry {
            at: Some(Time(second * 1000)),
            task: std::sync::Arc::default(),
            origin: LogOrigin::Out,
            text: StyledText::read(text),
        };
        lines.iter().zip(0..).map(entry).collect()
    }

    fn last_words(log: &str, variables: &[&str]) -> LastWords {
        let variables: Vec<String> = variables.iter().map(ToString::to_string).collect();
        LogTail::read(log.lines().collect(), &variables, &[]).last_words().unwrap()
    }

    #[test]
    fn the_last_output_is_masked_and_short() {
        let lines = ["  using hunter22 at pg://u:from-a-file@db/x"; 20];
        let (entries, variables) = (entries(&lines), ["PW=hunter22".to_owned()]);
        let output = LogTail::read(lines.to_vec(), &variables, &[]).output(&Vec::from_iter(&entries));
        assert_eq!(
            output.iter().map(|line| &line.text).collect::<Vec<_>>(),
            ["  using $PW at pg://u:***@db/x"; OUTPUT]
        );
    }

    #[test]
    fn the_excerpt_is_the_final_error_with_its_continuation() {
        let requests = "INFO GET / 200\n".repeat(11);
        for (log, expected) in [
            (
                "up\npanic: nil map\n\ngoroutine 1 [running]:\nmain.fail(0x1)\n /app/error.go:9 +0x1d\nexit status 2",
                "up|panic: nil map",
            ),
            (
                "Traceback (most recent call last):\n  File \"a.py\", line 1\n    raise Error\nKeyError: 'X'\n'X'",
                "KeyError: 'X'",
            ),
            (
                "Error: connect ECONNREFUSED\n    at f (net:1) {\n  errno: -111\n}\nNode.js v20\nnpm ERR! command failed",
                "Error: connect ECONNREFUSED",
            ),
            (
                "a.BeanException: b\n at a.B(B.java:1)\nCaused by: a.IOException: c\n ... 9 more",
                "a.BeanException: b|Caused by: a.IOException: c",
            ),
            (
                "ValidationError: 1 error\nsmtp_host\n  Field required\n    For further information",
                "ValidationError: 1 error|smtp_host|  Field required",
            ),
            (
                "flag provided but not defined: -x\nUsage of app:\n  -level string\n    \tone of info, error",
                "flag provided but not defined: -x",
            ),
            (
                "{\"level\":60,\"msg\":\"no cache\",\"err\":{\"message\":\"EOF\"}}\n{\"level\":30,\"msg\":\"0 failed\"}",
                "FATAL no cache: EOF",
            ),
            ("ts=1 level=error msg=\"no cache\" err=EOF\nbye", "ERROR no cache: EOF"),
            ("ts=1 level=info msg=read offset=88 token=hunter22\npanic: x", "INFO read offset=88 token=***|panic: x"),
            (r#"{"level":50,"pid":1,"msg":"not set","name":"SMTP HOST"}"#, r#"ERROR not set name="SMTP HOST""#),
            (
                "SchemaError: [\n  {\n    \"path\": [\n      \"TILES\"\n    ]\n  }\n]\n    at f (a.js:1)",
                "SchemaError: [ { \"path\": [ \"TILES\" ] } ]",
            ),
            (
                "2026-01-01 10:00:00.123 UTC FATAL: old files\nHINT: run pg_upgrade",
                "FATAL: old files|HINT: run pg_upgrade",
            ),
            ("ERROR try 1: disk gone\nERROR try 2: disk gone\nFATAL: exiting", "ERROR try 2: disk gone"),
            ("ERROR a\nERROR b\nERROR c\nERROR d\nERROR e\nERROR f", "ERROR a|ERROR b|ERROR d|ERROR e|ERROR f"),
            (
                "warn: Https[3]\n      Failed to find the port\nlistening",
                "warn: Https[3]|      Failed to find the port|listening",
            ),
            ("[2026-01-01 10:00:00,123: ERROR/Main] no broker", "[2026-01-01 10:00:00,123: ERROR/Main] no broker"),
            ("starting\nlistening", "starting|listening"),
            (&format!("ERROR no favicon\n{requests}"), &["INFO GET / 200"; 5].join("|")),
        ] {
            assert_eq!(last_words(log, &[]).excerpt.join("|"), expected);
        }
        assert_eq!(LogTail::read(vec!["", " "], &[], &[]).last_words(), None);
    }

    #[test]
    fn the_main_line_is_masked_and_keeps_its_end() {
        let panic = last_words("thread 'main' panicked at a.rs:1:1:\nno port\nnote: run with it", &[]);
        assert_eq!(panic.text, "thread 'main' panicked at a.rs:1:1: no port");
        let found = last_words("FATAL hunter22 fails at pg://u:from-a-file@db/x", &["PW=hunter22"]);
        assert_eq!(found.text, "FATAL $PW fails at pg://u:***@db/x");
        assert_eq!(found.variables, ["PW"]);
        let long = last_words(&format!("error {}: the cause", "é".repeat(1500)), &[]).text;
        assert!(long.len() < 2 * LENGTH && long.ends_with(": the cause"));
    }

    #[test]
    fn an_error_is_new_if_it_goes_on_and_the_old_log_lacks_it() {
        let (request, old_error, error) = ("GET / 200", "ERROR mail 7 bounced", "ProgrammingError: no column total");
        for (new, expected) in [
            ([old_error, old_error, error].repeat(4), Some(error)),
            ([old_error, request].repeat(6), None),
            ([[error; 3], [request; 3], [request; 3], [request; 3]].concat(), None),
            ([[request; 10].as_slice(), &[error; 2]].concat(), None),
            (["GET / 500"].repeat(12), Some("GET / 500")),
        ] {
            let (entries, old) = (entries(&new), LogTail::read(vec![request, "ERROR mail 3 bounced"], &[], &[]));
            let found = LogTail::read(new, &[], &[]).new_error(&Vec::from_iter(&entries), &old, Time(6000));
            assert_eq!(found.as_ref().map(|error| error.words.text.as_str()), expected);
        }
    }

    #[test]
    fn an_error_recurs_from_its_third_time() {
        for (cycle, times, expected) in [
            (&["INFO GET / 200", "ERROR order 17: no tax rate"][..], 3, Some("ERROR order 17: no tax rate")),
            (&["ERROR order 17: no tax rate"], 2, None),
            (&["\"GET / HTTP/1.1\" 502 157"], 9, Some("\"GET / HTTP/1.1\" 502 157")),
            (&["\"GET / HTTP/1.1\" 200 502", "WARN slow query failed once"], 9, None),
        ] {
            let lines = cycle.repeat(times);
            let entries = entries(&lines);
            let found = LogTail::read(lines, &[], &[]).recurring_error(&Vec::from_iter(&entries));
            assert_eq!(
                found.as_ref().map(|error| (&*error.words.text, error.count)),
                expected.map(|text| (text, times))
            );
        }
    }
}
