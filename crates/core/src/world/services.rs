//! How the services of a swarm come, change and go in the world.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::Duration;

use super::{ApiList, Removal, ServiceEventKind, World};
use crate::swarm::id::ServiceId;
use crate::swarm::{GroupKey, Health, HealthState, SETTLED, Service, Task, TaskState, member_of};
use crate::time::Time;

impl World {
    /// Drops the services that a list of all does not have, and adds their groups.
    pub(super) fn keep_only(&mut self, ids: &BTreeSet<ServiceId>, left: &mut BTreeSet<GroupKey>, now: Time) {
        self.services_read = true;
        let is_same = self.services.keys().eq(ids);
        let lost = self.services.iter().filter(|(id, _)| !is_same && !ids.contains(*id));
        let lost: Vec<_> = lost.map(|(id, service)| (id.clone(), GroupKey::of(service))).collect();
        // One that cannot be understood any more is missing as well.
        let is_whole = self.unreadable.get(&ApiList::Services).is_none_or(|count| *count == 0);
        for (id, group) in lost {
            let is_missed = self.services.get(&id).is_some_and(|service| self.former.is_missed(service));
            self.drop_service(&id, (is_whole && is_missed).then_some(Removal::Found), now);
            left.insert(group);
        }
        self.former.note_list(now);
    }

    /// Adds or replaces services. Returns those that changed, and adds the groups that they left.
    pub(super) fn put_all(
        &mut self,
        services: Vec<Service>,
        left: &mut BTreeSet<GroupKey>,
        now: Time,
    ) -> Vec<ServiceId> {
        if self.services.is_empty() {
            // A tree that is built at once takes half the memory of one that grows.
            self.groups_are_old |= !services.is_empty();
            self.services = services.into_iter().map(|service| (service.id.clone(), service)).collect();
            return self.services.keys().cloned().collect();
        }
        services.into_iter().filter_map(|service| self.put(service, left, now)).collect()
    }

    /// Adds or replaces a service; returns its id if it changed.
    fn put(&mut self, service: Service, left: &mut BTreeSet<GroupKey>, now: Time) -> Option<ServiceId> {
        let id = service.id.clone();
        let Some(old) = self.services.get_mut(&id) else {
            self.groups_are_old = true;
            self.services.insert(id.clone(), service);
            return Some(id);
        };
        if *old == service {
            return None;
        }
        if old.image() != service.image() {
            // Only if it is the previous spec did the last update replace it; else that happened at some time since.
            let is_previous = service.previous.as_ref().is_some_and(|previous| previous.image == old.image());
            let started = service.update.as_ref().and_then(|update| update.started).or(service.updated);
            if let Some(until) = started.filter(|_| is_previous).or(old.updated) {
                self.memory.remember_replaced(&id, old.image(), until);
            }
        }
        if (old.image(), &old.template) != (service.image(), &service.template)
            && let Some(was_well) = self.health.get(&id).and_then(|health| verdict(health, now))
        {
            self.memory.remember_revision(old, was_well);
        }
        if old.names != service.names {
            self.causes.directory.take();
        }
        let place = |service: &Service| (GroupKey::of(service), member_of(service), service.name.clone());
        let (before, after) = (place(old), place(&service));
        self.groups_are_old |= before != after;
        if before.0 != after.0 {
            left.insert(before.0);
        }
        let (former, next) = (std::mem::replace(old, service), &*old);
        if next.is_edited_since(&former) {
            self.service_events.note_edit(&former, next, now);
            self.former.note_edit(former, next, now);
        }
        Some(id)
    }

    /// Drops services that were removed, and returns their groups.
    pub(super) fn drop_removed(&mut self, ids: &[ServiceId], now: Time) -> BTreeSet<GroupKey> {
        let groups = ids.iter().filter_map(|id| self.services.get(id)).map(GroupKey::of).collect();
        for id in ids {
            self.drop_service(id, Some(Removal::Seen), now);
        }
        self.regroup();
        groups
    }

