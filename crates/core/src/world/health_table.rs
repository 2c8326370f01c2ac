//! Assesses the health of each service, and maintains the totals that the console needs for every frame.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::{Bound, RangeInclusive};
use std::time::Duration;

use super::World;
use crate::swarm::{GroupKey, HealthState, Service, ServiceId};
use crate::time::Time;
use crate::timeline::Health;
use crate::timeline::Workload;
use crate::timeline::limits::{DEFAULT_WAIT, SETTLED};

/// The health of each service, with counts and indexes that are updated on every insert.
#[derive(Clone, Debug, Default)]
pub(super) struct HealthTable {
    by_service: HashMap<ServiceId, Health>,
    /// The number of services in each state. A state without services may have no entry.
    counts: BTreeMap<HealthState, usize>,
    /// The number of services that are running again after crashes, but not for long enough to count as recovered.
    up_again: usize,
    /// The images that tasks cannot pull, each with the number of affected services.
    failed_images: BTreeMap<String, u64>,
    /// The services whose tasks fail or keep exiting, or whose rollout is paused after a failure.
    crashing: BTreeSet<ServiceId>,
    /// The services that need attention, and the other services whose tasks failed recently. The flag is `false` for
    /// services that need attention, so that they sort first.
    failing: BTreeSet<(bool, ServiceId)>,
    /// The number of missing services in each group. Groups without missing services have no entry.
    missing: BTreeMap<GroupKey, usize>,
    /// How long a service may go without progress before it counts as stuck and needs attention. `None` means the
    /// default.
    pub(super) stuck: Option<Duration>,
}

impl HealthTable {
    pub fn insert(&mut self, id: ServiceId, health: Health) {
        self.remove(&id);
        *self.counts.entry(health.state).or_default() += 1;
        self.up_again += usize::from(health.state == HealthState::Ok && health.is_up_again());
        if let Some(image) = health.failed_image() {
            *self.failed_images.entry(image.to_owned()).or_default() += 1;
        }
        if health.state.is_loop() || matches!(health.state, HealthState::Failing | HealthState::Paused) {
            self.crashing.insert(id.clone());
        }
        if health.state.is_trouble() || health.restarted.is_some() || health.error.is_some() {
            self.failing.insert((!health.state.is_trouble(), id.clone()));
        }
        self.by_service.insert(id, health);
    }

    pub fn remove(&mut self, id: &ServiceId) {
        let Some(old) = self.by_service.remove(id) else { return };
        self.up_again -= usize::from(old.state == HealthState::Ok && old.is_up_again());
        if let Some(count) = self.counts.get_mut(&old.state) {
            *count -= 1;
        }
        if let Some((image, count @ 2..)) = old.failed_image().and_then(|image| self.failed_images.remove_entry(image))
        {
            self.failed_images.insert(image, count - 1);
        }
        self.crashing.remove(id);
        self.failing.remove(&(!old.state.is_trouble(), id.clone()));
    }

    pub(super) fn set_missing(&mut self, group: &GroupKey, count: usize) {
        let before = if count == 0 { self.missing.remove(group) } else { self.missing.insert(group.clone(), count) };
        let all = self.counts.entry(HealthState::Missing).or_default();
        *all = *all + count - before.unwrap_or(0);
    }

    pub(super) fn clear_missing(&mut self) {
        self.missing.clear();
        self.counts.remove(&HealthState::Missing);
    }

    pub fn get(&self, id: &ServiceId) -> Option<&Health> {
        self.by_service.get(id)
    }
}

impl World {
    /// Counts the services in a state. For [`HealthState::Missing`], these are services that no longer exist.
    pub fn count(&self, state: HealthState) -> usize {
        self.health.counts.get(&state).copied().unwrap_or(0)
    }

    /// Counts the services that are `ok` again after crashes, but not for long enough to count as recovered.
    pub fn up_again(&self) -> usize {
        self.health.up_again
    }

    /// Iterates over the states that at least one service is in, worst first, each with its number of services.
    pub fn states(&self) -> impl DoubleEndedIterator<Item = (HealthState, usize)> {
        self.health.counts.iter().map(|(state, count)| (*state, *count)).filter(|(_, count)| *count > 0)
    }

