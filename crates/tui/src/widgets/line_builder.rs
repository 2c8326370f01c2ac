//! Builds and draws lines of text in the theme's styles.

use std::borrow::Borrow;
use std::ops::Range;

use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::is_printable_ascii;
use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use crate::config::{StyleRole, Theme};
use crate::model::Model;
use crate::widgets::styled_text::text_width;
use pinnace_pages::wrap::{end, left, width, wrapped};

/// Builds a line from styled pieces, and truncates whatever exceeds the line's width.
pub struct LineBuilder<'a> {
    theme: &'a Theme,
    spans: Vec<Span<'static>>,
    used: usize,
    room: usize,
}

impl<'a> LineBuilder<'a> {
    /// Starts a line of `room` cells.
    pub fn new(theme: &'a Theme, room: usize) -> Self {
        Self { theme, spans: Vec::new(), used: 0, room }
    }

    /// Appends a text in a role's style, truncated at the end of the line.
    pub fn put(&mut self, role: StyleRole, text: &str) -> &mut Self {
        self.put_styled(self.theme.style(role), text)
    }

    pub(crate) fn put_all(&mut self, parts: &[(StyleRole, String)]) -> &mut Self {
        for (role, text) in parts {
            self.put(*role, text);
        }
        self
    }

    /// Appends a text in an explicit style, truncated at the end of the line.
    pub(crate) fn put_styled(&mut self, style: Style, text: &str) -> &mut Self {
        let text = end(text, self.room.saturating_sub(self.used));
        self.used += width(&text);
        self.spans.push(Span::styled(text, style));
        self
    }

    /// Appends a text, padded or truncated to `cells` cells.
    pub fn column(&mut self, role: StyleRole, text: &str, cells: usize) -> &mut Self {
        self.put(role, &left(text, cells))
    }

    /// Appends spaces. The spaces keep the previous style if that style is invisible on a space, because each style
    /// change adds bytes to the terminal output.
    pub fn gap(&mut self, cells: usize) -> &mut Self {
        let shows = Modifier::UNDERLINED | Modifier::REVERSED | Modifier::CROSSED_OUT;
        let before = self.spans.last().map(|span| span.style);
        let quiet = before.filter(|style| style.bg.is_none() && !style.add_modifier.intersects(shows));
        let blanks = " ".repeat(cells.min(self.room.saturating_sub(self.used)));
        self.used += blanks.len();
        self.spans.push(Span::styled(blanks, quiet.unwrap_or_else(|| self.theme.style(StyleRole::Text))));
        self
    }

    /// Pads the line with spaces up to this column.
    pub fn until(&mut self, cell: usize) -> &mut Self {
        self.gap(cell.saturating_sub(self.used))
    }

    /// Returns the number of cells left in the line.
    pub fn room(&self) -> usize {
        self.room.saturating_sub(self.used)
    }

    /// Returns the finished line, and resets the builder for the next line.
    pub fn line(&mut self) -> Line<'static> {
        self.used = 0;
        Line::from(std::mem::take(&mut self.spans))
    }
}

/// Builds a line of at most `room` cells from a single text, indented by `indent` spaces.
pub(crate) fn plain_line(theme: &Theme, room: usize, indent: usize, role: StyleRole, text: &str) -> Line<'static> {
    LineBuilder::new(theme, room).gap(indent).put(role, text).line()
}

/// Wraps a text into lines of at most `room` cells, each indented by `indent` spaces.
pub(crate) fn wrapped_lines(
    theme: &Theme,
    room: usize,
    indent: usize,
    role: StyleRole,
    text: &str,
) -> Vec<Line<'static>> {
    let pieces = wrapped(text, room.saturating_sub(indent));
    pieces.iter().map(|piece| plain_line(theme, room, indent, role, piece)).collect()
}

/// Draws lines from the row `first` to the bottom of an area.
pub(crate) fn draw_lines<'a>(
    frame: &mut Frame<'_>,
    area: Rect,
    first: usize,
    lines: impl IntoIterator<Item: Borrow<Line<'a>>>,
) {
    for (row, line) in (first..usize::from(area.height)).zip(lines) {
        draw(frame, area, row, line.borrow());
    }
}

