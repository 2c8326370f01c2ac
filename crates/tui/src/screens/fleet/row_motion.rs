//! Moves the cursor over the fleet screen's rows, within one cluster or across all shown clusters.

use pinnace_core::swarm::GroupKey;

use crate::action::Action;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::motion::moved;
use crate::screens::fleet::cluster_lists::{activate, lists, place, rebuild_active, rows, rows_on, totals_from};
use crate::screens::fleet::rows::{FleetRow, FleetRowId, Fold};
use crate::screens::fleet::{FleetState, FocusedPane, cluster_pane, marks, node_pane, page};

/// Returns the row index that a cursor motion leads to, or `None` for other actions. A row can take several lines, so
/// paging counts lines while single steps count rows.
pub(super) fn moved_by_lines(model: &Model, fleet: &FleetState, action: Action) -> Option<usize> {
    let (page, place) = (page(model), place(model, fleet));
    let all = totals_from(model, fleet, 0);
    if !matches!(action, Action::PageDown | Action::PageUp) {
        return moved(action, place, all.rows, page);
    }
    let line = moved(action, all.lines - totals_from(model, fleet, place).lines, all.lines, page)?;
    Some(rows_on(model, fleet, line..line + 1).first().map_or(0, |row| row.place))
}

/// A row that the "next problem" key stops at.
#[derive(Clone, Debug)]
struct TroubleStop {
    /// The row's index in the combined list of all shown clusters.
    place: usize,
    cluster: ClusterId,
    id: FleetRowId,
}

/// Moves the cursor to the next or previous row with a problem, an unfinished change or drift, wrapping around at the
/// ends.
pub(super) fn next_trouble(model: &mut Model, fleet: &mut FleetState, forward: bool) {
    let index = place(model, fleet);
    let stops = stops(model, fleet);
    let Some(last) = stops.len().checked_sub(1) else { return };
    let here = fleet.row().map(FleetRow::id);
    let is_here = |stop: &TroubleStop| stop.cluster == model.active && Some(&stop.id) == here.as_ref();
    let next = match (stops.iter().position(is_here), forward) {
        (Some(at), true) => (at + 1) % stops.len(),
        (Some(at), false) => at.checked_sub(1).unwrap_or(last),
        // If the cursor is on no such row, go to the nearest one below or above, or else wrap around.
        (None, true) => stops.iter().position(|stop| stop.place >= index).unwrap_or(0),
        (None, false) => stops.iter().rposition(|stop| stop.place < index).unwrap_or(last),
    };
    let Some(TroubleStop { cluster, id, .. }) = stops.get(next).cloned() else { return };
    activate(model, fleet, cluster);
    let group = id.service().and_then(|id| model.world().services.get(id)).map(GroupKey::of);
    let folds = &mut fleet.list.folds;
    if let Some(group) = group {
        folds.cluster = folds.cluster.filter(|fold| *fold == Fold::Open);
        if folds.groups.get(&group) == Some(&Fold::Closed) {
            folds.groups.remove(&group);
        }
    }
    // A service under the cursor is never left out of the rows.
    fleet.cursor = Some(id);
    rebuild_active(model, fleet);
}

/// Returns the rows that need attention, in display order. A hidden service is placed at its group's position, or else
/// last in its cluster.
fn stops(model: &Model, fleet: &FleetState) -> Vec<TroubleStop> {
    let rows: Vec<(ClusterId, &FleetRow)> = rows(model, fleet).collect();
    let mut stops = Vec::new();
    for (place, &(cluster, row)) in rows.iter().enumerate() {
        if row.is_trouble() || row.hides_trouble() {
            stops.push(TroubleStop { place, cluster, id: row.id() });
        }
    }
    for (cluster, _) in lists(model, fleet) {
        let world = &model.clusters[cluster].world;
        let last = |is_it: &dyn Fn(&FleetRow) -> bool| rows.iter().rposition(|(of, row)| *of == cluster && is_it(row));
        for id in services_to_review(model, fleet, cluster) {
            if stops.iter().any(|stop| stop.cluster == cluster && stop.id == id) {
                continue;
            }
            let group = id.service().and_then(|id| world.services.get(id)).map(GroupKey::of);
            let place = last(&|row| row.is(&id)).or_else(|| last(&|row| row.group() == group.as_ref()));
            stops.push(TroubleStop { place: place.or_else(|| last(&|_| true)).unwrap_or(rows.len()), cluster, id });
        }
    }
    stops.sort_by_key(|stop| stop.place);
    stops
}

/// Returns the row ids of a cluster's services that have a concern, have drifted, or run a version that was rolled back
/// earlier. Hidden services are included if they match the filter.
fn services_to_review(model: &Model, fleet: &FleetState, cluster: ClusterId) -> impl Iterator<Item = FleetRowId> {
    let world = &model.clusters[cluster].world;
    let cluster_state = &model.clusters[cluster];
    let drifted = cluster_state
        .drifted
        .keys()
        .chain(cluster_state.returned.ids().filter(|id| !cluster_state.drifted.contains_key(*id)));
    let services = drifted.chain(&cluster_state.ailing).filter_map(|id| world.services.get(id));
    let shown = services.filter(move |service| marks::passes(model, fleet, cluster, service));
    shown.map(|service| FleetRowId::Service(service.id.clone()))
}

/// True if any item in the focused list needs attention.
pub(crate) fn has_trouble(model: &Model, fleet: &FleetState) -> bool {
    match fleet.pane {
        FocusedPane::Clusters => return cluster_pane::problem_flags(model).contains(&true),
        FocusedPane::Nodes => return node_pane::problem_flags(model, fleet).contains(&true),
        FocusedPane::Services => {}
    }
    rows(model, fleet).any(|(_, row)| row.is_trouble() || row.hides_trouble())
        || lists(model, fleet).any(|(cluster, _)| services_to_review(model, fleet, cluster).next().is_some())
}
