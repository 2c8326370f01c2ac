//! Resource usage as real engines report it, and as the sampler measures it on real nodes.

use std::process::Command;

use pinnace_core::text::size;
use serde_json::{Value, json};

use crate::lab::{Group, Lab, Program, SpareLab, agreed_leader, part, restart_engines, wait_for};

const READINGS: u32 = 4;

/// Starts a task on node-2 that holds 20 MB of memory, and is throttled at its limit of 0.25 CPUs.
fn steady(lab: &Lab) -> (Group, Program) {
    let image = lab.push("usage/app:1", "sleep", &[]);
    let group = Group::new(lab, "stack", |stack| {
        let mut spec = part(stack, "app", &image.pinned(), 1);
        let template = &mut spec["TaskTemplate"];
        template["ContainerSpec"]["Command"] =
            json!(["sh", "-c", "head -c 20000000 /dev/zero >/dev/shm/held; while :; do :; done"]);
        template["ContainerSpec"]["Healthcheck"] = json!({ "Test": ["NONE"] });
        template["Resources"] = json!({ "Limits": { "NanoCPUs": 250_000_000 } });
        template["Placement"] = json!({ "Constraints": ["node.hostname==node-2"] });
        vec![spec]
    });
    group.wait_until_up();
    let program = lab.program(1);
    program.configure("config.toml", &format!("probe_image = '{}'\n", image.text));
    (group, program)
}

fn sampler_containers(lab: &Lab) -> usize {
    (1..=3).map(|node| lab.engine(node).list("containers/json", &[("name", "pinnace-usage")]).len()).sum()
}

/// Averages CPU and memory usage over several readings, because a single reading can be off by one scheduling period.
fn mean(read: impl Fn() -> [f64; 2]) -> [f64; 2] {
    let sum = (0..READINGS).map(|_| read()).fold([0.0; 2], |sum, next| [sum[0] + next[0], sum[1] + next[1]]);
    sum.map(|amount| amount / f64::from(READINGS))
}

fn docker_stats(lab: &Lab, service: &str) -> [f64; 2] {
    let host = format!("unix://{}", lab.socket(2).display());
    let stats = Command::new("docker")
        .args(["-H", &host, "stats", "--no-stream", "--format", "{{.Name}} {{.CPUPerc}} {{.MemUsage}}"])
        .output()
        .unwrap();
    let text = String::from_utf8(stats.stdout).unwrap();
    let words: Vec<&str> = text.lines().find(|line| line.starts_with(service)).unwrap().split(' ').collect();
    [
        words[1].trim_end_matches('%').parse::<f64>().unwrap() / 100.0,
        u32::try_from(size::read(words[2]).unwrap()).unwrap().into(),
    ]
}

fn not_measured(program: &Program) -> Vec<Value> {
    let view = program.run(&["top", "--all-nodes", "--sort", "name", "--json"]).exit(0).json();
    view["nodes"].as_array().unwrap().iter().map(|node| node["not_measured"].clone()).collect()
}

#[test]
#[ignore = "needs the spare lab"]
fn each_way_to_measure_agrees_with_docker_stats() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let (group, sampling) = steady(lab);
    let service = &group.services[0];
    wait_for("its memory", 30, || (docker_stats(lab, service)[1] > 2e7).then_some(()));
    // On a busy machine, `docker stats` can report more than the limit of a quarter of a core lets the task use.
    let [cpu, memory] = mean(|| docker_stats(lab, service));
    let expected = [cpu.min(0.25), memory];
    let remote = lab.program(1);
    remote.configure("config.toml", &lab.node_host());

    for (way, program, flag) in [
        ("engine", lab.program(2), "--read-only"),
        ("node_host", remote, "--read-only"),
        ("sampler", sampling, "--all-nodes"),
    ] {
        let measured = mean(|| {
            let view = program.run(&["top", service, flag, "--json"]).exit(0).json();
            let usage = &view["services"][0]["usage"];
            assert!(usage["throttled_percent"].as_u64() > Some(25), "{way}: {view}");
            [usage["nano_cpus"].as_f64().unwrap() / 1e9, usage["memory_bytes"].as_f64().unwrap()]
        });
        println!("{way}: {measured:?}, docker stats: {expected:?}");
        assert!(measured.iter().zip(expected).all(|(ours, theirs)| (ours / theirs - 1.0).abs() <= 0.1));
    }
    wait_for("the end of the samplers", 30, || (sampler_containers(lab) == 0).then_some(()));
}

#[test]
#[ignore = "needs the spare lab"]
fn a_lost_node_and_a_missing_image_are_named_and_leave_no_sampler() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let (group, program) = steady(lab);
    let nodes = lab.engine(1).list("nodes", &[("name", "node-3")]);
    let cut = if nodes[0]["ManagerStatus"]["Leader"] == true { 2 } else { 3 };
    spare.node(cut, "cut");
    let reasons = not_measured(&program);
    spare.node(cut, "heal");
    agreed_leader(lab);
    assert_eq!(reasons.iter().map(Value::is_string).collect::<Vec<_>>(), [false, cut == 2, cut == 3], "{reasons:?}");

    program.configure("config.toml", &format!("probe_image = '{}/usage/missing:1'\n", lab.registry));
    let reasons = not_measured(&program);
    assert!(reasons[0].as_str().unwrap().contains("set `probe_image` to another BusyBox image"), "{reasons:?}");
    program.run(&["journal", "check"]).exit(0);
    wait_for("the end of the samplers", 60, || (sampler_containers(lab) == 0).then_some(()));
    drop(group);
    restart_engines(&spare);
}

#[test]
#[ignore = "needs the spare lab"]
fn the_sampler_of_a_killed_program_ends_by_itself() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let (_group, program) = steady(lab);
    let running = program.start(&["top", "--all-nodes"]);
    wait_for("the sampler", 30, || lab.engine(1).list("services", &[("name", "pinnace-usage")]).pop());
    drop(running);
    wait_for("its tasks", 30, || (sampler_containers(lab) == 3).then_some(()));
    wait_for("their end", 90, || (sampler_containers(lab) == 0).then_some(()));
    assert!(program.run(&["journal", "check"]).exit(1).has("pinnace-usage"));
    program.run(&["journal", "repair", "--yes"]).exit(0);
    program.run(&["journal", "check"]).exit(0);
}
