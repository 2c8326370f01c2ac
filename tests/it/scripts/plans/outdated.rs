//! The `outdated` and `keep` commands, `--update`, and the check of a stack file. `tests/it/changes/stack_files.rs`
//! tests a real deploy.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::registry_requests::RegistryRequests;
use crate::scripts::databases::{nodes_and_registry, says};
use crate::scripts::keys::Desk;
use crate::scripts::{HUB, Operator, Swarm, down};

fn shop() -> Swarm {
    let mut text = nodes_and_registry(3);
    let tags = "api:1.6.0 api:1.6.1 api:1.6.2 api:1.6.3-rc1 api:1.6.4-debug api:1.7.0 api:2.0.0 web:stable mysql:8.0.40 mysql:8.0.41 mysql:8.4.6";
    for image in tags.split(' ') {
        let _ = writeln!(text, "[[image]]\nref = '{HUB}/{image}'\ncreated = '20d ago'");
    }
    let _ = writeln!(text, "[[image]]\nref = '{HUB}/api:1.99.0'\ncreated = '900d ago'");
    let _ = writeln!(text, "[[image]]\nref = '{HUB}/web:stable'\nsalt = 'new'\nlater = true\ncreated = '1d ago'");
    for (name, image) in [("api", "api:1.6.0"), ("jobs", "api:1.6.0"), ("web", "web:stable"), ("db", "mysql:8.0.40")] {
        let _ =
            writeln!(text, "[[service]]\nname = 'shop_{name}'\nstack = 'shop'\nimage = '{HUB}/{image}'\npinned = true");
        if name == "db" {
            text.push_str("labels = { 'pinnace.data' = 'disposable' }\n");
        }
    }
    Swarm::of(&text)
}

async fn outdated(operator: &Operator, service: &str) -> Value {
    let row = operator.run(&["outdated", service, "--json"]).await.exit(0).json()["services"][0].clone();
    json!([row["moved"], row["patch"], row["minor"], row["major"]])
}

async fn tags(swarm: &Swarm) -> Vec<String> {
    let tasks = swarm.tasks(&["shop_api", "shop_db", "shop_jobs"]).await;
    tasks.iter().map(|task| task.2.split('@').next().unwrap().rsplit(':').next().unwrap().to_owned()).collect()
}

