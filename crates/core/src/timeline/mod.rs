//! Interprets the tasks of one service: which tasks crashed, which stayed up, and how healthy the service is.
//!
//! Health, the diagnosis and the executor all read a [`Timeline`], so they follow the same rules. A timeline knows
//! nothing about the changes that pinnace has made.
//!
//! A long-running service has a problem in these cases:
//!
//! - Two tasks have crashed in a slot, and no later task there has lasted.
//! - One task has crashed, and has not been replaced.
//! - One task has crashed, and no task of the same revision has stayed up yet.
//!
//! These terms are used throughout:
//!
//! - A *slot* is one replica of a service, or one node of a global service. Tasks replace each other within a slot.
//! - A *revision* is a task template together with its image.
//! - A task has *crashed* if it exited when it should have kept running, or failed its health check. Evictions and node
//!   restarts are not crashes.
//! - A *run* is a task together with its interpretation, such as "crashed after 7 s".
//! - A task has *lasted* once it has stayed up for long enough, and clearly longer than any crashed tasks of its
//!   revision.
//! - A *clue* is one sign that a revision worked or failed. Clues come from runs and from the journal, and only
//!   `Evidence::weigh` turns them into a verdict. The world keeps the clues of tasks that Docker has forgotten.
//!
//! Start at [`Timeline::new`] and [`Run`]. The other files answer specific questions:
//!
//! - `health` assesses the service's state, using `incident` for the failures in each slot and `crashes` for
//!   statistics.
//! - `workload` tells long-running services from jobs, and `jobs` and `surplus` follow jobs.
//! - `standing` judges a revision, and `repair` decides how long to watch a repaired service.
//! - `log` keeps the task list between reads, and `endangered` selects the task to keep for a rollback.
//! - `activity` counts what the tasks log.
//! - `limits` holds the thresholds, including the times that the diagnosis compares.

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

/// The moment at which a node became ready again after an outage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeReturn {
    pub node: NodeId,
    pub at: Time,
    /// When the node was found to be down, if known.
    pub left: Option<Time>,
}

/// The context needed to interpret a service's tasks, such as the nodes and the current time.
#[derive(Clone, Copy, Debug)]
pub struct TimelineContext<'a> {
    pub nodes: &'a BTreeMap<NodeId, Node>,
    pub node_returns: &'a [NodeReturn],
    /// True if the journal records the service as a job.
    pub was_job: bool,
    /// True if the task list includes ended tasks, so that an empty list really means that the service has no tasks.
    pub has_history: bool,
    /// The service's workload according to the plan of a running change. Overrides what the spec and the tasks suggest.
    pub planned: Option<Workload>,
    pub now: Time,
    /// When the tasks were listed. A task is only known to have stayed up until this time.
    pub listed_at: Time,
}

impl<'a> TimelineContext<'a> {
    /// Creates the context for tasks that were listed at `now`.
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
    /// The runs, grouped by slot, and newest first within each slot.
    pub runs: Vec<Run<'a>>,
    tasks: &'a [Task],
    setting: TimelineContext<'a>,
}

