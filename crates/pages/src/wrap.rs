//! Measures, wraps, truncates and pads text. All widths are in terminal cells.

use pinnace_core::text::sanitize::is_printable_ascii;
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// Returns the width of a text, in cells.
pub fn width(text: &str) -> usize {
    if is_printable_ascii(text) { text.len() } else { text.width() }
}

/// Wraps a text into lines of at most `cells` cells. Breaks at a space where possible, and otherwise after a slash.
pub fn wrapped(text: &str, cells: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut rest = text;
    loop {
        let kept = front(rest, cells);
        if cells == 0 || kept.len() == rest.len() {
            break;
        }
        let cut = if kept.is_empty() { rest.chars().next().map_or(0, char::len_utf8) } else { kept.len() };
        let blank = rest[..cut].rfind(' ').filter(|at| *at > cut / 2);
        let slash = || rest[..cut].rfind('/').map(|at| at + 1).filter(|at| *at > cut / 2);
        let at = blank.or_else(slash).unwrap_or(cut);
        lines.push(rest[..at].to_owned());
        rest = rest[at..].trim_start();
    }
    if !rest.is_empty() || lines.is_empty() {
        lines.push(rest.to_owned());
    }
    lines
}

/// Wraps a line with a hanging indent. If the line starts with an indent, or with a label and two spaces, the
/// continuation lines are aligned with the text after that prefix.
pub fn hanging(line: &str, cells: usize) -> Vec<String> {
    let text = line.split_once("  ").map_or(line, |(_, text)| text.trim_start());
    let lead = &line[..line.len() - text.len()];
    if width(lead) > cells / 3 {
        return wrapped(line, cells);
    }

    let blanks = " ".repeat(width(lead));
    let leads = std::iter::once(lead).chain(std::iter::repeat(blanks.as_str()));
    leads.zip(wrapped(text, cells - width(lead))).map(|(lead, piece)| format!("{lead}{piece}")).collect()
}

/// Returns the longest prefix of the text that fits into `most` cells.
pub fn front(text: &str, most: usize) -> String {
    let mut left = most;
    text.chars()
        .take_while(|c| {
            let cells = c.width().unwrap_or(0);
            let fits = cells <= left;
            left = left.saturating_sub(cells);
            fits
        })
        .collect()
}

/// Truncates a text to at most `most` cells, replacing the end with `…`.
pub fn end(text: &str, most: usize) -> String {
    if width(text) <= most {
        return text.to_owned();
    }
    let mut kept = front(text, most.saturating_sub(1));
    if most > 0 {
        kept.push('…');
    }
    kept
}

/// Truncates a text to at most `most` cells, replacing the middle with `…`. Use this for image references, in which
/// both ends matter.
pub fn middle(text: &str, most: usize) -> String {
    if width(text) <= most {
        return text.to_owned();
    }
    if most < 5 {
        return end(text, most);
    }
    let tail = (most - 1) / 2;
    let head = most - 1 - tail;
    let mut back: Vec<char> = Vec::new();
    let mut left = tail;
    for c in text.chars().rev() {
        let cells = c.width().unwrap_or(0);
        if cells > left {
            break;
        }
        left -= cells;
        back.push(c);
    }
    let back: String = back.into_iter().rev().collect();
    format!("{}…{back}", front(text, head))
}

/// Cuts or pads a text to exactly `cells` cells, left-aligned.
pub fn left(text: &str, cells: usize) -> String {
    let cut = end(text, cells);
    let gap = cells.saturating_sub(width(&cut));
    format!("{cut}{}", " ".repeat(gap))
}

/// Cuts or pads a text to exactly `cells` cells, right-aligned.
pub fn right(text: &str, cells: usize) -> String {
    let cut = end(text, cells);
    let gap = cells.saturating_sub(width(&cut));
    format!("{}{cut}", " ".repeat(gap))
}

/// Pads a text to `cells` cells, left-aligned. A longer text is cut in the middle.
pub fn left_middle(text: &str, cells: usize) -> String {
    left(&middle(text, cells), cells)
}

/// Truncates an error to at most `most` cells. Prefixes such as `class: operation: ` are dropped first, because the
/// actual message comes last.
pub fn cut_error(text: &str, most: usize) -> String {
    let mut rest = text;
    while width(rest) > most
        && let Some((_, message)) = rest.split_once(": ")
        && width(message) > most / 3
        // A colon in parentheses, as in `(110: Connection timed out)`, does not end a prefix.
        && message.find(')').is_none_or(|closing| message[..closing].contains('('))
    {
        rest = message;
    }
    middle(rest, most)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_error_keeps_its_message() {
        for (error, expected) in [
            ("KeyError: 'PAY_KEY'", "KeyError: 'PAY_KEY'"),
            ("psycopg2.OperationalError: FATAL: password authentication failed", "password authentication failed"),
            ("upstream timed out (110: Connection timed out)", "upstream timed …tion timed out)"),
            ("cannot read the settings of the payment provider: EOF", "cannot read the…t provider: EOF"),
        ] {
            assert_eq!(cut_error(error, 31), expected);
        }
    }

    #[test]
    fn wraps_at_blanks() {
        assert_eq!(wrapped("one two three", 8), ["one two", "three"]);
        assert_eq!(wrapped("abcdefghij", 4), ["abcd", "efgh", "ij"]);
        assert_eq!(wrapped("ghcr.io/acme/web", 14), ["ghcr.io/acme/", "web"]);
        assert_eq!(wrapped("", 4), [""]);
        assert_eq!(wrapped("日本", 1), ["日", "本"]);
    }

    #[test]
    fn a_text_goes_on_below_its_beginning() {
        for (line, expected) in [
            ("one two three four", &["one two three", "four"][..]),
            ("is  one two three", &["is  one two", "    three"]),
            ("  one two three four", &["  one two", "  three four"]),
            ("a long label  one two", &["a long label ", "one two"]),
            ("", &[""]),
        ] {
            assert_eq!(hanging(line, 15), expected);
        }
    }

    #[test]
    fn cuts_by_cells() {
        for (text, most, cut) in [
            ("17.9-spock5.0.6-standard-2", 26, "17.9-spock5.0.6-standard-2"),
            ("17.9-spock5.0.6-standard-2", 13, "17.9-s…dard-2"),
            ("17.9-spock5.0.6-standard-2", 4, "17.…"),
            ("日本語日本語", 7, "日…語"),
            ("abc", 0, ""),
        ] {
            let got = middle(text, most);
            assert_eq!(got, cut, "{text} {most}");
            assert!(width(&got) <= most);
        }
        assert_eq!((left("ab", 4), right("ab", 4), left("abcdef", 4)), ("ab  ".into(), "  ab".into(), "abc…".into()));
    }
}
