//! pinnace is killed at every write of an update that keeps a single replica with its data. Another manager finishes the
//! change. The task must never start on another node, and the temporary constraint must be gone.

use std::collections::BTreeSet;

use serde_json::json;

use crate::lab::{Group, Lab, Program, part};
use crate::support::proxy::{Act, Proxy, When};

const AT_ONCE: usize = 5;

/// Creates a stack whose only service has a local volume and no constraint. Docker would roll a failed update back, so
/// the constraint gets a write of its own.
fn wiki(lab: &Lab, image: &str) -> Group {
    let group = Group::new(lab, "stack", |name| {
        let mut spec = part(name, "wiki", image, 1);
        spec["TaskTemplate"]["ContainerSpec"]["Mounts"] =
            json!([{ "Type": "volume", "Source": name, "Target": "/data" }]);
        spec["UpdateConfig"] = json!({ "Parallelism": 1, "FailureAction": "rollback" });
        vec![spec]
    });
    group.wait_until_up();
    group
}

/// Updates the service, and kills pinnace at `kill`. Checks the result, and returns the number of writes.
fn update(lab: &Lab, [old, new]: [&str; 2], kill: Option<(usize, When)>) -> usize {
    let group = wiki(lab, old);
    let (service, engine) = (&group.services[0], lab.engine(3));
    let proxy = Proxy::new(&lab.socket(1), move |call, when| {
        if kill.is_some() && call.nth.zip(Some(when)) == kill { Act::Kill } else { Act::Pass }
    });
    // Other cases roll back the same image in their own stacks at the same time.
    let program = Program::new(&proxy.socket());
    let running = program.start(&["update", service, "--image", new, "--settle", "0", "--ack=fails-elsewhere"]);
    proxy.may_kill(&running);
    let said = running.end();
    assert_eq!(said.code, kill.is_none().then_some(0), "{kill:?}: {said:?}");

    let history = lab.program(2).run(&["history", &group.name, "--json"]).exit(0).json();
    if history["changes"][0]["outcome"] == "running" {
        let choice = if kill.is_some_and(|(nth, _)| nth % 2 == 1) { "--continue" } else { "--roll-back" };
        lab.program(2).run(&["resume", &group.name, choice, "--settle", "0"]).exit(0);
    }
    group.wait_until_up();
    let tasks = engine.list("tasks", &[("service", service)]);
    let nodes: BTreeSet<&str> = tasks.iter().filter_map(|task| task["NodeID"].as_str()).collect();
    assert_eq!(nodes.len(), 1, "{kill:?}: {}", engine.describe_tasks(service));
    let is_held = |text: String| text.contains("node.id==");
    assert!(!is_held(engine.get(&format!("/services/{service}")).to_string()), "{kill:?}");
    assert!(kill.is_some() || proxy.writes().into_iter().any(|call| is_held(call.body)));
    proxy.writes().len()
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn killed_at_every_write() {
    let lab = Lab::get();
    let [old, new] = ["1", "2"].map(|tag| lab.push(&format!("it/stay/app:{tag}"), "sleep", &[]));
    let images = [old.text.as_str(), new.text.as_str()];
    let writes = update(&lab, images, None);
    let kills: Vec<_> = (1..=writes).flat_map(|nth| [(nth, When::Before), (nth, When::After)]).collect();
    std::thread::scope(|scope| {
        for share in kills.chunks(kills.len().div_ceil(AT_ONCE)) {
            let lab = &lab;
            scope.spawn(move || {
                for kill in share {
                    update(lab, images, Some(*kill));
                }
            });
        }
    });
}
