//! Finds the edit of a limit or constraint that a service's diagnosis recommends.

use pinnace_core::diagnosis::cause::outgrows_memory_limit;
use pinnace_core::diagnosis::concerns;
use pinnace_core::swarm::Service;
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;

use super::Model;
use super::clusters::ClusterId;

/// Returns the edit of a resource limit or constraint that the diagnosis recommends for a service. For a limit, only
/// the kind matters, because the operator types the value. Always returns `None` for a read-only cluster.
pub(crate) fn advised_edit(model: &Model, cluster: ClusterId, service: &Service) -> Option<Flag> {
    let world = &model.clusters[cluster].world;
    if model.guard(cluster).read_only().is_some() {
        return None;
    }
    let edit = concerns::of(world, service).into_iter().find_map(|concern| match concern.next.command {
        Some(Command::Set(_, mut flags)) if is_edit(&flags) => flags.pop(),
        _ => None,
    });
    let is_failing = world.state(&service.id).is_trouble();
    if (is_failing || edit.is_none()) && outgrows_memory_limit(world, service) {
        return service.memory_limit.map(Flag::LimitMemory);
    }
    edit
}

/// True if these `pinnace set` flags are a single edit that the console can prompt for: a memory limit, a CPU limit or
/// a new constraint.
pub(crate) fn is_edit(flags: &[Flag]) -> bool {
    matches!(flags, [Flag::LimitMemory(_) | Flag::LimitCpu(_) | Flag::ConstraintAdd(_)])
}
