//! The sidebar with the cluster and node lists, which appears beside every screen if the terminal has room. The cursor
//! can enter the sidebar only on the fleet screen.

use pinnace_core::report::summary::Condition;
use pinnace_core::swarm::{Node, NodeState};
use pinnace_core::text::sanitize::clean;
use pinnace_pages::signs;
use pinnace_pages::wrap::width;
use ratatui::Frame;
use ratatui::layout::{Margin, Rect};
use ratatui::text::Line;

use super::order::is_well;
use super::{FleetState, FocusedPane, marks, nodes};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::{Area as _, Panes, scrolled, to_cells};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::widgets::counts::ClusterSign;
use crate::widgets::frame;
use crate::widgets::line_builder::{LineBuilder, draw, select};
use crate::widgets::pane::Title;
use crate::widgets::styled_text::{dotted, styled, text_width};

/// One line of the sidebar.
#[derive(Clone, Copy)]
pub(crate) enum Item<'a> {
    Cluster(ClusterId),
    Node(&'a Node),
    /// A line with the number of items that did not fit.
    More(usize),
}

/// Divides the sidebar between the clusters and the nodes. The nodes always get at least half of the height.
fn areas(area: Rect, model: &Model) -> Panes {
    let mut pane = area.inner(Margin::new(1, 1));
    let table = pane.take_top(to_cells(model.clusters.count()).min(pane.height / 2));
    let _ = pane.take_top(1);
    Panes { outer: area, table, pane }
}

/// Fits items into `lines` lines, keeping their order. Each item has a flag that is true if the item is important.
/// Unimportant items are left out first, and the last line says how many items are hidden.
fn fitted<'a>(items: &[(Item<'a>, bool)], lines: usize) -> Vec<Item<'a>> {
    let hidden = if items.len() > lines { items.len() - lines.saturating_sub(1) } else { 0 };
    let mut kept: Vec<usize> = (0..items.len()).collect();
    kept.sort_by_key(|at| !items[*at].1);
    kept.truncate(items.len() - hidden);
    kept.sort_unstable();
    kept.into_iter().map(|at| items[at].0).chain((hidden > 0).then_some(Item::More(hidden))).collect()
}

/// The visible part of the cluster list or the node list.
struct ShownList<'a> {
    area: Rect,
    items: Vec<Item<'a>>,
    /// The index into `items` of the cursor, or `None` if the list does not have the focus.
    cursor: Option<usize>,
}

impl<'a> ShownList<'a> {
    /// Chooses the items to show in `area`. With a cursor, the list scrolls to the cursor. Without a cursor, the list
    /// is shortened, and important items (those paired with `true`) are kept first.
    fn new(area: Rect, items: &[(Item<'a>, bool)], cursor: Option<usize>) -> Self {
        let lines = usize::from(area.height);
        let Some(at) = cursor else { return Self { area, items: fitted(items, lines), cursor } };
        let top = scrolled(0, (at, 1), lines, items.len());
        Self {
            area,
            items: items.iter().skip(top).take(lines).map(|(item, _)| *item).collect(),
            cursor: Some(at - top),
        }
    }
}

fn shown<'a>(areas: &Panes, model: &'a Model, fleet: &'a FleetState) -> [ShownList<'a>; 2] {
    let cluster = |(id, cluster)| {
        (Item::Cluster(id), id == model.active || ClusterSign::of(cluster).condition <= Condition::AtRisk)
    };
    let node = |node| (Item::Node(node), !is_well(model.world(), node));
    let clusters: Vec<_> = model.clusters.iter().map(cluster).collect();
    let nodes: Vec<_> = nodes(model, fleet).into_iter().map(node).collect();
    let cursor = |pane, at| (model.is_on_main_screen() && fleet.pane == pane).then_some(at);
    [
        ShownList::new(areas.table, &clusters, cursor(FocusedPane::Clusters, model.clusters.place(fleet.cluster))),
        ShownList::new(areas.pane, &nodes, cursor(FocusedPane::Nodes, fleet.node)),
    ]
}

pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    if area.is_empty() {
        return;
    }
    let areas = areas(area, model);
    let lists = shown(&areas, model, fleet);
    let is_offered = model.is_on_main_screen() && fleet.pane == FocusedPane::Services;
    let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::NextPane).filter(|_| is_offered);
    let note = node_note(model, fleet).or(key.map(|key| (StyleRole::Dim, key.to_string())));
    frame::borders(frame, model, &areas, &Title::new("Clusters"), &Title::new("Nodes").with_note(dotted(note)));
    if let Some(line) = lists[1].cursor {
        frame::scrollbar(frame, model, areas.pane, fleet.node - line, model.world().nodes.len());
    }

    for ShownList { area, items, cursor } in lists {
        for (at, item) in items.into_iter().enumerate() {
            draw(frame, area, at, &line(model, fleet, item, areas.room()));
            let is_active = matches!(item, Item::Cluster(id) if id == model.active) && model.clusters.count() > 1;
            if cursor == Some(at) || is_active {
                select(frame, area, at, model, cursor == Some(at));
            }
        }
    }
}

