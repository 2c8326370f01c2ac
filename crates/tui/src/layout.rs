//! The layout of the screen. Every screen has the same frame, and paging and drawing use the same measures.
//!
//! ```text
//!  header                                   it has the clusters and nodes while they have no lists
//!  banner, while there is a problem
//! ╭ Clusters ─╮╭ title ─────────── note ╮
//! │           ││ the table              │
//! ├ Nodes ────┤├ title ─────────── note ┤
//! │           ││ the pane               │   about the selected row
//! ╰───────────╯╰ the last notice ───────╯
//!  the tour, in the demo
//!  footer
//! ```

use ratatui::layout::{Margin, Rect};

/// The size of the terminal, in cells.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TerminalSize {
    pub width: u16,
    pub height: u16,
}

/// Splits a rectangle of the screen into parts.
pub(crate) trait Area {
    /// Cuts off rows at the top and returns them.
    #[must_use]
    fn take_top(&mut self, rows: u16) -> Self;

    /// Cuts off rows at the bottom and returns them.
    #[must_use]
    fn take_bottom(&mut self, rows: u16) -> Self;

    /// Cuts off columns at the left and returns them.
    #[must_use]
    fn take_left(&mut self, columns: u16) -> Self;

    /// Returns the line number of a screen cell, counted from the top of this area. Returns `None` if the cell is
    /// outside the area.
    fn line_at(self, column: u16, row: u16) -> Option<usize>;
}

impl Area for Rect {
    fn take_top(&mut self, rows: u16) -> Self {
        let rows = rows.min(self.height);
        let top = Self { height: rows, ..*self };
        self.y += rows;
        self.height -= rows;
        top
    }

    fn take_bottom(&mut self, rows: u16) -> Self {
        let rows = rows.min(self.height);
        self.height -= rows;
        Self { y: self.y + self.height, height: rows, ..*self }
    }

    fn take_left(&mut self, columns: u16) -> Self {
        let columns = columns.min(self.width);
        let left = Self { width: columns, ..*self };
        self.x += columns;
        self.width -= columns;
        left
    }

    fn line_at(self, column: u16, row: u16) -> Option<usize> {
        let is_inside =
            (self.x..self.x + self.width).contains(&column) && (self.y..self.y + self.height).contains(&row);
        is_inside.then(|| usize::from(row - self.y))
    }
}

/// The smallest supported terminal size. A smaller terminal shows only a message.
pub(crate) const LEAST: TerminalSize = TerminalSize { width: 60, height: 16 };

impl TerminalSize {
    pub(crate) fn is_enough(self) -> bool {
        self.width >= LEAST.width && self.height >= LEAST.height
    }
}

/// The width requirements of the cluster and node lists at the left of the screen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lists {
    pub width: u16,
    /// The width that must remain for the screen beside the lists.
    pub beside: u16,
}

impl Lists {
    /// Returns the width of the cluster and node lists in a terminal of this size, or 0 if they do not fit.
    pub(crate) fn width_in(self, size: TerminalSize) -> u16 {
        if size.width >= self.width.saturating_add(self.beside) { self.width } else { 0 }
    }

    /// Returns the width for which a screen should choose its columns. This width never shrinks as the terminal grows,
    /// so a screen loses no columns when the cluster and node lists appear.
    pub(crate) fn assured_in(self, size: TerminalSize) -> u16 {
        match self.width_in(size) {
            0 => size.width.min(self.beside),
            lists => size.width - lists,
        }
    }
}

/// Which optional parts of the screen are shown.
#[derive(Clone, Copy, Debug, Default)]
pub struct OptionalParts {
    pub banner: bool,
    /// The width of the cluster and node lists, or 0 if they are hidden.
    pub lists: u16,
    pub tour: bool,
}

/// The areas that every screen has. The area of a hidden part is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FrameLayout {
    pub header: Rect,
    pub banner: Rect,
    /// The cluster and node lists at the left.
    pub lists: Rect,
    /// The table and the pane, with their borders.
    pub body: Rect,
    /// The body's bottom border, over which notices are drawn.
    pub notice: Rect,
    pub tour: Rect,
    pub footer: Rect,
}

impl FrameLayout {
    pub fn new(size: TerminalSize, shown: OptionalParts) -> Self {
        let mut body = Rect { x: 0, y: 0, width: size.width, height: size.height };
        let header = body.take_top(1);
        let banner = body.take_top(u16::from(shown.banner));
        let footer = body.take_bottom(1);
        let tour = body.take_bottom(u16::from(shown.tour));
        let notice = { body }.take_bottom(1);
        let lists = body.take_left(shown.lists);
        Self { header, banner, lists, body, notice, tour, footer }
    }

    /// Returns the area available to dialogs: the body's rows, at the terminal's full width.
    pub(crate) fn dialogs(&self) -> Rect {
        Rect { x: 0, width: self.header.width, ..self.body }
    }
}

