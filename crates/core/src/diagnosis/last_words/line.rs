//! What one line of a log is, by its shape: a frame of a stack trace, a level, an exception, or a notice that the program ends.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::access::{self, Request};

/// The most bytes of a line that are looked at.
const READ: usize = 4000;
/// The most bytes of a field that is shown beside the message of a structured line.
const FIELD: usize = 80;
/// The fields that loggers add to every line.
const OF_LOGGER: &str = "level lvl s @l time ts t @t timestamp @timestamp pid hostname v caller logger";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    /// It only says that the program ends, or where to read more.
    ExitNotice,
    /// Its level is below that of an error, or it says how the program carries on.
    Harmless,
    Plain,
    /// It has no level, but the words of an error.
    Complaint,
    Error,
    /// A fatal level, or an exception.
    Fatal,
}

/// A line that is not part of a stack trace or a usage text.
#[derive(Clone, Debug)]
pub(super) struct Line {
    /// Without its time, and without the wrapper of a structured log.
    pub text: String,
    /// The other fields of a structured line, each after a blank. They are shown, and not interpreted.
    pub fields: String,
    pub severity: Severity,
    /// Set if it has a time or a level, so that it does not continue the line before it.
    pub begins_record: bool,
    /// Set if it has words that say what is wrong, whatever its level.
    pub has_cause: bool,
    pub request: Option<Request>,
}

impl Line {
    pub fn is_error(&self) -> bool {
        self.severity >= Severity::Complaint
    }

    pub(super) fn is_indented(&self) -> bool {
        self.text.starts_with(' ')
    }

    /// Returns what repetitions of a line have in common.
    pub fn pattern(&self) -> String {
        let words = self.text.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
        words.collect::<Vec<_>>().join(" ")
    }
}

struct Patterns {
    frame: Regex,
    exception: Regex,
    /// An exception behind a level or other words.
    inner_exception: Regex,
    /// The first group that matches says which level it is.
    level: Regex,
    complaint: Regex,
    /// Words that say what is wrong, where others only say that something is.
    cause: Regex,
    exit_notice: Regex,
    /// It says where to read more.
    pointer: Regex,
    /// A complaint after which the program says how it carries on.
    fallback: Regex,
    timestamp: Regex,
    /// A pair of the format logfmt.
    pair: Regex,
}

const CAUSE: &str = r"cannot|can't|could not|couldn't|unable|denied|refused|invalid|missing|unknown|unrecognized|unexpected|unreachable|unauthorized|undefined|unbound|timed out|timeout|no such|no space|out of memory|in use|already exists|segmentation|noauth|bad|must be|is required|not (?:found|set|defined|exist|empty|permitted|allowed|supported|writable|known)";
const FATAL: &str = "fatal|panic|emerg|emergency|alert|crit|critical|ftl";
const ERROR: &str = "error|err|severe|fail";
const LOW: &str = "info|inf|debug|dbg|dbug|trace|notice|note|warn|warning|wrn|system|deprecated";

