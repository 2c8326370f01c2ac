//! A node that is looked at, and the tasks on nodes.

use std::cmp::Reverse;
use std::sync::Arc;

use pinnace_core::report::node_report::{NodeReport, node_report};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::{Availability, Node, NodeState, Task, TaskState};
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::tasks::{is_bad, is_past};

/// A node that is looked at, with the newest report on it.
#[derive(Clone, Debug)]
pub struct WatchedNode {
    pub cluster: ClusterId,
    pub node: NodeId,
    /// The host name, kept so that it is known after the node is removed.
    pub name: String,
    /// The time since which it is looked at: tasks that were read before may be out of date.
    pub opened: Time,
    pub report: Option<Arc<NodeReport>>,
}

impl WatchedNode {
    pub(crate) fn new(cluster: ClusterId, node: &Node, now: Time) -> Self {
        Self { cluster, node: node.id.clone(), name: node.hostname.clone(), opened: now, report: None }
    }

    /// Makes the report if there is none yet, or if something was observed since the last one.
    pub(crate) fn follow_up(&mut self, model: &Model, has_news: bool) {
        if has_news || self.report.is_none() {
            self.report =
                node_report(&model.clusters[self.cluster].world, &self.node, self.opened, model.now).map(Arc::new);
        }
    }
}

/// Lists the tasks of the screen's node: those that stop, those that run, with an error first, and the past ones, the
/// newest first. Until all of them were read, these are the known ones.
pub(crate) fn watched_tasks<'a>(world: &'a World, watched: &WatchedNode) -> Vec<&'a Task> {
    let mut tasks: Vec<&Task> = if let Some(tasks) = world.tasks_on_node(&watched.node, watched.opened) {
        tasks.iter().collect()
    } else {
        let all = world.services.keys().flat_map(|id| world.tasks(id));
        all.filter(|task| task.node.as_ref() == Some(&watched.node)).collect()
    };
    tasks.sort_by_cached_key(|task| {
        let is_over = task.state.is_over();
        let since = is_over.then_some(Reverse(task.since));
        let is_well = is_over || !is_bad(task);
        (is_over, !is_past(task), is_well, since, world.service_name(task).to_owned(), task.slot, Reverse(task.created))
    });
    tasks
}

/// Counts the tasks that run on a node. Those that are to stop count only where it matters that they are still there: on a
/// node that is drained, or does not respond. One that came back has not reported their end yet.
pub(crate) fn tasks_on(model: &Model, node: &Node) -> usize {
    let world = model.world();
    let tasks = world.services.keys().flat_map(|id| world.tasks(id));
    let is_left = node.state != NodeState::Ready || node.availability == Availability::Drain;
    let runs = |task: &&Task| task.state == TaskState::Running && (is_left || task.desired <= TaskState::Complete);
    tasks.filter(runs).filter(|task| task.node.as_deref() == Some(&node.id)).count()
}