/// Draws a line in a row of an area; nothing is drawn outside of the area or the frame.
pub fn draw(frame: &mut Frame<'_>, area: Rect, row: usize, line: &Line<'_>) {
    let buffer = frame.buffer_mut();
    let Ok(row) = u16::try_from(row) else { return };
    let y = area.y.saturating_add(row);
    // Check the other edges here, because the buffer clips a line only at its right edge.
    if row < area.height && (buffer.area.top()..buffer.area.bottom()).contains(&y) && area.x >= buffer.area.x {
        let (mut x, right) = (area.x, area.right().min(buffer.area.right()));
        for span in &line.spans {
            if x < right {
                x = draw_text(buffer, (x..right, y), &span.content, line.style.patch(span.style));
            }
        }
    }
}

/// Draws styled text in a row of an area, truncating the end if the text is too long.
pub(crate) fn draw_parts(frame: &mut Frame<'_>, area: Rect, row: usize, theme: &Theme, parts: &[(StyleRole, String)]) {
    let room = usize::from(area.width);
    let line = match text_width(parts) {
        0 => return,
        cells if cells > room => LineBuilder::new(theme, room).put_all(parts).line(),
        _ => parts.iter().map(|(role, text)| Span::styled(text.as_str(), theme.style(*role))).collect(),
    };
    draw(frame, area, row, &line);
}

/// Draws a text within a range of columns, and returns the column after the text. ASCII skips grapheme segmentation,
/// which would otherwise take half of a frame's time.
fn draw_text(buffer: &mut Buffer, (columns, y): (Range<u16>, u16), text: &str, style: Style) -> u16 {
    if !is_printable_ascii(text) {
        return buffer.set_stringn(columns.start, y, text, columns.len(), style).0;
    }
    let end = columns.start.saturating_add(u16::try_from(text.len()).unwrap_or(u16::MAX)).min(columns.end);
    let first = buffer.index_of(columns.start, y);
    for at in 0..usize::from(end - columns.start) {
        buffer.content[first + at].set_symbol(&text[at..=at]).set_style(style);
    }
    end
}

/// Highlights a row as selected. If the row's list has the focus (`active`), a bar also marks the first cell.
pub fn select(frame: &mut Frame<'_>, area: Rect, row: usize, model: &Model, active: bool) {
    let theme = model.theme();
    let role = if active { StyleRole::Selection } else { StyleRole::SelectionInactive };
    let Some(row) = area.rows().nth(row) else { return };
    // Dim text is hard to read on a selection.
    let style =
        if active { Style::new().remove_modifier(Modifier::DIM).patch(theme.style(role)) } else { theme.style(role) };
    for position in row.positions() {
        let Some(cell) = frame.buffer_mut().cell_mut(position) else { continue };
        if active && position.x == row.x {
            if cell.symbol() == " " {
                cell.set_symbol("▌").set_style(theme.style(StyleRole::Accent));
            } else {
                cell.modifier |= Modifier::REVERSED;
            }
        }
        cell.set_style(style);
        cell.fg = theme.legible_on(role, cell.fg);
    }
}

/// Returns a note such as `▼ 3 more lines below` for a scrolled text, or `None` if all `total` lines are visible.
pub(crate) fn out_of_sight((top, page): (usize, usize), total: usize) -> Option<String> {
    let below = total.saturating_sub(top + page);
    let (count, place, sign) = if below > 0 { (below, "below", "▼") } else { (top, "above", "▲") };
    (count > 0 && total > page).then(|| format!("{sign} {count} more {} {place}", plural(count, "line")))
}

/// Returns the first line to show, so that the `wanted` lines and a few following lines are visible.
pub fn window(wanted: &Range<usize>, page: usize, total: usize) -> usize {
    let below = (page / 4).min(total.saturating_sub(wanted.end));
    (wanted.end + below).saturating_sub(page).min(wanted.start).min(total.saturating_sub(page))
}
