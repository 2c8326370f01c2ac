//! Tables that shrink to fit a terminal. In a pipe, cells are not shortened to fit.

use super::text::hanging;
use super::{Text, Tone};
use pinnace_core::text::invocation::Invocation;

const GAP: usize = 2;
/// The minimum width to which a column is truncated.
const NARROWEST: usize = 12;
/// The minimum width of a wrapping column. With less room, its text moves below the row.
const NARROWEST_PROSE: usize = 22;
/// The minimum width to which an image column is truncated to make room for a wrapping column.
const NARROWEST_IMAGE: usize = 22;
/// The indentation of a line below a row.
const BELOW: usize = 4;
/// The maximum width of a column, so that one hostile label cannot push all other columns out of view.
const WIDEST: usize = 400;

/// How a column shrinks when its table is too wide. Columns shrink in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shrink {
    /// The text wraps, or moves below its row. Only the last column may use this.
    Wrap,
    Cut,
    /// The column is truncated like `Cut`, but an image's name is shortened before its tag.
    Image,
    /// The column has service or node names, and is truncated last.
    Name,
    Whole,
}

#[derive(Clone, Debug)]
enum TextRow {
    Cells(Vec<Text>),
    /// A line of text that spans all columns.
    Line {
        lead: Text,
        text: Text,
    },
}

