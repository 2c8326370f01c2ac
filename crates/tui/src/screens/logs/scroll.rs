//! Maps log lines to screen rows, for scrolling and wrapping.

use std::ops::Range;

use unicode_width::UnicodeWidthChar as _;

use crate::screens::logs::buffer::{LineNumber, LogBuffer};

/// A scroll position in a log: a line, and a row within that line if the line is wrapped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogPosition {
    pub line: LineNumber,
    pub row: usize,
}

/// The size of the area for log text, and the options that affect how lines fill it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogPage {
    pub(crate) rows: usize,
    /// The width of the text, in cells.
    pub(crate) cells: usize,
    /// True if long lines continue on the next row.
    pub(crate) is_wrapped: bool,
    pub(crate) is_raw: bool,
}

/// One screen row: the index of its line among the shown lines, and the byte range of the line's text.
pub(crate) type LogRow = (usize, Range<usize>);

/// Splits a text into byte ranges that are each at most `cells` cells wide.
pub(crate) fn split(text: &str, cells: usize) -> Vec<Range<usize>> {
    let cells = cells.max(2);
    if text.len() <= cells {
        return std::iter::once(0..text.len()).collect();
    }
    let (mut parts, mut start, mut used) = (Vec::new(), 0, 0);
    for (at, c) in text.char_indices() {
        let width = c.width().unwrap_or(0);
        if used + width > cells {
            parts.push(start..at);
            (start, used) = (at, 0);
        }
        used += width;
    }
    parts.push(start..text.len());
    parts
}

impl LogPage {
    /// Splits the `nth` shown line into one byte range per screen row.
    fn parts(self, lines: &LogBuffer, nth: usize) -> Vec<Range<usize>> {
        let line = lines.nth_shown(nth).and_then(|number| lines.line(number));
        let text = line.map_or("", |line| line.text(self.is_raw).as_str());
        split(text, if self.is_wrapped { self.cells } else { usize::MAX })
    }

    /// Returns where the last page starts, as a line index and a row within that line.
    fn last(self, lines: &LogBuffer) -> (usize, usize) {
        let (mut nth, mut left) = (lines.count_shown(), self.rows);
        while nth > 0 && left > 0 {
            nth -= 1;
            let rows = self.parts(lines, nth).len();
            if rows > left {
                return (nth, rows - left);
            }
            left -= rows;
        }
        (nth, 0)
    }

    /// Converts a scroll position into a line index and a row within that line. `None` means the last page.
    fn first(self, lines: &LogBuffer, top: Option<LogPosition>) -> (usize, usize) {
        let last = self.last(lines);
        let Some(top) = top else { return last };
        let nth = lines.place_shown(top.line);
        let row = if lines.nth_shown(nth) == Some(top.line) { top.row } else { 0 };
        (nth, row).min(last)
    }

    /// Returns the rows that are visible at the scroll position `top`.
    pub(crate) fn rows(self, lines: &LogBuffer, top: Option<LogPosition>) -> Vec<LogRow> {
        let (first, skipped) = self.first(lines, top);
        let all = (first..lines.count_shown()).flat_map(|nth| {
            let parts = self.parts(lines, nth);
            parts.into_iter().map(move |part| (nth, part))
        });
        all.skip(skipped).take(self.rows).collect()
    }

    /// Scrolls down by `by` rows, or up if `by` is negative. Returns `None` on reaching the end, so that the screen
    /// follows new lines.
    pub(crate) fn moved(self, lines: &LogBuffer, top: Option<LogPosition>, by: isize) -> Option<LogPosition> {
        let (mut nth, mut row) = self.first(lines, top);
        let last = self.last(lines);
        for _ in 0..by.unsigned_abs() {
            if by > 0 {
                row += 1;
                if row >= self.parts(lines, nth).len() {
                    (nth, row) = (nth + 1, 0);
                }
                if (nth, row) >= last {
                    return None;
                }
            } else if row > 0 {
                row -= 1;
            } else if nth > 0 {
                nth -= 1;
                row = self.parts(lines, nth).len().saturating_sub(1);
            }
        }
        Some(LogPosition { line: lines.nth_shown(nth)?, row })
    }

    /// Returns a fixed scroll position that keeps the visible rows in place, or `None` if there are no lines.
    pub(crate) fn held(self, lines: &LogBuffer, top: Option<LogPosition>) -> Option<LogPosition> {
        let (nth, row) = self.first(lines, top);
        Some(LogPosition { line: lines.nth_shown(nth)?, row })
    }

    /// Returns a scroll position at which `line` is visible. A line that was off the screen is placed a third of the
    /// way down.
    pub(crate) fn revealed(self, lines: &LogBuffer, top: Option<LogPosition>, line: LineNumber) -> Option<LogPosition> {
        let nth = lines.place_shown(line);
        if self.rows(lines, top).iter().any(|(shown, _)| *shown == nth) {
            return self.held(lines, top);
        }
        let at = Some(LogPosition { line, row: 0 });
        self.moved(lines, at, -isize::try_from(self.rows / 3).unwrap_or(0)).or(at)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pinnace_core::swarm::logs::{ColouredText, LogEntry, LogOrigin};

    use super::*;

    fn lines(texts: &[&str]) -> LogBuffer {
        let mut lines = LogBuffer::default();
        let entry = |text: &&str| LogEntry {
            at: None,
            task: Arc::default(),
            origin: LogOrigin::Out,
            text: ColouredText::read(text),
        };
        lines.add(texts.iter().map(entry).collect(), true, &mut []);
        lines
    }

    #[test]
    fn texts_are_split_by_cells() {
        for (text, cells, parts) in [
            ("", 4, vec![""]),
            ("abcd", 4, vec!["abcd"]),
            ("abcde", 4, vec!["abcd", "e"]),
            ("日本語a", 4, vec!["日本", "語a"]),
            ("日本", 1, vec!["日", "本"]),
        ] {
            assert_eq!(split(text, cells).into_iter().map(|part| &text[part]).collect::<Vec<_>>(), parts, "{text}");
        }
    }

    #[test]
    fn a_wrapped_log_moves_by_rows() {
        let lines = lines(&["aaaabbbbcc", "d", "eeeeff", "g"]);
        let page = LogPage { rows: 3, cells: 4, is_wrapped: true, is_raw: false };
        let shown =
            |top| -> Vec<(usize, usize)> { page.rows(&lines, top).iter().map(|(n, part)| (*n, part.start)).collect() };
        assert_eq!(shown(None), [(2, 0), (2, 4), (3, 0)]);
        let up = page.moved(&lines, None, -2);
        assert_eq!((up, shown(up)), (Some(LogPosition { line: 0, row: 2 }), vec![(0, 8), (1, 0), (2, 0)]));
        assert_eq!(page.moved(&lines, up, 2), None, "the end follows");
        assert_eq!(page.moved(&lines, up, -9), Some(LogPosition::default()));
        assert_eq!(page.revealed(&lines, None, 3), Some(LogPosition { line: 2, row: 0 }));
        assert_eq!(page.revealed(&lines, None, 1), Some(LogPosition { line: 0, row: 2 }));
        let page = LogPage { is_wrapped: false, ..page };
        assert_eq!(page.rows(&lines, None), [(1, 0..1), (2, 0..6), (3, 0..1)]);
    }
}
