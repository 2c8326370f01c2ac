//! Tests that other changes update services in the same order as a deploy.

use super::*;

fn order(said: &Said) -> Vec<String> {
    let steps = said.json()["units"].as_array().unwrap().clone();
    steps
        .iter()
        .filter(|step| step["action"] != "none")
        .map(|step| step["member"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn pins_and_restarts_go_after_jobs_and_after_what_a_service_uses() {
    let mut file = json!({
        "api": server("1", &["SEARCH=http://search:9200"]), "check": job("1", 1, 0), "migrate": job("1", 1, 0),
        "search": server("1", &[]),
    });
    file["check"]["depends_on"] = json!(["api", "search"]);
    let (_swarm, operator) = deployed(&file).await;

    let pins = ["api", "check", "migrate", "search"].map(|name| format!("--pin={name}=2"));
    for options in [&[][..], &["--parallel"]] {
        let args = [&["plan", "shop", "--json"], options, &pins.each_ref().map(String::as_str)].concat();
        assert_eq!(order(&run(&operator, &args).await.exit(0)), ["migrate", "search", "api", "check"], "{options:?}");
    }
    let restart = run(&operator, &["restart", "shop", "--dry-run", "--json"]).await.exit(0);
    let servers: Vec<String> = order(&restart).into_iter().filter(|name| name == "api" || name == "search").collect();
    assert_eq!(servers, ["search", "api"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_restore_keeps_to_depends_on() {
    let file = |tag| {
        let mut file = json!({ "front": server(tag, &[]), "orders": server(tag, &[]) });
        file["front"]["depends_on"] = json!(["orders"]);
        file
    };
    let (_swarm, operator) = deployed(&file("1")).await;
    run(&operator, &["releases", "enable"]).await.exit(0);
    deploy(&operator, &file("2"), &[]).await.exit(0);
    let restore = run(&operator, &["rollback", "shop", "--release=1", "--dry-run", "--json"]).await.exit(0);
    assert_eq!(order(&restore), ["orders", "front"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn depends_on_outlasts_any_number_of_other_changes() {
    let mut file = json!({ "front": server("1", &[]), "orders": server("1", &[]) });
    file["front"]["depends_on"] = json!(["orders"]);
    let (_swarm, operator) = deployed(&file).await;
    for round in 0..55 {
        let [front, orders] = ["front", "orders"].map(|name| format!("shop_{name}={}", 2 - round % 2));
        run(&operator, &["scale", &front, &orders, "--settle", "0"]).await.exit(0);
    }
    let restart = run(&operator, &["restart", "shop", "--dry-run", "--json"]).await.exit(0);
    assert_eq!(order(&restart), ["orders", "front"]);
}
