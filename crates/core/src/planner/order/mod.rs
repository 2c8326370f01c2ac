//! The second stage: the steps get their order and their gates.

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
mod uses;
mod waves;

use crate::plan::{EndedHold, PlannedGate, Step};
use crate::planner::{Draft, Inputs};

/// Each rule refines the order that the earlier ones left, and the waves depend on all gates.
pub(super) fn arrange(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    database_members::sort_steps(input, draft);
    // The end of a hold takes its service back, so the plan has nothing else to do or to say about that one.
    if let Some(EndedHold { service, stands: true, .. }) = &input.ends_hold {
        draft.steps.retain(|step| step.name != *service);
        draft.findings.retain(|finding| finding.services != std::slice::from_ref(service));
    }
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

/// Adds a gate of a cluster. Its member has to be back before the next one stops, also in a rollback.
fn add_member_gate(step: &mut Step, gates: impl IntoIterator<Item = PlannedGate>) {
    if let Some(pace) = step.image_mut().and_then(|image| image.pace.as_mut()) {
        pace.together = false;
    }
    step.add_gates(gates);
}
