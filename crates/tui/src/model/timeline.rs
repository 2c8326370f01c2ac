//! Selects the history entries to list for a cluster, a group or a service.

use pinnace_core::history::{HistoryEntry, history_entries, incident_entries};
use pinnace_core::plan::Scope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::World;

/// The part of the history to list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryScope {
    /// Everything that happened in the cluster, including changes, failing services and unreachable registries.
    All,
    Group(GroupKey),
    /// The changes of a group that affected the named service.
    Service(GroupKey, String),
}

/// Returns the changes and events within a scope, the newest first.
pub fn entries<'a>(world: &'a World, span: &HistoryScope) -> Vec<HistoryEntry<'a>> {
    match span {
        HistoryScope::All => incident_entries(world, None),
        HistoryScope::Group(group) => history_entries(world, Some((group, &Scope::Group))),
        HistoryScope::Service(group, service) => {
            history_entries(world, Some((group, &Scope::Service(service.clone()))))
        }
    }
}
