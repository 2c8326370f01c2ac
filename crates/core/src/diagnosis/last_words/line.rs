//! Parses and classifies single log lines: stack frames, messages with a level, exceptions, and notices that the
//! program is exiting.
//!
//! Start at [`LineReader::read`], which returns a [`Message`] with what a line states explicitly. [`Message::line`]
//! adds a [`Relevance`], which also depends on the line's wording.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

use super::access::{self, AccessLogRequest};
use super::fields::LogFields;
use super::level::{self, LogLevel};

/// The maximum number of bytes of a log message that are examined.
const READ: usize = 4000;

/// How well a log line explains why a program exited, from least to most informative.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relevance {
    /// The line only announces that the program is exiting, or where to find more information.
    ExitNotice,
    /// The line's level is below error, or the line describes how the program carries on.
    Harmless,
    Plain,
    /// The line has no level, but contains words such as "failed" or "refused".
    Complaint,
    Error,
    /// The line has a fatal level, or is an exception.
    Fatal,
}

/// What a log line states explicitly, such as its level. Nothing here is guessed from the wording.
pub(super) struct Message<'a> {
    /// The message, without the timestamp and without the wrapper of a structured log.
    pub text: Cow<'a, str>,
    pub level: Option<LogLevel>,
    pub request: Option<AccessLogRequest>,
    /// True if the line looks like the start of an exception, and has no level that contradicts that.
    pub is_exception: bool,
    has_time: bool,
    fields: Option<LogFields>,
    /// The JSON that some loggers append to a message, or an empty string.
    context: &'a str,
}

impl Message<'_> {
    /// True if the line has a timestamp, a level, fields or a request, and so does not continue the previous line.
    pub fn has_header(&self) -> bool {
        self.has_time || self.fields.is_some() || self.request.is_some() || (self.level.is_some() && !self.is_exception)
    }

    /// Returns the method and path if the line logs the arrival of an HTTP request. `raw` is the unparsed line.
    pub(super) fn arrival(&self, raw: &str) -> Option<String> {
        self.fields.as_ref().map_or_else(|| access::arrival_in_text(raw), access::arrival_in_fields)
    }

    pub(super) fn request_id(&self, raw: &str) -> Option<String> {
        self.fields.as_ref().map_or_else(|| access::id_in_text(raw), access::id_in_fields)
    }

    pub(super) fn has_trace(&self) -> bool {
        self.fields.as_ref().is_some_and(LogFields::has_trace)
    }

    /// True if the line mentions an exception class after a level or other words.
    pub(super) fn names_exception(&self) -> bool {
        matches(|all| &all.inner_exception, &self.text) || matches(|all| &all.inner_exception, self.context)
    }

    /// True if the line contains words that suggest an error, such as "failed" or "refused".
    pub(super) fn complains(&self) -> bool {
        matches(|all| &all.complaint, &self.text) || self.has_cause()
    }

    /// True if the line explains why a request failed, and does not just repeat the request and its status.
    pub(super) fn explains_status(&self, request: &AccessLogRequest) -> bool {
        let own_words = self.text.replace(&request.target, "");
        let after_status = own_words.split_once(&request.status.to_string()).map_or("", |(_, rest)| rest);
        // The name of an HTTP status has at most three words.
        let is_sentence = after_status.split(' ').filter(|word| word.starts_with(char::is_alphabetic)).count() > 3;
        self.level >= Some(LogLevel::Error) && (is_sentence || matches(|all| &all.cause, &own_words))
    }

    fn has_cause(&self) -> bool {
        matches(|all| &all.cause, &self.text)
    }

    pub fn line(&self) -> Line {
        let text = &*self.text;
        let has_cause = self.has_cause();
        let is_exception = self.is_exception || (self.level.is_none() && matches(|all| &all.class, text));
        let is_access = self.request.as_ref().is_some_and(|request| !request.target.is_empty());
        let is_low = matches!(self.level, Some(LogLevel::Debug | LogLevel::Low));
        let is_of_npm = text.starts_with("npm error") || text.starts_with("npm ERR!");
        let severity = match self.level {
            _ if is_exception => Relevance::Fatal,
            // Words in a request's path do not indicate an error.
            None if is_access => Relevance::Plain,
            _ if is_access && is_low => Relevance::Harmless,
            _ if matches(|all| &all.pointer, text) => Relevance::ExitNotice,
            _ if !has_cause && matches(|all| &all.exit_notice, text) => Relevance::ExitNotice,
            Some(LogLevel::Fatal) => Relevance::Fatal,
            _ if matches(|all| &all.fallback, text) => Relevance::Harmless,
            _ if is_low && matches(|all| &all.inner_exception, text) => Relevance::Error,
            _ if is_low => Relevance::Harmless,
            _ if is_of_npm && !has_cause => Relevance::Plain,
            Some(_) if !is_of_npm => Relevance::Error,
            _ if self.complains() => Relevance::Complaint,
            _ => Relevance::Plain,
        };
        Line {
            text: text.to_owned(),
            fields: self.fields.as_ref().map_or_else(|| self.context.to_owned(), LogFields::others),
            severity,
            begins_record: self.has_time || self.level.is_some() || is_exception || is_of_npm,
            has_cause,
        }
    }
}

