//! Parses the request in a line of an access log.
//!
//! The status is read from its position in the log format, so a visitor cannot fake a status by putting it in a path or
//! a header.
//!
//! Some access logs show the same path for every page, as php-fpm does by default. It is then impossible to tell which
//! page fails or is refused.

use serde_json::Value;

use super::fields::LogFields;
use super::level::{Token, header};

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
/// The paths that health checks and monitoring tools request. They are matched against the first and the last segment
/// of a path.
const PROBES: [&str; 13] = [
    "health",
    "healthz",
    "healthcheck",
    "health_check",
    "health-check",
    "_health",
    "livez",
    "live",
    "readyz",
    "ready",
    "ping",
    "up",
    "metrics",
];

const STATUS: &str = "DownstreamStatus res.statusCode res.status response.status response.status_code http.response.status_code \
                      http.status_code httpRequest.status statusCode StatusCode status_code response_code status";
const METHOD: &str = "RequestMethod method request_method req.method request.method http.request.method http.method httpRequest.requestMethod";
const PATH: &str =
    "RequestPath path uri url request_uri req.url request.uri request.path url.path http.url httpRequest.requestUrl";
const REQUEST_ID: &str = "reqId req.id req_id requestId request_id RequestId request.id http.request.id";
/// The maximum length of a request ID, in bytes. A longer ID is ignored.
const LONGEST_ID: usize = 128;
/// The length in bytes at which a request's path is truncated.
const LONGEST_PATH: usize = 2000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AccessLogRequest {
    /// The method and the path, without the query; empty if the line has only a status.
    pub target: String,
    pub status: u16,
    pub is_of_proxy: bool,
}

impl AccessLogRequest {
    fn new(method: &str, address: &str, status: u16) -> Self {
        Self { target: target(method, address), status, is_of_proxy: false }
    }

    /// Parses a request line such as `GET /cart HTTP/1.1`. The text comes from a visitor, and may be malformed.
    fn sent_as(sent: &str, status: u16) -> Self {
        let mut words = sent.split(' ');
        match words.next().zip(words.next()) {
            Some((method, address)) if METHODS.contains(&method) => Self::new(method, address, status),
            _ => Self::without_target(status),
        }
    }

    fn without_target(status: u16) -> Self {
        Self { target: String::new(), status, is_of_proxy: false }
    }

    /// True if the status is a server error. 501 and 505 do not count, because any visitor can cause them with an
    /// unknown method or HTTP version.
    pub fn has_failed(&self) -> bool {
        self.status >= 500 && !matches!(self.status, 501 | 505)
    }

    /// Iterates over the method and the path segments, skipping segments with digits, which are probably IDs.
    pub fn route(&self) -> impl Iterator<Item = &str> {
        self.target.split('/').filter(|segment| !segment.contains(|c: char| c.is_ascii_digit()))
    }

    pub(super) fn is_probe(&self) -> bool {
        let mut segments = self.target.split('/').skip(1).filter(|segment| !segment.is_empty());
        let ends = [segments.next(), segments.last()];
        ends.into_iter().flatten().any(|segment| PROBES.contains(&segment))
    }
}

/// Joins a method and an address into a target such as `GET /cart`, without the host and the query.
fn target(method: &str, address: &str) -> String {
    let host_and_path = address.split_once("://").filter(|_| !address.starts_with('/')).map(|(_, rest)| rest);
    let path = host_and_path.map_or(address, |rest| rest.find('/').map_or("/", |at| &rest[at..]));
    let path = path.split(['?', '"']).next().unwrap_or_default();
    format!("{method} {}", &path[..path.floor_char_boundary(LONGEST_PATH)])
}

fn status(token: &str) -> Option<u16> {
    let digits = token.trim_matches(['[', ']', '(', ')', ':', ',']);
    digits.parse().ok().filter(|status| digits.len() == 3 && (100..600).contains(status))
}

pub(super) fn of_text(line: &str) -> Option<AccessLogRequest> {
    if let Some(request) = of_common_format(line) {
        return Some(request);
    }
    let header: Vec<Token<'_>> = header(line).collect();
    if let Some(request) = header.iter().find_map(|token| of_haproxy(token.text, &line[token.at..])) {
        return Some(request);
    }
    for (place, token) in header.iter().enumerate() {
        let (before, rest) = (&header[..place], &line[token.at..]);
        // A full URL before the method means that the program is logging an outgoing call.
        if token.text.contains("://") {
            return None;
        }
        // Tornado writes `INFO:tornado.access:200 GET /`, because Python's logging puts no space before the message.
        let word = token.text.rsplit(':').next().unwrap_or_default();
        if METHODS.contains(&word.trim_start_matches('"')) {
            return around_method(before, &rest[token.text.len() - word.len()..]);
        }
        if matches!(token.text, "Completed" | "Sent") {
            return of_framework(rest);
        }
        if token.text.starts_with(['{', '"']) {
            break;
        }
    }
    of_trailing_fields(line)
}

