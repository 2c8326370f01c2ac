//! The list of actions on nodes, such as drain and promote. Choosing an action opens its plan.

use pinnace_core::diagnosis::cause::is_suspect_node;
use pinnace_core::plan::{NodeAction, NodeLabels};
use pinnace_core::planner::removal_obstacle;
use pinnace_core::swarm::{Availability, Node};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::dialogs::picker::{PickerChoice, PickerItem, PickerState};
use crate::widgets::line_input::LineInput;
use pinnace_pages::wrap::middle;

/// Returns the list of actions for these nodes, and the list's title.
///
/// The cursor starts on "activate" if a node is not active, on "pause" if the diagnosis blames the nodes, and otherwise
/// on the first available action.
pub(crate) fn list(world: &World, nodes: &[&Node]) -> (PickerState, String) {
    let item = |action: NodeAction| PickerItem {
        pick: PickerChoice::Nodes(nodes.iter().map(|node| node.id.clone()).collect(), action),
        name: action.label().to_owned(),

        help: action.help().to_owned(),
        why_not: why_not(nodes, action),
    };
    let mut items: Vec<PickerItem> = NodeAction::ALL.into_iter().map(item).collect();
    if let [node] = nodes {
        items.extend(label_items(node));
    }
    let is_active = nodes.iter().all(|node| node.availability == Availability::Active);
    let are_suspects = nodes.iter().all(|node| is_suspect_node(world, &node.id));
    let advised = if is_active { are_suspects.then_some(NodeAction::Pause) } else { Some(NodeAction::Activate) };
    let is_advised = |item: &PickerItem| {
        advised.is_none_or(|advised| matches!(item.pick, PickerChoice::Nodes(_, action) if action == advised))
    };
    let at = items.iter().position(|item| item.why_not.is_none() && is_advised(item)).unwrap_or(0);
    let title = match nodes {
        [node] => format!("node {}", clean(&node.hostname)),
        many => {
            let names = many.iter().map(|node| clean(&node.hostname)).collect::<Vec<_>>().join(", ");
            middle(&format!("{} nodes: {names}", many.len()), 60)
        }
    };
    (PickerState { line: LineInput::default(), at, items }, title)
}

/// Returns one item for setting a label, and one item for removing each of the node's labels.
fn label_items(node: &Node) -> Vec<PickerItem> {
    let item = |pick, name, help| PickerItem { pick, name, help, why_not: None };
    let help = "Sets a label. The plan shows which tasks start or stop.";
    let mut items = vec![item(PickerChoice::SetLabel(node.id.clone()), "label".to_owned(), help.to_owned())];
    for (key, value) in &node.labels {
        if let Ok(labels) = NodeLabels::read(&[], &[key]) {
            let help = format!("Removes the label {}.", middle(&format!("{key}={value}"), 40));
            items.push(item(PickerChoice::RemoveLabel(node.id.clone(), labels), "unlabel".to_owned(), help));
        }
    }
    items
}

/// Returns why an action is unavailable for these nodes, or `None` if it is available. A removal must be possible for
/// every node. Any other action must change at least one node.
pub(crate) fn why_not(nodes: &[&Node], action: NodeAction) -> Option<String> {
    if action == NodeAction::Remove {
        let refused = nodes.iter().find_map(|node| Some((node, removal_obstacle(node)?.why)));
        let is_one = nodes.len() == 1;
        return refused.map(|(node, why)| if is_one { why } else { format!("{}: {why}", clean(&node.hostname)) });
    }
    if nodes.iter().any(|node| !action.is_done(node)) {
        return None;
    }
    let first = nodes.first().map_or_default(|node| present(node, action));
    Some(if nodes.len() == 1 {
        format!("already {first}")
    } else {
        "all marked nodes are already in that state".to_owned()
    })
}

/// Names the node's current role or availability, to explain why an action is unnecessary. For example, returns
/// `a manager` for a promotion.
fn present(node: &Node, action: NodeAction) -> String {
    match action {
        NodeAction::Promote => "a manager".to_owned(),
        NodeAction::Demote => "a worker".to_owned(),
        _ => node.availability.label().to_owned(),
    }
}
