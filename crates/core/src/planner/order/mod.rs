//! The second stage of planning, which sorts the steps and gives them gates. A *gate* is a condition that the executor
//! checks before or after a step. Start at `arrange`, which applies the rules in turn.
//!
//! - `database_members`, `patroni`, `patroni_start`, `replication` and `labelled_members` protect clusters.
//! - `precautions`, `backups` and `kept_builds` add pulls, probes, canaries, backups and tags for local images.
//! - `stays` keeps a single replica on the node that has its data.
//! - `no_way_back` marks the updates that must not be rolled back automatically.
//! - `waves` sorts services by their dependencies, which `uses` finds and `graph` resolves.
//! - `clients` watches the services that depend on a changed service.
//! - `handover` frees a port before another service takes it.

mod backups;
mod clients;
pub(super) mod database_members;
mod graph;
mod handover;
mod kept_builds;
mod labelled_members;
mod no_way_back;
pub(super) mod patroni;
mod patroni_start;
pub(crate) mod precautions;
mod replication;
mod stays;
mod uses;
mod waves;

use crate::plan::{EndedHold, PlannedGate, Step};
use crate::planner::{Draft, Inputs};

/// Sorts the draft's steps, and adds their gates (the checks before and after a step).
///
/// The order of the calls matters. Each rule refines the result of the earlier rules, and steps can be grouped into
/// parallel waves only once all gates are known.
pub(super) fn arrange(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    database_members::sort_steps(input, draft);
    // Ending the hold already rolls its service back, so the plan needs no other step or finding for that service.
    if let Some(EndedHold { service, stands: true, .. }) = &input.ends_hold {
        draft.steps.retain(|step| step.name != *service);
        draft.findings.retain(|finding| finding.services != std::slice::from_ref(service));
    }
    stays::stay_with_data(input, draft);
    no_way_back::mark_one_way_updates(input, draft);
    kept_builds::keep_local_builds(input, draft);
    precautions::add_precautions(input, draft);
    backups::back_up_first(input, draft);
    patroni::guard_members(input, draft);
    patroni_start::start_members(input, draft);
    replication::guard_database(input, draft);
    labelled_members::guard_labelled_members(input, draft);
    clients::watch_clients(input, draft);
    waves::form_waves(input, draft);
    handover::free_ports(input, draft);
}

/// Adds gates to a cluster member's step, and makes the step run on its own. Each member must be running again before
/// the next member stops, even in a rollback.
fn add_member_gate(step: &mut Step, gates: impl IntoIterator<Item = PlannedGate>) {
    if let Some(pace) = step.image_mut().and_then(|image| image.pace.as_mut()) {
        pace.together = false;
    }
    step.add_gates(gates);
}
