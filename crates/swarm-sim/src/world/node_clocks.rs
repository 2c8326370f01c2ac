//! The clocks of nodes. The leader dates all objects with the world's time, but a node stamps task states and log lines itself.

use super::model::{Id, Node, Task, TaskState};
use super::time::{Nanos, SECOND};
use super::{ApiError, World};

impl Node {
    /// Returns what the node's clock showed at a time.
    pub fn clock_at(&self, at: Nanos) -> Nanos {
        let ahead = self.clock_changes.iter().rfind(|(since, _)| *since <= at).map_or(0, |(_, seconds)| *seconds);
        at.saturating_add_signed(ahead.saturating_mul(SECOND.cast_signed()))
    }
}

impl Task {
    /// Returns true if the task's node reported its state, and false if the leader set it.
    pub(super) fn is_stamped_by_node(&self) -> bool {
        match self.state {
            TaskState::Shutdown => self.container.is_some(),
            TaskState::Rejected => self.message == "preparing",
            TaskState::Orphaned => false,
            state => state > TaskState::Assigned,
        }
    }
}

impl World {
    /// Puts a node's clock so many seconds ahead of the leader's from now on, or behind it.
    pub fn set_clock(&mut self, node: &str, seconds: i64) -> Result<(), ApiError> {
        let (id, now) = (Id::clone(&self.find_node(node)?.id), self.now);
        self.nodes.entry(id).and_modify(|node| node.clock_changes.push((now, seconds)));
        Ok(())
    }

    /// Returns what the clock of a task's node showed at a time.
    pub fn clock_of(&self, task: &Task, at: Nanos) -> Nanos {
        task.node.as_ref().and_then(|node| self.nodes.get(node)).map_or(at, |node| node.clock_at(at))
    }

    /// Returns a task's `Status.Timestamp`.
    pub(super) fn status_stamp(&self, task: &Task) -> Nanos {
        if task.is_stamped_by_node() { self.clock_of(task, task.since) } else { task.since }
    }
}