/// A table that adapts to the terminal's width. A column whose cells are all empty is omitted.
#[derive(Clone, Debug)]
pub struct TextTable {
    indent: usize,
    columns: Vec<(&'static str, Shrink)>,
    rows: Vec<TextRow>,
}

impl TextTable {
    /// Creates a table from the heading and the shrinking rule of each column. If all headings are empty, there is no
    /// heading row.
    pub fn new(indent: usize, columns: &[(&'static str, Shrink)]) -> Self {
        Self { indent, columns: columns.to_vec(), rows: Vec::new() }
    }

    /// Creates a table without headings that has two columns: a label, and a text that wraps.
    pub fn labelled(indent: usize) -> Self {
        Self::new(indent, &[("", Shrink::Whole), ("", Shrink::Wrap)])
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn row(&mut self, cells: impl IntoIterator<Item = impl Into<Text>>) {
        let mut cells: Vec<Text> = cells.into_iter().map(Into::into).collect();
        cells.resize(self.columns.len(), Text::default());
        self.rows.push(TextRow::Cells(cells));
    }

    /// Adds a line that spans the table, starting at the left edge. Wrapped lines are indented by the width of `lead`.
    pub fn line(&mut self, lead: impl Into<Text>, text: Text) {
        self.rows.push(TextRow::Line { lead: lead.into(), text });
    }

    pub(super) fn complete(&mut self, invocation: &Invocation) {
        for row in &mut self.rows {
            match row {
                TextRow::Cells(cells) => cells.iter_mut().for_each(|cell| cell.complete(invocation)),
                TextRow::Line { text, .. } => text.complete(invocation),
            }
        }
    }

    /// Adds an indented remark below the previous row.
    pub fn below(&mut self, text: Text) {
        self.line(Text::blank(self.indent + BELOW), text);
    }

    pub(super) fn lines(&self, room: Option<usize>) -> Vec<Text> {
        let widths = self.widths(room);
        let mut lines = Vec::new();
        if self.columns.iter().any(|(heading, _)| !heading.is_empty()) {
            let headings = self.columns.iter().zip(&widths);
            let headings =
                headings.map(|((heading, _), width)| Tone::Strong.of(if *width == 0 { "" } else { heading }));
            lines.extend(self.lines_of(&headings.collect::<Vec<_>>(), &widths, room));
        }
        for row in &self.rows {
            match row {
                TextRow::Cells(cells) => lines.extend(self.lines_of(cells, &widths, room)),
                TextRow::Line { lead, text } => lines.extend(hanging(lead, text, room)),
            }
        }
        lines
    }

    /// Returns the width of each column. The width is 0 for an empty column, and for a column whose text moves below
    /// its rows.
    fn widths(&self, room: Option<usize>) -> Vec<usize> {
        let mut widths = vec![0; self.columns.len()];
        for row in &self.rows {
            let TextRow::Cells(cells) = row else { continue };
            for ((width, cell), (heading, _)) in widths.iter_mut().zip(cells).zip(&self.columns) {
                if !cell.is_empty() {
                    *width = cell.width().max(heading.len()).max(*width).min(WIDEST);
                }
            }
        }
        let Some(room) = room else { return widths };

        let excess = |widths: &[usize]| {
            let needed: usize = widths.iter().filter(|width| **width > 0).map(|width| width + GAP).sum();
            (self.indent + needed).saturating_sub(room + GAP)
        };
        if let Some(last) = self.columns.iter().position(|(_, fit)| *fit == Shrink::Wrap)
            && excess(&widths) > 0
        {
            // Truncate images if that lets the wrapping column stay beside them.
            let images = widths.iter().zip(&self.columns).filter(|(_, (_, fit))| *fit == Shrink::Image);
            let spare: usize = images.map(|(width, _)| width.saturating_sub(NARROWEST_IMAGE)).sum();
            let least = widths[last].min(NARROWEST_PROSE);
            let can_stay = widths[last] + spare >= least + excess(&widths);
            widths[last] = if can_stay { widths[last].saturating_sub(excess(&widths)).max(least) } else { 0 };
        }
        for fits in [&[Shrink::Cut, Shrink::Image][..], &[Shrink::Name]] {
            while excess(&widths) > 0 {
                let columns =
                    (0..widths.len()).filter(|at| fits.contains(&self.columns[*at].1) && widths[*at] > NARROWEST);
                let Some(widest) = columns.max_by_key(|at| widths[*at]) else { break };
                widths[widest] -= 1;
            }
        }
        widths
    }

    fn lines_of(&self, cells: &[Text], widths: &[usize], room: Option<usize>) -> Vec<Text> {
        let mut line = Text::blank(self.indent);
        for ((cell, width), (_, fit)) in cells.iter().zip(widths).zip(&self.columns) {
            match (fit, width) {
                (_, 0) if cell.is_empty() => {}
                (Shrink::Wrap, 0) => {
                    return [vec![line], hanging(&Text::blank(self.indent + BELOW), cell, room)].concat();
                }
                (Shrink::Wrap, _) => return hanging(&line, cell, room),
                _ => {
                    let cell = if *fit == Shrink::Image { cell.cut_image(*width) } else { cell.cut(*width) };
                    let padding = Text::blank((width + GAP).saturating_sub(cell.width()));
                    line = line + cell + padding;
                }
            }
        }
        vec![line]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(room: Option<usize>) -> String {
        let columns =
            [("SERVICE", Shrink::Name), ("IMAGE", Shrink::Image), ("PORTS", Shrink::Whole), ("ERROR", Shrink::Wrap)];
        let mut table = TextTable::new(0, &columns);
        table.row(["worker-notifications", "payments-gateway:main-20261225", "", "no space left on the node's disk"]);
        table.lines(room).iter().map(|line| line.render(false) + "\n").collect()
    }

    #[test]
    fn prose_gives_way_first_and_names_last() {
        let all: Vec<String> = [None, Some(78), Some(60), Some(40), Some(30)].map(shown).into();
        insta::assert_snapshot!(all.join("\n"));
    }

    #[test]
    fn a_cell_of_any_length_leaves_room_for_the_others() {
        let mut table = TextTable::labelled(0);
        table.row(["x".repeat(70_000), "value".to_owned()]);
        table.row(["a\u{301}", "value"]);
        assert!(table.lines(None).iter().all(|line| line.render(false).ends_with("  value") && line.width() < 500));
    }
}
