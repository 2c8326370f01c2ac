//! Finds the telling line of a log: the error, and not the stack trace after it or the JSON around it.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use crate::swarm::host_names::{HostName, host_words, variable_words};
use crate::swarm::logs::LogEntry;
use crate::swarm::postmortem::{LastWords, OutputLine, Topic};
use crate::text::mask::Mask;
use crate::text::sanitize::without_middle;

/// The most bytes that are kept of the line; its middle goes.
const LENGTH: usize = 400;
/// The most lines of a task's output that are kept.
const OUTPUT: usize = 16;
/// The most lines before the end in which the error is looked for, not counting stack traces. An older one was survived.
const NEAR_THE_END: usize = 12;

/// How programs say that a host name did not resolve.
const UNRESOLVED: [&str; 13] = [
    "no such host",
    "bad address",
    "enotfound",
    "eai_again",
    "name or service not known",
    "name resolution",
    "not resolve",
    "unknownhost",
    "unknown host",
    "host not found",
    "translate host name",
    "getaddrinfo",
    "server misbehaving",
];
const PEER: [&str; 29] = [
    "connect",
    "econn",
    "refused",
    "reach",
    "timed out",
    "timeout",
    "no route",
    "dial ",
    "broken pipe",
    "reset by peer",
    "upstream",
    "unavailable",
    "bad gateway",
    "noauth",
    "wrongpass",
    "authenticat",
    "unauthorized",
    "access denied",
    "handshake",
    "sqlstate",
    "relation \"",
    "column ",
    "read only replica",
    "http error",
    "returned error",
    "responseerror",
    "replyerror",
    "gone away",
    "unknown command",
];
const MEMORY: [&str; 4] = ["out of memory", "outofmemory", "memoryerror", "cannot allocate memory"];

struct Patterns {
    trace: Regex,
    /// A line that only says that the program ends.
    farewell: Regex,
    fatal: Regex,
    error: Regex,
    /// A level at which a word such as "failed" is no error.
    chatter: Regex,
    /// A complaint after which the program says how it carries on.
    fallback: Regex,
    timestamp: Regex,
    /// A pair of the format logfmt.
    pair: Regex,
}

static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    Some(Patterns {
        trace: Regex::new(r"^(?:[ \t]|at |from |#[0-9]+ |goroutine [0-9]|created by |Traceback |During handling|The above exc|[Ss]tack ?(?:back)?trace|note: |Node\.js v|\[signal |[^ ]+\(.*\)$|[^[:alnum:]]*$)").ok()?,
        farewell: Regex::new(r"(?i-u)^npm (?:err|error)|^error command failed|exit(?:ed with)? (?:status|code)|failed to boot|^(?:[[:punct:] ]|fatal|error)*(?:exiting|shutting down|aborting|giving up)[.!]*$").ok()?,
        fatal: Regex::new(r"(?i-u)\b(?:fatal|panic|panicked|emerg|crit|critical)\b|^caused by|^[\w.]+(?:error|exception)\b").ok()?,
        error: Regex::new(r"(?i-u)(?:error|exception)\b|\b(?:err|fail|failed|failure|cannot|can't|could not|unable|denied|refused|invalid|missing|not found|no such|not set|bad|noauth|no space|segmentation)\b").ok()?,
        chatter: Regex::new(r"(?-u)\b(?:INFO|DEBUG|TRACE|NOTICE|WARN|WARNING|HINT|DETAIL)\b|\[(?:info|notice|warn)\]").ok()?,
        fallback: Regex::new(r"(?i-u)[,;.-] (?:using|will use|defaulting|falling back|assuming|ignoring|skipping|continuing)\b").ok()?,
        timestamp: Regex::new(r"^\[?[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[T ][0-9:.,]+(?:Z| UTC| ?[+-][0-9:]{4,5})?\]? +").ok()?,
        pair: Regex::new(r#"([[:word:]]+)=("(?:\\.|[^"\\])*"|[^ ]*)"#).ok()?,
    })
});