    /// True if Docker has paused an update of a long-running service. Jobs are excluded, because continuing their
    /// update would run them again.
    pub fn can_finish_update(&self, service: &Service) -> bool {
        service.is_rollout_paused() && self.timeline(service).workload == Workload::Server
    }

    /// True if Docker has paused an update, but the new tasks have worked since then.
    pub(crate) fn has_recovered_in_pause(&self, service: &Service) -> bool {
        self.can_finish_update(service)
            && self.timeline(service).has_recovered()
            && !self.logs_errors_since_deploy(&service.id)
    }

    /// True if a service's new tasks work, but its update waits for an operator: either pinnace stopped the update
    /// after the canary tasks, or Docker paused the update.
    pub fn is_halted(&self, service: &Service) -> bool {
        matches!(self.state(&service.id), HealthState::Held | HealthState::HeldLong)
            || self.has_recovered_in_pause(service)
    }

    /// True if a service still has the endless update delay with which pinnace pauses a rollout after its canary tasks,
    /// and no unfinished change will remove that delay. Docker's rollback can bring the delay back.
    pub fn has_leftover_hold(&self, service: &Service) -> bool {
        if !service.is_held() || !self.knows_journal() {
            return false;
        }
        let open = self.history(&GroupKey::of(service)).unfinished();
        open.is_none_or(|entry| entry.ticket.labels.policies().iter().all(|policy| policy.service != service.id))
    }

    /// True if the service's current revision has completed, or has been running without trouble since the time
    /// `since`.
    pub fn works_since(&self, service: &Service, since: Time) -> bool {
        self.health(&service.id).filter(|_| !self.is_checking).is_some_and(|health| match health.state {
            HealthState::Finished => self.timeline(service).good_tasks().any(|task| service.is_revision_of(task)),
            HealthState::Ok if health.workload == Workload::Server => {
                // For a moment after an update, the engine reports no rollout, and the old tasks still run.
                let written = service.last_update().filter(|_| service.has_new_revision());
                health.fresh > 0
                    && !health.is_up_again()
                    && health.since.or(service.updated).max(written) <= Some(since)
            }
            _ => false,
        })
    }

    /// Counts the services whose state needs attention, including missing services.
    pub fn count_needing_attention(&self) -> usize {
        self.states().filter(|(state, _)| state.is_trouble()).map(|(_, count)| count).sum()
    }

    /// Iterates over the distinct images that tasks currently cannot pull.
    pub fn failed_images(&self) -> impl Iterator<Item = &String> {
        self.health.failed_images.keys()
    }

    /// Iterates over the services that need attention, and then over the other services whose tasks failed recently.
    pub fn failing(&self) -> impl Iterator<Item = &Service> {
        self.health.failing.iter().filter_map(|(_, id)| self.services.get(id))
    }

    /// Iterates over the services whose tasks fail or keep exiting, or whose rollout is paused after a failure.
    pub(crate) fn crashing(&self) -> impl Iterator<Item = &Service> {
        self.health.crashing.iter().filter_map(|id| self.services.get(id))
    }
}

// A service's health is reassessed whenever the service is read, and also periodically.

/// How many services per second the periodic reassessment visits.
const PER_SECOND: usize = 500;
/// The minimum and maximum number of services that the periodic reassessment visits in one observation.
const AT_ONCE: RangeInclusive<usize> = 50..=150;

impl World {
    /// Sets how long a service may go without progress before it counts as stuck, and reassesses all services.
    #[must_use]
    pub fn with_stuck_time(mut self, stuck: Duration) -> Self {
        self.health.stuck = Some(stuck);
        if let Some(now) = self.heard {
            let all: Vec<ServiceId> = self.services.keys().cloned().collect();
            self.judge_all(&all, now);
        }
        self
    }

    /// Reassesses the `touched` services, and the services that are due for periodic reassessment. Returns the groups
    /// of all touched services, and of the other services whose health changed.
    pub(super) fn judge_all(&mut self, touched: &[ServiceId], now: Time) -> BTreeSet<GroupKey> {
        for id in touched {
            self.judge(id, now);
        }
        let mut groups: BTreeSet<_> = touched.iter().filter_map(|id| self.services.get(id)).map(GroupKey::of).collect();
        let due = self.due_for_time(now);
        groups.extend(due.iter().filter_map(|id| self.judge(id, now)));
        if std::mem::take(&mut self.groups_are_old) {
            self.regroup();
        }
        groups
    }

