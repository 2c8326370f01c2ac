//! Generates random services for drain tests, and compares a drain plan's prediction with what happened to the tasks.
//!
//! Both the simulator's tests (`scripts/changes/nodes.rs`) and the lab's tests (`changes/drains.rs`) use this module.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

const SECOND: u64 = 1_000_000_000;

/// A deterministic random number generator (`SplitMix64`).
pub struct Lots(pub u64);

impl Lots {
    pub fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed ^ (mixed >> 31)) % limit
    }
}

/// The properties of the swarm that the random services are generated for.
pub struct Offer<'a> {
    /// The nodes' host names.
    pub hosts: &'a [String],
    /// Each node's CPU capacity, in billionths of a CPU.
    pub cpus: u64,
    /// An image that keeps running.
    pub image: &'a str,
    /// A prefix for each service's name.
    pub prefix: &'a str,
}

/// Returns the specs of a few random services. In about half of the worlds, their reservations nearly fill the nodes.
pub fn services(lots: &mut Lots, offer: &Offer<'_>) -> Vec<Value> {
    let tight = lots.below(2) == 0;
    let count = 3 + lots.below(if tight { 5 } else { 4 });
    (0..count).map(|at| service(lots, offer, at, tight)).collect()
}

fn service(lots: &mut Lots, offer: &Offer<'_>, at: u64, tight: bool) -> Value {
    let nodes = offer.hosts.len() as u64;
    let mut replicas = 1 + lots.below(nodes);
    let mut spec = json!({
        "Name": format!("{}{at}", offer.prefix),
        "TaskTemplate": {
            "ContainerSpec": { "Image": offer.image, "StopGracePeriod": 2 * SECOND },
            "RestartPolicy": { "Condition": "any", "Delay": SECOND },
        },
        "EndpointSpec": { "Mode": "vip" },
    });
    let host = offer.hosts[usize::try_from(lots.below(nodes)).unwrap()].clone();
    let template = &mut spec["TaskTemplate"];
    if tight || lots.below(3) == 0 {
        // Reserve whole eighths of a node, so that the sums are exact.
        let eighths = if tight { 2 + lots.below(4) } else { 1 };
        template["Resources"] = json!({ "Reservations": { "NanoCPUs": offer.cpus / 8 * eighths } });
    }
    match lots.below(10) {
        0 => template["Placement"] = json!({ "Constraints": [format!("node.hostname=={host}")] }),
        1 => template["Placement"] = json!({ "Constraints": [format!("node.hostname!={host}")] }),
        2 => template["Placement"] = json!({ "MaxReplicas": 1 }),
        3 => template["RestartPolicy"] = json!({ "Condition": "none" }),
        4 => template["RestartPolicy"] = json!({ "Condition": "any", "Delay": SECOND, "MaxAttempts": 1 }),
        5 => template["RestartPolicy"]["Condition"] = json!("on-failure"),
        6 => {
            let port = json!({ "TargetPort": 80, "PublishedPort": 28_500 + at, "PublishMode": "host" });
            spec["EndpointSpec"] = json!({ "Mode": "vip", "Ports": [port] });
        }
        7 => spec["Mode"] = json!({ "Global": {} }),
        8 => {
            replicas = 1 + lots.below(2);
            template["RestartPolicy"] = json!({ "Condition": "on-failure" });
            spec["Mode"] = json!({ "ReplicatedJob": { "MaxConcurrent": replicas, "TotalCompletions": replicas } });
        }
        _ => {}
    }
    if spec.get("Mode").is_none() {
        spec["Mode"] = json!({ "Replicated": { "Replicas": replicas } });
    }
    spec
}

fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

fn is_wanted(task: &Value) -> bool {
    !matches!(text(task, "/DesiredState"), "shutdown" | "remove" | "complete")
}

