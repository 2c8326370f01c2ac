//! Reading the logs of running services from real engines.

use std::sync::{Arc, Mutex};

use pinnace_core::swarm::logs::LogNews;
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
use pinnace_engine::logs::{LogRequest, read_logs};
use serde_json::json;

use crate::lab::{Group, SpareLab, agreed_leader, name, part, restart_engines, wait_for};

#[test]
#[ignore = "needs the spare lab"]
fn an_address_in_an_error_is_a_task_or_belongs_to_none() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let image = lab.push("serving/app:1", "sleep", &[]);
    let network = name("network");
    lab.engine(1).post("/networks/create", &json!({ "Name": network, "Driver": "overlay" }).to_string());
    let service = |stack: &str, name: &str, script: &str| {
        let mut spec = part(stack, name, &image.pinned(), 1);
        spec["EndpointSpec"] = json!({ "Mode": "dnsrr" });
        spec["TaskTemplate"]["Networks"] = json!([{ "Target": network }]);
        spec["TaskTemplate"]["ContainerSpec"]["Command"] = json!(["sh", "-c", script]);
        spec["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = json!({ "Test": ["NONE"] });
        spec
    };
    let server = Group::new(lab, "stack", |stack| vec![service(stack, "api", "sleep 999")]);
    server.wait_until_up();
    let task = &lab.engine(1).list("tasks", &[("service", &server.services[0]), ("desired-state", "running")])[0];
    let (ip, _) = task["NetworksAttachments"][0]["Addresses"][0].as_str().unwrap().split_once('/').unwrap();
    let script = format!("while sleep 1; do echo Error: connect ECONNREFUSED {ip}:80; done");
    let client = Group::new(lab, "stack", |stack| vec![service(stack, "proxy", &script)]);

    let says =
        |words: &str| wait_for(words, 60, || lab.program(1).run(&["why", &client.name]).has(words).then_some(()));
    says(&format!("→ {} on node-", server.services[0]));
    drop(server);
    says(&format!("no service or running task on its networks has the address {ip}"));
}

#[test]
#[ignore = "needs the spare lab"]
fn a_followed_log_has_every_line_of_a_node_that_was_cut_off() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let image = lab.push("serving/app:1", "sleep", &[]);
    let cut =
        if lab.engine(1).list("nodes", &[("name", "node-3")])[0]["ManagerStatus"]["Leader"] == true { 2 } else { 3 };
    let group = Group::new(lab, "stack", |stack| {
        let mut spec = part(stack, "app", &image.pinned(), 1);
        spec["Mode"] = json!({ "Global": {} });
        spec["TaskTemplate"]["ContainerSpec"]["Command"] =
            json!(["sh", "-c", "for n in $(seq 999); do echo $n; sleep 1; done"]);
        spec["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = json!({ "Test": ["NONE"] });
        vec![spec]
    });
    wait_for("its tasks", 60, || (lab.engine(1).running(&group.services[0]).len() == 3).then_some(()));
    let service = lab.engine(1).get(&format!("/services/{}", group.services[0]));
    let request =
        LogRequest { services: vec![service["ID"].as_str().unwrap().into()], since: None, tail: Some(1), follow: true };
    let endpoint = Endpoint { name: "lab".into(), host: EngineAddress::Unix(lab.socket(1)) };
    let seen = Arc::new(Mutex::new(Vec::new()));
    let kept = Arc::clone(&seen);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.spawn(async move {
        let report = |news| {
            if let LogNews::Lines { lines, .. } = news {
                kept.lock().unwrap().extend(lines);
            }
        };
        read_logs(&Docker::new(endpoint, true).unwrap(), &request, report).await
    });
    let lines_of = |node: usize| {
        let mut lines = seen.lock().unwrap().clone();
        lines.retain(|line| line.task.node == format!("node-{node}"));
        lines
    };
    let await_more = |node: usize, more: usize| {
        let wanted = lines_of(node).len() + more;
        wait_for("more lines", 120, || (lines_of(node).len() >= wanted).then_some(()));
    };

    await_more(cut, 3);
    spare.node(cut, "cut");
    await_more(1, 12);
    spare.node(cut, "heal");
    await_more(cut, 30);
    let lines = lines_of(cut);
    let numbers: Vec<u32> = lines
        .iter()
        .filter(|line| line.task == lines[0].task)
        .map(|line| line.text.as_str().parse().unwrap())
        .collect();
    assert!(numbers.len() > 12 && numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]), "{numbers:?}");
    agreed_leader(lab);
    drop(group);
    restart_engines(&spare);
}

#[test]
#[ignore = "needs the spare lab"]
fn a_full_heap_does_not_lead_to_the_limit_of_the_service() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let image = lab.push("serving/app:1", "sleep", &[]);
    let group = Group::new(lab, "stack", |stack| {
        let mut spec = part(stack, "worker", &image.pinned(), 1);
        let script = "sleep 1; echo FATAL ERROR: JavaScript heap out of memory; exit 134";
        spec["TaskTemplate"]["ContainerSpec"]["Command"] = json!(["sh", "-c", script]);
        spec["TaskTemplate"]["Resources"] = json!({ "Limits": { "MemoryBytes": 512 << 20 } });
        vec![spec]
    });
    let why = || Some(lab.program(1).run(&["why", &group.name]));
    let said = wait_for("the hint", 60, || why().filter(|said| said.has("ran out of memory") && said.has("hint")));
    assert!(said.has("the program's own limit") && !said.has("--limit-memory"));
}
