//! Tests of changing node labels: the tasks that start and stop as a result, rollbacks, and kills at every write.

use std::fmt::Write as _;

use serde_json::json;

use crate::scripts::databases::{pass, says};
use crate::scripts::keys::Desk;
use crate::scripts::*;
use crate::support::sample;

const VOLUME: &str = "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'd', Target = '/data' }]";
const SWAP: [&str; 8] = ["node", "label", "node-2", "gpu=yes", "a.b/c~d=1", "--rm=web", "--ack", "--json"];

/// Starts a swarm in which `web` runs on `node-2` and `node-3`, `store` runs on `node-2`, and two services have no
/// suitable node.
fn swarm() -> Swarm {
    let mut text = format!("settled = 120.0\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    let _ = writeln!(text, "[[image]]\nref = '{HUB}/app:1'\nbehaviour = 'healthy-after:4'");
    for (node, labels) in (1..).zip(["", "web = 'yes', disk = 'yes'", "web = 'yes'"]) {
        let _ = writeln!(text, "[[node]]\nname = 'node-{node}'\nmanager = true\nlabels = {{ {labels} }}");
    }
    let services = [
        ("web", "web", "replicas = 2"),
        ("store", "disk", VOLUME),
        ("train", "gpu", "replicas = 2"),
        ("agent", "gpu", "global = true"),
    ];
    for (name, label, more) in services {
        let _ = writeln!(
            text,
            "[[service]]\nname = '{name}'\nimage = '{HUB}/app:1'\nconstraints = ['node.labels.{label}==yes']\n{more}"
        );
    }
    Swarm::of(&text)
}

async fn labels(swarm: &Swarm) -> Value {
    let (_, body) = swarm.ask("node-1", Method::GET, "/nodes/node-2", &[]).await;
    serde_json::from_str::<Value>(&body).unwrap()["Spec"]["Labels"].take()
}

async fn running(swarm: &Swarm) -> String {
    let tasks = swarm.tasks(&["agent", "store", "train", "web"]).await;
    tasks.into_iter().map(|(service, ..)| service).collect::<Vec<_>>().join(" ")
}

async fn fates(operator: &Operator, verb: &[&str]) -> Vec<String> {
    let plan = operator.run(&[verb, &["--dry-run"]].concat()).await.exit(0).json();
    assert_eq!(plan["units"][0]["kind"], "node-labels");
    let tasks = plan["units"][0]["tasks"].as_array().into_iter().flatten();
    let mut fates: Vec<_> =
        tasks.map(|task| format!("{} {}", task["service"], task["fate"]).replace('"', "")).collect();
    fates.sort();
    fates
}

#[tokio::test(start_paused = true)]
async fn the_plan_names_what_comes_and_goes_and_the_change_waits_for_it() {
    let swarm = swarm();
    let (operator, before) = (swarm.at("node-1"), labels(&swarm).await);
    assert_eq!(fates(&operator, &SWAP).await, ["agent starts", "train starts", "train starts", "web moves"]);
    assert!(operator.writes().is_empty());
    operator.run(&[&SWAP[..6], &["--settle=0"]].concat()).await.exit(0);
    assert_eq!(labels(&swarm).await, json!({ "disk": "yes", "gpu": "yes", "a.b/c~d": "1" }));
    assert_eq!(running(&swarm).await, "agent store train train web web");
    operator.run(&["status"]).await.exit(0);
    says(&operator.run(&SWAP[..6]).await.exit(0), "the node already has a.b/c~d=1, gpu=yes, no web");

    let back = ["rollback", "swarm/nodes", "--json", "--settle=0", "--ack"];
    assert_eq!(fates(&operator, &back).await, ["agent ends", "train stranded", "train stranded"]);
    operator.run(&back[..2]).await.exit(3);
    operator.run(&back).await.exit(0);
    assert_eq!((labels(&swarm).await, &*running(&swarm).await), (before, "store web web"));

    // The change also waits for the tasks of services that were evicted a moment ago.
    pass(1).await;
    operator.run(&["node", "label", "node-2", "gpu=yes", "--settle=0"]).await.exit(0);
    assert_eq!(running(&swarm).await, "agent store train train web web");
}

#[tokio::test(start_paused = true)]
async fn data_is_not_left_behind_without_a_warning() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    operator.run(&["node", "label", "node-2", "--rm=disk", "--ack"]).await.exit(0);
    pass(30).await;
    says(&operator.run(&["why", "store"]).await, "pinnace node label node-2 disk=yes");
    says(&operator.run(&["node", "label", "node-3", "disk=yes"]).await.exit(3), "but its data in d stays on node-2");
    operator.run(&["node", "label", "node-2", "disk=yes"]).await.exit(0);
    says(&operator.run(&["node", "label", "node-3", "disk=yes"]).await.exit(0), "no task starts or stops");
    says(&operator.run(&["node", "label", "node-2", "disk=no"]).await.exit(3), "but the data in d stays on node-2");
}

