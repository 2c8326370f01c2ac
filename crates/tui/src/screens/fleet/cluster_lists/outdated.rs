//! Which rows are out of date after something changed.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::{ListRoom, all_lists, lists};
use crate::clusters::ClusterId;
use crate::screens::fleet::placed_rows::rows_on;
use crate::screens::fleet::update::page;
use crate::state::{ClusterState, State};
use pinnace_core::check::running_image_checks::is_concerned;
use pinnace_core::image::ImageRef;
use pinnace_core::swarm::{GroupKey, Service};

/// The number of rows from which putting them together again delays a key noticeably.
const LONG: usize = 500;

/// Notes that the rows of a cluster are out of date. Returns whether they are on the screen.
pub(crate) fn outdate(state: &mut State, cluster: ClusterId) -> bool {
    state.fleet.list_mut(cluster, state.active).cache.outdate_all();
    outdate_groups(state, cluster, &BTreeSet::new())
}

/// Notes that the rows of some groups of a cluster are out of date, and the order of all. Returns whether they are on the
/// screen.
pub(crate) fn outdate_groups(state: &mut State, cluster: ClusterId, groups: &BTreeSet<GroupKey>) -> bool {
    let world = &state.clusters[cluster].world;
    let list = state.fleet.list_mut(cluster, state.active);
    (list.is_current, list.is_counted) = (false, false);
    for group in groups {
        list.cache.outdate(group, world.member_ids(group));
    }
    state.fleet.all_clusters || cluster == state.active
}

/// Notes that something new is known of some references. Returns whether the rows of the cluster are on the screen.
pub(crate) fn outdate_images<'a>(
    state: &mut State,
    cluster: ClusterId,
    references: impl IntoIterator<Item = &'a str>,
) -> bool {
    let ClusterState { world, facts, .. } = &state.clusters[cluster];
    let answered: Vec<ImageRef> = references.into_iter().filter_map(|text| ImageRef::parse(text).ok()).collect();
    // Many services run the same image.
    let mut known: BTreeMap<&str, bool> = BTreeMap::new();
    let mut is_old = |image| {
        let find = || answered.iter().any(|answered| is_concerned(image, answered, facts));
        *known.entry(image).or_insert_with(find)
    };
    let failed = |service: &Service| world.health(&service.id)?.error.as_ref().map(|error| error.image.as_str());
    let old = world.services.values().filter(|one| is_old(one.image()) || failed(one).is_some_and(&mut is_old));
    let old: Vec<_> = old.map(|service| (GroupKey::of(service), service.id.clone())).collect();
    let list = state.fleet.list_mut(cluster, state.active);
    for (group, id) in &old {
        list.cache.outdate(group, [id]);
    }
    outdate_groups(state, cluster, &BTreeSet::new())
}

/// Notes that time or the layout changed, and with it the order and the number of lines of all rows.
pub(crate) fn outdate_all(state: &mut State) {
    for list in all_lists(&mut state.fleet) {
        (list.is_current, list.is_counted) = (false, false);
    }
}

/// Returns the groups of a cluster that have a row on the screen.
pub(super) fn groups_in_view(state: &State, cluster: ClusterId) -> HashSet<GroupKey> {
    let top = state.fleet.top;
    let shown = rows_on(state, top..top + page(state));
    shown.into_iter().filter(|row| row.cluster == cluster).filter_map(|row| row.row.group().cloned()).collect()
}

/// Returns whether some rows are still old, because too many changed at once.
pub(crate) fn is_behind(state: &State) -> bool {
    lists(state).any(|(_, list)| list.cache.is_behind())
}

/// Returns whether a row on the screen is out of date.
pub(crate) fn shows_old_rows(state: &State) -> bool {
    lists(state).any(|(cluster, list)| groups_in_view(state, cluster).iter().any(|group| list.cache.is_old(group)))
}

/// Returns whether the rows can be rebuilt after the frame that an operator waits for: the list is long, and the news are about
/// groups out of sight. With a filter, the cache does not know which groups those are.
pub(crate) fn can_wait(state: &State) -> bool {
    lists(state).map(|(_, list)| list.rows.len()).sum::<usize>() >= LONG
        && state.fleet.filter.is_empty()
        && ListRoom::of(state) == state.fleet.room
        && !shows_old_rows(state)
}
