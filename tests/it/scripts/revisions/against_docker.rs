//! Random sequences of deploys, each played twice: once it ends with `docker service rollback`, and once with pinnace's.

use std::fmt::Write;

use super::*;
use crate::scripts::random::sequence::Dice;
use crate::support::sample;

/// Edits one to three parts of a spec, for good or bad; returns which.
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

/// Plays the deploys of a seed; returns the swarm, its number of replicas, and the story.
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
    for _ in 0..=dice.below(3) {
        let mut edited = spec(&swarm, "web").await;
        let (what, wait) = (edit(&swarm, &mut dice, &mut edited), dice.one(&[2, 8, 40, 400]));
        writeln!(story, "{what}, {wait} s: {}", edited["TaskTemplate"]).unwrap();
        meddle(&swarm, "web", |spec| *spec = edited);
        pass(wait).await;
    }
    // Nobody rolls back before a failure shows.
    pass(dice.one(&[45, 200])).await;
    (swarm, replicas, story)
}

#[tokio::test(start_paused = true)]
async fn a_rollback_restores_service_wherever_dockers_does() {
    let first = random::number("PINNACE_SEED").unwrap_or(0);
    let worlds = random::number("PINNACE_WORLDS").unwrap_or(sample::amount(12, 40));
    let (mut restored, mut only_by_us, mut failures) = (0, 0, Vec::new());
    for seed in first..first + worlds {
        println!("playing seed {seed}");
        let (swarm, replicas, _) = played(seed).await;
        docker_rollback(&swarm, "web");
        pass(120).await;
        let by_docker = healthy(&swarm, "web").await.len().min(replicas);
        let (swarm, _, story) = played(seed).await;
        let was_failing = healthy(&swarm, "web").await.len() < replicas;
        let said = roll_back(&swarm.at("node-1"), &["web", "--ack"]).await;
        pass(120).await;
        let by_us = healthy(&swarm, "web").await.len();
        if by_us < by_docker {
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
    assert!(worlds < 40 || (restored >= 5 && only_by_us >= 1), "{restored}, {only_by_us}");
}
