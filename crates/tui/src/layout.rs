//! The layout of the screen: a function of the terminal's size and of the content. Paging and drawing use the
//! same one.
//!
//! ```text
//!  header                                      below 100 columns the left pane is one line above the footer, and the
//!  banner, while there is a problem            focused pane takes the place of the services
//!  left pane │ the main pane                    │ the details of the selected row, from 110 columns on; they stand
//!            │                                  │ below the list instead if the operator wants it, or on a
//!            │                                  │ narrower terminal if the height allows
//!  the last notice, until the next key
//!  the tour, in the demo
//!  footer
//! ```

use ratatui::layout::Rect;

/// The size of the terminal, in cells.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TerminalSize {
    /// The number of columns.
    pub width: u16,
    /// The number of rows.
    pub height: u16,
}

/// The division of a part of the screen.
pub(crate) trait Area {
    /// Cuts off rows at the top and returns them.
    #[must_use]
    fn take_top(&mut self, rows: u16) -> Self;

    /// Cuts off rows at the bottom and returns them.
    #[must_use]
    fn take_bottom(&mut self, rows: u16) -> Self;

    /// Cuts off columns at the right and returns them.
    #[must_use]
    fn take_right(&mut self, columns: u16) -> Self;

    /// Cuts off columns at the left and returns them.
    #[must_use]
    fn take_left(&mut self, columns: u16) -> Self;

    /// Returns the line of the area that lies at this cell.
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

    fn take_right(&mut self, columns: u16) -> Self {
        let columns = columns.min(self.width);
        self.width -= columns;
        Self { x: self.x + self.width, width: columns, ..*self }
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

/// The smallest size that is drawn on; a smaller terminal shows a message instead.
pub(crate) const LEAST: TerminalSize = TerminalSize { width: 60, height: 16 };

/// The least width at which clusters and nodes have a separate pane.
const WIDE: u16 = 100;

/// The least width at which the details of the selected row stand beside the list.
const BESIDE: u16 = 110;

/// The least width at which clusters and nodes have a separate pane although the details stand beside the list.
const WIDE_BESIDE: u16 = 160;

/// The width that the list keeps beside the details: with less, it loses the words of the states.
const LIST: u16 = 74;

/// The width that the details get beside a list, unless their share is more.
const DETAILS: u16 = 46;
/// The least height at which the selected row has a panel of details.
const TALL: u16 = 30;
/// The least height at which its last output has a pane too.
const VERY_TALL: u16 = 34;

/// The number of rows of the demo tour; `ROOMY` is the least height at which they are shown.
const TOUR: u16 = 3;

const ROOMY: u16 = 18;

/// The width of the left pane, in columns.
const LEFT: u16 = 25;

impl TerminalSize {
    /// Returns whether the terminal is large enough to draw on.
    pub(crate) fn is_enough(self) -> bool {
        self.width >= LEAST.width && self.height >= LEAST.height
    }

    /// Returns whether panes have edges: wherever two can stand side by side.
    pub(crate) fn has_edges(self) -> bool {
        self.is_wide()
    }

    /// Returns the room within the edges of a pane. The upper edge shares its row with the title.
    pub(crate) fn inside(self, pane: Rect) -> Rect {
        if pane.is_empty() || !self.has_edges() {
            return pane;
        }
        Rect { x: pane.x + 1, y: pane.y, width: pane.width.saturating_sub(2), height: pane.height - 1 }
    }

    /// Returns whether clusters and nodes have a separate pane.
    pub(crate) fn is_wide(self) -> bool {
        self.width >= WIDE
    }
}

/// The place of the details of the selected row, as the operator chose it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DetailsPlace {
    /// Right of the list; below it on a terminal that is too narrow.
    #[default]
    Right,
    /// Below the list.
    Below,
    /// Not on the screen.
    Off,
}

impl DetailsPlace {
    pub(crate) fn at(self, size: TerminalSize) -> Self {
        match self {
            Self::Right if size.width < BESIDE => Self::Below.at(size),
            Self::Below if size.height < TALL => Self::Off,
            place => place,
        }
    }

