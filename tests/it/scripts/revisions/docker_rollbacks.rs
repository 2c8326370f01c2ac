//! How pinnace uses Docker's own rollbacks as evidence that a revision failed.

use super::*;
use crate::scripts::keys::Desk;
use crate::scripts::rollouts::desk_at;

/// Returns a swarm in which an update of `shop_web` to 1.1.0 was rolled back. `by` is `engine` for an automatic
/// rollback, or `client` for a manual one.
async fn rolled_back(by: &str, edit: impl FnOnce(&mut Value)) -> Swarm {
    let swarm = swarm_of(&["shop_web"], 1, &ROLLS_BACK.replace("start-first", "stop-first"));
    deploy(&swarm, "shop_web", "1.1.0", edit);
    if by == "engine" {
        pass(5).await;
        outage(&swarm, "shop_web", 1).await;
    } else {
        pass(400).await;
        docker_rollback(&swarm, "shop_web");
    }
    pass(60).await;
    assert_eq!(tag(&swarm, "shop_web"), "1.0.0");
    swarm
}

#[tokio::test(start_paused = true)]
async fn status_and_the_gate_know_of_it() {
    for by in ["engine", "client"] {
        for (variable, code, finding) in [(None, 1, "error brings-back"), (Some("B"), 0, "warning brings-back")] {
            let swarm =
                rolled_back(by, |spec| variable.into_iter().for_each(|name| set_variable(spec, name, "2"))).await;
            let operator = swarm.at("node-1");
            let status = operator.run(&["status", "--json"]).await.exit(0).json();
            let told = &status["services"][0]["rolled_back"];
            assert_eq!((&told["by"], &told["image"]), (&json!(by), &json!(swarm.image("app:1.1.0").1)));
            says(&operator.run(&["status"]).await.exit(0), "update (image 1.1.0");
            says(&gate(&operator, &[("web", "1.1.0")]).await.exit(code), finding);
            assert!(!gate(&operator, &[("web", "1.2.0")]).await.exit(0).out.contains("brings-back"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn what_failed_is_not_offered_as_an_update() {
    let swarm = swarm_of(&["shop_web"], 1, &ROLLS_BACK.replace("start-first", "stop-first"));
    deploy(&swarm, "shop_web", "1.2.0", |_| ());
    pass(5).await;
    outage(&swarm, "shop_web", 1).await;
    pass(60).await;
    says(&swarm.at("node-1").run(&["outdated"]).await, "1.2.0 was rolled back");
    // Any write to the service erases Docker's record of the rollback.
    meddle(&swarm, "shop_web", |_| ());
    says(&swarm.at("node-1").run(&["outdated"]).await, "1.2.0 failed here");
}

#[tokio::test(start_paused = true)]
async fn a_service_that_docker_mended_goes_no_further_back() {
    let swarm = swarm_of(&["web"], 1, ROLLS_BACK);
    for tag in ["1.1.0", "crash"] {
        deploy(&swarm, "web", tag, |_| ());
        pass(400).await;
    }
    says(&roll_back(&swarm.at("node-1"), &["web", "--ack"]).await.exit(0), "nothing to do: Docker rolled back");
    assert_eq!(tag(&swarm, "web"), "1.1.0");
}

#[tokio::test(start_paused = true)]
async fn undoing_it_needs_a_named_target_and_an_acknowledgement() {
    let swarm = rolled_back("client", |_| ()).await;
    let operator = swarm.at("node-1");
    for target in ["shop", "shop_web"] {
        says(&roll_back(&operator, &[target, "--ack"]).await.exit(0), "nothing to do");
    }
    says(&roll_back(&operator, &["shop_web", "--to", "1.1.0"]).await.exit(3), "and this plan deploys it again");
    roll_back(&operator, &["shop_web", "--to", "1.1.0", "--ack"]).await.exit(0);
    assert_eq!(tag(&swarm, "shop_web"), "1.1.0");
}

#[tokio::test(start_paused = true)]
async fn a_later_outage_does_not_lead_back_to_it() {
    // After the longer outage, Docker has forgotten the tasks of both revisions.
    for seconds in [15, 90] {
        let swarm = rolled_back("client", |_| ()).await;
        outage(&swarm, "shop_web", seconds).await;
        let operator = swarm.at("node-1");
        says(&roll_back(&operator, &["shop_web"]).await.exit(1), "and this plan deploys it again");
        roll_back(&operator, &["shop", "--ack"]).await.exit(1);
        assert!(operator.writes().is_empty());
        let mut desk = Desk::open(&operator, (120, 40));
        desk_at(&mut desk, "shop_web").await;
        desk.pass(2000, |_| ()).await;
        assert!(!desk.text().contains("undo rollback"), "{}", desk.text());
        desk.press("R");
        desk.wait("the list", 10, |text| text.contains("Image of") && text.contains("rolled back")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_by_pinnace_is_not_told_as_dockers() {
    let swarm = swarm_of(&["web"], 2, ONE_BY_ONE);
    deploy(&swarm, "web", "crash", |_| ());
    pass(30).await;
    roll_back(&swarm.at("node-1"), &["web"]).await.exit(0);
    assert!(service(&swarm, "web").await["UpdateStatus"]["State"].as_str().unwrap().starts_with("rollback"));
    assert!(swarm.at("node-2").run(&["status", "--json"]).await.json()["services"][0]["rolled_back"].is_null());
}