/// The areas of a table and of the pane below the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Panes {
    /// The table and the pane together, including their borders.
    pub outer: Rect,
    /// The table's headings and rows, without borders.
    pub table: Rect,
    /// Empty if there is no pane.
    pub pane: Rect,
}

impl Panes {
    /// Gives the table the lines that its rows need, and the pane the rest. If space is short, the table and the pane
    /// each keep at least a third.
    pub(crate) fn new(outer: Rect, rows: usize, pane_lines: usize) -> Self {
        let mut pane = outer.inner(Margin::new(1, 1));
        let shared = pane.height.saturating_sub(1);
        let third = shared / 3;
        let most = shared - to_cells(pane_lines).clamp(third, shared - third);
        let table = pane.take_top(to_cells(rows.max(1)).saturating_add(1).min(most));
        let _ = pane.take_top(1);
        Self { outer, table, pane }
    }

    /// Gives the pane exactly `pane_lines` lines, and the table the rest.
    pub(crate) fn with_pane_of(outer: Rect, pane_lines: u16) -> Self {
        let mut table = outer.inner(Margin::new(1, 1));
        let pane = table.take_bottom(pane_lines);
        let _divider = table.take_bottom(1);
        Self { outer, table, pane }
    }

    pub(crate) fn without_pane(outer: Rect) -> Self {
        Self { outer, table: outer.inner(Margin::new(1, 1)), pane: Rect::default() }
    }

    /// Returns the table's area below the headings.
    pub(crate) fn rows(&self) -> Rect {
        let mut rows = self.table;
        let _ = rows.take_top(1);
        rows
    }

    /// Returns how many lines of table rows fit on the screen.
    pub(crate) fn page(&self) -> usize {
        self.rows().height.into()
    }

    /// Returns the width available for text, which leaves one cell of padding inside each border.
    pub(crate) fn room(&self) -> usize {
        usize::from(self.table.width).saturating_sub(2)
    }

    pub(crate) fn pane_lines(&self) -> usize {
        self.pane.height.into()
    }
}

/// Converts a count to ratatui's coordinate type, saturating at `u16::MAX`.
pub(crate) fn to_cells(count: usize) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX)
}

/// Returns the area of a popup window of the given size, centered horizontally and limited to the body.
pub(crate) fn popup(body: Rect, width: u16, height: u16) -> Rect {
    /// The minimum number of cells left beside a window. A narrower margin would show only fragments of words.
    const LEAST_BESIDE: u16 = 12;
    let width = if width.saturating_add(LEAST_BESIDE) > body.width { body.width } else { width };
    let height = height.min(body.height);
    Rect { x: body.x + (body.width - width) / 2, y: body.y + (body.height - height) / 3, width, height }
}

/// Returns the first line to show so that the cursor is visible, scrolling as little as possible from `top`. `cursor`
/// is the selected item's first line and height.
pub(crate) fn scrolled(top: usize, cursor: (usize, usize), page: usize, total: usize) -> usize {
    let (line, lines) = cursor;
    let lowest = (line + lines).saturating_sub(page);
    top.clamp(lowest.min(line), line).min(total.saturating_sub(page))
}

/// Returns the index of the item that occupies a line. `items` yields the height of each item.
pub(crate) fn at_line(items: impl Iterator<Item = usize>, line: usize) -> Option<usize> {
    let mut end = 0;
    items.enumerate().find_map(|(at, lines)| {
        end += lines;
        (line < end).then_some(at)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wider_terminal_never_assures_less() {
        let widths: Vec<u16> = (60..=300)
            .map(|width| Lists { width: 25, beside: 90 }.assured_in(TerminalSize { width, height: 24 }))
            .collect();
        assert!(widths.is_sorted(), "{widths:?}");
    }

    #[test]
    fn the_table_gets_its_rows_and_each_part_keeps_a_third() {
        // Each case has the row count, the pane's wanted lines, and the expected heights of the rows and the pane.
        let cases = [(3, 0, 3, 15), (0, 0, 1, 17), (50, 0, 12, 6), (50, 9, 9, 9), (50, 50, 5, 13), (2, 50, 2, 16)];
        for (rows, wanted, page, pane) in cases {
            let panes = Panes::new(Rect::new(0, 1, 80, 22), rows, wanted);
            assert_eq!((panes.page(), panes.pane_lines()), (page, pane), "{rows} rows, {wanted} lines");
        }
    }

    #[test]
    fn scrolls_as_little_as_possible() {
        // Each case has the top line, the cursor's line and height, and the expected top line. 10 of 30 lines are
        // visible.
        for (top, cursor, expected) in
            [(0, (5, 1), 0), (0, (10, 1), 1), (0, (9, 3), 2), (8, (3, 1), 3), (25, (29, 1), 20)]
        {
            assert_eq!(scrolled(top, cursor, 10, 30), expected, "{top} {cursor:?}");
        }
    }
}
