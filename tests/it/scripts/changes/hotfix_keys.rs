//! Tests of hotfixes in the console. `tests/it/process/secrets.rs` checks which values reach the terminal and
//! recordings.

use serde_json::json;

use crate::scripts::keys::Desk;
use crate::scripts::*;

async fn variables(operator: &Operator, settings: &str) -> Desk {
    let mut desk = Desk::configured(&operator.given, (120, 40), settings);
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/ w h o l e enter end e");
    desk.wait("the limits", 10, |text| text.contains("256 MiB") && text.contains("(hidden)")).await;
    desk
}

async fn template(swarm: &Swarm) -> Value {
    serde_json::from_str::<Value>(&swarm.spec("whole").await).unwrap()["TaskTemplate"].take()
}

#[tokio::test(start_paused = true)]
async fn each_edit_is_planned_applied_and_undone() {
    let variables_path = "/ContainerSpec/Env";
    for (keys, typed, said, path, wanted) in [
        ("enter", "1G", "256 MiB → 1 GiB", "/Resources/Limits/MemoryBytes", json!(1 << 30)),
        ("x", "", "256 MiB → none", "/Resources/Limits", json!({ "Pids": 100 })),
        ("j enter", "0.5", "none → 0.5", "/Resources/Limits/NanoCPUs", json!(500_000_000)),
        ("j j enter", "MARKER=1", "A changed", variables_path, json!(["A=MARKER=1", "B=<&>"])),
        ("a", "C=MARKER", "C added", variables_path, json!(["A=1", "B=<&>", "C=MARKER"])),
        ("j j j x", "", "B removed", variables_path, json!(["A=1"])),
    ] {
        let swarm = Swarm::start();
        let (operator, before) = (swarm.at("node-1"), template(&swarm).await);
        let mut desk = variables(&operator, "settle_seconds = 0").await;
        let has_no_value = |desk: &Desk| !format!("{:?}{}", desk.state(), desk.text()).contains("MARKER");
        desk.press(keys);
        if !typed.is_empty() {
            desk.key_in(typed);
            assert!(has_no_value(&desk));
            desk.press("enter");
        }
        desk.wait("the plan", 10, |text| text.contains(said) && text.contains("preview")).await;
        for (key, answer) in [
            ("W", "cannot be saved"),
            ("S", "not available for a hotfix or restore"),
            ("Y", "as a docker command: whole"),
        ] {
            desk.press(key);
            assert!(desk.text().contains(answer), "{}", desk.text());
        }
        desk.press("a");
        desk.wait("the outcome", 120, |text| text.contains("Done.") && text.contains(said)).await;
        assert_eq!(template(&swarm).await.pointer(path), Some(&wanted));
        assert!(has_no_value(&desk));
        desk.idle(3).await;
        desk.press("R");
        desk.wait("the way back", 10, |text| text.contains("preview")).await;
        if let Some((before, after)) = said.split_once(" → ") {
            assert!(desk.text().contains(&format!("{after} → {before}")), "{}", desk.text());
        }
        desk.press("a");
        desk.wait("the rollback", 120, |text| text.contains("Done.")).await;
        assert_eq!(template(&swarm).await, before);
    }
}

#[tokio::test(start_paused = true)]
async fn bad_input_stays_in_its_line_and_a_cancelled_edit_opens_no_plan() {
    let operator = Swarm::start().at("node-1");
    let mut desk = variables(&operator, "").await;
    for (keys, why) in [
        ("enter 5 1 2 enter", "is the unit missing?"),
        ("esc j x", "the selected setting is not set"),
        ("j enter enter", "type a value"),
        ("esc a X enter", "environment variable as NAME=VALUE"),
        ("= 1 enter esc", "a add a variable"),
    ] {
        desk.press(keys);
        desk.idle(1).await;
        assert!(desk.text().contains(why), "{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn a_read_only_console_offers_no_edit() {
    let operator = Swarm::start().at("node-1");
    let mut desk = variables(&operator, "read_only = true").await;
    assert_eq!(desk.lines().last().unwrap().trim(), "v show value  esc back");
    for key in ["enter", "a", "x"] {
        desk.press(key);
        assert!(desk.text().contains("this cluster is set to read-only"), "{}", desk.text());
    }
}
#[tokio::test(start_paused = true)]
async fn only_the_selected_value_is_revealed_and_its_edit_starts_with_it() {
    for (moves, expected) in [("enter", "B=MARKER +"), ("k j enter", "B=+"), ("v enter", "B=+")] {
        let swarm = Swarm::start();
        swarm.at("node-2").run(&["set", "whole", "--env-add", "B=MARKER "]).await.exit(0);
        let mut desk = variables(&swarm.at("node-1"), "settle_seconds = 0").await;
        desk.press("j j j v");
        desk.idle(1).await;
        assert_eq!(desk.text().matches("(hidden)").count(), 1, "{}", desk.text());
        desk.press(moves);
        assert!(!format!("{:?}{}", desk.state(), desk.text()).contains("MARKER"));
        desk.press("+ enter");
        desk.wait("the plan", 10, |text| text.contains("B changed") && text.contains("preview")).await;
        desk.idle(1).await;
        desk.press("a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(template(&swarm).await["ContainerSpec"]["Env"], json!(["A=1", expected]));
    }
}
