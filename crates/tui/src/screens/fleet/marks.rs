//! Marks on the fleet screen, with which the operator selects several services or nodes for one action.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{GroupKey, Node, Service};
use pinnace_core::text::name_list::plural;

use crate::action::Action;
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::unavailable::Unavailable;
use crate::screens::fleet::cluster_lists::{ClusterList, Marks, lists, place, rows, select};
use crate::screens::fleet::rows::FleetRow;
use crate::screens::fleet::{FleetState, FocusedPane, nodes};
use crate::widgets::symbols;

/// How many of the services that a row represents are marked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MarkedShare {
    /// No service is marked, or the row represents no service.
    None,
    Some,
    All,
}

impl MarkedShare {
    /// Returns the symbol for a row's margin, which is dimmed if only some services are marked.
    pub(crate) fn sign(self) -> Option<(StyleRole, &'static str)> {
        match self {
            Self::None => None,
            Self::Some => Some((StyleRole::Dim, symbols::MARK)),
            Self::All => Some((StyleRole::Accent, symbols::MARK)),
        }
    }
}

/// The marked services, keyed by cluster and group, and then by service id.
pub(crate) type MarkedGroups<'a> = BTreeMap<(ClusterId, GroupKey), BTreeMap<&'a str, &'a Service>>;

/// Iterates over the clusters whose marks count for an action: the active cluster, or all clusters if all are shown.
pub(super) fn marked_lists<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a ClusterList)> {
    let shown = model.clusters.iter().filter(|(cluster, _)| model.all_clusters || *cluster == model.active);
    shown.filter_map(|(cluster, _)| Some((cluster, fleet.list_of(cluster, model.active)?)))
}

/// Returns the marked services by cluster and group. If two configured clusters are the same swarm, a service that is
/// marked in both counts only in the first, so that it is not changed twice.
pub(crate) fn by_group<'a>(model: &'a Model, fleet: &'a FleetState) -> MarkedGroups<'a> {
    let mut groups = MarkedGroups::new();
    for (cluster, service, _) in marked(model, fleet).filter(|(_, _, first)| first.is_none()) {
        groups.entry((cluster, GroupKey::of(service))).or_default().insert(&service.id, service);
    }
    groups
}

/// Finds the clusters whose marked services are ignored, because the same services are marked in an earlier cluster
/// with the same swarm id. Maps each such cluster to that earlier cluster.
///
/// The two clusters may still be different swarms, because a restored or copied swarm keeps the original's id.
pub(crate) fn repeated(model: &Model, fleet: &FleetState) -> BTreeMap<ClusterId, ClusterId> {
    marked(model, fleet).filter_map(|(cluster, _, first)| Some((cluster, first?))).collect()
}

/// Iterates over the marked services that still exist, as `(cluster, service, duplicate_of)`. `duplicate_of` is set if
/// an earlier cluster is the same swarm and has the same service marked.
fn marked<'a>(
    model: &'a Model,
    fleet: &'a FleetState,
) -> impl Iterator<Item = (ClusterId, &'a Service, Option<ClusterId>)> {
    let mut known = BTreeMap::new();
    let services = marked_lists(model, fleet).flat_map(|(cluster, list)| {
        let world = &model.clusters[cluster].world;
        let services = list.marks.services.iter().filter_map(|id| world.services.get(id));
        services.map(move |service| (cluster, world.engine.swarm.as_str(), service))
    });
    services.map(move |(cluster, swarm, service)| {
        let first = if swarm.is_empty() { cluster } else { *known.entry((swarm, &service.id)).or_insert(cluster) };
        (cluster, service, Some(first).filter(|first| *first != cluster))
    })
}

/// Returns the ids of the marked services that still exist.
pub(crate) fn services<'a>(model: &'a Model, fleet: &'a FleetState) -> impl Iterator<Item = &'a ServiceId> {
    marked_lists(model, fleet).flat_map(|(cluster, list)| {
        let services = &model.clusters[cluster].world.services;
        list.marks.services.iter().filter(|id| services.contains_key(*id))
    })
}

/// Counts the marked services, deleted ones included.
pub(crate) fn marked_services(model: &Model, fleet: &FleetState) -> usize {
    marked_lists(model, fleet).map(|(_, list)| list.marks.services.len()).sum()
}

/// True if a service or node of a shown cluster is marked.
pub(crate) fn any(model: &Model, fleet: &FleetState) -> bool {
    marked_lists(model, fleet).any(|(_, list)| !list.marks.is_empty())
}

/// Removes all marks in the shown clusters.
pub(super) fn clear(model: &Model, fleet: &mut FleetState) {
    for cluster in marked_lists(model, fleet).map(|(cluster, _)| cluster).collect::<Vec<_>>() {
        fleet.list_mut(cluster, model.active).marks = Marks::default();
    }
}

