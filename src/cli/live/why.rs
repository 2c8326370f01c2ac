//! `pinnace why`: shows what is wrong with a service or a node, why, and what would help.

use std::collections::BTreeSet;

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::cause::{causes, default_rollback_target, diagnose_node};
use pinnace_core::diagnosis::circumstances::{Circumstances, absences};
use pinnace_core::diagnosis::placement::{
    ConditionState, NodeVerdict, PlacementDiagnosis, diagnose, waits_for_placement,
};
use pinnace_core::diagnosis::{Diagnosis, SuspectKind, health_check, rejections, running_logs};
use pinnace_core::history::TargetSearch;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::Scope;
use pinnace_core::report::chart::Chart;
use pinnace_core::report::incidents::{Incident, incidents};
use pinnace_core::report::node_report::{describe_moves, node_report};
use pinnace_core::report::tally::Tally;
use pinnace_core::report::usage::{UsageList, UsageOrder};
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::usage::UsageQuery;
use pinnace_core::swarm::{GroupKey, GroupKind, Node, NodeState, Service, TaskState};
use pinnace_core::text::command::Command;
use pinnace_core::text::name_list::{counted, join_names, plural};
use pinnace_core::text::sentence::statement;
use pinnace_core::time::Time;
use pinnace_core::wire::v1::{
    PendingCondition, PendingNode, PendingRemedy, PendingSentence, PendingService, WhyNode, WhyOutput,
};
use pinnace_core::world::{World, selector};

use super::stack_text::{self, Paragraphs};
use super::status_text::ago;
use super::{databases, diagnoses, measure, node_conditions, returned, top};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use crate::out::{Document, Shrink, Text, TextTable, Tone};
use pinnace_core::diagnosis::service_report::{self, Attention};
use pinnace_core::swarm::Availability;

/// The maximum number of nodes in the text output. The JSON output has all nodes.
const MOST: usize = 15;

