//! Handling incidents on a real swarm with only the console: an abandoned change, a drained node, and a stopped
//! registry.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::lab::{Group, Lab, SpareLab, limit, part, wait_for};
use crate::support::terminal::{Reader, Terminal};

fn filter(terminal: &mut Terminal, text: &str, shown: &str) {
    terminal.wait("first screen", limit(10), |text| text.contains("╭ Services"));
    terminal.press("/");
    terminal.press(text);
    terminal.press("\r");
    terminal.wait("the services alone", limit(10), |text| text.contains(shown));
}

/// Kills pinnace in the middle of a change. On another manager, the keys shown in the footer must be enough to finish
/// the change.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_footer_alone_finishes_the_change_of_another_manager() {
    let lab = Lab::get();
    let (old, new) = (lab.push("it/left/app:1", "sleep", &[]), lab.push("it/left/app:2", "sleep", &[]));
    let group = Group::new(&lab, "stack", |name| ["a", "b"].map(|member| part(name, member, &old.text, 1)).into());
    group.wait_until_up();
    let pins = ["a", "b"].map(|member| format!("{member}={}", new.text));
    // The long settle time keeps the change at its first step until pinnace is killed.
    let running =
        lab.program(2).start(&["apply", &group.name, "--pin", &pins[0], "--pin", &pins[1], "--settle", "3000"]);
    wait_for("the first update", 30, || (lab.engine(1).image(&group.services[0]) == new.pinned()).then_some(()));
    kill_process(Pid::from_raw(running.pid()).unwrap(), Signal::KILL).unwrap();
    running.end();
    let (mut terminal, _folder) = Terminal::console(&lab, (80, 24), "settle_seconds = 0\n");
    filter(&mut terminal, &group.name, "2 shown");
    terminal.press("gg");
    let mut reader = Reader::new(terminal);
    reader.choose("history");
    reader.choose("continue");
    reader.terminal.wait("the question", limit(10), |text| text.contains("Take over this change?"));
    reader.choose("continue");
    reader.terminal.wait("the outcome", limit(120), |text| text.contains("Done."));
    for service in &group.services {
        assert_eq!(lab.engine(3).image(service), new.pinned());
    }
    reader.terminal.press("\u{3}");
    reader.terminal.end(limit(10));
}

/// Drains a node during the rollout of a good image. A different image failed earlier, and the console must not blame
/// that failure.
#[test]
#[ignore = "belongs to `tests/run incidents`"]
fn a_drain_during_a_healthy_deploy_is_told_as_a_drain() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let [old, new] = ["1", "2"].map(|tag| lab.push(&format!("it/drain/app:{tag}"), "sleep", &[]));
    let bad = lab.push("it/drain/app:bad", "exit:7", &[]);
    let group = Group::new(lab, "stack", |name| {
        let mut spec = part(name, "web", &old.text, 3);
        spec["UpdateConfig"] = json!({"Parallelism": 1, "Delay": 4_000_000_000_u64, "Monitor": 1_000_000_000});
        vec![spec]
    });
    group.wait_until_up();
    let (engine, service) = (lab.engine(1), &group.services[0]);
    engine.set_image(service, &bad.text);
    wait_for("a failed task", 30, || {
        let tasks = engine.list("tasks", &[("service", service)]);
        tasks.iter().any(|task| task["Status"]["State"] == "failed").then_some(())
    });
    engine.set_image(service, &old.text);
    let running = |image: &str| engine.running(service).iter().filter(|(_, runs)| runs == image).count();
    wait_for("the old image again", 60, || (running(&old.text) == 3).then_some(()));

    let (mut terminal, _folder) = Terminal::console(lab, (100, 24), "");
    filter(&mut terminal, &group.name, "1 shown");
    // Hide the pane, because its list of earlier deploys would mention the bad image.
    terminal.press("|");
    terminal.wait("the list alone", limit(10), |text| !text.contains("┤\n"));
    engine.set_image(service, &new.text);
    wait_for("the first new task", 30, || (running(&new.text) > 0).then_some(()));
    let nodes = engine.get("/nodes");
    let node = nodes.as_array().unwrap().iter().find(|node| node["Description"]["Hostname"] == "node-3").unwrap();
    let node = node["ID"].as_str().unwrap();
    engine.set_availability(node, "drain");
    let (began, mut is_named) = (Instant::now(), false);
    // The engine pauses the rollout if the drain happens within the monitor time, so only the tasks show when the
    // rollout has finished.
    loop {
        let text = terminal.text();
        assert!(!text.contains("non-zero exit") && !text.contains("bad"), "last night's image is blamed:\n{text}");
        is_named |= text.lines().any(|line| line.contains("node-3") && line.contains("drain"));
        let up = engine.list("tasks", &[("service", service), ("desired-state", "running")]);
        let up = up.iter().filter(|task| task["Status"]["State"] == "running" && task["NodeID"] != node).count();
        if up == 3 && is_named {
            break;
        }
        assert!(began.elapsed() < limit(60), "{up} of 3 tasks run, node named: {is_named}:\n{text}");
        std::thread::sleep(Duration::from_millis(50));
    }
    // After filtering, the cursor is on either the stack or its service, depending on when the list arrived. Move to
    // the service, because a healthy stack has no details.
    terminal.press("ggjD");
    let names_image = |line: &str| line.contains(" image ") && line.contains("it/drain/app:2");
    terminal.wait("the details of the service", limit(10), |text| text.lines().any(names_image));
    // Like `why`, the details tell of the recent crash, but only as that of the replaced image.
    let text = terminal.text();
    let exits: Vec<_> = text.lines().filter(|line| line.contains("non-zero exit")).collect();
    assert!(matches!(exits[..], [line] if line.contains("failed before image bad was replaced")), "{text}");
    engine.set_availability(node, "active");
}

