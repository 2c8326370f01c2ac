//! Keeps the service list of each cluster, and joins those lists on the fleet screen.
//!
//! The screen shows either the active cluster or all clusters. All clusters appear one below the other, or as one
//! *flat* list that mixes their services. Start reading at `refresh`.
//!
//! Each cluster has its own rows, folds and marks. The cluster of the selected row is the *active* cluster. The header,
//! the nodes, the details and every key refer to the active cluster, no matter which clusters are listed.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;

use pinnace_core::planner::check::running_image_checks::is_concerned;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{GroupKey, HealthState, Node, NodeState, Service};
use pinnace_core::time::Time;
use pinnace_core::world::ConnectionState;

use crate::model::Model;
use crate::model::banner::problem;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::screens::fleet::rows::group::RowCache;
use crate::screens::fleet::rows::list_rows::{ListRows, RowTotals};
use crate::screens::fleet::rows::{self, ClusterRow, FleetRow, FleetRowId, FleetRowsInput, Fold, Folds};
use crate::screens::fleet::{FleetState, FocusedPane, first_choice, hold_node, page};

/// The ids of the marked services and nodes.
///
/// Marks survive folding, filtering and sorting. A mark also survives the deletion of its service or node. Otherwise
/// the last mark could vanish, and the next key would unexpectedly act on the row under the cursor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    pub services: BTreeSet<ServiceId>,
    pub nodes: BTreeSet<NodeId>,
}

impl Marks {
    pub(crate) fn is_empty(&self) -> bool {
        self.services.is_empty() && self.nodes.is_empty()
    }
}

/// The rows of one cluster, together with the operator's folds and marks.
#[derive(Clone, Debug, Default)]
pub struct ClusterList {
    pub rows: ListRows,

    pub folds: Folds,
    pub marks: Marks,
    cache: RowCache,
    /// True if nothing changed since the rows were built.
    is_current: bool,
    /// True if the list of drifted services (those that do not run their pinned image) is up to date.
    is_counted: bool,
    /// True if the cursor has been on one of the cluster's rows. The cluster then stays unfolded, so that other rows do
    /// not move.
    was_entered: bool,
}

impl ClusterList {
    /// Returns how many service rows have been built so far. A row counts again each time it is rebuilt.
    pub fn rows_built(&self) -> usize {
        self.cache.built()
    }
}

/// The screen space that the lists of the shown clusters share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListRoom {
    /// The number of lines available to each cluster.
    page: usize,
    /// True if all services of all clusters fit on the page.
    fits_all: bool,
}

/// The minimum number of lines for a cluster that needs attention.
const LEAST: usize = 4;

impl ListRoom {
    /// Divides the page among the clusters that need attention. Other clusters only need a line for their heading.
    fn of(model: &Model, fleet: &FleetState) -> Self {
        let page = page(model);
        if !model.all_clusters {
            return Self { page, fits_all: true };
        }
        let all = || model.clusters.iter().map(|(_, cluster_state)| cluster_state);
        if fleet.flat {
            return Self { page, fits_all: false };
        }
        // A service that needs attention takes an extra line.
        let lines = |cluster: &ClusterState| {
            1 + cluster.world.groups().count() + cluster.world.services.len() + cluster.needing_attention()
        };
        let lines: usize = all().map(lines).sum();
        if lines <= page {
            return Self { page, fits_all: true };
        }
        let unhealthy = all().filter(|cluster| cluster.needing_attention() > 0).count().max(1);
        let left = page.saturating_sub(model.clusters.count());
        Self { page: (left / unhealthy).max(LEAST), fits_all: false }
    }
}

impl FleetState {
    /// Returns the rows, folds and marks of a cluster, or `None` if the cluster was never shown.
    pub(crate) fn list_of(&self, cluster: ClusterId, active: ClusterId) -> Option<&ClusterList> {
        if cluster == active { Some(&self.list) } else { self.other_lists.get(&cluster) }
    }

    pub(crate) fn list_mut(&mut self, cluster: ClusterId, active: ClusterId) -> &mut ClusterList {
        if cluster == active { &mut self.list } else { self.other_lists.entry(cluster).or_default() }
    }
}

