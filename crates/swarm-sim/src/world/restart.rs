//! The restart supervisor: decides which ended tasks are replaced, and when the replacement starts.

use super::model::{Id, NodeState, TaskSlot, TaskState};
use super::spec::{RestartCondition, ServiceMode};
use super::time::{Nanos, SECOND};
use super::{Timer, World};

/// Tracks what a new task is waiting for before starting: the restart delay, and possibly an old task that has to stop.
#[derive(Clone, Debug)]
pub(super) struct RestartDelay {
    /// The old task that has to stop first, or `None` if there is no task to wait for.
    old: Option<Id>,
    /// True once the restart delay is over.
    waited: bool,
    /// True if the waiting task ended before it could start. Whether to restart the task is then decided after the
    /// delay.
    again: bool,
    /// The ids of two timers: one ends the restart delay, and the other ends the wait for the old task.
    timers: (u64, u64),
}

/// The restarts of one slot, which are counted against `MaxAttempts` of the restart policy.
#[derive(Clone, Debug, Default)]
pub(super) struct RestartCount {
    total: u64,
    recent: Vec<Nanos>,
    version: u64,
}

impl World {
    /// True if a node is down, drained or removed, and therefore cannot run tasks.
    pub(super) fn is_invalid(&self, node: &Id) -> bool {
        self.nodes.get(node).is_none_or(|node| node.state == NodeState::Down || node.availability == "drain")
    }

    /// Applies the restart policy to a task that has ended, or whose node is down, drained or removed.
    pub(super) fn restart_if_it_ended(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        if task.desired > TaskState::Running {
            return;
        }
        let lost = task.node.as_ref().is_some_and(|node| self.is_invalid(node));
        if task.state > TaskState::Running || lost {
            self.restart(id);
        }
    }

    fn restart(&mut self, id: &Id) {
        if let Some(delay) = self.delays.get_mut(id) {
            delay.again = true;
            return;
        }
        let Some(task) = self.tasks.get(id).filter(|task| task.desired <= TaskState::Running).cloned() else { return };
        let Some(service) = self.services.get(&task.service) else { return };
        let mode = service.spec.mode;
        self.set_desired(id, TaskState::Shutdown);
        if mode.is_job() || !self.should_restart(id) {
            return;
        }
        // On a paused node, a global task is replaced only when the node is active again.
        let is_paused = |node: &Id| self.nodes.get(node).is_some_and(|node| node.availability == "pause");
        if let (ServiceMode::Global, Some(node)) = (mode, &task.node)
            && (self.is_invalid(node) || is_paused(node))
        {
            return;
        }
        let node = task.node.as_ref().and_then(|node| self.nodes.get(node));
        let drained = node.is_some_and(|node| node.availability == "drain");
        let down = node.is_some_and(|node| node.state == NodeState::Down);
        let delay = if drained { 0 } else { task.spec.restart().1 };
        let wait = !down && task.state <= TaskState::Running;
        let Some(next) = self.make_task(&task.service, &task.slot, TaskState::Ready) else { return };
        // Restarts are counted for the new task's spec, which may be newer than the old task's spec.
        let version = self.tasks.get(&next).map_or(task.spec.version, |next| next.spec.version);
        let ends = self.ends.entry((Id::clone(&task.service), task.slot.clone())).or_default();
        if ends.version != version {
            *ends = RestartCount { version, ..RestartCount::default() };
        }
        ends.total += 1;
        ends.recent.push(self.now);
        self.delay_start(next, wait.then(|| Id::clone(id)), delay);
    }

    /// Returns true if the restart policy asks for a replacement of this task.
    pub(super) fn should_restart(&self, id: &Id) -> bool {
        let Some(task) = self.tasks.get(id) else { return false };
        let (condition, _, most, window) = task.spec.restart();
        let wished = match condition {
            RestartCondition::Any => true,
            RestartCondition::OnFailure => task.state != TaskState::Complete,
            RestartCondition::Never => false,
        };
        if !wished || most == 0 {
            return wished;
        }
        let Some(ends) = self.ends.get(&(Id::clone(&task.service), task.slot.clone())) else { return true };
        if ends.version != task.spec.version {
            return true;
        }
        if window == 0 {
            return ends.total < most;
        }
        let recent = ends.recent.iter().filter(|at| self.now.saturating_sub(**at) <= window).count();
        u64::try_from(recent).unwrap_or(u64::MAX) < most
    }

