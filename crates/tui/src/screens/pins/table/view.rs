//! The pin table, and below it the tags to choose from or the findings of the selected row.

use pinnace_core::finding::Severity;
use pinnace_core::reference::ImageRef;
use pinnace_core::reference::commit::{DIGITS, commit_in};
use pinnace_core::report::updates::{Level, Offer, Outdated, Unread, describe_build};
use pinnace_core::swarm::Service;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::statement;
use pinnace_core::time::{Time, age};
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use super::cell::Cell;
use super::rows::PinRow;
use super::{PinTable, check};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Area as _;
use crate::model::Model;
use crate::screens::pins::registry_facts;
use crate::screens::pins::text::EditedPins;
use crate::widgets::line_builder::{LineBuilder, draw, draw_lines, out_of_sight, plain_line, select, wrapped_lines};
use crate::widgets::line_input::put_typed;
use crate::widgets::table::{Column, TableColumns};
use crate::widgets::tag_list::view::CompletionLines;
use crate::widgets::{finding, pane};
use crate::wrap::{middle, width};

/// The cells that the column CHECK keeps, however long the tags are.
const CHECK: usize = 19;

pub fn view(frame: &mut Frame<'_>, model: &Model, table: &PinTable, text: &EditedPins) {
    let parts = table.layout(model);
    let room = usize::from(parts.table.width);
    let columns = TableColumns::new(room, columns(model, table, text, room));
    draw(frame, parts.table, 0, &title(model, table, text, room));
    draw(frame, parts.table, 1, &columns.heading(model.theme()));
    for (line, row) in table.shown(model).enumerate() {
        draw(frame, parts.rows, line, &columns.line(row, model.theme()));
    }
    pane::outline(frame, parts.table, model, true);
    let Some(row) = table.row() else { return };
    select(frame, parts.rows, table.scroll.at.saturating_sub(table.scroll.top), model, true);
    match &table.cell {
        Some(cell) => tags(frame, model, table, cell),
        None => details(frame, parts.below, model, table, text, row),
    }
    pane::outline(frame, parts.below, model, false);
}

/// Returns the index of the row at a cell of the screen.
pub(crate) fn row_at(model: &Model, table: &PinTable, column: u16, row: u16) -> Option<usize> {
    let at = table.scroll.top + table.layout(model).rows.line_at(column, row)?;
    (at < table.rows.len() && !table.is_typing()).then_some(at)
}

fn title(model: &Model, table: &PinTable, text: &EditedPins, room: usize) -> Line<'static> {
    let edits = table.rows.iter().filter(|row| row.is_edited(text)).count();
    let mut parts = Vec::new();
    if text.is_edited() || edits > 0 {
        let what = if edits > 0 { counted(edits, "edit") } else { "text edited".to_owned() };
        let origin = if text.from_draft.is_some() { "saved draft: " } else { "" };
        parts.push((StyleRole::Waiting, format!(" {origin}{what}, not applied ")));
    }
    for (severity, role) in [(Severity::Error, StyleRole::Error), (Severity::Warning, StyleRole::Warning)] {
        if let count @ 1.. = text.count(severity)
            && !table.cell.as_ref().is_some_and(Cell::is_unfinished)
        {
            parts.push((role, format!(" {} ", counted(count, &severity.to_string()))));
        }
    }
    let hidden = out_of_sight(model, (table.scroll.top, table.layout(model).rows.height.into()), table.rows.len());
    parts.extend(hidden.map(|text| (StyleRole::Dim, format!(" {text} "))));
    let used: usize = parts.iter().map(|(_, text)| width(text)).sum();
    LineBuilder::new(model.theme(), room)
        .gap(1)
        .put(StyleRole::Title, "Pins")
        .until(room.saturating_sub(used))
        .put_all(&parts)
        .line()
}

