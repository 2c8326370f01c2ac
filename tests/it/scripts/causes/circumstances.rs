//! Tests of the facts that `why` and the console show, whether or not the cause is known.

use super::*;
use crate::scripts::keys::Desk;

async fn why(incident: &Incident, name: &str) -> String {
    incident.swarm.at("node-1").run(&["why", name]).await.out
}

/// Redis gets a harmless deploy, and later the worker's node loses its overlay network.
async fn isolated_worker() -> Incident {
    let mut incident = Incident::of(SHOP);
    for other in ["shop_agent", "shop_docs", "shop_files", "blog_site", "blog_redis", WEB] {
        incident.swarm.sim.with(|world| world.remove_service(other)).unwrap();
    }
    incident.edit_task(WORKER, &json!({ "Placement": { "Constraints": ["node.hostname==node-3"] } }));
    pass(7200).await;
    incident.deploy(REDIS, GOOD);
    pass(60).await;
    incident.set_node_3("isolated");
    pass(20).await;
    incident
}

#[tokio::test(start_paused = true)]
async fn without_a_link_there_are_facts_and_no_rollback() {
    let incident = isolated_worker().await;
    let said = why(&incident, WORKER).await;
    let expected = r#"
shop_worker: crash-loop, 0/2 tasks running
  problem      6 crashes in 15 s, about every 7 s per task, exit 1
  last output  ready to serve
               FATAL connection to server at "redis", port 6379 failed: timeout expired
  cause        unknown. shop_redis changed, but works for other services. The first known failure came 2 h after the last deploy, so the two may be unrelated.
  facts        the failing calls go from node-3 to shop_redis on node-1; shop_api also uses shop_redis, and runs on node-2
               the tasks failed on node-3
  recently     1m ago: shop_redis changed from 1.0.0 to 1.0.1
               2h ago: shop_worker changed its placement constraints (node.hostname!=node-3 → node.hostname==node-3)
  image        r.example:5000/worker:1.0.0 · @e24d3af0
  needs        ? calls: test the connections: `pinnace connections shop_worker`
               ? file: compare with the stack file: `pinnace deploy -c FILE shop --dry-run`
               ✓ image, room, ports, mounts, callers, start/stop
  hint: test the connections: `pinnace connections shop_worker`
"#;
    assert_eq!(said.trim(), expected.trim());
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
    desk.wait("the facts below the list", 10, |text| {
        text.contains("shop_redis, and runs") && text.contains("shop_redis changed")
    })
    .await;
    assert!(!desk.text().contains("roll back redis"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_rollback_says_what_speaks_against_it() {
    let mut incident = Incident::of(SHOP);
    incident.deploy("shop_docs", GOOD);
    pass(300).await;
    incident.swarm.sim.with(|world| world.keep_crashing("shop_docs", "ValueError: batch too large")).unwrap();
    pass(15).await;
    let operator = incident.swarm.at("node-1");
    assert_eq!(first_suspect(&diagnosis(&operator, "shop_docs").await)[0], "unknown");
    let said = operator.run(&["rollback", "shop_docs", "--dry-run"]).await.exit(0);
    assert!(said.has("may not help: the first known failure came 5 min after"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_was_away_is_named_afterwards() {
    let mut incident = Incident::on_node_3("down").await;
    pass(60).await;
    incident.set_node_3("up");
    pass(60).await;
    for args in [&["why", "node-3"][..], &["why", "shop_files"], &["report"]] {
        let said = incident.swarm.at("node-1").run(args).await;
        assert!(said.has("node-3 was down for"), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_that_left_its_data_is_named_with_that_node() {
    let mut incident = Incident::of(SHOP);
    incident.edit_container(
        "shop_files",
        &json!({ "Mounts": [{ "Type": "volume", "Source": "files", "Target": "/data" }] }),
    );
    pass(600).await;
    incident.edit_task("shop_files", &json!({ "Placement": { "Constraints": ["node.hostname==node-2"] } }));
    pass(60).await;
    assert!(why(&incident, "shop_files").await.contains("moved from node-3 to node-2; its data in"));
}

#[tokio::test(start_paused = true)]
async fn a_node_is_the_cause_although_the_client_elsewhere_crashed_once() {
    let mut incident = Incident::of(SHOP);
    for client in [WORKER, WEB] {
        incident.edit_task(client, &json!({ "Placement": { "Constraints": ["node.hostname==node-3"] } }));
    }
    pass(7200).await;
    incident.deploy(REDIS, GOOD);
    incident.swarm.sim.with(|world| world.crash_tasks(API));
    pass(60).await;
    incident.set_node_3("isolated");
    pass(40).await;
    let found = diagnosis(&incident.swarm.at("node-1"), WORKER).await;
    assert_eq!(first_suspect(&found), ["node", "node-3"], "{found:#}");
    assert_eq!(found["next"]["command"], "", "its tasks cannot move: {found:#}");
}

#[tokio::test(start_paused = true)]
async fn a_victim_shows_the_error_of_the_service_that_it_names() {
    let incident = Incident::of(SHOP);
    incident
        .swarm
        .sim
        .with(|world| world.keep_crashing(REDIS, "PANIC could not write: No space left on device"))
        .unwrap();
    pass(40).await;
    assert!(why(&incident, WORKER).await.contains("shop_redis logs: PANIC could not write"));
}
