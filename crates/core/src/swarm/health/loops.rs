//! When crashes make a loop, and when it is over.

use std::time::Duration;

use super::crashes::{has_outlived, last_crashes, run_time};
use super::{HealthInput, HealthState, LIVED, LOOP_WINDOW, RECOVERED};
use crate::swarm::{Task, TaskState};
use crate::time::Time;

/// The time within which the end of a task becomes known.
const REPORTED: Duration = Duration::from_secs(3);

impl HealthInput<'_> {
    /// Returns the state of a service if a slot is in a loop: at least two of its tasks crashed lately, and none has outlived them.
    /// While no new task runs, those that ended within `LIVED` count as failures only, unless the rollout `is_paused`.
    pub(super) fn loops(&self, is_paused: bool) -> Option<HealthState> {
        self.slots.iter().filter_map(|tasks| self.slot_loop(tasks, is_paused)).min()
    }

    fn slot_loop(&self, tasks: &[&Task], is_paused: bool) -> Option<HealthState> {
        let crashes = last_crashes(self.service, tasks);
        if crashes.len() < 2 || self.given_up(tasks).is_some() {
            return None;
        }
        let newest = crashes[0];
        let loops = if let Some(next) = self.running_after(tasks, newest) {
            ended_lately(newest, next.since?) && !has_outlived(self.service, next, &crashes, self.now)
        } else {
            let long_runs = crashes.iter().filter(|task| task.lifetime() >= LIVED).count();
            ended_lately(newest, self.now) && (is_paused || long_runs >= 2)
        };
        loops.then(|| state_after(&crashes))
    }

    /// Returns the state of a new revision whose tasks run again after an early crash, until one of them has lasted.
    pub(super) fn early_crashes(&self) -> Option<HealthState> {
        if self.now.since(self.service.last_update()?) >= LOOP_WINDOW {
            return None;
        }
        let mut crashes = Vec::new();
        for tasks in &self.slots {
            if let Some(crash) = last_crashes(self.service, tasks).first().copied()
                && ended_lately(crash, self.now)
                && run_time(self.service, crash) < RECOVERED
                && self.running_after(tasks, crash).is_some()
            {
                crashes.push(crash);
            }
        }
        let longest = crashes.iter().copied().max_by_key(|task| task.lifetime())?;
        let has_lasted =
            self.wanted().any(|task| self.is_current(task) && has_outlived(self.service, task, &[longest], self.now));
        (!has_lasted).then(|| state_after(&crashes))
    }

    /// Returns whether several tasks failed lately, and their successors have run for a while.
    pub(super) fn outlived_failures(&self) -> bool {
        let mut count = 0;
        for tasks in &self.slots {
            for failed in
                tasks.iter().filter(|task| task.failed() && self.is_current(task) && ended_lately(task, self.now))
            {
                let started = self.running_after(tasks, failed).and_then(|next| next.since);
                if started.is_none_or(|started| self.now.since(started) < RECOVERED) {
                    return false;
                }
                count += 1;
            }
        }
        count >= 2
    }

    /// Returns whether each slot with crashes has a task that has run longer than the last two of them did.
    pub(super) fn is_up_again(&self) -> bool {
        let verdicts = self.slots.iter().filter_map(|tasks| {
            let crashes = last_crashes(self.service, tasks);
            // The first of several may have run for hours before the trouble began.
            let longest = crashes
                .iter()
                .take(crashes.len().saturating_sub(1).clamp(1, 2))
                .map(|crash| run_time(self.service, crash))
                .max()?;
            let up = self.running_after(tasks, crashes[0]).and_then(|next| next.since);
            Some(up.is_some_and(|up| self.now.since(up) > longest + REPORTED))
        });
        verdicts.min() == Some(true)
    }

    /// With start-first, an older task runs beside the ones that crash, and says nothing about them.
    fn running_after<'t>(&self, tasks: &[&'t Task], ended: &Task) -> Option<&'t Task> {
        tasks
            .iter()
            .copied()
            .find(|task| task.created >= ended.created && task.desired == TaskState::Running && self.is_running(task))
    }
}

fn ended_lately(task: &Task, at: Time) -> bool {
    task.since.is_some_and(|since| at.since(since) < LOOP_WINDOW)
}

