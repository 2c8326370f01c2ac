//! The observed state of a step's service while the step is being applied.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::change::{NextTask, SilentNode, Wait, for_failure};
use crate::plan::Direction;
use crate::swarm::id::NodeId;
use crate::swarm::reason::{Reason, reports_out_of_memory};
use crate::swarm::rollout_end::monitor_time;
use crate::swarm::{
    Node, NodeState, PLACEMENT, RestartCondition, RollbackOrigin, Service, ServiceMode, SpecPart, Task, TaskPair,
    TaskState, TemplateParts, UpdateState, admits, candidates, share_slot, shared_database,
};
use crate::text::problem::Problem;
use crate::time::{Time, span};

/// The time that the engine may take, under load too, to report an update state after an update.
const SILENT: Duration = Duration::from_secs(3);

/// The state of a spec's edited fields, relative to the step's direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditedFieldsState {
    /// The values that the step goes to.
    Target,
    /// The values that the step comes from.
    Origin,
    /// Other values, set by another client.
    Diverged,
}

/// Another number of replicas, in the step's direction.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaChange<'a> {
    /// The number before.
    pub from: u64,
    /// The wanted number.
    pub to: u64,
    /// The slots that had a task before the update.
    pub slots: &'a BTreeSet<u64>,
}

impl ReplicaChange<'_> {
    /// Returns whether a task is in a slot that the update added.
    pub fn is_added(&self, task: &Task) -> bool {
        self.to > self.from && task.slot.is_some_and(|slot| !self.slots.contains(&slot))
    }
}

/// One observation of a step's service, with the context to judge it.
#[derive(Clone, Copy, Debug)]
pub struct ServiceObservation<'a> {
    /// The service as last read.
    pub service: &'a Service,
    /// The service's whole task history.
    pub tasks: &'a [Task],
    pub nodes: &'a BTreeMap<NodeId, Node>,
    pub spot: EditedFieldsState,
    pub direction: Direction,
    /// The image reference that the step goes to; for another number of replicas, the present one.
    pub target: &'a str,
    /// The number of replicas that the step sets; `None` for a step that is about an image.
    pub scaling: Option<ReplicaChange<'a>>,
    /// The service's template, if the step edits it: it then tells new tasks from old ones too.
    pub template: Option<&'a TemplateParts>,
    /// Set if the engine replaces the tasks for their ports, which no task shows.
    pub renews_ports: bool,
    /// The ids of the tasks from before the update: their failures do not count.
    pub known: &'a BTreeSet<String>,
    /// The start, by the engine's clock, of an update that another process posted: failures of older tasks
    /// do not count. `None` if this process posted the update.
    pub since: Option<Time>,
    /// The time since this observation of the step began.
    pub waited: Duration,
    /// The time for which the set of running tasks has not changed.
    pub steady: Duration,
}

