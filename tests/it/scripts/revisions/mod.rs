//! Rollbacks of whole revisions: what they restore, at what pace, and how they survive being killed.

mod against_docker;
mod dead_ends;
mod docker_rollbacks;
mod forgotten;
mod kills;
mod newest_deploy;
mod pace;
mod parts;
mod stacks;

use std::collections::BTreeSet;

use serde_json::json;
use swarm_sim::{ConfigOrSecret, Fault, Misbehaviour, ServiceUpdate};

use crate::scripts::databases::says;
use crate::scripts::rollouts::{fault, meddle};
use crate::scripts::*;

/// A secret value that pinnace must never store.
pub(super) const MARKER: &str = "hunter2-4f9c";
/// The delay lets Docker notice a failure before it stops the next task, as a health check would.
const ONE_BY_ONE: &str = "UpdateConfig = { Parallelism = 1, FailureAction = 'pause', Delay = 3000000000 }\n";

const ROLLS_BACK: &str =
    "UpdateConfig = { Parallelism = 1, FailureAction = 'rollback', Order = 'start-first', Monitor = 8000000000 }\n";

/// Returns a swarm whose services have run `app:1.0.0` long enough for the image to count as proven. `spec` adds TOML
/// keys to each service's spec.
fn swarm_of(services: &[&str], replicas: usize, spec: &str) -> Swarm {
    let mut text = format!("settled = 400.0\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    text.extend((1..=3).map(|node| format!("[[node]]\nname = 'node-{node}'\nmanager = true\n")));
    let images =
        [("1.0.0", "sleep"), ("1.1.0", "sleep"), ("1.2.0", "sleep"), ("crash", "exit:1"), ("late", "exit-after:20:1")];
    text.extend(images.map(|(tag, how)| format!("[[image]]\nref = '{HUB}/app:{tag}'\nbehaviour = '{how}'\n")));
    text.extend(services.iter().map(|name| {
        let stack = name.split_once('_').map(|(stack, _)| format!("labels = {{ 'com.docker.stack.namespace' = '{stack}' }}\n"));
        format!(
            "[[service]]\nname = '{name}'\nimage = '{HUB}/app:1.0.0'\npinned = true\nreplicas = {replicas}\n{}[service.spec]\n{spec}\
             TaskTemplate.ContainerSpec.Env = ['A=1', 'PASSWORD={MARKER}']\n",
            stack.unwrap_or_default()
        )
    }));
    Swarm::of(&text)
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

fn container(spec: &mut Value) -> &mut Value {
    &mut spec["TaskTemplate"]["ContainerSpec"]
}

fn set_variable(spec: &mut Value, name: &str, value: &str) {
    let variables = container(spec)["Env"].as_array_mut().unwrap();
    variables.retain(|one| !one.as_str().unwrap().starts_with(&format!("{name}=")));
    variables.push(json!(format!("{name}={value}")));
}

fn crash(spec: &mut Value) {
    set_variable(spec, "SIM_BEHAVIOUR", "exit:1");
}

/// Deploys a tag from outside pinnace, and applies `edit` in the same update.
fn deploy(swarm: &Swarm, service: &str, tag: &str, edit: impl FnOnce(&mut Value)) {
    let image = swarm.image(&format!("app:{tag}")).1;
    meddle(swarm, service, |spec| {
        container(spec)["Image"] = json!(image);
        edit(spec);
    });
}

/// Creates a secret, and returns a `Secrets` list that refers to it, for use in a container spec.
pub(super) fn secret(swarm: &Swarm, name: &str) -> Value {
    let id = swarm
        .sim
        .with(|world| world.create_config(ConfigOrSecret::Secrets, &json!({"Name": name, "Data": "eA=="})).unwrap());
    json!([{"SecretID": id.to_string(), "SecretName": name, "File": {"Name": "pw", "UID": "0", "GID": "0", "Mode": 292}}])
}

pub(super) fn docker_rollback(swarm: &Swarm, service: &str) {
    swarm.sim.with(|world| {
        let found = world.find_service(service).unwrap();
        let (spec, version) = (found.spec.value.clone(), found.index);
        // Ignore the error that Docker returns when there is no previous spec.
        let _ =
            world.update_service(service, ServiceUpdate { version, spec, rollback: true, ..ServiceUpdate::default() });
    });
}

/// Writes every service of the stack `shop`, as `docker stack deploy` does, and waits for the rollouts.
async fn release(swarm: &Swarm, tags: &[(&str, &str)]) {
    for (name, tag) in tags {
        deploy(swarm, &format!("shop_{name}"), tag, |spec| {
            spec["Labels"]["com.docker.stack.image"] = json!(format!("{HUB}/app:{tag}"));
        });
    }
    pass(30).await;
}

/// Runs `check --stack-file` on a file that gives the services of `shop` these tags.
async fn gate(operator: &Operator, tags: &[(&str, &str)]) -> Said {
    let (file, mut text) = (operator.home().join("stack.yml"), "services:\n".to_owned());
    text.extend(tags.iter().map(|(name, tag)| format!("  {name}:\n    image: {HUB}/app:{tag}\n")));
    std::fs::write(&file, text).unwrap();
    operator.run(&["check", "shop", "--stack-file", file.to_str().unwrap()]).await
}

/// Crashes every task of a service for `seconds`, as an outage unrelated to the service's spec would.
async fn outage(swarm: &Swarm, service: &str, seconds: u64) {
    for _ in 0..seconds {
        pass(1).await;
        swarm.sim.with(|world| world.crash_tasks(service));
    }
}

fn break_registry(swarm: &Swarm, how: Misbehaviour) {
    fault(swarm, Fault::Registry { host: HUB.to_owned(), how, seconds: 0.0 });
}

fn tag(swarm: &Swarm, service: &str) -> String {
    let image = swarm.sim.with(|world| world.find_service(service).unwrap().spec.image.clone());
    image.split('@').next().unwrap().rsplit(':').next().unwrap().to_owned()
}

async fn service(swarm: &Swarm, name: &str) -> Value {
    serde_json::from_str(&swarm.ask("node-2", Method::GET, &format!("/services/{name}"), &[]).await.1).unwrap()
}

async fn spec(swarm: &Swarm, name: &str) -> Value {
    service(swarm, name).await["Spec"].take()
}

/// Returns the ids of the running tasks whose spec will not make them fail.
async fn healthy(swarm: &Swarm, name: &str) -> BTreeSet<String> {
    let filters = json!({"service": [name], "desired-state": ["running"]}).to_string();
    let tasks: Vec<Value> =
        serde_json::from_str(&swarm.ask("node-2", Method::GET, "/tasks", &[("filters", &filters)]).await.1).unwrap();
    let lasts = |task: &&Value| {
        let container = task["Spec"]["ContainerSpec"].to_string();
        task["Status"]["State"] == "running" && container.contains("/app:1.") && !container.contains("SIM_BEHAVIOUR")
    };
    tasks.iter().filter(lasts).map(|task| task["ID"].as_str().unwrap().to_owned()).collect()
}

async fn roll_back(operator: &Operator, args: &[&str]) -> Said {
    operator.run(&[&["rollback"], args, &["--settle", "1", "--stuck", "10"]].concat()).await
}

pub(super) async fn newest_change(operator: &Operator, group: &str) -> Option<Value> {
    operator.run(&["history", group, "--json"]).await.exit(0).json()["changes"].as_array().unwrap().first().cloned()
}

/// Checks that `MARKER` appears in none of the swarm's configs and none of the operator's files.
pub(super) async fn assert_no_marker(swarm: &Swarm, operator: &Operator) {
    use base64::Engine as _;
    let configs: Vec<Value> = serde_json::from_str(&swarm.ask("node-2", Method::GET, "/configs", &[]).await.1).unwrap();
    let data = |config: &Value| {
        base64::engine::general_purpose::STANDARD.decode(config["Spec"]["Data"].as_str().unwrap()).unwrap()
    };
    let mut texts: Vec<String> =
        configs.iter().map(|one| format!("{one}{}", String::from_utf8_lossy(&data(one)))).collect();
    let mut folders = vec![operator.home().to_owned()];
    while let Some(folder) = folders.pop() {
        for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                folders.push(path);
            } else {
                texts.push(String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned());
            }
        }
    }
    assert!(texts.iter().all(|text| !text.contains(MARKER)), "{texts:#?}");
}
