//! `pinnace status`: shows what runs and what is wrong.

use std::collections::BTreeMap;

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::cause::{blame, diagnose_node};
use pinnace_core::diagnosis::running_logs;
use pinnace_core::history::returned::Returned;
use pinnace_core::history::{DockerRollback, changed_since_good};
use pinnace_core::image::registry::Facts;
use pinnace_core::report::summary::Summary;
use pinnace_core::report::tally::Tally;

use pinnace_core::reference::digest_of;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::{GroupKey, HealthState, Node, RollbackOrigin, Service, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::timeline::Health;
use pinnace_core::timeline::limits::LARGE_CLOCK_DIFFERENCE;
use pinnace_core::wire::v1::{
    StatusChanged, StatusCondition, StatusCrashes, StatusDegradation, StatusNode, StatusOutput, StatusPort,
    StatusReturned, StatusRolledBack, StatusService,
};
use pinnace_core::world::{World, selector};

use super::status_text::{self, ago};
use super::{databases, diagnoses, drift, node_conditions, returned};
use crate::cli::connect::session::{CliContext, Session, offset};

use crate::cli::{Exit, Failure};

/// Selects what the text output lists. The JSON output and the exit code are the same for both views.
#[derive(Clone, Copy)]
pub enum View {
    Services,
    /// The view of `pinnace node ls`.
    Nodes,
}

/// Prints the cluster's nodes and services. Exits with 1 if a service needs attention, or the swarm cannot accept
/// changes.
pub async fn run(cli: &CliContext, group: Option<&str>, asks: bool, view: View, json: bool) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let stuck = session.config.settings.stuck();
    let mut world = session.world().await?.with_stuck_time(stuck);
    session.cluster.check_owners(&mut world).await;
    let target = group.map(|name| selector::subject(&world, name).or_else(selector::or_nodes)).transpose()?;
    let only = target.as_ref().map(|(group, _)| group);
    let is_shown = |service: &Service| {
        target.as_ref().is_none_or(|(group, scope)| GroupKey::of(service) == *group && scope.holds(service))
    };
    let effort = if asks { Effort::Ask } else { Effort::Watch };
    // The text of `node ls` has nothing on databases.
    let has_databases = json || matches!(view, View::Services);
    let is_chosen = |group: &GroupKey| has_databases && only.is_none_or(|only| only == group);
    databases::read(&session, &mut world, |query| is_chosen(&query.group), effort).await?;
    let mut returned = returned::read(&session, &mut world, only).await.unwrap_or_else(|failure| {
        session
            .out
            .warn(&format!("cannot check whether a rolled-back revision was deployed again: {}", failure.message), "");
        BTreeMap::new()
    });
    returned.retain(|id, _| world.services.get(id).is_some_and(is_shown));
    let mut drifted = drift::read(&session, &mut world, only).await.unwrap_or_else(|failure| {
        session.out.warn(&format!("cannot check whether a service has drifted from its pin: {}", failure.message), "");
        BTreeMap::new()
    });
    let ids: Vec<_> =
        world.services.values().filter(|service| is_shown(service)).map(|service| service.id.clone()).collect();
    let facts = diagnoses::read(&session, &mut world, &ids).await;
    let now = session.cluster.docker.clock().now();
    let shown = world.services.values().filter(|service| is_shown(service));
    let mut services: Vec<(HealthState, StatusService)> = shown
        .filter_map(|service| Some((service, world.health(&service.id)?)))
        .map(|(service, health)| {
            let returned = returned.get(&service.id).map(|back| returned_of(back, now));
            let ServiceReport { diagnosis, concerns, next, .. } = ServiceReport::of(&world, &facts, service);
            let drifted_from = drifted.remove(&service.id);
            (
                health.state,
                StatusService {
                    returned,
                    drifted_from,
                    diagnosis,
                    concerns,
                    next,
                    ..row(&world, &facts, service, health, now)
                },
            )
        })
        .collect();
    services.sort_by(|(a_state, a), (b_state, b)| {
        (a_state, &a.group, &a.member, &a.name).cmp(&(b_state, &b.group, &b.member, &b.name))
    });
    services.sort_by_key(|(_, row)| row.diagnosis.as_ref().is_none_or(|found| found.victims.is_empty()));
    let mut status = StatusOutput {
        cluster: session.name.clone(),
        nodes: Vec::new(),
        services: services.into_iter().map(|(_, row)| row).collect(),
        unread_logs: running_logs::unread(&world, ids.iter().filter_map(|id| world.services.get(id))),
        unreadable: world.unreadable().collect(),
        unfinished_refresh: world.abandoned_refresh(now),
        databases: databases::managed(&world),
        // Check this only if the release key is missing. Otherwise, every `status` would read all releases.
        release_key_lost: !world.keeps_releases()
            && world.knows_journal()
            && session.cluster.docker.release_configs().await.is_ok_and(|found| !found.is_empty()),
        degraded: world.degradation().map(|limit| StatusDegradation {
            state: limit.label().to_owned(),
            text: limit.describe(offset()),
            hint: limit.hint(),
        }),
    };
    let mut found = node_conditions::read(&session, &mut world).await;
    let read_at = session.cluster.docker.clock().now();
    let mut nodes: Vec<&Node> = world.nodes.values().collect();
    nodes.sort_by_key(|node| (&node.hostname, &node.id));
    let mut conditions = Vec::new();
    for node in nodes {
        let own = found.remove(&node.id).unwrap_or_default();
        conditions
            .extend(own.iter().map(|condition| clean(&format!("{}: {}", node.hostname, condition.describe(read_at)))));
        let diagnosis = diagnose_node(&world, &facts, node);
        conditions.extend(diagnosis.as_ref().map(|found| format!("{}: {}", node.hostname, blame(&found.victims))));
        let clock_ahead_seconds = large_clock_lead(&session, node);
        conditions.extend(clock_ahead_seconds.map(|seconds| status_text::clock_difference(&node.hostname, seconds)));
        status.nodes.push(StatusNode {
            diagnosis,
            clock_ahead_seconds,
            hostname: node.hostname.clone(),
            role: node.role.to_string(),
            state: node.state.to_string(),
            availability: node.availability.to_string(),
            conditions: own.iter().map(StatusCondition::from).collect(),
        });
    }
    let shown: Vec<&Service> = world.services.values().filter(|service| is_shown(service)).collect();
    let tally = Tally::of(&world, &shown);
    match view {
        _ if json => session.out.json(&status),
        View::Services => status_text::print(&session, &status, tally, &conditions, &world, &facts, only),
        View::Nodes => status_text::print_nodes(&session, &status, tally, &conditions, &world),
    }
    let is_blocked = world.degradation().is_some_and(|limit| limit.blocks_changes());
    Ok(if tally.is_wrong() || is_blocked || !status.unreadable.is_empty() { Exit::Trouble } else { Exit::Done })
}

