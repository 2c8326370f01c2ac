//! The nodes of services: where they run, and where they may.

use std::collections::BTreeSet;

use super::World;
use crate::id::NodeId;
use crate::image::Platform;
use crate::swarm::{GroupKey, Node, NodeLoads, Service, ServiceMode, Task, TaskState, candidates};
use crate::time::Time;

impl World {
    /// Returns the candidate nodes of a service: all nodes that satisfy its constraints, ready or not.
    pub fn candidates(&self, service: &Service) -> Vec<&Node> {
        candidates(service, self.nodes.values())
    }

    /// Returns what the known tasks take of each node.
    pub fn loads(&self) -> NodeLoads<'_> {
        NodeLoads::new(self.services.values().map(|service| (service, self.tasks(&service.id))))
    }

    /// Replaces the tasks of the node that was read last; they change the state of no group.
    pub(super) fn take_node_tasks(&mut self, node: NodeId, mut tasks: Vec<Task>, now: Time) -> BTreeSet<GroupKey> {
        self.correct_times(&mut tasks);
        self.on_node = Some((node, tasks, now));
        BTreeSet::new()
    }

    /// Returns whether the running tasks of all services have been read.
    pub fn knows_running(&self) -> bool {
        self.services.keys().all(|id| self.tasks.contains_key(id))
    }

    /// Returns all tasks that the swarm keeps of a node, if they were read at this time or later.
    pub fn tasks_on_node(&self, node: &NodeId, from: Time) -> Option<&[Task]> {
        let (_, tasks, _) = self.on_node.as_ref().filter(|(id, _, at)| id == node && *at >= from)?;
        Some(tasks)
    }

    /// Returns the host names that a service runs on, sorted. If it runs nowhere and has placement constraints,
    /// these are the hosts that satisfy them.
    pub fn hosts(&self, service: &Service) -> Vec<String> {
        let mut hosts: Vec<String> = self
            .tasks(&service.id)
            .iter()
            .filter(|task| task.desired == TaskState::Running)
            .filter_map(|task| self.nodes.get(task.node.as_ref()?))
            .map(|node| node.hostname.clone())
            .collect();
        if hosts.is_empty() && !service.constraints.is_empty() {
            hosts = self.candidates(service).into_iter().map(|node| node.hostname.clone()).collect();
        }
        hosts.sort();
        hosts.dedup();
        hosts
    }

    /// Returns the host names of the nodes that a service had tasks on, as far as they are known, and that take none now.
    pub fn hosts_left(&self, service: &Service) -> BTreeSet<&str> {
        let nodes = self.tasks(&service.id).iter().filter_map(|task| self.nodes.get(task.node.as_ref()?));
        nodes.filter(|node| !node.takes_tasks()).map(|node| node.hostname.as_str()).collect()
    }

    /// Returns the host names of a service as [`World::hosts`] does, but none while some of its tasks have no node: the
    /// known part would read as the whole.
    pub(crate) fn all_hosts(&self, service: &Service) -> Vec<String> {
        let placed = |task: &&Task| task.desired == TaskState::Running && task.node.is_some();
        let placed = self.tasks(&service.id).iter().filter(placed).count() as u64;
        match service.mode {
            ServiceMode::Replicated(wanted) if (1..wanted).contains(&placed) => Vec::new(),
            _ => self.hosts(service),
        }
    }

    /// Returns the platforms of a service's candidate nodes.
    pub fn platforms(&self, service: &Service) -> BTreeSet<Platform> {
        self.candidates(service).into_iter().map(|node| node.platform.clone()).collect()
    }
}