impl ServiceObservation<'_> {
    /// Returns the ids of the tasks that count: one per slot, of the target, running on a node that
    /// responds. If the service's tasks may end, completed new tasks count as well.
    pub fn up(&self) -> Vec<&str> {
        let counts = |task: &&Task| {
            let runs = task.state == TaskState::Running && task.desired <= TaskState::Complete && self.is_heard(task);
            self.is_fresh(task) && (runs || self.has_completed(task))
        };
        let mut slots = BTreeMap::new();
        for task in self.tasks.iter().filter(counts) {
            let slot =
                task.slot.map_or_else(|| task.node.as_deref().unwrap_or_default().to_owned(), |slot| slot.to_string());
            slots.entry(slot).or_insert(task.id.as_str());
        }
        slots.into_values().collect()
    }

    /// Returns the time for which the service's update policy may keep the rollout where it is now. A wait is not stuck
    /// before that is over.
    pub fn policy_wait(&self) -> Duration {
        let policy = &self.service.policy;
        match self.service.update.as_ref().map(|update| &update.state) {
            _ if self.scaling.is_some() || self.service.is_held() => Duration::ZERO,
            _ if self.tasks.iter().any(|task| self.follows_unplaced(task)) => Task::AWAITED_STOP,
            // Its batches are not told apart.
            Some(UpdateState::RollbackStarted) => {
                let slots = self.wanted().and_then(|wanted| u32::try_from(wanted).ok()).unwrap_or(1);
                policy.rollback.delay.saturating_mul(slots)
            }
            // The engine looks at a failure in the last batch only after the delay.
            Some(UpdateState::Updating) if self.failure().is_some() => policy.delay,
            _ if self.has_task_coming() => Duration::ZERO,
            Some(UpdateState::Updating | UpdateState::Paused | UpdateState::RollbackPaused) => {
                policy.delay.saturating_add(policy.monitor)
            }
            _ => Duration::ZERO,
        }
    }

    /// Returns the oldest new task that failed: later failures have the same cause, or follow from it.
    pub fn failure(&self) -> Option<&Task> {
        let fails = |task: &&Task| {
            let ended = task.state == TaskState::Complete && !self.may_end(task);
            // At the goal, a task from before the update may have the same image: the force counter
            // distinguishes them.
            let ours =
                if self.spot == EditedFieldsState::Target { self.is_fresh(task) } else { task.image == self.target };
            ours && self.is_new(task) && (task.failed() || ended) && !self.ended_with_its_engine(task)
        };
        self.tasks.iter().filter(fails).min_by_key(|task| task.created)
    }

    /// Returns the new tasks that an engine ended by itself.
    pub(crate) fn interrupted(&self) -> impl Iterator<Item = &Task> {
        self.tasks.iter().filter(|task| self.is_new(task) && self.engine_fault(task).is_some())
    }

    /// Describes a task's failure: state, node and error.
    pub fn describe(&self, task: &Task) -> Problem {
        if let Some(fault) = self.engine_fault(task) {
            return Problem::new(fault, for_failure(&task.error));
        }
        let problem = match (&task.state, task.error.as_str()) {
            (TaskState::Complete, _) if self.may_end(task) => {
                let time = span(monitor_time(&self.service.policy));
                Problem::new(
                    format!("it exited with code 0, and within {time} the engine counts that as a failure"),
                    "if its tasks are meant to end, run `docker service update --update-failure-action continue SERVICE` first",
                )
            }
            // The engine reports both as `complete`, without an error.
            (TaskState::Complete, _) => Problem::new(
                "it exited with code 0, but should keep running",
                "either the engine stopped it for a failed health check, or it ended on its own: look at the service's logs, \
                 and at the health check of its spec or image",
            ),
            (_, "") => Problem::new(task.message.as_str(), for_failure(&task.message)),
            (_, error) => Problem::new(error, for_failure(error)),
        };
        let on = if task.node.is_some() { format!(" on {}", self.host(task)) } else { String::new() };
        problem.causing(&format!("{}{on}", task.state))
    }

    /// Returns the host name of a task's node, its id if the node is unknown, or `no node`.
    pub fn host(&self, task: &Task) -> String {
        let unknown = || task.node.as_deref().unwrap_or("no node").to_owned();
        self.node(task).map_or_else(unknown, |node| node.hostname.clone())
    }

    /// Returns a task's node; `None` if it is not assigned, or unknown.
    pub fn node(&self, task: &Task) -> Option<&Node> {
        self.nodes.get(task.node.as_ref()?)
    }

    /// Returns what the engine says about the update.
    pub(crate) fn message(&self) -> Problem {
        let message = self.service.update.as_ref().map_or("", |update| &update.message);
        Problem::new(message, for_failure(message))
    }

    pub(crate) fn silent_node(&self, task: &Task) -> SilentNode {
        SilentNode { host: self.host(task), state: self.node(task).map(|node| node.state.clone()) }
    }

    pub(crate) fn is_heard(&self, task: &Task) -> bool {
        self.node(task).is_some_and(|node| node.state == NodeState::Ready)
    }

    pub(crate) fn is_new(&self, task: &Task) -> bool {
        let since = match (task.created, self.since) {
            (Some(created), Some(since)) => created >= since,
            _ => true,
        };
        since && !self.known.contains(&task.id)
    }

    /// Returns whether a task has the target image and the spec's current force counter; while scaling, also whether its
    /// slot is new.
    pub fn is_fresh(&self, task: &Task) -> bool {
        if self.scaling.is_some_and(|scaling| !scaling.is_added(task)) {
            return false;
        }
        task.image == self.target
            && task.places.force_count() == self.service.places.force_count()
            && self.template.is_none_or(|wanted| self.has_template(task, wanted))
            && !(self.renews_ports && !self.is_new(task) && self.may_be_rolling())
    }

    /// Returns whether the engine reports a rollout, or may not have come to that yet.
    pub(crate) fn may_be_rolling(&self) -> bool {
        self.service.update.as_ref().map_or(self.waited < SILENT, |update| update.state.is_in_progress())
    }

    /// Returns whether a task has the service's template, or stays although it has not: the engine keeps a task that differs
    /// only in its placement while its node still fits.
    fn has_template(&self, task: &Task, wanted: &TemplateParts) -> bool {
        let beside_placement = |part: &&SpecPart| !part.key.path.starts_with(PLACEMENT);
        let is_only_placed_otherwise = || {
            let own = task.parts.as_ref()?;
            let is_same = own.parts.iter().filter(beside_placement).eq(wanted.parts.iter().filter(beside_placement));
            let fits = !candidates(self.service, std::iter::once(self.node(task)?)).is_empty();
            Some(is_same && own.parts != wanted.parts && fits)
        };
        task.rest.as_deref() == Some(&self.service.template) || is_only_placed_otherwise() == Some(true)
    }

    /// Returns whether a task of the target is on its way to running.
    pub(crate) fn has_task_coming(&self) -> bool {
        let is_coming = |task: &Task| task.desired <= TaskState::Running && task.state < TaskState::Running;
        self.tasks.iter().any(|task| self.is_fresh(task) && is_coming(task))
    }

    /// Returns a task that should keep running but is not of the target.
    pub(crate) fn old(&self) -> Option<&Task> {
        let old = |task: &&Task| !self.is_fresh(task) && task.desired == TaskState::Running && !task.state.is_over();
        self.tasks.iter().find(old)
    }

    /// Returns the host on which the old server of a database still runs, although the next one in its slot has started.
    pub fn second_server(&self) -> Option<String> {
        let has_started = |task: &Task| matches!(task.state, TaskState::Starting | TaskState::Running);
        let is_overtaken = |old: &&Task| {
            let follows = |next: &Task| !next.is_stopping() && has_started(next) && share_slot(self.service, old, next);
            old.is_stopping() && has_started(old) && self.is_heard(old) && self.tasks.iter().any(follows)
        };
        shared_database(self.service, TaskPair::OldAndNew)?;
        self.tasks.iter().find(is_overtaken).map(|old| self.host(old))
    }

    /// Returns the number of tasks that have to run; `None` if none of its nodes takes one.
    pub(crate) fn wanted(&self) -> Option<u64> {
        match self.service.mode {
            ServiceMode::Replicated(replicas) => return Some(replicas),
            // A job's tasks run one after another: waiting for the first one is enough.
            ServiceMode::ReplicatedJob(completions) => return Some(completions.min(1)),
            _ => {}
        }
        let candidates = candidates(self.service, self.nodes.values());
        let takes = |node: &&&Node| node.takes_tasks() && admits(&self.service.places, node);
        let count = candidates.iter().filter(takes).count() as u64;
        (count > 0 || candidates.is_empty()).then_some(count)
    }

    /// Returns whether the engine's rollback holds a task back for the one before it in its slot, which never ran.
    fn follows_unplaced(&self, task: &Task) -> bool {
        let earlier =
            || self.tasks.iter().filter(|old| old.created < task.created && share_slot(self.service, old, task));
        task.desired < TaskState::Running && earlier().max_by_key(|old| old.created).is_some_and(Task::is_unplaced)
    }

    /// Returns what the missing tasks wait for.
    pub(crate) fn missing(&self, up: u64, wanted: u64) -> Wait {
        let next = self
            .tasks
            .iter()
            .filter(|task| self.is_fresh(task) && !task.state.is_over() && task.desired <= TaskState::Complete)
            .filter(|task| task.state != TaskState::Running || !self.is_heard(task))
            .max_by_key(|task| (task.desired == TaskState::Running, !task.error.is_empty(), task.created));
        let Some(task) = next else {
            let delay = self.service.policy.delay;
            let is_updating = self.service.update.as_ref().is_some_and(|update| update.state == UpdateState::Updating);
            let is_delayed = is_updating && up > 0 && !delay.is_zero();
            return Wait::Tasks { up, wanted, next: is_delayed.then_some(NextTask::AfterDelay(delay)) };
        };
        let is_on_its_way = matches!(task.state, TaskState::Pending | TaskState::Preparing | TaskState::Starting);
        let next = match task.state {
            TaskState::Running => NextTask::Unheard(self.silent_node(task)),
            // A port or a maximum per node is taken until the old task has stopped: no reason to worry yet.
            TaskState::Pending if self.tasks.iter().any(|old| old.lingers() && self.is_heard(old)) => {
                NextTask::AfterOldTask
            }
            _ if !task.error.is_empty() => return Wait::Scheduler(task.error.to_string()),
            _ if !is_on_its_way && self.follows_unplaced(task) => NextTask::AfterUnplacedTask,
            _ if !is_on_its_way && task.desired < TaskState::Running => NextTask::AfterOldTask,
            _ => NextTask::In { state: task.state.clone(), host: self.host(task) },
        };
        Wait::Tasks { up, wanted, next: Some(next) }
    }

    /// Returns whether a client requested the engine's rollback.
    pub(crate) fn is_asked_rollback(&self) -> bool {
        self.service.rollback() == Some(RollbackOrigin::Client)
    }
}

