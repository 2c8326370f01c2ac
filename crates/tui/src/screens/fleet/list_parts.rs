//! The order of the rows on the screen: cluster by cluster, or in a flat list those of all clusters together.

use std::ops::Range;

use crate::clusters::ClusterId;
use crate::screens::fleet::cluster_lists::ClusterList;
use crate::screens::fleet::rows::FleetRow;
use crate::state::{ClusterState, State};
use pinnace_core::world::ConnectionState;

/// Rows of one cluster that stand below one another on the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ListPart {
    pub(super) cluster: ClusterId,
    /// The places of the rows in the list of the cluster; the end may be behind the last row.
    rows: Range<usize>,
}

impl ListPart {
    /// Makes the part with all rows of a cluster.
    pub(super) fn whole(cluster: ClusterId) -> Self {
        Self { cluster, rows: 0..usize::MAX }
    }

    /// Returns the places of the rows that exist.
    pub(super) fn places(&self, list: &ClusterList) -> Range<usize> {
        let end = self.rows.end.min(list.rows.len());
        self.rows.start.min(end)..end
    }
}

/// Returns whether nobody knows what runs in a cluster now, though it should be connected.
fn is_unknown(one: &ClusterState) -> bool {
    match one.world.link {
        ConnectionState::Lost { .. } => true,
        ConnectionState::Closed => false,
        ConnectionState::Connecting | ConnectionState::Live => !one.world.is_painted(),
    }
}

/// Arranges the rows of a flat list: the clusters of which nothing is known now, the services of all clusters, then the other
/// clusters.
pub(super) fn flat(state: &State, clusters: &[ClusterId]) -> Vec<ListPart> {
    let (mut unknown, mut services, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for cluster in clusters {
        let Some(list) = state.fleet.list_of(*cluster, state.active) else { continue };
        let heading = list.rows.iter().position(|row| matches!(row, FleetRow::Cluster(_))).unwrap_or(list.rows.len());
        services.extend(list.rows.iter().take(heading).enumerate().map(|(at, row)| (*cluster, at, row)));
        let part = ListPart { cluster: *cluster, rows: heading..usize::MAX };
        if is_unknown(&state.clusters[*cluster]) { &mut unknown } else { &mut others }.push(part);
    }
    services.sort_by_cached_key(|(.., row)| state.fleet.order.in_flat_list(row));
    let services = services.into_iter().map(|(cluster, at, _)| ListPart { cluster, rows: at..at + 1 });
    unknown.into_iter().chain(services).chain(others).collect()
}
