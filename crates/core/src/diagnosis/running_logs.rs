//! Chooses which logs of running services to read, and reports which were not read. Fixed limits keep the cost from
//! growing with the size of the swarm.
//!
//! A command reads logs once ([`queries`]). The console reads them in rounds of about a minute, in which services take
//! turns ([`routine_queries`]). It reads more often for visible services with recent errors or new tasks
//! ([`follow_up_queries`]).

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

/// The maximum number of services whose logs are read at a time for a diagnosis. The console's routine log checks have
/// their own limits.
pub(super) const BUDGET: usize = 12;
/// How old a log reading must be before the console reads the log again for a diagnosis.
pub(super) const LOG_MAX_AGE: Duration = Duration::from_secs(30);
/// The maximum number of services whose logs are read by one command, or by the console in one round.
const LOGS: usize = 60;
/// The maximum number of task logs that the console reads in one round. The first round has no such limit.
const ROUND_LOGS: usize = 120;
/// How many task logs are sampled in one routine check of a service without errors. Later checks move on to the
/// service's other tasks.
const SAMPLED_TASKS: usize = 2;
/// The maximum number of tasks per service whose logs are read.
pub const TASKS: usize = 8;
/// The length of one round, the period in which the console routinely reads a limited number of logs. A round is
/// shorter than a minute, so that a console that wakes once a minute starts a new round each time.
const ROUND: Duration = Duration::from_secs(50);
/// The minimum interval between two reads of the same log.
const MIN_READ_INTERVAL: Duration = Duration::from_secs(4);
/// The timeout for the logs of a service that is being diagnosed.
const SLOW: Duration = Duration::from_secs(60);
/// The timeout for the logs of all running services in an overview.
pub(super) const SURVEY: Duration = Duration::from_secs(8);

fn runs(world: &World, service: &Service) -> bool {
    !world.state(&service.id).is_trouble() && world.running_tasks(&service.id).next().is_some()
}

/// Returns the log queries for a command, which cover the most recently updated services. The answers may lead to
/// further queries.
pub fn queries(world: &World, services: &[&Service], timeout: Duration) -> BTreeSet<FactQuery> {
    let mut running: Vec<_> = services.iter().filter(|service| runs(world, service)).collect();
    running.sort_by_key(|service| (Reverse(service.last_update()), &service.name));
    running.truncate(LOGS);
    let timed = |want| match want {
        FactQuery::Logs(query) => LogQuery { timeout, ..*query }.into(),
        other => other,
    };
    running.into_iter().filter_map(|service| running_log(world, service, None)).map(timed).collect()
}

/// Lists the running services that were deployed so recently that their logs help to show whether the new revision
/// works.
pub fn lately_deployed<'a>(world: &World, services: impl IntoIterator<Item = &'a Service>) -> Vec<&'a Service> {
    let now = world.heard.unwrap_or_default();
    services.into_iter().filter(|service| runs(world, service) && is_new_revision(service, now)).collect()
}

/// True if a service was deployed, scaled or edited so recently that its spec may not be known to work.
pub fn was_lately_changed(world: &World, service: &Service) -> bool {
    let now = world.heard.unwrap_or_default();
    service.previous.is_some() && service.updated.is_some_and(|at| now.since(at) < UNATTENDED)
}

/// Returns the log queries that show whether the last deploys of these services caused errors, in the services or in
/// their clients.
///
/// If any of the services is failing, only recent deploys are checked, so that the user does not wait for the logs of
/// older deploys.
pub(crate) fn blame_queries<'a>(
    world: &'a World,
    services: impl IntoIterator<Item = &'a Service>,
) -> BTreeSet<FactQuery> {
    let mut deployed: Vec<&Service> = services.into_iter().collect();
    if deployed.iter().any(|service| world.state(&service.id).is_trouble()) {
        deployed = lately_deployed(world, deployed);
    }
    // A single service is checked even without a new revision, so that the user learns if another service is to blame.
    let is_alone = deployed.len() == 1;
    deployed.retain(|service| (is_alone || service.has_new_revision()) && runs(world, service));
    let mut all = BTreeMap::new();
    for service in deployed {
        all.extend(world.clients_of(service).take(BUDGET).chain([service]).map(|service| (&service.id, service)));
    }
    queries(world, &all.into_values().collect::<Vec<_>>(), SLOW)
}

/// Returns the console's routine log queries: for the services whose turn it is, and for the services whose last read
/// was incomplete.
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

/// Returns the routine log queries that still fit into the current `ROUND`, the period in which the console reads a
/// limited number of logs. Half of that limit goes to recently deployed and visible services, and the other half to the
/// services that have waited longest.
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

