//! What the tasks of a service mean. Everything that asks whether something crashed, lasted or works reads a [`Timeline`].

pub mod activity;
mod crashes;
mod endangered;
mod health;
mod incident;
mod jobs;
pub mod limits;
mod log;
mod repair;
mod run;
mod standing;
mod surplus;
mod workload;

use std::collections::BTreeMap;
use std::time::Duration;

pub use crashes::{CrashCount, CrashSeries};
pub use endangered::{ENDANGERED_KEPT, endangered_task};
pub use health::{Health, ReplacedImage, TaskError};
pub(crate) use incident::Onset;
pub use jobs::JobState;
use limits::{LONGEST_PULL, SETTLED, SLACK, USUAL_START, time_to_outlive};
pub(crate) use log::TaskLog;
pub use repair::RepairWatch;
pub use run::{Run, RunState};
pub(crate) use standing::{Clue, Sign};
pub use standing::{Evidence, RunVerdict};
pub use surplus::Surplus;
pub use workload::{SCHEDULER_LABEL, Workload};

use crate::swarm::{Node, NodeId, RestartCondition, Service, Task, TaskState, share_slot, tasks_by_slot};
use crate::time::Time;

/// A node that was ready again after it had been away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeReturn {
    pub node: NodeId,
    pub at: Time,
    /// When it was found down, if that is known.
    pub left: Option<Time>,
}

/// What tasks are interpreted with, besides their service.
#[derive(Clone, Copy, Debug)]
pub struct Setting<'a> {
    pub nodes: &'a BTreeMap<NodeId, Node>,
    pub node_returns: &'a [NodeReturn],
    /// Set if the journal knows the service as a job.
    pub was_job: bool,
    /// Set if the ended tasks were listed too, so that a service without tasks really has none.
    pub has_history: bool,
    /// What the plan of a running change knows it to be.
    pub planned: Option<Workload>,
    pub now: Time,
    /// A task is known to have stayed up only until it was listed.
    pub listed_at: Time,
}

impl<'a> Setting<'a> {
    /// For tasks that were listed just now.
    pub fn at(now: Time, nodes: &'a BTreeMap<NodeId, Node>) -> Self {
        Self { nodes, node_returns: &[], was_job: false, has_history: false, planned: None, now, listed_at: now }
    }

    fn node(&self, task: &Task) -> Option<&'a Node> {
        self.nodes.get(task.node.as_ref()?)
    }

    fn is_within(&self, limit: Duration, at: Option<Time>) -> bool {
        at.is_some_and(|at| self.now.since(at) < limit)
    }
}

#[derive(Clone, Debug)]
pub struct Timeline<'a> {
    pub service: &'a Service,
    pub workload: Workload,
    /// By slot, and within a slot the newest first.
    pub runs: Vec<Run<'a>>,
    tasks: &'a [Task],
    setting: Setting<'a>,
}

impl<'a> Timeline<'a> {
    /// `tasks` may hold only the running tasks, or none, if no more was read.
    pub fn new(service: &'a Service, tasks: &'a [Task], setting: Setting<'a>) -> Self {
        let workload = Workload::of(service, tasks, setting);
        let empty = Self { service, workload, runs: Vec::new(), tasks, setting };
        let mut runs = Vec::with_capacity(tasks.len());
        let mut early_crashes = Vec::new();
        for slot in tasks_by_slot(service, tasks) {
            let first = runs.len();
            runs.extend((0..slot.len()).map(|at| Run::new(&empty, &slot, at)));
            compare_crashes(&mut runs[first..], &empty, &mut early_crashes);
        }
        for run in &mut runs {
            let crashes = early_crashes.iter().filter(|crash| crash.shares_revision(run));
            let longest = |counts_starts: bool| {
                let crashes = crashes.clone().filter(|crash| counts_starts || !crash.never_came_up);
                crashes.map(|crash| crash.uptime.at_most).max().unwrap_or_default()
            };
            let crash_time = longest(false);
            run.has_lasted = match run.state {
                RunState::Completed => true,
                RunState::Crashed => run.has_lasted,
                RunState::Running => run.uptime.at_least >= time_to_outlive(crash_time),
                // Like the others, it may have spent its life waiting for its health check.
                _ => run.uptime.at_least >= time_to_outlive(longest(true)),
            };
            run.crash_time = crash_time;
        }
        Self { runs, ..empty }
    }

