//! The page of a whole swarm or group: the services, the nodes, the verdict, and then what is wrong and what to do.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pinnace_core::diagnosis::cause::{blame, diagnose_node};
use pinnace_core::diagnosis::running_logs::{self, describe_unread};
use pinnace_core::diagnosis::{ServiceReport, service_report};
use pinnace_core::history::{DockerRollback, NodeCondition, condition_queries, drift, returned};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::{Detail, Scope};
use pinnace_core::report::handover;
use pinnace_core::report::summary::{Status, Summary};
use pinnace_core::report::tally::Tally;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Availability, GroupKey, Naming, Node, NodeState, PublishedPort, Service, Task, member_of};
use pinnace_core::text::command::Command;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sentence::statement;
use pinnace_core::time::{Time, span};
use pinnace_core::world::{Membership, World};

use crate::incident::{self, Below};
use crate::{Doc, Fit, Input, ServiceTable, Table, Text, Tone, advice, service, signs};

/// The maximum number of ports that are shown per service on a terminal.
const PORTS: usize = 2;

/// Limits the page to a group or to a part of it. `None` selects the whole swarm.
pub type Only<'a> = Option<(&'a GroupKey, &'a Scope)>;

fn groups<'a>(world: &'a World, only: Only<'a>) -> impl Iterator<Item = &'a GroupKey> {
    world.groups().map(|(group, _)| group).filter(move |group| only.is_none_or(|(only, _)| only == *group))
}

pub fn queries(world: &World, facts: &Facts, only: Only<'_>) -> BTreeSet<FactQuery> {
    let ids: Vec<_> = handover::services(world, only).map(|service| service.id.clone()).collect();
    let mut wants = service_report::survey_queries(world, facts, &ids);
    for group in groups(world, only) {
        wants.extend(returned::in_group(world, group).wants);
        drift::in_group(world, group, &mut wants);
    }
    wants.extend(condition_queries(world));
    wants
}

/// Returns what [`build_nodes`] needs. Logs are read only for services whose tasks fail, since a node may be the cause.
pub fn node_queries(world: &World, facts: &Facts) -> BTreeSet<FactQuery> {
    let failing: Vec<_> = world.services.keys().filter(|id| world.state(id).is_trouble()).cloned().collect();
    &service_report::survey_queries(world, facts, &failing) | &condition_queries(world)
}

/// The answer, before it is printed as text or as JSON.
pub struct Overview<'a> {
    only: Only<'a>,
    /// The reports of the services, worst first.
    pub reports: Vec<ServiceReport<'a>>,
    /// The pinned image of each service that runs another one.
    pub drifted: BTreeMap<ServiceId, String>,
    pub nodes: Vec<NodeOverview<'a>>,
    pub unread_logs: Vec<String>,
    tally: Tally,
}

pub struct NodeOverview<'a> {
    pub node: &'a Node,
    pub conditions: Vec<NodeCondition>,
    /// How far the node's clock is ahead of the leader's, if that is worth mentioning.
    pub clock_ahead_seconds: Option<i64>,
}

impl<'a> Overview<'a> {
    pub fn new(input: &Input<'a>, only: Only<'a>, mut nodes: Vec<NodeOverview<'a>>) -> Self {
        let world = input.world;
        let services: Vec<_> = handover::services(world, only).collect();
        let mut reports: Vec<_> =
            services.iter().map(|service| ServiceReport::of(world, input.facts, service)).collect();
        reports.sort_by_cached_key(|&ServiceReport { service, ref diagnosis, .. }| {
            let is_harmless = diagnosis.as_ref().is_none_or(|found| found.victims.is_empty());
            (
                is_harmless,
                world.state(&service.id),
                GroupKey::of(service).to_string(),
                member_of(service),
                &service.name,
            )
        });
        nodes.sort_by_key(|NodeOverview { node, .. }| (&node.hostname, &node.id));
        let drifted =
            groups(world, only).flat_map(|group| drift::in_group(world, group, &mut BTreeSet::new())).collect();
        let tally = Tally::of(world, &services);
        Self { only, reports, drifted, nodes, unread_logs: running_logs::unread(world, services), tally }
    }

    /// True if a service needs attention, a part of the swarm is unreadable, or the swarm cannot accept changes.
    pub fn is_wrong(&self, world: &World) -> bool {
        let is_blocked = world.degradation().is_some_and(|limit| limit.blocks_changes());
        self.tally.is_wrong() || is_blocked || world.unreadable().next().is_some()
    }
}

