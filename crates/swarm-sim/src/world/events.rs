//! The swarm's event log, which keeps the last 256 events, as the engine does.

use std::collections::{BTreeMap, VecDeque};

use serde_json::json;

use super::model::Id;
use super::time::{Nanos, SECOND};

/// The number of recent events that the Docker engine keeps.
const KEPT: usize = 256;

#[derive(Clone, Debug)]
pub struct Event {
    /// The sequence number, which determines the order in which events are sent.
    pub number: u64,
    pub at: Nanos,
    /// Object type: `service`, `node`, `config`, `secret` or `network`.
    pub kind: &'static str,
    /// Action: `create`, `update` or `remove`.
    pub action: &'static str,
    pub id: Id,
    /// The event's `Actor.Attributes` in the Engine API, such as `name` or `image.new`.
    pub attributes: BTreeMap<&'static str, String>,
}

impl Event {
    /// Formats the event as one JSON line of the `/events` stream.
    pub fn line(&self) -> String {
        let value = json!({ "Type": self.kind, "Action": self.action,
            "Actor": { "ID": self.id.as_ref(), "Attributes": self.attributes }, "scope": "swarm",
            "time": self.at / SECOND, "timeNano": self.at });
        format!("{value}\n")
    }
}

/// A ring buffer of the swarm's most recent events.
#[derive(Clone, Debug, Default)]
pub struct EventLog {
    events: VecDeque<Event>,
    told: u64,
}

impl EventLog {
    pub(super) fn tell(
        &mut self,
        at: Nanos,
        kind: &'static str,
        action: &'static str,
        id: &Id,
        attributes: impl IntoIterator<Item = (&'static str, String)>,
    ) {
        self.told += 1;
        let attributes = attributes.into_iter().collect();
        self.events.push_back(Event { number: self.told, at, kind, action, id: Id::clone(id), attributes });
        if self.events.len() > KEPT {
            self.events.pop_front();
        }
    }

    /// Returns the sequence number of the newest event, or 0 if there has been no event.
    pub fn newest(&self) -> u64 {
        self.told
    }

    /// Returns the stored events whose sequence number is greater than `number`, oldest first.
    pub fn after(&self, number: u64) -> impl Iterator<Item = &Event> {
        self.events.iter().filter(move |event| event.number > number)
    }
}
