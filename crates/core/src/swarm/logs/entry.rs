//! Log lines with their origin, and what a reader of logs reports.

use std::sync::Arc;

use super::StyledText;
use crate::text::sanitize::clean;
use crate::time::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// The time by the node's clock; `None` if the line has none.
    pub at: Option<Time>,
    /// The task that wrote the line.
    pub task: Arc<LoggedTask>,
    pub origin: LogOrigin,
    /// The text, cleaned, with its colours.
    pub text: StyledText,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogOrigin {
    /// The container's standard output, or its terminal.
    Out,
    Err,
    /// The engine itself, which reports why it cannot read a log.
    Engine,
}

/// The names of a task, for its log lines; they stay when the task is removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoggedTask {
    /// The task's id; empty for lines of the engine itself.
    pub id: String,
    pub service: String,
    /// The member of the group that the service belongs to.
    pub member: String,
    /// The slot number; `None` for a global service.
    pub slot: Option<u64>,
    /// The host name of its node; empty if it is not known.
    pub node: String,
}

impl LoggedTask {
    /// Returns the short name within its service: `2@mgr-1`, or only the node for a global service.
    pub fn short_name(&self) -> String {
        match (self.slot, self.node.as_str()) {
            (Some(slot), "") => slot.to_string(),
            (Some(slot), node) => format!("{slot}@{node}"),
            (None, "") => self.id.chars().take(8).collect(),
            (None, node) => node.to_owned(),
        }
    }

    /// Returns the name within the swarm, as `docker service logs` has it, with the first digits of the task's id:
    /// `shop_api.2.k3f9@mgr-1`. They tell the tasks of one slot apart.
    fn full_name(&self) -> String {
        if self.id.is_empty() {
            return self.service.clone();
        }
        let slot = self.slot.map(|slot| format!(".{slot}")).unwrap_or_default();
        let id: String = self.id.chars().take(4).collect();
        let node = if self.node.is_empty() { String::new() } else { format!("@{}", self.node) };
        format!("{}{slot}.{id}{node}", self.service)
    }
}

/// A part of a log that is missing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogGap {
    /// The host name of the node, or the name of the service, whose lines are missing.
    pub source: String,
    /// The reason, such as `down`.
    pub reason: String,
}

/// A report of a reader of logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogNews {
    Lines {
        /// The lines; those of one task are in their order.
        lines: Vec<LogEntry>,
        /// Set for lines that existed when the reading began.
        is_past: bool,
    },
    /// All lines that existed when the reading began were sent.
    Complete,
    /// The missing parts from now on; they replace those reported earlier.
    Gaps(Vec<LogGap>),
}

impl LogEntry {
    /// Returns the line with its date and time, and its task: `2026-11-20 03:10:22.123 shop_api.2.k3f9@mgr-1 text`. `offset` is
    /// in seconds east of UTC.
    pub fn describe(&self, offset: i32) -> String {
        let at = self.at.map(|at| format!("{} {}.{:03} ", at.date(offset), at.clock(offset), at.0.rem_euclid(1000)));
        let mark = if self.origin == LogOrigin::Err { " ! " } else { " " };
        format!("{}{}{mark}{}", at.unwrap_or_default(), clean(&self.task.full_name()), self.text.as_str())
    }
}
