//! Tests of whether a change leaves a stack better or worse off: the final watch, failed rollbacks, and remembering
//! failed builds.

mod failed_builds;
mod fallback;
mod logs;
mod outcomes;
mod property;
mod signals;

use serde_json::json;
use swarm_sim::merge_spec;

use super::databases::{nodes_and_registry, pass};
use super::*;

const STORE: &str = "shop_store";
const WORKER: &str = "shop_worker";

/// Returns a scenario in which `shop_worker` refers to `shop_store` in its spec, and `shop_docs` is unrelated.
///
/// The store has the tags 1.0.0 and 1.0.1. `old` and `new` add lines to these two images, and `more` adds lines to the
/// scenario.
fn scenario(old: &str, new: &str, more: &str) -> String {
    let service = |name: &str, app: &str, lines: &str| {
        format!(
            "[[service]]\nname = 'shop_{name}'\nstack = 'shop'\nimage = '{HUB}/{app}:1.0.0'\npinned = true\n\
             networks = ['shop_default']\n{lines}\n"
        )
    };
    [
        nodes_and_registry(3),
        format!("[[image]]\nref = '{HUB}/store:1.0.0'\ncreated = '30d ago'\n{old}\n"),
        format!("[[image]]\nref = '{HUB}/store:1.0.1'\ncreated = '10d ago'\nsalt = 'new'\n{new}\n"),
        format!("[[image]]\nref = '{HUB}/app:1.0.0'\ncreated = '30d ago'\nsalt = 'app'\n"),
        service("store", "store", ""),
        service("docs", "app", ""),
        service(
            "worker",
            "app",
            "env = ['STORE_URL=http://store:8080/']\nuses = { variable = 'STORE_URL', logs = 'plain' }",
        ),
        more.to_owned(),
    ]
    .concat()
}

fn shop(old: &str, new: &str) -> Swarm {
    Swarm::of(&scenario(old, new, ""))
}

const UPDATE: [&str; 4] = ["apply", STORE, "--pin", "1.0.1"];
const REFRESH: [&str; 2] = ["refresh", "shop"];

fn tag(swarm: &Swarm, service: &str) -> String {
    swarm.sim.with(|world| world.find_service(service).unwrap().spec.named.clone()).unwrap().tag.unwrap_or_default()
}

fn set_variables(swarm: &Swarm, service: &str, variables: &[&str]) {
    let over = json!({ "TaskTemplate": { "ContainerSpec": { "Env": variables } } });
    swarm.sim.with(|world| merge_spec(world, service, &over)).unwrap();
}

/// Changes the store's image tag, as another tool would.
fn deploy_store(swarm: &Swarm, tag: &str) {
    let over = json!({ "TaskTemplate": { "ContainerSpec": { "Image": swarm.image(&format!("store:{tag}")).1 } } });
    swarm.sim.with(|world| merge_spec(world, STORE, &over)).unwrap();
}

fn stack_file(operator: &Operator, tag: &str) -> String {
    let services = json!({ "services": {
        "store": { "image": format!("{HUB}/store:{tag}") },
        "worker": { "image": format!("{HUB}/app:1.0.0"), "environment": { "STORE_URL": "http://store:8080/" } },
    } });
    let path = operator.home().join("stack.yml");
    std::fs::write(&path, services.to_string()).unwrap();
    path.to_str().unwrap().to_owned()
}

fn store_node(swarm: &Swarm) -> String {
    swarm.sim.with(|world| {
        let task = world.tasks_of(&world.find_service(STORE).unwrap().id).max_by_key(|task| task.created).unwrap();
        task.node.as_ref().unwrap().to_string()
    })
}

/// Returns the state that `status` shows for a service.
async fn state(swarm: &Swarm, service: &str) -> String {
    let status = swarm.at("node-2").run(&["status", service, "--json"]).await.json();
    status["services"][0]["summary"]["state"].as_str().unwrap().to_owned()
}

fn all_output(said: &Said) -> String {
    format!("{}{}", said.out, said.err)
}

#[track_caller]
fn says(said: &Said, texts: &[&str]) {
    for text in texts {
        assert!(all_output(said).contains(text), "no `{text}` in {}:\n{}", said.args, all_output(said));
    }
}