static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    let frames = [
        r#"^\s+(?:at |from \S+:[0-9]|File "|\.\.\. [0-9]+ |[0-9]+: )"#,
        r"^(?:at \S|from \S+:[0-9]|#[0-9]+ |[0-9]+: 0x|goroutine [0-9]|created by |\[signal |\S+\(.*\)$|\S+/\S+:[0-9]+$|[│╭╰])",
        r"^(?:Traceback |During handling|The above exc|note: run with|Node\.js v|Require stack|[Uu]sage(?: of .*)?:|(?:Flags|Options):$)",
        r"(?i-u)^[[:punct:] ]*(?:[a-z]+ )?(?:stack ?(?:back)?trace|last few GCs)[[:punct:] ]*$",
    ];
    // In capitals or brackets anywhere, and otherwise as one of the first words, before a colon.
    let level = |words: &str, letter: &str| {
        let capitals = words.to_uppercase();
        format!(
            r"(\b(?:{capitals})\b|(?i:\[ ?(?:\w+:)?(?:{words}) ?\]|^(?:[\w./-]+:? ){{0,2}}(?:{words})(?: error)?:)|^[{letter}][0-9]{{4}} )"
        )
    };
    Some(Patterns {
        frame: Regex::new(&frames.map(|frame| format!("(?:{frame})")).join("|")).ok()?,
        exception: Regex::new(concat!(
            r"(?-u)^\s*(?:Caused by: |\[cause\]: |---> |\*\* \(|Unhandled exception|Exception in thread|thread '[ -~]*panicked",
            r"|[\w.$\\:]*(?:Error|Exception)(?:: |:?$| \[)|[a-z_][\w.]*\.[A-Z]\w+: )|\([\w:]*(?:Error|Exception)\)$"
        ))
        .ok()?,
        inner_exception: Regex::new(r"(?-u)\b[A-Z]\w*(?:Error|Exception): |: [A-Z]\w+(?:::[A-Z]\w+)+: ").ok()?,
        level: Regex::new(&format!("(?-u){}|{}|{}|(^npm (?:error|ERR!))", level(FATAL, "F"), level(ERROR, "E"), level(LOW, "IW"))).ok()?,
        complaint: Regex::new(r"(?i-u)(?:error|exception)\b|\b(?:err|fatal|fail|failed|failure)\b").ok()?,
        cause: Regex::new(&format!(r"(?i-u)\b(?:{CAUSE})\b")).ok()?,
        exit_notice: Regex::new(concat!(
            r"(?i-u)\b(?:exit(?:ed|ing)?|shut(?:ting)? ?down|stopp(?:ing|ed)|terminat(?:ing|ed)|abort(?:ing|ed)?$|giving up|gave up|bye|cleaning up",
            r"|failed to boot|(?:startup|initialization|command|run) failed[[:punct:] ]*$|elifecycle)"
        ))
        .ok()?,
        pointer: Regex::new(r"(?i-u)^(?:npm [[:word:]!]+)?[ (]*(?:a complete log of|for (?:help|further|more)|background on this)").ok()?,
        fallback: Regex::new(r"(?i-u)[,;.-] (?:using|will use|defaulting|falling back|assuming|ignoring|skipping|continuing)\b").ok()?,
        timestamp: Regex::new(concat!(
            r"^\[?(?:[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}|[0-9]{2}[- /][A-Z][a-z]{2}[- /][0-9]{4})[T :]+[0-9]+:[0-9:.,]+",
            r"(?:Z| UTC| GMT| ?[+-][0-9:]{4,5})?\]?[ :]+"
        ))
        .ok()?,
        pair: Regex::new(r#"([[:word:]]+)=("(?:\\.|[^"\\])*"|[^ ]*)"#).ok()?,
    })
});

impl Patterns {
    /// Returns the level, the message and the error of a structured line, and apart from them its other fields.
    fn unwrapped(&self, line: &str) -> Option<(String, String)> {
        let fields: Value = if line.starts_with('{') {
            serde_json::from_str(line).ok()?
        } else if line.contains("level=") {
            let value = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
            self.pair.captures_iter(line).map(|pair| (pair[1].to_owned(), value(&pair[2]))).collect()
        } else {
            return None;
        };
        let field = |paths: &[&str]| {
            let values = paths.iter().filter_map(|path| fields.pointer(&format!("/{path}")));
            values.filter_map(|value| value.as_str().or(value["message"].as_str())).find(|text| !text.is_empty())
        };
        // pino and bunyan number their levels, and MongoDB has letters.
        let level = field(&["level", "severity", "levelname", "lvl", "log.level", "LogLevel", "@l", "s"]);
        let level = match (fields["level"].as_u64(), level.unwrap_or_default()) {
            (Some(60..), _) | (_, "F") => "fatal",
            (Some(50..), _) | (_, "E") => "error",
            (Some(_), _) | (_, "I" | "W" | "Information") => "info",
            (None, level) => level,
        };
        let message = field(&["msg", "message", "Message", "event", "log", "@m"]);
        let error = field(&["error", "err", "exception", "exc_info", "Exception", "error.message", "attr/error"]);
        // Of a whole stack trace, the line that is no frame.
        let told = |text: &str| {
            text.lines().find(|line| !line.starts_with([' ', '\t']) && !self.frame.is_match(line)).map(str::to_owned)
        };
        let mut parts: Vec<String> = message.into_iter().chain(error).filter_map(told).collect();
        parts.dedup();
        let others = fields.as_object()?.iter().filter_map(|(name, value)| {
            let word = value.as_str().filter(|text| !text.contains(char::is_whitespace));
            let shown = word.map_or_else(|| value.to_string(), str::to_owned);
            let is_told = [Some(level), message, error].into_iter().flatten().any(|text| value == text)
                || OF_LOGGER.split(' ').any(|known| known == name);
            (!is_told && !value.is_object() && shown.len() <= FIELD).then(|| format!(" {name}={shown}"))
        });
        let text = format!("{} {}", level.to_uppercase(), parts.join(": "));
        (!parts.is_empty()).then(|| (text.trim().to_owned(), others.collect()))
    }