/// Parses a request from `rest`, which starts at the method: `GET /cart 200` or `"GET /cart HTTP/1.1" 200`. Some
/// formats have the status in the tokens `before` the method.
fn around_method(before: &[Token<'_>], rest: &str) -> Option<AccessLogRequest> {
    let mut tokens = rest.split(' ').filter(|token| !matches!(*token, "" | "|"));
    let (method, address) = (tokens.next()?, tokens.next()?.trim_start_matches('"'));
    let is_received = method.starts_with('"') || before.last().is_some_and(|token| token.text.starts_with("HTTP/"));
    if !(address.starts_with('/') || (is_received && address.starts_with("http"))) {
        return None;
    }

    let column = before.windows(3).find(|three| three[0].text == "|" && three[2].text == "|");
    let adjacent = before.last().filter(|_| !method.starts_with('"'));
    let status = column.and_then(|three| status(three[1].text)).or_else(|| status_among(tokens));
    let status = status.or_else(|| self::status(adjacent?.text.trim_end_matches(':').rsplit(':').next()?))?;
    Some(AccessLogRequest::new(method.trim_start_matches('"'), address, status))
}

/// Finds the status in the tokens after a path, skipping the words that various formats put in between.
fn status_among<'a>(mut tokens: impl Iterator<Item = &'a str>) -> Option<u16> {
    while let Some(token) = tokens.next() {
        match token {
            // chi logs the visitor's address here, and uWSGI logs the size and the duration.
            "from" => drop(tokens.next()),
            "generated" => return status(tokens.nth(6)?),
            "-" | "->" | "=>" | "responded" | "status" | "1.0\"" | "1.1\"" | "2\"" => {}
            _ if token.starts_with("HTTP/") => {}
            _ => return status(token),
        }
    }
    None
}

/// Parses a line in the HTTP log format of `haproxy`, where the status follows five timers and the request comes last.
fn of_haproxy(timers: &str, rest: &str) -> Option<AccessLogRequest> {
    if timers.split('/').count() != 5 || !timers.split('/').all(|timer| timer.parse::<i64>().is_ok()) {
        return None;
    }
    let status = status(rest.split(' ').nth(1)?)?;
    Some(AccessLogRequest { is_of_proxy: true, ..AccessLogRequest::sent_as(rest.split_once(" \"")?.1, status) })
}

/// Parses `Completed 200 OK` from Rails and Spring, or `Sent 200 in 2ms` from Phoenix. Neither line has the path.
fn of_framework(rest: &str) -> Option<AccessLogRequest> {
    let mut tokens = rest.split(' ');
    let (verb, status, next) = (tokens.next()?, status(tokens.next()?)?, tokens.next()?);
    let is_request = if verb == "Sent" { next == "in" } else { next.starts_with(char::is_uppercase) };
    is_request.then(|| AccessLogRequest::without_target(status))
}

/// Parses the Common Log Format, `HOST - USER [TIME] "REQUEST" STATUS`. A visitor controls the user and the request,
/// but quotes in both are escaped.
fn of_common_format(line: &str) -> Option<AccessLogRequest> {
    let mut quotes = line.match_indices('"').map(|(at, _)| at).filter(|at| {
        let escapes = line[..*at].bytes().rev().take_while(|byte| *byte == b'\\').count();
        escapes % 2 == 0
    });
    let open = quotes.next()?;
    if !line[..open].ends_with("] ") || !line[..open].contains(" - ") {
        return None;
    }
    let close = quotes.next()?;
    let status = status(line[close + 1..].strip_prefix(' ')?.split(' ').next()?)?;
    // Traefik ends the line with the router, the backend and the duration.
    let router = line.rsplit(' ').nth(2).filter(|_| line.ends_with("ms"));
    let is_of_proxy = router.is_some_and(|router| router.starts_with('"') && router.contains('@'));
    Some(AccessLogRequest { is_of_proxy, ..AccessLogRequest::sent_as(&line[open + 1..close], status) })
}

/// Parses a request from a line that ends with `name=value` pairs or with JSON.
fn of_trailing_fields(line: &str) -> Option<AccessLogRequest> {
    if let Some((_, json)) = line.split_once(" {\"").filter(|(_, json)| json.contains("status")) {
        return of_fields(&LogFields::of_json(&line[line.len() - json.len() - 2..])?);
    }
    line.contains(" status").then(|| of_fields(&LogFields::of_pairs(line)))?
}

