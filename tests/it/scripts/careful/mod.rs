//! Tests of careful rollouts: pulling first, canaries and probes. `tests/it/changes/careful.rs` tests them on a real
//! swarm.

mod canary;
mod console;
mod ended_watch;
mod leftover_holds;
mod probes;
mod pulls;

use std::fmt::Write as _;

use serde_json::{Value, json};
use swarm_sim::Fault;

use super::databases::{jobs, nodes_and_registry, pass, resume, says};
use super::keys::Desk;
use super::revisions::newest_change;
use super::rollouts::{fault, meddle};
use super::{HUB, Operator, Swarm};
use crate::lab::Said;
use crate::support::proxy::{Act, Call, When};
use crate::support::sample;

/// Update policies: none, one that pauses, and one that rolls back.
const POLICIES: [&str; 3] = [
    "",
    "spec.UpdateConfig = { Parallelism = 2, FailureAction = 'pause', Order = 'start-first' }\n",
    "spec.UpdateConfig = { Parallelism = 3, Delay = 1_000_000_000, FailureAction = 'rollback', Monitor = 2_000_000_000, MaxFailureRatio = 0 }\n",
];
const NETWORK: &str = "spec.TaskTemplate.Networks = [{ Target = 'net' }]\n";

/// Returns a swarm with the stack `shop`, in which `web` has six replicas and `api` has one. `more` adds scenario lines
/// to `web`.
fn shop(more: &str) -> Swarm {
    let mut text = format!("network = ['net']\n{}", nodes_and_registry(3));
    let builds = [
        ("1", "run"),
        ("2", "chatty:1"),
        ("500", "answers:500"),
        ("silent", "answers:0"),
        ("crashes", "exit-after:30:1"),
        ("no-layer", "no-layer"),
    ];
    for (tag, behaviour) in builds {
        let _ = writeln!(text, "[[image]]\nref = '{HUB}/app:{tag}'\nbehaviour = '{behaviour}'");
    }
    let _ = writeln!(text, "[[image]]\nref = '{HUB}/busybox:1'");
    for (name, replicas, more) in [("api", 1, ""), ("web", 6, more)] {
        let _ = writeln!(
            text,
            "[[service]]\nname = 'shop_{name}'\nstack = 'shop'\nimage = '{HUB}/app:1'\npinned = true\nreplicas = {replicas}\n{more}"
        );
    }
    Swarm::of(&text)
}

/// Updates `web` to this tag.
async fn apply(operator: &Operator, tag: &str, options: &[&str]) -> Said {
    let config = operator.home().join("config.toml");
    std::fs::write(&config, format!("probe_image = '{HUB}/busybox:1'\n")).unwrap();
    let pin = format!("--pin=web={HUB}/app:{tag}");
    operator.run(&[&["apply", "shop", &pin, "--ack", "--config", config.to_str().unwrap()], options].concat()).await
}

/// Returns the ids of the running tasks of `web` with this tag.
async fn running(swarm: &Swarm, tag: &str) -> Vec<String> {
    let all = swarm.tasks(&["shop_web"]).await.into_iter();
    all.filter(|(_, _, image)| image.contains(&format!("/app:{tag}@"))).map(|(_, id, _)| id).collect()
}

/// Returns the update policies in the current and previous specs of `web`.
async fn policies(swarm: &Swarm) -> [Value; 2] {
    let (_, body) = swarm.ask("node-2", http::Method::GET, "/services/shop_web", &[]).await;
    let service: Value = serde_json::from_str(&body).unwrap();
    let present = service["Spec"]["UpdateConfig"].clone();
    [present.clone(), service.get("PreviousSpec").map_or(present, |spec| spec["UpdateConfig"].clone())]
}

fn killed_at(swarm: &Swarm, nth: usize, at: When) -> Operator {
    swarm.behind("node-1", move |call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass })
}

/// Returns a sample of the kill points before and after `writes` writes, or all of them with `PINNACE_STOPS=all`.
fn kills(writes: usize) -> impl Iterator<Item = (usize, When)> {
    sample::moments(writes, 3)
}
