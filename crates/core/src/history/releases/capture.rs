//! Takes a *capture*: a snapshot of how well a group's services work, from which pinnace decides whether to store a
//! release.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::revisions;
use crate::journal::SpecStanding;
use crate::swarm::{GroupKey, HealthState, Probe, Service};
use crate::time::Time;
use crate::timeline::{RunVerdict, Workload};
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capture {
    pub group: GroupKey,
    pub services: BTreeMap<String, CapturedService>,
    /// True if the group's specs may be stored as a release. False if the capture was made only to report crash loops,
    /// for example during a rollout.
    pub(super) is_at_rest: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CapturedService {
    pub(super) revision: u64,
    pub workload: Workload,
    /// Whether the service's spec works. `None` if it is too early to tell.
    pub(super) standing: Option<SpecStanding>,
    /// True if the service is in a crash loop that no node or other service explains.
    pub(super) crashes: bool,
}

impl CapturedService {
    fn of(world: &World, service: &Service, standing: Option<SpecStanding>) -> Option<Self> {
        let health = world.health(&service.id)?;
        let is_loop = health.state.is_trouble() && health.crashes.as_ref().is_some_and(|crashes| crashes.count >= 2);
        let crashes = is_loop
            && revisions(world, service).first().is_some_and(|present| present.verdict == RunVerdict::FailedHere);
        Some(Self { revision: service.revision(), workload: health.workload, standing, crashes })
    }
}

impl Capture {
    /// Captures which of a group's services work, so that their specs can be stored as a release. A long-running
    /// service counts as working if it has been up since `since`, or is in `watched` because the caller saw it work and
    /// pass its probe.
    ///
    /// During a change, a rollout or a canary hold, only crash loops are captured.
    pub fn of(world: &World, group: &GroupKey, since: Time, watched: &BTreeSet<String>) -> Option<Self> {
        Self::at_rest(world, group, since, watched).or_else(|| Self::of_crashes(world, group))
    }

    /// Captures only which services are in a crash loop, so the result never becomes a release. Returns `None` if no
    /// service is crashing.
    pub fn of_crashes(world: &World, group: &GroupKey) -> Option<Self> {
        let mut services = BTreeMap::new();
        for service in world.members(group) {
            services.insert(service.name.clone(), CapturedService::of(world, service, None)?);
        }
        services.values().any(|service| service.crashes).then(|| Self {
            group: group.clone(),
            services,
            is_at_rest: false,
        })
    }

    fn at_rest(world: &World, group: &GroupKey, since: Time, watched: &BTreeSet<String>) -> Option<Self> {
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
            let outage = world.running_log(&service.id).map_or_default(|log| log.outage);
            let fails_requests = outage.fails_most || outage.refuses_all || world.logs_errors_since_deploy(&service.id);
            let standing = if health.state.is_trouble() || health.is_up_again() || fails_requests {
                Some(SpecStanding::Unproven)
            } else if world.works_since(service, if is_watched { Time(i64::MAX) } else { since }) {
                let lacks_probe = is_server && !is_watched && Probe::of_label(service).is_some();
                Some(if lacks_probe { SpecStanding::Unproven } else { SpecStanding::Worked })
            } else {
                (!is_server || health.state == HealthState::Stopped).then_some(SpecStanding::Idle)
            };
            services.insert(service.name.clone(), CapturedService::of(world, service, standing)?);
        }
        Some(Self { group: group.clone(), services, is_at_rest: true })
    }

    /// True if `services` are exactly the captured services, with unchanged specs.
    pub fn is_about<'a>(&self, mut services: impl ExactSizeIterator<Item = &'a Service>) -> bool {
        services.len() == self.services.len()
            && services
                .all(|service| self.services.get(&service.name).is_some_and(|own| own.revision == service.revision()))
    }
}
