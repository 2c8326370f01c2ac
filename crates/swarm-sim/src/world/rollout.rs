//! The updater, which replaces outdated tasks slot by slot, several in parallel, and watches for failures.
//!
//! The engine runs one goroutine per service, and this module is the equivalent state machine. Start at
//! `World::roll_out`. Three properties of the engine's implementation are kept:
//!
//! - A slot is done as soon as its new task is running. The monitor period does not hold up the next slot.
//! - Once the last slot has begun, failures are examined only after all slots are done.
//! - A failure counts only within the monitor period after the task started.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use super::model::{Id, RolloutPhase, TaskSlot, TaskState, Update};
use super::spec::{OnFailure, Policy, Spec};
use super::time::{Nanos, SECOND};
use super::{Timer, World};

/// The state of one of a rollout's parallel workers, each of which updates one slot at a time.
#[derive(Clone, Debug)]
enum UpdateWorker {
    Idle,
    /// Waiting until the new task may start, after the old one has stopped.
    Starting {
        task: Id,
        slot: TaskSlot,
    },
    /// The new task has been told to start, but is not running yet.
    Rising {
        task: Id,
        slot: TaskSlot,
    },
    /// The slot is done, and the worker is waiting for the update delay to pass.
    Waiting,
}

/// The updater's state for an update or rollback that is in progress.
#[derive(Debug)]
pub(super) struct Rollout {
    number: u64,
    goal: Arc<Spec>,
    policy: Policy,
    back: bool,
    queue: VecDeque<TaskSlot>,
    dirty: usize,
    workers: Vec<UpdateWorker>,
    /// The tasks that the rollout has created, each with the time at which the task finished starting.
    made: HashMap<Id, Option<Nanos>>,
    failed: HashSet<Id>,
    unseen: Vec<Id>,
    monitors: bool,
    stopped: bool,
}

impl World {
    /// True if a task is outdated under `spec`, so that a rollout has to replace the task.
    pub(super) fn is_dirty(&self, spec: &Spec, id: &Id) -> bool {
        let Some(task) = self.tasks.get(id) else { return false };
        let has_pulled =
            task.desired <= TaskState::Running && (TaskState::Ready..=TaskState::Running).contains(&task.state);
        if task.spec.makes_the_same_tasks(spec, has_pulled) {
            return false;
        }
        let node = task.node.as_ref().and_then(|node| self.nodes.get(node));
        let stays = node.is_some_and(|node| Self::meets(node, &spec.constraints));
        !(stays && task.spec.differs_by_placement_only(spec))
    }

    /// Starts a rollout of a service's outdated slots, unless a rollout of the same spec is in progress or a failure
    /// has paused the update.
    pub(super) fn roll_out(&mut self, id: &Id, slots: Vec<(TaskSlot, Vec<Id>)>) {
        let Some(service) = self.services.get(id) else { return };
        let goal = Arc::clone(&service.spec);
        let phase = service.update.as_ref().map(|update| update.phase);
        if let Some(rollout) = self.rollouts.get(id)
            && rollout.goal.text == goal.text
            && rollout.goal.auth == goal.auth
        {
            return;
        }
        if self.cancel_rollout(id) {
            return;
        }
        if matches!(phase, Some(RolloutPhase::Paused | RolloutPhase::RollbackPaused)) {
            return;
        }
        let queue: VecDeque<TaskSlot> = slots
            .into_iter()
            .filter(|(_, tasks)| tasks.len() > 1 || tasks.iter().any(|task| self.is_dirty(&goal, task)))
            .map(|(slot, _)| slot)
            .collect();
        if queue.is_empty() {
            if matches!(phase, Some(RolloutPhase::Updating | RolloutPhase::RollbackStarted)) {
                self.complete(id);
            }
            return;
        }
        if phase.is_none() {
            let started = self.now;
            let message = "update in progress".to_owned();
            let update = Update { phase: RolloutPhase::Updating, started, completed: None, message };
            self.write_service(id, |service| service.update = Some(update));
        }
        let back = phase == Some(RolloutPhase::RollbackStarted);
        let policy = goal.policy(back);
        let many = if policy.parallelism == 0 { queue.len() } else { policy.parallelism.min(queue.len()) };
        let rollout = Rollout {
            number: self.bump(),
            goal,
            policy,
            back,
            dirty: queue.len(),
            queue,
            workers: vec![UpdateWorker::Idle; many],
            made: HashMap::new(),
            failed: HashSet::new(),
            unseen: Vec::new(),
            monitors: false,
            stopped: false,
        };
        self.rollouts.insert(Id::clone(id), rollout);
        self.with_rollout(id, Self::advance);
    }

