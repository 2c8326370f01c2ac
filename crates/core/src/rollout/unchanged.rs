//! Judges a long-running service that a deploy watches without changing its spec.

use std::time::Duration;

use super::{Convergence, ServiceObservation};
use crate::change::Wait;
use crate::plan::Step;
use crate::swarm::HealthState;
use crate::text::problem::Problem;
use crate::time::Time;
use crate::timeline::limits::{DEFAULT_WAIT, SETTLED, SLACK};

/// Judges a service whose spec the deploy does not change. The service passes once it is healthy and its tasks have
/// stayed up for `settle`.
///
/// If the deploy may have disturbed the service, the service may take up to `stuck` to recover.
pub fn assess_unchanged(
    look: &ServiceObservation<'_>,
    step: &Step,
    change_began: Option<Time>,
    settle: Duration,
    stuck: Duration,
) -> Convergence {
    // Docker may not have reacted to new registry credentials yet.
    if !step.only_watches() && look.waited < SLACK {
        return Convergence::Pending(Wait::MonitorPeriod);
    }
    // The tasks that new registry credentials should fix have already failed.
    let may_fail_first = step.watches_client() || !step.expects.needs.is_empty() || step.fixes_missing_credentials();
    let grace = if may_fail_first { stuck } else { Duration::ZERO };
    let timeline = look.timeline();
    let health = timeline.health(DEFAULT_WAIT);
    let crash = timeline.runs.iter().filter(|run| run.is_current && run.has_failed()).max_by_key(|run| run.task.since);
    // A client that has just crashed will do so again soon, however long its last task had run.
    let needed = settle.max(crash.map_or(settle, |_| timeline.repair_watch_of_change(change_began).length(SETTLED)));
    let has_settled = timeline.have_all_run_for(needed);
    // Right after a write, Docker may not have begun the rollout.
    let is_replacing = !step.watches_client() && timeline.runs.iter().any(|run| run.is_running() && !run.is_current);
    let is_down = health.running < health.desired || health.state == HealthState::Paused;
    match (health.state, crash) {
        (HealthState::Finished | HealthState::Stopped, _) => Convergence::Converged,
        (HealthState::Ok, _) if is_replacing => Convergence::Pending(Wait::Health(HealthState::Updating)),
        (HealthState::Ok, _) if has_settled => Convergence::Converged,
        (HealthState::Ok, None) => Convergence::Pending(Wait::MonitorPeriod),
        (state, Some(crash)) if state.is_trouble() && is_down && look.waited >= grace => {
            Convergence::failed(look.describe(crash.task))
        }
        (HealthState::Paused, None) => {
            Convergence::failed(Problem::new("the service's update is paused", look.message().hint))
        }
        (state @ HealthState::Updating, _) if !step.only_watches() => Convergence::Pending(Wait::Health(state)),
        (_, Some(_)) => Convergence::Pending(Wait::Recovery),
        (state, None) => Convergence::Pending(Wait::Health(state)),
    }
}
