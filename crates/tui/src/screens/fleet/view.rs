//! The view of the fleet: services by group, trouble first.
//!
//! ```text
//! ╭ CLUSTERS ─╮╭ SERVICES ────────────── TASKS  IMAGE ─ SINCE ╮╭ shop_api ───╮
//! │           ││ ▾ shop stack              3/4                ││ the details │
//! │ NODES     ││▌  ✖ api    crash-loop     0/1  2.8.1      4m ││             │
//! │           │╰──────────────────────────────────────────────╯╰─────────────╯
//! │           │╭ LAST OUTPUT ────────────────────────────────────────────────╮
//! ```

use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::instruction;
use pinnace_core::world::ConnectionState;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::model::Model;
use crate::model::clusters::unchecked;
use crate::screens::fleet::cluster_lists::{self, PlacedRow, rows_on, totals_from};
use crate::screens::fleet::details::{self, recent, strip};
use crate::screens::fleet::order::FleetOrder;
use crate::screens::fleet::row_view::{self, FleetColumns, count_undecided, is_undecided};
use crate::screens::fleet::rows::list_rows::RowTotals;
use crate::screens::fleet::{FleetState, FocusedPane, clusters_and_nodes_view, marks, marks_view, parts};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, plain_line, select};
use crate::widgets::pane::surround;
use crate::wrap;
use crate::wrap::wrapped;

/// Draws the fleet screen.
pub fn view(frame: &mut Frame<'_>, model: &Model, fleet: &FleetState) {
    let parts = parts(model, fleet);
    let main = parts.heading.union(parts.list);
    let is_on_left = parts.left.width > 0 && fleet.pane != FocusedPane::Services;
    if parts.left.width > 0 {
        clusters_and_nodes_view::pane(frame, parts.left, model, fleet);
    }
    if is_on_left || fleet.pane == FocusedPane::Services {
        heading(frame, parts.heading, model, fleet);
        rows(frame, parts.list, model, fleet);
        details::cause::view(frame, model, fleet);
        if parts.nodes.height > 0 {
            clusters_and_nodes_view::line(frame, parts.nodes, model, fleet);
        }
    } else {
        clusters_and_nodes_view::full(frame, main, model, fleet);
    }
    details::view(frame, parts.details, model, fleet);
    strip::strip(frame, parts.strip, model, fleet);
    recent::view(frame, parts.recent, model, fleet);
    for (pane, has_focus) in [
        (parts.left, is_on_left),
        (main, !is_on_left),
        (parts.details, false),
        (parts.strip, false),
        (parts.recent, false),
    ] {
        surround(frame, pane, model, has_focus);
    }
}

fn heading(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    let columns = FleetColumns::of(model, fleet, usize::from(area.width));
    let mut line = columns.heading(model.theme());
    if !fleet.filter.is_empty() {
        let mut pen = LineBuilder::new(model.theme(), usize::from(area.width));
        let shown = cluster_lists::rows(model, fleet).filter(|(_, row)| row.service().is_some()).count();
        pen.gap(1).put(StyleRole::Match, &format!("filter: {}", fleet.filter.typed()));
        pen.put(StyleRole::Dim, &format!("   {shown} shown"));
        let open = count_undecided(model, fleet, cluster_lists::rows(model, fleet));
        if open > 0 {
            pen.put(StyleRole::Unknown, &format!(", {open} of them not known (?)"));
        }
        let unchecked = if fleet.filter.asks_registries() { unchecked(model) } else { 0 };
        if unchecked > 0 {
            pen.put(StyleRole::Unknown, &format!(", {unchecked} not checked yet"));
        }
        pen.put(
            StyleRole::Accent,
            &marks::count(model, fleet).map(|count| format!(" · {}", count.text)).unwrap_or_default(),
        );
        if fleet.order != FleetOrder::Trouble {
            // The headings of the columns are not shown.
            pen.put(StyleRole::Dim, &format!(", {}", fleet.order.help()));
        }
        line = pen.line();
    }
    draw(frame, area, 0, &line);
    if fleet.filter.is_empty() {
        marks_view::count(frame, area, marks::count(model, fleet), model.theme(), columns.services());
    }
}

