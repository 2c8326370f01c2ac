//! Classifies what an error is about, such as memory or a timeout, and finds the hosts that the error names.

use std::sync::LazyLock;

use regex::{Regex, RegexSet};

use crate::swarm::host_names::{host_words, variable_words};
use crate::swarm::postmortem::Topic;

/// The regular expression for each topic of an error. The first match wins.
const TOPICS: [(Topic, &str); 11] = [
    (Topic::Memory, r"out of memory|outofmemory|memoryerror|cannot allocate memory|memory size of"),
    (Topic::Disk, r"no space left on device|\benospc\b|out of disk space"),
    (Topic::Machine, r"input/output error|\beio\b|too many open files in system"),
    (
        Topic::Defect,
        concat!(
            r"indentationerror|importerror|no module named|cannot find (?:module|package)|cannot load such file|classnotfound",
            r"|noclassdeffound|undefined symbol|shared libraries|exec format|unknown (?:directive|flag|option|variable)",
            r"|but not defined|unrecognized (?:option|argument|config)|invalid config|unbound variable",
            r"|environment variable.{0,40}(?:not set|missing|required|must)|(?:missing|required).{0,20}environment variable",
            r"|(?-i:KeyError: .[A-Z_]{4,}.$|[A-Z]_[A-Z_]+\b.{0,12}(?:not set|must be set|is required))"
        ),
    ),
    (
        Topic::Unresolved,
        concat!(
            r"no such host|bad address|\benotfound\b|\beai_again\b|name or service not known|name resolution|not resolve",
            r"|unknown ?host|host not found|translate host name|getaddrinfo|server misbehaving"
        ),
    ),
    (Topic::Timeout, r"timed? ?out|\betimedout\b|no route|unreachable|\be(?:host|net)unreach\b|deadline exceeded"),
    (
        Topic::Password,
        r"password authentication failed|access denied for user|wrongpass|authentication failed|login failed for user",
    ),
    (
        Topic::Connection,
        concat!(
            r"connect(?:ing|ion|\b)|\beconn|refused|\breach\b|\bdial |broken pipe|reset by peer|upstream|unavailable|bad gateway",
            r"|noauth|authenticat|unauthorized|access denied|handshake|read only replica|http ?error|returned error",
            r"|responseerror|replyerror|gone away|serverexception|httpservererror",
            r"|\b(?:status|status.?code|http|returned|respon[a-z]+|answered|got|server error)(?: with)?[ :='`]+5[0-9]{2}\b",
            r"|\b5[0-9]{2}:? (?:internal )?server error"
        ),
    ),
    (
        Topic::Schema,
        concat!(
            r"(?:relation|table|column|type|schema|database) \S+.{0,80} does(?: not|n.t) exist|no such (?:table|column)",
            r"|(?:unknown|undefined|missing|invalid) ?(?:table|column|database|object name)|(?:pending|unapplied) ?migration",
            r"|migrations? (?:are|is) (?:pending|required)|schema.(?:version|validation)"
        ),
    ),
    (
        Topic::OwnError,
        r"syntax|nameerror|referenceerror|keyerror|segmentation fault|not set|must be set|missing required|is required|permission denied",
    ),
    (Topic::OtherError, ""),
];

static PATTERNS: LazyLock<Option<RegexSet>> = LazyLock::new(|| {
    RegexSet::new(TOPICS.map(|(_, pattern)| format!("(?i){pattern}").replace(r"\b", r"(?-u:\b)"))).ok()
});
/// Matches the name of a source file, because a location such as `main.go:42` looks like a host and a port.
static SOURCE_FILE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\.(?:go|py|[cm]?js|ts|rb|java|kt|php|rs|c|cc|cpp|cs|exs?)$").ok());

/// Matches a timeout while connecting, as opposed to a timeout while waiting for a response.
static UNREACHABLE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(
        r"(?i)no route|unreach|while connecting|\bdial |connect(?:ion|ing)? to |connect ?time|connect E|urlopen error",
    )
    .ok()
});

pub(super) fn is_unreachable(error: &str) -> bool {
    UNREACHABLE.as_ref().is_some_and(|pattern| pattern.is_match(error))
}

pub(super) fn of(error: &str) -> Topic {
    let first = PATTERNS.as_ref().and_then(|patterns| patterns.matches(error).into_iter().next());
    first.map_or(Topic::OtherError, |at| TOPICS[at].0)
}

