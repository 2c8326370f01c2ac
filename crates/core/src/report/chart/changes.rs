//! Finds the chart's events that come from Docker and the journal: changes, jobs, restarts and node outages.

use std::collections::BTreeSet;

use super::{ChartEvent, ChartEventKind};
use crate::history::recent::{self, Happened, RecentEvent};
use crate::history::{Deploy, describe_edits, node_conditions};
use crate::reference::apart;
use crate::swarm::{GroupKey, NodeState, Service};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, UNATTENDED};
use crate::world::World;

/// Lists the changes, job runs, restarts and node events of a stack since `from`. The last earlier change is included
/// too, if it was less than an hour before `from`.
pub(super) fn of_stack<'a>(
    world: &'a World,
    group: &GroupKey,
    services: &[&'a Service],
    from: Time,
) -> Vec<ChartEvent> {
    let mut all = recent::removals(world, group);
    for service in services {
        all.extend(recent::creation(service));
        if let Some(run) = recent::last_run(world, service) {
            all.push(run);
        } else if world.timeline(service).runs.iter().all(|run| !run.has_failed() || run.task.since < Some(from)) {
            all.extend(recent::restart(world, service));
        }
        all.extend(recent::deploys(world, service).into_iter().chain(recent::scalings(world, service)));
    }
    let used: BTreeSet<_> =
        services.iter().flat_map(|service| world.tasks(&service.id)).filter_map(|task| task.node.as_ref()).collect();
    let nodes = || used.iter().filter_map(|id| world.nodes.get(*id));
    all.extend(nodes().flat_map(|node| recent::outages(world, node)));
    all.sort_by_key(|event| event.at);

    let is_change = |event: &&RecentEvent<'_>| {
        matches!(event.what, Happened::Deploy(_) | Happened::Scaling { .. } | Happened::Removal)
    };
    let last_change = all.iter().rfind(is_change).map(|event| event.at).filter(|at| from.since(*at) < UNATTENDED);
    let since = last_change.map_or(from, |at| at.before(CERTAIN_DEPLOY).min(from));
    let listed = all.iter().filter(|event| event.at >= from || (event.at >= since && is_change(event)));
    let mut events: Vec<ChartEvent> = listed.map(|event| of_recent(event, group)).collect();
    for node in nodes() {
        for condition in node_conditions(world, node) {
            let at =
                node.written.filter(|_| node.state != NodeState::Ready).or(condition.since()).filter(|at| *at >= from);
            events.extend(at.map(|at| {
                ChartEvent::new(at, ChartEventKind::Node, clean(&node.hostname), &format!("is {}", condition.label))
            }));
        }
    }
    events
}

fn of_recent(event: &RecentEvent<'_>, group: &GroupKey) -> ChartEvent {
    let (kind, text) = match &event.what {
        Happened::Deploy(deploy) => (ChartEventKind::Change, describe_deploy(deploy)),
        Happened::Creation => (ChartEventKind::Change, "created".to_owned()),
        Happened::Removal => (ChartEventKind::Change, "removed".to_owned()),
        Happened::Scaling { from, to } => (ChartEventKind::Change, format!("scaled from {from} to {to}")),
        Happened::Restart => (ChartEventKind::Restart, event.predicate()),
        Happened::JobRun(..) => (ChartEventKind::Job, format!("the job {}", event.predicate())),
        Happened::NodeOutage(_) => (ChartEventKind::Node, event.predicate()),
    };
    let member = event.subject.strip_prefix(&format!("{}_", group.name)).filter(|_| kind != ChartEventKind::Node);
    let subject = clean(member.unwrap_or(event.subject));
    ChartEvent { or_earlier: event.may_be_earlier(), ..ChartEvent::new(event.at, kind, subject, &text) }
}

fn describe_deploy(deploy: &Deploy<'_>) -> String {
    let verb = if deploy.rollback.is_some() { "rolled back" } else { "deployed" };
    let edits = describe_edits(&deploy.edits);
    match deploy.images().map(|(from, to)| apart(from, to)) {
        Some((from, to)) if edits.is_empty() => format!("{verb} {from} → {to}"),
        Some((from, to)) => format!("{verb} {from} → {to}, and changed {edits}"),
        None if deploy.rollback.is_some() => format!("rolled back {edits}"),
        None => format!("changed {edits}"),
    }
}
