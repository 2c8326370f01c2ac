//! The lists of the fleet: that of the active cluster, or those of all clusters, one below the other or as one flat list.
//!
//! Each cluster has its own rows, folds and marks. The cluster of the selected row is the active one: the header, the nodes,
//! the details and every key are about it, whichever clusters are listed.

mod outdated;

use std::cell::RefCell;

use crate::banner::problem;
use crate::clusters::ClusterId;
use crate::screens::fleet::list_parts::{self, ListPart};
use crate::screens::fleet::marks::Marks;
use crate::screens::fleet::moved_cursor::{GoneRow, name_of};
use crate::screens::fleet::node_pane::hold_node;
use crate::screens::fleet::rows::{
    self, ClusterRow, FleetRow, FleetRowId, FleetRowsInput, FleetSummary, Fold, Folds, ListRows, RowCache,
};
use crate::screens::fleet::state::{FleetState, FocusedPane, first_choice};
use crate::screens::fleet::update::page;
use crate::selection::Selection;
use crate::state::State;
use pinnace_core::swarm::{HealthState, Node, NodeState};
use pinnace_core::world::{ConnectionState, World};

use outdated::groups_in_view;
pub(crate) use outdated::{can_wait, is_behind, outdate, outdate_all, outdate_groups, outdate_images, shows_old_rows};

/// The rows of a cluster, with what the operator chose for them.
#[derive(Clone, Debug, Default)]
pub struct ClusterList {
    /// The rows; rebuilt after every change of what they are built from.
    pub rows: ListRows,
    /// The counts for the header; rebuilt with the rows.
    pub summary: FleetSummary,
    /// The operator's folds.
    pub folds: Folds,
    pub marks: Marks,
    cache: RowCache,
    /// True if nothing changed since the rows were built.
    is_current: bool,
    /// True if the cluster did not change since the counts were made.
    is_counted: bool,
    /// True if the cursor was on a row of the cluster: its rows then stay listed, so that the others do not move.
    was_entered: bool,
}

impl ClusterList {
    /// Returns the number of services whose rows were built so far, each time counted.
    pub fn rows_built(&self) -> usize {
        self.cache.built()
    }
}

/// The room that the lists share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListRoom {
    /// The lines for a cluster; in a flat list, for a service in trouble.
    page: usize,
    /// True if all services of all clusters fit on the page.
    fits_all: bool,
}

/// The least lines for a cluster.
const LEAST: usize = 4;

impl ListRoom {
    /// Divides the page among the clusters in trouble; the others need only their heading.
    fn of(state: &State) -> Self {
        let page = page(state);
        if !state.fleet.all_clusters {
            return Self { page, fits_all: true };
        }
        let worlds = || state.clusters.iter().map(|(_, one)| &one.world);
        if state.fleet.flat {
            let troubled: usize = worlds().map(World::troubled).sum();
            return Self { page: page.saturating_sub(state.clusters.count()) / troubled.max(1), fits_all: false };
        }
        // A service in trouble has up to two lines below it.
        let lines = |world: &World| 1 + world.groups().count() + world.services.len() + 2 * world.troubled();
        let lines: usize = worlds().map(lines).sum();
        if lines <= page {
            return Self { page, fits_all: true };
        }
        let troubled = worlds().filter(|world| world.troubled() > 0).count().max(1);
        let left = page.saturating_sub(state.clusters.count());
        Self { page: (left / troubled).max(LEAST), fits_all: false }
    }
}

impl FleetState {
    /// Returns the list of a cluster; `None` if it was never listed.
    pub(crate) fn list_of(&self, cluster: ClusterId, active: ClusterId) -> Option<&ClusterList> {
        if cluster == active { Some(&self.list) } else { self.other_lists.get(&cluster) }
    }

    /// Returns the list of a cluster to change it.
    pub(crate) fn list_mut(&mut self, cluster: ClusterId, active: ClusterId) -> &mut ClusterList {
        if cluster == active { &mut self.list } else { self.other_lists.entry(cluster).or_default() }
    }
}