/// Prints the diagnosis of a service or a node. For a group, prints the services that have a diagnosis. Exits with 1 if
/// something is wrong.
pub async fn run(cli: &CliContext, target: &str, all_nodes: bool, json: bool) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let stuck = session.config.settings.stuck();
    let mut world = session.world().await?.with_stuck_time(stuck);
    session.cluster.check_owners(&mut world).await;
    let (group, scope) = match selector::subject(&world, target) {
        Ok(found) => found,
        Err(unknown) => match selector::node(&world, target) {
            Ok(node) => {
                measure::read(&session, &mut world, &UsageQuery::default(), all_nodes).await?;
                return of_node(&session, &mut world, &node, json).await;
            }
            Err(_) => return Err(unknown.into()),
        },
    };
    let is_named = scope != Scope::Group || world.members(&group).count() == 1;
    databases::read(&session, &mut world, |query| query.group == group, Effort::Watch).await?;
    let is_meant = |service: &Service| GroupKey::of(service) == group && scope.holds(service);
    let meant: Vec<_> =
        world.members(&group).filter(|service| is_meant(service)).map(|service| service.id.clone()).collect();
    let is_stack = scope == Scope::Group && group.kind == GroupKind::Stack;
    // If the journal cannot be read, only the check for rolled-back revisions is lost.
    let returned = returned::read(&session, &mut world, Some(&group)).await.unwrap_or_default();
    if is_stack {
        diagnoses::read_chart(&session, &mut world, &group).await;
    }
    let mut facts = diagnoses::read(&session, &mut world, &meant).await;
    // For a running service, only the task history shows whether some nodes reject its tasks.
    let piled_up =
        world.members(&group).filter(|service| is_meant(service) && rejections::is_piled_up(&world, service));
    let piled_up: Vec<_> = piled_up.map(|service| service.id.clone()).collect();
    let _ = session
        .cluster
        .learn(&mut world, &mut facts, |world, facts| {
            service_report::queries(world, facts, &world.services_by_id(&piled_up), Attention::All)
        })
        .await;
    let query = measure::query_for_limits(&session, &world, &meant);
    measure::read(&session, &mut world, &query, all_nodes).await?;
    let mut services: Vec<Service> = world.members(&group).filter(|service| is_meant(service)).cloned().collect();
    services.retain(|service| {
        is_named
            || waits_for_placement(&world, &service.id)
            || health_check::suspect(&world, service).is_some()
            || ServiceReport::of(&world, &facts, service).has_news()
    });
    services.sort_by_key(|service| {
        (!causes(&world).roots.contains_key(&service.id), !world.state(&service.id).is_trouble())
    });
    for service in
        services.iter().filter(|service| waits_for_placement(&world, &service.id)).cloned().collect::<Vec<_>>()
    {
        // If the journal cannot be read, only the rollback suggestion is lost.
        if session.need_journal(&mut world).await.is_ok() {
            let wants = |world: &World, facts: &Facts| match default_rollback_target(world, facts, &service) {
                TargetSearch::Needs(wants) => wants,
                _ => BTreeSet::new(),
            };
            session.cluster.learn(&mut world, &mut Facts::default(), wants).await?;
        }
        // If this lookup fails, networks are shown by id instead of by name.
        let networks: Vec<_> = service.names.networks.iter().map(|id| FactQuery::Network(id.to_owned())).collect();
        let _ = session.cluster.read(&mut world, networks).await;
    }
    let ids: Vec<_> = services.iter().map(|service| service.id.clone()).collect();
    let _ = session
        .cluster
        .learn(&mut world, &mut facts, |world, facts| {
            service_report::queries(world, facts, &world.services_by_id(&ids), Attention::All)
        })
        .await;
    let now = session.cluster.docker.clock().now();
    let suspects = services.iter().filter_map(|service| health_check::suspect(&world, service));
    let checkups = suspects.map(|task| FactQuery::Checkup(task.id.clone())).collect();
    session.cluster.learn(&mut world, &mut facts, |_, _| BTreeSet::clone(&checkups)).await?;
    let checks: Vec<_> = services.iter().map(|service| health_check(&session, &world, &facts, service)).collect();
    let (mut views, mut has_pending_tasks) = (Vec::new(), false);
    let (mut document, mut hinted) = (Document::default(), BTreeSet::new());
    let (chart, mut paragraphs) = (is_stack.then(|| Chart::of(&world, &group, now)), Paragraphs::default());
    let reports: Vec<_> = services.iter().map(|service| ServiceReport::of(&world, &facts, service)).collect();
    let incidents = incidents(&world, &reports);
    for (report, check) in reports.iter().zip(&checks) {
        let ServiceReport { service, mut diagnosis, concerns, next, .. } = report.clone();
        let placement = diagnose(&world, service);
        let waits = !placement.pending.is_empty() || placement.has_no_node;
        has_pending_tasks |= waits;
        // For a placement problem, the node table explains more than the diagnosis does.
        let is_in_table = diagnosis
            .as_ref()
            .and_then(|found| found.suspects.first())
            .map_or(waits, |first| first.kind == SuspectKind::Placement);
        if is_in_table && let Some(found) = &mut diagnosis {
            found.next = placement.remedies.first().cloned();
        }
        let next = match &diagnosis {
            Some(found) if is_in_table => found.next.clone(),
            _ => next,
        };
        let circumstances = Circumstances::of(&world, &facts, service, &report.attribution);
        let led = incidents.iter().find(|incident| incident.head.service.id == service.id);
        if waits && is_in_table {
            document.gap();
        } else if let (true, Some(incident)) = (is_stack, led) {
            paragraphs.add(&mut document, &world, incident, &circumstances, check);
        } else if !is_stack || adds_to_chart(report, check) {
            let is_of = |incident: &&Incident<'_, '_>| {
                incident.alike.iter().chain([&incident.head]).any(|blamed| blamed.service.id == service.id)
            };
            let shared = incidents.iter().filter(|incident| !incident.alike.is_empty()).find(is_of);
            // Services that share a cause also share one next step.
            let hint = shared.map_or(&next, |incident| &incident.next).clone();
            let hint = hint.filter(|hint| hint.command.is_none() || hinted.insert(hint.line()));
            document.gap();
            diagnoses::add_headline(&mut document, &world, service, diagnosis.as_ref());
            let mut found = Diagnosis { next: hint, ..diagnosis.clone().unwrap_or_default() };
            if is_stack {
                // The chart quotes the error of a failure that is over.
                found.excerpt.clear();
            }
            let around = if is_stack { circumstances.lines_beside_chart() } else { circumstances.lines(now) };
            diagnoses::add(&mut document, &found, &[check.clone(), around].concat());
        }
        add_placement(&mut document, service, &placement);
        views.push(PendingService { diagnosis, circumstances, concerns, next, ..view(service, &placement, check) });
    }
    let meant: Vec<&Service> = meant.iter().filter_map(|id| world.services.get(id)).collect();
    let unread_logs = running_logs::unread(&world, meant.iter().copied());
    let is_wrong = has_pending_tasks || Tally::of(&world, &meant).is_wrong();
    if json {
        session.out.json(&WhyOutput { services: views, chart, node: None, unread_logs });
    } else {
        if views.is_empty() && !is_stack && !is_wrong {
            session.out.success(&format!("no service in {} is failing", group.name));
        }
        document.gap();
        for (service, returned) in meant.iter().filter_map(|service| Some((service, returned.get(&service.id)?))) {
            let text = returned.describe(|at| ago(at, now));
            document.paragraph("", Tone::Warning.of(&service.name) + ": " + text);
            document.hint(2, &Command::Status(Some(service.name.clone())).shows("what to do"));
        }
        if all_nodes {
            add_node_usage(&mut document, &world, None);
        }
        for gap in running_logs::describe_unread(&unread_logs).into_iter().chain(unmeasured(&world, &meant)) {
            document.paragraph("", Tone::Quiet.prose(statement(&gap)));
        }
        if let Some(chart) = &chart {
            document = stack_text::with_chart(&session, chart, document);
        }
        session.out.print(&document);
    }
    Ok(if is_wrong { Exit::Trouble } else { Exit::Done })
}

