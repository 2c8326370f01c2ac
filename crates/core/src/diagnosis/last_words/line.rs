//! What one line of a log is: a frame of a stack trace, a level, an exception, or a notice that the program ends.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

use super::access::{self, Request};
use super::fields::Fields;
use super::level::{self, Level};

/// The most bytes of a message that are looked at.
const READ: usize = 4000;

/// How much a line says about why a program has ended.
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

/// What a line states. Nothing of it is guessed from its words.
pub(super) struct Message<'a> {
    /// Without its time, and without the wrapper of a structured log.
    pub text: Cow<'a, str>,
    pub level: Option<Level>,
    pub request: Option<Request>,
    /// Set if it begins as an exception does, and has no level that says otherwise.
    pub is_exception: bool,
    has_time: bool,
    fields: Option<Fields>,
    /// The JSON that some loggers add to a message.
    context: &'a str,
}

impl Message<'_> {
    /// Returns whether it has a time or a level, so that it does not continue the line before it.
    pub fn has_header(&self) -> bool {
        self.has_time || self.fields.is_some() || self.request.is_some() || (self.level.is_some() && !self.is_exception)
    }

    /// Returns the method and path, if the line announces a request. `raw` is the whole line.
    pub(super) fn arrival(&self, raw: &str) -> Option<String> {
        self.fields.as_ref().map_or_else(|| access::arrival_in_text(raw), access::arrival_in_fields)
    }

    pub(super) fn request_id(&self, raw: &str) -> Option<String> {
        self.fields.as_ref().map_or_else(|| access::id_in_text(raw), access::id_in_fields)
    }

    /// Returns whether one of its fields is a stack trace.
    pub(super) fn has_trace(&self) -> bool {
        self.fields.as_ref().is_some_and(Fields::has_trace)
    }

    /// Returns whether it has the class of an exception behind a level or other words.
    pub(super) fn names_exception(&self) -> bool {
        matches(|all| &all.inner_exception, &self.text) || matches(|all| &all.inner_exception, self.context)
    }

    /// Returns whether it has the words of an error.
    pub(super) fn complains(&self) -> bool {
        matches(|all| &all.complaint, &self.text) || self.has_cause()
    }

    /// Returns whether it says why a request has failed, and does not only repeat the request.
    pub(super) fn explains_status(&self, request: &Request) -> bool {
        let own_words = self.text.replace(&request.target, "");
        let after_status = own_words.split_once(&request.status.to_string()).map_or("", |(_, rest)| rest);
        // The name of a status has at most three words.
        let is_sentence = after_status.split(' ').filter(|word| word.starts_with(char::is_alphabetic)).count() > 3;
        self.level >= Some(Level::Error) && (is_sentence || matches(|all| &all.cause, &own_words))
    }

    fn has_cause(&self) -> bool {
        matches(|all| &all.cause, &self.text)
    }

    pub fn line(&self) -> Line {
        let text = &*self.text;
        let has_cause = self.has_cause();
        let is_exception = self.is_exception || (self.level.is_none() && matches(|all| &all.class, text));
        let is_access = self.request.as_ref().is_some_and(|request| !request.target.is_empty());
        let is_low = matches!(self.level, Some(Level::Debug | Level::Low));
        let is_of_npm = text.starts_with("npm error") || text.starts_with("npm ERR!");
        let severity = match self.level {
            _ if is_exception => Severity::Fatal,
            // The words of a path say nothing.
            None if is_access => Severity::Plain,
            _ if is_access && is_low => Severity::Harmless,
            _ if matches(|all| &all.pointer, text) => Severity::ExitNotice,
            _ if !has_cause && matches(|all| &all.exit_notice, text) => Severity::ExitNotice,
            Some(Level::Fatal) => Severity::Fatal,
            _ if matches(|all| &all.fallback, text) => Severity::Harmless,
            _ if is_low && matches(|all| &all.inner_exception, text) => Severity::Error,
            _ if is_low => Severity::Harmless,
            _ if is_of_npm && !has_cause => Severity::Plain,
            Some(_) if !is_of_npm => Severity::Error,
            _ if self.complains() => Severity::Complaint,
            _ => Severity::Plain,
        };
        Line {
            text: text.to_owned(),
            fields: self.fields.as_ref().map_or_else(|| self.context.to_owned(), Fields::others),
            severity,
            begins_record: self.has_time || self.level.is_some() || is_exception || is_of_npm,
            has_cause,
        }
    }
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
    /// The name of a function of Go, which is a frame only within a trace.
    function: Regex,
    exception: Regex,
    /// A class with its module, whatever its name. Loggers have such names too.
    class: Regex,
    /// An exception behind a level or other words.
    inner_exception: Regex,
    complaint: Regex,
    /// Words that say what is wrong, where others only say that something is.
    cause: Regex,
    exit_notice: Regex,
    /// It says where to read more.
    pointer: Regex,
    /// A complaint after which the program says how it carries on.
    fallback: Regex,
    timestamp: Regex,
    /// What php-fpm puts before the output of a script.
    wrapper: Regex,
}

const CAUSE: &str = r"cannot|can't|could not|couldn't|unable|denied|refused|invalid|missing|unknown|unrecognized|unexpected|unreachable|unauthorized|undefined|unbound|timed out|timeout|no such|no space|out of memory|in use|already exists|segmentation|noauth|bad|must be|is required|not (?:found|set|defined|exist|empty|permitted|allowed|supported|writable|known)";

