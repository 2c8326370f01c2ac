//! Once a service has lacked tasks for the stuck time, `status` must never exit with 0, whatever the cause.

use serde_json::json;
use swarm_sim::World;

use super::super::sequence::Dice;
use super::*;
use crate::conformance::lay;

/// The default stuck time in seconds, plus one second for the sampling interval.
const OVERDUE: u64 = 121;
/// The states for which `status` exits with 0.
const GREEN: [&str; 6] = ["ok", "updating", "starting", "finished", "stopped", "unknown"];

/// Returns spec edits that prevent tasks from running. Some edits do so only in combination with a certain image or an
/// update.
fn obstacles(port: usize) -> Vec<Value> {
    let template = |members: Value| json!({ "TaskTemplate": members });
    let published = json!({ "Ports": [{ "TargetPort": 80, "PublishedPort": 8000 + port, "PublishMode": "host" }] });
    vec![
        template(json!({ "Placement": { "Constraints": ["node.labels.zone==nowhere"] } })),
        template(json!({ "Placement": { "Platforms": [{ "Architecture": "s390x", "OS": "linux" }] } })),
        template(json!({ "Resources": { "Reservations": { "MemoryBytes": 1_u64 << 50 } } })),
        template(json!({ "LogDriver": { "Name": "nosuchlog" } })),
        template(json!({ "Networks": [{ "Target": "full" }] })),
        template(json!({ "ContainerSpec": { "Mounts": [{ "Type": "bind", "Source": "/nosuch", "Target": "/d" }] } })),
        template(json!({ "ContainerSpec": { "User": "nosuchuser" } })),
        template(json!({ "ContainerSpec": { "Image": format!("{HUB}/app:never-ready") } })),
        template(json!({ "ContainerSpec": { "Image": format!("{HUB}/app:crash") },
            "RestartPolicy": { "MaxAttempts": 1 } })),
        template(json!({ "RestartPolicy": { "Condition": "on-failure" }, "ContainerSpec": {
            "Image": format!("{HUB}/app:sick"), "StopSignal": "SIGTERM",
            "Healthcheck": { "Test": ["CMD", "false"], "Interval": SECOND, "Retries": 3 } } })),
        json!({ "EndpointSpec": published, "TaskTemplate": { "ForceUpdate": 9, "Placement": { "MaxReplicas": 1 } } }),
    ]
}

/// Returns true if a service has fewer tasks than it should. A completed task counts as present, unless the service is
/// long-running.
fn lacks_tasks(world: &World, name: &str) -> bool {
    let service = world.find_service(name).unwrap();
    let spec = &service.spec.value;
    let is_server = spec["TaskTemplate"]["RestartPolicy"]["Condition"] == "any"
        || (service.job.is_none() && spec["TaskTemplate"]["ContainerSpec"]["Image"] == format!("{HUB}/app:sick"));
    let counted = world.tasks_of(&service.id).filter(|task| {
        let is_heard = world.nodes().any(|node| task.node.as_ref() == Some(&node.id) && node.state.word() != "down");
        match task.state.word() {
            "running" => is_heard && task.is_wanted(),
            "complete" => !is_server,
            _ => false,
        }
    });
    (counted.count() as u64) < spec["Mode"]["Replicated"]["Replicas"].as_u64().unwrap_or(1)
}

/// Returns the time before which Docker's data cannot prove that tasks were missing.
///
/// Docker forgets a job's earlier runs, and does not record whether a task that was started and then stopped had come
/// up.
fn last_doubt(world: &World, name: &str) -> u64 {
    let service = world.find_service(name).unwrap();
    let stopped = world.tasks_of(&service.id).filter(|task| task.state.word() == "shutdown" && task.started.is_some());
    stopped.map(|task| task.since).chain(service.job.map(|job| job.last)).max().unwrap_or(0)
}

/// Plays a world in which services lose tasks. Returns the false claims, and the number of claims checked.
async fn play(seed: u64) -> (Vec<String>, usize) {
    let mut plot = Plot::of(seed);
    let image = format!("[[image]]\nref = \"{HUB}/app:never-ready\"\nbehaviour = \"healthy-after:9000\"\n");
    let engine = if seed.is_multiple_of(2) { "28.5.2" } else { "29.7.2" };
    plot.scenario = format!("network = [\"full\"]\nengine = {{ version = \"{engine}\" }}\n{}{image}", plot.scenario);
    let (mut stage, mut dice) = (Stage::new(&plot), Dice(seed));
    stage.swarm.sim.with(|world| world.addresses.insert("full".to_owned(), dice.below(2)));
    let operator = stage.swarm.at("node-1");
    let deeds = plot.past.iter().chain(&plot.present).map(|(_, deed)| deed);
    let mut deeds = deeds.filter(|deed| !matches!(deed, Deed::Apply(..) | Deed::Rollback(..) | Deed::Resume(_)));
    let (mut well, mut checked) = (vec![stage.truth().now; plot.services.len()], 0);
    for _ in 0..8 {
        if let Some(deed) = (dice.below(2) == 0).then(|| deeds.next()).flatten() {
            stage.carry_out(deed).await;
        } else {
            let at = dice.below(plot.services.len());
            let mut all = obstacles(at);
            let obstacle = all.swap_remove(dice.below(all.len()));
            stage.tell(&format!("{}: {obstacle}", plot.services[at].name));
            stage.edit(at, |spec| lay(spec, obstacle.clone()));
        }
        for second in 0..dice.one(&[10, 40, 140, 140]) {
            tokio::time::sleep(Duration::from_secs(1)).await;
            let mut overdue = Vec::new();
            for (service, well) in plot.services.iter().zip(&mut well) {
                let truth = stage.truth();
                let (lacks, doubt) =
                    stage.swarm.sim.with(|world| (lacks_tasks(world, &service.name), last_doubt(world, &service.name)));
                // Each task that starts counts as progress, because a long rollout is always one task short.
                *well = if lacks { truth.last_start(&service.name).max(doubt).max(*well) } else { truth.now };
                if truth.now - *well >= OVERDUE * SECOND {
                    overdue.push(service.name.as_str());
                }
            }
            if overdue.is_empty() || (second % 25 != 0 && second != 4) {
                continue;
            }
            let said = operator.run(&["status", "--json"]).await;
            for row in said.json()["services"].as_array().unwrap() {
                if overdue.contains(&row["name"].as_str().unwrap()) {
                    checked += 1;
                    if said.code == Some(0) || GREEN.contains(&row["state"].as_str().unwrap()) {
                        stage.truth().looked_at = true;
                        let standing = format!("{:?}", stage.truth().newest(row["name"].as_str().unwrap()));
                        stage.tell("status");
                        return (vec![format!("{row}\n{standing}\n{}", stage.story.join("\n"))], checked);
                    }
                }
            }
        }
    }
    (Vec::new(), checked)
}

#[test]
fn status_is_not_green_once_a_service_has_lacked_tasks_for_the_stuck_time() {
    let (worlds, checked) = (number("PINNACE_WORLDS").unwrap_or(sample::amount(8, WORLDS / 2)), Mutex::new(0));
    let failed = in_parallel(worlds, |seed| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let (wrong, count) = runtime.block_on(play(seed));
        runtime.shutdown_background();
        *checked.lock().unwrap() += count as u64;
        wrong
    });
    let told: Vec<String> = failed.iter().map(|(seed, wrong)| format!("seed {seed}: {}", wrong.join("\n"))).collect();
    assert!(told.is_empty(), "{}", told.join("\n\n"));
    assert!(*checked.lock().unwrap() >= worlds, "these worlds have too little trouble");
}
