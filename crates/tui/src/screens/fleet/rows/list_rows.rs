//! Stores a cluster's rows with running totals, so that a key press or a frame only touches the visible rows, however
//! long the list is.

use std::ops::{AddAssign, Deref, Range};

use crate::screens::fleet::rows::{FleetRow, FleetRowId};

/// A cluster's rows from top to bottom, indexed for fast lookup by line number.
#[derive(Clone, Debug, Default)]
pub struct ListRows {
    rows: Vec<FleetRow>,
    /// For each row, the totals of the rows above it. The last element has the totals of all rows.
    above: Vec<RowTotals>,
}

/// The counts for a range of rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RowTotals {
    pub rows: usize,
    pub lines: usize,
    /// The number of rows that need attention.
    pub unhealthy: usize,
}

impl AddAssign for RowTotals {
    fn add_assign(&mut self, more: Self) {
        self.rows += more.rows;
        self.lines += more.lines;
        self.unhealthy += more.unhealthy;
    }
}

impl From<Vec<FleetRow>> for ListRows {
    fn from(rows: Vec<FleetRow>) -> Self {
        let mut above = Vec::with_capacity(rows.len() + 1);
        let mut sum = RowTotals::default();
        above.push(sum);
        for row in &rows {
            sum += RowTotals { rows: 1, lines: row.lines(), unhealthy: usize::from(row.is_trouble()) };
            above.push(sum);
        }
        Self { rows, above }
    }
}

impl Deref for ListRows {
    type Target = [FleetRow];

    fn deref(&self) -> &[FleetRow] {
        &self.rows
    }
}

impl ListRows {
    /// Returns the totals for a range of row indexes, in constant time.
    pub(crate) fn totals(&self, places: Range<usize>) -> RowTotals {
        let above = |place: usize| self.above.get(place).or(self.above.last()).copied().unwrap_or_default();
        let (start, end) = (above(places.start), above(places.end));
        RowTotals {
            rows: end.rows.saturating_sub(start.rows),
            lines: end.lines.saturating_sub(start.lines),
            unhealthy: end.unhealthy.saturating_sub(start.unhealthy),
        }
    }

    /// Returns the index of the row that is `line` lines below the top of row `start`, or the row count if the list is
    /// shorter.
    pub(crate) fn at_line(&self, start: usize, line: usize) -> usize {
        let wanted = self.totals(0..start).lines + line;
        self.above.partition_point(|above| above.lines <= wanted).saturating_sub(1).min(self.rows.len())
    }

    /// Finds the index of a row by its id, trying the index `likely` first.
    pub(crate) fn place_of(&self, id: &FleetRowId, likely: usize) -> Option<usize> {
        let is_there = self.rows.get(likely).is_some_and(|row| row.is(id));
        if is_there { Some(likely) } else { self.rows.iter().position(|row| row.is(id)) }
    }
}