/// True if a service that is not failing still deserves text below the stack's chart. That is the case if it has a
/// health check that has not passed yet, a recommended next step, or a known cause of past failures.
fn adds_to_chart(report: &ServiceReport<'_>, check: &[(&str, String)]) -> bool {
    let has_cause =
        report.diagnosis.iter().flat_map(|found| &found.suspects).any(|suspect| suspect.kind != SuspectKind::Unknown);
    !report.is_wrong() && (has_cause || report.next.is_some() || !check.is_empty())
}

/// Returns a note about the running services whose usage could not be checked against their limits. `None` if there are
/// no such services.
fn unmeasured(world: &World, services: &[&Service]) -> Option<String> {
    let limited = services.iter().filter(|service| service.has_limit() && !world.state(&service.id).is_trouble());
    let unmeasured =
        limited.filter(|service| world.running_tasks(&service.id).any(|task| world.task_usage(task).is_none()));
    let names: Vec<&str> = unmeasured.map(|service| service.name.as_str()).collect();
    let how = if world.is_sampling() { "" } else { "; `--all-nodes` measures other nodes too" };
    (!names.is_empty())
        .then(|| format!("CPU and memory usage was not checked against the limits of {}{how}", join_names(&names, 3)))
}

fn add_node_usage(document: &mut Document, world: &World, only: Option<&Node>) {
    let mut list = UsageList::of(world, [], only, false);
    list.sort(UsageOrder::Name);
    top::add_nodes(document, &list.nodes);
}

/// Returns the labelled lines about a service's health check, if that check may explain the service's problem.
fn health_check(session: &Session, world: &World, facts: &Facts, service: &Service) -> Vec<(&'static str, String)> {
    let checked = health_check::suspect(world, service).and_then(|task| Some((task, facts.checkup(&task.id)?)));
    checked.map_or_default(|(task, checkup)| checkup.lines(world, task, session.config.settings.shell_host()))
}

