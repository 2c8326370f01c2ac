//! The numbers of running and wanted tasks, from the tasks themselves where the engine's counts are wrong.

use std::collections::BTreeSet;

use super::crashes::has_crashed;
use super::{HealthInput, RECOVERED};
use crate::swarm::{Node, ServiceMode, Task, TaskState, candidates};

impl HealthInput<'_> {
    pub(super) fn is_job(&self) -> bool {
        matches!(self.service.mode, ServiceMode::ReplicatedJob(_) | ServiceMode::GlobalJob)
    }

    pub(super) fn running(&self) -> u64 {
        if self.is_job() {
            // Tasks of a job should complete, so no list of running tasks has them.
            let lost = self.tasks.iter().filter(|task| task.state == TaskState::Running && self.on_down_node(task));
            return self.service.running.unwrap_or(0).saturating_sub(lost.count() as u64);
        }
        if self.tasks.is_empty() {
            // The engine counts tasks that it is stopping.
            let wants_none = self.service.mode == ServiceMode::Global && self.service.desired == Some(0);
            return if wants_none { 0 } else { self.service.running.unwrap_or(0) };
        }
        self.wanted().filter(|task| self.is_running(task)).count() as u64
    }

    /// Counts the running tasks with the spec's image; `None` if no task was read, and for a job, whose tasks all have it.
    pub(super) fn fresh(&self) -> Option<u64> {
        let image = self.service.image();
        (!self.tasks.is_empty() && !self.is_job())
            .then(|| self.wanted().filter(|task| self.is_running(task) && task.image == image).count() as u64)
    }

    pub(super) fn desired(&self, running: u64) -> u64 {
        match self.service.mode {
            ServiceMode::Replicated(replicas) => replicas,
            ServiceMode::ReplicatedJob(wanted) => {
                let left = wanted.saturating_sub(self.service.completed.unwrap_or(0));
                self.service.desired.unwrap_or(running).min(left)
            }
            ServiceMode::Global => match self.nodes_in_use() {
                0 => self.service.desired.unwrap_or(running),
                nodes => nodes,
            },
            _ => self.service.desired.unwrap_or(running),
        }
    }

    /// Counts the nodes on which a task of a global service runs, waits or was given up. The engine's own count leaves
    /// out tasks that wait for their restart delay, and nodes on which the restart policy gave up, so that a service in
    /// trouble would look like one that wants nothing; and it counts a node twice while an update starts the new task
    /// first.
    fn nodes_in_use(&self) -> u64 {
        let delay = self.service.restart_delay + RECOVERED;
        let waits = |task: &&Task| {
            let is_new = task.created.is_none_or(|created| self.now.since(created) < delay);
            let takes = task.node.as_ref().and_then(|id| self.nodes.get(id)).is_none_or(Node::takes_tasks);
            task.desired == TaskState::Ready && !task.state.is_over() && is_new && takes
        };
        let waiting = self.tasks.iter().filter(waits);
        let given_up = self.newest_per_slot().filter(|task| self.is_given_up(task));
        waiting.chain(self.wanted()).chain(given_up).map(|task| &task.node).collect::<BTreeSet<_>>().len() as u64
    }

    /// Returns whether the newest task of a node ended on its own and has no successor, although the node may run one.
    fn is_given_up(&self, newest: &Task) -> bool {
        let node = newest.node.as_ref().and_then(|id| self.nodes.get(id)).filter(|node| node.takes_tasks());
        let has_ended =
            newest.state.is_failure() || has_crashed(self.service, newest) || self.server_sign(newest).is_some();
        has_ended && self.is_current(newest) && !candidates(self.service, node.into_iter()).is_empty()
    }
}