    /// Returns the severity that the level of a line gives it.
    fn level(&self, text: &str) -> Option<Severity> {
        let found = self.level.captures(&text[..text.floor_char_boundary(80)])?;
        let levels = [Severity::Fatal, Severity::Error, Severity::Harmless, Severity::Complaint];
        levels.into_iter().zip(found.iter().skip(1)).find_map(|(level, group)| group.map(|_| level))
    }

    fn line(&self, raw: &str) -> Line {
        let unwrapped = self.unwrapped(raw);
        let time = timestamp_length(raw);
        let (text, fields) =
            unwrapped.unwrap_or_else(|| (raw[time..raw.floor_char_boundary(READ)].to_owned(), String::new()));
        let is_exception = self.exception.is_match(&text);
        // Indented text quotes things, such as the fields of an error.
        let level = self.level(&text).filter(|_| !text.starts_with(' '));
        let has_cause = self.cause.is_match(&text);
        let request = access::read(&raw[..raw.floor_char_boundary(READ)]);
        let is_access = request.as_ref().is_some_and(|request| !request.target.is_empty());
        let severity = match level {
            _ if is_exception => Severity::Fatal,
            // The words of a path say nothing.
            None | Some(Severity::Harmless) if is_access => level.unwrap_or(Severity::Plain),
            _ if self.pointer.is_match(&text) => Severity::ExitNotice,
            _ if !has_cause && self.exit_notice.is_match(&text) => Severity::ExitNotice,
            Some(Severity::Fatal) => Severity::Fatal,
            _ if self.fallback.is_match(&text) => Severity::Harmless,
            Some(Severity::Harmless) if self.inner_exception.is_match(&text) => Severity::Error,
            Some(Severity::Complaint) if !has_cause => Severity::Plain,
            Some(level) => level,
            None if has_cause || self.complaint.is_match(&text) => Severity::Complaint,
            None => Severity::Plain,
        };
        Line { begins_record: time > 0 || level.is_some() || is_exception, text, fields, severity, has_cause, request }
    }
}

/// Reads lines. A frame, a usage text and a line without words give `None`, and so does a piece of a value that is printed over
/// several lines: that joins the error which opened its bracket.
pub(super) fn read(raw: &[&str]) -> Vec<Option<Line>> {
    let Some(patterns) = PATTERNS.as_ref() else { return vec![None; raw.len()] };
    // The log may have been cut within a trace.
    let mut is_in_trace = raw.len() > 1;
    let mut lines: Vec<Option<Line>> = Vec::with_capacity(raw.len());
    let mut opener: Option<usize> = None;
    for raw in raw.iter().map(|raw| raw.trim_end()) {
        let start = &raw[..raw.floor_char_boundary(READ)];
        opener = opener.filter(|_| raw.starts_with([' ', '\t', ']', '}']) && !patterns.frame.is_match(start));
        if let Some(line) = opener.and_then(|at| lines[at].as_mut()).filter(|line| line.text.len() < READ) {
            line.text.extend([" ", start.trim_start()]);
            opener = opener.filter(|_| !raw.starts_with([']', '}']));
            lines.push(None);
            continue;
        }
        if !raw.contains(char::is_alphanumeric) {
            lines.push(None);
            continue;
        }
        // Source code and the fields of an error stand indented below a frame.
        let is_frame = (is_in_trace && raw.starts_with([' ', '\t'])) || patterns.frame.is_match(start);
        is_in_trace = is_frame && !patterns.exception.is_match(start);
        let mut line = (!is_in_trace).then(|| patterns.line(raw));
        // Some loggers write the message below its level.
        if let Some((line, Some(above))) = line.as_mut().zip(lines.last())
            && line.is_indented()
            && above.severity == Severity::Harmless
        {
            line.severity = line.severity.min(Severity::Harmless);
        }
        opener = (line.as_ref().is_some_and(Line::is_error) && raw.ends_with(['[', '{'])).then_some(lines.len());
        lines.push(line);
    }
    lines
}

