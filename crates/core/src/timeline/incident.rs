//! Finds the *incident* of each slot: the failures and waits since the current revision last ran well in that slot.

use super::limits::{DEFAULT_WAIT, RECENT, SETTLED, SLACK};
use super::run::is_first;
use super::{Run, RunState, Timeline};
use crate::time::Time;

/// The time at which a problem began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Onset {
    pub at: Time,
    /// True if the problem may have begun before `at`, because Docker has forgotten the earlier tasks.
    pub or_earlier: bool,
}

pub(super) struct SlotIncident<'t> {
    pub slot: &'t [Run<'t>],
    /// The failed runs, newest first. Empty if a task is only waiting to start.
    pub failures: Vec<&'t Run<'t>>,
    /// The task that has run or completed since the failures. An older task does not count, because with `start-first`
    /// it may keep running beside the failing tasks.
    pub successor: Option<&'t Run<'t>>,
    pub onset: Onset,
}

impl<'t> SlotIncident<'t> {
    fn of(timeline: &Timeline<'_>, slot: &'t [Run<'t>]) -> Option<Self> {
        let mut failures: Vec<&Run<'_>> = Vec::new();
        let mut successor = None;
        let mut began = None;
        let mut or_earlier = !is_first(timeline.service, slot.last()?.task, slot.len());
        for run in slot {
            if !run.is_current {
                or_earlier = false;
                break;
            }
            match run.state {
                RunState::Running if began.is_none() && run.uptime.at_least >= RECENT => {}
                RunState::Running | RunState::Completed if began.is_none() && successor.is_none() => {
                    successor = Some(run);
                    continue;
                }
                RunState::Waiting => began = run.task.created,
                _ if run.has_failed() => {
                    failures.push(run);
                    began = run.task.since;
                }
                _ => {}
            }
            if run.has_lasted {
                or_earlier = false;
                break;
            }
        }
        Some(Self { slot, failures, successor, onset: Onset { at: began?, or_earlier } })
    }

    /// Iterates over the crashes that are close enough to the newest failure to count as one crash loop.
    pub fn crashes(&self) -> impl Iterator<Item = &'t Run<'t>> + Clone {
        let lately = self.failures.first().and_then(|newest| newest.task.since).map(|at| at.before(RECENT));
        self.failures.iter().copied().filter(move |run| run.has_crashed() && run.task.since > lately)
    }

    pub fn is_over(&self) -> bool {
        self.successor.is_some_and(|run| run.has_lasted)
    }

    /// True if the replacement task has been up for longer than the crashed tasks were, even if not yet long enough to
    /// end the incident.
    pub fn is_up_again(&self) -> bool {
        self.successor.is_some_and(|run| run.uptime.at_least > run.crash_time + SLACK)
    }

    /// True if the replacement task has been up for long enough that a single crash can be treated as part of the
    /// startup.
    pub(super) fn has_outlived_one_crash(&self) -> bool {
        self.successor.is_some_and(|run| run.uptime.at_least >= (run.crash_time + SLACK).clamp(SETTLED, DEFAULT_WAIT))
    }
}

impl Timeline<'_> {
    /// Returns the newest incident of each slot that has one, including incidents that are over.
    pub(super) fn incidents(&self) -> Vec<SlotIncident<'_>> {
        self.slots().filter_map(|slot| SlotIncident::of(self, slot)).collect()
    }

    /// Returns when the current problem began. `None` if the tasks do not show a beginning.
    pub(crate) fn onset(&self) -> Option<Onset> {
        Onset::of(&self.incidents())
    }
}

impl Onset {
    pub(super) fn of(incidents: &[SlotIncident<'_>]) -> Option<Self> {
        // If all incidents are over, use them anyway: a rollout stays paused after the failures that caused the pause.
        let all_are_over = incidents.iter().all(SlotIncident::is_over);
        let onsets = incidents.iter().filter(|incident| all_are_over || !incident.is_over());
        onsets
            .map(|incident| incident.onset)
            .reduce(|one, other| Self { at: one.at.min(other.at), or_earlier: one.or_earlier || other.or_earlier })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::sample;
    use crate::swarm::{HealthState, RestartLimit, Service, ServiceMode, Task, TaskState, UpdateState, UpdateStatus};
    use crate::timeline::Health;

    fn ago(seconds: i64) -> Time {
        Time(sample::NOW.0 - seconds * 1000)
    }

    /// Returns a task that has been running for `up` seconds, followed by earlier tasks that crashed after `runs`
    /// seconds, newest first.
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
        sample::health(service, tasks, &BTreeMap::new())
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
            // One task ran for longer than the others.
            (2, [62, 1, 1], false),
            (130, [62, 1, 1], true),
            // Slow memory leaks.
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
        assert_eq!((found.since, found.since_or_earlier), (Some(ago(13)), false));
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
