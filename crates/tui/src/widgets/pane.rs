//! The edges of panes. The first line of a pane is its title, and the upper edge runs through the gaps in it.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::symbols::border;

use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::line_builder::{ascii, draw, plain_line};

const ASCII: border::Set<'static> = border::Set {
    top_left: "+",
    top_right: "+",
    bottom_left: "+",
    bottom_right: "+",
    vertical_left: "|",
    vertical_right: "|",
    horizontal_top: "-",
    horizontal_bottom: "-",
};

pub(super) fn edges(model: &Model) -> border::Set<'static> {
    if ascii(model) { ASCII } else { border::ROUNDED }
}

/// Draws the edge around the content of a pane, which must be drawn already.
pub(crate) fn surround(frame: &mut Frame<'_>, inner: Rect, model: &Model, has_focus: bool) {
    if model.size.has_edges() {
        outline(frame, inner, model, has_focus);
    }
}

/// Draws it around the list that has the focus, with a title in the free row above that.
pub(crate) fn around_list(frame: &mut Frame<'_>, list: Rect, title: &str, model: &Model) {
    if model.size.has_edges() {
        let inner = Rect { y: list.y.saturating_sub(1), height: list.height + 1, ..list };
        draw(frame, inner, 0, &plain_line(model.theme(), inner.width.into(), 1, StyleRole::TableHeader, title));
        outline(frame, inner, model, true);
    }
}

/// Draws it on a narrow terminal too.
pub(crate) fn outline(frame: &mut Frame<'_>, inner: Rect, model: &Model, has_focus: bool) {
    if inner.is_empty() {
        return;
    }
    let (set, buffer) = (edges(model), frame.buffer_mut());
    let (left, right, top, bottom) = (inner.x.saturating_sub(1), inner.right(), inner.y, inner.bottom());
    let is_blank = |x| buffer.cell((x, top)).is_none_or(|cell| cell.symbol() == " ");
    let gaps: Vec<u16> = (inner.x..right).filter(|x| (x.saturating_sub(1)..=x + 1).all(is_blank)).collect();
    let style = model.theme().style(StyleRole::Screen).patch(model.theme().style(if has_focus {
        StyleRole::Accent
    } else {
        StyleRole::Border
    }));
    let mut put = |x, y, symbol| {
        if let Some(cell) = buffer.cell_mut((x, y)) {
            cell.reset();
            cell.set_symbol(symbol).set_style(style);
        }
    };
    for x in gaps {
        put(x, top, set.horizontal_top);
    }
    for x in inner.x..right {
        put(x, bottom, set.horizontal_bottom);
    }
    for y in top + 1..bottom {
        put(left, y, set.vertical_left);
        put(right, y, set.vertical_right);
    }
    put(left, top, set.top_left);
    put(right, top, set.top_right);
    put(left, bottom, set.bottom_left);
    put(right, bottom, set.bottom_right);
}

/// Returns the room for text in a pane, a cell away from its edges.
pub(crate) fn padded(inner: Rect) -> Rect {
    Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), ..inner }
}
