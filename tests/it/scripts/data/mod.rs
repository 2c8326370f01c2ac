//! Tests that no change loses a service's data under default settings. Tests with stack files need the Docker CLI.

mod backups;
mod deploys;
mod property;
mod refresh;
mod stays;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use serde_json::{Value, json};

use super::databases::{nodes_and_registry, pass, says};
use super::rollouts::{meddle, node};
use super::{HUB, Operator, Swarm};
use crate::lab::Said;
use crate::support::proxy::{Act, Call, When};

/// The service with the data.
const WIKI: &str = "shop_wiki";
/// Part of the temporary constraint.
const MARKER: &str = "pinnace.temporary";
const PAGES: &str =
    "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'pages', Target = '/data' }]\n";

/// Returns a scenario with three nodes, and the tags `1.0.0`, `1.0.1` and `crash` of `repository`. `image` has more keys
/// for each image.
fn scenario(repository: &str, image: &str) -> String {
    let mut text = format!("network = ['proxy']\n{}[[image]]\nref = '{HUB}/ballast:1'\n", nodes_and_registry(3));
    for (tag, behaviour) in [("1.0.0", "sleep"), ("1.0.1", "sleep"), ("crash", "exit:1")] {
        writeln!(text, "[[image]]\nref = '{HUB}/{repository}:{tag}'\nbehaviour = '{behaviour}'\n{image}").unwrap();
    }
    text + &format!("[[service]]\nname = 'ballast'\nimage = '{HUB}/ballast:1'\nreplicas = 0\n")
}

/// Starts a swarm in which the wiki has one replica, a volume and the scenario keys in `more`. Returns the swarm and the
/// wiki's node, which is so crowded that Docker would put a new task elsewhere.
async fn wiki(more: &str) -> (Swarm, String) {
    let service = format!("[[service]]\nname = '{WIKI}'\nstack = 'shop'\nimage = '{HUB}/app:1.0.0'\npinned = true\n");
    let swarm = Swarm::of(&[&scenario("app", ""), &service, PAGES, more].map(AsRef::<str>::as_ref).concat());
    let home = crowd_home(&swarm).await;
    (swarm, home)
}

/// Starts other tasks on the wiki's node, and returns the node's id.
async fn crowd_home(swarm: &Swarm) -> String {
    let home = nodes_used(swarm).await.pop_first().unwrap();
    meddle(swarm, "ballast", |spec| {
        spec["TaskTemplate"]["Placement"] = json!({ "Constraints": [format!("node.id=={home}")] });
        spec["Mode"]["Replicated"]["Replicas"] = json!(3);
    });
    pass(400).await;
    home
}

/// Returns the ids of the nodes to which any known task of the wiki was assigned.
async fn nodes_used(swarm: &Swarm) -> BTreeSet<String> {
    let filter = json!({ "service": [WIKI] }).to_string();
    let text = swarm.ask("node-2", http::Method::GET, "/tasks", &[("filters", &filter)]).await.1;
    let tasks: Vec<Value> = serde_json::from_str(&text).unwrap();
    tasks.iter().filter_map(|task| Some(task["NodeID"].as_str()?.to_owned())).filter(|id| !id.is_empty()).collect()
}

async fn host_name(swarm: &Swarm, id: &str) -> String {
    let text = swarm.ask("node-2", http::Method::GET, &format!("/nodes/{id}"), &[]).await.1;
    serde_json::from_str::<Value>(&text).unwrap()["Description"]["Hostname"].as_str().unwrap().to_owned()
}

/// Returns the tag of the wiki's running task, or nothing.
async fn running_tag(swarm: &Swarm) -> String {
    let tasks = swarm.tasks(&[WIKI]).await;
    tasks.first().and_then(|task| task.2.split(['@', ':']).nth(2)).unwrap_or_default().to_owned()
}

/// True if the wiki's spec or its previous spec has the temporary constraint.
async fn has_constraint(swarm: &Swarm) -> bool {
    swarm.ask("node-2", http::Method::GET, &format!("/services/{WIKI}"), &[]).await.1.contains(MARKER)
}

async fn deploy(operator: &Operator, stack: &str, services: &Value, options: &[&str]) -> Said {
    let nfs = json!({ "driver_opts": { "type": "nfs", "o": "addr=nas", "device": ":/pages" } });
    let file = json!({
        "version": "3.8",
        "services": services,
        "volumes": { "pages": {}, "renamed": {}, "nas": nfs, "outside": { "external": true } },
        "networks": { "proxy": { "external": true } },
    });
    let path = operator.home().join("stack.yml");
    std::fs::write(&path, file.to_string()).unwrap();
    operator.run(&[&["deploy", stack, "--stack-file", path.to_str().unwrap()], options].concat()).await
}

/// Returns an operator who is killed before or after a write.
fn killed_at(swarm: &Swarm, moment: (usize, When)) -> Operator {
    swarm.behind(
        "node-1",
        move |call, when| if call.nth.zip(Some(when)) == Some(moment) { Act::Kill } else { Act::Pass },
    )
}

/// True if the newest change of the stack has not ended.
async fn is_unfinished(swarm: &Swarm) -> bool {
    swarm.at("node-2").run(&["history", "shop", "--json"]).await.json()["changes"][0]["outcome"] == "running"
}
