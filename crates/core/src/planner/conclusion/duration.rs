//! The time that a plan takes. It is an estimate: pulls are not in it, and starts only as far as one was seen.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::plan::{STEADY_REPLICATION, Step};
use crate::planner::order::precautions::has_health_check;
use crate::planner::{Draft, Inputs};
use crate::swarm::databases::patroni::NEW_PRIMARY;
use crate::swarm::{Service, UpdatePolicy};
use crate::world::World;

/// The time until the engine reports a task as stopped that ends at once (3 to 4 s on 28.5).
const STOP: Duration = Duration::from_secs(4);
/// The time for a start, where none was seen.
const START: Duration = Duration::from_secs(1);

/// The time that a member of a database takes to stream, and again for a switchover.
const MEMBER: Duration = Duration::from_secs(5);
/// What pgEdge's control plane takes for an instance that it restarts, and to read its state before (0.10: 25 to 45 s, and 13 s).
const INSTANCE: Duration = Duration::from_secs(35);
const REFRESH: Duration = Duration::from_secs(15);

/// Returns the number of batches in which a policy replaces so many tasks.
pub(super) fn batches(policy: &UpdatePolicy, tasks: u64) -> u32 {
    let at_once = if policy.parallelism == 0 { u64::MAX } else { policy.parallelism };
    u32::try_from(tasks.div_ceil(at_once)).unwrap_or(u32::MAX)
}

/// Returns the services of a deploy that take as long as their programs do: jobs, and those with a health check.
pub(super) fn of_unknown_length(input: &Inputs<'_>, draft: &Draft<'_>) -> BTreeSet<String> {
    let services: BTreeMap<_, _> =
        draft.proposed(input).map(|proposed| (&proposed.after.name, &proposed.after)).collect();
    let steps = draft.steps.iter().filter(|step| {
        let Some(service) = services.get(&step.name).filter(|_| step.stage() == crate::plan::Stage::Services) else {
            return false;
        };
        let starts_tasks = step.effect.restarts + step.effect.starts > 0;
        step.only_watches() || (starts_tasks && (step.is_job() || has_health_check(input, step, service) == Some(true)))
    });
    steps.map(|step| step.name.clone()).collect()
}

/// Estimates the time until the tasks of a step run. `service` is its service, with the policy that the step goes by.
pub(super) fn estimate(step: &Step, service: Option<&Service>, world: &World) -> Duration {
    let start = service.and_then(|service| world.task_log(&service.id).last_start).unwrap_or_default().max(START);
    if step.stage() != crate::plan::Stage::Services {
        return Duration::ZERO;
    }
    let Some(service) = step.image().and(service) else {
        let stops = step.effect.restarts + step.effect.ends > 0;
        return if stops { STOP + start } else { start };
    };
    if step.via().is_some() {
        // Each db node has a task of its own.
        let instances = step.member_rule().map_or(1, |rule| u32::try_from(rule.cluster.len()).unwrap_or(1).max(1));
        let restart = if step.only_corrects_spec() { Duration::ZERO } else { INSTANCE + of_member(step) };
        return REFRESH / instances + restart;
    }
    let policy = &service.policy;
    let batches = batches(policy, step.effect.restarts);

    let batch = if super::runs_none(world, service) || policy.start_first { start } else { STOP + start };

    let held = step.canary().and_then(|canary| canary.release_after).map(Duration::from_secs).unwrap_or_default();
    let monitor = monitor_period(step, Some(service), world).unwrap_or(START).saturating_add(held);
    batch
        .saturating_mul(batches)
        .saturating_add(policy.delay.saturating_mul(batches.saturating_sub(1)))
        .saturating_add(monitor)
        .saturating_add(of_member(step))
        .saturating_add(world.timeline(service).extra_watch())
}

/// Returns how long the engine watches the last new task of a step.
pub(super) fn monitor_period(step: &Step, service: Option<&Service>, world: &World) -> Option<Duration> {
    let service = step.image().and(service)?;
    let runs_once = service.mode.is_job() || world.timeline(service).has_finished();
    (step.effect.restarts > 0 && !runs_once).then_some(service.policy.monitor)
}

/// Estimates what the gates of a cluster add to a restart.
fn of_member(step: &Step) -> Duration {
    let replication = if step.awaits_replication() { STEADY_REPLICATION } else { Duration::ZERO };
    replication
        + match step.member_rule() {
            Some(rule) if rule.switches_over && step.tries_build() && step.via().is_none() => MEMBER * 2 + NEW_PRIMARY,
            Some(rule) if rule.switches_over => MEMBER * 2,
            _ if step.is_member() => MEMBER,
            _ => Duration::ZERO,
        }
}
