//! The table of every screen. Its columns get the widths that the rows on the screen need.

use ratatui::Frame;
use ratatui::layout::{Constraint, Margin};
use ratatui::widgets::{Cell, Row as WidgetRow, Table as TableWidget};

use crate::config::StyleRole;
use crate::layout::{Area as _, Panes, at_line, scrolled, to_cells};
use crate::model::Model;
use crate::motion::ListState;
use crate::widgets::line_builder::{LineBuilder, draw, plain_line, select};
use crate::widgets::styled_text::{StyledText, styled, text_width, without_middle};
use crate::wrap::width;

/// The blanks between two columns.
const GAP: usize = 2;
/// The cells that optional columns leave to the last one, if its texts are that long.
const PROSE: usize = 24;

/// The cells that names keep before a tag is cut.
const SHORT_NAME: usize = 13;

/// What becomes of a column when the table is too wide.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fit {
    /// It keeps its width.
    Whole,
    /// It is left out; of several, the last first.
    Optional,
    /// It is the last column: it gets what the others leave, and its texts lose their ends. Unless it keeps some cells, it is left out
    /// before a name is cut.
    Rest,
    /// Names lose their middles, once the optional columns are left out.
    Name,
    /// Tags lose their middles, once the names are short.
    Tag,
}

#[derive(Clone, Debug)]
pub(crate) struct Column {
    heading: String,
    fit: Fit,
    is_right: bool,
    /// A column with a least width is shown even if it is blank.
    least: usize,
    /// The cells that it never gives up, if its texts are that long.
    kept: usize,
    /// The width that decides which columns have room, in place of that of the rows on the screen.
    expected: Option<usize>,
}

impl Column {
    pub(crate) fn new(heading: impl Into<String>, fit: Fit) -> Self {
        Self { heading: heading.into(), fit, is_right: false, least: 0, kept: 0, expected: None }
    }

    pub(crate) fn right(self) -> Self {
        Self { is_right: true, ..self }
    }

    pub(crate) fn keeping(self, cells: usize) -> Self {
        Self { kept: cells, ..self }
    }

    /// Keeps the columns of a table the same whichever rows are on the screen.
    pub(crate) fn expecting(self, cells: usize) -> Self {
        Self { expected: Some(cells), ..self }
    }

    pub(crate) fn at_least(self, cells: usize) -> Self {
        Self { least: cells, ..self }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    /// If there are fewer than columns, the last one takes the rest of the line.
    pub cells: Vec<StyledText>,
    /// Whole lines that belong to the row.
    pub below: Vec<StyledText>,
    /// A sign in the margin.
    pub mark: Option<(StyleRole, &'static str)>,
}

impl Row {
    pub(crate) fn new(cells: impl Into<Vec<StyledText>>) -> Self {
        Self { cells: cells.into(), ..Self::default() }
    }

    /// Makes a row of one text.
    pub(crate) fn line(text: StyledText) -> Self {
        Self::new([text])
    }
}

/// The rows of a list that are on the screen.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    pub columns: Vec<Column>,
    pub rows: Vec<Row>,
    /// The index of the selected one in `rows`.
    pub selected: Option<usize>,
    /// The lines of the first row that are above the screen.
    pub cut_lines: usize,
    /// The first line shown, and the number of lines in the whole list.
    pub top: usize,
    pub total: usize,
}

impl Table {
    /// Makes the page of a list that has the cursor; `row` gets the index of an item. Items take one line each.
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

    /// Makes a table that only says why it has no rows.
    pub(crate) fn empty(role: StyleRole, why: impl Into<String>) -> Self {
        Self { rows: vec![Row::line(styled(role, why))], ..Self::default() }
    }