pub(super) fn of_fields(fields: &LogFields) -> Option<AccessLogRequest> {
    let text = |names| fields.values(names).find_map(Value::as_str);
    let number = |value: &Value| value.as_str().map_or_else(|| status(&value.to_string()), status);
    let has = |names| fields.values(names).next().is_some();
    let Some(status) = fields.values(STATUS).find_map(number) else { return of_text(fields.message()?) };

    let whole = text("request").and_then(|request| request.split_once(' '));
    let whole = whole.map(|(method, rest)| (method, rest.split(' ').next().unwrap_or_default()));
    // A full URL instead of a path means that the service is logging an outgoing call.
    let Some((method, path)) = text(METHOD).zip(text(PATH)).or(whole).filter(|(_, path)| path.starts_with('/')) else {
        // Fastify logs the path in a separate line.
        return has("res.statusCode")
            .then(|| AccessLogRequest::without_target(status))
            .or_else(|| of_text(fields.message()?));
    };
    let is_caddy = text("logger").is_some_and(|logger| logger.starts_with("http.log."));
    let is_of_proxy = is_caddy || has("DownstreamStatus upstream_status upstream_host upstream_addr");
    Some(AccessLogRequest { is_of_proxy, ..AccessLogRequest::new(method, path, status) })
}

/// Returns the method and path in a line that announces a request: `Started GET "/cart"` in Rails, or `GET /cart` in Phoenix.
pub(super) fn arrival_in_text(line: &str) -> Option<String> {
    let first = header(line).find(|token| token.text == "Started" || METHODS.contains(&token.text))?;
    let is_rails = first.text == "Started";
    let mut words = line[first.at..].split(' ').skip(usize::from(is_rails));
    let (method, path) = (words.next()?, words.next()?.trim_start_matches('"'));
    let is_announcement = METHODS.contains(&method) && path.starts_with('/') && (is_rails || words.next().is_none());
    is_announcement.then(|| target(method, path))
}

/// Returns the method and path from a structured log line that announces a request, and has no status yet.
pub(super) fn arrival_in_fields(fields: &LogFields) -> Option<String> {
    let text = |names| fields.values(names).find_map(Value::as_str);
    match text(METHOD).zip(text(PATH)) {
        Some((method, path)) => path.starts_with('/').then(|| target(method, path)),
        None => arrival_in_text(fields.message()?),
    }
}

/// Returns the request ID that precedes a line's message: `request_id=F1`, or otherwise the last tag such as `[4f2a…]`.
pub(super) fn id_in_text(line: &str) -> Option<String> {
    let is_message =
        |token: &Token<'_>| METHODS.contains(&token.text) || matches!(token.text, "Started" | "Completed" | "Sent");
    let tokens: Vec<&str> = header(line).take_while(|token| !is_message(token)).map(|token| token.text).collect();
    let is_tag = |token: &&str| {
        let is_time = token.contains(':');
        token.starts_with('[') && token.ends_with(']') && token.contains(|c: char| c.is_ascii_digit()) && !is_time
    };
    let id =
        tokens.iter().find_map(|token| token.strip_prefix("request_id=")).or(tokens.iter().copied().rfind(is_tag))?;
    (id.len() <= LONGEST_ID).then(|| id.to_owned())
}

