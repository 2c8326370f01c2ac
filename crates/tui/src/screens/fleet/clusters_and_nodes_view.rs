//! The view of clusters and nodes: a left pane if the width allows it, else
//! one line, or the whole body while focused.

use pinnace_core::history::{ConditionOrigin, node_conditions};
use pinnace_core::swarm::{Node, NodeState};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{ConnectionState, Degradation};
use ratatui::Frame;
use ratatui::layout::Rect;

use super::node_pane::spread_note;
use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::model::clusters::ClusterState;
use crate::model::nodes::tasks_on;
use crate::model::{Model, ago};
use crate::screens::fleet::order::NodeOrder;
use crate::screens::fleet::{FleetState, FocusedPane, marks, marks_view, nodes};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, draw_lines, plain_line, select, wrapped_lines};
use crate::widgets::symbols;
use crate::widgets::table::{Column, TableColumns};
use crate::wrap::{middle, width};

/// The least width of the column with the names of nodes, in cells.
const NAME: usize = 23;

/// Draws the left pane: clusters above, nodes below.
pub(crate) fn pane(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    let theme = model.theme();
    let (room, list) = (usize::from(area.width).saturating_sub(1), area);
    draw(frame, area, 0, &plain_line(theme, room, 1, StyleRole::TableHeader, "CLUSTERS"));
    let mut at = 1;
    // Many clusters leave half of the pane to the nodes.
    let count = model.clusters.count();
    let page = count.min((usize::from(area.height) / 2).max(1));
    let focused = fleet.pane == FocusedPane::Clusters;
    let chosen = model.clusters.place(if focused { fleet.cluster } else { model.active });
    let top = (chosen + 1).saturating_sub(page);
    for (index, (id, cluster)) in model.clusters.iter().enumerate().skip(top).take(page) {
        let mut pen = LineBuilder::new(theme, room);
        let hidden = count - index;
        if index + 1 == top + page && hidden > 1 && index != chosen {
            pen.gap(3).put(StyleRole::Dim, &format!("… {hidden} more"));
            draw(frame, list, at, &pen.line());
            at += 1;
            break;
        }
        let marker = if id == model.active { symbols::fold(false, ascii(model)) } else { " " };
        pen.gap(1).put(StyleRole::Accent, marker).gap(1);
        let (sign, role, text) = reach(cluster, ascii(model));
        pen.put(StyleRole::Text, &middle(&clean(cluster.title()), room.saturating_sub(6 + width(&text))));
        pen.until(room.saturating_sub(width(&text) + 2)).put(role, sign).gap(1).put(role, &text);
        draw(frame, list, at, &pen.line());
        if focused && id == fleet.cluster {
            select(frame, list, at, model, true);
        }
        at += 1;
    }
    at += 1;

    let nodes = nodes(model, fleet);
    let order = match fleet.node_order {
        NodeOrder::Trouble => String::new(),
        order => format!(" by {order}"),
    };
    let marked = marks::count_of_nodes(model, fleet).map(|count| format!("  {}", count.text)).unwrap_or_default();
    draw(frame, list, at, &plain_line(theme, room, 1, StyleRole::TableHeader, &format!("NODES{order}{marked}")));
    at += 1;
    let below = draw_spread(frame, list, at + nodes.len(), spread_note(model, fleet), theme);
    let page = usize::from(list.height).saturating_sub(at + below);
    let top = if fleet.pane == FocusedPane::Nodes { (fleet.node + 1).saturating_sub(page) } else { 0 };
    for (index, node) in nodes.iter().enumerate().skip(top).take(page) {
        if index + 1 < nodes.len() && index + 1 == top + page {
            let line = plain_line(theme, room, 3, StyleRole::Dim, &format!("… {} more", nodes.len() - index));
            draw(frame, list, at, &line);
            break;
        }
        draw(frame, list, at, &short_line(node, model, room));
        marks_view::row(frame, list, at, marks::share_of_node(fleet, node), model);
        if fleet.pane == FocusedPane::Nodes && index == fleet.node {
            select(frame, list, at, model, true);
        }
        at += 1;
    }
}

/// Draws the note on the spread below a list of so many lines, or at the bottom; returns the lines that it takes.
fn draw_spread(frame: &mut Frame<'_>, area: Rect, lines: usize, note: Option<String>, theme: &Theme) -> usize {
    let room = usize::from(area.width);
    let pieces = note.map(|note| wrapped_lines(theme, room, 1, StyleRole::Waiting, &note)).unwrap_or_default();
    let first = (lines + 1).min(usize::from(area.height).saturating_sub(pieces.len()));
    draw_lines(frame, area, first, &pieces);
    pieces.len()
}

