//! The part of the history that a list shows.

use pinnace_core::history::{HistoryEntry, history_entries, incident_entries};
use pinnace_core::plan::Scope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::World;

/// The range of changes to list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryScope {
    /// All that happened in the cluster: changes, but also services in trouble and registries that did not answer.
    All,
    /// The changes of a group.
    Group(GroupKey),
    /// The changes of a group that edited this service, by name.
    Service(GroupKey, String),
}

/// Returns the changes and events of a span, newest first.
pub fn entries<'a>(world: &'a World, span: &HistoryScope) -> Vec<HistoryEntry<'a>> {
    match span {
        HistoryScope::All => incident_entries(world, None),
        HistoryScope::Group(group) => history_entries(world, Some((group, &Scope::Group))),
        HistoryScope::Service(group, service) => {
            history_entries(world, Some((group, &Scope::Service(service.clone()))))
        }
    }
}