/// A classified log line that is not part of a stack trace or a usage text.
#[derive(Clone, Debug)]
pub(super) struct Line {
    /// The message, without the timestamp and without the wrapper of a structured log.
    pub text: String,
    /// The other fields of a structured line, each preceded by a space. They are shown, but not interpreted.
    pub fields: String,
    pub severity: Relevance,
    /// True if the line starts a new log record instead of continuing the previous line, for example because it has a
    /// timestamp or a level.
    pub begins_record: bool,
    /// True if the line contains words that name a problem, such as "denied" or "timeout", whatever its level.
    pub has_cause: bool,
}

impl Line {
    pub fn is_error(&self) -> bool {
        self.severity >= Relevance::Complaint
    }

    pub(super) fn is_indented(&self) -> bool {
        self.text.starts_with(' ')
    }

    /// Returns the line without the words that contain digits, so that repetitions of a message compare equal.
    pub fn pattern(&self) -> String {
        let words = self.text.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
        words.collect::<Vec<_>>().join(" ")
    }
}

struct LinePatterns {
    frame: Regex,
    /// Matches a Go function name, which counts as a frame only inside a stack trace.
    function: Regex,
    exception: Regex,
    /// Matches any class name with its module, such as `app.errors.Broken: `. Logger names look the same, so a match
    /// counts as an exception only in a line without a level.
    class: Regex,
    /// Matches an exception that follows a level or other words.
    inner_exception: Regex,
    complaint: Regex,
    /// Matches words that name a specific problem, such as "denied", as opposed to general words such as "failed".
    cause: Regex,
    exit_notice: Regex,
    /// Matches a line that only points to more information, such as npm's "A complete log of …".
    pointer: Regex,
    /// Matches the part of an error that describes how the program carries on, such as ", falling back".
    fallback: Regex,
    timestamp: Regex,
    /// Matches the prefix that php-fpm puts before a script's output.
    wrapper: Regex,
}

const CAUSE: &str = r"cannot|can't|could not|couldn't|unable|denied|refused|invalid|missing|unknown|unrecognized|unexpected|unreachable|unauthorized|undefined|unbound|timed out|timeout|no such|no space|out of memory|in use|already exists|segmentation|noauth|bad|must be|is required|not (?:found|set|defined|exist|empty|permitted|allowed|supported|writable|known)";