/// Returns a node's symbol, word and role; that it is well is not known while its cluster does not answer.
fn sign_of(node: &Node, model: &Model) -> (&'static str, &'static str, StyleRole) {
    match symbols::node(model.world(), node, ascii(model)) {
        (_, word, StyleRole::Ok) if matches!(model.world().link, ConnectionState::Lost { .. }) => {
            ("?", word, StyleRole::Unknown)
        }
        known => known,
    }
}

fn short_line(node: &Node, model: &Model, room: usize) -> ratatui::text::Line<'static> {
    let (sign, word, role) = sign_of(node, model);
    let what = if word.is_empty() && node.leader { "leader" } else { word };
    // The host name comes first: the origin is shown as far as there is room beside it.
    let space = room.saturating_sub(4 + width(&clean(&node.hostname)));
    let what = &condition(node, model, space).unwrap_or_else(|| what.to_owned());
    let mut pen = LineBuilder::new(model.theme(), room);
    pen.gap(1).put(role, sign).gap(1);
    let most = room.saturating_sub(4 + width(what));
    pen.put(StyleRole::Text, &middle(&clean(&node.hostname), most));
    let what_role = if word.is_empty() { StyleRole::Dim } else { role };
    pen.until(room.saturating_sub(width(what))).put(what_role, what).line()
}

/// Describes the condition of a node that takes no tasks in up to `space` cells: `drained 2h · ann`, or less. If the node was
/// found so, the age is the least: `drained 2h+`. `None` if no age is known or fits.
fn condition(node: &Node, model: &Model, space: usize) -> Option<String> {
    let condition = node_conditions(model.world(), node).into_iter().next()?;
    let at = condition.since()?;
    let since = match condition.origin {
        ConditionOrigin::Found(_) if model.now.since(at).as_secs() < 60 => condition.label.clone(),
        ConditionOrigin::Found(_) => format!("{} {}+", condition.label, ago(model, at)),
        _ => format!("{} {}", condition.label, ago(model, at)),
    };
    let by = Some(condition.by()).filter(|by| !by.is_empty()).map(|by| format!("{since} · {by}"));
    by.into_iter().chain([since]).find(|text| width(text) <= space)
}

/// Returns sign, style and text for a cluster: that it accepts no changes, else its services in trouble, else that it is slow, or
/// its number of ready nodes, or that it does not answer.
fn reach(cluster: &ClusterState, ascii: bool) -> (&'static str, StyleRole, String) {
    let world = &cluster.world;
    let ready = world.nodes.values().filter(|node| node.state == NodeState::Ready).count();
    let all = world.nodes.len();
    let limit = world.degradation();
    let is_blocked = limit.as_ref().is_some_and(Degradation::blocks_changes);
    if let (ConnectionState::Live, Some((worst, text)), false) = (&world.link, cluster.trouble(), is_blocked) {
        return (symbols::state(worst, ascii), symbols::state_role(worst), text);
    }
    if let Some(limit) = limit {
        let role = if is_blocked { StyleRole::Failing } else { StyleRole::Waiting };
        return ("!", role, limit.label().to_owned());
    }
    match &world.link {
        ConnectionState::Lost { .. } => (if ascii { "x" } else { "✖" }, StyleRole::Failing, "lost".to_owned()),
        ConnectionState::Closed => (if ascii { "." } else { "○" }, StyleRole::Dim, "not open".to_owned()),
        ConnectionState::Connecting => (if ascii { "?" } else { "◌" }, StyleRole::Unknown, "…".to_owned()),
        ConnectionState::Live if ready < all => {
            (if ascii { "+" } else { "●" }, StyleRole::Waiting, format!("{ready}/{all}"))
        }
        ConnectionState::Live => (if ascii { "+" } else { "●" }, StyleRole::Text, format!("{ready}/{all}")),
    }
}

