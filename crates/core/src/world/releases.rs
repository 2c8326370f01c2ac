//! Caches the releases of the groups that needed them. A group's releases are read together with its specs, and again
//! after those specs change.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use super::World;
use crate::image::registry::FactQuery;
use crate::journal::{GroupReleases, ReleaseLoss};
use crate::swarm::GroupKey;

#[derive(Clone, Debug, Default)]
pub(super) struct ReleaseTable {
    pub is_enabled: bool,
    /// True if releases are off only because pinnace has not changed this swarm yet.
    pub is_unused: bool,
    pub loss: Option<ReleaseLoss>,
    /// How many times a release was seen to be written or removed.
    pub config_events: u64,
    /// How many times the releases of all groups were invalidated at once. A group's epoch is this count plus the
    /// group's own count in `groups`.
    outdated: u64,
    groups: BTreeMap<GroupKey, u64>,
    read: BTreeMap<GroupKey, (u64, Arc<GroupReleases>)>,
}

impl ReleaseTable {
    pub fn switch(&mut self, is_enabled: bool) {
        if std::mem::replace(&mut self.is_enabled, is_enabled) != is_enabled {
            self.outdate_all();
            self.read.clear();
            self.loss = None;
            self.is_unused = false;
        }
    }

    pub fn outdate_all(&mut self) {
        self.outdated += 1;
    }

    pub fn outdate(&mut self, group: GroupKey) {
        if self.is_enabled {
            *self.groups.entry(group).or_default() += 1;
        }
    }

    pub fn learn(&mut self, group: GroupKey, epoch: u64, releases: Arc<GroupReleases>) {
        if epoch == self.epoch(&group) {
            self.read.insert(group, (epoch, releases));
        }
    }

    fn epoch(&self, group: &GroupKey) -> u64 {
        self.outdated + self.groups.get(group).unwrap_or(&0)
    }
}

impl World {
    pub fn keeps_releases(&self) -> bool {
        self.releases.is_enabled
    }

    /// True if the next change turns releases on.
    pub fn starts_releases(&self) -> bool {
        self.releases.is_unused && !self.releases.is_enabled
    }

    pub fn release_loss(&self) -> Option<&ReleaseLoss> {
        self.releases.loss.as_ref()
    }

    /// Returns a counter that grows whenever a stored release or the releases' encryption key may have been deleted.
    /// Callers compare it with an earlier value to decide whether to check again.
    pub(crate) fn loss_epoch(&self) -> u64 {
        self.releases.outdated + self.releases.config_events
    }

    /// Returns a group's releases as last read; empty until they are read.
    pub fn releases(&self, group: &GroupKey) -> &GroupReleases {
        static NONE: LazyLock<GroupReleases> = LazyLock::new(GroupReleases::default);
        self.releases.read.get(group).map_or(&NONE, |(_, releases)| releases)
    }

    /// Returns a counter that grows whenever a group's specs or releases may have changed.
    pub(crate) fn release_epoch(&self, group: &GroupKey) -> u64 {
        self.releases.epoch(group)
    }

    /// Returns the query for a group's releases; `None` if they are up to date, or if the swarm stores no releases.
    pub fn release_query(&self, group: &GroupKey) -> Option<FactQuery> {
        let epoch = self.releases.epoch(group);
        let is_known = self.releases.read.get(group).is_some_and(|(read, _)| *read == epoch);
        (self.releases.is_enabled && !is_known).then(|| FactQuery::Releases { group: group.clone(), epoch })
    }
}
