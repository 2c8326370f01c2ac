//! Which logs of running services are read, and which were not. The cost does not grow with the swarm.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use crate::image::registry::{FactQuery, Facts};
use crate::swarm::Service;
use crate::text::join_names;
use crate::time::Time;
use crate::world::World;

/// The most services whose logs are read at a time.
pub(super) const BUDGET: usize = 12;
/// The age at which a console reads a log again.
pub(super) const RENEWED: Duration = Duration::from_secs(30);

fn runs(world: &World, service: &Service) -> bool {
    !world.state(&service.id).is_trouble() && world.running_tasks(&service.id).next().is_some()
}

/// Returns the queries of a verb: for those services that were updated last, as far as the failing ones leave room.
pub fn queries(world: &World, services: &[&Service]) -> BTreeSet<FactQuery> {
    let failing = services.iter().filter(|service| world.state(&service.id).is_trouble()).count();
    let mut running: Vec<_> = services.iter().filter(|service| runs(world, service)).collect();
    running.sort_by_key(|service| (Reverse(service.last_update()), &service.name));
    running.truncate(BUDGET.saturating_sub(failing));
    running.into_iter().filter_map(|service| running_log(world, service, None)).collect()
}

/// Returns those of a console, the longest unread first. It gets to the others some seconds later.
pub fn watch_queries(world: &World, facts: &Facts, services: &[&Service], now: Time) -> BTreeSet<FactQuery> {
    let mut running: Vec<_> = services.iter().filter(|service| runs(world, service)).collect();
    running.sort_by_key(|service| world.last_log_read(&service.id));
    let due = running.into_iter().filter_map(|service| running_log(world, service, Some(now)));
    due.take(BUDGET.saturating_sub(facts.recent_postmortems(now))).collect()
}

/// Names the running services of which it is not known whether they log errors.
pub fn unread<'a>(world: &World, services: impl IntoIterator<Item = &'a Service>) -> Vec<String> {
    let unread = services.into_iter().filter(|service| runs(world, service) && !world.knows_running_log(&service.id));
    let mut names: Vec<String> = unread.map(|service| service.name.clone()).collect();
    names.sort();
    names
}

pub fn describe_unread(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("not checked for logged errors: {}", join_names(names, 3)))
}

/// Returns the query for the log of a running task, if none was read or a console's is old.
pub(super) fn running_log(world: &World, service: &Service, now: Option<Time>) -> Option<FactQuery> {
    let task = world.tasks(&service.id).iter().filter(|task| task.is_up()).max_by_key(|task| task.created)?;
    let after = world.last_log_read(&service.id);
    let is_due = match now {
        Some(now) => after.is_none_or(|read| now.since(read) >= RENEWED),
        None => {
            after.is_none()
                || (world.running_log(&service.id).is_none()
                    && world.postmortem(&service.id).is_some_and(|(found, _)| found.task != task.id))
        }
    };
    is_due.then(|| FactQuery::Postmortem { service: service.id.clone(), task: task.id.clone(), after })
}
