//! Tests of clusters of any kind that describe themselves with the labels `pinnace.ready` and `pinnace.step-down`.

use super::*;
use crate::support::sample;

const NAMES: [&str; 3] = ["kv_a", "kv_b", "kv_c"];
const PASSWORD: &str = "S3CRET-MARK";

/// Starts three members on separate nodes. An operator at `node-1` reaches one member by exec, and the other two
/// through helper jobs.
fn cluster(ready: &str, step_down: &str) -> Swarm {
    let mut text = format!("network = ['kv_net']\n{}", nodes_and_registry(4));
    for (tag, behaviour) in [("1", "run"), ("2", "run"), ("deaf", "no-stream"), ("leaves", "works-for:9")] {
        let _ = writeln!(text, "[[image]]\nref = '{HUB}/etcd:{tag}'\nbehaviour = '{behaviour}'");
    }
    for (node, name) in (1..).zip(NAMES) {
        let _ = writeln!(
            text,
            "[[service]]\nname = '{name}'\nstack = 'kv'\nimage = '{HUB}/etcd:1'\npinned = true\non_node = 'node-{node}'\n\
            labels = {{ 'pinnace.ready' = '{ready} # {PASSWORD}', 'pinnace.step-down' = '{step_down} # {PASSWORD}' }}\n\
            spec.TaskTemplate.Networks = [{{ Target = 'kv_net' }}]\nspec.TaskTemplate.ContainerSpec.Env = ['OWN=1']\n{}",
            volume("/var/lib/etcd")
        );
    }
    Swarm::of(&text)
}

fn usual() -> Swarm {
    cluster("sim-ready majority", "sim-step-down")
}

async fn update(operator: &Operator, tag: &str, options: &[&str]) -> Said {
    let pins = NAMES.map(|name| format!("--pin={name}={HUB}/etcd:{tag}"));
    operator.run(&[&["apply", "kv", &pins[0], &pins[1], &pins[2], "--stuck", "30"], options].concat()).await
}

fn builds(swarm: &Swarm) -> [String; 3] {
    let image = |name| swarm.sim.with(|world| world.find_service(name).unwrap().spec.image.clone());
    NAMES.map(|name| image(name).split('@').next().unwrap().rsplit(':').next().unwrap().to_owned())
}

async fn give(swarm: &Swarm, names: &[&str], tag: &str) {
    let image = swarm.image(&format!("etcd:{tag}")).1;
    for name in names {
        meddle(swarm, name, |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image));
    }
    pass(60).await;
}

fn stepped_down(swarm: &Swarm) -> Vec<String> {
    swarm.sim.with(|world| world.stepped_down.clone())
}

