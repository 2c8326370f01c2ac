//! The view of usage: the nodes, and below them the services.

use pinnace_core::report::usage::UsageOrder;
use pinnace_core::swarm::usage::Gauge;
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Margin, Rect};
use ratatui::widgets::{Cell, Row, Table};

use super::UsageState;
use crate::config::StyleRole;
use crate::model::{Model, ago_in_words};
use crate::widgets::detail_lines::StyledText;
use crate::widgets::line_builder::{draw, plain_line, select};
use crate::widgets::usage::role;
use crate::wrap::{end, middle, width};

const GAP: usize = 2;
/// The least width of the first column.
const NAME: usize = 14;

/// Returns the places of the summary, the nodes and the services.
fn parts(area: Rect, screen: &UsageState) -> [Rect; 3] {
    let nodes = u16::try_from(screen.list.nodes.len() + 1).unwrap_or(u16::MAX).min(area.height / 3);
    Layout::vertical([Constraint::Length(1), Constraint::Length(nodes), Constraint::Fill(1)]).spacing(1).areas(area)
}

/// Returns the rows of the services, without their headings.
pub(super) fn service_rows(model: &Model, screen: &UsageState) -> Rect {
    let [_, _, services] = parts(model.body(), screen);
    Rect { y: services.y + 1, height: services.height.saturating_sub(1), ..services }
}

pub(super) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &UsageState) {
    let [top, nodes, services] = parts(area, screen);
    let shown_nodes = usize::from(nodes.height.saturating_sub(1));
    draw(
        frame,
        top,
        0,
        &plain_line(model.theme(), usize::from(area.width), 1, StyleRole::Dim, &summary(model, screen, shown_nodes)),
    );

    let rows = screen.list.nodes.iter().take(shown_nodes).map(|node| {
        let [cpu, memory, disk] = cells(node.gauges());
        let note = (if node.usage.is_some() { StyleRole::Failing } else { StyleRole::Dim }, node.note());
        vec![(StyleRole::Text, node.hostname.clone()), cpu, memory, disk, note]
    });
    table(frame, nodes, model, ["NODE", "CPU", "MEMORY", "DISK"], 4, rows);

    let rows = screen.list.services.iter().skip(screen.scroll.top).take(screen.page(model)).map(|row| {
        let [cpu, memory] = cells(row.usage.map(|usage| row.gauges(usage)));
        let why = row.tasks.iter().find_map(|task| task.not_measured.clone()).unwrap_or_default();
        vec![(StyleRole::Text, row.name.clone()), cpu, memory, (StyleRole::Dim, row.measured()), (StyleRole::Dim, why)]
    });
    table(frame, services, model, ["SERVICE", "CPUS", "MEMORY", "MEASURED"], 3, rows);
    if !screen.list.services.is_empty() {
        select(frame, service_rows(model, screen), screen.scroll.at.saturating_sub(screen.scroll.top), model, true);
    }
}

fn summary(model: &Model, screen: &UsageState, shown_nodes: usize) -> String {
    let Some(at) = model.clusters[screen.cluster].world.usage_time() else { return "measuring …".to_owned() };
    let order = match screen.order {
        UsageOrder::Cpu => "CPU",
        UsageOrder::Memory => "memory",
        UsageOrder::Disk => "disk",
        UsageOrder::Name => "name",
    };
    let all = screen.list.nodes.len();
    let nodes = if shown_nodes < all { format!(" · {shown_nodes} of {all} nodes") } else { String::new() };
    format!("by {order} · a service shows its busiest task · {}{nodes}", ago_in_words(model, at))
}

fn cells<const N: usize>(gauges: Option<[Gauge; N]>) -> [(StyleRole, String); N] {
    match gauges {
        Some(gauges) => gauges.map(|gauge| (role(&gauge), gauge.text)),
        None => std::array::from_fn(|_| (StyleRole::Dim, "-".to_owned())),
    }
}

/// Draws rows of a name, three figures and a note. The name gives way only to the first `needed` columns.
fn table(
    frame: &mut Frame<'_>,
    area: Rect,
    model: &Model,
    headings: [&str; 4],
    needed: usize,
    rows: impl Iterator<Item = StyledText>,
) {
    let area = area.inner(Margin::new(2, 0));
    let headings = headings.map(|heading| (StyleRole::TableHeader, heading.to_owned())).to_vec();
    let rows: Vec<StyledText> = std::iter::once(headings).chain(rows).collect();
    let mut widths: Vec<usize> = (0..4).map(|at| rows.iter().map(|row| width(&row[at].1)).max().unwrap_or(0)).collect();
    let left_by =
        |widths: &[usize]| usize::from(area.width).saturating_sub(widths.iter().map(|cells| cells + GAP).sum());
    widths[0] = widths[0].min(left_by(&widths[1..needed]).max(NAME));
    if left_by(&widths[..3]) < widths[3] {
        widths.truncate(needed);
    } else if left_by(&widths) > 0 {
        widths.push(left_by(&widths));
    }

    let rows = rows.iter().map(|row| {
        Row::new(row.iter().zip(&widths).enumerate().map(|(at, ((role, text), cells))| {
            let text = if at == 0 { middle(text, *cells) } else { end(text, *cells) };
            Cell::new(text).style(model.theme().style(*role))
        }))
    });
    let narrow = |cells: usize| u16::try_from(cells).unwrap_or(u16::MAX);
    frame.render_widget(Table::new(rows, widths.iter().copied().map(narrow)).column_spacing(narrow(GAP)), area);
}