impl Patterns {
    /// Returns the level, the message and the error of a structured line.
    fn unwrapped(&self, line: &str) -> Option<String> {
        let fields: Value = if line.starts_with('{') {
            serde_json::from_str(line).ok()?
        } else if line.contains("level=") {
            let value = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
            self.pair.captures_iter(line).map(|pair| (pair[1].to_owned(), value(&pair[2]))).collect()
        } else {
            return None;
        };
        let field = |names: &[&str]| {
            names.iter().find_map(|name| fields[name].as_str().or(fields[name]["message"].as_str())?.lines().next())
        };
        // pino and bunyan number their levels.
        let level = match fields["level"].as_u64() {
            Some(60..) => "fatal",
            Some(50..) => "error",
            Some(_) => "info",
            None => field(&["level", "severity", "levelname", "lvl", "log.level", "@l"]).unwrap_or_default(),
        };
        let message = field(&["msg", "message", "Message", "event", "log", "@m"]);
        let mut parts: Vec<&str> =
            message.into_iter().chain(field(&["error", "err", "exception", "error.message"])).collect();
        parts.dedup();
        (!parts.is_empty()).then(|| format!("{} {}", level.to_uppercase(), parts.join(": ")).trim().to_owned())
    }

    fn is_trace(&self, line: &str) -> bool {
        self.trace.is_match(line) && !["ERROR", "FATAL"].iter().any(|level| line.trim_start().starts_with(level))
    }

    fn gravity(&self, line: &str) -> u8 {
        if self.chatter.is_match(line) || self.farewell.is_match(line) {
            0
        } else if self.fatal.is_match(line) {
            2
        } else {
            u8::from(self.error.is_match(line) && !self.fallback.is_match(line))
        }
    }
}

fn has_any(text: &str, parts: &[&str]) -> bool {
    let lower = text.to_lowercase();
    parts.iter().any(|part| lower.contains(part))
}

fn topic(text: &str) -> Topic {
    if has_any(text, &MEMORY) {
        Topic::Memory
    } else if has_any(text, &["no space left on device", "enospc"]) {
        Topic::Disk
    } else if has_any(text, &PEER) || has_any(text, &UNRESOLVED) {
        Topic::Peer
    } else {
        Topic::OtherError
    }
}

/// Returns whether a line of a log reports an error, as far as its beginning shows.
pub fn is_error(line: &str) -> bool {
    let Some(patterns) = PATTERNS.as_ref() else { return false };
    let line = &line[..line.floor_char_boundary(4 * LENGTH)];
    let unwrapped = patterns.unwrapped(line);
    let line = unwrapped.as_deref().unwrap_or(line);
    !patterns.is_trace(line)
        && !patterns.chatter.is_match(line)
        && (patterns.fatal.is_match(line) || patterns.error.is_match(line))
}

fn masked(mask: &mut Mask<'_>, line: &str) -> String {
    let without_values = mask.apply(line);
    without_middle(mask.take_passwords(&[without_values]).concat(), LENGTH)
}

/// Returns the end of the log of a task with these variables (`NAME=value`) and this command.
pub fn last_output(log: &[&LogEntry], variables: &[String], command: &[String]) -> Vec<OutputLine> {
    let mut mask = Mask::new(variables, command);
    let mut output = Vec::new();
    for line in &log[log.len().saturating_sub(OUTPUT)..] {
        let text = line.text.as_str();
        output.push(OutputLine { at: line.at, text: masked(&mut mask, text), is_error: is_error(text) });
    }
    output
}

