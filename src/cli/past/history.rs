//! `pinnace history`: lists all changes, newest first. Every manager shows the same journal.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use pinnace_core::history::{HistoryEntry, external_event_queries, external_events, history_entries};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::journal::local_log::{LoggedChange, TicketPresence, fold};
use pinnace_core::journal::{GroupHistory, UnfinishedRefresh};
use pinnace_core::plan::{Scope, StepState};
use pinnace_core::swarm::id::ChangeId;
use pinnace_core::swarm::{GroupKey, GroupKind};
use pinnace_core::text::grouped_as_met;
use pinnace_core::time::Time;
use pinnace_core::wire::v1::{HistoryChange, HistoryExternalEvent, HistoryOutput};
use pinnace_core::world::{Observation, World, selector};
use pinnace_pages::history;

use super::record;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use pinnace_core::history::queries;
use pinnace_pages::history::candidates::{self, Candidates};
use pinnace_pages::history::{change, unit};

/// The maximum number of warnings about the local log. A damaged file could otherwise produce one warning per line.
const WARNINGS: usize = 5;

/// Prints the history of a group, of a service, or of the whole cluster.
pub async fn run(cli: &CliContext, what: Option<&str>) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    session.cluster.check_owners(&mut world).await;
    session.need_journal(&mut world).await?;
    let only = what.map(|name| selector::subject(&world, name).or_else(selector::or_nodes)).transpose()?;
    let scope = only.as_ref().map(|(group, scope)| (group, scope));
    read_entries(&session, &mut world, scope).await?;
    let mut external = Vec::new();
    if let Some((group, scope)) = scope {
        session.cluster.read(&mut world, [FactQuery::ExternalDeploys(group.clone())]).await?;
        let seen = world.history(group).sightings().filter(|seen| scope.names(&seen.member, &seen.service));
        external.extend(seen.map(|seen| record::to_wire(group, seen)));
    }
    let service = match &only {
        Some((group, Scope::Service(name))) => Some((group, name)),
        // A standalone service is its own group.
        Some((group, Scope::Group)) if group.kind == GroupKind::Service => Some((group, &group.name)),
        _ => None,
    };
    let live = service.and_then(|(_, name)| world.service_named(name)).cloned();
    let mut facts = session.facts();
    if let Some(live) = &live {
        let unread = queries(&world, &GroupKey::of(live), live, &facts);
        session.cluster.learn(&mut world, &mut facts, |_, _| unread.clone()).await?;
        for most in candidates::LOOKED_UP {
            let lookups = |facts: &Facts| candidates::lookups(&session.input(&world, facts), live, most);
            session.cluster.look_up(&mut facts, lookups).await;
        }
    }
    let input = session.input(&world, &facts);
    let candidates = live.map(|live| Candidates::of(&input, &live));
    let here = local_changes(&session, &world, only.as_ref()).await;
    let entries = history_entries(&world, scope);
    let events = entries.iter().filter_map(|entry| match entry {
        HistoryEntry::Event(event) => Some(HistoryExternalEvent::from(*event)),
        HistoryEntry::Change(_) | HistoryEntry::Gap(_) => None,
    });
    let now = session.cluster.docker.clock().now();
    let view = HistoryOutput {
        changes: entries.iter().filter_map(HistoryEntry::change).map(change).collect(),
        unfinished_refresh: world.abandoned_refresh(now),
        events: events.collect(),
        local_only: here,
        external,
        candidates: candidates.as_ref().map_or_default(Candidates::images),
        revisions: candidates.as_ref().map_or_default(Candidates::revisions),
    };
    if session.out.is_json {
        session.out.json(&view);
    } else {
        let name = service.map(|(_, name)| name.as_str());
        let mut document = history::build(&input, &entries, &view, name);
        if let Some((candidates, name)) = candidates.zip(name) {
            candidates.add(&mut document, name);
        }
        session.out.print(&document);
        if let Some(refresh) = view.unfinished_refresh {
            session.out.warn(&refresh.describe(now), &UnfinishedRefresh::hint());
        }
    }
    remark_on_dropped(&session, &world, scope, None);
    Ok(Exit::Done)
}

/// Says so if the journal has dropped changes in `scope` that may have happened after `since`.
pub(super) fn remark_on_dropped(
    session: &Session,
    world: &World,
    scope: Option<(&GroupKey, &Scope)>,
    since: Option<Time>,
) {
    let whole = scope.map(|(group, _)| (group, &Scope::Group));
    let entries = history_entries(world, whole);
    let changes = entries.iter().filter_map(|entry| {
        let ticket = &entry.change()?.ticket;
        Some((ticket.group()?, (ticket.seq, entry.at())))
    });
    for (group, mut kept) in grouped_as_met(changes) {
        kept.sort_unstable();
        // Changes are numbered from 1, so a missing number is a dropped change, which preceded the next kept one.
        let numbers_before = std::iter::once(0).chain(kept.iter().map(|(seq, _)| *seq));
        let mut gaps = kept.iter().zip(numbers_before).filter(|((_, at), _)| *at >= since);
        if gaps.any(|((seq, _), before)| *seq > before + 1) {
            session.out.remark(&format!("the journal no longer has the oldest changes of {group}"));
        }
    }
}

