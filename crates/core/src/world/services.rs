//! How the services of a swarm come, change and go in the world.

use std::collections::BTreeSet;

use super::{ApiList, Removal, World};
use crate::id::ServiceId;
use crate::swarm::{GroupKey, Service, member_of};
use crate::time::Time;

impl World {
    /// Applies the list of all services. Returns those that changed, and adds the groups that a service left.
    pub(super) fn apply_all(
        &mut self,
        services: Vec<Service>,
        left: &mut BTreeSet<GroupKey>,
        now: Time,
    ) -> Vec<ServiceId> {
        let ids = services.iter().map(|service| service.id.clone()).collect();
        let touched = self.put_all(services, left, now);
        self.keep_only(&ids, left, now);
        touched
    }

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
        let place = |service: &Service| (GroupKey::of(service), member_of(service), service.name.clone());
        let (before, after) = (place(old), place(&service));
        self.groups_are_old |= before != after;
        if before.0 != after.0 {
            left.insert(before.0);
        }
        let (former, next) = (std::mem::replace(old, service), &*old);
        if next.is_edited_since(&former) {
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
            self.former.note_end(former, removal, now);
        }
        self.tasks.remove(id);
        self.memory.forget(id);
        self.crashes.forget(id);
        self.health.remove(id);
    }
}
