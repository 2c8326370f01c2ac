//! Tests of a console action on marked services in several groups. Each group gets its own change, and the changes run
//! in turn.

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// The marked services: two from a stack, and one standalone service.
const MARKED: [&str; 3] = ["shop_a", "shop_b", "whole"];

/// Opens a console, marks the services, and picks this tag for all of them.
async fn pick(operator: &Operator, tag: &str) -> Desk {
    let mut desk = Desk::open(operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    for filter in ["shop", "whole"] {
        desk.press("/ ctrl-u");
        desk.type_in(filter);
        desk.press("enter *");
    }
    desk.press("/ ctrl-u enter");
    assert!(desk.text().contains("3 marked"), "{}", desk.text());
    desk.press("I");
    desk.wait("the tags", 10, |text| text.contains("Image of 3 services") && text.contains("5 tags")).await;
    desk.type_in(tag);
    desk.press("enter");
    desk.wait("the plans", 20, |text| text.contains("2 groups") && text.contains("preview")).await;
    desk
}

#[tokio::test(start_paused = true)]
async fn one_image_for_services_of_two_groups() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = pick(&operator, "2").await;
    assert!(desk.text().contains("3 services, 2 groups"), "{}", desk.text());
    desk.press("w a");
    desk.wait("the first group", 30, |text| text.contains("▌      ◐  a ")).await;
    desk.wait("the second group", 120, |text| text.contains("✓  b ") && text.contains("▌      ◐  whole")).await;
    desk.wait("the end", 120, |text| text.contains("the changes of all 2 groups succeeded")).await;
    for spec in swarm.specs(&MARKED).await {
        assert!(spec.contains("r.example:5000/app:2@sha256:"), "{spec}");
    }
    // Each group has its own change, and can be rolled back separately.
    operator.run(&["rollback", "shop"]).await.exit(0);
    let specs = swarm.specs(&MARKED).await;
    let is_new = |spec: &String| spec.contains("r.example:5000/app:2@sha256:");
    assert_eq!(specs.iter().map(is_new).collect::<Vec<_>>(), [false, false, true]);
}

#[tokio::test(start_paused = true)]
async fn a_group_that_fails_keeps_the_next_one_as_it_is() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let before = swarm.specs(&MARKED).await;
    let mut desk = pick(&operator, "bad").await;
    desk.press("w a");
    desk.wait("the end", 600, |text| text.contains("not applied to whole")).await;
    assert_eq!(swarm.spec("whole").await, before[2]);
}
