//! Answers questions about a service and its tasks while a step is being applied, such as which tasks are new and which
//! have failed.
//!
//! Start at [`ServiceObservation`].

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
use crate::timeline::{Run, RunState, Timeline, TimelineContext, Workload};

/// Whether the spec fields that a step edits currently have the step's new values, its old values, or neither. During a
/// rollback, new and old are swapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditedFieldsState {
    /// The fields have the values that are being applied.
    Target,
    /// The fields have the values that are being replaced.
    Origin,
    /// The fields have other values, which another tool has set.
    Diverged,
}

/// A change of the number of replicas. During a rollback, `from` and `to` are swapped.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaChange<'a> {
    pub from: u64,
    pub to: u64,
    /// The slots that had a task before the update.
    pub slots: &'a BTreeSet<u64>,
}

impl ReplicaChange<'_> {
    /// True if the task is in a slot that scaling up has added.
    pub fn is_added(&self, task: &Task) -> bool {
        self.to > self.from && task.slot.is_some_and(|slot| !self.slots.contains(&slot))
    }
}

/// One observation of a step's service, with the context that is needed to judge the step.
#[derive(Clone, Copy, Debug)]
pub struct ServiceObservation<'a> {
    pub service: &'a Service,
    /// All tasks that Docker lists for the service, including past tasks.
    pub tasks: &'a [Task],
    pub setting: TimelineContext<'a>,
    pub spot: EditedFieldsState,
    pub direction: Direction,
    /// The image reference that is being applied. For a scale step, this is the current image.
    pub target: &'a str,
    /// The old and new replica counts if the step scales the service, or `None` if the step updates the image.
    pub scaling: Option<ReplicaChange<'a>>,
    /// The service's task template, if the step edits it. The template then also distinguishes new tasks from old ones.
    pub template: Option<&'a TemplateParts>,
    /// True if Docker replaces the tasks because the ports changed, which cannot be seen in the tasks themselves.
    pub renews_ports: bool,
    /// The ids of the tasks from before the update. Their failures do not count.
    pub known: &'a BTreeSet<String>,
    /// The start of the update by Docker's clock, if another process sent the update; `None` if this process did.
    /// Failures of tasks from before this time do not count.
    pub since: Option<Time>,
    /// How long the step has been watched.
    pub waited: Duration,
    /// How long the set of running tasks has stayed the same.
    pub steady: Duration,
}