/// Returns the tag of an image, and its repository if that is another one than runs.
fn short(text: &str, runs: Option<&str>) -> String {
    let Ok(image) = ImageRef::parse(text) else { return clean(text) };
    let is_usual = runs.and_then(|runs| ImageRef::parse(runs).ok()).is_none_or(|runs| runs.same_repository(&image));
    clean(&if is_usual { image.short(false) } else { image.without_digest().to_owned() })
}

/// Leaves of a tag only its commit, unless it has a version or a repository too.
fn commit_alone(tag: String) -> String {
    commit_in(&tag).filter(|_| !tag.contains(['.', '/'])).map(|commit| commit[..DIGITS].to_owned()).unwrap_or(tag)
}

fn columns<'a>(model: &'a Model, table: &'a PinTable, text: &'a EditedPins, room: usize) -> Vec<Column<'a, PinRow>> {
    let world = &model.clusters[table.cluster].world;
    let name = |row: &PinRow| format!("{}{}", " ".repeat(row.depth()), row.name);
    let runs = move |row: &PinRow| {
        let mut tags: Vec<String> = row.members(world).map(|service| short(service.image(), None)).collect();
        tags.dedup();
        if tags.len() > 1 { "mixed".to_owned() } else { tags.concat() }
    };
    let pin = move |row: &PinRow| {
        let runs = row.members(world).next().map(Service::image);
        row.pin(&text.doc).map(|(_, image)| short(image, runs)).unwrap_or_default()
    };
    let newest = move |row: &PinRow| table.newest(row).map(name_of).unwrap_or_default();
    let since = move |time: Option<Time>| time.map(|time| age(model.now.since(time))).unwrap_or_default();
    let running_age = move |row: &PinRow| {
        since(table.newer.get(&row.key).filter(|_| runs(row) != "mixed").and_then(|newer| newer.built))
    };
    let newest_age = move |row: &PinRow| since(table.newest(row).and_then(|offer| offer.built));
    let longest = |cell: &dyn Fn(&PinRow) -> String| table.shown(model).map(|row| width(&cell(row))).max().unwrap_or(0);
    // The columns stay put while a tag as long as the others is typed.
    let widths_of =
        |runs: &dyn Fn(&PinRow) -> String, pin: &dyn Fn(&PinRow) -> String, newest: &dyn Fn(&PinRow) -> String| {
            [
                longest(&name).max(7),
                longest(runs).max(7),
                longest(pin).max(longest(runs)).max(10) + 1,
                longest(newest).max(6),
            ]
        };
    let needed = |widths: &[usize]| widths.iter().sum::<usize>() + 2 * widths.len() + 1 + CHECK;
    // With the gap before it; none while no age is known.
    let ages = Some(longest(&running_age).max(longest(&newest_age)))
        .filter(|cells| *cells > 0)
        .map_or(0, |cells| cells.max(3) + 1);
    let is_tight = needed(&widths_of(&runs, &pin, &newest)) + 2 * ages > room;
    let brief = move |tag: String| if is_tight { commit_alone(tag) } else { tag };
    let (runs, pin, newest) = (
        move |row: &PinRow| brief(runs(row)),
        move |row: &PinRow| brief(pin(row)),
        move |row: &PinRow| brief(newest(row)),
    );
    let mut widths = widths_of(&runs, &pin, &newest);

    // No tag is cut for an age.
    let age_cells = if needed(&widths) + 2 * ages <= room { ages } else { 0 };
    while needed(&widths) > room
        && let Some(widest) = widths.iter_mut().max().filter(|cells| **cells > 6)
    {
        *widest -= 1;
    }
    let typed =
        move |row: &PinRow| table.cell.as_ref().filter(|_| table.row().is_some_and(|selected| selected.key == row.key));
    let plain = |heading, cells, role, cell: Box<dyn Fn(&PinRow) -> String + 'a>| {
        Column::left(heading, cells, move |pen, row: &PinRow, cells| {
            pen.column(role, &middle(&cell(row), cells), cells);
        })
    };
    let aged = |heading,
                cells: usize,
                role,
                name: Box<dyn Fn(&PinRow) -> String + 'a>,
                age: Box<dyn Fn(&PinRow) -> String + 'a>| {
        Column::left(heading, cells + age_cells, move |pen, row: &PinRow, _| {
            pen.column(role, &middle(&name(row), cells), cells);
            if age_cells > 0 {
                pen.column(StyleRole::Dim, &format!("{:>age_cells$}", age(row)), age_cells);
            }
        })
    };
    let pins = Column::left("PIN", widths[2], move |pen, row: &PinRow, cells| {
        if let Some(cell) = typed(row) {
            let end = pen.room().saturating_sub(cells);
            if cell.is_selected {
                pen.put(StyleRole::Cursor, &middle(cell.line.text(), cells));
            } else {
                put_typed(pen, &cell.line, cells);
            }
            pen.gap(pen.room().saturating_sub(end));
            return;
        }
        let role = match row.own_pin(&text.doc) {
            None => StyleRole::Dim,
            _ if has_error(model, table, text, row) => StyleRole::Error,
            _ if row.is_edited(text) => StyleRole::Added,
            _ => StyleRole::Text,
        };
        pen.column(role, &middle(&pin(row), cells), cells);
    });
    let verdict = Column::rest("CHECK", move |pen, row: &PinRow| {
        let (role, words) = match typed(row) {
            Some(cell) if cell.image().is_none() => (StyleRole::Dim, "type a tag".to_owned()),
            Some(cell) if cell.is_unfinished() => (StyleRole::Dim, "not a whole tag yet".to_owned()),
            _ => check::verdict(model, table, text, row),
        };
        pen.put(role, &words);
    });
    vec![
        plain("SERVICE", widths[0], StyleRole::Text, Box::new(name)).after(1),
        aged("RUNS", widths[1], StyleRole::Text, Box::new(runs), Box::new(running_age)).after(2),
        pins.after(2),
        aged("NEWEST", widths[3], StyleRole::Accent, Box::new(newest), Box::new(newest_age)).after(2),
        verdict.after(2),
    ]
}

