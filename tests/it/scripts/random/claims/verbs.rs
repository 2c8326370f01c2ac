//! Checks the claims of `status`, `history` and rollback plans.

use super::truth::{Life, SECOND, Standing, StateClaim, Truth, bare};
use super::*;

/// A run of this many seconds outweighs a failure of the same image.
const LONG_RUN: u64 = 300;

fn text<'a>(value: &'a Value, key: &str) -> &'a str {
    value[key].as_str().unwrap_or_default()
}

/// Runs each command, and checks its output against the ground truth.
pub(super) async fn look(stage: &mut Stage<'_>) {
    let operator = stage.swarm.at("node-1");
    status(stage, &operator).await;
    for service in stage.chosen() {
        history(stage, &operator, &service.name).await;
        way_back(stage, &operator, &service.name).await;
    }
}

async fn status(stage: &mut Stage<'_>, operator: &Operator) {
    let since = stage.truth().now;
    let said = operator.run(&["status", "--json"]).await;
    let view = said.json();
    let mut wrong = Vec::new();
    let truth = stage.truth();
    let mut all_quiet = true;
    for row in view["services"].as_array().unwrap() {
        let (name, number) = (text(row, "name"), |key: &str| row[key].as_u64().unwrap());
        let claim =
            StateClaim { word: text(row, "state").into(), running: number("running"), desired: number("desired") };
        if !truth.was_in_state(name, since, &claim) {
            wrong.push(format!("status: {name} is not {claim:?}: {:#?}", truth.newest(name)));
        }
        let crashes = row["crashes"]["count"].as_u64().unwrap_or(0);
        if !truth.was(name, since, |standing, _| standing.crashes() >= crashes) {
            wrong.push(format!("status: {name} did not crash {crashes} times: {:#?}", truth.newest(name)));
        }
        all_quiet &= truth.was(name, since, Standing::is_fine);
        let error = text(row, "error");
        if !error.is_empty() && !is_ours(error) && !truth.was(name, since, |standing, _| standing.explains(error)) {
            wrong.push(format!("status: {name}: {error:?} does not explain it: {:#?}", truth.newest(name)));
        }
    }
    if said.code == Some(0) && !all_quiet && truth.now == since {
        wrong.push("status ends with 0 although a service is in trouble".to_owned());
    }
    drop(truth);
    stage.faults(wrong);
}

/// Returns true if `reason` is pinnace's own description of a task's progress, rather than an error from Docker.
pub(super) fn is_ours(reason: &str) -> bool {
    [
        "the node is pulling",
        "the container is starting",
        "assigned to a node",
        "not scheduled yet",
        "runs on no node",
        "the update has",
        "exited with code 0, and is not",
    ]
    .iter()
    .any(|begins| reason.starts_with(begins))
}

async fn history(stage: &mut Stage<'_>, operator: &Operator, service: &str) {
    let view = operator.run(&["history", service, "--json"]).await.json();
    let mut wrong = Vec::new();
    let truth = stage.truth();
    for one in view["candidates"].as_array().into_iter().flatten() {
        let (image, result) = (text(one, "image"), text(one, "result"));
        let longest = truth.longest(service, image);
        let failed = truth.lives(service, image).any(Life::has_failed);
        let is_true = match result {
            "running" => one["now"] == true && truth.lives(service, image).any(|life| life.state == "running"),
            "ran" => {
                let outweighs = longest >= LONG_RUN * SECOND || truth.completed(service, image);
                truth.ran(service, image) && (outweighs || !truth.is_known_to_fail(service, image))
            }
            "ran-then-failed" => truth.ran(service, image) && failed,
            "failed" => failed,
            "never-started" => longest == 0,
            "never-ran" => truth.lives(service, image).next().is_none(),
            "runs-in-sibling" => stage.plot.services.iter().any(|other| truth.longest(&other.name, image) > 0),
            _ => result == "unknown",
        };
        if !is_true {
            let lives: Vec<_> = truth.lives(service, image).collect();
            wrong.push(format!("history {service}: {image} is not {result:?}: {lives:#?}"));
        }
        let seconds = one["ran_seconds"].as_u64().unwrap_or(0);
        if seconds * SECOND > truth.period(service, image) + 60 * SECOND {
            wrong.push(format!("history {service}: {image} did not run for {seconds} s"));
        }
        for node in one["nodes"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            if !truth.ran_on(node, image) {
                wrong.push(format!("history {service}: {image} never ran on {node}"));
            }
        }
        let has = stage.registry == "fine" && !image.contains(":nothing");
        let is_true = match text(one, "available") {
            "yes" => has,
            "gone" => stage.registry == "fine" && !has,
            _ => stage.registry != "fine",
        };
        if !is_true {
            wrong.push(format!("history {service}: {image} is not {}", one["available"]));
        }
    }
    wrong.extend(never_came_up(&truth, &view));
    drop(truth);
    stage.faults(wrong);
}

