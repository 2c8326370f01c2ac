//! Which logs of running services are read, and which were not. The cost does not grow with the swarm.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use crate::image::registry::{FactQuery, Facts};
use crate::swarm::{HealthState, NodeState, Service, Task};
use crate::text::join_names;
use crate::time::Time;
use crate::timeline::limits::UNATTENDED;
use crate::world::{RunningLog, World};

/// The most services whose logs are read out of turn at a time.
pub(super) const BUDGET: usize = 12;
/// The age at which a console reads a log again for a diagnosis.
pub(super) const RENEWED: Duration = Duration::from_secs(30);
/// The most logs that a command reads, and a console in a round.
const LOGS: usize = 60;
/// It is short of a minute, so that a console which wakes once a minute begins a round each time.
const ROUND: Duration = Duration::from_secs(50);
/// The shortest pause between two readings of a log.
const CLOSELY: Duration = Duration::from_secs(4);

fn runs(world: &World, service: &Service) -> bool {
    !world.state(&service.id).is_trouble() && world.running_tasks(&service.id).next().is_some()
}

/// Returns the queries of a verb: for those services that were updated last.
pub fn queries(world: &World, services: &[&Service]) -> BTreeSet<FactQuery> {
    let mut running: Vec<_> = services.iter().filter(|service| runs(world, service)).collect();
    running.sort_by_key(|service| (Reverse(service.last_update()), &service.name));
    running.truncate(LOGS);
    running.into_iter().filter_map(|service| running_log(world, service, None)).collect()
}

/// Lists the running services that were deployed so lately that their logs bear on whether their revisions work.
pub fn lately_deployed<'a>(world: &World, services: impl IntoIterator<Item = &'a Service>) -> Vec<&'a Service> {
    let now = world.heard.unwrap_or_default();
    services.into_iter().filter(|service| runs(world, service) && is_new_revision(service, now)).collect()
}

/// Returns the queries of a console for the services whose turn it is. Half of a round is for those in sight and the latest deploys;
/// the others go by the age of their last reading.
pub fn routine_queries<'a>(
    world: &'a World,
    facts: &Facts,
    in_sight: &[&'a Service],
    now: Time,
) -> BTreeSet<FactQuery> {
    let round = now.before(ROUND);
    let left = LOGS.saturating_sub(facts.routine_logs_after(round));
    if left == 0 {
        return BTreeSet::new();
    }

    let shown: BTreeSet<_> = in_sight.iter().map(|service| &service.id).collect();
    let mut running: Vec<&Service> = world.services.values().filter(|service| runs(world, service)).collect();
    running.sort_by_cached_key(|service| {
        (!is_new_revision(service, now), !shown.contains(&service.id), Reverse(service.last_update()))
    });
    let preferred = running.len().min(LOGS / 2);
    running[preferred..].sort_by_cached_key(|service| facts.log_asked(&service.id));

    let due = running.into_iter().filter(|service| facts.log_asked(&service.id).is_none_or(|asked| asked <= round));
    due.filter_map(|service| Some(log_query(world, service, readable_task(world, service)?, true))).take(left).collect()
}

/// Returns the queries for services in sight that log errors, have stopped to, or have a new task. The pause between two readings
/// grows with the time since then.
pub fn close_queries(world: &World, facts: &Facts, in_sight: &[&Service], now: Time) -> BTreeSet<FactQuery> {
    let mut due = Vec::new();
    for service in in_sight.iter().filter(|service| runs(world, service)) {
        let Some((task, asked)) = readable_task(world, service).zip(facts.log_asked(&service.id)) else { continue };
        let last_error =
            world.recurring_error(&service.id).or(world.stopped_error(&service.id).map(|stopped| stopped.error));
        let Some(news) = task.since.max(last_error.map(|error| error.last)) else { continue };
        let pause = asked.since(news).max(CLOSELY);
        if pause < ROUND && now.since(asked) >= pause {
            due.push((asked, log_query(world, service, task, false)));
        }
    }
    due.sort();
    due.into_iter().map(|(_, query)| query).take(BUDGET.saturating_sub(facts.recent_postmortems(now))).collect()
}

/// Returns whether a service runs, and it is not known whether it logs errors.
fn is_unread(world: &World, service: &Service) -> bool {
    runs(world, service) && !world.knows_running_log(&service.id)
}

/// Returns whether a service would count as healthy if its log had been read.
pub fn is_unchecked(world: &World, service: &Service) -> bool {
    world.state(&service.id) == HealthState::Ok && is_unread(world, service)
}

/// Names the running services of which it is not known whether they log errors.
pub fn unread<'a>(world: &World, services: impl IntoIterator<Item = &'a Service>) -> Vec<String> {
    let unread = services.into_iter().filter(|service| is_unread(world, service));
    let mut names: Vec<String> = unread.map(|service| service.name.clone()).collect();
    names.sort();
    names
}

pub fn describe_unread(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("not checked for logged errors: {}", join_names(names, 3)))
}

/// Returns the query for the log of a running task, if none was read or a console's is old.
pub(super) fn running_log(world: &World, service: &Service, now: Option<Time>) -> Option<FactQuery> {
    let task = readable_task(world, service)?;
    let after = world.last_log_read(&service.id);
    let is_due = match now {
        Some(now) => after.is_none_or(|read| now.since(read) >= RENEWED),
        None => {
            after.is_none()
                || (world.running_log(&service.id).is_none()
                    && world.postmortem(&service.id).is_some_and(|(found, _)| found.task != task.id))
        }
    };
    is_due.then(|| log_query(world, service, task, false))
}

/// Returns the newest running task whose node answers.
fn readable_task<'a>(world: &'a World, service: &Service) -> Option<&'a Task> {
    let is_heard = |task: &&Task| world.node_of(task).is_none_or(|node| node.state == NodeState::Ready);
    world.running_tasks(&service.id).filter(is_heard).max_by_key(|task| task.created)
}

fn is_new_revision(service: &Service, now: Time) -> bool {
    service.last_update().is_some_and(|at| now.since(at) < UNATTENDED) && service.has_new_revision()
}

pub(super) fn log_query(world: &World, service: &Service, task: &Task, is_routine: bool) -> FactQuery {
    let log = world.running_log(&service.id).filter(|log| log.found.task == task.id);
    // An error that has stopped and comes again has a new beginning.
    let compared = log.into_iter().flat_map(RunningLog::all_ongoing).filter(|error| error.past.is_some());
    FactQuery::Postmortem {
        service: service.id.clone(),
        task: task.id.clone(),
        after: world.last_log_read(&service.id),
        is_routine,
        compared: compared.map(|error| error.kind).collect(),
        is_new_revision: world.heard.is_some_and(|now| is_new_revision(service, now)),
    }
}
