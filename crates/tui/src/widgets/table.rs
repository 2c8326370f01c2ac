//! The table that every screen uses.
//!
//! A column whose texts can change without a key press gets its width in advance, so that the layout does not shift.
//! [`Fit`] describes how columns shrink when the table is too wide.

use pinnace_pages::wrap::width;
use pinnace_pages::{Column, Fit, GAP, Text, column_widths, total_width};
use ratatui::Frame;
use ratatui::layout::{Margin, Rect};

use crate::config::StyleRole;
use crate::distinct::fitted;
use crate::layout::{Area as _, Panes, at_line, scrolled, to_cells};
use crate::model::Model;
use crate::motion::ListState;
use crate::widgets::line_builder::{draw, draw_parts, plain_line, select};
use crate::widgets::styled_text::{StyledText, styled, text_width, themed};

/// The total width of a table's left and right borders and their padding.
const MARGINS: usize = 4;

fn assured_room(model: &Model) -> usize {
    usize::from(model.assured_width()).saturating_sub(MARGINS)
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    /// If the row has fewer cells than the table has columns, the last cell spans the rest of the line.
    pub cells: Vec<StyledText>,
    /// Additional full-width lines below the row's cells.
    pub below: Vec<StyledText>,
    /// A symbol in the left margin, such as the mark of a marked row.
    pub mark: Option<(StyleRole, &'static str)>,
}

impl Row {
    pub(crate) fn new(cells: impl Into<Vec<StyledText>>) -> Self {
        Self { cells: cells.into(), ..Self::default() }
    }

    pub(crate) fn of_page(cells: &[Text]) -> Self {
        Self::new(cells.iter().map(themed).collect::<Vec<_>>())
    }

    /// Creates a row with a single text that spans all columns.
    pub(crate) fn line(text: StyledText) -> Self {
        Self::new([text])
    }
}

/// The visible part of a list, as columns and rows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    pub columns: Vec<Column>,
    pub rows: Vec<Row>,
    /// The index of the selected row in `rows`.
    pub selected: Option<usize>,
    /// The number of lines at the start of `rows` that are scrolled out of view.
    pub cut_lines: usize,
    /// The first visible line of the whole list, which has `total` lines. Both are for the scrollbar.
    pub top: usize,
    pub total: usize,
}

impl Table {
    /// Builds the visible page of a list of one-line items, scrolled to the cursor. `row` builds the row for an item's
    /// index.
    pub(crate) fn paged(
        columns: impl Into<Vec<Column>>,
        panes: &Panes,
        scroll: ListState,
        total: usize,
        row: impl FnMut(usize) -> Row,
    ) -> Self {
        let top = scrolled(scroll.top, (scroll.at, 1), panes.page(), total);
        let rows = (top..total.min(top + panes.page())).map(row).collect();
        let selected = (scroll.at < total).then(|| scroll.at - top);
        Self { columns: columns.into(), rows, selected, cut_lines: 0, top, total }
    }

    /// Creates a table without rows that shows the message `why`.
    pub(crate) fn empty(role: StyleRole, why: impl Into<String>) -> Self {
        Self { rows: vec![Row::line(styled(role, why))], ..Self::default() }
    }

    /// Returns each column's width in a line of `room` cells, or 0 for a hidden column.
    fn widths(&self, room: usize, assured: usize) -> Vec<usize> {
        let widest = |at| self.cells_in(at).map(|text| text_width(text)).max().unwrap_or(0);
        let wanted: Vec<_> = self.columns.iter().zip(0..).map(|(column, at)| column.wanted(|| widest(at))).collect();
        column_widths(&self.columns, &wanted, room, assured)
    }

    /// True if a cell is confined to its column, rather than spanning the rest of the line.
    fn is_in_column(&self, row: &Row, at: usize) -> bool {
        at + 1 < row.cells.len() || row.cells.len() == self.columns.len()
    }

    fn cells_in(&self, at: usize) -> impl Iterator<Item = &StyledText> {
        self.rows.iter().filter(move |row| self.is_in_column(row, at)).map(move |row| &row.cells[at])
    }

    fn widths_in(&self, panes: &Panes, model: &Model) -> Vec<usize> {
        self.widths(panes.room(), assured_room(model))
    }

    /// True if the column with this index is shown at the current terminal width.
    pub(crate) fn shows(&self, column: usize, model: &Model) -> bool {
        let assured = assured_room(model);
        self.widths(assured, assured)[column] > 0
    }

    /// True if all fixed-width columns, except the optional ones, fit at their preferred widths.
    pub(crate) fn has_room_for(columns: &[Column], model: &Model) -> bool {
        let fixed = columns.iter().filter(|column| !matches!(column.fit, Fit::Optional | Fit::Rest));
        total_width(&fixed.map(|column| column.wanted(|| 0)).collect::<Vec<_>>()) <= assured_room(model)
    }

    /// Returns the index of the column whose heading is at a cell of the screen.
    pub(crate) fn heading_at(&self, panes: &Panes, model: &Model, column: u16, row: u16) -> Option<usize> {
        panes.table.line_at(column, row).filter(|line| *line == 0)?;
        let widths = self.widths_in(panes, model).into_iter().map(|cells| if cells == 0 { 0 } else { cells + GAP });
        at_line(widths, usize::from(column - panes.table.x))
    }

