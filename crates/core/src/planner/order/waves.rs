//! Sorts services by their dependencies, and groups them into *waves* that are updated in parallel. Start at
//! `form_waves`.
//!
//! A service waits for the services that it uses, so that their restart is not mistaken for its own failure. If the
//! rules conflict, `depends_on` has the highest priority. Next comes the rule that jobs run before existing
//! long-running services are updated. Host names in environment variables have the lowest priority.

use std::collections::{BTreeMap, BTreeSet};

use super::graph::{Edge, Graph};
use super::uses::{ServiceWithDependencies, parties, unread_dependencies};
use crate::plan::{Stage, Step, StepAction};
use crate::planner::{Draft, Inputs};
use crate::swarm::{Database, Service};
use crate::timeline::Workload;
use crate::world::exposure::{Exposure, Voters};

/// Sorts each step after the steps that it depends on. In a parallel change, the steps at the same dependency depth
/// form a wave, which means that they run together. Steps that have to run alone are excepted.
pub(crate) fn form_waves(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let is_parallel = input.options.parallel || input.proposal.is_some() || draft.undoes_deploy;
    let restarts = draft.steps.iter().filter(|step| step.action != StepAction::None && step.image().is_some()).count();
    if (!is_parallel && restarts < 2) || !input.options.order.is_empty() || draft.is_delegated() {
        return;
    }
    if input.proposal.is_none() {
        draft.wants.extend(unread_dependencies(input));
    }
    let parties = parties(input, draft);
    let alone: Vec<bool> =
        parties.iter().map(|party| party.step.is_some_and(|step| goes_alone(input, step, party.service))).collect();
    let ports = port_edges(input, draft, &parties);
    let mut graph = Graph::new(parties.len());
    graph.add(ports.iter().copied());
    graph.add(one_at_a_time(&parties, &alone));
    for (from, party) in parties.iter().enumerate() {
        graph.add(party.declared.iter().map(|to| Edge { from, to: *to, waits: parties[*to].is_disturbed() }));
    }
    let precedes_job = place_jobs(&mut graph, &parties);
    graph.add_weaker(named_edges(&parties));

    let depths = graph.depths();
    let last_wave = depths.iter().max().map_or(1, |depth| depth + 1);
    // Even within a dependency cycle, a port is released before another service takes it.
    let takers: BTreeSet<usize> = ports.iter().map(|edge| edge.from).filter(|at| !alone[*at]).collect();
    let places: BTreeMap<String, usize> = parties.iter().map(|party| party.service.name.clone()).zip(0..).collect();
    let place = |step: &Step| places.get(&step.name).copied().filter(|_| step.stage() == Stage::Services);
    if !is_parallel {
        return draft.sort_among(|step| Some(depths[place(step)?]));
    }
    draft.steps.sort_by_cached_key(|step| {
        (step.stage(), place(step).map_or_default(|at| (depths[at], alone[at], takers.contains(&at))))
    });
    for step in draft.steps.iter_mut().filter(|step| step.action.is_active()) {
        step.wave = match step.stage() {
            Stage::Clients => Some(last_wave + 1),
            Stage::Periodic => Some(last_wave + 2),
            Stage::Sites => Some(last_wave + 3),
            _ => place(step).filter(|at| !alone[*at]).map(|at| depths[at] + 1),
        };
        step.expects.precedes_job =
            step.creates_service() && !step.is_job() && place(step).is_some_and(|at| precedes_job[at]);
    }
}

