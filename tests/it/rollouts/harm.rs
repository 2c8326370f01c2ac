//! Plans that would do harm on a real swarm, and the safe alternatives that their hints suggest.

use super::*;
use crate::lab::part;

/// A stand-in for a database server. The script creates a file in the data directory, logs how many servers have a file
/// there, and runs until it is stopped.
const SERVER: &str = r#"cd /var/lib/postgresql/data; trap "rm $(hostname); exit 0" TERM; touch $(hostname);
    echo servers=$(ls | wc -l); sleep 999 & wait"#;

/// Returns the log line with the highest number of servers that used the data directory at once, such as `servers=2`.
fn most_servers(lab: &Lab, service: &str) -> String {
    docker(lab, &["service", "logs", "--raw", service]).lines().max().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_start_first_database_gets_one_server_at_a_time() {
    let lab = Lab::get();
    let [old, new] = ["16.3", "16.4"].map(|tag| lab.push(&format!("it/harm/postgres:{tag}"), "sleep", &[]));
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = part(name, "db", &old.pinned(), 1);
        spec["UpdateConfig"] = json!({"Parallelism": 1, "Monitor": 1_000_000_000, "Order": "start-first"});
        spec["TaskTemplate"]["Placement"] = json!({"Constraints": ["node.hostname==node-1"]});
        let container = &mut spec["TaskTemplate"]["ContainerSpec"];
        container["Command"] = json!(["sh", "-c", SERVER]);
        container["StopSignal"] = json!("SIGTERM");
        let source = format!("{name}-{{{{.Task.Slot}}}}");
        container["Mounts"] = json!([{"Type": "volume", "Source": source, "Target": "/var/lib/postgresql/data"}]);
        vec![spec]
    });
    group.wait_until_up();
    let (program, service, pin) = (lab.program(1), &group.services[0], format!("db={}", new.text));
    let apply = ["apply", &group.name, "--pin", &pin, "--settle", "1", "--ack"];
    assert!(program.run(&apply).exit(1).out.contains("error database-start-first"));
    program.run(&[&apply[..], &["--stop-first"]].concat()).exit(0);
    program.run(&["rollback", &group.name, "--to", &old.text, "--settle", "1", "--ack"]).exit(0);
    assert_eq!(most_servers(&lab, service), "servers=1");
    // Show what the error prevents. With start-first, the new task has the same slot as the old task, and therefore the
    // same volume.
    docker(&lab, &["service", "update", "--detach", "--force", "--update-order", "start-first", service]);
    wait_for("two servers", 60, || (most_servers(&lab, service) == "servers=2").then_some(()));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn docker_waits_only_a_minute_for_a_database_to_stop() {
    let lab = Lab::get();
    let image = lab.push("it/slow-stop/postgres:16.3", "sleep", &[]);
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = part(name, "db", &image.pinned(), 1);
        spec["TaskTemplate"]["Placement"] = json!({"Constraints": ["node.hostname==node-1"]});
        let container = &mut spec["TaskTemplate"]["ContainerSpec"];
        // The first server does not stop until 20 s after a second server has started.
        let slow = "trap '[ -e seen ] && exit; until [ $(ls | wc -l) = 2 ]; do sleep 1; done; sleep 20; touch seen; exit' TERM";
        container["Command"] = json!(["sh", "-c", SERVER.replace(r#"trap "rm $(hostname); exit 0" TERM"#, slow)]);
        container["StopSignal"] = json!("SIGTERM");
        container["StopGracePeriod"] = json!(300_000_000_000_u64);
        container["Mounts"] = json!([{"Type": "volume", "Source": name, "Target": "/var/lib/postgresql/data"}]);
        vec![spec]
    });
    group.wait_until_up();
    let (program, service) = (lab.program(1), &group.services[0]);
    assert!(program.run(&["restart", service]).exit(3).has("warning database-slow-stop"));
    let said = program.run(&["restart", service, "--ack", "--settle", "0"]).exit(0);
    assert!(said.has("the new server started while the old one still ran"), "{said:?}");
    let states = docker(&lab, &["service", "ps", "--format", "{{.CurrentState}}", service]);
    assert_eq!((states.matches("Running").count(), most_servers(&lab, service).as_str()), (1, "servers=2"), "{states}");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_wrong_variable_is_undone_as_the_warning_says() {
    let lab = Lab::get();
    let [old, new] = ["1.0.0", "1.1.0"].map(|tag| lab.push(&format!("it/harm/app:{tag}"), "sleep", &[]));
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = part(name, "web", &old.pinned(), 2);
        spec["UpdateConfig"] = json!({"Parallelism": 1, "Delay": 3_000_000_000_u64, "Monitor": 3_000_000_000_u64});
        spec["TaskTemplate"]["ContainerSpec"]["Command"] = json!(["sh", "-c", r#"[ -z "$DB_URL" ] && exec /behave"#]);
        vec![crate::lab::for_any_docker(spec)]
    });
    group.wait_until_up();
    let (program, service) = (lab.program(2), &group.services[0]);
    program.run(&["apply", &group.name, "--pin", &format!("web={}", new.text), "--settle", "1"]).exit(0);
    wait_for("the end of the rollout", 60, || (state(&lab, &group) == "completed").then_some(()));
    let good = group.specs();
    docker(&lab, &["service", "update", "--detach", "--env-add", "DB_URL=hunter2", service]);
    wait_for("the rollout to be paused", 60, || (state(&lab, &group) == "paused").then_some(()));
    let said = program.run(&["rollback", &group.name, "--to", &old.text]).exit(3);
    assert!(said.out.contains("environment (DB_URL) changed") && !said.out.contains("hunter2"), "{}", said.out);
    assert!(said.out.contains(&format!("`pinnace rollback {service}`")), "{}", said.out);
    // pinnace may either use Docker's own rollback or post the earlier spec. Which is faster depends on how many tasks
    // have failed by this point.
    let said = program.run(&["rollback", service, "--settle", "1", "--verbose"]).exit(0);
    group.wait_until_up();
    assert_eq!(group.specs(), good, "{}", said.out);
    let tasks = lab.engine(1).list("tasks", &[("service", service), ("desired-state", "running")]);
    assert!(tasks.iter().all(|task| !task["Spec"].to_string().contains("DB_URL=")), "{tasks:#?}");
    assert_eq!(lab.engine(1).image(service), new.pinned());
}
