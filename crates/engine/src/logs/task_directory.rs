//! Keeps the names of the tasks whose logs are being read, and tracks the nodes whose lines are missing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::logs::{LogGap, LoggedTask};
use pinnace_core::swarm::{Node, NodeState, Service, Task, TaskState, member_of, nodes_by_id};
use pinnace_core::time::Time;

/// The services, tasks and nodes behind a log request, used to label lines and to find silent nodes.
#[derive(Debug, Default)]
pub(super) struct TaskDirectory {
    /// The names that label each task's lines, by task id. Entries for removed tasks are kept.
    names: BTreeMap<String, Arc<LoggedTask>>,
    services: BTreeMap<ServiceId, Service>,
    tasks: Vec<Task>,
    nodes: BTreeMap<NodeId, Node>,
    heard: BTreeMap<NodeId, LastLine>,
    /// The reasons why log lines are missing, by node or service name.
    gaps: BTreeMap<String, String>,
    /// The gaps that will never be filled.
    losses: BTreeSet<LogGap>,
}

/// The newest log line that a node has sent.
#[derive(Debug, Default)]
struct LastLine {
    task: String,
    at: Option<Time>,
    /// True if the node has sent a line since the nodes were last checked.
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
            service: service.map_or_default(|service| service.name.clone()),
            member: service.map_or_default(member_of),
            slot,
            node: node.and_then(|node| self.nodes.get(node)).map_or_default(|node| node.hostname.clone()),
        }
    }

    /// Returns the names that label a task's log lines. `None` if the task was created after Docker's task list was
    /// last read.
    pub(super) fn task(&self, id: &str) -> Option<Arc<LoggedTask>> {
        self.names.get(id).cloned()
    }

    /// Registers a task that Docker does not list, using the ids from its log line. The task's slot stays unknown.
    pub(super) fn add_unknown(&mut self, id: &str, service: &ServiceId, node: Option<&NodeId>) -> Arc<LoggedTask> {
        let names = self.named(id, service, None, node);
        Arc::clone(self.names.entry(id.to_owned()).or_insert_with(|| Arc::new(names)))
    }

    pub(super) fn len(&self) -> usize {
        self.tasks.len()
    }

    /// Counts the tasks that may have logged since a time.
    pub(super) fn count_tasks_since(&self, since: Option<Time>) -> usize {
        let ended_before = |task: &&Task| task.state.is_over() && task.since.is_some_and(|end| Some(end) < since);
        self.tasks.iter().filter(|task| !ended_before(task)).count()
    }

    /// Returns the ids of the service's tasks that have had a container, and so may have a log.
    pub(super) fn started_tasks(&self, service: &ServiceId) -> Vec<String> {
        let tasks = self.tasks.iter().filter(|task| task.service == *service && task.container.is_some());
        tasks.map(|task| task.id.clone()).collect()
    }

    /// Returns the service's name, or its id if the service is unknown.
    pub(super) fn service_name(&self, id: &ServiceId) -> String {
        self.services.get(id).map_or_else(|| id.to_string(), |service| service.name.clone())
    }

    /// Records that a node sent a log line, which shows that the node is responsive.
    pub(super) fn hear(&mut self, node: &NodeId, task: &str, at: Option<Time>) {
        let last = self.heard.entry(node.clone()).or_default();
        last.is_new = true;
        if at >= last.at {
            last.at = at;
            task.clone_into(&mut last.task);
        }
    }

    /// Returns the timestamp of the newest log line that a node has sent.
    pub(super) fn last_heard(&self, node: &NodeId) -> Option<Time> {
        self.heard.get(node)?.at
    }

    /// Starts a new check interval, in which every node counts as silent until it sends another line.
    pub(super) fn await_lines(&mut self) {
        for last in self.heard.values_mut() {
            last.is_new = false;
        }
    }

    /// Records why the lines of a node or service are missing, or clears the gap if `reason` is `None`. Returns true if
    /// anything changed.
    pub(super) fn set_gap(&mut self, source: &str, reason: Option<&str>) -> bool {
        match reason {
            Some(reason) => self.gaps.insert(source.to_owned(), reason.to_owned()).as_deref() != Some(reason),
            None => self.gaps.remove(source).is_some(),
        }
    }

    /// Records a gap for each node that is named in an error message from the engine. Returns true if the message names
    /// any node.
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

    pub(super) fn gaps(&self) -> Vec<LogGap> {
        let open = self.gaps.iter().map(|(source, reason)| LogGap { source: source.clone(), reason: reason.clone() });
        open.chain(self.losses.iter().cloned()).collect()
    }

    /// Records that some of a service's lines are missing for good. Returns true if this was not known yet.
    pub(super) fn add_loss(&mut self, service: &ServiceId, reason: String) -> bool {
        self.losses.insert(LogGap { source: self.service_name(service), reason })
    }

    /// Lists the nodes that should be sending log lines, each with what is needed to check whether it is responsive.
    pub(super) fn suspects(&self) -> Vec<NodeSuspect> {
        let mut suspects: BTreeMap<&str, NodeSuspect> = BTreeMap::new();
        let mut tasks: Vec<&Task> =
            self.tasks.iter().filter(|task| task.state == TaskState::Running || task.exit_code.is_some()).collect();
        // Prefer the running task that logged last, because it is the likeliest to log again.
        tasks.sort_by_key(|task| {
            (task.state != TaskState::Running, self.heard.values().all(|last| last.task != task.id))
        });
        for task in tasks {
            let Some(node) = task.node.as_ref().and_then(|node| self.nodes.get(node)) else { continue };
            // On a node that is down, only running tasks count as a gap. Tasks that have ended there are history.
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

/// A node to be checked, because its log lines may be missing.
#[derive(Debug)]
pub(super) struct NodeSuspect {
    pub(super) id: NodeId,
    pub(super) node: String,
    /// The node's state, such as `down`, if the managers do not see it as ready.
    pub(super) state: Option<String>,
    /// A task whose log can be requested to test the node. `None` if the node has sent a line since the last check.
    pub(super) task: Option<String>,
}
