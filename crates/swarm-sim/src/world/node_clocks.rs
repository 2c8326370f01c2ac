//! Simulates clock skew between nodes. The leader timestamps all objects with the world's time, but each node
//! timestamps task states and log lines with its own clock.

use super::model::{Id, Node, Task, TaskState};
use super::time::{Nanos, SECOND};
use super::{ApiError, World};

impl Node {
    /// Returns the time on the node's own clock at the simulated time `at`.
    pub fn clock_at(&self, at: Nanos) -> Nanos {
        let ahead = self.clock_changes.iter().rfind(|(since, _)| *since <= at).map_or(0, |(_, seconds)| *seconds);
        at.saturating_add_signed(ahead.saturating_mul(SECOND.cast_signed()))
    }
}

impl Task {
    /// True if the task's current state was reported by its node, and false if the leader set the state.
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
    /// Sets a node's clock `seconds` ahead of the leader's clock. A negative value sets the clock behind.
    pub fn set_clock(&mut self, node: &str, seconds: i64) -> Result<(), ApiError> {
        let (id, now) = (Id::clone(&self.find_node(node)?.id), self.now);
        self.nodes.entry(id).and_modify(|node| node.clock_changes.push((now, seconds)));
        Ok(())
    }

    /// Returns the time on the clock of the task's node at the simulated time `at`.
    pub fn clock_of(&self, task: &Task, at: Nanos) -> Nanos {
        task.node.as_ref().and_then(|node| self.nodes.get(node)).map_or(at, |node| node.clock_at(at))
    }

    /// Returns a task's `Status.Timestamp`, which includes the node's clock skew if the node reported the state.
    pub(super) fn status_stamp(&self, task: &Task) -> Nanos {
        if task.is_stamped_by_node() { self.clock_of(task, task.since) } else { task.since }
    }
}