/// Iterates over the lists on the screen, from top to bottom.
pub(crate) fn lists(state: &State) -> impl Iterator<Item = (ClusterId, &ClusterList)> + Clone {
    let list = |cluster: &ClusterId| Some((*cluster, state.fleet.list_of(*cluster, state.active)?));
    state.fleet.listed.iter().filter_map(list)
}

/// Iterates over the parts of the lists on the screen, from top to bottom, each with its cluster and the places of its rows.
pub(crate) fn placed_parts(
    state: &State,
) -> impl Iterator<Item = (ClusterId, &ClusterList, std::ops::Range<usize>)> + Clone {
    state.fleet.parts.iter().filter_map(|part| {
        let list = state.fleet.list_of(part.cluster, state.active)?;
        Some((part.cluster, list, part.places(list)))
    })
}

/// Iterates over the rows on the screen, from top to bottom, each with its cluster.
pub(crate) fn rows(state: &State) -> impl Iterator<Item = (ClusterId, &FleetRow)> + Clone {
    placed_parts(state).flat_map(|(cluster, list, places)| {
        list.rows.get(places).unwrap_or_default().iter().map(move |row| (cluster, row))
    })
}

/// Returns the place of the selected row among the rows on the screen.
pub(crate) fn place(state: &State) -> usize {
    let (selected, mut above) = (state.fleet.index(), 0);
    for (cluster, _, places) in placed_parts(state) {
        if cluster == state.active && places.contains(&selected) {
            return above + selected - places.start;
        }
        above += places.len();
    }
    above
}

/// Selects the row at a place among the rows on the screen.
pub(crate) fn select(state: &mut State, place: usize) {
    let mut left = place;
    let found = placed_parts(state).find_map(|(cluster, list, places)| {
        let at = places.start + left;
        left = left.saturating_sub(places.len());
        let row = list.rows.get(at).filter(|_| at < places.end)?;
        Some((cluster, at, row.id()))
    });
    if let Some((cluster, at, id)) = found {
        activate(state, cluster);
        (state.fleet.cursor, state.fleet.at) = (Some(id), at);
    }
}

/// Makes a cluster the active one, with its own list.
pub(crate) fn activate(state: &mut State, cluster: ClusterId) {
    if cluster == state.active {
        return;
    }
    let fleet = &mut state.fleet;
    let list = fleet.other_lists.remove(&cluster).unwrap_or_default();
    fleet.other_lists.insert(state.active, std::mem::replace(&mut fleet.list, list));
    (fleet.node, fleet.node_id) = (0, None);
    state.active = cluster;
}

/// Makes the cluster of the top screen the active one. Once no screen is open over the fleet, the row is selected again that was
/// selected before.
pub(crate) fn follow_screen(state: &mut State) {
    if state.screens.is_empty() {
        let Some((cluster, row)) = state.fleet.below.take() else { return };
        activate(state, cluster);
        state.fleet.cursor = row;
    } else {
        let cluster = Selection::of(state).cluster;
        if cluster == state.active {
            return;
        }
        let row = (state.active, state.fleet.cursor.replace(FleetRowId::Cluster));
        state.fleet.below.get_or_insert(row);
        activate(state, cluster);
    }
    refresh(state);
}

/// Shows all clusters, or only that of the selected row.
pub(super) fn toggle_all(state: &mut State) {
    let fleet = &mut state.fleet;
    fleet.all_clusters = !fleet.all_clusters;
    fleet.pane = FocusedPane::Services;
    all_lists(fleet).for_each(|list| list.was_entered = false);
    if fleet.cursor == Some(FleetRowId::Cluster) {
        fleet.cursor = None;
    }
    rebuild(state);
}

/// Shows all clusters as one flat list, or cluster by cluster. The cursor stays on what is wrong, else moves to the worst.
pub(super) fn toggle_flat(state: &mut State) {
    let fleet = &mut state.fleet;
    fleet.flat = !fleet.is_flat();
    fleet.all_clusters = true;
    fleet.pane = FocusedPane::Services;
    for list in all_lists(fleet) {
        (list.was_entered, list.folds.cluster) = (false, None);
    }
    if !state.row().is_some_and(|row| row.service().is_some() && row.is_trouble()) {
        state.fleet.cursor = None;
    }
    rebuild(state);
}