/// Returns whether a line of a log reports an error, as far as it shows that by itself.
pub fn is_error(line: &str) -> bool {
    let has_level = |line: &Line| PATTERNS.as_ref().and_then(|all| all.level(&line.text)) >= Some(Severity::Error);
    let read = read(&[&line[..line.floor_char_boundary(READ)]]).pop().flatten();
    read.is_some_and(|line| line.is_error() || (line.severity == Severity::ExitNotice && has_level(&line)))
}

/// Returns a line of JSON as its level, its message and its short fields; `None` for any other line.
pub fn json_message(line: &str) -> Option<String> {
    if !line.starts_with('{') {
        return None;
    }
    let (text, fields) = PATTERNS.as_ref()?.unwrapped(line)?;
    Some(format!("{text} {fields}").trim_end().to_owned())
}

/// Returns the length of the time with which a program begins a line.
pub fn timestamp_length(line: &str) -> usize {
    let time = PATTERNS.as_ref().and_then(|patterns| patterns.timestamp.find(line));
    // Its bracket may hold the level too.
    time.filter(|time| line.starts_with('[') == time.as_str().contains(']')).map_or(0, |time| time.end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shape_of_a_line_gives_its_severity() {
        use Severity::{Complaint, Error, ExitNotice, Fatal, Harmless, Plain};
        for (line, expected) in [
            ("KeyError: 'X'", Some(Fatal)),
            ("psycopg2.errors.UndefinedColumn: column \"total\" does not exist", Some(Fatal)),
            ("app.rb:3:in `run': undefined method `x' for nil (NoMethodError)", Some(Fatal)),
            ("PHP Fatal error:  Uncaught Error: x", Some(Fatal)),
            ("F1230 04:48:53.1 1 main.go:9] no config", Some(Fatal)),
            ("2026/12/30 04:49:00 [emerg] 2#2: no port", Some(Fatal)),
            ("FATAL cannot reach db, exiting", Some(Fatal)),
            ("psql: error: connection to server failed: FATAL: no", Some(Error)),
            (r#"{"level":50,"msg":"no luck"}"#, Some(Error)),
            ("dial tcp 10.0.1.2:5433: connect: connection refused", Some(Complaint)),
            ("listening on :8080", Some(Plain)),
            ("pid=1 tid=gnq WARN: NoMethodError: undefined method update_all", Some(Error)),
            ("pid=1 tid=gnq WARN: Sequel::NoMatchingRow: no row", Some(Error)),
            (r#"{"level":"warn","msg":"job raised","error":"TypeError: x is null"}"#, Some(Error)),
            (r#"10.0.1.4 - - "GET /error/missing HTTP/1.1" 200 30"#, Some(Plain)),
            (r#"{"level":"info","msg":"0 failed"}"#, Some(Harmless)),
            ("WARN request failed with ERROR, will retry", Some(Harmless)),
            ("error loading .env file, using the environment", Some(Harmless)),
            ("[ERROR] Worker (pid:5) exited with code 3.", Some(ExitNotice)),
            ("FATAL giving up", Some(ExitNotice)),
            ("    at handleError (app.js:1)", None),
            ("}", None),
        ] {
            assert_eq!(read(&[line])[0].as_ref().map(|line| line.severity), expected, "{line}");
        }
        assert!(is_error("FATAL giving up") && !is_error("INFO shutting down"));
    }
}
