//! The lists of clusters and nodes, which stand beside every screen that has room for them.

use pinnace_core::report::summary::Condition;
use pinnace_core::swarm::{Node, NodeState};
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;
use ratatui::layout::{Margin, Rect};
use ratatui::text::Line;

use super::order::{NodeOrder, is_well, nodes_in_order};
use super::{FleetState, FocusedPane, hold_node};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::{Area as _, Panes, to_cells};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::widgets::counts::ClusterSign;
use crate::widgets::line_builder::{LineBuilder, draw, select};
use crate::widgets::pane::Title;
use crate::widgets::styled_text::{styled, text_width, without_middle};
use crate::widgets::{frame, symbols};
use crate::wrap::width;

/// A line of the lists.
#[derive(Clone, Copy)]
enum Item<'a> {
    Cluster(ClusterId),
    Node(&'a Node),
    /// The number of those that have no room.
    More(usize),
}

/// Returns the areas of the clusters and of the nodes. Many clusters leave half of the room to the nodes.
fn areas(area: Rect, model: &Model) -> Panes {
    let mut pane = area.inner(Margin::new(1, 1));
    let table = pane.take_top(to_cells(model.clusters.count()).min(pane.height / 2));
    let _ = pane.take_top(1);
    Panes { outer: area, table, pane }
}

/// Fits items into so many lines. They keep their order; those that matter least are left out first.
fn fitted<'a>(items: &[(Item<'a>, bool)], lines: usize) -> Vec<Item<'a>> {
    let hidden = if items.len() > lines { items.len() - lines.saturating_sub(1) } else { 0 };
    let mut kept: Vec<usize> = (0..items.len()).collect();
    kept.sort_by_key(|at| !items[*at].1);
    kept.truncate(items.len() - hidden);
    kept.sort_unstable();
    kept.into_iter().map(|at| items[at].0).chain((hidden > 0).then_some(Item::More(hidden))).collect()
}

/// Returns the lines of the clusters and of the nodes, each with their area.
fn items<'a>(areas: &Panes, model: &'a Model) -> [(Rect, Vec<Item<'a>>); 2] {
    let cluster = |(id, cluster)| {
        (Item::Cluster(id), id == model.active || ClusterSign::of(cluster).condition <= Condition::AtRisk)
    };
    let node = |node| (Item::Node(node), !is_well(model.world(), node));
    let clusters: Vec<_> = model.clusters.iter().map(cluster).collect();
    let nodes: Vec<_> = nodes_in_order(model.world(), NodeOrder::default()).into_iter().map(node).collect();

    [(areas.table, fitted(&clusters, areas.table.height.into())), (areas.pane, fitted(&nodes, areas.pane_lines()))]
}

pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    if area.is_empty() {
        return;
    }
    let areas = areas(area, model);
    let is_offered = model.is_at_home() && fleet.pane == FocusedPane::Services;
    let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::NextPane).filter(|_| is_offered);
    let note = node_note(model, fleet).or(key.map(|key| (StyleRole::Dim, key.to_string())));
    let nodes = Title::new("Nodes").with_note(Vec::from_iter(note));
    frame::borders(frame, model, &areas, &Title::new("Clusters"), &nodes);

    for (area, items) in items(&areas, model) {
        for (at, item) in items.into_iter().enumerate() {
            draw(frame, area, at, &line(model, item, areas.room()));
            if matches!(item, Item::Cluster(id) if id == model.active) && model.clusters.count() > 1 {
                select(frame, area, at, model, false);
            }
        }
    }
}

/// Says what is wrong with the nodes as a whole.
pub(super) fn node_note(model: &Model, fleet: &FleetState) -> Option<(StyleRole, String)> {
    let down = model.world().nodes.values().filter(|node| node.state == NodeState::Down).count();
    let uneven = fleet.uneven.as_ref().map(|_| (StyleRole::Waiting, "uneven".to_owned()));
    (down > 0).then(|| (StyleRole::Failing, format!("{down} down"))).or(uneven)
}

/// Builds a line with a name at its beginning and a state at its end.
fn line(model: &Model, item: Item<'_>, room: usize) -> Line<'static> {
    let (name, state) = match item {
        Item::More(count) => (styled(StyleRole::Dim, format!("{count} more")), (StyleRole::Dim, String::new())),
        Item::Cluster(id) => {
            let (name, sign) = (clean(model.clusters[id].title()), ClusterSign::of(&model.clusters[id]));
            let state = if width(&name) + 1 + width(&sign.text().1) <= room { sign.text() } else { sign.brief() };
            (styled(if id == model.active { StyleRole::Title } else { StyleRole::Text }, name), state)
        }
        Item::Node(node) => {
            let (sign, word, role) = symbols::node(model.world(), node);
            let name = vec![(role, format!("{sign} ")), (StyleRole::Text, clean(&node.hostname))];
            let state = if word.is_empty() && node.leader { (StyleRole::Dim, "leader") } else { (role, word) };
            // The sign says most of what the word says.
            let word = if text_width(&name) + 1 + width(state.1) <= room { state.1 } else { "" };
            (name, (state.0, word.to_owned()))
        }
    };
    let cells = room.saturating_sub(width(&state.1));
    let name = without_middle(&name, cells.saturating_sub(usize::from(!state.1.is_empty())));
    LineBuilder::new(model.theme(), room + 1).gap(1).put_all(&name).until(cells + 1).put(state.0, &state.1).line()
}

/// Gives the focus to the cluster or the node at a cell of the screen; returns whether there is one.
pub(super) fn click(model: &Model, fleet: &mut FleetState, column: u16, row: u16) -> bool {
    let all = items(&areas(model.frame_layout().lists, model), model);
    match all.iter().find_map(|(area, items)| items.get(area.line_at(column, row)?)) {
        Some(Item::Cluster(id)) => (fleet.pane, fleet.cluster) = (FocusedPane::Clusters, *id),
        Some(Item::Node(node)) => {
            (fleet.pane, fleet.node_id) = (FocusedPane::Nodes, Some(node.id.clone()));
            hold_node(model, fleet);
        }
        Some(Item::More(_)) | None => return false,
    }
    true
}