static PATTERNS: LazyLock<Option<LinePatterns>> = LazyLock::new(|| {
    let frames = [
        r#"^\s+(?:at |from \S+:[0-9]|File "|\.\.\. [0-9]+ |[0-9]+: |(?:\(\S+ \S+\) )?\S+\.[a-z]+:[0-9]+(?:$|: \S+$| \+0x))"#,
        r"^(?:at \S|from \S+:[0-9]|#[0-9]+ |[0-9]+: 0x|goroutine [0-9]|created by |\[signal |\S+\(.*\)$|\S+/\S+:[0-9]+$|[│╭╰])",
        r"^(?:Traceback |During handling|The above exc|note: run with|Node\.js v|Require stack|[Uu]sage(?: of .*)?:|(?:Flags|Options):$)",
        r"(?i-u)^[[:punct:] ]*(?:[a-z]+ )?(?:stack ?(?:back)?trace(?:back)?|last few GCs)[[:punct:] ]*$",
        r"^\[previous exception\] |\S:[0-9]+:in [`'][^']*'$",
    ];
    Some(LinePatterns {
        frame: Regex::new(&frames.map(|frame| format!("(?:{frame})")).join("|")).ok()?,
        function: Regex::new(r"^(?:main|runtime|\S+/\S+)\.\S+$").ok()?,
        exception: Regex::new(concat!(
            r"(?-u)^[ \t|]*(?:Caused by: |\[cause\]: |---> |\*\* \(|Unhandled exception|Exception in thread|thread '[ -~]*panicked",
            r"|[\w.$\\:]*(?:Error|Exception)(?:: |:?$| \[)|(?:\[[\w.-]+\] +)*[A-Z]\w+(?:::\w+|Error)+ \([ -~]*\):$)",
            r"|\([\w:]*(?:Error|Exception)\)$"
        ))
        .ok()?,
        class: Regex::new(r"(?-u)^\s*[a-z_][\w.]*\.[A-Z]\w+: ").ok()?,
        inner_exception: Regex::new(r"(?-u)\b[A-Z]\w*(?:Error|Exception)(?:: |\(code)|: [A-Z]\w+(?:::[A-Z]\w+)+: ").ok()?,
        complaint: Regex::new(r"(?i-u)(?:error|exception)\b|\b(?:err|fatal|panic|fail|failed|failure)\b").ok()?,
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
        wrapper: Regex::new(r#"^(?:NOTICE: PHP message: |WARNING: \[pool \S+\] child [0-9]+ said into std(?:err|out): ")+"#).ok()?,
    })
});

fn matches(pattern: impl Fn(&LinePatterns) -> &Regex, text: &str) -> bool {
    PATTERNS.as_ref().is_some_and(|all| pattern(all).is_match(text))
}

fn start(text: &str) -> &str {
    &text[..text.floor_char_boundary(READ)]
}

/// Joins the level, the message and the error of a structured log line into plain text.
fn unwrapped(fields: &LogFields) -> Option<String> {
    // If a field holds a whole stack trace, use the first line that is not a frame.
    fn told(text: &str) -> Option<&str> {
        text.lines().map(start).find(|line| !is_stack_frame(line))
    }
    let mut parts: Vec<&str> = fields.message().into_iter().chain(fields.error()).filter_map(told).collect();
    parts.dedup();
    let level = fields.level().map_or_default(|(_, word)| word);
    (!parts.is_empty()).then(|| format!("{level} {}", parts.join(": ")).trim().to_owned())
}

impl<'a> Message<'a> {
    fn of(raw: &'a str) -> Self {
        let time = timestamp_length(raw);
        let wrapper = PATTERNS.as_ref().and_then(|all| all.wrapper.find(&raw[time..])).map_or(0, |found| found.end());
        let whole = &raw[time + wrapper..];
        let has_time = time + wrapper > 0;
        let whole = if wrapper > 0 { &whole[timestamp_length(whole)..] } else { whole };
        if let Some(fields) = LogFields::of(whole) {
            let text = unwrapped(&fields).map_or(Cow::Borrowed(start(whole)), Cow::Owned);
            let level = fields.level().map(|(level, _)| level).or_else(|| Some(level::stated(&text)?.level));
            let is_exception = level.is_none() && matches(|all| &all.exception, &text);
            let request = access::of_fields(&fields);
            return Self { text, level, request, is_exception, has_time, fields: Some(fields), context: "" };
        }

        let request = access::of_text(whole);
        // Indented text is quoted material, such as the fields of an error, so a level in it does not count.
        let stated = level::stated(whole).filter(|_| !whole.starts_with(' '));
        let text = start(&whole[stated.map_or(0, |stated| stated.prefix)..]);
        let level = stated.map(|stated| stated.level);
        let context = text.find(" {\"").filter(|_| level.is_some()).unwrap_or(text.len());
        let (text, context) = text.split_at(context);
        let is_low = matches!(level, Some(LogLevel::Debug | LogLevel::Low));
        let is_exception = !is_low && request.is_none() && matches(|all| &all.exception, text);
        Self { text: text.into(), level, request, is_exception, has_time, fields: None, context }
    }
}

pub(super) enum Piece<'a> {
    /// The line has no letters or digits.
    Blank,
    /// A part of a stack trace or of a usage text.
    Frame,
    Message(Message<'a>),
}

/// Parses the lines of one output stream in order, keeping track of stack traces that span several lines.
#[derive(Default)]
pub(super) struct LineReader {
    is_in_trace: bool,
    /// True after a Python traceback has begun. Python names the exception below the frames, and its class may have any
    /// name.
    awaits_exception: bool,
}

impl LineReader {
    pub fn read<'a>(&mut self, raw: &'a str) -> Piece<'a> {
        let raw = raw.trim_end();
        if !raw.contains(char::is_alphanumeric) {
            return Piece::Blank;
        }
        let start = start(raw);
        // Source code and the fields of an error are indented below a frame.
        let goes_on = self.is_in_trace && (raw.starts_with([' ', '\t']) || matches(|all| &all.function, start));
        let is_frame = goes_on || (!raw.starts_with('{') && matches(|all| &all.frame, start));
        self.is_in_trace = is_frame && !matches(|all| &all.exception, start);
        if self.is_in_trace {
            self.awaits_exception |= raw.starts_with("Traceback ");
            return Piece::Frame;
        }
        let mut message = Message::of(raw);
        message.is_exception |= std::mem::take(&mut self.awaits_exception) && !message.has_header();
        Piece::Message(message)
    }
}

