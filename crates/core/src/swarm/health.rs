//! The health of a service, assessed from its spec, its tasks and their nodes, never from the engine's counts alone.
//!
//! The engine counts a task as running whatever its image is and even if its node is down. It calls a rollout
//! `completed` in a crash loop, and `updating` while a task can never be scheduled.
//!
//! Errors and crash loops count only for the present image and template: an older image's error beside a healthy deploy would
//! be read as its cause.

mod crashes;
mod exits;
mod loops;
mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crashes::is_current;

use super::task::tasks_by_slot;
use crate::swarm::id::NodeId;
use crate::swarm::{
    Availability, Node, NodeState, RestartCondition, Service, ServiceMode, Task, TaskState, UpdateState, candidates,
};
use crate::time::{Time, span};

pub use crashes::{CrashCount, CrashSeries};
pub(crate) use crashes::{TroubleStart, has_crashed, trouble_start};
pub use state::HealthState;

/// The newest task error that explains the present state of a service: of a task with the service's current image and
/// template, and with no later task in its slot that came up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskError {
    /// The error text of the engine, or ours if a task ended without one and is not replaced.
    pub text: String,
    /// The id of the task's node; `None` if it had none.
    pub node: Option<NodeId>,
    /// The time at which the task entered its state.
    pub at: Option<Time>,
    /// The image reference in the task's spec.
    pub image: String,
}

impl TaskError {
    fn of(task: &Task, text: String) -> Self {
        Self { text, node: task.node.clone(), at: task.since, image: task.image.to_string() }
    }
}

/// The last image change that the engine remembers, from the service's `PreviousSpec`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplacedImage {
    /// The image reference before the change.
    pub from: String,
    /// The start of the last rollout, else the time at which the engine last touched the service.
    pub at: Option<Time>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    pub state: HealthState,
    /// The number of running tasks, not counting those on nodes that are down.
    pub running: u64,
    pub desired: u64,
    /// The number of running tasks with the spec's image; equal to `running` if no rollout is in progress.
    pub fresh: u64,
    /// The newest task error; only while the state needs attention or a rollout is in progress.
    pub error: Option<TaskError>,
    /// The ids of the nodes that lost tasks of this service which do not run elsewhere yet: nodes that are down or
    /// drained.
    pub left: Vec<NodeId>,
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
    /// The most restarts that its policy allows, if a missing task has used them up and is not replaced.
    pub gave_up: Option<u64>,
    pub(crate) recovery: Recovery,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    None,
    /// All tasks have outlived the crashes before them, but not by enough to end the trouble.
    Begun,
    Complete,
}

impl Health {
    /// Returns whether the service runs well again after several recent failures.
    pub fn has_recovered(&self) -> bool {
        self.state == HealthState::Ok && self.recovery == Recovery::Complete
    }

    /// Returns whether its tasks have outlived their crashes, but not yet for long enough to end the loop.
    pub fn is_up_again(&self) -> bool {
        self.recovery == Recovery::Begun
    }

    /// Returns the word for its state on a screen.
    pub fn label(&self) -> &'static str {
        if self.is_up_again() { "up again" } else { self.state.label() }
    }
}

/// The time after which a hold needs attention.
const LONG_HOLD: Duration = Duration::from_secs(3600);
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
    nodes: &BTreeMap<NodeId, Node>,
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
        waits: if matches!(state, HealthState::Held | HealthState::HeldLong) {
            let new = view.new_tasks().count();
            Some(if tasks.is_empty() { "held".to_owned() } else { format!("held, {new} of {desired} new") })
        } else if matches!(state, HealthState::Pending | HealthState::Updating)
            || (is_loud && tasks.iter().any(|task| view.is_long_pull(task)))
        {
            view.waits(state, running)
        } else {
            None
        },
        changed: service
            .previous
            .as_ref()
            .filter(|previous| previous.image != service.image())
            .map(|previous| ReplacedImage { from: previous.image.clone(), at: service.last_update() }),
        since,
        since_is_least,
        restarted,
        crashes: if is_loud || restarted.is_some() { view.crashes().map(Box::new) } else { None },
        engine_rolled_back: service.is_rolled_back_by_engine(),
        gave_up: if state == HealthState::Failing { view.gave_up() } else { None },
        recovery: match state {
            HealthState::Ok if restarted.is_some() && view.outlived_failures() => Recovery::Complete,
            HealthState::CrashLoop | HealthState::Failing if running >= desired && view.is_up_again() => {
                Recovery::Begun
            }
            _ => Recovery::None,
        },
    }
}

struct HealthInput<'a> {
    service: &'a Service,
    tasks: &'a [Task],
    /// The tasks of each slot, newest first.
    slots: Vec<Vec<&'a Task>>,
    nodes: &'a BTreeMap<NodeId, Node>,
    now: Time,
    stuck: Duration,
}