pub fn build(input: &Input<'_>, overview: &Overview<'_>) -> Doc {
    let (world, mut doc) = (input.world, Doc::default());
    doc.table(services(input, overview));
    for (group, managed) in world.groups().filter_map(|(group, _)| Some((group, world.managed(group)?))) {
        let tasks =
            if managed.tasks.is_empty() { String::new() } else { format!(" (task: {})", managed.tasks.join(", ")) };
        let (state, postgres, version) = (&managed.state, &managed.layout.postgres_version, &managed.version);
        doc.say(&format!("{group}: {state}{tasks}, PostgreSQL {postgres}, managed by control plane {version}"));
    }
    doc.gap();
    add_nodes(&mut doc, input, overview, input.detail == Detail::Full);
    doc.gap();
    doc.line(service_verdict(overview.tally) + " " + node_verdict(world));
    if let Some(unread) = describe_unread(&overview.unread_logs) {
        doc.line(Tone::Quiet.of(statement(&unread)));
    }
    incident::add_all(&mut doc, input, &overview.reports, Below::List);
    doc
}

/// Builds the page of `node ls`. It has the number of failing services too, because they decide the exit code.
pub fn build_nodes(input: &Input<'_>, overview: &Overview<'_>) -> Doc {
    let mut doc = Doc::default();
    add_nodes(&mut doc, input, overview, true);
    if overview.tally.is_wrong() {
        doc.gap();
        doc.line(service_verdict(Tally { with_problems: 0, ..overview.tally }));
        doc.hint(0, &Command::Status(None).shows("what is wrong"));
    }
    doc
}

/// Returns the steps that belong to no incident, such as those for drift and for unfinished changes.
pub fn reminders(input: &Input<'_>, overview: &Overview<'_>) -> Doc {
    let mut doc = Doc::default();
    for ServiceReport { service, .. } in &overview.reports {
        doc.next(advice::for_leftovers(input, service, overview.drifted.contains_key(&service.id)));
    }
    let is_meant = |group: &str| overview.only.is_none_or(|(only, _)| only.to_string() == group);
    doc.next(input.world.unfinished().filter(|entry| is_meant(&entry.ticket.labels.group)).map(advice::for_unfinished));
    doc
}

fn services(input: &Input<'_>, overview: &Overview<'_>) -> Table {
    let Input { world, naming, .. } = *input;
    let columns = [("STATE", Fit::Whole), ("TASKS", Fit::Whole), ("IMAGE", Fit::Tag), ("PORTS", Fit::Whole)];
    let mut list = ServiceTable::new(naming, "SERVICE", &columns);
    // The rows are sorted worst first, and grouping keeps that order.
    let group = |report: &ServiceReport<'_>| (naming == Naming::Short).then(|| GroupKey::of(report.service));
    let by_group = grouped_as_met(overview.reports.iter().map(|report| (group(report), report)));
    for report in by_group.into_iter().flat_map(|(_, reports)| reports) {
        let (service, group) = (report.service, GroupKey::of(report.service));
        let summary = Summary::with_report(world, input.facts, service, input.now, || report.clone());
        let Status { condition, word } = summary.status;
        let name = list.name_cell(service, signs::tone(condition).of(format!("{} ", condition.sign())));
        list.table.row([
            name,
            signs::tone(condition).of(word),
            format!("{}/{}", summary.running, summary.desired).into(),
            signs::image(&summary.image, naming).into(),
            ports(service, world.tasks(&service.id), naming == Naming::Short && input.detail == Detail::Brief).into(),
        ]);

        // The row of a service that looks healthy would otherwise give no reason for its place at the top.
        let victims = report.diagnosis.as_ref().map(|found| &found.victims);
        let victims = victims.filter(|victims| !victims.is_empty() && !world.state(&service.id).is_trouble());
        let when = |at: Option<Time>| at.map_or_default(|at| format!(" {}", input.ago(at)));
        let remarks = [
            victims.map(|victims| describe_victims(victims, &group.name, naming)),
            summary.old_version,
            overview
                .drifted
                .get(&service.id)
                .map(|pin| format!("drift: the pinned image is {}", signs::image(pin, naming))),
            DockerRollback::of(world, &group, service).map(|rollback| rollback.describe() + &when(rollback.at)),
            returned::of(world, &group, service).map(|back| back.describe(|at| input.ago(at))),
        ];
        for remark in remarks.into_iter().flatten() {
            list.table.below(Tone::Warning.of(format!("↳ {remark}")));
        }
        if let Some(member) = world.membership(service).filter(Membership::has_news) {
            list.table.below(Text::from("↳ ") + service::membership(input, &member));
        }
    }
    list.table
}

