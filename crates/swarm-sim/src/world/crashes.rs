//! Simulates crashes that are caused by a task's environment: an unavailable dependency, a defective node or a memory
//! limit.

use super::dependencies::{Dependency, LogStyle};
use super::images::Behaviour;
use super::model::{Id, NodeDefect, Task, TaskState};
use super::time::{Nanos, SECOND};
use super::{ApiError, Timer, World};

/// How long a simulated program retries a connection before crashing. This is longer than a dependency's downtime
/// during an update, but shorter than the default restart delay.
const RETRY_TIME: Nanos = 2 * SECOND;

impl World {
    pub(crate) fn set_defect(&mut self, name: &str, defect: Option<NodeDefect>) -> Result<(), ApiError> {
        let node = self.find_node(name)?;
        let (id, tasks) = (Id::clone(&node.id), node.tasks.clone());
        if let Some(node) = self.nodes.get_mut(&id) {
            node.defect = defect;
        }
        for task in tasks {
            self.try_to_serve(task);
        }
        Ok(())
    }

    /// Makes all current and future tasks of a service crash and log `words`, regardless of the spec. This simulates
    /// bad data or an outage at a provider.
    pub fn keep_crashing(&mut self, name: &str, words: &str) -> Result<(), ApiError> {
        let tasks: Vec<Id> = self.tasks_of(&self.find_service(name)?.id).map(|task| Id::clone(&task.id)).collect();
        self.spoiled.insert(name.to_owned(), words.to_owned());
        for task in tasks {
            self.try_to_serve(task);
        }
        Ok(())
    }

    /// Undoes [`World::keep_crashing`], so that the service's next tasks run normally.
    pub fn stop_crashing(&mut self, name: &str) {
        self.spoiled.remove(name);
    }

    /// Makes the running tasks of a service exit with code 1. The replacement tasks are not affected.
    pub fn crash_once(&mut self, name: &str) -> Result<(), ApiError> {
        let running = self.tasks_of(&self.find_service(name)?.id).filter(|task| task.state == TaskState::Running);
        for id in running.map(|task| Id::clone(&task.id)).collect::<Vec<_>>() {
            self.exits(&id, 1);
            self.set_state(&id, TaskState::Failed, "started", "task: non-zero exit (1)");
        }
        self.settle();
        Ok(())
    }

    /// Stops the container of a service's oldest running task, as `docker stop` does. The program exits with code 0.
    pub fn stop_container(&mut self, name: &str) -> Result<(), ApiError> {
        let running = self.tasks_of(&self.find_service(name)?.id).filter(|task| task.state == TaskState::Running);
        if let Some(id) = running.min_by_key(|task| task.created).map(|task| Id::clone(&task.id)) {
            self.exits(&id, 0);
            self.set_state(&id, TaskState::Complete, "finished", "");
        }
        self.settle();
        Ok(())
    }

    pub(super) fn defect_under(&self, task: &Task) -> Option<NodeDefect> {
        self.nodes.get(task.node.as_ref()?)?.defect
    }

    /// Returns the error that a task logs if its node, dependencies or data prevent it from running. `None` means the
    /// task can run.
    fn obstacle(&self, task: &Task) -> Option<String> {
        if self.defect_under(task) == Some(NodeDefect::Crashing) {
            return Some("FATAL open /tmp/app.lock: input/output error".to_owned());
        }
        self.spoiled
            .get(&task.spec.name)
            .cloned()
            .or_else(|| self.connection_error(task))
            .or_else(|| self.schema_error(task))
            .or_else(|| self.data_error(task))
    }

    /// Called when a task has started or ended. Checks whether that task, and every task that depends on another
    /// service, can still run.
    pub(super) fn clients_see(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id).filter(|task| task.state >= TaskState::Running) else { return };
        if super::dependencies::names_dependency(&task.spec) {
            let dependency = Dependency { variable: "SIM_USES".to_owned(), logs: LogStyle::Node };
            self.dependencies.insert(task.spec.name.clone(), dependency);
        }
        let mut tasks = vec![Id::clone(id)];
        for client in self.dependencies.keys().filter_map(|name| self.find_service(name).ok()) {
            tasks.extend(self.tasks_of(&client.id).map(|task| Id::clone(&task.id)));
        }
        for task in tasks {
            self.try_to_serve(task);
        }
    }

    fn try_to_serve(&mut self, id: Id) {
        let Some(task) = self.tasks.get(&id).filter(|task| task.state == TaskState::Running) else { return };
        let has_obstacle = self.obstacle(task).is_some();
        if let Some(format) = self.data_format(task) {
            let newest = self.data_formats.entry(task.spec.name.clone()).or_default();
            *newest = format.max(*newest);
        }
        if has_obstacle {
            self.set_timer(RETRY_TIME, Timer::LastTry(id));
        } else if let Some(task) = self.tasks.get_mut(&id) {
            task.is_listening = true;
        }
    }

    pub(super) fn last_try(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id).filter(|task| task.state == TaskState::Running) else { return };
        let is_linked = task.node.as_ref().and_then(|node| self.nodes.get(node)).is_some_and(|node| node.link);
        if !is_linked || !task.is_wanted() {
            return;
        }
        let obstacle = self.obstacle(task);
        let Some(task) = self.tasks.get_mut(id) else { return };
        task.is_listening = obstacle.is_none();
        if let Some(words) = obstacle {
            task.last_words = words;
            self.exits(id, 1);
            self.set_state(id, TaskState::Failed, "started", "task: non-zero exit (1)");
        }
    }

    /// Returns how long a task runs before exceeding its memory limit, or `None` if the task never exceeds a limit.
    pub(super) fn out_of_memory_after(&self, task: &Task) -> Option<Nanos> {
        let Behaviour::Memory { mebibytes, growth } = self.behaviour(task) else { return None };
        let limit = task.spec.value.pointer("/TaskTemplate/Resources/Limits/MemoryBytes")?.as_u64()? >> 20;
        if mebibytes >= limit { Some(SECOND) } else { ((limit - mebibytes) * SECOND).checked_div(growth) }
    }

    pub(crate) fn was_oom_killed(&self, task: &Task) -> bool {
        task.err == "task: non-zero exit (137)" && self.out_of_memory_after(task).is_some()
    }
}
