//! Finds passwords in a log line.
//!
//! Unlike a command, a log line is mostly prose, in which a word such as `key` or `token` is usually not followed by a
//! secret.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::{CLIENTS, LOGINS, NAME, replace_passwords};
use crate::text::keys::keys_in;

/// Names of secrets that are also ordinary words in error messages, as in `invalid token: expired`. A plain word after
/// such a name is less likely to be a secret.
const NOUNS: [&str; 9] =
    ["key", "token", "auth", "authorization", "bearer", "cookie", "pass", "credential", "credentials"];
/// Values that only say whether a secret is set, and are not secrets themselves.
const NO_VALUE: [&str; 14] = [
    "true",
    "false",
    "yes",
    "no",
    "on",
    "off",
    "null",
    "none",
    "nil",
    "undefined",
    "required",
    "missing",
    "empty",
    "unset",
];
/// Words that explain why a secret was rejected, as in `invalid password: expired`.
const REASONS: [&str; 9] =
    ["expired", "invalid", "revoked", "malformed", "incorrect", "denied", "forbidden", "unauthorized", "timeout"];
/// Suffixes of variable names that describe a secret without holding it, as in `PASSWORD_FILE`.
const ABOUT_SECRET: &str =
    "file|path|dir|url|uri|host|port|user|username|name|id|type|method|mode|ttl|length|header|prefix|enabled";

struct TextPatterns {
    /// Matches an assignment such as `password="x"`, and captures the name, the separator and the value. Quotes are
    /// optional.
    assignment: Regex,
    option: Regex,
    scheme: Regex,
    logins: Vec<Regex>,
}

static PATTERNS: LazyLock<Option<TextPatterns>> = LazyLock::new(|| {
    let value = r#"\\?"([^"\\]*)|'([^']*)|((?:(?i-u:bearer|basic|token) +)?[^\s&;,"'\\)}]+)"#;
    Some(TextPatterns {
        assignment: Regex::new(&format!(r#"(?:^|[^[:word:]./@-])({NAME})(\\?["']?\s*(?:=>?|:)\s*)(?:{value})"#))
            .ok()?,
        option: Regex::new(&format!(r"(?:^|\s)--{NAME} +([^\s-]\S*)")).ok()?,
        scheme: Regex::new(r"(?:Bearer|Basic|AUTH) +([[:word:]+/=.-]{6,})").ok()?,
        logins: LOGINS.iter().map(|login| Regex::new(login).ok()).collect::<Option<_>>()?,
    })
});

/// True if `text` looks like ordinary words, short numbers and punctuation instead of a random secret.
pub(crate) fn is_plain(text: &str) -> bool {
    text.split(|c: char| !c.is_alphanumeric()).all(|word| {
        let rest = || word.chars().skip(1);
        word.chars().all(char::is_numeric) && word.len() <= 5
            || word.starts_with(char::is_alphabetic)
                && (rest().all(char::is_lowercase) || word.chars().all(char::is_uppercase))
    })
}

/// True if `value` only says where a secret is stored, or whether a secret is set.
fn is_no_secret(value: &str) -> bool {
    let is_path = value.starts_with('/') && !value.contains(['+', '=']) && !value.contains(char::is_uppercase);
    let is_reference = value.strip_prefix('$').is_some_and(|name| name.starts_with(['{', '(']) || is_plain(name));
    value.is_empty()
        || is_path
        || is_reference
        || value.starts_with(['[', '{', '<']) && is_plain(value)
        || NO_VALUE.contains(&&*value.to_lowercase())
}

/// True if a variable or label with this name holds a secret.
pub(crate) fn suggests_secret(name: &str) -> bool {
    static NAMES: LazyLock<Option<(Regex, Regex)>> = LazyLock::new(|| {
        let secret = format!(r"^{NAME}$|(?i-u:password|passwd|secret|token|private|credential|salt|api_?key)");
        Regex::new(&secret).ok().zip(Regex::new(&format!(r"(?i-u)[_.-](?:{ABOUT_SECRET})$")).ok())
    });
    NAMES.as_ref().is_none_or(|(secret, about_secret)| secret.is_match(name) && !about_secret.is_match(name))
}

pub(crate) fn may_be_secret(value: &str) -> bool {
    let is_number = value.len() <= 5 && value.parse::<u32>().is_ok();
    !is_no_secret(value) && !is_number
}

/// True if the value in `name: value` is the reason for an error or the name of a missing secret, and so should stay
/// visible. `before` is the part of the line before `name`.
fn is_error_detail(before: &str, name: &str, value: &str) -> bool {
    let (value, before) = (value.trim_end_matches(['.', ':']), before.to_lowercase());
    let is_exception = NOUNS.contains(&name)
        && value.bytes().all(|byte| byte.is_ascii_alphabetic())
        && (value.ends_with("Error") || value.ends_with("Exception"));
    let is_missing = name == "secret" && (before.ends_with("missing ") || before.ends_with("no such "));
    REASONS.contains(&&*value.to_lowercase()) || is_exception || (is_missing && is_plain(value))
}

/// Returns the byte ranges of the passwords, tokens and keys in a log line.
pub(crate) fn passwords_in_line(line: &str) -> Vec<Range<usize>> {
    let Some(patterns) = PATTERNS.as_ref() else { return std::iter::once(0..line.len()).collect() };
    let groups = |pattern: &'static Regex| pattern.captures_iter(line).filter_map(|found| found.get(1));
    let mut places: Vec<Range<usize>> = keys_in(line).collect();
    // In `http://host:8080/users/a@b`, the text that looks like a password is a port and a path.
    let is_port = |text: &str| text.split_once('/').is_some_and(|(port, _)| port.parse::<u16>().is_ok());
    places.extend(
        patterns.logins.iter().flat_map(groups).filter(|found| !is_port(found.as_str())).map(|found| found.range()),
    );
    places.extend(groups(&patterns.option).filter(|found| !is_no_secret(found.as_str())).map(|found| found.range()));
    places.extend(groups(&patterns.scheme).filter(|found| !is_plain(found.as_str())).map(|found| found.range()));
    for found in patterns.assignment.captures_iter(line) {
        let Some(value) = found.iter().skip(3).flatten().next().filter(|value| !is_no_secret(value.as_str())) else {
            continue;
        };
        let (name, joint) = (found[1].to_lowercase(), &found[2]);
        let is_field = joint.contains(['=', '"', '\'']);
        let before = &line[..found.get(1).map_or(0, |name| name.start())];
        if !is_field && is_error_detail(before, &name, value.as_str()) {
            continue;
        }
        let ends_there = !line[value.end()..].starts_with(' ');
        let has_scheme = name.ends_with("authorization") && value.as_str().contains(' ');
        if is_field || has_scheme || !is_plain(value.as_str()) || (ends_there && !NOUNS.contains(&&*name)) {
            places.push(value.range());
        }
    }
    // A shell trace logs the command lines of clients, which may include short password options.
    if CLIENTS.iter().flat_map(|(names, _)| *names).any(|name| line.contains(name)) && line.contains(" -") {
        replace_passwords(&line.split(' ').map(str::to_owned).collect::<Vec<_>>(), &mut |password, _| {
            places.extend(line.find(password).filter(|_| !is_plain(password)).map(|at| at..at + password.len()));
            String::new()
        });
    }
    places
}
