//! `pinnace top`: shows the CPU, memory and disk usage of services and nodes.

use pinnace_core::diagnosis::concerns;
use pinnace_core::report::usage::{NodeRow, UsageList};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::usage::Gauge;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::{counted, join_names};
use pinnace_core::world::{World, selector};

use super::{diagnoses, measure};
use crate::cli::args::TopArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use crate::out::{Document, Shrink, Text, TextTable, Tone};

/// Prints the resource usage. High usage does not affect the exit code.
pub async fn run(cli: &CliContext, args: &TopArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (ids, node) = subject(&world, args.target.as_deref())?;
    let query = measure::query(&session, &world, ids.iter().map(|id| &world.services[id]));
    measure::read(&session, &mut world, &query, args.all_nodes).await?;

    let services = ids.iter().map(|id| &world.services[id]);
    let node = node.and_then(|id| world.nodes.get(&id));
    let mut list = UsageList::of(&world, services, node, session.config.settings.node_host.is_some());
    list.sort(args.sort.into());
    if args.json {
        session.out.json(&list);
        return Ok(Exit::Done);
    }

    let mut document = Document::default();
    if list.services.is_empty() {
        document.say("No tasks are running.");
    }
    document.table(if args.target.is_some() { task_table(&list) } else { service_table(&list) });
    if args.all_nodes {
        document.gap();
        add_nodes(&mut document, &list.nodes);
    }
    document.gap();
    add_unmeasured(&mut document, &list, if args.all_nodes { &list.nodes } else { &[] });
    if !args.all_nodes && session.guard != WriteProtection::ReadOnly {
        document.hint(0, "add `--all-nodes` to measure the tasks and disks of all nodes");
    }
    document.gap();
    let found = list
        .services
        .iter()
        .flat_map(|row| concerns::of(&world, &world.services[&row.id]).into_iter().map(|concern| (concern, &row.name)));
    for (concern, names) in grouped_as_met(found) {
        let each = if names.len() > 1 { "each of " } else { "" };
        document.paragraph(Tone::Warning.of("! "), format!("{each}{} {}", join_names(&names, 3), concern.text));
        diagnoses::add_next(&mut document, Some(&concern.next));
    }
    session.out.print(&document);
    Ok(Exit::Done)
}

/// Resolves the target of `top` to its services. If the target is a node, also returns the node.
fn subject(world: &World, target: Option<&str>) -> Result<(Vec<ServiceId>, Option<NodeId>), Failure> {
    let Some(target) = target else { return Ok((world.services.keys().cloned().collect(), None)) };
    match selector::subject(world, target) {
        Ok((group, scope)) => Ok((
            world.members(&group).filter(|service| scope.holds(service)).map(|service| service.id.clone()).collect(),
            None,
        )),
        Err(unknown) => {
            let node = Some(selector::node(world, target).map_err(|_| unknown)?);
            let there = world.services.keys().filter(|id| world.running_tasks(id).any(|task| task.node == node));
            Ok((there.cloned().collect(), node))
        }
    }
}

fn cells<const N: usize>(gauges: Option<[Gauge; N]>) -> [Text; N] {
    match gauges {
        Some(gauges) => {
            gauges.map(|gauge| if gauge.is_at_limit { Tone::Bad.of(gauge.text) } else { gauge.text.into() })
        }
        None => std::array::from_fn(|_| Tone::Quiet.of("-")),
    }
}

fn service_table(list: &UsageList) -> TextTable {
    let mut table = TextTable::new(
        0,
        &[("SERVICE", Shrink::Name), ("CPUS", Shrink::Whole), ("MEMORY", Shrink::Whole), ("", Shrink::Wrap)],
    );
    for row in &list.services {
        let [cpu, memory] = cells(row.usage.map(|usage| row.gauges(usage)));
        let is_partial = row.usage.is_some() && row.tasks.iter().any(|task| task.usage.is_none());
        let note = if is_partial { format!("{} tasks measured", row.measured()) } else { String::new() };
        table.row([Text::from(&row.name), cpu, memory, Tone::Quiet.of(note)]);
    }
    if list.services.iter().any(|row| row.usage.is_some() && row.tasks.len() > 1) {
        table.line("", Tone::Quiet.of("Each row shows the busiest task of the service."));
    }
    table
}

fn task_table(list: &UsageList) -> TextTable {
    let mut table = TextTable::new(
        0,
        &[("TASK", Shrink::Name), ("NODE", Shrink::Name), ("CPUS", Shrink::Whole), ("MEMORY", Shrink::Whole)],
    );
    for row in &list.services {
        for task in &row.tasks {
            let slot = task.slot.map_or_default(|slot| format!(".{slot}"));
            let [cpu, memory] = cells(task.usage.map(|usage| row.gauges(usage)));
            table.row([Text::from(&row.name) + slot, Text::from(&task.node), cpu, memory]);
        }
    }
    table
}

pub(super) fn add_nodes(document: &mut Document, nodes: &[NodeRow]) {
    let mut table = TextTable::new(
        0,
        &[
            ("NODE", Shrink::Name),
            ("CPU", Shrink::Whole),
            ("MEMORY", Shrink::Whole),
            ("DISK", Shrink::Whole),
            ("", Shrink::Wrap),
        ],
    );
    for node in nodes.iter().filter(|node| node.usage.is_some()) {
        let [cpu, memory, disk] = cells(node.gauges());
        table.row([Text::from(&node.hostname), cpu, memory, disk, Tone::Warning.of(node.note())]);
    }
    document.table(table);
    for (why, names) in
        grouped_as_met(nodes.iter().filter_map(|node| Some((node.not_measured.as_ref()?, &node.hostname))))
    {
        document.paragraph(
            Tone::Warning.of("! "),
            Tone::Plain
                .prose(format!("the CPU, memory and disk of {} were not measured: {why}", join_names(&names, 3))),
        );
    }
}

/// Adds a line for each reason why tasks were not measured. Tasks are skipped if their node's row in `shown` already
/// gives the reason.
fn add_unmeasured(document: &mut Document, list: &UsageList, shown: &[NodeRow]) {
    let is_explained = |host: &str| shown.iter().any(|node| node.hostname == host && node.not_measured.is_some());
    let mut unmeasured: Vec<(&str, &str)> = Vec::new();
    for row in &list.services {
        let tasks = row.tasks.iter().filter(|task| !is_explained(&task.node));
        unmeasured.extend(tasks.filter_map(|task| task.not_measured.as_deref()).map(|why| (why, row.name.as_str())));
    }
    for (why, services) in grouped_as_met(unmeasured) {
        document.say(&describe_unmeasured(services, why));
    }
}

/// Formats the line about tasks that were not measured. `services` has one service name per task, and equal names must
/// be adjacent.
fn describe_unmeasured(mut services: Vec<&str>, why: &str) -> String {
    let tasks = counted(services.len(), "task");
    services.dedup();
    format!("{tasks} not measured ({}): {why}", join_names(&services, 3))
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
