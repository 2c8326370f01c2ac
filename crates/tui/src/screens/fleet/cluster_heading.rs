//! The heading of a cluster in the list of all clusters.

use pinnace_core::swarm::{HealthState, NodeState};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::world::{ConnectionState, World};

use super::FleetState;
use super::cluster_lists::count_undecided;
use super::rows::ClusterRow;
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::banner::problem;
use crate::model::clusters::ClusterState;
use crate::widgets::counts::counts;
use crate::widgets::styled_text::{StyledText, dotted, text_width};
use crate::widgets::symbols;

/// Builds a cluster's heading line from the cluster's name and condition.
pub(super) fn text(row: &ClusterRow, model: &Model, fleet: &FleetState) -> StyledText {
    let cluster = &model.clusters[row.cluster];
    // A filtered flat list already has all matching services, so there is nothing to unfold.
    let can_fold = row.services > 0 && (!fleet.is_flat(model) || fleet.filter.is_empty());
    let mut text = vec![
        (StyleRole::Accent, format!("{} ", if can_fold { symbols::fold(row.open) } else { " " })),
        (StyleRole::Title, clean(cluster.title())),
        (StyleRole::Dim, " cluster  ".to_owned()),
    ];
    text.extend(dotted(condition(row, model, fleet, cluster)));
    // A rule separates the clusters, because groups have headings too.
    let rest = Panes::without_pane(model.body()).room().saturating_sub(text_width(&text) + 1);
    text.extend((rest > 0).then(|| (StyleRole::Border, format!(" {}", "─".repeat(rest)))));
    text
}

/// Describes a cluster's connection state, its counts of services that need attention, and its most important problem.
fn condition(
    row: &ClusterRow,
    model: &Model,
    fleet: &FleetState,
    cluster_state: &ClusterState,
) -> Vec<(StyleRole, String)> {
    let problem = problem(model, row.cluster).map(|problem| (StyleRole::Error, problem.text));
    let known = match &cluster_state.world.link {
        ConnectionState::Lost { why, .. } => {
            let since =
                cluster_state.world.heard.map(|at| format!("for {}; showing old data", age(model.now.since(at))));
            let text = format!("no answer {}", since.unwrap_or_else(|| "yet".to_owned()));
            return vec![(StyleRole::Failing, text), (StyleRole::Text, clean(why))];
        }
        ConnectionState::Closed => {
            let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::Open);
            let key = key.map_or_default(|key| format!("; press {key} to connect"));
            Some((StyleRole::Dim, format!("not connected{key}")))
        }
        _ if !cluster_state.world.has_nodes_and_services() => {
            Some((StyleRole::Unknown, "reading nodes and services …".to_owned()))
        }
        _ if !fleet.filter.is_empty() => return matches(row, model, fleet).into_iter().chain(problem).collect(),
        ConnectionState::Live | ConnectionState::Connecting
            if fleet.is_flat(model) && cluster_state.needing_attention() > 0 =>
        {
            return others(&cluster_state.world).into_iter().chain(problem).collect();
        }
        ConnectionState::Live | ConnectionState::Connecting => {
            let counts = counts(model, row.cluster);
            Some((counts.role, counts.text()))
        }
    };
    known.into_iter().chain(problem).collect()
}

/// Describes how many of a cluster's services match the filter, and how many could not be checked yet.
fn matches(row: &ClusterRow, model: &Model, fleet: &FleetState) -> Vec<(StyleRole, String)> {
    let text = |count: usize, what: &str| format!("{count} {} {what}", plural(count, "service"));
    // The rows of a folded cluster are not kept.
    if !row.open && !fleet.is_flat(model) && fleet.filter.searches_images() {
        return vec![(StyleRole::Text, text(row.services, "matching or not checked"))];
    }
    let rows = fleet.list_of(row.cluster, model.active).into_iter().flat_map(|list| list.rows.iter());
    let open = count_undecided(model, fleet, rows.map(|service| (row.cluster, service)));
    let found = (open < row.services || open == 0).then(|| (StyleRole::Text, text(row.services - open, "found")));
    found.into_iter().chain((open > 0).then(|| (StyleRole::Unknown, text(open, "not checked")))).collect()
}

/// Summarizes a cluster's healthy services and down nodes for its heading. These have no rows of their own in a list
/// that shows only the services that need attention.
fn others(world: &World) -> Vec<(StyleRole, String)> {
    let wanted = world.services.len() + world.count(HealthState::Missing) - world.count(HealthState::Stopped);
    let healthy = world.count(HealthState::Ok) + world.count(HealthState::Finished) - world.up_again();
    let down = world.nodes.values().filter(|node| node.state == NodeState::Down).count();
    let word = if world.is_checking { "being checked" } else { "healthy" };
    let mut parts = vec![(StyleRole::Text, format!("{healthy} of {wanted} {} {word}", plural(wanted, "service")))];
    if down > 0 {
        parts.push((StyleRole::Failing, format!("{down} {} down", plural(down, "node"))));
    }
    parts
}
