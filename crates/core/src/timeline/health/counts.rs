//! Counts a service's running and desired tasks. The engine's own counts are used only if the task list cannot provide
//! the numbers.

use std::collections::BTreeSet;

use crate::swarm::candidates;
use crate::swarm::id::NodeId;
use crate::swarm::{Availability, Node, NodeState, ServiceMode, TaskState};
use crate::timeline::limits::USUAL_START;
use crate::timeline::{Run, RunState, Timeline};

impl<'a> Timeline<'a> {
    fn count(&self, counts: impl Fn(&Run<'a>) -> bool) -> u64 {
        self.runs.iter().filter(|run| counts(run)).count() as u64
    }

    pub(super) fn running(&self) -> u64 {
        let service = self.service;
        let counted = service.running.unwrap_or(0);
        match service.mode {
            // The desired state of a job's tasks is `complete`, so the list of running tasks never includes them.
            _ if service.mode.is_job() => counted
                .saturating_sub(self.count(|run| run.state == RunState::Lost && run.task.has_running_container())),
            // The engine counts tasks that it is stopping.
            ServiceMode::Global if self.runs.is_empty() && service.desired == Some(0) => 0,
            _ if self.runs.is_empty() => counted,
            ServiceMode::Replicated(0) => {
                self.count(|run| run.state != RunState::Lost && run.task.has_running_container())
            }
            _ => self.count(Run::is_running),
        }
    }

    pub(super) fn desired(&self, running: u64) -> u64 {
        let counted = self.service.desired.unwrap_or(running);
        match self.service.mode {
            ServiceMode::Replicated(replicas) => replicas,
            ServiceMode::ReplicatedJob(wanted) => {
                counted.min(wanted.saturating_sub(self.service.completed.unwrap_or(0)))
            }
            // The engine's count omits tasks that wait for their restart delay or have used up their restarts, so a
            // failing service would seem to want no tasks. The engine also counts a node twice during a start-first
            // update.
            ServiceMode::Global => match self.slots().filter(|slot| self.is_in_use(slot)).count() {
                0 => counted,
                nodes => nodes as u64,
            },
            _ => counted,
        }
    }

    /// True if the swarm wants a task in this slot, or would want a task if it had not given up on restarts.
    pub(super) fn is_in_use(&self, slot: &[Run<'_>]) -> bool {
        let newest = &slot[0];
        if self.service.mode != ServiceMode::Global || slot.iter().any(|run| run.task.desired == TaskState::Running) {
            return newest.task.desired != TaskState::Remove;
        }
        let node = self.setting.node(newest.task);
        let fits =
            node.is_none_or(Node::takes_tasks) && candidates(self.service, node.into_iter()).len() == node.iter().len();
        let is_due = self.setting.is_within(self.service.restart_delay + USUAL_START, newest.task.created);
        fits && if newest.state == RunState::Waiting {
            is_due
        } else {
            newest.is_current && node.is_some() && ended_alone(newest)
        }
    }

    /// Returns the down or drained nodes that explain a missing task of the service.
    pub(super) fn nodes_left(&self) -> Vec<NodeId> {
        let empty = self.slots().filter(|slot| !slot.iter().any(Run::is_running));
        let nodes = empty.filter_map(|slot| {
            let last = slot.iter().find(|run| run.task.node.is_some() && run.task.desired != TaskState::Running)?;
            let node = self.setting.node(last.task).filter(|_| !ended_alone(last))?;
            (node.state == NodeState::Down || node.availability == Availability::Drain).then(|| node.id.clone())
        });
        nodes.collect::<BTreeSet<_>>().into_iter().collect()
    }
}

pub(super) fn ended_alone(run: &Run<'_>) -> bool {
    run.has_failed() || run.is_displaced()
}
