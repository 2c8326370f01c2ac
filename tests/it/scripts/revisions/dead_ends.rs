//! Rollbacks with little evidence to go on, and the exit codes of rollbacks that do not help.

use super::*;

#[tokio::test(start_paused = true)]
async fn the_previous_spec_needs_no_registry() {
    for how in [Misbehaviour::Down, Misbehaviour::Broken, Misbehaviour::Hang] {
        let swarm = swarm_of(&["web"], 1, "TaskTemplate.Placement.Constraints = ['node.hostname==node-2']\n");
        deploy(&swarm, "web", "crash", |_| ());
        pass(200).await;
        break_registry(&swarm, how);
        says(&roll_back(&swarm.at("node-1"), &["web", "--ack"]).await.exit(3), "--unverified");
        roll_back(&swarm.at("node-1"), &["web", "--unverified"]).await.exit(0);
        assert_eq!(healthy(&swarm, "web").await.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_revision_that_failed_for_another_reason_is_tried_when_acknowledged() {
    let swarm = swarm_of(&["web"], 1, "");
    outage(&swarm, "web", 90).await;
    deploy(&swarm, "web", "crash", |_| ());
    pass(12).await;
    says(&roll_back(&swarm.at("node-1"), &["web"]).await.exit(1), "no earlier revision is known to work");
    roll_back(&swarm.at("node-1"), &["web", "--ack"]).await.exit(0);
    assert_eq!(healthy(&swarm, "web").await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_rollback_that_leaves_a_service_down_fails() {
    let swarm = swarm_of(&["shop_api", "shop_web"], 1, "");
    let operator = swarm.at("node-1");
    roll_back(&operator, &["shop"]).await.exit(0);
    deploy(&swarm, "shop_web", "crash", |_| ());
    outage(&swarm, "shop_api", 20).await;
    assert_eq!(roll_back(&operator, &["shop_api", "--json"]).await.exit(1).json()["outcome"], "nothing-to-do");
    says(&roll_back(&operator, &["shop"]).await.exit(1), "left out");
    assert_eq!(tag(&swarm, "shop_web"), "1.0.0");
}

#[tokio::test(start_paused = true)]
async fn an_update_that_was_wholly_undone_fails_and_blames_no_bystander() {
    let swarm = swarm_of(&["shop_api", "shop_web"], 1, "");
    meddle(&swarm, "shop_web", crash);
    pass(60).await;
    let operator = swarm.at("node-1");
    let pins = [format!("--pin=api={HUB}/app:1.1.0"), format!("--pin=web={HUB}/app:1.2.0")];
    let said = operator.run(&["apply", "shop", &pins[0], &pins[1], "--ack"]).await.exit(1);
    says(&said, "already failing; if the new image fails too");
    says(&said, "error: the update failed and was rolled back");
    assert_eq!([tag(&swarm, "shop_api"), tag(&swarm, "shop_web")], ["1.0.0"; 2]);
    gate(&operator, &[("api", "1.1.0")]).await.exit(0);
    operator.run(&["apply", "shop", &pins[0], &pins[1], "--ack", "--on-failure", "continue"]).await.exit(5);
    assert_eq!(tag(&swarm, "shop_api"), "1.1.0");
}

#[tokio::test(start_paused = true)]
async fn a_build_that_only_outlived_the_settle_time_never_ran_healthy() {
    let swarm = swarm_of(&["web"], 1, "");
    let operator = swarm.at("node-1");
    operator.run(&["apply", "web", &format!("--pin={HUB}/app:1.2.0"), "--settle", "1"]).await.exit(0);
    let older = format!("--pin={HUB}/app:1.1.0");
    says(&operator.run(&["plan", "web", &older]).await, "older than 1.2.0, which this service had");
    pass(60).await;
    says(&operator.run(&["plan", "web", &older]).await, "older than 1.2.0, which has run here");
}

#[tokio::test(start_paused = true)]
async fn the_list_and_the_plan_name_the_same_nodes() {
    let swarm = swarm_of(&["web"], 1, "TaskTemplate.Placement.Constraints = ['node.hostname==node-2']\n");
    for tag in ["1.1.0", "1.2.0"] {
        deploy(&swarm, "web", tag, |_| ());
        pass(60).await;
    }
    let operator = swarm.at("node-1");
    let plan = operator.run(&["rollback", "web", "--to", "1.1.0", "--dry-run", "--json"]).await.json();
    assert_eq!(plan["units"][0]["lands"][0]["ran"], true, "{plan:#}");
    let list = operator.run(&["history", "web", "--verbose"]).await.out;
    assert!(
        list.lines().any(|line| line.contains("rev-") && line.contains("1.1.0@") && line.contains("node-2")),
        "{list}"
    );
}
