//! What the lines of a running program count as. An error, its exception and its frames are one record.
//!
//! Only what a program states counts as an error: a level, an exception, or a stack trace. Words such as "failed" do not.

use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;

use super::access::Request;
use super::level::Level;
use super::line::{Line, LineReader, Message, Piece, Severity};
use crate::time::Time;

/// A program writes the lines of one record at once.
const AT_ONCE: Duration = Duration::from_millis(250);
/// The most lines that are kept of a record.
const LINES: usize = 4;

/// What programs log as an error although their visitor has made the mistake.
static VISITORS_MISTAKE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let mistakes = [
        // An unknown route, file or host.
        r"no route (?:found|matches)|no (?:static resource|mapping for|endpoint)|cannot (?:get|post) /|invalid http_host|disallowedhost",
        r"routingerror|norouteerror|noresourcefound|(?:route|http)\w*notfound|notfoundhttp|\bnotfound(?:exception|error)|recordnotfound|http404",
        r#"open\(\) "[ -~]*" failed \(2:|directory index of|cannot serve directory|script (?:'[ -~]*' not found|unknown)|file does not exist: /"#,
        // A request that is malformed or not allowed.
        r"badrequest|methodnotallowed|methodnotsupported|(?:unauthorized|forbidden|accessdenied)(?:http)?exception|csrf|authenticitytoken",
        r"(?:unprocessableentity|notacceptable|unsupportedmediatype|toomanyrequests|conflict|gone)(?:http)?exception|http_exceptions\.bad",
        r"invalid http (?:request|method|version|header)|pars\w+ http request|http parse error|badhttpmessage|tls handshake error",
        r"client (?:sent|intended|denied)|access forbidden by rule|limiting (?:requests|connections)",
        // A wrong password.
        r"password mismatch|\[auth\w*:error\]|badcredentials|(?:failed log-?in|log-?in (?:attempt )?(?:failed|refused))[ -~]*(?:password|credentials)",
        // A visitor who hangs up.
        r"clientabort|client (?:has )?(?:closed|disconnect|abort|went away|prematurely)|request aborted",
        r"processing of request from[ -~]*(?:brokenpipe|connectionreset)error",
        // What PostgreSQL itself logs about a client. A client has other words before these, or other blanks.
        r"(?-i:^FATAL:  )(?:password auth|(?:role|database) [ -~]* does not exist|no pg_hba|unsupported frontend|connection to client)",
        r"(?-i:^ERROR:  )(?:duplicate key|canceling statement due to user|invalid input syntax)",
    ];
    Regex::new(&format!("(?i-u){}", mistakes.join("|"))).ok()
});

pub(super) enum Record {
    /// One that the service has answered.
    Request(Request),
    Error(ErrorLines),
    /// It names an exception, but at a lower level and without a trace.
    Warning(ErrorLines),
    /// With its text.
    Other(String),
}

pub(super) struct ErrorLines {
    pub lines: Vec<Line>,
    /// The place of the line that says most.
    pub main: usize,
}

impl ErrorLines {
    /// Returns the line that says most. Some loggers write the message below a line with its level and its origin.
    pub(super) fn telling_text(&self) -> String {
        let below = self.lines.get(1).filter(|_| self.main == 0);
        [Some(&self.lines[self.main]), below].into_iter().flatten().map(|line| line.text.as_str()).collect()
    }
}

/// How clearly a record has an exception.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Exception {
    #[default]
    None,
    /// A line names one among other words, or indented.
    Named,
    /// A line is one.
    Stated,
}

/// A record to which more lines may belong.
#[derive(Default)]
struct OpenRecord {
    at: Time,
    level: Option<Level>,
    /// The text of its first line; empty if it began with a frame.
    text: String,
    /// Empty as long as nothing points to an error.
    lines: Vec<Line>,
    /// Set if its first line has the words of an error.
    complains: bool,
    exception: Exception,
    frames: usize,
    ends_with_frame: bool,
}

impl OpenRecord {
    fn new(at: Time, message: &Message<'_>) -> Self {
        let mut record = Self {
            at,
            level: message.level,
            text: message.text.to_string(),
            complains: message.complains(),
            exception: match message {
                _ if message.is_exception => Exception::Stated,
                _ if message.names_exception() || message.has_trace() => Exception::Named,
                _ => Exception::None,
            },
            frames: if message.has_trace() { 2 } else { 0 },
            ..Self::default()
        };
        if record.level >= Some(Level::Error) || record.complains || record.exception > Exception::None {
            record.lines.push(message.line());
        }
        record
    }

