//! Registries that services run from, and whether they answer.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::image::ImageRef;
use pinnace_core::time::Time;

use crate::state::ClusterState;
use pinnace_core::swarm::Service;

/// The time after which another failure of a registry counts.
const APART: Duration = Duration::from_secs(10);

/// The failures of a registry to answer, one after another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryOutage {
    /// The time of the first failure.
    pub since: Time,
    /// Set if it may have begun before: the registry never answered this console.
    pub is_least: bool,
    /// The time of the newest failure that was counted.
    pub last: Time,
    /// The cause of the newest failure.
    pub why: String,
    /// The number of failures, at least ten seconds apart; a single one may be chance.
    pub failures: u32,
    /// True if the engine got an answer from it since: only this machine does not reach it.
    pub is_local: bool,
}

impl RegistryOutage {
    /// Returns whether the registry failed more than once in a row.
    pub(crate) fn is_lasting(&self) -> bool {
        self.failures >= 2
    }
}

impl ClusterState {
    /// Notes whether a registry answered; an answer ends its outage. Returns whether a lasting outage began or ended.
    pub(crate) fn note_registry(&mut self, host: &str, now: Time, down: Option<&str>) -> bool {
        let Some(why) = down else {
            self.answered.insert(host.to_owned());
            let ended = self.unreachable.remove(host).is_some_and(|outage| outage.is_lasting());
            if ended {
                self.facts.forget_failed(host);
            }
            return ended;
        };
        let is_least = !self.answered.contains(host);
        let first =
            RegistryOutage { since: now, is_least, last: now, why: String::new(), failures: 1, is_local: false };
        let outage = self.unreachable.entry(host.to_owned()).or_insert(first);
        why.clone_into(&mut outage.why);
        // Several look-ups at the same time meet the same failure.
        if now.since(outage.last) >= APART {
            let lasted = outage.is_lasting();
            (outage.last, outage.failures) = (now, outage.failures + 1);
            if outage.is_lasting() && !lasted {
                self.facts.registry_down(host);
                return true;
            }
        }
        false
    }

    /// Notes whether the engine reaches a registry that this machine does not reach.
    pub(crate) fn note_engine_look_up(&mut self, host: &str, is_reached: bool) {
        if let Some(outage) = self.unreachable.get_mut(host) {
            outage.is_local = is_reached;
        }
    }

    /// Returns the hosts of the registries that the cluster's services run from.
    pub(crate) fn registries(&self) -> BTreeSet<String> {
        let images: BTreeSet<&str> = self.world.services.values().map(Service::image).collect();
        images.into_iter().filter_map(|image| Some(ImageRef::parse(image).ok()?.host)).collect()
    }

    /// Returns the first registry in use that did not answer twice in a row, with its outage.
    pub(crate) fn registry_outage(&self) -> Option<(&str, &RegistryOutage)> {
        let alarms = |host: &str, outage: &RegistryOutage| {
            outage.is_lasting() && !outage.is_local && self.watched.contains(host)
        };
        self.unreachable
            .iter()
            .map(|(host, outage)| (host.as_str(), outage))
            .find(|(host, outage)| alarms(host, outage))
    }
}
