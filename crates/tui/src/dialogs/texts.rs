//! Draws the windows that only show text: the message list, details, and confirmations.

use pinnace_core::finding::Severity;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::config::StyleRole;
use crate::model::Model;
use crate::motion::ListState;
use crate::prompts::{Confirmation, TextDialog};
use crate::widgets::line_builder::{LineBuilder, draw, draw_lines, plain_line, select};
use crate::widgets::popup::{note_hidden, popup_page, window, with_margins};
use pinnace_pages::wrap::{end, hanging, width};

pub(crate) fn messages(frame: &mut Frame<'_>, area: Rect, model: &Model, scroll: ListState) {
    let page = popup_page(model);
    let inner = window(frame, area, model, "messages", (usize::MAX, model.messages.len().clamp(1, page)));
    let room = usize::from(inner.width);
    if model.messages.is_empty() {
        draw(frame, inner, 0, &plain_line(model.theme(), room, 0, StyleRole::Dim, "no messages yet"));
    }
    for (at, notice) in model.messages.iter().enumerate().skip(scroll.top).take(usize::from(inner.height)) {
        let role = match notice.severity {
            Severity::Error => StyleRole::Error,
            Severity::Warning => StyleRole::Warning,
            Severity::Info => StyleRole::Text,
        };
        let mut pen = LineBuilder::new(model.theme(), room);
        pen.column(StyleRole::Dim, &notice.at.clock(model.offset), 10).column(role, &notice.severity.to_string(), 9);
        pen.put(role, &notice.text);
        if !notice.hint.is_empty() {
            pen.put(StyleRole::Hint, &format!(" · {}", notice.hint));
        }
        draw(frame, inner, at - scroll.top, &pen.line());
        if at == scroll.at {
            select(frame, with_margins(inner), at - scroll.top, model, true);
        }
    }
}

pub(crate) fn text(frame: &mut Frame<'_>, area: Rect, model: &Model, detail: &TextDialog) {
    let room = usize::from(area.width).saturating_sub(6);
    let lines: Vec<String> = detail.lines.iter().flat_map(|line| hanging(line, room)).collect();
    let longest = lines.iter().map(|line| width(line)).max().unwrap_or(0).max(width(&detail.title) + 2);
    let inner = window(frame, area, model, &end(&detail.title, room), (longest, lines.len()));
    let style = model.theme().style(StyleRole::Text);
    draw_lines(frame, inner, 0, lines.iter().skip(detail.top).map(|line| Line::styled(line, style)));
    note_hidden(frame, inner, model, (detail.top, lines.len()));
}

pub(crate) fn ask(frame: &mut Frame<'_>, area: Rect, model: &Model, question: &Confirmation) {
    let room = usize::from(area.width).saturating_sub(6);
    let lines: Vec<String> = question.lines.iter().flat_map(|line| hanging(line, room)).collect();
    let longest = lines.iter().map(|line| width(line)).max().unwrap_or(0).max(width(&question.title) + 2);
    let inner = window(frame, area, model, &question.title, (longest.max(40), lines.len() + 1));
    draw_lines(frame, inner, 0, lines.iter().map(|line| Line::styled(line, model.theme().style(StyleRole::Text))));
}
