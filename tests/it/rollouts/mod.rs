//! Rollouts on the lab: the cases in `rows.rs`, and rollbacks of services that were deployed with the Docker CLI
//! instead of pinnace.

mod harm;
pub mod rows;

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};

use crate::lab::{Group, Image, Lab, Program, limit, wait_for};
use crate::support::proxy::{Act, Call, Proxy, When};
use crate::support::terminal::Terminal;
use rows::{ROWS, Row, errors, lay};

/// The number of rows that run concurrently. Running all rows at once would slow down the engines for other tests.
const ROWS_AT_ONCE: usize = 6;

/// Returns the ids of the running tasks of the group's only service.
fn ids(group: &Group) -> BTreeSet<String> {
    group.tasks().remove(0).into_iter().map(|(id, _)| id).collect()
}

fn service(lab: &Lab, image: &Image, over: &Value) -> Group {
    Group::new(lab, "service", |name| {
        let mut spec = json!({ "Name": name });
        lay(&mut spec, over);
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = image.pinned().into();
        vec![spec]
    })
}

/// Pushes a row's new image. An image that will be deleted gets a unique tag.
fn push(lab: &Lab, row: &Row, at: usize) -> Image {
    let name = if row.gone { format!("gone-{at}") } else { row.image.replace(':', "-") };
    let text = format!("it/rollouts/app:{name}");
    match row.image {
        // With only this file, the image lacks the program that it is supposed to run.
        "no-program" => lab.push(&text, "sleep", &["--file", "/nothing=here"]),
        behaviour => lab.push(&text, behaviour, &["--label", &format!("row={name}")]),
    }
}

