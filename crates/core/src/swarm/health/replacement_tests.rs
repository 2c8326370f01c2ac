//! Tests of the state of a service while one of its tasks is replaced.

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
