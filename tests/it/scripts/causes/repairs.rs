//! Tests that an operator's actions during an incident are not reported as its cause.

use super::*;

#[tokio::test(start_paused = true)]
async fn an_edit_of_a_crashing_image_is_not_blamed() {
    let mut incident = Incident::of(SHOP);
    incident.deploy("shop_docs", CRASHING);
    pass(60).await;
    incident.edit_container("shop_docs", &json!({ "Env": ["LOG_LEVEL=debug"] }));
    pass(300).await;
    let found = diagnosis(&incident.swarm.at("node-1"), "shop_docs").await;
    assert_eq!(first_suspect(&found), ["unknown", ""]);
    assert_eq!(found["next"]["command"], "pinnace history shop_docs");
    assert!(incident.swarm.at("node-1").run(&["history", "shop_docs"]).await.has("app:1.0.0"));
}

#[tokio::test(start_paused = true)]
async fn a_bad_edit_of_an_image_that_docker_rolled_out_is_blamed() {
    let mut incident = Incident::of(SHOP);
    incident.deploy("shop_docs", GOOD);
    pass(60).await;
    incident.edit_container("shop_docs", &json!({ "Env": ["SIM_BEHAVIOUR=exit:3"] }));
    pass(300).await;
    assert_eq!(first_suspect(&diagnosis(&incident.swarm.at("node-1"), "shop_docs").await), ["deploy", "shop_docs"]);
}

#[tokio::test(start_paused = true)]
async fn the_repair_of_a_server_is_never_to_be_undone() {
    let mut incident = Incident::of(SHOP);
    incident.deploy(REDIS, CRASHING);
    pass(60).await;
    incident.deploy(REDIS, DEAF);
    pass(300).await;
    let found = diagnosis(&incident.swarm.at("node-1"), WORKER).await;
    assert_eq!(found["next"]["command"], "pinnace logs shop_worker", "{found}");
}

#[tokio::test(start_paused = true)]
async fn the_handover_has_the_error_after_the_rollback() {
    let mut incident = Incident::of(SHOP);
    incident.deploy("shop_docs", CRASHING);
    pass(20).await;
    let operator = incident.swarm.at("node-1");
    operator.run(&["rollback", "shop_docs", "--ack"]).await.exit(0);
    pass(3600).await;
    assert!(operator.run(&["report", "--logs"]).await.has("giving up with code 3"));
    assert!(!operator.run(&["report", "--logs", "--since", "10m"]).await.has("giving up with code 3"));
}

#[tokio::test(start_paused = true)]
async fn tasks_that_a_rollback_kept_put_no_blame_on_a_node() {
    let mut incident = Incident::of(SHOP);
    incident.edit_container("blog_site", &json!({ "Env": ["SIM_KNOWS=1"] }));
    pass(600).await;
    incident.edit("blog_site", &json!({ "UpdateConfig": { "Parallelism": 1, "Delay": 600_000_000_000_u64 } }));
    for variables in [json!(["SIM_MIGRATES=2", "SIM_STARTS=1"]), json!(["SIM_KNOWS=1"])] {
        incident.edit_container("blog_site", &json!({ "Env": variables }));
        pass(20).await;
    }
    let found = diagnosis(&incident.swarm.at("node-1"), "blog_site").await;
    assert_eq!(first_suspect(&found), ["unknown", ""], "{found}");
}

#[tokio::test(start_paused = true)]
async fn a_revision_that_had_recovered_is_not_blamed_once_it_is_replaced() {
    let mut incident = Incident::of(SHOP);
    incident.scale(REDIS, 0);
    pass(20).await;
    incident.scale(REDIS, 1);
    pass(240).await;
    incident.deploy(API, GOOD);
    pass(20).await;
    let found = diagnosis_in(&incident.swarm.at("node-1").run(&["why", API, "--json"]).await, API);
    assert!(found["suspects"].as_array().unwrap().iter().all(|suspect| suspect["kind"] != "deploy"), "{found}");
}
