//! Tests of the diagnosis in command output, and of the rollbacks that the diagnosis suggests.

use super::*;

/// Returns the field `key` of each entry in a JSON array.
fn each<'a>(list: &'a Value, key: &str) -> Vec<&'a str> {
    list.as_array().unwrap().iter().map(|entry| entry[key].as_str().unwrap()).collect()
}

#[tokio::test(start_paused = true)]
async fn why_status_and_report_name_the_same_root() {
    let operator = Incident::deaf_redis().await.swarm.at("node-1");
    let status = operator.run(&["status", "--json"]).await;
    for victim in [API, WORKER, WEB] {
        for found in [diagnosis(&operator, victim).await, diagnosis_in(&status, victim)] {
            assert_eq!(first_suspect(&found), ["service", REDIS], "{found:#}");
            assert_eq!(found["suspects"][0]["is_certain"], false, "{found:#}");
        }
    }
    let root = diagnosis(&operator, REDIS).await;
    let mut victims: Vec<String> = serde_json::from_value(root["victims"].clone()).unwrap();
    victims.sort();
    assert_eq!(victims, [WEB, API, WORKER]);
    for verb in ["why", "status", "report"] {
        let said = operator.run(&[verb, WEB]).await;
        assert!(said.has(REDIS) && said.out.to_lowercase().contains("likely"), "{said:?}");
    }
    operator.run(&["why", "blog_redis"]).await.exit(0);
    operator.run(&["why", "node-1"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_the_stack_changes_only_the_root_and_all_recover() {
    let swarm = Incident::deaf_redis().await.swarm;
    let operator = swarm.at("node-1");
    let plan = operator.run(&["rollback", "shop", "--dry-run", "--json"]).await.json();
    assert_eq!(each(&plan["units"], "service"), [REDIS], "{plan:#}");
    assert!(each(&plan["findings"], "code").contains(&"likely-cause"), "{plan:#}");
    let before = swarm.spec(REDIS).await;
    operator.run(&["rollback", "shop"]).await;
    assert_eq!(swarm.spec(REDIS).await, before, "it looks healthy, so it needs an acknowledgement");
    operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    pass(180).await;
    for service in [REDIS, API, WORKER, WEB] {
        operator.run(&["why", service]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_a_victim_plans_only_it_and_names_the_root() {
    let operator = Incident::deaf_redis().await.swarm.at("node-1");
    let plan = operator.run(&["rollback", API, "--dry-run", "--json"]).await.json();
    assert_eq!(each(&plan["units"], "service"), [API], "{plan:#}");
    let finding = plan["findings"].as_array().unwrap().iter().find(|finding| finding["code"] == "other-cause");
    assert!(finding.is_some_and(|finding| finding.to_string().contains(REDIS)), "{plan:#}");
}

#[tokio::test(start_paused = true)]
async fn a_root_that_the_rollback_of_a_stack_cannot_mend_is_named() {
    let mut stopped = Incident::of(SHOP);
    stopped.scale(REDIS, 0);
    for (incident, stack) in [(Incident::deaf_redis().await, "front"), (stopped, "shop")] {
        let before = incident.swarm.specs(&[REDIS, API, WORKER, WEB]).await;
        let said = incident.swarm.at("node-1").run(&["rollback", stack, "--ack"]).await.exit(1);
        assert!(said.has(REDIS) || said.err.contains(REDIS), "{said:?}");
        assert_eq!(incident.swarm.specs(&[REDIS, API, WORKER, WEB]).await, before);
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_on_which_tasks_fail_has_a_diagnosis() {
    let operator = Incident::on_node_3("crashing").await.swarm.at("node-1");
    let why = operator.run(&["why", "node-3", "--json"]).await.exit(1).json();
    assert!(why["node"]["diagnosis"]["victims"].as_array().unwrap().contains(&json!("shop_agent")), "{why:#}");
    let status = operator.run(&["status", "--json"]).await.json();
    assert_eq!([0, 1, 2].map(|nth| status["nodes"][nth]["diagnosis"]["is_wrong"] == true), [false, false, true]);
}

#[tokio::test(start_paused = true)]
async fn an_error_of_the_engine_keeps_its_end_and_names_its_node() {
    let mut incident = Incident::on_node_3("full").await;
    incident.deploy("shop_files", GOOD);
    pass(30).await;
    for verb in ["why", "status", "report"] {
        let said = incident.swarm.at("node-1").run(&[verb, "shop_files"]).await;
        assert!(said.has("no space left on device") && said.has("node-3"), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn memory_is_certain_only_where_the_container_can_be_read() {
    let mut incident = Incident::of(SHOP);
    injection::Cause::LowerLimit.inject(&mut incident, "shop_files").await;
    pass(30).await;
    for (node, is_certain) in [("node-1", false), ("node-3", true)] {
        let found = diagnosis(&incident.swarm.at(node), "shop_files").await;
        assert_eq!(first_suspect(&found)[0], "memory", "{found:#}");
        assert_eq!(found["suspects"][0]["is_certain"], is_certain, "{found:#}");
        let said = incident.swarm.at(node).run(&["status", "shop_files"]).await;
        assert_eq!(said.has("possibly out of memory"), !is_certain, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_leak_is_the_fault_of_its_deploy_and_memory_comes_second() {
    let mut incident = Incident::of(SHOP);
    incident.deploy("shop_files", LEAKING);
    pass(260).await;
    let found = diagnosis(&incident.swarm.at("node-3"), "shop_files").await;
    assert!(each(&found["suspects"], "kind").starts_with(&["deploy", "memory"]), "{found:#}");
}

#[tokio::test(start_paused = true)]
async fn a_failed_change_says_what_its_task_said_last() {
    let swarm = Swarm::of(SHOP);
    let pin = format!("docs={HUB}/app:{CRASHING}");
    let said = swarm.at("node-1").run(&["apply", "shop", "--pin", &pin, "--ack"]).await.exit(1);
    let words = "giving up with code 3";
    assert!(said.has(words) || said.err.contains(words), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn an_innocent_image_stays_unmarked_after_its_needless_rollback() {
    let mut incident = Incident::of(SHOP);
    incident.deploy(API, GOOD);
    pass(600).await;
    incident.deploy(REDIS, DEAF);
    pass(10).await;
    let operator = incident.swarm.at("node-1");
    operator.run(&["rollback", API, "--ack", "--on-failure", "continue"]).await;
    assert!(incident.swarm.spec(API).await.contains("api:1.0.0"));
    operator.run(&["rollback", REDIS, "--ack"]).await.exit(0);
    pass(60).await;
    let pin = format!("api={HUB}/api:{GOOD}");
    let plan = operator.run(&["plan", "shop", "--pin", &pin, "--json"]).await.json();
    assert_eq!(each(&plan["units"], "service"), [API], "{plan:#}");
    assert!(!plan["findings"].to_string().contains("failed"), "{plan:#}");
}

#[tokio::test(start_paused = true)]
async fn a_lost_label_is_not_blamed_on_the_service_that_it_evicted() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    operator.run(&["node", "label", "node-2", "disk=ssd"]).await.exit(0);
    let bound = serde_json::json!({ "TaskTemplate": { "Placement": { "Constraints": ["node.labels.disk==ssd"] } } });
    swarm.sim.with(|world| swarm_sim::merge_spec(world, "shop_a", &bound)).unwrap();
    pass(120).await;
    operator.run(&["node", "label", "node-2", "--rm", "disk", "--ack", "--settle", "0"]).await.exit(0);
    for seconds in [8, 60] {
        pass(seconds).await;
        let found = diagnosis(&operator, "shop_a").await;
        assert_eq!((first_suspect(&found), &found["last_words"]), (["placement", "shop_a"], &Value::Null), "{found:#}");
        assert!(!found["suspects"].to_string().contains("right afterwards"), "{found:#}");
    }
    let mut desk = crate::scripts::keys::Desk::open(&operator, (120, 40));
    desk.wait("the list", 10, |text| text.contains("shop")).await;
    desk.key_in("/shop_a\n");
    desk.wait("the key beside the next step", 10, |text| text.contains("W  See why each node is ruled out.")).await;
}
