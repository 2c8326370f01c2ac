//! Tests that a build that failed in one service is suspect for every other service, under any tag.

use super::*;
use crate::scripts::keys::Desk;

/// Returns a swarm in which `blog_store` runs the same image as `shop_store`, and `stable` is another tag of 1.0.1.
fn twins(new: &str) -> Swarm {
    let twin =
        format!("[[service]]\nname = 'blog_store'\nstack = 'blog'\nimage = '{HUB}/store:1.0.0'\npinned = true\n");
    Swarm::of(&scenario("", &format!("also = ['stable']\n{new}"), &twin))
}

const CRASHES: &str = "behaviour = 'exit:1'";

#[tokio::test(start_paused = true)]
async fn plans_and_the_refresh_know_of_a_failure_in_another_stack() {
    for story in ["failed update", "rollback", "another tool"] {
        let swarm = twins(if story == "rollback" { "" } else { CRASHES });
        let operator = swarm.at("node-1");
        match story {
            "failed update" => drop(operator.run(&UPDATE).await.exit(1)),
            "rollback" => {
                operator.run(&UPDATE).await.exit(0);
                operator.run(&["rollback", STORE]).await.exit(0);
            }
            _ => {
                deploy_store(&swarm, "1.0.1");
                pass(20).await;
                deploy_store(&swarm, "1.0.0");
            }
        }
        pass(600).await;
        let other = swarm.at("node-2");
        for pin in ["1.0.1", "stable"] {
            says(&other.run(&["apply", "blog_store", "--pin", pin]).await.exit(3), &["in shop_store"]);
        }
        says(&other.run(&["refresh", "blog"]).await.exit(0), &["in shop_store, 1.0.1"]);
        assert_eq!(tag(&swarm, "blog_store"), "1.0.0", "{story}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_build_that_has_worked_there_since_is_no_longer_suspect() {
    let operator = twins("").at("node-1");
    operator.run(&UPDATE).await.exit(0);
    operator.run(&["rollback", STORE]).await.exit(0);
    operator.run(&[&UPDATE[..], &["--ack"]].concat()).await.exit(0);
    operator.run(&["apply", "blog_store", "--pin", "1.0.1"]).await.exit(0);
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
