//! `pinnace status`: shows what runs and what is wrong.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::diagnosis::SuspectKind;
use pinnace_core::diagnosis::cause::{blame, diagnose_node};
use pinnace_core::history::returned::Returned;
use pinnace_core::history::{DockerRollback, changed_since_good};
use pinnace_core::journal::ReleaseLoss;
use pinnace_core::reference::digest_of;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::{GroupKey, HealthState, Node, RollbackOrigin, Service, member_of};
use pinnace_core::text::sanitize::{clean, quoted};
use pinnace_core::time::{Time, age};
use pinnace_core::timeline::Health;
use pinnace_core::wire::v1::{
    StatusChanged, StatusCondition, StatusCrashes, StatusDegradation, StatusNode, StatusOutput, StatusReturned,
    StatusRolledBack, StatusService,
};
use pinnace_core::world::{World, selector};

use super::{databases, diagnoses, drift, node_conditions, returned};
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::releases::loss_warning;
use crate::cli::{Exit, Failure};
use crate::out::{self, Out};

/// Prints the cluster's nodes and services; exit code 1 if a service needs attention, or no change can be made.
pub async fn run(cli: &CliContext, group: Option<&str>, asks: bool, json: bool) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let stuck = session.config.settings.stuck();
    let mut world = session.world().await?.with_stuck_time(stuck);
    session.cluster.check_owners(&mut world).await;
    let target = group.map(|name| selector::subject(&world, name)).transpose()?;
    let only = target.as_ref().map(|(group, _)| group);
    let is_shown = |service: &Service| {
        target.as_ref().is_none_or(|(group, scope)| GroupKey::of(service) == *group && scope.holds(service))
    };
    let effort = if asks { Effort::Ask } else { Effort::Watch };
    databases::read(&session, &mut world, |group| only.is_none_or(|only| only == group), effort).await?;
    let mut returned = returned::read(&session, &mut world, only).await.unwrap_or_else(|failure| {
        session
            .out
            .note(&format!("warning: cannot check whether a rolled-back revision has returned: {}", failure.message));
        BTreeMap::new()
    });
    returned.retain(|id, _| world.services.get(id).is_some_and(is_shown));
    let mut drifted = drift::read(&session, &mut world, only).await.unwrap_or_else(|failure| {
        session
            .out
            .note(&format!("warning: cannot check whether a service has drifted from its pin: {}", failure.message));
        BTreeMap::new()
    });
    let facts = diagnoses::read(&session, &mut world, is_shown).await;
    let now = session.cluster.docker.clock().now();
    let shown = world.services.values().filter(|service| is_shown(service));
    let mut services: Vec<(HealthState, StatusService)> = shown
        .filter_map(|service| Some((service, world.health(&service.id)?)))
        .map(|(service, health)| {
            let returned = returned.get(&service.id).map(|back| returned_of(back, now));
            let diagnosis = diagnoses::of(&session, &world, &facts, service);
            let drifted_from = drifted.remove(&service.id);
            (health.state, StatusService { returned, drifted_from, diagnosis, ..row(&world, service, health) })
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
        unreadable: world.unreadable().collect(),
        databases: databases::managed(&world),
        // With the key, this would read every release.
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
        conditions.extend(own.iter().map(|one| clean(&format!("{}: {}", node.hostname, one.describe(read_at)))));
        let diagnosis = diagnose_node(&world, &facts, node).map(|found| diagnoses::in_cluster(&session, found));
        conditions.extend(diagnosis.as_ref().map(|found| format!("{}: {}", node.hostname, blame(&found.victims))));
        status.nodes.push(StatusNode {
            diagnosis,
            hostname: node.hostname.clone(),
            role: node.role.to_string(),
            state: node.state.to_string(),
            availability: node.availability.to_string(),
            conditions: own.iter().map(StatusCondition::from).collect(),
        });
    }
    if json {
        session.out.json(&status);
    } else {
        text(&session.out, &status, &conditions, now);
        hints(&session, &status, &world, only);
    }
    let trouble = world.services.values().filter(|service| is_shown(service));
    let trouble = trouble.filter_map(|service| world.health(&service.id)).any(|health| health.state.is_trouble());
    let is_blocked = world.degradation().is_some_and(|limit| limit.blocks_changes());
    let trouble = trouble || !returned.is_empty();
    Ok(if trouble || is_blocked || !status.unreadable.is_empty() { Exit::Trouble } else { Exit::Done })
}

