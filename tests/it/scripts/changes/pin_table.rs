//! Tests of the pin table, from the first key press to the rollback.

use crate::scripts::databases::nodes_and_registry;
use crate::scripts::diagnosis::demo_world::cluster;
use crate::scripts::keys::Desk;
use crate::scripts::*;

/// Returns a swarm with the stack `s`, whose services `api` and `worker` share a repository.
pub(super) fn stack() -> Swarm {
    let mut text = nodes_and_registry(3);
    let images =
        [("app:2.8.0", ""), ("app:2.9.0", ""), ("app:2.8.5", "platforms = ['linux/s390x']"), ("proxy:1.0", "")];
    text.extend(images.map(|(image, more)| format!("[[image]]\nref = '{HUB}/{image}'\nbehaviour = 'run'\n{more}\n")));
    text.extend([("api", "app:2.8.0"), ("proxy", "proxy:1.0"), ("worker", "app:2.8.0")].map(|(name, image)| {
        format!("[[service]]\nname = 's_{name}'\nstack = 's'\nimage = '{HUB}/{image}'\npinned = true\n")
    }));
    Swarm::of(&text)
}

pub(super) async fn tags(swarm: &Swarm) -> String {
    let mut tags = Vec::new();
    for name in ["s_api", "s_proxy", "s_worker"] {
        let spec: Value = serde_json::from_str(&swarm.spec(name).await).unwrap();
        tags.push(
            spec["TaskTemplate"]["ContainerSpec"]["Image"]
                .as_str()
                .unwrap()
                .split(['@', ':'])
                .nth(2)
                .unwrap()
                .to_owned(),
        );
    }
    tags.join(" ")
}

async fn open(operator: &Operator) -> Desk {
    let mut desk = Desk::open(operator, (80, 24));
    desk.wait("the list", 10, |text| text.contains("worker")).await;
    desk.press("p");
    desk.wait("the newest version", 10, |text| text.contains("NEWEST") && text.contains("2.9.0")).await;
    desk
}

async fn apply(desk: &mut Desk, key: &str) {
    desk.press(key);
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.idle(1).await;
    desk.press("a");
    desk.wait("a new task's output", 60, |text| {
        text.split_once("┤\n│").is_some_and(|(_, pane)| pane.contains("  starting r.example"))
    })
    .await;
    desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
}

