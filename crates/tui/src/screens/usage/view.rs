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

const CPU: usize = "0.25 of 0.50".len();
const BYTES: usize = "212 MiB of 1.0 GiB".len();

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &UsageState) {
    let (panes, list) = (screen.panes(model), &screen.list);
    let widest = &model.clusters[screen.cluster].widest;
    let mut of_services = columns([("SERVICE", widest.name), ("CPUS", CPU), ("MEMORY", BYTES), ("", 0)]);
    of_services[3] = Column::new("MEASURED", Fit::Optional).at_least(1);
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
        columns([("NODE", widest.node), ("CPU", "no counter".len()), ("MEMORY", BYTES), ("DISK", BYTES)]),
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

/// Makes the columns for a name, three figures and a note, each with the cells that it has in advance.
fn columns([(name, cells), first, second, third]: [(&str, usize); 4]) -> [Column; 5] {
    let [first, second, third] =
        [first, second, third].map(|(heading, cells)| Column::new(heading, Fit::Whole).at_least(cells));
    [Column::new(name, Fit::Name).sized(cells), first, second, third, Column::new("", Fit::Rest)]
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