static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    let frames = [
        r#"^\s+(?:at |from \S+:[0-9]|File "|\.\.\. [0-9]+ |[0-9]+: |(?:\(\S+ \S+\) )?\S+\.[a-z]+:[0-9]+(?:$|: \S+$| \+0x))"#,
        r"^(?:at \S|from \S+:[0-9]|#[0-9]+ |[0-9]+: 0x|goroutine [0-9]|created by |\[signal |\S+\(.*\)$|\S+/\S+:[0-9]+$|[│╭╰])",
        r"^(?:Traceback |During handling|The above exc|note: run with|Node\.js v|Require stack|[Uu]sage(?: of .*)?:|(?:Flags|Options):$)",
        r"(?i-u)^[[:punct:] ]*(?:[a-z]+ )?(?:stack ?(?:back)?trace(?:back)?|last few GCs)[[:punct:] ]*$",
        r"^\[previous exception\] |\S:[0-9]+:in [`'][^']*'$",
    ];
    Some(Patterns {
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

fn matches(pattern: impl Fn(&Patterns) -> &Regex, text: &str) -> bool {
    PATTERNS.as_ref().is_some_and(|all| pattern(all).is_match(text))
}

fn start(text: &str) -> &str {
    &text[..text.floor_char_boundary(READ)]
}

/// Returns the level, the message and the error of a structured line.
fn unwrapped(fields: &Fields) -> Option<String> {
    // Of a whole stack trace, the line that is no frame.
    fn told(text: &str) -> Option<&str> {
        text.lines().map(start).find(|line| !is_stack_frame(line))
    }
    let mut parts: Vec<&str> = fields.message().into_iter().chain(fields.error()).filter_map(told).collect();
    parts.dedup();
    let level = fields.level().map(|(_, word)| word).unwrap_or_default();
    (!parts.is_empty()).then(|| format!("{level} {}", parts.join(": ")).trim().to_owned())
}

impl<'a> Message<'a> {
    fn of(raw: &'a str) -> Self {
        let time = timestamp_length(raw);
        let wrapper = PATTERNS.as_ref().and_then(|all| all.wrapper.find(&raw[time..])).map_or(0, |found| found.end());
        let whole = &raw[time + wrapper..];
        let has_time = time + wrapper > 0;
        let whole = if wrapper > 0 { &whole[timestamp_length(whole)..] } else { whole };
        if let Some(fields) = Fields::of(whole) {
            let text = unwrapped(&fields).map_or(Cow::Borrowed(start(whole)), Cow::Owned);
            let level = fields.level().map(|(level, _)| level).or_else(|| Some(level::stated(&text)?.level));
            let is_exception = level.is_none() && matches(|all| &all.exception, &text);
            let request = access::of_fields(&fields);
            return Self { text, level, request, is_exception, has_time, fields: Some(fields), context: "" };
        }

        let request = access::of_text(whole);
        // Indented text quotes things, such as the fields of an error.
        let stated = level::stated(whole).filter(|_| !whole.starts_with(' '));
        let text = start(&whole[stated.map_or(0, |stated| stated.prefix)..]);
        let level = stated.map(|stated| stated.level);
        let context = text.find(" {\"").filter(|_| level.is_some()).unwrap_or(text.len());
        let (text, context) = text.split_at(context);
        let is_low = matches!(level, Some(Level::Debug | Level::Low));
        let is_exception = !is_low && request.is_none() && matches(|all| &all.exception, text);
        Self { text: text.into(), level, request, is_exception, has_time, fields: None, context }
    }
}

pub(super) enum Piece<'a> {
    /// It has no word.
    Blank,
    /// A part of a stack trace or of a usage text.
    Frame,
    Message(Message<'a>),
}

/// Reads the lines of one stream in their order.
#[derive(Default)]
pub(super) struct LineReader {
    is_in_trace: bool,
    /// Python names the exception below its frames, and its class may have any name.
    awaits_exception: bool,
}

impl LineReader {
    pub fn read<'a>(&mut self, raw: &'a str) -> Piece<'a> {
        let raw = raw.trim_end();
        if !raw.contains(char::is_alphanumeric) {
            return Piece::Blank;
        }
        let start = start(raw);
        // Source code and the fields of an error stand indented below a frame.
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

/// Reads lines. A frame, a usage text and a line without words give `None`, and so does a piece of a value that is printed over
/// several lines: that joins the error which opened its bracket.
pub(super) fn read(raw: &[&str]) -> Vec<Option<Line>> {
    // The log may have been cut within a trace.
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
        // Some loggers write the message below its level.
        if line.is_indented() && matches!(lines.last(), Some(Some(above)) if above.severity == Severity::Harmless) {
            line.severity = line.severity.min(Severity::Harmless);
        }
        opener = (line.is_error() && raw.ends_with(['[', '{'])).then_some(lines.len());
        lines.push(Some(line));
    }
    lines
}

/// Returns whether a line of a log reports an error, as far as it shows that by itself.
pub fn is_error(line: &str) -> bool {
    let Piece::Message(message) = LineReader::default().read(line) else { return false };
    message.level >= Some(Level::Error) || message.line().is_error()
}

/// Returns a line of JSON as its level, its message and its short fields; `None` for any other line.
pub fn json_message(line: &str) -> Option<String> {
    let fields = Fields::of_json(line)?;
    Some(format!("{} {}", unwrapped(&fields)?, fields.others()).trim_end().to_owned())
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
