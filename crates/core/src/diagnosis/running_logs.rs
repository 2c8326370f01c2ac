//! Which logs of running services are read, and which were not. The cost does not grow with the swarm.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::NEIGHBOURS;
use crate::history::Together;
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::{GroupKey, HealthState, NodeState, Service, Task};
use crate::text::join_names;
use crate::time::Time;
use crate::timeline::Workload;
use crate::timeline::activity::{Activity, BaselineQuery, LogQuery, Period, QueriedTask, SPAN};
use crate::timeline::limits::{RECENT, UNATTENDED};
use crate::world::{Lacks, World};

/// The most services whose logs are read out of turn at a time.
pub(super) const BUDGET: usize = 12;
/// The age at which a console reads a log again for a diagnosis.
pub(super) const RENEWED: Duration = Duration::from_secs(30);
/// The most services whose logs a command reads, and a console in a round.
const LOGS: usize = 60;
/// The most logs of tasks in a round, except the first.
const ROUND_LOGS: usize = 120;
/// The tasks of a service that a sample is taken of. They take turns.
const SAMPLED_TASKS: usize = 2;
/// The most tasks of a service whose logs are read.
pub const TASKS: usize = 8;
/// It is short of a minute, so that a console which wakes once a minute begins a round each time.
const ROUND: Duration = Duration::from_secs(50);
/// The shortest pause between two readings of a log.
const CLOSELY: Duration = Duration::from_secs(4);

fn runs(world: &World, service: &Service) -> bool {
    !world.state(&service.id).is_trouble() && world.running_tasks(&service.id).next().is_some()
}

/// Returns the queries of a verb: for those services that were updated last. The answers may lead to more.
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

/// Returns the queries that show whether the last deploys of these services are blamed for errors: for their logs, and those of their
/// clients. While one of them is down, only the latest deploys are worth the wait.
pub(crate) fn blame_queries<'a>(
    world: &'a World,
    services: impl IntoIterator<Item = &'a Service>,
) -> BTreeSet<FactQuery> {
    let mut deployed: Vec<&Service> = services.into_iter().collect();
    if deployed.iter().any(|service| world.state(&service.id).is_trouble()) {
        deployed = lately_deployed(world, deployed);
    }
    // Whoever names one service is told if another is to blame.
    let is_alone = deployed.len() == 1;
    deployed.retain(|service| (is_alone || service.has_new_revision()) && runs(world, service));
    let mut all = BTreeMap::new();
    for service in deployed {
        all.extend(world.clients_of(service).take(BUDGET).chain([service]).map(|service| (&service.id, service)));
    }
    queries(world, &all.into_values().collect::<Vec<_>>())
}

/// Returns the queries of a console: for the services whose last reading calls for more, and for those whose turn it is.
pub fn routine_queries<'a>(
    world: &'a World,
    facts: &Facts,
    in_sight: &[&'a Service],
    now: Time,
) -> BTreeSet<FactQuery> {
    let incomplete = world.incomplete_logs().filter(|service| runs(world, service));
    let incomplete = incomplete.filter(|service| !facts.awaits_log(&service.id, world.last_log_read(&service.id)));
    let room = BUDGET.saturating_sub(facts.recent_postmortems(now));
    let mut wants = turns(world, facts, in_sight, now);
    wants.extend(incomplete.filter_map(|service| log_query(world, service)).take(room).map(FactQuery::from));
    wants
}