/// Iterates over the shown clusters and their lists, from top to bottom.
pub(crate) fn lists<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a ClusterList)> + Clone {
    fleet.listed.iter().filter_map(|cluster| Some((*cluster, fleet.list_of(*cluster, model.active)?)))
}

/// Iterates over the parts of the combined list from top to bottom. Each item has a cluster, that cluster's list, and a
/// range of row indexes.
pub(crate) fn placed_parts<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a ClusterList, std::ops::Range<usize>)> + Clone {
    fleet.parts.iter().filter_map(|part| {
        let list = fleet.list_of(part.cluster, model.active)?;
        let end = part.rows.end.min(list.rows.len());
        Some((part.cluster, list, part.rows.start.min(end)..end))
    })
}

/// Iterates over the rows of all shown clusters from top to bottom, including rows that are scrolled out of view.
pub(crate) fn rows<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a FleetRow)> + Clone {
    placed_parts(model, fleet).flat_map(|(cluster, list, places)| {
        list.rows.get(places).unwrap_or_default().iter().map(move |row| (cluster, row))
    })
}

/// Returns the index of the selected row in the combined list of all shown clusters.
pub(crate) fn place(model: &Model, fleet: &FleetState) -> usize {
    let (selected, mut above) = (fleet.index(), 0);
    for (cluster, _, places) in placed_parts(model, fleet) {
        if cluster == model.active && places.contains(&selected) {
            return above + selected - places.start;
        }
        above += places.len();
    }
    above
}

/// Selects the row at an index of the combined list, and makes the row's cluster the active cluster.
pub(crate) fn select(model: &mut Model, fleet: &mut FleetState, place: usize) {
    let mut left = place;
    let found = placed_parts(model, fleet).find_map(|(cluster, list, places)| {
        let at = places.start + left;
        left = left.saturating_sub(places.len());
        let row = list.rows[..places.end].get(at)?;
        Some((cluster, at, row.id()))
    });
    if let Some((cluster, at, id)) = found {
        activate(model, fleet, cluster);
        (fleet.cursor, fleet.at) = (Some(id), at);
    }
}

/// Makes a cluster the active cluster, and swaps in its rows, folds and marks.
pub(crate) fn activate(model: &mut Model, fleet: &mut FleetState, cluster: ClusterId) {
    if cluster == model.active {
        return;
    }
    let list = fleet.other_lists.remove(&cluster).unwrap_or_default();
    fleet.other_lists.insert(model.active, std::mem::replace(&mut fleet.list, list));
    (fleet.node, fleet.node_id) = (0, None);
    model.active = cluster;
}

/// Keeps the active cluster in step with a screen that is open on top of the fleet screen. `shown` is that screen's
/// cluster. Pass `None` once no such screen is open, to restore the earlier cluster and row.
pub(crate) fn follow_screen(model: &mut Model, fleet: &mut FleetState, shown: Option<ClusterId>) {
    if let Some(cluster) = shown {
        if cluster == model.active {
            return;
        }
        let row = (model.active, fleet.cursor.replace(FleetRowId::Cluster));
        fleet.below.get_or_insert(row);
        activate(model, fleet, cluster);
    } else {
        let Some((cluster, row)) = fleet.below.take() else { return };
        activate(model, fleet, cluster);
        fleet.cursor = row;
    }
    refresh(model, fleet);
}

/// Switches between showing all clusters and showing only the selected row's cluster.
pub(super) fn toggle_all(model: &mut Model, fleet: &mut FleetState) {
    model.all_clusters = !model.all_clusters;
    fleet.pane = FocusedPane::Services;
    all_lists(fleet).for_each(|list| list.was_entered = false);
    if fleet.cursor == Some(FleetRowId::Cluster) {
        fleet.cursor = None;
    }
    rebuild(model, fleet);
}

