//! Lays out `pinnace status`: the services, the verdict, and then what is wrong and what to do.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::change::ChangeState;
use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::SuspectKind;
use pinnace_core::diagnosis::cause::blame;
use pinnace_core::diagnosis::circumstances::Circumstances;
use pinnace_core::diagnosis::concerns::despite_running;
use pinnace_core::diagnosis::running_logs::describe_unread;
use pinnace_core::image::registry::Facts;
use pinnace_core::journal::{ReleaseLoss, UnfinishedRefresh};
use pinnace_core::report::incidents::incidents;
use pinnace_core::report::summary::Status;
use pinnace_core::report::tally::Tally;
use pinnace_core::swarm::{Availability, GroupKey, Naming, Node, NodeState, PublishedPort, Service, Task};
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sentence::statement;
use pinnace_core::time::{Time, age, span};
use pinnace_core::wire::v1::{StatusOutput, StatusService};
use pinnace_core::world::{Membership, World};

use super::diagnoses::{self, INDENT, tone};
use crate::cli::connect::session::Session;
use crate::cli::releases::tell_loss;
use crate::cli::service_table::ServiceTable;
use crate::out::{Document, Shrink, Text, TextTable, Tone};

/// The maximum number of ports that are shown per service on a terminal.
const PORTS: usize = 2;

/// Prints the text output of `pinnace status`. `conditions` contains warnings about nodes, one sentence each.
pub(super) fn print(
    session: &Session,
    status: &StatusOutput,
    tally: Tally,
    conditions: &[String],
    world: &World,
    facts: &Facts,
    only: Option<&GroupKey>,
) {
    let now = session.cluster.docker.clock().now();
    let rows: Vec<_> = status.services.iter().filter_map(|row| Some((world.service_named(&row.name)?, row))).collect();
    let mut document = Document::default();
    document.table(services(session, world, &rows, now));
    for database in &status.databases {
        let tasks =
            if database.tasks.is_empty() { String::new() } else { format!(" (task: {})", database.tasks.join(", ")) };
        document.say(&format!(
            "{}: {}{tasks}, PostgreSQL {}, managed by control plane {}",
            database.group, database.state, database.postgres_version, database.control_plane
        ));
    }

    document.gap();
    document.table(nodes(world, session.is_verbose));
    for condition in conditions {
        document.paragraph(Tone::Warning.of("! "), condition);
    }

    document.gap();
    document.paragraph("", service_verdict(tally) + " " + node_verdict(world));
    if let Some(unread) = describe_unread(&status.unread_logs) {
        document.paragraph("", Tone::Quiet.of(statement(&unread)));
    }
    for missing in &status.unreadable {
        document.paragraph(Tone::Warning.of("! "), missing);
    }
    add_problems(&mut document, session, world, facts, &rows);
    session.out.print(&document);

    if let Some(limit) = &status.degraded {
        session.out.warn(&limit.text, &limit.hint);
    }
    if status.release_key_lost {
        tell_loss(&session.out, &ReleaseLoss::Key);
    }
    if let Some(refresh) = status.unfinished_refresh {
        session.out.warn(&refresh.describe(now), &UnfinishedRefresh::hint());
    }
    hints(session, status, world, only);
}

/// Prints the text output of `node ls`. If any services have problems that cause exit code 1, their number is printed
/// too.
pub(super) fn print_nodes(
    session: &Session,
    status: &StatusOutput,
    tally: Tally,
    conditions: &[String],
    world: &World,
) {
    let mut document = Document::default();
    document.table(nodes(world, true));
    for problem in conditions.iter().chain(&status.unreadable) {
        document.paragraph(Tone::Warning.of("! "), problem);
    }
    if tally.is_wrong() {
        document.gap();
        document.paragraph("", service_verdict(Tally { with_problems: 0, ..tally }));
        document.hint(0, &(Command::Status(None).shows("what is wrong")).to_string());
    }
    session.out.print(&document);
    if let Some(limit) = &status.degraded {
        session.out.warn(&limit.text, &limit.hint);
    }
}

pub(super) fn ago(at: Time, now: Time) -> String {
    format!("{} ago", age(now.since(at)))
}

/// Formats the warning about a node whose clock is `seconds` ahead of the leader's clock, or behind if negative.
pub(super) fn clock_difference(node: &str, seconds: i64) -> String {
    let difference = span(Duration::from_secs(seconds.unsigned_abs()));
    let direction = if seconds > 0 { "ahead of" } else { "behind" };
    format!(
        "{node}: its clock was {difference} {direction} the leader's when it last reported a task; check NTP on both nodes"
    )
}

