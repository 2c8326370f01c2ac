//! Which rows are out of date after something changed.

use std::collections::{BTreeMap, BTreeSet};

use super::all_lists;
use crate::clusters::ClusterId;
use crate::state::{ClusterState, State};
use pinnace_core::check::running_image_checks::is_concerned;
use pinnace_core::image::ImageRef;
use pinnace_core::swarm::{GroupKey, Service};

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
