//! What is asked of the logs of a running service, and what they answer.

use std::time::Duration;

use super::Activity;
use crate::swarm::{ServiceId, Task};
use crate::time::{Time, span};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogQuery {
    pub service: ServiceId,
    /// When its logs were last read, which makes a renewal another query.
    pub after: Option<Time>,
    /// Set if it is the turn of a service of which no trouble is known. These have a budget of their own.
    pub is_routine: bool,
    /// When the service was last updated. What was read before another update is of other tasks.
    pub updated: Option<Time>,
    /// The oldest first.
    pub tasks: Vec<QueriedTask>,
    /// Set if the newest lines will do, however little time they cover.
    pub is_sample: bool,
    /// Set to read the start of the revision and the time an hour ago too. It is about how many lines a task writes in an hour.
    pub search: Option<u32>,
    pub baseline: Option<BaselineQuery>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueriedTask {
    pub id: String,
    pub created: Time,
    /// Its lines before this time are counted already.
    pub since: Option<Time>,
}

impl From<&Task> for QueriedTask {
    fn from(task: &Task) -> Self {
        Self { id: task.id.clone(), created: task.created.unwrap_or_default(), since: None }
    }
}

/// Asks for the logs of the tasks that a change has replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BaselineQuery {
    pub first_write: Time,
    /// Set if the change is a restart, whose old tasks may have the same revision.
    pub is_restart: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogReading {
    pub query: LogQuery,
    /// One for each task of the query.
    pub tasks: Vec<Result<Activity, Unread>>,
    /// Set if lines are missing between what was known and what was read, or from the span.
    pub is_cut: bool,
    pub baseline: Option<Baseline>,
}

/// What came before a revision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Baseline {
    /// When the first task of the revision was created.
    pub deployed: Time,
    /// The baseline ends here, since the migration of a change can break the old tasks too.
    pub first_write: Time,
    /// The sum of the replaced tasks, up to their end; `None` if Docker has none of them any more.
    pub log: Option<Result<Activity, Unread>>,
    /// If the replaced tasks did no work either, as before a hotfix of a worker that hangs: what came before those.
    pub before_idle: Option<Box<Baseline>>,
    /// The start of the revision's first task, if that no longer runs. It covers nothing if it could not be read.
    pub first_task: Option<Activity>,
    /// What the logs say of the revisions that this one has replaced, the newest first.
    pub earlier_runs: Vec<EarlierRun>,
}

impl Baseline {
    pub fn read(&self) -> Option<&Activity> {
        self.log.as_ref()?.as_ref().ok()
    }
}

/// The last task of a revision, by its id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EarlierRun {
    /// It did the work at which the next revision failed.
    Worked(String),
    /// It logged errors from its deploy on, and was replaced soon.
    Erred { task: String, had_new_image: bool },
}

/// Why it is not known whether tasks log errors.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Unread {
    #[display("it was not read yet")]
    NotYet,
    #[display("Docker cannot read logs from the {_0} log driver")]
    Driver(String),
    /// Docker also answers with no lines for a container that was pruned, and for a node whose default driver keeps nothing.
    #[display("it is empty, or Docker cannot read it")]
    Empty,
    /// With the time that was read.
    #[display("only {} of it could be read", span(*_0))]
    Cut(Duration),
    #[display("{_0}")]
    Fault(String),
}
