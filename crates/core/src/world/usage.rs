//! The latest usage measurements of tasks and nodes, and the query for the next measurement. Measurements expire unless
//! they are renewed.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use super::World;
use crate::swarm::usage::{NodeUsage, TaskUsage, UsageQuery, UsageReport};
use crate::swarm::{Node, NodeId, NodeState, Service, ServiceId, Task};
use crate::time::Time;

/// The maximum number of tasks that one usage query reads from their engines. Each task takes two API calls.
pub const MEASURED_TASKS: usize = 48;
/// How many usage readings are kept for each task.
const SERIES: usize = 6;
/// How long a usage measurement is kept.
const KEPT: Duration = Duration::from_secs(90);
/// The CPU measuring window for a first measurement. It is short, because a user is waiting for the result.
const FIRST_WINDOW: Duration = Duration::from_secs(1);
const NEXT_WINDOW: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(super) struct UsageTable {
    /// The readings of each container, oldest first, and the time of the newest reading.
    tasks: HashMap<String, (Vec<TaskUsage>, Time)>,
    nodes: BTreeMap<NodeId, (NodeUsage, Time)>,
    failures: BTreeMap<NodeId, String>,
    is_sampling: bool,
    rounds: u64,
    answered: Option<Time>,
}

impl UsageTable {
    pub(super) fn learn(&mut self, report: UsageReport, now: Time) {
        self.tasks.retain(|_, (_, read)| now.since(*read) < KEPT);
        self.nodes.retain(|node, (_, read)| now.since(*read) < KEPT && !report.failures.contains_key(node));
        for (container, usage) in report.tasks {
            let (series, read) = self.tasks.entry(container).or_default();
            if series.len() == SERIES {
                series.remove(0);
            }
            series.push(usage);
            *read = now;
        }
        self.nodes.extend(report.nodes.into_iter().map(|(node, usage)| (node, (usage, now))));
        self.failures = report.failures;
        self.is_sampling = report.is_sampling;
        self.rounds += 1;
        self.answered = Some(now);
    }

    /// Drops all measurements if no new measurement has arrived for [`KEPT`].
    pub(super) fn expire(&mut self, now: Time) {
        if self.answered.is_some_and(|at| now.since(at) >= KEPT) {
            *self = Self { rounds: self.rounds, ..Self::default() };
        }
    }
}

impl World {
    /// Builds the query for the CPU and memory usage of up to `most` running tasks of these services. A task on another
    /// node is included only if `has_node_host` is true, meaning that the `node_host` setting gives access to other
    /// nodes' engines.
    pub fn usage_query<'a>(
        &self,
        services: impl IntoIterator<Item = &'a Service>,
        has_node_host: bool,
        most: usize,
        now: Time,
    ) -> UsageQuery {
        let follows_another = self.usage.answered.is_some_and(|at| now.since(at) < NEXT_WINDOW);
        let mut query = UsageQuery {
            connected: self.engine.node.clone(),
            window: if follows_another { NEXT_WINDOW } else { FIRST_WINDOW },
            round: self.usage.rounds,
            ..UsageQuery::default()
        };
        let mut left = most;
        for service in services {
            query.services.push(service.id.clone());
            for task in self.running_tasks(&service.id) {
                let (Some(node), Some(container)) = (self.node_of(task), &task.container) else { continue };
                if node.id != self.engine.node && !(has_node_host && node.state == NodeState::Ready) {
                    continue;
                }
                if left == 0 {
                    return query;
                }
                left -= 1;
                query.containers.entry(node.id.clone()).or_default().push(container.to_string());
            }
        }
        query
    }

    pub fn running_tasks(&self, service: &ServiceId) -> impl Iterator<Item = &Task> {
        self.tasks(service).iter().filter(|task| task.is_up())
    }

    pub(crate) fn node_of(&self, task: &Task) -> Option<&Node> {
        self.nodes.get(task.node.as_ref()?)
    }

    /// Returns when the last measurement arrived; `None` if none is kept.
    pub fn usage_time(&self) -> Option<Time> {
        self.usage.answered
    }

    pub fn usage_rounds(&self) -> u64 {
        self.usage.rounds
    }

    pub fn is_sampling(&self) -> bool {
        self.usage.is_sampling
    }

    /// Returns the usage readings of a running task, oldest first, and the time of the newest reading.
    pub fn usage_series(&self, task: &Task) -> Option<(&[TaskUsage], Time)> {
        let (series, read) = self.usage.tasks.get(task.container.as_deref()?)?;
        task.is_up().then_some((series, *read))
    }

    pub fn task_usage(&self, task: &Task) -> Option<TaskUsage> {
        self.usage_series(task)?.0.last().copied()
    }

    /// Returns the highest CPU usage and the highest memory usage among a service's running tasks.
    pub fn service_usage(&self, service: &ServiceId) -> Option<TaskUsage> {
        self.running_tasks(service).filter_map(|task| self.task_usage(task)).reduce(TaskUsage::busier)
    }

    pub fn node_usage(&self, node: &NodeId) -> Option<NodeUsage> {
        self.usage.nodes.get(node).map(|(usage, _)| *usage)
    }

    /// Returns why a node cannot be measured; `None` if no obstacle is known, as when no measurement was attempted.
    pub fn usage_failure(&self, node: &Node) -> Option<String> {
        if node.state != NodeState::Ready || (self.usage.is_sampling && !node.takes_tasks()) {
            return Some(format!("the node is {}", node.standing()));
        }
        self.usage.failures.get(&node.id).cloned()
    }

    /// Explains to the user why a running task has no usage measurement.
    pub fn why_unmeasured(&self, task: &Task, has_node_host: bool) -> String {
        match self.node_of(task) {
            Some(node) if let Some(failure) = self.usage_failure(node) => format!("{}: {failure}", node.hostname),
            Some(node) if node.id != self.engine.node && !has_node_host && !self.usage.is_sampling => {
                "on another node".to_owned()
            }
            _ => "no stats received (just started, or too many tasks to read)".to_owned(),
        }
    }
}
