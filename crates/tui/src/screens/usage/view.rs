//! Draws the usage screen, with the services above the nodes.

use pinnace_core::report::usage::{NodeRow, UsageOrder};
use pinnace_pages::{Text, Tone, usage};
use ratatui::Frame;

use super::UsageState;
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::{Model, ago_in_words};
use crate::motion::ListState;
use crate::widgets::frame;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::styled;
use crate::widgets::table::{Row, Table};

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
    let [of_name, of_cpu, of_memory, measured] = usage::service_columns();
    let columns = [of_name.sized(widest.name), of_cpu.sized(cpu), of_memory.sized(memory), measured.at_least(1)];
    let services = Table::paged(columns, &panes, screen.scroll, list.services.len(), |at| {
        let row = &list.services[at];
        match row.tasks.iter().find_map(|task| task.not_measured.as_deref()).filter(|_| row.usage.is_none()) {
            Some(why) => Row::of_page(&[Text::from(&row.name), Tone::Quiet.of(format!("not measured: {why}"))]),
            None => Row::of_page(&usage::service_row(row)),
        }
    });

    let below = Panes { table: panes.pane, ..panes };
    let [name, cpu, memory, disk, note] = usage::node_columns();
    let [memory, disk] = [memory, disk].map(|column| column.sized(LIMITED_BYTES));
    let columns = [name.sized(widest.node), cpu.at_least(AMOUNT), memory, disk, note];
    let nodes = Table::paged(columns, &below, ListState::default(), list.nodes.len(), |at| {
        let node = &NodeRow { hostname: widest.node_label(&list.nodes[at].hostname), ..list.nodes[at].clone() };
        let unmeasured = || vec![Text::from(&node.hostname), Tone::Quiet.of(node.note())];
        Row::of_page(&if node.usage.is_some() { usage::node_row(node) } else { unmeasured() })
    });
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
