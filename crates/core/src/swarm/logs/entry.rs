//! Log lines with the task that wrote them, and the messages that a log reader sends.

use std::sync::Arc;

use super::ColouredText;
use crate::text::sanitize::clean;
use crate::time::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// The line's timestamp, by the node's clock; `None` if the line has none.
    pub at: Option<Time>,
    pub task: Arc<LoggedTask>,
    pub origin: LogOrigin,
    /// The sanitized text of the line, with its colours.
    pub text: ColouredText,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogOrigin {
    /// The container's standard output, or its terminal.
    Out,
    Err,
    /// A message from the Docker Engine that explains why a log cannot be read.
    Engine,
}

/// The names that label a task's log lines. They stay available after the task is removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoggedTask {
    /// The task's id; empty for lines of the engine itself.
    pub id: String,
    pub service: String,
    /// The name of the service within its group, such as `api` for `shop_api`.
    pub member: String,
    /// The slot number; `None` for a global service.
    pub slot: Option<u64>,
    /// The host name of the task's node; empty if unknown.
    pub node: String,
}

impl LoggedTask {
    /// Returns the task's name within its service, such as `2@mgr-1`. A task of a global service is named after its
    /// node alone.
    pub fn short_name(&self) -> String {
        match (self.slot, self.node.as_str()) {
            (Some(slot), "") => slot.to_string(),
            (Some(slot), node) => format!("{slot}@{node}"),
            (None, "") => self.id.chars().take(8).collect(),
            (None, node) => node.to_owned(),
        }
    }

    /// Returns the task's name in the style of `docker service logs`, such as `shop_api.2.k3f9@mgr-1`. The first
    /// characters of the task's id distinguish the tasks of one slot.
    fn full_name(&self) -> String {
        if self.id.is_empty() {
            return self.service.clone();
        }
        let slot = self.slot.map_or_default(|slot| format!(".{slot}"));
        let id: String = self.id.chars().take(4).collect();
        let node = if self.node.is_empty() { String::new() } else { format!("@{}", self.node) };
        format!("{}{slot}.{id}{node}", self.service)
    }
}

/// A node or service whose log lines could not be read.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogGap {
    /// The host name of the node, or the name of the service, whose lines are missing.
    pub source: String,
    /// Why the lines are missing, such as `down`.
    pub reason: String,
}

/// A message from a log reader to whoever displays the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogNews {
    Lines {
        /// The lines of each task are in order, but lines of different tasks may not be.
        lines: Vec<LogEntry>,
        /// True for lines that already existed when the reading began.
        is_past: bool,
    },
    /// Only one task has lines in the requested range, so the lines will arrive in time order.
    InOrder,
    /// The existing lines of some task were limited to this many, so older lines are left out.
    OnlyLast(u32),
    /// All lines that existed when the reading began have been sent.
    Complete,
    /// The nodes and services whose lines are currently missing. This list replaces any earlier list.
    Gaps(Vec<LogGap>),
}

impl LogEntry {
    /// Formats the line with its time and task, such as `2026-11-20 03:10:22.123 shop_api.2.k3f9@mgr-1 text`. `offset`
    /// is in seconds east of UTC.
    pub fn describe(&self, offset: i32) -> String {
        let at = self.at.map(|at| format!("{} {}.{:03} ", at.date(offset), at.clock(offset), at.0.rem_euclid(1000)));
        let mark = if self.origin == LogOrigin::Err { " ! " } else { " " };
        format!("{}{}{mark}{}", at.unwrap_or_default(), clean(&self.task.full_name()), self.text.as_str())
    }
}