    /// Ends a rollout that a newer service update has superseded. The rollout first handles its outstanding task
    /// failures. Returns true if one of those failures rolled the service back.
    ///
    /// A real engine sometimes still acts on a failure in the superseded rollout's last batch, and the simulator always
    /// does. If the newer update is a plain update, the failure has no effect, because the update status has been
    /// cleared. If the newer update is a rollback, the failure makes the engine swap the current and previous specs
    /// once more.
    fn cancel_rollout(&mut self, id: &Id) -> bool {
        let Some(mut rollout) = self.rollouts.remove(id) else { return false };
        let has_status = self.services.get(id).is_some_and(|service| service.update.is_some());
        if !has_status || rollout.stopped || rollout.back || rollout.policy.on_failure != OnFailure::Rollback {
            return false;
        }
        std::mem::take(&mut rollout.unseen).iter().any(|task| self.is_fatal(id, &mut rollout, task))
    }

    /// Restarts every rollout that is waiting between two batches, as a new leader does. Each such rollout replaces its
    /// next batch immediately.
    pub(super) fn forget_delays(&mut self) {
        let waits = |rollout: &Rollout| {
            !rollout.queue.is_empty() && rollout.workers.iter().all(|worker| matches!(worker, UpdateWorker::Waiting))
        };
        let mut waiting: Vec<Id> =
            self.rollouts.iter().filter(|(_, rollout)| waits(rollout)).map(|(id, _)| Id::clone(id)).collect();
        waiting.sort();
        for id in waiting {
            self.rollouts.remove(&id);
            self.set_timer(super::MILLI, Timer::Reconcile(id));
        }
    }

    fn with_rollout(&mut self, id: &Id, step: impl FnOnce(&mut Self, &Id, &mut Rollout)) {
        let Some(mut rollout) = self.rollouts.remove(id) else { return };
        step(self, id, &mut rollout);
        let idle = rollout.workers.iter().all(|worker| matches!(worker, UpdateWorker::Idle));
        if !(rollout.stopped && idle) {
            self.rollouts.insert(Id::clone(id), rollout);
        }
    }

    fn advance(&mut self, id: &Id, rollout: &mut Rollout) {
        while !rollout.stopped
            && let Some(worker) = rollout.workers.iter().position(|worker| matches!(worker, UpdateWorker::Idle))
            && let Some(slot) = rollout.queue.pop_front()
        {
            self.take_slot(id, rollout, worker, &slot);
        }
        let idle = rollout.workers.iter().all(|worker| matches!(worker, UpdateWorker::Idle));
        if !rollout.queue.is_empty() || !idle || rollout.stopped || rollout.monitors {
            return;
        }
        rollout.monitors = true;
        for task in std::mem::take(&mut rollout.unseen) {
            if self.is_fatal(id, rollout, &task) {
                return;
            }
        }
        self.set_timer(rollout.policy.monitor, Timer::Monitored(Id::clone(id), rollout.number));
    }

    /// Makes `worker` begin the update of one slot, reusing an up-to-date task if the slot has one.
    fn take_slot(&mut self, id: &Id, rollout: &mut Rollout, worker: usize, slot: &TaskSlot) {
        let countable: Vec<Id> =
            self.replica_slots(id).into_iter().find(|(other, _)| other == slot).map_or_default(|(_, tasks)| tasks);
        let clean = |desired: fn(TaskState) -> bool| {
            countable
                .iter()
                .find(|task| {
                    !self.is_dirty(&rollout.goal, task)
                        && self.tasks.get(*task).is_some_and(|task| desired(task.desired))
                })
                .cloned()
        };
        let runs = clean(|desired| desired == TaskState::Running);
        let existing = runs.clone().or_else(|| clean(|desired| desired < TaskState::Running));
        if let Some(task) = existing {
            let others: Vec<Id> = countable.into_iter().filter(|other| *other != task).collect();
            let old = self.stop_tasks(&others);
            if runs.is_some() {
                self.slot_is_done(id, rollout, worker);
            } else {
                self.delay_start(Id::clone(&task), old, 0);
                rollout.workers[worker] = UpdateWorker::Starting { task, slot: slot.clone() };
            }
            return;
        }
        let Some(task) = self.make_task(id, slot, TaskState::Ready) else { return };
        rollout.made.insert(Id::clone(&task), None);
        let old = if rollout.policy.start_first { None } else { self.stop_tasks(&countable) };
        self.delay_start(Id::clone(&task), old, 0);
        rollout.workers[worker] = UpdateWorker::Starting { task, slot: slot.clone() };
    }

    /// Sets the desired state of tasks to `shutdown`. Returns the last task that was not already stopping.
    fn stop_tasks(&mut self, tasks: &[Id]) -> Option<Id> {
        let mut last = None;
        for id in tasks {
            if self.tasks.get(id).is_some_and(|task| task.desired <= TaskState::Running) {
                self.set_desired(id, TaskState::Shutdown);
                last = Some(Id::clone(id));
            }
        }
        last
    }

    fn slot_is_done(&mut self, id: &Id, rollout: &mut Rollout, worker: usize) {
        if rollout.policy.delay == 0 {
            rollout.workers[worker] = UpdateWorker::Idle;
        } else {
            rollout.workers[worker] = UpdateWorker::Waiting;
            self.set_timer(rollout.policy.delay, Timer::Worker(Id::clone(id), rollout.number, worker));
        }
    }