/// Kills and restarts the engine of a node that has just received a new task. The restart ends the task, which must not
/// count as a failure of the image.
#[test]
#[ignore = "belongs to `tests/run incidents`"]
fn an_engine_that_restarts_during_a_change_does_not_fail_it() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let [old, new] = ["1", "2"].map(|tag| lab.push(&format!("it/restart/app:{tag}"), "sleep", &[]));
    let group = Group::new(lab, "stack", |name| {
        let mut spec = part(name, "web", &old.text, 3);
        spec["UpdateConfig"] = json!({"Parallelism": 1, "Delay": 4_000_000_000_u64, "Monitor": 1_000_000_000});
        vec![spec]
    });
    group.record(lab);
    let (engine, service) = (lab.engine(1), &group.services[0]);
    let names: BTreeMap<String, usize> =
        [2, 3].map(|node| (engine.get(&format!("/nodes/node-{node}"))["ID"].as_str().unwrap().to_owned(), node)).into();
    let program = lab.program(1);
    let running = program.start(&["apply", &group.name, &format!("--pin=web={}", new.text), "--settle", "3"]);
    let node = wait_for("a new task on another node", 90, || {
        let tasks = engine.list("tasks", &[("service", service), ("desired-state", "running")]);
        let is_new = |task: &&Value| {
            task["Status"]["State"] == "running" && task["Spec"]["ContainerSpec"]["Image"] == new.pinned().as_str()
        };
        tasks.iter().filter(is_new).find_map(|task| names.get(task["NodeID"].as_str()?).copied())
    });
    spare.node(node, "kill");
    spare.node(node, "start");
    let said = running.end().exit(0);
    assert_eq!(group.tickets()[0].1, "d", "{}", said.out);
    // A change does not wait for the update delay after the last task, but the engine does. Until the engine's rollout
    // completes, `status` lists every task that ended during the rollout, whatever the cause.
    wait_for("the end of the engine's rollout", 30, || {
        (engine.get(&format!("/services/{service}"))["UpdateStatus"]["State"] == "completed").then_some(())
    });
    let status = program.run(&["status", &group.name]);
    assert!(!status.out.contains("crash"), "{}", status.out);
}

/// Stops the services' registry for two minutes. The console must report both the outage and the recovery without a key
/// press.
#[test]
#[ignore = "belongs to `tests/run incidents`"]
fn a_registry_that_stops_is_told_without_a_key() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let group = Group::stack(lab, &[("web", &lab.push("it/stopped/app:1", "sleep", &[]).pinned())]);
    let (mut terminal, _folder) = Terminal::console(lab, (120, 40), "");
    terminal.wait("first screen", limit(10), |text| text.contains(&group.name));
    let pid = std::fs::read_to_string(lab.folder.join("registry-plain/pid")).unwrap();
    let pid = Pid::from_raw(pid.trim().parse().unwrap()).unwrap();
    kill_process(pid, Signal::STOP).unwrap();
    let alarm = "unreachable from here since";
    // The console checks the registry once a minute, and reports an outage after two consecutive failures.
    terminal.wait("the alarm", Duration::from_secs(200), |text| text.contains(alarm));
    kill_process(pid, Signal::CONT).unwrap();
    terminal.wait("its end", Duration::from_secs(100), |text| !text.contains("unreachable"));
    terminal.press("\u{3}");
    terminal.end(limit(10));
}
