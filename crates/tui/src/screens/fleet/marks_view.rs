//! The signs of the marked rows, in cells that are blank otherwise, and their number beside the title.

use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::{StyleRole, Theme};
use crate::model::Model;
use crate::screens::fleet::marks::{MarkCount, MarkedShare};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, plain_line};
use crate::wrap::width;

/// The width of the title of the services, with a blank after it.
const TITLE: usize = 10;

/// Draws the sign of a row with marked services into its first cell.
pub(crate) fn row(frame: &mut Frame<'_>, area: Rect, at: usize, share: MarkedShare, model: &Model) {
    let role = match share {
        MarkedShare::None => return,
        // The heading of a group of which only some are marked.
        MarkedShare::Some => StyleRole::Dim,
        MarkedShare::All => StyleRole::Accent,
    };
    let line = plain_line(model.theme(), 1, 0, role, sign(ascii(model)));
    draw(frame, Rect { width: 1.min(area.width), ..area }, at, &line);
}

/// Returns the sign of a marked row.
pub(crate) fn sign(ascii: bool) -> &'static str {
    if ascii { "*" } else { "◆" }
}

/// Draws the number of marked rows at the end of their column's title, as far as there is room.
pub(crate) fn count(frame: &mut Frame<'_>, area: Rect, count: Option<MarkCount>, theme: &Theme, column: usize) {
    let Some(MarkCount { text, brief }) = count else { return };
    let free = column.saturating_sub(TITLE);
    let text = if width(&text) <= free { text } else { brief };
    let mut pen = LineBuilder::new(theme, free);
    pen.until(free.saturating_sub(width(&text))).put(StyleRole::Accent, &text);
    let left = u16::try_from(TITLE).unwrap_or(u16::MAX).min(area.width);
    draw(frame, Rect { x: area.x + left, width: area.width - left, ..area }, 0, &pen.line());
}
