//! Recent events of services and nodes, from the engine's event history and from pinnace's own observations since then.

use super::World;
use crate::swarm::{Node, NodeState, REPLICAS, Service, ServiceId, ServiceMode, UpdateState};
use crate::time::Time;
use crate::timeline::NodeReturn;
use crate::timeline::limits::SLACK;

/// The maximum number of events that are kept, which is as many as the engine keeps.
const MOST: usize = 256;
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
    Scaled {
        from: u64,
        to: u64,
    },
    Image {
        from: String,
        to: String,
    },
    /// A rollout entered this state. Only the engine's event history has these events.
    Rollout(UpdateState),
}

impl ServiceEvent {
    pub(crate) fn is_near(&self, at: Time) -> bool {
        self.at.apart(at) <= 2 * SLACK
    }

    fn repeats(&self, other: &Self) -> bool {
        (&self.service, &self.kind) == (&other.service, &other.kind)
            && (self.kind == ServiceEventKind::Removed || self.is_near(other.at))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct ServiceEvents {
    all: Vec<ServiceEvent>,
    /// The engine's event history, as last read. `None` until the history is first read.
    remembered: Option<Vec<ServiceEvent>>,
}

impl ServiceEvents {
    pub(super) fn learn(&mut self, events: Vec<ServiceEvent>) {
        self.all.retain(|known| !events.iter().any(|event| event.repeats(known)));
        for event in events.iter().filter(|event| !matches!(event.kind, ServiceEventKind::Rollout(_))) {
            self.insert(event.clone());
        }
        self.remembered = Some(events);
    }

    pub(super) fn note_edit(&mut self, former: &Service, next: &Service, now: Time) {
        if let Some(previous) = next.previous.as_ref().filter(|previous| previous.image != next.image()) {
            let kind = ServiceEventKind::Image { from: previous.image.clone(), to: next.image().to_owned() };
            self.note(next, kind, next.last_update().unwrap_or(now));
        }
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
    /// Returns how many replicas a service had before it was last scaled to 0, and when that happened.
    pub(crate) fn last_stop(&self, service: &Service) -> Option<(u64, Time)> {
        self.service_events().iter().rev().find_map(|event| match event.kind {
            ServiceEventKind::Scaled { from, to: 0 } if event.service == service.id => Some((from, event.at)),
            _ => None,
        })
    }

    pub(crate) fn replicas_before_stop(&self, service: &Service) -> u64 {
        let before = service.previous_differs.iter().find(|part| part.path == REPLICAS).and_then(|part| part.before);
        before.or(self.last_stop(service).map(|(from, _)| from)).unwrap_or(1)
    }

    /// Records that nodes became ready again. Returns the services that have to be reassessed, or `None` if all of the
    /// returns were already known.
    pub(super) fn learn_returns(&mut self, mut returns: Vec<NodeReturn>) -> Option<Vec<ServiceId>> {
        let is_same =
            |event: &NodeReturn, other: &NodeReturn| event.node == other.node && event.at.apart(other.at) <= SLACK;
        returns.retain(|event| !self.node_returns.iter().any(|known| is_same(known, event)));
        let touched = (!returns.is_empty()).then(|| self.failing().map(|service| service.id.clone()).collect());
        self.node_returns.append(&mut returns);
        self.node_returns.drain(..self.node_returns.len().saturating_sub(MOST));
        touched
    }

    pub(super) fn note_returns(&mut self, nodes: &[Node], now: Time) {
        let was_away = |node: &&Node| self.nodes.get(&node.id).is_some_and(|known| known.state != NodeState::Ready);
        let back = nodes.iter().filter(|node| node.state == NodeState::Ready).filter(was_away);
        self.learn_returns(
            back.map(|node| NodeReturn {
                node: node.id.clone(),
                at: node.written.unwrap_or(now),
                left: self.nodes[&node.id].written,
            })
            .collect(),
        );
    }

    /// Returns the recent removals, scalings and image changes of services, oldest first.
    pub fn service_events(&self) -> &[ServiceEvent] {
        &self.service_events.all
    }

    /// True once the engine has been asked for its event history.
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
