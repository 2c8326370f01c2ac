//! Finds the error that a running program keeps writing.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;

use super::line::Line;
use crate::time::Time;

/// Fewer are no pattern.
const LEAST: usize = 3;

/// The status of a request in an access log.
static SERVER_ERROR: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#"(?:HTTP/[0-9.]+"|(?:GET|POST|PUT|PATCH|DELETE) /[!-~]*|status[=:" ]+) ?5[0-9]{2}(?:$|[^0-9])"#).ok()
});

/// Returns the newest line of the most frequent error, with the times of all. An error says more than a status.
pub(super) fn find<'a>(lines: impl Iterator<Item = (&'a Line, Time)>) -> Option<(&'a Line, Vec<Time>)> {
    let mut errors: BTreeMap<String, (&Line, Vec<Time>)> = BTreeMap::new();
    for (line, at) in lines {
        if tells_of_error(line) {
            let known = errors.entry(line.pattern()).or_insert((line, Vec::new()));
            known.0 = line;
            known.1.push(at);
        }
    }
    let frequent = errors.into_values().filter(|(_, times)| times.len() >= LEAST);
    frequent.max_by_key(|(line, times)| (line.is_error(), times.len(), line.severity))
}

pub(super) fn tells_of_error(line: &Line) -> bool {
    line.is_error() || SERVER_ERROR.as_ref().is_some_and(|status| status.is_match(&line.text))
}