impl<'a> ServiceObservation<'a> {
    pub fn timeline(&self) -> Timeline<'a> {
        Timeline::new(self.service, self.tasks, self.setting)
    }

    /// Iterates over the tasks that were created since the update. `is_chosen` filters them by their entry in the
    /// service's timeline, which shows for example whether a task crashed.
    fn new_tasks(&self, is_chosen: impl Fn(&Run<'a>) -> bool) -> impl Iterator<Item = &'a Task> {
        self.timeline().runs.into_iter().filter(move |run| is_chosen(run) && self.is_new(run.task)).map(|run| run.task)
    }

    /// Returns the ids of the tasks that count as up, at most one per slot. Such a task has the new spec, and has
    /// completed or runs on a responding node.
    pub fn up(&self) -> Vec<&'a str> {
        let timeline = self.timeline();
        // Docker does not rerun a slot whose last task has the current template, however old that task is. In a job
        // mode, Docker reruns all slots.
        let is_kept = |run: &Run<'_>| {
            !self.service.mode.is_job()
                && run.is_current
                && timeline.last_runs().any(|last| last.task.id == run.task.id)
        };
        let counts = |run: &&Run<'_>| match run.state {
            _ if !self.is_fresh(run.task) => false,
            RunState::Running => self.is_on_ready_node(run.task),
            RunState::Completed => self.is_new(run.task) || is_kept(run),
            _ => false,
        };
        timeline.slots().filter_map(|slot| Some(slot.iter().find(counts)?.task.id.as_str())).collect()
    }

    /// Returns the reason to keep waiting if the service is a job that is still running.
    ///
    /// A job that has a health check, for example from a database image, stays in the state `starting` while it runs.
    pub(crate) fn running_job(&self) -> Option<Wait> {
        let timeline = Some(self.timeline()).filter(|timeline| timeline.workload == Workload::Job)?;
        let runs = |run: &&Run<'_>| {
            run.is_running() || (run.state == RunState::Waiting && run.task.state == TaskState::Starting)
        };
        let running = timeline.runs.iter().filter(runs).find(|run| self.is_fresh(run.task))?;
        Some(Wait::JobRuns { host: self.host(running.task) })
    }

    /// Returns how long the service's update policy may legitimately keep the rollout at its current point. The step
    /// does not count as stuck until that time has passed.
    pub fn policy_wait(&self) -> Duration {
        let policy = &self.service.policy;
        match self.service.update.as_ref().map(|update| &update.state) {
            _ if self.scaling.is_some() || self.service.is_held() => Duration::ZERO,
            _ if self.tasks.iter().any(|task| self.follows_unplaced(task)) => Task::AWAITED_STOP,
            // The batches of Docker's rollback cannot be told apart, so allow one delay for each slot.
            Some(UpdateState::RollbackStarted) => {
                let slots = self.wanted().and_then(|wanted| u32::try_from(wanted).ok()).unwrap_or(1);
                policy.rollback.delay.saturating_mul(slots)
            }
            // Docker reacts to a failure in the last batch only after the delay.
            Some(UpdateState::Updating) if self.failure().is_some() => policy.delay,
            _ if self.has_task_coming() => Duration::ZERO,
            Some(UpdateState::Updating | UpdateState::Paused | UpdateState::RollbackPaused) => {
                policy.delay.saturating_add(policy.monitor)
            }
            _ => Duration::ZERO,
        }
    }

    /// Returns the oldest new task that failed. Later failures have the same cause, or follow from the first.
    pub fn failure(&self) -> Option<&Task> {
        // Once the spec is applied, a task from before the update may have the same image. The force counter tells the
        // two apart.
        let is_ours = |task: &&Task| {
            if self.spot == EditedFieldsState::Target { self.is_fresh(task) } else { task.image == self.target }
        };
        // If Docker never replaces a displaced task, the step would wait for ever while the service is down.
        let is_final = self.service.restart == RestartCondition::None && self.service.mode != ServiceMode::Global;
        self.new_tasks(|run| run.has_failed() || (is_final && run.is_displaced()))
            .filter(is_ours)
            .min_by_key(|task| task.created)
    }

    /// Returns the new tasks that a Docker daemon ended on its own, for example because the daemon restarted.
    pub(crate) fn interrupted(&self) -> impl Iterator<Item = &Task> {
        self.new_tasks(Run::is_displaced)
    }

    /// Explains a rollout that paused because Docker itself removed a new task from its node. Returns `None` for any
    /// other cause.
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
            // Docker reports both cases as `complete`, without an error.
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
                let cause = task.error.split_once("): ").map_or_default(|(_, cause)| format!(": {cause}"));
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

    pub fn node(&self, task: &Task) -> Option<&Node> {
        self.setting.nodes.get(task.node.as_ref()?)
    }

    /// Returns Docker's message about the update, with matching advice.
    pub(crate) fn message(&self) -> Problem {
        let message = self.service.update.as_ref().map_or("", |update| &update.message);
        Problem::new(message, for_failure(message, &self.service.name))
    }

    pub(crate) fn silent_node(&self, task: &Task) -> SilentNode {
        SilentNode { host: self.host(task), state: self.node(task).map(|node| node.state.clone()) }
    }

    pub(crate) fn is_on_ready_node(&self, task: &Task) -> bool {
        self.node(task).is_some_and(|node| node.state == NodeState::Ready)
    }

    pub fn is_new(&self, task: &Task) -> bool {
        let since = match (task.created, self.since) {
            (Some(created), Some(since)) => created >= since,
            _ => true,
        };
        since && !self.known.contains(&task.id)
    }

    /// True if the task runs the new spec: the target image, the current force counter and, if the step edits it, the
    /// template. While scaling, the task must also be in an added slot.
    pub fn is_fresh(&self, task: &Task) -> bool {
        if self.scaling.is_some_and(|scaling| !scaling.is_added(task)) {
            return false;
        }
        task.image == self.target
            && task.editable_fields.force_count() == self.service.editable_fields.force_count()
            && self.template.is_none_or(|wanted| self.has_template(task, wanted))
            && !(self.renews_ports && !self.is_new(task) && self.may_be_rolling())
    }

    /// True if Docker reports a rollout in progress, or may not have started the rollout yet.
    pub(crate) fn may_be_rolling(&self) -> bool {
        self.service.update.as_ref().map_or(self.waited < SLACK, |update| update.state.is_in_progress())
    }

    /// True if the task has the service's template, or a template that differs only in its placement. Docker does not
    /// replace a task for a placement change if the task's node meets the new requirements.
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

    /// True if a task with the new spec has been created, but is not running yet.
    pub(crate) fn has_task_coming(&self) -> bool {
        let is_coming = |task: &Task| task.desired <= TaskState::Running && task.state < TaskState::Running;
        self.tasks.iter().any(|task| self.is_fresh(task) && is_coming(task))
    }

    /// Returns a task that does not have the new spec, and that Docker still wants to run.
    pub(crate) fn old(&self) -> Option<&Task> {
        let old = |task: &&Task| !self.is_fresh(task) && task.desired == TaskState::Running && !task.state.is_over();
        self.tasks.iter().find(old)
    }

    /// Returns the host on which a database's old task still runs, although its replacement in the same slot has
    /// started.
    pub fn second_server(&self) -> Option<String> {
        let has_started = |task: &Task| matches!(task.state, TaskState::Starting | TaskState::Running);
        let is_overtaken = |old: &&Task| {
            let follows = |next: &Task| !next.is_stopping() && has_started(next) && share_slot(self.service, old, next);
            old.is_stopping() && has_started(old) && self.is_on_ready_node(old) && self.tasks.iter().any(follows)
        };
        shared_database(self.service, TaskPair::OldAndNew)?;
        self.tasks.iter().find(is_overtaken).map(|old| self.host(old))
    }

    /// Returns the number of tasks that must run; `None` for a global service if none of its eligible nodes accepts
    /// tasks.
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

    /// True if Docker's rollback is delaying `task` until the previous task in its slot stops, although that task was
    /// never scheduled.
    fn follows_unplaced(&self, task: &Task) -> bool {
        let earlier =
            || self.tasks.iter().filter(|old| old.created < task.created && share_slot(self.service, old, task));
        task.desired < TaskState::Running && earlier().max_by_key(|old| old.created).is_some_and(Task::is_unplaced)
    }

    /// Explains what the missing tasks are waiting for, when only `up` of `wanted` tasks are up.
    pub(crate) fn missing(&self, up: u64, wanted: u64) -> Wait {
        let next = self
            .tasks
            .iter()
            .filter(|task| self.is_fresh(task) && !task.state.is_over() && task.desired <= TaskState::Complete)
            .filter(|task| task.state != TaskState::Running || !self.is_on_ready_node(task))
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
            // The old task holds a port or counts toward the per-node maximum until it has stopped, so pending is
            // normal here.
            TaskState::Pending if self.tasks.iter().any(|old| old.lingers() && self.is_on_ready_node(old)) => {
                NextTask::AfterOldTask
            }
            _ if !task.error.is_empty() => return Wait::Scheduler(task.error.to_string()),
            _ if !is_on_its_way && self.follows_unplaced(task) => NextTask::AfterUnplacedTask,
            _ if !is_on_its_way && task.desired < TaskState::Running => NextTask::AfterOldTask,
            _ => NextTask::In { state: task.state.clone(), host: self.host(task) },
        };
        Wait::Tasks { up, wanted, next: Some(next) }
    }

    /// True if a client requested the rollback, as opposed to Docker starting it automatically.
    pub(crate) fn is_asked_rollback(&self) -> bool {
        self.service.rollback() == Some(RollbackOrigin::Client)
    }

    /// Describes how a Docker daemon ended `task` on its own; `None` if the task ended for another reason.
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

    /// True if the service's tasks are meant to exit, and every slot has run or is running the new spec.
    pub(crate) fn has_run_to_its_end(&self) -> bool {
        self.timeline().workload != Workload::Server
            && self.wanted().is_some_and(|wanted| self.up().len() as u64 >= wanted)
            && self.old().is_none()
    }

    /// Returns the new tasks with the target image that were meant to exit, and have completed.
    pub(crate) fn completed(&self) -> impl Iterator<Item = &Task> {
        self.new_tasks(|run| run.state == RunState::Completed && run.task.image == self.target)
    }
}
