//! Case-insensitive search in log lines.

use std::ops::Range;

/// Returns the byte range of the first case-insensitive match of `wanted` in `text`, at or after `from`. `wanted` must
/// be in lower case.
///
/// The search does not allocate, because it runs over 100,000 lines for each typed character.
pub fn find(text: &str, wanted: &str, from: usize) -> Option<Range<usize>> {
    let first = *wanted.as_bytes().first()?;
    if !wanted.is_ascii() {
        return find_chars(text, wanted, from);
    }
    let (bytes, wanted) = (text.as_bytes(), wanted.as_bytes());
    let last = bytes.len().checked_sub(wanted.len())?;
    let upper = first.to_ascii_uppercase();
    let mut at = from;
    while at <= last {
        at += bytes[at..=last].iter().position(|byte| *byte == first || *byte == upper)?;
        let end = at + wanted.len();
        if bytes[at..end].eq_ignore_ascii_case(wanted) {
            return Some(at..end);
        }
        at += 1;
    }
    None
}

fn find_chars(text: &str, wanted: &str, from: usize) -> Option<Range<usize>> {
    // An ASCII line cannot match, and most lines are ASCII.
    if text.is_ascii() {
        return None;
    }
    let starts = text.get(from..)?.char_indices().map(|(at, _)| from + at);
    starts.into_iter().find_map(|start| {
        let mut left = wanted;
        for (at, c) in text[start..].char_indices() {
            for lower in c.to_lowercase() {
                left = left.strip_prefix(lower)?;
            }
            if left.is_empty() {
                return Some(start..start + at + c.len_utf8());
            }
        }
        None
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_without_regard_to_case() {
        for (text, wanted, from, found) in [
            ("an Error, an error", "error", 0, Some(3..8)),
            ("an Error, an error", "error", 4, Some(13..18)),
            ("an Error, an error", "error", 14, None),
            ("eerror", "error", 0, Some(1..6)),
            ("err", "error", 0, None),
            ("", "x", 0, None),
            ("x", "", 0, None),
            ("größe GRÖSSE Größe", "größe", 1, Some(16..23)),
            ("日本 ERROR", "error", 0, Some(7..12)),
        ] {
            assert_eq!(find(text, wanted, from), found, "{text} {wanted} {from}");
        }
    }
}