impl LastWords {
    /// Chooses them among the last lines of a task with these variables (`NAME=value`) and this command.
    pub fn find(lines: &[&str], variables: &[String], command: &[String]) -> Option<Self> {
        let patterns = PATTERNS.as_ref()?;
        let mut said: Vec<String> = Vec::new();
        for line in lines {
            if patterns.is_trace(line) {
                continue;
            }
            let line =
                patterns.unwrapped(line).unwrap_or_else(|| patterns.timestamp.replace(line.trim(), "").into_owned());
            match said.last_mut() {
                // A Rust program's panic has its message on the next line, as have many others.
                Some(last) if last.ends_with(':') && patterns.gravity(last) > 0 => *last = format!("{last} {line}"),
                _ => said.push(line),
            }
        }
        if said.is_empty() {
            said.push((*lines.iter().rfind(|line| !line.trim().is_empty())?).to_owned());
        }
        let said = &said[said.len().saturating_sub(NEAR_THE_END)..];
        let (at, line) = said.iter().enumerate().max_by_key(|(_, line)| patterns.gravity(line))?;
        let is_error = patterns.gravity(line) > 0
            || (topic(line) != Topic::OtherError && !has_any(line, &["connected", "connections"]));
        // "FATAL giving up" says less than the error before it.
        let before = said[..at].last().filter(|before| patterns.gravity(before) > 0);
        let context = if is_error { format!("{} {line}", before.map_or("", String::as_str)) } else { String::new() };
        let words: Vec<&str> = host_words(&context).map(|word| word.text).collect();

        let mut mask = Mask::new(variables, command);
        let text = masked(&mut mask, line);
        let mut named = Vec::new();
        for entry in variables {
            let (name, value) = entry.split_once('=').unwrap_or((entry, ""));
            let has_host = variable_words(entry).any(|word| word.is_address && words.contains(&word.text));
            if has_host || words.contains(&name) || (value.len() > 3 && context.contains(value)) {
                named.push(name.to_owned());
            }
        }
        let unresolved =
            if has_any(&context, &UNRESOLVED) { unresolved(&context, variables, command) } else { Vec::new() };
        Some(Self {
            text,
            topic: if is_error { topic(&context) } else { Topic::NoError },
            hosts: words.into_iter().collect(),
            variables: named,
            unresolved: unresolved.into_iter().map(|host| (HostName::of(host), mask.apply(host))).collect(),
        })
    }
}