/// Switches between one flat list of all clusters and one list per cluster. The cursor stays on a service that needs
/// attention, and otherwise moves to the worst problem.
pub(super) fn toggle_flat(model: &mut Model, fleet: &mut FleetState) {
    fleet.flat = !fleet.is_flat(model);
    model.all_clusters = true;
    fleet.pane = FocusedPane::Services;
    for list in all_lists(fleet) {
        (list.was_entered, list.folds.cluster) = (false, None);
    }
    if !fleet.row().is_some_and(|row| row.service().is_some() && row.is_trouble()) {
        fleet.cursor = None;
    }
    rebuild(model, fleet);
}

fn all_lists(fleet: &mut FleetState) -> impl Iterator<Item = &mut ClusterList> {
    fleet.other_lists.values_mut().chain([&mut fleet.list])
}

/// Rebuilds the rows of all lists on the screen, after a change of the filter, of the order or of the layout.
pub(crate) fn rebuild(model: &mut Model, fleet: &mut FleetState) {
    all_lists(fleet).for_each(|list| list.is_current = false);
    refresh(model, fleet);
}

/// Rebuilds the rows of the active cluster, after a change of its folds.
pub(crate) fn rebuild_active(model: &mut Model, fleet: &mut FleetState) {
    fleet.list.is_current = false;
    refresh(model, fleet);
}

/// Rebuilds the rows that are out of date, and puts the clusters in order.
pub(crate) fn refresh(model: &mut Model, fleet: &mut FleetState) {
    if fleet.pane == FocusedPane::Nodes {
        hold_node(model, fleet);
    }
    let room = ListRoom::of(model, fleet);
    if room != fleet.room {
        fleet.room = room;
        all_lists(fleet).for_each(|list| list.is_current = false);
    }
    let (at, place) = (fleet.index(), place(model, fleet));
    let selected = fleet.row().and_then(name_of);
    let is_deleted = fleet.cursor.as_ref().and_then(FleetRowId::service);
    let is_deleted = is_deleted.is_some_and(|id| !model.world().services.contains_key(id));
    let all = model.clusters.iter().map(|(cluster, _)| cluster);
    let clusters: Vec<_> = all.filter(|cluster| model.all_clusters || *cluster == model.active).collect();
    for cluster in clusters.iter().copied() {
        if fleet.list_of(cluster, model.active).is_some_and(|list| list.is_current) {
            continue;
        }
        let in_view = groups_in_view(model, fleet, cluster);
        let mut cache = std::mem::take(&mut fleet.list_mut(cluster, model.active).cache);
        cache.begin(model.now, fleet.is_flat(model), fleet.is_awaited, in_view);
        let cache = RefCell::new(cache);
        let (rows, drifted) = build(model, fleet, cluster, &cache);
        let is_inside = cluster == model.active && !matches!(fleet.cursor, None | Some(FleetRowId::Cluster));
        let list = fleet.list_mut(cluster, model.active);
        list.cache = cache.into_inner();
        let is_current = !list.cache.is_behind();
        (list.rows, list.is_current, list.is_counted) = (rows.into(), is_current, is_current);
        list.was_entered |= is_inside;
        if let Some(drifted) = drifted {
            model.clusters[cluster].drifted = drifted;
        }
    }
    let found = fleet.cursor.as_ref().map(|id| fleet.list.rows.place_of(id, fleet.at));
    let is_gone = found == Some(None);
    fleet.at = found.flatten().unwrap_or(fleet.at);
    if is_gone {
        fleet.gone = selected.map(|name| GoneRow { name, at: model.now });
        fleet.cursor = fleet.list.rows.get(at).or(fleet.list.rows.last()).map(FleetRow::id);
    }
    arrange(model, fleet, clusters);
    if is_gone && fleet.is_flat(model) && model.is_on_main_screen() {
        if is_deleted {
            // The next row may be in another cluster, and the next key press may still be meant for the deleted
            // service.
            fleet.cursor = Some(FleetRowId::Cluster);
        } else {
            select(model, fleet, place.min(rows(model, fleet).count().saturating_sub(1)));
        }
    }
}