fn services(session: &Session, world: &World, rows: &[(&Service, &StatusService)], now: Time) -> TextTable {
    let naming = session.out.naming();
    let columns =
        [("STATE", Shrink::Whole), ("TASKS", Shrink::Whole), ("IMAGE", Shrink::Image), ("PORTS", Shrink::Whole)];
    let mut list = ServiceTable::new(naming, "SERVICE", &columns);
    // The rows are sorted worst first, and grouping keeps that order.
    let by_group = rows.iter().map(|(service, row)| ((naming == Naming::Short).then_some(&row.group), (service, row)));
    for (service, row) in grouped_as_met(by_group).into_iter().flat_map(|(_, rows)| rows) {
        let status = Status::of(world, service);
        let tone = tone(status.condition);
        let name = list.name_cell(service, tone.of(format!("{} ", status.condition.sign())));
        let tasks = format!("{}/{}", row.running, row.desired);
        list.table.row([
            name,
            tone.of(status.word),
            tasks.into(),
            session.out.image(&row.summary.image).into(),
            ports(service, world.tasks(&service.id), naming == Naming::Short && !session.is_verbose).into(),
        ]);

        // The row of a service that looks healthy would otherwise give no reason for its place at the top.
        if let Some(found) = row.diagnosis.as_ref().filter(|found| !found.victims.is_empty())
            && !world.state(&service.id).is_trouble()
        {
            let note = describe_victims(&found.victims, &GroupKey::of(service).name, naming);
            list.table.below(Tone::Warning.of(format!("↳ {note}")));
        }
        if let Some(old) = &row.summary.old_version {
            list.table.below(Tone::Warning.of(format!("↳ {old}")));
        }
        if let Some(pinned) = &row.drifted_from {
            list.table.below(Tone::Warning.of(format!("↳ drift: the pinned image is {}", session.out.image(pinned))));
        }
        if let Some(rollback) = &row.rolled_back {
            let when = rollback.at.map_or_default(|at| format!(" {}", ago(at, now)));
            list.table.below(Tone::Warning.of(format!("↳ {}{when}", rollback.text)));
        }
        if let Some(returned) = &row.returned {
            list.table.below(Tone::Warning.of(format!("↳ {}", returned.text)));
        }
        if let Some(member) = world.membership(service).filter(Membership::has_news) {
            list.table.below(
                Text::from(format!("↳ {}", member.text))
                    + Tone::Quiet.of(format!(" · {}, {}", member.source_label(), ago(member.at, now))),
            );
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

/// Builds the table of nodes. Unless `lists_all` is set, the table has only the nodes that accept no tasks.
fn nodes(world: &World, lists_all: bool) -> TextTable {
    let mut table = TextTable::new(
        0,
        &[
            ("NODE", Shrink::Name),
            ("ROLE", Shrink::Whole),
            ("STATE", Shrink::Whole),
            ("AVAILABILITY", Shrink::Whole),
            ("MANAGER STATUS", Shrink::Whole),
            ("ENGINE", Shrink::Whole),
        ],
    );
    let mut listed: Vec<&Node> = world.nodes.values().filter(|node| lists_all || !node.takes_tasks()).collect();
    listed.sort_by_key(|node| (&node.hostname, &node.id));
    for node in listed {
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
    table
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

/// Adds a paragraph for each incident, under the service that is blamed, and for each past failure.
fn add_problems(
    document: &mut Document,
    session: &Session,
    world: &World,
    facts: &Facts,
    rows: &[(&Service, &StatusService)],
) {
    let reports: Vec<_> = rows.iter().map(|(service, _)| ServiceReport::of(world, facts, service)).collect();
    let incidents = incidents(world, &reports);
    let others = incidents.iter().flat_map(|incident| incident.alike.iter().chain(&incident.affected));
    let others: BTreeSet<_> = others.map(|report| &report.service.id).collect();
    let mut hinted = BTreeSet::new();

    for ((service, row), report) in rows.iter().zip(&reports).filter(|((service, _), _)| !others.contains(&service.id))
    {
        let is_ailing = !report.fails() && despite_running(world, service).is_some();
        let mut lines = if is_ailing {
            document.gap();
            for concern in &row.concerns {
                let tone = if concern.needs_attention { Tone::Bad } else { Tone::Warning };
                document.paragraph("", tone.of(&row.name) + " " + &concern.text);
            }
            Circumstances::of(world, facts, service, &report.attribution)
                .brief_lines(session.cluster.docker.clock().now())
        } else {
            add_symptom(document, session, world, service, row)
        };
        // If the blamed service looks healthy, only its recent events can show why it is blamed.
        if report.fails() && !world.state(&service.id).is_trouble() {
            let now = session.cluster.docker.clock().now();
            lines.extend(Circumstances::of(world, facts, service, &report.attribution).brief_lines(now));
        }
        let incident = incidents.iter().find(|incident| incident.head.service.id == service.id);
        lines.extend(incident.map_or_default(diagnoses::other_services));
        document.labelled(INDENT, &lines);
        if is_ailing || report.fails() {
            let next = incident.and_then(|incident| incident.next.as_ref());
            diagnoses::add_next(document, next.filter(|next| hinted.insert(next.to_string())));
        }
    }
}

/// Adds the symptom of a service, if it has one. Returns the labelled lines that explain the symptom.
fn add_symptom(
    document: &mut Document,
    session: &Session,
    world: &World,
    service: &Service,
    row: &StatusService,
) -> Vec<(&'static str, String)> {
    let Some(symptom) = row.diagnosis.as_ref().map(|found| &found.symptom).or(row.error.as_ref()) else {
        return Vec::new();
    };
    document.gap();
    let tone = tone(Status::of(world, service).condition);
    let tone = if tone == Tone::Bad { tone } else { Tone::Strong };
    document.paragraph("", tone.of(format!("{}:", service.name)) + " " + symptom);

    let mut lines = Vec::new();
    let suspect = row.diagnosis.as_ref().filter(|found| found.is_wrong).and_then(|found| found.suspects.first());
    lines.extend(row.diagnosis.iter().filter_map(|found| Some((found.log_label(), found.last_words.clone()?))));
    if let Some(changed) = &row.changed
        && !suspect.is_some_and(|suspect| matches!(suspect.kind, SuspectKind::Service | SuspectKind::Node))
    {
        let now = session.cluster.docker.clock().now();
        lines.push(("changed", changed.text.clone() + &changed.at.map_or_default(|at| format!(", {}", ago(at, now)))));
    }
    if let Some(suspect) = suspect {
        lines.push((if suspect.is_likely() { "likely cause" } else { "cause" }, suspect.text.clone()));
        lines.extend(
            row.diagnosis.iter().filter(|found| !found.victims.is_empty()).map(|found| ("", blame(&found.victims))),
        );
    }
    lines.extend(row.concerns.iter().map(|concern| ("also", concern.text.clone())));
    lines
}

/// Prints hints about rolled-back revisions that are running again, drift from the pins, update delays that a canary
/// left behind, and unfinished changes.
fn hints(session: &Session, status: &StatusOutput, world: &World, only: Option<&GroupKey>) {
    let out = &session.out;

    for service in status.services.iter().filter(|service| service.returned.is_some()) {
        let name = &service.name;
        // For a healthy service, a plain rollback restores only the image.
        let needs_choice = service.changed.is_none() && service.returned.iter().any(|back| !back.parts.is_empty());
        let undo = if needs_choice {
            format!("choose a revision to roll back to with {}", Command::Revisions(name.clone()))
        } else {
            format!("roll it back with {}", Command::rollback(name))
        };
        let keep = format!("keep it with {}", Command::Apply(service.group.clone(), vec![Flag::AcceptDrift]));
        out.hint(&format!("{name} is running a revision that was rolled back earlier: {undo}, or {keep}"));
    }
    let drifted = status.services.iter().filter(|service| service.drifted_from.is_some() && service.returned.is_none());
    for group in drifted.map(|service| &service.group).collect::<BTreeSet<_>>() {
        let apply = |flag| Command::Apply(group.clone(), vec![flag]);
        out.hint(
            &(apply(Flag::Drift)
                + " restores the pinned images; "
                + apply(Flag::AcceptDrift)
                + " pins the running images"),
        );
    }
    for service in world.services.values().filter(|service| world.has_leftover_hold(service)) {
        if status.services.iter().any(|shown| shown.name == service.name) {
            out.hint(&format!(
                "{} removes the update delay that a canary left on {}",
                Command::rollback(&service.name),
                service.name
            ));
        }
    }
    for entry in world.unfinished() {
        let group = &entry.ticket.labels.group;
        if only.is_none_or(|only| *group == only.to_string()) {
            let (name, state) = (entry.ticket.name(), entry.outcome());
            let resume = Command::Resume(name.clone(), Vec::new());
            out.hint(&if entry.ticket.labels.state == ChangeState::Running && entry.missing_owner().is_none() {
                format!(
                    "change {name} by {} is {state}: wait for it, or take over with {resume}",
                    entry.ticket.labels.by
                )
            } else {
                format!("a change to {group} is {state}: see {resume}")
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn victims_in_the_same_stack_lose_their_prefix_only_with_short_names() {
        let victims = ["support_api".to_owned(), "shop_web".to_owned()];
        assert_eq!(describe_victims(&victims, "support", Naming::Short), "likely breaks api, shop_web");
        assert_eq!(describe_victims(&victims, "support", Naming::Full), "likely breaks support_api, shop_web");
    }
}
