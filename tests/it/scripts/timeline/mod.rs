//! How the commands and the console decide which tasks crashed, which revisions worked, and which updates formed one
//! deploy.

mod properties;
mod verbs;

use serde_json::json;
use swarm_sim::merge_spec;

use super::databases::nodes_and_registry;
use super::*;

/// Starts a swarm with `images`, given as tags and behaviours. The `services` belong to the stack `s`, and have run for
/// three days.
fn swarm(images: &[(&str, &str)], services: &[String]) -> Swarm {
    let mut text = nodes_and_registry(3).replace("400.0", "'3d'");
    text.extend(images.iter().map(|(tag, how)| format!("[[image]]\nref = '{HUB}/app:{tag}'\nbehaviour = '{how}'\n")));
    Swarm::of(&(text + &services.concat()))
}

fn service(name: &str, tag: &str, more: &str) -> String {
    format!(
        "[[service]]\nname = 's_{name}'\nstack = 's'\nimage = '{HUB}/app:{tag}'\npinned = true\nnetworks = ['s_default']\n{more}\n"
    )
}

fn edit(swarm: &Swarm, name: &str, over: &Value) {
    swarm.sim.with(|world| merge_spec(world, name, over)).unwrap();
}

fn release(swarm: &Swarm, name: &str, tag: &str) {
    let (_, image) = swarm.image(&format!("app:{tag}"));
    edit(swarm, name, &json!({ "TaskTemplate": { "ContainerSpec": { "Image": image } } }));
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// Runs a command in read-only mode, so that it records nothing that could affect a later answer.
async fn ask(swarm: &Swarm, args: &[&str]) -> Said {
    swarm.at("node-1").run(&[args, &["--json", "--read-only"]].concat()).await
}

async fn state(swarm: &Swarm, name: &str) -> String {
    ask(swarm, &["status", name]).await.json()["services"][0]["state"].as_str().unwrap().to_owned()
}

/// Returns the result that `history` reports for a tag.
async fn result(swarm: &Swarm, name: &str, tag: &str) -> String {
    let history = ask(swarm, &["history", name]).await.exit(0).json();
    let mut rows = history["candidates"].as_array().unwrap().iter();
    let row = rows.find(|row| row["image"].as_str().unwrap().contains(&format!("app:{tag}@")));
    row.map_or("unknown", |row| row["result"].as_str().unwrap()).to_owned()
}