/// Builds the rows of a cluster, with a heading if all clusters are shown. Also returns the drifted services and their
/// pinned images, if those had to be recomputed.
fn build(
    model: &Model,
    fleet: &FleetState,
    cluster: ClusterId,
    cache: &RefCell<RowCache>,
) -> (Vec<FleetRow>, Option<BTreeMap<ServiceId, String>>) {
    let cluster_state = &model.clusters[cluster];
    let (none, list) = (Folds::default(), fleet.list_of(cluster, model.active));
    let cursor = if cluster == model.active { fleet.cursor.as_ref() } else { None };
    let view = FleetRowsInput {
        world: &cluster_state.world,
        facts: &cluster_state.facts,
        cache,
        folds: list.map_or(&none, |list| &list.folds),
        filter: &fleet.filter,
        order: fleet.order,
        kept: cursor,
        flat: fleet.is_flat(model).then(|| cluster_state.title()),
        page: fleet.room.page,
        now: model.now,
    };
    let (mut rows, drifted) = match list {
        Some(list) if list.is_counted => (rows::build(&view), None),
        _ => {
            let (rows, drifted) = rows::build_with_drift(&view);
            (rows, Some(drifted))
        }
    };
    if !model.all_clusters {
        return (rows, drifted);
    }
    if !fleet.filter.passes_cluster(cluster_state.names()) {
        rows.clear();
    }
    if fleet.flat {
        return (with_flat_heading(model, cluster, rows, &view), drifted);
    }
    let needs_attention = matches!(cluster_state.world.link, ConnectionState::Lost { .. })
        || cluster_state.needing_attention() > 0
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
    (rows, drifted)
}

/// Inserts a cluster's heading into its rows for a flat list: below the rows that need attention, and above the other
/// services.
fn with_flat_heading(
    model: &Model,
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
    let needs_attention = problem(model, cluster).is_some() || view.world.nodes.values().any(is_down);
    rows.insert(at, FleetRow::Cluster(ClusterRow { cluster, open, needs_attention, services }));
    rows
}

/// Orders the clusters, with those that need attention first. A filter hides the clusters without a match, except for
/// unreachable clusters, whose services are unknown.
fn arrange(model: &mut Model, fleet: &mut FleetState, mut clusters: Vec<ClusterId>) {
    let heading = |cluster: &ClusterId| {
        let rows = &fleet.list_of(*cluster, model.active)?.rows;
        rows.iter().find_map(|row| if let FleetRow::Cluster(row) = row { Some(row) } else { None })
    };
    clusters.retain(|cluster| {
        let cluster_state = &model.clusters[*cluster];
        let may_match =
            cluster_state.world.link != ConnectionState::Live || heading(cluster).is_none_or(|row| row.services > 0);
        fleet.filter.is_empty() || (may_match && fleet.filter.passes_cluster(cluster_state.names()))
    });
    clusters.sort_by_key(|cluster| !heading(cluster).is_some_and(|row| row.needs_attention));
    fleet.parts = parts(model, fleet, &clusters);
    fleet.listed = clusters;
    if fleet.cursor.is_none() && model.is_on_main_screen() {
        let first = first_choice(&rows(model, fleet).map(|(_, row)| row), &fleet.filter);
        let cluster = rows(model, fleet).nth(first).map(|(cluster, _)| cluster);
        activate(model, fleet, cluster.unwrap_or(model.active));
    }
    if !fleet.listed.contains(&model.active) {
        fleet.listed.insert(0, model.active);
        fleet.parts = parts(model, fleet, &fleet.listed);
    }
}

/// Returns the row ranges that make up the combined list of these clusters, from top to bottom.
fn parts(model: &Model, fleet: &FleetState, clusters: &[ClusterId]) -> Vec<ListPart> {
    if fleet.is_flat(model) {
        return flat_parts(model, fleet, clusters);
    }
    clusters.iter().map(|&cluster| ListPart { cluster, rows: 0..usize::MAX }).collect()
}

/// The number of rows at which rebuilding the list delays a key press noticeably.
const LONG: usize = 500;

/// Marks all rows of a cluster as out of date. Returns true if the cluster is shown.
pub(crate) fn outdate(model: &Model, fleet: &mut FleetState, cluster: ClusterId) -> bool {
    fleet.list_mut(cluster, model.active).cache.outdate_all();
    outdate_groups(model, fleet, cluster, &BTreeSet::new())
}

