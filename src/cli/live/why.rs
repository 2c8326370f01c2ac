//! `pinnace why`: shows why tasks are pending, node by node, and what would help.

use super::node_conditions;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use crate::out::Out;
use pinnace_core::diagnosis::health_check;
use pinnace_core::diagnosis::node_report::{describe_moves, node_report};
use pinnace_core::diagnosis::placement::{
    ConditionState, NodeVerdict, PlacementDiagnosis, diagnose, waits_for_placement,
};
use pinnace_core::history::{TargetSearch, way_back};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::Scope;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::world::World;
use pinnace_core::swarm::{GroupKey, Service, selector};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::wire::v1::{
    PendingCondition, PendingNode, PendingRemedy, PendingSentence, PendingService, WhyNode, WhyOutput,
};

/// The most nodes that are printed for people; JSON has all.
const MOST: usize = 15;
/// The most rounds of reading what a rollback target depends on.
const ROUNDS: usize = 8;

/// Prints the diagnosis of each service of the target that waits for a place to run; exit code 1 if there is one.
pub async fn run(cli: &CliContext, target: &str, json: bool) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let stuck = session.config.settings.stuck();
    let mut world = session.world().await?.with_stuck_time(stuck);
    session.cluster.check_owners(&mut world).await;
    let (group, scope) = match selector::target(&world, target) {
        Ok(found) => found,
        Err(unknown) => match selector::node(&world, target) {
            Ok(node) => return of_node(&session, &mut world, &node, json).await,
            Err(_) => return Err(unknown.into()),
        },
    };
    let is_named = matches!(scope, Scope::Service(_)) || world.members(&group).count() == 1;
    let services = world.members(&group).filter(|service| scope.holds(service));
    let services: Vec<Service> = services
        .filter(|one| is_named || waits_for_placement(&world, &one.id) || health_check::suspect(&world, one).is_some())
        .cloned()
        .collect();
    for service in
        services.iter().filter(|service| waits_for_placement(&world, &service.id)).cloned().collect::<Vec<_>>()
    {
        // A journal that cannot be read costs only the remedy of a rollback.
        for _ in 0..ROUNDS {
            let TargetSearch::Needs(wants) = way_back(&world, &Facts::default(), &group, &service) else { break };
            if session.need_journal(&mut world).await.is_err() {
                break;
            }
            session.cluster.learn(&wants, &mut world, &mut Facts::default()).await?;
        }
        // Without their names, networks are named by their ids.
        let networks = service.names.networks.iter().map(|id| FactQuery::Network(id.to_owned())).collect();
        let _ = session.cluster.learn(&networks, &mut world, &mut Facts::default()).await;
    }
    let diagnosed: Vec<_> = services.iter().map(|service| (service, diagnose(&world, service))).collect();
    let checks =
        futures_util::future::join_all(services.iter().map(|service| health_check(&session, &world, service))).await;
    if json {
        let services =
            diagnosed.iter().zip(&checks).map(|((service, found), check)| view(service, found, check)).collect();
        session.out.json(&WhyOutput { services, node: None });
    } else if diagnosed.is_empty() {
        session.out.line(&format!("{group}: no task waits for a node"));
    } else {
        for (at, (service, found)) in diagnosed.iter().enumerate() {
            if at > 0 {
                session.out.line("");
            }
            text(&session.out, &world, service, found);
            for (label, text) in &checks[at] {
                session.out.line(&format!("  {label:<7} {text}"));
            }
        }
    }
    let pending = diagnosed.iter().any(|(_, found)| !found.pending.is_empty() || found.has_no_node);
    Ok(if pending { Exit::Trouble } else { Exit::Done })
}

/// Returns the lines about the health check that may explain a service's trouble.
async fn health_check(session: &Session, world: &World, service: &Service) -> Vec<(&'static str, String)> {
    match health_check::suspect(world, service) {
        Some(task) => session.cluster.checkup(&task.id).await.lines(world, task),
        None => Vec::new(),
    }
}