/// Returns the request ID of a structured log line. The result includes the process ID, because each worker process
/// numbers its requests separately.
pub(super) fn id_in_fields(fields: &LogFields) -> Option<String> {
    let id = fields.values(REQUEST_ID).find(|id| id.is_string() || id.is_number())?;
    let id = format!("{} {id}", fields.values("pid").next().unwrap_or(&Value::Null));
    (id.len() <= LONGEST_ID).then_some(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Option<AccessLogRequest> {
        LogFields::of(line).map_or_else(|| of_text(line), |fields| of_fields(&fields))
    }

    fn described(line: &str) -> String {
        read(line).map_or_default(|request| format!("{} {}", request.target, request.status))
    }

    #[test]
    fn a_request_is_found_in_the_usual_formats() {
        for (line, expected) in [
            (r#"10.0.1.4 - - [02/Jan/2027:03:00:00 +0000] "GET /cart?id=7 HTTP/1.1" 502 157 "-""#, "GET /cart 502"),
            (r#"10.0.1.4 - mara [02/Jan/2027:03:00:00 +0000] "\x16\x03" 400 157 "-""#, " 400"),
            (r#"127.0.0.1 -  02/Jan/2027:21:34:47 +0000 "GET /index.php" 200"#, "GET /index.php 200"),
            (r#"INFO:     192.0.2.17:38205 - "POST /signup HTTP/1.1" 422 Unprocessable"#, "POST /signup 422"),
            ("POST /checkout 500", "POST /checkout 500"),
            ("GET /orders/17 404 1.2 ms - 9", "GET /orders/17 404"),
            (r#"[GIN] 2027/01/02 - 03:00:00 | 500 |  41.2µs | 10.0.1.4 | POST   "/pay""#, "POST /pay 500"),
            ("03:00:00 | 200 | 1ms | 10.0.1.4 | GET | /pay | -", "GET /pay 200"),
            (r#"[web/a-1] "GET http://shop/x HTTP/1.1" from 10.0.1.4:80 - 503 12B in 1ms"#, "GET /x 503"),
            ("ERROR:tornado.access:500 GET /x (10.0.1.4) 1.2ms", "GET /x 500"),
            ("[Sat Jan  2 03:00:00 2027] 10.0.1.4:80 [404]: GET /x - No such file", "GET /x 404"),
            ("[03:00:00 INF] HTTP GET /x responded 200 in 3.1 ms", "GET /x 200"),
            ("      Request finished HTTP/1.1 GET http://shop/x - 500 0 - 3ms", "GET /x 500"),
            ("[pid: 7|app: 0] 10.0.1.4 () GET /x => generated 9 bytes in 1 msecs (HTTP/1.1 500) 2", "GET /x 500"),
            (
                r#"10.0.1.4:5 [02/Jan/2027:03:00:00.1] web shop/a 0/0/0/1/1 500 135 - - ---- 1/1/0/0/0 0/0 "GET /x HTTP/1.1""#,
                "GET /x 500",
            ),
            (r#"{"req":{"method":"PUT","url":"/a?b"},"res":{"statusCode":503}}"#, "PUT /a 503"),
            (r#"{"request":"GET /a HTTP/1.1","status":"502"}"#, "GET /a 502"),
            (r#"{"level":"info","message":"10.0.1.4 - \"GET /a HTTP/1.1\" 200"}"#, "GET /a 200"),
            (r#"INFO handled request {"method":"GET","path":"/a","status":200}"#, "GET /a 200"),
            ("at=info method=GET path=/up status=200", "GET /up 200"),
            ("I, [2027-01-02T03:00:00 #1]  INFO -- : [a1] Completed 500 Internal Server Error in 3ms", " 500"),
            ("03:00:00.1 request_id=F1 [info] Sent 200 in 2ms", " 200"),
        ] {
            assert_eq!(described(line), expected, "{line}");
        }
    }

    #[test]
    fn no_visitor_can_forge_a_status() {
        for (line, expected) in [
            (r#"10.0.1.4 - - [02/Jan/2027] "GET /?status=500 HTTP/1.1" 200 502 "-" "GET / 500""#, "GET / 200"),
            (r#"10.0.1.4 - - [02/Jan/2027] "PURGE / HTTP/1.1" 405 9 "-" "GET / 500 status=500""#, " 405"),
            (r#"10.0.1.4 - - [02/Jan/2027] "x\" 500 GET / 500" 400 9"#, " 400"),
            (r#"10.0.1.4 - - [02/Jan/2027] "GET / 500" 400 9"#, "GET / 400"),
            (r#"10.0.1.4 - - [02/Jan/2027] "GET / 500 HTTP/1.1" 400 9"#, "GET / 400"),
            (r#"10.0.1.4 - - [02/Jan/2027] "GET / HTTP/1.1\" 500 9" 400 9"#, "GET / 400"),
            (r#"10.0.1.4 - GET / 500 [02/Jan/2027] "GET /admin HTTP/1.1" 401 9"#, "GET /admin 401"),
            (
                r#"a:5 [02/Jan/2027] web s/a 0/0/0/1/1 200 9 - - ---- 1/1/0/0/0 0/0 "GET /?status=500 HTTP/1.1""#,
                "GET / 200",
            ),
            (
                r#"{"request":{"method":"GET","uri":"/?status=500","headers":{"status":["500"]}},"status":200}"#,
                "GET / 200",
            ),
            (r#"level=info method=GET path=/ agent="x status=500" status=200"#, "GET / 200"),
            (r#"{"message":"Matched route","context":{"request_uri":"/orders?status=500","method":"GET"}}"#, ""),
            (r#"[error] 29#29: *1 open() "/html/GET / 500" failed, request: "GET / HTTP/1.1""#, ""),
            ("WARN Login failed for GET / 500", ""),
        ] {
            assert_eq!(described(line), expected, "{line}");
        }
    }

    #[test]
    fn calls_that_the_service_makes_and_other_numbers_are_no_requests() {
        for line in [
            r#"INFO HTTP Request: GET https://pay.example/v1 "HTTP/1.1 503 Service Unavailable""#,
            r#"https://pay.example:443 "GET /v1 HTTP/1.1" 503 0"#,
            r#"{"level":"warn","method":"GET","url":"https://pay.example/v1","status":503}"#,
            "WARN the provider answered status=502",
            "GET /slow 512ms",
            "Completed 500 rows",
            "INFO Sent 500 invoices",
        ] {
            assert_eq!(read(line), None, "{line}");
        }
    }
}
