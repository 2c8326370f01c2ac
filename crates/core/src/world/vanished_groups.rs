//! Finds the journal entries of groups that have no services left.
//!
//! Such entries are not a fault, and are never pruned automatically: a stack that is deployed again gets its history
//! back. Only an operator can know that the stack is gone for good.

use std::collections::{BTreeMap, BTreeSet};

use crate::journal::{AuditedConfig, AuditedContent, ChangeTicket, FaultyEntry, JournalRepair, LOG, RECORD};
use crate::swarm::GroupKey;
use crate::world::World;

#[derive(Clone, Debug)]
pub struct VanishedGroup {
    pub group: GroupKey,
    /// The group's unfinished changes. If a process is still running one of them, the caller must not remove any of the
    /// group's entries.
    pub unfinished: Vec<ChangeTicket>,
    /// The journal entries in the order of removal: tickets first, from oldest to newest. With this order, an
    /// interrupted removal never leaves a ticket without its record, and never puts older pins back in force.
    pub entries: Vec<FaultyEntry>,
}

/// Lists the groups without services that still have entries in the journal. Skips every group in which a newer version
/// of pinnace made a change.
pub fn vanished_groups(stored: &[AuditedConfig], world: &World) -> Vec<VanishedGroup> {
    let mut groups = BTreeSet::new();
    let mut by_change: BTreeMap<&str, Vec<&AuditedConfig>> = BTreeMap::new();
    for config in stored {
        match &config.content {
            AuditedContent::Ticket(ticket) => groups.extend(ticket.group()),
            AuditedContent::Record(record) => _ = groups.insert(record.plan.group.clone()),
            _ => {}
        }
        let of_log = config.name.strip_prefix(LOG).and_then(|name| Some(name.rsplit_once('.')?.0));
        if let Some(change) = of_log.or(config.name.strip_prefix(RECORD)) {
            by_change.entry(change).or_default().push(config);
        }
    }
    groups.retain(|group| world.has_vanished(group));
    groups.into_iter().filter_map(|group| entries_of(group, stored, &by_change)).collect()
}

fn entries_of(
    group: GroupKey,
    stored: &[AuditedConfig],
    by_change: &BTreeMap<&str, Vec<&AuditedConfig>>,
) -> Option<VanishedGroup> {
    let hash = group.hash();
    let (mut tickets, mut unfinished, mut changes) = (BTreeMap::new(), Vec::new(), Vec::new());
    for config in stored {
        match &config.content {
            AuditedContent::Newer(_) if config.name.contains(&hash) => return None,
            AuditedContent::Ticket(ticket) if ticket.group_hash == hash => {
                let mut parts = by_change.get(ticket.change.as_str()).into_iter().flatten();
                if parts.any(|part| matches!(part.content, AuditedContent::Newer(_))) {
                    return None;
                }
                if !ticket.labels.state.is_terminal() {
                    unfinished.push((**ticket).clone());
                }
                tickets.insert(ticket.seq, config);
            }
            // Select a record by its own group, because a damaged ticket may name the record of another group.
            AuditedContent::Record(record) if record.plan.group == group => {
                changes.extend(config.name.strip_prefix(RECORD));
            }
            _ => {}
        }
    }
    let records_and_logs = changes.into_iter().filter_map(|change| by_change.get(change)).flatten().copied();
    let entries = tickets.into_values().chain(records_and_logs).map(|config| FaultyEntry {
        config: config.name.clone(),
        stored: Some((config.id.clone(), config.index)),
        why: format!("{group} no longer exists"),
        harm: "nothing but the space it uses".to_owned(),
        repair: JournalRepair::Remove,
    });
    Some(VanishedGroup { entries: entries.collect(), group, unfinished })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::NOW;
    use crate::world::{ApiList, Observation};

    #[test]
    fn only_a_complete_list_of_services_shows_that_a_group_has_vanished() {
        let (mut world, group) = (World::default(), GroupKey::parse("stack/shop").unwrap());
        assert!(!world.has_vanished(&group));
        world.apply(Observation::Services(Vec::new()), NOW);
        assert!(world.has_vanished(&group));
        world.apply(Observation::Unreadable(ApiList::Services, 1), NOW);
        assert!(!world.has_vanished(&group));
    }
}