#[tokio::test(start_paused = true)]
async fn each_way_to_pin_is_applied_and_rolled_back() {
    for (keys, expected) in [
        ("enter 2 . 9 . 0 enter", "2.9.0 1.0 2.8.0"),
        ("enter 2 . 9 tab enter", "2.9.0 1.0 2.8.0"),
        ("enter 2 . 9 enter", "2.9.0 1.0 2.8.0"),
        ("u *", "2.9.0 1.0 2.9.0"),
        ("u * x", "2.8.0 1.0 2.9.0"),
        ("u enter b a d esc", "2.9.0 1.0 2.8.0"),
        ("u enter enter", "2.9.0 1.0 2.8.0"),
        ("enter 2 . 9 ? esc . 0 enter", "2.9.0 1.0 2.8.0"),
    ] {
        let swarm = stack();
        let operator = swarm.at("node-1");
        let mut desk = open(&operator).await;
        desk.press(keys);
        apply(&mut desk, "P").await;
        assert_eq!(tags(&swarm).await, expected, "{keys}");
        desk.idle(3).await;
        apply(&mut desk, "R").await;
        assert_eq!(tags(&swarm).await, "2.8.0 1.0 2.8.0", "{keys}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_result_of_clearing_a_pin_says_so() {
    let operator = stack().at("node-1");
    operator.run(&["apply", "s", &format!("--pin=api={HUB}/app:2.9.0"), "--ack"]).await.exit(0);
    let mut desk = open(&operator).await;
    desk.press("x P");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.idle(1).await;
    desk.press("a");
    desk.wait("the result", 60, |text| text.contains("Done. The pins were saved. No task was restarted.")).await;
}

#[tokio::test(start_paused = true)]
async fn a_typo_and_a_wrong_platform_show_in_their_rows() {
    let operator = stack().at("node-1");
    let mut desk = open(&operator).await;
    desk.press("enter 2 . 9 . O");
    desk.wait("the check", 10, |text| text.contains("no such tag")).await;
    insta::assert_snapshot!("typo", desk.text());
    desk.press("tab enter end enter 2 . 8 . 5 enter");
    desk.wait("both checks", 10, |text| text.contains("platform matches") && text.contains("s390x")).await;
    insta::assert_snapshot!("platform", desk.text());
}

#[tokio::test(start_paused = true)]
async fn the_text_is_the_same_draft_and_keeps_its_comments() {
    let operator = stack().at("node-1");
    let mut desk = open(&operator).await;
    desk.press("u t end");
    desk.type_in(" # ticket 7");
    desk.press("esc t enter 2 . 8 . 0 enter t");
    assert!(desk.text().contains("app:2.8.0\" # ticket 7"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_database_shows_which_level_decides() {
    let (_swarm, operator) = cluster(2, "mgr-1");
    let mut desk = Desk::open(&operator, (100, 24));
    desk.wait("the list", 10, |text| text.contains("storefront")).await;
    desk.press("/ l e d g e r enter home p");
    desk.wait("the table", 10, |text| text.contains("newer: 17.10")).await;
    for tag in ["17.9-spock5.0.6-standard-2", "17.10-spock5.0.10-standard-1"] {
        desk.press("enter");
        desk.key_in(tag);
        desk.press("enter down");
    }
    desk.wait("both levels", 10, |text| text.contains("from all") && !text.contains("checking")).await;
    insta::assert_snapshot!(desk.text());
}
#[tokio::test(start_paused = true)]
async fn a_wrong_pin_is_corrected_in_place() {
    let operator = stack().at("node-1");
    let mut desk = open(&operator).await;
    desk.press("enter 2 . 9 . 1 enter");
    desk.wait("the check", 10, |text| text.contains("no such tag")).await;
    desk.press("enter backspace");
    desk.wait("the start of a tag", 10, |text| text.contains("> 2.9. ")).await;
    desk.press("0 enter");
    desk.wait("the check", 10, |text| text.contains("supports the platform of all 3 nodes")).await;
    desk.press("t end [ esc t");
    desk.wait("the broken text", 10, |text| text.contains("1 error ╮") && text.contains("│ ✖ Line 5")).await;
}

#[tokio::test(start_paused = true)]
async fn a_blocked_service_keeps_its_pin() {
    for blocked in ["9.9.9", "2.8.5"] {
        let swarm = stack();
        let operator = swarm.at("node-1");
        let pins = [format!("--pin=api={HUB}/app:{blocked}"), format!("--pin=worker={HUB}/app:2.9.0")];
        operator.run(&["apply", "s", &pins[0], &pins[1], "--partial", "--ack"]).await.exit(0);
        assert_eq!(tags(&swarm).await, "2.8.0 1.0 2.9.0");
        let said = operator.run(&["pins", "s"]).await;
        assert!(said.has("2.9.0") && !said.has(blocked), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_command_suggests_the_tag_too() {
    let swarm = stack();
    for verb in ["check", "plan"] {
        let said = swarm.at("node-1").run(&[verb, "s", &format!("--pin=api={HUB}/app:2.9.O")]).await.exit(1);
        assert!(said.has("tag 2.9.O does not exist") && said.has("did you mean 2.9.0?"), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_row_of_a_blocked_step_says_why_it_was_left_out() {
    let swarm = stack();
    let mut desk = open(&swarm.at("node-1")).await;
    desk.press("u * enter 2 . 8 . 5 enter P");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    for key in ["a", "enter"] {
        desk.idle(1).await;
        desk.press(key);
    }
    desk.wait("the outcome", 120, |text| text.contains("Done")).await;
    assert!(
        desk.lines().iter().any(|line| line.contains("api") && line.contains("left out: blocked")),
        "{}",
        desk.text()
    );
}

#[tokio::test(start_paused = true)]
async fn typing_replaces_a_wrong_pin() {
    let operator = stack().at("node-1");
    let mut desk = open(&operator).await;
    desk.press("enter 2 . 8 . 5 enter");
    desk.wait("the check", 10, |text| text.contains("s390x")).await;
    desk.press("enter 2 . 9 . 0 enter");
    desk.wait("the check", 10, |text| text.contains("platform matches")).await;
}

#[tokio::test(start_paused = true)]
async fn the_newest_version_keeps_the_major_of_a_database_that_only_its_labels_show() {
    let images = ["17.9", "17.10", "18.4"].map(|tag| format!("[[image]]\nref = '{HUB}/own:{tag}'\n")).concat();
    let labels = "spec.Labels = { 'pgedge.database.id' = 'db', 'pgedge.component' = 'postgres' }";
    let service = format!("[[service]]\nname = 'n1'\nimage = '{HUB}/own:17.9'\n{labels}\n");
    let swarm = Swarm::of(&(nodes_and_registry(1) + &images + &service));
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the list", 10, |text| text.contains("17.9")).await;
    desk.press("p");
    desk.wait("the newest version", 10, |text| text.contains("minor [17.10]  major 18.4")).await;
}

#[tokio::test(start_paused = true)]
async fn a_reopened_typo_still_has_its_suggestion() {
    let operator = stack().at("node-1");
    let mut desk = open(&operator).await;
    desk.press("enter 2 . 8 . O enter");
    desk.wait("the check", 10, |text| text.contains("no such tag")).await;
    desk.press("enter");
    assert!(desk.text().contains("Did you mean 2.8.0?"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn the_table_says_why_a_newer_tag_is_not_offered() {
    let operator = stack().at("node-1");
    operator.run(&["apply", "s", &format!("--pin=api={HUB}/app:2.9.0")]).await.exit(0);
    operator.run(&["rollback", "s_api"]).await.exit(0);
    open(&operator).await.wait("the reason", 10, |text| text.contains("2.9.0 was rolled back")).await;
}
