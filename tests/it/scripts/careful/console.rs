//! Tests of starting and ending a canary hold from the console.

use super::*;

/// Opens the plan that redeploys a service.
async fn plan(swarm: &Swarm, service: &str) -> Desk {
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the fleet", 10, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in(service);
    desk.press("enter G d");
    desk.wait("the plan", 30, |text| text.contains("a apply")).await;
    desk
}

async fn held(swarm: &Swarm) -> Desk {
    let mut desk = plan(swarm, "web").await;
    desk.press("o");
    assert!(desk.text().contains("▌[ ] f  canary first") && !desk.text().contains("pause"), "{}", desk.text());
    desk.press("space");
    assert!(desk.text().contains("▌[x] f  canary first"), "{}", desk.text());
    desk.press("esc");
    desk.wait("the canary", 10, |text| text.contains("canary: 1 of 6 tasks first") && text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the hold", 60, |text| text.contains("web is held") && text.contains("stderr lines/min")).await;
    desk
}

#[tokio::test(start_paused = true)]
async fn the_footer_leads_to_the_canary_and_out_of_it() {
    for (key, end, kept) in [("C", "✓ Done.", 0), ("R", "was rolled back.", 5)] {
        let swarm = shop("");
        let before = running(&swarm, "1").await;
        let mut desk = held(&swarm).await;
        assert!(desk.lines()[23].contains("C continue  R roll back the canary"), "{}", desk.text());
        for answer in ["C  restart the remaining tasks of web", "R  restart the canary of web again"] {
            assert!(desk.text().contains(answer), "{}", desk.text());
        }
        let mut other = Desk::open(&swarm.at("node-2"), (80, 24));
        other.wait("the row", 30, |text| text.contains("held, 1 of 6 tasks updated")).await;
        desk.press(key);
        desk.wait("the end", 200, |text| text.contains(end)).await;
        assert_eq!(running(&swarm, "1").await.iter().filter(|task| before.contains(task)).count(), kept);
    }
}

#[tokio::test(start_paused = true)]
async fn a_hold_in_a_console_is_decided_from_elsewhere() {
    let swarm = shop("");
    let mut desk = held(&swarm).await;
    desk.pass(3000, |_| ()).await;
    assert!(resume(&swarm.at("node-2"), "shop", &["--continue"]).await.exit(0).took.as_secs() < 60);
    desk.wait("the news", 30, |text| text.contains("Done.")).await;
}

#[tokio::test(start_paused = true)]
async fn a_console_compares_the_tasks_of_a_hold_that_a_verb_left() {
    let swarm = shop("");
    apply(&swarm.at("node-2"), "2", &["--canary", "1"]).await.exit(5);
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the row", 30, |text| text.contains("held, 1 of 6 tasks updated") && !text.contains("pending")).await;
    desk.press("/");
    desk.type_in("web");
    desk.press("enter G R");
    desk.wait("the comparison", 30, |text| text.contains("tasks running             1             5")).await;
    meddle(&swarm, "shop_web", |spec| spec["Labels"]["edited"] = json!("yes"));
    desk.wait("the spread", 120, |text| text.contains("2 tasks were updated instead of 1")).await;
}

#[tokio::test(start_paused = true)]
async fn a_rollback_of_another_service_ends_the_hold_of_this_console() {
    let swarm = shop("");
    let mut desk = held(&swarm).await;
    let (good, bad) = (swarm.image("app:1").1, swarm.image("app:crashes").1);
    meddle(&swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(bad));
    desk.idle(120).await;
    desk.press("esc esc /");
    desk.type_in("api");
    desk.press("enter G R");
    desk.wait("the plan", 30, |text| {
        text.contains("first roll back the canary of shop_web") && text.contains("a apply")
    })
    .await;
    desk.press("a");
    desk.wait("the end", 200, |text| text.contains("Done")).await;
    assert!(swarm.spec("shop_api").await.contains(&good) && policies(&swarm).await[0].is_null());
}

#[tokio::test(start_paused = true)]
async fn no_key_pretends_to_be_a_brake() {
    let swarm = shop("");
    let mut desk = plan(&swarm, "api").await;
    desk.press("f");
    assert!(
        desk.text().contains("no canary: the update replaces only 1 task")
            && !desk.lines()[23].contains("canary first"),
        "{}",
        desk.text()
    );

    let mut desk = plan(&swarm, "web").await;
    desk.press("a");
    desk.wait("the rollout", 30, |text| text.contains("tasks ready")).await;
    assert!(!desk.lines()[23].contains("x stop"), "{}", desk.text());
    desk.press("x");
    assert!(
        desk.text().contains("Docker cannot stop partway through web") && desk.text().contains("R to roll back now"),
        "{}",
        desk.text()
    );
}
