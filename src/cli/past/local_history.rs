//! Changes that exist only in this machine's local log: pruned from the swarm's journal, or
//! made in a store that no longer exists.

use std::collections::{BTreeMap, BTreeSet};

use crate::cli::connect::session::Session;
use pinnace_core::journal::local_log::{LoggedChange, SlotPresence, fold};
use pinnace_core::journal::{GroupHistory, UnitState};
use pinnace_core::plan::Scope;
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::GroupKey;
use pinnace_core::wire::v1::HistoryChange;
use pinnace_core::world::World;

/// The most warnings about one log: a damaged file can have one for each line.
const WARNINGS: usize = 5;

/// Returns the changes in this machine's log of a swarm, by id, and warns of what cannot be read.
pub async fn logged_changes(session: &Session, swarm: &str) -> BTreeMap<String, LoggedChange> {
    let Some(log) = session.cluster.local_log(swarm) else { return BTreeMap::new() };
    let (events, warnings) = match log.load().await {
        Ok(loaded) => (loaded.events, loaded.warnings),
        Err(error) => (Vec::new(), vec![error.to_string()]),
    };
    for warning in warnings.iter().take(WARNINGS) {
        session.out.note(&clean(&format!("warning: {warning}")));
    }
    if warnings.len() > WARNINGS {
        session.out.note(&format!("warning: {} more lines are left out", warnings.len() - WARNINGS));
    }
    fold(events)
}

/// Returns the changes that this machine started and the swarm does not know, newest first. They cannot be resumed.
pub async fn changes(session: &Session, world: &World, only: Option<&(GroupKey, Scope)>) -> Vec<HistoryChange> {
    let known: BTreeSet<&str> =
        world.histories().flat_map(GroupHistory::newest_first).map(|entry| entry.slot.change.as_str()).collect();
    let all = logged_changes(session, &world.engine.swarm).await;
    let mine = all.iter().filter(|(id, change)| {
        !known.contains(id.as_str())
            && change.standing(None) == SlotPresence::HereOnly
            && only.is_none_or(|(group, scope)| change.group == *group && concerns(change, scope))
    });
    // Ids start with the time (`UUIDv7`), so their order is that of their age.
    let mut found: Vec<HistoryChange> = mine.map(|(id, change)| to_wire(id, change)).collect();
    found.reverse();
    found
}

fn concerns(change: &LoggedChange, scope: &Scope) -> bool {
    let mut units = change.prepared.iter().flat_map(|record| &record.plan.units);
    *scope == Scope::Group || units.any(|unit| scope.names(&unit.member, &unit.service))
}

fn to_wire(id: &str, change: &LoggedChange) -> HistoryChange {
    let plan = change.prepared.as_ref().map(|record| &record.plan);
    let state = |at: usize| change.units.get(&at).copied().unwrap_or(UnitState::Untouched);
    let units = plan.iter().flat_map(|plan| plan.units.iter().enumerate());
    let units = units.map(|(at, unit)| super::history::unit(unit, state(at)));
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