/// Marks the rows of some groups, and the cluster's row order, as out of date. Returns true if the cluster is shown.
pub(crate) fn outdate_groups(
    model: &Model,
    fleet: &mut FleetState,
    cluster: ClusterId,
    groups: &BTreeSet<GroupKey>,
) -> bool {
    let world = &model.clusters[cluster].world;
    let list = fleet.list_mut(cluster, model.active);
    (list.is_current, list.is_counted) = (false, false);
    for group in groups {
        list.cache.outdate(group, world.member_ids(group));
    }
    model.all_clusters || cluster == model.active
}

/// Marks the rows that use these images as out of date, after a registry has answered. Returns true if the cluster is
/// shown.
pub(crate) fn outdate_images<'a>(
    model: &Model,
    fleet: &mut FleetState,
    cluster: ClusterId,
    references: impl IntoIterator<Item = &'a str>,
) -> bool {
    let ClusterState { world, facts, .. } = &model.clusters[cluster];
    let answered: Vec<ImageRef> = references.into_iter().filter_map(|text| ImageRef::parse(text).ok()).collect();
    // Many services run the same image.
    let mut known: BTreeMap<&str, bool> = BTreeMap::new();
    let mut is_old = |image| {
        *known.entry(image).or_insert_with(|| answered.iter().any(|answered| is_concerned(image, answered, facts)))
    };
    let failed = |service: &Service| world.health(&service.id)?.error.as_ref().map(|error| error.image.as_str());
    let old =
        world.services.values().filter(|service| is_old(service.image()) || failed(service).is_some_and(&mut is_old));
    let old: Vec<_> = old.map(|service| (GroupKey::of(service), service.id.clone())).collect();
    let list = fleet.list_mut(cluster, model.active);
    for (group, id) in &old {
        list.cache.outdate(group, [id]);
    }
    outdate_groups(model, fleet, cluster, &BTreeSet::new())
}

/// Marks the order and the heights of all rows as out of date, because time has passed or the layout has changed.
pub(crate) fn outdate_all(fleet: &mut FleetState) {
    for list in all_lists(fleet) {
        (list.is_current, list.is_counted) = (false, false);
    }
}

/// Returns the groups of a cluster that have a row on the screen.
pub(crate) fn groups_in_view(model: &Model, fleet: &FleetState, cluster: ClusterId) -> HashSet<GroupKey> {
    let top = fleet.top;
    let shown = rows_on(model, fleet, top..top + page(model));
    shown.into_iter().filter(|row| row.cluster == cluster).filter_map(|row| row.row.group().cloned()).collect()
}

/// True if some rows are still out of date, because too many changed at once.
pub(crate) fn is_behind(model: &Model, fleet: &FleetState) -> bool {
    lists(model, fleet).any(|(_, list)| list.cache.is_behind())
}

/// True if a visible row is out of date.
pub(crate) fn shows_old_rows(model: &Model, fleet: &FleetState) -> bool {
    lists(model, fleet)
        .any(|(cluster, list)| groups_in_view(model, fleet, cluster).iter().any(|group| list.cache.is_old(group)))
}

/// True if rebuilding the rows can wait until after the next frame, because the list is long and only off-screen groups
/// have changed. Always false with a filter, because the cache then cannot tell which groups are off the screen.
pub(crate) fn can_wait(model: &Model, fleet: &FleetState) -> bool {
    lists(model, fleet).map(|(_, list)| list.rows.len()).sum::<usize>() >= LONG
        && fleet.filter.is_empty()
        && ListRoom::of(model, fleet) == fleet.room
        && !shows_old_rows(model, fleet)
}

/// A run of consecutive rows from one cluster in the combined list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ListPart {
    pub(crate) cluster: ClusterId,
    /// The indexes into the cluster's own list. The range may extend past the last row.
    rows: Range<usize>,
}

/// True if the cluster should be connected, but its connection is lost or its first data has not arrived.
fn is_unknown(cluster_state: &ClusterState) -> bool {
    match cluster_state.world.link {
        ConnectionState::Lost { .. } => true,
        ConnectionState::Closed => false,
        ConnectionState::Connecting | ConnectionState::Live => !cluster_state.world.has_nodes_and_services(),
    }
}