/// True if the service and its cluster match the fleet screen's filter.
pub(super) fn passes(model: &Model, fleet: &FleetState, cluster: ClusterId, service: &Service) -> bool {
    let (cluster_state, filter) = (&model.clusters[cluster], &fleet.filter);
    let has_drifted = || cluster_state.drifted.contains_key(&service.id);
    filter.passes_cluster(cluster_state.names())
        && filter.passes((&cluster_state.world, &cluster_state.facts), &GroupKey::of(service), service, has_drifted)
}

/// Returns the ids of a cluster's services that match the filter.
fn passing(model: &Model, fleet: &FleetState, cluster: ClusterId) -> BTreeSet<ServiceId> {
    let services = model.clusters[cluster].world.services.values();
    services.filter(|service| passes(model, fleet, cluster, service)).map(|service| service.id.clone()).collect()
}

/// Returns the services that "mark all" selects in a cluster, which are the services that match the filter. A flat list
/// hides healthy services, and the operator would not expect hidden services to be marked, so only listed services
/// count there.
fn all_services(model: &Model, fleet: &FleetState, cluster: ClusterId, list: &ClusterList) -> BTreeSet<ServiceId> {
    if fleet.is_flat(model) {
        return list.rows.iter().filter_map(|row| row.service()?.service.clone()).collect();
    }
    passing(model, fleet, cluster)
}

/// Returns the services that a row represents.
///
/// A heading represents the services of its group or cluster that match the filter. In a flat list, a cluster's heading
/// excludes the rows above it. A "more services" line represents the services that were left out.
fn services_of(model: &Model, fleet: &FleetState, cluster: ClusterId, row: &FleetRow) -> BTreeSet<ServiceId> {
    let world = &model.clusters[cluster].world;
    let rows = || fleet.list_of(cluster, model.active).into_iter().flat_map(|list| list.rows.iter());
    let of_group = |group: &GroupKey| -> BTreeSet<ServiceId> {
        let passing = world.members(group).filter(|service| passes(model, fleet, cluster, service));
        passing.map(|service| service.id.clone()).collect()
    };
    let listed = || rows().filter_map(|row| row.service()?.service.clone()).collect::<BTreeSet<ServiceId>>();
    match row {
        FleetRow::Cluster(_) => {
            let above = rows().take_while(|row| !matches!(row, FleetRow::Cluster(_)));
            &passing(model, fleet, cluster) - &above.filter_map(|row| row.service()?.service.clone()).collect()
        }
        FleetRow::Service(row) => row.service.clone().into_iter().collect(),
        FleetRow::Group(row) => of_group(&row.group),
        FleetRow::HiddenServices { group, .. } => &of_group(group) - &listed(),
        FleetRow::HiddenGroups { .. } => {
            let headings = rows().filter(|row| matches!(row, FleetRow::Group(_))).filter_map(FleetRow::group);
            let headings: BTreeSet<&GroupKey> = headings.collect();
            let left_out = world.groups().map(|(group, _)| group).filter(|group| !headings.contains(group));
            &left_out.flat_map(of_group).collect() - &listed()
        }
    }
}

/// Returns whether none, some or all of the services that a row represents are marked.
pub(crate) fn share(model: &Model, fleet: &FleetState, cluster: ClusterId, row: &FleetRow) -> MarkedShare {
    let Some(marks) = fleet.list_of(cluster, model.active).map(|list| &list.marks.services) else {
        return MarkedShare::None;
    };
    if marks.is_empty() {
        return MarkedShare::None;
    }
    let services = services_of(model, fleet, cluster, row);
    match services.iter().filter(|id| marks.contains(*id)).count() {
        0 => MarkedShare::None,
        count if count == services.len() => MarkedShare::All,
        _ => MarkedShare::Some,
    }
}

/// Describes the marked services for the title, such as `3 marked, 1 deleted, 1 not shown`. A service is not shown if
/// the filter hides it, or if a flat list omits it as healthy.
pub(crate) fn count(model: &Model, fleet: &FleetState) -> Option<String> {
    let (mut all, mut deleted, mut hidden) = (0, 0, 0);
    for (cluster, list) in marked_lists(model, fleet).filter(|(_, list)| !list.marks.services.is_empty()) {
        let listed: Option<BTreeSet<&ServiceId>> = fleet.is_flat(model).then(|| {
            let rows = list.rows.iter().filter_map(FleetRow::service);
            rows.filter_map(|row| row.service.as_ref()).collect()
        });
        all += list.marks.services.len();
        for id in &list.marks.services {
            match model.clusters[cluster].world.services.get(id) {
                None => deleted += 1,
                Some(service) => {
                    let is_listed = listed.as_ref().is_none_or(|listed| listed.contains(id));
                    hidden += usize::from(!is_listed || !passes(model, fleet, cluster, service));
                }
            }
        }
    }
    (all > 0).then(|| describe_marks(all, &[(deleted, "deleted"), (hidden, "not shown")]))
}

fn describe_marks(all: usize, notes: &[(usize, &str)]) -> String {
    let notes = notes.iter().filter(|(count, _)| *count > 0).map(|(count, note)| format!(", {count} {note}"));
    format!("{all} marked{}", notes.collect::<String>())
}