impl<'a> HealthInput<'a> {
    fn new(
        service: &'a Service,
        tasks: &'a [Task],
        nodes: &'a BTreeMap<NodeId, Node>,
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
        // What the swarm gave up is in no loop any more.
        if running < desired && self.gave_up().is_some() {
            return HealthState::Failing;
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
        if running < desired && self.ended_server().is_some() {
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
        if running < desired && self.exited() && (running == 0 || self.exits_again()) {
            return HealthState::Restarting;
        }
        if let Some(state) = self.early_crashes() {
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
        match self.held_since() {
            Some(since) if self.now.since(since) >= LONG_HOLD || self.is_hold_broken() => HealthState::HeldLong,
            Some(_) => HealthState::Held,
            None if updating => HealthState::Updating,
            None => HealthState::Ok,
        }
    }

    fn new_tasks(&self) -> impl Iterator<Item = &Task> {
        self.wanted().filter(|task| self.service.is_up_to_date(task))
    }

    /// Returns whether more tasks are new than the hold lets through, or another client's update has brought or kept its delay.
    fn is_hold_broken(&self) -> bool {
        let service = self.service;
        let kept_delay = service.has_new_revision()
            && !service.previous_differs.iter().any(|part| part.path == super::UPDATE_POLICY);
        self.new_tasks().count() as u64 > service.policy.parallelism || service.rollback().is_some() || kept_delay
    }

    /// Returns since when the spec holds a rollout; `None` if it does not.
    fn held_since(&self) -> Option<Time> {
        let since = || self.new_tasks().filter_map(|task| task.created).chain(self.service.updated).min();
        self.service.is_held().then(|| since().unwrap_or(self.now))
    }

    /// Returns the state of a service that is finished or stopped as intended, or may be; `None` for all others.
    fn over(&self, running: u64, desired: u64) -> Option<HealthState> {
        match self.service.mode {
            // Its volumes are not free before its last task has ended.
            ServiceMode::Replicated(0) if running > 0 => return Some(HealthState::Updating),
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

    /// Returns whether a task gets its image for longer than usual: the failures before it are not what holds it up.
    fn is_long_pull(&self, task: &Task) -> bool {
        let is_old = task.since.is_some_and(|since| self.now.since(since) >= STALLED);
        task.state == TaskState::Preparing && task.desired == TaskState::Running && is_old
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
        Some(TaskError::of(newest, newest.error.to_string()))
    }

    /// Returns the time of the newest failure of a task with the current image, if it is recent.
    fn restarted(&self) -> Option<Time> {
        let ended = self.tasks.iter().filter(|task| task.failed() && self.is_current(task));
        ended.filter_map(|task| task.since).max().filter(|at| self.now.since(*at) < LOOP_WINDOW)
    }

    fn waits(&self, state: HealthState, running: u64) -> Option<String> {
        if self.is_scaled_to_zero() {
            return Some("scaled to 0, but a task has not stopped yet".to_owned());
        }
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
        if matches!(state, HealthState::Held | HealthState::HeldLong) {
            return (self.held_since(), false);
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
        if state == HealthState::Updating && self.is_scaled_to_zero() {
            return (self.service.updated, false);
        }
        if state == HealthState::Updating {
            return (self.service.update.as_ref().and_then(|update| update.started), false);
        }
        let running = self.wanted().filter(|task| self.is_running(task)).filter_map(|task| task.since).max();
        (running.or_else(|| self.tasks.iter().filter_map(|task| task.since).max().or(self.service.updated)), false)
    }

    fn is_job(&self) -> bool {
        self.service.mode.is_job()
    }

    fn running(&self) -> u64 {
        if self.is_job() {
            // Tasks of a job should complete, so no list of running tasks has them.
            let lost = self.tasks.iter().filter(|task| task.state == TaskState::Running && self.on_down_node(task));
            return self.service.running.unwrap_or(0).saturating_sub(lost.count() as u64);
        }
        if self.tasks.is_empty() {
            // The engine counts tasks that it is stopping.
            let wants_none = self.service.mode == ServiceMode::Global && self.service.desired == Some(0);
            return if wants_none { 0 } else { self.service.running.unwrap_or(0) };
        }
        if self.is_scaled_to_zero() {
            return self.tasks.iter().filter(|task| self.is_running(task)).count() as u64;
        }
        self.wanted().filter(|task| self.is_running(task)).count() as u64
    }

    fn is_scaled_to_zero(&self) -> bool {
        self.service.mode == ServiceMode::Replicated(0)
    }

    /// Counts the running tasks with the spec's image; `None` if no task was read, and where none is replaced: in a job, or at 0 replicas.
    fn fresh(&self) -> Option<u64> {
        let image = self.service.image();
        (!self.tasks.is_empty() && !self.is_job() && !self.is_scaled_to_zero())
            .then(|| self.wanted().filter(|task| self.is_running(task) && task.image == image).count() as u64)
    }

    fn desired(&self, running: u64) -> u64 {
        match self.service.mode {
            ServiceMode::Replicated(replicas) => replicas,
            ServiceMode::ReplicatedJob(wanted) => {
                let left = wanted.saturating_sub(self.service.completed.unwrap_or(0));
                self.service.desired.unwrap_or(running).min(left)
            }
            ServiceMode::Global => match self.nodes_in_use() {
                0 => self.service.desired.unwrap_or(running),
                nodes => nodes,
            },
            _ => self.service.desired.unwrap_or(running),
        }
    }

    /// Counts the nodes on which a task of a global service runs, waits or was given up. The engine's own count leaves
    /// out tasks that wait for their restart delay, and nodes on which the restart policy gave up, so that a service in
    /// trouble would look like one that wants nothing; and it counts a node twice while an update starts the new task
    /// first.
    fn nodes_in_use(&self) -> u64 {
        let delay = self.service.restart_delay + RECOVERED;
        let waits = |task: &&Task| {
            let is_new = task.created.is_none_or(|created| self.now.since(created) < delay);
            let takes = task.node.as_ref().and_then(|id| self.nodes.get(id)).is_none_or(Node::takes_tasks);
            task.desired == TaskState::Ready && !task.state.is_over() && is_new && takes
        };
        let waiting = self.tasks.iter().filter(waits);
        let given_up = self.newest_per_slot().filter(|task| self.is_given_up(task));
        waiting.chain(self.wanted()).chain(given_up).map(|task| &task.node).collect::<BTreeSet<_>>().len() as u64
    }

    /// Returns whether the newest task of a node ended on its own and has no successor, although the node may run one.
    fn is_given_up(&self, newest: &Task) -> bool {
        let node = newest.node.as_ref().and_then(|id| self.nodes.get(id)).filter(|node| node.takes_tasks());
        let has_ended =
            newest.state.is_failure() || has_crashed(self.service, newest) || self.server_sign(newest).is_some();
        has_ended && self.is_current(newest) && !candidates(self.service, node.into_iter()).is_empty()
    }
}

// Global services that no node may run. The engine makes no task for them, and counts 0 of 0.

impl HealthInput<'_> {
    /// Describes why a global service can have no task; `None` if it can, for other services, and before the nodes are known.
    fn no_node(&self) -> Option<String> {
        if !matches!(self.service.mode, ServiceMode::Global | ServiceMode::GlobalJob) || self.nodes.is_empty() {
            return None;
        }
        let nodes = candidates(self.service, self.nodes.values());
        if nodes.iter().any(|node| node.takes_tasks()) {
            return None;
        }
        let why = match nodes.as_slice() {
            [] => format!("none satisfies {}", self.service.constraints.join(" and ")),
            [node] => format!("{} is {}", node.hostname, node.standing()),
            _ => format!("none of its {} nodes is ready and active", nodes.len()),
        };
        Some(crate::text::sanitize::clean(&format!("runs on no node: {why}")))
    }
}

impl HealthInput<'_> {
    fn on_down_node(&self, task: &Task) -> bool {
        let node = task.node.as_ref().and_then(|id| self.nodes.get(id));
        node.is_some_and(|node| node.state == NodeState::Down)
    }

    /// Returns whether a task was lost with its node: nobody knows whether it runs.
    fn is_lost(&self, task: &Task) -> bool {
        !task.state.is_over() && self.on_down_node(task)
    }

    /// Returns the trouble that a service with lost tasks has for another reason: its tasks also fail on nodes that are up. A
    /// failure before the lost task of the same slot is over.
    fn own_trouble(&self) -> Option<HealthState> {
        let is_own = |task: &&Task| task.failed() && self.is_current(task) && !self.on_down_node(task);
        if !self.tasks.iter().any(|task| is_own(&task)) {
            return None;
        }
        let since_loss = self.slots.iter().flat_map(|tasks| {
            let lost = tasks.iter().position(|task| self.is_lost(task)).unwrap_or(tasks.len());
            tasks.iter().copied().take(lost)
        });
        let tasks: Vec<Task> = since_loss.filter(|task| !self.on_down_node(task)).cloned().collect();
        let rest = HealthInput::new(self.service, &tasks, self.nodes, self.now, self.stuck);
        rest.loops(false).or_else(|| rest.newest_ended_badly().then_some(HealthState::Failing))
    }

    /// Returns the nodes whose loss explains missing tasks: in a slot without a running task, the newest task that was
    /// placed and did not fail was on a node that is down or drained.
    fn left(&self) -> Vec<NodeId> {
        let lost = |tasks: &Vec<&Task>| {
            if tasks.iter().any(|task| self.is_running(task) && task.desired == TaskState::Running) {
                return None;
            }
            let newest = tasks.iter().find(|task| task.node.is_some() && task.desired != TaskState::Running)?;
            let node = self.nodes.get(newest.node.as_ref()?)?;
            let gone = node.state == NodeState::Down || node.availability == Availability::Drain;
            (gone && !newest.state.is_failure()).then(|| node.id.clone())
        };
        let nodes: BTreeSet<NodeId> = self.slots.iter().filter_map(lost).collect();
        nodes.into_iter().collect()
    }

    /// Returns whether every task that is missing went, or was asked for, only just now.
    fn is_replacing(&self) -> bool {
        let is_recent = |at: Option<Time>| at.is_some_and(|at| self.now.since(at) < STALLED);
        let is_up = |task: &&Task| task.desired == TaskState::Running && self.is_running(task);
        let missing = self.slots.iter().filter(|tasks| !tasks.iter().any(is_up));
        let mut since = missing.map(|tasks| {
            let waiting = tasks.iter().filter(|task| !task.state.is_over() && !self.is_running(task));
            let asked = waiting.filter_map(|task| task.created).min();
            asked.or_else(|| tasks.iter().filter_map(|task| task.since).max())
        });
        // The list of running tasks arrives before the history, which has the others. Only a service that always replaces its
        // tasks surely has others.
        self.service.restart == RestartCondition::Any && since.all(is_recent)
    }
}

// Waits that have lasted too long. The engine has no deadline: it calls a rollout `updating` for as long as a task waits.

/// The default time that a service may wait without progress before it is stuck.
pub(crate) const STUCK: Duration = Duration::from_secs(120);

/// The number of ended tasks in a slot from which the engine may have forgotten earlier ones.
const KEPT: usize = 4;

impl HealthInput<'_> {
    /// Returns whether a slot has waited for a task, or a rollout for its next step, for the stuck time.
    fn is_stuck(&self) -> bool {
        self.slots.iter().any(|tasks| self.is_slot_stuck(tasks)) || self.idle_rollout().is_some()
    }

    fn is_slot_stuck(&self, tasks: &[&Task]) -> bool {
        let is_up = |task: &&Task| task.desired <= TaskState::Complete && self.is_running(task);
        if !tasks.iter().any(|task| is_awaited(task)) {
            return false;
        }
        // Beside an old task nothing is missing, so the new one may use the start period of its health check too.
        let grace =
            if tasks.iter().any(is_up) { self.service.health_start.unwrap_or_default() } else { Duration::ZERO };
        self.waits_since(tasks).is_some_and(|since| self.now.since(since) >= self.stuck + grace)
    }

    /// Returns since when no new task of a slot has come up. An edit that replaces a waiting task does not end the wait.
    fn waits_since(&self, tasks: &[&Task]) -> Option<Time> {
        let tries = tasks.iter().take_while(|task| !self.may_have_run(task));
        let (count, first) = (tries.clone().count(), tries.last()?);
        let has_forgotten = tasks.iter().skip(count).all(|task| !task.state.is_over()) && count >= KEPT;
        match tasks.get(count) {
            Some(_) if has_forgotten => {
                self.service.update.as_ref().and_then(|update| update.started).or(first.created)
            }
            None if has_forgotten => self.service.created,
            Some(last) if has_crashed(self.service, last) || self.server_sign(last).is_some() => last.since,
            _ => first.created,
        }
    }

    /// Returns whether a task came up, or nothing says that it did not.
    fn may_have_run(&self, task: &Task) -> bool {
        match task.state {
            TaskState::Rejected => false,
            TaskState::Failed => task.message != "starting",
            // A task has its container already while it waits for the restart delay.
            TaskState::Shutdown => task.exit_code.is_some() && task.lifetime() >= self.service.restart_delay + LIVED,
            _ => task.state >= TaskState::Running,
        }
    }

    /// Describes a rollout that has old tasks left, and has done nothing for the stuck time beyond its own delay.
    fn idle_rollout(&self) -> Option<String> {
        let update = self.service.update.as_ref().filter(|update| update.state.is_in_progress())?;
        let old = self.wanted().filter(|task| !self.is_current(task) && !task.state.is_over()).count();
        let moved = self.tasks.iter().filter_map(|task| task.since).chain(update.started).max()?;
        let (policy, idle) = (&self.service.policy, self.now.since(moved));
        let delay = if self.service.rollback().is_some() { policy.rollback.delay } else { policy.delay };
        let is_late = idle >= delay + policy.monitor + self.stuck;
        (old > 0 && is_late).then(|| format!("the rollout has replaced no task for {}; {old} left", span(idle)))
    }
}

/// Returns whether the swarm wants a task to start, now or after a delay.
fn is_awaited(task: &Task) -> bool {
    task.desired <= TaskState::Complete && task.state < TaskState::Running
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use super::*;
    use crate::sample;
    use crate::swarm::{Availability, HealthState, NodeState, STUCK, Service, ServiceMode, UpdateStatus, assess};

    fn judge(service: &Service, tasks: &[Task], nodes: &[Node]) -> HealthState {
        let nodes = nodes.iter().map(|node| (node.id.clone(), node.clone())).collect();
        assess(service, tasks, &nodes, sample::NOW, STUCK).state
    }

    #[test]
    fn words_of_a_service() {
        let service = sample::service("web", "reg/web:1");
        let node = sample::node("a");
        let mut down = node.clone();
        down.state = NodeState::Down;
        let up = sample::task("t1", &service, "a", TaskState::Running, 100);
        let mut pending = sample::task("t2", &service, "a", TaskState::Pending, 5);
        pending.error = "no suitable node (insufficient resources on 3 nodes)".into();
        let mut rejected = sample::task("t0", &service, "a", TaskState::Rejected, 50);
        rejected.desired = TaskState::Shutdown;
        rejected.error = "No such image: reg/web:1".into();
        assert_eq!(judge(&service, std::slice::from_ref(&up), std::slice::from_ref(&node)), HealthState::Ok);
        assert_eq!(judge(&service, std::slice::from_ref(&up), std::slice::from_ref(&down)), HealthState::NodeDown);
        let mut given_up = up.clone();
        given_up.desired = TaskState::Shutdown;
        assert_eq!(judge(&service, &[given_up, pending.clone()], std::slice::from_ref(&down)), HealthState::NodeDown);
        assert_eq!(judge(&service, std::slice::from_ref(&pending), std::slice::from_ref(&node)), HealthState::Pending);
        let mut fetching = sample::task("t3", &service, "a", TaskState::Preparing, 1);
        fetching.created = Some(Time(sample::NOW.0 - 1000));
        assert_eq!(judge(&service, &[rejected.clone(), fetching], std::slice::from_ref(&node)), HealthState::Failing);
        let nodes = BTreeMap::from([(node.id.clone(), node)]);
        let now = assess(&service, &[rejected.clone(), up], &nodes, sample::NOW, STUCK);
        assert_eq!((now.state, now.restarted), (HealthState::Ok, rejected.since), "well again, and that is told");
    }

    #[test]
    fn a_rollback_that_a_client_requested_is_not_the_engines() {
        let update = |state| UpdateStatus { state, message: String::new(), started: None, completed: None };
        for (previous, by_engine) in [(None, true), (Some(sample::places("reg/web:2")), false)] {
            let update = Some(update(UpdateState::RollbackCompleted));
            let service = Service { previous, update, ..sample::service("web", "reg/web:1") };
            assert_eq!(assess(&service, &[], &BTreeMap::new(), sample::NOW, STUCK).engine_rolled_back, by_engine);
        }
    }

    #[test]
    fn a_paused_rollout_whose_tasks_keep_crashing_is_a_crash_loop() {
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let service = Service { update: Some(update), ..sample::service("web", "reg/web:1") };
        let ended = |state: TaskState, ago: i64| Task {
            desired: TaskState::Shutdown,
            created: Some(Time(sample::NOW.0 - (ago + 3) * 1000)),
            ..sample::task(&ago.to_string(), &service, "a", state, ago)
        };
        let next = |state| sample::task("next", &service, "a", state, 1);
        let node = [sample::node("a")];
        for (state, waiting, running) in [
            (TaskState::Failed, HealthState::CrashLoop, HealthState::CrashLoop),
            // It never started.
            (TaskState::Rejected, HealthState::Failing, HealthState::Paused),
        ] {
            for (now, expected) in [(TaskState::Ready, waiting), (TaskState::Running, running)] {
                let tasks = [ended(state.clone(), 40), ended(state.clone(), 20), next(now.clone())];
                assert_eq!(judge(&service, &tasks, &node), expected, "{state:?}, {now:?}");
            }
            assert_eq!(judge(&service, &[ended(state, 20)], &node), HealthState::Failing, "one failure is no loop");
        }
    }

    #[test]
    fn a_paused_rollout_without_a_running_task_is_worse_than_one_with_some() {
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let mode = ServiceMode::Replicated(3);
        // It was written just now, and is not merely starting.
        let service =
            Service { mode, update: Some(update), updated: Some(sample::NOW), ..sample::service("web", "reg/web:1") };
        let task = |slot, state| Task { slot: Some(slot), ..sample::task(&slot.to_string(), &service, "a", state, 60) };
        let failed = |slot| Task { desired: TaskState::Shutdown, ..task(slot, TaskState::Rejected) };
        let node = [sample::node("a")];
        let some = judge(&service, &[task(1, TaskState::Running), task(2, TaskState::Running), failed(3)], &node);
        let none = judge(&service, &[failed(1), failed(2), failed(3)], &node);
        assert_eq!((some, none), (HealthState::Paused, HealthState::Failing));
        assert!(none < some, "the most urgent comes first");
        assert_eq!(judge(&service, &[task(1, TaskState::Preparing)], &node), HealthState::Pending);
    }

    #[test]
    fn what_ended_as_it_should_is_no_trouble() {
        let mut service = sample::service("job", "reg/job:1");
        service.restart = RestartCondition::None;
        service.running = Some(0);
        let mut done = sample::task("t", &service, "a", TaskState::Complete, 90);
        done.desired = TaskState::Shutdown;
        assert_eq!(judge(&service, &[done], &[sample::node("a")]), HealthState::Finished);
        assert_eq!(
            judge(&service, &[], &[sample::node("a")]),
            HealthState::Unknown,
            "its ended tasks were not read yet"
        );
        service.mode = ServiceMode::Replicated(0);
        assert_eq!(judge(&service, &[], &[]), HealthState::Stopped);
    }

    #[test]
    fn coming_up_again_and_again_is_looping() {
        let service = sample::service("web", "reg/web:1");
        let ended = |id: &str, ago: i64| {
            let mut task = sample::task(id, &service, "a", TaskState::Failed, ago);
            task.desired = TaskState::Shutdown;
            task.created = Some(Time(sample::NOW.0 - (ago + 22) * 1000));
            task
        };
        let up = sample::task("t", &service, "a", TaskState::Running, 3);
        // With exit code 0, nothing failed.
        let done = |id: &str, ago: i64| Task { state: TaskState::Complete, ..ended(id, ago) };
        for (first, second, state) in [
            (ended("1", 60), ended("2", 30), HealthState::CrashLoop),
            (done("1", 60), ended("2", 30), HealthState::CrashLoop),
            (done("1", 60), done("2", 30), HealthState::Restarting),
        ] {
            assert_eq!(judge(&service, &[first, second, up.clone()], &[sample::node("a")]), state);
        }
        assert_eq!(judge(&service, &[ended("1", 6000), ended("2", 30), up], &[sample::node("a")]), HealthState::Ok);
    }

    #[test]
    fn what_ends_soon_after_each_start_is_not_ok_while_it_is_up() {
        let service = sample::service("web", "reg/web:1");
        let ended = |id: &str, ago: i64| {
            let mut task = sample::task(id, &service, "a", TaskState::Failed, ago);
            task.desired = TaskState::Shutdown;
            task.created = Some(Time(sample::NOW.0 - (ago + 4) * 1000));
            task
        };
        let up = |ago: i64| sample::task("t", &service, "a", TaskState::Running, ago);
        let seen = |tasks: &[Task]| judge(&service, tasks, &[sample::node("a")]);
        assert_eq!(seen(&[ended("1", 12), ended("2", 6), up(2)]), HealthState::CrashLoop);
        assert_eq!(seen(&[ended("2", 6), up(2)]), HealthState::Ok, "once is no loop");
        assert_eq!(seen(&[ended("1", 99), ended("2", 90), up(60)]), HealthState::Ok, "it got over it");
        let of_old = |id: &str, ago: i64| Task { image: "reg/web:0".into(), ..ended(id, ago) };
        assert_eq!(seen(&[of_old("1", 12), of_old("2", 6), up(2)]), HealthState::Ok, "another image did that");
    }

    /// The health of a service `web` of image 2 whose only slot has these tasks, beside the nodes `a` and `b`.
    fn of_tasks(tasks: &[Task], nodes: &[Node]) -> Health {
        let nodes = nodes.iter().map(|node| (node.id.clone(), node.clone())).collect();
        assess(&sample::service("web", "reg/web:2"), tasks, &nodes, sample::NOW, STUCK)
    }

    fn ended(id: &str, image: &str, node: &str, state: TaskState, ago: i64, error: &str) -> Task {
        let service = sample::service("web", image);
        let desired = TaskState::Shutdown;
        Task { desired, error: error.into(), ..sample::task(id, &service, node, state, ago) }
    }

    #[test]
    fn a_pull_that_takes_long_is_the_cause_and_not_the_failure_before_it() {
        let service = sample::service("web", "reg/web:2");
        let before = ended("old", "reg/web:2", "a", TaskState::Rejected, 300, "No such image: reg/web:2");
        let pulls = |ago| sample::task("new", &service, "a", TaskState::Preparing, ago);
        for (ago, error, waits) in
            [(5, Some("No such image: reg/web:2"), None), (120, None, Some("the node pulls or prepares the image"))]
        {
            let health = of_tasks(&[before.clone(), pulls(ago)], &[sample::node("a")]);
            assert_eq!(health.error.as_ref().map(|error| error.text.as_str()), error, "after {ago} s");
            assert_eq!(health.waits.as_deref(), waits, "after {ago} s");
        }
    }

    #[test]
    fn an_error_of_another_image_or_an_older_spec_is_no_cause() {
        let service = sample::service("web", "reg/web:2");
        let nodes = ["a", "b"].map(sample::node);
        let starts = sample::task("new", &service, "a", TaskState::Starting, 3);
        let crash = |image: &str| ended("old", image, "a", TaskState::Failed, 20, "task: non-zero exit (1)");
        let loops = |image: &str| {
            let one = |id: &str, ago| Task {
                created: Some(Time(sample::NOW.0 - (ago + 22) * 1000)),
                ..ended(id, image, "a", TaskState::Failed, ago, "task: non-zero exit (1)")
            };
            vec![one("1", 100), one("2", 60), one("3", 20), starts.clone()]
        };
        let redeployed = |mut task: Task| {
            Arc::make_mut(&mut task.places).force.value = Some(7.into());
            task
        };
        for (tasks, state, error) in [
            (vec![crash("reg/web:1"), starts.clone()], HealthState::Pending, false),
            (vec![crash("reg/web:2"), starts.clone()], HealthState::Failing, true),
            (vec![redeployed(crash("reg/web:2")), starts.clone()], HealthState::Pending, false),
            (loops("reg/web:1"), HealthState::Pending, false),
            (loops("reg/web:2"), HealthState::CrashLoop, true),
        ] {
            let health = of_tasks(&tasks, &nodes);
            assert_eq!((health.state, health.error.is_some()), (state, error), "{tasks:?}");
        }
    }

    #[test]
    fn what_a_node_lost_is_told_by_the_node_and_not_by_last_nights_error() {
        let service = sample::service("web", "reg/web:2");
        let mut nodes = ["a", "b"].map(sample::node);
        let waits = Task { node: None, ..sample::task("new", &service, "a", TaskState::Pending, 3) };
        let night = ended("n", "reg/web:2", "b", TaskState::Failed, 40_000, "task: non-zero exit (1)");
        let moved = ended("m", "reg/web:2", "b", TaskState::Shutdown, 5, "");
        let tasks = [night, moved, waits];
        let calm = of_tasks(&tasks, &nodes);
        assert_eq!((calm.left.clone(), calm.error), (Vec::new(), None), "it was stopped for another reason");
        nodes[1].availability = Availability::Drain;
        let drained = of_tasks(&tasks, &nodes);
        assert_eq!((drained.left, drained.error), (vec!["b-id".into()], None));
        (nodes[1].availability, nodes[1].state) = (Availability::Active, NodeState::Down);
        assert_eq!(of_tasks(&tasks, &nodes).left, ["b-id"]);
    }

    #[test]
    fn a_global_service_whose_tasks_wait_for_their_restart_wants_them() {
        let (mode, none) = (ServiceMode::Global, Some(0));
        let service = Service { mode, running: none, desired: none, ..sample::service("agent", "reg/agent:1") };
        let failed = Task {
            desired: TaskState::Shutdown,
            error: "task: non-zero exit (3)".into(),
            ..sample::task("1", &service, "a", TaskState::Failed, 2)
        };
        let next = Task { desired: TaskState::Ready, ..sample::task("2", &service, "a", TaskState::Ready, 1) };
        let nodes = BTreeMap::from([("a-id".into(), sample::node("a"))]);
        let given_up = assess(&service, std::slice::from_ref(&failed), &nodes, sample::NOW, STUCK);
        assert_eq!((given_up.state, given_up.running, given_up.desired), (HealthState::Failing, 0, 1), "no more tries");
        let now = assess(&service, &[failed, next], &nodes, sample::NOW, STUCK);
        assert_eq!((now.state, now.running, now.desired), (HealthState::Failing, 0, 1));
        assert_eq!(judge(&service, &[], &[]), HealthState::Ok, "the nodes are not known yet");
    }

    #[test]
    fn a_job_is_well_while_it_runs_and_not_once_a_task_failed() {
        let job = |mode, running, desired, completed| Service {
            mode,
            running: Some(running),
            desired: Some(desired),
            completed: Some(completed),
            restart: RestartCondition::None,
            ..sample::service("job", "reg/job:1")
        };
        let two = ServiceMode::ReplicatedJob(2);
        let task = |state| Task {
            desired: TaskState::Complete,
            ..sample::task("t", &job(two.clone(), 0, 2, 0), "a", state, 5)
        };
        let (runs, done, failed) = (task(TaskState::Running), task(TaskState::Complete), task(TaskState::Failed));
        for (service, tasks, state, counts) in [
            (job(two.clone(), 2, 2, 0), vec![runs.clone()], HealthState::Ok, (2, 2)),
            (job(two.clone(), 1, 2, 1), vec![runs, done.clone()], HealthState::Ok, (1, 1)),
            (job(two.clone(), 0, 2, 2), vec![done.clone()], HealthState::Finished, (0, 0)),
            (job(two.clone(), 0, 2, 0), vec![failed.clone()], HealthState::Failing, (0, 2)),
            (job(ServiceMode::GlobalJob, 0, 0, 1), vec![done], HealthState::Finished, (0, 0)),
            (job(ServiceMode::GlobalJob, 0, 0, 1), vec![failed], HealthState::Failing, (0, 0)),
        ] {
            let now = assess(&service, &tasks, &BTreeMap::from([("a".into(), sample::node("a"))]), sample::NOW, STUCK);
            assert_eq!((now.state, (now.running, now.desired)), (state, counts), "{service:?}");
            assert_eq!(now.fresh, now.running, "no task has another image: {service:?}");
        }
    }

    #[test]
    fn a_job_is_well_again_once_a_later_try_succeeds() {
        let job = |mode, running, completed| Service {
            mode,
            running: Some(running),
            desired: Some(running),
            completed: Some(completed),
            ..sample::service("job", "reg/job:1")
        };
        // The first slot of a replicated job has the number 0, which the engine leaves out.
        let task = |node, state, ago| Task {
            slot: None,
            desired: TaskState::Complete,
            ..sample::task(node, &job(ServiceMode::GlobalJob, 0, 0), node, state, ago)
        };
        let nodes = ["a", "b"].map(sample::node);
        let (again, two) = (job(ServiceMode::GlobalJob, 0, 1), job(ServiceMode::ReplicatedJob(2), 1, 0));
        let failed = || task("a", TaskState::Failed, 60);
        for (service, later, state) in [
            (&again, task("a", TaskState::Complete, 5), HealthState::Finished),
            (&two, task("b", TaskState::Running, 50), HealthState::Ok),
            (&two, task("b", TaskState::Running, 5), HealthState::Failing),
        ] {
            assert_eq!(judge(service, &[failed(), later.clone()], &nodes), state, "{later:?}");
        }
    }

    #[test]
    fn a_rollout_that_leaves_nothing_running_needs_attention() {
        let mut service = sample::service("mail", "reg/mail:2");
        let pulling = sample::task("t", &service, "a", TaskState::Preparing, 5);
        let mut after = |seconds: i64| {
            let started = Some(Time(sample::NOW.0 - seconds * 1000));
            let state = UpdateState::Updating;
            service.update =
                Some(crate::swarm::UpdateStatus { state, message: String::new(), started, completed: None });
            judge(&service, std::slice::from_ref(&pulling), &[sample::node("a")])
        };
        assert_eq!([after(5), after(31)], [HealthState::Updating, HealthState::Pending]);
    }

    #[test]
    fn more_replicas_need_a_moment_to_start() {
        let mut service = sample::service("web", "reg/web:1");
        service.mode = ServiceMode::Replicated(2);
        let up = sample::task("t1", &service, "a", TaskState::Running, 100);
        let mut starting = sample::task("t2", &service, "a", TaskState::Starting, 1);
        starting.slot = Some(2);
        for (seconds, error, expected) in [
            (5, "", HealthState::Starting),
            (60, "", HealthState::Pending),
            (5, "no suitable node", HealthState::Pending),
        ] {
            service.updated = Some(Time(sample::NOW.0 - seconds * 1000));
            starting.created = service.updated;
            starting.error = error.into();
            let tasks = [up.clone(), starting.clone()];
            assert_eq!(judge(&service, &tasks, &[sample::node("a")]), expected, "{seconds} s, {error}");
        }
    }

    #[test]
    fn trouble_is_as_old_as_the_tasks_that_make_it() {
        let service = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "r/web:1") };
        let task = |id: &str, slot, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - ago * 1000)),
            ..sample::task(id, &service, "a", state, ago)
        };
        let up = task("up", 1, TaskState::Running, 86_400);
        for (other, state, seconds) in [
            (task("waits", 2, TaskState::Pending, 240), HealthState::Pending, 240),
            (task("up too", 2, TaskState::Running, 5000), HealthState::Ok, 5000),
        ] {
            let health = assess(&service, &[up.clone(), other], &BTreeMap::new(), sample::NOW, STUCK);
            assert_eq!(health.state, state);
            assert_eq!(health.since.map(|since| sample::NOW.since(since).as_secs()), Some(seconds));
        }
        let crash = |ago| Task { desired: TaskState::Shutdown, ..task(&format!("{ago}"), 1, TaskState::Failed, ago) };
        let crashes = [60, 40, 20].map(crash);
        for (state, since) in [(UpdateState::Updating, (700, false)), (UpdateState::Completed, (60, true))] {
            let started = Some(Time(sample::NOW.0 - 700_000));
            let update = Some(UpdateStatus { state, message: String::new(), started, completed: None });
            let health = assess(&Service { update, ..service.clone() }, &crashes, &BTreeMap::new(), sample::NOW, STUCK);
            assert_eq!((sample::NOW.since(health.since.unwrap()).as_secs(), health.since_is_least), since);
        }
    }

    #[test]
    fn tasks_that_also_fail_on_nodes_that_are_up_are_not_the_lost_nodes_fault() {
        let service = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "r/web:2") };
        let task = |slot, node: &str, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - (ago + 5) * 1000)),
            ..sample::task(&format!("{slot}-{node}-{ago}"), &service, node, state, ago)
        };
        let ended = |slot, node: &str, state, ago| Task {
            desired: TaskState::Shutdown,
            error: "its own error".into(),
            ..task(slot, node, state, ago)
        };
        let lost = Task { desired: TaskState::Shutdown, ..task(2, "down", TaskState::Running, 900) };
        let waits = Task { error: "no suitable node".into(), ..task(2, "up", TaskState::Pending, 1) };
        let waits = Task { node: None, ..waits };
        let (failed, rejected) = (TaskState::Failed, TaskState::Rejected);
        let mut nodes = BTreeMap::from(["up", "down"].map(|name| (format!("{name}-id").into(), sample::node(name))));
        nodes.get_mut("down-id").unwrap().state = NodeState::Down;
        for (others, state, error) in [
            (
                vec![
                    task(1, "up", TaskState::Running, 3),
                    ended(1, "up", failed.clone(), 10),
                    ended(1, "up", failed.clone(), 20),
                ],
                HealthState::CrashLoop,
                "its own error",
            ),
            (vec![ended(1, "up", rejected, 5)], HealthState::Failing, "its own error"),
            (vec![task(1, "up", TaskState::Running, 900)], HealthState::NodeDown, "no suitable node"),
            // Before its slot had the task that is lost.
            (
                vec![task(1, "up", TaskState::Running, 900), ended(2, "up", failed.clone(), 950)],
                HealthState::NodeDown,
                "no suitable node",
            ),
            (
                vec![task(1, "up", TaskState::Running, 900), ended(2, "down", failed, 10)],
                HealthState::NodeDown,
                "no suitable node",
            ),
        ] {
            let tasks = [vec![lost.clone(), waits.clone()], others].concat();
            let health = assess(&service, &tasks, &nodes, sample::NOW, STUCK);
            assert_eq!((health.state, health.error.unwrap().text.as_str()), (state, error), "{tasks:#?}");
        }
    }

    #[test]
    fn a_task_that_is_replaced_beside_others_is_trouble_only_if_that_takes_long() {
        let two = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "reg/web:1") };
        let task = |slot, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - ago * 1000)),
            ..sample::task(&format!("{slot}-{ago}"), &two, "a", state, ago)
        };
        let up = task(1, TaskState::Running, 900);
        let done = |ago| Task {
            desired: TaskState::Shutdown,
            created: Some(Time(sample::NOW.0 - 900_000)),
            ..task(2, TaskState::Complete, ago)
        };
        // It waits for the restart delay.
        let next = |ago| Task { desired: TaskState::Ready, ..task(2, TaskState::Ready, ago) };
        let refused = Task { error: "no suitable node".into(), ..task(2, TaskState::Pending, 5) };
        let node = sample::node("a");
        let nodes = BTreeMap::from([(node.id.clone(), node)]);
        for (tasks, state, seconds) in [
            (vec![up.clone(), done(5), next(5)], HealthState::Starting, Some(5)),
            (vec![up.clone(), done(5), next(5), task(3, TaskState::Pending, 60)], HealthState::Pending, Some(60)),
            (vec![up.clone(), done(5), refused], HealthState::Pending, Some(5)),
            // The list of running tasks arrives before the history that says since when one is missing.
            (vec![up], HealthState::Starting, None),
        ] {
            let health = assess(&two, &tasks, &nodes, sample::NOW, STUCK);
            let since = health.since.map(|since| sample::NOW.since(since).as_secs());
            assert_eq!((health.state, since), (state, seconds), "{tasks:#?}");
        }
        assert_eq!(
            assess(&two, &[done(5), next(5)], &nodes, sample::NOW, STUCK).state,
            HealthState::Restarting,
            "none runs"
        );
    }
}