fn name_of(offer: &Offer) -> String {
    if offer.level == Level::Digest { "new build".to_owned() } else { clean(&offer.word()) }
}

fn has_error(model: &Model, table: &PinTable, text: &EditedPins, row: &PinRow) -> bool {
    check::findings(model, table, text, row).first().is_some_and(|worst| worst.severity == Severity::Error)
}

fn tags(frame: &mut Frame<'_>, model: &Model, table: &PinTable, cell: &Cell) {
    let parts = table.layout(model);
    let area = pane::padded(parts.below);
    let room = usize::from(area.width);
    let mut list = CompletionLines::fitting(&cell.list, &model.clusters[table.cluster], model, (room, parts.tags()));
    if cell.list.meant.is_some() {
        list.lines.truncate(1);
        if let Some(offer) = cell.offer().filter(|_| !cell.is_listed()) {
            let text = format!(
                "Did you mean {}? {} takes it.",
                clean(offer),
                model.key(KeyContext::PinCell, Action::Complete)
            );
            list.lines.push(plain_line(model.theme(), room, 0, StyleRole::Warning, &text));
        }
    }
    draw(frame, area, 0, &plain_line(model.theme(), room, 0, StyleRole::Title, &list.title));
    draw_lines(frame, area, 1, &list.lines);
    if let Some(at) = list.chosen.filter(|_| cell.image().is_some()) {
        select(frame, parts.below, at + 1, model, cell.offer().is_none());
    }
}

