//! Rollbacks of a stack deploy that changed several services.

use super::*;

pub(super) const SERVICES: [&str; 4] = ["shop_a", "shop_b", "shop_c", "shop_same"];

/// Deploys the stack, and returns the swarm and the earlier specs. Every service but the last gets a new image and an
/// environment variable, which crashes the services in `bad`.
pub(super) async fn deployed(bad: &[&str]) -> (Swarm, Vec<String>) {
    let swarm = swarm_of(&SERVICES, 2, ONE_BY_ONE);
    let good = swarm.specs(&SERVICES).await;
    for name in &SERVICES[..3] {
        deploy(
            &swarm,
            name,
            "1.1.0",
            |spec| if bad.contains(name) { crash(spec) } else { set_variable(spec, "A", "2") },
        );
    }
    meddle(&swarm, "shop_same", |_| ());
    pass(60).await;
    (swarm, good)
}

#[tokio::test(start_paused = true)]
async fn the_failing_service_goes_back_and_the_others_are_named() {
    let (swarm, good) = deployed(&["shop_b"]).await;
    let (operator, mut wanted) = (swarm.at("node-1"), swarm.specs(&SERVICES).await);
    let said = roll_back(&operator, &["shop"]).await.exit(0);
    assert!(said.out.contains("the same deploy likely also changed a, c, which"), "{}", said.out);
    wanted[1].clone_from(&good[1]);
    for _ in 0..2 {
        assert_eq!(swarm.specs(&SERVICES).await, wanted);
        roll_back(&operator, &["shop"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_whole_deploy_is_posted_first_and_watched_together() {
    let (swarm, good) = deployed(&["shop_b"]).await;
    let operator = swarm.at("node-1");
    let said = operator.run(&["rollback", "shop", "--whole-deploy", "--settle", "60"]).await.exit(0);
    assert_eq!(swarm.specs(&SERVICES).await, good);
    assert!(operator.writes().iter().any(|call| call.what().starts_with("ticket running ppp")), "{}", said.out);
    assert!((60..120).contains(&said.took.as_secs()), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn healthy_services_are_not_planned_while_one_crashes_without_a_way_back() {
    let (swarm, _) = deployed(&[]).await;
    meddle(&swarm, "shop_b", |spec| {
        spec["UpdateConfig"]["FailureAction"] = json!("continue");
        crash(spec);
    });
    pass(200).await;
    meddle(&swarm, "shop_b", |spec| set_variable(spec, "SIM_BEHAVIOUR", "exit:2"));
    pass(12).await;
    let operator = swarm.at("node-1");
    let said = roll_back(&operator, &["shop"]).await.exit(1);
    assert!(
        said.out.contains("shop_b")
            && said.out.contains("no longer has the revision that worked")
            && operator.writes().is_empty(),
        "{}",
        said.out
    );
}