/// Orders each job after the services that the job needs, and before all other existing long-running services. Returns
/// one flag per service, which is true if the service has to work before a job runs.
fn place_jobs(graph: &mut Graph, parties: &[ServiceWithDependencies<'_>]) -> Vec<bool> {
    let those = |is_meant: fn(&ServiceWithDependencies<'_>) -> bool| {
        (0..parties.len()).filter(|at| is_meant(&parties[*at])).collect::<Vec<_>>()
    };
    let mut jobs = those(|party| party.is_job() && party.is_disturbed());
    let servers = those(|party| party.step.is_some() && !party.is_job() && !party.is_new());
    let new_databases = those(|party| party.is_new() && party.is_database());
    let follow = |graph: &mut Graph, job: usize, needed: Vec<usize>| {
        let behind = graph.behind([job]);
        graph.add(needed.into_iter().filter(|to| !behind[*to]).map(|to| Edge {
            from: job,
            to,
            waits: parties[to].is_disturbed(),
        }));
    };
    // A migration often shares its application's environment variables, so only the databases named there count as
    // dependencies.
    for &job in &jobs {
        let databases = parties[job].named.iter().filter(|at| parties[**at].is_database());
        follow(graph, job, databases.chain(&new_databases).copied().collect());
    }
    let precedes_job = graph.before(jobs.iter().copied());
    // Run migrations first. A smoke test can be told apart because it needs more of the application.
    jobs.sort_by_cached_key(|job| {
        let before = graph.before([*job]);
        servers.iter().filter(|at| before[**at] && !parties[**at].is_database()).count()
    });
    for job in jobs {
        let before = graph.before([job]);
        graph.add(servers.iter().filter(|at| !before[**at]).map(|from| Edge { from: *from, to: job, waits: true }));
        follow(graph, job, parties[job].named.iter().copied().filter(|at| parties[*at].is_new()).collect());
    }
    precedes_job
}

/// Returns the dependencies implied by host names in environment variables and arguments. Two new services do not wait
/// for each other, because they may need each other in ways that no spec shows.
fn named_edges(parties: &[ServiceWithDependencies<'_>]) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (from, party) in parties.iter().enumerate().filter(|(_, party)| party.step.is_some() && !party.is_job()) {
        let used = party.named.iter().copied().filter(|to| parties[*to].is_disturbed());
        edges.extend(used.map(|to| Edge { from, to, waits: !(party.is_new() && parties[to].is_new()) }));
    }
    edges
}

/// Returns dependency edges that link the steps marked in `alone` into a cycle. Steps in a cycle share one depth in the
/// graph, and so keep their order.
///
/// If the plan has jobs, steps with a canary get a separate cycle, so that a job can run between the databases and the
/// canaries.
fn one_at_a_time(parties: &[ServiceWithDependencies<'_>], alone: &[bool]) -> Vec<Edge> {
    let has_jobs = parties.iter().any(ServiceWithDependencies::is_job);
    let (canaries, others): (Vec<usize>, Vec<usize>) = (0..parties.len())
        .filter(|at| alone[*at])
        .partition(|at| has_jobs && parties[*at].step.and_then(Step::canary).is_some());
    let circle = |all: &[usize]| {
        all.iter()
            .zip(all.iter().cycle().skip(1))
            .map(|(from, to)| Edge { from: *from, to: *to, waits: true })
            .collect::<Vec<_>>()
    };
    [circle(&canaries), circle(&others)].concat()
}

fn goes_alone(input: &Inputs<'_>, step: &Step, service: &Service) -> bool {
    let has_peers = Database::of(service).is_some() && Exposure::of(input.world, service).peers().next().is_some();
    step.object().is_none()
        && step.expects.workload == Workload::Server
        && (has_peers
            || step.guards(&service.id)
            || Voters::of(input.world, service).is_some()
            || step.image().is_some_and(|image| image.no_way_back.is_some())
            || step.canary().is_some_and(|canary| canary.release_after != Some(0)))
}

/// Returns the edges that make a service wait for another service to release a port that it needs.
fn port_edges(input: &Inputs<'_>, draft: &Draft<'_>, parties: &[ServiceWithDependencies<'_>]) -> Vec<Edge> {
    let mut holders: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (at, party) in parties.iter().enumerate() {
        for (port, mode) in party.step.and_then(|step| input.service(step)).map_or_default(Service::port_claims) {
            holders.entry(port).or_default().push((at, mode));
        }
    }
    let mut edges = Vec::new();
    for (from, party) in parties.iter().enumerate() {
        for (port, mode) in draft.claimed_ports.get(&party.service.name).into_iter().flatten() {
            let others =
                holders.get(port).into_iter().flatten().filter(|(to, held)| *to != from && held.excludes(*mode));
            edges.extend(others.map(|(to, _)| Edge { from, to: *to, waits: true }));
        }
    }
    edges
}
