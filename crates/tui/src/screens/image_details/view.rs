//! Draws the image screen: the sections with details, and then the files.

use pinnace_core::report::inspect::file;
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;

use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::screens::image_details::{ImageDetailRow, ImageState};
use crate::widgets::frame;
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::widgets::pane::Title;
use crate::widgets::styled_text::styled;
use pinnace_pages::wrap::{left_middle, middle};

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &ImageState) {
    let panes = Panes::without_pane(model.body());
    let (list, room) = (panes.table, panes.room() + 1);
    let page = usize::from(list.height);
    let rows = screen.rows(cells(&panes));
    let files = screen.listed(&model.clusters[screen.cluster]);
    let all = rows.len() + files.len();
    let top = screen.top.min(all.saturating_sub(page));

    let place = if all > page { format!("{}–{} of {all}", top + 1, (top + page).min(all)) } else { String::new() };
    let title = Title::new(clean(screen.image.without_digest())).with_note(styled(StyleRole::Dim, place));
    frame::borders(frame, model, &panes, &title, &Title::default());
    frame::scrollbar(frame, model, list, top, all);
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
                pen.put((*tone).into(), text);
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

/// Returns the width available to a section's lines, in cells.
pub(super) fn cells(panes: &Panes) -> usize {
    panes.room().saturating_sub(1)
}