fn all_lists(fleet: &mut FleetState) -> impl Iterator<Item = &mut ClusterList> {
    fleet.other_lists.values_mut().chain([&mut fleet.list])
}

/// Rebuilds the rows of all lists on the screen, after a change of the filter, of the order or of the layout.
pub(crate) fn rebuild(state: &mut State) {
    all_lists(&mut state.fleet).for_each(|list| list.is_current = false);
    refresh(state);
}

/// Rebuilds the rows of the active cluster, after a change of its folds.
pub(crate) fn rebuild_active(state: &mut State) {
    state.fleet.list.is_current = false;
    refresh(state);
}

/// Rebuilds the rows that are out of date, and puts the clusters in order.
pub(crate) fn refresh(state: &mut State) {
    if state.fleet.pane == FocusedPane::Nodes {
        hold_node(state);
    }
    let room = ListRoom::of(state);
    if room != state.fleet.room {
        state.fleet.room = room;
        all_lists(&mut state.fleet).for_each(|list| list.is_current = false);
    }
    let (at, place) = (state.fleet.index(), place(state));
    let selected = state.row().and_then(name_of);
    let is_deleted = state.fleet.cursor.as_ref().and_then(FleetRowId::service);
    let is_deleted = is_deleted.is_some_and(|id| !state.world().services.contains_key(id));
    let all = state.clusters.iter().map(|(cluster, _)| cluster);
    let clusters: Vec<_> = all.filter(|one| state.fleet.all_clusters || *one == state.active).collect();
    for cluster in clusters.iter().copied() {
        if state.fleet.list_of(cluster, state.active).is_some_and(|list| list.is_current) {
            continue;
        }
        let in_view = groups_in_view(state, cluster);
        let mut cache = std::mem::take(&mut state.fleet.list_mut(cluster, state.active).cache);
        cache.begin(state.now, state.fleet.is_flat(), state.fleet.is_awaited, in_view);
        let cache = RefCell::new(cache);
        let (rows, summary) = build(state, cluster, &cache);
        let is_inside = cluster == state.active && !matches!(state.fleet.cursor, None | Some(FleetRowId::Cluster));
        let list = state.fleet.list_mut(cluster, state.active);
        list.cache = cache.into_inner();
        let is_current = !list.cache.is_behind();
        (list.rows, list.summary, list.is_current, list.is_counted) = (rows.into(), summary, is_current, is_current);
        list.was_entered |= is_inside;
    }
    let fleet = &mut state.fleet;
    let found = fleet.cursor.as_ref().map(|id| fleet.list.rows.place_of(id, fleet.at));
    let is_gone = found == Some(None);
    fleet.at = found.flatten().unwrap_or(fleet.at);
    if is_gone {
        fleet.gone = selected.map(|name| GoneRow { name, at: state.now });
        fleet.cursor = fleet.list.rows.get(at).or(fleet.list.rows.last()).map(FleetRow::id);
    }
    arrange(state, clusters);
    if is_gone && state.fleet.is_flat() && state.screens.is_empty() {
        if is_deleted {
            // The next row can be of another cluster, and the next key was meant for the service that was deleted just now.
            state.fleet.cursor = Some(FleetRowId::Cluster);
        } else {
            select(state, place.min(rows(state).count().saturating_sub(1)));
        }
    }
}

