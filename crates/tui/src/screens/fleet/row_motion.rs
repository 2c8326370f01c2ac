//! The movement of the cursor over the rows of the fleet, in one cluster or across all that are listed.

use crate::action::Action;
use crate::clusters::ClusterId;
use crate::screens::fleet::cluster_lists::{activate, lists, place, rebuild_active, rows};
use crate::screens::fleet::marks;
use crate::screens::fleet::placed_rows::{rows_on, totals_from};
use crate::screens::fleet::rows::{FleetRow, FleetRowId, Fold};
use crate::screens::fleet::state::FocusedPane;
use crate::screens::fleet::update::page;
use crate::screens::fleet::{cluster_pane, node_pane};
use crate::state::State;
use crate::update::motion::moved;
use pinnace_core::swarm::GroupKey;

/// Returns the place to which a movement leads; `None` for other actions. Rows take several lines, so pages are counted in
/// lines and steps in rows.
pub(super) fn moved_by_lines(state: &State, action: Action) -> Option<usize> {
    let (page, place) = (page(state), place(state));
    let all = totals_from(state, 0);
    if !matches!(action, Action::PageDown | Action::PageUp) {
        return moved(action, place, all.rows, page);
    }
    let line = moved(action, all.lines - totals_from(state, place).lines, all.lines, page)?;
    Some(rows_on(state, line..line + 1).first().map_or(0, |row| row.place))
}

/// A row that needs attention.
#[derive(Clone, Debug)]
struct TroubleStop {
    /// Its place among all rows.
    place: usize,
    cluster: ClusterId,
    id: FleetRowId,
}

/// Moves to the next row in trouble, with an unfinished change or with drift, in the order of the rows; after the last to the
/// first.
pub(super) fn next_trouble(state: &mut State, forward: bool) {
    let index = place(state);
    let stops = stops(state);
    let Some(last) = stops.len().checked_sub(1) else { return };
    let here = state.row().map(FleetRow::id);
    let is_here = |stop: &TroubleStop| stop.cluster == state.active && Some(&stop.id) == here.as_ref();
    let next = match (stops.iter().position(is_here), forward) {
        (Some(at), true) => (at + 1) % stops.len(),
        (Some(at), false) => at.checked_sub(1).unwrap_or(last),
        // From another row: the next one below or above it, else the first or the last.
        (None, true) => stops.iter().position(|stop| stop.place >= index).unwrap_or(0),
        (None, false) => stops.iter().rposition(|stop| stop.place < index).unwrap_or(last),
    };
    let Some(TroubleStop { cluster, id, .. }) = stops.get(next).cloned() else { return };
    activate(state, cluster);
    let group = id.service().and_then(|id| state.world().services.get(id)).map(GroupKey::of);
    let folds = &mut state.fleet.list.folds;
    if let Some(group) = group {
        folds.cluster = folds.cluster.filter(|fold| *fold == Fold::Open);
        if folds.groups.get(&group) == Some(&Fold::Closed) {
            folds.groups.remove(&group);
        }
    }
    // A service under the cursor is never left out of the rows.
    state.fleet.cursor = Some(id);
    rebuild_active(state);
}

/// Returns the rows that need attention. A service that is not listed has the place of its group, or comes last in its
/// cluster.
fn stops(state: &State) -> Vec<TroubleStop> {
    let rows: Vec<(ClusterId, &FleetRow)> = rows(state).collect();
    let troubled = rows.iter().enumerate().filter(|(_, (_, row))| row.is_trouble() || row.hides_trouble());
    let stop = |(place, (cluster, row)): (usize, &(ClusterId, &FleetRow))| TroubleStop {
        place,
        cluster: *cluster,
        id: row.id(),
    };
    let mut stops: Vec<TroubleStop> = troubled.map(stop).collect();
    for (cluster, _) in lists(state) {
        let world = &state.clusters[cluster].world;
        let last = |is_it: &dyn Fn(&FleetRow) -> bool| rows.iter().rposition(|(of, row)| *of == cluster && is_it(row));
        let place = |id: &FleetRowId| {
            let group = || id.service().and_then(|id| world.services.get(id)).map(GroupKey::of);
            let own = last(&|row| row.is(id));
            own.or_else(|| group().and_then(|group| last(&|row| row.group() == Some(&group))))
                .or_else(|| last(&|_| true))
        };
        let is_known = |id: &FleetRowId| stops.iter().any(|stop| stop.cluster == cluster && stop.id == *id);
        let drifted: Vec<_> = drifted(state, cluster).filter(|id| !is_known(id)).collect();
        stops.extend(drifted.into_iter().map(|id| TroubleStop {
            place: place(&id).unwrap_or(rows.len()),
            cluster,
            id,
        }));
    }
    stops.sort_by_key(|stop| stop.place);
    stops
}

/// Returns the rows of a cluster's services with drift that pass the filter, also those that are not listed now.
fn drifted(state: &State, cluster: ClusterId) -> impl Iterator<Item = FleetRowId> + '_ {
    let world = &state.clusters[cluster].world;
    let drifted = state.fleet.list_of(cluster, state.active).into_iter().flat_map(|list| list.summary.drifted.keys());
    let services = drifted.filter_map(|id| world.services.get(id));
    let shown = services.filter(move |service| marks::passes(state, cluster, service));
    shown.map(|service| FleetRowId::Service(service.id.clone()))
}

/// Returns whether something in the focused pane needs attention.
pub(crate) fn has_trouble(state: &State) -> bool {
    match state.fleet.pane {
        FocusedPane::Clusters => return cluster_pane::troubled(state).contains(&true),
        FocusedPane::Nodes => return node_pane::troubled(state).contains(&true),
        FocusedPane::Services => {}
    }
    rows(state).any(|(_, row)| row.is_trouble() || row.hides_trouble())
        || lists(state).any(|(cluster, _)| drifted(state, cluster).next().is_some())
}
