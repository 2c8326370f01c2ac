//! The services that a change names and that no longer exist.

use std::collections::BTreeSet;

use super::World;
use crate::journal::ChangeEntry;
use crate::plan::Step;
use crate::swarm::GroupKey;

impl World {
    /// Returns the units of the newest change with a known record whose services no longer exist; empty for a group without
    /// services.
    pub fn missing(&self, group: &GroupKey) -> Vec<(&ChangeEntry, &Step)> {
        let newest = self.history(group).newest_first().find_map(|entry| Some((entry, entry.record.as_ref()?)));
        let Some((entry, record)) = newest else { return Vec::new() };
        let names: BTreeSet<&str> = self.members(group).map(|service| service.name.as_str()).collect();
        let of_services = record.plan.units.iter().filter(|unit| unit.service().is_some());
        let gone = of_services.filter(|unit| !names.is_empty() && !names.contains(unit.name.as_str()));
        gone.map(|unit| (entry, unit)).collect()
    }

    /// Counts the missing services of these groups again.
    pub(super) fn count_missing<'a>(&mut self, groups: impl IntoIterator<Item = &'a GroupKey>) {
        for group in groups {
            let count = self.missing(group).len();
            self.health.set_missing(group, count);
        }
    }

    /// Counts the missing services of all groups again.
    pub(super) fn count_all_missing(&mut self) {
        self.health.clear_missing();
        let groups: Vec<GroupKey> = self.groups.keys().cloned().collect();
        self.count_missing(&groups);
    }
}
