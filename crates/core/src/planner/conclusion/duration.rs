//! Estimates how long each step takes. The estimate excludes image pulls, and only knows a service's startup time if an
//! earlier start was observed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::plan::{STEADY_REPLICATION, Step};
use crate::planner::order::precautions::has_health_check;
use crate::planner::{Draft, Inputs};
use crate::swarm::databases::patroni::NEW_PRIMARY;
use crate::swarm::{Service, UpdatePolicy};
use crate::world::World;

/// The time that Docker takes to report a task as stopped, if the container exits immediately (3 to 4 s on Docker
/// Engine 28.5).
const STOP: Duration = Duration::from_secs(4);
/// The assumed startup time of a task, if no earlier start was observed.
const START: Duration = Duration::from_secs(1);

/// The time that a database member takes to resume replication after a restart. A switchover is assumed to take as
/// long.
const MEMBER: Duration = Duration::from_secs(5);
/// The time that pgEdge's control plane takes to restart one instance (25 to 45 s in version 0.10). `REFRESH` is the
/// time that the control plane takes to read the database's state beforehand (13 s).
const INSTANCE: Duration = Duration::from_secs(35);
const REFRESH: Duration = Duration::from_secs(15);

/// Returns the number of batches that the policy's parallelism needs to replace `tasks` tasks.
pub(super) fn batches(policy: &UpdatePolicy, tasks: u64) -> u32 {
    let at_once = if policy.parallelism == 0 { u64::MAX } else { policy.parallelism };
    u32::try_from(tasks.div_ceil(at_once)).unwrap_or(u32::MAX)
}

/// Returns the names of the deployed services whose steps cannot be estimated, because the time depends on the
/// application: jobs, services with a health check, and services that are only watched.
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

/// Estimates the time until the step's new tasks run. `service` must have the update policy that applies during the
/// step.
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
        // The control plane runs a separate task for each db node.
        let instances = step.member_rule().map_or(1, |rule| u32::try_from(rule.cluster.len()).unwrap_or(1).max(1));
        let restart = if step.only_corrects_spec() { Duration::ZERO } else { INSTANCE + of_member(step) };
        return REFRESH / instances + restart;
    }
    let policy = &service.policy;
    let batches = batches(policy, step.effect.restarts);

    let batch = if super::runs_none(world, service) || policy.start_first { start } else { STOP + start };

    let held = step.canary().and_then(|canary| canary.release_after).map_or_default(Duration::from_secs);
    let monitor = monitor_period(step, Some(service), world).unwrap_or(START).saturating_add(held);
    batch
        .saturating_mul(batches)
        .saturating_add(policy.delay.saturating_mul(batches.saturating_sub(1)))
        .saturating_add(monitor)
        .saturating_add(of_member(step))
        .saturating_add(world.timeline(service).extra_watch())
}

/// Returns how long Docker monitors the step's last new task. `None` if no task restarts, or if the service only runs
/// once.
pub(super) fn monitor_period(step: &Step, service: Option<&Service>, world: &World) -> Option<Duration> {
    let service = step.image().and(service)?;
    let runs_once = service.mode.is_job() || world.timeline(service).has_finished();
    (step.effect.restarts > 0 && !runs_once).then_some(service.policy.monitor)
}

/// Estimates the extra time that a database member's gates take, for a switchover and for replication to catch up.
fn of_member(step: &Step) -> Duration {
    let replication = if step.awaits_replication() { STEADY_REPLICATION } else { Duration::ZERO };
    replication
        + match step.member_rule() {
            Some(rule) if rule.switches_over && step.updates_image() && step.via().is_none() => {
                MEMBER * 2 + NEW_PRIMARY
            }
            Some(rule) if rule.switches_over => MEMBER * 2,
            _ if step.is_member() => MEMBER,
            _ => Duration::ZERO,
        }
}