    /// Delays the start of a task until `delay` has passed and the old task has stopped.
    pub(super) fn delay_start(&mut self, next: Id, old: Option<Id>, delay: Nanos) {
        let timers = (self.planted + 1, self.planted + 2);
        let waits = old.is_some();
        self.delays.insert(Id::clone(&next), RestartDelay { old, waited: false, again: false, timers });
        self.set_timer(delay, Timer::Delay(Id::clone(&next), timers.0));
        if waits {
            // The wait for the old task times out 60 seconds after the delay.
            self.set_timer(delay + 60 * SECOND, Timer::Delay(next, timers.1));
        }
    }

    pub(super) fn delay_is_over(&mut self, next: &Id, timer: u64) {
        let Some(delay) = self.delays.get_mut(next) else { return };
        if timer == delay.timers.0 {
            delay.waited = true;
        } else if timer == delay.timers.1 {
            delay.old = None;
        } else {
            return;
        }
        self.start_if_it_may(next);
    }

    /// Starts the tasks in a slot that were waiting for the task `old`. Call this when `old` has stopped or its node is
    /// reported down.
    pub(super) fn stop_was_awaited(&mut self, old: &Id, service: &Id, slot: &TaskSlot) {
        let in_slot = self.slots.get(service).and_then(|slots| slots.get(slot)).into_iter().flatten();
        let awaits = |next: &&Id| self.delays.get(*next).is_some_and(|delay| delay.old.as_ref() == Some(old));
        let waiting: Vec<Id> = in_slot.filter(awaits).map(Id::clone).collect();
        for next in waiting {
            self.start_if_it_may(&next);
        }
    }

    fn start_if_it_may(&mut self, next: &Id) {
        let Some(delay) = self.delays.get(next) else { return };
        let stopped = delay.old.as_ref().is_none_or(|old| {
            self.tasks.get(old).is_none_or(|task| {
                let down = task
                    .node
                    .as_ref()
                    .is_some_and(|node| self.nodes.get(node).is_none_or(|node| node.state == NodeState::Down));
                task.state > TaskState::Running || down
            })
        });
        if !delay.waited || !stopped {
            return;
        }
        let again = delay.again;
        self.delays.remove(next);
        if self.tasks.get(next).is_some_and(|task| task.desired < TaskState::Running) {
            self.set_desired(next, TaskState::Running);
        }
        let service = self.tasks.get(next).map(|task| Id::clone(&task.service));
        if let Some(service) = service {
            self.rollout_moves(&service);
        }
        if again {
            self.restart_if_it_ended(next);
        }
    }

    /// Returns the slots that count as replicas of a service, each with the tasks that should be running.
    ///
    /// If a slot's newest task has ended and must not be restarted, the slot is returned with that ended task. During a
    /// rollback, such slots are left out.
    pub(super) fn replica_slots(&self, service: &Id) -> Vec<(TaskSlot, Vec<Id>)> {
        let going_back = self
            .services
            .get(service)
            .and_then(|service| service.update.as_ref())
            .is_some_and(|update| update.phase == super::model::RolloutPhase::RollbackStarted);
        let mut found = Vec::new();
        for (slot, tasks) in self.slots.get(service).into_iter().flatten() {
            let wanted: Vec<Id> = tasks
                .iter()
                .filter(|id| self.tasks.get(*id).is_some_and(|task| task.desired <= TaskState::Running))
                .cloned()
                .collect();
            if !wanted.is_empty() {
                found.push((slot.clone(), wanted));
            } else if let Some(newest) = tasks.last()
                && !going_back
                && self.tasks.get(newest).is_some_and(|task| task.desired != TaskState::Remove)
                && !self.should_restart(newest)
            {
                found.push((slot.clone(), vec![Id::clone(newest)]));
            }
        }
        found
    }
}
