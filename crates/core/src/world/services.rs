//! Adds, replaces and removes the services and tasks in the world.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use super::{ApiList, Removal, ServiceEventKind, World};
use crate::swarm::{GroupKey, NodeId, RestartCondition, Service, ServiceId, Task, member_of};
use crate::time::Time;
use crate::timeline::{TaskLog, Timeline, TimelineContext};

impl World {
    /// Drops the services that are missing from `ids`, the complete list of services, and adds their groups to `left`.
    pub(super) fn keep_only(&mut self, ids: &BTreeSet<ServiceId>, left: &mut BTreeSet<GroupKey>, now: Time) {
        self.services_read = true;
        let is_same = self.services.keys().eq(ids);
        let lost = self.services.iter().filter(|(id, _)| !is_same && !ids.contains(*id));
        let lost: Vec<_> = lost.map(|(id, service)| (id.clone(), GroupKey::of(service))).collect();
        // A service that cannot be parsed is missing from the list too, although it was not removed.
        let is_whole = self.unreadable.get(&ApiList::Services).is_none_or(|count| *count == 0);
        for (id, group) in lost {
            let is_missed = self.services.get(&id).is_some_and(|service| self.former.is_missed(service));
            self.drop_service(&id, (is_whole && is_missed).then_some(Removal::Found), now);
            left.insert(group);
        }
        self.former.note_list(now);
    }

    /// Adds or replaces services, and returns the ids of the services that changed. Adds to `left` each group that a
    /// service has left.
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

    /// Adds or replaces a service, and returns its id if anything changed.
    fn put(&mut self, service: Service, left: &mut BTreeSet<GroupKey>, now: Time) -> Option<ServiceId> {
        let id = service.id.clone();
        let Some(old) = self.services.get_mut(&id) else {
            self.groups_are_old = true;
            self.releases.outdate(GroupKey::of(&service));
            self.services.insert(id.clone(), service);
            return Some(id);
        };
        if *old == service {
            return None;
        }
        if old.template != service.template
            && let Some(log) = self.tasks.get_mut(&id)
        {
            log.note_update(old, service.last_update());
        }
        if old.names != service.names {
            self.causes.forget_names();
        }
        let place = |service: &Service| (GroupKey::of(service), member_of(service), service.name.clone());
        let (before, after) = (place(old), place(&service));
        self.groups_are_old |= before != after;
        if before.0 != after.0 {
            left.insert(before.0);
        }
        let (former, next) = (std::mem::replace(old, service), &*old);
        if next.is_edited_since(&former) {
            self.releases.outdate(after.0);
            self.service_events.note_edit(&former, next, now);
            self.former.note_edit(former, next, now);
        }
        Some(id)
    }

    pub(super) fn drop_removed(&mut self, ids: &[ServiceId], now: Time) -> BTreeSet<GroupKey> {
        let groups = ids.iter().filter_map(|id| self.services.get(id)).map(GroupKey::of).collect();
        for id in ids {
            self.drop_service(id, Some(Removal::Seen), now);
        }
        self.regroup();
        groups
    }

    /// Forgets everything about a service. `removal` is `None` unless the service is known to have been removed.
    fn drop_service(&mut self, id: &ServiceId, removal: Option<Removal>, now: Time) {
        self.groups_are_old = true;
        if let Some(former) = self.services.remove(id) {
            self.releases.outdate(GroupKey::of(&former));
            if removal.is_some() {
                self.service_events.note(&former, ServiceEventKind::Removed, now);
            }
            self.former.note_end(former, removal, now);
        }
        self.tasks.remove(id);
        self.causes.postmortems.remove(id);
        self.running_logs.remove(id);
        self.health.remove(id);
    }
}

impl World {
    /// Stores a service's whole task history. Returns the service's id if its health has to be reassessed.
    pub(super) fn apply_history(&mut self, id: ServiceId, tasks: Vec<Task>, now: Time) -> Option<ServiceId> {
        let service = self.services.get(&id)?;
        let log = self.tasks.entry(id.clone()).or_default();
        if log.is_repeated_by(&tasks, now) {
            return None;
        }
        let setting = TimelineContext { node_returns: &self.node_returns, ..TimelineContext::at(now, &self.nodes) };
        if !log.put_history(service, tasks, setting) {
            // The history has a gap, in which the service may have been healthy.
            self.health.remove(&id);
        }
        self.node_uses.learn(&log.tasks, now);
        Some(id)
    }

    /// Stores the running tasks of the services in `of`, or of all services for `None`. Returns the services whose
    /// tasks changed.
    pub(super) fn apply_running(&mut self, of: Option<&[ServiceId]>, tasks: Vec<Task>, now: Time) -> Vec<ServiceId> {
        self.node_uses.learn(&tasks, now);
        let mut by_service: BTreeMap<ServiceId, Vec<Task>> = BTreeMap::new();
        for task in tasks {
            by_service.entry(task.service.clone()).or_default().push(task);
        }
        let setting = TimelineContext { node_returns: &self.node_returns, ..TimelineContext::at(now, &self.nodes) };
        let mut ids: Vec<ServiceId> = of.map_or_else(|| self.services.keys().cloned().collect(), <[ServiceId]>::to_vec);
        ids.retain(|id| {
            let Some(service) = self.services.get(id) else { return false };
            self.tasks.entry(id.clone()).or_default().put_running(
                service,
                by_service.remove(id).unwrap_or_default(),
                setting,
            )
        });
        ids
    }

    /// Stores all tasks of one node. Only one node's tasks are kept at a time.
    pub(super) fn apply_on_node(&mut self, node: NodeId, mut tasks: Vec<Task>, now: Time) {
        tasks.sort_by(|task, other| task.service.cmp(&other.service));
        for tasks in tasks.chunk_by_mut(|task, other| task.service == other.service) {
            if let Some((service, log)) =
                self.services.get(&tasks[0].service).zip(self.tasks.get_mut(&tasks[0].service))
            {
                log.complete(service, tasks);
            }
        }
        self.on_node = Some((node, tasks, now));
    }

    /// Returns the known tasks of a service, with the evidence kept from tasks that Docker has forgotten.
    pub(crate) fn task_log(&self, service: &ServiceId) -> &TaskLog {
        static NONE: LazyLock<TaskLog> = LazyLock::new(TaskLog::default);
        self.tasks.get(service).unwrap_or(&NONE)
    }

    pub fn timeline<'a>(&'a self, service: &'a Service) -> Timeline<'a> {
        self.task_log(&service.id).timeline(service, self.setting(service, self.heard.unwrap_or_default()))
    }

    pub(crate) fn setting(&self, service: &Service, now: Time) -> TimelineContext<'_> {
        let was_job =
            service.restart != RestartCondition::Any && self.history(&GroupKey::of(service)).knows_as_job(&service.id);
        TimelineContext { node_returns: &self.node_returns, was_job, ..TimelineContext::at(now, &self.nodes) }
    }
}

#[cfg(test)]
mod tests {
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
            let mut tasks: Vec<Task> = (0..500).map(task).collect();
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