/// Prints what can be done about each service that has again what was rolled back, and about unfinished changes.
fn hints(session: &Session, status: &StatusOutput, world: &World, only: Option<&GroupKey>) {
    let cluster = session.option();
    if status.release_key_lost {
        session.out.note(&loss_warning(&ReleaseLoss::Key, &session.option()));
    }
    for service in status.services.iter().filter(|service| service.returned.is_some()) {
        let (name, group) = (quoted(&service.name), quoted(&service.group));
        // Of a service that is well, a rollback restores only the image.
        let needs_choice = service.changed.is_none() && service.returned.iter().any(|back| !back.parts.is_empty());
        let undo = if needs_choice {
            format!("choose a revision to go back to with `pinnace history {name}{cluster}`")
        } else {
            format!("undo that with `pinnace rollback {name}{cluster}`")
        };
        let keep = format!("keep it with `pinnace apply {group} --drift=accept{cluster}`");
        session.out.note(&clean(&format!("{name} runs a rolled-back revision again: {undo}, or {keep}")));
    }
    let drifted = status.services.iter().filter(|service| service.drifted_from.is_some() && service.returned.is_none());
    for group in drifted.map(|service| quoted(&service.group)).collect::<BTreeSet<_>>() {
        session.out.note(&format!(
            "`pinnace apply {group} --drift{cluster}` goes back to the pins; `--drift=accept` pins what runs"
        ));
    }
    for service in world.services.values().filter(|service| world.has_leftover_hold(service)) {
        if status.services.iter().any(|shown| shown.name == service.name) {
            let name = quoted(&service.name);
            session.out.note(&clean(&format!("`pinnace rollback {name}{cluster}` ends the leftover hold of {name}")));
        }
    }
    for entry in world.unfinished() {
        let (id, labels) = (entry.slot.name(), &entry.slot.labels);
        if only.is_none_or(|only| labels.group == only.to_string()) {
            let text =
                format!("a change of {} is {}: see `pinnace resume {id}{cluster}`", labels.group, entry.outcome());
            session.out.note(&clean(&text));
        }
    }
}

fn ago(at: Time, now: Time) -> String {
    format!("{} ago", age(now.since(at)))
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

fn row(world: &World, service: &Service, health: &Health) -> StatusService {
    let changed = changed_since_good(world, &GroupKey::of(service), service).filter(|changed| changed.has_parts);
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
        // A rollout that is not stuck yet may already have the engine's reason why it will be.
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
        rolled_back: DockerRollback::of(world, &GroupKey::of(service), service).map(|rollback| StatusRolledBack {
            by: if rollback.by == RollbackOrigin::Engine { "engine" } else { "client" }.to_owned(),
            at: rollback.at,
            image: rollback.image.map(str::to_owned),
            text: rollback.describe(),
        }),
        database: databases::member(world, service),
    }
}

fn text(out: &Out, status: &StatusOutput, conditions: &[String], now: Time) {
    let mut rows = vec![["NODE", "ROLE", "STATE", "AVAILABILITY"].map(str::to_owned).to_vec()];
    for node in &status.nodes {
        rows.push(vec![node.hostname.clone(), node.role.clone(), node.state.clone(), node.availability.clone()]);
    }
    out.table(&rows);
    for condition in conditions {
        out.line(condition);
    }
    out.line("");
    let mut rows = vec![["STATE", "SERVICE", "TASKS", "IMAGE"].map(str::to_owned).to_vec()];
    for service in &status.services {
        rows.push(vec![
            service.state.clone(),
            service.name.clone(),
            format!("{}/{}", service.running, service.desired),
            out::short(&service.image),
        ]);
        let mut lines = Vec::new();
        lines.extend(service.returned.iter().map(|returned| returned.text.clone()));
        if let Some(pinned) = &service.drifted_from {
            lines.push(format!("drifted from its pin, {}", out::short(pinned)));
        }
        if let Some(rollback) = &service.rolled_back {
            let when = rollback.at.map(|at| format!(" {}", ago(at, now))).unwrap_or_default();
            lines.push(format!("{}{when}", rollback.text));
        }
        let has_suspect = service.diagnosis.as_ref().is_some_and(|found| {
            found.suspects.first().is_some_and(|first| matches!(first.kind, SuspectKind::Service | SuspectKind::Node))
        });
        if !has_suspect && let Some(changed) = &service.changed {
            let when = changed.at.map(|at| format!(" {}", ago(at, now))).unwrap_or_default();
            lines.push(format!("changed{when}: {}", clean(&changed.text)));
        }
        if let Some(member) = &service.database {
            lines.push(format!("{} · {}, {}", member.text, member.source, ago(member.at, now)));
        }
        let is_said = |error: &&String| service.database.as_ref().is_some_and(|member| member.text.starts_with(*error));
        match &service.diagnosis {
            Some(found) => {
                lines.extend([&found.symptom].into_iter().filter(|symptom| !is_said(symptom)).cloned());
                lines.extend(found.last_words.clone());
                if found.is_wrong
                    && let Some(first) = found.suspects.first()
                {
                    lines.push(first.headline());
                    lines.extend((!found.victims.is_empty()).then(|| blame(&found.victims)));
                }
            }
            None => lines.extend(service.error.clone()),
        }
        rows.extend(lines.into_iter().map(|line| vec![String::new(), format!("  ↳ {line}")]));
    }
    out.table(&rows);
    for one in &status.databases {
        let tasks = if one.tasks.is_empty() { String::new() } else { format!(" (task: {})", one.tasks.join(", ")) };
        out.line(&clean(&format!(
            "{}: {}{tasks}, PostgreSQL {}, by control plane {}",
            one.group, one.state, one.postgres_version, one.control_plane
        )));
    }
    status.unreadable.iter().for_each(|missing| out.line(missing));
    if let Some(limit) = &status.degraded {
        out.note(&clean(&format!("warning: {}; hint: {}", limit.text, limit.hint)));
    }
}
