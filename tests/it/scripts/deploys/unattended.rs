//! Tests of unattended deploys: timeouts, concurrent pipelines, and leftovers from earlier pipelines.

use super::*;
use crate::support::sample;

fn stack(api: &str, web: &str) -> Value {
    json!({ "api": service(api), "web": server(web, &["API=api:80"]) })
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn only_the_timeout_ends_a_deploy_that_is_stuck() {
    for (healthy_after, policy, exit, kept) in
        [(40, "roll-back-all", 0, "2"), (900, "roll-back-all", 1, "1"), (900, "stop", 5, "2")]
    {
        let (swarm, operator) = deployed(&json!({ "api": server("1", &[]) })).await;
        let mut api = server("2", &[&format!("SIM_BEHAVIOUR=healthy-after:{healthy_after}")]);
        api["healthcheck"] = json!({ "test": "true", "interval": "5s", "start_period": "30m" });
        let said = deploy(&operator, &json!({ "api": api }), &["--stuck=5", "--timeout=1m", "--on-failure", policy])
            .await
            .exit(exit);
        assert_eq!(said.has("timed out") && (60..110).contains(&said.took.as_secs()), exit != 0, "{said:?}");
        assert_eq!(tag(&swarm, "api").await, kept);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_second_pipeline_waits_and_a_third_gives_up() {
    let (swarm, operator) = deployed(&stack("1", "1")).await;
    let later = async |web: &str, options: &[&str]| {
        while tag(&swarm, "api").await != "2" {
            pass(1).await;
        }
        deploy(&swarm.at("node-2"), &stack("3", web), options).await.code.unwrap()
    };
    let file = stack("2", "2");
    let (first, second, third, hasty) =
        tokio::join!(deploy(&operator, &file, &[]), later("3", &[]), later("500", &[]), later("1", &["--timeout=5"]));
    first.exit(0);
    assert_eq!([second.min(third), second.max(third), hasty], [0, 3, 3]);
    assert_eq!(tag(&swarm, "web").await, if second == 0 { "3" } else { "500" });
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn of_two_pipelines_that_start_together_one_waits() {
    let (swarm, operator) = deployed(&json!({ "api": server("1", &[]), "web": server("1", &[]) })).await;
    let file = |commit| json!({ "api": server("2", &[commit]), "web": server("2", &[]) });
    let (other, files) = (swarm.at("node-2"), [file("COMMIT=a"), file("COMMIT=b")]);
    let (one, two) = tokio::join!(deploy(&operator, &files[0], &["--json"]), deploy(&other, &files[1], &["--json"]));
    let (later, last) = if one.err.contains("started first") { (&one, "COMMIT=a") } else { (&two, "COMMIT=b") };
    says(later, &["this deploy will run after it"]);
    assert_eq!([one.exit(0).json()["outcome"].clone(), two.exit(0).json()["outcome"].clone()], ["done", "done"]);
    assert_eq!(specs(&swarm).await["shop_api"]["TaskTemplate"]["ContainerSpec"]["Env"], json!([last]));
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn another_file_takes_over_and_proves_what_was_written() {
    let files = [("2", "2", 0), ("2", "3", 0), ("late", "late", 1), ("crash", "3", 0)];
    for ((written, next, exit), is_probed) in sample::in_turns(files, &[false, true]) {
        let file = |api, web| {
            let mut file = stack(api, web);
            file["api"]["deploy"]["labels"] =
                json!({ "pinnace.probe": if is_probed { "http://:8080/" } else { "off" } });
            file
        };
        let (swarm, _) = deployed(&file("1", "1")).await;
        assert_eq!(deploy(&killed_at(&swarm, "api"), &file(written, "2"), &[]).await.code, None);
        let options: &[&str] = if exit == 0 { &[] } else { &["--ack"] };
        says(
            &deploy(&swarm.at("node-2"), &file(next, "3"), options).await.exit(exit),
            &["this deploy continues from the state it left"],
        );
        assert_eq!(tag(&swarm, "web").await, if exit == 0 { "3" } else { "1" });
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_an_operator_has_stopped_needs_a_decision() {
    for option in ["--step", "--canary=1", "apply"] {
        let (swarm, operator) = deployed(&stack("1", "1")).await;
        if option == "apply" {
            run(&killed_at(&swarm, "api"), &["apply", "shop", &format!("--pin=api={HUB}/app:2"), "--ack"]).await;
        } else {
            deploy(&operator, &stack("2", "1"), &[option]).await.exit(5);
        }
        let next = swarm.at("node-2");
        deploy(&next, &stack("3", "3"), &["--ack", "--dry-run", "--exit-code"]).await.exit(3);
        says(&deploy(&next, &stack("3", "3"), &["--ack"]).await.exit(3), &["needs a decision"]);
        assert!(next.writes().is_empty());
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_refusal_with_status_500_ends_the_change() {
    for name in ["api", "new"] {
        let (swarm, operator) = deployed(&stack("1", "1")).await;
        let refused = swarm.filtered("node-1", |call| {
            (call.path.contains("/services/") && call.body.contains("app:2")).then_some((500, "network net not found"))
        });
        let file = json!({ name: service("2") });
        assert!(deploy(&refused, &file, &[]).await.exit(1).took.as_secs() < 5);
        deploy(&operator, &file, &[]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_dry_run_tells_no_change_a_change_and_a_decision_apart() {
    let (_swarm, operator) = deployed(&stack("1", "1")).await;
    let one_task = json!({ "api": server("2", &[]) });
    let maybe_job = json!({ "new": app("1", &[], &json!({ "restart_policy": { "condition": "none" } })) });
    for (file, ack, exit) in [
        (stack("1", "1"), "--ack=data-stays", 0),
        (stack("2", "1"), "--ack=data-stays", 7),
        (stack("typo", "1"), "--ack", 1),
        (one_task.clone(), "--ack=replicas-reset:web", 3),
        (one_task.clone(), "--ack=data-stays,replicas-reset:api", 7),
        (one_task.clone(), "--ack", 7),
        (maybe_job.clone(), "--ack=data-stays", 3),
        (maybe_job, "--ack=workload-unknown", 7),
    ] {
        deploy(&operator, &file, &["--dry-run", "--exit-code", ack]).await.exit(exit);
    }
    says(&deploy(&operator, &one_task, &[]).await.exit(3), &["add `--ack=replicas-reset:api`"]);
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_dry_run_asks_for_no_decision_that_the_deploy_would_not_need() {
    let (swarm, operator) = deployed(&stack("1", "1")).await;
    assert_eq!(deploy(&killed_at(&swarm, "api"), &stack("2", "2"), &[]).await.code, None);
    for tag in ["2", "3"] {
        let said = deploy(&operator, &stack(tag, tag), &["--dry-run", "--exit-code"]).await.exit(7);
        says(&said, &["take it over"]);
    }
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_same_file_brings_back_what_was_removed_after_a_kill() {
    for removed in [&["api"][..], &["web"], &["api", "web"]] {
        let (swarm, operator) = deployed(&stack("1", "1")).await;
        assert_eq!(deploy(&killed_at(&swarm, "api"), &stack("2", "2"), &[]).await.code, None);
        for name in removed {
            swarm.sim.with(|world| world.remove_service(&format!("shop_{name}"))).unwrap();
        }
        deploy(&operator, &stack("2", "2"), &[]).await.exit(0);
        assert_eq!([tag(&swarm, "api").await, tag(&swarm, "web").await], ["2", "2"], "{removed:?}");
    }
}
