//! The health of a service, assessed from its spec, its tasks and their nodes, never from the engine's counts alone.
//!
//! The engine counts a task as running whatever its image is and even if its node is down. It calls a rollout
//! `completed` in a crash loop, and `updating` while a task can never be scheduled.

mod counts;
mod crashes;
mod exits;
mod no_node;
mod node_loss;
mod replacement;
mod stalls;
mod state;
mod trouble_start;

use std::collections::BTreeMap;
use std::time::Duration;

use super::task_slots::{TaskSlotKey, slot_key, tasks_by_slot};
use crate::swarm::{Node, RestartCondition, Service, ServiceMode, Task, TaskState, UpdateState};
use crate::time::Time;

pub(crate) use crashes::has_crashed;
use crashes::is_current;
pub use crashes::{CrashCount, CrashSeries};
pub(crate) use stalls::STUCK;
use stalls::is_awaited;
pub use state::HealthState;
pub(crate) use trouble_start::{TroubleStart, trouble_start};

/// The newest task error that explains the present state of a service: of a task with the service's current image and
/// template, and with no later task in its slot that came up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskError {
    /// The error text of the engine, or ours if a task ended without one and is not replaced.
    pub text: String,
    /// The id of the task's node; `None` if it had none.
    pub node: Option<String>,
    /// The time at which the task entered its state.
    pub at: Option<Time>,
    /// The image reference in the task's spec.
    pub image: String,
}

/// The last image change that the engine remembers, from the service's `PreviousSpec`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplacedImage {
    /// The image reference before the change.
    pub from: String,
    /// The start of the last rollout, else the time at which the engine last touched the service.
    pub at: Option<Time>,
}

/// The assessed health of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    /// The state in one word.
    pub state: HealthState,
    /// The number of running tasks, not counting those on nodes that are down.
    pub running: u64,
    /// The number of wanted tasks.
    pub desired: u64,
    /// The number of running tasks with the spec's image; equal to `running` if no rollout is in progress.
    pub fresh: u64,
    /// The newest task error; only while the state needs attention or a rollout is in progress.
    pub error: Option<TaskError>,
    /// The ids of the nodes that lost tasks of this service which do not run elsewhere yet: nodes that are down or
    /// drained.
    pub left: Vec<String>,
    /// The reason why a task is not running yet, in the scheduler's words or in ours.
    pub waits: Option<String>,
    /// The last image change; `None` if the engine keeps no previous spec, or one with the same image.
    pub changed: Option<ReplacedImage>,
    /// The beginning of the state as far as the tasks show it; of a healthy service that of its newest running task.
    pub since: Option<Time>,
    /// Set if the state may have begun before: the engine forgets tasks, five a slot.
    pub since_is_least: bool,
    /// The time of the newest failure of a task with the current image, if it is recent and all tasks run again.
    pub restarted: Option<Time>,
    /// The newest crashes; only while the state needs attention, during a rollout, or if they are recent.
    pub crashes: Option<Box<CrashSeries>>,
    /// Set when the engine rolled the last update back automatically.
    pub engine_rolled_back: bool,
}

/// The period in which failures count towards a crash loop.
const LOOP_WINDOW: Duration = Duration::from_secs(600);
/// The run time from which an ended task counts as one that had come up.
const LIVED: Duration = Duration::from_secs(10);
/// The run time after which a running task has outlived the quick failures before it.
const RECOVERED: Duration = Duration::from_secs(30);

/// The time after which a rollout that left no task running needs attention, and the missing tasks of a service after any other
/// write, such as one for more replicas, or while others run: pulls and starts usually take less.
const STALLED: Duration = Duration::from_secs(30);

/// Assesses a service. `tasks` may hold only the running tasks, or none, if no more was read. A wait of `stuck` needs
/// attention.
pub(crate) fn assess(
    service: &Service,
    tasks: &[Task],
    nodes: &BTreeMap<String, Node>,
    now: Time,
    stuck: Duration,
) -> Health {
    let view = HealthInput::new(service, tasks, nodes, now, stuck);
    let running = view.running();
    let desired = view.desired(running);
    let state = view.state(running, desired);
    let restarted = if state == HealthState::Ok { view.restarted() } else { None };
    let is_loud = state.is_trouble() || state == HealthState::Updating;
    let (since, since_is_least) = view.since(state);
    Health {
        state,
        running,
        desired,
        fresh: view.fresh().unwrap_or(running),
        error: if is_loud { view.error(state) } else { None },
        left: if running < desired && is_loud { view.left() } else { Vec::new() },
        waits: if matches!(state, HealthState::Pending | HealthState::Updating) || (is_loud && view.pulls_long()) {
            view.waits(state, running)
        } else {
            None
        },
        changed: service.previous.as_ref().filter(|previous| previous.image != service.image()).map(|previous| {
            ReplacedImage {
                from: previous.image.clone(),
                at: service.update.as_ref().and_then(|update| update.started).or(service.updated),
            }
        }),
        since,
        since_is_least,
        restarted,
        crashes: if is_loud || restarted.is_some() { view.crashes().map(Box::new) } else { None },
        engine_rolled_back: service.is_rolled_back_by_engine(),
    }
}