    fn takes(&self, message: &Message<'_>) -> bool {
        if message.has_header() {
            return false;
        }
        let is_cause = self.ends_with_frame || message.text.starts_with("Caused by");
        let is_announced = self.lines.len() == 1 && self.text.ends_with(':');
        message.text.starts_with(' ')
            || is_announced
            || (message.is_exception && (self.exception < Exception::Stated || is_cause))
    }

    fn add(&mut self, message: &Message<'_>) {
        if message.is_exception {
            let found = if message.text.starts_with(' ') { Exception::Named } else { Exception::Stated };
            self.exception = self.exception.max(found);
        }
        self.ends_with_frame = false;
        if message.is_exception || self.lines.len() == 1 {
            self.lines.truncate(LINES - 1);
            self.lines.push(message.line());
        }
    }

    fn is_error(&self) -> bool {
        let has_exception = self.exception == Exception::Stated;
        let has_trace = self.frames > 0 && self.exception > Exception::None;
        match self.level {
            Some(Level::Error | Level::Fatal) => true,
            // What follows a line that does not complain is not its own.
            Some(Level::Debug) => has_exception && !self.complains,
            Some(Level::Low) => has_exception || has_trace,
            None => has_exception || has_trace || (self.frames > 1 && self.complains && !self.text.contains("Warning")),
        }
    }

    fn close(self) -> Option<(Time, Record)> {
        let is_mistake = |lines: &[Line]| {
            let text = lines.iter().map(|line| line.text.as_str()).collect::<Vec<_>>().join(" ");
            VISITORS_MISTAKE.as_ref().is_some_and(|pattern| pattern.is_match(&text))
        };
        let is_error = self.is_error();
        let is_warning = self.exception > Exception::None && self.level != Some(Level::Debug);
        if self.lines.is_empty() || !(is_error || is_warning) || is_mistake(&self.lines) {
            return (!self.text.is_empty()).then_some((self.at, Record::Other(self.text)));
        }

        let mut lines = self.lines;
        let main = lines.iter().rposition(|line| line.severity == Severity::Fatal).unwrap_or_default();
        // Its level may be low, or its words those of a program that carries on.
        lines[main].severity = lines[main].severity.max(Severity::Error);
        let error = ErrorLines { lines, main };
        Some((self.at, if is_error { Record::Error(error) } else { Record::Warning(error) }))
    }
}

/// Reads the records of one stream of a task.
#[derive(Default)]
pub(super) struct RecordReader {
    lines: LineReader,
    open: Option<OpenRecord>,
}

impl RecordReader {
    /// Takes the next line, and passes on the records that it completes.
    pub fn push(&mut self, at: Time, raw: &str, mut take: impl FnMut(Time, Record)) {
        if self.open.as_ref().is_some_and(|open| at.since(open.at) > AT_ONCE) {
            self.finish(&mut take);
        }
        let mut message = match self.lines.read(raw) {
            Piece::Blank => return,
            Piece::Frame => {
                let open = self.open.get_or_insert_with(|| OpenRecord { at, ..OpenRecord::default() });
                open.frames += 1;
                open.ends_with_frame = true;
                return;
            }
            Piece::Message(message) => message,
        };
        if let Some(open) = self.open.as_mut().filter(|open| open.takes(&message)) {
            return open.add(&message);
        }

        self.finish(&mut take);
        if let Some(request) = message.request.take() {
            // Its level follows from its status. Only an exception or a cause says more than that.
            let explains = request.has_failed()
                && (message.names_exception() || message.has_trace() || message.explains_status(&request));
            take(at, Record::Request(request));
            if !explains {
                return;
            }
        }
        self.open = Some(OpenRecord::new(at, &message));
    }