/// True for a line of a stack trace other than the error itself.
pub fn is_stack_frame(line: &str) -> bool {
    line.starts_with([' ', '\t']) || matches(|all| &all.frame, start(line))
}

/// Parses log lines, and returns one entry for each. The entry is `None` for a stack frame, usage text or a line
/// without words.
///
/// If an error opens a bracket, the following lines up to the closing bracket are appended to that error, and their own
/// entries are `None`.
pub(super) fn read(raw: &[&str]) -> Vec<Option<Line>> {
    // The log may have been cut off in the middle of a stack trace.
    let mut reader = LineReader { is_in_trace: raw.len() > 1, awaits_exception: false };
    let mut lines: Vec<Option<Line>> = Vec::with_capacity(raw.len());
    let mut opener: Option<usize> = None;
    for raw in raw.iter().map(|raw| raw.trim_end()) {
        opener = opener.filter(|_| raw.starts_with([' ', '\t', ']', '}']) && !matches(|all| &all.frame, start(raw)));
        if let Some(line) = opener.and_then(|at| lines[at].as_mut()).filter(|line| line.text.len() < READ) {
            line.text.extend([" ", start(raw).trim_start()]);
            opener = opener.filter(|_| !raw.starts_with([']', '}']));
            lines.push(None);
            continue;
        }
        let Piece::Message(message) = reader.read(raw) else {
            lines.push(None);
            continue;
        };
        let mut line = message.line();
        // Some loggers write the message on the line below the level.
        if line.is_indented() && matches!(lines.last(), Some(Some(above)) if above.severity == Relevance::Harmless) {
            line.severity = line.severity.min(Relevance::Harmless);
        }
        opener = (line.is_error() && raw.ends_with(['[', '{'])).then_some(lines.len());
        lines.push(Some(line));
    }
    lines
}

/// True if a log line reports an error, judged without the surrounding lines.
pub fn is_error(line: &str) -> bool {
    let Piece::Message(message) = LineReader::default().read(line) else { return false };
    message.level >= Some(LogLevel::Error) || message.line().is_error()
}

/// Formats a JSON log line as its level, message and short fields. Returns `None` for any other line.
pub fn json_message(line: &str) -> Option<String> {
    let fields = LogFields::of_json(line)?;
    Some(format!("{} {}", unwrapped(&fields)?, fields.others()).trim_end().to_owned())
}

/// Returns the length in bytes of the timestamp at the start of a log line, or 0 if there is none.
pub fn timestamp_length(line: &str) -> usize {
    let time = PATTERNS.as_ref().and_then(|patterns| patterns.timestamp.find(line));
    // Keep a timestamp whose bracket is still open, because the bracket may also contain the level.
    time.filter(|time| line.starts_with('[') == time.as_str().contains(']')).map_or(0, |time| time.end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shape_of_a_line_gives_its_severity() {
        use Relevance::{Complaint, Error, ExitNotice, Fatal, Harmless, Plain};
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
            ("[2027-01-02 20:20:33] production.INFO: product viewed", Some(Harmless)),
            (r#"{"message":"product viewed","level":200,"level_name":"INFO"}"#, Some(Harmless)),
            ("NOTICE: PHP message: PHP Fatal error:  Uncaught PDOException: x", Some(Fatal)),
            ("pid=1 tid=12d WARN: /gems/redis/client.rb:399:in `connect'", None),
            ("    (shop 0.1.0) lib/shop.ex:3: Shop.run/1", None),
            ("    at handleError (app.js:1)", None),
            ("}", None),
        ] {
            assert_eq!(read(&[line])[0].as_ref().map(|line| line.severity), expected, "{line}");
        }
        assert!(is_error("FATAL giving up") && !is_error("INFO shutting down"));
    }
}
