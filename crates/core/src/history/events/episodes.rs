//! Groups timeline entries into episodes, such as a node failure with the service problems that followed, or one deploy
//! of a stack.
//!
//! Docker reports no causes. Entries are grouped by kind and time alone, so an episode shows what followed an event,
//! but does not prove why.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::history::{HistoryEntry, Together};
use crate::journal::{ExternalEvent, ExternalEventKind, is_well};
use crate::plan::NodeAction;
use crate::swarm::{GroupKey, GroupKind, HealthState, ServiceId};
use crate::text::name_list::counted;
use crate::time::Time;

/// How long before a node is found to be down its services may already be missing tasks.
const MOMENT: Duration = Duration::from_secs(60);
/// How long after the loss of a node missing tasks are still attributed to that loss.
const AFTERMATH: Duration = Duration::from_secs(180);

/// A timeline entry together with the related entries that are folded into it, newest first.
#[derive(Clone, Debug)]
pub struct Episode<'a> {
    pub entry: HistoryEntry<'a>,
    pub parts: Vec<HistoryEntry<'a>>,
}

impl Episode<'_> {
    /// Summarizes the related entries in a suffix for the main entry's description, such as
    /// `; 3 services lost tasks, all recovered`. Empty if there are none.
    pub fn summary(&self) -> String {
        let (mut is_well_now, mut deployed, mut is_back) = (BTreeMap::new(), BTreeSet::new(), false);
        for part in self.parts.iter().rev() {
            let HistoryEntry::Event(event) = part else { continue };
            match &event.what {
                ExternalEventKind::Health { service_id, state, .. } => {
                    is_well_now.extend([(service_id, is_well(state))]);
                }
                ExternalEventKind::Node { .. } => is_back = true,
                _ => deployed.extend(event.service().map(|service| service.id)),
            }
        }
        let services = |count| counted(count, "service");
        let trouble = match is_well_now.values().filter(|is_well| **is_well).count() {
            _ if is_well_now.is_empty() => String::new(),
            well if well == is_well_now.len() => format!("; {} lost tasks, all recovered", services(well)),
            well => format!("; {} lost tasks, {well} recovered", services(is_well_now.len())),
        };
        let more = if deployed.is_empty() { String::new() } else { format!("; and {} more", deployed.len()) };
        format!("{trouble}{more}{}", if is_back { "; active again" } else { "" })
    }
}

/// Groups entries, given newest first, into episodes. Each episode takes the position of the entry that caused it.
pub fn episodes<'a>(entries: &[HistoryEntry<'a>]) -> Vec<Episode<'a>> {
    let losses = entries.iter().enumerate().filter(|(_, entry)| takes_a_node(entry));
    let mut causes = EpisodeStarts {
        losses: losses.filter_map(|(at, entry)| Some((entry.at()?, at))).collect(),
        ..EpisodeStarts::default()
    };
    let mut all: Vec<Option<Episode<'a>>> =
        entries.iter().map(|entry| Some(Episode { entry: *entry, parts: Vec::new() })).collect();
    for (at, entry) in entries.iter().enumerate().rev() {
        let HistoryEntry::Event(event) = entry else { continue };
        if let Some(cause) = causes.of(at, event).and_then(|cause| all[cause].as_mut()) {
            cause.parts.insert(0, *entry);
            all[at] = None;
        }
    }
    all.into_iter().flatten().collect()
}

fn takes_a_node(entry: &HistoryEntry<'_>) -> bool {
    match entry {
        HistoryEntry::Change(change) => match &change.record {
            Some(record) => record.plan.active().any(|(_, step)| step.node_action() == Some(NodeAction::Drain)),
            None => change.ticket.may_be_drain(),
        },
        HistoryEntry::Event(event) => {
            matches!(&event.what, ExternalEventKind::Node { condition, .. } if condition == "down" || condition == "drained")
        }
        HistoryEntry::Gap(_) => false,
    }
}

/// The history entries that can explain later events, such as a node going down or the start of a stack deploy. Each
/// `usize` is an index into the list of entries.
#[derive(Default)]
struct EpisodeStarts<'a> {
    /// The entries in which a node went down or was drained, by time.
    losses: BTreeMap<Time, usize>,
    /// For each node id that is still down, the entry in which the node went down.
    down: BTreeMap<&'a str, usize>,
    /// For each unhealthy service, the node loss that its problem is attributed to.
    unhealthy: BTreeMap<&'a ServiceId, usize>,
    /// For each stack, the first entry of its newest deploy, the time of that entry, and the services updated so far.
    deploys: BTreeMap<&'a GroupKey, (usize, Time, BTreeSet<&'a ServiceId>)>,
}

impl<'a> EpisodeStarts<'a> {
    /// Returns the index of the entry that caused `event`, whose own index is `at`. Events must be passed oldest first.
    fn of(&mut self, at: usize, event: &'a ExternalEvent) -> Option<usize> {
        match &event.what {
            ExternalEventKind::Node { id, condition, .. } if condition == "down" => {
                self.down.insert(id, at);
                None
            }
            ExternalEventKind::Node { id, condition, .. } => {
                self.down.remove(id.as_str()).filter(|_| condition == "active")
            }
            ExternalEventKind::Health { service_id, state, .. } => {
                let known = self.unhealthy.remove(service_id);
                if is_well(state) {
                    return known;
                }
                let cause = self.loss_near(event.at, state)?;
                self.unhealthy.insert(service_id, cause);
                Some(cause)
            }
            // Edits that were merely discovered together may have happened at different times.
            ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. } if !event.is_seen_time => {
                let service = event.service().filter(|service| service.group.kind == GroupKind::Stack)?;
                if let Some((cause, began, services)) = self.deploys.get_mut(service.group)
                    && Together::of_writes(*began, event.at, []) != Together::No
                    && services.insert(service.id)
                {
                    return Some(*cause);
                }
                self.deploys.insert(service.group, (at, event.at, [service.id].into()));
                None
            }
            _ => None,
        }
    }

    /// Returns the index of a node loss that explains a service's health state at the time `at`. Only missing tasks are
    /// attributed to a node, not crashes.
    fn loss_near(&self, at: Time, state: &str) -> Option<usize> {
        let lacks = [HealthState::NodeDown, HealthState::Degraded, HealthState::Pending];
        let before = self.losses.range(..=at).next_back().filter(|(lost, _)| at.since(**lost) <= AFTERMATH);
        let after = || self.losses.range(at..).next().filter(|(lost, _)| lost.since(at) <= MOMENT);
        before.or_else(after).map(|(_, cause)| *cause).filter(|_| lacks.iter().any(|lack| lack.label() == state))
    }
}