/// Returns the hosts that a connection error is about. A word in the error counts as a host if the error or the
/// service's spec uses it as an address.
pub(super) fn addresses<'a>(
    error: &'a str,
    topic: Topic,
    variables: &'a [String],
    command: &'a [String],
) -> Vec<&'a str> {
    let of_spec = variables.iter().flat_map(|entry| variable_words(entry));
    let of_spec = of_spec.chain(command.iter().flat_map(|word| host_words(word)));
    let is_file = |host: &str| SOURCE_FILE.as_ref().is_some_and(|pattern| pattern.is_match(host));
    let mut hosts: Vec<&str> = Vec::new();
    for host in of_spec.chain(host_words(error)).filter(|word| word.is_address).map(|word| word.text) {
        if host.starts_with(char::is_alphabetic) && host != "localhost" && !is_file(host) && !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    let is_named = |host: &&str| host_words(error).any(|word| word.text == *host);
    // Python does not report which name failed to resolve, so in that case all hosts in the spec remain candidates.
    if topic != Topic::Unresolved || hosts.iter().any(is_named) {
        hosts.retain(|host| topic.is_about_peer() && is_named(host));
    }
    hosts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_words_give_the_topic() {
        for (error, topic) in [
            ("Error: getaddrinfo ENOTFOUND db", Topic::Unresolved),
            ("ModuleNotFoundError: No module named 'yaml'", Topic::Defect),
            ("FileNotFoundError: [Errno 2] No such file or directory: 'a'", Topic::OtherError),
            ("JSONDecodeError: Expecting value: line 1 column 10 (char 9)", Topic::OtherError),
            ("UndefinedColumn: column \"total\" does not exist", Topic::Schema),
            ("SQLSyntaxErrorException: Unknown column 'total' in 'field list'", Topic::Schema),
            ("Table 'shop.orders' doesn't exist", Topic::Schema),
            ("ActiveRecord::PendingMigrationError", Topic::Schema),
            ("the folder /srv/media does not exist", Topic::OtherError),
            ("connection to server at \"db\" failed: FATAL: password authentication failed for user", Topic::Password),
            ("KeyError: 'STRIPE_KEY'", Topic::Defect),
            ("KeyError: 'tax_rate'", Topic::OwnError),
            ("connection to server at \"db\" failed: timeout expired", Topic::Timeout),
            ("connect ECONNREFUSED 10.0.1.2:6379", Topic::Connection),
            ("AxiosError: Request failed with status code 500", Topic::Connection),
            ("ERROR the payment provider answered 502", Topic::Connection),
            ("HTTPStatusError: Server error '500 Internal Server Error' for url", Topic::Connection),
            ("ERROR Internal Server Error: /orders/500", Topic::OtherError),
            ("rate limit reached for 3 connected clients", Topic::OtherError),
            ("Reached heap limit - JavaScript heap out of memory", Topic::Memory),
        ] {
            assert_eq!(of(error), topic, "{error}");
        }
    }

    #[test]
    fn a_slow_response_is_no_unreachable_host() {
        for (error, expected) in [
            ("connect() failed (113: No route to host) while connecting to upstream", true),
            ("upstream timed out (110: Connection timed out) while connecting to upstream", true),
            ("connection to server at \"db\", port 5432 failed: timeout expired", true),
            ("dial tcp 10.0.1.5:5432: i/o timeout", true),
            ("upstream timed out (110: Connection timed out) while reading response header from upstream", false),
            ("HTTPConnectionPool(host='api', port=80): Read timed out", false),
        ] {
            assert_eq!(is_unreachable(error), expected, "{error}");
        }
    }

    #[test]
    fn the_hosts_of_an_error_are_addresses() {
        let variables = ["A=http://cache:1".to_owned(), "B=https://pay.example".to_owned()];
        for (error, expected) in [
            ("socket.gaierror: Name or service not known", &["cache", "pay.example"][..]),
            ("error: lookup pay.example: no such host", &["pay.example"]),
            ("main.go:57: cannot connect to cache", &["cache"]),
            ("connect to mail.example:25: Connection refused", &["mail.example"]),
            ("ValueError: the cache is full", &[]),
        ] {
            assert_eq!(addresses(error, of(error), &variables, &[]), expected, "{error}");
        }
        let script = ["wget http://$ip:1/ http://${other}:2/".to_owned()];
        assert!(addresses("wget: bad address '1:2:3'", Topic::Unresolved, &[], &script).is_empty());
    }
}