// Tasks that an engine ended by itself: their end says nothing about the image.

/// The time between the end of a task and the return of its engine, at most: the engine reports both when it connects.
const TOGETHER: Duration = Duration::from_secs(10);
/// The exit codes of containers that were stopped (SIGTERM) or killed (SIGKILL).
const STOPPED: [i64; 2] = [143, 137];

impl ServiceObservation<'_> {
    /// Describes how an engine ended a task by itself; `None` if the task ended otherwise.
    pub(crate) fn engine_fault(&self, task: &Task) -> Option<String> {
        let host = self.host(task);
        if task.was_interrupted() && task.reason() == Reason::ContainerLost {
            return Some(format!("the engine on {host} restarted, which ended a task there"));
        }
        if self.ended_with_its_engine(task) {
            return Some(format!(
                "a task on {host} was killed, possibly because its engine restarted ({})",
                task.error
            ));
        }
        let fault = "`context canceled`, a fault of the engine and not of the image";
        task.was_interrupted().then(|| format!("{host} broke off the start of a task itself ({fault})"))
    }

    /// Returns whether a restart of its engine killed a task. A second restart later counts as a failure: the image may be what
    /// brings the engines down, as by using up the memory of their machines.
    pub(crate) fn ended_with_its_engine(&self, task: &Task) -> bool {
        let first = self.tasks.iter().filter_map(|other| self.killed_by_restart(other)).min();
        self.killed_by_restart(task).zip(first).is_some_and(|(at, first)| at.since(first) <= TOGETHER)
    }

    /// Returns when a new task was killed, if its node was written at about that time. An engine that connects causes such a
    /// write, but so do overlay networks and labels, so a cause that the task's error names comes first.
    fn killed_by_restart(&self, task: &Task) -> Option<Time> {
        if task.was_unhealthy() || reports_out_of_memory(&task.error) {
            return None;
        }
        // Without a successor, the step would wait for ever while the service is down.
        if self.service.restart == RestartCondition::None {
            return None;
        }
        if task.state != TaskState::Failed || !self.is_new(task) {
            return None;
        }
        let at = task.since?;
        let connected = self.node(task)?.written.filter(|written| Some(*written) > task.created)?;
        let is_killed = task.exit_code.is_some_and(|code| STOPPED.contains(&code));
        (is_killed && at.since(connected).max(connected.since(at)) <= TOGETHER).then_some(at)
    }
}

