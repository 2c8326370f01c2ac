//! Handles the cursor and the keys in the fleet screen's node list.

use pinnace_core::diagnosis::spread::UnevenSpread;
use pinnace_pages::{Doc, Tone};

use crate::action::{Action, KeyContext};
use crate::model::Model;
use crate::model::nodes::WatchedNode;
use crate::motion::{moved, next_marked};
use crate::screens::ActionOutcome;
use crate::screens::fleet::order::is_well;
use crate::screens::fleet::{FleetState, FocusedPane, nodes, set_filter};

/// Returns one flag per node, in display order, which is true if the node has a problem or accepts no tasks.
pub(super) fn problem_flags(model: &Model, fleet: &FleetState) -> Vec<bool> {
    nodes(model, fleet).into_iter().map(|node| !is_well(model.world(), node)).collect()
}

/// Handles an action while the node list has the focus.
pub(super) fn run_on_nodes(model: &mut Model, fleet: &mut FleetState, action: Action) -> ActionOutcome {
    let nodes = nodes(model, fleet);
    let len = nodes.len();
    let next = match action {
        Action::NextTrouble | Action::PreviousTrouble => {
            next_marked(&problem_flags(model, fleet), fleet.node, action == Action::NextTrouble)
        }
        _ => moved(action, fleet.node, len, len),
    };
    if let Some(at) = next {
        let id = nodes.get(at).map(|node| node.id.clone());
        (fleet.node, fleet.node_id) = (at, id);
    } else if action == Action::Right {
        return ActionOutcome::handled(filter_by_node(model, fleet));
    } else {
        return ActionOutcome::NotMine;
    }
    ActionOutcome::Handled
}

/// Filters the services by the node under the cursor. Returns false, and does nothing, unless the node list has the
/// focus.
pub(super) fn filter_by_node(model: &mut Model, fleet: &mut FleetState) -> bool {
    let is_focused = model.is_on_main_screen() && fleet.pane == FocusedPane::Nodes;
    let host = nodes(model, fleet).get(fleet.node).filter(|_| is_focused).map(|node| node.hostname.clone());
    if let Some(host) = &host {
        fleet.pane = FocusedPane::Services;
        // Other clusters may have a node of this name.
        let cluster = if model.all_clusters { format!(" cluster:{}", model.cluster().name) } else { String::new() };
        set_filter(model, fleet, &format!("node:{host}{cluster}"));
    }
    host.is_some()
}

/// Checks for unevenly spread tasks, at most once a second. In a large swarm the check is slow, so it only runs while
/// the node list has the focus.
pub(crate) fn follow_spread(model: &Model, fleet: &mut FleetState) {
    const LARGE: usize = 300;
    let is_recent = |(cluster, at): (_, _)| cluster == model.active && model.now.since(at).as_secs() < 1;
    if !model.is_on_main_screen() || (fleet.pane != FocusedPane::Nodes && model.world().services.len() > LARGE) {
        (fleet.uneven, fleet.spread_seen) = (None, None);
    } else if !fleet.spread_seen.is_some_and(is_recent) {
        (fleet.uneven, fleet.spread_seen) = (UnevenSpread::of(model.world()), Some((model.active, model.now)));
    }
}

/// Returns a note if tasks are unevenly spread. While the node list has the focus, the note also names the key that
/// rebalances them.
pub(super) fn spread_note(model: &Model, fleet: &FleetState) -> Doc {
    let key =
        model.config.keymap.keys_for(KeyContext::Fleet, Action::Redeploy).filter(|_| fleet.pane == FocusedPane::Nodes);
    let offer =
        |uneven: &UnevenSpread| key.map_or_default(|key| format!("; press {key} to restart {}", uneven.counted()));
    let mut doc = Doc::default();
    doc.fact("spread", fleet.uneven.iter().map(|uneven| Tone::Warning.of(uneven.describe() + &offer(uneven))));
    doc
}

/// Updates the details of the node under the cursor, or drops them if they are not visible. `knowledge` is true if new
/// data about the cluster has arrived.
pub(crate) fn follow_cursor(model: &Model, fleet: &mut FleetState, knowledge: bool) {
    let known = fleet.node_details.take();
    let is_shown =
        model.is_on_main_screen() && fleet.pane == FocusedPane::Nodes && (!model.is_pane_hidden || model.has_lists());
    let here = if is_shown { nodes(model, fleet).get(fleet.node).copied() } else { None };
    fleet.node_details = here.map(|node| {
        let known = known.filter(|known| known.node == node.id);
        let mut shown = known.unwrap_or_else(|| WatchedNode::new(model.active, node, model.now));
        shown.follow_up(model, knowledge);
        shown
    });
}
