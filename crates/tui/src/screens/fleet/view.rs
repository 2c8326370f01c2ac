//! Draws the fleet screen.
//!
//! The main area shows the services, or the item that is selected in the sidebar. If the terminal has no room for the
//! sidebar, the nodes and clusters appear as tables in the main area.

use pinnace_core::history::{ConditionOrigin, node_conditions};
use pinnace_core::swarm::{Node, NodeState};
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::ConnectionState;
use pinnace_pages::{Column, Fit, signs};
use ratatui::Frame;

use super::cluster_lists::{self, count_undecided, rows_on, totals_from};
use super::node_pane::spread_note;
use super::order::NodeOrder;
use super::{FleetState, FocusedPane, lists, marks, nodes, page, pane_view, panes, row_view};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::clusters::{ClusterState, unchecked};
use crate::model::nodes::tasks_on;
use crate::model::{Model, ago};
use crate::motion::ListState;
use crate::screens::remedy;
use crate::widgets::counts::{ClusterSign, counts};
use crate::widgets::pane::Title;
use crate::widgets::styled_text::{dotted, styled};
use crate::widgets::table::{Row, Table};
use crate::widgets::{frame, node_page, symbols};

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, fleet: &FleetState) {
    let has_lists = model.has_lists();
    if let Some(watched) = fleet.node_details.as_ref().filter(|_| has_lists && fleet.pane == FocusedPane::Nodes) {
        let mut lead = spread_note(model, fleet);
        lead.fact("nodes", marks::count_of_nodes(model, fleet));
        return node_page::view(frame, model, watched, None, lead, &|step| remedy::describe(model, fleet, step));
    }
    let panes = panes(model, fleet);
    let (title, mut table) = match fleet.pane {
        FocusedPane::Nodes => (nodes_title(model, fleet), nodes_table(model, fleet, &panes)),
        FocusedPane::Clusters if !has_lists => (Title::new("Clusters"), clusters_table(model, fleet, &panes)),
        FocusedPane::Clusters if fleet.cluster != model.active => {
            let key = model.key(KeyContext::Fleet, Action::Open);
            (
                Title::new("Services"),
                Table::empty(StyleRole::Dim, format!("Press {key} to show this cluster's services.")),
            )
        }
        _ if fleet.list.rows.is_empty() => (title(model, fleet), why_empty(model)),
        _ => (title(model, fleet), row_view::table(model, fleet, &panes)),
    };
    table.selected = table.selected.filter(|_| !has_lists || fleet.pane == FocusedPane::Services);
    frame::view(frame, model, &panes, &title, &table, &pane_view::pane(model, fleet, panes.pane_lines()));
}

fn title(model: &Model, fleet: &FleetState) -> Title {
    let mut title = Title::new(if model.all_clusters { "Services of all clusters" } else { "Services" });
    let mut note = Vec::from_iter(marks::count(model, fleet).map(|count| (StyleRole::Accent, count)));
    let shown = rows_on(model, fleet, fleet.top..fleet.top + page(model));
    let below = totals_from(model, fleet, shown.last().map_or(0, |row| row.place + 1)).unhealthy;
    if !fleet.filter.is_empty() {
        title.name.push((StyleRole::Match, format!(" / {}", fleet.filter.typed())));
        note.extend(found(model, fleet));
    } else if !model.all_clusters {
        let counts = counts(model, model.active);
        note.push((counts.role, counts.text()));
    }
    note.extend((below > 0).then(|| (StyleRole::Failing, format!("▼ {below} unhealthy below"))));
    let drifted = model.cluster().drifted.len();
    note.extend((drifted > 0 && !model.all_clusters).then(|| (StyleRole::Dim, format!("{drifted} drifted"))));
    title.with_note(dotted(note))
}

/// Returns the title's counts for a filter: the services shown, the uncertain matches, and the services not checked
/// yet.
fn found(model: &Model, fleet: &FleetState) -> [(StyleRole, String); 3] {
    let shown = cluster_lists::rows(model, fleet).filter(|(_, row)| row.service().is_some()).count();
    let undecided = count_undecided(model, fleet, cluster_lists::rows(model, fleet));
    let unchecked = if fleet.filter.asks_registries() { unchecked(model) } else { 0 };
    let unless_none = |count: usize, what: &str| if count > 0 { format!("{count} {what}") } else { String::new() };
    [
        (StyleRole::Text, format!("{shown} shown")),
        (StyleRole::Unknown, unless_none(undecided, "of them uncertain (?)")),
        (StyleRole::Unknown, unless_none(unchecked, "not checked yet")),
    ]
}

fn why_empty(model: &Model) -> Table {
    let world = model.world();
    let key = |action| model.key(KeyContext::Fleet, action);
    let text = match &world.link {
        ConnectionState::Lost { .. } if !world.has_nodes_and_services() => {
            return Table::empty(StyleRole::Failing, "This swarm has not answered yet.");
        }
        _ if !world.has_nodes_and_services() => "reading nodes and services …".to_owned(),
        _ if world.services.is_empty() => {
            model.invocation(model.active).sentence(&format!("No services yet. Deploy a stack: {}", Command::Deploy))
        }
        _ if model.clusters.count() > 1 && !model.all_clusters => {
            format!(
                "No service matches. Press {} to clear the filter, or {} to search all clusters.",
                key(Action::ClearFilter),
                key(Action::AllClusters)
            )
        }
        _ => format!("No service matches. Press {} to clear the filter.", key(Action::ClearFilter)),
    };
    Table::empty(StyleRole::Dim, text)
}

