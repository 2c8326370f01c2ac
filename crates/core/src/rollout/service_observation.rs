//! The observed state of a step's service while the step is being applied.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::change::{NextTask, SilentNode, Wait, for_failure};
use crate::plan::Direction;
use crate::swarm::reason::{Reason, exit_code};
use crate::swarm::rollout_end::monitor_time;
use crate::swarm::{
    Node, NodeState, PLACEMENT, RestartCondition, RollbackOrigin, Service, ServiceMode, SpecPart, Task, TaskPair,
    TaskState, TemplateParts, UpdateState, admits, candidates, share_slot, shared_database,
};
use crate::text::Problem;
use crate::text::quoted;
use crate::time::{Time, span};
use crate::timeline::limits::SLACK;
use crate::timeline::{Run, RunState, Setting, Timeline, Workload};

/// The state of a spec's edited fields, relative to the step's direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditedFieldsState {
    /// The values that the step goes to.
    Target,
    /// The values that the step comes from.
    Origin,
    /// Other values, set by another tool.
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
    pub setting: Setting<'a>,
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

impl<'a> ServiceObservation<'a> {
    pub fn timeline(&self) -> Timeline<'a> {
        Timeline::new(self.service, self.tasks, self.setting)
    }

    /// Iterates over the tasks since the update whose runs are `chosen`.
    fn new_tasks(&self, is_chosen: impl Fn(&Run<'a>) -> bool) -> impl Iterator<Item = &'a Task> {
        self.timeline().runs.into_iter().filter(move |run| is_chosen(run) && self.is_new(run.task)).map(|run| run.task)
    }

    /// Returns the ids of the tasks that count: one per slot, of the target, that runs on a node that responds or has completed.
    pub fn up(&self) -> Vec<&'a str> {
        let timeline = self.timeline();
        // The engine does not run a slot again whose last task has the present template, however old that is; of a job it runs all.
        let is_kept = |run: &Run<'_>| {
            !self.service.mode.is_job()
                && run.is_current
                && timeline.last_runs().any(|last| last.task.id == run.task.id)
        };
        let counts = |run: &&Run<'_>| match run.state {
            _ if !self.is_fresh(run.task) => false,
            RunState::Running => self.is_heard(run.task),
            RunState::Completed => self.is_new(run.task) || is_kept(run),
            _ => false,
        };
        timeline.slots().filter_map(|slot| Some(slot.iter().find(counts)?.task.id.as_str())).collect()
    }

    /// Returns the wait for a job whose program runs. With a health check, as from the image of its server, it stays `starting`.
    pub(crate) fn running_job(&self) -> Option<Wait> {
        let timeline = Some(self.timeline()).filter(|timeline| timeline.workload == Workload::Job)?;
        let runs = |run: &&Run<'_>| {
            run.is_running() || (run.state == RunState::Waiting && run.task.state == TaskState::Starting)
        };
        let running = timeline.runs.iter().filter(runs).find(|run| self.is_fresh(run.task))?;
        Some(Wait::JobRuns { host: self.host(running.task) })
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
        // At the goal, a task from before the update may have the same image: the force counter distinguishes them.
        let is_ours = |task: &&Task| {
            if self.spot == EditedFieldsState::Target { self.is_fresh(task) } else { task.image == self.target }
        };
        // Without a successor for a displaced task, the step would wait for ever while the service is down.
        let is_final = self.service.restart == RestartCondition::None && self.service.mode != ServiceMode::Global;
        self.new_tasks(|run| run.has_failed() || (is_final && run.is_displaced()))
            .filter(is_ours)
            .min_by_key(|task| task.created)
    }

    /// Returns the new tasks that an engine ended by itself.
    pub(crate) fn interrupted(&self) -> impl Iterator<Item = &Task> {
        self.new_tasks(Run::is_displaced)
    }

    /// Says why the engine paused the rollout, if that was for a new task which the swarm itself took off its node.
    pub(crate) fn stop_behind_pause(&self) -> Option<Problem> {
        let message = self.message();
        let task = self.new_tasks(|run| run.state == RunState::Stopped).find(|task| message.why.contains(&task.id))?;
        Some(Problem::new(format!("Docker removed a new task from {}", self.host(task)), message.hint))
    }

    /// Describes a task's failure: state, node and error.
    pub fn describe(&self, task: &Task) -> Problem {
        if let Some(fault) = self.engine_fault(task) {
            return Problem::new(fault, for_failure(&task.error, &self.service.name));
        }
        let problem = match (&task.state, task.error.as_str()) {
            (TaskState::Complete, _) if self.timeline().workload != Workload::Server => {
                let time = span(monitor_time(&self.service.policy));
                Problem::new(
                    format!("the task exited with code 0, and Docker treats any exit within {time} as a failure"),
                    format!(
                        "if the tasks are meant to exit, run `docker service update --update-failure-action continue \
                         {}` first",
                        quoted(&self.service.name)
                    ),
                )
            }
            // The engine reports both as `complete`, without an error.
            (TaskState::Complete, _) => Problem::new(
                "the task exited with code 0, but should keep running",
                "either Docker stopped the task after a failed health check, or it exited on its own: check the \
                 service's logs and its health check",
            ),
            (_, "") => Problem::new(task.message.as_str(), for_failure(&task.message, &self.service.name)),
            (_, error) => Problem::new(error, for_failure(error, &self.service.name)),
        };
        let on = if task.node.is_some() { format!(" on {}", self.host(task)) } else { String::new() };
        match Reason::of(&task.error) {
            Reason::Exited if let Some(code) = exit_code(&task.error) => {
                let cause = task.error.split_once("): ").map(|(_, cause)| format!(": {cause}")).unwrap_or_default();
                Problem { why: format!("crashed{on} (exit {code}){cause}"), ..problem }
            }
            _ => problem.causing(&format!("{}{on}", task.state)),
        }
    }

    /// Returns the host name of a task's node, its id if the node is unknown, or `no node`.
    pub fn host(&self, task: &Task) -> String {
        let unknown = || task.node.as_deref().unwrap_or("no node").to_owned();
        self.node(task).map_or_else(unknown, |node| node.hostname.clone())
    }

    /// Returns a task's node; `None` if it is not assigned, or unknown.
    pub fn node(&self, task: &Task) -> Option<&Node> {
        self.setting.nodes.get(task.node.as_ref()?)
    }

    /// Returns what the engine says about the update.
    pub(crate) fn message(&self) -> Problem {
        let message = self.service.update.as_ref().map_or("", |update| &update.message);
        Problem::new(message, for_failure(message, &self.service.name))
    }

    pub(crate) fn silent_node(&self, task: &Task) -> SilentNode {
        SilentNode { host: self.host(task), state: self.node(task).map(|node| node.state.clone()) }
    }

    pub(crate) fn is_heard(&self, task: &Task) -> bool {
        self.node(task).is_some_and(|node| node.state == NodeState::Ready)
    }

    pub fn is_new(&self, task: &Task) -> bool {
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
            && task.editable_fields.force_count() == self.service.editable_fields.force_count()
            && self.template.is_none_or(|wanted| self.has_template(task, wanted))
            && !(self.renews_ports && !self.is_new(task) && self.may_be_rolling())
    }

    /// Returns whether the engine reports a rollout, or may not have come to that yet.
    pub(crate) fn may_be_rolling(&self) -> bool {
        self.service.update.as_ref().map_or(self.waited < SLACK, |update| update.state.is_in_progress())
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
            ServiceMode::Replicated(tasks) | ServiceMode::ReplicatedJob(tasks) => return Some(tasks),
            _ => {}
        }
        let candidates = candidates(self.service, self.setting.nodes.values());
        let takes = |node: &&&Node| node.takes_tasks() && admits(&self.service.editable_fields, node);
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

    /// Describes how an engine ended a task by itself; `None` if the task ended otherwise.
    pub(crate) fn engine_fault(&self, task: &Task) -> Option<String> {
        let host = self.host(self.interrupted().find(|other| other.id == task.id)?);
        Some(match task.reason() {
            Reason::ContainerLost => format!("the Docker daemon on {host} restarted, which stopped a task there"),
            Reason::Evicted => format!("{host} no longer meets the constraints, which stopped a task there"),
            Reason::StartCancelled => {
                format!("{host} aborted the start of a task (a fault of Docker, not of the image)")
            }
            _ => format!("a task on {host} was killed, possibly because the Docker daemon restarted ({})", task.error),
        })
    }

    /// Returns whether its tasks may end, and every slot has run the target or runs it.
    pub(crate) fn has_run_to_its_end(&self) -> bool {
        self.timeline().workload != Workload::Server
            && self.wanted().is_some_and(|wanted| self.up().len() as u64 >= wanted)
            && self.old().is_none()
    }

    /// Returns the new tasks of the target that completed as they may.
    pub(crate) fn completed(&self) -> impl Iterator<Item = &Task> {
        self.new_tasks(|run| run.state == RunState::Completed && run.task.image == self.target)
    }
}