fn details(frame: &mut Frame<'_>, area: Rect, model: &Model, table: &PinTable, text: &EditedPins, row: &PinRow) {
    let cluster = &model.clusters[table.cluster];
    let theme = model.theme();
    let room = usize::from(area.width).saturating_sub(1);
    let is_invalid = row.pin(&text.doc).is_some_and(|(_, pin)| ImageRef::parse(pin).is_err());
    let image = row.image(&text.doc, &cluster.world).filter(|_| !is_invalid);
    let title = image.as_ref().map_or_else(|| row.name.clone(), |image| clean(image.without_digest()));
    let mut lines = vec![plain_line(theme, room, 1, StyleRole::Title, &middle(&title, room.saturating_sub(2)))];
    let errors = text.placed.iter().filter(|placed| placed.finding.severity == Severity::Error);
    if let Some(placed) = errors.take(1).find(|placed| table.rows.iter().all(|row| !row.owns(placed, &cluster.world))) {
        let line = text.line_of(placed.at.start) + 1;
        let words = format!(
            "Line {line} of the text has an error, which {} shows: {}",
            model.key(KeyContext::Pins, Action::PinView),
            clean(&placed.finding.message)
        );
        lines.extend(wrapped_lines(theme, room, 1, StyleRole::Error, &words));
    }
    let meant = image.as_ref().and_then(|image| Some((image.tag_or_latest(), cluster.facts.meant_tag(image)?)));
    if let Some((tag, meant)) = meant {
        lines.extend(wrapped_lines(
            theme,
            room,
            1,
            StyleRole::Error,
            &clean(&format!("Tag {tag} does not exist. Did you mean {meant}?")),
        ));
    } else {
        for found in check::findings(model, table, text, row) {
            lines.extend(finding::lines(found, model, KeyContext::Pins, room));
        }
    }
    if row.pin(&text.doc).is_none() {
        let words = format!(
            "No pin. A pin is the image that a service should run; {} sets one.",
            model.key(KeyContext::Pins, Action::Edit)
        );
        lines.extend(wrapped_lines(theme, room, 1, StyleRole::Dim, &words));
    } else if let Some(image) = image.filter(|image| cluster.facts.image(&image.text).known().is_some()) {
        let services: Vec<_> = row.members(&cluster.world).collect();
        let base = services.first().and_then(|service| text.doc.rules_for(&table.group, service).base);
        let summary = registry_facts::summary(cluster, &services, &image.text, base.as_deref(), model.now);
        lines.extend(wrapped_lines(theme, room, 1, StyleRole::Dim, &summary));
    }
    // The columns may have cut these.
    let mut running: Vec<String> = row.members(&cluster.world).map(|service| short(service.image(), None)).collect();
    running.sort();
    running.dedup();
    let newer = table.newer.get(&row.key).filter(|_| running.len() == 1);
    let origin = newer.map(|newer| describe_build(newer.commit.as_deref(), newer.built, model.now)).unwrap_or_default();
    let newest = table.newest(row).map(|offer| {
        let name = if offer.level == Level::Digest { "a new build of that tag".to_owned() } else { name_of(offer) };
        format!("; the newest is {name}{}", describe_build(offer.commit.as_deref(), offer.built, model.now))
    });
    let runs = format!("Runs {}{origin}{}.", running.join(", "), newest.unwrap_or_default());
    lines.extend(wrapped_lines(theme, room, 1, StyleRole::Dim, &runs));
    // They say why a newer tag is not offered.
    for remark in table.newer.get(&row.key).map(Outdated::remarks).unwrap_or_default() {
        lines.extend(wrapped_lines(theme, room, 1, StyleRole::Dim, &statement(&clean(&remark))));
    }
    if table.newer.get(&row.key).is_some_and(|newer| newer.unread.contains(&Unread::Dates) && !newer.is_pending) {
        let words = format!("{} reads the dates of all commits.", model.key(KeyContext::Pins, Action::Refresh));
        lines.extend(wrapped_lines(theme, room, 1, StyleRole::Dim, &words));
    }
    draw_lines(frame, area, 0, lines.iter().take(area.height.into()));
}