async fn pin(operator: &Operator, tag: &str) {
    operator.run(&["apply", "shop", &format!("--pin=api={HUB}/api:{tag}"), "--ack"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn each_level_is_named_and_what_was_rolled_back_is_not() {
    let operator = shop().at("node-1");
    assert_eq!(outdated(&operator, "shop_api").await, json!([false, "1.6.2", "1.99.0", "2.0.0"]));
    assert_eq!(outdated(&operator, "shop_web").await, json!([true, null, null, null]));
    says(&operator.run(&["outdated", "--details"]).await.exit(0), "1.99.0 is older than the running image");
    pin(&operator, "1.6.2").await;
    operator.run(&["rollback", "shop_api", "--ack"]).await.exit(0);
    assert_eq!(outdated(&operator, "shop_api").await[1], "1.6.1");
}

#[tokio::test(start_paused = true)]
async fn an_update_takes_its_level_and_leaves_data_and_stray_tags_alone() {
    for (level, expected) in [
        ("digest", ["1.6.0", "8.0.40", "1.6.0"]),
        ("patch", ["1.6.2", "8.0.41", "1.6.2"]),
        ("minor", ["1.7.0", "8.0.41", "1.7.0"]),
    ] {
        let swarm = shop();
        let operator = swarm.at("node-1");
        operator.run(&["apply", "shop", "--update", level, "--ack"]).await.exit(0);
        assert_eq!(tags(&swarm).await, expected, "{level}");
        assert_eq!(swarm.tasks(&["shop_web"]).await[0].2, swarm.image("web:stable").1);
        says(&operator.run(&["apply", "shop", "--update", level]).await.exit(0), "nothing to do");
    }
}

#[tokio::test(start_paused = true)]
async fn a_registry_that_is_down_is_not_taken_for_one_without_news() {
    let swarm = shop();
    down(&swarm, HUB);
    says(&swarm.at("node-1").run(&["outdated"]).await.exit(1), "newer tags are unknown: ");
    says(&swarm.at("node-1").run(&["apply", "shop", "--update", "patch"]).await.exit(1), "error not-updated");
}

#[tokio::test(start_paused = true)]
async fn it_costs_a_list_for_each_repository_and_a_head_for_each_tag() {
    let (operator, requests) = RegistryRequests::of(&shop());
    operator.run(&["outdated"]).await.exit(0);
    let (by_digest, mut all): (Vec<String>, Vec<String>) =
        requests.take().into_iter().partition(|request| request.contains("sha256:"));
    assert!(
        by_digest.len() == 4 && by_digest.iter().all(|request| request.contains("/web/")),
        "the two builds of the moved tag: {by_digest:?}"
    );
    all.sort_unstable();
    let lists = ["api", "mysql", "web"].map(|name| format!("GET /v2/{name}/tags/list"));
    let heads = ["api/manifests/1.6.0", "mysql/manifests/8.0.40", "web/manifests/stable"];
    assert_eq!(all, [lists, heads.map(|path| format!("HEAD /v2/{path}"))].concat());
}

#[tokio::test(start_paused = true)]
async fn marked_rows_become_updates() {
    let swarm = shop();
    let mut desk = Desk::open(&swarm.at("node-1"), (120, 40));
    desk.wait("the footer", 10, |text| text.contains("u refresh")).await;
    desk.press("u");
    desk.wait("the rows", 30, |text| text.contains("4 of 4 services can be updated") && text.contains("built 20"))
        .await;
    assert!(desk.text().contains("[1.6.2]") && desk.text().contains("new build"), "{}", desk.text());
    desk.press("* * right");
    desk.wait("the stray tag's age", 30, |text| text.contains("[1.7.0]")).await;
    desk.press("space space enter");
    desk.wait("the plan", 30, |text| text.contains("1.7.0") && text.contains("8.0.41") && text.contains("apply")).await;
    desk.press("w a");
    desk.wait("the end", 300, |text| text.contains("Refresh: 2 updated.")).await;
    assert_eq!(tags(&swarm).await, ["1.7.0", "8.0.41", "1.6.0"]);
}

#[tokio::test(start_paused = true)]
async fn the_refresh_screen_finds_a_tag_that_was_pushed_since_it_was_last_open() {
    let swarm = shop();
    let mut desk = Desk::open(&swarm.at("node-1"), (120, 40));
    desk.wait("the footer", 10, |text| text.contains("u refresh")).await;
    desk.press("u");
    desk.wait("the rows", 30, |text| text.contains("[1.6.2]")).await;
    desk.press("esc");

    let source = swarm_sim::reference(&format!("{HUB}/api:1.7.0")).unwrap();
    swarm.sim.with(|world| world.registries.get_mut(HUB).unwrap().tag("1.6.9", &source, None)).unwrap();
    desk.idle(20).await;
    desk.press("u");
    desk.wait("the new tag", 30, |text| text.contains("[1.6.9]")).await;
}

#[tokio::test(start_paused = true)]
async fn what_runs_and_what_ran_is_kept() {
    let swarm = shop();
    let operator = swarm.at("node-1");
    for tag in ["1.6.1", "1.6.2", "1.7.0"] {
        pin(&operator, tag).await;
    }
    let kept = operator.run(&["keep", "shop_api"]).await.exit(0).out;
    let has = |tag| kept.contains(swarm.image(&format!("api:{tag}")).1.split('@').nth(1).unwrap());
    assert_eq!(["1.6.0", "1.6.1", "1.6.2", "1.7.0", "2.0.0"].map(has), [true, true, true, true, false], "{kept}");
}

#[tokio::test(start_paused = true)]
async fn the_gate_stops_a_deploy_that_undoes_a_pin_or_a_rollback() {
    let operator = shop().at("node-1");
    let path = operator.home().join("stack.yml");
    let file = path.to_str().unwrap();
    let gate = async |service: &str, tag: &str| {
        std::fs::write(&path, format!("services:\n  {service}:\n    image: {HUB}/api:{tag}\n")).unwrap();
        operator.run(&["check", "shop", "--stack-file", file]).await
    };
    gate("api", "1.6.1").await.exit(0);
    for service in ["api", "new"] {
        says(&gate(service, "9").await.exit(1), "error image-not-found");
    }
    says(&gate("api", "${NO_SUCH_TAG:?}").await.exit(2), "line 3");
    pin(&operator, "1.6.1").await;
    says(&gate("api", "1.6.0").await.exit(1), "error undoes-pin");
    gate("api", "${NO_SUCH_TAG:-1.6.1}").await.exit(0);
    pin(&operator, "1.6.2").await;
    operator.run(&["rollback", "shop_api", "--ack"]).await.exit(0);
    says(&gate("api", "1.6.2").await.exit(1), "error brings-back");
    operator.run(&["check", "shop", "--stack-file", file, "--allow=brings-back"]).await.exit(0);
    operator.run(&["pins", "shop", "--write", file]).await.exit(0);
    operator.run(&["check", "shop", "--stack-file", file]).await.exit(0);
    operator.run(&["apply", "shop_api", "--unpin", ".", "--ack"]).await.exit(0);
    gate("api", "1.6.0").await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_faulty_rule_of_trust_passes_neither_the_gate_nor_the_check_of_the_configuration() {
    let operator = shop().at("node-1");
    let [config, file] = ["c.toml", "stack.yml"].map(|name| operator.home().join(name).display().to_string());
    std::fs::write(&file, format!("services:\n  api:\n    image: {HUB}/api:1.6.1\n")).unwrap();
    for (rule, mistake) in
        [("repository = ['*']\nkey = 'k'", "unknown key"), ("repositories = ['*']\nkey = 'k'", "cannot be read")]
    {
        std::fs::write(&config, format!("[[trust]]\n{rule}\n")).unwrap();
        operator.run(&["--config", &config, "check", "shop", "--stack-file", &file]).await.exit(1);
        says(&operator.run(&["--config", &config, "config", "check"]).await.exit(1), mistake);
    }
}

#[tokio::test(start_paused = true)]
async fn what_a_tag_names_is_kept_and_is_no_update_if_it_is_older() {
    let images = format!(
        "[[image]]\nref = '{HUB}/web:1'\ncreated = '20d ago'\n[[image]]\nref = '{HUB}/web:1'\nsalt = 'old'\nlater = true\ncreated = '900d ago'\n"
    );
    let service =
        |name: &str, pinned: bool| format!("[[service]]\nname = '{name}'\nimage = '{HUB}/web:1'\npinned = {pinned}\n");
    let swarm = Swarm::of(&[nodes_and_registry(1), images, service("by-tag", false), service("web", true)].concat());
    let operator = swarm.at("node-1");
    says(&operator.run(&["keep", "by-tag"]).await.exit(0), swarm.image("web:1").1.split('@').nth(1).unwrap());
    let said = operator.run(&["apply", "web", "--update", "digest"]).await.exit(0);
    says(&said, "is older than the running image");
    says(&said, "nothing to do");
}
