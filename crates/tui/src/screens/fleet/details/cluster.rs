//! The details of a cluster: its address, its nodes, and its problem.

use crate::banner::problem;
use crate::config::StyleRole;
use crate::state::State;
use crate::widgets::detail_lines::DetailLines;
use pinnace_core::plan::plural;
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::NodeState;
use pinnace_core::world::ConnectionState;

/// Adds the details of the active cluster.
pub(super) fn add(page: &mut DetailLines<'_>, state: &State) {
    let one = state.cluster();
    page.title(&clean(one.title()), "cluster");
    page.text(0, &[(StyleRole::Dim, clean(&one.endpoint))], 2);
    let nodes = &one.world.nodes;
    if !nodes.is_empty() {
        let ready = nodes.values().filter(|node| node.state == NodeState::Ready).count();
        let when = if matches!(one.world.link, ConnectionState::Lost { .. }) { " at the last answer" } else { "" };
        let text = format!("{ready} of {} {} ready{when}", nodes.len(), plural(nodes.len(), "node"));
        page.text(0, &[(StyleRole::Text, text)], 2);
    }
    if let Some(problem) = problem(state, state.active) {
        page.section("PROBLEM", "");
        page.text(0, &[(StyleRole::Failing, problem.text)], 6);
        page.text(0, &[(StyleRole::Hint, problem.hint)], 6);
    }
}