    /// Returns the width of each column in lines of `room` cells; 0 for one that is left out. Optional columns have to fit into
    /// `assured` cells.
    fn widths(&self, room: usize, assured: usize) -> Vec<usize> {
        let mut widths: Vec<usize> = (0..self.columns.len()).map(|at| self.needed(at)).collect();
        let total = |widths: &[usize]| {
            let shown = widths.iter().filter(|cells| **cells > 0);
            shown.map(|cells| cells + GAP).sum::<usize>().saturating_sub(GAP)
        };
        let with_fit = |fit| (0..self.columns.len()).filter(move |at| self.columns[*at].fit == fit);

        let mut rest = with_fit(Fit::Rest).find(|at| widths[*at] > 0);
        if let Some(at) = rest {
            widths[at] = widths[at].min(PROSE).max(self.least(at));
        }
        let mut expected: Vec<usize> =
            self.columns.iter().zip(&widths).map(|(column, cells)| column.expected.unwrap_or(*cells)).collect();
        for at in with_fit(Fit::Optional).rev() {
            if total(&expected) > assured {
                (widths[at], expected[at]) = (0, 0);
            }
        }
        let is_crowded = |at: &mut usize| {
            self.columns[*at].least + self.columns[*at].kept == 0
                && total(&expected) + self.least(*at) > assured + expected[*at]
        };
        if let Some(at) = rest.take_if(is_crowded) {
            widths[at] = 0;
        }
        if let Some(at) = rest {
            widths[at] = (widths[at] + room).saturating_sub(total(&widths)).max(self.least(at));
        }
        for _ in room..total(&widths) {
            let long_name = with_fit(Fit::Name).max_by_key(|at| widths[*at]).filter(|at| widths[*at] > SHORT_NAME);
            let widest = with_fit(Fit::Name).chain(with_fit(Fit::Tag)).max_by_key(|at| widths[*at]);
            let widest = widest.filter(|at| widths[*at] > self.least(*at));
            if let Some(at) = long_name.or(widest).or(rest).filter(|at| widths[*at] > 1) {
                widths[at] -= 1;
            }
        }
        widths
    }

    fn least(&self, at: usize) -> usize {
        let column = &self.columns[at];
        let kept = if column.kept == 0 { 0 } else { column.kept.min(self.longest(at)) };
        width(&column.heading).max(column.least).max(kept)
    }

    fn longest(&self, at: usize) -> usize {
        let is_own = |row: &&Row| at + 1 < row.cells.len() || row.cells.len() == self.columns.len();
        self.rows.iter().filter(is_own).map(|row| text_width(&row.cells[at])).max().unwrap_or(0)
    }

    /// Returns the width of a column's longest text or of its heading; 0 if it is blank.
    fn needed(&self, at: usize) -> usize {
        let longest = self.longest(at);
        if longest == 0 && self.columns[at].least == 0 { 0 } else { longest.max(self.least(at)) }
    }

    fn widths_in(&self, panes: &Panes, model: &Model) -> Vec<usize> {
        let margins = usize::from(panes.outer.width) - panes.room();
        self.widths(panes.room(), usize::from(model.size.assured_width()).saturating_sub(margins))
    }

    /// Returns whether a column has room.
    pub(crate) fn shows(&self, at: usize, panes: &Panes, model: &Model) -> bool {
        self.widths_in(panes, model)[at] > 0
    }

    /// Returns the cells of a line that are left behind its first columns.
    pub(crate) fn room_behind(&self, columns: usize, panes: &Panes, model: &Model) -> usize {
        let widths = self.widths_in(panes, model).into_iter().take(columns).filter(|cells| *cells > 0);
        panes.room().saturating_sub(widths.map(|cells| cells + GAP).sum())
    }

    /// Returns whether a text in a column of this kind would lose its middle.
    pub(crate) fn cuts(&self, fit: Fit, panes: &Panes, model: &Model) -> bool {
        let mut widths = self.widths_in(panes, model).into_iter().enumerate();
        widths.any(|(at, cells)| self.columns[at].fit == fit && cells < self.needed(at))
    }

    /// Returns the index of the column whose heading is at a cell of the screen.
    pub(crate) fn heading_at(&self, panes: &Panes, model: &Model, column: u16, row: u16) -> Option<usize> {
        panes.table.line_at(column, row).filter(|line| *line == 0)?;
        let widths = self.widths_in(panes, model).into_iter().map(|cells| if cells == 0 { 0 } else { cells + GAP });
        at_line(widths, usize::from(column - panes.table.x))
    }