/// The tasks of a slot that ended lately, in figures.
#[derive(Default)]
struct SlotEnds {
    /// The number of those that had run for a while.
    after_a_while: u32,
    all: u32,
    /// Set if one failed; the others ended with exit code 0.
    has_failure: bool,
}

struct HealthInput<'a> {
    service: &'a Service,
    tasks: &'a [Task],
    /// The tasks of each slot, newest first.
    slots: Vec<Vec<&'a Task>>,
    nodes: &'a BTreeMap<String, Node>,
    now: Time,
    stuck: Duration,
}

impl<'a> HealthInput<'a> {
    fn new(
        service: &'a Service,
        tasks: &'a [Task],
        nodes: &'a BTreeMap<String, Node>,
        now: Time,
        stuck: Duration,
    ) -> Self {
        Self { service, tasks, slots: tasks_by_slot(service, tasks), nodes, now, stuck }
    }

    fn wanted(&self) -> impl Iterator<Item = &Task> {
        self.tasks.iter().filter(|task| task.desired == TaskState::Running)
    }

    /// Iterates over the tasks that should run now, with those of a job that have not started.
    fn due(&self) -> impl Iterator<Item = &Task> {
        self.wanted().chain(self.tasks.iter().filter(|task| task.desired == TaskState::Complete && is_awaited(task)))
    }

    fn is_running(&self, task: &Task) -> bool {
        task.state == TaskState::Running && !self.on_down_node(task)
    }

    fn state(&self, running: u64, desired: u64) -> HealthState {
        if let Some(over) = self.over(running, desired) {
            return over;
        }
        if running == 0 && self.no_node().is_some() {
            let is_lost = self.tasks.iter().any(|task| self.is_lost(task));
            return if is_lost { HealthState::NodeDown } else { HealthState::Pending };
        }
        let update = self.service.update.as_ref().map(|update| &update.state);
        let is_paused = self.service.is_rollout_paused();
        // A pause stops the rollout, and not the tasks that it has started.
        if let Some(state) = self.loops(true).filter(|_| is_paused) {
            return state;
        }
        // That nothing runs is worse than the pause.
        if is_paused && (running > 0 || desired == 0) {
            return HealthState::Paused;
        }
        // The swarm sets such a task to `shutdown` as soon as its node is down, and creates a
        // replacement that may stay pending.
        if running < desired && self.tasks.iter().any(|task| self.is_lost(task)) {
            return self.own_trouble().unwrap_or(HealthState::NodeDown);
        }
        let exited = if running < desired { self.exited() } else { None };
        // What the swarm gave up is in no loop any more.
        if exited == Some(HealthState::Failing) || (running < desired && self.ended_server().is_some()) {
            return HealthState::Failing;
        }
        if let Some(state) = self.loops(false) {
            return state;
        }
        // No count says that a task of a job failed.
        if (running < desired || self.is_job()) && self.newest_ended_badly() {
            return HealthState::Failing;
        }
        // One end beside tasks that run is a replacement.
        if let Some(state) = exited.filter(|_| running == 0 || self.exits_again()) {
            return state;
        }
        let updating = update.is_some_and(UpdateState::is_in_progress);
        if self.is_stuck() {
            return HealthState::Pending;
        }
        // The engine wants no task of a global service while it waits to restart them, or before it has made them.
        let is_absent = self.service.mode == ServiceMode::Global && running == 0 && !self.nodes.is_empty();
        if running < desired || is_absent {
            let started = self.service.update.as_ref().and_then(|update| update.started);
            let stalled = running == 0 && started.is_some_and(|at| self.now.since(at) >= STALLED);
            let stuck = is_paused || stalled || self.due().any(|task| !task.error.is_empty());
            let written = self.service.updated.is_some_and(|at| self.now.since(at) < STALLED);
            let is_new = written || (running > 0 && self.is_replacing());
            return match (stuck, updating, is_new) {
                (false, true, _) => HealthState::Updating,
                (false, false, true) => HealthState::Starting,
                _ => HealthState::Pending,
            };
        }
        if updating { HealthState::Updating } else { HealthState::Ok }
    }

