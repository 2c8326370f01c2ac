//! Finds a job that may have made a running service log errors, such as a migration that breaks the running code.

use crate::diagnosis::NEIGHBOURS;
use crate::swarm::{GroupKey, Service};
use crate::timeline::Workload;
use crate::timeline::activity::LoggedError;
use crate::timeline::limits::{SAME_ONSET, USUAL_START};
use crate::world::World;

/// Finds a job that was running, or had just ended, when a service began to log `error`. Only tasks that are older than
/// the job count, because newer tasks may have introduced the error themselves.
pub(super) fn suspect<'a>(world: &'a World, service: &Service, error: &LoggedError) -> Option<&'a Service> {
    let past = error.past?;
    let began = past.in_old_tasks.or(error.is_beginning.then_some(error.oldest))?;
    let members = world.member_ids(&GroupKey::of(service)).iter().take(NEIGHBOURS);
    let jobs = members.filter(|id| world.health(id).is_some_and(|health| health.workload == Workload::Job));
    jobs.filter_map(|id| world.services.get(id)).find(|job| {
        world.timeline(job).last_runs().any(|run| {
            let Some(started) = run.task.created else { return false };
            let ended = run.task.since.filter(|_| run.task.state.is_over());
            let was_there = past.in_old_tasks.is_some() || past.deployed.after(USUAL_START) < started;
            was_there && started <= began && ended.is_none_or(|ended| began <= ended.after(SAME_ONSET))
        })
    })
}