/// Prints what became of the tasks of a node that was drained or is down; exit code 1 if services lack something since.
async fn of_node(session: &Session, world: &mut World, id: &NodeId, json: bool) -> Result<Exit, Failure> {
    node_conditions::read(session, world).await;
    node_conditions::read_tasks(session, world, id).await;
    let now = session.cluster.docker.clock().now();
    let (Some(node), Some(report)) = (world.nodes.get(id), node_report(world, id, Time(i64::MIN), now)) else {
        return Ok(Exit::Done);
    };
    let out = &session.out;
    if json {
        out.json(&WhyOutput { services: Vec::new(), node: Some(WhyNode::new(&node.hostname, &report)) });
    } else {
        if report.conditions.is_empty() {
            out.line(&clean(&format!("{}: ready and active", node.hostname)));
        }
        for condition in &report.conditions {
            out.line(&clean(&format!("{}: {}", node.hostname, condition.describe(now))));
        }
        if !report.moved.is_empty() {
            out.line(&format!("tasks moved {}", describe_moves(&report.moved)));
        }
        for (service, running, desired) in &report.short {
            out.line(&clean(&format!("{service}: {running} of {desired} tasks run")));
        }
        for (service, node) in &report.on_one_node {
            out.line(&clean(&format!("{service}: all its running tasks are on {node}")));
        }
    }
    let is_weaker = !report.short.is_empty() || !report.on_one_node.is_empty();
    Ok(if is_weaker { Exit::Trouble } else { Exit::Done })
}

fn text(out: &Out, world: &World, service: &Service, found: &PlacementDiagnosis) {
    let count: u64 = found.pending.iter().map(|reason| reason.tasks).sum();
    if found.has_no_node {
        out.line(&format!("{}: this global service runs on no node", service.name));
    } else if count == 0 {
        let state = world.state(&service.id).label();
        out.line(&format!("{}: no task waits for a node ({state})", service.name));
        if !found.nodes.iter().any(|node| node.verdict == NodeVerdict::NoTask) {
            return;
        }
    }
    for reason in &found.pending {
        let tasks = plural(usize::try_from(reason.tasks).unwrap_or(usize::MAX), "task");
        out.line(&format!("{}: {} {tasks} pending: {}", service.name, reason.tasks, reason.describe()));
    }
    out.line("");
    let mut rows = vec![vec!["NODE".to_owned()]];
    rows[0].extend(found.conditions.iter().map(ToString::to_string));
    for node in found.nodes.iter().take(MOST) {
        let mut row = vec![node.name.clone()];
        if node.verdict == NodeVerdict::HasTask {
            row.push("has its task".to_owned());
        } else {
            row.extend(node.checks.iter().enumerate().map(|(at, check)| match check.state {
                ConditionState::Met => check.detail.clone(),
                // The first refusal is the one that the engine counts.
                ConditionState::Refused if node.counted_by == Some(at) => format!("✖ {}", check.detail),
                ConditionState::Refused => format!("× {}", check.detail),
                ConditionState::Unknown => format!("? {}", check.detail),
            }));
        }
        rows.push(row);
    }
    out.table(&rows);
    let more = found.nodes.len().saturating_sub(MOST);
    if more > 0 {
        out.line(&format!("… {more} more {}; `--json` has all", plural(more, "node")));
    }
    found.notes.iter().for_each(|note| out.line(&format!("note: {note}")));
    if !found.remedies.is_empty() {
        out.line("");
        out.line("WHAT WOULD HELP");
    }
    for remedy in &found.remedies {
        out.line(&format!("  {}", remedy.text));
        if !remedy.command.is_empty() {
            out.line(&format!("    {}", remedy.command));
        }
    }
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
        action: remedy.action.label().to_owned(),
        text: remedy.text.clone(),
        command: remedy.command.clone(),
    });
    let check = check.iter().map(|(label, text)| format!("{label}: {text}"));
    PendingService {
        name: service.name.clone(),
        group: GroupKey::of(service).to_string(),
        pending: pending.collect(),
        nodes: nodes.collect(),
        notes: found.notes.iter().cloned().chain(check).collect(),
        remedies: remedies.collect(),
    }
}