/// Half of a round is for the services in sight and the latest deploys; the others go by the age of their last reading.
fn turns<'a>(world: &'a World, facts: &Facts, in_sight: &[&'a Service], now: Time) -> BTreeSet<FactQuery> {
    let round = now.before(ROUND);
    let (services, logs) = facts.turns_after(round).fold((0, 0), |(services, all), logs| (services + 1, all + logs));
    let left = LOGS.saturating_sub(services);
    let mut logs_left = if facts.had_turns_by(round) { ROUND_LOGS.saturating_sub(logs) } else { usize::MAX };
    if left == 0 || logs_left == 0 {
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
    let mut wants = BTreeSet::new();
    for query in due.filter_map(|service| turn(world, service)).take(left) {
        logs_left = logs_left.saturating_sub(query.tasks.len());
        wants.insert(query.into());
        if logs_left == 0 {
            break;
        }
    }
    wants
}

/// Once a service is known to be well, its newest lines will do: an error among them leads to a whole reading.
fn turn(world: &World, service: &Service) -> Option<LogQuery> {
    let mut query = LogQuery { is_routine: true, ..log_query(world, service)? };
    let known = world
        .running_log(&service.id)
        .filter(|log| log.lacks == Lacks::default() && query.tasks.iter().all(|task| log.tasks.contains_key(&task.id)));
    if let Some(log) = known.filter(|_| world.recurring_error(&service.id).is_none()) {
        query.is_sample = true;
        query.tasks.sort_by_key(|task| log.tasks[&task.id].end());
        query.tasks.truncate(SAMPLED_TASKS);
        for task in &mut query.tasks {
            task.since = log.tasks[&task.id].cursor();
        }
    }
    Some(query)
}

/// Returns the queries for services in sight that log errors, have stopped to, or have a new task. The pause between two readings
/// grows with the time since then.
pub fn close_queries(world: &World, facts: &Facts, in_sight: &[&Service], now: Time) -> BTreeSet<FactQuery> {
    let mut due = Vec::new();
    for service in in_sight.iter().filter(|service| runs(world, service)) {
        let Some(asked) = facts.log_asked(&service.id) else { continue };
        let last_error =
            world.recurring_error(&service.id).or(world.stopped_error(service).map(|stopped| stopped.error));
        let started = world.running_tasks(&service.id).filter_map(|task| task.since).max();
        let Some(news) = started.max(last_error.map(|error| error.last)) else { continue };
        let pause = asked.since(news).max(CLOSELY);
        if pause < ROUND && now.since(asked) >= pause {
            due.extend(log_query(world, service).map(|query| (asked, query)));
        }
    }
    due.sort();
    due.into_iter().map(|(_, query)| query.into()).take(BUDGET.saturating_sub(facts.recent_postmortems(now))).collect()
}

/// Returns whether a service runs, and it is not known whether it logs errors.
fn is_unread(world: &World, service: &Service) -> bool {
    runs(world, service) && !world.knows_running_log(service)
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
    (!names.is_empty()).then(|| format!("not checked for errors in the log: {}", join_names(names, 3)))
}

/// Returns the query for the logs of a service, if none were read, the last reading calls for more, or a console's is old.
pub(super) fn running_log(world: &World, service: &Service, now: Option<Time>) -> Option<FactQuery> {
    let log = world.running_log(&service.id);
    let is_due = match now {
        Some(now) => world.last_log_read(&service.id).is_none_or(|read| now.since(read) >= RENEWED),
        None => log.is_none_or(|log| log.lacks != Lacks::default()),
    };
    // A console keeps the log of the selected service fresh for hours, which has to cost as little as a turn.
    let query = if now.is_some() { turn } else { log_query };
    is_due.then(|| query(world, service))?.map(|query| LogQuery { is_routine: false, ..query }.into())
}

/// Lists the running tasks whose logs stand for a service, the oldest first: those of its newest revision whose nodes answer.
/// Of many, the oldest and the newest do.
fn counted_tasks<'a>(world: &'a World, service: &Service) -> Vec<&'a Task> {
    let is_heard = |task: &&Task| world.node_of(task).is_none_or(|node| node.state == NodeState::Ready);
    let mut tasks: Vec<&Task> = world.running_tasks(&service.id).filter(is_heard).collect();
    tasks.sort_by_key(|task| (task.created, &task.id));
    if let Some(newest) = tasks.last().copied() {
        let is_older = |task: &Task| task.rest.is_some() && newest.rest.is_some() && task.rest != newest.rest;
        tasks.retain(|task| task.image == newest.image && !is_older(task));
    }
    if tasks.len() > TASKS {
        tasks.drain(TASKS / 2..tasks.len() - TASKS / 2);
    }
    tasks
}

fn is_new_revision(service: &Service, now: Time) -> bool {
    service.last_update().is_some_and(|at| now.since(at) < UNATTENDED) && service.has_new_revision()
}

/// Asks for all that is new in the logs of a service, and for what the last reading has called for.
pub(super) fn log_query(world: &World, service: &Service) -> Option<LogQuery> {
    let log = world.running_log(&service.id);
    let known = |task: &Task| log.filter(|log| !log.has_gaps)?.tasks.get(&task.id);
    let queried = |task: &Task| QueriedTask { since: known(task).and_then(Activity::cursor), ..task.into() };
    let tasks: Vec<QueriedTask> = counted_tasks(world, service).into_iter().map(queried).collect();
    if tasks.is_empty() || service.unreadable_log.is_some() {
        return None;
    }

    let lacks = log.map(|log| log.lacks).unwrap_or_default();
    let search = log.filter(|_| lacks.search).map(|log| {
        let span = Period::ending(log.read, SPAN);
        let rate =
            |task: &Activity| task.records(span) as u64 * UNATTENDED.as_secs() / task.covered(span).as_secs().max(1);
        u32::try_from(log.tasks.values().map(rate).max().unwrap_or_default()).unwrap_or(u32::MAX)
    });
    Some(LogQuery {
        service: service.id.clone(),
        after: world.last_log_read(&service.id),
        is_routine: false,
        updated: service.last_update(),
        tasks,
        is_sample: false,
        search,
        baseline: lacks.baseline.then(|| BaselineQuery { first_write: first_write(world, service), is_restart: false }),
    })
}

/// Returns when the change began that last updated a service. A job, and a service with the same image, may migrate minutes before.
pub(super) fn first_write(world: &World, service: &Service) -> Time {
    let own = service.last_update().unwrap_or_default();
    let has_new_image = service.previous.as_ref().is_some_and(|previous| previous.image != service.image());
    let group = GroupKey::of(service);
    let writes = || world.members(&group).take(NEIGHBOURS).filter_map(Service::last_update);
    let earlier = world.members(&group).take(NEIGHBOURS).filter_map(|other| {
        let at = other.last_update().max(other.job_started).filter(|at| (own.before(RECENT)..own).contains(at))?;
        let is_job = world.health(&other.id).is_some_and(|health| health.workload == Workload::Job);
        let may_migrate = is_job || (has_new_image && other.image() == service.image());
        (may_migrate || Together::of_writes(at, own, writes()) == Together::Certainly).then_some(at)
    });
    earlier.min().unwrap_or(own)
}
