//! Compares `pinnace deploy` with `docker stack deploy`. Docker replaces whole specs, so the two are equivalent if
//! Docker finds nothing to change after pinnace's deploy.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Stack;
use crate::lab::{Lab, SpareLab};

/// Returns a stack file with one service for each key in `keys.txt`, and one service that combines the keys. Round 0
/// uses each key's first value, round 1 uses its second value, and later rounds omit the keys.
fn file(cli: u32, round: usize) -> Value {
    let service = |runs: bool| json!({ "image": "$IMAGE:1", "deploy": { "replicas": u8::from(runs) } });
    let mut services = json!({
        "all": service(false),
        "keeper": { "image": "$IMAGE:1", "deploy": { "mode": "global" } },
    });
    for (nth, line) in include_str!("keys.txt").lines().filter(|line| !line.starts_with('#')).enumerate() {
        let cells: Vec<&str> = line.split(" | ").chain([""]).collect();
        if cells[3].split(' ').any(|word| word.parse().is_ok_and(|since: u32| cli < since)) {
            continue;
        }
        let name = format!("{}{nth}", cells[0].rsplit('.').next().unwrap());
        services[&name] = service(!cells[3].contains("idle"));
        let is_shared = !["deploy.replicas", "deploy.endpoint_mode", "healthcheck.start_interval"].contains(&cells[0]);
        for name in [name.as_str()].into_iter().chain(is_shared.then_some("all")).filter(|_| round < 2) {
            *cells[0].split('.').fold(&mut services[name], |value, key| &mut value[key]) =
                serde_json::from_str(cells[round + 1]).unwrap();
        }
    }
    if cli > 20 {
        services["job"] =
            json!({ "image": "$IMAGE:1", "command": "true", "deploy": { "mode": "replicated-job", "replicas": 0 } });
    }
    let mut files = json!({ "one": { "file": "one", "labels": { "round": round } } });
    if round > 0 {
        files["two"] = json!({ "file": "two", "template_driver": "golang" });
    }
    json!({
        "version": if cli > 20 { "3.13" } else { "3.9" }, "services": services, "secrets": files, "configs": files,
        "volumes": { "data": { "driver": "local", "driver_opts": { "type": "tmpfs" }, "labels": { "a": "" } } },
        "networks": {
            "back": { "driver": "overlay", "attachable": true, "internal": true, "labels": { "a": "1" }, "driver_opts": { "com.docker.network.driver.mtu": "1400" } },
            "outside": { "external": true, "name": "host" },
        },
    })
}

fn equals_dockers(lab: &Lab, cli: u32) {
    let stack = Stack::with_cli(lab, cli);
    for round in 0..3 {
        let (file, before, ran) = (file(cli, round), stack.specs(), stack.tasks());
        let members = file["services"].as_object().unwrap().keys();
        let mounting = members.filter(|name| name.starts_with("volumes") || *name == "all");
        let losses: Vec<String> = mounting.map(|name| format!("database-mounts:{name}")).collect();
        let moved_data = format!("--ack={}", losses.join(","));
        let said = stack.deploy(&file, &["--ack", &moved_data, "--json"]).exit(0);
        assert!(!format!("{said:?}").contains("hunter2"));
        let (after, running, plan) = (stack.specs(), stack.tasks(), said.json()["plan"].take());
        let steps: BTreeMap<&str, &Value> =
            plan["units"].as_array().unwrap().iter().map(|step| (step["service"].as_str().unwrap(), step)).collect();
        for (name, tasks) in &running {
            let step = steps.get(name.as_str());
            assert_eq!(step.is_some(), before.get(name) != after.get(name), "{name} in round {round}: {step:?}");
            let count = |key: &str| step.and_then(|step| step["effect"][key].as_u64()).unwrap_or(0);
            let old = ran.get(name).cloned().unwrap_or_default();
            let moved = [tasks - &old, &old - tasks].map(|tasks| tasks.len() as u64);
            assert_eq!(
                moved,
                [count("restarts") + count("starts"), count("restarts") + count("ends")],
                "{name} in round {round}: {step:?}"
            );
        }

        // An older engine drops some of the keys.
        let again = stack.deploy(&file, &["--ack=not-applied", "--json"]).exit(0).json();
        assert_eq!(again["outcome"], "nothing-to-do", "{again:#}");
        stack.docker_deploy(&file);
        lab.wait_for_orchestrator();
        for (name, spec) in stack.specs() {
            assert_eq!(after.get(&name), Some(&spec), "{name} in round {round}");
        }
        assert_eq!(stack.tasks(), running, "round {round}");
    }
    let network = lab.engine(1).get(&format!("/networks/{}_back", stack.name));
    let options = [
        &network["Attachable"],
        &network["Internal"],
        &network["Labels"]["a"],
        &network["Options"]["com.docker.network.driver.mtu"],
    ];
    assert_eq!(json!(options), json!([true, true, "1", "1400"]));
}

#[test]
#[ignore = "needs the spare lab"]
fn with_docker_20() {
    equals_dockers(&SpareLab::take().lab, 20);
}

#[test]
#[ignore = "needs micromamba"]
fn with_docker_28() {
    equals_dockers(&SpareLab::take().lab, 28);
}

#[test]
#[ignore = "needs micromamba"]
fn with_docker_29() {
    equals_dockers(&SpareLab::take().lab, 29);
}