impl<'a> Timeline<'a> {
    /// Interprets a service's tasks. If the task history has not been read, `tasks` may contain only the running tasks,
    /// or none.
    pub fn new(service: &'a Service, tasks: &'a [Task], setting: TimelineContext<'a>) -> Self {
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
                // Like the tasks that never came up, this task may have spent its life waiting for its health check.
                _ => run.uptime.at_least >= time_to_outlive(longest(true)),
            };
            run.crash_time = crash_time;
        }
        Self { runs, ..empty }
    }

    /// Interprets tasks as of their latest state change. Use this for questions that depend on neither the nodes nor
    /// the current time.
    pub fn of_tasks(service: &'a Service, tasks: &'a [Task]) -> Self {
        static NODES: BTreeMap<NodeId, Node> = BTreeMap::new();
        Self::new(
            service,
            tasks,
            TimelineContext::at(tasks.iter().filter_map(|task| task.since).max().unwrap_or_default(), &NODES),
        )
    }

    /// Iterates over the slots, yielding the runs of each slot, newest first.
    pub fn slots(&self) -> impl Iterator<Item = &[Run<'a>]> + Clone {
        self.runs.chunk_by(|run, next| share_slot(self.service, run.task, next.task))
    }

    /// Iterates over the running tasks of the current revision that have stayed up for long enough to count as working.
    pub(crate) fn survivors(&self) -> impl Iterator<Item = &'a Task> {
        self.runs.iter().filter(|run| run.is_current && run.is_running() && run.has_lasted).map(|run| run.task)
    }

    /// True if a task of the current revision has failed after `since`. With `None`, true if there is a failure that no
    /// later task has outlived.
    pub fn has_failed_since(&self, since: Option<Time>) -> bool {
        match since {
            Some(_) => self.runs.iter().any(|run| run.is_current && run.has_failed() && run.task.since > since),
            None => self.incidents().iter().any(|incident| !incident.failures.is_empty() && !incident.is_over()),
        }
    }

    /// Returns when the service was last restarted, which is the creation time of the oldest task that should be
    /// running. `None` if that task was created together with the service.
    pub(crate) fn restart(&self) -> Option<Time> {
        let wanted = self.tasks.iter().filter(|task| task.desired == TaskState::Running);
        wanted.filter_map(|task| task.created).min().filter(|at| at.since(self.service.created.unwrap_or(*at)) > SLACK)
    }

    /// Iterates over the oldest run of each slot in which Docker may have forgotten earlier tasks.
    pub(crate) fn oldest_after_forgotten(&self) -> impl Iterator<Item = &Run<'a>> {
        self.slots().filter_map(|slot| slot.last().filter(|run| !run::is_first(self.service, run.task, slot.len())))
    }

    /// True if updating the service could run a job again. That applies to jobs and periodic services, and to a service
    /// that is never restarted and has not yet behaved like a long-running service.
    pub(crate) fn may_be_job(&self) -> bool {
        let may_be_attempt = |run: &Run<'_>| run.has_failed() && self.long_running_reason(run).is_none();
        self.workload != Workload::Server
            || (self.service.restart == RestartCondition::None && self.runs.iter().all(may_be_attempt))
    }

    /// True if the service is long-running, and it is known that none of its tasks was up at `at`.
    pub(crate) fn was_down(&self, at: Time) -> bool {
        let mut known = self.runs.iter().filter(|run| run.task.created <= Some(at));
        self.workload == Workload::Server
            && known.clone().any(|run| !run.is_running())
            && !known.any(|run| match run.state {
                RunState::Running => run.task.since <= Some(at),
                _ => run.has_lasted && run.task.since >= Some(at),
            })
    }

    fn long_running_reason(&self, run: &Run<'_>) -> Option<String> {
        workload::long_running_reason(self.service, run.task, self.tasks, self.setting)
    }
}

/// Sets `has_lasted` for each crashed task in a slot, depending on whether the task stayed up long enough to count as
/// working.
///
/// Tasks that crashed sooner are collected in `early`, which keeps the longest uptime for each revision and kind of
/// crash.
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
        // One longer run does not end a crash loop: a worker may just have waited longer for the job that kills it.
        let follows_loop = slot[at + 1..].iter().map_while(uptime).count() >= 2;
        let needed = match (later, earlier) {
            (None, Some(others)) if follows_loop => time_to_outlive(others).max(alone).max(USUAL_START),
            (Some(others), _) | (None, Some(others)) => time_to_outlive(others).max(USUAL_START),
            (None, None) => alone,
        };
        slot[at].has_lasted =
            timeline.workload == Workload::Server && !crash.never_came_up && crash.uptime.at_least >= needed;
        // Skip the first of several crashes. Its uptime includes the pull, and perhaps a time before the problem began.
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
