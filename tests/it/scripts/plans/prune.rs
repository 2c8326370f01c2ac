//! `pinnace prune` on the simulator. `tests/lab/nights.py` tests the command on both of Docker's image stores.

use super::fleet::{CRASHES, Fleet};
use crate::scripts::databases::{pass, says};
use crate::scripts::{HUB, Operator, Swarm, down};

/// Returns a swarm whose service has run 1.0.0, failed with 1.0.1, and runs 1.0.2.
async fn after_two_nights() -> (Swarm, Operator) {
    let fleet =
        Fleet::new().app("app", CRASHES).image("app:1.0.2", "5d", "").service("s_a", "app", "on_node = 'node-1'");
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    operator.run(&["apply", "s_a", "--pin", "1.0.1"]).await.exit(1);
    operator.run(&["apply", "s_a", "--pin", "1.0.2"]).await.exit(0);
    pass(60).await;
    let operator = swarm.at("node-1");
    (swarm, operator)
}

#[tokio::test(start_paused = true)]
async fn only_what_no_rollback_needs_is_removed() {
    let (_, operator) = after_two_nights().await;
    let plan = operator.run(&["prune", "--dry-run", "--json"]).await.exit(0).json();
    let images = plan["nodes"][0]["images"].as_array().unwrap();
    assert!(images.len() == 1 && operator.writes().is_empty(), "{plan}");
    assert!(!operator.run(&["keep"]).await.has(images[0]["id"].as_str().unwrap()));

    insta::assert_snapshot!(operator.run(&["prune"]).await.exit(0).out);
    assert_eq!(operator.writes().len(), 1);
    says(&operator.run(&["prune"]).await.exit(0), "no old images on 1 node");
}

#[tokio::test(start_paused = true)]
async fn guards_and_an_incomplete_list_stop_it() {
    let (swarm, operator) = after_two_nights().await;
    operator.run(&["prune", "--read-only"]).await.exit(3);
    let file = operator.home().join("protected.toml");
    std::fs::write(&file, "[[guard]]\ncluster = '*'\nprotected = true\n").unwrap();
    let said = operator.run(&["prune", "--config", file.to_str().unwrap()]).await.exit(3);
    assert!(said.err.contains("--ack-cluster"), "{said:?}");

    down(&swarm, HUB);
    let blind = swarm.at("node-1");
    assert!(blind.run(&["prune"]).await.exit(1).err.contains("nothing was removed"));
    assert!(operator.writes().is_empty() && blind.writes().is_empty());
}
