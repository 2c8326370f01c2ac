//! The queries about running services: their logs, the selected stack's chart, and, for visible services, their
//! resource usage and the nodes that databases ran on before.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::diagnosis::{concerns, running_logs};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::report::chart;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::world::{ConnectionState, MEASURED_TASKS};

use crate::app::State;
use crate::app::stack::OpenScreen;
use crate::model::clusters::ClusterId;
use crate::screens::fleet;

/// The usage of all visible services is measured for this long after a key press. Later, only services with a concern
/// are measured, to detect when the concern ends.
const WATCHED: Duration = Duration::from_secs(60);
/// The age at which a chart is renewed if nobody presses keys. It is less than the minute for which the console sleeps.
const UNATTENDED_CHART: Duration = Duration::from_secs(50);
/// The maximum number of services that count as visible only because their group is visible.
const MEMBERS: usize = 48;
/// The maximum number of tasks whose resource usage is measured while the usage screen is not open.
const TASKS: usize = 12;

/// Returns the background queries about a cluster's running services, such as for their logs. Returns no queries while
/// the services are first loading, or while a key press is being handled.
pub(super) fn queries(state: &State, id: ClusterId) -> BTreeSet<FactQuery> {
    let model = &state.model;
    let cluster = &model.clusters[id];
    let world = &cluster.world;
    if world.link != ConnectionState::Live
        || world.is_checking
        || !world.has_nodes_and_services()
        || state.fleet.is_awaited
    {
        return BTreeSet::new();
    }
    if id != model.active {
        return running_logs::routine_queries(world, &cluster.facts, &[], model.now);
    }

    let mut services = in_sight(state);
    let mut wants = running_logs::routine_queries(world, &cluster.facts, &services, model.now);
    let is_due = |stack: &GroupKey| {
        renews_chart(state) || !chart::was_read_since(world, stack, model.now.before(UNATTENDED_CHART))
    };
    if let Some(stack) = charted_stack(state).filter(is_due) {
        wants.extend(chart::watch_queries(world, &cluster.facts, &stack, model.now));
    }
    if model.is_in_use() {
        wants.extend(running_logs::follow_up_queries(world, &cluster.facts, &services, model.now));
    }
    if model.unused_for() >= WATCHED {
        services.retain(|service| !concerns::of(world, service).is_empty());
    }
    wants.extend(concerns::queries(world, &services));
    if cluster.facts.has_asked_usage(world.usage_rounds()) {
        return wants;
    }

    let has_node_host = model.config.settings.node_host.is_some();
    let query = match state.screens.last() {
        Some(OpenScreen::Usage(screen)) if model.is_in_use() => world.usage_query(
            screen.services().filter_map(|id| world.services.get(id)),
            has_node_host,
            MEASURED_TASKS,
            model.now,
        ),
        _ if world.is_sampling() || (model.is_in_use() && !services.is_empty()) => {
            // Apart from the selected service, a row shows usage only if the service has a limit.
            if let Some((_, others)) = services.split_first_mut() {
                others.sort_by_key(|service| !service.has_limit());
            }
            world.usage_query(services, has_node_host, TASKS, model.now)
        }
        _ => return wants,
    };
    wants.insert(FactQuery::Usage(Box::new(query)));
    wants
}

/// True if somebody is looking at a chart, which is then renewed every few seconds. Otherwise, a chart is renewed once
/// a minute.
pub(super) fn renews_chart(state: &State) -> bool {
    let model = &state.model;
    let is_watched = if state.screens.is_empty() { model.unused_for() < WATCHED } else { model.is_in_use() };
    model.last_key.is_some() && is_watched && charted_stack(state).is_some()
}

/// Returns the stack whose chart is on the screen.
fn charted_stack(state: &State) -> Option<GroupKey> {
    let model = &state.model;
    if state.screens.is_empty() {
        return fleet::pane_view::charted_stack(&state.fleet).cloned();
    }
    let (cluster, group) = state.top().charted(model)?;
    (cluster == model.active).then_some(group)
}

/// Returns the healthy services that count as visible: the selected service, the rows on the screen, and the members of
/// visible groups, even if folded.
fn in_sight(state: &State) -> Vec<&Service> {
    if !matches!(state.screens.last(), None | Some(OpenScreen::Service(_) | OpenScreen::Activity(_))) {
        return Vec::new();
    }
    let world = state.model.world();
    let selection = state.selection();
    let rows = state.top().in_view(&state.model, state.model.active);
    let shown = selection.service_id().into_iter().chain(&rows).filter_map(|id| world.services.get(id));
    let mut groups = Vec::from_iter(&selection.group);
    for group in fleet::visible_groups(&state.model, &state.fleet).filter(|_| state.screens.is_empty()) {
        if !groups.contains(&group) {
            groups.push(group);
        }
    }
    let members = groups.iter().flat_map(|group| world.members(group)).take(MEMBERS);
    let mut seen = BTreeSet::new();
    let running = shown.chain(members).filter(|service| !world.state(&service.id).is_trouble());
    running.filter(|service| seen.insert(&service.id)).filter_map(|service| world.services.get(&service.id)).collect()
}
