//! The engine's event stream, limited to swarm objects.

use std::collections::BTreeMap;

use bytes::BytesMut;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use serde::Deserialize;
use tokio::time::timeout;

use super::client::{Docker, READ, filters};
use super::error::DockerError;
use super::http_client::{LongRequest, LongTurn};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::SwarmTime;

/// The maximum length of one event's JSON line, in bytes. A longer line is an error.
const MOST: usize = 1 << 20;

/// An event of a service, a node or a config. Tasks send no events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DockerEvent {
    /// The type of the object: `service`, `node` or `config`.
    pub kind: String,
    /// The action: `create`, `update` or `remove`.
    pub action: String,
    pub id: String,
    /// The name of the service, node or config; empty if the engine does not send one.
    pub name: String,
    /// The event's attributes, which describe what changed. Examples are `image.new`, `updatestate.new` and
    /// `state.new`.
    pub attributes: BTreeMap<String, String>,
    /// The time in nanoseconds since the Unix epoch, by the engine's clock.
    pub time_nano: i64,
}

#[derive(Debug)]
pub struct EventStream {
    body: Incoming,
    left: BytesMut,
    address: String,
    _turn: LongTurn,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct EventJson {
    #[serde(rename = "Type")]
    kind: String,
    action: String,
    actor: EventActor,
    #[serde(rename = "timeNano")]
    time_nano: i64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct EventActor {
    #[serde(rename = "ID")]
    id: String,
    #[serde(rename = "Attributes")]
    attributes: Option<BTreeMap<String, String>>,
}

pub(super) fn read(line: &[u8]) -> Option<DockerEvent> {
    let body: EventJson = serde_json::from_slice(line).ok()?;
    let attributes: BTreeMap<_, _> =
        body.actor.attributes.unwrap_or_default().iter().map(|(key, value)| (clean(key), clean(value))).collect();
    Some(DockerEvent {
        kind: clean(&body.kind),
        action: clean(&body.action),
        id: body.actor.id,
        name: attributes.get("name").cloned().unwrap_or_default(),
        attributes,
        time_nano: body.time_nano,
    })
}

impl EventStream {
    /// Returns the next event, or `None` at the end of the stream. Unreadable lines are skipped.
    ///
    /// This method is cancel-safe: data that was already received is kept.
    ///
    /// # Errors
    /// Fails if the connection breaks. A broken or finished stream yields no more events, so open a new stream and list
    /// the objects again.
    pub async fn next(&mut self) -> Option<Result<DockerEvent, DockerError>> {
        loop {
            while let Some(end) = self.left.iter().position(|byte| *byte == b'\n') {
                let line = self.left.split_to(end + 1);
                if let Some(event) = read(&line) {
                    return Some(Ok(event));
                }
            }
            if self.left.len() > MOST {
                return Some(Err(self.broke("an event exceeds the size limit")));
            }
            match self.body.frame().await? {
                Ok(frame) => {
                    if let Some(data) = frame.data_ref() {
                        self.left.extend_from_slice(data);
                    }
                }
                Err(error) => return Some(Err(self.broke(&error.to_string()))),
            }
        }
    }

    fn broke(&self, why: &str) -> DockerError {
        DockerError::Broken { what: "following events".to_owned(), address: self.address.clone(), why: clean(why) }
    }
}

impl Docker {
    /// Learns from an event that has just arrived. The event proves that the managers accept writes, and its timestamp
    /// reveals the leader's clock.
    pub(crate) fn hear(&self, event: &DockerEvent) {
        self.forget_failed_write();
        // The connected manager timestamps removals with its own clock, not the leader's (moby, `daemon/events.go`).
        if event.action != "remove" && event.time_nano > 0 {
            self.hear_leader(SwarmTime::from_millis(event.time_nano / 1_000_000));
        }
    }

    /// Opens the event stream for services, nodes and configs.
    ///
    /// If `since` is given, in Unix seconds by the engine's clock, the stream first replays the stored events from that
    /// time on. The engine stores 256 events in total, across all types.
    pub async fn events(&self, since: Option<i64>) -> Result<EventStream, DockerError> {
        let filter = filters(&[("scope", &["swarm"]), ("type", &["service", "node", "config"])]);
        let since = since.map_or_default(|since| format!("&since={since}"));
        self.open_events(&format!("{filter}{since}"), LongRequest::Following).await
    }

    pub(super) async fn open_events(&self, query: &str, kind: LongRequest) -> Result<EventStream, DockerError> {
        let what = "following events";
        let path = format!("/events?{query}");
        let open = async {
            let turn = self.http().long_turn(kind).await;
            Ok((self.get_stream(what, &path).await?, turn))
        };
        let (body, turn) =
            timeout(READ.time, open).await.unwrap_or_else(|_| Err(DockerError::timeout(what, READ.time)))?;
        Ok(EventStream { body, left: BytesMut::new(), address: self.address(), _turn: turn })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::docker::fake_engine::capture;

    #[test]
    fn every_shape_of_event() {
        let text = capture("EVENTS-samples-one-per-shape.jsonl");
        let events: Vec<_> = text.lines().map(|line| read(line.as_bytes()).unwrap()).collect();
        assert!(events.iter().all(|event| !event.id.is_empty() && event.time_nano > 0));
        assert!(events.iter().any(|event| event.attributes.contains_key("image.new")));
        let odd = read(br#"{"Type":"quantum","Actor":{"ID":"x","Attributes":null},"more":1}"#).unwrap();
        assert_eq!((odd.kind.as_str(), odd.name.as_str()), ("quantum", ""));
        assert!(read(b"not json\n").is_none());
    }
}
