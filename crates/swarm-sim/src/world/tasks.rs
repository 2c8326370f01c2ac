//! Creates, updates and removes tasks, and notifies the orchestrator's components of each change.

use std::sync::Arc;

use serde_json::Value;

use super::model::{Id, Task, TaskSlot, TaskState};
use super::time::{MILLI, SECOND};
use super::{PendingEvent, Timer, World};

/// Number of tasks kept per slot.
const HISTORY: usize = 5;

impl World {
    /// Applies `change` to a task, raises the task's version index, and notifies the orchestrator's components.
    pub(super) fn write_task(&mut self, id: &Id, change: impl FnOnce(&mut Task)) {
        let (index, now) = (self.index + 1, self.now);
        let Some(task) = self.tasks.get_mut(id) else { return };
        change(task);
        task.index = index;
        task.updated = now;
        self.index = index;
        self.notes.push_back(PendingEvent::Task(Id::clone(id)));
    }

    /// Updates a task's status. A task that has ended is also removed from its node's list of tasks.
    pub(super) fn set_state(&mut self, id: &Id, state: TaskState, message: &'static str, err: &str) {
        let now = self.now;
        self.write_task(id, |task| {
            task.state = state;
            task.message = message.into();
            err.clone_into(&mut task.err);
            task.since = now;
        });
        let Some(task) = self.tasks.get(id) else { return };
        if !task.is_alive()
            && let Some(node) = task.node.clone()
            && let Some(node) = self.nodes.get_mut(&node)
        {
            node.tasks.remove(id);
        }
    }

    pub(super) fn set_desired(&mut self, id: &Id, desired: TaskState) {
        self.write_task(id, |task| task.desired = desired);
    }

    /// Creates a task in a slot from the service's current spec. Returns the task's id, or `None` if the service does
    /// not exist.
    pub(super) fn make_task(&mut self, service: &Id, slot: &TaskSlot, desired: TaskState) -> Option<Id> {
        let spec = Arc::clone(&self.services.get(service)?.spec);
        let iteration = self.services.get(service)?.job.map(|job| job.iteration);
        let id = self.dice.id();
        let node = match slot {
            TaskSlot::On(node) => Some(Id::clone(node)),
            TaskSlot::Nth(_) => None,
        };
        let task = Task {
            id: Id::clone(&id),
            index: self.bump(),
            created: self.now,
            updated: self.now,
            service: Id::clone(service),
            slot: slot.clone(),
            node,
            spec,
            state: TaskState::New,
            desired,
            message: "created".into(),
            err: String::new(),
            since: self.now,
            container: None,
            started: None,
            runs: None,
            iteration,
            step: 0,
            planned: None,
            output: None,
            is_listening: false,
            last_words: String::new(),
        };
        self.tasks.insert(Id::clone(&id), task);
        self.slots.entry(Id::clone(service)).or_default().entry(slot.clone()).or_default().push(Id::clone(&id));
        self.set_timer(15 * MILLI, Timer::AllocateTask(Id::clone(&id)));
        self.reap(service, slot);
        Some(id)
    }

    /// Deletes a task completely, so that the API no longer lists the task.
    pub(super) fn forget_task(&mut self, id: &Id) {
        let Some(task) = self.tasks.remove(id) else { return };
        self.remember_work(&task);
        self.bump();
        self.waiting.remove(id);
        self.delays.remove(id);
        if let Some(slots) = self.slots.get_mut(&task.service) {
            if let Some(tasks) = slots.get_mut(&task.slot) {
                tasks.retain(|other| other != id);
                if tasks.is_empty() {
                    slots.remove(&task.slot);
                }
            }
            if slots.is_empty() && !self.services.contains_key(&task.service) {
                self.slots.remove(&task.service);
            }
        }
        if let Some(node) = task.node.and_then(|node| self.nodes.get_mut(&node)) {
            node.tasks.remove(id);
        }
    }

    /// Allocates a new task's network addresses, and moves the task to `pending` for the scheduler. Retries every five
    /// seconds while a network is full.
    pub(super) fn allocate_task(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id).filter(|task| task.state == TaskState::New) else { return };
        if self.lacks_an_address(task) {
            // The task stays `new`, without an error.
            if task.is_wanted() {
                self.set_timer(5 * SECOND, Timer::AllocateTask(Id::clone(id)));
            }
            return;
        }
        self.set_state(id, TaskState::Pending, "pending task scheduling", "");
        self.waiting.insert(Id::clone(id));
        self.schedule_soon();
    }

    /// True if one of the task's networks has no free address left.
    fn lacks_an_address(&self, task: &Task) -> bool {
        let joins = |task: &Task, id: &str| {
            let networks = task.spec.value.pointer("/TaskTemplate/Networks").and_then(Value::as_array);
            networks.into_iter().flatten().any(|network| network["Target"] == id)
        };
        self.networks.values().any(|network| {
            let holds = |other: &&Task| other.state > TaskState::New && other.is_alive() && joins(other, &network.id);
            let is_full = |most: &usize| self.tasks.values().filter(holds).count() >= *most;
            self.addresses.get(&network.name).is_some_and(is_full) && joins(task, &network.id)
        })
    }

    /// Passes a task's change on to the restart supervisor, the job orchestrator, the rollout, the scheduler and the
    /// agent.
    pub(super) fn task_changed(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let (service, slot, over) = (Id::clone(&task.service), task.slot.clone(), task.state > TaskState::Running);
        let is_gone = task.desired == TaskState::Remove && (over || task.node.is_none());
        if over && !self.waiting.is_empty() {
            self.schedule_soon();
        }
        if is_gone {
            self.forget_task(id);
            self.stop_was_awaited(id, &service, &slot);
            return;
        }
        if over {
            self.stop_was_awaited(id, &service, &slot);
        }
        self.restart_if_it_ended(id);
        self.job_sees(id);
        self.rollout_sees(&service, id);
        self.plan_step(id);
    }

    /// Returns a slot's tasks, oldest first.
    pub(super) fn slot_tasks(&self, service: &Id, slot: &TaskSlot) -> Vec<Id> {
        self.slots.get(service).and_then(|slots| slots.get(slot)).cloned().unwrap_or_default()
    }

    /// Removes the oldest ended tasks of a slot, beyond the history limit.
    fn reap(&mut self, service: &Id, slot: &TaskSlot) {
        let tasks = self.slot_tasks(service, slot);
        let mut surplus = tasks.len().saturating_sub(HISTORY);
        for id in tasks {
            if surplus == 0 {
                return;
            }
            if self.tasks.get(&id).is_some_and(|task| !task.is_wanted() && !task.is_alive()) {
                self.forget_task(&id);
                surplus -= 1;
            }
        }
    }
}
