//! Tests that the commands, the report, the console and the plans all agree on the cause.

use super::erring::{DEFECT, DOCS, JOB};
use super::*;
use crate::scripts::keys::Desk;

async fn rolled_back_by(operator: &Operator, words: &[&str]) -> Vec<String> {
    let plan = operator.run(&[&["rollback", "--dry-run"], words].concat()).await;
    let rows = plan.out.lines().filter_map(|line| line.strip_prefix("  ~ ")?.split(" · ").next());
    rows.flat_map(|names| names.split(", ")).map(str::to_owned).collect()
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_a_stack_takes_what_is_blamed_for_errors_however_late() {
    let mut incident = Incident::after_release(JOB, 600).await;
    incident.release(ALSO_GOOD, DEFECT, None);
    pass(180).await;
    incident.deploy(API, GOOD);
    let operator = incident.swarm.at("node-1");
    for late in [120, 3600, 25 * 3600] {
        pass(late).await;
        assert!(incident.advice().await[1].starts_with("pinnace rollback shop_docs"));
        assert_eq!(rolled_back_by(&operator, &["shop"]).await, [DOCS], "after {late} s");
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_deploy_goes_back_whole_and_alone_whoever_logs_errors() {
    for (pause, expected) in [(0, &[API, DOCS][..]), (1800, &[API])] {
        let mut incident = Incident::after_release(JOB, 600).await;
        incident.release(ALSO_GOOD, DEFECT, None);
        pass(pause).await;
        incident.deploy(API, GOOD);
        pass(120).await;
        let mut planned = rolled_back_by(&incident.swarm.at("node-1"), &["shop", "--last-deploy"]).await;
        planned.sort();
        assert_eq!(planned, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_hotfix_that_did_not_help_clears_no_deploy() {
    let mut incident = Incident::after_release(JOB, 600).await;
    incident.release(ALSO_GOOD, DEFECT, None);
    pass(120).await;
    incident.release(DEAF, DEFECT, None);
    pass(120).await;
    let [cause, _] = incident.advice().await;
    assert!(cause.starts_with("likely: the deploy from 1.0.1 to 1.0.2"), "{cause}");
    let said = incident.follow_advice().await.exit(0);
    assert!(said.has("the rollback skips 1.0.2, which kept logging errors"), "{said:#?}");
    assert_eq!(incident.advice().await, ["", ""]);
}

#[tokio::test(start_paused = true)]
async fn a_deploy_of_a_neighbour_is_a_fact_however_close_it_is_to_the_errors() {
    for before in [10, 500] {
        let mut incident = Incident::of(SHOP);
        incident.release(GOOD, JOB, Some((900, DEFECT)));
        pass(900 - before).await;
        incident.deploy(API, GOOD);
        pass(before + 120).await;
        let [cause, command] = incident.advice().await;
        assert!(cause.starts_with("unknown.") && !cause.contains(API), "{cause}");
        assert!(command.starts_with("pinnace logs"), "{command}");
        assert!(incident.swarm.at("node-1").run(&["why", DOCS]).await.has("shop_api changed from 1.0.0 to 1.0.1"));
    }
}

#[tokio::test(start_paused = true)]
async fn one_bad_deploy_is_one_incident_with_one_step() {
    let mut incident = Incident::of(SHOP);
    let broken = [DOCS, "shop_files", WORKER];
    for service in broken {
        incident.deploy(service, CRASHING);
    }
    pass(40).await;
    let operator = incident.swarm.at("node-1");
    for (verb, times) in [("status", 1), ("why", 1), ("report", 1)] {
        let said = operator.run(&[verb, "shop"]).await;
        let counts = ["pinnace rollback", "pinnace rollback stack/shop"].map(|step| said.out.matches(step).count());
        assert_eq!(counts, [times; 2], "{said:#?}");
    }
    assert_eq!(rolled_back_by(&operator, &["stack/shop"]).await, broken);

    let said = operator.run(&["rollback", "stack/shop"]).await.exit(0);
    assert!(!said.has("one at a time"), "{said:#?}");
    let handover = operator.run(&["report", "shop"]).await;
    assert!(handover.has(&format!("replaced {CRASHING}")), "{handover:#?}");
}

#[tokio::test(start_paused = true)]
async fn victims_stand_below_the_service_that_is_blamed() {
    let incident = Incident::deaf_redis().await;
    let operator = incident.swarm.at("node-1");
    for verb in ["status", "report"] {
        let said = operator.run(&[verb]).await;
        assert!(said.out.matches("pinnace rollback").count() == 1 && said.has("affects"), "{said:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn both_lists_of_images_start_on_the_target() {
    let mut incident = Incident::of(SHOP);
    incident.deploy(DOCS, CRASHING);
    pass(600).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
    desk.wait("the target", 30, |text| text.contains("back to 1.0.0")).await;
    for key in ["I", "B"] {
        desk.press(key);
        let is_chosen = |line: &str| line.contains("▌1.0.0") && line.contains(['●', '?']);
        desk.wait("the cursor on it", 30, |text| text.lines().any(is_chosen)).await;
        desk.press("esc");
    }
}

#[tokio::test(start_paused = true)]
async fn the_service_whose_errors_are_its_own_is_listed_first() {
    let mut incident = Incident::after_release(r#"10.0.1.4 - - "POST /checkout HTTP/1.1" 200 30"#, 600).await;
    incident.release(ALSO_GOOD, r#"10.0.1.4 - - "POST /checkout HTTP/1.1" 500 30"#, None);
    let passed_on = r#"SIM_LOGS=10.0.1.4 - - "POST /api/checkout HTTP/1.1" 502 30"#;
    incident.edit_container(API, &json!({ "Env": [passed_on, "DOCS_URL=http://docs"] }));
    pass(60).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
    desk.wait("the blame", 30, |text| text.contains("because of shop_docs")).await;
    let text = desk.text();
    assert!(text.find("✖ docs").zip(text.find("✖ api")).is_some_and(|(docs, api)| docs < api), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_was_taken_back_is_blamed_with_its_variable_after_many_crashes() {
    let mut incident = Incident::of(SHOP);
    let (_, image) = incident.swarm.image(&format!("app:{GOOD}"));
    let operator = incident.swarm.at("node-1");
    operator.run(&["releases", "enable"]).await.exit(0);
    incident.edit_container(DOCS, &json!({ "Image": image, "Env": ["SIM_BEHAVIOUR=exit:1"] }));
    pass(120).await;
    operator.run(&["rollback", DOCS, "--ack"]).await.exit(0);
    let found = diagnosis_in(&operator.run(&["why", DOCS, "--json"]).await, DOCS);
    assert!(found["suspects"][0]["text"].as_str().unwrap().contains("SIM_BEHAVIOUR"), "{found}");
}

#[tokio::test(start_paused = true)]
async fn a_stack_is_stopped_and_started_by_its_name() {
    let incident = Incident::of(SHOP);
    let operator = incident.swarm.at("node-1");
    for (count, running) in [("blog=0", [0, 0]), ("blog=start", [1, 3])] {
        operator.run(&["scale", count, "--ack"]).await.exit(0);
        let status = operator.run(&["status", "blog", "--json"]).await.json();
        assert_eq!([0, 1].map(|at| status["services"][at]["running"].as_u64().unwrap()), running);
    }
    operator.run(&["scale", "blog=2"]).await.exit(2);
}

#[tokio::test(start_paused = true)]
async fn a_cause_and_its_step_do_not_expire() {
    let incident = Incident::deaf_redis().await;
    let operator = incident.swarm.at("node-1");
    pass(2 * 3600).await;
    let found = diagnosis(&operator, WORKER).await;
    assert_eq!(first_suspect(&found), ["service", REDIS], "{found}");
    operator.run(&["rollback", REDIS]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_change_is_cleared_if_the_crashes_cannot_have_gone_on_since() {
    let mut incident = Incident::of(SHOP);
    incident.scale(WEB, 0);
    incident.scale(API, 0);
    incident.scale(WORKER, 1);
    incident
        .edit_container(WORKER, &json!({ "Env": ["REDIS_URL=redis://redis:6379", "QUEUE_URL=redis://redis:6380"] }));
    incident.edit_container(REDIS, &json!({ "Env": ["PORT=6379"] }));
    pass(2 * 86_400).await;
    incident.deploy(REDIS, GOOD);
    pass(3 * 3600).await;
    // Without any change to its spec, the worker starts to use a port that nothing listens on.
    incident.swarm.sim.with(|world| world.dependencies.get_mut(WORKER).unwrap().variable = "QUEUE_URL".to_owned());
    incident.deploy("blog_site", GOOD);
    pass(600).await;
    let found = diagnosis(&incident.swarm.at("node-1"), WORKER).await;
    assert!(found["last_words"].as_str().unwrap().contains("6380"), "{found}");
    assert_eq!(first_suspect(&found), ["unknown", ""], "{found}");
}

#[tokio::test(start_paused = true)]
async fn the_cursor_starts_on_the_head_of_the_incident() {
    let incident = Incident::deaf_redis().await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
    let is_on = |text: &str, row: &str| text.lines().any(|line| line.contains('▌') && line.contains(row));
    desk.wait("the cursor on the server", 30, |text| is_on(text, " redis ")).await;

    let mut incident = Incident::of(SHOP);
    for service in [DOCS, "shop_files", WORKER] {
        incident.deploy(service, CRASHING);
    }
    pass(40).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
    desk.wait("the cursor on the stack", 30, |text| is_on(text, "3 services failing since the same deploy")).await;
    desk.press("R");
    desk.wait("its plan", 30, |text| text.contains("Roll back 3 services of shop")).await;
}

#[tokio::test(start_paused = true)]
async fn a_server_that_is_blamed_for_the_errors_of_a_client_heads_their_incident() {
    let mut incident = Incident::of(SHOP);
    incident.scale(API, 0);
    incident.scale(WORKER, 0);
    incident.scale(WEB, 0);
    incident.release(GOOD, JOB, Some((900, "2026-01-01 10:00:00 ERROR redis refused the connection")));
    pass(890).await;
    incident.edit_task(REDIS, &json!({ "Resources": { "Limits": { "MemoryBytes": 128 << 20 } } }));
    pass(3600).await;
    let operator = incident.swarm.at("node-1");
    let status = operator.run(&["status", "shop"]).await;
    assert!(status.has("shop_redis: likely breaks shop_docs") && status.has("affects"), "{status:#?}");
    assert_eq!(status.out.matches("pinnace rollback").count(), 1, "{status:#?}");
    assert!(status.has("shop_redis changed its resources (memory 256 MiB → 128 MiB)"), "{status:#?}");
    assert_eq!(rolled_back_by(&operator, &["shop"]).await, [REDIS]);
    operator.run(&["why", "shop"]).await.exit(0);
    let own = operator.run(&["rollback", DOCS, "--dry-run"]).await;
    assert!(own.has("likely because of shop_redis") && own.has("pinnace rollback shop_redis"), "{own:#?}");
    assert!(operator.run(&["report", "--logs"]).await.has("likely breaks shop_docs. This affects shop_docs"));
}

#[tokio::test(start_paused = true)]
async fn calls_that_all_fail_on_one_node_are_said_to() {
    for (nodes, is_said) in [(1, true), (2, false)] {
        let mut incident = Incident::of(SHOP);
        let (_, tasks) = incident.swarm.ask("node-1", http::Method::GET, "/tasks", &[]).await;
        let workers = incident.swarm.sim.with(|world| world.find_service(WORKER).unwrap().id.to_string());
        let tasks: Vec<Value> = serde_json::from_str(&tasks).unwrap();
        let called = tasks.iter().filter(|task| task["ServiceID"] == workers && task["DesiredState"] == "running");
        let variables = called.take(nodes).enumerate().map(|(nth, task)| {
            let address = task["NetworksAttachments"][0]["Addresses"][0].as_str().unwrap().split('/').next().unwrap();
            format!("SIM_LOGS_EVERY_{nth}=1000 2026-01-01 10:00:00 ERROR connect ETIMEDOUT {address}:8080")
        });
        incident.edit_container(DOCS, &json!({ "Env": variables.collect::<Vec<_>>() }));
        pass(60).await;
        let said = incident.swarm.at("node-1").run(&["why", DOCS]).await;
        assert_eq!(said.has("but not to the tasks on node-"), is_said, "{said:#?}");
        assert!(said.has("ETIMEDOUT"), "{said:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_removed_stack_leaves_no_pins_behind() {
    let incident = Incident::of(SHOP);
    let operator = incident.swarm.at("node-1");
    let names = ["blog_redis", "blog_site"];
    let specs = names.map(|name| incident.swarm.sim.with(|world| world.find_service(name).unwrap().spec.value.clone()));
    operator.run(&["apply", "blog", "--pin", &format!("site={HUB}/app:{GOOD}")]).await.exit(0);
    for (removed, has_pin) in [(1..2, true), (0..2, false)] {
        pass(60).await;
        for at in removed {
            incident.swarm.sim.with(|world| world.remove_service(names[at])).unwrap();
            incident.swarm.sim.with(|world| world.create_service(&specs[at], None)).unwrap();
        }
        pass(60).await;
        for words in [&["pins", "blog"][..], &["status", "blog", "--json"]] {
            let said = operator.run(words).await;
            assert_eq!(said.has(GOOD), has_pin, "{said:#?}");
        }
    }
    operator.run(&["apply", "blog", "--pin", &format!("redis={HUB}/app:{ALSO_GOOD}")]).await.exit(0);
    assert!(!operator.run(&["pins", "blog"]).await.has(GOOD));
}

#[tokio::test(start_paused = true)]
async fn a_removed_service_of_another_stack_is_not_blamed_for_its_short_name() {
    let incident = Incident::of(SHOP);
    for name in [REDIS, "blog_redis"] {
        incident.swarm.sim.with(|world| world.remove_service(name)).unwrap();
        pass(5).await;
    }
    pass(10).await;
    let found = diagnosis(&incident.swarm.at("node-1"), WORKER).await;
    assert_eq!(first_suspect(&found), ["service", REDIS], "{found:#}");
    assert!(!found.to_string().contains("blog_redis"), "{found:#}");
}
