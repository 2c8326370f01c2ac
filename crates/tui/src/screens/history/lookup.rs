//! Values that the history screen derives from the console's state.

use std::collections::BTreeSet;

use crate::state::{Screen, State};
use pinnace_core::history::TimelineEntry;
use pinnace_core::registry::FactQuery;

use crate::screens::history::state::{HistoryRow, HistoryState};

/// Lists the changes that pass the filter, newest first: by the leader's clock, within a single group by number.
pub fn items<'a>(state: &'a State, screen: &'a HistoryState) -> Vec<HistoryRow<'a>> {
    state.clusters.get(screen.cluster).map_or_else(Vec::new, |cluster| screen.items(&cluster.world))
}

/// Returns the change or event under the cursor of the history, if that is the top screen.
pub(crate) fn chosen(state: &State) -> Option<TimelineEntry<'_>> {
    let Some(Screen::History(screen)) = state.screens.last() else { return None };
    let items = items(state, screen);
    items.get(screen.at(&items)).map(|item| item.entry)
}

/// Returns the queries for the records, not read yet, of the changes on the screen, and of those that may have edited a service.
pub(crate) fn queries(state: &State, screen: &HistoryState) -> BTreeSet<FactQuery> {
    let items = items(state, screen);
    let mut line = 0;
    let is_above = |item: &&HistoryRow<'_>| {
        line += item.lines();
        line <= screen.top
    };
    let near = items.iter().skip_while(is_above).take(usize::from(state.size.height));
    let unread = near.filter_map(|item| item.entry.change()).filter(|change| change.record.is_none());
    let records = unread.map(|change| FactQuery::Record(change.slot.change.clone()));
    let of_events = state.clusters.get(screen.cluster).map(|cluster| cluster.recorder.queries());
    records.chain(of_events.into_iter().flatten().cloned()).collect()
}
