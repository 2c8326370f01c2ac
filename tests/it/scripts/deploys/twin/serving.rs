//! Tests that no service has more downtime with pinnace than with plain Docker. The twin is updated and rolled back at
//! the same moments.

use std::time::Duration;

use swarm_sim::ServiceUpdate;

use super::*;

const SAMPLE: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug, PartialEq)]
enum NewTasks {
    StayHealthy,
    NeverHealthy,
    Crash,
}

/// Which tool deploys, and how a successful deploy is then rolled back.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Plot {
    DeployAndRollBack,
    DeployAndRestore,
    DockerDeploysAndWaitRollsBack,
}

struct Story {
    plot: Plot,
    old: Value,
    new: Value,
    /// Each service, and whether it must serve at all times.
    services: BTreeMap<String, bool>,
}

impl Story {
    fn draw(seed: u64) -> Self {
        let mut dice = Dice(seed);
        let plot = match dice.below(4) {
            0 => Plot::DeployAndRestore,
            1 => Plot::DockerDeploysAndWaitRollsBack,
            _ => Plot::DeployAndRollBack,
        };
        let is_bad = dice.below(3) > 0;
        let mut story = Self { plot, old: json!({}), new: json!({}), services: BTreeMap::new() };
        for name in ["a", "b", "c"] {
            let kinds = [NewTasks::StayHealthy, NewTasks::NeverHealthy, NewTasks::Crash];
            let new_tasks = kinds[if is_bad { dice.below(3) } else { 0 }];
            let seconds = [2, 7, 14][dice.below(3)];
            let order = ["start-first", "start-first", "stop-first"][dice.below(3)];
            let delay = ["0s", "20s"][dice.below(2)];
            let action = ["pause", "rollback", "rollback", "continue"][dice.below(4)];
            let deploy = json!({
                "replicas": 1 + dice.below(2),
                "update_config": { "order": order, "delay": delay, "failure_action": action },
                "placement": { "constraints": ["node.hostname==node-2"] },
            });
            let mut old = app("1", &["SIM_BEHAVIOUR=healthy-after:4"], &deploy);
            old["healthcheck"] = json!({ "test": ["CMD", "true"], "interval": "1s", "retries": seconds });
            if dice.below(2) == 0 {
                old["volumes"] = json!(["uploads:/uploads"]);
            }
            let behaviour = match new_tasks {
                NewTasks::StayHealthy => format!("healthy-after:{seconds}"),
                NewTasks::NeverHealthy => "unhealthy".to_owned(),
                NewTasks::Crash => format!("exit-after:{}:1", seconds / 2),
            };
            story.new[name] = old.clone();
            story.new[name]["image"] = json!(format!("{HUB}/app:2"));
            story.new[name]["environment"] = json!([format!("SIM_BEHAVIOUR={behaviour}")]);
            story.old[name] = old;
            story.services.insert(format!("shop_{name}"), order == "start-first" && new_tasks != NewTasks::Crash);
        }
        story
    }

    /// Runs the plot's commands, and returns their output.
    async fn act(&self, operator: &Operator, swarm: &Swarm, twin: &Swarm) -> Vec<Said> {
        let first = if self.plot == Plot::DockerDeploysAndWaitRollsBack {
            docker_deploy(swarm, &self.new).await;
            docker_deploy(twin, &self.new).await;
            run(operator, &["wait", "shop", "--rollback", "--ack"]).await
        } else {
            deploy(operator, &self.new, &["--ack"]).await
        };
        let mut said = vec![first];
        pass(60).await;
        if said[0].code == Some(0) {
            let target = if self.plot == Plot::DeployAndRestore { "--release=1" } else { "--with=all" };
            said.push(run(operator, &["rollback", "shop", target, "--ack"]).await.exit(0));
            pass(60).await;
        }
        said
    }
}

fn is_new(spec: &Value) -> bool {
    spec["TaskTemplate"]["ContainerSpec"]["Image"].as_str().unwrap().contains("/app:2")
}

