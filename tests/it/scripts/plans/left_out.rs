//! A service that is excluded from a plan keeps its spec, and does not drift.

use crate::scripts::keys::{DATABASE, Desk};
use crate::scripts::*;

async fn apply(desk: &mut Desk) {
    desk.wait("the shorter plan", 10, |text| text.contains("left out") && text.contains("preview")).await;
    if desk.text().contains("pause after each") {
        desk.press("s");
    }
    desk.press("w a");
    desk.wait("the end", 300, |text| text.contains("Done.")).await;
}

async fn count_changed(swarm: &Swarm, services: &[&str], before: &[String]) -> usize {
    let status = swarm.at("node-2").run(&["status"]).await;
    assert!(!status.out.contains("drifted"), "{}", status.out);
    swarm.specs(services).await.iter().zip(before).filter(|(now, before)| now != before).count()
}

#[tokio::test(start_paused = true)]
async fn of_a_pin_that_covers_several() {
    let swarm = Swarm::start();
    let (operator, before) = (swarm.at("node-1"), swarm.specs(&DATABASE).await);
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("2").await;
    desk.press("x x");
    assert!(!desk.text().contains("left out"), "{}", desk.text());
    desk.press("x");
    apply(&mut desk).await;
    assert_eq!(count_changed(&swarm, &DATABASE, &before).await, 2);
}

#[tokio::test(start_paused = true)]
async fn of_a_rollback_and_of_a_redeploy() {
    for key in ["R", "d"] {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        for tag in [1, 2] {
            let pins = ["a", "b"].map(|name| format!("--pin={name}={HUB}/app:{tag}"));
            operator.run(&["apply", "shop", &pins[0], &pins[1], "--ack"]).await.exit(0);
        }
        let before = swarm.specs(&["shop_a", "shop_b"]).await;
        let mut desk = Desk::open(&operator, (80, 24));
        desk.wait("the list", 10, |text| text.contains("shop")).await;
        desk.key_in(&format!("/shop\n{key}"));
        desk.wait("the plan", 10, |text| text.contains("preview")).await;
        desk.press("x");
        apply(&mut desk).await;
        assert_eq!(count_changed(&swarm, &["shop_a", "shop_b"], &before).await, 1, "{key}");
    }
}
