//! Tracks the services to which a rolled-back image or revision was deployed again.
//!
//! The header and the footer need this for every cluster on every frame, so it is computed when an observation arrives,
//! and only for the affected groups.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::returned::{self, GroupReturns};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::World;

/// The services to which a rolled-back version was deployed again, by group. Also includes groups whose journal records
/// must be read before this can be decided.
#[derive(Clone, Debug, Default)]
pub struct ReturnedServices(BTreeMap<GroupKey, GroupReturns>);

impl ReturnedServices {
    /// Checks again whether a rolled-back version was redeployed in the `affected` groups.
    ///
    /// If `is_only_services` is false, the groups that are already in this map are checked too. Such a group may be
    /// waiting for a journal record, and is not reported as affected if the record turns out to be missing.
    pub(crate) fn update(&mut self, world: &World, affected: &BTreeSet<GroupKey>, is_only_services: bool) {
        let known = self.0.keys().filter(|group| !is_only_services && !affected.contains(group));
        let known: Vec<GroupKey> = known.cloned().collect();
        for group in affected.iter().chain(&known) {
            let found = returned::in_group(world, group);
            if found == GroupReturns::default() {
                self.0.remove(group);
            } else {
                self.0.insert(group.clone(), found);
            }
        }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &ServiceId> {
        self.0.values().flat_map(|found| found.services.keys())
    }

    pub(crate) fn contains(&self, service: &str) -> bool {
        self.0.values().any(|found| found.services.contains_key(service))
    }

    /// True if a rolled-back version was deployed again to any service within `scope` of a group.
    pub(crate) fn any_in(&self, world: &World, group: &GroupKey, scope: &Scope) -> bool {
        let ids = self.0.get(group).into_iter().flat_map(|found| found.services.keys());
        ids.filter_map(|id| world.services.get(id)).any(|service| scope.holds(service))
    }

    /// Returns the queries for the journal records that are still needed.
    pub(crate) fn queries(&self) -> impl Iterator<Item = FactQuery> {
        self.0.values().flat_map(|found| found.wants.iter().cloned())
    }
}