#[tokio::test(start_paused = true)]
async fn a_paused_node_keeps_its_tasks_until_it_is_active() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    operator.run(&["node", "pause", "node-2"]).await.exit(0);
    let said = operator.run(&["node", "label", "node-2", "gpu=yes", "--rm=disk", "--ack"]).await.exit(0);
    says(&said, "stop as soon as the node is active");
    pass(30).await;
    assert_eq!(running(&swarm).await, "store web web");
}

#[tokio::test(start_paused = true)]
async fn bad_labels_are_refused_before_any_call() {
    let operator = swarm().at("node-1");
    let (long, many) = (format!("a={}", "x".repeat(256)), ["a=1"; 33].join("|"));
    for (arguments, why) in [
        ("gpu", "is not KEY=VALUE"),
        ("=1", "needs a key"),
        ("a b=1", "contains a space"),
        ("gpu==yes", "looks like a constraint"),
        ("a=\u{1b}[2J", "control characters"),
        ("a=1|--rm=a", "given twice"),
        ("--rm=a=1", "give only its key"),
        (&long, "limited to 255 bytes"),
        (&many, "at most 32 labels"),
    ] {
        let verb: Vec<&str> = ["node", "label", "node-2"].into_iter().chain(arguments.split('|')).collect();
        let said = operator.run(&verb).await.exit(2);
        assert!(said.err.contains(why), "{said:?}");
    }
    assert!(operator.calls().is_empty());
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let whole = swarm();
    let (operator, before) = (whole.at("node-1"), labels(&whole).await);
    operator.run(&SWAP).await.exit(0);
    let after = labels(&whole).await;
    let mut resumed = 0;
    let ways = [(When::Before, true), (When::After, false), (When::After, true), (When::Before, false)];
    for (nth, (at, goes_on)) in sample::in_turns(1..=operator.writes().len(), &ways) {
        let swarm = swarm();
        let kill = move |call: &Call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass };
        assert_eq!(swarm.behind("node-1", kill).run(&SWAP).await.code, None);
        let second = swarm.at("node-3");
        let change = second.run(&["history", "--json"]).await.json()["changes"][0].clone();
        let mut is_set = change["outcome"] == "done";
        if change["outcome"] == "running" {
            let order = if goes_on { "--continue" } else { "--roll-back" };
            second.run(&["resume", change["id"].as_str().unwrap(), order]).await.exit(0);
            (is_set, resumed) = (goes_on, resumed + 1);
        }
        assert_eq!(&labels(&swarm).await, if is_set { &after } else { &before }, "{at:?} write {nth}");
    }
    assert!(resumed >= sample::amount(4, 12), "{resumed}");
}

#[tokio::test(start_paused = true)]
async fn the_console_sets_undoes_and_removes_a_label() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("train")).await;
    desk.press("tab j enter o l a b e l enter g p u enter");
    assert!(desk.text().contains("`gpu` is not KEY=VALUE"), "{}", desk.text());
    desk.type_in("=yes");
    for (keys, title, wanted) in [
        ("enter", "Label node-2: gpu=yes", json!({ "disk": "yes", "web": "yes", "gpu": "yes" })),
        ("esc R", "Label node-2: no gpu", json!({ "disk": "yes", "web": "yes" })),
        ("esc o w e b = enter", "Label node-2: no web", json!({ "disk": "yes" })),
    ] {
        desk.press(keys);
        desk.wait("the plan", 10, |text| text.contains(title) && text.contains("preview")).await;
        desk.press("Y");
        assert!(desk.text().contains("as a docker command: node-2"), "{}", desk.text());
        desk.press("w a");
        desk.wait("the outcome", 60, |text| text.contains("Done.")).await;
        assert_eq!(labels(&swarm).await, wanted);
        desk.idle(10).await;
    }
    desk.press("v");
    desk.wait("the history", 10, |text| text.contains("label node-2: gpu=yes")).await;
    assert!(!desk.text().contains("labels changed"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_pending_task_offers_the_label_that_it_lacks() {
    let operator = swarm().at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("train")).await;
    desk.idle(3).await;
    desk.press("/ t r a i n enter W");
    desk.wait("the remedy", 10, |text| text.contains("add the label gpu=yes")).await;
    desk.press("o");
    desk.wait("the plan", 10, |text| text.contains("starts here") && text.contains("train (2 tasks)")).await;
}