/// Arranges a flat list: first the headings of clusters without current data, then the services of all clusters, then
/// the other headings.
pub(crate) fn flat_parts(model: &Model, fleet: &FleetState, clusters: &[ClusterId]) -> Vec<ListPart> {
    let (mut unknown, mut services, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for cluster in clusters {
        let Some(list) = fleet.list_of(*cluster, model.active) else { continue };
        let heading = list.rows.iter().position(|row| matches!(row, FleetRow::Cluster(_))).unwrap_or(list.rows.len());
        services.extend(list.rows.iter().take(heading).enumerate().map(|(at, row)| (*cluster, at, row)));
        let part = ListPart { cluster: *cluster, rows: heading..usize::MAX };
        if is_unknown(&model.clusters[*cluster]) { &mut unknown } else { &mut others }.push(part);
    }
    services.sort_by_cached_key(|(.., row)| fleet.order.in_flat_list(row));
    let services = services.into_iter().map(|(cluster, at, _)| ListPart { cluster, rows: at..at + 1 });
    unknown.into_iter().chain(services).chain(others).collect()
}

/// A row with its index and its first line number in the combined list of all shown clusters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlacedRow<'a> {
    pub place: usize,
    pub line: usize,
    pub cluster: ClusterId,
    pub row: &'a FleetRow,
}

/// Returns the rows that overlap a range of lines, from top to bottom, without visiting the other rows.
pub(crate) fn rows_on<'a>(model: &'a Model, fleet: &'a FleetState, lines: Range<usize>) -> Vec<PlacedRow<'a>> {
    let (mut found, mut place, mut line) = (Vec::new(), 0, 0);
    for (cluster, list, places) in placed_parts(model, fleet) {
        let end = line + list.rows.totals(places.clone()).lines;
        if line >= lines.end {
            break;
        }
        if end > lines.start {
            let first = list.rows.at_line(places.start, lines.start.saturating_sub(line));
            let mut below = line + list.rows.totals(places.start..first).lines;
            for (at, row) in list.rows.iter().enumerate().take(places.end).skip(first) {
                if below >= lines.end {
                    break;
                }
                found.push(PlacedRow { place: place + at - places.start, line: below, cluster, row });
                below += row.lines();
            }
        }
        (place, line) = (place + places.len(), end);
    }
    found
}

/// Returns the totals of the rows from index `start` onwards, in the combined list of all shown clusters.
pub(crate) fn totals_from(model: &Model, fleet: &FleetState, start: usize) -> RowTotals {
    let (mut sum, mut place) = (RowTotals::default(), 0);
    for (_, list, places) in placed_parts(model, fleet) {
        let first = places.start + start.saturating_sub(place).min(places.len());
        sum += list.rows.totals(first..places.end);
        place += places.len();
    }
    sum
}

/// A row that disappeared while the cursor was on it.
#[derive(Clone, Debug)]
pub(crate) struct GoneRow {
    pub name: String,
    pub at: Time,
}

/// Returns the name of a row's service or group. Returns `None` for other rows, because no action changes them.
pub(crate) fn name_of(row: &FleetRow) -> Option<String> {
    row.service().map(|row| row.name.clone()).or_else(|| row.group().map(|group| group.name.clone()))
}

/// True if it is not known whether the row's service matches the filter, because the image's contents are unknown.
pub(crate) fn is_undecided(model: &Model, fleet: &FleetState, cluster: ClusterId, row: &FleetRow) -> bool {
    let filter = &fleet.filter;
    let facts = &model.clusters[cluster].facts;
    filter.searches_images() && row.service().is_some_and(|row| filter.open_queries(&row.image, facts).1)
}

/// Counts the rows for which the filter's result is unknown. Only filters on image contents have such rows, so other
/// filters skip the scan.
pub(crate) fn count_undecided<'a>(
    model: &Model,
    fleet: &FleetState,
    rows: impl Iterator<Item = (ClusterId, &'a FleetRow)>,
) -> usize {
    if !fleet.filter.searches_images() {
        return 0;
    }
    rows.filter(|(cluster, row)| is_undecided(model, fleet, *cluster, row)).count()
}