/// Formats a note such as `likely breaks api, worker`. With short names, only services outside `stack` keep their stack
/// prefix.
fn describe_victims(victims: &[String], stack: &str, naming: Naming) -> String {
    let prefix = if naming == Naming::Short { format!("{stack}_") } else { String::new() };
    let names: Vec<&str> = victims.iter().map(|name| name.strip_prefix(prefix.as_str()).unwrap_or(name)).collect();
    blame(&names)
}

/// Formats a service's ports. The brief form shows only the published ports, which clients connect to.
fn ports(service: &Service, tasks: &[Task], is_brief: bool) -> String {
    if !is_brief {
        return service.describe_ports(tasks);
    }
    let number = |port: &PublishedPort| match port.published {
        Some(number) if port.protocol == "tcp" => number.to_string(),
        Some(number) => format!("{number}/{}", port.protocol),
        None => "auto".to_owned(),
    };
    let ports = service.published_ports(tasks);
    let more = if ports.len() > PORTS { format!(" +{}", ports.len() - PORTS) } else { String::new() };
    ports.iter().take(PORTS).map(number).collect::<Vec<_>>().join(", ") + &more
}

/// Adds the table of nodes, and their problems. Unless `lists_all` is set, the table has only the nodes that accept no
/// tasks.
fn add_nodes(doc: &mut Doc, input: &Input<'_>, overview: &Overview<'_>, lists_all: bool) {
    let others = ["ROLE", "STATE", "AVAILABILITY", "MANAGER STATUS", "ENGINE"].map(|heading| (heading, Fit::Whole));
    let mut table = Table::new(0, &[&[("NODE", Fit::Name)], &others[..]].concat());
    for node in overview.nodes.iter().map(|own| own.node).filter(|node| lists_all || !node.takes_tasks()) {
        let state = if node.state == NodeState::Ready { Tone::Good } else { Tone::Bad };
        let availability = if node.availability == Availability::Active { Tone::Plain } else { Tone::Warning };
        let manager = if node.leader { "leader" } else { node.reachability.as_deref().unwrap_or_default() };
        table.row([
            Text::from(&node.hostname),
            Text::from(node.role.to_string()),
            state.of(node.state.to_string()),
            availability.of(node.availability.to_string()),
            Text::from(manager),
            Text::from(&node.engine),
        ]);
    }
    doc.table(table);

    for NodeOverview { node, conditions, clock_ahead_seconds } in &overview.nodes {
        let victims = diagnose_node(input.world, input.facts, node).map(|found| blame(&found.victims));
        let conditions = conditions.iter().map(|condition| condition.describe(input.now));
        for problem in conditions.chain(victims).chain(clock_ahead_seconds.map(clock_difference)) {
            doc.paragraph(Tone::Warning.of("! "), format!("{}: {problem}", node.hostname));
        }
    }
    for missing in input.world.unreadable() {
        doc.paragraph(Tone::Warning.of("! "), missing);
    }
}

fn clock_difference(seconds: i64) -> String {
    let difference = span(Duration::from_secs(seconds.unsigned_abs()));
    let direction = if seconds > 0 { "ahead of" } else { "behind" };
    format!("its clock was {difference} {direction} the leader's when it last reported a task; check NTP on both nodes")
}

fn service_verdict(Tally { needing_attention: failing, with_problems: ailing, all }: Tally) -> Text {
    let services = counted(all, "service");
    let more = if ailing > 0 { format!("; {ailing} more running with problems") } else { String::new() };
    match (failing, all) {
        (_, 0) => Text::from("There are no services."),
        (0, _) if ailing > 0 => Tone::Warning.of(format!("{services}, {ailing} running with problems.")),
        (0, _) => Tone::Good.of(format!("{services}, none failing.")),
        (1, _) => Tone::Bad.of(format!("1 of {services} needs attention{more}.")),
        _ => Tone::Bad.of(format!("{failing} of {services} need attention{more}.")),
    }
}

fn node_verdict(world: &World) -> Text {
    match (world.nodes.values().filter(|node| node.takes_tasks()).count(), world.nodes.len()) {
        (1, 1) => Text::from("The node is ready."),
        (usual, all) if usual == all => Text::from(format!("All {all} nodes are ready.")),
        (usual, all) => Tone::Warning.of(format!("{usual} of {} can take tasks.", counted(all, "node"))),
    }
}