    /// Shortens the names or tags in column `at` to a width of `cells`. If an entry consists of several styled spans,
    /// only the longest span is shortened. Returns `None` if everything fits, or if the column holds neither names nor
    /// tags.
    fn shortened(&self, at: usize, cells: usize) -> Option<std::vec::IntoIter<StyledText>> {
        let is_cut = self.cells_in(at).any(|text| text_width(text) > cells);
        if !is_cut || !matches!(self.columns[at].fit, Fit::Name | Fit::Tag) {
            return None;
        }
        let longest = |text: &StyledText| {
            (0..text.len()).max_by_key(|part| width(&text[*part].1)).filter(|_| text_width(text) > 0)
        };
        let names = self.cells_in(at).filter_map(|text| {
            let name = text[longest(text)?].1.as_str();
            Some((name, cells.saturating_sub(text_width(text) - width(name))))
        });
        let mut names = fitted(&names.collect::<Vec<_>>()).into_iter();
        let mut texts: Vec<StyledText> = self.cells_in(at).cloned().collect();
        for text in &mut texts {
            if let Some(part) = longest(text) {
                text[part].1 = names.next().unwrap_or_default();
            }
        }
        Some(texts.into_iter())
    }

    pub(crate) fn view(&self, frame: &mut Frame<'_>, panes: &Panes, model: &Model) {
        let (theme, widths) = (model.theme(), self.widths_in(panes, model));
        let last = widths.iter().rposition(|cells| *cells > 0);
        let inner = panes.table.inner(Margin::new(1, 0));
        // For each column, the area from its start to the end of the line.
        let onward: Vec<Rect> = (0..=widths.len())
            .map(|at| {
                let mut area = inner;
                let _ = area.take_left(to_cells(
                    widths[..at].iter().filter(|cells| **cells > 0).map(|cells| cells + GAP).sum(),
                ));
                area
            })
            .collect();
        let draw_cell = |frame: &mut Frame<'_>, line: usize, at: usize, text: &StyledText| {
            let mut area = if Some(at) == last { onward[at] } else { { onward[at] }.take_left(to_cells(widths[at])) };
            if self.columns[at].is_right {
                let _ = area.take_left(to_cells(widths[at].saturating_sub(text_width(text))));
            }
            draw_parts(frame, area, line, theme, text);
        };

        let mut shortened: Vec<_> = widths.iter().enumerate().map(|(at, cells)| self.shortened(at, *cells)).collect();
        for (at, column) in self.columns.iter().enumerate() {
            draw_cell(frame, 0, at, &styled(StyleRole::TableHeader, &column.heading));
        }
        // Yields each line's position below the headings, or `None` if the line is scrolled out of view.
        let mut lines = (0_usize..).map(|line| line.checked_sub(self.cut_lines));
        for (nth, row) in self.rows.iter().enumerate() {
            let first = lines.next().flatten();
            for (at, text) in row.cells.iter().enumerate() {
                let is_in_column = self.is_in_column(row, at);
                let short = shortened.get_mut(at).filter(|_| is_in_column).and_then(|texts| texts.as_mut()?.next());
                match first {
                    Some(line) if is_in_column => draw_cell(frame, line + 1, at, short.as_ref().unwrap_or(text)),
                    Some(line) => draw_parts(frame, onward[at], line + 1, theme, text),
                    None => {}
                }
            }
            for (text, line) in row.below.iter().zip(lines.by_ref()) {
                if let Some(line) = line {
                    draw_parts(frame, inner, line + 1, theme, text);
                }
            }
            if let Some((line, (role, sign))) = first.zip(row.mark) {
                draw(frame, panes.rows(), line, &plain_line(theme, 1, 0, role, sign));
            }
            if let Some(line) = first.filter(|_| self.selected == Some(nth)) {
                select(frame, panes.rows(), line, model, true);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(cells: [usize; 5]) -> Table {
        let fits = [Fit::Name, Fit::Whole, Fit::Tag, Fit::Optional, Fit::Rest];
        let row = Row::new(cells.map(|cells| styled(StyleRole::Text, "x".repeat(cells))));
        Table { columns: fits.map(|fit| Column::new("HEAD", fit)).to_vec(), rows: vec![row], ..Table::default() }
    }

    #[test]
    fn columns_give_way_in_their_order() {
        for (cells, expected) in [
            ([10, 5, 10, 10, 10], [10, 5, 10, 10, 8]),
            ([10, 5, 10, 0, 90], [10, 5, 10, 0, 8]),
            ([30, 5, 26, 10, 40], [30, 5, 26, 0, 8]),
            ([40, 5, 26, 10, 40], [40, 5, 26, 0, 0]),
            ([50, 5, 26, 10, 40], [50, 5, 17, 0, 0]),
            ([60, 5, 70, 10, 40], [51, 5, 16, 0, 0]),
        ] {
            assert_eq!(table(cells).widths(76, 76), expected, "{cells:?}");
        }
    }

    proptest::proptest! {
        #[test]
        fn every_column_has_its_gap_and_a_wider_table_has_every_column_and_no_less_of_a_name(
            cells in [1..80_usize, 1..12, 0..80, 0..40, 0..90],
            room in 56..200_usize,
            spare in 0..40_usize,
        ) {
            let (narrow, wide) = (table(cells).widths(room + spare, room), table(cells).widths(room + 1, room + 1));
            assert!(total_width(&narrow) <= room + spare && narrow[0] <= wide[0], "{narrow:?}, {wide:?}");
            assert!(narrow.iter().zip(&wide).all(|(narrow, wide)| *narrow == 0 || *wide > 0), "{narrow:?}, {wide:?}");
        }
    }
}
