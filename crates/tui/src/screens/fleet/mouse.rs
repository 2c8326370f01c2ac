//! What is under the mouse on the fleet screen.

use crate::action::Action;
use crate::layout::{Area as _, at_line};
use crate::model::Model;
use crate::screens::fleet::order::FleetOrder;
use crate::screens::fleet::row_view::FleetColumns;
use crate::screens::fleet::{FleetState, FocusedPane, cluster_lists, hold_node, parts};

/// Returns the action that opens the pane of which one line is at this cell: the nodes, and the other clusters at its end.
pub(crate) fn pane_at(model: &Model, fleet: &FleetState, column: u16, row: u16) -> Option<Action> {
    let line = parts(model, fleet).nodes;
    line.line_at(column, row).filter(|_| fleet.pane == FocusedPane::Services)?;
    let is_of_clusters = model.clusters.count() > 1 && column >= line.x + line.width / 3 * 2;
    Some(if is_of_clusters { Action::PreviousPane } else { Action::NextPane })
}

/// Returns the order of the fleet's column whose heading is at this cell.
pub(crate) fn order_at(model: &Model, fleet: &FleetState, column: u16, row: u16) -> Option<FleetOrder> {
    let heading = parts(model, fleet).heading;
    let has_headings = fleet.pane == FocusedPane::Services || parts(model, fleet).left.width > 0;
    let is_shown = has_headings && fleet.filter.is_empty();
    heading.line_at(column, row).filter(|_| is_shown)?;
    FleetColumns::of(model, fleet, usize::from(heading.width)).order_at(usize::from(column - heading.x))
}

pub(crate) fn in_fleet(model: &Model, fleet: &mut FleetState, column: u16, row: u16) -> Option<(usize, usize)> {
    let parts = super::parts(model, fleet);
    if let Some(line) = parts.left.line_at(column, row) {
        return in_left_pane(model, fleet, usize::from(parts.left.height), line);
    }
    if parts.left.width == 0 && fleet.pane != FocusedPane::Services {
        // Clusters or nodes have the place of the services.
        let (now, count) = match fleet.pane {
            FocusedPane::Clusters => (model.clusters.place(fleet.cluster), model.clusters.count()),
            _ => (fleet.node, model.world().nodes.len()),
        };
        let top = (now + 1).saturating_sub(usize::from(parts.list.height));
        let wanted = top + parts.list.line_at(column, row)?;
        return (wanted < count).then_some((now, wanted));
    }
    let line = fleet.top + parts.list.line_at(column, row)?;
    let wanted = at_line(cluster_lists::rows(model, fleet).map(|(_, row)| row.lines()), line)?;
    fleet.pane = FocusedPane::Services;
    Some((cluster_lists::place(model, fleet), wanted))
}

/// Finds a cluster or a node in the left pane: a heading, the clusters, a blank line, a heading, the nodes.
fn in_left_pane(model: &Model, fleet: &mut FleetState, height: usize, line: usize) -> Option<(usize, usize)> {
    let count = model.clusters.count();
    let page = count.min((height / 2).max(1));
    let line = line.checked_sub(1)?;
    if line < page {
        let is_focused = fleet.pane == FocusedPane::Clusters;
        let shown = model.clusters.place(if is_focused { fleet.cluster } else { model.active });
        fleet.pane = FocusedPane::Clusters;
        fleet.cluster = model.clusters.at(shown)?;
        return Some((shown, (shown + 1).saturating_sub(page) + line));
    }
    let line = line.checked_sub(page + 2)?;
    let room = height.saturating_sub(page + 3);
    let is_focused = fleet.pane == FocusedPane::Nodes;
    let top = if is_focused { (fleet.node + 1).saturating_sub(room) } else { 0 };
    if top + line >= model.world().nodes.len() {
        return None;
    }
    fleet.pane = FocusedPane::Nodes;
    hold_node(model, fleet);
    Some((fleet.node, top + line))
}
