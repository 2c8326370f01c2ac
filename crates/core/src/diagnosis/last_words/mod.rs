//! Reads the log of a task: the excerpt that says why it ended, or the error that it keeps writing. All that leaves here is masked.

mod access;
mod activity;
mod excerpt;
mod fields;
mod level;
mod line;
mod record;
mod topic;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use line::{Line, Severity};
use record::{Record, RecordReader};

use crate::swarm::host_names::{HostName, host_words, variable_words};
use crate::swarm::logs::LogEntry;
use crate::swarm::postmortem::{LastWords, LoggedError, OutputLine, Topic};
use crate::text::mask::Mask;
use crate::text::sanitize::without_middle;

pub use activity::Activity;
pub use line::{is_error, json_message, timestamp_length};

/// The most bytes that are kept of a line; its middle goes.
const LENGTH: usize = 400;
/// The most lines of a task's output that are kept.
const OUTPUT: usize = 16;
/// The most lines in which the mask looks for secrets that others may repeat.
const SEARCHED: usize = 200;
/// The most kinds of errors that are kept of a running task.
const KINDS: usize = 8;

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

    /// Returns whether stack traces fill most of it, so that errors may be further up.
    pub fn is_mostly_trace(&self) -> bool {
        self.lines.iter().flatten().count() < self.lines.len() / 4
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
    pub fn activity(&self, entries: &[&LogEntry], is_whole: bool) -> Activity {
        Activity::new(&records(entries), is_whole)
    }

    /// Lists the errors in its own activity. As after a crash, the most severe line says most.
    pub fn errors(&self, entries: &[&LogEntry], activity: &Activity) -> Vec<LoggedError> {
        let records = records(entries);
        let mut errors = activity.errors();
        errors.sort_by_key(|(place, error)| Reverse((error.recurs(), !error.is_status, error.count, *place)));
        errors.truncate(KINDS);
        errors
            .into_iter()
            .map(|(place, error)| LoggedError { words: self.words_of(&records[place].1), ..error })
            .collect()
    }

    /// A failed request is its method, path and status.
    fn words_of(&self, record: &Record) -> LastWords {
        match record {
            Record::Request(request) => {
                let text = self.masked(format!("{} {}", request.target, request.status).trim());
                // A proxy says so when its server does not answer.
                let is_passed_on = request.is_of_proxy || matches!(request.status, 502 | 504);
                let topic = if is_passed_on { Topic::Connection } else { Topic::NoError };
                LastWords { excerpt: vec![text.clone()], text, topic, ..LastWords::default() }
            }
            Record::Error(error) | Record::Warning(error) => self.words(&Vec::from_iter(&error.lines), error.main),
            Record::Other(_) => LastWords::default(),
        }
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

fn records(entries: &[&LogEntry]) -> Vec<(crate::time::Time, Record)> {
    let (mut reader, mut records) = (RecordReader::default(), Vec::new());
    for entry in entries {
        reader.push(entry.at.unwrap_or_default(), entry.text.as_str(), |at, record| records.push((at, record)));
    }
    reader.finish(|at, record| records.push((at, record)));
    records
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::logs::{LogOrigin, StyledText};
    use crate::swarm::postmortem::PreviousLog;
    use crate::swarm::{Task, TaskState};
    use crate::time::Time;
    use crate::timeline::{ComparedTasks, ErrorOnset};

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

    fn read(lines: &[&str]) -> (Activity, Vec<LoggedError>) {
        let (entries, tail) = (entries(lines), LogTail::read(lines.to_vec(), &[], &[]));
        let activity = tail.activity(&Vec::from_iter(&entries), true);
        let errors = tail.errors(&Vec::from_iter(&entries), &activity);
        (activity, errors)
    }

    #[test]
    fn the_most_severe_error_that_recurs_comes_first() {
        let flask = [
            "ERROR in app: Exception on /pay [POST]",
            "Traceback (most recent call last):",
            "KeyError: 'tax'",
            "POST /pay 500",
        ];
        for (cycle, times, expected) in [
            (&["INFO job done", "ERROR order 17: no tax rate"][..], 3, Some("ERROR order 17: no tax rate")),
            (&["INFO GET / 200", "ERROR order 17: no tax rate"], 3, None),
            (&["ERROR order 17: no tax rate"], 2, None),
            (&["10.0.1.4 - - \"GET /?a=b HTTP/1.1\" 502 157"], 9, Some("GET / 502")),
            (&["\"GET / HTTP/1.1\" 200 502", "WARN slow query failed once"], 9, None),
            (&flask[2..], 3, Some("KeyError: 'tax'")),
        ] {
            let found = read(&cycle.repeat(times)).1.into_iter().find(LoggedError::recurs);
            assert_eq!(
                found.as_ref().map(|error| (&*error.words.text, error.count)),
                expected.map(|text| (text, times))
            );
        }
    }

    #[test]
    fn only_requests_to_the_same_path_end_its_errors() {
        for (later, quiet) in [("GET /up 200", 0), ("GET /pay 200", 9)] {
            let lines = [vec!["GET /pay 500"; 3], vec![later; 9]].concat();
            assert_eq!(read(&lines).1[0].quiet.as_secs(), quiet, "{later}");
        }
    }

    #[test]
    fn ids_and_times_make_no_other_kind() {
        let lines = [
            "[Fri Jan 01 23:59] ERROR tid=gnq mail to a@b 7 bounced",
            "[Sat Feb 02 00:01] ERROR tid=xkw mail to c@d 8 bounced",
        ];
        assert_eq!(read(&lines).1.iter().map(|error| error.count).collect::<Vec<_>>(), [2]);
    }

    #[test]
    fn logs_of_two_revisions_say_when_an_error_began() {
        use ErrorOnset::{Later, Older, PossiblyWithDeploy, WithDeploy};
        let (job, error, good, bad, health) =
            ("job 7 done", "ERROR no column", "GET /o/1 200", "GET /o/2 500", "GET /up 200");
        let log = |parts: &[(&'static str, usize)]| {
            parts.iter().flat_map(|(line, times)| vec![*line; *times]).collect::<Vec<_>>()
        };
        for (new, old, expected) in [
            (log(&[("ready", 1), (error, 9)]), log(&[(job, 60)]), WithDeploy),
            (log(&[("ready", 1), (error, 9)]), log(&[(job, 30), (error, 1), (job, 30)]), Older),
            (log(&[("ready", 1), (error, 9)]), log(&[(job, 3)]), PossiblyWithDeploy),
            (log(&[(job, 200), (error, 9)]), log(&[(job, 60)]), Later),
            (log(&[(error, 4), (job, 200), (error, 9)]), log(&[(job, 60)]), Later),
            (log(&[(health, 90), (bad, 9)]), log(&[(good, 60)]), WithDeploy),
            (log(&[(good, 200), (bad, 9)]), log(&[(good, 60)]), Later),
            (log(&[(bad, 9)]), log(&[(health, 60)]), PossiblyWithDeploy),
            (log(&[(job, 20), (error, 9)]), log(&[(job, 60)]), PossiblyWithDeploy),
            (log(&[("ready", 1), (error, 9)]), log(&[(error, 1), (job, 90)]), WithDeploy),
        ] {
            let task = sample::task("t", &sample::service("web", "r/web:1"), "a", TaskState::Running, 0);
            let task = Task { created: Some(Time(0)), since: Some(Time(0)), ..task };
            let (activity, mut errors) = read(&new);
            let tasks = ComparedTasks { first: &task, before: Some(&task) };
            assert_eq!(activity.past(&errors[0], &tasks, Some(&activity), None).before, PreviousLog::Unreadable);
            let past = activity.past(&errors[0], &tasks, Some(&activity), Some(&read(&old).0));
            errors[0].past = Some(past);
            assert_eq!(ErrorOnset::of(&errors[0]), expected, "{new:?} after {old:?}");
        }
    }
}