/// Reads the history into `world`: the records of the changes in `scope`, and the events that other tools caused. Those
/// events come from this machine's log and from the swarm's current state. New events are added to the log, unless the
/// cluster is read-only.
pub async fn read_entries(
    session: &Session,
    world: &mut World,
    scope: Option<(&GroupKey, &Scope)>,
) -> Result<(), Failure> {
    let entries = history_entries(world, scope);
    let unread = entries.iter().filter_map(HistoryEntry::change).filter(|change| change.record.is_none());
    let records = unread.map(|change| FactQuery::Record(change.ticket.change.clone()));
    let missing: Vec<_> = records.chain((!world.knows_service_events()).then_some(FactQuery::EngineEvents)).collect();
    session.cluster.read(world, missing).await?;
    let (cluster, swarm) = (&session.cluster, world.engine.swarm.clone());
    let now = cluster.docker.clock().now();
    let warn = |error: &dyn Display| session.out.warn(&error.to_string(), "");
    let logged = cluster.logged_events(&swarm).await.inspect_err(|error| warn(error)).unwrap_or_default();
    world.apply(Observation::Events(logged), now);
    let unwatched = cluster.unwatched(&swarm).await.inspect_err(|error| warn(error)).unwrap_or_default();
    world.apply(Observation::Unwatched(unwatched), now);
    cluster.learn(world, &mut Facts::default(), |world, _| external_event_queries(world, now)).await?;
    let fresh = external_events(world, world.events(), now);
    world.apply(Observation::Events(fresh.clone()), cluster.docker.clock().now());
    if !cluster.docker.is_read_only()
        && let Err(error) = cluster.log_events(&swarm, fresh).await
    {
        warn(&error);
    }
    Ok(())
}

/// Returns the changes in this machine's log for a swarm, and warns of entries that cannot be read.
pub async fn logged_changes(session: &Session, swarm: &str) -> BTreeMap<ChangeId, LoggedChange> {
    let Some(log) = session.cluster.local_log(swarm) else { return BTreeMap::new() };
    let (events, warnings) = match log.load().await {
        Ok(loaded) => (loaded.events, loaded.warnings),
        Err(error) => (Vec::new(), vec![error.to_string()]),
    };
    for warning in warnings.iter().take(WARNINGS) {
        session.out.warn(warning, "");
    }
    if warnings.len() > WARNINGS {
        session.out.warn(&format!("{} more warnings are not shown", warnings.len() - WARNINGS), "");
    }
    fold(events)
}

/// Returns the changes that this machine started but the swarm's journal lacks, newest first. Such changes cannot be
/// resumed.
async fn local_changes(session: &Session, world: &World, only: Option<&(GroupKey, Scope)>) -> Vec<HistoryChange> {
    let known: BTreeSet<&str> =
        world.histories().flat_map(GroupHistory::newest_first).map(|entry| entry.ticket.change.as_str()).collect();
    let all = logged_changes(session, &world.engine.swarm).await;
    let mine = all.iter().filter(|(id, change)| {
        !known.contains(id.as_str())
            && change.standing(None) == TicketPresence::HereOnly
            && only.is_none_or(|(group, scope)| change.group == *group && concerns(change, scope))
    });
    let mut changes: Vec<_> = mine.map(|(id, change)| local_change(id, change)).collect();
    changes.sort_by_key(|change| std::cmp::Reverse((change.at, change.seq)));
    changes
}

fn concerns(change: &LoggedChange, scope: &Scope) -> bool {
    let mut steps = change.prepared.iter().flat_map(|record| &record.plan.steps);
    *scope == Scope::Group || steps.any(|step| scope.names(&step.member, &step.name))
}

fn local_change(id: &ChangeId, change: &LoggedChange) -> HistoryChange {
    let plan = change.prepared.as_ref().map(|record| &record.plan);
    let state = |at: usize| change.units.get(&at).copied().unwrap_or(StepState::Untouched);
    let units = plan.iter().flat_map(|plan| plan.steps.iter().enumerate());
    let units = units.map(|(at, step)| unit(step, state(at)));
    HistoryChange {
        id: id.to_owned(),
        group: change.group.to_string(),
        seq: change.claimed.as_ref().map_or(0, |(seq, _)| *seq),
        at: change.events.first().map(|event| event.at),
        operator: String::new(),
        reason: None,
        kind: plan.map(|plan| plan.kind.as_str().to_owned()),
        outcome: change.ended.map_or("local-only", |state| state.label()).to_owned(),
        owner: None,
        units: units.collect(),
        orders: Vec::new(),
    }
}
