//! Draws the usage screen, with the services above the nodes.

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

// The column widths for an amount alone, and for an amount with its limit.
const AMOUNT: usize = "no counter".len();
const LIMITED_CPU: usize = "0.25 of 0.25, throttled".len();
const LIMITED_BYTES: usize = "1000 MiB of 1000 GiB".len();

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &UsageState) {
    let (panes, list) = (screen.panes(model), &screen.list);
    let widest = &model.clusters[screen.cluster].widest;
    let services = || model.clusters[screen.cluster].world.services.values();
    let cpu = if services().any(|service| service.cpu_limit.is_some()) { LIMITED_CPU } else { AMOUNT };
    let memory = if services().any(|service| service.memory_limit.is_some()) { LIMITED_BYTES } else { AMOUNT };
    let of_services = [
        Column::new("SERVICE", Fit::Name).sized(widest.name),
        Column::new("CPUS", Fit::Whole).sized(cpu),
        Column::new("MEMORY", Fit::Whole).sized(memory),
        Column::new("MEASURED", Fit::Optional).at_least(1),
    ];
    let services = Table::paged(of_services, &panes, screen.scroll, list.services.len(), |at| {
        let row = &list.services[at];
        let name = styled(StyleRole::Text, &row.name);
        let Some(usage) = row.usage else {
            let why = row.tasks.iter().find_map(|task| task.not_measured.as_deref());
            return Row::new([
                name,
                styled(StyleRole::Dim, why.map_or("-".to_owned(), |why| format!("not measured: {why}"))),
            ]);
        };
        let [cpu, memory] = row.gauges(usage).map(cell);
        Row::new([name, cpu, memory, styled(StyleRole::Dim, row.measured())])
    });

    let below = Panes { table: panes.pane, ..panes };
    let nodes = Table::paged(
        [
            Column::new("NODE", Fit::Name).sized(widest.node),
            Column::new("CPU", Fit::Whole).at_least(AMOUNT),
            Column::new("MEMORY", Fit::Whole).sized(LIMITED_BYTES),
            Column::new("DISK", Fit::Whole).sized(LIMITED_BYTES),
            Column::new("", Fit::Rest),
        ],
        &below,
        ListState::default(),
        list.nodes.len(),
        |at| {
            let node = &list.nodes[at];
            let name = styled(StyleRole::Text, widest.node_label(&node.hostname));
            let Some(gauges) = node.gauges() else { return Row::new([name, styled(StyleRole::Dim, node.note())]) };
            let [cpu, memory, disk] = gauges.map(cell);
            Row::new([name, cpu, memory, disk, styled(StyleRole::Failing, node.note())])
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

fn cell(gauge: Gauge) -> StyledText {
    styled(usage::role(&gauge), gauge.text)
}