pub(crate) fn share_of_node(fleet: &FleetState, node: &Node) -> MarkedShare {
    if fleet.list.marks.nodes.contains(&node.id) { MarkedShare::All } else { MarkedShare::None }
}

/// Describes the marked nodes for the title, such as `2 marked`.
pub(crate) fn count_of_nodes(model: &Model, fleet: &FleetState) -> Option<String> {
    let marks = &fleet.list.marks.nodes;
    let removed = marks.iter().filter(|id| !model.world().nodes.contains_key(*id)).count();
    (!marks.is_empty()).then(|| describe_marks(marks.len(), &[(removed, "removed")]))
}

/// Checks that the row under the cursor can be marked or, for `MarkAll`, that there is anything to mark.
pub(crate) fn is_possible(model: &Model, fleet: &FleetState, action: Action) -> Result<(), Unavailable> {
    match fleet.pane {
        FocusedPane::Clusters => Err(Unavailable::NoService),
        FocusedPane::Nodes => Ok(()),
        FocusedPane::Services if action == Action::MarkAll => {
            let has_any =
                lists(model, fleet).any(|(cluster, list)| !all_services(model, fleet, cluster, list).is_empty());
            if has_any { Ok(()) } else { Err(Unavailable::NoRow) }
        }
        FocusedPane::Services => {
            let row = fleet.row().ok_or(Unavailable::NoRow)?;
            match services_of(model, fleet, model.active, row).is_empty() {
                false => Ok(()),
                true if matches!(row, FleetRow::Cluster(_)) => Err(Unavailable::NoService),
                true => Err(Unavailable::Gone),
            }
        }
    }
}

/// Toggles the mark of the row under the cursor, and moves to the next row. `MarkAll` instead toggles all nodes, or all
/// services that match the filter (in a flat list, all listed services).
pub(crate) fn run(model: &mut Model, fleet: &mut FleetState, action: Action) {
    let is_all = action == Action::MarkAll;
    if fleet.pane == FocusedPane::Nodes {
        let (all, at) = (nodes(model, fleet), fleet.node);
        let ids = all.iter().enumerate().filter(|(index, _)| is_all || *index == at).map(|(_, node)| node.id.clone());
        let ids: BTreeSet<NodeId> = ids.collect();
        let next = all.get(at + 1).filter(|_| !is_all).map(|node| (at + 1, Some(node.id.clone())));
        let marks = &mut fleet.list.marks.nodes;
        let are_marked = ids.is_subset(marks);
        toggle(marks, ids, are_marked);
        if let Some(next) = next {
            (fleet.node, fleet.node_id) = next;
        }
        return;
    }
    let marked = if is_all {
        lists(model, fleet).map(|(cluster, list)| (cluster, all_services(model, fleet, cluster, list))).collect()
    } else {
        let ids = fleet.row().map(|row| services_of(model, fleet, model.active, row));
        vec![(model.active, ids.unwrap_or_default())]
    };
    let marks = |cluster| fleet.list_of(cluster, model.active).map(|list| &list.marks.services);
    let are_marked = marked.iter().all(|(cluster, ids)| marks(*cluster).is_some_and(|marks| ids.is_subset(marks)));
    for (cluster, ids) in marked {
        toggle(&mut fleet.list_mut(cluster, model.active).marks.services, ids, are_marked);
    }
    if !is_all {
        next_row(model, fleet);
    }
}

/// Moves the cursor down after marking a row. From a group's heading, the cursor skips the group's services, which were
/// marked with the heading. Cluster headings are skipped too, because the next key press would mark the whole cluster.
fn next_row(model: &mut Model, fleet: &mut FleetState) {
    let heading = match fleet.row() {
        Some(FleetRow::Cluster(_)) => return,
        Some(FleetRow::Group(row)) => Some((model.active, row.group.clone())),
        _ => None,
    };
    let group = |cluster, row: &FleetRow| row.group().map(|group| (cluster, group.clone()));
    let is_next = |(cluster, row): (ClusterId, &FleetRow)| {
        !matches!(row, FleetRow::Cluster(_)) && (heading.is_none() || group(cluster, row) != heading)
    };
    let below = place(model, fleet) + 1;
    let steps = rows(model, fleet).skip(below).position(is_next);
    if let Some(steps) = steps {
        select(model, fleet, below + steps);
    }
}

/// Removes `ids` from the marks if `are_marked` is true, and otherwise adds them.
fn toggle<Id: Ord>(marks: &mut BTreeSet<Id>, ids: BTreeSet<Id>, are_marked: bool) {
    if are_marked {
        marks.retain(|id| !ids.contains(id));
    } else {
        marks.extend(ids);
    }
}

/// Formats a count with its noun, such as `3 services`.
pub(crate) fn describe(count: usize, noun: &str) -> String {
    format!("{count} {}", plural(count, noun))
}