/// Returns how many seconds a node's clock is ahead of the leader's, negative if behind. `None` if the difference is
/// too small to mention.
fn large_clock_lead(session: &Session, node: &Node) -> Option<i64> {
    let millis = session.cluster.docker.clock_lead(&node.id).0;
    let seconds = (millis + 500).div_euclid(1000);
    (seconds.unsigned_abs() >= LARGE_CLOCK_DIFFERENCE.as_secs()).then_some(seconds)
}

fn returned_of(returned: &Returned, now: Time) -> StatusReturned {
    let decision = &returned.decision;
    StatusReturned {
        change: decision.change.clone(),
        by: Some(decision.by.clone()).filter(|by| !by.is_empty()),
        at: decision.at,
        reason: Some(decision.why.clone()).filter(|why| !why.is_empty()),
        image: returned.image.clone(),
        parts: returned.parts.clone(),
        text: returned.describe(|at| ago(at, now)),
    }
}

fn row(world: &World, facts: &Facts, service: &Service, health: &Health, now: Time) -> StatusService {
    let changed = changed_since_good(world, service).filter(|changed| changed.has_parts);
    let error = health.error.as_ref().map(|error| error.text.clone()).or_else(|| health.waits.clone());
    let error = error.or_else(|| world.membership(service)?.trouble);
    StatusService {
        name: service.name.clone(),
        group: GroupKey::of(service).to_string(),
        member: member_of(service),
        image: service.image().to_owned(),
        digest: digest_of(service.image()),
        running: health.running,
        desired: health.desired,
        state: health.state.label().to_owned(),
        summary: Summary::of(world, facts, service, now).into(),
        ports: service.published_ports(world.tasks(&service.id)).iter().map(StatusPort::from).collect(),
        // A rollout that is not stuck yet may already have an engine error that shows why it will get stuck.
        error: error.filter(|_| health.state.is_trouble() || health.error.is_some() || service.is_held()),
        crashes: health.crashes.as_ref().map(|crashes| StatusCrashes {
            count: crashes.count,
            seconds: crashes.within.as_secs(),
            every_seconds: crashes.every.map(|every| every.as_secs()),
            exits: crashes.exits.iter().copied().collect(),
            last_hour: crashes.last_hour.count,
            is_complete: crashes.last_hour.is_complete,
            memory_limit: crashes.memory_limit,
            text: crashes.describe_all(),
        }),
        changed: changed.map(|changed| StatusChanged { text: changed.words, at: changed.at }),
        returned: None,
        drifted_from: None,
        diagnosis: None,
        concerns: Vec::new(),
        next: None,
        rolled_back: DockerRollback::of(world, &GroupKey::of(service), service).map(|rollback| StatusRolledBack {
            by: if rollback.by == RollbackOrigin::Engine { "engine" } else { "client" }.to_owned(),
            at: rollback.at,
            image: rollback.image.map(str::to_owned),
            text: rollback.describe(),
        }),
        database: databases::member(world, service),
    }
}
