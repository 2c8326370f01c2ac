//! The registries that services run from, and whether they answer this machine.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::image::registry::{Fact, FactSource, FactUpdate, Facts, LookupError};
use crate::journal::{ExternalEvent, ExternalEventKind};
use crate::reference::ImageRef;
use crate::swarm::Service;
use crate::time::Time;
use crate::world::{Observation, World};

/// The time after which another failure of a registry counts.
const APART: Duration = Duration::from_secs(10);

/// The failures of a registry to answer, one after another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryOutage {
    /// The time of the first failure.
    pub since: Time,
    /// Set if it may have begun before: the registry never answered this process.
    pub or_earlier: bool,
    /// The cause of the newest failure.
    pub why: String,
    /// The time of the newest failure that was counted.
    last: Time,
    /// Set after two failures that are at least ten seconds apart; a single one may be chance.
    is_lasting: bool,
    /// True if the engine got an answer from it since: only this machine does not reach it.
    is_local: bool,
}

/// What is known about the registries of one cluster, each by its host.
#[derive(Clone, Debug, Default)]
pub struct RegistryWatch {
    unreachable: BTreeMap<String, RegistryOutage>,
    answered: BTreeSet<String>,
    /// Those that services run from.
    watched: BTreeSet<String>,
    /// Cleared when the services may run from other registries than the watched ones.
    is_current: bool,
}

impl RegistryWatch {
    /// Notes an observation of the cluster.
    pub fn see(&mut self, seen: &Observation) {
        self.is_current &= matches!(seen, Observation::Tasks { .. } | Observation::Running { .. });
    }

    /// Returns the hosts to watch from now on, if the services run from other registries than before.
    pub fn new_hosts(&mut self, world: &World) -> Option<BTreeSet<String>> {
        if !world.is_painted() || std::mem::replace(&mut self.is_current, true) {
            return None;
        }
        let images: BTreeSet<&str> = world.services.values().map(Service::image).collect();
        let hosts: BTreeSet<_> = images
            .into_iter()
            .filter_map(|image| Some(ImageRef::parse(image).ok().filter(|it| !it.is_id())?.host))
            .collect();
        if hosts == self.watched {
            return None;
        }
        self.unreachable.retain(|host, _| hosts.contains(host));
        self.watched.clone_from(&hosts);
        Some(hosts)
    }

    /// Notes whether a registry answered; `down` is the reason if it did not. Returns whether a lasting outage began or ended, and
    /// then removes the facts that no longer hold.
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
        // Several look-ups at the same time meet the same failure.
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

    /// Adds an answer to the facts, and notes what it says about its registry.
    pub fn learn(&mut self, facts: &mut Facts, learned: FactUpdate) {
        if let FactUpdate::Image(reference, fact) = &learned
            && let Ok(ImageRef { host, .. }) = ImageRef::parse(reference)
        {
            let engine_reaches_it = match fact {
                Fact::Failed { why, at } if why.is_server_error() || matches!(why, LookupError::Unreachable(_)) => {
                    self.note(facts, &host, *at, Some(&why.text()));
                    // The engine was asked too.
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

    /// Returns the first registry in use that did not answer twice in a row, with its outage.
    pub fn outage(&self) -> Option<(&str, &RegistryOutage)> {
        let mut all = self.unreachable.iter().map(|(host, outage)| (host.as_str(), outage));
        all.find(|(host, outage)| outage.is_lasting && !outage.is_local && self.watched.contains(*host))
    }

    /// Returns whether each registry that services run from answers this machine.
    pub(super) fn events(&self, now: Time) -> Vec<ExternalEvent> {
        let of_host = |host: &String| {
            let (condition, at, cause) = match self.unreachable.get(host) {
                Some(outage) if outage.is_lasting => ("unreachable", outage.since, outage.why.clone()),
                None if self.answered.contains(host) => ("reachable", now, String::new()),
                // One failure may be chance, and without an answer nobody asked yet.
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
