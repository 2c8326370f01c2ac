//! The JSON output of `pinnace status`.

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::cause::diagnose_node;
use pinnace_core::history::returned::{self, Returned};
use pinnace_core::history::{DockerRollback, changed_since_good};
use pinnace_core::reference::digest_of;
use pinnace_core::report::summary::Summary;
use pinnace_core::swarm::{GroupKey, RollbackOrigin, member_of};
use pinnace_core::wire::v1::{
    StatusChanged, StatusCondition, StatusCrashes, StatusDatabase, StatusDegradation, StatusMember, StatusNode,
    StatusOutput, StatusPort, StatusReturned, StatusRolledBack, StatusService,
};
use pinnace_core::world::{Membership, World};
use pinnace_pages::Input;
use pinnace_pages::status::{NodeOverview, Overview};

pub(super) fn of(cluster: &str, input: &Input<'_>, overview: &Overview<'_>, release_key_lost: bool) -> StatusOutput {
    let world = input.world;
    StatusOutput {
        cluster: cluster.to_owned(),
        nodes: overview.nodes.iter().map(|own| node(input, own)).collect(),
        services: overview.reports.iter().filter_map(|report| service(input, overview, report)).collect(),
        unread_logs: overview.unread_logs.clone(),
        unreadable: world.unreadable().collect(),
        unfinished_refresh: world.abandoned_refresh(input.now),
        databases: world.groups().filter_map(|(group, _)| database(world, group)).collect(),
        release_key_lost,
        degraded: world.degradation().map(|limit| StatusDegradation {
            state: limit.label().to_owned(),
            text: limit.describe(input.offset),
            hint: limit.hint(),
        }),
    }
}

fn node(input: &Input<'_>, NodeOverview { node, conditions, clock_ahead_seconds }: &NodeOverview<'_>) -> StatusNode {
    StatusNode {
        diagnosis: diagnose_node(input.world, input.facts, node),
        clock_ahead_seconds: *clock_ahead_seconds,
        hostname: node.hostname.clone(),
        role: node.role.to_string(),
        state: node.state.to_string(),
        availability: node.availability.to_string(),
        conditions: conditions.iter().map(StatusCondition::from).collect(),
    }
}

fn service(input: &Input<'_>, overview: &Overview<'_>, report: &ServiceReport<'_>) -> Option<StatusService> {
    let (world, service) = (input.world, report.service);
    let health = world.health(&service.id)?;
    let changed = changed_since_good(world, service).filter(|changed| changed.has_parts);
    let error = health.error.as_ref().map(|error| error.text.clone()).or_else(|| health.waits.clone());
    let error = error.or_else(|| world.membership(service)?.trouble);
    Some(StatusService {
        name: service.name.clone(),
        group: GroupKey::of(service).to_string(),
        member: member_of(service),
        image: service.image().to_owned(),
        digest: digest_of(service.image()),
        running: health.running,
        desired: health.desired,
        state: health.state.label().to_owned(),
        summary: Summary::with_report(world, input.facts, service, input.now, || report.clone()).into(),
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
        returned: returned::of(world, &GroupKey::of(service), service).map(|back| returned_of(input, &back)),
        drifted_from: overview.drifted.get(&service.id).cloned(),
        diagnosis: report.diagnosis.clone(),
        concerns: report.concerns.clone(),
        next: report.next.clone(),
        rolled_back: DockerRollback::of(world, &GroupKey::of(service), service).map(|rollback| StatusRolledBack {
            by: if rollback.by == RollbackOrigin::Engine { "engine" } else { "client" }.to_owned(),
            at: rollback.at,
            image: rollback.image.map(str::to_owned),
            text: rollback.describe(),
        }),
        database: world.membership(service).map(member),
    })
}

fn returned_of(input: &Input<'_>, returned: &Returned) -> StatusReturned {
    let decision = &returned.decision;
    StatusReturned {
        change: decision.change.clone(),
        by: Some(decision.by.clone()).filter(|by| !by.is_empty()),
        at: decision.at,
        reason: Some(decision.why.clone()).filter(|why| !why.is_empty()),
        image: returned.image.clone(),
        parts: returned.parts.clone(),
        text: returned.describe(|at| input.ago(at)),
    }
}

fn member(known: Membership) -> StatusMember {
    let source = known.source_label().to_owned();
    let Membership { role, streams, lag, at, text, .. } = known;
    StatusMember { role, streams, lag, source, at, text }
}

fn database(world: &World, group: &GroupKey) -> Option<StatusDatabase> {
    let managed = world.managed(group)?;
    Some(StatusDatabase {
        group: group.to_string(),
        state: managed.state.clone(),
        control_plane: managed.version.clone(),
        postgres_version: managed.layout.postgres_version.clone(),
        tasks: managed.tasks.clone(),
    })
}