    /// Returns the state of a service that is finished or stopped as intended, or may be; `None` for all others.
    fn over(&self, running: u64, desired: u64) -> Option<HealthState> {
        match self.service.mode {
            ServiceMode::Replicated(0) => return Some(HealthState::Stopped),
            ServiceMode::ReplicatedJob(wanted) if self.service.completed.unwrap_or(0) >= wanted => {
                return Some(HealthState::Finished);
            }
            ServiceMode::GlobalJob
                if running == 0
                    && self.service.completed.unwrap_or(0) > 0
                    && !self.newest_ended_badly()
                    && !self.is_stuck() =>
            {
                return Some(HealthState::Finished);
            }
            _ => {}
        }
        let is_wanted = desired > 0 || self.service.mode == ServiceMode::Global;
        if self.service.restart == RestartCondition::Any || running > 0 || !is_wanted {
            return None;
        }
        // Before the ended tasks were read, or once the engine forgot them, nothing tells whether they succeeded.
        if self.slots.is_empty() {
            let is_down = !self.service.names.ports.is_empty() || self.no_node().is_some();
            return (!is_down).then_some(HealthState::Unknown);
        }
        let is_complete = self.newest_per_slot().all(|task| task.state == TaskState::Complete);
        (is_complete && self.ended_server().is_none()).then_some(HealthState::Finished)
    }