    pub(super) fn worker_waited(&mut self, id: &Id, number: u64, worker: usize) {
        self.with_rollout(id, |world, id, rollout| {
            if rollout.number == number {
                rollout.workers[worker] = UpdateWorker::Idle;
                world.advance(id, rollout);
            }
        });
    }

    /// Marks a rollout as completed when its final monitor period ends. Does nothing if the rollout was stopped or
    /// superseded.
    pub(super) fn monitored(&mut self, id: &Id, number: u64) {
        let done = self.rollouts.get(id).is_some_and(|rollout| rollout.number == number && !rollout.stopped);
        if done {
            self.rollouts.remove(id);
            self.complete(id);
        }
    }

    fn complete(&mut self, id: &Id) {
        let now = self.now;
        self.write_service(id, |service| {
            let Some(update) = &mut service.update else { return };
            let back = update.phase != RolloutPhase::Updating;
            update.phase = if back { RolloutPhase::RollbackCompleted } else { RolloutPhase::Completed };
            if back { "rollback completed" } else { "update completed" }.clone_into(&mut update.message);
            update.completed = Some(now);
        });
    }

    /// Advances each worker of a service's rollout if the worker's new task has been allowed to start.
    pub(super) fn rollout_moves(&mut self, service: &Id) {
        self.with_rollout(service, |world, id, rollout| {
            for worker in 0..rollout.workers.len() {
                if let UpdateWorker::Starting { task, slot } = rollout.workers[worker].clone()
                    && !world.delays.contains_key(&task)
                {
                    if rollout.made.contains_key(&task) {
                        rollout.workers[worker] = UpdateWorker::Rising { task, slot };
                        world.finish_slot_if_started(id, rollout, worker);
                    } else {
                        world.slot_is_done(id, rollout, worker);
                    }
                }
            }
            world.advance(id, rollout);
        });
    }

    fn finish_slot_if_started(&mut self, id: &Id, rollout: &mut Rollout, worker: usize) {
        let UpdateWorker::Rising { task, slot } = rollout.workers[worker].clone() else { return };
        let state = self.tasks.get(&task).map_or(TaskState::Remove, |task| task.state);
        if state < TaskState::Running {
            return;
        }
        rollout.made.insert(Id::clone(&task), Some(self.now));
        if rollout.policy.start_first && state == TaskState::Running {
            let others: Vec<Id> = self.slot_tasks(id, &slot).into_iter().filter(|other| *other != task).collect();
            self.stop_tasks(&others);
        }
        self.slot_is_done(id, rollout, worker);
    }

    /// Notifies a service's rollout that a task has changed. The rollout counts any failure and advances its workers.
    pub(super) fn rollout_sees(&mut self, service: &Id, task: &Id) {
        if !self.rollouts.contains_key(service) {
            return;
        }
        let over = self.tasks.get(task).is_some_and(|task| task.state > TaskState::Running);
        self.with_rollout(service, |world, id, rollout| {
            if over && rollout.policy.on_failure != OnFailure::Continue && !rollout.stopped {
                if rollout.queue.is_empty() && !rollout.monitors {
                    rollout.unseen.push(Id::clone(task));
                } else {
                    world.is_fatal(id, rollout, task);
                }
            }
            for worker in 0..rollout.workers.len() {
                world.finish_slot_if_started(id, rollout, worker);
            }
            world.advance(id, rollout);
        });
    }

    /// Counts a failed task against the rollout. If too many tasks have failed, pauses or rolls back the update and
    /// returns true.
    fn is_fatal(&mut self, id: &Id, rollout: &mut Rollout, task: &Id) -> bool {
        let Some(up) = rollout.made.get(task) else { return false };
        // If the delay is at least as long as the monitor period, the engine extends the monitor period.
        let Policy { delay, monitor, .. } = rollout.policy;
        let monitor = if delay >= monitor { delay.saturating_add(SECOND) } else { monitor };
        let counts = up.is_none_or(|up| self.now - up <= monitor);
        if !counts || !rollout.failed.insert(Id::clone(task)) {
            return false;
        }
        #[expect(clippy::cast_precision_loss, reason = "services have fewer slots")]
        let share = rollout.failed.len() as f64 / rollout.dirty as f64;
        if share <= rollout.policy.ratio {
            return false;
        }
        rollout.stopped = true;
        rollout.queue.clear();
        if rollout.policy.on_failure == OnFailure::Rollback && !rollout.back {
            self.go_back(id, format!("update rolled back due to failure or early termination of task {task}"));
        } else {
            let back = rollout.back;
            self.write_service(id, |service| {
                let Some(update) = &mut service.update else { return };
                update.phase = if back { RolloutPhase::RollbackPaused } else { RolloutPhase::Paused };
                update.message = format!("update paused due to failure or early termination of task {task}");
            });
        }
        true
    }

    /// Starts the engine's automatic rollback. Afterwards, the service has no previous spec.
    fn go_back(&mut self, id: &Id, message: String) {
        self.write_service(id, |service| {
            let Some(update) = &mut service.update else { return };
            let Some(previous) = service.previous.take() else { return };
            update.phase = RolloutPhase::RollbackStarted;
            update.message = message;
            service.spec = previous;
        });
    }
}
