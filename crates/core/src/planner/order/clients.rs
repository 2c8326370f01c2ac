//! Accounts for the services that depend on what a deploy changes. A changed service gets time to wait for its
//! dependencies, and an unchanged client is checked at the end of the deploy.

use std::collections::{BTreeMap, BTreeSet};

use super::graph::{Edge, Graph};
use super::precautions::{has_health_check, new_build};
use super::uses::{ServiceWithDependencies, parties};
use crate::image::registry::FactQuery;
use crate::plan::{NeededService, Note, Stage, WatchReason};
use crate::planner::object_steps::watch_step;
use crate::planner::{Draft, Inputs};
use crate::swarm::{HealthCheck, RestartCondition};

pub(super) fn watch_clients(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if !input.deploys_file() {
        return;
    }
    let parties = parties(input, draft);
    let mut uses = Graph::new(parties.len());
    for (from, party) in parties.iter().enumerate() {
        uses.add(party.used().map(|to| Edge { from, to, waits: true }));
    }
    let disturbed = (0..parties.len()).filter(|at| parties[*at].is_disturbed());
    // A migration changes its database for all clients.
    let jobs = parties.iter().filter(|party| party.is_job() && party.is_disturbed());
    let migrated: BTreeSet<usize> =
        jobs.flat_map(ServiceWithDependencies::used).filter(|at| parties[*at].is_database()).collect();
    let may_restart = uses.behind(disturbed.clone().filter(|at| !parties[*at].is_job()));
    let may_break = uses.behind(disturbed.chain(migrated.iter().copied()));

    let mut watches = Vec::new();
    let mut needs = BTreeMap::new();
    for (at, party) in parties.iter().enumerate() {
        let is_client = may_break[at] && !party.is_disturbed() && !migrated.contains(&at);
        if is_client && input.world.is_serving(&party.service.id) {
            watches.push(watch_step(party.service, WatchReason::Client));
        }
        // A database often has an environment variable with its application's name, which does not make it a client.
        let is_needed = |at: &usize| may_restart[*at] && (parties[*at].is_disturbed() || !parties[*at].is_database());
        let used: BTreeSet<usize> = party.used().filter(is_needed).collect();
        needs.insert(party.service.name.clone(), used.into_iter().map(|at| needed(input, &parties[at])).collect());
    }
    let head_starts = head_starts(input, &parties);
    let checked = parties.iter().filter(|party| !party.is_job()).map(|party| needed(input, party));
    let checked: BTreeSet<String> = checked.filter(|need| need.is_checked).map(|need| need.name).collect();
    // An image's health check decides whether the service's clients need extra time, and whether the deploy's duration
    // can be estimated.
    let started =
        parties.iter().filter(|party| party.is_disturbed() && party.service.health_check == HealthCheck::Inherited);
    let builds: BTreeSet<String> = started.filter_map(|party| new_build(party.step?, party.service)).collect();
    draft.want_all(input, builds.into_iter().map(FactQuery::ImageInfo));
    for step in draft.steps.iter_mut().filter(|step| step.stage() == Stage::Services) {
        step.expects.needs = needs.remove(&step.name).unwrap_or_default();
        step.expects.is_checked = checked.contains(&step.name);
        if head_starts.contains(&step.name) {
            step.expects.needs_head_start = true;
            step.note(Note::HeadStart);
        }
        // A member that does not come back stops the update of its cluster, even if the member was already failing.
        step.expects.was_failing &= !step.is_member();
    }
    draft.steps.extend(watches);
}

/// Returns the names of the restarted databases that need extra time to start, because they have no readiness check and
/// a job without retries uses them.
///
/// With plain Docker, such a job may still reach the old database task. pinnace runs the job after the restart, so
/// without the extra time the job would always find the database still starting.
fn head_starts(input: &Inputs<'_>, parties: &[ServiceWithDependencies<'_>]) -> BTreeSet<String> {
    let jobs = parties.iter().filter(|party| party.is_job() && party.service.restart == RestartCondition::None);
    let used = jobs.flat_map(ServiceWithDependencies::used).map(|at| &parties[at]);
    let restarted = used.filter(|party| party.is_database() && party.step.is_some_and(|step| step.effect.restarts > 0));
    restarted.map(|party| needed(input, party)).filter(|need| !need.is_checked).map(|need| need.name).collect()
}

fn needed(input: &Inputs<'_>, party: &ServiceWithDependencies<'_>) -> NeededService {
    let is_checked = party.step.is_some_and(|step| {
        step.is_job()
            || step.is_member()
            || step.probe().is_some()
            || has_health_check(input, step, party.service) == Some(true)
    });
    NeededService { name: party.service.name.clone(), is_checked }
}
