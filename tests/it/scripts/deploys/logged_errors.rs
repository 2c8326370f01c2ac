//! Tests of how a deploy interprets the logs of its old and new tasks.

use super::*;

const ORDER: &str = "POST /orders 201";
const FAILED_ORDER: &str = "POST /orders 500";

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_deploy_waits_for_the_requests_that_the_old_tasks_got() {
    for (line, exit, words) in [(FAILED_ORDER, 1, "was rolled back"), (ORDER, 0, "requests, none with a 5xx")] {
        let (_swarm, operator) = deployed(&json!({ "web": server("1", &[&format!("SIM_LOGS={ORDER}")]) })).await;
        let file = json!({ "web": server("2", &[&format!("SIM_LOGS_LATER=18 {line}")]) });
        let said = deploy(&operator, &file, &[]).await.exit(exit);
        says(&said, &["waiting for requests to the new tasks", words]);
        assert!(!said.has("waiting for Docker"), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_migration_that_breaks_the_old_tasks_too_is_named() {
    let breaks_at = |second: u64| format!("SIM_LOGS_LATER={second} {FAILED_ORDER}");
    let old = server("1", &[&format!("SIM_LOGS={ORDER}"), &breaks_at(425)]);
    for web in [server("2", &[&breaks_at(0)]), old.clone()] {
        let (_swarm, operator) = deployed(&json!({ "web": old })).await;
        let said = deploy(&operator, &json!({ "migrate": job("2", 30, 0), "web": web }), &[]).await.exit(5);
        says(&said, &["since the job shop_migrate ran", "`pinnace logs shop_migrate", "`--on-errors report`"]);
        assert_eq!(said.err.contains("`--on-errors roll-back`"), web != old, "{said:?}");
        says(&run(&operator, &["why", "shop_web"]).await, &["likely: the job shop_migrate"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_red_fix_does_not_lead_back_to_the_broken_build() {
    let logging = |tag, line: &str| json!({ "web": server(tag, &[&format!("SIM_LOGS={line}")]) });
    let (_swarm, operator) = deployed(&logging("1", "INFO job done")).await;
    says(&deploy(&operator, &logging("2", "KeyError: 'tax'"), &[]).await.exit(5), &["undoes the change"]);
    pass(60).await;
    let said = deploy(&operator, &logging("3", "TypeError: no rate"), &[]).await.exit(5);
    assert!(said.err.contains("the previous revision logged errors too") && !said.err.contains("undoes"), "{said:?}");
    pass(60).await;
    says(&deploy(&operator, &logging("1", "INFO job done"), &[]).await.exit(0), &["the errors have stopped"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_is_no_firm_evidence_is_shown_and_fails_no_deploy() {
    for (variables, words) in [
        (["SIM_LOGS=POST /orders 403", "SIM_LOGS_EVERY=1000 GET /help 200"], "refuses requests that it used to serve"),
        (["SIM_LOGS=POST /orders 201", "SIM_LOGS_EVERY=1000 ERROR no rates"], "the new tasks log an error: no rates"),
        (["SIM_LOGS=POST /orders 500", "SIM_LOGS_EVERY=1000 ERROR the bank answered 503"], "the bank answered 503"),
    ] {
        let (_swarm, operator) = deployed(&json!({ "web": server("1", &[&format!("SIM_LOGS={ORDER}")]) })).await;
        says(&deploy(&operator, &json!({ "web": server("2", &variables) }), &[]).await.exit(0), &[words]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_old_task_that_crashes_while_the_deploy_restarts_its_server_is_excused() {
    let worker = server("1", &["SIM_BEHAVIOUR=exit-after:416:1", "CACHE=redis"]);
    let (swarm, operator) = deployed(&json!({ "redis": database("1", 0), "worker": worker })).await;
    let file = json!({ "redis": database("2", 0), "worker": server("2", &["CACHE=redis"]) });
    let said = deploy(&operator, &file, &[]).await.exit(0);
    assert_eq!(tasks(&swarm, "worker").await[0]["Status"]["State"], "failed", "{said:?}");
    assert!(said.took.as_secs() < 60, "{said:?}");
}
