//! The CPU, memory and disk usage of services and nodes.

use std::time::Duration;

use pinnace_core::diagnosis::concerns;
use pinnace_core::report::usage::{NodeRow, ServiceUsageRow, UsageList, UsageOrder};
use pinnace_core::swarm::Service;
use pinnace_core::swarm::usage::{Gauge, TaskUsage};
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::name_list::join_names;
use pinnace_core::world::World;

use crate::{Column, Doc, Fit, Input, Table, Text, Tone};

const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// The number of measurements in a sparkline.
const MEASUREMENTS: usize = 8;
/// A measurement that is at least this old is shown with its age.
const OLD: Duration = Duration::from_secs(15);

/// Builds the page of `pinnace top`, with a row for each task or for each service.
pub fn build(input: &Input<'_>, list: &UsageList, lists_tasks: bool, may_sample: bool) -> Doc {
    let (world, mut doc) = (input.world, Doc::default());
    if list.services.is_empty() {
        doc.say("No tasks are running.");
    }
    doc.table(if lists_tasks {
        tasks(list)
    } else {
        Table::of(service_columns(), list.services.iter().map(service_row))
    });
    if !lists_tasks && list.services.iter().any(|row| row.usage.is_some() && row.tasks.len() > 1) {
        doc.line(Tone::Quiet.of("Each row shows the busiest task of the service."));
    }
    let nodes = if world.is_sampling() { &list.nodes[..] } else { &[] };
    add_node_table(&mut doc, nodes);
    doc.gap();
    add_unmeasured(&mut doc, list, nodes);
    if may_sample {
        doc.hint(0, "add `--all-nodes` to measure the tasks and disks of all nodes");
    }
    doc.gap();
    let concerns = |row: &ServiceUsageRow| concerns::of(world, &world.services[&row.id]);
    let found = list.services.iter().flat_map(|row| concerns(row).into_iter().map(|concern| (concern, &row.name)));
    for (concern, names) in grouped_as_met(found) {
        let each = if names.len() > 1 { "each of " } else { "" };
        doc.paragraph(Tone::Warning.of("! "), format!("{each}{} {}", join_names(&names, 3), concern.text));
        doc.next([concern.next]);
    }
    doc
}

pub fn tone(gauge: &Gauge) -> Tone {
    if gauge.is_at_limit { Tone::Bad } else { Tone::Plain }
}

pub(crate) fn gauge(gauge: &Gauge) -> Text {
    tone(gauge).of(&gauge.text)
}

fn cells<const N: usize>(gauges: Option<[Gauge; N]>) -> [Text; N] {
    gauges.map_or_else(|| std::array::from_fn(|_| Tone::Quiet.of("-")), |all| all.each_ref().map(gauge))
}

pub fn service_columns() -> [Column; 4] {
    [("SERVICE", Fit::Name), ("CPUS", Fit::Whole), ("MEMORY", Fit::Whole), ("", Fit::Wrap)]
        .map(|(heading, fit)| Column::new(heading, fit))
}

pub fn service_row(row: &ServiceUsageRow) -> Vec<Text> {
    let [cpu, memory] = cells(row.usage.map(|usage| row.gauges(usage)));
    let measured = row.tasks.iter().filter(|task| task.usage.is_some()).count();
    let note = format!("{measured} of {} tasks measured", row.tasks.len());
    vec![
        Text::from(&row.name),
        cpu,
        memory,
        Tone::Quiet.of(if (1..row.tasks.len()).contains(&measured) { &note } else { "" }),
    ]
}

pub fn node_columns() -> [Column; 5] {
    [("NODE", Fit::Name), ("CPU", Fit::Whole), ("MEMORY", Fit::Whole), ("DISK", Fit::Whole), ("", Fit::Wrap)]
        .map(|(heading, fit)| Column::new(heading, fit))
}

pub fn node_row(node: &NodeRow) -> Vec<Text> {
    let [cpu, memory, disk] = cells(node.gauges());
    vec![Text::from(&node.hostname), cpu, memory, disk, Tone::Bad.of(node.note())]
}

fn tasks(list: &UsageList) -> Table {
    let mut table =
        Table::new(0, &[("TASK", Fit::Name), ("NODE", Fit::Name), ("CPUS", Fit::Whole), ("MEMORY", Fit::Whole)]);
    for row in &list.services {
        for task in &row.tasks {
            let slot = task.slot.map_or_default(|slot| format!(".{slot}"));
            let [cpu, memory] = cells(task.usage.map(|usage| row.gauges(usage)));
            table.row([Text::from(&row.name) + slot, Text::from(&task.node), cpu, memory]);
        }
    }
    table
}

/// Adds the usage of all nodes, if they were measured.
pub(crate) fn add_nodes(doc: &mut Doc, world: &World) {
    if world.is_sampling() {
        let mut list = UsageList::of(world, [], None, false);
        list.sort(UsageOrder::Name);
        add_node_table(doc, &list.nodes);
    }
}

