//! Tables, and how their columns shrink to fit a line. In a pipe, cells are not shortened.

use pinnace_core::swarm::{GroupKey, GroupKind, Naming, Service};

use crate::layout::{cells, cut, cut_image, hanging};
use crate::wrap::width;
use crate::{Text, Tone};

/// The number of spaces between two columns.
pub const GAP: usize = 2;
/// The width to which columns shrink at first. They get narrower only if the table still does not fit.
const SHORT: usize = 16;
/// The minimum width at which a truncated last column is still useful.
const WORD: usize = 8;
/// The minimum width of a wrapping column, and of the images beside it.
const PROSE: usize = 22;
/// The indentation of a line below a row.
const BELOW: usize = 4;
/// The maximum width of a column, so that one hostile label cannot push all other columns out of view.
const WIDEST: usize = 400;

/// How a column shrinks when the table is too wide. The variants are roughly in the order in which columns give up
/// space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fit {
    /// The column is hidden. Of several optional columns, the last is hidden first.
    Optional,
    /// The last column, whose texts wrap or move below their rows. The console truncates them.
    Wrap,
    /// The last column, whose texts are truncated. It may be hidden unless it has a minimum width.
    Rest,
    /// The column holds tags or images.
    Tag,
    Text,
    /// The column holds the names of services or nodes.
    Name,
    Whole,
}

#[derive(Clone, Debug)]
pub struct Column {
    pub heading: String,
    pub fit: Fit,
    pub is_right: bool,
    /// The minimum width. If it is not 0, the column is shown even when all its cells are empty.
    least: usize,
    /// A fixed preferred width. `None` uses the width of the widest visible cell.
    size: Option<usize>,
}

impl Column {
    pub fn new(heading: impl Into<String>, fit: Fit) -> Self {
        Self { heading: heading.into(), fit, is_right: false, least: 0, size: None }
    }

    #[must_use]
    pub fn right(self) -> Self {
        Self { is_right: true, ..self }
    }

    /// Sets the column's preferred width, regardless of which rows are visible. A width of 0 hides the column.
    #[must_use]
    pub fn sized(self, cells: usize) -> Self {
        Self { size: Some(cells), ..self }
    }

    #[must_use]
    pub fn at_least(self, cells: usize) -> Self {
        Self { least: cells, ..self }
    }

    /// Returns the width in an unlimited line, given that of the widest cell. The width of an empty column is 0.
    pub fn wanted(&self, widest: impl FnOnce() -> usize) -> usize {
        let cells = self.size.unwrap_or_else(|| if self.fit == Fit::Rest { WORD } else { widest() });
        if cells == 0 && self.least == 0 { 0 } else { cells.max(self.least()) }
    }

    fn least(&self) -> usize {
        width(&self.heading).max(self.least)
    }
}

pub fn total_width(widths: &[usize]) -> usize {
    widths.iter().filter(|cells| **cells > 0).map(|cells| cells + GAP).sum::<usize>().saturating_sub(GAP)
}

