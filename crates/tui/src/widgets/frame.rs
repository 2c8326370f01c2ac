//! Draws the frame that all screens share: a table above a pane, with borders and titles.

use ratatui::Frame;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use ratatui::symbols::{border, line};
use ratatui::text::Line;
use ratatui::widgets::{Block, Borders, Scrollbar, ScrollbarOrientation, ScrollbarState};

use crate::action::Action;
use crate::config::StyleRole;
use crate::layout::{Area as _, Panes};
use crate::model::Model;
use crate::widgets::line_builder::{LineBuilder, draw_lines};
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::{text_width, without_middle};
use crate::widgets::table::Table;

/// Draws a screen's table and pane, with their borders, titles and scrollbar.
pub(crate) fn view(frame: &mut Frame<'_>, model: &Model, panes: &Panes, title: &Title, table: &Table, pane: &Pane<'_>) {
    borders(frame, model, panes, title, &pane.title);
    table.view(frame, panes, model);
    scrollbar(frame, model, panes.rows(), table.top, table.total);
    text(frame, model, panes, pane);
}

/// Draws a pane's lines. If some lines do not fit, the bottom border shows how many are hidden.
pub(crate) fn text(frame: &mut Frame<'_>, model: &Model, panes: &Panes, pane: &Pane<'_>) {
    draw_lines(frame, panes.pane.inner(Margin::new(1, 0)), 0, &pane.lines);
    let hidden = pane.lines.len().saturating_sub(panes.pane_lines());
    if hidden > 0 && !panes.pane.is_empty() {
        let key = model.config.keymap.keys_for(model.focus.screen, Action::Details);
        let key = key.map_or_default(|key| format!("; press {key} to see all"));
        let note = Line::styled(format!(" {hidden} more{key} "), model.theme().style(StyleRole::Dim));
        frame.render_widget(note.right_aligned(), Rect { y: panes.pane.bottom(), height: 1, ..panes.pane });
    }
}

pub(crate) fn borders(frame: &mut Frame<'_>, model: &Model, panes: &Panes, title: &Title, pane_title: &Title) {
    // A ratatui block visits every cell of its area, so draw only the four edges.
    let mut inner = panes.outer;
    let (top, bottom, left) = (inner.take_top(1), inner.take_bottom(1), inner.take_left(1));
    let right = Rect { x: inner.right().saturating_sub(1), width: 1, ..inner };
    let (ends, plain) = (Borders::LEFT | Borders::RIGHT, block(model, 0, &Title::default()));
    frame.render_widget(block(model, top.width, title).borders(ends | Borders::TOP), top);
    for (edge, borders) in [(bottom, ends | Borders::BOTTOM), (left, Borders::LEFT), (right, Borders::RIGHT)] {
        frame.render_widget(plain.clone().borders(borders), edge);
    }
    if !panes.pane.is_empty() {
        divider(frame, model, panes.outer, panes.table.bottom(), pane_title);
    }
}

/// Draws a horizontal line with a title across a bordered area.
pub(crate) fn divider(frame: &mut Frame<'_>, model: &Model, outer: Rect, y: u16, title: &Title) {
    let joints = border::Set { top_left: line::VERTICAL_RIGHT, top_right: line::VERTICAL_LEFT, ..border::ROUNDED };
    let block = block(model, outer.width, title).borders(Borders::TOP | Borders::LEFT | Borders::RIGHT);
    frame.render_widget(block.border_set(joints), Rect { y, height: 1, ..outer });
}

/// Builds a border with a title. If the title's name and note do not both fit, each keeps half of the line.
pub(crate) fn block(model: &Model, outer_width: u16, title: &Title) -> Block<'static> {
    const CORNERS_AND_BLANKS: usize = 7;
    let theme = model.theme();
    let room = usize::from(outer_width).saturating_sub(CORNERS_AND_BLANKS);
    let for_note = text_width(&title.note).min(room - text_width(&title.name).min(room / 2));
    let padded = |text: &[(StyleRole, String)], cells: usize| {
        let mut line = LineBuilder::new(theme, cells).put_all(text).line();
        if line.width() > 0 {
            line.spans.insert(0, " ".into());
            line.spans.push(" ".into());
        }
        // A title would otherwise take the style of the border.
        line.style(Style::reset().patch(theme.style(StyleRole::Screen)))
    };

    let for_name = room + if for_note == 0 { 3 } else { 0 } - for_note;
    Block::bordered()
        .border_set(border::ROUNDED)
        .border_style(theme.style(StyleRole::Border))
        .title(padded(&without_middle(&title.name, for_name), for_name))
        .title(padded(&title.note, for_note).right_aligned())
}

/// Draws a scrollbar on the right border, if not all `total` lines fit.
pub(crate) fn scrollbar(frame: &mut Frame<'_>, model: &Model, rows: Rect, top: usize, total: usize) {
    let page = usize::from(rows.height);
    if total <= page {
        return;
    }
    let bar = Scrollbar::new(ScrollbarOrientation::VerticalRight)
        .begin_symbol(None)
        .end_symbol(None)
        .track_symbol(None)
        .thumb_symbol(line::THICK_VERTICAL)
        .thumb_style(model.theme().style(StyleRole::Text));
    let mut state = ScrollbarState::new(total - page + 1).position(top).viewport_content_length(page);
    let area = Rect { width: rows.width + 1, ..rows };
    // The terminal may have shrunk since the layout was made, and this widget does not clip itself.
    if frame.area().intersection(area) == area {
        frame.render_stateful_widget(bar, area, &mut state);
    }
}