fn add_node_table(doc: &mut Doc, nodes: &[NodeRow]) {
    doc.gap();
    doc.table(Table::of(node_columns(), nodes.iter().filter(|node| node.usage.is_some()).map(node_row)));
    let unmeasured = nodes.iter().filter_map(|node| Some((node.not_measured.as_ref()?, &node.hostname)));
    for (why, names) in grouped_as_met(unmeasured) {
        let text = format!("the CPU, memory and disk of {} were not measured: {why}", join_names(&names, 3));
        doc.paragraph(Tone::Warning.of("! "), Tone::Plain.prose(text));
    }
}

/// Adds a line for each reason why tasks were not measured. Tasks are skipped if their node's row in `shown` already
/// gives the reason.
fn add_unmeasured(doc: &mut Doc, list: &UsageList, shown: &[NodeRow]) {
    let is_explained = |host: &str| shown.iter().any(|node| node.hostname == host && node.not_measured.is_some());
    let mut unmeasured: Vec<(&str, &str)> = Vec::new();
    for row in &list.services {
        let tasks = row.tasks.iter().filter(|task| !is_explained(&task.node));
        unmeasured.extend(tasks.filter_map(|task| task.not_measured.as_deref()).map(|why| (why, row.name.as_str())));
    }
    for (why, services) in grouped_as_met(unmeasured) {
        doc.say(&describe_unmeasured(services, why));
    }
}

/// Formats the line about tasks that were not measured. `services` has one service name per task, and equal names must
/// be adjacent.
fn describe_unmeasured(mut services: Vec<&str>, why: &str) -> String {
    let tasks = counted(services.len(), "task");
    services.dedup();
    format!("{tasks} not measured ({}): {why}", join_names(&services, 3))
}

fn is_measuring(world: &World, service: &Service) -> bool {
    world.usage_time().is_some() && !world.state(&service.id).is_trouble()
}

/// Describes the highest CPU and memory usage among a service's tasks, or returns `None` if no task was measured.
pub(crate) fn measured(input: &Input<'_>, service: &Service) -> Option<Text> {
    let tasks = input.world.running_tasks(&service.id).filter(|_| is_measuring(input.world, service));
    let (series, times): (Vec<&[TaskUsage]>, Vec<_>) = tasks.filter_map(|task| input.world.usage_series(task)).unzip();
    let cpu = busiest(&series, service.cpu_limit, |usage| usage.nano_cpus, TaskUsage::cpu)?;
    let memory = busiest(&series, service.memory_limit, |usage| usage.memory_bytes, TaskUsage::memory)?;
    let old = times.into_iter().min().filter(|at| input.now.since(*at) >= OLD);
    let age = old.map_or_default(|at| format!(" · {}", input.ago(at)));
    Some(Tone::Quiet.of("CPU ") + cpu + Tone::Quiet.of("   memory ") + memory + Tone::Quiet.of(age))
}

/// Explains why some of a service's tasks are not measured, if that is the case.
pub(crate) fn unmeasured(input: &Input<'_>, service: &Service) -> Option<String> {
    let world = input.world;
    let tasks = || world.running_tasks(&service.id);
    let task = tasks().find(|task| world.task_usage(task).is_none()).filter(|_| is_measuring(world, service))?;
    let lead = if tasks().any(|task| world.task_usage(task).is_some()) { "some tasks are not" } else { "not" };
    Some(format!("{lead} measured: {}", world.why_unmeasured(task, input.settings.node_host.is_some())))
}

/// Shows the latest measurements of the busiest task as a sparkline, in which a full bar is the limit. Without a limit,
/// the highest measurement is half a bar.
fn busiest(
    all: &[&[TaskUsage]],
    limit: Option<u64>,
    amount: fn(&TaskUsage) -> Option<u64>,
    gauge: fn(TaskUsage, Option<u64>) -> Gauge,
) -> Option<Text> {
    let series = all.iter().max_by_key(|series| series.last().map(amount))?;
    let gauge = gauge(*series.last()?, limit);
    let amounts: Vec<u64> = series.iter().skip(series.len().saturating_sub(MEASUREMENTS)).filter_map(amount).collect();
    let full = limit.or_else(|| Some(amounts.iter().max()?.saturating_mul(2))).unwrap_or(0).max(1);
    let bar = |amount: &u64| BARS[usize::try_from((amount.saturating_mul(8) / full).clamp(1, 8) - 1).unwrap_or(0)];
    let line: String = amounts.iter().map(bar).collect();
    Some(tone(&gauge).of(format!("{line:MEASUREMENTS$} {}", gauge.text)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unmeasured_tasks_are_counted_and_each_service_is_named_once() {
        assert_eq!(
            describe_unmeasured(vec!["shop_api", "shop_api", "shop_web"], "on another node"),
            "3 tasks not measured (shop_api, shop_web): on another node"
        );
    }
}
