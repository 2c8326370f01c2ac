//! Decides which services a chart shows, and which tasks and logs have to be read for the chart.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use crate::diagnosis::running_logs::TASKS;
use crate::history::unread;
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::{GroupKey, NodeState, Service, Task};
use crate::time::Time;
use crate::timeline::activity::{Activity, ChartQuery, ChartedTask, QueriedTask, chart_start};
use crate::world::World;

/// The maximum number of services that get a row in a chart.
const ROWS: usize = 16;
/// How often the console reads new log lines for a chart. Only one stack's logs are read at a time, so this is also how
/// long the console waits for an unanswered read before it starts another.
const RENEWED: Duration = Duration::from_secs(10);

/// Splits a stack's services into `(charted, left out)`. Failing and recently updated services are charted first. The
/// charted services are sorted by name.
pub fn services<'a>(world: &'a World, group: &GroupKey) -> (Vec<&'a Service>, Vec<&'a Service>) {
    let mut all: Vec<&Service> = world.member_ids(group).iter().filter_map(|id| world.services.get(id)).collect();
    all.sort_by_key(|service| {
        let is_failing = world.state(&service.id).is_trouble() || world.recurring_error(&service.id).is_some();
        (!is_failing, Reverse(service.last_update()), &service.name)
    });
    let others = all.split_off(all.len().min(ROWS));
    all.sort_by_key(|service| &service.name);
    (all, others)
}

/// Returns the queries for a chart that is drawn once.
pub fn queries(world: &World, group: &GroupKey, now: Time) -> BTreeSet<FactQuery> {
    let mut wants = task_queries(world, group, now);
    wants.extend(world.chart_logs(group).is_none().then(|| log_query(world, group, now)));
    wants
}

/// Returns the queries for the tasks, the engine's events and the journal. The tasks must be known before the chart's
/// logs can be requested.
fn task_queries(world: &World, group: &GroupKey, now: Time) -> BTreeSet<FactQuery> {
    let unknown = services(world, group).0.into_iter().filter(|service| !world.knows_history(&service.id));
    let tasks = unknown.map(|service| FactQuery::Tasks(service.id.clone()));
    let history = world.history(group);
    let recent = history.newest_first().take_while(|entry| entry.ticket.written >= Some(chart_start(now)));
    let mut wants = unread(history, recent.take(ROWS));
    wants.extend(tasks.chain((!world.knows_service_events()).then_some(FactQuery::EngineEvents)));
    wants
}

/// Returns the query for the log lines of a stack's tasks that the chart has not read yet.
fn log_query(world: &World, group: &GroupKey, now: Time) -> FactQuery {
    let from = chart_start(now);
    let mut tasks = Vec::new();
    for service in services(world, group).0.into_iter().filter(|service| service.unreadable_log.is_none()) {
        let known = world.chart_logs(group).and_then(|logs| logs.services.get(&service.id));
        for task in tasks_since(world, service, from) {
            let read = known.and_then(|log| log.tasks.get(&task.id));
            let ended = task.since.filter(|_| task.state.is_over());
            if ended.is_none() || read.and_then(Activity::end) < ended {
                let since = read.and_then(Activity::cursor);
                tasks.push(ChartedTask {
                    service: service.id.clone(),
                    task: QueriedTask { since, ..task.into() },
                    ended,
                });
            }
        }
    }
    FactQuery::ChartLogs(Box::new(ChartQuery { group: group.clone(), from, tasks }))
}

/// Returns the queries that keep a chart in the console up to date. Only one stack is read at a time, however fast the
/// cursor moves.
pub fn watch_queries(world: &World, facts: &Facts, group: &GroupKey, now: Time) -> BTreeSet<FactQuery> {
    let read = |group: &GroupKey| world.chart_logs(group).map(|logs| logs.read);
    let is_busy =
        facts.chart_asked.as_ref().is_some_and(|(asked, at)| read(asked) < Some(*at) && now.since(*at) < RENEWED);
    if is_busy || is_current(world, group, now) {
        return BTreeSet::new();
    }
    let mut wants = task_queries(world, group, now);
    // After the first read, a service whose tasks keep changing must not delay the other services.
    if read(group).is_some() || !wants.iter().any(|want| matches!(want, FactQuery::Tasks(_))) {
        wants.insert(log_query(world, group, now));
    }
    wants
}

pub fn is_current(world: &World, group: &GroupKey, now: Time) -> bool {
    was_read_since(world, group, now.before(RENEWED))
}

pub fn was_read_since(world: &World, group: &GroupKey, time: Time) -> bool {
    world.chart_logs(group).is_some_and(|logs| logs.read > time)
}

/// Lists the tasks whose logs a chart reads: the service's newest running tasks, and the newest tasks that ended since
/// `from`. Tasks on nodes that are not ready are left out.
fn tasks_since<'a>(world: &'a World, service: &Service, from: Time) -> Vec<&'a Task> {
    let is_readable = |task: &&Task| {
        task.container.is_some() && world.node_of(task).is_none_or(|node| node.state == NodeState::Ready)
    };
    let mut tasks: Vec<&Task> = world.tasks(&service.id).iter().filter(is_readable).collect();
    tasks.sort_by_key(|task| Reverse(task.created));
    let (ended, running): (Vec<&Task>, Vec<&Task>) = tasks.into_iter().partition(|task| task.state.is_over());
    let ended = ended.into_iter().filter(|task| task.since >= Some(from));
    running.into_iter().take(TASKS).chain(ended.take(TASKS)).collect()
}
