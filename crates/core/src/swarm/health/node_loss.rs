//! The tasks that a service lost with its nodes, and the trouble that it has for another reason.

use std::collections::BTreeSet;

use super::{HealthInput, HealthState};
use crate::id::NodeId;
use crate::swarm::{Availability, NodeState, Task, TaskState};

impl HealthInput<'_> {
    pub(super) fn on_down_node(&self, task: &Task) -> bool {
        let node = task.node.as_ref().and_then(|id| self.nodes.get(id));
        node.is_some_and(|node| node.state == NodeState::Down)
    }

    /// Returns whether a task was lost with its node: nobody knows whether it runs.
    pub(super) fn is_lost(&self, task: &Task) -> bool {
        !task.state.is_over() && self.on_down_node(task)
    }

    /// Returns the trouble that a service with lost tasks has for another reason: its tasks also fail on nodes that are up. A
    /// failure before the lost task of the same slot is over.
    pub(super) fn own_trouble(&self) -> Option<HealthState> {
        let is_own = |task: &&Task| task.failed() && self.is_current(task) && !self.on_down_node(task);
        if !self.tasks.iter().any(|task| is_own(&task)) {
            return None;
        }
        let since_loss = self.slots.iter().flat_map(|tasks| {
            let lost = tasks.iter().position(|task| self.is_lost(task)).unwrap_or(tasks.len());
            tasks.iter().copied().take(lost)
        });
        let tasks: Vec<Task> = since_loss.filter(|task| !self.on_down_node(task)).cloned().collect();
        let rest = HealthInput::new(self.service, &tasks, self.nodes, self.now, self.stuck);
        rest.loops(false).or_else(|| rest.newest_ended_badly().then_some(HealthState::Failing))
    }

    /// Returns the nodes whose loss explains missing tasks: in a slot without a running task, the newest task that was
    /// placed and did not fail was on a node that is down or drained.
    pub(super) fn left(&self) -> Vec<NodeId> {
        let lost = |tasks: &Vec<&Task>| {
            if tasks.iter().any(|task| self.is_running(task) && task.desired == TaskState::Running) {
                return None;
            }
            let newest = tasks.iter().find(|task| task.node.is_some() && task.desired != TaskState::Running)?;
            let node = self.nodes.get(newest.node.as_ref()?)?;
            let gone = node.state == NodeState::Down || node.availability == Availability::Drain;
            (gone && !newest.state.is_failure()).then(|| node.id.clone())
        };
        let nodes: BTreeSet<NodeId> = self.slots.iter().filter_map(lost).collect();
        nodes.into_iter().collect()
    }
}
