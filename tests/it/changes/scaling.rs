//! Scaling on a real swarm: up, down, to 0 and back. Scaling is refused while a rollout is paused.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::lab::{Group, Lab, instance, part, wait_for};

/// Returns the slots that have a task with the desired state `running`.
fn slots(lab: &Lab, service: &str) -> BTreeSet<u64> {
    let tasks = lab.engine(1).list("tasks", &[("service", service), ("desired-state", "running")]);
    tasks.iter().map(|task| task["Slot"].as_u64().unwrap()).collect()
}

/// Parses the remaining slots from a plan's note, such as `2 tasks end: slots 4, 5; slots 1, 2, 3 stay`.
fn told(plan: &Value) -> BTreeSet<u64> {
    let note = plan["units"][0]["notes"][0].as_str().unwrap();
    let stay = note.rsplit_once("; slots ").and_then(|(_, stay)| stay.strip_suffix(" stay"));
    stay.unwrap_or_else(|| panic!("{note}")).split(", ").map(|slot| slot.parse().unwrap()).collect()
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn up_down_to_zero_and_back() {
    let lab = Lab::get();
    let image = lab.push("it/scaling/web:1", "sleep", &[]);
    let group = Group::new(&lab, "stack", |name| vec![part(name, "web", &image.text, 3)]);
    group.wait_until_up();
    let (service, before, tasks) = (group.services[0].clone(), group.specs(), group.tasks());
    let scale = |count: &str, more: &[&str]| {
        let arg = format!("{service}={count}");
        lab.program(2).run(&[&["scale", &arg, "--settle", "1", "--json"], more].concat())
    };
    let replicas = |count: u64| before[0].replace("\"Replicas\":3", &format!("\"Replicas\":{count}"));
    assert_eq!(scale("7", &[]).exit(0).json()["outcome"], "done");
    assert_eq!(group.specs(), [replicas(7)]);
    let grown = group.tasks();
    assert!(grown[0].len() == 7 && tasks[0].iter().all(|task| grown[0].contains(task)), "no task restarts: {grown:?}");
    // The plan names the slots that the engine keeps.
    let plan = scale("4", &["--dry-run"]).exit(0).json();
    scale("4", &[]).exit(0);
    assert_eq!(slots(&lab, &service), told(&plan), "{plan:#}");
    let history = lab.program(3).run(&["history", &group.text, "--json"]).exit(0).json();
    let change = history["changes"][0]["id"].as_str().unwrap();
    lab.program(3).run(&["rollback", &group.text, "--to", change, "--settle", "1"]).exit(0);
    assert_eq!((group.specs(), group.tasks()[0].len()), (vec![replicas(7)], 7));
    scale("0", &[]).exit(0);
    // The engine removes a stopped task from its list a moment later.
    let mut left = lab.engine(1).list("tasks", &[("service", &service)]);
    left.retain(|task| task["Status"]["State"] != "shutdown");
    assert!(left.is_empty(), "the change ends only once they have stopped: {left:?}");
    assert_eq!(scale("start", &[]).exit(0).json()["outcome"], "done");
    assert_eq!((group.specs(), group.tasks()[0].len()), (vec![replicas(7)], 7));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn not_during_a_paused_rollout() {
    let lab = Lab::get();
    let (good, bad) = (lab.push("it/scaling/app:1", "sleep", &[]), lab.push("it/scaling/app:2", "exit:3", &[]));
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = part(name, "app", &good.text, 3);
        spec["TaskTemplate"]["RestartPolicy"] = json!({"Condition": "any", "Delay": 2_000_000_000_u64});
        vec![spec]
    });
    group.wait_until_up();
    let (engine, service) = (lab.engine(1), &group.services[0]);
    engine.set_image(service, &bad.text);
    wait_for("its rollout to pause", 60, || {
        (engine.get(&format!("/services/{service}"))["UpdateStatus"]["State"] == "paused").then_some(())
    });
    let before = group.specs();
    for count in [1, 5] {
        let refused = lab.program(1).run(&["scale", &format!("{service}={count}"), "--ack"]).exit(1);
        assert!(refused.out.contains("the rollout is paused"), "{}", refused.out);
    }
    assert_eq!(group.specs(), before);
    // The rollback ends the paused rollout, after which the service can be scaled.
    lab.program(1).run(&["rollback", service, "--to", &good.text, "--ack", "--settle", "1"]).exit(0);
    wait_for("the rollout to end", 60, || {
        let said = lab.program(1).run(&["scale", &format!("{service}=4"), "--settle", "1"]);
        (said.code == Some(0)).then_some(())
    });
    assert_eq!(group.tasks()[0].len(), 4);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_database_instance_stops_and_starts_and_never_has_two_tasks() {
    let lab = Lab::get();
    let image = lab.push("it/scaling/pg:1", "sleep", &[]);
    let group = Group::new(&lab, "database", |name| vec![instance(&lab, name, "n1", 2, &image.text)]);
    group.wait_until_up();
    let (service, before) = (&group.services[0], group.specs());
    let scale = |count: &str| lab.program(1).run(&["scale", &format!("{service}={count}"), "--ack", "--settle", "1"]);
    assert!(scale("2").exit(1).has("two database servers on one data directory corrupt the data"));
    scale("0").exit(0);
    assert!(group.tasks()[0].is_empty());
    scale("start").exit(0);
    assert_eq!((group.specs(), group.tasks()[0].len()), (before, 1));
}
