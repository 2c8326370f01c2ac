//! The view of usage: the services, and below them the nodes.

use pinnace_core::report::usage::UsageOrder;
use pinnace_core::swarm::usage::Gauge;
use ratatui::Frame;

use super::UsageState;
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::{Model, ago_in_words};
use crate::motion::ListState;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::{StyledText, styled};
use crate::widgets::table::{Column, Fit, Row, Table};
use crate::widgets::{frame, usage};

const CPU: usize = "12.25 of 16.00".len();
const BYTES: usize = "1000 MiB of 1000 MiB".len();

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &UsageState) {
    let (panes, list) = (screen.panes(model), &screen.list);
    let widest = &model.clusters[screen.cluster].widest;
    let of_services = [
        Column::new("SERVICE", Fit::Name).sized(widest.name),
        Column::new("CPUS", Fit::Whole).sized(CPU),
        Column::new("MEMORY", Fit::Whole).sized(BYTES),
        Column::new("MEASURED", Fit::Optional).at_least(1),
        Column::new("", Fit::Rest),
    ];
    let services = Table::paged(of_services, &panes, screen.scroll, list.services.len(), |at| {
        let row = &list.services[at];
        let [cpu, memory] = cells(row.usage.map(|usage| row.gauges(usage)));
        let why = row.tasks.iter().find_map(|task| task.not_measured.clone()).unwrap_or_default();
        Row::new([
            styled(StyleRole::Text, &row.name),
            cpu,
            memory,
            styled(StyleRole::Dim, row.measured()),
            styled(StyleRole::Dim, why),
        ])
    });

    let below = Panes { table: panes.pane, ..panes };
    let nodes = Table::paged(
        [
            Column::new("NODE", Fit::Name).sized(widest.node),
            Column::new("CPU", Fit::Whole).at_least("no counter".len()),
            Column::new("MEMORY", Fit::Whole).sized(BYTES),
            Column::new("DISK", Fit::Whole).sized(BYTES),
            Column::new("", Fit::Rest),
        ],
        &below,
        ListState::default(),
        list.nodes.len(),
        |at| {
            let node = &list.nodes[at];
            let [cpu, memory, disk] = cells(node.gauges());
            let note = styled(if node.usage.is_some() { StyleRole::Failing } else { StyleRole::Dim }, node.note());
            Row::new([styled(StyleRole::Text, widest.node_label(&node.hostname)), cpu, memory, disk, note])
        },
    );
    let (shown, all) = (nodes.rows.len(), list.nodes.len());
    let count = if shown < all { format!("{shown} of {all}") } else { String::new() };

    let pane = Pane::new(model, Title::new("Nodes").with_note(styled(StyleRole::Dim, count)));
    let title = Title::new("Usage").with_note(styled(StyleRole::Dim, summary(model, screen)));
    frame::view(frame, model, &panes, &title, &services, &pane);
    Table { selected: None, ..nodes }.view(frame, &below, model);
}

fn summary(model: &Model, screen: &UsageState) -> String {
    let Some(at) = model.clusters[screen.cluster].world.usage_time() else { return "measuring …".to_owned() };
    let order = match screen.order {
        UsageOrder::Cpu => "CPU",
        UsageOrder::Memory => "memory",
        UsageOrder::Disk => "disk",
        UsageOrder::Name => "name",
    };
    format!("by {order} · a service shows its busiest task · {}", ago_in_words(model, at))
}

fn cells<const N: usize>(gauges: Option<[Gauge; N]>) -> [StyledText; N] {
    match gauges {
        Some(gauges) => gauges.map(|gauge| styled(usage::role(&gauge), gauge.text)),
        None => std::array::from_fn(|_| styled(StyleRole::Dim, "-")),
    }
}
