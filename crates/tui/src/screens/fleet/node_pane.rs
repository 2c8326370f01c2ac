//! The pane of the nodes: its cursor, and its keys.

use pinnace_core::diagnosis::spread::UnevenSpread;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::nodes::WatchedNode;
use crate::motion::{moved, next_marked};
use crate::screens::ActionOutcome;
use crate::screens::fleet::order::is_well;
use crate::screens::fleet::{FleetState, FocusedPane, nodes, set_filter};
use crate::widgets::pane::LabelledText;

/// Returns for each node, in the order of the pane, whether it is in trouble or takes no tasks.
pub(super) fn troubled(model: &Model, fleet: &FleetState) -> Vec<bool> {
    nodes(model, fleet).into_iter().map(|node| !is_well(model.world(), node)).collect()
}

/// Runs an action of this pane.
pub(super) fn run_on_nodes(model: &mut Model, fleet: &mut FleetState, action: Action) -> ActionOutcome {
    let nodes = nodes(model, fleet);
    let len = nodes.len();
    let next = match action {
        Action::NextTrouble | Action::PreviousTrouble => {
            next_marked(&troubled(model, fleet), fleet.node, action == Action::NextTrouble)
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

/// Shows the services of the node under the cursor, if the nodes are focused.
pub(super) fn filter_by_node(model: &mut Model, fleet: &mut FleetState) -> bool {
    let is_focused = model.is_at_home() && fleet.pane == FocusedPane::Nodes;
    let host = nodes(model, fleet).get(fleet.node).filter(|_| is_focused).map(|node| node.hostname.clone());
    if let Some(host) = &host {
        fleet.pane = FocusedPane::Services;
        // Other clusters may have a node of this name.
        let cluster = if model.all_clusters { format!(" cluster:{}", model.cluster().name) } else { String::new() };
        set_filter(model, fleet, &format!("node:{host}{cluster}"));
    }
    host.is_some()
}

/// Looks at the spread of the tasks, at most once a second. In a large swarm that is worth its time only while the nodes are focused.
pub(crate) fn follow_spread(model: &Model, fleet: &mut FleetState) {
    const LARGE: usize = 300;
    let is_recent = |(cluster, at): (_, _)| cluster == model.active && model.now.since(at).as_secs() < 1;
    if !model.is_at_home() || (fleet.pane != FocusedPane::Nodes && model.world().services.len() > LARGE) {
        (fleet.uneven, fleet.spread_seen) = (None, None);
    } else if !fleet.spread_seen.is_some_and(is_recent) {
        (fleet.uneven, fleet.spread_seen) = (UnevenSpread::of(model.world()), Some((model.active, model.now)));
    }
}

/// Says that tasks are unevenly spread, and while the nodes are focused, which key helps.
pub(super) fn spread_note(model: &Model, fleet: &FleetState) -> Option<LabelledText> {
    let uneven = fleet.uneven.as_ref()?;
    let key =
        model.config.keymap.keys_for(KeyContext::Fleet, Action::Redeploy).filter(|_| fleet.pane == FocusedPane::Nodes);
    let offer = key.map(|key| format!("; press {key} to restart {}", uneven.counted())).unwrap_or_default();
    Some(LabelledText::new("spread", StyleRole::Waiting, uneven.describe() + &offer))
}

/// Makes the report on the node under the cursor while the pane shows it; `knowledge` means that something was observed.
pub(crate) fn follow_cursor(model: &Model, fleet: &mut FleetState, knowledge: bool) {
    let known = fleet.node_details.take();
    let is_shown =
        model.is_at_home() && fleet.pane == FocusedPane::Nodes && (!model.is_pane_hidden || model.has_lists());
    let here = if is_shown { nodes(model, fleet).get(fleet.node).copied() } else { None };
    fleet.node_details = here.map(|node| {
        let known = known.filter(|known| known.node == node.id);
        let mut shown = known.unwrap_or_else(|| WatchedNode::new(model.active, node, model.now));
        shown.follow_up(model, knowledge);
        shown
    });
}
