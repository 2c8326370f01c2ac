//! Groups the log lines of a running program into records, and decides what each record counts as: a request, an error,
//! a warning or other output. For example, an error line, its exception and its stack frames form one record. Start at
//! [`RecordReader::push`].
//!
//! A record counts as an error only if the program marks it as one, with a level, an exception or a stack trace. Words
//! such as "failed" are not enough.

use std::time::Duration;

use super::access::AccessLogRequest;
use super::exchanges::Exchanges;
use super::level::LogLevel;
use super::line::{Line, LineReader, Message, Piece, Relevance};
use super::visitors_mistakes;
use crate::time::Time;

/// The maximum time between the first and the last line of one log record. A program writes all lines of a record at
/// once.
const AT_ONCE: Duration = Duration::from_millis(250);
/// The maximum number of lines that are kept of one log record.
const LINES: usize = 4;

pub(super) enum Record {
    /// An HTTP request that the service has answered.
    Request(AccessLogRequest),
    Error(ErrorLines),
    /// A record that names an exception, but has no error level and no stack trace.
    Warning(ErrorLines),
    /// Any other output, with the text of its first line.
    Other(String),
}

pub(super) struct ErrorLines {
    pub lines: Vec<Line>,
    /// The index in `lines` of the most informative line.
    pub main: usize,
}

impl ErrorLines {
    /// Returns the text of the error's main line. If that is the first line, the second line is appended, because some
    /// loggers write the message below a line with the level and origin.
    pub(super) fn telling_text(&self) -> String {
        let below = self.lines.get(1).filter(|_| self.main == 0);
        [Some(&self.lines[self.main]), below].into_iter().flatten().map(|line| line.text.as_str()).collect()
    }
}

/// How clearly a log record contains an exception.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Exception {
    #[default]
    None,
    /// A line mentions an exception among other words, or in indented text.
    Named,
    /// A line of the record is itself an exception, such as `ValueError: …`.
    Stated,
}

/// A log record that may still get more lines.
#[derive(Default)]
struct OpenRecord {
    at: Time,
    level: Option<LogLevel>,
    /// The text of the record's first line, or an empty string if the record began with a stack frame.
    text: String,
    /// The lines to quote if the record turns out to be an error. Empty as long as nothing suggests an error.
    lines: Vec<Line>,
    /// True if the record's first line contains words such as "failed" or "refused".
    complains: bool,
    exception: Exception,
    frames: usize,
    ends_with_frame: bool,
    /// True if the record's stack trace shows that the program was reading a request body.
    was_reading_body: bool,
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
        if record.level >= Some(LogLevel::Error) || record.complains || record.exception > Exception::None {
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
            Some(LogLevel::Error | LogLevel::Fatal) => true,
            // An exception that follows a debug line without error words does not belong to that line, so it counts.
            Some(LogLevel::Debug) => has_exception && !self.complains,
            Some(LogLevel::Low) => has_exception || has_trace,
            None => has_exception || has_trace || (self.frames > 1 && self.complains && !self.text.contains("Warning")),
        }
    }

    fn close(self) -> Option<(Time, Record)> {
        let is_error = self.is_error();
        let is_warning = self.exception > Exception::None && self.level != Some(LogLevel::Debug);
        let text = self.lines.iter().map(|line| line.text.as_str()).collect::<Vec<_>>().join(" ");
        if self.lines.is_empty()
            || !(is_error || is_warning)
            || visitors_mistakes::is_certain(&text, self.was_reading_body)
        {
            return (!self.text.is_empty()).then_some((self.at, Record::Other(self.text)));
        }
        // A program that has rejected a bad request logs the exception below error level.
        let is_handled = self.level == Some(LogLevel::Low)
            && visitors_mistakes::may_be_malformed_body(&format!("{} {text}", self.text));
        let is_error = is_error && !is_handled;

        let mut lines = self.lines;
        let main = lines.iter().rposition(|line| line.severity == Relevance::Fatal).unwrap_or_default();
        // Make sure that the main line counts as an error, even if its level is low or its wording sounds harmless.
        lines[main].severity = lines[main].severity.max(Relevance::Error);
        let error = ErrorLines { lines, main };
        Some((self.at, if is_error { Record::Error(error) } else { Record::Warning(error) }))
    }
}

/// Groups the lines of one output stream of a task into records.
#[derive(Default)]
pub(super) struct RecordReader {
    lines: LineReader,
    open: Option<OpenRecord>,
    exchanges: Exchanges,
}