    /// Forgets a service; `removal` is set if it is known to be removed.
    fn drop_service(&mut self, id: &ServiceId, removal: Option<Removal>, now: Time) {
        self.groups_are_old = true;
        if let Some(former) = self.services.remove(id) {
            if removal.is_some() {
                self.service_events.note(&former, ServiceEventKind::Removed, now);
            }
            self.former.note_end(former, removal, now);
        }
        self.tasks.remove(id);
        self.memory.forget(id);
        self.crashes.forget(id);
        self.causes.postmortems.remove(id);
        self.health.remove(id);
    }
}

/// Returns whether a service runs well or fails by its own fault; `None` if its health shows neither.
fn verdict(health: &Health, now: Time) -> Option<bool> {
    let has_settled = health.since.is_some_and(|since| now.since(since) >= SETTLED) && health.restarted.is_none();
    match health.state {
        HealthState::Ok if has_settled && health.running > 0 => Some(true),
        HealthState::Failing | HealthState::CrashLoop | HealthState::Paused => Some(false),
        _ => None,
    }
}

// The tasks of each service: its history, and the running ones that are listed in between.

/// The number of tasks from which assessing them again delays a key noticeably.
const MANY: usize = 500;
/// The time for which as many are not assessed again if they are listed unchanged. What depends on their ages waits as long.
const UNCHANGED: Duration = Duration::from_secs(30);

/// The known tasks of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ServiceTasks {
    pub(super) tasks: Vec<Task>,
    /// The time at which the whole task history was applied last; `None` if it was never read.
    pub(super) history_at: Option<Time>,
    /// The time at which the running tasks were listed last.
    pub(super) listed_at: Time,
}

impl ServiceTasks {
    /// Returns whether a long history repeats the one that was applied a moment ago.
    fn is_repeated_by(&self, listed: &[Task], now: Time) -> bool {
        let is_same = |(known, listed): (&Task, &Task)| {
            (&known.id, &known.state, &known.desired, &known.node, &known.error, &known.message)
                == (&listed.id, &listed.state, &listed.desired, &listed.node, &listed.error, &listed.message)
        };
        listed.len() >= MANY
            && listed.len() == self.tasks.len()
            && self.history_at.is_some_and(|at| now.since(at) < UNCHANGED)
            && self.tasks.iter().zip(listed).all(is_same)
    }
}

impl World {
    /// Applies the whole task history of a service; returns the service's id if it has to be assessed again.
    pub(super) fn apply_history(&mut self, service: ServiceId, mut tasks: Vec<Task>, now: Time) -> Option<ServiceId> {
        if self.tasks.get(&service).is_some_and(|known| known.is_repeated_by(&tasks, now)) {
            return None;
        }
        // The engine client chooses by the times as they were listed.
        self.memory.remember_endangered(&service, &tasks, now);
        self.correct_times(&mut tasks);
        self.memory.remember(&tasks, now);
        let failures = self.image_failures(&service, &tasks, now);
        self.memory.remember_failures(&failures);
        if let Some(service) = self.services.get(&service) {
            self.crashes.learn(service, &tasks, now);
        }
        if !self.is_continued(&service, &tasks) {
            // The service may have been well in between.
            self.health.remove(&service);
        }
        tasks.shrink_to_fit();
        self.tasks.insert(service.clone(), ServiceTasks { tasks, history_at: Some(now), listed_at: now });
        Some(service)
    }

    /// Applies the running tasks of these services, or of all; returns the ids of those whose tasks changed.
    pub(super) fn apply_running(&mut self, of: Option<&[ServiceId]>, tasks: Vec<Task>, now: Time) -> Vec<ServiceId> {
        let mut by_service: BTreeMap<ServiceId, Vec<Task>> = BTreeMap::new();
        for task in tasks {
            by_service.entry(task.service.clone()).or_default().push(task);
        }
        let of: Vec<ServiceId> = of.map_or_else(|| self.services.keys().cloned().collect(), <[ServiceId]>::to_vec);
        let mut touched = Vec::new();
        for id in of {
            let fresh = by_service.remove(&id).unwrap_or_default();
            let known = self.tasks.entry(id.clone()).or_default();
            known.listed_at = now;
            if replace_running(&mut known.tasks, fresh) {
                touched.push(id);
            }
        }
        touched
    }
}

