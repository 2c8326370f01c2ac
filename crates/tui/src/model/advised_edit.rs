//! The edit of a limit or a constraint that a service's diagnosis advises.

use pinnace_core::diagnosis::cause::outgrows_memory_limit;
use pinnace_core::diagnosis::{Remedy, concerns};
use pinnace_core::swarm::Service;

use super::Model;
use super::clusters::ClusterId;

/// `None` also where the cluster is read-only.
pub(crate) fn advised_edit(model: &Model, cluster: ClusterId, service: &Service) -> Option<Remedy> {
    let world = &model.clusters[cluster].world;
    if model.guard(cluster).read_only().is_some() {
        return None;
    }
    let mut remedies = concerns::of(world, service).into_iter().filter_map(|concern| concern.next.remedy);
    let edit = remedies
        .find(|remedy| matches!(remedy, Remedy::RaiseLimit(_) | Remedy::RaiseCpuLimit(_) | Remedy::Constrain(..)));
    let is_failing = world.state(&service.id).is_trouble();
    if (is_failing || edit.is_none()) && outgrows_memory_limit(world, service) {
        return Some(Remedy::RaiseLimit(service.name.clone()));
    }
    edit
}
