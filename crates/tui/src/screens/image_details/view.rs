//! The view of an image: its sections, with its files below.

use pinnace_core::report::inspect::{LineTone, file};
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::screens::image_details::{IMAGE_SUMMARY, ImageDetailRow, ImageState};
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::wrap::{MARGIN, left_middle, middle, width};

/// Draws the details of an image, with its files below.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &ImageState) {
    let parts = layout::titled(area, IMAGE_SUMMARY);
    let room = usize::from(area.width).saturating_sub(1);
    let page = usize::from(parts.list.height);
    let rows = screen.rows(usize::from(area.width).saturating_sub(MARGIN));
    let files = screen.listed(&model.clusters[screen.cluster]);
    let all = rows.len() + files.len();
    let top = screen.top.min(all.saturating_sub(page));
    let mut pen = LineBuilder::new(model.theme(), room);
    let place = if all > page { format!("{}–{} of {all}", top + 1, (top + page).min(all)) } else { String::new() };
    let most = pen.room().saturating_sub(width(&place) + 3);
    pen.gap(1).put(StyleRole::Code, &middle(&screen.image.text, most));
    pen.until(room.saturating_sub(width(&place))).put(StyleRole::Dim, &place);
    draw(frame, parts.summary, 0, &pen.line());
    let list = parts.list;
    for at in top..all.min(top + page) {
        let mut pen = LineBuilder::new(model.theme(), room);
        pen.gap(1);
        match (rows.get(at), at.checked_sub(rows.len()).and_then(|at| files.get(at))) {
            (Some(ImageDetailRow::Title(title)), _) => drop(pen.put(StyleRole::Title, &title.to_uppercase())),
            (Some(ImageDetailRow::Line { key, keys, text, tone }), _) => {
                pen.gap(1);
                if *keys > 0 {
                    pen.put(StyleRole::Dim, &left_middle(key, *keys)).gap(2);
                }
                pen.put(role(*tone), text);
            }
            (None, Some(found)) => {
                let line = file(found);
                pen.gap(1).put(StyleRole::Dim, &line.key).gap(2);
                let most = pen.room();
                pen.put(StyleRole::Text, &middle(&line.text, most));
            }
            (Some(ImageDetailRow::Blank) | None, _) => {}
        }
        draw(frame, list, at - top, &pen.line());
    }
}

fn role(tone: LineTone) -> StyleRole {
    match tone {
        LineTone::Plain => StyleRole::Text,
        LineTone::Quiet => StyleRole::Dim,
        LineTone::Good => StyleRole::Ok,
        LineTone::Warn => StyleRole::Warning,
        LineTone::Bad => StyleRole::Error,
    }
}
