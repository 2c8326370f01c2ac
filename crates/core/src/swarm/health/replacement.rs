//! Tasks that are missing only because they are being replaced.

use super::{HealthInput, STALLED};
use crate::swarm::{RestartCondition, Task, TaskState};
use crate::time::Time;

impl HealthInput<'_> {
    /// Returns whether every task that is missing went, or was asked for, only just now.
    pub(super) fn is_replacing(&self) -> bool {
        let is_recent = |at: Option<Time>| at.is_some_and(|at| self.now.since(at) < STALLED);
        let is_up = |task: &&Task| task.desired == TaskState::Running && self.is_running(task);
        let missing = self.slots.iter().filter(|tasks| !tasks.iter().any(is_up));
        let mut since = missing.map(|tasks| {
            let waiting = tasks.iter().filter(|task| !task.state.is_over() && !self.is_running(task));
            let asked = waiting.filter_map(|task| task.created).min();
            asked.or_else(|| tasks.iter().filter_map(|task| task.since).max())
        });
        // The list of running tasks arrives before the history, which has the others. Only a service that always replaces its
        // tasks surely has others.
        self.service.restart == RestartCondition::Any && since.all(is_recent)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample;
    use crate::swarm::{HealthState, STUCK, Service, ServiceMode, assess};

    #[test]
    fn a_task_that_is_replaced_beside_others_is_trouble_only_if_that_takes_long() {
        let two = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "reg/web:1") };
        let task = |slot, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - ago * 1000)),
            ..sample::task(&format!("{slot}-{ago}"), &two, "a", state, ago)
        };
        let up = task(1, TaskState::Running, 900);
        let done = |ago| Task {
            desired: TaskState::Shutdown,
            created: Some(Time(sample::NOW.0 - 900_000)),
            ..task(2, TaskState::Complete, ago)
        };
        // It waits for the restart delay.
        let next = |ago| Task { desired: TaskState::Ready, ..task(2, TaskState::Ready, ago) };
        let refused = Task { error: "no suitable node".into(), ..task(2, TaskState::Pending, 5) };
        let node = sample::node("a");
        let nodes = BTreeMap::from([(node.id.clone(), node)]);
        for (tasks, state, seconds) in [
            (vec![up.clone(), done(5), next(5)], HealthState::Starting, Some(5)),
            (vec![up.clone(), done(5), next(5), task(3, TaskState::Pending, 60)], HealthState::Pending, Some(60)),
            (vec![up.clone(), done(5), refused], HealthState::Pending, Some(5)),
            // The list of running tasks arrives before the history that says since when one is missing.
            (vec![up], HealthState::Starting, None),
        ] {
            let health = assess(&two, &tasks, &nodes, sample::NOW, STUCK);
            let since = health.since.map(|since| sample::NOW.since(since).as_secs());
            assert_eq!((health.state, since), (state, seconds), "{tasks:#?}");
        }
        assert_eq!(
            assess(&two, &[done(5), next(5)], &nodes, sample::NOW, STUCK).state,
            HealthState::Restarting,
            "none runs"
        );
    }
}