/// Draws the nodes as one line, those in trouble first, and the other clusters behind them if there is room.
pub fn line(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    let theme = model.theme();
    let room = usize::from(area.width);
    let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::NextPane).map(ToString::to_string);
    let key_of_nodes = key.unwrap_or_default();
    let needed = cells_of_other_clusters(model);
    // The other clusters are worth more than the key that leads to the nodes.
    let nodes = nodes(model, fleet);
    let key_of_nodes = if fleet.uneven.is_some() { format!("{key_of_nodes} (uneven)") } else { key_of_nodes };
    let with_key = nodes_line(&nodes, &key_of_nodes, LineBuilder::new(theme, room), model);
    let without = nodes_line(&nodes, "", LineBuilder::new(theme, room), model);
    let has_clusters = needed > 0 && without.room() >= needed;
    let mut pen = if has_clusters && with_key.room() < needed { without } else { with_key };
    if has_clusters {
        put_other_clusters(&mut pen, model, room);
    } else if needed > 0 {
        // Without room for them, the way to them is named.
        let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::PreviousPane).map(ToString::to_string);
        let key = key.unwrap_or_default();
        let heading = "  CLUSTERS ";
        let left = room.saturating_sub(width(heading) + width(&key) + 1);
        pen = nodes_line(&nodes, &key_of_nodes, LineBuilder::new(theme, left), model);
        let mut clusters = LineBuilder::new(theme, room - left);
        clusters.put(StyleRole::TableHeader, heading).put(StyleRole::Key, &key);
        let cells = u16::try_from(left).unwrap_or(0).min(area.width);
        draw(frame, Rect { x: area.x + cells, width: area.width - cells, ..area }, 0, &clusters.line());
        return draw(frame, Rect { width: cells, ..area }, 0, &pen.line());
    }
    draw(frame, area, 0, &pen.line());
}

fn nodes_line<'a>(nodes: &[&Node], key: &str, mut pen: LineBuilder<'a>, model: &Model) -> LineBuilder<'a> {
    pen.gap(1).put(StyleRole::TableHeader, "NODES");
    if !key.is_empty() {
        pen.gap(1).put(StyleRole::Key, key);
    }
    for (index, node) in nodes.iter().enumerate() {
        let (sign, word, role) = sign_of(node, model);
        let word = if word.is_empty() && node.leader { "leader" } else { word };
        let name = middle(&clean(&node.hostname), 20);
        let needed = 4 + width(&name) + 1 + width(word);
        let more = format!("  +{} more", nodes.len() - index);
        let last = index + 1 == nodes.len();
        if pen.room() < needed + if last { 0 } else { width(&more) } {
            pen.put(StyleRole::Dim, &more);
            break;
        }
        pen.gap(2)
            .put(role, sign)
            .gap(1)
            .put(if word.is_empty() || node.leader { StyleRole::Text } else { role }, &name);
        if !word.is_empty() {
            pen.gap(1).put(if node.leader { StyleRole::Dim } else { role }, word);
        }
    }
    pen
}

/// Returns the clusters that are not shown, each with its name and state.
fn other_clusters(model: &Model) -> impl Iterator<Item = (String, (&'static str, StyleRole, String))> {
    let others = model.clusters.iter().filter(|(id, _)| *id != model.active);
    others.map(|(_, one)| (clean(one.title()), reach(one, ascii(model))))
}

/// Returns the width of the other clusters with their heading and the space before it; 0 without any.
fn cells_of_other_clusters(model: &Model) -> usize {
    let cells: usize = other_clusters(model).map(|(name, (_, _, text))| width(&name) + width(&text) + 5).sum();
    if cells == 0 { 0 } else { cells + 13 }
}

/// Appends the other clusters at the end of the line.
fn put_other_clusters(pen: &mut LineBuilder<'_>, model: &Model, room: usize) {
    let cells = cells_of_other_clusters(model) - 4;
    let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::PreviousPane).map(ToString::to_string);
    let key = key.map(|key| format!(" {key}")).filter(|key| pen.room() >= cells + 4 + width(key)).unwrap_or_default();
    pen.until(room.saturating_sub(cells + width(&key))).put(StyleRole::TableHeader, "CLUSTERS");
    pen.put(StyleRole::Key, &key);
    for (name, (sign, role, text)) in other_clusters(model) {
        pen.gap(2).put(role, sign).gap(1).put(StyleRole::Text, &name).gap(1).put(role, &text);
    }
}

/// Draws the focused one of clusters and nodes as a table over the whole body.
pub fn full(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    let theme = model.theme();
    let room = usize::from(area.width);
    let clusters = fleet.pane == FocusedPane::Clusters;
    let (of_clusters, of_nodes) = (clusters_table(model, room), nodes_table(model, fleet, room));
    draw(frame, area, 0, &if clusters { of_clusters.heading(theme) } else { of_nodes.heading(theme) });
    if !clusters {
        marks_view::count(frame, area, marks::count_of_nodes(model, fleet), theme, name_cells(model, room));
    }
    let list = Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area };
    let note = spread_note(model, fleet).filter(|_| !clusters);
    let page =
        usize::from(list.height).saturating_sub(draw_spread(frame, list, model.world().nodes.len(), note, theme));
    let (chosen, len) = if clusters {
        (model.clusters.place(fleet.cluster), model.clusters.count())
    } else {
        (fleet.node, model.world().nodes.len())
    };
    let top = (chosen + 1).saturating_sub(page);
    let all = nodes(model, fleet);
    for at in top..len.min(top + page) {
        let cluster = model.clusters.at(at).and_then(|id| model.clusters.get(id)).filter(|_| clusters);
        let line = match (cluster, all.get(at)) {
            (Some(cluster), _) => of_clusters.line(cluster, theme),
            (None, Some(node)) => of_nodes.line(node, theme),
            (None, None) => break,
        };
        draw(frame, list, at - top, &line);
        if let Some(node) = all.get(at).filter(|_| !clusters) {
            marks_view::row(frame, list, at - top, marks::share_of_node(fleet, node), model);
        }
        if at == chosen {
            select(frame, list, at - top, model, true);
        }
    }
}