/// Builds the routine log query for a service. For a service without a recurring error, a sample of the newest lines is
/// enough, because an error in the sample leads to a full read.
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

/// Returns the extra log queries for visible services that log errors, have recently stopped logging errors, or have a
/// new task. The interval between reads grows with the time since the last error or task start.
pub fn follow_up_queries(world: &World, facts: &Facts, in_sight: &[&Service], now: Time) -> BTreeSet<FactQuery> {
    let mut due = Vec::new();
    for service in in_sight.iter().filter(|service| runs(world, service)) {
        let Some(asked) = facts.log_asked(&service.id) else { continue };
        let last_error =
            world.recurring_error(&service.id).or(world.stopped_error(service).map(|stopped| stopped.error));
        let started = world.running_tasks(&service.id).filter_map(|task| task.since).max();
        let Some(news) = started.max(last_error.map(|error| error.last)) else { continue };
        let pause = asked.since(news).max(MIN_READ_INTERVAL);
        if pause < ROUND && now.since(asked) >= pause {
            due.extend(log_query(world, service).map(|query| (asked, query)));
        }
    }
    due.sort();
    due.into_iter().map(|(_, query)| query.into()).take(BUDGET.saturating_sub(facts.recent_postmortems(now))).collect()
}

/// True if a service is running, but its log has not been checked for errors.
fn is_unread(world: &World, service: &Service) -> bool {
    runs(world, service) && !world.knows_running_log(service)
}

/// True if a service's tasks are healthy, but its log has not been checked for errors.
pub fn is_unchecked(world: &World, service: &Service) -> bool {
    world.state(&service.id) == HealthState::Ok && is_unread(world, service)
}

/// Returns the sorted names of the running services whose logs have not been checked for errors.
pub fn unread<'a>(world: &World, services: impl IntoIterator<Item = &'a Service>) -> Vec<String> {
    let unread = services.into_iter().filter(|service| is_unread(world, service));
    let mut names: Vec<String> = unread.map(|service| service.name.clone()).collect();
    names.sort();
    names
}

pub fn describe_unread(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("not checked for errors in the log: {}", join_names(names, 3)))
}

/// Returns the query for a service's logs, or `None` if no read is due.
///
/// Unread logs are always due. Commands pass `None` for `now`, which also makes incomplete logs due. The console passes
/// the current time, which also makes outdated logs due.
pub(super) fn running_log(world: &World, service: &Service, now: Option<Time>) -> Option<FactQuery> {
    let log = world.running_log(&service.id);
    let is_due = match now {
        Some(now) => world.last_log_read(&service.id).is_none_or(|read| now.since(read) >= LOG_MAX_AGE),
        None => log.is_none_or(|log| log.lacks != Lacks::default()),
    };
    // The console keeps the selected service's log fresh for hours, so each read has to be as cheap as a routine read.
    let query = if now.is_some() { turn } else { log_query };
    is_due.then(|| query(world, service))?.map(|query| LogQuery { is_routine: false, ..query }.into())
}

/// Lists the running tasks whose logs represent a service, the oldest first. These are the tasks of the newest revision
/// on nodes that are ready. If there are too many, only the oldest and the newest few are kept.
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

/// Builds a query for all new lines in a service's logs, and for anything that the last read was missing. Returns
/// `None` if the service has no readable log.
pub(super) fn log_query(world: &World, service: &Service) -> Option<LogQuery> {
    let log = world.running_log(&service.id);
    let known = |task: &Task| log.filter(|log| !log.has_gaps)?.tasks.get(&task.id);
    let queried = |task: &Task| QueriedTask { since: known(task).and_then(Activity::cursor), ..task.into() };
    let tasks: Vec<QueriedTask> = counted_tasks(world, service).into_iter().map(queried).collect();
    if tasks.is_empty() || service.unreadable_log.is_some() {
        return None;
    }

    let lacks = log.map_or_default(|log| log.lacks);
    let search = log.filter(|_| lacks.search).map(|log| {
        let span = Period::ending(log.read, SPAN);
        let rate =
            |task: &Activity| task.records(span) as u64 * UNATTENDED.as_secs() / task.covered(span).as_secs().max(1);
        u32::try_from(log.tasks.values().map(rate).max().unwrap_or_default()).unwrap_or(u32::MAX)
    });
    Some(LogQuery {
        timeout: SLOW,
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

/// Returns when the deploy that last updated a service began. This can be minutes before the service's own update,
/// because a job or another service with the same image may have run a migration first.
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