/// Replaces the running tasks of a service by those that are listed now; returns whether they differ.
fn replace_running(known: &mut Vec<Task>, mut listed: Vec<Task>) -> bool {
    // What is being removed is in no list of running tasks, and in no later one either. While it runs, its history is read again.
    let is_kept = |task: &Task| match task.desired {
        TaskState::Running => false,
        TaskState::Remove => task.state == TaskState::Running,
        _ => true,
    };
    if listed.is_empty() && known.iter().all(is_kept) {
        return false;
    }
    let old: HashMap<&str, &Task> = known.iter().map(|task| (task.id.as_str(), task)).collect();
    for task in listed.iter_mut().filter(|task| task.rest.is_none()) {
        if let Some(old) = old.get(task.id.as_str()) {
            (task.rest, task.parts) = (old.rest.clone(), old.parts.clone());
        }
    }
    let is_same = |task: &Task| !is_kept(task) && old.get(task.id.as_str()) == Some(&task);
    if known.iter().filter(|task| !is_kept(task)).count() == listed.len() && listed.iter().all(is_same) {
        return false;
    }
    let ids: HashSet<&str> = listed.iter().map(|task| task.id.as_str()).collect();
    known.retain(|task| is_kept(task) && !ids.contains(task.id.as_str()));
    known.append(&mut listed);
    true
}

// The times since when tasks are in their state. The engine writes new ones after an election, and for ended tasks after their
// engine was restarted (seen on 28.5).

impl World {
    /// Corrects the times since when tasks are in their state: the first one seen counts, and none is later than it can be.
    pub(super) fn correct_times(&self, tasks: &mut [Task]) {
        // Thousands of tasks are listed at once: each is looked up, not searched for.
        let services: BTreeSet<&ServiceId> = tasks.iter().map(|task| &task.service).collect();
        let mut known: HashMap<&str, &Task> = HashMap::with_capacity(tasks.len());
        known.extend(services.into_iter().flat_map(|service| self.tasks(service)).map(|task| (task.id.as_str(), task)));
        let successors = LazyCell::new(|| successor_times(tasks));
        let earliest = |(at, task): (usize, &Task)| {
            let known = known.get(task.id.as_str()).filter(|known| known.state == task.state);
            let latest = self.latest(task, || successors[at]);
            [known.and_then(|known| known.since), latest, task.since].into_iter().flatten().min()
        };
        let times: Vec<Option<Time>> = tasks.iter().enumerate().map(earliest).collect();
        for (task, since) in tasks.iter_mut().zip(times) {
            task.since = since;
        }
    }

    /// Returns the latest time at which a task can have come into its state; `None` if nothing limits it. `successor` returns
    /// the time at which the next task in its place was created.
    fn latest(&self, task: &Task, successor: impl Fn() -> Option<Time>) -> Option<Time> {
        let service = self.services.get(task.service.as_str())?;
        if task.state == TaskState::Running {
            // A rollout is complete once all its tasks run.
            let completed = service.update.as_ref()?.completed?;
            return Some(completed).filter(|completed| task.created.is_some_and(|created| created < *completed));
        }
        if !task.state.is_over() || service.policy.start_first {
            return None;
        }
        // It was told to stop when its successor was made.
        let grace = service.stop_grace + Duration::from_secs(5);
        successor().map(|told| Time(told.0.saturating_add(i64::try_from(grace.as_millis()).unwrap_or(i64::MAX))))
    }
}

