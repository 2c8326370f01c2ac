//! Reads the past service and node events that a manager still has in memory.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::time::SwarmTime;
use pinnace_core::timeline::NodeReturn;
use pinnace_core::world::{Observation, ServiceEvent, ServiceEventKind};

use super::client::Docker;
use super::events::DockerEvent;
use super::http_client::LongRequest;
use super::service_lists::is_own_name;

/// How long to read past events. An engine whose clock is behind sends them at once, but then keeps the stream open.
const EVENTS_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of events to read. The engine stores 256.
const MOST: usize = 1024;

impl Docker {
    /// Returns the past events that the manager still has, oldest first, from the event `first` on. After an error or a
    /// timeout, returns the events received so far.
    pub(crate) async fn events_since(&self, first: Option<&DockerEvent>) -> Vec<DockerEvent> {
        let until = self.clock_offset().to_swarm(self.clock().now()).millis();
        let since = first.map_or(1, |event| event.time_nano / 1_000_000_000);
        // Do not filter by type. All types share one buffer, so the oldest event of any type shows how far back the
        // history reaches.
        let query = format!("since={since}&until={}.{:03}000000", until / 1000, until % 1000);
        let mut events = Vec::new();
        let read = async {
            // Over SSH, the cluster watch and a followed log may hold all permits for endless streams, so use a slow
            // request's permit.
            let Ok(mut stream) = self.open_events(&query, LongRequest::Slow).await else { return };
            while events.len() < MOST
                && let Some(Ok(event)) = stream.next().await
            {
                events.push(event);
            }
        };
        let _ = tokio::time::timeout(EVENTS_TIMEOUT, read).await;
        events
    }

    /// Returns what the past events tell about services and nodes.
    pub(crate) async fn remembered_events(&self) -> Vec<Observation> {
        let offset = self.clock_offset();
        let mut found = Vec::new();
        let mut returns = Vec::new();
        let (mut oldest, mut left) = (None, BTreeMap::new());
        for event in self.events_since(None).await {
            let at = offset.to_local(SwarmTime::from_millis(event.time_nano / 1_000_000));
            oldest.get_or_insert(at);
            match event.attributes.get("state.new").filter(|_| event.kind == "node").map(String::as_str) {
                Some("ready") => {
                    returns.push(NodeReturn { node: event.id.as_str().into(), at, left: left.remove(&event.id) });
                }
                Some("down") => drop(left.entry(event.id.clone()).or_insert(at)),
                _ => {}
            }
            for kind in kinds(&event) {
                found.push(ServiceEvent { service: event.id.as_str().into(), name: event.name.clone(), at, kind });
            }
        }
        vec![Observation::OldestEvent(oldest), Observation::NodeReturns(returns), Observation::ServiceEvents(found)]
    }
}

fn kinds(event: &DockerEvent) -> Vec<ServiceEventKind> {
    if event.kind != "service" || event.name.is_empty() || is_own_name(&event.name) {
        return Vec::new();
    }
    if event.action == "remove" {
        return vec![ServiceEventKind::Removed];
    }
    let text = |key: &str| event.attributes.get(key).cloned();
    let number = |key: &str| text(key)?.parse::<u64>().ok();
    let mut kinds = Vec::new();
    if let Some((from, to)) = text("image.old").zip(text("image.new")) {
        kinds.push(ServiceEventKind::Image { from, to });
    }
    if let Some((from, to)) = number("replicas.old").zip(number("replicas.new")) {
        kinds.push(ServiceEventKind::Scaled { from, to });
    }
    kinds.extend(text("updatestate.new").map(|state| ServiceEventKind::Rollout(state.as_str().into())));
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::docker::events::read;
    use crate::docker::fake_engine::capture;

    #[test]
    fn the_events_of_a_real_engine_are_understood() {
        let text = capture("EVENTS-samples-one-per-shape.jsonl");
        let found: Vec<_> = text.lines().flat_map(|line| kinds(&read(line.as_bytes()).unwrap())).collect();
        assert_eq!(found.iter().filter(|kind| **kind == ServiceEventKind::Removed).count(), 1);
        assert!(found.contains(&ServiceEventKind::Scaled { from: 2, to: 3 }));
        assert!(matches!(&found[0], ServiceEventKind::Image { to, .. } if to.ends_with("probe:v2")));
    }

    fn removal_of(name: &str) -> Vec<ServiceEventKind> {
        let event = serde_json::json!({
            "Type": "service", "Action": "remove", "Actor": { "ID": "s1", "Attributes": { "name": name } },
            "scope": "swarm", "time": 1, "timeNano": 1_000_000_000,
        });
        kinds(&read(event.to_string().as_bytes()).unwrap())
    }

    #[test]
    fn every_helper_service_of_pinnace_is_left_out() {
        let id = "01a2b00c-8928-77bf-8969-6e76ebb0c6ef";
        for name in [
            format!("pinnace-{id}-probe"),
            format!("pinnace-{id}-backup"),
            format!("pinnace-{id}-member-2"),
            format!("pinnace-{id}-pull-12"),
            format!("pinnace-ask-{}", id.replace('-', "")),
            format!("pinnace-usage-1799136000-{id}"),
            "pinnace-releases".to_owned(),
        ] {
            assert!(removal_of(&name).is_empty(), "{name}");
        }
    }

    #[test]
    fn services_of_users_with_similar_names_are_reported() {
        for name in [
            "pinnace-recorder",
            "pinnace-usage-exporter",
            "pinnace-releases-ui",
            "preview-01a2b00c-8928-77bf-8969-6e76ebb0c6ef",
        ] {
            assert_eq!(removal_of(name), [ServiceEventKind::Removed], "{name}");
        }
    }
}
