//! Edits of node labels on a real swarm start and stop the tasks that the plan predicted.

use serde_json::json;

use crate::lab::{Group, Lab, part, wait_for};

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn tasks_follow_a_label_and_its_rollback() {
    let lab = Lab::get();
    let engine = lab.engine(1);
    let image = lab.push("it/labels/web:1", "sleep", &[]);
    let group = Group::new(&lab, "stack", |name| {
        let mut specs = vec![part(name, "agent", &image.text, 1), part(name, "web", &image.text, 1)];
        specs[0]["Mode"] = json!({ "Global": {} });
        for spec in &mut specs {
            spec["TaskTemplate"]["Placement"] = json!({ "Constraints": ["node.labels.it.tier==web"] });
        }
        specs
    });
    wait_for("the pending task", 30, || {
        let tasks = engine.list("tasks", &[("service", &group.services[1])]);
        tasks.iter().any(|task| task["Status"]["State"] == "pending").then_some(())
    });
    let specs = || ["node-1", "node-2"].map(|node| engine.get(&format!("/nodes/{node}"))["Spec"].take());
    let before = specs();
    for (verb, fates, running) in [
        ("node label node-1 it.tier=web", "starts starts", [1, 1]),
        ("node label node-2 it.tier=web", "starts", [2, 1]),
        ("node label node-1 --rm it.tier", "ends moves", [1, 1]),
        ("node label node-2 it.tier=db", "ends stranded", [0, 0]),
        ("rollback swarm/nodes", "starts starts", [1, 1]),
        ("node label node-2 --rm it.tier", "ends stranded", [0, 0]),
    ] {
        let run = |more: &str| lab.program(1).run(&verb.split(' ').chain(more.split(' ')).collect::<Vec<_>>()).exit(0);
        let plan = run("--dry-run --json").json();
        let tasks = plan["units"][0]["tasks"].as_array().into_iter().flatten();
        let mut told: Vec<&str> = tasks.map(|task| task["fate"].as_str().unwrap()).collect();
        told.sort_unstable();
        assert_eq!(told.join(" "), fates, "{verb}: {plan:#}");
        run("--ack --settle 1");
        assert_eq!(group.tasks().iter().map(Vec::len).collect::<Vec<_>>(), running, "{verb}");
    }
    assert_eq!(specs(), before);
}