/// Returns each column's width in a line of `room` cells, or 0 for a hidden column.
///
/// `assured` decides which columns are shown and how wide the names are. It is less than `room` in a console that
/// would lose width to a side list if its terminal grew.
pub fn column_widths(columns: &[Column], wanted: &[usize], room: usize, assured: usize) -> Vec<usize> {
    let mut widths = wanted.to_vec();
    let with_fit = |fit| (0..columns.len()).filter(move |at| columns[*at].fit == fit);

    if let Some(at) = with_fit(Fit::Wrap).next() {
        widths[at] = widths[at].min(PROSE);
    }
    for at in with_fit(Fit::Optional).rev() {
        if total_width(&widths) > assured {
            widths[at] = 0;
        }
    }
    if let Some(at) = with_fit(Fit::Rest).find(|at| widths[*at] > 0) {
        widths[at] = columns[at].least().max(WORD);
    }
    for at in with_fit(Fit::Rest).chain(with_fit(Fit::Wrap)).filter(|at| columns[*at].least == 0) {
        let spare = with_fit(Fit::Tag).filter(|_| columns[at].fit == Fit::Wrap);
        if total_width(&widths) > assured + spare.map(|tags| widths[tags].saturating_sub(PROSE)).sum::<usize>() {
            widths[at] = 0;
        }
    }
    let turns: [(&[Fit], usize); 4] = [
        (&[Fit::Tag], SHORT),
        (&[Fit::Rest, Fit::Text], SHORT),
        (&[Fit::Name], SHORT),
        (&[Fit::Tag, Fit::Rest, Fit::Text, Fit::Name], 1),
    ];
    for (fits, floor) in turns {
        for _ in assured..total_width(&widths) {
            let widest = fits.iter().flat_map(|fit| with_fit(*fit)).max_by_key(|at| widths[*at]);
            let Some(at) = widest.filter(|at| widths[*at] > floor) else { break };
            widths[at] -= 1;
        }
    }
    for _ in total_width(&widths)..room {
        let cut = with_fit(Fit::Tag).filter(|at| widths[*at] < wanted[*at]).min_by_key(|at| widths[*at]);
        let Some(at) = cut else { break };
        widths[at] += 1;
    }
    widths
}

#[derive(Clone, Debug)]
pub enum Row {
    Cells(Vec<Text>),
    /// A text that spans all columns. Its wrapped lines are indented by the width of `lead`.
    Line {
        lead: Text,
        text: Text,
    },
}

/// A table whose empty columns are omitted. If all headings are empty, so is the row of headings.
#[derive(Clone, Debug)]
pub struct Table {
    indent: usize,
    columns: Vec<Column>,
    rows: Vec<Row>,
}

impl Table {
    pub fn new(indent: usize, columns: &[(&str, Fit)]) -> Self {
        Self { indent, ..Self::of(columns.iter().map(|(heading, fit)| Column::new(*heading, *fit)), []) }
    }

    pub fn of(columns: impl IntoIterator<Item = Column>, rows: impl IntoIterator<Item = Vec<Text>>) -> Self {
        Self { indent: 0, columns: columns.into_iter().collect(), rows: rows.into_iter().map(Row::Cells).collect() }
    }

