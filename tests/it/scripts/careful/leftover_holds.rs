//! Tests of old canary holds that come back when Docker rolls a service back.

use super::canary::{held, state};
use super::*;
use crate::scripts::revisions::docker_rollback;
use crate::scripts::rollouts::desk_at;

fn deploy(swarm: &Swarm, tag: &str, policy: Option<&Value>) {
    let image = swarm.image(&format!("app:{tag}")).1;
    meddle(swarm, "shop_web", |spec| {
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image);
        if let Some(policy) = policy {
            spec["UpdateConfig"] = policy.clone();
        }
    });
}

/// Deploys over a canary hold with another tool, ends the held change after `seconds`, and then runs Docker's rollback.
/// Also returns the service's original update policy.
async fn superseded(seconds: u64) -> (Swarm, Value) {
    let (swarm, [own, _]) = held(POLICIES[1]).await;
    deploy(&swarm, "500", Some(&own));
    pass(seconds).await;
    resume(&swarm.at("node-2"), "shop", &["--keep"]).await.exit(1);
    pass(60).await;
    docker_rollback(&swarm, "shop_web");
    pass(60).await;
    (swarm, own)
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_runs_keeps_no_hold_to_go_back_to() {
    let (swarm, own) = superseded(60).await;
    assert_eq!((running(&swarm, "500").await.len(), &policies(&swarm).await[0]), (6, &own));
}

#[tokio::test(start_paused = true)]
async fn one_key_ends_a_delay_that_came_back() {
    let (swarm, own) = superseded(0).await;
    let tasks = running(&swarm, "2").await;
    says(
        &swarm.at("node-3").run(&["status"]).await.exit(1),
        "remove the update delay that a canary left on shop_web: `pinnace rollback shop_web`",
    );
    let mut desk = Desk::open(&swarm.at("node-3"), (80, 24));
    desk_at(&mut desk, "shop_web").await;
    desk.wait("the key", 30, |text| {
        text.contains("R roll back the leftover delay") && text.contains("endless update delay")
    })
    .await;
    desk.press("R");
    desk.wait("the plan", 30, |text| text.contains("End the leftover canary") && text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the end", 60, |text| text.contains("Done.")).await;
    assert_eq!((running(&swarm, "2").await, &policies(&swarm).await[0], state(&swarm).await.0), (tasks, &own, Some(0)));
}

#[tokio::test(start_paused = true)]
async fn a_rollout_behind_it_goes_on_only_when_acknowledged() {
    for (options, tag) in [(&["--ack"][..], "silent"), (&["--to", "1", "--ack"], "1")] {
        let (swarm, own) = superseded(0).await;
        deploy(&swarm, "silent", None);
        pass(30).await;
        says(&swarm.at("node-3").run(&["rollback", "shop"]).await.exit(3), "warning leftover-hold");
        swarm.at("node-3").run(&[&["rollback", "shop_web"], options].concat()).await.exit(0);
        assert_eq!((running(&swarm, tag).await.len(), &policies(&swarm).await[0]), (6, &own));
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_does_not_stand_still_behind_it() {
    let (swarm, own) = superseded(0).await;
    apply(&swarm.at("node-3"), "1", &[]).await.exit(0);
    assert_eq!((running(&swarm, "1").await.len(), &policies(&swarm).await[0]), (6, &own));
}

#[tokio::test(start_paused = true)]
async fn a_canary_that_a_failed_deploy_spread_needs_attention_and_goes_back() {
    let (swarm, before) = held(POLICIES[2]).await;
    deploy(&swarm, "no-layer", Some(&before[0]));
    pass(120).await;
    assert_eq!(state(&swarm).await, (Some(1), json!(["held", "held, 6 of 6 tasks updated"])));
    swarm.at("node-2").run(&["rollback", "shop"]).await.exit(0);
    pass(60).await;
    assert_eq!((running(&swarm, "1").await.len(), policies(&swarm).await), (6, before));
}