    /// Reassesses a service's health, and returns its group if the health changed.
    fn judge(&mut self, id: &ServiceId, now: Time) -> Option<GroupKey> {
        let service = self.services.get(id)?;
        let log = self.task_log(id);
        let timeline = log.timeline(service, self.setting(service, now));
        let mut health = timeline.health(self.health.stuck.unwrap_or(DEFAULT_WAIT));
        if let Some(crashes) = &mut health.crashes {
            crashes.last_hour = log.last_hour(&timeline);
        }
        if let (Some(crashes), Some((found, _))) = (&mut health.crashes, self.postmortem(id)) {
            let is_current = timeline.runs.iter().any(|run| run.is_current && run.task.id == found.task);
            crashes.is_out_of_memory |=
                is_current && found.was_out_of_memory == Some(true) && crashes.exits == [137].into();
        }
        // The console may read a new hold before it reads the ticket that explains the hold.
        let is_old = || service.updated.is_none_or(|at| now.since(at) >= SETTLED);
        if (health.state == HealthState::HeldLong || (health.state == HealthState::Held && is_old()))
            && self.has_leftover_hold(service)
        {
            health.state = HealthState::HeldLong;
            health.waits = Some("an earlier canary left an endless update delay".to_owned());
        }
        let last = self.health.get(id);
        let member = self.membership(service).filter(|_| health.state == HealthState::Ok);
        if member.as_ref().is_some_and(|member| member.trouble.is_some()) {
            // The database does not report when the trouble began.
            let since = last.filter(|last| last.state == HealthState::Degraded).map_or(Some(now), |last| last.since);
            health = Health { state: HealthState::Degraded, since, since_or_earlier: true, ..health };
        } else if member.is_some_and(|member| member.is_starting) {
            health.state = HealthState::Starting;
        }
        let began = last.filter(|last| last.state.is_trouble() && health.state.is_trouble() && health.since_or_earlier);
        if let Some(last) = began.filter(|last| last.since.is_some() && last.since <= health.since) {
            // Docker has forgotten the task with which the trouble began, so keep the earlier time.
            (health.since, health.since_or_earlier) = (last.since, last.since_or_earlier);
        }
        if last == Some(&health) {
            return None;
        }
        self.health.insert(id.to_owned(), health);
        Some(GroupKey::of(service))
    }

    /// Returns the next batch of services whose health can change merely because time passes. Only [`PER_SECOND`]
    /// services are visited each second, so that key presses never wait for thousands of services.
    ///
    /// For example, a crash loop ends without an event once its newest task outlives the earlier tasks. A rollout can
    /// also last too long, and an error or a restart is shown for a limited time.
    fn due_for_time(&mut self, now: Time) -> Vec<ServiceId> {
        let Some((since, last)) = &self.assessed_for_time else {
            self.assessed_for_time = Some((now, ServiceId::default()));
            return Vec::new();
        };
        let elapsed = usize::try_from(now.since(*since).as_millis()).unwrap_or(usize::MAX);
        let share = (elapsed.saturating_mul(PER_SECOND) / 1000).min(*AT_ONCE.end()).min(self.services.len());
        if share < self.services.len().min(*AT_ONCE.start()) {
            return Vec::new();
        }
        let is_timed = |health: &Health| {
            health.state.is_loop()
                || health.waits.is_some()
                || matches!(health.state, HealthState::Updating | HealthState::Starting)
                || health.error.is_some()
                || health.is_up_again()
                || health.restarted.is_some()
                || health.crashes.is_some()
        };
        let after = self.services.range::<ServiceId, _>((Bound::Excluded(last), Bound::Unbounded));
        let ids: Vec<&ServiceId> = after.chain(&self.services).map(|(id, _)| id).take(share).collect();
        let due = ids.iter().filter(|id| self.health(id).is_some_and(is_timed)).map(|id| (*id).clone()).collect();
        let last = ids.last().map_or_default(|id| (*id).clone());
        self.assessed_for_time = Some((now, last));
        due
    }
}