/// Runs `pinnace why NODE`: prints what is failing on the node, and where its tasks went if the node is drained or
/// down.
async fn of_node(session: &Session, world: &mut World, id: &NodeId, json: bool) -> Result<Exit, Failure> {
    node_conditions::read(session, world).await;
    node_conditions::read_tasks(session, world, id).await;
    let facts = diagnoses::read(session, world, &[]).await;
    // Without the engine's events, the report only lacks the times when the node was away.
    let _ = session.cluster.read(world, [FactQuery::EngineEvents]).await;
    let now = session.cluster.docker.clock().now();
    let (Some(node), Some(report)) = (world.nodes.get(id), node_report(world, id, Time(i64::MIN), now)) else {
        return Ok(Exit::Done);
    };
    let out = &session.out;
    let diagnosis = diagnose_node(world, &facts, node);
    let is_wrong = diagnosis.is_some() || node.state != NodeState::Ready || node.is_lost_manager();
    if json {
        out.json(&WhyOutput {
            services: Vec::new(),
            chart: None,
            unread_logs: Vec::new(),
            node: Some(WhyNode { diagnosis, ..WhyNode::new(&node.hostname, &report) }),
        });
    } else {
        let mut document = Document::default();
        let name = Tone::Strong.of(&node.hostname) + ": ";
        if let Some(found) = &diagnosis {
            document.paragraph("", name.clone() + Tone::Bad.of(&found.symptom));
            diagnoses::add(&mut document, found, &[]);
        } else if node.is_lost_manager() && report.conditions.is_empty() {
            document.paragraph("", name.clone() + Tone::Bad.of("the leader cannot reach this manager"));
        } else if report.conditions.is_empty() {
            document.paragraph("", name.clone() + Tone::Good.of("ready and active"));
        }
        for condition in &report.conditions {
            document.paragraph("", name.clone() + Tone::Warning.of(condition.describe(now)));
        }
        document.paragraph("  ", Tone::Quiet.of(describe_node(world, node)));
        for absence in absences(world, node) {
            document.paragraph("  ", absence.describe(now));
        }
        if !report.moved.is_empty() {
            document.paragraph("  ", format!("the node's tasks are {}", describe_moves(&report.moved)));
        }
        for (service, running, desired) in &report.short {
            document.paragraph(Tone::Warning.of("  ! "), format!("{service}: {running} of {desired} tasks running"));
        }
        for (service, node) in &report.on_one_node {
            document.paragraph(Tone::Warning.of("  ! "), format!("{service}: all running tasks are on {node}"));
        }
        if node.state == NodeState::Ready && node.availability != Availability::Active && diagnosis.is_none() {
            document.hint(2, &(Command::ActivateNode(node.hostname.clone()) + " lets the node accept tasks again"));
        }
        if world.is_sampling() {
            document.gap();
            add_node_usage(&mut document, world, Some(node));
        }
        out.print(&document);
    }
    let is_weaker = !report.short.is_empty() || !report.on_one_node.is_empty();
    Ok(if is_wrong || is_weaker { Exit::Trouble } else { Exit::Done })
}

fn add_placement(document: &mut Document, service: &Service, found: &PlacementDiagnosis) {
    let count: u64 = found.pending.iter().map(|reason| reason.tasks).sum();
    let name = Tone::Strong.of(&service.name) + ": ";
    if found.has_no_node {
        document.paragraph("", name.clone() + Tone::Bad.of("this global service is not running on any node"));
    } else if count == 0 && !found.nodes.iter().any(|node| node.verdict == NodeVerdict::NoTask) {
        return;
    }
    for reason in &found.pending {
        let tasks = plural(usize::try_from(reason.tasks).unwrap_or(usize::MAX), "task");
        document.paragraph(
            "",
            name.clone() + Tone::Bad.of(format!("{} {tasks} pending", reason.tasks)) + ": " + reason.describe(),
        );
    }

    document.gap();
    document.table(node_table(found));
    let more = found.nodes.len().saturating_sub(MOST);
    if more > 0 {
        document.say(&format!("… {more} more {}; `--json` lists all", plural(more, "node")));
    }
    for note in &found.notes {
        document.paragraph(Tone::Quiet.of("note: "), note);
    }

    if !found.remedies.is_empty() {
        document.title("WHAT WOULD HELP");
    }
    for remedy in &found.remedies {
        document.paragraph("  ", &remedy.text);
        if let Some(command) = &remedy.command {
            document.paragraph("    ", Tone::Command.of(command.line()));
        }
    }
}

