//! Recovery on a real swarm: finishing an update that Docker has paused, and renewing registry credentials.

use serde_json::{Value, json};

use super::without_registry::docker;
use crate::lab::{Group, Image, Lab, name, part, wait_for};

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn an_update_that_paused_for_a_late_push_is_finished() {
    let lab = Lab::get();
    let path = format!("it/{}", name("late"));
    let old = lab.push(&format!("{path}:1"), "sleep", &[]);
    let group = Group::new(&lab, "stack", |stack| vec![part(stack, "app", &old.text, 2)]);
    group.wait_until_up();
    let (engine, program, service) = (lab.engine(1), lab.program(1), group.services[0].as_str());
    let state = || engine.get(&format!("/services/{service}"))["UpdateStatus"]["State"].clone();

    let new = old.text.replace(&format!("{path}:1"), &format!("{path}:2"));
    engine.set_image(service, &new);
    wait_for("the pause", 60, || (state() == "paused").then_some(()));
    lab.push(&format!("{path}:2"), "sleep", &[]);
    let finish = format!("pinnace resume {service} --continue");
    wait_for("the advice to finish it", 90, || {
        let why = program.run(&["why", service, "--json"]).json();
        (why["services"][0]["next"]["command"] == finish).then_some(())
    });

    let spec = engine.spec(service);
    program.run(&["resume", service, "--continue", "--settle", "0"]).exit(0);
    let images: Vec<String> = engine.running(service).into_iter().map(|(_, image)| image).collect();
    assert_eq!((images, engine.spec(service)), (vec![new; 2], spec));
    assert_ne!(state(), Value::from("paused"));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_renewed_login_restarts_nothing_and_lets_another_node_pull() {
    let lab = Lab::get();
    let path = format!("{}/it/{}:1", lab.auth_registry, name("renewed"));
    let private = Image::push(&path, "sleep", &["--label", &format!("of={path}")]);
    let group = Group::new(&lab, "stack", |stack| {
        let mut spec = part(stack, "app", &lab.push("it/renewed:0", "sleep", &[]).text, 1);
        spec["TaskTemplate"]["Placement"] = json!({ "MaxReplicas": 1 });
        vec![spec]
    });
    group.wait_until_up();
    let (engine, program, service) = (lab.engine(1), lab.program(1), group.services[0].as_str());
    program.login(&lab.auth_registry, &lab.auth_user, &lab.auth_password);
    program.run(&["apply", service, "--pin", &private.text, "--settle", "0", "--ack"]).exit(0);

    let expired = lab.program(1);
    expired.login(&lab.auth_registry, "jo", "expired");
    expired.run(&["set", service, "--send-credentials"]).exit(1);
    let config = expired.home().join(".docker");
    docker(&lab, &format!("docker --config {} service update -d --with-registry-auth {service}", config.display()));
    let first = engine.running(service);
    program.run(&["scale", &format!("{service}=3"), "--on-failure", "stop", "--ack"]).exit(5);
    program.run(&["resume", service, "--keep"]);
    let renew = format!("pinnace set {service} --send-credentials");
    wait_for("the advice to renew the login", 60, || {
        let why = program.run(&["why", service, "--json"]).json();
        (why["services"][0]["next"]["command"] == renew).then_some(())
    });

    program.run(&["set", service, "--send-credentials", "--settle", "0"]).exit(0);
    assert_eq!(engine.running(service).len(), 3);
    assert!(engine.running(service).contains(&first[0]), "its first task was replaced");
}