#[cfg(test)]
mod tests {
    use crate::sample;
    use crate::swarm::{HealthState, Task, TaskState};
    use crate::time::Time;
    use crate::world::{Observation, World};

    #[test]
    fn the_totals_follow_each_service() {
        let mut world = World::default();
        let web = sample::service("web", "reg/web:1");
        let observe = |world: &mut World, seen| drop(world.apply(seen, sample::NOW));
        observe(&mut world, Observation::Nodes(vec![sample::node("a")]));
        observe(&mut world, Observation::Services(vec![web.clone()]));
        for (state, error, unhealthy, about_images) in [
            (TaskState::Rejected, "No such image: reg/web:1", 1, 1),
            (TaskState::Rejected, "task: non-zero exit (1)", 1, 0),
            (TaskState::Running, "", 0, 0),
        ] {
            let mut task = sample::task("t", &web, "a", state, 60);
            task.error = error.into();
            observe(&mut world, Observation::Tasks { service: web.id.clone(), tasks: vec![task] });
            assert_eq!(
                (world.count_needing_attention(), world.failed_images().count()),
                (unhealthy, about_images),
                "{error}"
            );
        }
        assert_eq!(world.states().collect::<Vec<_>>(), [(HealthState::Ok, 1)]);
        observe(&mut world, Observation::GoneServices(vec![web.id]));
        assert_eq!((world.states().count(), world.count(HealthState::Ok)), (0, 0));
    }

    /// Reads the task history at each of these crashes. Returns since which second the service counts as failing, and
    /// whether it may have failed earlier.
    ///
    /// The service ran well until second 0, and has crashed every 30 s since. The engine keeps five tasks.
    fn since(read: &[i64]) -> (i64, bool) {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        for newest in read {
            let at = |crash: i64| Time(sample::NOW.0 + crash * 30_000);
            let tasks = (0.max(newest - 4)..=*newest).map(|crash| Task {
                desired: TaskState::Shutdown,
                created: Some(if crash == 0 { at(-1000) } else { at(crash - 1) }),
                since: Some(at(crash)),
                ..sample::task(&crash.to_string(), &service, "a", TaskState::Failed, 0)
            });
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: tasks.collect() }, at(*newest));
        }
        let health = world.health(&service.id).unwrap();
        ((health.since.unwrap().0 - sample::NOW.0) / 1000, health.since_or_earlier)
    }

    #[test]
    fn the_beginning_stays_known_when_a_slot_that_failed_later_forgets_first() {
        let service = crate::swarm::Service {
            mode: crate::swarm::ServiceMode::Replicated(2),
            ..sample::service("web", "r/web:1")
        };
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let at = |slot: u8, crash: i64| Time(sample::NOW.0 + crash * 30_000 + i64::from(slot));
        for oldest in [0, 1] {
            let listed = (0..4).map(|crash| (1, crash)).chain((oldest..4).map(|crash| (2, crash)));
            let tasks = listed.map(|(slot, crash): (u8, i64)| Task {
                slot: Some(slot.into()),
                desired: TaskState::Shutdown,
                created: Some(at(slot, if crash == 0 { -1000 } else { crash - 1 })),
                since: Some(at(slot, crash)),
                ..sample::task(&format!("{slot}.{crash}"), &service, "a", TaskState::Failed, 0)
            });
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: tasks.collect() }, at(2, 3));
            let health = world.health(&service.id).unwrap();
            assert_eq!((health.since, health.since_or_earlier), (Some(at(1, 0)), false));
        }
    }

    #[test]
    fn the_beginning_of_trouble_that_was_seen_is_kept() {
        assert_eq!(since(&[3]), (0, false));
        assert_eq!(since(&[100]), (96 * 30, true), "what was before is not known");
        assert_eq!(since(&[3, 6, 9, 12]), (0, false), "it was watched");
        assert_eq!(since(&[100, 103, 106]), (96 * 30, true));
        assert_eq!(since(&[3, 100]), (96 * 30, true), "it may have been well in between");
    }
}