fn clusters_table(model: &Model, room: usize) -> TableColumns<'_, ClusterState> {
    let name = Column::left("CLUSTERS", 23, |pen, cluster: &ClusterState, _| {
        let (sign, role, _) = reach(cluster, ascii(model));
        pen.put(role, sign).gap(1).column(StyleRole::Text, &clean(cluster.title()), 20);
    });
    let link = Column::left("STATE", 16, |pen, cluster: &ClusterState, cells| {
        let (_, role, text) = reach(cluster, ascii(model));
        pen.column(role, &text, cells - 1);
    });
    let endpoint = Column::rest("ENDPOINT", |pen, cluster: &ClusterState| {
        pen.put(StyleRole::Dim, &clean(&cluster.endpoint));
        // Of several managers another one may be in use than the first.
        let host = clean(&cluster.world.engine.host);
        if cluster.world.link == ConnectionState::Live && !host.is_empty() {
            pen.put(StyleRole::Dim, &format!(" · connected to {host}"));
        }
    });
    TableColumns::new(room, vec![name.after(1), link, endpoint])
}

/// Returns the width of the column with the names of nodes.
fn name_cells(model: &Model, room: usize) -> usize {
    let longest = model.world().nodes.values().map(|node| width(&node.hostname) + 3).max().unwrap_or(0);
    longest.min(room.saturating_sub(45)).max(NAME)
}

fn nodes_table<'a>(model: &'a Model, fleet: &'a FleetState, room: usize) -> TableColumns<'a, Node> {
    let order = |order: NodeOrder, ascends| {
        if fleet.node_order == order { symbols::order(ascends, ascii(model)) } else { "" }
    };
    let name = Column::left("NODES", name_cells(model, room), |pen, node: &Node, cells| {
        let (sign, _, role) = sign_of(node, model);
        pen.put(role, sign).gap(1).column(StyleRole::Text, &middle(&clean(&node.hostname), cells - 3), cells - 3);
    });
    let role = Column::left("ROLE", 9, |pen, node: &Node, cells| {
        pen.column(StyleRole::Text, if node.leader { "leader" } else { node.role.as_str() }, cells);
    });
    let standing = Column::left("STATE", 18, |pen, node: &Node, cells| {
        let (_, word, role) = symbols::node(model.world(), node, ascii(model));
        let word = if word.is_empty() { node.availability.as_str() } else { word };
        let text = condition(node, model, cells - 1).unwrap_or_else(|| word.to_owned());
        pen.column(role, &text, cells);
    });
    let tasks = Column::right("TASKS", 5, |node: &Node| {
        // Nobody knows what still runs on a node that does not respond.
        let text = match node.state {
            NodeState::Ready if !model.world().knows_running() => "…".to_owned(),
            NodeState::Ready => tasks_on(model, node).to_string(),
            _ => "?".to_owned(),
        };
        (StyleRole::Text, text)
    });
    let has_platform = room >= 80;
    let heading = if has_platform { "ENGINE     PLATFORM" } else { "ENGINE" };
    let about = Column::rest(heading, move |pen, node: &Node| {
        let (_, _, role) = symbols::node(model.world(), node, ascii(model));
        // A node's problem is more important than its engine and platform.
        if !node.state_message.is_empty() {
            // The engine writes `heartbeat failure for node in "unknown" state`.
            let text = clean(&node.state_message);
            pen.put(role, text.split(" for node in ").next().unwrap_or_default()).gap(2);
        }
        pen.column(StyleRole::Dim, &clean(&node.engine), 10).gap(1);
        if has_platform {
            pen.put(StyleRole::Dim, &node.platform.to_string());
        }
    });
    let name = name.after(1).sorted(order(NodeOrder::Name, true));
    let role = role.sorted(order(NodeOrder::Role, true));
    let tasks = tasks.sorted(order(NodeOrder::Tasks, false));
    let about = about.after(2).sorted(order(NodeOrder::Engine, true));
    TableColumns::new(room, vec![name, role, standing, tasks, about])
}