    pub(crate) fn view(&self, frame: &mut Frame<'_>, panes: &Panes, model: &Model) {
        let theme = model.theme();
        let widths = self.widths_in(panes, model);
        let shown: Vec<usize> = (0..widths.len()).filter(|at| widths[*at] > 0).collect();
        // A text that begins behind the last column needs one more.
        let has_tail = self
            .rows
            .iter()
            .any(|row| row.cells.len() < self.columns.len() && shown.last() < Some(&(row.cells.len() - 1)));
        let but_last = &shown[..shown.len().saturating_sub(usize::from(!has_tail))];
        let columns = but_last.len() + 1;
        let cell = |text: &StyledText, at: usize| {
            let column = &self.columns[at];
            let text = if matches!(column.fit, Fit::Name | Fit::Tag) {
                without_middle(text, widths[at])
            } else {
                text.clone()
            };
            let indent = if column.is_right { widths[at].saturating_sub(text_width(&text)) } else { 0 };
            Cell::new(LineBuilder::new(theme, widths[at]).gap(indent).put_all(&text).line())
        };
        let rest_of_line = |text: &StyledText, before: &[usize]| {
            let used: usize = before.iter().map(|at| widths[*at] + GAP).sum();
            let line = LineBuilder::new(theme, panes.room().saturating_sub(used)).put_all(text).line();
            Cell::new(line).column_span(to_cells((columns - before.len()).max(1)))
        };

        let mut lines = Vec::new();
        let mut first_lines = Vec::new();
        for row in &self.rows {
            first_lines.push(lines.len().checked_sub(self.cut_lines));
            let whole = row.cells.len() - usize::from(row.cells.len() != self.columns.len());
            let own = &shown[..shown.partition_point(|at| *at < whole)];
            let mut cells: Vec<Cell<'_>> = own.iter().map(|at| cell(&row.cells[*at], *at)).collect();
            cells.extend(row.cells.get(whole).map(|text| rest_of_line(text, own)));
            lines.push(WidgetRow::new(cells));
            lines.extend(row.below.iter().map(|text| WidgetRow::new([rest_of_line(text, &[])])));
        }

        let headings = shown.iter().map(|at| cell(&styled(StyleRole::TableHeader, &self.columns[*at].heading), *at));
        let constraints = but_last.iter().map(|at| Constraint::Length(to_cells(widths[*at])));
        let widget = TableWidget::new(lines.into_iter().skip(self.cut_lines), constraints.chain([Constraint::Fill(1)]))
            .header(WidgetRow::new(headings))
            .column_spacing(to_cells(GAP));
        frame.render_widget(widget, panes.table.inner(Margin::new(1, 0)));

        for (at, (row, line)) in self.rows.iter().zip(first_lines).enumerate() {
            let Some(line) = line else { continue };
            if let Some((role, sign)) = row.mark {
                draw(frame, panes.rows(), line, &plain_line(theme, 1, 0, role, sign));
            }
            if self.selected == Some(at) {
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
            ([10, 5, 10, 10, 10], [10, 5, 10, 10, 33]),
            ([10, 5, 10, 0, 10], [10, 5, 10, 0, 45]),
            ([20, 5, 26, 10, 40], [20, 5, 26, 0, 19]),
            ([40, 5, 26, 10, 40], [40, 5, 26, 0, 0]),
            ([50, 5, 26, 10, 40], [41, 5, 26, 0, 0]),
            ([50, 5, 70, 10, 40], [13, 5, 54, 0, 0]),
        ] {
            assert_eq!(table(cells).widths(76, 76), expected, "{cells:?}");
        }
    }

    proptest::proptest! {
        #[test]
        fn every_column_has_its_gap_and_a_wider_table_has_every_column_of_a_narrower_one(
            cells in [1..80_usize, 1..12, 0..80, 0..40, 0..90],
            room in 56..200_usize,
        ) {
            let [narrow, wide] = [room, room + 1].map(|room| table(cells).widths(room, room));
            let used: usize = narrow.iter().filter(|cells| **cells > 0).map(|cells| cells + GAP).sum();
            assert!(used <= room + GAP, "{narrow:?}");
            assert!(narrow.iter().zip(&wide).all(|(narrow, wide)| *narrow == 0 || *wide > 0), "{narrow:?}, {wide:?}");
        }
    }
}
