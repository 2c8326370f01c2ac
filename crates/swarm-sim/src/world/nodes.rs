//! Adds, updates and removes nodes, and simulates network failures and leader elections.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::model::{Id, Node, NodeState, TaskState};
use super::time::{MILLI, Nanos, SECOND};
use super::{ApiError, PendingEvent, ServiceMode, Timer, World, configs};

/// The time from the loss of a node's network link until the managers report the node as `down`.
const MISSED: Nanos = 14_200 * MILLI;
/// The time from the return of a node's network link until the managers report the node as `ready`.
const BACK: Nanos = 3_100 * MILLI;

impl World {
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values()
    }

    /// Finds a node by id, name or id prefix.
    pub fn find_node(&self, name: &str) -> Result<&Node, ApiError> {
        let named = || self.nodes.values().find(|node| node.hostname == name);
        let begins = || self.nodes.values().find(|node| !name.is_empty() && node.id.starts_with(name));
        let missing = || ApiError::new(404, format!("node {name} not found"));
        self.nodes.get(name).or_else(named).or_else(begins).ok_or_else(missing)
    }

    /// Adds a node; returns its id. The first manager becomes the leader.
    pub fn add_node(&mut self, hostname: &str, manager: bool, architecture: &str) -> Id {
        let id = self.dice.id();
        let number = self.nodes.len() + 1;
        let node = Node {
            id: Id::clone(&id),
            index: self.bump(),
            created: self.now,
            updated: self.now,
            hostname: hostname.to_owned(),
            address: format!("10.77.{}.{}", number / 200, 10 + number % 200),
            role: if manager { "manager" } else { "worker" }.to_owned(),
            availability: "active".to_owned(),
            labels: BTreeMap::new(),
            architecture: architecture.to_owned(),
            engine: self.engine.version.clone(),
            cpus: 8 * SECOND,
            memory: 64 << 30,
            member: manager,
            leader: manager && !self.nodes.values().any(|node| node.leader),
            state: NodeState::Ready,
            message: String::new(),
            link: true,
            is_frozen: false,
            clock_changes: Vec::new(),
            flips: 0,
            volumes: BTreeMap::new(),
            defect: None,
            images: BTreeMap::new(),
            tasks: BTreeSet::new(),
        };
        self.nodes.insert(Id::clone(&id), node);
        self.notes.push_back(PendingEvent::Node(Id::clone(&id)));
        id
    }

    /// Replaces a node's whole spec: the role, the availability and the labels. Fails if `version` is outdated.
    pub fn update_node(&mut self, name: &str, version: u64, spec: &Value) -> Result<(), ApiError> {
        let text = |key: &str| spec.get(key).and_then(Value::as_str).unwrap_or_default();
        let (role, availability) = (text("Role"), text("Availability"));
        if !["manager", "worker"].contains(&role) {
            return Err(ApiError::new(400, format!("invalid Role: {role:?}")));
        }
        if !["active", "pause", "drain"].contains(&availability) {
            return Err(ApiError::new(400, format!("invalid Availability: {availability:?}")));
        }
        let node = self.find_node(name)?;
        if node.index != version {
            return Err(ApiError::rpc("Unknown", "update out of sequence"));
        }
        let id = Id::clone(&node.id);
        let is_new_role = node.role != role;
        if is_new_role && role == "worker" {
            self.may_demote(node)?;
        }
        let labels = configs::labels(spec);
        self.write_node(&id, |node| {
            role.clone_into(&mut node.role);
            availability.clone_into(&mut node.availability);
            node.labels = labels;
        });
        if is_new_role {
            self.change_role(&id);
        }
        self.settle();
        Ok(())
    }

    /// Applies `change` to a node, logs an update event, and notifies the orchestrator's components.
    pub(super) fn write_node(&mut self, id: &Id, change: impl FnOnce(&mut Node)) {
        let Some(node) = self.nodes.get_mut(id) else { return };
        let old = (node.state, node.availability.clone(), node.role.clone());
        change(node);
        self.index += 1;
        node.index = self.index;
        node.updated = self.now;
        let mut attributes = vec![("name", node.hostname.clone())];
        if old.0 != node.state {
            attributes.push(("state.new", node.state.word().to_owned()));
            attributes.push(("state.old", old.0.word().to_owned()));
        }
        if old.1 != node.availability {
            attributes.push(("availability.new", node.availability.clone()));
            attributes.push(("availability.old", old.1));
        }
        if old.2 != node.role {
            attributes.push(("role.new", node.role.clone()));
            attributes.push(("role.old", old.2));
        }
        self.log.tell(self.now, "node", "update", id, attributes);
        self.notes.push_back(PendingEvent::Node(Id::clone(id)));
    }

    /// Removes a worker that is down, or any worker with `force`.
    pub fn remove_node(&mut self, name: &str, force: bool) -> Result<(), ApiError> {
        let node = self.find_node(name)?;
        let id = Id::clone(&node.id);
        if node.role == "manager" {
            let why =
                "is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal";
            return Err(ApiError::rpc("FailedPrecondition", format!("node {id} {why}")));
        }
        if node.state == NodeState::Ready && !force {
            return Err(ApiError::rpc("FailedPrecondition", format!("node {id} is not down and can't be removed")));
        }
        if let Some(node) = self.nodes.remove(&id) {
            self.log.tell(self.now, "node", "remove", &id, [("name", node.hostname)]);
        }
        for task in self.alive_on(&id) {
            self.set_state(&task, TaskState::Orphaned, "Task belonged to a node that has been deleted", "");
        }
        self.bump();
        Ok(())
    }

    fn alive_on(&self, node: &Id) -> Vec<Id> {
        let tasks = self.tasks.values().filter(|task| task.node.as_ref() == Some(node) && task.is_alive());
        tasks.map(|task| Id::clone(&task.id)).collect()
    }

    /// Cuts or restores a node's network link. The managers notice the change only after a delay.
    pub fn set_link(&mut self, name: &str, up: bool) -> Result<(), ApiError> {
        let id = Id::clone(&self.find_node(name)?.id);
        let Some(node) = self.nodes.get_mut(&id).filter(|node| node.link != up) else { return Ok(()) };
        node.link = up;
        node.flips += 1;
        let flips = node.flips;
        self.set_timer(if up { BACK } else { MISSED }, Timer::NodeFlip(id, flips));
        Ok(())
    }

    /// Makes a node's engine hang or recover. To the managers, a hanging node looks like a node that has lost its
    /// network link.
    pub fn freeze(&mut self, name: &str, is_frozen: bool) -> Result<(), ApiError> {
        let id = Id::clone(&self.find_node(name)?.id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.is_frozen = is_frozen;
        }
        self.set_link(&id, !is_frozen)
    }

    pub(super) fn node_flips(&mut self, id: &Id, flip: u32) {
        let Some(node) = self.nodes.get(id).filter(|node| node.flips == flip) else { return };
        let up = node.link;
        self.write_node(id, |node| {
            node.state = if up { NodeState::Ready } else { NodeState::Down };
            node.message = if up { String::new() } else { "heartbeat failure".to_owned() };
        });
    }

    /// Makes the named manager the leader. As in Docker, the election raises the version index of nodes and services
    /// although no client changed them.
    pub fn elect(&mut self, name: &str) -> Result<(), ApiError> {
        let id = Id::clone(&self.find_node(name)?.id);
        let deposed = self.nodes.values().find(|node| node.leader && node.id != id);
        self.former_leaders.extend(deposed.map(|node| Id::clone(&node.id)));
        let nodes: Vec<Id> = self.nodes.keys().cloned().collect();
        for node in nodes {
            self.write_node(&node, |node| node.leader = node.id == id);
        }
        let moved: Vec<Id> =
            self.services.values().filter(|service| service.allocated).map(|service| Id::clone(&service.id)).collect();
        for service in moved {
            self.write_service(&service, |_| ());
        }
        // Each node reconnects and reports its tasks again, with their old status timestamps (observed on Docker 28.5).
        for task in self.tasks.values_mut().filter(|task| task.is_stamped_by_node()) {
            task.updated = self.now;
        }
        self.forget_delays();
        self.rerun_failed_jobs();
        self.settle();
        Ok(())
    }

    /// Passes a node's change on to the constraint enforcer, the restart supervisor, the agent, the scheduler and the
    /// global orchestrators.
    pub(super) fn node_changed(&mut self, id: &Id) {
        let Some(node) = self.nodes.get(id).cloned() else { return };
        let on_it = self.alive_on(id);
        for task in &on_it {
            if let Some(task) = self.tasks.get_mut(task) {
                task.planned = None;
            }
        }
        for task in &on_it {
            self.enforce(&node, task);
            self.restart_if_it_ended(task);
            let place = self.tasks.get(task).map(|task| (Id::clone(&task.service), task.slot.clone()));
            if let (NodeState::Down, Some((service, slot))) = (node.state, place) {
                self.stop_was_awaited(task, &service, &slot);
            }
            self.plan_step(task);
        }
        self.schedule_soon();
        let global =
            self.services().filter(|service| matches!(service.spec.mode, ServiceMode::Global | ServiceMode::GlobalJob));
        let global: Vec<Id> = global.map(|service| Id::clone(&service.id)).collect();
        for service in global {
            self.set_timer(2 * MILLI, Timer::Reconcile(service));
        }
    }

    /// Rejects a task if its node no longer meets the placement constraints, as Docker's constraint enforcer does.
    fn enforce(&mut self, node: &Node, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        // A task that survived a change of the constraints must meet the new constraints.
        let constraints =
            self.services.get(&task.service).map_or(&task.spec.constraints, |service| &service.spec.constraints);
        let bad = task.desired <= TaskState::Running
            && task.state >= TaskState::Assigned
            && node.availability == "active"
            && node.state == NodeState::Ready
            && !Self::meets(node, constraints);
        if bad {
            let err = "assigned node no longer meets constraints";
            self.set_state(id, TaskState::Rejected, "task rejected by constraint enforcer", err);
        }
    }
}
