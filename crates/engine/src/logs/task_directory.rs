//! The names of the tasks whose logs are read, and the nodes whose lines are missing.

use std::collections::BTreeMap;
use std::sync::Arc;

use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::logs::{LogGap, LoggedTask};
use pinnace_core::swarm::{Node, NodeState, Service, Task, TaskState, member_of, nodes_by_id};
use pinnace_core::time::Time;

/// What is known of the tasks of some services and their nodes.
#[derive(Debug, Default)]
pub(super) struct TaskDirectory {
    /// The names of each task by id; those of removed tasks stay.
    names: BTreeMap<String, Arc<LoggedTask>>,
    services: BTreeMap<ServiceId, Service>,
    tasks: Vec<Task>,
    nodes: BTreeMap<NodeId, Node>,
    heard: BTreeMap<NodeId, LastLine>,
    /// The reasons why lines are missing, by the name of the node or service.
    gaps: BTreeMap<String, String>,
}

/// The newest line that a node has sent.
#[derive(Debug, Default)]
struct LastLine {
    task: String,
    at: Option<Time>,
    /// Set if a line came since the last look at the nodes.
    is_new: bool,
}

impl TaskDirectory {
    pub(super) fn apply(&mut self, services: Vec<Service>, tasks: Vec<Task>, nodes: Vec<Node>) {
        self.nodes = nodes_by_id(nodes);
        self.services.extend(services.into_iter().map(|service| (service.id.clone(), service)));
        for task in &tasks {
            let names = self.named(&task.id, &task.service, task.slot, task.node.as_ref());
            if self.names.get(&task.id).is_none_or(|known| **known != names) {
                self.names.insert(task.id.clone(), Arc::new(names));
            }
        }
        self.tasks = tasks;
    }

    fn named(&self, id: &str, service: &ServiceId, slot: Option<u64>, node: Option<&NodeId>) -> LoggedTask {
        let service = self.services.get(service);
        LoggedTask {
            id: id.to_owned(),
            service: service.map(|service| service.name.clone()).unwrap_or_default(),
            member: service.map(member_of).unwrap_or_default(),
            slot,
            node: node.and_then(|node| self.nodes.get(node)).map(|node| node.hostname.clone()).unwrap_or_default(),
        }
    }

    /// Returns the names of a task; `None` for one that is newer than the directory.
    pub(super) fn task(&self, id: &str) -> Option<Arc<LoggedTask>> {
        self.names.get(id).cloned()
    }

    /// Adds the names of a task that is in no list, from what its line says.
    pub(super) fn add_unknown(&mut self, id: &str, service: &ServiceId, node: Option<&NodeId>) -> Arc<LoggedTask> {
        let names = self.named(id, service, None, node);
        Arc::clone(self.names.entry(id.to_owned()).or_insert_with(|| Arc::new(names)))
    }

    pub(super) fn len(&self) -> usize {
        self.tasks.len()
    }

    /// Returns the name of a service; its id if it is not known.
    pub(super) fn service_name(&self, id: &ServiceId) -> String {
        self.services.get(id).map_or_else(|| id.to_string(), |service| service.name.clone())
    }

    /// Notes that a node sent a line of a task.
    pub(super) fn hear(&mut self, node: &NodeId, task: &str, at: Option<Time>) {
        let last = self.heard.entry(node.clone()).or_default();
        last.is_new = true;
        if at >= last.at {
            last.at = at;
            task.clone_into(&mut last.task);
        }
    }

    /// Returns the time of the newest line that a node has sent.
    pub(super) fn last_heard(&self, node: &NodeId) -> Option<Time> {
        self.heard.get(node)?.at
    }

    /// Makes each node a suspect again, until it sends another line.
    pub(super) fn await_lines(&mut self) {
        for last in self.heard.values_mut() {
            last.is_new = false;
        }
    }

    /// Sets the reason why the lines of a node or service are missing, or that they are not; returns whether that is new.
    pub(super) fn set_gap(&mut self, source: &str, reason: Option<&str>) -> bool {
        match reason {
            Some(reason) => self.gaps.insert(source.to_owned(), reason.to_owned()).as_deref() != Some(reason),
            None => self.gaps.remove(source).is_some(),
        }
    }

    /// Notes what the engine says about nodes whose logs it could not read; returns whether the text names one.
    pub(super) fn read_engine_report(&mut self, text: &str) -> bool {
        let mut names_one = false;
        for node in self.nodes.values() {
            let Some(reason) = text.split(node.id.as_str()).nth(1) else { continue };
            let reason = reason.split([',', ';']).next().unwrap_or_default().trim();
            self.gaps.insert(node.hostname.clone(), reason.to_owned());
            names_one = true;
        }
        names_one
    }

    /// Returns all missing parts.
    pub(super) fn gaps(&self) -> Vec<LogGap> {
        self.gaps.iter().map(|(source, reason)| LogGap { source: source.clone(), reason: reason.clone() }).collect()
    }

    /// Returns each node that has tasks with a log, by id and name: its condition, if the managers know that it cannot
    /// answer, and one of its tasks to ask about, unless it sent a line.
    pub(super) fn suspects(&self) -> Vec<NodeSuspect> {
        let mut suspects: BTreeMap<&str, NodeSuspect> = BTreeMap::new();
        let mut tasks: Vec<&Task> =
            self.tasks.iter().filter(|task| task.state == TaskState::Running || task.exit_code.is_some()).collect();
        // The running task that wrote last is the likeliest to write again.
        tasks.sort_by_key(|task| {
            (task.state != TaskState::Running, self.heard.values().all(|last| last.task != task.id))
        });
        for task in tasks {
            let Some(node) = task.node.as_ref().and_then(|node| self.nodes.get(node)) else { continue };
            // What ended on a node that is down is history; its running tasks are missed.
            if node.state != NodeState::Ready && task.state != TaskState::Running {
                continue;
            }
            suspects.entry(&node.id).or_insert_with(|| NodeSuspect {
                id: node.id.clone(),
                node: node.hostname.clone(),
                state: (node.state != NodeState::Ready).then(|| node.state.as_str().to_owned()),
                task: self.heard.get(&node.id).is_none_or(|last| !last.is_new).then(|| task.id.clone()),
            });
        }
        suspects.into_values().collect()
    }
}

/// A node that may not answer.
#[derive(Debug)]
pub(super) struct NodeSuspect {
    pub(super) id: NodeId,
    pub(super) node: String,
    /// The state that explains it, such as `down`.
    pub(super) state: Option<String>,
    /// A task whose log shows whether the node answers; `None` if it did.
    pub(super) task: Option<String>,
}