impl RecordReader {
    /// Reads the next log line, and calls `take` for each record that the line completes.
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
                open.was_reading_body |= visitors_mistakes::reads_request_body(raw);
                return;
            }
            Piece::Message(message) => message,
        };
        if let Some(open) = self.open.as_mut().filter(|open| open.takes(&message)) {
            return open.add(&message);
        }

        self.finish(&mut take);
        if let Some(request) = message.request.take() {
            // The level of an access log line just follows from the status. Only an exception or a stated cause adds
            // information.
            let explains = request.has_failed()
                && (message.names_exception() || message.has_trace() || message.explains_status(&request));
            if let Some(request) = self.exchanges.answer(message.request_id(raw).as_deref(), request) {
                take(at, Record::Request(request));
            }
            if !explains {
                return;
            }
        } else if let Some(target) = message.arrival(raw) {
            self.exchanges.arrive(message.request_id(raw).as_deref(), target);
        }
        let was_reading_body = message.has_trace() && visitors_mistakes::reads_request_body(raw);
        self.open = Some(OpenRecord { was_reading_body, ..OpenRecord::new(at, &message) });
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

    /// Describes the records in a log whose lines were all written at once, with the main line of each error.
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

    /// Describes the requests that are counted in these log lines.
    fn requests(lines: &[&str]) -> String {
        let (mut reader, mut found) = (RecordReader::default(), Vec::new());
        for line in lines {
            reader.push(Time(0), line, |_, record| {
                if let Record::Request(request) = record {
                    found.push(format!("{} {}", request.target, request.status).trim().to_owned());
                }
            });
        }
        found.join(", ")
    }

    #[test]
    fn a_request_counts_once_and_has_its_path() {
        let line = |id: &str, fields: &str| {
            let id = if id.is_empty() { String::new() } else { format!(r#""reqId":"{id}","#) };
            format!(r#"{{"level":30,{id}{fields},"msg":"x"}}"#)
        };
        let asked = |path: &str| format!(r#""req":{{"method":"GET","url":"{path}"}}"#);
        let answered = |status: u16| format!(r#""res":{{"statusCode":{status}}}"#);
        let start = |id, path| line(id, &asked(path));
        let end = |id, status| line(id, &answered(status));
        let whole = |id, path, status| line(id, &format!("{},{}", asked(path), answered(status)));
        let text = |lines: &[&str]| lines.iter().map(|line| (*line).to_owned()).collect::<Vec<_>>();
        for (case, lines, expected) in [
            (
                "overlapping",
                vec![start("a", "/a"), start("b", "/b"), end("b", 404), end("a", 200)],
                "GET /b 404, GET /a 200",
            ),
            ("a failure", vec![start("a", "/a"), whole("a", "/a", 500), end("a", 500)], "GET /a 500"),
            ("a failure whose start was not read", vec![whole("a", "/a", 500), end("a", 500)], "GET /a 500"),
            ("a refusal", vec![start("a", "/a"), end("a", 400), end("a", 400)], "GET /a 400"),
            (
                "an id is used again",
                vec![start("a", "/a"), end("a", 200), start("a", "/b"), end("a", 200)],
                "GET /a 200, GET /b 200",
            ),
            ("one id for all", vec![whole("a", "/a", 500), whole("a", "/a", 500)], "GET /a 500, GET /a 500"),
            ("a call of its own", vec![start("a", "/a"), start("a", "/api"), end("a", 200)], "GET /a 200"),
            (
                "no ids",
                vec![start("", "/a"), whole("", "/a", 500), end("", 500), start("", "/b"), end("", 200)],
                "GET /a 500, GET /b 200",
            ),
            ("no ids, overlapping", vec![start("", "/a"), start("", "/b"), end("", 200), end("", 200)], "200, 200"),
            (
                "Rails",
                text(&[
                    r#"I, [2027-01-02T03:00:00.1 #1]  INFO -- : [a1] Started GET "/cart?id=7" for 10.0.1.4"#,
                    r#"I, [2027-01-02T03:00:00.2 #1]  INFO -- : [b2] Started POST "/pay" for 10.0.1.4"#,
                    "I, [2027-01-02T03:00:00.3 #1]  INFO -- : [a1] Completed 200 OK in 3ms",
                    "I, [2027-01-02T03:00:00.4 #1]  INFO -- : [b2] Completed 500 Internal Server Error in 3ms",
                ]),
                "GET /cart 200, POST /pay 500",
            ),
            (
                "Phoenix",
                text(&["03:00:00.1 request_id=F1 [info] GET /cart", "03:00:00.2 request_id=F1 [info] Sent 200 in 2ms"]),
                "GET /cart 200",
            ),
        ] {
            assert_eq!(requests(&lines.iter().map(String::as_str).collect::<Vec<_>>()), expected, "{case}");
        }
    }

    #[test]
    fn a_parse_error_is_the_visitors_only_if_it_is_about_a_request_body() {
        let jackson = "com.fasterxml.jackson.core.JsonParseException: Unexpected end-of-input";
        let (from_body, from_text) =
            (" at [Source: (a.CoyoteInputStream); line: 1]", "\tat a.Parser.read(Parser.java:7)");
        let node = "SyntaxError: Unexpected end of JSON input\n    at JSON.parse (<anonymous>)";
        for (log, expected) in [
            (format!("WARN Rejected\n{jackson}\n{from_body}"), "other"),
            (format!("ERROR Rejected\n{jackson}\n{from_body}"), "other"),
            (format!("WARN Rejected a request to /orders\n{jackson}\n{from_text}"), "warning"),
            (format!("ERROR The request to the payment provider failed\n{jackson}\n{from_text}"), "error"),
            (format!("WARN Job 7 failed\n{jackson}\n{from_text}"), "error"),
            (format!("{node}\n    at parse (/app/node_modules/body-parser/lib/types/json.js:92:19)"), "other"),
            (format!("{node}\n    at load (/app/settings.js:3:9)"), "error"),
            (format!("ERROR x\njava.lang.NullPointerException: y\n{from_body}"), "error"),
            (format!("WARN x\na.HttpMessageNotReadableException: JSON parse error\n{from_text}"), "other"),
            ("PayloadTooLargeError: request entity too large\n    at read (a.js:1:2)".to_owned(), "other"),
        ] {
            assert_eq!(read(&log).split(' ').next(), Some(expected), "{log}");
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