fn hold(lab: &Lab, row: &Row, old: &Image, new: &Image) {
    let group = service(lab, old, &row.spec());
    println!("{}: {}", group.name, row.name);
    group.wait_until_up();
    let before = group.specs();
    let (goes, did) = (row.gone.then(|| new.clone()), AtomicBool::new(false));
    let proxy = Proxy::new(&lab.socket(1), move |call, when| {
        if let Some(image) = &goes
            && when == When::Before
            && call.service().is_some()
            && !did.swap(true, Ordering::SeqCst)
        {
            image.delete();
        }
        Act::Pass
    });
    let settle = row.settle.to_string();
    let args = ["apply", &group.name, "--pin", &new.text, "--ack", "--settle", &settle, "--json"];
    let said = Program::new(&proxy.socket()).run(&args).exit(i32::from(row.outcome != "done"));
    let told = said.json();
    println!("{}: {} {}", group.name, told["outcome"], told["failures"]);
    row.judge(&told, &errors(&lab.engine(1).list("tasks", &[("service", &group.name)])));
    let landed = proxy.calls().iter().filter(|call: &&Call| call.landed()).count();
    // The engine sometimes pauses a rollout, and pinnace continues it by posting the same spec. Such updates are not
    // counted.
    assert_eq!(landed, row.updates, "{}: {told:#}", row.name);
    group.wait_until_up();
    if row.outcome == "done" {
        let tasks = group.tasks().remove(0);
        assert!(tasks.iter().all(|(_, image)| *image == new.pinned()), "{}: {tasks:?}", row.name);
    } else {
        // Only the specs are compared. The number of surviving tasks varies, because the engine can start on the next
        // slot before it sees a failure.
        assert_eq!(group.specs(), before, "{}: to the letter", row.name);
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn every_row() {
    let lab = Lab::get();
    let old = lab.push("it/rollouts/app:1", "sleep", &[]);
    let mut pushed: BTreeMap<&str, Image> = BTreeMap::new();
    let image = |(at, row): (usize, &'static Row)| {
        let known = pushed.get(row.image).filter(|_| !row.gone).cloned();
        let image = known.unwrap_or_else(|| push(&lab, row, at));
        if !row.gone {
            pushed.insert(row.image, image.clone());
        }
        image
    };
    let images: Vec<Image> = ROWS.iter().enumerate().map(image).collect();
    let rows = Mutex::new(ROWS.iter().zip(&images));
    let next = || rows.lock().unwrap().next();
    std::thread::scope(|scope| {
        for _ in 0..ROWS_AT_ONCE {
            scope.spawn(|| std::iter::from_fn(next).for_each(|(row, new)| hold(&lab, row, &old, new)));
        }
    });
}

/// Runs the Docker CLI against node 1.
fn docker(lab: &Lab, args: &[&str]) -> String {
    let done = Command::new("docker")
        .args(args)
        .env("DOCKER_HOST", format!("unix://{}", lab.socket(1).display()))
        .output()
        .expect("docker is on the path");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert!(done.status.success(), "docker {args:?}: {}", text(&done.stderr));
    text(&done.stdout)
}

/// Returns a stack file with one service of three tasks. Without the update delay, the engine would replace the next
/// task before learning that the first had failed.
fn compose(image: &str) -> tempfile::NamedTempFile {
    let text = json!({ "version": "3.8", "services": { "web": { "image": image, "stop_signal": "SIGKILL",
        "deploy": { "replicas": 3, "endpoint_mode": "dnsrr", "restart_policy": { "condition": "any", "delay": "1s" },
            "update_config": { "delay": "4s", "monitor": "2s", "failure_action": "pause" } },
        "networks": ["out"] } },
        "networks": { "out": { "external": true, "name": "host" } } });
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text.to_string()).unwrap();
    file
}

/// Deploys a stack with `docker stack deploy`, so that pinnace has no record of the stack.
fn deployed(lab: &Lab, image: &str) -> Group {
    let name = crate::lab::name("stack");
    let deploy = |text: &str| docker(lab, &["stack", "deploy", "-c", compose(text).path().to_str().unwrap(), &name]);
    deploy(image);
    let group = Group::known(lab, "stack", &name, vec![format!("{name}_web")]);
    group.wait_until_up();
    group.record(lab);
    group
}

fn state(lab: &Lab, group: &Group) -> String {
    let service = lab.engine(1).get(&format!("/services/{}", group.services[0]));
    service["UpdateStatus"]["State"].as_str().unwrap_or_default().to_owned()
}

/// Deploys a stack and then a missing tag, which pauses the rollout. Returns the group, the previous image and the
/// surviving tasks. Two of the three tasks survive, or only one if the engine lagged.
fn badly(lab: &Lab, old: &Image) -> (Group, String, BTreeSet<String>) {
    let group = deployed(lab, &old.text);
    let (before, tasks) = (lab.engine(1).image(&group.services[0]), ids(&group));
    let file = compose(&format!("{}/it/rollouts/app:nosuch", lab.registry));
    docker(lab, &["stack", "deploy", "-c", file.path().to_str().unwrap(), &group.name]);
    wait_for("the rollout to be paused", 60, || (state(lab, &group) == "paused").then_some(()));
    lab.wait_for_orchestrator();
    let left = ids(&group);
    assert!(left.is_subset(&tasks) && (1..=2).contains(&left.len()), "{}", describe(lab, &group));
    (group, before, left)
}

fn describe(lab: &Lab, group: &Group) -> String {
    lab.engine(1).describe_tasks(&group.services[0])
}

fn is_back(lab: &Lab, group: &Group, before: &str, left: &BTreeSet<String>) {
    group.wait_until_up();
    assert_eq!(lab.engine(2).image(&group.services[0]), before);
    assert!(left.is_subset(&ids(group)), "{left:?} stay:\n{}", describe(lab, group));
}

fn back_by_verb(lab: &Lab, old: &Image) {
    let (group, before, tasks) = badly(lab, old);
    let plan = lab.program(2).run(&["rollback", &group.name, "--dry-run", "--json"]).exit(0).json();
    assert_eq!(plan["units"][0]["effect"], json!({ "restarts": 3 - tasks.len(), "stays": tasks.len() }), "{plan:#}");
    let said = lab.program(2).run(&["rollback", &group.name, "--settle", "2"]).exit(0);
    assert!(said.out.contains(&format!(", {} unchanged", tasks.len())), "{}", said.out);
    is_back(lab, &group, &before, &tasks);
}

fn back_by_keys(lab: &Lab, old: &Image) {
    let (group, before, tasks) = badly(lab, old);
    let (mut terminal, _folder) = Terminal::console(lab, (80, 24), "settle_seconds = 2\n");
    let soon = limit(20);
    terminal.wait("first screen", soon, |text| text.contains("╭ Services"));
    terminal.press("/");
    terminal.press(&group.services[0]);
    terminal.press("\r");
    terminal.wait("the service alone", soon, |text| text.contains("1 shown"));
    terminal.press("ggG");
    terminal.press("R");
    let stay = format!("1 task restarts, {} stay", tasks.len());
    terminal.wait("the plan back", soon, |text| text.contains("preview") && text.contains(&stay));
    terminal.choose("apply");
    terminal.wait("the outcome", limit(60), |text| text.contains("Done."));
    is_back(lab, &group, &before, &tasks);
    // The image list must open with the cursor on the running image, so that Enter cannot bring back the bad image.
    terminal.press("\x1b");
    terminal.wait("the fleet", soon, |text| text.contains("1 shown"));
    terminal.press("B");
    terminal.wait("the list", soon, |text| text.contains("nosuch") && text.contains("runs now"));
    terminal.press("\r");
    terminal.wait("that the cursor is on the running image", soon, |text| text.contains("already has this image"));
    terminal.press("q");
    terminal.wait("the fleet", soon, |text| text.contains("1 shown"));
    terminal.press("q");
    terminal.end(soon);
}

/// Updates a service with `docker service update`, as a CI server would, and rolls the update back with pinnace.
fn back_from_an_update(lab: &Lab, old: &Image, new: &Image) {
    let group = deployed(lab, &old.text);
    let before = lab.engine(1).image(&group.services[0]);
    docker(lab, &["service", "update", "--detach", "--image", &new.text, &group.services[0]]);
    wait_for("it to be completed", 60, || (state(lab, &group) == "completed").then_some(()));
    let said = lab.program(3).run(&["rollback", &group.name, "--settle", "2", "--json"]).exit(0).json();
    assert_eq!(said["plan"]["units"][0]["effect"], json!({ "restarts": 3, "stays": 0 }));
    is_back_all(lab, &group, &before);
}

fn is_back_all(lab: &Lab, group: &Group, before: &str) {
    group.wait_until_up();
    assert!(group.tasks()[0].iter().all(|(_, image)| image == before));
    assert_eq!(lab.engine(1).image(&group.services[0]), before);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn what_the_command_line_did_goes_back() {
    let lab = Lab::get();
    let (old, new) = (lab.push("it/rollouts/app:16", "sleep", &[]), lab.push("it/rollouts/app:17", "sleep", &[]));
    std::thread::scope(|scope| {
        scope.spawn(|| back_by_verb(&lab, &old));
        scope.spawn(|| back_by_keys(&lab, &old));
        scope.spawn(|| back_from_an_update(&lab, &old, &new));
    });
}
