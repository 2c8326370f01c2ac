//! How the services of a group stand at a moment when it may become a release.

use std::collections::{BTreeMap, BTreeSet};

use crate::journal::SpecStanding;
use crate::swarm::{GroupKey, HealthState, Probe, Service};
use crate::time::Time;
use crate::timeline::Workload;
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capture {
    pub group: GroupKey,
    pub services: BTreeMap<String, CapturedService>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CapturedService {
    pub(super) revision: u64,
    pub workload: Workload,
    /// `None` while it is too early to tell.
    pub(super) standing: Option<SpecStanding>,
}

impl Capture {
    /// Judges a group; `None` during a change, a rollout or a hold. A server has to be up since `since`, unless the caller has
    /// `watched` it work and pass its probe.
    pub fn of(world: &World, group: &GroupKey, since: Time, watched: &BTreeSet<String>) -> Option<Self> {
        if world.is_checking || !world.knows_journal() || world.history(group).unfinished().is_some() {
            return None;
        }
        let mut services = BTreeMap::new();
        for service in world.members(group) {
            let health = world.health(&service.id)?;
            if service.is_held() || health.state == HealthState::Updating {
                return None;
            }
            let is_watched = watched.contains(&service.name);
            let is_server = health.workload == Workload::Server;
            let standing = if health.state.is_trouble() || health.is_up_again() {
                Some(SpecStanding::Unproven)
            } else if world.works_since(service, if is_watched { Time(i64::MAX) } else { since }) {
                let lacks_probe = is_server && !is_watched && Probe::of_label(service).is_some();
                Some(if lacks_probe { SpecStanding::Unproven } else { SpecStanding::Worked })
            } else {
                (!is_server || health.state == HealthState::Stopped).then_some(SpecStanding::Idle)
            };
            let captured = CapturedService { revision: service.revision(), workload: health.workload, standing };
            services.insert(service.name.clone(), captured);
        }
        Some(Self { group: group.clone(), services })
    }

    /// Returns whether these are the specs that were judged.
    pub fn is_about<'a>(&self, mut services: impl ExactSizeIterator<Item = &'a Service>) -> bool {
        services.len() == self.services.len()
            && services
                .all(|service| self.services.get(&service.name).is_some_and(|own| own.revision == service.revision()))
    }
}
