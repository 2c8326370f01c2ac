//! Draws the bordered windows in which dialogs appear.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::widgets::{Block, Clear, Widget as _};

use crate::config::StyleRole;
use crate::layout::{self, to_cells};
use crate::model::Model;
use crate::widgets::line_builder::{draw, out_of_sight, plain_line};
use pinnace_pages::wrap::width;

/// Draws an empty window for content of the given width and height, and returns the content area.
pub fn window(frame: &mut Frame<'_>, area: Rect, model: &Model, title: &str, size: (usize, usize)) -> Rect {
    let outer = layout::popup(area, to_cells(size.0).saturating_add(4), to_cells(size.1).saturating_add(2));
    boxed(frame, outer, model, title)
}

/// Shows on a window's bottom border how many lines are scrolled out of view.
pub(crate) fn note_hidden(frame: &mut Frame<'_>, inner: Rect, model: &Model, (top, total): (usize, usize)) {
    let Some(text) = out_of_sight((top, usize::from(inner.height)), total) else { return };
    let border = Rect { y: inner.y + inner.height, height: 1, ..inner };
    let text_start = border.width.saturating_sub(u16::try_from(width(&text) + 2).unwrap_or(u16::MAX));
    let place = Rect { x: border.x + text_start, width: border.width - text_start, ..border };
    let line = plain_line(model.theme(), usize::from(place.width), 0, StyleRole::Key, &format!(" {text} "));
    draw(frame, place, 0, &line);
}

/// Draws an empty window that fills `outer`, and returns the content area.
pub fn boxed(frame: &mut Frame<'_>, outer: Rect, model: &Model, title: &str) -> Rect {
    let theme = model.theme();
    let block = Block::bordered()
        .border_set(ratatui::symbols::border::ROUNDED)
        .border_style(theme.style(StyleRole::Accent))
        .title(format!(" {title} "))
        .title_style(theme.style(StyleRole::Screen).patch(theme.style(StyleRole::Title)))
        .style(theme.style(StyleRole::Screen).patch(theme.style(StyleRole::Popup)));
    let inner = block.inner(outer);
    let buffer = frame.buffer_mut();
    Clear.render(outer, buffer);
    block.render(outer, buffer);
    Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), ..inner }
}

/// Returns the number of content lines in a window of maximum height.
pub(crate) fn popup_page(model: &Model) -> usize {
    usize::from(layout::popup(model.frame_layout().dialogs(), u16::MAX, u16::MAX).height.saturating_sub(2))
}

/// The number of items that a picker or the palette shows below its input line.
pub(crate) const PICKS: usize = 12;

/// Widens a window's content area by one cell on each side, to make room for the selection bar.
pub(crate) fn with_margins(inner: Rect) -> Rect {
    Rect { x: inner.x.saturating_sub(1), width: inner.width + 2, ..inner }
}
