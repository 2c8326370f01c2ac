//! A second fix that waits for a change which is only being watched.

use super::*;

const OFFER: &str = "E end watch, apply";

/// Starts the redeploy of `web`, and opens the plan of a service of the same stack.
async fn second_fix(operator: &Operator, service: &str) -> Desk {
    let settings = format!("settle_seconds = 300\nprobe_image = '{HUB}/busybox:1'\n");
    let mut desk = Desk::configured(&operator.given, (120, 40), &settings);
    desk.wait("the first screen", 10, |text| text.contains("shop")).await;
    desk.press("/ w e b enter end d");
    desk.wait("the first plan", 10, |text| text.contains("Redeploy shop_web") && text.contains("up to date")).await;
    desk.press("a");
    desk.idle(3).await;
    desk.press("esc esc /");
    desk.type_in(service);
    desk.press("enter end d");
    desk.wait("the second plan", 10, |text| text.contains("is not finished") && text.contains("up to date")).await;
    desk
}

async fn changes(operator: &Operator) -> Value {
    operator.run(&["history", "shop", "--json"]).await.json()["changes"].take()
}

#[tokio::test(start_paused = true)]
async fn a_key_ends_the_watch_and_the_waiting_plan_follows() {
    let monitored = "spec.UpdateConfig = { Parallelism = 1, Monitor = 200_000_000_000 }";
    for (policy, service) in [("", "api"), ("", "web"), (monitored, "api")] {
        let operator = shop(policy).at("node-1");
        let mut desk = second_fix(&operator, service).await;
        desk.press("E");
        assert!(desk.text().contains("still has tasks or a gate"), "{}", desk.text());
        desk.wait("the key", 90, |text| text.contains(OFFER)).await;
        desk.idle(8).await;
        desk.press("E");
        desk.wait("the second change", 10, |text| text.contains("starting") && !text.contains("› plan")).await;
        let all = changes(&operator).await;
        let told = [&all[0]["outcome"], &all[1]["outcome"], &all[1]["orders"][0]["order"]];
        assert_eq!(told, ["running", "done", "end the watch"], "{all:#}");
        let state = desk.state();
        let step = &state.model.clusters[state.model.active].local_changes[0].progress.steps[0];
        assert!(step.checked.as_ref().unwrap().starts_with("6 tasks stayed up for 8 s"), "{step:?}");
        assert!(step.notes[0].contains("ended early"), "{step:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_gate_is_skipped() {
    let probed = "labels = { 'pinnace.probe' = 'http://:8080/healthz' }\nspec.UpdateConfig = { Parallelism = 0, Monitor = 200_000_000_000 }";
    let operator = shop(&format!("{NETWORK}{probed}")).at("node-1");
    let mut desk = second_fix(&operator, "api").await;
    let is_probed = || operator.writes().iter().any(|call| call.path.ends_with("/services/create"));
    desk.wait("the key", 260, |text| text.contains(OFFER)).await;
    assert!(is_probed(), "{}", desk.text());
}