/// Describes each step that is reported as done although its image never came up.
fn never_came_up(truth: &Truth, view: &Value) -> Vec<String> {
    let mut wrong = Vec::new();
    for change in view["changes"].as_array().into_iter().flatten() {
        let at = swarm_sim::parse_time(text(change, "at")).unwrap();
        for unit in change["units"].as_array().into_iter().flatten() {
            let (name, to) = (text(unit, "service"), text(&unit["to"], "image"));
            let came_up = truth
                .lives(name, to)
                .any(|life| life.ran.is_some_and(|(_, until)| until.is_none_or(|until| until >= at)));
            let idle = truth.newest(name).is_some_and(|standing| standing.wanted() == 0);
            if text(unit, "outcome") == "done" && !came_up && !idle {
                wrong.push(format!("history {name}: {to} never came up, and the unit is done"));
            }
        }
    }
    wrong
}

/// Checks the plan of a default rollback. The target must have run, and the plan must be right about the nodes on which
/// it ran.
///
/// A failing service may be rolled back without proof, to its previous spec or to the image of a spec that was
/// overwritten or failed. The plan must then say so.
async fn way_back(stage: &mut Stage<'_>, operator: &Operator, service: &str) {
    let plan = operator.run(&["rollback", service, "--dry-run", "--json"]).await.json();
    let mut wrong = Vec::new();
    let truth = stage.truth();
    let warned = |code: &str| plan["findings"].as_array().into_iter().flatten().any(|finding| finding["code"] == code);
    for unit in plan["units"].as_array().into_iter().flatten().filter(|unit| unit["action"] != "none") {
        let (name, to) = (text(unit, "service"), text(&unit["to"], "image"));
        let siblings = stage.plot.services.iter().filter(|other| other.group == "database/store");
        let in_sibling = siblings.clone().any(|other| other.name == name)
            && siblings.clone().any(|other| truth.ran(&other.name, to));
        let is_last_resort = (warned("not-known-to-run") || warned("no-way-back"))
            && unit["reasons"][0].as_str().unwrap().contains("previous spec");
        let is_idle = truth.newest(name).is_some_and(Standing::is_idle);
        let is_image_before = ((warned("no-way-back") || is_idle) && truth.was_replaced_last(name, to))
            || (warned("skips-deploy") && warned("not-known-to-run"));
        if !truth.ran(name, to) && !in_sibling && !is_last_resort && !is_image_before {
            wrong.push(format!("rollback {service}: {to} never ran in {name}: {unit}"));
        }
        let fails = truth
            .newest(name)
            .is_some_and(|standing| standing.tasks.iter().any(|task| task.image == bare(to) && task.has_failed()));
        let outweighs = truth.longest(name, to) >= LONG_RUN * SECOND || truth.completed(name, to);
        if fails && !outweighs && !warned("failed-here") {
            wrong.push(format!("rollback {service}: {to} failed in {name}, without a warning: {unit}"));
        }
        for land in unit["lands"].as_array().into_iter().flatten().filter(|land| land["ran"] == true) {
            if !truth.ran_on(text(land, "node"), to) {
                wrong.push(format!("rollback {service}: {to} never ran on {}", land["node"]));
            }
        }
    }
    drop(truth);
    stage.faults(wrong);
}
