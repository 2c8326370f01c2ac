//! Tests that a deploy which takes the site down leaves the version that worked.

use super::*;

fn site(tag: &str, status: u16) -> Value {
    server(tag, &[&format!("SIM_LOGS=GET /orders {status}")])
}

/// A server that never passes its health check, and is not given up on either.
fn never_ready(tag: &str) -> Value {
    let mut service = server(tag, &["SIM_BEHAVIOUR=healthy-after:9000"]);
    service["healthcheck"] = json!({ "test": ["CMD", "true"], "start_period": "3h" });
    service
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_version_that_fails_most_requests_is_rolled_back() {
    for status in [500, 404] {
        let (swarm, operator) = deployed(&json!({ "web": site("1", 200) })).await;
        let said = deploy(&operator, &json!({ "web": site("2", status) }), &[]).await.exit(1);
        says(&said, &["the deploy failed and was rolled back"]);
        assert_eq!(tag(&swarm, "web").await, "1");
        run(&operator, &["status", "shop"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_version_that_fails_a_few_requests_is_kept() {
    let (swarm, operator) = deployed(&json!({ "web": site("1", 200) })).await;
    let web = server("2", &["SIM_LOGS=GET /orders 500", "SIM_LOGS_EVERY=200 GET /orders 200"]);
    deploy(&operator, &json!({ "web": web }), &[]).await.exit(5);
    assert_eq!(tag(&swarm, "web").await, "2");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_operator_can_keep_a_version_that_fails_every_request() {
    let (swarm, operator) = deployed(&json!({ "web": site("1", 200) })).await;
    deploy(&operator, &json!({ "web": site("2", 500) }), &["--on-errors", "fail"]).await.exit(5);
    assert_eq!(tag(&swarm, "web").await, "2");
    run(&operator, &["status", "shop"]).await.exit(1);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_version_that_leaves_no_task_running_is_rolled_back() {
    let (swarm, operator) = deployed(&json!({ "web": server("1", &[]) })).await;
    deploy(&operator, &json!({ "web": never_ready("2") }), &[]).await.exit(1);
    assert!(runs(&swarm, "web").await.ends_with("1 running"));
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_outage_is_kept_after_a_migration() {
    for (web, text) in [(site("2", 500), "may not fit the data after shop_migrate"), (never_ready("2"), "stuck")] {
        let (swarm, operator) = deployed(&json!({ "migrate": job("1", 5, 0), "web": site("1", 200) })).await;
        says(&deploy(&operator, &json!({ "migrate": job("2", 5, 0), "web": web }), &[]).await.exit(5), &[text]);
        assert_eq!(tag(&swarm, "web").await, "2");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_services_that_a_failed_deploy_added_are_stopped_until_the_next_deploy() {
    let file = |web: Value| {
        let agent = app("2", &[], &json!({ "mode": "global" }));
        json!({ "agent": agent, "mailer": server("2", &[]), "web": web })
    };
    for broken in [server("late", &[]), site("2", 500)] {
        let (swarm, operator) = deployed(&json!({ "web": site("1", 200) })).await;
        for _ in 0..2 {
            deploy(&operator, &file(broken.clone()), &["--ack"]).await.exit(1);
        }
        pass(20).await;
        for added in ["agent", "mailer"] {
            assert!(!runs(&swarm, added).await.contains("running"), "{added}");
        }
        run(&operator, &["status", "shop"]).await.exit(0);

        deploy(&operator, &file(site("3", 200)), &[]).await.exit(0);
        assert_eq!(swarm.tasks(&["shop_agent", "shop_mailer", "shop_web"]).await.len(), 5);
    }
}
