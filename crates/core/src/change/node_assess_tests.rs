//! Tests of the judgement of a drained node.

use serde_json::json;

use super::*;
use crate::sample;

/// A task in the state that a case describes: service, slot, node, state, desired state, error.
type Given = (&'static str, u64, &'static str, TaskState, TaskState, &'static str);

fn unit(after: &str) -> Unit {
    let task = |service: &str, slot: u64, fate: &str| {
        json!({"task": format!("old-{service}-{slot}"), "service": service, "service_id": format!("{service}-id"),
            "group": "stack/s", "slot": slot, "fate": fate})
    };
    let tasks = [
        task("api", 1, "moves"),
        task("api", 2, "moves"),
        task("pg", 1, "stranded"),
        task("cron", 1, "lost"),
        task("mq", 1, "may-strand"),
    ];
    serde_json::from_value(json!({"object": "node", "service": "a", "service_id": "a-id", "member": "a", "node": "",
        "action": "new", "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null}, "reasons": [],
        "rest": "", "edits": [{"path": "/Availability", "before": "active", "after": after}], "tasks": tasks}))
    .unwrap()
}

fn observed<T>(after: &str, tasks: &[Given], read: impl FnOnce(&NodeObservation<'_>) -> T) -> T {
    let nodes = ["a", "b"].map(|name| (format!("{name}-id"), sample::node(name))).into();
    let services: BTreeMap<String, Service> = ["api", "pg", "cron", "mq"]
        .map(|name| {
            let replicas = if name == "api" { 3 } else { 1 };
            let service = sample::service(name, "r/a:1");
            (service.id.clone(), Service { mode: ServiceMode::Replicated(replicas), ..service })
        })
        .into();
    let task = |(service, slot, node, state, desired, error): &Given| {
        let service = &services[&format!("{service}-id")];
        let mut task = sample::task(&format!("{}-{slot}-{node}", service.name), service, node, state.clone(), 5);
        (task.slot, task.desired, task.error) = (Some(*slot), desired.clone(), (*error).into());
        task.node = task.node.filter(|_| !node.is_empty());
        task
    };
    let (on_it, moved): (Vec<Task>, Vec<Task>) =
        tasks.iter().map(task).partition(|task| task.node.as_deref() == Some("a-id"));
    let node = sample::node("a");
    let unit = unit(after);
    let (spot, direction) = (EditedFieldsState::Target, Direction::Forward);
    let names = BTreeMap::new();
    let look = NodeObservation {
        names: &names,
        node: &node,
        unit: &unit,
        direction,
        spot,
        nodes: &nodes,
        on_it: &on_it,
        services: &services,
        moved: &moved,
    };
    read(&look)
}

fn judged(after: &str, tasks: &[Given]) -> UnitVerdict {
    observed(after, tasks, assess_node)
}

#[test]
#[expect(clippy::redundant_closure_for_method_calls, reason = "the method has one lifetime, not any")]
fn only_jobs_run_on() {
    use TaskState::{Complete, Pending, Ready, Running, Shutdown};
    let rest = |tasks: &[Given]| observed("drain", tasks, |look| look.describe_rest());
    let job = rest(&[("api", 1, "a", Running, Complete, "")]);
    assert!(job.starts_with("no task of the swarm is left on it but 1 of jobs"), "{job}");
    // One waits for the delay of its restart policy, the other never found room.
    let none = rest(&[("api", 1, "a", Ready, Ready, ""), ("pg", 1, "a", Pending, Shutdown, "")]);
    assert!(none.starts_with("no task of the swarm is left on it;"), "{none}");
}

#[test]
fn a_drain_is_over_when_all_that_moves_runs_elsewhere() {
    use TaskState::{Complete, Failed, Pending, Rejected, Running, Shutdown};
    let both = [
        ("api", 1, "b", Running, Running, ""),
        ("api", 2, "b", Running, Running, ""),
        ("mq", 1, "", Pending, Running, "no suitable node"),
    ];
    let with = |more: &[Given]| both.iter().chain(more).cloned().collect::<Vec<_>>();
    let no_room = "no suitable node (insufficient resources on 2 nodes)";
    for (tasks, wanted) in [
        (with(&[]), None),
        (
            both[..2].to_vec(),
            Some(("the node is empty; 2 of 3 moved tasks run; mq: its successor is not created yet", false)),
        ),
        // The plan said that its image may be missing.
        ([&both[..2], &[("mq", 1, "b", Rejected, Shutdown, "No such image")]].concat(), None),
        // What the plan called stranded or lost is not waited for; a job runs on.
        (with(&[("pg", 1, "", Pending, Running, "no suitable node"), ("api", 9, "a", Running, Complete, "")]), None),
        // A global task that found no room on its node: the engine keeps it in this state.
        (with(&[("pg", 1, "a", Pending, Shutdown, "1 node not available for new tasks")]), None),
        (with(&[("pg", 1, "a", Running, Shutdown, "")]), Some(("1 task still stops on it: pg, within 10s", false))),
        (
            vec![both[0].clone(), both[2].clone()],
            Some(("the node is empty; 2 of 3 moved tasks run; api: its successor is not created yet", false)),
        ),
        (
            vec![both[0].clone(), both[2].clone(), ("api", 2, "", Pending, Running, no_room)],
            Some((
                "the node is empty; 2 of 3 moved tasks run; api: not planned: no suitable node (insufficient resources on 2 nodes)",
                true,
            )),
        ),
        (
            vec![both[0].clone(), both[2].clone(), ("api", 2, "b", Failed, Shutdown, "task: non-zero exit (1)")],
            Some((
                "the node is empty; 2 of 3 moved tasks run; api: its successors end as failed: task: non-zero exit (1)",
                true,
            )),
        ),
    ] {
        let wanted =
            wanted.map_or(UnitVerdict::Converged, |(waits, stuck)| UnitVerdict::Pending { waits: waits.into(), stuck });
        assert_eq!(judged("drain", &tasks), wanted);
    }
    assert_eq!(judged("pause", &[("api", 1, "a", Running, Running, "")]), UnitVerdict::Converged);
}
