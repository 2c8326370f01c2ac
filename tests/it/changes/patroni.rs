//! Real PostgreSQL under Patroni, with a writer that counts acknowledged rows. A test that fails prints the members' logs.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::lab::{Group, Lab, Program, Running, name, wait_for};
use crate::support::proxy::{Act, Call, Proxy, When};

/// A stack that `tests/lab/patroni.py` manages.
struct Stack {
    name: String,
    /// The image reference of each build, by the build's name.
    images: Value,
    keeper: Option<Group>,
}

impl Stack {
    fn up(lab: &Lab, options: &[&str]) -> Self {
        let mut stack = Self { name: name("pg"), images: Value::Null, keeper: None };
        stack.images = stack.tool("up", &[options, &["--env", "LOOP_WAIT=3"]].concat());
        stack.keeper = Some(Group::keeping_network(lab, &format!("{}_net", stack.name)));
        stack
    }

    fn command(&self, verb: &str) -> Command {
        let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/patroni.py"));
        command.args([verb, &self.name]);
        command
    }

    fn tool(&self, verb: &str, options: &[&str]) -> Value {
        let done = self.command(verb).args(options).output().unwrap();
        assert!(done.status.success(), "{verb}: {}", String::from_utf8_lossy(&done.stderr));
        serde_json::from_slice(&done.stdout).unwrap()
    }

    fn apply(&self, program: &Program, build: &str) -> Running {
        let pins = [1, 2, 3].map(|member| format!("--pin=pg-{member}={}", self.images[build].as_str().unwrap()));
        let stuck = if build.starts_with("no-") { "25" } else { "120" };
        program.start(&["apply", &self.name, &pins[0], &pins[1], &pins[2], "--ack", "--stuck", stuck])
    }

    /// Stops the writer, and checks that no row was lost, that both replicas are streaming, and that the leader changed
    /// `leader_changes` times.
    #[track_caller]
    fn is_unharmed(&self, leader_changes: u64, context: &dyn std::fmt::Debug) {
        self.tool("whole", &[]);
        let counted = self.tool("count", &[]);
        assert!(counted["acknowledged"].as_u64() > Some(20), "{counted}");
        assert_eq!([&counted["lost"], &counted["leader_changes"]], [0, leader_changes], "{counted}: {context:#?}");
    }

    fn takes(&self, lab: &Lab, build: &str) {
        self.tool("write", &[]);
        let program = lab.program(1);
        let said = self.apply(&program, build).end().exit(0);
        self.is_unharmed(1, &said);
    }

    fn refuses(&self, lab: &Lab, build: &str) {
        self.tool("write", &[]);
        let (proxy, primary) = (Proxy::watching(&lab.socket(1)), self.tool("state", &[])["primary"].clone());
        let program = Program::new(&proxy.socket());
        let said = self.apply(&program, build).end();
        let writes = proxy.writes();
        let touched: Vec<&str> = writes.iter().filter_map(Call::service).collect();
        assert!(
            said.code == Some(1) && touched.len() == 2 && touched[0] == touched[1],
            "{touched:?}\n{}{}",
            said.out,
            said.err
        );
        assert!(said.has("log: "), "{said:#?}");
        assert_eq!(self.tool("state", &[])["primary"], primary);
        self.is_unharmed(0, &said);
    }
}

impl Drop for Stack {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let _ = self.command("logs").status();
        }
        self.keeper = None;
        let _ = self.command("down").output();
    }
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn a_good_build_loses_no_row() {
    let lab = Lab::get();
    Stack::up(&lab, &[]).takes(&lab, "v2");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_build_that_cannot_stream_touches_one_replica() {
    let lab = Lab::get();
    Stack::up(&lab, &[]).refuses(&lab, "no-stream");
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn each_first_primary_and_a_build_that_cannot_start() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &["--port", "18008"]);
    for (primary, build) in [("1", "v2"), ("2", "v1"), ("3", "v2")] {
        stack.tool("lead", &[primary]);
        stack.takes(&lab, build);
    }
    stack.refuses(&lab, "no-start");
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn patroni_4_by_jobs_with_a_password_and_no_health_check() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &["--patroni-4", "--away", "--password", "--no-health", "--env", "SYNCHRONOUS=true"]);
    stack.takes(&lab, "v2");
    stack.refuses(&lab, "no-stream");
    stack.refuses(&lab, "no-start");
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn a_build_that_dies_once_promoted_never_reaches_the_old_primary() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &[]);
    stack.tool("lead", &["1"]);
    let proxy = Proxy::watching(&lab.socket(1));
    let said = stack.apply(&Program::new(&proxy.socket()), "dies-promoted").end().exit(1);
    let writes = proxy.writes();
    let touched: Vec<&str> = writes.iter().filter_map(Call::service).collect();
    let members: std::collections::BTreeSet<_> = touched.iter().collect();
    assert!(said.has("failed as the primary") && (touched.len(), members.len()) == (4, 2), "{touched:?}\n{said:#?}");
    stack.tool("whole", &[]);
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn a_cluster_that_is_stopped_and_started_loses_no_row() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &[]);
    stack.tool("lead", &["3"]);
    stack.tool("write", &[]);
    let scale = |to: &str, more: &[&str]| {
        let counts = [1, 2, 3].map(|member| format!("{}_pg-{member}={to}", stack.name));
        lab.program(1).run(&[&["scale", &counts[0], &counts[1], &counts[2]], more].concat()).exit(0)
    };
    scale("0", &["--ack"]);
    let said = scale("start", &[]);
    stack.tool("whole", &[]);
    assert_eq!([&stack.tool("count", &[])["lost"], &stack.tool("state", &[])["primary"]], [0, 3], "{said:#?}");
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn a_db_node_of_pgedge_keeps_its_primary_if_the_server_cannot_start() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &["--pgedge"]);
    stack.tool("write", &[]);
    let (database, image) = (format!("{}-db", stack.name), stack.images["no-start"].as_str().unwrap());
    let said = lab.program(1).run(&["apply", &database, "--pin", image, "--ack", "--stuck", "25"]).exit(1);
    assert!(said.has("PostgreSQL is not running"), "{said:#?}");
    stack.is_unharmed(0, &said);
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn a_db_node_of_pgedge_is_rolled_back_with_its_former_primary_first() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &["--pgedge"]);
    stack.tool("lead", &["2"]);
    stack.tool("write", &[]);
    let (database, image) = (format!("{}-db", stack.name), stack.images["no-start"].as_str().unwrap());
    let program = lab.program(1);
    let is_down = |member: &str| {
        let status = program.run(&["status", &database, "--ask", "--json"]).json();
        let row = status["services"].as_array().unwrap().iter().find(|row| row["name"] == member).unwrap().clone();
        (row["running"] == 1 && row["database"]["text"] == "PostgreSQL is not running").then_some(())
    };
    // Break the primary last, so that it accepts writes while its replicas are down.
    for member in [1, 3, 2].map(|member| format!("{}_pg-{member}", stack.name)) {
        lab.engine(1).set_image(&member, image);
        wait_for("a healthy task without a server", 120, || is_down(&member));
    }
    let said = program.run(&["rollback", &database, "--ack"]).exit(0);
    stack.tool("whole", &[]);
    assert_eq!([&stack.tool("count", &[])["lost"], &stack.tool("state", &[])["primary"]], [0, 2], "{said:#?}");
}

