//! Tasks that an engine ended by itself: their end says nothing about the image.

use std::time::Duration;

use super::UnitObservation;
use crate::swarm::{Task, TaskState};
use crate::time::Time;

/// The time between the end of a task and the return of its engine, at most: the engine reports both when it connects.
const TOGETHER: Duration = Duration::from_secs(10);
/// The exit codes of containers that were stopped (SIGTERM) or killed (SIGKILL).
const STOPPED: [i64; 2] = [143, 137];

impl UnitObservation<'_> {
    /// Describes how an engine ended a task by itself; `None` if the task ended otherwise.
    pub(crate) fn engine_fault(&self, task: &Task) -> Option<String> {
        let host = self.host(task);
        if self.ended_with_its_engine(task) || (task.was_interrupted() && task.lost_its_container()) {
            return Some(format!("the engine on {host} restarted, which ended a task there"));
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

    /// Returns when a new task was killed, if its engine connected to the managers at about that time.
    fn killed_by_restart(&self, task: &Task) -> Option<Time> {
        let at = task.since.filter(|_| task.state == TaskState::Failed && self.is_new(task))?;
        let connected = self.node(task)?.written?;
        let is_killed = task.exit_code.is_some_and(|code| STOPPED.contains(&code));
        (is_killed && at.since(connected).max(connected.since(at)) <= TOGETHER).then_some(at)
    }
}