fn rows(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    if fleet.list.rows.is_empty() {
        return empty(frame, area, model);
    }
    let columns = FleetColumns::of(model, fleet, usize::from(area.width));
    let cursor = cluster_lists::place(model, fleet);
    let bottom = fleet.top + usize::from(area.height);
    let shown = rows_on(model, fleet, fleet.top..bottom);
    for PlacedRow { place, line, cluster, row: one } in shown.iter().copied() {
        for (below, text) in row_view::lines(one, cluster, model, fleet, &columns).iter().enumerate() {
            if let Some(at) = (line + below).checked_sub(fleet.top) {
                draw(frame, area, at, text);
            }
        }
        let Some(at) = line.checked_sub(fleet.top) else { continue };
        if is_undecided(model, fleet, cluster, one) {
            let line = plain_line(model.theme(), 2, 1, StyleRole::Unknown, "?");
            draw(frame, Rect { width: area.width.min(2), ..area }, at, &line);
        }
        marks_view::row(frame, area, at, marks::share(model, fleet, cluster, one), model);
        // Only the first line is highlighted, so that cursor movement does not redraw the detail lines.
        if place == cursor {
            let width = u16::try_from(columns.width()).unwrap_or(area.width).min(area.width);
            select(frame, Rect { width, ..area }, at, model, fleet.pane == FocusedPane::Services);
        }
    }
    let next = shown.last().map_or(0, |row| row.place + 1);
    more_below(frame, area, model, totals_from(model, fleet, next));
}

/// Draws the number of rows below the page into the bottom right corner.
fn more_below(frame: &mut Frame<'_>, area: Rect, model: &Model, below: RowTotals) {
    let RowTotals { rows: count, troubled: trouble, .. } = below;
    if count == 0 {
        return;
    }
    let sign = if ascii(model) { "v" } else { "▼" };
    let unhealthy = if trouble > 0 { format!(", {trouble} of them unhealthy") } else { String::new() };
    let text = format!(" {sign} {count} below{unhealthy} ");
    let role = if trouble > 0 { StyleRole::HeaderTrouble } else { StyleRole::Dim };
    let width = u16::try_from(wrap::width(&text)).unwrap_or(0).min(area.width);
    let corner = Rect { x: area.x + area.width - width, width, ..area };
    let mut pen = LineBuilder::new(model.theme(), usize::from(width));
    pen.put(role, &text);
    // A word that would be cut is left out.
    let (last, cells) = (area.y + area.height.saturating_sub(1), frame.buffer_mut());
    for x in (area.x..=corner.x).rev().take_while(|x| cells[(*x, last)].symbol() != " ").collect::<Vec<_>>() {
        cells[(x, last)].set_symbol(" ");
    }
    draw(frame, corner, usize::from(area.height.saturating_sub(1)), &pen.line());
}

fn empty(frame: &mut Frame<'_>, area: Rect, model: &Model) {
    let world = model.world();
    if let (false, ConnectionState::Lost { why, hint }) = (world.is_painted(), &world.link) {
        return never_answered(frame, area, [why, hint], model.theme());
    }
    let clear = model.key(KeyContext::Fleet, Action::ClearFilter);
    let text = if !world.is_painted() {
        "reading nodes and services …"
    } else if world.services.is_empty() {
        "this swarm has no services; deploy some, for example by `docker stack deploy -c FILE NAME`"
    } else if model.clusters.count() > 1 && !model.all_clusters {
        let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::AllClusters);
        let wider = key.map(|key| format!(", {key} to search all clusters")).unwrap_or_default();
        &format!(
            "no service of {} matches the filter; press {clear} to show all{wider}",
            clean(model.cluster().title())
        )
    } else {
        &format!("no service matches the filter; press {clear} to show all")
    };
    draw(frame, area, 1, &plain_line(model.theme(), usize::from(area.width), 3, StyleRole::Dim, text));
}

/// Says why nothing is known of the swarm, what to do, and that pinnace keeps trying.
fn never_answered(frame: &mut Frame<'_>, area: Rect, [why, hint]: [&str; 2], theme: &Theme) {
    let room = usize::from(area.width).saturating_sub(4).min(100);
    let parts = [
        (StyleRole::Failing, "This swarm has not answered yet."),
        (StyleRole::Text, &clean(why)),
        (StyleRole::Hint, &instruction(&clean(hint))),
        (StyleRole::Dim, "pinnace tries again automatically, at least every 10 seconds."),
    ];
    let mut at = 1;
    for (role, text) in parts {
        for line in wrapped(text, room) {
            draw(frame, area, at, &plain_line(theme, usize::from(area.width), 3, role, &line));
            at += 1;
        }
        at += 1;
    }
}