    /// Creates a table with two columns: a label, and a text that wraps.
    pub fn labelled(indent: usize) -> Self {
        Self::new(indent, &[("", Fit::Whole), ("", Fit::Wrap)])
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn row(&mut self, cells: impl IntoIterator<Item: Into<Text>>) {
        self.rows.push(Row::Cells(cells.into_iter().map(Into::into).collect()));
    }

    pub fn line(&mut self, lead: impl Into<Text>, text: Text) {
        self.rows.push(Row::Line { lead: lead.into(), text });
    }

    /// Adds an indented remark below the previous row.
    pub fn below(&mut self, text: Text) {
        self.line(Text::blank(self.indent + BELOW), text);
    }

    pub(crate) fn texts_mut(&mut self) -> impl Iterator<Item = &mut Text> {
        self.rows.iter_mut().flat_map(|row| match row {
            Row::Cells(cells) => cells.as_mut_slice(),
            Row::Line { text, .. } => std::slice::from_mut(text),
        })
    }

    pub fn lines(&self, room: Option<usize>) -> Vec<Text> {
        let cell = |row: &Row, at: usize| if let Row::Cells(all) = row { all.get(at).map(cells) } else { None };
        let widest = |at| self.rows.iter().filter_map(|row| cell(row, at)).max().unwrap_or(0).min(WIDEST);
        let mut widths: Vec<_> = self.columns.iter().zip(0..).map(|(own, at)| own.wanted(|| widest(at))).collect();
        if let Some(room) = room.map(|room| room.saturating_sub(self.indent)) {
            widths = column_widths(&self.columns, &widths, room, room);
        }

        let heading =
            |(column, width): (&Column, &usize)| Tone::Strong.of(if *width > 0 { &column.heading } else { "" });
        let headings: Vec<Text> = self.columns.iter().zip(&widths).map(heading).collect();
        let headings = Row::Cells(headings);
        let has_headings = self.columns.iter().any(|column| !column.heading.is_empty());
        let lines = |row: &Row| match row {
            Row::Cells(cells) => self.lines_of(cells, &widths, room),
            Row::Line { lead, text } => hanging(lead, text, room),
        };
        has_headings.then_some(&headings).into_iter().chain(&self.rows).flat_map(lines).collect()
    }

    fn lines_of(&self, row: &[Text], widths: &[usize], room: Option<usize>) -> Vec<Text> {
        let mut line = Text::blank(self.indent);
        for ((cell, width), column) in row.iter().zip(widths).zip(&self.columns) {
            match (column.fit, width) {
                (Fit::Wrap, 0) if !cell.is_empty() => {
                    return [vec![line], hanging(&Text::blank(self.indent + BELOW), cell, room)].concat();
                }
                (_, 0) => {}
                (Fit::Wrap, _) => return hanging(&line, cell, room),
                (fit, _) => {
                    let cell = if fit == Fit::Tag { cut_image(cell, *width) } else { cut(cell, *width) };
                    let padding = Text::blank((width + GAP).saturating_sub(cells(&cell)));
                    line = line + cell + padding;
                }
            }
        }
        vec![line]
    }
}

/// A table with one row per service. On a terminal, the name of a stack stands once, above its services.
pub struct ServiceTable {
    pub table: Table,
    naming: Naming,
    /// The group of the previous row, used to print each group's heading only once.
    group: Option<GroupKey>,
}

impl ServiceTable {
    /// Creates a table whose first column has the service names under `heading`, followed by `columns`.
    pub fn new(naming: Naming, heading: &'static str, columns: &[(&'static str, Fit)]) -> Self {
        Self { table: Table::new(0, &[&[(heading, Fit::Name)], columns].concat()), naming, group: None }
    }

    /// Returns the name cell for a service's row. If the service starts a new group, the group's heading is added to
    /// the table first. The `sign` is shown only on a terminal.
    pub fn name_cell(&mut self, service: &Service, sign: Text) -> Text {
        let group = GroupKey::of(service);
        if self.naming == Naming::Full {
            return Text::from(&service.name);
        }
        if group.kind == GroupKind::Service {
            self.group = None;
            return sign + &service.name;
        }
        if self.group.as_ref() != Some(&group) {
            self.table.line("", Tone::Strong.of(&group.name));
        }
        self.group = Some(group);
        Text::from("  ") + sign + self.naming.of(service)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::tests::plain;

    fn shown(room: Option<usize>) -> String {
        let columns = [("SERVICE", Fit::Name), ("IMAGE", Fit::Tag), ("PORTS", Fit::Whole), ("ERROR", Fit::Wrap)];
        let mut table = Table::new(0, &columns);
        table.row(["worker-notifications", "payments-gateway:main-20261225", "", "no space left on the node's disk"]);
        table.lines(room).iter().map(|line| plain(line) + "\n").collect()
    }

    #[test]
    fn prose_gives_way_first_and_names_last() {
        let all: Vec<String> = [None, Some(78), Some(60), Some(40), Some(30)].map(shown).into();
        insta::assert_snapshot!(all.join("\n"));
    }

    #[test]
    fn a_cell_of_any_length_leaves_room_for_the_others() {
        let mut table = Table::labelled(0);
        table.row(["x".repeat(70_000), "value".to_owned()]);
        table.row(["a\u{301}", "value"]);
        assert!(table.lines(None).iter().all(|line| plain(line).ends_with("  value") && cells(line) < 500));
    }
}