/// Returns for each task when the next one of its series was created.
fn successor_times(tasks: &[Task]) -> Vec<Option<Time>> {
    let mut newest_first: Vec<(usize, &Task)> = tasks.iter().enumerate().collect();
    newest_first.sort_by_key(|(_, task)| (task.series(), Reverse(task.created)));
    let mut times = vec![None; tasks.len()];
    for (&(next_at, next), &(at, task)) in newest_first.iter().zip(newest_first.iter().skip(1)) {
        if next.series() == task.series() {
            times[at] = if next.created > task.created { next.created } else { times[next_at] };
        }
    }
    times
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::{Service, Task, TaskState, UpdateState, UpdateStatus};
    use crate::time::Time;
    use crate::world::{Observation, World};

    #[test]
    fn a_long_history_is_assessed_again_if_it_changed_or_is_old() {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let mut is_touched = |seconds: i64, first: TaskState| {
            let task = |at: usize| sample::task(&at.to_string(), &service, "a", TaskState::Running, 0);
            let mut tasks: Vec<Task> = (0..MANY).map(task).collect();
            tasks[0].state = first;
            let seen = Observation::Tasks { service: service.id.clone(), tasks };
            !world.apply(seen, Time(sample::NOW.0 + seconds * 1000)).is_empty()
        };
        assert!(is_touched(0, TaskState::Running));
        assert!(!is_touched(5, TaskState::Running));
        assert!(is_touched(10, TaskState::Failed));
        assert!(is_touched(40, TaskState::Failed));
    }

    fn ago(seconds: i64) -> Time {
        Time(sample::NOW.0 - seconds * 1000)
    }

    #[test]
    fn an_election_starts_no_task_anew() {
        let service = sample::service("web", "r/web:1");
        let task =
            |since| Task { created: Some(ago(900)), since, ..sample::task("1", &service, "a", TaskState::Running, 0) };
        let seen = |service: &Service, times: &[Option<Time>]| {
            let mut world = World::default();
            world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
            for since in times {
                let tasks = vec![task(*since)];
                world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
            }
            world.tasks(&service.id)[0].since
        };
        assert_eq!(seen(&service, &[Some(ago(890)), Some(ago(5))]), Some(ago(890)), "what was seen before");
        assert_eq!(seen(&service, &[Some(ago(5))]), Some(ago(5)), "nothing else is known");
        let status = |completed| UpdateStatus {
            state: UpdateState::Completed,
            message: String::new(),
            started: Some(ago(910)),
            completed,
        };
        let rolled = |completed| Service { update: Some(status(completed)), ..service.clone() };
        assert_eq!(seen(&rolled(Some(ago(880))), &[Some(ago(5))]), Some(ago(880)), "the rollout waited for it");
        assert_eq!(seen(&rolled(Some(ago(905))), &[Some(ago(5))]), Some(ago(5)), "it came after the rollout");
    }

    #[test]
    fn a_successor_is_the_next_younger_task_of_the_same_slot() {
        let service = sample::service("web", "r/web:1");
        let task = |(slot, created): (u64, Option<i64>)| Task {
            slot: Some(slot),
            created: created.map(Time),
            ..sample::task("t", &service, "a", TaskState::Failed, 0)
        };
        let tasks = [(1, Some(5)), (2, Some(6)), (1, Some(9)), (1, Some(5)), (1, None), (1, Some(7))].map(task);
        let expected = [Some(7), None, None, Some(7), Some(5), Some(9)].map(|at| at.map(Time));
        assert_eq!(super::successor_times(&tasks), expected);
    }

    #[test]
    fn an_old_task_ended_when_its_successor_came() {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let of = |id: &str, state, created, since| Task { created, since, ..sample::task(id, &service, "a", state, 0) };
        let old = of("1", TaskState::Shutdown, Some(ago(900)), Some(ago(3)));
        let new = of("2", TaskState::Running, Some(ago(600)), Some(ago(598)));
        world.apply(Observation::Tasks { service: service.id.clone(), tasks: vec![old, new] }, sample::NOW);
        let ended = world.tasks(&service.id).iter().find(|task| task.id == "1").unwrap().since.unwrap();
        assert!(sample::NOW.since(ended).as_secs() > 500, "{ended:?}");
    }
}