    pub fn finish(&mut self, mut take: impl FnMut(Time, Record)) {
        if let Some((at, record)) = self.open.take().and_then(OpenRecord::close) {
            take(at, record);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what the lines of one moment count as, with the main line of each error.
    fn read(log: &str) -> String {
        let mut found = Vec::new();
        let mut take = |_, record| {
            found.push(match record {
                Record::Request(request) => request.status.to_string(),
                Record::Error(error) => format!("error {}", error.lines[error.main].text.trim()),
                Record::Warning(_) => "warning".to_owned(),
                Record::Other(_) => "other".to_owned(),
            });
        };
        let mut reader = RecordReader::default();
        log.lines().for_each(|line| reader.push(Time(0), line, &mut take));
        reader.finish(&mut take);
        found.join(" | ")
    }

    #[test]
    fn only_what_a_program_states_is_an_error() {
        let python = "Traceback (most recent call last):\n  File \"a.py\", line 1\n    run()";
        for (log, expected) in [
            ("ERROR no tax rate, using the default", "error ERROR no tax rate, using the default"),
            (
                "ERROR GET /cart 500 the coupon table is gone",
                "500 | error ERROR GET /cart 500 the coupon table is gone",
            ),
            ("ERROR GET /missing 500 Internal Server Error", "500"),
            ("connection refused, the job failed", "other"),
            ("shop.Worker: job done", "other"),
            ("[2027-01-02 20:20:33] production.INFO: Validation failed {\"errors\":1}", "other"),
            (
                "[2027-01-02 20:20:33] production.ERROR: no table {\"exception\":\"x\n[stacktrace]\n#0 a\n\"}",
                "error production.ERROR: no table",
            ),
            (
                &format!("ERROR in app: Exception on /pay\n{python}\nKeyError: 'tax'\nPOST /pay 500"),
                "error KeyError: 'tax' | 500",
            ),
            (&format!("{python}\nNotReady: no index"), "error NotReady: no index"),
            (&format!("DEBUG polled\n{python}\nKeyError: 'tax'"), "error KeyError: 'tax'"),
            (&format!("DEBUG the cache failed\n{python}\nKeyError: 'tax'"), "other"),
            ("TypeError: x is null\nTypeError: y is null", "error TypeError: x is null | error TypeError: y is null"),
            (
                "ERROR job 7\na.BeanException: b\n at a.B(B.java:1)\nCaused by: a.IOException: c",
                "error Caused by: a.IOException: c",
            ),
            (
                "pid=1 WARN: Errno::ECONNREFUSED: no mail\npid=1 WARN: /a.rb:2:in `new'",
                "error WARN: Errno::ECONNREFUSED: no mail",
            ),
            ("pid=1 WARN: NoMethodError: undefined method", "warning"),
            ("WARN Resolved [java.lang.NumberFormatException: n/a]", "warning"),
            ("warn: Shop[0]\n      System.TimeoutException: slow", "warning"),
            ("fail: Shop[0]\n      System.TimeoutException: slow", "error System.TimeoutException: slow"),
            (
                "http: panic serving 10.0.1.4: nil map\ngoroutine 7 [running]:\nmain.pay()",
                "error http: panic serving 10.0.1.4: nil map",
            ),
            ("(node:1) DeprecationWarning: onError is unknown\n    at a (a.js:1)\n    at b (b.js:1)", "other"),
            (
                r#"{"level":40,"msg":"job raised","err":{"message":"x","stack":"TypeError: x\n at a"}}"#,
                "error INFO job raised: x",
            ),
            (r#"{"level":"error","msg":"handled request","request":{"method":"GET","uri":"/"},"status":404}"#, "404"),
            (
                r#"{"level":"error","msg":"handled request","request":{"method":"GET","uri":"/error"},"status":500}"#,
                "500",
            ),
            (
                r#"{"level":"error","msg":"dial: refused","method":"GET","uri":"/","status":502}"#,
                "502 | error ERROR dial: refused",
            ),
        ] {
            assert_eq!(read(log), expected, "{log}");
        }
    }

    #[test]
    fn a_visitors_mistake_is_no_error_but_the_services_own_is() {
        for (log, is_error) in [
            (r#"[error] 29#29: *3 open() "/html/favicon.ico" failed (2: No such file or directory)"#, false),
            (r#"[crit] 29#29: *3 open() "/html/index.html" failed (13: Permission denied)"#, true),
            ("ERROR Invalid HTTP_HOST header: 'x'", false),
            (
                "F, [2027-01-02T03:00:00 #1] FATAL -- : [a1]\n[a1] ActionController::RoutingError (No route matches):",
                false,
            ),
            ("F, [2027-01-02T03:00:00 #1] FATAL -- : [a1]\n[a1] NoMethodError (undefined method):", true),
            ("Exception occurred during processing of request from ('a', 5)\nBrokenPipeError: Broken pipe", false),
            ("BrokenPipeError: Broken pipe", true),
            ("[auth_basic:error] [pid 7] AH01618: user x not found: /admin", false),
            ("ERROR connect: no route to host", true),
            ("java.lang.ClassNotFoundException: Shop", true),
            ("FileNotFoundError: no such file", true),
            ("2027-01-02 03:00:00.1 UTC [7] FATAL:  password authentication failed for user \"report\"", false),
            ("OperationalError: FATAL:  password authentication failed for user \"shop\"", true),
            ("ERROR password authentication failed for user shop", true),
            ("2027-01-02 03:00:00.1 UTC [7] ERROR:  column \"total\" does not exist", true),
        ] {
            assert_eq!(read(log).starts_with("error"), is_error, "{log}");
        }
    }
}