/// Repeats a service update by pinnace on the twin, either by sending Docker's new spec or by requesting Docker's
/// rollback.
fn mirror(call: &Call, twin: &Swarm, new_specs: &BTreeMap<String, Value>) {
    let posted: Value = serde_json::from_str(&call.body).unwrap();
    let name = posted["Name"].as_str().unwrap();
    let Some(spec) = new_specs.get(name).cloned() else { return };
    twin.sim.with(|world| {
        let service = world.find_service(name).unwrap();
        let rollback = !is_new(&posted);
        if is_new(&service.spec.value) == rollback && (service.previous.is_some() || !rollback) {
            let update = ServiceUpdate { version: service.index, spec, rollback, ..ServiceUpdate::default() };
            world.update_service(name, update).unwrap();
        }
    });
}

/// True if the service has a task that receives requests. Docker removes a task from the load balancer as soon as the
/// task is told to stop.
fn serves(swarm: &Swarm, name: &str) -> bool {
    swarm.sim.with(|world| {
        let service = world.find_service(name).unwrap();
        world.tasks_of(&service.id).any(|task| task.state.word() == "running" && task.desired == task.state)
    })
}

#[derive(Debug, Default)]
struct Downtime {
    pinnace: Duration,
    docker: Duration,
}

/// Returns the number of services that went down only under Docker, and a list of pinnace's mistakes.
async fn play(story: &Story) -> (usize, Vec<String>) {
    let [swarm, twin, scratch] = [(); 3].map(|()| swarm(&[], ""));
    docker_deploy(&swarm, &story.old).await;
    docker_deploy(&twin, &story.old).await;
    docker_deploy(&scratch, &story.new).await;
    let new_specs = specs(&scratch).await;
    drop(scratch);
    pass(700).await;
    if story.plot == Plot::DeployAndRestore {
        run(&swarm.at("node-1"), &["releases", "enable"]).await.exit(0);
    }
    let mirrored = twin.clone();
    let operator = swarm.behind("node-1", move |call, when| {
        if when == When::Before && call.service().is_some() {
            mirror(call, &mirrored, &new_specs);
        }
        Act::Pass
    });

    let mut downtimes: BTreeMap<_, _> = story.services.keys().map(|name| (name, Downtime::default())).collect();
    let mut acting = Box::pin(story.act(&operator, &swarm, &twin));
    let said = loop {
        if let Ok(said) = tokio::time::timeout(SAMPLE, &mut acting).await {
            break said;
        }
        for (name, downtime) in &mut downtimes {
            downtime.pinnace += SAMPLE * u32::from(!serves(&swarm, name));
            downtime.docker += SAMPLE * u32::from(!serves(&twin, name));
        }
    };

    let mut faults = Vec::new();
    let end = specs(&swarm).await;
    for (name, downtime) in &downtimes {
        let allowed = if story.services[*name] { Duration::ZERO } else { downtime.docker };
        if downtime.pinnace > allowed {
            faults.push(format!("{name}: {downtime:?}"));
        }
        if is_new(&end[*name]) || !serves(&swarm, name) {
            faults.push(format!("{name} does not serve the old image in the end"));
        }
    }
    if !faults.is_empty() {
        faults.push(format!("{:?} {}", story.plot, story.new));
        faults.extend(said.iter().map(|said| format!("{}{}", said.out, said.err)));
    }
    (downtimes.values().filter(|downtime| downtime.pinnace.is_zero() && !downtime.docker.is_zero()).count(), faults)
}

fn check(count: u64) {
    let mut faults = Vec::new();
    let mut spared = 0;
    for seed in seeds(count) {
        let (services, found) = on_paused_clock(play(&Story::draw(seed)));
        spared += services;
        faults.extend(found.iter().map(|fault| format!("seed {seed}: {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(
        spared >= seeds(count).count() / 4,
        "Docker's rollback took down only {spared} services that pinnace kept up"
    );
}

#[test]
#[ignore = "needs docker"]
fn no_service_is_down_for_longer_than_under_docker() {
    check(number("PINNACE_SEQUENCES").unwrap_or(4));
}

#[test]
#[ignore = "belongs to `tests/run exhaustive`"]
fn no_service_is_down_for_longer_than_under_docker_in_200_stories() {
    check(200);
}
