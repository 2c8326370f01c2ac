//! Compares pinnace's rollback with `docker service rollback`.
//!
//! Each random sequence of deploys, outages and Docker rollbacks is played twice, and ends once with each kind of
//! rollback.

use std::fmt::Write;

use super::*;
use crate::scripts::random::sequence::Dice;
use crate::support::sample;

/// Makes one to three random edits to a spec, which may fix or break the service. Returns a description of the edits.
fn edit(swarm: &Swarm, dice: &mut Dice, spec: &mut Value) -> String {
    let mut story = Vec::new();
    for _ in 0..=dice.one(&[0, 0, 1, 2]) {
        let number = dice.number(1_000_000).to_string();
        let parts = ["image", "image", "crash", "crash", "mend", "variable", "secret", "command", "mount", "limit"];
        let what = dice
            .one(&[&parts[..], &["reservation", "constraint", "port", "label", "force", "order", "policy"]].concat());
        let template = &mut spec["TaskTemplate"];
        match what {
            "image" => {
                template["ContainerSpec"]["Image"] =
                    json!(swarm.image(dice.one(&["app:crash", "app:late", "app:1.1.0", "app:1.2.0"])).1);
            }
            "crash" => {
                set_variable(spec, "SIM_BEHAVIOUR", dice.one(&["exit:1", "exit-after:20:1", "no-program", "oneshot"]));
            }
            "mend" => template["ContainerSpec"]["Env"] = json!(["A=1"]),
            "variable" => set_variable(spec, "A", &number),
            "secret" => template["ContainerSpec"]["Secrets"] = secret(swarm, &format!("pw_{number}")),
            "command" => template["ContainerSpec"]["Args"] = json!([number]),
            "mount" => {
                template["ContainerSpec"]["Mounts"] = json!([{"Type": "tmpfs", "Target": format!("/m{number}")}]);
            }
            "limit" => template["Resources"]["Limits"] = json!({"MemoryBytes": (1 << 30) + dice.number(1000)}),
            "reservation" => {
                template["Resources"]["Reservations"] = json!({"MemoryBytes": dice.one(&[1_u64 << 24, 1 << 44])});
            }
            "constraint" => {
                template["Placement"]["Constraints"] =
                    json!([dice.one(&["node.labels.a==b", "node.hostname!=node-3"])]);
            }
            "port" => {
                let port = json!({"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 80 + dice.number(2), "PublishMode": "host"});
                spec["EndpointSpec"] = json!({"Mode": "vip", "Ports": [port]});
            }
            "label" => spec["Labels"]["at"] = json!(number),
            "force" => template["ForceUpdate"] = json!(dice.number(1000) + 1),
            "order" => template["ContainerSpec"]["Env"].as_array_mut().unwrap().reverse(),
            _ => spec["UpdateConfig"]["Parallelism"] = json!(dice.number(3)),
        }
        story.push(what);
    }
    story.join(" + ")
}

/// Plays the deploys of a seed. Returns the swarm, the service's replica count, and a log.
async fn played(seed: u64) -> (Swarm, usize, String) {
    let mut dice = Dice(seed);
    let mut story = format!(
        "UpdateConfig = {{ Parallelism = {}, FailureAction = '{}', Order = '{}', Delay = {} }}\n",
        dice.one(&[1, 1, 2]),
        dice.one(&["pause", "pause", "continue", "rollback"]),
        dice.one(&["stop-first", "start-first"]),
        dice.one(&[0_u64, 3_000_000_000])
    );
    let replicas = 1 + dice.below(4);
    let swarm = swarm_of(&["web"], replicas, &story);
    let mut mishaps = Dice(!seed);
    for _ in 0..=dice.below(3) {
        if let seconds @ 1.. = mishaps.one(&[0, 0, 0, 15, 60]) {
            writeln!(story, "an outage of {seconds} s").unwrap();
            outage(&swarm, "web", seconds).await;
        }
        let mut edited = spec(&swarm, "web").await;
        let (what, wait) = (edit(&swarm, &mut dice, &mut edited), dice.one(&[2, 8, 40, 400]));
        writeln!(story, "{what}, {wait} s: {}", edited["TaskTemplate"]).unwrap();
        meddle(&swarm, "web", |spec| *spec = edited);
        pass(wait).await;
        if mishaps.below(4) == 0 {
            story.push_str("docker service rollback\n");
            docker_rollback(&swarm, "web");
            pass(20).await;
        }
    }
    // Wait for any failure to show, because nobody would roll back before that.
    pass(dice.one(&[45, 200])).await;
    // Docker's rollback can wait a minute for a task that was never scheduled. Give the restored spec the same time to
    // fail afterwards.
    if service(&swarm, "web").await["UpdateStatus"]["State"] == "rollback_started" {
        pass(60 + 45).await;
    }
    if mishaps.below(4) == 0 {
        story.push_str("the registry is down\n");
        break_registry(&swarm, Misbehaviour::Down);
    }
    (swarm, replicas, story)
}

#[tokio::test(start_paused = true)]
async fn a_rollback_restores_service_wherever_dockers_does() {
    let first = random::number("PINNACE_SEED").unwrap_or(0);
    let worlds = random::number("PINNACE_WORLDS").unwrap_or(sample::amount(12, 150));
    let (mut restored, mut only_by_us, mut failures) = (0, 0, Vec::new());
    for seed in first..first + worlds {
        println!("playing seed {seed}");
        let (swarm, replicas, _) = played(seed).await;
        docker_rollback(&swarm, "web");
        pass(120).await;
        let by_docker = healthy(&swarm, "web").await.len().min(replicas);
        let (swarm, _, story) = played(seed).await;
        let was_failing = healthy(&swarm, "web").await.len() < replicas;
        let said = roll_back(&swarm.at("node-1"), &["web", "--ack", "--unverified"]).await;
        pass(120).await;
        let by_us = healthy(&swarm, "web").await.len();
        // One exception is allowed: an acknowledged rollback of a working service may restore an image that cannot be
        // pulled while the registry is down.
        if by_us < by_docker && (was_failing || !story.contains("the registry is down")) {
            failures.push(format!(
                "seed {seed}: {by_us} of {replicas} run, and with Docker {by_docker}\n{story}{}{}",
                said.out, said.err
            ));
        }
        restored += usize::from(was_failing && by_docker == replicas);
        only_by_us += usize::from(was_failing && by_docker < replicas && by_us == replicas);
    }
    println!("of {worlds} worlds, both restored {restored}, and only pinnace {only_by_us}");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(worlds < 12 || restored >= 1, "no world needed a rollback");
    assert!(worlds < 150 || (restored >= 5 && only_by_us >= 1), "{restored}, {only_by_us}");
}

fn fails_by_itself(template: &Value) -> bool {
    let text = template.to_string();
    ["app:crash", "app:late", "SIM_BEHAVIOUR", "node.labels.a==b", &(1_u64 << 44).to_string()]
        .iter()
        .any(|bad| text.contains(bad))
}

/// There is one exception. If Docker has forgotten the previous spec's tasks, pinnace cannot tell whether that spec
/// worked.
#[tokio::test(start_paused = true)]
async fn without_an_acknowledgement_a_rollback_does_no_harm() {
    let first = random::number("PINNACE_SEED").unwrap_or(0);
    let (mut moved, mut failures) = (0, Vec::new());
    for seed in first..first + random::number("PINNACE_WORLDS").unwrap_or(sample::amount(24, 200)) {
        let (swarm, replicas, story) = played(seed).await;
        outage(&swarm, "web", [0, 0, 15, 60][usize::try_from(seed % 4).unwrap()]).await;
        let (before, was_healthy) = (service(&swarm, "web").await, healthy(&swarm, "web").await.len() >= replicas);
        let tasks: Vec<Value> = serde_json::from_str(&swarm.ask("node-2", Method::GET, "/tasks", &[]).await.1).unwrap();
        let said = roll_back(&swarm.at("node-1"), &["web", "--unverified"]).await;
        let (old, new) = (&before["Spec"]["TaskTemplate"], &spec(&swarm, "web").await["TaskTemplate"]);
        let is_same = |one: &Value, other: &Value| {
            ["ContainerSpec", "Resources", "Placement"].iter().all(|part| one[part] == other[part])
        };
        if is_same(old, new) {
            continue;
        }
        moved += 1;
        let previous = &before["PreviousSpec"]["TaskTemplate"];
        let by_docker = before["UpdateStatus"]["State"].as_str().is_some_and(|state| state.starts_with("rollback"))
            && !is_same(old, previous);
        let has_ended = |task: &Value| task["Status"]["Err"].is_string() || task["Status"]["State"] == "complete";
        let is_forgotten = is_same(new, previous)
            && !by_docker
            && !tasks.iter().any(|task| is_same(&task["Spec"], new) && has_ended(task));
        if (fails_by_itself(new) && !is_forgotten) || (by_docker && was_healthy && !fails_by_itself(old)) {
            failures.push(format!("seed {seed}: {new}\n{story}{}{}", said.out, said.err));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(moved > 0, "no world was rolled back");
}
