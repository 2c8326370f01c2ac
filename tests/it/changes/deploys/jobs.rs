//! Deploys of migrations and scheduled services on a real engine.

use super::*;
use crate::lab::{SecondTerm, SpareLab, agreed_leader, wait_for};

fn job(deploy: &Value, script: &str) -> Value {
    let mut job = json!({ "image": "$IMAGE:1", "command": ["sh", "-c", script], "healthcheck": { "disable": true } });
    job["deploy"] = deploy.clone();
    job["deploy"]["restart_policy"] = json!({ "condition": "none" });
    job
}

#[test]
#[ignore = "needs the spare lab"]
fn a_job_mode_repeats_and_the_label_runs_once() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let term = SecondTerm::begin(&spare);

    // A repeated run is a race between two orchestrators, so deploy several jobs to make a repeat likely.
    let with_mode = Stack::new(lab);
    let racing = job(&json!({ "mode": "replicated-job" }), "sleep 2");
    let said = with_mode.deploy(&json!({ "services": { "a": racing, "b": racing, "c": racing, "d": racing } }), &[]);
    assert!(said.has("times instead of 1"), "{said:?}");
    assert_eq!(said.code, Some(if said.has("keeps starting it") { 5 } else { 0 }), "{said:?}");
    // Remove only the services. A node can hold a removed network's subnet after the manager has reused it.
    spare.remove_services();

    let label = json!({ "labels": { "pinnace.workload": "job" } });
    let stacks = [("true", 0), ("false", 1)].map(|(script, exit)| {
        let stack = Stack::new(lab);
        stack.deploy(&json!({ "services": { "migrate": job(&label, "echo first") } }), &[]).exit(0);
        stack.deploy(&json!({ "services": { "migrate": job(&label, script) } }), &[]).exit(exit);
        stack
    });
    drop(term);
    agreed_leader(lab);
    lab.wait_for_orchestrator();
    assert_eq!(stacks.each_ref().map(|stack| stack.list("tasks").len()), [2, 2]);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_login_reaches_a_scheduled_service_and_starts_no_run() {
    let lab = Lab::get();
    let (stack, engine) = (Stack::new(&lab), lab.engine(1));
    let cron = job(&json!({ "replicas": 0, "labels": ["swarm.cronjob.enable=true"] }), "true");
    let keeper = json!({ "image": "$IMAGE:1", "deploy": { "mode": "global" } });
    let file = json!({ "services": { "cron": cron, "keeper": keeper } });
    stack.deploy(&file, &[]).exit(0);
    let path = format!("/services/{}_cron", stack.name);
    let runs = || engine.list("tasks", &[("service", &format!("{}_cron", stack.name))]);
    let send = |token: &str| {
        let before = engine.get(&path)["Version"].take();
        stack.program.login(&lab.registry, "ci", token);
        stack.deploy(&file, &["--with-registry-auth"]).exit(0);
        lab.wait_for_orchestrator();
        assert_ne!(engine.get(&path)["Version"], before);
    };
    send("first");
    assert!(runs().is_empty());

    // Start a run the way swarm-cronjob does.
    let mut service = engine.get(&path);
    service["Spec"]["Mode"]["Replicated"]["Replicas"] = json!(1);
    engine.post(&format!("{path}/update?version={}", service["Version"]["Index"]), &service["Spec"].to_string());
    let run = wait_for("its run", 60, || runs().into_iter().find(|task| task["Status"]["State"] == "complete"));
    send("second");
    assert!(runs().iter().all(|task| task["ID"] == run["ID"]), "{:?}", runs());
}
