//! pinnace's helper jobs run only once, even under a manager that has become leader for the second time. Such a manager
//! runs Swarm's own jobs twice (moby#53632).

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use crate::lab::{Engine, Group, Image, Lab, Program, SecondTerm, SpareLab, agreed_leader, name, part, wait_for};
use crate::support::proxy::{Act, Proxy, When};

/// For each kind of helper job, a substring that identifies its spec.
const KINDS: [&str; 4] = ["-pull-", "-probe", "echo ready", "echo step-down"];

fn tasks(engine: &Engine, service: &str) -> Vec<Value> {
    engine.list("tasks", &[("service", service)])
}

fn wait_for_task(engine: &Engine, service: &str, states: &[&str]) -> Value {
    wait_for(&format!("a task of {service} to be {states:?}"), 60, || {
        tasks(engine, service).into_iter().find(|task| states.iter().any(|state| task["Status"]["State"] == *state))
    })
}

/// The control case, which shows that the swarm has the bug. The bug is a race between two orchestrators, so several
/// jobs are created to make a repeat likely.
fn a_job_of_swarm_runs_twice(lab: &Lab, image: &Image) {
    let template = json!({
        "ContainerSpec": { "Image": image.pinned(), "Command": ["true"], "Healthcheck": { "Test": ["NONE"] } },
        "RestartPolicy": { "Condition": "none" },
    });
    let jobs = Group::new(lab, "service", |name| {
        let job =
            |nth| json!({ "Name": format!("{name}-{nth}"), "Mode": { "ReplicatedJob": {} }, "TaskTemplate": template });
        (0..4).map(job).collect()
    });
    let runs =
        |job: &str| tasks(&lab.engine(1), job).iter().filter(|task| task["Status"]["State"] == "complete").count();
    wait_for("a job to complete twice", 20, || jobs.services.iter().any(|job| runs(job) > 1).then_some(()));
}

/// Runs an update that needs a pull, member commands and a probe. Returns each helper job's spec and number of tasks.
fn jobs_of_an_update(lab: &Lab, image: &Image) -> Vec<(Value, usize)> {
    let network = name("net");
    lab.engine(1).post("/networks/create", &json!({ "Name": network, "Driver": "overlay" }).to_string());
    let _keeper = Group::keeping_network(lab, &network);
    let group = Group::new(lab, "stack", |stack| {
        let member = |node: &str| {
            let mut spec = part(stack, node, &image.pinned(), 1);
            spec["Labels"]["pinnace.ready"] = json!("echo ready");
            spec["Labels"]["pinnace.step-down"] = json!("echo step-down");
            spec["EndpointSpec"] = json!({ "Mode": "dnsrr" });
            spec["TaskTemplate"]["Networks"] = json!([{ "Target": network }]);
            spec["TaskTemplate"]["Placement"] = json!({ "Constraints": [format!("node.hostname=={node}")] });
            spec["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = json!({ "Test": ["NONE"] });
            spec
        };
        ["node-1", "node-2", "node-3"].map(member).into()
    });
    group.wait_until_up();

    let jobs = Arc::new(Mutex::new(Vec::new()));
    let removed = Arc::clone(&jobs);
    let engine = lab.engine(1);
    let proxy = Proxy::new(&lab.socket(1), move |call, when| {
        if call.method == "DELETE"
            && when == When::Before
            && let Some((_, job)) = call.path.split_once("/services/")
        {
            let spec = engine.get(&format!("/services/{job}"))["Spec"].take();
            let count = tasks(&engine, spec["Name"].as_str().unwrap()).len();
            removed.lock().unwrap().push((spec, count));
        }
        Act::Pass
    });
    let program = Program::new(&proxy.socket());
    program.configure("config.toml", &format!("probe_image = '{}'\n", image.text));
    let pin = format!("--pin={}={}", group.services[1], lab.push("once/member:2", "http:200", &["--seed", "2"]).text);
    program.run(&["apply", &group.name, &pin, "--pull-first", "--probe=tcp://:8080", "--ack", "--settle=1"]).exit(0);
    jobs.lock().unwrap().clone()
}

/// Creates a copy of `job` that runs `script`, as if a killed process had left the job behind. Waits for its task to
/// reach `state`, and returns the job's name and the task's id.
fn leave(engine: &Engine, job: &Value, script: &str, state: &str) -> (String, Value) {
    let name = format!("pinnace-{}", name("left"));
    let mut spec = job.clone();
    spec["Name"] = json!(name);
    spec["TaskTemplate"]["Networks"] = json!([]);
    spec["TaskTemplate"]["ContainerSpec"]["Command"] = json!(["sh", "-c", script]);
    engine.post("/services/create", &spec.to_string());
    let task = wait_for_task(engine, &name, &[state])["ID"].take();
    (name, task)
}

#[test]
#[ignore = "needs the spare lab"]
fn each_runs_once_under_a_manager_that_leads_again_and_never_after() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let engine = lab.engine(1);
    let image = lab.push("once/member:1", "http:200", &[]);
    let term = SecondTerm::begin(&spare);
    a_job_of_swarm_runs_twice(lab, &image);

    let jobs = jobs_of_an_update(lab, &image);
    let of_kind = |kind: &'static str| jobs.iter().filter(move |(spec, _)| spec.to_string().contains(kind));
    let most_tasks = KINDS.map(|kind| (kind, of_kind(kind).map(|(_, tasks)| *tasks).max()));
    assert_eq!(most_tasks, KINDS.map(|kind| (kind, Some(1))));

    // Leftover jobs on node-2 must not run again after a drain, a node restart or a leader election.
    let (step_down, _) = of_kind("echo step-down").next().unwrap();
    let mut left = vec![
        leave(&engine, step_down, "true", "complete"),
        leave(&engine, step_down, "false", "failed"),
        leave(&engine, step_down, "sleep 3600", "running"),
    ];
    engine.set_availability("node-2", "drain");
    wait_for_task(&engine, &left[2].0, &["shutdown"]);
    engine.set_availability("node-2", "active");
    left.push(leave(&engine, step_down, "sleep 3600", "running"));
    drop(term);
    agreed_leader(lab);
    wait_for_task(&engine, &left[3].0, &["failed", "shutdown"]);
    lab.wait_for_orchestrator();

    let program = lab.program(1);
    let status = program.run(&["status"]);
    let check = program.run(&["journal", "check"]);
    for (job, task) in left {
        let ids: Vec<Value> = tasks(&engine, &job).iter().map(|task| task["ID"].clone()).collect();
        assert_eq!(ids, [task], "{}", engine.describe_tasks(&job));
        assert!(check.has(&job) && !status.has(&job), "{check:?}\n{status:?}");
    }
    program.run(&["journal", "repair", "--yes"]).exit(0);
    assert!(engine.list("services", &[("label", "pinnace.job")]).is_empty());
}
