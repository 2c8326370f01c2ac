//! The queries for the logs of a running service, and the results of those queries.

use std::time::Duration;

use super::Activity;
use crate::swarm::{ServiceId, Task};
use crate::time::{Time, span};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogQuery {
    pub service: ServiceId,
    /// When the service's logs were last read. This makes each repeated read a distinct query.
    pub after: Option<Time>,
    /// How long the read may take, including the wait for other reads.
    pub timeout: Duration,
    /// True for a routine check of a service with no known problem. Routine checks have a separate budget.
    pub is_routine: bool,
    /// When the service was last updated. Logs that were read before a later update belong to other tasks.
    pub updated: Option<Time>,
    /// The tasks whose logs to read, oldest first.
    pub tasks: Vec<QueriedTask>,
    /// True to read only a sample of the newest lines, even if those lines cover very little time.
    pub is_sample: bool,
    /// Set to search for when the errors began, by also reading the log at the start of the revision and an hour ago.
    /// The value is roughly how many lines a task logs per hour.
    pub search: Option<u32>,
    pub baseline: Option<BaselineQuery>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueriedTask {
    pub id: String,
    pub created: Time,
    /// Where to resume reading. The task's lines before this time have already been counted.
    pub since: Option<Time>,
}

impl From<&Task> for QueriedTask {
    fn from(task: &Task) -> Self {
        Self { id: task.id.clone(), created: task.created.unwrap_or_default(), since: None }
    }
}

/// A request for the logs of the tasks that a change has replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BaselineQuery {
    pub first_write: Time,
    /// True if the change is a restart, so the old tasks may have the same revision as the new tasks.
    pub is_restart: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogReading {
    pub query: LogQuery,
    /// One result for each task of the query, in the same order.
    pub tasks: Vec<Result<Activity, Unread>>,
    /// True if the reading is incomplete: it leaves a gap since the previous reading, or does not cover the whole
    /// period in which errors are counted.
    pub is_cut: bool,
    pub baseline: Option<Baseline>,
}

/// The logs from before a revision was deployed, with which the revision's logs are compared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Baseline {
    /// When the first task of the revision was created.
    pub deployed: Time,
    /// When the deploy made its first update to any service. The baseline ends here, because a migration early in the
    /// deploy can also break the old tasks.
    pub first_write: Time,
    /// The combined activity of the replaced tasks, until they ended. `None` if Docker no longer has any of those
    /// tasks.
    pub log: Option<Result<Activity, Unread>>,
    /// An older baseline to compare with, if the replaced tasks did no work and so do not show what normal work looks
    /// like. This happens when a hotfix replaces a hung worker, or tasks that refuse every request.
    pub last_working: Option<Box<Baseline>>,
    /// The first log lines of the revision's first task, if that task has ended. The activity is empty if the log could
    /// not be read.
    pub first_task: Option<Activity>,
    /// Whether the earlier revisions worked according to their logs, newest first.
    pub earlier_runs: Vec<EarlierRun>,
}

impl Baseline {
    pub fn read(&self) -> Option<&Activity> {
        self.log.as_ref()?.as_ref().ok()
    }

    /// Returns the log that shows the service's normal work, and the time at which its tasks began to be replaced.
    pub(crate) fn of_normal_work(&self) -> Option<(&Activity, Time)> {
        let working = self.last_working.as_deref().unwrap_or(self);
        Some((working.read()?, working.first_write))
    }
}

/// What the log of an earlier revision's last task shows. Each variant holds the id of that task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EarlierRun {
    /// The task's log shows it doing the work that the next revision failed to do.
    Worked(String),
    /// The task logged errors ever since its deploy, and was soon replaced.
    Erred { task: String, had_new_image: bool },
}

/// The reason why a task's log could not be checked for errors.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Unread {
    #[display("it was not read yet")]
    NotYet,
    #[display("Docker cannot read logs from the {_0} log driver")]
    Driver(String),
    /// Docker returned no lines. That also happens if the container was pruned, or if the node's default log driver
    /// stores nothing.
    #[display("it is empty, or Docker cannot read it")]
    Empty,
    /// Only part of the log could be read. Holds the length of time that was read.
    #[display("only {} of it could be read", span(*_0))]
    Cut(Duration),
    #[display("{_0}")]
    Fault(String),
}