#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn a_single_member_is_back_soon_if_it_cannot_start_and_is_waited_for_if_it_is_slow() {
    let lab = Lab::get();
    // This stack keeps Patroni's default of 10 s between attempts.
    let mut stack = Stack { name: name("pg"), images: Value::Null, keeper: None };
    stack.images = stack.tool("up", &["--pgedge", "--single"]);
    stack.keeper = Some(Group::keeping_network(&lab, &format!("{}_net", stack.name)));
    let (database, program) = (format!("{}-db", stack.name), lab.program(1));
    let apply =
        |build: &str| program.start(&["apply", &database, "--pin", stack.images[build].as_str().unwrap(), "--ack"]);

    let began = std::time::Instant::now();
    let rollback = apply("no-start");
    let is_up = || stack.tool("state", &[])["primary"] == 1;
    wait_for("the outage", 120, || (!is_up()).then_some(()));
    wait_for("the old server", 300, || is_up().then_some(()));
    let (outage, said) = (began.elapsed(), rollback.end().exit(1));
    println!("the member worked again after {outage:?}\n{}", said.out);
    assert!(said.has("attempts to start it have failed") && outage.as_secs() <= 75, "{outage:?}: {said:#?}");

    let began = std::time::Instant::now();
    let said = apply("slow-start").end().exit(0);
    assert!(began.elapsed().as_secs() >= 90 && is_up(), "{said:#?}");
}

/// Kills pinnace after each member's update, and after it has created the switchover job.
#[test]
#[ignore = "belongs to `tests/run patroni`"]
fn killed_at_each_step() {
    let lab = Lab::get();
    let stack = Stack::up(&lab, &["--away", "--no-health"]);
    for (step, build) in ["v2", "v1", "v2", "v1"].into_iter().enumerate() {
        let steps = std::sync::atomic::AtomicUsize::new(0);
        let proxy = Proxy::new(&lab.socket(1), move |call, when| {
            let is_step = when == When::After && (call.service().is_some() || call.body.contains(r#"\"until\":"#));
            if is_step && steps.fetch_add(1, std::sync::atomic::Ordering::SeqCst) == step {
                Act::Kill
            } else {
                Act::Pass
            }
        });
        stack.tool("write", &[]);
        let program = Program::new(&proxy.socket());
        let running = stack.apply(&program, build);
        proxy.may_kill(&running);
        assert_eq!(running.end().code, None, "step {step}");

        let history = lab.program(2).run(&["history", &stack.name, "--json"]).json();
        let change = history["changes"][0]["id"].as_str().unwrap();
        let said = lab.program(2).run(&["resume", change, "--continue"]).exit(0);
        stack.is_unharmed(1, &said);
        assert!(lab.engine(1).list("services", &[("name", &format!("pinnace-{change}"))]).is_empty());
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_stack_file_with_a_new_build_changes_the_leader_once() {
    let lab = Lab::get();
    let (stack, program) = (Stack::up(&lab, &[]), lab.program(1));
    let mut file: Value = serde_json::from_str(stack.images["file"].as_str().unwrap()).unwrap();
    for member in ["pg-1", "pg-2", "pg-3"] {
        file["services"][member]["image"] = stack.images["v2"].clone();
    }
    stack.tool("write", &[]);
    let said = program.run(&["deploy", &stack.name, "-f", &program.file(&file.to_string()), "--ack"]).exit(0);
    assert!(said.has("3 changed, 1 unchanged"), "{said:?}");
    stack.is_unharmed(1, &said);
}
