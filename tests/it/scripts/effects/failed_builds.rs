//! Tests that a build that failed in one service is suspect for every other service, under any tag.

use super::*;
use crate::scripts::keys::Desk;
use crate::scripts::revisions::docker_rollback;

/// Returns a swarm in which `blog_store` runs the same image as `shop_store`, and `stable` is another tag of 1.0.1.
fn twins(new: &str) -> Swarm {
    let twin =
        format!("[[service]]\nname = 'blog_store'\nstack = 'blog'\nimage = '{HUB}/store:1.0.0'\npinned = true\n");
    Swarm::of(&scenario("env = ['SIM_LOGS=GET /products 200']", &format!("also = ['stable']\n{new}"), &twin))
}

const CRASHES: &str = "behaviour = 'exit:1'";

/// Checks what a plan and a refresh make of build 1.0.1 for `blog_store`, some time after it left `shop_store`.
async fn assert_suspect(swarm: &Swarm, story: &str) {
    pass(600).await;
    assert_eq!(tag(swarm, STORE), "1.0.0", "{story}");
    let other = swarm.at("node-2");
    for pin in ["1.0.1", "stable"] {
        let said = other.run(&["apply", "blog_store", "--pin", pin]).await;
        assert_eq!(said.code, Some(3), "{story}: {said:?}");
        says(&said, &["fails-elsewhere", "in shop_store"]);
    }
    says(&other.run(&["refresh", "blog"]).await.exit(0), &["in shop_store, 1.0.1"]);
    assert_eq!(tag(swarm, "blog_store"), "1.0.0", "{story}");
}

fn edit_store(swarm: &Swarm, over: &Value) {
    swarm.sim.with(|world| merge_spec(world, STORE, over)).unwrap();
}

#[tokio::test(start_paused = true)]
async fn plans_and_the_refresh_know_of_a_failure_in_another_stack() {
    let swarm = twins(CRASHES);
    swarm.at("node-1").run(&UPDATE).await.exit(1);
    assert_suspect(&swarm, "failed update").await;

    let swarm = twins(CRASHES);
    deploy_store(&swarm, "1.0.1");
    pass(20).await;
    deploy_store(&swarm, "1.0.0");
    assert_suspect(&swarm, "another tool").await;
}

#[tokio::test(start_paused = true)]
async fn a_failure_stays_known_after_dockers_own_rollback() {
    for story in ["another tool", "pinnace", "scaled afterwards"] {
        let swarm = twins(CRASHES);
        edit_store(&swarm, &json!({ "UpdateConfig": { "Parallelism": 1, "FailureAction": "rollback" } }));
        if story == "pinnace" {
            swarm.at("node-1").run(&UPDATE).await.exit(1);
        } else {
            deploy_store(&swarm, "1.0.1");
        }
        pass(60).await;
        if story == "scaled afterwards" {
            edit_store(&swarm, &json!({ "Mode": { "Replicated": { "Replicas": 2 } } }));
        }
        assert_suspect(&swarm, story).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_build_that_ran_and_failed_its_requests_stays_known() {
    for (status, is_by_pinnace) in [(500, true), (404, true), (500, false), (404, false)] {
        let swarm = twins(&format!("env = ['SIM_LOGS=GET /products {status}']"));
        let operator = swarm.at("node-1");
        if is_by_pinnace {
            assert_ne!(operator.run(&UPDATE).await.code, Some(0));
        } else {
            deploy_store(&swarm, "1.0.1");
        }
        pass(60).await;
        if tag(&swarm, STORE) == "1.0.1" {
            operator.run(&["rollback", STORE]).await.exit(0);
        }
        assert_suspect(&swarm, &format!("{status} {is_by_pinnace}")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_build_that_worked_until_its_rollback_is_not_suspect() {
    for is_by_pinnace in [true, false] {
        let swarm = twins("");
        let operator = swarm.at("node-1");
        operator.run(&UPDATE).await.exit(0);
        if is_by_pinnace {
            operator.run(&["rollback", STORE]).await.exit(0);
        } else {
            docker_rollback(&swarm, STORE);
        }
        pass(60).await;
        assert_eq!(tag(&swarm, STORE), "1.0.0");
        operator.run(&["apply", "blog_store", "--pin", "1.0.1"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_build_that_has_worked_there_since_is_no_longer_suspect() {
    let swarm = twins(CRASHES);
    let operator = swarm.at("node-1");
    let plan = ["plan", "blog_store", "--pin", "1.0.1"];
    operator.run(&UPDATE).await.exit(1);
    assert!(operator.run(&plan).await.has("fails-elsewhere"));
    set_variables(&swarm, STORE, &["SIM_BEHAVIOUR=run"]);
    pass(60).await;
    operator.run(&[&UPDATE[..], &["--ack"]].concat()).await.exit(0);
    assert!(!operator.run(&plan).await.exit(0).has("fails-elsewhere"));
}

#[tokio::test(start_paused = true)]
async fn the_chooser_says_where_a_build_has_failed() {
    let swarm = twins(CRASHES);
    swarm.at("node-1").run(&UPDATE).await.exit(1);
    let mut desk = Desk::open(&swarm.at("node-2"), (120, 40));
    desk.wait("the list", 10, |screen| screen.contains("blog")).await;
    desk.press("/");
    desk.type_in("blog_store");
    desk.press("enter end I");
    desk.wait("the mark", 20, |screen| screen.contains("! failed in shop_store")).await;
}
