//! The lists of the fleet: that of the active cluster, or those of all clusters, one below the other or as one flat list.
//!
//! Each cluster has its own rows, folds and marks. The cluster of the selected row is the active one: the header, the nodes,
//! the details and every key are about it, whichever clusters are listed.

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

/// The marked services and nodes, by their ids: the marks stay while rows are folded, filtered or sorted. They also stay when their
/// service or node is deleted: without them, the next key would act on the row under the cursor, which nobody meant.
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

/// The rows of a cluster, with what the operator chose for them.
#[derive(Clone, Debug, Default)]
pub struct ClusterList {
    /// The rows; rebuilt after every change of what they are built from.
    pub rows: ListRows,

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
    /// The lines for a cluster.
    page: usize,
    /// True if all services of all clusters fit on the page.
    fits_all: bool,
}

/// The least lines for a cluster.
const LEAST: usize = 4;

impl ListRoom {
    /// Divides the page among the clusters in trouble; the others need only their heading.
    fn of(model: &Model, fleet: &FleetState) -> Self {
        let page = page(model);
        if !model.all_clusters {
            return Self { page, fits_all: true };
        }
        let all = || model.clusters.iter().map(|(_, one)| one);
        if fleet.flat {
            return Self { page, fits_all: false };
        }
        // A service in trouble has a line below it.
        let lines = |cluster: &ClusterState| {
            1 + cluster.world.groups().count() + cluster.world.services.len() + cluster.needing_attention()
        };
        let lines: usize = all().map(lines).sum();
        if lines <= page {
            return Self { page, fits_all: true };
        }
        let troubled = all().filter(|cluster| cluster.needing_attention() > 0).count().max(1);
        let left = page.saturating_sub(model.clusters.count());
        Self { page: (left / troubled).max(LEAST), fits_all: false }
    }
}

impl FleetState {
    /// Returns the list of a cluster; `None` if it was never listed.
    pub(crate) fn list_of(&self, cluster: ClusterId, active: ClusterId) -> Option<&ClusterList> {
        if cluster == active { Some(&self.list) } else { self.other_lists.get(&cluster) }
    }

    pub(crate) fn list_mut(&mut self, cluster: ClusterId, active: ClusterId) -> &mut ClusterList {
        if cluster == active { &mut self.list } else { self.other_lists.entry(cluster).or_default() }
    }
}

/// Iterates over the lists on the screen, from top to bottom.
pub(crate) fn lists<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a ClusterList)> + Clone {
    fleet.listed.iter().filter_map(|cluster| Some((*cluster, fleet.list_of(*cluster, model.active)?)))
}

/// Iterates over the parts of the lists on the screen, from top to bottom, each with its cluster and the places of its rows.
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

/// Iterates over the rows on the screen, from top to bottom, each with its cluster.
pub(crate) fn rows<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a FleetRow)> + Clone {
    placed_parts(model, fleet).flat_map(|(cluster, list, places)| {
        list.rows.get(places).unwrap_or_default().iter().map(move |row| (cluster, row))
    })
}

/// Returns the place of the selected row among the rows on the screen.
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

/// Selects the row at a place among the rows on the screen.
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

/// Makes a cluster the active one, with its own list.
pub(crate) fn activate(model: &mut Model, fleet: &mut FleetState, cluster: ClusterId) {
    if cluster == model.active {
        return;
    }
    let list = fleet.other_lists.remove(&cluster).unwrap_or_default();
    fleet.other_lists.insert(model.active, std::mem::replace(&mut fleet.list, list));
    (fleet.node, fleet.node_id) = (0, None);
    model.active = cluster;
}

/// Makes the cluster that a screen over the fleet shows the active one. Once no screen is open over the fleet, the row
/// is selected again that was selected before.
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

/// Shows all clusters, or only that of the selected row.
pub(super) fn toggle_all(model: &mut Model, fleet: &mut FleetState) {
    model.all_clusters = !model.all_clusters;
    fleet.pane = FocusedPane::Services;
    all_lists(fleet).for_each(|list| list.was_entered = false);
    if fleet.cursor == Some(FleetRowId::Cluster) {
        fleet.cursor = None;
    }
    rebuild(model, fleet);
}