    /// Returns the next place that looks different on a terminal of this size; `None` if it has no room for details.
    pub(crate) fn next(self, size: TerminalSize) -> Option<Self> {
        let all = [Self::Right, Self::Below, Self::Off];
        let from = all.iter().position(|place| *place == self).unwrap_or(0);
        let next = |step: usize| all[(from + step) % all.len()];
        [next(1), next(2)].into_iter().find(|place| place.at(size) != self.at(size))
    }
}

/// The parts of every screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FrameLayout {
    /// The top line.
    pub header: Rect,
    /// The banner; zero rows while there is none.
    pub banner: Rect,
    /// The area between header and banner above, notice, tour and footer below.
    pub body: Rect,
    /// The line of the last notice; zero rows while there is none.
    pub notice: Rect,
    /// The tour through the demo; zero rows while it is not shown.
    pub tour: Rect,
    /// The bottom line.
    pub footer: Rect,
}

/// Divides the screen; `banner`, `notice` and `tour` say whether these are shown. They get separate rows, so that they
/// hide nothing.
pub fn frame(size: TerminalSize, banner: bool, notice: bool, tour: bool) -> FrameLayout {
    let mut body = Rect { x: 0, y: 0, width: size.width, height: size.height };
    let header = body.take_top(1);
    let banner = body.take_top(u16::from(banner));
    let footer = body.take_bottom(1);
    let tour = body.take_bottom(if tour && size.height >= ROOMY { TOUR } else { 0 });
    let notice = body.take_bottom(u16::from(notice));
    FrameLayout { header, banner, body, notice, tour, footer }
}

/// The parts of the fleet screen, without their edges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FleetLayout {
    /// The pane of clusters and nodes; zero columns on a narrow terminal.
    pub left: Rect,
    /// The column headings of the services.
    pub heading: Rect,
    /// The rows of the services.
    pub list: Rect,
    /// The details of the selected row below the list; zero rows if they are not there.
    pub strip: Rect,
    /// The details of the selected row beside the list; zero columns if they are not there.
    pub details: Rect,
    /// The last output or the last changes of the selected row; zero rows unless the details are beside the list and room is left.
    pub recent: Rect,
    /// The nodes in one line, if there is no left pane.
    pub nodes: Rect,
}

/// Divides the body of the fleet screen; `nodes` says whether the nodes are shown.
pub(crate) fn fleet(size: TerminalSize, body: Rect, nodes: bool, details: DetailsPlace) -> FleetLayout {
    let mut rest = body;
    let place = details.at(size);
    let has_left = nodes && size.width >= if place == DetailsPlace::Right { WIDE_BESIDE } else { WIDE };
    let left = rest.take_left(if has_left { LEFT } else { 0 });
    let line = rest.take_bottom(u16::from(nodes && !has_left));
    let strip = rest.take_bottom(if place == DetailsPlace::Below { strip_height(size) } else { 0 });
    let has_recent = place == DetailsPlace::Right && size.height >= VERY_TALL;
    let recent = rest.take_bottom(if has_recent { (size.height / 2 - 11).min(18) } else { 0 });
    let details = take_details(size, &mut rest, details);
    let [left, mut list, strip, recent] = [left, rest, strip, recent].map(|pane| size.inside(pane));
    let heading = list.take_top(1);
    FleetLayout { left, heading, list, strip, details, recent, nodes: line }
}

/// Cuts off the columns of the details that stand beside a list; none if they do not stand there.
pub(crate) fn take_details(size: TerminalSize, list: &mut Rect, details: DetailsPlace) -> Rect {
    let share = if list.width < LIST + 2 * DETAILS { list.width / 3 } else { list.width * 2 / 5 };
    let beside = share.max(DETAILS).min(list.width.saturating_sub(LIST));
    size.inside(list.take_right(if details.at(size) == DetailsPlace::Right { beside } else { 0 }))
}

