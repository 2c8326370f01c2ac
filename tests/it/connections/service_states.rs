//! Service states in `status`.

use serde_json::{Value, json};

use crate::lab::{Group, Lab, SpareLab, part, wait_for};

/// Returns each service's state, running count, desired count and error from `pinnace status`.
fn rows(lab: &Lab, group: &str, exit: i32) -> Vec<(String, u64, u64, String)> {
    let status = lab.program(2).run(&["status", group, "--json"]).exit(exit).json();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let row = |row: &Value| {
        (text(&row["state"]), row["running"].as_u64().unwrap(), row["desired"].as_u64().unwrap(), text(&row["error"]))
    };
    status["services"].as_array().unwrap().iter().map(row).collect()
}

#[test]
#[ignore = "needs the lab"]
fn what_rests_is_no_trouble() {
    let lab = Lab::get();
    let row = |state: &str, running, desired| vec![(state.to_owned(), running, desired, String::new())];
    assert_eq!(rows(&lab, "parked", 0), row("stopped", 0, 0));
    assert_eq!(rows(&lab, "cron-box", 0), row("ok", 1, 1));
    let oneshot = rows(&lab, "oneshot-migrate", 0);
    assert_eq!(oneshot[0].0, "finished", "{oneshot:?}");
}

/// Creates a standalone service with the given restart policy.
fn alone(lab: &Lab, behaviour: &str, path: &str, restart: &Value) -> Group {
    let image = lab.push(path, behaviour, &[]);
    Group::new(lab, "service", |name| {
        let mut spec = part(name, "x", &image.text, 1);
        spec["Name"] = name.into();
        spec["Labels"] = json!({});
        spec["TaskTemplate"]["RestartPolicy"] = restart.clone();
        vec![spec]
    })
}

#[test]
#[ignore = "needs the lab"]
fn one_that_cannot_start_says_why() {
    let lab = Lab::get();
    let group = alone(&lab, "exit:7", "it/states/exits:1", &json!({"Condition": "any", "Delay": 2_000_000_000_u64}));
    let row = wait_for("it to fail", 30, || {
        let failed = lab.engine(1).list("tasks", &[("service", &group.name)]);
        failed.iter().any(|task| task["Status"]["State"] == "failed").then(|| rows(&lab, &group.name, 1).remove(0))
    });
    assert!(["failing", "crash-loop"].contains(&row.0.as_str()) && row.3.contains("non-zero exit (7)"), "{row:?}");
}

fn state(lab: &Lab, group: &Group) -> String {
    let status = lab.program(1).run(&["status", &group.name, "--json"]).json();
    status["services"][0]["state"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn one_that_runs_a_while_and_ends_again_is_looping() {
    let lab = Lab::get();
    let restart = json!({"Condition": "any", "Delay": 500_000_000});
    let group = alone(&lab, "exit-after:11:1", "it/states/loops:1", &restart);
    wait_for("it to be called looping", 60, || (state(&lab, &group) == "crash-loop").then_some(()));
}

/// Most polls find this service running, but it keeps exiting and must never be reported as `ok`.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn one_that_ends_soon_after_each_start_is_never_ok() {
    let lab = Lab::get();
    let restart = json!({"Condition": "any", "Delay": 500_000_000});
    let group = alone(&lab, "exit-after:3:1", "it/states/short:1", &restart);
    let failed = || {
        let tasks = lab.engine(1).list("tasks", &[("service", &group.name)]);
        tasks.iter().filter(|task| task["Status"]["State"] == "failed").count()
    };
    wait_for("its second end", 30, || (failed() >= 2).then_some(()));
    let mut seen = std::collections::BTreeSet::new();
    wait_for("its fourth end", 30, || {
        seen.insert(state(&lab, &group));
        (failed() >= 4).then_some(())
    });
    assert!(seen.iter().all(|state| ["failing", "crash-loop"].contains(&state.as_str())), "{seen:?}");
}

/// The engine still counts a task on a failed node as running, so pinnace cannot rely on that count.
#[test]
#[ignore = "needs the spare lab"]
fn one_on_a_node_that_is_down_is_not_ok() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let [old, new] = ["1", "2"].map(|tag| lab.push(&format!("it/down/app:{tag}"), "sleep", &[]));
    let group = Group::new(lab, "stack", |name| {
        let mut spec = part(name, "a", &old.text, 1);
        spec["TaskTemplate"]["Placement"] = json!({"Constraints": ["node.hostname==node-3"]});
        vec![spec]
    });
    group.wait_until_up();
    assert_eq!(rows(lab, &group.name, 0)[0].0, "ok");
    spare.node(3, "kill");
    wait_for("the swarm to call the node down", 60, || {
        // If the failed node was the leader, the other managers return errors until they have elected a new leader.
        let nodes: serde_json::Value = serde_json::from_str(&lab.engine(1).ask("GET", "/nodes", "").1).ok()?;
        nodes.as_array()?.iter().any(|node| node["Status"]["State"] == "down").then_some(())
    });
    let counts = lab.engine(1).get("/services?status=true");
    let ours = counts.as_array().unwrap().iter().find(|service| service["Spec"]["Name"] == group.services[0].as_str());
    println!("the engine counts: {}", ours.unwrap()["ServiceStatus"]);
    for _ in 0..5 {
        let rows = rows(lab, &group.name, 1);
        assert!(["node-down", "pending"].contains(&rows[0].0.as_str()) && rows[0].1 == 0, "{rows:?}");
    }
    let back = format!("a={}", new.text);
    let plan = lab.program(1).run(&["plan", &group.name, "--pin", &back, "--json"]).exit(1).json();
    assert!(plan["findings"].to_string().contains("node-not-ready"), "{:#}", plan["findings"]);
    spare.node(3, "start");
    wait_for("it to be well again", 60, || (state(lab, &group) == "ok").then_some(()));
}
