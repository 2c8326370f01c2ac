//! The builds behind tags: a redeploy keeps the running build, and a plan says which build a tag points to.

use super::*;

/// Returns a swarm in which `db` runs `latest` on `node-1`. The tag has since moved from 1.0.0 to 1.1.0.
fn swarm(is_pinned: bool, more: &str) -> Swarm {
    let images = [image("app:1.0.0", "also = ['latest']"), image("app:1.1.0", "also = ['latest']\nlater = true")];
    let db = format!(
        "[[service]]\nname = 'db'\nstack = 's'\nimage = '{HUB}/app:latest'\npinned = {is_pinned}\non_node = 'node-1'\n"
    );
    Swarm::of(&[NODE, "[[node]]\nname = 'node-2'\nmanager = true\n", &images.concat(), &db, more].concat())
}

async fn has_build(swarm: &Swarm, image: &str) -> bool {
    swarm.spec("db").await.contains(swarm.image(image).1.split_once('@').unwrap().1)
}

#[tokio::test(start_paused = true)]
async fn a_redeploy_keeps_the_build_that_runs() {
    let swarm = swarm(false, "");
    swarm.at("node-1").run(&["restart", "db"]).await.exit(0);
    assert!(has_build(&swarm, "app:1.0.0").await);
}

#[tokio::test(start_paused = true)]
async fn a_failed_redeploy_does_not_return_to_the_moved_tag() {
    let web = format!("[[service]]\nname = 'web'\nstack = 's'\nimage = '{HUB}/web:1'\npinned = true\n");
    let swarm = swarm(false, &[web, image("web:1", "behaviour = 'exit:1'")].concat());
    let said = swarm.at("node-1").run(&["restart", "s", "--ack"]).await;
    assert!(said.code != Some(0) && has_build(&swarm, "app:1.0.0").await, "{said:#?}");
}

#[tokio::test(start_paused = true)]
async fn an_unknown_build_is_not_replaced_unasked() {
    let swarm = swarm(false, "");
    let operator = swarm.at("node-2");
    let said = operator.run(&["restart", "db"]).await;
    assert!(said.has("warning build-unknown") && !has_build(&swarm, "app:1.1.0").await, "{said:#?}");
    operator.run(&["restart", "db", "--newest"]).await.exit(0);
    assert!(has_build(&swarm, "app:1.1.0").await);
}

#[tokio::test(start_paused = true)]
async fn what_a_tag_stands_for_is_said() {
    let (operator, pin) = (swarm(true, "").at("node-1"), format!("--pin={HUB}/app:1.0.0"));
    for (verb, words) in [
        (&["outdated"][..], "`latest` moves from 1.0.0 to 1.1.0"),
        (&["restart", "db", "--newest", "--dry-run"], "latest (1.0.0) → latest (1.1.0)"),
        (&["plan", "db", &pin], "`1.0.0` is the same image as `latest`"),
    ] {
        let said = operator.run(verb).await;
        assert!(said.has(words), "{said:#?}");
    }
}