/// Shows all clusters as one flat list, or cluster by cluster. The cursor stays on what is wrong, else moves to the worst.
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
    if is_gone && fleet.is_flat(model) && model.is_at_home() {
        if is_deleted {
            // The next row can be of another cluster, and the next key was meant for the service that was deleted just now.
            fleet.cursor = Some(FleetRowId::Cluster);
        } else {
            select(model, fleet, place.min(rows(model, fleet).count().saturating_sub(1)));
        }
    }
}

/// Builds the rows of a cluster; if all clusters are listed, with a heading above them. Also returns its drift, if that had to be
/// worked out again.
fn build(
    model: &Model,
    fleet: &FleetState,
    cluster: ClusterId,
    cache: &RefCell<RowCache>,
) -> (Vec<FleetRow>, Option<BTreeMap<ServiceId, String>>) {
    let one = &model.clusters[cluster];
    let (none, list) = (Folds::default(), fleet.list_of(cluster, model.active));
    let cursor = if cluster == model.active { fleet.cursor.as_ref() } else { None };
    let view = FleetRowsInput {
        world: &one.world,
        facts: &one.facts,
        cache,
        folds: list.map_or(&none, |list| &list.folds),
        filter: &fleet.filter,
        order: fleet.order,
        kept: cursor,
        flat: fleet.is_flat(model).then(|| one.title()),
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
    if !fleet.filter.passes_cluster(one.names()) {
        rows.clear();
    }
    if fleet.flat {
        return (with_flat_heading(model, cluster, rows, &view), drifted);
    }
    let needs_attention = matches!(one.world.link, ConnectionState::Lost { .. })
        || one.needing_attention() > 0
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

/// Adds the heading of a cluster to its rows of a flat list: below those that need an operator, above its other services.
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

/// Puts the clusters in order: those that need attention first. With a filter, a cluster without a match is left out, unless
/// it does not answer: nobody knows what runs there.
fn arrange(model: &mut Model, fleet: &mut FleetState, mut clusters: Vec<ClusterId>) {
    let heading = |cluster: &ClusterId| {
        let rows = &fleet.list_of(*cluster, model.active)?.rows;
        rows.iter().find_map(|row| if let FleetRow::Cluster(row) = row { Some(row) } else { None })
    };
    clusters.retain(|cluster| {
        let one = &model.clusters[*cluster];
        let may_match = one.world.link != ConnectionState::Live || heading(cluster).is_none_or(|row| row.services > 0);
        fleet.filter.is_empty() || (may_match && fleet.filter.passes_cluster(one.names()))
    });
    clusters.sort_by_key(|cluster| !heading(cluster).is_some_and(|row| row.needs_attention));
    fleet.parts = parts(model, fleet, &clusters);
    fleet.listed = clusters;
    if fleet.cursor.is_none() && model.is_at_home() {
        let first = first_choice(&rows(model, fleet).map(|(_, row)| row), &fleet.filter);
        let cluster = rows(model, fleet).nth(first).map(|(cluster, _)| cluster);
        activate(model, fleet, cluster.unwrap_or(model.active));
    }
    if !fleet.listed.contains(&model.active) {
        fleet.listed.insert(0, model.active);
        fleet.parts = parts(model, fleet, &fleet.listed);
    }
}

/// Returns the parts of the lists of these clusters, from top to bottom.
fn parts(model: &Model, fleet: &FleetState, clusters: &[ClusterId]) -> Vec<ListPart> {
    if fleet.is_flat(model) {
        return flat_parts(model, fleet, clusters);
    }
    clusters.iter().map(|&cluster| ListPart { cluster, rows: 0..usize::MAX }).collect()
}

/// The number of rows from which putting them together again delays a key noticeably.
const LONG: usize = 500;

/// Notes that the rows of a cluster are out of date. Returns whether they are on the screen.
pub(crate) fn outdate(model: &Model, fleet: &mut FleetState, cluster: ClusterId) -> bool {
    fleet.list_mut(cluster, model.active).cache.outdate_all();
    outdate_groups(model, fleet, cluster, &BTreeSet::new())
}

/// Notes that the rows of some groups of a cluster are out of date, and the order of all. Returns whether they are on the
/// screen.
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

/// Notes that something new is known of some references. Returns whether the rows of the cluster are on the screen.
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

/// Notes that time or the layout changed, and with it the order and the number of lines of all rows.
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

/// Returns whether some rows are still old, because too many changed at once.
pub(crate) fn is_behind(model: &Model, fleet: &FleetState) -> bool {
    lists(model, fleet).any(|(_, list)| list.cache.is_behind())
}

/// Returns whether a row on the screen is out of date.
pub(crate) fn shows_old_rows(model: &Model, fleet: &FleetState) -> bool {
    lists(model, fleet)
        .any(|(cluster, list)| groups_in_view(model, fleet, cluster).iter().any(|group| list.cache.is_old(group)))
}

/// Returns whether the rows can be rebuilt after the frame that an operator waits for: the list is long, and the news are about
/// groups out of sight. With a filter, the cache does not know which groups those are.
pub(crate) fn can_wait(model: &Model, fleet: &FleetState) -> bool {
    lists(model, fleet).map(|(_, list)| list.rows.len()).sum::<usize>() >= LONG
        && fleet.filter.is_empty()
        && ListRoom::of(model, fleet) == fleet.room
        && !shows_old_rows(model, fleet)
}

/// Rows of one cluster that stand below one another on the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ListPart {
    pub(crate) cluster: ClusterId,
    /// The places of the rows in the list of the cluster; the end may be behind the last row.
    rows: Range<usize>,
}

/// Returns whether nobody knows what runs in a cluster now, though it should be connected.
fn is_unknown(one: &ClusterState) -> bool {
    match one.world.link {
        ConnectionState::Lost { .. } => true,
        ConnectionState::Closed => false,
        ConnectionState::Connecting | ConnectionState::Live => !one.world.is_painted(),
    }
}

/// Arranges the rows of a flat list: the clusters of which nothing is known now, the services of all clusters, then the other
/// clusters.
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

/// A row with its place and its first line among the rows of all lists.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlacedRow<'a> {
    pub place: usize,
    pub line: usize,
    pub cluster: ClusterId,
    pub row: &'a FleetRow,
}

