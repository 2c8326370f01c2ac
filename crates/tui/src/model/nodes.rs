//! The node that the operator is viewing, and the tasks on a node.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::image::registry::FactQuery;
use pinnace_core::report::node_report::{NodeReport, node_report, node_report_queries};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::{Availability, Node, NodeState, Task, TaskState};
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::pace::Pace;
use crate::model::tasks::{is_bad, is_past};

/// A node that the operator is viewing, with its latest report.
#[derive(Clone, Debug)]
pub struct WatchedNode {
    pub cluster: ClusterId,
    pub node: NodeId,
    /// The host name, kept so that it is known after the node is removed.
    pub name: String,
    /// When the operator started viewing the node. Tasks that were read earlier may be out of date.
    pub opened: Time,
    pub report: Option<Arc<NodeReport>>,
    /// What the report still needs.
    pub(crate) queries: BTreeSet<FactQuery>,
    /// The node's tasks, in the order of [`listed_tasks`].
    pub(crate) tasks: Vec<Task>,
    pace: Pace,
}

impl WatchedNode {
    pub(crate) fn new(cluster: ClusterId, node: &Node, now: Time) -> Self {
        Self {
            cluster,
            node: node.id.clone(),
            name: node.hostname.clone(),
            opened: now,
            report: None,
            queries: BTreeSet::new(),
            tasks: Vec::new(),
            pace: Pace::default(),
        }
    }

    /// Rebuilds the node's report and list of tasks at first, and after new observations.
    pub(crate) fn follow_up(&mut self, model: &Model, has_news: bool) {
        let world = &model.clusters[self.cluster].world;
        let cost = Duration::from_micros((30 * self.tasks.len() + 2 * world.services.len()) as u64);
        if self.pace.is_due(has_news, cost, model.now) {
            self.report = node_report(world, &self.node, self.opened, model.now).map(Arc::new);
            self.queries = node_report_queries(world, &self.node);
            self.tasks = listed_tasks(world, self).into_iter().cloned().collect();
        }
    }
}

/// Lists a node's tasks in this order: stopping tasks, running tasks (those with errors first), and ended tasks (newest
/// first). The list may be incomplete until the node's full task list has been read.
fn listed_tasks<'a>(world: &'a World, watched: &WatchedNode) -> Vec<&'a Task> {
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

/// Counts the running tasks on a node.
///
/// Tasks that should stop are counted only on a drained or unresponsive node, where the operator needs to know that
/// tasks remain. On a node that has just come back, such tasks may already have ended without being reported.
pub(crate) fn tasks_on(model: &Model, node: &Node) -> usize {
    let world = model.world();
    let tasks = world.services.keys().flat_map(|id| world.tasks(id));
    let is_left = node.state != NodeState::Ready || node.availability == Availability::Drain;
    let runs = |task: &&Task| task.state == TaskState::Running && (is_left || task.desired <= TaskState::Complete);
    tasks.filter(runs).filter(|task| task.node.as_deref() == Some(&node.id)).count()
}
