//! Reading from real engines why a task is unhealthy.

use serde_json::json;

use crate::lab::{Group, Lab, part, wait_for};

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn an_unhealthy_task_says_why_where_its_engine_is_reached() {
    let lab = Lab::get();
    let image = lab.push("health/app:1", "sleep", &[]);
    let group = Group::new(&lab, "stack", |stack| {
        let mut spec = part(stack, "app", &image.pinned(), 1);
        let template = &mut spec["TaskTemplate"];
        template["ContainerSpec"]["Env"] = json!(["DB_PASSWORD=hunter22"]);
        template["ContainerSpec"]["Healthcheck"] = json!({ "Test": ["CMD-SHELL", "echo refused $DB_PASSWORD; exit 1"], "Interval": 1_000_000_000, "Retries": 1 });
        template["Placement"] = json!({ "Constraints": ["node.hostname==node-1"] });
        template["RestartPolicy"] = json!({ "Delay": 60_000_000_000_u64 });
        vec![spec]
    });
    let why = |node: usize| {
        lab.program(node).run(&["why", &group.services[0]]).out.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let near = wait_for("the check's output", 90, || Some(why(1)).filter(|text| text.contains("output exit")));
    assert!(near.contains("check echo refused") && near.contains("exit 1: refused $DB_PASSWORD"), "{near}");
    let far = why(2);
    assert!(far.contains("check echo refused") && far.contains("docker -H ssh://node-1 inspect"), "{far}");

    let program = lab.program(2);
    program.configure("config.toml", &lab.node_host());
    wait_for("the output through node_host", 90, || {
        program.run(&["why", &group.services[0]]).has("exit 1: refused $DB_PASSWORD").then_some(())
    });
}
