//! Finds the message in an error line, for places that have no room for the whole line.

use std::sync::LazyLock;

use regex::Regex;

/// Matches what loggers put before a message: levels, bracketed threads and modules, nginx's process and connection
/// numbers, and logger names.
static PREFIX: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let level = r"(?:[a-z]+\.)?(?:ERROR|ERR|FATAL|SEVERE|CRITICAL|WARN|WARNING)(?::| ) *(?:-- : |- |\| )?";
    let logger = r"[a-z]\w*(?:\.[\w$]+){2,} +[-:] ";
    Regex::new(&format!(r"(?-u)^(?:{level}|\[[ -\\^-~]*\]:? +|[0-9]+#[0-9]+: |\*[0-9]+ |[0-9]+ --- |{logger})+")).ok()
});

pub(super) fn of(line: &str) -> &str {
    // nginx adds the visitor's address, the request and the upstream.
    let end = [", client: ", ", request: \"", ", upstream: \""].into_iter().filter_map(|field| line.find(field)).min();
    let own = &line[..end.unwrap_or(line.len())];
    let start = PREFIX.as_ref().and_then(|prefix| prefix.find(own)).map_or(0, |prefix| prefix.end());
    if own[start..].contains(char::is_alphabetic) { &own[start..] } else { line }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_message_has_no_prefix_and_no_addresses_of_visitors() {
        for (line, expected) in [
            (
                r#"[error] 1#1: *12 upstream timed out (110: Timed out) while reading, client: 192.0.2.9, server: , host: "a""#,
                "upstream timed out (110: Timed out) while reading",
            ),
            ("[proxy:error] [pid 7] [client 10.0.1.4:5] AH00957: refused", "AH00957: refused"),
            ("ERROR 1 --- [exec-3] c.e.shop.Orders   : no such table", "no such table"),
            ("ERROR com.example.shop.Boot - no tax rate", "no tax rate"),
            ("production.ERROR: no table", "no table"),
            ("FATAL:  too many clients", "too many clients"),
            ("java.lang.IllegalStateException: closed", "java.lang.IllegalStateException: closed"),
            ("ERRORS were found", "ERRORS were found"),
            ("ERROR [42]", "ERROR [42]"),
        ] {
            assert_eq!(super::of(line), expected);
        }
    }
}