/// Builds the rows of a cluster; if all clusters are listed, with a heading above them.
fn build(state: &State, cluster: ClusterId, cache: &RefCell<RowCache>) -> (Vec<FleetRow>, FleetSummary) {
    let (fleet, one) = (&state.fleet, &state.clusters[cluster]);
    let (none, list) = (Folds::default(), fleet.list_of(cluster, state.active));
    let cursor = fleet.cursor.as_ref().filter(|_| cluster == state.active);
    let view = FleetRowsInput {
        world: &one.world,
        facts: &one.facts,
        cache,
        folds: list.map_or(&none, |list| &list.folds),
        filter: &fleet.filter,
        order: fleet.order,
        kept: cursor,
        flat: fleet.is_flat().then(|| one.title()),
        page: fleet.room.page,
        now: state.now,
    };
    let (mut rows, summary) = match list {
        Some(list) if list.is_counted => (rows::build(&view), list.summary.clone()),
        _ => rows::build_with_summary(&view),
    };
    if !fleet.all_clusters {
        return (rows, summary);
    }
    if !fleet.filter.passes_cluster(one.names()) {
        rows.clear();
    }
    if fleet.flat {
        return (with_flat_heading(state, cluster, rows, &view), summary);
    }
    let needs_attention = matches!(one.world.link, ConnectionState::Lost { .. })
        || one.world.troubled() > 0
        || rows.iter().any(FleetRow::is_trouble);
    let is_open = || {
        let was_entered = list.is_some_and(|list| list.was_entered);
        let is_inside = cursor.is_some_and(|id| *id != FleetRowId::Cluster);
        needs_attention || fleet.room.fits_all || !fleet.filter.is_empty() || was_entered || is_inside
    };
    let open = view.folds.cluster.map_or_else(is_open, |fold| fold == Fold::Open);
    let heading = ClusterRow { cluster, open, needs_attention, services: rows.iter().map(FleetRow::services).sum() };
    if !open {
        rows.clear();
    }
    rows.insert(0, FleetRow::Cluster(heading));
    (rows, summary)
}

/// Adds the heading of a cluster to its rows of a flat list: below those that need an operator, above its other services.
fn with_flat_heading(
    state: &State,
    cluster: ClusterId,
    mut rows: Vec<FleetRow>,
    view: &FleetRowsInput<'_>,
) -> Vec<FleetRow> {
    let is_filtered = !view.filter.is_empty();
    let open = view.folds.cluster == Some(Fold::Open) && !is_filtered;
    let at = rows.iter().position(|row| open && !row.is_trouble()).unwrap_or(rows.len());
    let services = rows.iter().filter(|row| row.service().is_some()).count();
    let services =
        if is_filtered { services } else { view.world.services.len() + view.world.count(HealthState::Missing) };
    let is_down = |node: &Node| node.state == NodeState::Down;
    let needs_attention = problem(state, cluster).is_some() || view.world.nodes.values().any(is_down);
    rows.insert(at, FleetRow::Cluster(ClusterRow { cluster, open, needs_attention, services }));
    rows
}

/// Puts the clusters in order: those that need attention first. With a filter, a cluster without a match is left out, unless
/// it does not answer: nobody knows what runs there.
fn arrange(state: &mut State, mut clusters: Vec<ClusterId>) {
    let heading = |cluster: &ClusterId| {
        let rows = &state.fleet.list_of(*cluster, state.active)?.rows;
        rows.iter().find_map(|row| if let FleetRow::Cluster(row) = row { Some(row) } else { None })
    };
    clusters.retain(|cluster| {
        let one = &state.clusters[*cluster];
        let may_match = one.world.link != ConnectionState::Live || heading(cluster).is_none_or(|row| row.services > 0);
        state.fleet.filter.is_empty() || (may_match && state.fleet.filter.passes_cluster(one.names()))
    });
    clusters.sort_by_key(|cluster| !heading(cluster).is_some_and(|row| row.needs_attention));
    state.fleet.parts = parts(state, &clusters);
    state.fleet.listed = clusters;
    if state.fleet.cursor.is_none() && state.screens.is_empty() {
        let first = first_choice(&rows(state).map(|(_, row)| row), &state.fleet.filter);
        let cluster = rows(state).nth(first).map(|(cluster, _)| cluster);
        activate(state, cluster.unwrap_or(state.active));
    }
    if !state.fleet.listed.contains(&state.active) {
        state.fleet.listed.insert(0, state.active);
        state.fleet.parts = parts(state, &state.fleet.listed);
    }
}

/// Returns the parts of the lists of these clusters, from top to bottom.
fn parts(state: &State, clusters: &[ClusterId]) -> Vec<ListPart> {
    if state.fleet.is_flat() {
        return list_parts::flat(state, clusters);
    }
    clusters.iter().copied().map(ListPart::whole).collect()
}
