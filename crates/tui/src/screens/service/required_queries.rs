//! What the service screen needs to know: its queries to engines and registries.

use std::collections::BTreeSet;

use crate::screens::history::state::{HistoryScope, entries};
use crate::screens::service::spec_names::network_queries;
use crate::screens::service::state::{ServiceState, ServiceTab};
use crate::state::State;
use pinnace_core::registry::FactQuery;

/// The most change records requested at once.
const RECORDS: usize = 20;

/// Returns the queries for the service's change records that are not read yet, and for its networks.
pub(crate) fn needed(state: &State, screen: &ServiceState) -> BTreeSet<FactQuery> {
    let span = HistoryScope::Service(screen.group.clone(), screen.name.clone());
    let changes = entries(state.world(), &span).into_iter().filter_map(|entry| entry.change());
    let unread = changes.filter(|entry| entry.record.is_none());
    let mut wants: BTreeSet<_> =
        unread.take(RECORDS).map(|entry| FactQuery::Record(entry.slot.change.clone())).collect();
    if let Some(service) = state
        .world()
        .services
        .get(&screen.service)
        .filter(|_| matches!(screen.tab, ServiceTab::Settings | ServiceTab::Placement))
    {
        wants.extend(network_queries(state.world(), service));
    }
    wants
}
