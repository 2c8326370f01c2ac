//! Detects a job that Docker runs more often than requested.
//!
//! A manager that becomes the leader for the second time since it started has two job orchestrators (moby#53632). Each
//! orchestrator creates a task, and once more tasks have completed than were requested, the engine may keep creating
//! tasks.

use super::limits::SETTLED;
use super::{Run, RunState, Timeline};
use crate::swarm::{ServiceMode, TaskState};
use crate::time::Time;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Surplus {
    /// The number of the job's tasks that have completed or are in progress.
    pub started: u64,
    pub wanted: u64,
    /// True if the engine keeps creating more tasks for the job.
    pub goes_on: bool,
}

impl Surplus {
    pub const CAUSE: &str = "a manager repeats jobs when it becomes the leader a second time without a restart";
    pub(crate) const REMEDY: &str =
        "to run the job only once, replace its job mode with the label `pinnace.workload: job`";

    pub fn describe(self) -> String {
        let goes_on = if self.goes_on { ", and keeps starting it" } else { "" };
        format!("Docker has started the job {} times instead of {}{goes_on}", self.started, self.wanted)
    }
}

impl Run<'_> {
    fn is_under_way(&self) -> bool {
        matches!(self.state, RunState::Running | RunState::Waiting)
    }
}

impl<'a> Timeline<'a> {
    /// Iterates over the tasks of the job's current execution that have completed, or may still complete.
    fn attempts(&self) -> impl Iterator<Item = &Run<'a>> + Clone {
        let service = self.service;
        self.runs.iter().filter(move |run| {
            service.mode.is_job()
                && service.is_up_to_date(run.task)
                && run.task.created >= service.job_started
                && run.task.desired != TaskState::Remove
                && (run.is_under_way() || run.state == RunState::Completed)
        })
    }

    /// True if a task of the job is running or waiting, even if enough other tasks have completed.
    pub(crate) fn has_open_attempt(&self) -> bool {
        self.attempts().any(Run::is_under_way)
    }

    pub(crate) fn last_completion(&self) -> Option<Time> {
        self.attempts().filter(|run| !run.is_under_way()).filter_map(|run| run.task.since).max()
    }

    pub fn surplus(&self) -> Option<Surplus> {
        let mut ends: Vec<_> = self.attempts().filter(|run| !run.is_under_way()).map(|run| run.task.since).collect();
        let open = self.attempts().count() - ends.len();
        let started = self.service.completed.unwrap_or(0).max(ends.len() as u64) + open as u64;
        let ServiceMode::ReplicatedJob(wanted) = self.service.mode else {
            let nodes: std::collections::BTreeSet<_> = self.attempts().map(|run| &run.task.node).collect();
            let (started, wanted) = (self.attempts().count() as u64, nodes.len() as u64);
            return (started > wanted).then_some(Surplus { started, wanted, goes_on: false });
        };
        ends.sort_unstable();
        let too_many = ends.get(usize::try_from(wanted).ok()?);
        let goes_on = self.attempts().any(|run| {
            too_many.is_some_and(|end| run.task.created >= *end)
                && (run.is_under_way() || self.setting.is_within(SETTLED, run.task.since))
        });
        // The engine's count may be older or newer than the task list, and may count a task as completed that the list
        // shows as running.
        (self.attempts().count() as u64 > wanted || self.service.completed > Some(wanted)).then_some(Surplus {
            started,
            wanted,
            goes_on,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::{Service, Task};

    #[test]
    fn a_job_repeats_once_a_task_follows_a_completion_too_many() {
        let service = Service { mode: ServiceMode::ReplicatedJob(1), ..sample::service("migrate", "r/app:1") };
        // Each task is given as the seconds since its creation and since its end. The second value is 0 while the task
        // runs.
        for (tasks, expected) in [
            (&[(60, 50)][..], None),
            (&[(60, 0), (60, 0)], Some((2, false))),
            (&[(60, 50), (60, 0)], Some((2, false))),
            (&[(60, 50), (60, 49)], Some((2, false))),
            (&[(60, 50), (60, 49), (48, 0)], Some((3, true))),
            (&[(60, 50), (60, 49), (48, 2)], Some((3, true))),
            (&[(60, 50), (60, 49), (48, 38)], Some((3, false))),
        ] {
            let task = |(nth, (created, ended)): (u64, &(i64, i64))| {
                let state = if *ended == 0 { TaskState::Running } else { TaskState::Complete };
                Task {
                    slot: Some(nth),
                    desired: TaskState::Complete,
                    created: Some(Time(sample::NOW.0 - created * 1000)),
                    ..sample::task(&nth.to_string(), &service, "a", state, *ended)
                }
            };
            let listed: Vec<Task> = (0..).zip(tasks).map(task).collect();
            let found = sample::timeline(&service, &listed).surplus();
            assert_eq!(found.map(|surplus| (surplus.started, surplus.goes_on)), expected, "{tasks:?}");
        }
    }
}
