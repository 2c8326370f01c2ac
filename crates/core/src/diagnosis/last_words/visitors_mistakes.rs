//! Recognizes errors that a visitor caused, such as a request for an unknown route. Programs log these like their own
//! errors, but they are no evidence of a bad release.

use std::sync::LazyLock;

use regex::Regex;

/// Matches messages that programs log as errors although a visitor made the mistake.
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
        // A body that is malformed or too large.
        r"httpmessagenotreadable|methodargumentnotvalid|missingservletrequest|multipartexception|maxuploadsize|badhttprequest",
        r"parameters::parseerror|requestvalidationerror|payloadtoolarge|entity too large|fst_err_(?:ctp_(?:invalid|empty|body)|validation)",
        r"failed to decode (?:param|json object)|(?:invalid|malformed)[a-z ]* request body",
        // A wrong password.
        r"password mismatch|\[auth\w*:error\]|badcredentials|(?:failed log-?in|log-?in (?:attempt )?(?:failed|refused))[ -~]*(?:password|credentials)",
        // A visitor who closes the connection.
        r"clientabort|client (?:has )?(?:closed|disconnect|abort|went away|prematurely)|request aborted",
        r"processing of request from[ -~]*(?:brokenpipe|connectionreset)error",
        // What PostgreSQL itself logs about a client. In the client's own log, these messages have a prefix or
        // different spacing.
        r"(?-i:^FATAL:  )(?:password auth|(?:role|database) [ -~]* does not exist|no pg_hba|unsupported frontend|connection to client)",
        r"(?-i:^ERROR:  )(?:duplicate key|canceling statement due to user|invalid input syntax)",
    ];
    Regex::new(&format!("(?i-u){}", mistakes.join("|"))).ok()
});

/// Matches the exceptions of JSON and XML parsers. The malformed text may have come from a visitor, another service or
/// a queue.
static PARSE_ERROR: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let classes = r"json(?:parse|decode|syntax|reader|mapping|eof|parsing)?(?:exception|error)|json::parsererror|malformedjson|saxparse";
    let more = r"mismatchedinput|unrecognizedproperty|invalidformatexception|syntaxerror[ -~]*json";
    Regex::new(&format!("(?i-u){classes}|{more}")).ok()
});

/// The names in a stack trace that show that a web server was reading a request body.
const BODY_READERS: [&str; 6] = [
    "CoyoteInputStream",
    "CoyoteReader",
    "HttpInputOverHTTP",
    "ServletInputStream",
    "readWithMessageConverters",
    "body-parser/lib/types/",
];

fn matches(pattern: &LazyLock<Option<Regex>>, text: &str) -> bool {
    pattern.as_ref().is_some_and(|pattern| pattern.is_match(text))
}

/// True if a line of a stack trace shows that the program was reading a request body.
pub(super) fn reads_request_body(frame: &str) -> bool {
    BODY_READERS.iter().any(|reader| frame.contains(reader))
}

/// True if an error was certainly caused by a site visitor's bad request, and not by the program. A parse error counts
/// only if `was_reading_body`, the result of [`reads_request_body`] for its stack trace, is true.
pub(super) fn is_certain(text: &str, was_reading_body: bool) -> bool {
    matches(&VISITORS_MISTAKE, text) || (was_reading_body && matches(&PARSE_ERROR, text))
}

/// True if an error comes from a JSON or XML parser and mentions a request. That does not prove a visitor's mistake,
/// because the program may have made the request itself.
pub(super) fn may_be_malformed_body(text: &str) -> bool {
    matches(&PARSE_ERROR, text) && text.to_ascii_lowercase().contains("request")
}
