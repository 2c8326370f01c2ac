//! Tests of deploying again after a failed deploy.

use super::*;

fn web(tag: &str, variables: &[&str], on_failure: &str) -> Value {
    json!({ "web": app(tag, variables, &json!({ "update_config": { "failure_action": on_failure } })) })
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_image_that_failed_gets_another_try_with_other_settings() {
    let fix = ["SIM_BEHAVIOUR=run"];
    for (first_try, on_failure) in
        [("deploy", "pause"), ("deploy", "rollback"), ("docker", "rollback"), ("apply", "pause")]
    {
        let (swarm, operator) = deployed(&web("1", &[], on_failure)).await;
        match first_try {
            "deploy" => drop(deploy(&operator, &web("crash", &[], on_failure), &[]).await.exit(1)),
            "docker" => docker_deploy(&swarm, &web("crash", &[], on_failure)).await,
            _ => drop(run(&operator, &["apply", "shop", &format!("--pin=web={HUB}/app:crash")]).await.exit(1)),
        }
        pass(60).await;
        deploy(&operator, &web("crash", &[], on_failure), &[]).await.exit(3);
        says(&deploy(&operator, &web("crash", &fix, on_failure), &[]).await.exit(0), &["with other settings"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_a_person_rolled_back_stays_out_with_any_settings() {
    let (_swarm, operator) = deployed(&web("1", &[], "pause")).await;
    deploy(&operator, &web("2", &[], "pause"), &[]).await.exit(0);
    run(&operator, &["rollback", "shop"]).await.exit(0);
    says(&deploy(&operator, &web("2", &["POOL=9"], "pause"), &[]).await.exit(3), &["warning brings-back"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_service_that_failed_does_not_stop_its_own_fix() {
    let file = |tag, more: &[&str]| json!({ "api": server(tag, &["SIM_BEHAVIOUR=run"]), "new": server(tag, more) });
    let (_swarm, operator) = deployed(&json!({ "api": server("1", &["SIM_BEHAVIOUR=run"]) })).await;
    deploy(&operator, &file("crash", &[]), &[]).await.exit(1);
    deploy(&operator, &file("crash", &["SIM_BEHAVIOUR=run"]), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn one_crash_at_the_first_start_is_no_failure() {
    for (life, since) in [(45, 25), (270, 25), (270, 130)] {
        let (swarm, file) = (swarm(&[], ""), json!({ "beat": server("1", &[]) }));
        let operator = swarm.at("node-1");
        docker_deploy(&swarm, &file).await;
        pass(life).await;
        swarm.sim.with(|world| world.crash_once("shop_beat")).unwrap();
        pass(since).await;
        let said = deploy(&operator, &file, &[]).await.exit(0);
        assert!(said.took.as_secs() <= 120 && !said.has("failing") && !said.has("trouble"), "{said:?}");
        run(&operator, &["status", "shop"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_retry_is_not_green_while_a_client_that_it_broke_stays_down() {
    let client = app("1", &["SIM_USES=db:1"], &json!({ "restart_policy": { "max_attempts": 1 } }));
    let file = |patch, start| json!({ "db": database(patch, start), "web": client });
    let (swarm, operator) = deployed(&file("1", 0)).await;
    deploy(&operator, &file("2", 500), &[]).await.exit(1);
    says(&deploy(&operator, &file("2", 0), &[]).await.exit(5), &["broken by an earlier deploy"]);
    assert_eq!(tag(&swarm, "db").await, "7.2.2");
    deploy(&operator, &file("2", 0), &[]).await.exit(1);
    run(&operator, &["restart", "shop_web"]).await.exit(0);
    says(&deploy(&operator, &file("2", 0), &[]).await.exit(0), &["nothing to do"]);
}
