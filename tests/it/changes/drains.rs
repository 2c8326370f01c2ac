//! Drains nodes of a real swarm with random services, and checks that the plan predicted what happens to each task.

use std::ops::Range;

use serde_json::{Value, json};

use crate::lab::{Engine, Lab, SpareLab, wait_for};
use crate::support::drain_worlds::{Comparison, Lots, Offer, services};

fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns whether a task will stay in its current state unless something else changes.
fn is_settled(task: &Value) -> bool {
    let state = text(task, "/Status/State");
    let has_no_room = state == "pending" && !text(task, "/Status/Err").is_empty();
    match text(task, "/DesiredState") {
        "running" | "complete" => state == "running" || has_no_room,
        // The task is waiting for its restart delay to pass.
        "ready" => state == "ready" || has_no_room,
        // A global task that found no room on its node stays pending.
        _ => ["pending", "complete", "shutdown", "failed", "rejected", "remove", "orphaned"].contains(&state),
    }
}

/// Waits until the tasks and rollouts are unchanged over several reads, and returns all tasks.
fn settled(engine: &Engine, seed: u64) -> Vec<Value> {
    const READS: u32 = 4;
    let (mut same, mut last) = (0, Vec::new());
    wait_for(&format!("the tasks of world {seed}"), 60, || {
        let tasks = engine.get("/tasks").as_array().unwrap().clone();
        let services = engine.get("/services").as_array().unwrap().clone();
        let waits = |service: &Value| {
            tasks.iter().any(|task| task["ServiceID"] == service["ID"] && text(task, "/Status/State") == "pending")
        };
        let rolls = |service: &Value| text(service, "/UpdateStatus/State") == "updating" && !waits(service);
        let now: Vec<(String, String)> =
            tasks.iter().map(|task| (text(task, "/ID").to_owned(), text(task, "/Status/State").to_owned())).collect();
        let is_calm = tasks.iter().all(is_settled) && !services.iter().any(rolls) && now == last;
        (same, last) = (if is_calm { same + 1 } else { 0 }, now);
        (same >= READS).then_some(tasks)
    })
}

/// Starts a rollout of a failing image, which the engine will pause.
fn fail_a_rollout(engine: &Engine, service: &str, image: &str) {
    wait_for("the update", 10, || {
        let read = engine.get(&format!("/services/{service}"));
        let mut spec = read["Spec"].clone();
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = image.into();
        spec["UpdateConfig"] = json!({ "Parallelism": 1, "FailureAction": "pause", "Monitor": 5_000_000_000_u64 });
        // The long delay keeps failed tasks from restarting while the drain is planned and watched.
        spec["TaskTemplate"]["RestartPolicy"] = json!({ "Condition": "any", "Delay": 3_600_000_000_000_u64 });
        let path = format!("/services/{service}/update?version={}", read["Version"]["Index"]);
        (engine.ask("POST", &path, &spec.to_string()).0 == 200).then_some(())
    });
}

/// Creates random services, drains one or two nodes, and compares the plan with what happened to the tasks.
fn world(lab: &Lab, images: &[String; 2], seed: u64, compared: &mut Comparison) {
    let engine = lab.engine(1);
    let mut lots = Lots(seed.wrapping_mul(0x2545_F491_4F6C_DD1D) + 5);
    let nodes = engine.get("/nodes");
    let nodes = nodes.as_array().unwrap();
    let hosts: Vec<String> = nodes.iter().map(|node| text(node, "/Description/Hostname").to_owned()).collect();
    let cpus = nodes[0]["Description"]["Resources"]["NanoCPUs"].as_u64().unwrap();
    let specs = services(&mut lots, &Offer { hosts: &hosts, cpus, image: &images[0], prefix: &format!("w{seed}-") });
    for spec in &specs {
        engine.post("/services/create", &spec.to_string());
    }
    settled(&engine, seed);
    let first = usize::try_from(lots.below(3)).unwrap();
    if lots.below(2) == 0 {
        // Drain the node once beforehand, to use up some restart attempts.
        engine.set_availability(text(&nodes[first], "/ID"), "drain");
        settled(&engine, seed);
        engine.set_availability(text(&nodes[first], "/ID"), "active");
        settled(&engine, seed);
    }
    if lots.below(2) == 0 && specs[0]["Mode"].get("ReplicatedJob").is_none() {
        fail_a_rollout(&engine, text(&specs[0], "/Name"), &images[1]);
        settled(&engine, seed);
    }
    let mut args = vec!["node", "drain", hosts[first].as_str()];
    if lots.below(2) == 0 {
        args.push(&hosts[(first + 1) % 3]);
    }
    let before = settled(&engine, seed);
    args.extend(["--ack", "--json", "--settle", "0", "--stuck", "5", "--on-failure", "continue"]);
    let said = lab.program(1).run(&args);
    assert!(matches!(said.code, Some(0 | 5)), "{seed}: {said:?}");
    compared.add(seed, &said.json(), &before, &settled(&engine, seed));
    for node in nodes {
        engine.set_availability(text(node, "/ID"), "active");
    }
}

fn drain_worlds(seeds: Range<u64>) {
    let seeds = std::env::var("PINNACE_SEED").map_or(seeds, |seed| seed.parse().map(|seed| seed..seed + 1).unwrap());
    let spare = SpareLab::take();
    let images = [("1", "sleep"), ("bad", "exit:3")]
        .map(|(tag, does)| spare.lab.push(&format!("it/drains/app:{tag}"), does, &[]).text);
    let mut compared = Comparison::default();
    for seed in seeds {
        println!("seed {seed}");
        world(&spare.lab, &images, seed, &mut compared);
        spare.remove_services();
    }
    println!("{}", compared.table());
    assert!(compared.wrong.is_empty(), "{} predictions: {:#?}", compared.wrong.len(), compared.wrong);
}

#[test]
#[ignore = "needs the spare lab"]
fn what_a_drain_does_on_a_real_swarm_is_what_its_plan_says() {
    drain_worlds(0..1);
}

#[test]
#[ignore = "belongs to `tests/run incidents`"]
fn so_it_is_in_eleven_more_worlds() {
    drain_worlds(1..12);
}