/// Builds the placement table, with a row for each node and a column for each placement condition.
fn node_table(found: &PlacementDiagnosis) -> TextTable {
    let mut columns = vec![("", Shrink::Cut); found.conditions.len().max(1) + 1];
    columns[0].1 = Shrink::Name;
    let mut table = TextTable::new(0, &columns);
    let conditions = found.conditions.iter().map(ToString::to_string);
    table.row(std::iter::once("NODE".to_owned()).chain(conditions).map(|heading| Tone::Strong.of(heading)));
    for node in found.nodes.iter().take(MOST) {
        let mut row = vec![Text::from(&node.name)];
        if node.verdict == NodeVerdict::HasTask {
            row.push(Tone::Good.of("has a task"));
        } else {
            row.extend(node.checks.iter().enumerate().map(|(at, check)| match check.state {
                ConditionState::Met => Text::from(&check.detail),
                // The engine counts only the first condition that rejects a node.
                ConditionState::Refused if node.counted_by == Some(at) => Tone::Bad.of(format!("✖ {}", check.detail)),
                ConditionState::Refused => Tone::Warning.of(format!("× {}", check.detail)),
                ConditionState::Unknown => Tone::Quiet.of(format!("? {}", check.detail)),
            }));
        }
        table.row(row);
    }
    table
}

fn view(service: &Service, found: &PlacementDiagnosis, check: &[(&str, String)]) -> PendingService {
    let pending = found.pending.iter().map(|reason| PendingSentence {
        tasks: reason.tasks,
        engine: reason.engine.clone(),
        computed: reason.computed.clone(),
        agrees: !reason.is_contradicted(),
    });
    let nodes = found.nodes.iter().map(|node| PendingNode {
        node: node.name.clone(),
        verdict: node.verdict.label().to_owned(),
        conditions: found
            .conditions
            .iter()
            .zip(&node.checks)
            .map(|(condition, check)| PendingCondition {
                condition: condition.to_string(),
                state: check.state.label().to_owned(),
                detail: check.detail.clone(),
                short: check.short,
            })
            .collect(),
    });
    let remedies = found.remedies.iter().map(|remedy| PendingRemedy {
        action: match remedy.command {
            Some(Command::Rollback(_, ref flags)) if flags.is_empty() => "rollback",
            Some(Command::Plan(..)) => "pin-image",
            Some(Command::ActivateNode(_)) => "activate-node",
            _ => "other",
        }
        .to_owned(),
        text: remedy.text.clone(),
        command: remedy.line(),
    });
    let check = check.iter().map(|(label, text)| format!("{label}: {text}"));
    PendingService {
        name: service.name.clone(),
        group: GroupKey::of(service).to_string(),
        pending: pending.collect(),
        nodes: nodes.collect(),
        notes: found.notes.iter().cloned().chain(check).collect(),
        remedies: remedies.collect(),
        diagnosis: None,
        concerns: Vec::new(),
        next: None,
        circumstances: Circumstances::default(),
    }
}

/// Formats a node's role, its number of running tasks and its labels as one line.
fn describe_node(world: &World, node: &Node) -> String {
    let tasks = world.tasks_on_node(&node.id, Time(i64::MIN)).filter(|_| node.state == NodeState::Ready);
    let running = tasks.map(|tasks| tasks.iter().filter(|task| task.state == TaskState::Running).count());
    let mut parts = vec![if node.leader { "leader".to_owned() } else { node.role.to_string() }];
    parts.extend(running.map(|count| counted(count, "running task")));
    let labels: Vec<String> = node.labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
    parts.extend((!labels.is_empty()).then(|| format!("labels {}", labels.join(", "))));
    parts.join(" · ")
}
