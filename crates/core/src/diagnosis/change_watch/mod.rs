//! The watch at the end of every change, which finds out whether each service is better or worse off than before. It
//! runs before the change's ticket ends.
//!
//! Start at [`ChangeWatch::judge`]. The executor reads the swarm again between calls to that method.
//!
//! `scope` chooses the services: the changed services, their clients, and the rest of the group. For each service,
//! `tasks` first looks for crashes. Then `new_tasks` compares the logs of new tasks with those of the tasks that they
//! replaced, or `kept_tasks` compares the same log before and after the change. `look` has the checks that these
//! modules share. The watch uses the same `Attribution` as the console and `why`, and gives each service a
//! `ServiceEffect`.
//!
//! The engine crate's `execute/effects.rs` fails the steps that did harm, so that the usual failure policy rolls them
//! back. If that rollback fails, `change/next/fallback.rs` returns to the version that was serving. A deploy also has a
//! step for each client, which makes the deploy's removals wait.

mod kept_tasks;
mod look;
mod new_tasks;
mod scope;
mod tasks;

use std::collections::BTreeMap;

use self::look::{Look, WatchVerdict};
use self::scope::Purpose;
pub(crate) use self::scope::neighbours;
pub use self::scope::{Patience, WatchedChange, surroundings};
use crate::change::ServiceEffect;
use crate::diagnosis::calls::has_proxy_image;
use crate::diagnosis::running_logs::{first_write, log_query};
use crate::swarm::{Service, ServiceId};
use crate::text::name_list::join_names;
use crate::time::Time;
use crate::timeline::activity::{BaselineQuery, LogQuery, LoggedError};
use crate::timeline::limits::LONGEST_WATCH;
use crate::world::World;

pub struct ChangeWatch {
    change: WatchedChange,
    began: Time,
    open: Vec<ServiceWatch>,
    /// True if a changed service or one of its clients was already failing before the change. In that case, a repair or
    /// rollback has to fix only those services. Other failing services do not count against it.
    has_own_trouble: bool,
    effects: BTreeMap<String, ServiceEffect>,
}

/// The state that the watch keeps about one service between readings of the swarm.
struct ServiceWatch {
    id: ServiceId,
    has_new_tasks: bool,
    /// The indexes of the plan's steps that changed one of this service's dependencies.
    uses: Vec<usize>,
    /// The error that the service was logging when the change began.
    former: Option<LoggedError>,
    /// The first sighting of the service's recurring error. Later readings are compared with this sighting to confirm
    /// that the error continues.
    sighted: Option<LoggedError>,
}

impl ChangeWatch {
    pub fn new(world: &World, change: WatchedChange, now: Time) -> Self {
        let watch = |scope::WatchedService { service, uses }| ServiceWatch {
            id: service.id.clone(),
            has_new_tasks: change.touched.get(&service.name).is_some_and(|touched| touched.has_new_tasks),
            uses,
            former: None,
            sighted: None,
        };
        let open = change.services(world).into_iter().map(watch).collect();
        Self { change, began: now, open, has_own_trouble: false, effects: BTreeMap::new() }
    }

    /// Lists the services that are still being watched.
    pub fn services(&self) -> Vec<ServiceId> {
        self.open.iter().map(|watch| watch.id.clone()).collect()
    }

    /// Returns the queries for the new log lines of the watched services. The logs of replaced tasks are requested only
    /// once, unless the request failed and there is an error to compare.
    pub fn log_queries(&self, world: &World) -> Vec<LogQuery> {
        let query = |(watch, service): (&ServiceWatch, &Service)| {
            let mut query = log_query(world, service)?;
            let has_baseline = world
                .running_log(&service.id)
                .is_some_and(|log| log.baseline.is_some() && !new_tasks::needs_old_log(log));
            if watch.has_new_tasks && !has_baseline {
                // If another machine took over the change, the service's update may be dated before the change began.
                let updated = service.last_update().filter(|_| !self.change.is_restart);
                let written = self.change.began.map(|began| updated.map_or(began, |own| own.min(began)));
                let first_write = written.unwrap_or_else(|| first_write(world, service));
                query.baseline = Some(BaselineQuery { first_write, is_restart: self.change.is_restart });
            }
            Some(query)
        };
        self.each(world).filter_map(query).collect()
    }

