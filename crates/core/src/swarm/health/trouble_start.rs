//! The beginning of a service's present trouble, as far as the engine's tasks show it.

use std::time::Duration;

use super::crashes::{is_crash, is_current};
use crate::swarm::{Service, Task, TaskState};
use crate::time::Time;

/// The run time from which a task had run well: its end began the trouble, and is no part of an earlier series of crashes.
const STEADY: Duration = Duration::from_secs(600);
/// The time after the creation of a service within which its first tasks are made.
const FIRST: Duration = Duration::from_secs(10);

/// The earliest time at which a service is known to have been in its present trouble.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TroubleStart {
    pub at: Time,
    /// Set if it may have begun before: the engine forgets tasks, five a slot.
    pub is_least: bool,
}

/// Returns the beginning of what goes wrong with a service's tasks; `None` if they do not show it.
/// `slots` has the tasks of each slot, newest first.
pub(crate) fn trouble_start(service: &Service, slots: &[Vec<&Task>], now: Time) -> Option<TroubleStart> {
    let starts: Vec<TroubleStart> = slots.iter().filter_map(|tasks| of_slot(service, tasks, now)).collect();
    let at = starts.iter().map(|start| start.at).min()?;
    Some(TroubleStart { at, is_least: starts.iter().any(|start| start.is_least) })
}

/// Goes back from the newest task of a slot to the last one that ran well, or had another spec.
fn of_slot(service: &Service, tasks: &[&Task], now: Time) -> Option<TroubleStart> {
    let mut began = None;
    for task in tasks {
        let ended_alone = task.state.is_failure() || is_crash(service, task);
        let ran_until = if ended_alone { task.since } else { Some(now) };
        let began_to_run = if ended_alone { task.created } else { task.since };
        let is_steady = ran_until.zip(began_to_run).is_some_and(|(until, from)| until.since(from) >= STEADY);
        let was_stopped = !ended_alone && (task.state.is_over() || task.desired > TaskState::Running);
        // One that was stopped with its node before it ran for long is no sign that the service was well.
        let lived = if task.state.is_over() { task.since.unwrap_or(now) } else { now };
        if was_stopped && is_current(service, task) && task.created.is_some_and(|created| lived.since(created) < STEADY)
        {
            continue;
        }
        if was_stopped || !is_current(service, task) || (task.state == TaskState::Running && is_steady) {
            return began.map(|at| TroubleStart { at, is_least: false });
        }
        if ended_alone {
            began = task.since.or(began);
            if is_steady {
                return began.map(|at| TroubleStart { at, is_least: false });
            }
        } else if task.state != TaskState::Running {
            began = task.created.or(began);
        }
    }
    let oldest = tasks.last().and_then(|task| task.created);
    let is_first = oldest.zip(service.created).is_some_and(|(task, service)| task.since(service) < FIRST);
    began.map(|at| TroubleStart { at, is_least: !is_first })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::ServiceMode;
    use crate::swarm::task::tasks_by_slot;

    /// Returns the beginning in seconds ago. Each task is (state, wanted state, created, entered its state), in seconds ago.
    fn began(service: &Service, tasks: &[(TaskState, TaskState, i64, i64)]) -> Option<(i64, bool)> {
        let ago = |seconds: i64| Some(Time(sample::NOW.0 - seconds * 1000));
        let task = |(at, (state, desired, created, since)): (usize, &(TaskState, TaskState, i64, i64))| Task {
            desired: desired.clone(),
            created: ago(*created),
            since: ago(*since),
            ..sample::task(&at.to_string(), service, "a", state.clone(), 0)
        };
        let tasks: Vec<Task> = tasks.iter().enumerate().map(task).collect();
        let start = trouble_start(service, &tasks_by_slot(service, &tasks), sample::NOW)?;
        Some(((sample::NOW.0 - start.at.0) / 1000, start.is_least))
    }

    #[test]
    fn the_tasks_show_since_when_a_service_is_in_trouble() {
        use TaskState::{Failed, Pending, Running, Shutdown};
        let service = sample::service("web", "r/web:1");
        let crash = |created: i64| (Failed, Shutdown, created, created - 20);
        for (tasks, wanted) in [
            (vec![(Running, Running, 5000, 4990)], None),
            // It ran for an hour, and was not replaced.
            (vec![(Failed, Shutdown, 4000, 300)], Some((300, false))),
            // The engine forgot what was before the oldest crash.
            (vec![(Running, Running, 5, 3), crash(30), crash(60), crash(90)], Some((70, true))),
            (vec![crash(30), crash(60), (Failed, Shutdown, 9000, 90)], Some((90, false))),
            // The node of the newest attempt went down.
            (vec![(Pending, Running, 5, 5), (TaskState::Preparing, Shutdown, 9, 9), crash(60)], Some((40, true))),
            // An update or a drain stopped the task before.
            (vec![crash(30), crash(60), (Shutdown, Shutdown, 9000, 62)], Some((40, false))),
            (vec![(Pending, Running, 700, 700), (Running, Shutdown, 9000, 8990)], Some((700, false))),
            (vec![(Pending, Running, 700, 700)], Some((700, true))),
            // The first task of a new service.
            (vec![(Pending, Running, 86_399, 86_399)], Some((86_399, false))),
        ] {
            assert_eq!(began(&service, &tasks), wanted, "{tasks:?}");
        }
    }

    #[test]
    fn a_job_is_tried_again_on_another_node() {
        let job = Service { mode: ServiceMode::ReplicatedJob(1), ..sample::service("import", "r/web:1") };
        let task = |node: &str, state: TaskState, created: i64, since: i64| Task {
            // The engine leaves out the number of a job's first slot.
            slot: None,
            desired: TaskState::Complete,
            created: Some(Time(sample::NOW.0 - created * 1000)),
            ..sample::task(node, &job, node, state, since)
        };
        let tasks = [task("a", TaskState::Failed, 5000, 4900), task("b", TaskState::Running, 4899, 4890)];
        assert_eq!(trouble_start(&job, &tasks_by_slot(&job, &tasks), sample::NOW), None, "it runs well since");
    }
}
