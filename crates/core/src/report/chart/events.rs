//! An event below a chart, and the rule for merging the events of several services.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::rows::short_name;
use crate::diagnosis::calls::{FailingCall, host_names};
use crate::swarm::postmortem::LastWords;
use crate::swarm::{GroupKey, Service, Task};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, SLACK};
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChartEvent {
    pub at: Time,
    /// True if the event may have begun before `at`, because the logs or tasks do not reach back far enough.
    pub or_earlier: bool,
    /// For a crash, an error or a refusal, the time of its last known occurrence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
    pub kind: ChartEventKind,
    /// The names of the affected services without the stack prefix, or the hostname of the node. One deploy can affect
    /// several services.
    pub subjects: Vec<String>,
    /// A description of the event. Never contains text from a log.
    pub text: String,
    /// The error message, quoted from the service's log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quote: Option<String>,
    /// The hostnames of the nodes on which tasks failed or logged the error.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// The service that the failing tasks tried to call, if the error names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<ChartCall>,
    /// True if the event is a failure that has ended.
    pub is_over: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ChartEventKind {
    /// A deploy, a scaling, or the creation or removal of a service.
    Change,
    Job,
    Node,
    Restart,
    Crash,
    Error,
    /// Many requests got a 4xx status, on paths that the service had served before.
    Refusal,
    Recovery,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChartCall {
    pub service: String,
    pub nodes: Vec<String>,
}

impl ChartEvent {
    pub(super) fn new(at: Time, kind: ChartEventKind, subject: String, text: &str) -> Self {
        let text = clean(text);
        Self {
            at,
            or_earlier: false,
            until: None,
            kind,
            subjects: vec![subject],
            text,
            quote: None,
            nodes: Vec::new(),
            call: None,
            is_over: false,
        }
    }

    /// Adds the error's message, the nodes that logged the error, and the service that the error names.
    pub(super) fn with_error(
        mut self,
        world: &World,
        service: &Service,
        words: Option<&LastWords>,
        tasks: &[&Task],
    ) -> Self {
        let names = |nodes: BTreeSet<&str>| nodes.into_iter().map(clean).collect();
        self.nodes = names(host_names(world, tasks.iter().filter_map(|task| task.node.as_ref())));
        self.quote = words.map(|words| clean(&words.message));
        self.call = words.and_then(|words| FailingCall::of(world, service, words, tasks)).map(|call| {
            let is_neighbour = GroupKey::of(call.server) == GroupKey::of(service);
            ChartCall {
                service: if is_neighbour { short_name(call.server) } else { clean(&call.server.name) },
                nodes: names(call.to),
            }
        });
        self
    }

    pub(super) fn is_failure(&self) -> bool {
        matches!(self.kind, ChartEventKind::Crash | ChartEventKind::Error | ChartEventKind::Refusal)
    }

    /// True if the event is a failure that has not ended.
    pub(super) fn goes_on(&self) -> bool {
        self.is_failure() && !self.is_over
    }

    fn says_the_same(&self, other: &Self) -> bool {
        (self.kind, &self.text, &self.quote) == (other.kind, &other.text, &other.quote)
            && (self.or_earlier, self.is_over) == (other.or_earlier, other.is_over)
            && (&self.call, &other.call) == (&None, &None)
    }

    fn include(&mut self, other: Self) {
        self.until = self.until.max(other.until);
        self.subjects.extend(other.subjects);
        self.subjects.sort();
        self.nodes.extend(other.nodes);
        self.nodes.sort();
        self.nodes.dedup();
    }
}

/// Sorts events by time, and merges the equal events of different services. One deploy often makes the same change to
/// several services, and a failed request is logged by every service that it passes through.
///
/// A merged event has the time of its first part. So that the order of cause and effect stays true, nothing is merged
/// across a change, and changes are not merged across anything else.
pub(super) fn merged(mut all: Vec<ChartEvent>) -> Vec<ChartEvent> {
    all.sort_by_key(|event| (event.at, event.kind));
    let mut events: Vec<ChartEvent> = Vec::new();
    for event in all {
        let is_change = event.kind == ChartEventKind::Change;
        let is_near = |known: &&mut ChartEvent| {
            event.at.since(known.at) <= if is_change { CERTAIN_DEPLOY } else { SLACK }
                && (known.kind == ChartEventKind::Change) == is_change
                && !known.subjects.contains(&event.subjects[0])
        };
        match events.iter_mut().rev().take_while(is_near).find(|known| known.says_the_same(&event)) {
            Some(known) => known.include(event),
            None => events.push(event),
        }
    }
    events
}
