//! Handles mouse clicks on the fleet screen.

use super::cluster_lists::{self, rows_on};
use super::lists::{self, Item};
use super::order::FleetOrder;
use super::{FleetState, FocusedPane, hold_node, panes, row_view, sort_services};
use crate::action::Action;
use crate::layout::{Area as _, Panes};
use crate::model::Model;
use crate::motion::ListState;
use crate::screens::Click;

pub(super) fn click(model: &mut Model, fleet: &mut FleetState, column: u16, row: u16) -> Option<Click> {
    if let Some(Item::Node(node)) = lists::item_at(model, fleet, column, row) {
        let is_repeated = fleet.pane == FocusedPane::Nodes && fleet.node_id.as_ref() == Some(&node.id);
        (fleet.pane, fleet.node_id) = (FocusedPane::Nodes, Some(node.id.clone()));
        hold_node(model, fleet);
        return is_repeated.then_some(Click::Press(Action::Open));
    }
    if model.has_lists() && fleet.pane != FocusedPane::Services {
        let is_beside = model.body().line_at(column, row).is_some();
        return is_beside.then_some(Click::Press(Action::Open));
    }
    let panes = panes(model, fleet);
    let (selected, count) = match fleet.pane {
        FocusedPane::Services => return on_services(model, fleet, &panes, column, row),
        FocusedPane::Clusters => (model.clusters.place(fleet.cluster), model.clusters.count()),
        FocusedPane::Nodes => (fleet.node, model.world().nodes.len()),
    };
    Click::on_row(&panes, ListState { at: selected, top: 0 }, count, column, row)
}

fn on_services(model: &mut Model, fleet: &mut FleetState, panes: &Panes, column: u16, row: u16) -> Option<Click> {
    let heading = row_view::table(model, fleet, panes).heading_at(panes, model, column, row);
    if let Some(order) = heading.and_then(row_view::order_of_column) {
        // A second click on the same heading restores the default order, with problems first.
        sort_services(model, fleet, if fleet.order == order { FleetOrder::Trouble } else { order });
        return None;
    }
    let line = fleet.top + panes.rows().line_at(column, row)?;
    let clicked = rows_on(model, fleet, line..line + 1).first()?.place;
    Some(Click::Item { selected: cluster_lists::place(model, fleet), clicked })
}