/// Returns the rows that have one of these lines, from top to bottom. The others are not looked at.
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

/// Adds up the rows from this place on; `start` counts the rows of all lists.
pub(crate) fn totals_from(model: &Model, fleet: &FleetState, start: usize) -> RowTotals {
    let (mut sum, mut place) = (RowTotals::default(), 0);
    for (_, list, places) in placed_parts(model, fleet) {
        let first = places.start + start.saturating_sub(place).min(places.len());
        sum += list.rows.totals(first..places.end);
        place += places.len();
    }
    sum
}

/// A row that went from under the cursor.
#[derive(Clone, Debug)]
pub(crate) struct GoneRow {
    pub name: String,
    pub at: Time,
}

/// Returns the name of a row's service or group; no other row can be changed.
pub(crate) fn name_of(row: &FleetRow) -> Option<String> {
    row.service().map(|row| row.name.clone()).or_else(|| row.group().map(|group| group.name.clone()))
}

/// Returns whether a row is that of a service which only may match the filter, as nobody knows what is in its image.
pub(crate) fn is_undecided(model: &Model, fleet: &FleetState, cluster: ClusterId, row: &FleetRow) -> bool {
    let filter = &fleet.filter;
    let facts = &model.clusters[cluster].facts;
    filter.searches_images() && row.service().is_some_and(|row| filter.open_queries(&row.image, facts).1)
}

/// Counts the rows that only may match the filter. Most filters have none, and then no row is looked at.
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