fn state_after(crashes: &[&Task]) -> HealthState {
    if crashes.iter().all(|task| task.state == TaskState::Complete) {
        HealthState::Restarting
    } else if crashes.len() == 1 {
        HealthState::Failing
    } else {
        HealthState::CrashLoop
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::sample;
    use crate::swarm::{Health, RestartLimit, STUCK, Service, ServiceMode, UpdateState, UpdateStatus, assess};

    fn ago(seconds: i64) -> Time {
        Time(sample::NOW.0 - seconds * 1000)
    }

    /// Returns a task that has been `up` for so many seconds, and before it those that crashed after these runs, newest first.
    fn slot(service: &Service, number: u64, up: i64, runs: &[i64]) -> Vec<Task> {
        let task = |state, since: i64| Task {
            slot: Some(number),
            ..sample::task(&format!("{number}-{since}"), service, "a", state, since)
        };
        let mut tasks = vec![task(TaskState::Running, up)];
        let mut end = up + 5;
        for run in runs {
            tasks.push(Task {
                desired: TaskState::Shutdown,
                created: Some(ago(end + run + 5)),
                ..task(TaskState::Failed, end)
            });
            end += run + 5;
        }
        tasks
    }

    fn health(service: &Service, tasks: &[Task]) -> Health {
        assess(service, tasks, &BTreeMap::new(), sample::NOW, STUCK)
    }

    fn paused() -> Service {
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        Service { update: Some(update), ..sample::service("web", "r/web:1") }
    }

    #[test]
    fn a_loop_ends_once_a_task_has_outlived_it() {
        let service = sample::service("web", "r/web:1");
        for (up, runs, is_over) in [
            (20, [12, 12, 12], false),
            (35, [12, 12, 12], true),
            (35, [12, 12, 9000], true),
            (35, [12, 200, 2], true),
            // Slow leaks.
            (100, [90, 80, 95], false),
            (390, [400, 400, 400], false),
            (200, [90, 80, 95], true),
        ] {
            let tasks = slot(&service, 1, up, &runs);
            let (found, in_pause) = (health(&service, &tasks), health(&paused(), &tasks));
            let states = if is_over { [HealthState::Ok, HealthState::Paused] } else { [HealthState::CrashLoop; 2] };
            assert_eq!([found.state, in_pause.state], states, "{up} s after {runs:?}");
            assert_eq!(found.has_recovered(), is_over, "{up} s after {runs:?}");
        }
        assert!(!health(&service, &slot(&service, 1, 60, &[9000])).has_recovered(), "it only restarted");
    }

    #[test]
    fn a_new_build_is_not_ok_between_its_crashes() {
        let one = Service { updated: Some(ago(60)), ..sample::service("web", "r/web:2") };
        assert_eq!(health(&one, &slot(&one, 1, 3, &[7])).state, HealthState::Failing);
        assert_eq!(health(&one, &slot(&one, 1, 40, &[7])).state, HealthState::Ok);
        let two = Service { mode: ServiceMode::Replicated(2), ..one };
        for (other, state) in
            [(slot(&two, 2, 1, &[7]), HealthState::CrashLoop), (slot(&two, 2, 50, &[]), HealthState::Ok)]
        {
            assert_eq!(health(&two, &[slot(&two, 1, 3, &[7]), other].concat()).state, state);
        }
    }

    #[test]
    fn a_slot_that_recovered_has_no_part_in_later_trouble() {
        let service = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "r/web:1") };
        let found = health(&service, &[slot(&service, 1, 200, &[1, 1]), slot(&service, 2, 1, &[2, 190])].concat());
        assert_eq!((found.since, found.since_is_least), (Some(ago(13)), false));
    }

    #[test]
    fn used_up_restarts_are_no_loop() {
        for service in [sample::service("web", "r/web:1"), paused()] {
            let mut tasks = slot(&service, 1, 1, &[12, 12, 12]);
            for task in &mut tasks {
                task.restart_limit = Some(Arc::new(RestartLimit { attempts: 2, window: Duration::ZERO }));
            }
            let (last_try, ended) = (health(&service, &tasks[..3]), health(&service, &tasks[1..]));
            assert_eq!((last_try.state, last_try.gave_up), (HealthState::CrashLoop, None));
            assert_eq!((ended.state, ended.gave_up), (HealthState::Failing, Some(2)));
        }
    }
}