#[tokio::test(start_paused = true)]
async fn a_good_update_needs_no_acknowledgement_and_stores_no_command() {
    use base64::Engine as _;
    let swarm = usual();
    let operator = swarm.at("node-1");
    let said = update(&operator, "2", &[]).await.exit(0);
    for text in [
        "the other members of a, b, c must pass `pinnace.ready`",
        "its `pinnace.step-down` command runs",
        "`pinnace.ready` passed",
    ] {
        says(&said, text);
    }
    assert_eq!(
        (builds(&swarm), stepped_down(&swarm), jobs(&swarm).await),
        (["2"; 3].map(String::from), NAMES.map(String::from).into(), 0)
    );

    let bodies = |path: &str| -> Vec<Value> {
        let calls = operator.writes().into_iter().filter(|call| call.path.contains(path));
        calls.filter_map(|call| serde_json::from_str(&call.body).ok()).collect()
    };
    for config in bodies("/configs") {
        let data =
            base64::engine::general_purpose::STANDARD.decode(config["Data"].as_str().unwrap_or_default()).unwrap();
        assert!(!format!("{config}{}{}", String::from_utf8_lossy(&data), said.out).contains(PASSWORD));
    }
    let job = bodies("/services/create").pop().unwrap()["TaskTemplate"].take();
    let variables = job["ContainerSpec"]["Env"].to_string();
    assert!(variables.contains("OWN=1") && variables.contains("PINNACE_MEMBER=10."), "{job}");
    assert!(job["Networks"][0].is_object() && job["ContainerSpec"]["Mounts"].is_null(), "{job}");
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_asks_to_go_last_steps_down_after_the_others_have_restarted() {
    for (leader, order) in [("kv_a", ["kv_b", "kv_c", "kv_a"]), ("kv_b", ["kv_a", "kv_c", "kv_b"]), ("kv_c", NAMES)] {
        let swarm = cluster("sim-ready majority", &format!("sim-step-down {leader}"));
        update(&swarm.at("node-1"), "2", &[]).await.exit(0);
        assert_eq!(
            (builds(&swarm), stepped_down(&swarm)),
            (["2"; 3].map(String::from), order.map(String::from).into())
        );
    }
}

#[tokio::test(start_paused = true)]
async fn members_that_all_ask_to_go_last_end_the_change() {
    let swarm = cluster("sim-ready majority", "exit 75");
    says(&update(&swarm.at("node-1"), "2", &[]).await.exit(1), "exits with 75");
    assert_eq!(builds(&swarm), ["1"; 3]);
}

/// Returns the spec of the first job that ran the step-down command.
fn step_down_job(operator: &Operator) -> Value {
    let is_it = |call: &Call| call.path.contains("/services/create") && call.body.contains("sim-step-down");
    serde_json::from_str(&operator.writes().into_iter().find(is_it).unwrap().body).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_step_down_runs_once_under_a_manager_that_leads_again() {
    let swarm = usual();
    for node in ["node-2", "node-1"] {
        swarm.sim.with(|world| world.elect(node)).unwrap();
    }
    let operator = swarm.at("node-1");
    operator.run(&["restart", "kv_b"]).await.exit(0);
    assert_eq!(stepped_down(&swarm), ["kv_b"]);

    let mut control = step_down_job(&operator);
    control["Mode"] = json!({ "ReplicatedJob": {} });
    let id = swarm.sim.with(|world| world.create_service(&control, None)).unwrap();
    pass(30).await;
    assert_eq!(swarm.sim.with(|world| world.tasks_of(&id).count()), 2, "in a job mode it runs twice");
}

/// Both modes are tested, because older versions of pinnace create helper jobs in a job mode.
#[tokio::test(start_paused = true)]
async fn a_job_that_is_left_running_is_hidden_and_repaired_in_either_mode() {
    use pinnace_engine::docker::TaskFilter;
    for mode in [json!({ "Replicated": { "Replicas": 1 } }), json!({ "ReplicatedJob": {} })] {
        let swarm = usual();
        let operator = swarm.at("node-1");
        operator.run(&["restart", "kv_b"]).await.exit(0);
        let mut left = step_down_job(&operator);
        left["Mode"] = mode;
        left["TaskTemplate"]["ContainerSpec"]["Command"] = json!([]);
        let id = swarm.sim.with(|world| world.create_service(&left, None)).unwrap().to_string();
        pass(30).await;

        let name = left["Name"].as_str().unwrap();
        for verb in [&["status"][..], &["tasks"], &["history"], &["node", "drain", "node-2", "--dry-run"]] {
            let said = operator.run(verb).await;
            assert!(said.has("kv") && !said.has(name) && !said.has(&id), "{said:?}");
        }
        assert_eq!(operator.given.cluster.docker.tasks(TaskFilter::Running).await.unwrap().len(), NAMES.len());
        says(&operator.run(&["journal", "check"]).await, name);
        operator.run(&["journal", "repair", "--yes"]).await.exit(0);
        assert_eq!(jobs(&swarm).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_down_whose_node_is_drained_is_not_repeated() {
    let swarm = usual();
    let operator = swarm.at("node-1");
    let drain = async {
        while stepped_down(&swarm).is_empty() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        swarm.fault(swarm_sim::Fault::Node { name: "node-2".into(), to: "drain".into() });
    };
    let (said, ()) = tokio::join!(operator.run(&["restart", "kv_b", "--stuck", "30"]), drain);
    says(&said, "its node was drained");
    assert_eq!((stepped_down(&swarm).len(), jobs(&swarm).await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_label_that_evicts_a_member_has_the_gates_of_a_drain() {
    let swarm = usual();
    for name in NAMES {
        meddle(&swarm, name, |spec| {
            spec["TaskTemplate"]["Placement"]["Constraints"].as_array_mut().unwrap().push(json!("node.labels.kv!=no"));
        });
    }
    pass(60).await;
    let operator = swarm.at("node-1");
    operator.run(&["node", "label", "node-2", "kv=no", "--ack"]).await.exit(0);
    assert_eq!(stepped_down(&swarm), ["kv_b"]);
    let second = operator.run(&["node", "label", "node-3", "kv=no", "--ack"]).await;
    says(&second, "the cluster would be degraded");
    says(&second, "no majority");
    assert_eq!(swarm.tasks(&NAMES).await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_build_that_does_not_join_or_does_not_stay_reaches_one_member() {
    let options: [&[&str]; 3] = [&[], &["--on-failure", "continue"], &["--allow", "cluster-not-whole"]];
    for (options, tag) in sample::pairs(options, ["deaf", "leaves"], 3) {
        let swarm = usual();
        let operator = swarm.at("node-1");
        says(&update(&operator, tag, options).await.exit(1), "`pinnace.ready` of a exits with 1");
        assert_eq!((updated(&operator), builds(&swarm)), (vec!["kv_a".to_owned(); 2], ["1"; 3].map(String::from)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_member_that_fails_after_its_gate_stops_the_change() {
    let swarm = usual();
    let operator = swarm.at("node-1");
    says(&update(&operator, "leaves", &["--settle", "0"]).await.exit(1), "became unhealthy after it was ready");
    assert!(!updated(&operator).contains(&"kv_c".to_owned()), "{:?}", updated(&operator));
    assert_eq!(builds(&swarm), ["1"; 3]);
}

#[tokio::test(start_paused = true)]
async fn a_member_outside_the_plan_has_to_pass_for_every_verb() {
    let swarm = cluster("sim-ready", "sim-step-down");
    give(&swarm, &["kv_c"], "deaf").await;
    let operator = swarm.at("node-1");
    for verb in [&["restart", "kv_a"][..], &["scale", "kv_b=0"], &["node", "drain", "node-2"]] {
        says(&operator.run(&[verb, &["--ack"]].concat()).await.exit(1), "`pinnace.ready` of c exits with 1");
    }
    assert!(updated(&operator).is_empty() && stepped_down(&swarm).is_empty());
    operator.run(&["scale", "kv_b=0", "--allow", "cluster-not-whole"]).await.exit(0);
    says(&operator.run(&["restart", "kv_a", "--ack"]).await.exit(1), "of b has no task to run in");
    says(&operator.run(&["scale", "kv_a=0", "--ack"]).await.exit(1), "error cluster-not-whole");
    // The broken member can still be fixed, even though another member is down.
    operator.run(&["apply", "kv", &format!("--pin=c={HUB}/etcd:2"), "--ack"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_member_that_cannot_be_asked_is_neither_ready_nor_broken() {
    let operator = cluster("no-such-program", "sim-step-down").at("node-1");
    says(&update(&operator, "2", &[]).await.exit(1), "cannot be started (exit code 127)");
    assert!(updated(&operator).is_empty());
    // The failed attempt never ran the image, so the retry has no warning about the image.
    update(&operator, "2", &["--allow", "cluster-not-whole"]).await.exit(0);

    let operator = usual().filtered("node-1", |call| call.path.contains("/services/create").then_some((403, "{}")));
    says(&update(&operator, "2", &["--no-pull-first"]).await.exit(1), "`pinnace.ready` of b cannot be run");
    assert!(updated(&operator).is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_job_does_not_quote_its_command() {
    let swarm = usual();
    for name in NAMES {
        meddle(&swarm, name, |spec| {
            spec["Labels"]["pinnace.ready"] = json!(format!(r#"["/nonexistent -a {PASSWORD}"]"#));
        });
    }
    let said = swarm.at("node-1").run(&["restart", "kv_a"]).await.exit(1);
    assert!(said.has("of b cannot be run") && !said.has(PASSWORD), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_step_down_that_fails_keeps_a_working_member() {
    let swarm = cluster("sim-ready", "exit 3");
    let operator = swarm.at("node-1");
    says(&operator.run(&["restart", "kv_b"]).await.exit(1), "`pinnace.step-down` of b exits with 3");
    assert!(updated(&operator).is_empty());
    operator.run(&["restart", "kv_b", "--allow", "cluster-not-whole"]).await.exit(0);
    give(&swarm, &["kv_b"], "deaf").await;
    operator.run(&["apply", "kv", &format!("--pin=b={HUB}/etcd:2")]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn no_guard_blocks_a_repair() {
    // The failing member is updated first.
    let swarm = usual();
    give(&swarm, &["kv_c"], "deaf").await;
    let operator = swarm.at("node-1");
    update(&operator, "2", &[]).await.exit(0);
    assert_eq!(updated(&operator), ["kv_c", "kv_a", "kv_b"]);

    // Without a majority, no member can pass the readiness check, whether in an update or a rollback.
    for is_rollback in [false, true] {
        let swarm = usual();
        give(&swarm, &NAMES, "deaf").await;
        let operator = swarm.at("node-1");
        let said = if is_rollback {
            operator.run(&["rollback", "kv"]).await
        } else {
            update(&operator, "1", &["--ack"]).await
        };
        says(&said.exit(0), "because no member is ready yet");
        assert_eq!(builds(&swarm), ["1"; 3]);
    }

    let swarm = usual();
    let operator = swarm.at("node-1");
    for count in [0, 1] {
        let counts = NAMES.map(|name| format!("{name}={count}"));
        let said = operator.run(&["scale", &counts[0], &counts[1], &counts[2], "--ack"]).await.exit(0);
        assert!(!said.has("pinnace.ready") && stepped_down(&swarm).is_empty(), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_with_another_bad_build_does_not_end_well() {
    let swarm = usual();
    give(&swarm, &NAMES, "leaves").await;
    let said = update(&swarm.at("node-1"), "deaf", &["--ack"]).await;
    assert!(said.code != Some(0) && said.has("not ready after"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let options = ["--settle", "0"];
    let operator = usual().at("node-1");
    update(&operator, "2", &options).await.exit(0);
    for (nth, at) in sample::moments(operator.writes().len(), 19) {
        let swarm = usual();
        assert_eq!(update(&super::kills::killed_at(&swarm, nth, at), "2", &options).await.code, None);
        let second = swarm.at("node-2");
        let said = match newest_change(&second, "kv").await {
            Some(_) => resume(&second, "kv", &["--continue"]).await,
            None => update(&second, "2", &options).await,
        };
        let ended = (said.code, builds(&swarm), jobs(&swarm).await);
        assert_eq!(ended, (Some(0), ["2"; 3].map(String::from), 0), "killed {at:?} write {nth}: {said:?}");
    }
}