/// Returns the digit key for the cluster at index `place`, followed by a space. Returns two spaces if the cluster has
/// no key.
pub(crate) fn digit(model: &Model, place: usize) -> (StyleRole, String) {
    let is_bound = model.config.keymap.keys_for(KeyContext::Fleet, Action::Cluster).is_some();
    let has_key = is_bound && model.clusters.count() > 1 && place < 9;
    (StyleRole::KeyDim, if has_key { format!("{} ", place + 1) } else { "  ".to_owned() })
}

/// Returns the note for the node list's title: a count such as `2 down`, or else `uneven` if tasks are unevenly spread
/// over the nodes.
pub(super) fn node_note(model: &Model, fleet: &FleetState) -> Option<(StyleRole, String)> {
    let down = model.world().nodes.values().filter(|node| node.state == NodeState::Down).count();
    let uneven = fleet.uneven.as_ref().map(|_| (StyleRole::Waiting, "uneven".to_owned()));
    (down > 0).then(|| (StyleRole::Failing, format!("{down} down"))).or(uneven)
}

/// Builds a sidebar line, with the name on the left and, if there is room, the state on the right.
fn line(model: &Model, fleet: &FleetState, item: Item<'_>, room: usize) -> Line<'static> {
    let (mark, name, states) = match item {
        Item::More(count) => (None, styled(StyleRole::Dim, format!("{count} more")), Vec::new()),
        Item::Cluster(id) => {
            let (name, sign) = (clean(model.clusters[id].title()), ClusterSign::of(&model.clusters[id]));
            let name = (if id == model.active { StyleRole::Title } else { StyleRole::Text }, name);
            let bare = (sign.text().0, sign.condition.sign().to_string());
            (None, vec![digit(model, model.clusters.place(id)), name], vec![sign.text(), sign.brief(), bare])
        }
        Item::Node(node) => {
            let (sign, word, tone) = signs::node(model.world(), node);
            let role = StyleRole::from(tone);
            let label = model.cluster().widest.node_label(&node.hostname);
            let (word_role, word) =
                if word.is_empty() && node.leader { (StyleRole::Dim, "leader") } else { (role, word) };
            let name = vec![(role, format!("{sign} ")), (StyleRole::Text, label)];
            (marks::share_of_node(fleet, node).sign(), name, vec![(word_role, word.to_owned())])
        }
    };
    let (role, mark) = mark.unwrap_or((StyleRole::Text, " "));
    let mut pen = LineBuilder::new(model.theme(), room + 1);
    pen.put(role, mark).put_all(&name);
    if let Some((role, state)) = states.iter().find(|(_, state)| text_width(&name) + 1 + width(state) <= room) {
        pen.until(room + 1 - width(state)).put(*role, state);
    }
    pen.line()
}

/// Returns the sidebar item at a terminal cell, for mouse clicks.
pub(crate) fn item_at<'a>(model: &'a Model, fleet: &'a FleetState, column: u16, row: u16) -> Option<Item<'a>> {
    let lists = shown(&areas(model.frame_layout().lists, model), model, fleet);
    lists.iter().find_map(|list| list.items.get(list.area.line_at(column, row)?).copied())
}
