//! The view of what is outdated; the update that a plan would take is in brackets.
//!
//! ```text
//!  of 28 services: 2 can be updated, 26 without an update
//!     SERVICE    RUNS       TAG      PATCH     MINOR    MAJOR
//!   + shop_api   1.6.0       moved  [1.6.2]    1.7.0    2.0.0
//! ```

use pinnace_core::reference::ImageRef;
use pinnace_core::report::updates::{Level, Outdated};
use pinnace_core::swarm::{GroupKey, is_postgres, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{Time, age};
use pinnace_core::world::World;
use ratatui::Frame;
use ratatui::layout::Rect;

use super::OutdatedState;
use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::widgets::line_builder::{LineBuilder, draw, plain_line, select};
use crate::wrap::{end, middle, width, wrapped};

const HEADINGS: [&str; 6] = ["SERVICE", "RUNS", " TAG", " PATCH", " MINOR", " MAJOR"];

pub(super) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &OutdatedState) {
    let (parts, room) = (layout::earlier(area), usize::from(area.width).saturating_sub(1));
    draw(frame, parts.summary, 0, &plain_line(model.theme(), room, 1, StyleRole::Text, &screen.summary));
    let page = usize::from(parts.list.height);
    let top = screen.first_shown(page);
    let shown: Vec<_> = screen
        .rows
        .iter()
        .skip(top)
        .take(page)
        .map(|row| (row, cells(model.world(), screen, row, model.now)))
        .collect();
    let widths = widths(shown.iter().map(|(_, cells)| cells.as_slice()), room.saturating_sub(3));
    let line = |mark: &str, cells: &[(StyleRole, String)]| {
        let mut pen = LineBuilder::new(model.theme(), room);
        pen.gap(1).column(StyleRole::Accent, mark, 2);
        for ((role, text), cells) in cells.iter().zip(widths) {
            pen.column(*role, &fitted(text, cells.saturating_sub(1)), cells);
        }
        pen
    };
    if !shown.is_empty() {
        draw(frame, parts.summary, 1, &line("", &HEADINGS.map(|name| (StyleRole::Dim, name.to_owned()))).line());
    }
    for (nth, (row, cells)) in shown.iter().enumerate() {
        let mark = if screen.marks.contains(&row.service) { "+" } else { "" };
        let mut pen = line(mark, if row.offers.is_empty() { &cells[..2] } else { cells });
        if row.offers.is_empty() {
            pen.gap(1).put(StyleRole::Dim, &clean(&row.remarks().join("; ")));
        }
        draw(frame, parts.list, nth, &pen.line());
        if top + nth == screen.at() {
            select(frame, parts.list, nth, model, true);
        }
    }
    for (nth, text) in screen.about(model.now).iter().flat_map(|text| wrapped(text, room.saturating_sub(2))).enumerate()
    {
        draw(frame, parts.strip, nth + 1, &plain_line(model.theme(), room, 1, StyleRole::Text, &text));
    }
}

/// Returns the name of a service; that of a database's instance is its db node with its host, as in the fleet.
fn name(world: &World, row: &Outdated) -> String {
    let instance = world.services.get(&row.service).filter(|service| is_postgres(service));
    let placed =
        |service| format!("{} {} {}", GroupKey::of(service).name, member_of(service), world.hosts(service).join(","));
    clean(instance.map_or_else(|| row.name.clone(), placed).trim_end())
}

fn cells(world: &World, screen: &OutdatedState, row: &Outdated, now: Time) -> Vec<(StyleRole, String)> {
    let runs = ImageRef::parse(&row.image).map_or_else(|_| row.image.clone(), |image| image.short(false));
    // A later commit stands where a moved tag would.
    let by_tag = screen
        .chosen(row)
        .filter(|offer| offer.level == Level::Digest)
        .or(row.offer(Level::Commit))
        .or(row.offer(Level::Digest));
    let offers = [by_tag, row.offer(Level::Patch), row.offer(Level::Minor), row.offer(Level::Major)].map(|offer| {
        let Some(offer) = offer else { return (StyleRole::Dim, String::new()) };
        let is_chosen = screen.chosen(row) == Some(offer);
        let role = match (offer.changes_data, is_chosen) {
            (true, _) => StyleRole::Warning,
            (_, true) => StyleRole::Added,
            _ => StyleRole::Text,
        };
        let built = offer
            .built
            .filter(|_| Some(offer) == by_tag)
            .map(|at| format!(" {}", age(now.since(at))))
            .unwrap_or_default();
        let word = clean(&offer.word()) + &built;
        (role, if is_chosen { format!("[{word}]") } else { format!(" {word}") })
    });
    [(StyleRole::Text, name(world, row)), (StyleRole::Dim, clean(&runs))].into_iter().chain(offers).collect()
}

/// Gives each column what it needs, and takes from the widest until all fit; names count half, as they tell the rows apart.
fn widths<'a>(rows: impl Iterator<Item = &'a [(StyleRole, String)]>, room: usize) -> [usize; 6] {
    let mut widths = HEADINGS.map(|name| width(name) + 2);
    for cells in rows {
        widths.iter_mut().zip(cells).for_each(|(most, (_, text))| *most = (*most).max(width(text) + 2));
    }
    for _ in room..widths.iter().sum() {
        let widest = (0..widths.len()).max_by_key(|at| if *at == 0 { widths[0] / 2 } else { widths[*at] });
        widths[widest.unwrap_or(0)] -= 1;
    }
    widths
}

/// Cuts a cell. A narrow one keeps its beginning, because `17.1…` would read as another version than `17.10`.
fn fitted(text: &str, cells: usize) -> String {
    match text.strip_suffix(']') {
        _ if cells >= 15 => middle(text, cells),
        Some(open) => format!("{}]", end(open, cells.saturating_sub(1))),
        None => end(text, cells),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_cell_keeps_the_version_and_its_brackets() {
        assert_eq!(fitted("[17.10-spock5.0.10-standard-1]", 11), "[17.10-sp…]");
        assert_eq!(fitted("[1.6.2]", 7), "[1.6.2]");
    }
}
