//! Handles the keys in the cluster list, and jumps from elsewhere to a cluster, a group or a service.

use pinnace_core::finding::Severity;
use pinnace_core::report::summary::Condition;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::ConnectionState;

use crate::action::Action;
use crate::filter::FleetFilter;
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::motion::{moved, next_marked};
use crate::screens::ActionOutcome;
use crate::screens::fleet::cluster_lists::{activate, rebuild, rebuild_active};
use crate::screens::fleet::rows::{FleetRowId, Fold};
use crate::screens::fleet::{FleetState, FocusedPane, set_filter};
use crate::widgets::counts::ClusterSign;

/// Returns one flag per cluster, in display order, which is true if the cluster or its connection has a problem.
pub(super) fn problem_flags(model: &Model) -> Vec<bool> {
    model
        .clusters
        .iter()
        .map(|(_, cluster_state)| ClusterSign::of(cluster_state).condition <= Condition::AtRisk)
        .collect()
}

/// Handles an action while the cluster list has the focus.
pub(super) fn run_on_clusters(model: &mut Model, fleet: &mut FleetState, action: Action) -> ActionOutcome {
    let (at, len) = (model.clusters.place(fleet.cluster), model.clusters.count());
    if let Some(id) = moved(action, at, len, len).and_then(|at| model.clusters.at(at)) {
        fleet.cluster = id;
    } else if matches!(action, Action::NextTrouble | Action::PreviousTrouble) {
        let next = next_marked(&problem_flags(model), at, action == Action::NextTrouble);
        fleet.cluster = next.and_then(|at| model.clusters.at(at)).unwrap_or(fleet.cluster);
    } else if matches!(action, Action::Open | Action::Right) {
        switch(model, fleet);
    } else {
        return ActionOutcome::NotMine;
    }
    // The main area follows the cursor in the cluster list, but only an explicit key press connects to a cluster.
    if model.has_lists()
        && fleet.cluster != model.active
        && model.clusters[fleet.cluster].world.link != ConnectionState::Closed
    {
        switch(model, fleet);
        fleet.pane = FocusedPane::Clusters;
    }
    ActionOutcome::Handled
}

/// Shows the selected cluster with its previous filter, folds and marks. If all clusters are listed, moves the cursor
/// to the cluster's heading and connects to the cluster.
fn switch(model: &mut Model, fleet: &mut FleetState) {
    let (before, chosen) = (model.active, fleet.cluster);
    activate(model, fleet, chosen);
    if model.all_clusters {
        model.clusters[chosen].is_wanted = true;
        if !fleet.filter.passes_cluster(model.cluster().names()) {
            fleet.filter = FleetFilter::default();
        }
        fleet.cursor = Some(FleetRowId::Cluster);
    } else if chosen != before {
        let place = |cluster| (cluster, "fleet");
        model.filters.insert(place(before), fleet.filter.typed().to_owned());
        fleet.filter = model.filters.get(&place(chosen)).map_or_default(|text| FleetFilter::read(text));
        (fleet.cursor, fleet.since, fleet.top) = (None, None, 0);
    }
    fleet.pane = FocusedPane::Services;
    rebuild(model, fleet);
}

/// Moves the cursor to a group and unfolds the group, clearing any filter that hides it. A flat list has no group rows,
/// so there the filter is set to the group's name instead.
pub(crate) fn jump_to_group(model: &mut Model, fleet: &mut FleetState, group: &GroupKey) {
    if fleet.is_flat(model) {
        fleet.pane = FocusedPane::Services;
        return set_filter(model, fleet, &format!("{} cluster:{}", group.name, model.cluster().name));
    }
    jump_to_row(model, fleet, group, FleetRowId::Group(group.clone()));
}

/// Moves the cursor to a service and unfolds its group, clearing any filter that hides the service.
pub(crate) fn jump_to_service(model: &mut Model, fleet: &mut FleetState, group: &GroupKey, id: &ServiceId) {
    jump_to_row(model, fleet, group, FleetRowId::Service(id.to_owned()));
}

fn jump_to_row(model: &mut Model, fleet: &mut FleetState, group: &GroupKey, id: FleetRowId) {
    fleet.pane = FocusedPane::Services;
    // The row under the cursor and any group that the operator unfolded are always listed.
    fleet.cursor = Some(id.clone());
    let folds = &mut fleet.list.folds;
    folds.groups.insert(group.clone(), Fold::Open);
    folds.cluster = Some(Fold::Open);
    rebuild_active(model, fleet);
    if !fleet.list.rows.iter().any(|row| row.is(&id)) {
        fleet.filter = FleetFilter::default();
        fleet.cursor = Some(id);
        rebuild(model, fleet);
    }
}

pub(crate) fn jump_to_cluster(model: &mut Model, fleet: &mut FleetState, cluster: ClusterId) {
    fleet.cluster = cluster;
    switch(model, fleet);
}

/// Switches to the cluster that the filter names with `cluster:`, and applies the rest of the filter there. Does
/// nothing if all clusters are listed, because the filter has already narrowed that list.
pub(crate) fn follow_filter(model: &mut Model, fleet: &mut FleetState) {
    if model.all_clusters {
        return;
    }
    let Some((wanted, rest)) = fleet.filter.split_cluster() else { return };
    let names = |cluster: &ClusterState| cluster.names().map(str::to_lowercase);
    let find = |is_it: &dyn Fn(&str) -> bool| {
        model
            .clusters
            .iter()
            .find(|(_, cluster_state)| names(cluster_state).iter().any(|name| is_it(name)))
            .map(|(id, _)| id)
    };
    let found = find(&|name| name == wanted).or_else(|| find(&|name| name.contains(wanted)));
    let wanted = wanted.to_owned();
    match found {
        Some(id) => jump_to_cluster(model, fleet, id),
        None => model.say(Severity::Warning, format!("no cluster `{wanted}`"), "see the cluster list for the names"),
    }
    set_filter(model, fleet, &rest);
}