fn nodes_title(model: &Model, fleet: &FleetState) -> Title {
    let marked = marks::count_of_nodes(model, fleet).map(|count| (StyleRole::Accent, count));
    Title::new("Nodes").with_note(dotted(marked.into_iter().chain(lists::node_note(model, fleet))))
}

fn nodes_table(model: &Model, fleet: &FleetState, panes: &Panes) -> Table {
    let sorted = |heading: &str, order: NodeOrder, fit| {
        let is_sorted = fleet.node_order == order && order != NodeOrder::default();
        Column::new(format!("{heading}{}", if is_sorted { symbols::order(order != NodeOrder::Tasks) } else { "" }), fit)
    };
    let columns = [
        sorted("  NODE", NodeOrder::Name, Fit::Name).sized(2 + model.cluster().widest.host),
        Column::new("ROLE", Fit::Whole).sized("manager".len()),
        Column::new("STATE", Fit::Whole).sized("disconnected".len()),
        sorted("TASKS", NodeOrder::Tasks, Fit::Whole).right(),
        sorted("ENGINE", NodeOrder::Engine, Fit::Optional),
        Column::new("PLATFORM", Fit::Optional),
        Column::new("ADDRESS", Fit::Optional),
        Column::new("", Fit::Rest).sized("heartbeat failure".len()),
    ];
    let nodes = nodes(model, fleet);
    Table::paged(columns, panes, ListState { at: fleet.node, top: 0 }, nodes.len(), |at| Row {
        mark: marks::share_of_node(fleet, nodes[at]).sign(),
        ..node_row(model, nodes[at])
    })
}

fn node_row(model: &Model, node: &Node) -> Row {
    let (sign, word, tone) = signs::node(model.world(), node);
    let role = StyleRole::from(tone);
    let word = if word.is_empty() { node.availability.as_str() } else { word };
    // Nobody knows what still runs on a node that does not respond.
    let tasks = match node.state {
        NodeState::Ready if !model.world().knows_running() => "…".to_owned(),
        NodeState::Ready => tasks_on(model, node).to_string(),
        _ => "?".to_owned(),
    };
    // The engine writes `heartbeat failure for node in "unknown" state`.
    let message = node.state_message.split(" for node in ").next().unwrap_or_default();
    let (state, by) = condition(node, model).unwrap_or_else(|| (word.to_owned(), String::new()));
    Row::new([
        vec![(role, format!("{sign} ")), (StyleRole::Text, clean(&node.hostname))],
        styled(StyleRole::Text, if node.leader { "leader" } else { node.role.as_str() }),
        styled(role, state),
        styled(StyleRole::Text, tasks),
        styled(StyleRole::Dim, clean(&node.engine)),
        styled(StyleRole::Dim, node.platform.to_string()),
        styled(StyleRole::Dim, clean(&node.address)),
        dotted([(role, clean(message)), (StyleRole::Dim, by)]),
    ])
}

/// Describes a node that accepts no tasks, as a pair such as `drained 2h` and `by anna`. If pinnace did not see when
/// the node entered that state, the age is a lower bound: `drained 2h+`. Returns `None` if no age is known.
fn condition(node: &Node, model: &Model) -> Option<(String, String)> {
    let condition = node_conditions(model.world(), node).into_iter().next()?;
    let at = condition.since()?;
    let since = match condition.origin {
        ConditionOrigin::Found(_) if model.now.since(at).as_secs() < 60 => condition.label.clone(),
        ConditionOrigin::Found(_) => format!("{} {}+", condition.label, ago(model, at)),
        _ => format!("{} {}", condition.label, ago(model, at)),
    };
    Some((since, if condition.by().is_empty() { String::new() } else { format!("by {}", condition.by()) }))
}

fn clusters_table(model: &Model, fleet: &FleetState, panes: &Panes) -> Table {
    let columns = [
        Column::new("  CLUSTER", Fit::Name),
        Column::new("STATE", Fit::Whole).at_least("✖ 100 issues".len()),
        Column::new("NODES", Fit::Whole).at_least(1),
        Column::new("ENDPOINT", Fit::Rest),
    ];
    let clusters: Vec<&ClusterState> = model.clusters.iter().map(|(_, cluster)| cluster).collect();
    let scroll = ListState { at: model.clusters.place(fleet.cluster), top: 0 };
    Table::paged(columns, panes, scroll, clusters.len(), |at| {
        let nodes = &clusters[at].world.nodes;
        let ready = nodes.values().filter(|node| node.state == NodeState::Ready).count();
        Row::new([
            vec![lists::digit(model, at), (StyleRole::Text, clean(clusters[at].title()))],
            vec![ClusterSign::of(clusters[at]).text()],
            styled(StyleRole::Text, if nodes.is_empty() { String::new() } else { format!("{ready}/{}", nodes.len()) }),
            styled(StyleRole::Dim, clean(&clusters[at].endpoint)),
        ])
    })
}