    /// Lists the watched services that may have crashed, so that the caller can read their task histories. A service
    /// may have crashed if a task is missing, or is newer than the change.
    pub fn restarted(&self, world: &World) -> Vec<ServiceId> {
        let has_restarted = |service: &Service| {
            let since = self.change.touched.get(&service.name).map_or(self.change.began, |touched| touched.done_at);
            !world.is_serving(&service.id) || world.running_tasks(&service.id).any(|task| task.since > since)
        };
        self.each(world).filter(|(_, service)| has_restarted(service)).map(|(watch, _)| watch.id.clone()).collect()
    }

    /// Lists the watched services that need a diagnosis: those whose errors or crashes may be new, and those that still
    /// crash after a repair or rollback.
    pub fn suspects(&self, world: &World) -> Vec<ServiceId> {
        let is_suspect = |(watch, service): &(&ServiceWatch, &Service)| {
            let error = world.recurring_error(&service.id);
            let has_new_error = error.is_some_and(|error| watch.has_new_tasks || Some(error.last) >= self.change.began);
            let is_unrepaired = matches!(self.change.purpose, Purpose::Repair | Purpose::Rollback)
                && world.health(&service.id).is_some_and(|health| health.is_crashing);
            has_new_error || is_unrepaired || tasks::has_begun_to_crash(world, service, &self.change)
        };
        self.each(world).filter(is_suspect).map(|(watch, _)| watch.id.clone()).collect()
    }

    fn each<'a>(&'a self, world: &'a World) -> impl Iterator<Item = (&'a ServiceWatch, &'a Service)> {
        self.open.iter().filter_map(|watch| Some((watch, world.services.get(&watch.id)?)))
    }

    /// Judges the watched services by what has been read so far. Returns a description of what the watch is waiting
    /// for, or `None` once there is nothing left to wait for.
    pub fn judge(&mut self, world: &World, now: Time) -> Option<String> {
        let may_wait =
            self.change.patience > Patience::None && now.since(self.began) < self.change.grace + LONGEST_WATCH;
        self.judge_all(world, now, may_wait)
    }

    /// Ends the watch without further waiting, and returns the effects of the change by service name.
    pub fn end(mut self, world: &World, now: Time) -> BTreeMap<String, ServiceEffect> {
        self.judge_all(world, now, false);
        self.effects
    }

    fn judge_all(&mut self, world: &World, now: Time, may_wait: bool) -> Option<String> {
        let Self { change, began, open, effects, has_own_trouble } = self;
        for watch in open.iter_mut() {
            let Some(mut look) = Look::new(world, change, watch, *began, now) else { continue };
            look.former = look.former.take().or_else(|| look.find_former_error());
            *has_own_trouble |= look.was_failing() && look.is_close();
            watch.former = look.former;
        }

        let mut waits = Vec::new();
        open.retain_mut(|watch| {
            let Some(look) = Look::new(world, change, watch, *began, now) else { return false };
            // Once one service is known to be broken, waiting for the others would only prolong the outage.
            let may_wait = may_wait && !effects.values().any(ServiceEffect::is_broken);
            let prompted_change = match change.purpose {
                Purpose::Routine => false,
                Purpose::Update => look.failed_most_requests() || look.refused_all_requests(),
                Purpose::Repair => look.is_close() || (!*has_own_trouble && has_proxy_image(look.service)),
                Purpose::Rollback => look.is_close() || !*has_own_trouble,
            };
            let may_be_repaired = prompted_change || (*has_own_trouble && (look.is_close() || look.passed_errors_on()));
            let look = Look { may_wait, prompted_change, may_be_repaired, ..look };
            let ruling = match tasks::judge(&look) {
                Some(ruling) => ruling,
                None if look.may_yet_miss_server() => {
                    WatchVerdict::wait("waiting to see whether the service keeps working")
                }
                None if watch.has_new_tasks => new_tasks::judge(&look, &mut watch.sighted),
                None => kept_tasks::judge(&look, &mut watch.sighted),
            };
            match ruling {
                WatchVerdict::Wait(wait) => waits.push((wait, look.service.name.as_str())),
                WatchVerdict::Done(mut effect) if watch.has_new_tasks || *effect != ServiceEffect::default() => {
                    tasks::add_recovery(&look, &mut effect);
                    effects.insert(look.service.name.clone(), *effect);
                    return false;
                }
                // A client may still fail while the watch waits for another service.
                WatchVerdict::Done(_) => return !watch.uses.is_empty(),
            }
            true
        });
        let (first, _) = waits.first()?;
        let names: Vec<&str> = waits.iter().filter(|(wait, _)| wait == first).map(|(_, name)| *name).collect();
        Some(format!("{}: {first}", join_names(&names, 3)))
    }
}
