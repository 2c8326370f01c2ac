//! Tests that the journal preserves a change's execution policy and each step's gates for the next owner.

use base64::Engine as _;
use serde_json::json;

use crate::scripts::databases::says;
use crate::scripts::history::journal_faults::store;
use crate::scripts::revisions::newest_change;
use crate::scripts::*;

/// Updates `shop_a`, and stops before `shop_b`. Returns the change's id.
async fn begin(swarm: &Swarm, tag_of_b: &str, options: &[&str]) -> String {
    let pins = [format!("--pin=a={HUB}/app:2"), format!("--pin=b={HUB}/app:{tag_of_b}")];
    let operator = swarm.at("node-1");
    operator.run(&[&["apply", "shop", &pins[0], &pins[1], "--ack", "--step"], options].concat()).await.exit(5);
    newest_change(&operator, "shop").await.unwrap()["id"].as_str().unwrap().to_owned()
}

async fn record(swarm: &Swarm, change: &str) -> Value {
    let (_, body) = swarm.ask("node-1", Method::GET, &format!("/configs/pinnace.r.{change}"), &[]).await;
    let config: Value = serde_json::from_str(&body).unwrap();
    let data = base64::engine::general_purpose::STANDARD.decode(config["Spec"]["Data"].as_str().unwrap()).unwrap();
    serde_json::from_slice(&data).unwrap()
}

#[tokio::test(start_paused = true)]
async fn the_reaction_to_a_failure_outlasts_its_owner() {
    for (first, then, stays) in [
        ("--on-failure=stop", "--ack", true),
        ("--on-failure=continue", "--ack", true),
        ("--on-failure=roll-back-unit", "--ack", true),
        ("--on-failure=roll-back-all", "--ack", false),
        ("--on-failure=stop", "--on-failure=roll-back-all", false),
    ] {
        let swarm = Swarm::start();
        let change = begin(&swarm, "bad", &[first]).await;
        swarm.at("node-2").run(&["resume", &change, "--continue", then]).await.exit(if stays { 5 } else { 1 });
        assert_eq!(swarm.spec("shop_a").await.contains("app:2"), stays, "{first}, then {then}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_reaction_that_a_takeover_chose_outlasts_that_owner_too() {
    let swarm = Swarm::start();
    let change = begin(&swarm, "bad", &[]).await;
    let killed = swarm
        .behind("node-2", |call, _| if call.what().starts_with("ticket running dp") { Act::Kill } else { Act::Pass });
    assert_eq!(killed.run(&["resume", &change, "--continue", "--on-failure=stop"]).await.code, None);
    let third = swarm.at("node-1");
    third.run(&["resume", &change, "--continue"]).await.exit(5);
    assert!(swarm.spec("shop_a").await.contains("app:2"));
}

#[tokio::test(start_paused = true)]
async fn the_time_to_settle_holds_for_the_way_forward_only() {
    for (order, is_long) in [("--continue", true), ("--roll-back", false)] {
        let swarm = Swarm::start();
        let change = begin(&swarm, "2", &["--settle=90"]).await;
        let said = swarm.at("node-2").run(&["resume", &change, order]).await.exit(0);
        assert_eq!(said.took.as_secs() >= 90, is_long, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_unknown_policy_is_shown_and_never_resumed() {
    for (place, value) in [("/policy/on_failure", json!("retry")), ("/policy", json!({ "window": "night" }))] {
        let swarm = Swarm::start();
        let change = begin(&swarm, "2", &["--on-failure=stop"]).await;
        let mut newer = record(&swarm, &change).await;
        *newer.pointer_mut(place).unwrap() = value;
        swarm.ask("node-1", Method::DELETE, &format!("/configs/pinnace.r.{change}"), &[]).await;
        store(&swarm, &format!("pinnace.r.{change}"), &json!({}), &newer.to_string());
        let operator = swarm.at("node-2");
        for order in ["--continue", "--roll-back", "--keep"] {
            let said = operator.run(&["resume", &change, order]).await.exit(3);
            says(&said, "a newer version of pinnace");
            says(&said, "shop_b");
        }
        assert!(operator.writes().is_empty(), "{place}");
    }
}
