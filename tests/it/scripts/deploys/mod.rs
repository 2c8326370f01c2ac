//! Stack files, hotfixes, updates that go together, and the wait for another client's deploy. Files need the real `docker`.

mod files;
mod hotfixes;
mod kills;
mod pace;
mod waits;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::databases::{nodes_and_registry, pass};
use super::revisions::{MARKER, assert_no_marker, newest_change};
use super::rollouts::meddle;
use super::{HUB, Operator, Swarm};
use crate::lab::Said;
use crate::support::proxy::{Act, Call, When};

/// Returns a swarm whose stack `shop` has these services, each with two replicas and further lines.
fn swarm(services: &[&str], more: &str) -> Swarm {
    let mut text = format!("network = ['net']\n{}", nodes_and_registry(3));
    let builds = [
        ("1", "run"),
        ("2", "run"),
        ("3", "run"),
        ("500", "answers:500"),
        ("crash", "exit:1"),
        ("late", "exit-after:8:1"),
    ];
    text.extend(builds.map(|(tag, how)| format!("[[image]]\nref = '{HUB}/app:{tag}'\nbehaviour = '{how}'\n")));
    text.extend(services.iter().map(|name| {
        format!(
            "[[service]]\nname = 'shop_{name}'\nstack = 'shop'\nimage = '{HUB}/app:1'\npinned = true\nreplicas = 2\n\
                 spec.TaskTemplate.Networks = [{{ Target = 'net', Aliases = ['{name}'] }}]\n{more}"
        )
    }));
    Swarm::of(&text)
}

/// Runs a verb, which must not print the marker.
async fn run(operator: &Operator, args: &[&str]) -> Said {
    let config = operator.home().join("config.toml");
    std::fs::write(&config, format!("probe_image = '{HUB}/app:1'\n")).unwrap();
    let said = operator.run(&[args, &["--config", config.to_str().unwrap()]].concat()).await;
    assert!(!said.out.contains(MARKER) && !said.err.contains(MARKER), "{said:?}");
    said
}

fn service(tag: &str) -> Value {
    json!({ "image": format!("{HUB}/app:{tag}"), "environment": { "DB_URL": MARKER }, "deploy": { "replicas": 2 } })
}

fn shop() -> Value {
    json!({ "api": service("1"), "web": service("1"), "worker": service("1") })
}

/// Deploys services. The keys `secrets` and `configs` have the names and contents of those.
async fn deploy(operator: &Operator, services: &Value, options: &[&str]) -> Said {
    let folder = tempfile::tempdir().unwrap();
    let mut file = json!({ "version": "3.8", "services": services, "networks": { "default": { "external": true, "name": "net" } } });
    for kind in ["secrets", "configs"] {
        let contents = file["services"].as_object_mut().unwrap().remove(kind).unwrap_or_default();
        for (name, content) in contents.as_object().into_iter().flatten() {
            std::fs::write(folder.path().join(name), content.to_string()).unwrap();
            file[kind][name] = json!({ "file": name });
        }
    }
    let path = folder.path().join("stack.yml");
    std::fs::write(&path, file.to_string()).unwrap();
    run(operator, &[&["deploy", "shop", "--stack-file", path.to_str().unwrap()], options].concat()).await
}

async fn deployed(services: &Value) -> (Swarm, Operator) {
    let swarm = swarm(&[], "");
    deploy(&swarm.at("node-1"), services, &[]).await.exit(0);
    pass(400).await;
    (swarm.clone(), swarm.at("node-1"))
}

async fn specs(swarm: &Swarm) -> BTreeMap<String, Value> {
    let services: Vec<Value> =
        serde_json::from_str(&swarm.ask("node-2", http::Method::GET, "/services", &[]).await.1).unwrap();
    services.into_iter().map(|mut one| (one["Spec"]["Name"].as_str().unwrap().to_owned(), one["Spec"].take())).collect()
}

#[track_caller]
fn says(said: &Said, texts: &[&str]) {
    for text in texts {
        assert!(said.has(text) || said.err.contains(text), "no `{text}` in:\n{}{}", said.out, said.err);
    }
}
