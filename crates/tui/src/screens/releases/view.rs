//! The list of a group's releases, with all changes of the chosen one below it.

use pinnace_core::history::releases::ReleaseRow;
use pinnace_core::journal::ReleaseLoss;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use ratatui::Frame;
use ratatui::layout::Rect;

use super::ReleasesState;
use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::widgets::line_builder::{draw, plain_line, select};
use crate::widgets::table::{Column, TableColumns};
use crate::wrap::{width, wrapped};

pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &ReleasesState) {
    let parts = layout::earlier(area);
    let room = usize::from(area.width).saturating_sub(1);
    let (role, text) = summary(model, screen);
    draw(frame, parts.summary, 0, &plain_line(model.theme(), room, 1, role, &text));
    let rows = screen.rows(model);
    let scroll = screen.scroll(model, &rows);
    let Some(chosen) = rows.get(scroll.at) else { return };
    let table = TableColumns::new(room, columns(model, &rows));
    draw(frame, parts.summary, 1, &table.heading(model.theme()));
    for (line, row) in rows.iter().skip(scroll.top).take(usize::from(parts.list.height)).enumerate() {
        draw(frame, parts.list, line, &table.line(row, model.theme()));
    }
    select(frame, parts.list, scroll.at - scroll.top, model, true);
    let when = chosen.release.stored.map(|at| format!(", {} {}", at.date(model.offset), at.clock(model.offset)));
    let text =
        format!("release {}{}: {}", chosen.release.number, when.unwrap_or_default(), chosen.changes().join("; "));
    for (line, text) in wrapped(&text, room.saturating_sub(2)).iter().enumerate() {
        draw(frame, parts.strip, line + 1, &plain_line(model.theme(), room, 1, StyleRole::Text, text));
    }
}

fn summary(model: &Model, screen: &ReleasesState) -> (StyleRole, String) {
    let world = &model.clusters[screen.cluster].world;
    let releases = world.releases(&screen.group);
    if let Some(loss @ ReleaseLoss::Key) = world.release_loss() {
        (StyleRole::Warning, loss.describe())
    } else if !world.keeps_releases() {
        (StyleRole::Text, "This swarm keeps no releases. To start, run `pinnace releases enable`.".to_owned())
    } else if screen.is_proposing || world.release_query(&screen.group).is_some() {
        (StyleRole::Waiting, "reading the releases …".to_owned())
    } else if let Some(why) = &releases.failure {
        (StyleRole::Failing, clean(&format!("the releases cannot be read: {why}")))
    } else if !releases.skipped.is_empty() {
        (StyleRole::Warning, releases.skipped.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
    } else if releases.kept.is_empty() {
        (StyleRole::Text, "No release yet. One is stored once the services work.".to_owned())
    } else {
        (StyleRole::Dim, counted(releases.kept.len(), "release"))
    }
}

fn columns<'a>(model: &'a Model, rows: &[ReleaseRow<'a>]) -> Vec<Column<'a, ReleaseRow<'a>>> {
    let number = Column::left("RELEASE", 13, |pen, row: &ReleaseRow<'_>, cells| {
        let mark = if row.runs_now { " runs now" } else { "" };
        pen.column(StyleRole::Text, &format!("{}{mark}", row.release.number), cells);
    });
    let when = Column::right("AGE", 4, |row: &ReleaseRow<'_>| {
        (StyleRole::Dim, row.release.stored.map(|at| age(model.now.since(at))).unwrap_or_default())
    });
    let longest = rows.iter().map(|row| width(&row.release.by)).max().unwrap_or(0);
    let by = Column::left("BY", longest.clamp(2, 14) + 1, |pen, row: &ReleaseRow<'_>, cells| {
        pen.column(StyleRole::Dim, &row.release.by, cells);
    });
    let changes = Column::rest("WHAT CHANGED", |pen, row: &ReleaseRow<'_>| {
        pen.put(StyleRole::Text, &row.changes().join("; "));
    });
    vec![number.after(2), when, by.after(2), changes.after(1)]
}