/// Returns the height of the detail panel: an edge or a blank line, a title, and one line for each of the last tasks.
fn strip_height(size: TerminalSize) -> u16 {
    match size.height {
        ..TALL => 0,
        TALL..50 => 6,
        _ => 10,
    }
}

/// The parts of a screen with a summary on top and a list below.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SummaryListLayout {
    pub summary: Rect,
    pub list: Rect,
}

/// Divides a body into a summary of `rows` rows and a list; the list keeps at least three rows.
pub(crate) fn titled(body: Rect, rows: u16) -> SummaryListLayout {
    let mut list = body;
    let summary = list.take_top(rows.min(body.height.saturating_sub(3)));
    SummaryListLayout { summary, list }
}

/// The parts of the screen that lists rollback candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CandidatesLayout {
    /// The service in question, and the column headings.
    pub summary: Rect,
    pub list: Rect,
    /// The selected candidate in full; zero rows on a low terminal.
    pub strip: Rect,
}

/// Divides the body of the screen that lists rollback candidates.
pub fn earlier(body: Rect) -> CandidatesLayout {
    let SummaryListLayout { summary, mut list } = titled(body, 2);
    let strip = list.take_bottom(if body.height >= 12 { 5 } else { 0 });
    CandidatesLayout { summary, list, strip }
}

/// The parts of the pins screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PinsLayout {
    /// The edited group and the status of its text.
    pub title: Rect,
    pub text: Rect,
    /// The effective images; a single row if there is no room beside or below the text.
    pub images: Rect,
}

impl PinsLayout {
    /// Returns whether the text and the effective images are on the screen together.
    pub(crate) fn is_both(&self) -> bool {
        self.images.height > 1
    }
}

/// Divides the body of the pins screen. The effective images stand beside the text on a wide terminal, below it
/// on a tall one, and otherwise replace it when a key is pressed.
pub fn pins(size: TerminalSize, body: Rect) -> PinsLayout {
    let mut text = body;
    let title = text.take_top(1);
    let mut images = text;
    if size.is_wide() {
        text = images.take_left(size.width - (size.width / 3 + 2).clamp(42, 68));
    } else {
        images = text.take_bottom(if size.height >= TALL { text.height / 3 } else { 1 });
    }
    if size.has_edges() {
        text = size.inside(text);
        let _ = text.take_top(1);
        if images.height > 1 {
            images = size.inside(images);
        }
    }
    PinsLayout { title, text, images }
}

/// The most completions that are listed under a line of the pins at once.
const CHOICES: usize = 10;

/// Returns how many completions fit under a line of the pins, for a text of this area. The line itself stays
/// visible, and the list has a frame and one line about the selected completion.
pub fn choices(text: Rect) -> usize {
    usize::from(text.height).saturating_sub(4).clamp(1, CHOICES)
}

/// Returns the area of a window over the body, as large as its content needs and the body allows.
pub(crate) fn popup(body: Rect, width: u16, height: u16) -> Rect {
    /// The least room beside a window, in cells: less would show only fragments of words.
    const LEAST_BESIDE: u16 = 12;
    let width = if width.saturating_add(LEAST_BESIDE) > body.width { body.width } else { width };
    let height = height.min(body.height);
    Rect { x: body.x + (body.width - width) / 2, y: body.y + (body.height - height) / 3, width, height }
}

/// Returns the first line to show, so that `cursor` (a line and its number of lines) is in view; scrolls as
/// little as possible.
pub(crate) fn scrolled(top: usize, cursor: (usize, usize), page: usize, total: usize) -> usize {
    let (line, lines) = cursor;
    let lowest = (line + lines).saturating_sub(page);
    top.clamp(lowest.min(line), line).min(total.saturating_sub(page))
}

/// Returns the index of the item that covers a line, given the number of lines of each.
pub(crate) fn at_line(items: impl Iterator<Item = usize>, line: usize) -> Option<usize> {
    let mut end = 0;
    items.enumerate().find_map(|(at, lines)| {
        end += lines;
        (line < end).then_some(at)
    })
}

