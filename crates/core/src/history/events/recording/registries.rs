//! Tracks whether this machine can reach the registries of the cluster's images.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::image::registry::{Fact, FactSource, FactUpdate, Facts, LookupError};
use crate::journal::{ExternalEvent, ExternalEventKind};
use crate::reference::ImageRef;
use crate::swarm::Service;
use crate::time::Time;
use crate::world::{Observation, World};

/// The minimum time between two failures of a registry for them to count separately.
const APART: Duration = Duration::from_secs(10);

/// A series of consecutive failures to reach a registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryOutage {
    /// When the first request failed.
    pub since: Time,
    /// True if the registry has never answered this process, so the outage may have begun earlier.
    pub or_earlier: bool,
    /// The error of the most recent failed request.
    pub why: String,
    /// When the last counted failure happened. Failures less than `APART` after it are not counted.
    last: Time,
    /// True after two failures at least ten seconds apart. A single failure may be a glitch.
    is_lasting: bool,
    /// True if the Docker engine has reached the registry since the failure, so only this machine is affected.
    is_local: bool,
}

/// The reachability of the registries that one cluster uses, by host name.
#[derive(Clone, Debug, Default)]
pub struct RegistryWatch {
    unreachable: BTreeMap<String, RegistryOutage>,
    answered: BTreeSet<String>,
    /// The hosts of the registries that the services' images come from.
    watched: BTreeSet<String>,
    /// False if the services may have changed since the set of watched registries was computed.
    is_current: bool,
}

impl RegistryWatch {
    /// Marks the set of watched registries as outdated, unless the observation is only about tasks.
    pub fn see(&mut self, seen: &Observation) {
        self.is_current &= matches!(seen, Observation::Tasks { .. } | Observation::Running { .. });
    }

    /// Returns the registry hosts to watch if they have changed since the last call, and otherwise `None`.
    pub fn new_hosts(&mut self, world: &World) -> Option<BTreeSet<String>> {
        if !world.has_nodes_and_services() || std::mem::replace(&mut self.is_current, true) {
            return None;
        }
        let images: BTreeSet<&str> = world.services.values().map(Service::image).collect();
        let hosts: BTreeSet<_> = images
            .into_iter()
            .filter_map(|image| Some(ImageRef::parse(image).ok().filter(|image| !image.is_id())?.host))
            .collect();
        if hosts == self.watched {
            return None;
        }
        self.unreachable.retain(|host, _| hosts.contains(host));
        self.watched.clone_from(&hosts);
        Some(hosts)
    }

    /// Records the result of a request to a registry. `down` is the error, or `None` if the registry answered.
    ///
    /// Returns true if a lasting outage began or ended. In that case, outdated facts about the registry are removed.
    pub fn note(&mut self, facts: &mut Facts, host: &str, now: Time, down: Option<&str>) -> bool {
        let Some(why) = down else {
            self.answered.insert(host.to_owned());
            let ended = self.unreachable.remove(host).is_some_and(|outage| outage.is_lasting);
            if ended {
                facts.forget_failed(host);
            }
            return ended;
        };
        let or_earlier = !self.answered.contains(host);
        let first = RegistryOutage {
            since: now,
            or_earlier,
            why: String::new(),
            last: now,
            is_lasting: false,
            is_local: false,
        };
        let outage = self.unreachable.entry(host.to_owned()).or_insert(first);
        why.clone_into(&mut outage.why);
        // Concurrent lookups all hit the same failure, so they count once.
        if now.since(outage.last) < APART {
            return false;
        }
        outage.last = now;
        let began = !std::mem::replace(&mut outage.is_lasting, true);
        if began {
            facts.registry_down(host);
        }
        began
    }

    /// Adds the result of a lookup to `facts`, and records whether the image's registry was reachable.
    pub fn learn(&mut self, facts: &mut Facts, learned: FactUpdate) {
        if let FactUpdate::Image(reference, fact) = &learned
            && let Ok(ImageRef { host, .. }) = ImageRef::parse(reference)
        {
            let engine_reaches_it = match fact {
                Fact::Failed { why, at } if why.is_server_error() || matches!(why, LookupError::Unreachable(_)) => {
                    self.note(facts, &host, *at, Some(&why.text()));
                    // A failed lookup was also tried through the engine.
                    Some(false)
                }
                Fact::Known { at, via: FactSource::Registry, .. } => {
                    self.note(facts, &host, *at, None);
                    None
                }
                Fact::Known { via: FactSource::Engine, .. } => Some(true),
                Fact::Known { .. } | Fact::Failed { .. } | Fact::Unknown | Fact::Pending => None,
            };
            if let (Some(is_local), Some(outage)) = (engine_reaches_it, self.unreachable.get_mut(&host)) {
                outage.is_local = is_local;
            }
        }
        facts.take(learned);
    }

    /// Returns the host and outage of the first registry in use that failed twice in a row. Registries that the engine
    /// still reaches are skipped.
    pub fn outage(&self) -> Option<(&str, &RegistryOutage)> {
        let mut all = self.unreachable.iter().map(|(host, outage)| (host.as_str(), outage));
        all.find(|(host, outage)| outage.is_lasting && !outage.is_local && self.watched.contains(*host))
    }

    /// Returns a `reachable` or `unreachable` event for each registry in use whose state is known.
    pub(super) fn events(&self, now: Time) -> Vec<ExternalEvent> {
        let of_host = |host: &String| {
            let (condition, at, cause) = match self.unreachable.get(host) {
                Some(outage) if outage.is_lasting => ("unreachable", outage.since, outage.why.clone()),
                None if self.answered.contains(host) => ("reachable", now, String::new()),
                // A single failure may be a glitch, and a registry without any result has not been queried yet.
                Some(_) | None => return None,
            };
            let what = ExternalEventKind::Registry { host: host.clone(), condition: condition.to_owned(), cause };
            Some(ExternalEvent { at, engine_at: None, is_seen_time: true, by: String::new(), what })
        };
        self.watched.iter().filter_map(of_host).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registry_is_reachable_only_after_it_answered() {
        let host = "r.example:5000";
        let mut watch = RegistryWatch { watched: [host.to_owned()].into(), ..RegistryWatch::default() };
        let condition = |watch: &RegistryWatch| {
            watch.events(Time(0)).pop().map(|event| match event.what {
                ExternalEventKind::Registry { condition, .. } => condition,
                other => panic!("{other:?}"),
            })
        };
        assert_eq!(condition(&watch), None, "nobody asked it yet");
        for (seconds, down, expected) in [
            (60, Some("no such host"), None),
            (75, Some("no such host"), Some("unreachable")),
            (90, None, Some("reachable")),
            (150, Some("timeout"), None),
        ] {
            watch.note(&mut Facts::default(), host, Time(seconds * 1000), down);
            assert_eq!(condition(&watch).as_deref(), expected, "{seconds}");
            let or_earlier = watch.unreachable.get(host).map(|outage| outage.or_earlier);
            assert_eq!(or_earlier, down.map(|_| seconds < 90), "{seconds}");
        }
    }
}
