//! The heading of a cluster while the fleet lists all clusters, and the column that names it in a flat list.

use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::banner::problem;
use crate::config::{StyleRole, Theme};
use crate::screens::fleet::rows::ClusterRow;
use crate::screens::fleet::view::count_undecided;
use crate::state::{ClusterState, State};
use crate::widgets::header::counts;
use crate::widgets::line_builder::{LineBuilder, ascii};
use crate::widgets::symbols as signs;
use crate::widgets::width::{middle, width};
use pinnace_core::plan::plural;
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::{HealthState, NodeState};
use pinnace_core::time::age;
use pinnace_core::world::{ConnectionState, World};

/// Builds the heading in `room` cells: the name in the column of the services, then the condition of the cluster.
pub(super) fn line(row: &ClusterRow, state: &State, theme: &Theme, (room, services): (usize, usize)) -> Line<'static> {
    const KIND: &str = "cluster";
    let one = &state.clusters[row.cluster];
    let mut pen = LineBuilder::new(theme, room);
    // A flat list with a filter has all services of the cluster already.
    let can_fold = row.services > 0 && (!state.fleet.is_flat() || state.fleet.filter.is_empty());
    let fold = if can_fold { signs::fold(row.open, ascii(state)) } else { " " };
    pen.gap(1).put(StyleRole::Accent, fold).gap(1);
    let most = services.saturating_sub(KIND.len() + 6);
    pen.put(StyleRole::Title, &middle(&clean(one.title()), most)).gap(1).put(StyleRole::Dim, KIND).gap(2);
    for (at, (role, text)) in condition(row, state, one).into_iter().enumerate() {
        if at > 0 {
            pen.put(StyleRole::Dim, " · ");
        }
        pen.put(role, &text);
    }
    // The line separates the clusters, as their groups have headings too.
    let line = if ascii(state) { "-" } else { "─" };
    let rest = pen.gap(1).room().saturating_sub(1);
    pen.put(StyleRole::Border, &line.repeat(rest));
    pen.line()
}

/// Describes whether the cluster answers, what needs attention in it, and its most important problem.
fn condition(row: &ClusterRow, state: &State, one: &ClusterState) -> Vec<(StyleRole, String)> {
    let problem = problem(state, row.cluster).map(|problem| (StyleRole::Error, problem.text));
    let known = match &one.world.link {
        ConnectionState::Lost { why, .. } => {
            // In a flat list, each row says so itself.
            let old = if state.fleet.is_flat() { "" } else { ", so this is old" };
            let since = one.world.heard.map(|at| format!("for {}{old}", age(state.now.since(at))));
            let text = format!("no answer {}", since.unwrap_or_else(|| "yet".to_owned()));
            return vec![(StyleRole::Failing, text), (StyleRole::Text, clean(why))];
        }
        ConnectionState::Closed => {
            let key = state.config.keymap.keys_for(KeyContext::Fleet, Action::Open);
            let key = key.map(|key| format!("; {key} connects")).unwrap_or_default();
            Some((StyleRole::Dim, format!("not connected{key}")))
        }
        _ if !one.world.is_painted() => Some((StyleRole::Unknown, "reading nodes and services …".to_owned())),
        _ if !state.fleet.filter.is_empty() => return matches(row, state).into_iter().chain(problem).collect(),
        ConnectionState::Live | ConnectionState::Connecting if state.fleet.is_flat() && one.world.troubled() > 0 => {
            return others(&one.world).into_iter().chain(problem).collect();
        }
        ConnectionState::Live | ConnectionState::Connecting => {
            let counts = counts(state, row.cluster, false);
            let role = if counts.role == StyleRole::HeaderTrouble { StyleRole::Failing } else { counts.role };
            Some((role, counts.text()))
        }
    };
    known.into_iter().chain(problem).collect()
}

/// Counts the services of a cluster that pass the filter, apart from those that only may.
fn matches(row: &ClusterRow, state: &State) -> Vec<(StyleRole, String)> {
    let text = |count: usize, what: &str| format!("{count} {} {what}", plural(count, "service"));
    // The rows of a folded cluster are not kept.
    if !row.open && !state.fleet.is_flat() && state.fleet.filter.searches_images() {
        return vec![(StyleRole::Text, text(row.services, "found or not known"))];
    }
    let rows = state.fleet.list_of(row.cluster, state.active).into_iter().flat_map(|list| list.rows.iter());
    let open = count_undecided(state, rows.map(|one| (row.cluster, one)));
    let found = (open < row.services || open == 0).then(|| (StyleRole::Text, text(row.services - open, "found")));
    found.into_iter().chain((open > 0).then(|| (StyleRole::Unknown, text(open, "not known")))).collect()
}

/// Describes what a flat list leaves out of a cluster with services in trouble, which have their own rows.
fn others(world: &World) -> Vec<(StyleRole, String)> {
    let wanted = world.services.len() + world.count(HealthState::Missing) - world.count(HealthState::Stopped);
    let healthy = world.count(HealthState::Ok) + world.count(HealthState::Finished);
    let down = world.nodes.values().filter(|node| node.state == NodeState::Down).count();
    let mut parts = vec![(StyleRole::Text, format!("{healthy} of {wanted} {} healthy", plural(wanted, "service")))];
    if down > 0 {
        parts.push((StyleRole::Failing, format!("{down} {} down", plural(down, "node"))));
    }
    parts
}

/// The text after the name of a cluster that does not answer.
const OLD: &str = " (old)";

/// Returns the width of the column that names the cluster of a row in a flat list.
pub(super) fn cluster_cells(state: &State, room: usize) -> usize {
    if !state.fleet.is_flat() {
        return 0;
    }
    let is_lost = |one: &ClusterState| matches!(one.world.link, ConnectionState::Lost { .. });
    let cells = |one: &ClusterState| width(&clean(one.title())) + if is_lost(one) { OLD.len() } else { 0 };
    let widest = state.clusters.iter().map(|(_, one)| cells(one)).max().unwrap_or(0);
    widest.clamp("CLUSTER".len(), if room < 100 { 14 } else { 24 }) + 1
}

pub(super) fn cluster_cell(pen: &mut LineBuilder<'_>, cluster: Option<&str>, is_old: bool, cells: usize) {
    let (role, old) = if is_old { (StyleRole::Unknown, OLD) } else { (StyleRole::Text, "") };
    let name = middle(cluster.unwrap_or_default(), cells.saturating_sub(1 + old.len()));
    pen.column(role, &format!("{name}{old}"), cells);
}