    /// Interprets tasks as of their last change, for questions in which neither nodes nor ages matter.
    pub fn of_tasks(service: &'a Service, tasks: &'a [Task]) -> Self {
        static NODES: BTreeMap<NodeId, Node> = BTreeMap::new();
        Self::new(
            service,
            tasks,
            Setting::at(tasks.iter().filter_map(|task| task.since).max().unwrap_or_default(), &NODES),
        )
    }

    /// Iterates over the runs of each slot, newest first.
    pub fn slots(&self) -> impl Iterator<Item = &[Run<'a>]> + Clone {
        self.runs.chunk_by(|run, next| share_slot(self.service, run.task, next.task))
    }

    /// Iterates over the tasks with the present revision that run, and have lasted.
    pub(crate) fn survivors(&self) -> impl Iterator<Item = &'a Task> {
        self.runs.iter().filter(|run| run.is_current && run.is_running() && run.has_lasted).map(|run| run.task)
    }

    /// Returns whether a task of its revision has failed since then. Without a time, whether none has outlived such a failure.
    pub fn has_failed_since(&self, since: Option<Time>) -> bool {
        match since {
            Some(_) => self.runs.iter().any(|run| run.is_current && run.has_failed() && run.task.since > since),
            None => self.incidents().iter().any(|incident| !incident.failures.is_empty() && !incident.is_over()),
        }
    }

    /// Returns when all of its present tasks were made, if that was not with the service. While one stayed, it did not restart.
    pub(crate) fn restart(&self) -> Option<Time> {
        let wanted = self.tasks.iter().filter(|task| task.desired == TaskState::Running);
        wanted.filter_map(|task| task.created).min().filter(|at| at.since(self.service.created.unwrap_or(*at)) > SLACK)
    }

    /// Returns whether to write it may run a job again: it is one, or is never restarted and has not served yet.
    pub(crate) fn may_be_job(&self) -> bool {
        let may_be_attempt = |run: &Run<'_>| run.has_failed() && self.server_sign(run).is_none();
        self.workload != Workload::Server
            || (self.service.restart == RestartCondition::None && self.runs.iter().all(may_be_attempt))
    }

    /// Returns whether it is known that no task of a server was up at that time.
    pub(crate) fn was_down(&self, at: Time) -> bool {
        let mut known = self.runs.iter().filter(|run| run.task.created <= Some(at));
        self.workload == Workload::Server
            && known.clone().any(|run| !run.is_running())
            && !known.any(|run| match run.state {
                RunState::Running => run.task.since <= Some(at),
                _ => run.has_lasted && run.task.since >= Some(at),
            })
    }

    fn server_sign(&self, run: &Run<'_>) -> Option<String> {
        workload::server_sign(self.service, run.task, self.tasks, self.setting)
    }
}

/// Decides which crashes of a slot ended a run that had lasted. Of the others, it keeps the longest of each kind in `early`.
fn compare_crashes<'a>(slot: &mut [Run<'a>], timeline: &Timeline<'_>, early: &mut Vec<Run<'a>>) {
    for at in 0..slot.len() {
        let crash = slot[at];
        if !crash.has_crashed() {
            continue;
        }
        let uptime = |run: &Run<'a>| (run.has_crashed() && run.shares_revision(&crash)).then_some(run.uptime.at_most);
        let later = slot[..at].iter().rev().filter_map(uptime).take(2).max();
        let earlier = slot[at + 1..].iter().filter_map(uptime).take(2).max();
        let alone = if run::may_have_died_with_its_node(crash.task, timeline.setting) { SETTLED } else { LONGEST_PULL };
        // One longer life does not end a loop: a worker may only have waited longer for the job that kills it.
        let follows_loop = slot[at + 1..].iter().map_while(uptime).count() >= 2;
        let needed = match (later, earlier) {
            (None, Some(others)) if follows_loop => time_to_outlive(others).max(alone).max(USUAL_START),
            (Some(others), _) | (None, Some(others)) => time_to_outlive(others).max(USUAL_START),
            (None, None) => alone,
        };
        slot[at].has_lasted =
            timeline.workload == Workload::Server && !crash.never_came_up && crash.uptime.at_least >= needed;
        // The life of the first of several includes the pull, and perhaps a time before the trouble.
        if slot[at].has_lasted || (later.is_some() && earlier.is_none()) {
            continue;
        }
        let is_alike = |run: &&mut Run<'a>| run.shares_revision(&crash) && run.never_came_up == crash.never_came_up;
        match early.iter_mut().find(is_alike) {
            Some(known) => known.uptime.at_most = known.uptime.at_most.max(crash.uptime.at_most),
            None => early.push(crash),
        }
    }
}
