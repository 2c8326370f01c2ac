//! What was done to services lately, by anyone: as the engine remembers it, and as it was seen since.

use std::time::Duration;

use super::World;
use crate::swarm::id::ServiceId;
use crate::swarm::{Service, ServiceMode};
use crate::time::Time;

/// As many as the engine keeps.
const MOST: usize = 256;
/// By how much the time of an event may differ from the one that its service shows.
const TOLERANCE: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceEvent {
    pub service: ServiceId,
    pub name: String,
    pub at: Time,
    pub kind: ServiceEventKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceEventKind {
    Removed,
    Scaled { from: u64, to: u64 },
    Image { from: String, to: String },
}

impl ServiceEvent {
    pub(crate) fn is_near(&self, at: Time) -> bool {
        self.at.since(at).max(at.since(self.at)) <= TOLERANCE
    }

    fn repeats(&self, other: &Self) -> bool {
        (&self.service, &self.kind) == (&other.service, &other.kind)
            && (self.kind == ServiceEventKind::Removed || self.is_near(other.at))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct ServiceEvents {
    all: Vec<ServiceEvent>,
    /// The engine's last answer.
    remembered: Option<Vec<ServiceEvent>>,
}

impl ServiceEvents {
    pub(super) fn learn(&mut self, events: Vec<ServiceEvent>) {
        self.all.retain(|known| !events.iter().any(|event| event.repeats(known)));
        for event in &events {
            self.insert(event.clone());
        }
        self.remembered = Some(events);
    }

    pub(super) fn note_edit(&mut self, former: &Service, next: &Service, now: Time) {
        if let (&ServiceMode::Replicated(from), &ServiceMode::Replicated(to)) = (&former.mode, &next.mode)
            && from != to
        {
            self.note(next, ServiceEventKind::Scaled { from, to }, next.updated.unwrap_or(now));
        }
    }

    pub(super) fn note(&mut self, service: &Service, kind: ServiceEventKind, at: Time) {
        let event = ServiceEvent { service: service.id.clone(), name: service.name.clone(), at, kind };
        let last = self.all.iter().rfind(|known| known.service == event.service);
        if !last.is_some_and(|last| last.repeats(&event)) {
            self.insert(event);
        }
    }

    fn insert(&mut self, event: ServiceEvent) {
        let place = self.all.partition_point(|known| known.at <= event.at);
        self.all.insert(place, event);
        if self.all.len() > MOST {
            self.all.remove(0);
        }
    }
}

impl World {
    /// Returns what the engine remembered, and the removals and scalings that were seen; the oldest first.
    pub fn service_events(&self) -> &[ServiceEvent] {
        &self.service_events.all
    }

    /// Returns whether the engine was asked for the events that it remembers.
    pub fn knows_service_events(&self) -> bool {
        self.service_events.remembered.is_some()
    }

    pub(crate) fn remembered_events(&self) -> &[ServiceEvent] {
        self.service_events.remembered.as_deref().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::UntouchedHash;
    use crate::world::Observation;

    #[test]
    fn what_was_seen_and_is_remembered_counts_once_with_the_engines_time() {
        let web = sample::service("web", "r/web:1");
        let stopped = Service {
            mode: ServiceMode::Replicated(0),
            index: 11,
            rest: UntouchedHash("stopped".into()),
            updated: Some(sample::NOW),
            ..web.clone()
        };
        let events = |at| {
            [ServiceEventKind::Scaled { from: 1, to: 0 }, ServiceEventKind::Removed].map(|kind| ServiceEvent {
                service: web.id.clone(),
                name: web.name.clone(),
                at,
                kind,
            })
        };
        let mut world = World::default();
        world.apply(Observation::Services(vec![web.clone()]), sample::NOW);
        world.apply(Observation::SomeServices(vec![stopped]), sample::NOW);
        world.apply(Observation::GoneServices(vec![web.id.clone()]), sample::NOW);
        assert_eq!(world.service_events(), events(sample::NOW));
        assert!(!world.knows_service_events());
        let remembered = events(Time(sample::NOW.0 - 300));
        world.apply(Observation::ServiceEvents(remembered.to_vec()), sample::NOW);
        assert_eq!(world.service_events(), remembered);
        assert!(world.knows_service_events());
    }
}
