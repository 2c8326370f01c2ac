//! Tasks that ended with exit code 0 although they should run on: none failed, and yet they are missing. And tasks that
//! used up their restarts, however they ended.

use std::time::Duration;

use super::crashes::has_crashed;
use super::{HealthInput, RECOVERED, STALLED, TaskError};
use crate::swarm::{RestartCondition, ServiceMode, Task, TaskState};
use crate::time::span;

/// The time by which the tasks of a one-shot that is never restarted may end apart.
const UNEVEN: Duration = Duration::from_secs(3600);

impl HealthInput<'_> {
    /// Returns whether a task is missing because the newest one of its slot ended with exit code 0.
    pub(super) fn exited(&self) -> bool {
        self.slots.iter().any(|tasks| self.newest_exit(tasks).is_some())
    }

    /// Returns the number of restarts that a slot has used up.
    pub(super) fn gave_up(&self) -> Option<u64> {
        let task = self.slots.iter().find_map(|tasks| self.given_up(tasks))?;
        Some(task.restart_limit.as_ref()?.attempts)
    }

    /// Returns whether two tasks of a slot ended with exit code 0.
    pub(super) fn exits_again(&self) -> bool {
        self.slots.iter().any(|tasks| tasks.iter().filter(|task| self.has_exited(task)).count() >= 2)
    }

    /// Returns whether a task ended with exit code 0, although it should have run on.
    fn has_exited(&self, task: &Task) -> bool {
        task.state == TaskState::Complete && has_crashed(self.service, task)
    }

    /// Returns why a task that ended with exit code 0, and that the restart condition leaves at that, is taken for a server's.
    pub(super) fn server_sign(&self, task: &Task) -> Option<String> {
        let stays_down = task.state == TaskState::Complete && self.service.restart != RestartCondition::Any;
        stays_down.then(|| self.service.server_sign(task, self.tasks).or_else(|| self.outlived(task))).flatten()
    }

    /// Says for how long other tasks of the same spec have outlived one, if that is too long for the tasks of a one-shot.
    fn outlived(&self, ended: &Task) -> Option<String> {
        // Scheduled one-shots have the condition `none`, and may take much longer on one node than on another.
        let limit = if self.service.restart == RestartCondition::None { UNEVEN } else { self.stuck };
        let since = self.now.since(ended.since?);
        let is_sibling = |task: &Task| self.is_running(task) && self.is_current(task) && task.since <= ended.since;
        let is_outlived = since >= limit && self.is_current(ended) && self.wanted().any(is_sibling);
        (is_outlived && !self.is_job()).then(|| format!("its other tasks have run on for {}", span(since)))
    }

    /// Describes the end of a server's task that the swarm takes for a success, and so does not replace.
    pub(super) fn ended_server(&self) -> Option<TaskError> {
        let ended = self.newest_per_slot().filter_map(|task| Some((task, self.server_sign(task)?)));
        let (task, sign) = ended.max_by_key(|(task, _)| task.since)?;
        let condition = &self.service.restart;
        let text = format!("ended with exit code 0, and is not restarted (restart condition {condition}); {sign}");
        Some(TaskError::of(task, text))
    }

    /// Returns why the swarm no longer starts a task that ended with exit code 0: the engine has no error for that.
    pub(super) fn used_up_restarts(&self) -> Option<TaskError> {
        let given_up = self.slots.iter().filter_map(|tasks| self.given_up(tasks));
        let task = given_up.filter(|task| self.has_exited(task)).max_by_key(|task| task.since)?;
        let limit = task.restart_limit.as_ref()?;
        let restarts = if limit.attempts == 1 { "restart" } else { "restarts" };
        let within = if limit.window.is_zero() { String::new() } else { format!(" in {}", span(limit.window)) };
        let text = format!("ended with exit code 0, and used up its {} {restarts}{within}", limit.attempts);
        Some(TaskError::of(task, text))
    }

    /// Returns the newest task of a slot that ended, if it ended with exit code 0 and at most its successor is about to start.
    fn newest_exit<'t>(&self, tasks: &[&'t Task]) -> Option<&'t Task> {
        // One that finds no node, or starts for long, is missing for that reason.
        let is_held = |task: &Task| {
            let is_old = task.since.is_some_and(|since| self.now.since(since) >= STALLED);
            !task.error.is_empty() || (is_old && task.state != TaskState::Ready)
        };
        let starts = |task: &Task| task.state < TaskState::Running && !is_held(task);
        let newest = tasks.iter().copied().find(|task| !starts(task))?;
        (self.has_exited(newest) && self.is_current(newest)).then_some(newest)
    }

    /// Returns the newest task of a slot if it ended, and its restarts are used up.
    pub(super) fn given_up<'t>(&self, tasks: &[&'t Task]) -> Option<&'t Task> {
        let newest = *tasks.first()?;
        let limit = newest.restart_limit.as_ref().filter(|limit| limit.attempts > 0)?;
        let has_ended = |task: &Task| (task.state.is_failure() || self.has_exited(task)) && self.is_current(task);
        if !has_ended(newest) || (self.service.mode == ServiceMode::Global && !self.is_given_up(newest)) {
            return None;
        }
        let counts = |task: &Task| {
            limit.window.is_zero()
                || newest.since.zip(task.since).is_some_and(|(last, at)| last.since(at) <= limit.window)
        };
        // The swarm replaces a task at once, but the successor may not have been read yet.
        let ends = tasks.iter().filter(|task| has_ended(task) && counts(task)).count() as u64;
        let is_old = newest.since.is_some_and(|since| self.now.since(since) >= RECOVERED);
        (ends > limit.attempts || is_old).then_some(newest)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample;
    use crate::swarm::{Health, HealthState, RestartLimit, STUCK, Service, assess};
    use crate::time::Time;

    /// Returns a task that ran for so many seconds, and ended with exit code 0 so many seconds ago.
    fn exit(service: &Service, ran: i64, ago: i64) -> Task {
        Task {
            desired: TaskState::Shutdown,
            exit_code: Some(0),
            created: Some(Time(sample::NOW.0 - (ago + ran) * 1000)),
            ..sample::task(&ago.to_string(), service, "a", TaskState::Complete, ago)
        }
    }

    fn health(service: &Service, tasks: &[Task]) -> Health {
        assess(service, tasks, &BTreeMap::from([("a-id".into(), sample::node("a"))]), sample::NOW, STUCK)
    }

    #[test]
    fn a_task_that_its_siblings_outlive_is_missing() {
        let nodes = ["a", "b"].map(|name| (format!("{name}-id").into(), sample::node(name))).into();
        for (mode, restart, ago, is_failing) in [
            (ServiceMode::Global, RestartCondition::OnFailure, 200, true),
            (ServiceMode::Replicated(2), RestartCondition::OnFailure, 200, true),
            (ServiceMode::Global, RestartCondition::OnFailure, 20, false),
            (ServiceMode::Global, RestartCondition::None, 200, false),
            (ServiceMode::Global, RestartCondition::None, 4000, true),
        ] {
            let slots = if mode == ServiceMode::Global { [None, None] } else { [Some(1), Some(2)] };
            let service = Service { mode, restart, ..sample::service("agent", "r/agent:1") };
            let ended = sample::task("1", &service, "a", TaskState::Complete, ago);
            let tasks = [
                Task { slot: slots[0], desired: TaskState::Shutdown, exit_code: Some(0), ..ended },
                Task { slot: slots[1], ..sample::task("2", &service, "b", TaskState::Running, 5000) },
            ];
            let health = assess(&service, &tasks, &nodes, sample::NOW, STUCK);
            assert_eq!(health.state == HealthState::Failing, is_failing, "{service:?} {ago}: {health:?}");
            assert_eq!(health.error.is_some_and(|error| error.text.contains("is not restarted")), is_failing);
        }
    }

    #[test]
    fn a_service_that_restarts_is_in_the_same_state_during_and_between_its_runs() {
        // It was edited just now, which does not make it new.
        let service = Service { updated: Some(sample::NOW), ..sample::service("cron", "r/cron:1") };
        let next = |state, desired| Task { desired, ..sample::task("next", &service, "a", state, 1) };
        let held = |task: Task| Task { error: "no suitable node".into(), ..task };
        let (ready, running) = (TaskState::Ready, TaskState::Running);
        for (next, expected) in [
            (Some(next(ready.clone(), ready.clone())), HealthState::Restarting),
            (Some(next(ready, running.clone())), HealthState::Restarting),
            (Some(next(TaskState::Starting, running.clone())), HealthState::Restarting),
            (Some(next(running.clone(), running.clone())), HealthState::Restarting),
            // The successor was not read yet.
            (None, HealthState::Restarting),
            (Some(held(next(TaskState::Pending, running))), HealthState::Pending),
        ] {
            let tasks: Vec<Task> = [exit(&service, 5, 12), exit(&service, 5, 3)].into_iter().chain(next).collect();
            assert_eq!(health(&service, &tasks).state, expected, "{tasks:#?}");
        }
    }

    #[test]
    fn a_service_that_used_up_its_restarts_fails_whatever_the_exit_code() {
        let limited = |mode, window, ran, ago: i64| {
            let service = Service { mode, desired: Some(0), ..sample::service("cron", "r/cron:1") };
            let limit =
                Some(std::sync::Arc::new(RestartLimit { attempts: 1, window: std::time::Duration::from_secs(window) }));
            let tasks =
                [ago + ran + 1, ago].map(|ago| Task { restart_limit: limit.clone(), ..exit(&service, ran, ago) });
            let health = health(&service, &tasks);
            (health.state, health.error.map(|error| error.text).unwrap_or_default())
        };
        let said = "ended with exit code 0, and used up its 1 restart";
        for (ran, ago) in [(5, 1), (5, 40), (5, 20_000), (25, 1), (25, 40)] {
            let seen = limited(ServiceMode::Replicated(1), 0, ran, ago);
            assert_eq!(seen, (HealthState::Failing, said.to_owned()), "{ran} s, {ago} s ago");
        }
        assert_eq!(limited(ServiceMode::Global, 60, 5, 40), (HealthState::Failing, format!("{said} in 60 s")));
    }
}
