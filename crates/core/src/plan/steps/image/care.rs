//! The precautions of an update: a pull before any task stops, some tasks before the others, and a probe.
//!
//! The engine has no canary. It is made of an update policy with the longest delay, which replaces one batch and then waits.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::change::Probe;
use crate::swarm::id::NodeId;
use crate::time::span;

/// The precautions of one step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Care {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull: Option<Pull>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub canary: Option<Canary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub probe: Option<Probe>,
    /// Whether the new tasks have a health check; `None` if that is not known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_check: Option<bool>,
}

/// The pull of the new image before the change stops any task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pull {
    /// The nodes that may get a task. The scheduler chooses among them only later.
    pub nodes: Vec<NodeId>,
    /// Set if the operator asked for it; otherwise the change goes on where no job can be made.
    #[serde(rename = "required")]
    pub is_required: bool,
}

/// The tasks that go first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Canary {
    pub tasks: u64,
    /// The seconds after which the rest follows if nothing failed; `None` leaves that to an order.
    pub release_after: Option<u64>,
}

impl Care {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns what no program may leave out; `None` if there is nothing of that.
    pub(crate) fn binding(&self) -> Option<serde_json::Value> {
        let pulls = self.pull.as_ref().is_some_and(|pull| pull.is_required);
        (pulls || self.canary.is_some() || self.probe.is_some())
            .then(|| serde_json::json!([pulls, self.canary, self.probe]))
    }

    /// Describes canary and probe, for a step that replaces so many tasks.
    pub(crate) fn describe(&self, restarts: u64) -> Option<String> {
        let Some(Canary { tasks, release_after }) = self.canary else {
            return self.probe.as_ref().map(|probe| format!("probe {probe} of each new task, after the update"));
        };
        let probe = self.probe.as_ref().map(|probe| format!(", probe {probe}")).unwrap_or_default();
        let then = match release_after.map(Duration::from_secs) {
            None => "then it holds until you decide".to_owned(),
            Some(Duration::ZERO) => "the rest follows if it passes".to_owned(),
            Some(time) => format!("the rest follows after {} if nothing failed", span(time)),
        };
        Some(format!("canary: {tasks} of {restarts} tasks first{probe}; {then}"))
    }

    /// Says what was checked of tasks that stayed up for some time.
    pub fn checked(&self, tasks: usize, settle: Duration, is_probed: bool) -> String {
        let tasks = format!("{tasks} {}", crate::text::name_list::plural(tasks, "task"));
        let up = if settle.is_zero() {
            format!("{tasks} started")
        } else {
            format!("{tasks} stayed up for {}", span(settle))
        };
        let health = match self.health_check {
            Some(true) => "health check passed",
            Some(false) => "no health check",
            None => "no health check known",
        };
        let probe = match &self.probe {
            Some(probe) if is_probed => format!("probe {probe} passed"),
            Some(_) => "the probe decided nothing".to_owned(),
            None => "no probe".to_owned(),
        };
        format!("{up}; {health}, {probe}")
    }
}