/// The panes of the pin table, inside their edges and with their titles.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PinTableLayout {
    pub table: Rect,
    /// The part of the table below its heading.
    pub rows: Rect,
    pub below: Rect,
}

impl PinTableLayout {
    /// Returns how many tags are listed: the title and two lines about the chosen one take the rest.
    pub fn tags(&self) -> usize {
        usize::from(self.below.height).saturating_sub(3).clamp(1, 10)
    }
}

/// The table gets the height of its rows, and leaves two fifths at least.
pub(crate) fn pin_table(body: Rect, rows: usize) -> PinTableLayout {
    let inside = |pane: Rect| Rect {
        x: pane.x + 1,
        y: pane.y,
        width: pane.width.saturating_sub(2),
        height: pane.height.saturating_sub(1),
    };
    let mut below = body;
    let table =
        inside(below.take_top(u16::try_from(rows + 3).unwrap_or(u16::MAX).min(body.height - body.height * 2 / 5)));
    let mut rows = table;
    let _ = rows.take_top(2);
    PinTableLayout { table, rows, below: inside(below) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_lies_within_the_screen_and_apart() {
        for (width, height) in [(60, 16), (80, 24), (99, 29), (100, 30), (110, 20), (120, 40), (140, 30), (200, 60)] {
            for banner in [false, true] {
                for (nodes, tour) in [(false, false), (true, false), (false, true), (true, true)] {
                    let size = TerminalSize { width, height };
                    let parts = frame(size, banner, !nodes, tour);
                    let inner =
                        fleet(size, parts.body, nodes, if tour { DetailsPlace::Below } else { DetailsPlace::Right });
                    let outside = |pane: Rect| {
                        let edge = u16::from(size.has_edges() && !pane.is_empty());
                        Rect { width: pane.width + 2 * edge, height: pane.height + edge, ..pane }
                    };
                    let areas = [
                        parts.header,
                        parts.banner,
                        parts.notice,
                        parts.tour,
                        parts.footer,
                        outside(inner.left),
                        outside(inner.heading.union(inner.list)),
                        outside(inner.strip),
                        outside(inner.details),
                        outside(inner.recent),
                        inner.nodes,
                    ];
                    let cells: u32 = areas.iter().map(|a| u32::from(a.width) * u32::from(a.height)).sum();
                    assert_eq!(cells, u32::from(width) * u32::from(height), "{size:?} {banner} {nodes} {tour}");
                    assert!(inner.list.height >= 5, "{size:?}");
                }
            }
        }
    }

    #[test]
    fn the_key_of_the_details_always_changes_the_screen() {
        use DetailsPlace::{Below, Off, Right};
        for (width, height, from, to) in [
            (120, 40, Right, Some(Below)),
            (120, 40, Below, Some(Off)),
            (120, 40, Off, Some(Right)),
            (120, 24, Right, Some(Below)),
            (120, 24, Below, Some(Right)),
            (100, 40, Right, Some(Off)),
            (100, 40, Off, Some(Right)),
            (80, 24, Right, None),
        ] {
            assert_eq!(from.next(TerminalSize { width, height }), to, "{width}x{height} {from:?}");
        }
    }

    #[test]
    fn scrolling_keeps_the_cursor_in_view_and_else_stays() {
        for (top, cursor, top_after) in [
            (0, (3, 1), 0),
            (0, (10, 1), 1),
            (0, (9, 3), 2),
            (5, (4, 1), 4),
            (5, (8, 1), 5),
            (90, (95, 1), 90),
            (99, (95, 1), 90),
            (0, (4, 20), 4),
        ] {
            assert_eq!(scrolled(top, cursor, 10, 100), top_after, "{top} {cursor:?}");
        }
        assert_eq!(scrolled(3, (2, 1), 10, 5), 0);
    }
}