    fn newest_per_slot(&self) -> impl Iterator<Item = &'a Task> {
        self.slots.iter().filter_map(|tasks| tasks.first().copied())
    }

    fn is_current(&self, task: &Task) -> bool {
        is_current(self.service, task)
    }

    /// Returns whether, in any slot without a running task, the newest ended task failed; a later `shutdown` clears it.
    /// The engine tries a failed task of a job again: a later one that completed, or lives on, clears it too.
    fn newest_ended_badly(&self) -> bool {
        let job = self.is_job();
        // The swarm wants the tasks of a job to complete, never to run.
        let lives = |task: &Task| match task.since {
            Some(since) if job => self.now.since(since) >= RECOVERED,
            _ => job || task.desired == TaskState::Running,
        };
        let clears = |task: &Task| task.state == TaskState::Shutdown || (job && task.state == TaskState::Complete);
        self.slots.iter().any(|tasks| {
            let up = tasks.iter().any(|task| self.is_running(task) && lives(task));
            let bad = tasks.iter().position(|task| task.state.is_failure() && self.is_current(task));
            !up && bad.is_some_and(|bad| !tasks[..bad].iter().any(|task| clears(task)))
        })
    }

    /// Returns the state of a service if a slot is in a loop: at least two of its tasks ended lately after they
    /// had come up. Tasks that end within `LIVED` count as failures only; they count as a loop
    /// once a new task runs, until it has outlived them, or at any time while the rollout `is_paused`.
    fn loops(&self, is_paused: bool) -> Option<HealthState> {
        self.slots.iter().filter_map(|tasks| self.slot_loop(tasks, is_paused)).min()
    }

    fn slot_loop(&self, tasks: &[&Task], is_paused: bool) -> Option<HealthState> {
        let mut ends = SlotEnds::default();
        for task in tasks {
            let ended = task.state == TaskState::Failed
                || (task.state == TaskState::Complete && self.service.restart == RestartCondition::Any);
            let (Some(created), Some(since)) = (task.created, task.since) else { continue };
            if !ended || self.now.since(since) >= LOOP_WINDOW || !self.is_current(task) {
                continue;
            }
            ends.after_a_while += u32::from(since.since(created) >= LIVED);
            ends.all += 1;
            ends.has_failure |= task.state == TaskState::Failed;
        }
        let is_young = |task: &Task| task.since.is_some_and(|since| self.now.since(since) < RECOVERED);
        let is_up = |task: &&Task| task.desired == TaskState::Running && self.is_running(task) && is_young(task);
        let loops = ends.after_a_while >= 2 || (ends.all >= 2 && (is_paused || tasks.iter().any(is_up)));
        loops.then_some(if ends.has_failure { HealthState::CrashLoop } else { HealthState::Restarting })
    }

    fn slot<'t>(&self, task: &'t Task) -> TaskSlotKey<'t> {
        slot_key(self.service, task)
    }

    /// Returns whether a task gets its image for longer than usual: the failures before it are not what holds it up.
    fn is_long_pull(&self, task: &Task) -> bool {
        let is_old = task.since.is_some_and(|since| self.now.since(since) >= STALLED);
        task.state == TaskState::Preparing && task.desired == TaskState::Running && is_old
    }

    fn pulls_long(&self) -> bool {
        self.tasks.iter().any(|task| self.is_long_pull(task))
    }

    fn error(&self, state: HealthState) -> Option<TaskError> {
        // A replacement that finds no node is not why the others fail.
        let fails = state.is_loop() || state == HealthState::Failing;
        // A task that came up later in the same slot ended the matter, unless it came up just now.
        let came_up = |task: &&Task| match task.state {
            TaskState::Preparing => self.is_long_pull(task),
            TaskState::Running => {
                self.is_running(task) && task.since.is_none_or(|since| self.now.since(since) >= RECOVERED)
            }
            TaskState::Shutdown => task.error.is_empty(),
            _ => false,
        };
        // A start that the node broke off is told only where it stopped a rollout: otherwise the swarm replaces the task.
        let is_paused = self.service.is_rollout_paused();
        let tells = |task: &Task| !task.error.is_empty() && (is_paused || !task.was_interrupted());
        let mut newest: Option<&Task> = None;
        for tasks in &self.slots {
            let until = tasks.iter().position(came_up).unwrap_or(tasks.len());
            let open = tasks[..until].iter().copied().find(|task| tells(task) && self.is_current(task));
            newest = [newest, open]
                .into_iter()
                .flatten()
                .max_by_key(|task| (fails && task.state.is_failure(), task.since.max(task.created)));
        }
        // Earlier failures were followed by another try; this end is not.
        if let Some(ended) = self.ended_server().filter(|ended| newest.is_none_or(|task| task.since <= ended.at)) {
            return Some(ended);
        }
        let Some(newest) = newest else { return self.used_up_restarts().filter(|_| fails) };
        Some(TaskError {
            text: newest.error.to_string(),
            node: newest.node.clone(),
            at: newest.since,
            image: newest.image.to_string(),
        })
    }

    /// Returns the time of the newest failure of a task with the current image, if it is recent.
    fn restarted(&self) -> Option<Time> {
        let ended = self.tasks.iter().filter(|task| task.failed() && self.is_current(task));
        ended.filter_map(|task| task.since).max().filter(|at| self.now.since(*at) < LOOP_WINDOW)
    }

    fn waits(&self, state: HealthState, running: u64) -> Option<String> {
        let no_node = || self.no_node().filter(|_| running == 0);
        no_node().or_else(|| self.task_waits(state)).or_else(|| self.idle_rollout())
    }

    fn task_waits(&self, state: HealthState) -> Option<String> {
        // A task that the swarm holds back for a moment explains nothing, until that has lasted too long.
        let with_held = state == HealthState::Pending && self.is_stuck();
        let held = self.tasks.iter().filter(|task| with_held && is_awaited(task));
        let waiting = self.due().chain(held).filter(|task| !self.is_running(task) && !task.state.is_over());
        let task = waiting.max_by_key(|task| (!task.error.is_empty(), task.created))?;
        if !task.error.is_empty() {
            return Some(task.error.to_string());
        }
        let word = match task.state {
            TaskState::New if self.service.needs_addresses() => "not scheduled yet: it has no network address",
            TaskState::Ready if task.desired == TaskState::Ready => {
                "assigned to a node; waits for the old task to stop, or for the restart delay"
            }
            TaskState::Preparing => "the node pulls or prepares the image",
            TaskState::Starting => "the container starts, or its health check has not passed yet",
            TaskState::Ready | TaskState::Assigned | TaskState::Accepted => "assigned to a node, not started yet",
            TaskState::New | TaskState::Allocated | TaskState::Pending => "not scheduled yet",
            _ => return None,
        };
        Some(word.to_owned())
    }

    /// Returns the beginning of the state, and whether that is only the latest time at which it can have begun.
    fn since(&self, state: HealthState) -> (Option<Time>, bool) {
        if matches!(state, HealthState::Pending | HealthState::Starting) {
            // The swarm wants a task to be ready only, while it waits for the restart delay.
            let is_wanted = |task: &&Task| matches!(task.desired, TaskState::Ready | TaskState::Running);
            let waiting = self.tasks.iter().filter(is_wanted);
            let waiting = waiting.filter(|task| !self.is_running(task) && !task.state.is_over());
            let since = waiting.filter_map(|task| task.created).min();
            if since.is_some() || state == HealthState::Starting {
                return (since, false);
            }
        }
        if state.is_trouble() {
            // Tasks that run well beside it have no part in it.
            let start = trouble_start(self.service, &self.slots, self.now);
            let (at, is_least) = (start.map(|start| start.at), start.is_some_and(|start| start.is_least));
            // A service is not well before its rollout is complete.
            let is_over =
                |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
            let update = self.service.update.as_ref().filter(|update| is_least && !is_over(&update.state));
            return update.and_then(|update| update.started).map_or((at, is_least), |started| (Some(started), false));
        }
        if state == HealthState::Updating {
            return (self.service.update.as_ref().and_then(|update| update.started), false);
        }
        let running = self.wanted().filter(|task| self.is_running(task)).filter_map(|task| task.since).max();
        let newest = || self.tasks.iter().filter_map(|task| task.since).max().or(self.service.updated);
        (running.or_else(newest), false)
    }
}

#[cfg(test)]
mod tests;