/// Returns the hosts of which an error may say that they did not resolve, as far as the swarm would answer for them.
fn unresolved<'a>(error: &'a str, variables: &'a [String], command: &'a [String]) -> Vec<&'a str> {
    let of_spec = variables
        .iter()
        .flat_map(|entry| variable_words(entry))
        .chain(command.iter().flat_map(|word| host_words(word)));
    let addresses = of_spec.chain(host_words(error)).filter(|word| word.is_address).map(|word| word.text);
    let mut hosts: Vec<&str> =
        addresses.filter(|host| host.starts_with(char::is_alphabetic) && *host != "localhost").collect();
    let is_named = |host: &&str| host_words(error).any(|word| word.text == *host);
    // Python does not say which name it was.
    if hosts.iter().any(is_named) {
        hosts.retain(is_named);
    }
    hosts.retain(|host| !host.contains('.'));
    hosts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_count_as_errors() {
        for (line, wanted) in [
            ("FATAL giving up", true),
            (r#"{"level":50,"msg":"no luck"}"#, true),
            (r#"{"level":"info","msg":"0 failed"}"#, false),
            ("    at Socket.onError (client.js:88)", false),
            ("listening on :80", false),
        ] {
            assert_eq!(is_error(line), wanted, "{line}");
        }
    }

    #[test]
    fn each_line_of_the_last_output_is_masked() {
        use crate::swarm::logs::{LogOrigin, LoggedTask, StyledText};
        let task = LoggedTask::default();
        let line = LogEntry {
            at: None,
            task: task.into(),
            origin: LogOrigin::Out,
            text: StyledText::read("using hunter22 at pg://u:from-a-file@db/x"),
        };
        let texts: Vec<_> =
            last_output(&[&line; 20], &["PW=hunter22".to_owned()], &[]).into_iter().map(|line| line.text).collect();
        assert_eq!(texts, ["using $PW at pg://u:***@db/x"; OUTPUT]);
    }

    fn last_words(log: &str, variables: &[&str]) -> LastWords {
        let variables: Vec<String> = variables.iter().map(ToString::to_string).collect();
        LastWords::find(&log.lines().collect::<Vec<_>>(), &variables, &[]).unwrap()
    }

    #[test]
    fn the_error_is_chosen_and_not_what_surrounds_it() {
        for (log, telling) in [
            (
                "up\npanic: nil map\n\ngoroutine 1 [running]:\nmain.fail(0x1)\n /app/error.go:9 +0x1d\nexit status 2",
                "panic: nil map",
            ),
            (
                "Traceback (most recent call last):\n  File \"a.py\", line 1\n    raise Error\nKeyError: 'X'",
                "KeyError: 'X'",
            ),
            (
                "Error: connect ECONNREFUSED\n    at f (net:1) {\n  errno: -111\n}\nNode.js v20\nnpm ERR! failed",
                "Error: connect ECONNREFUSED",
            ),
            (
                "a.BeanException: b\n at a.B(B.java:1)\nCaused by: a.IOException: c\n ... 9 more",
                "Caused by: a.IOException: c",
            ),
            (
                "thread 'main' panicked at a.rs:1:1:\nno port\nnote: run with it",
                "thread 'main' panicked at a.rs:1:1: no port",
            ),
            (
                "{\"level\":60,\"msg\":\"no cache\",\"err\":{\"message\":\"EOF\"}}\n{\"level\":30,\"msg\":\"0 failed\"}",
                "FATAL no cache: EOF",
            ),
            ("ts=1 level=error msg=\"no cache\" err=EOF\nbye", "ERROR no cache: EOF"),
            ("2026-01-01 10:00:00.123 UTC FATAL: old files\nHINT: this cannot work", "FATAL: old files"),
            ("ERROR disk gone\nFATAL: exiting", "ERROR disk gone"),
            ("starting\nlistening", "listening"),
        ] {
            assert_eq!(last_words(log, &[]).text, telling);
        }
        assert_eq!(LastWords::find(&["", " "], &[], &[]), None);
    }

    #[test]
    fn values_and_passwords_are_hidden_and_a_long_line_keeps_its_end() {
        let found = last_words("FATAL hunter22 fails at pg://u:from-a-file@db/x", &["PW=hunter22"]);
        assert_eq!(
            (found.text.as_str(), &found.variables[..]),
            ("FATAL $PW fails at pg://u:***@db/x", &["PW".to_owned()][..])
        );
        let long = last_words(&format!("error {}: the cause", "é".repeat(2000)), &[]).text;
        assert!(long.len() < 2 * LENGTH && long.ends_with(": the cause"));
    }

    #[test]
    fn a_password_is_hidden_in_the_middle_of_a_line() {
        for (line, password) in [
            ("ERROR 401, sent Authorization: *** again", "Bearer abc.def"),
            ("ERROR request failed; authorization=***", "Token dXNlcg=="),
            ("ERROR cannot open app:***@tcp(mysql:3306)/db", "s3c/r@t"),
            ("ERROR cannot open app:***@db:5432", "s3cret"),
            ("ERROR expired: ***", "eyJhbGc.eyJzdWI.c2ln"),
            ("ERROR no such image r.io/app:1@sha256:12ab", ""),
        ] {
            assert_eq!(last_words(&line.replace("***", password), &[]).text, line);
        }
    }

    #[test]
    fn only_a_name_of_the_swarm_counts_as_unresolved() {
        let hosts = |log| last_words(log, &["A=http://cache:1", "B=https://pay.example"]).unresolved;
        assert_eq!(hosts("socket.gaierror: Name or service not known")[0].1, "cache");
        let script = ["wget http://$ip:1/ http://${other}:2/".to_owned()];
        assert!(LastWords::find(&["wget: bad address '1:2:3'"], &[], &script).unwrap().unresolved.is_empty());
        assert!(hosts("error: lookup pay.example: no such host").is_empty());
    }
}