// Tasks that are meant to end. The engine counts such an end within the monitor time as a failure of the update.

impl ServiceObservation<'_> {
    /// Returns whether the service's tasks may end: true for jobs, and for a restart condition other than `any`.
    fn ends(&self) -> bool {
        self.service.mode.is_job() || self.service.restart != RestartCondition::Any
    }

    /// Returns whether a task may end as it did: a server's may not, whatever its restart condition.
    pub(crate) fn may_end(&self, task: &Task) -> bool {
        self.ends() && self.service.server_sign(task, self.tasks).is_none()
    }

    /// Returns whether every slot has run the target, or runs it.
    pub(crate) fn has_run_to_its_end(&self) -> bool {
        self.ends() && self.wanted().is_some_and(|wanted| self.up().len() as u64 >= wanted) && self.old().is_none()
    }

    /// Returns whether a task has completed, and stands for its slot. The engine does not run a slot again whose last task
    /// has the present template, however old that is; of a job it runs all.
    pub(crate) fn has_completed(&self, task: &Task) -> bool {
        let is_kept = || {
            !self.service.mode.is_job()
                && task.desired != TaskState::Remove
                && task.rest.as_ref().is_none_or(|rest| **rest == self.service.template)
                && !self.tasks.iter().any(|other| other.created > task.created && share_slot(self.service, task, other))
        };
        task.state == TaskState::Complete && self.may_end(task) && (self.is_new(task) || is_kept())
    }

    /// Returns the new tasks of the target that completed as they may.
    pub(crate) fn completed(&self) -> impl Iterator<Item = &Task> {
        let is_it = |task: &&Task| task.state == TaskState::Complete && task.image == self.target && self.is_new(task);
        self.tasks.iter().filter(is_it).filter(|task| self.may_end(task))
    }
}