/// What happened to the tasks in several drains, and which predictions were wrong.
#[derive(Debug, Default)]
pub struct Comparison {
    /// The number of tasks for each pair of predicted and actual outcome.
    pub counts: BTreeMap<(String, &'static str), u32>,
    pub wrong: Vec<String>,
}

impl Comparison {
    /// Compares a drain's prediction with the swarm's tasks before and after the drain. `change` is the command's JSON
    /// output, and `world` identifies the world in failure messages.
    pub fn add(&mut self, world: u64, change: &Value, before: &[Value], after: &[Value]) {
        // Without a console, a step that asks a question ends the change, so the later nodes are not drained.
        let is_done = |at: usize| change["units"][at] != "untouched";
        let units = change["plan"]["units"].as_array().unwrap().iter().enumerate();
        let drains = units.filter(|(at, unit)| text(unit, "/edits/0/after") == "drain" && is_done(*at));
        let drains: Vec<&Value> = drains.map(|(_, unit)| unit).collect();
        let drained: BTreeSet<&str> = drains.iter().map(|unit| text(unit, "/service_id")).collect();
        for unit in drains {
            let none = Vec::new();
            let forecasts = unit["tasks"].as_array().unwrap_or(&none);
            let on_it = before.iter().filter(|task| text(task, "/NodeID") == text(unit, "/service_id"));
            for task in on_it.filter(|task| text(task, "/Status/State") == "running") {
                if !forecasts.iter().any(|forecast| forecast["task"] == task["ID"]) {
                    self.wrong.push(format!("world {world}: a task is missing in the plan: {task}"));
                }
            }
            // The change does not wait for the next restart of a service that keeps failing.
            let is_next_try = |forecast: &&Value| {
                let is_it = |task: &&Value| task["ID"] == forecast["task"];
                let ran = before.iter().find(is_it).is_some_and(|task| text(task, "/Status/State") == "running");
                forecast["was_failing"] == true && !ran
            };
            for forecast in forecasts.iter().filter(|forecast| !is_next_try(forecast)) {
                let (became, miss) = became(forecast, &drained, before, after);
                let fate = text(forecast, "/fate").to_owned();
                *self.counts.entry((fate, became)).or_default() += 1;
                self.wrong.extend(miss.map(|miss| format!("world {world}: {miss}: {forecast}")));
            }
        }
    }

    /// Formats the counts as a table.
    pub fn table(&self) -> String {
        let line = |((fate, became), count): (&(String, &str), &u32)| format!("{fate:<12} {became:<28} {count:>4}\n");
        self.counts.iter().map(line).collect()
    }
}

/// Returns what happened to a task, and a description of the error if the prediction was wrong.
fn became(
    forecast: &Value,
    drained: &BTreeSet<&str>,
    before: &[Value],
    after: &[Value],
) -> (&'static str, Option<String>) {
    let find = |tasks: &[Value]| tasks.iter().find(|task| task["ID"] == forecast["task"]).cloned();
    let is_up = find(after).is_some_and(|old| text(&old, "/Status/State") == "running");
    let of_slot = |task: &&Value| {
        task["ServiceID"] == forecast["service_id"]
            && task.get("Slot") == forecast.get("slot")
            && task["ID"] != forecast["task"]
    };
    let next = after.iter().filter(of_slot).filter(|task| is_wanted(task)).max_by_key(|task| text(task, "/CreatedAt"));
    let fate = text(forecast, "/fate");
    let node = next.map_or_default(|next| text(next, "/NodeID"));
    let became = match next {
        _ if is_up => "still runs there",
        _ if fate == "ends" => {
            let is_there =
                |task: &Value| task["ServiceID"] == forecast["service_id"] && drained.contains(text(task, "/NodeID"));
            if after.iter().any(|task| is_wanted(task) && is_there(task)) { "replaced there" } else { "not replaced" }
        }
        None => "not replaced",
        Some(next) if text(next, "/Status/State") == "pending" => "pending",
        Some(_) if node.is_empty() || drained.contains(node) => "without a node",
        Some(_) => "on another node",
    };
    let expected: &[&str] = match fate {
        "stays" => &["still runs there"],
        "ends" | "lost" => &["not replaced"],
        "may-be-lost" => &["not replaced", "on another node", "pending"],
        "stranded" => &["pending"],
        "may-strand" => &["pending", "on another node"],
        "moves" => &["on another node"],
        _ => &[],
    };
    if !expected.contains(&became) {
        return (
            became,
            Some(format!("{became}, its successor is {}", next.map_or("none".to_owned(), Value::to_string))),
        );
    }
    let image = "/Spec/ContainerSpec/Image";
    let planned = forecast.get("returns_with").and_then(Value::as_str).map(str::to_owned);
    let is_other = planned.is_some();
    let wanted = planned.or_else(|| find(before).map(|old| text(&old, image).to_owned()));
    let got = next.filter(|_| fate != "ends").map(|next| text(next, image).to_owned());
    let miss = (got.is_some() && got != wanted).then(|| format!("returned with {got:?}"));
    let became = if is_other && became == "on another node" { "on another node, new image" } else { became };
    (became, miss)
}
