//! Tests of rolling back a stack with a service that a scheduler starts periodically.

use super::*;

fn stack(web: &str, bill: &str) -> Value {
    let deploy =
        json!({ "replicas": 0, "restart_policy": { "condition": "none" }, "labels": ["swarm.cronjob.enable=true"] });
    json!({ "web": server(web, &[]), "bill": app(bill, &["SIM_BEHAVIOUR=exit-after:30:0"], &deploy) })
}

/// Starts a run of `shop_bill` the way swarm-cronjob does.
fn start_run(swarm: &Swarm) {
    meddle(swarm, "shop_bill", |spec| {
        spec["Mode"]["Replicated"]["Replicas"] = json!(1);
        spec["TaskTemplate"]["ForceUpdate"] = json!(spec["TaskTemplate"]["ForceUpdate"].as_u64().unwrap_or(0) + 1);
    });
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_scheduled_service_goes_back_without_a_run() {
    for (deployer, web, has_run_since, option) in [
        ("pinnace", "2", false, "--settle=1"),
        ("pinnace", "2", true, "--settle=1"),
        ("pinnace", "2", true, "--release=1"),
        ("pinnace", "2", true, "--to=shop#2"),
        ("docker", "1", false, "--settle=1"),
        ("docker", "2", false, "--settle=1"),
        ("docker", "2", true, "--settle=1"),
        ("docker", "crash", false, "--settle=1"),
    ] {
        let (swarm, operator) = deployed(&stack("1", "1")).await;
        if option.starts_with("--release") {
            run(&operator, &["releases", "enable"]).await.exit(0);
        }
        start_run(&swarm);
        pass(400).await;
        if deployer == "docker" {
            docker_deploy(&swarm, &stack(web, "2")).await;
        } else {
            deploy(&operator, &stack(web, "2"), &[]).await.exit(0);
        }
        if has_run_since {
            start_run(&swarm);
        }
        pass(60).await;
        for _ in 0..2 {
            let said = run(&operator, &["rollback", "shop", option]).await.exit(0);
            pass(10).await;
            let found = [tag(&swarm, "web").await, tag(&swarm, "bill").await, runs(&swarm, "bill").await];
            assert_eq!(found[..2], ["1", "1"], "{deployer} {web} {said:?}");
            assert!(!found[2].contains("running"), "{found:?} {said:?}");
        }
        if web == "crash" {
            deploy(&operator, &stack("3", "2"), &[]).await.exit(0);
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_run_is_not_stopped() {
    let (swarm, operator) = deployed(&stack("1", "1")).await;
    deploy(&operator, &stack("2", "2"), &[]).await.exit(0);
    start_run(&swarm);
    pass(5).await;
    says(&run(&operator, &["rollback", "shop", "--settle=1"]).await.exit(0), &["pinnace rollback shop_bill"]);
    pass(30).await;
    assert_eq!(runs(&swarm, "bill").await, "2 complete");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn after_its_first_run_events_or_a_release_show_what_it_had() {
    for (has_events, has_releases) in [(true, false), (false, true), (false, false)] {
        let swarm = swarm(&[], "");
        let operator =
            swarm.filtered("node-1", move |call| (!has_events && call.path.contains("/events")).then_some((200, "")));
        docker_deploy(&swarm, &stack("1", "1")).await;
        pass(400).await;
        if has_releases {
            run(&operator, &["releases", "enable"]).await.exit(0);
        }
        docker_deploy(&swarm, &stack("2", "2")).await;
        pass(3600).await;
        start_run(&swarm);
        pass(60).await;
        let said = run(&operator, &["rollback", "shop"]).await.exit(0);
        let is_known = has_events || has_releases;
        assert_eq!(
            [tag(&swarm, "web").await, tag(&swarm, "bill").await],
            ["1", if is_known { "1" } else { "2" }],
            "{said:?}"
        );
        assert_eq!(said.has("bill: stays on 2"), !is_known, "{said:?}");
    }
}
