//! Tags that are not versions: commit hashes, and moving tags such as `latest`.
//!
//! `tests/it/changes/builds.rs` tests such tags on a real swarm, and also covers local images.

use std::fmt::Write as _;

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use swarm_sim::{Fault, Misbehaviour, PlannedFault, plan_fault};

use super::registry_requests::RegistryRequests;
use crate::scripts::databases::{nodes_and_registry, pass, says};
use crate::scripts::keys::Desk;
use crate::scripts::{HUB, Operator, Swarm};

fn commit(number: u32) -> String {
    Sha256::digest(number.to_be_bytes()).iter().take(20).fold(String::new(), |hex, byte| format!("{hex}{byte:02x}"))
}

fn short(number: u32) -> String {
    commit(number)[..7].to_owned()
}

fn image(name: &str, build: u32, days: u32, more: &str) -> String {
    format!(
        "[[image]]\nref = '{HUB}/{name}'\ncreated = '{days}d ago'\nsalt = '{build}'\n{more}\n\
         labels = {{ 'org.opencontainers.image.revision' = '{}', 'org.opencontainers.image.source' = 'https://github.com/acme/shop' }}\n",
        commit(build)
    )
}

fn service(name: &str, image: &str) -> String {
    format!("[[service]]\nname = 'shop_{name}'\nstack = 'shop'\nimage = '{HUB}/{image}'\npinned = true\n")
}

/// Returns a scenario with one build per day, up to yesterday. `shop_api` runs the second newest build.
fn commits(count: u32) -> String {
    let builds = (1..=count).map(|build| image(&format!("api:{}", commit(build)), build, count + 1 - build, ""));
    nodes_and_registry(1) + &builds.collect::<String>() + &service("api", &format!("api:{}", commit(count - 1)))
}

/// Returns a scenario in which `shop_web` runs build 1 as `latest`, but the tag has since moved to build 2.
fn moved_tag() -> String {
    let builds = image("web:latest", 1, 30, "") + &image("web:latest", 2, 2, "later = true");
    nodes_and_registry(1) + &builds + &service("web", "web:latest")
}

async fn runs(swarm: &Swarm, service: &str) -> String {
    swarm.tasks(&[service]).await[0].2.clone()
}

async fn assert_runs(swarm: &Swarm, build: u32) {
    assert_eq!(runs(swarm, "shop_api").await, swarm.image(&format!("api:{}", commit(build))).1);
}

async fn outdated(operator: &Operator, options: &[&str]) -> Value {
    operator.run(&[&["outdated", "--json"], options].concat()).await.json()["services"][0].clone()
}

/// Opens a console, and selects the only service.
async fn console(operator: &Operator) -> Desk {
    let mut desk = Desk::open(operator, (80, 24));
    desk.wait("the list", 10, |text| text.contains("1/1")).await;
    desk.press("G");
    desk
}

async fn apply(desk: &mut Desk) {
    desk.wait("the plan", 30, |text| text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the end", 300, |text| text.contains("Done.")).await;
}

#[tokio::test(start_paused = true)]
async fn seven_digits_stand_for_a_commit_in_every_verb() {
    let swarm = Swarm::of(&commits(6));
    let operator = swarm.at("node-1");
    let pins = operator.home().join("pins.toml");
    std::fs::write(&pins, format!("[service.api]\nimage = '{HUB}/api:{}'\n", short(2))).unwrap();
    for (line, build) in [
        (format!("apply shop_api --pin {}", short(6)), 6),
        (format!("apply shop --pin api={HUB}/api:{}", &commit(4)[..12]), 4),
        (format!("apply shop --pins {}", pins.display()), 2),
        (format!("rollback shop_api --to {}", short(6)), 6),
        (format!("rollback shop_api --to {} --ack", short(1)), 1),
    ] {
        operator.run(&line.split(' ').collect::<Vec<_>>()).await.exit(0);
        assert_runs(&swarm, build).await;
        pass(120).await;
    }
}

#[tokio::test(start_paused = true)]
async fn digits_that_name_no_build_or_several_plan_nothing() {
    let twin = format!("{}{}", short(1), "0".repeat(33));
    let operator = Swarm::of(&(commits(6) + &image(&format!("api:{twin}"), 9, 9, ""))).at("node-1");
    let typo = format!("{}x", &commit(6)[..6]).replace('x', if commit(6)[6..].starts_with('a') { "b" } else { "a" });
    for verb in [["apply", "shop_api", "--ack", "--pin"], ["rollback", "shop_api", "--ack", "--to"]] {
        let said = operator.run(&[&verb[..], &[&typo]].concat()).await.exit(1);
        assert!(!format!("{}{}", said.out, said.err).contains("did you mean"), "{said:?}");
        let said = operator.run(&[&verb[..], &[&short(1)]].concat()).await;
        says(&said, &twin);
        says(&said, &commit(1));
    }
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_rollback_says_what_is_special_about_a_commit() {
    let operator = Swarm::of(&commits(6)).at("node-1");
    says(&operator.run(&["rollback", "shop_api", "--dry-run", "--to", &short(2)]).await, "is an older build");
    says(&operator.run(&["rollback", "shop_api", "--to", &short(5)]).await.exit(1), "this image is already running");
    says(&operator.run(&["plan", "shop_api", "--pin", &short(2)[..5]]).await.exit(1), "at least 7 digits");
}

#[tokio::test(start_paused = true)]
async fn a_narrow_pin_table_shows_a_long_tag_by_its_commit() {
    let tag = |build| format!("api:release-candidate-2026120{build}-{}", &commit(build)[..8]);
    let images = image(&tag(1), 1, 5, "") + &image(&tag(2), 2, 4, "");
    let mut desk =
        console(&Swarm::of(&(nodes_and_registry(1) + &images + &service("api", &tag(1)))).at("node-1")).await;
    desk.press("p");
    desk.wait("both builds", 30, |text| {
        [(1, "(built 5d"), (2, "(built 4d")]
            .iter()
            .all(|(build, age)| text.lines().any(|line| line.contains(&short(*build)) && line.contains(age)))
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_picker_goes_to_the_build_before_with_four_keys() {
    let swarm = Swarm::of(&commits(6));
    let mut desk = console(&swarm.at("node-1")).await;
    desk.press("I");
    desk.wait("the dates", 30, |text| (1..=6).all(|days| text.contains(&format!(" {days}d ")))).await;
    insta::assert_snapshot!(desk.text());
    desk.press("down down enter");
    desk.wait("the note", 30, |text| text.contains(&format!("{} is an older build", short(4)))).await;
    apply(&mut desk).await;
    assert_runs(&swarm, 4).await;
}

#[tokio::test(start_paused = true)]
async fn the_picker_takes_a_commit_and_nothing_that_resembles_it() {
    let swarm = Swarm::of(&commits(30));
    let mut desk = console(&swarm.at("node-1")).await;
    let start = desk.state();
    let scattered: String = commit(3).chars().step_by(3).take(7).collect();
    desk.press("I");
    desk.wait("the list", 30, |text| text.contains(&short(30))).await;
    desk.key_in(&scattered);
    desk.press("enter");
    desk.wait("the refusal", 30, |text| text.contains("Nothing to apply") && text.contains(&scattered)).await;

    desk.go_back_to(&start);
    // Keys that are typed before the list has loaded must work too.
    desk.press("I");
    desk.key_in(&short(30));
    desk.press("enter");
    apply(&mut desk).await;
    assert_runs(&swarm, 30).await;
}

#[tokio::test(start_paused = true)]
async fn the_pin_table_shows_ages_and_completes_a_commit() {
    let swarm = Swarm::of(&commits(6));
    let mut desk = console(&swarm.at("node-1")).await;
    desk.press("p");
    desk.wait("the newest", 30, |text| text.contains(&short(6)) && text.contains("1d")).await;
    insta::assert_snapshot!(desk.text());
    desk.press("enter");
    desk.key_in(&short(2));
    desk.press("enter");
    desk.wait("the check", 30, |text| text.contains("older build")).await;
    desk.press("P");
    apply(&mut desk).await;
    assert_runs(&swarm, 2).await;
}

#[tokio::test(start_paused = true)]
async fn an_update_takes_no_other_commit() {
    let operator = Swarm::of(&commits(6)).at("node-1");
    let row = outdated(&operator, &[]).await;
    assert_eq!(
        (&row["offers"][0]["level"], &row["offers"][0]["image"]),
        (&json!("commit"), &json!(format!("{HUB}/api:{}", commit(6)))),
        "{row}"
    );
    operator.run(&["apply", "shop", "--update", "minor", "--ack"]).await.exit(0);
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn all_dates_are_read_and_a_sample_is_no_offer() {
    let operator = Swarm::of(&commits(260)).at("node-1");
    assert_eq!(outdated(&operator, &[]).await["offers"][0]["image"], format!("{HUB}/api:{}", commit(260)));

    let (operator, requests) = RegistryRequests::of(&Swarm::of(&commits(1100)));
    let row = outdated(&operator, &[]).await;
    assert!(row["offers"][0].is_null() && row["unknown"].as_str().unwrap().contains("read, out of 1100"), "{row}");
    assert!((1000..=1002).contains(&requests.take_pulls()));

    let mut desk = console(&operator).await;
    desk.press("I");
    desk.wait("the way to the other dates", 60, |text| text.contains("commits have no date yet: press ctrl-r to load"))
        .await;
    desk.press("ctrl-r");
    desk.wait("all dates", 60, |text| !text.contains("no date yet") && text.contains(&short(1100))).await;
    desk.press("esc");
    requests.take();
    desk.press("I");
    desk.idle(5).await;
    assert_eq!(requests.take_pulls(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_registry_that_counts_pulls_is_asked_only_for_the_rows_in_sight() {
    let swarm = Swarm::of(&commits(60).replace("insecure = true", "insecure = true\nallowance = '100;w=21600'"));
    let (operator, requests) = RegistryRequests::of(&swarm);
    says(&operator.run(&["outdated"]).await, "counts each date lookup as a pull");
    assert_eq!(requests.take_pulls(), 0);
    let mut desk = console(&operator).await;
    desk.press("I");
    desk.wait("the reason", 60, |text| text.contains("counts each lookup as a")).await;
    desk.idle(30).await;
    assert!(requests.take_pulls() <= 14);
}

#[tokio::test(start_paused = true)]
async fn looking_through_the_commits_of_a_harbor_pulls_none_of_them() {
    for api in ["open", "closed"] {
        let harbor = format!("insecure = true\nharbor = '{api}'");
        let swarm = Swarm::of(&commits(60).replace("insecure = true", &harbor).replace("/api:", "/shop/web/api:"));
        let (operator, requests) = RegistryRequests::of(&swarm);
        let tags = operator.run(&["inspect", &format!("{HUB}/shop/web/api"), "--tags", "--details", "--json"]).await;
        let newest = tags.exit(0).json()["tags"][0].clone();
        assert_eq!(newest["tag"] == commit(60) && newest["created"].is_string(), api == "open", "{newest}");
        assert_eq!(requests.take_pulls(), 0);

        operator.run(&["history", "shop_api", "--verbose"]).await.exit(0);
        let mut desk = console(&operator).await;
        desk.press("I");
        let expected = if api == "open" { short(60) } else { "Harbor".to_owned() };
        desk.wait("the list", 60, |text| text.contains(&expected)).await;
        for _ in 0..20 {
            desk.press("down");
            desk.idle(2).await;
        }
        let running = swarm.image(&format!("shop/web/api:{}", commit(59))).1;
        let pulls = requests.take().into_iter().filter(|line| line.starts_with("GET") && line.contains("/manifests/"));
        let others: Vec<String> = pulls.filter(|line| !running.ends_with(line.rsplit('/').next().unwrap())).collect();
        assert!(others.len() <= 1, "only the running image's own platform may be read: {others:#?}");

        let said = operator.run(&["outdated"]).await;
        says(&said, &if api == "open" { short(60) } else { "1 could not be checked".to_owned() });
        assert!(requests.take_pulls() <= 2, "only the update that is offered may be read");
    }
}

#[tokio::test(start_paused = true)]
async fn a_429_ends_the_reading() {
    let swarm = Swarm::of(&commits(1100));
    let (operator, requests) = RegistryRequests::of(&swarm);
    let mut desk = console(&operator).await;
    desk.press("I");
    desk.wait("the first dates", 60, |text| text.contains("press ctrl-r to load")).await;
    let fault = Fault::Registry { host: HUB.to_owned(), how: Misbehaviour::Limited, seconds: 0.0 };
    swarm.sim.with_faults(|world, faults| plan_fault(world, faults, PlannedFault { after: 0.0, fault })).unwrap();
    requests.take();
    desk.press("ctrl-r");
    desk.wait("the reason", 120, |text| text.contains("rate-limiting")).await;
    desk.idle(120).await;
    let asked = requests.take();
    assert!(asked.len() < 30, "{asked:#?}");
}

#[tokio::test(start_paused = true)]
async fn a_refresh_holds_nothing_back_and_a_rollback_does() {
    let swarm = Swarm::of(&moved_tag());
    let operator = swarm.at("node-1");
    let first = runs(&swarm, "shop_web").await;
    let mut desk = console(&operator).await;
    desk.press("p");
    desk.wait("the new build", 30, |text| text.contains("new build") && text.contains(&short(2))).await;
    desk.press("u P");
    desk.wait("both builds", 30, |text| text.contains(&short(1)) && text.contains(&short(2)) && text.contains("moves"))
        .await;
    apply(&mut desk).await;
    assert_eq!(runs(&swarm, "shop_web").await, swarm.image("web:latest").1);

    let file = operator.home().join("stack.yml").display().to_string();
    std::fs::write(&file, format!("services:\n  web:\n    image: {HUB}/web:latest\n")).unwrap();
    let gate = ["check", "shop", "--stack-file", &file];
    pass(120).await;
    operator.run(&["rollback", "shop_web", "--to", &short(1)]).await.exit(0);
    assert_eq!(runs(&swarm, "shop_web").await, first);
    says(&operator.run(&gate).await.exit(1), "brings-back");
    let row = outdated(&operator, &[]).await;
    assert_eq!((&row["offers"], &row["unknown"]), (&json!([]), &json!("the tag has no version number")));
}

#[tokio::test(start_paused = true)]
async fn an_update_skips_what_is_named_and_what_fits_no_node() {
    let mut text = nodes_and_registry(1);
    for (tag, platform) in [("1.0.0", "amd64"), ("1.0.1", "amd64"), ("1.0.2", "s390x")] {
        writeln!(text, "[[image]]\nref = '{HUB}/app:{tag}'\nplatforms = ['linux/{platform}']").unwrap();
    }
    let swarm = Swarm::of(&(text + &service("a", "app:1.0.0") + &service("b", "app:1.0.0")));
    let operator = swarm.at("node-1");
    says(&operator.run(&["apply", "shop", "--update", "patch", "--skip", "c"]).await.exit(2), "no service `c`");
    operator.run(&["apply", "shop", "--update", "patch", "--skip", "b"]).await.exit(0);
    assert_eq!(
        [runs(&swarm, "shop_a").await, runs(&swarm, "shop_b").await],
        ["1.0.1", "1.0.0"].map(|tag| swarm.image(&format!("app:{tag}")).1)
    );

    let mut desk = Desk::open(&operator, (80, 24));
    desk.wait("the list", 10, |text| text.contains("1/1")).await;
    desk.press("G p");
    desk.wait("the tag that fits", 30, |text| text.contains("patch 1.0.1") && text.contains("1.0.2 is not built"))
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_long_list_is_not_sorted_anew_while_the_cursor_moves() {
    let (operator, _requests) = RegistryRequests::of(&Swarm::of(&commits(300)));
    let mut desk = console(&operator).await;
    desk.press("I");
    desk.wait("the tags", 10, |text| text.contains("300 tags") && text.contains("runs now")).await;
    for _ in 0..20 {
        desk.press("down up");
        desk.pass(100, |desk| assert!(!desk.text().contains(&short(300)), "{}", desk.text())).await;
    }
    desk.wait("the newest build", 10, |text| text.contains(&short(300)) && !text.contains("no date yet")).await;
}

#[tokio::test(start_paused = true)]
async fn each_older_build_is_marked_whatever_its_place_by_name() {
    let (operator, _requests) = RegistryRequests::of(&Swarm::of(&commits(60)));
    let mut desk = console(&operator).await;
    desk.press("I");
    let is_marked =
        |text: &str, build| text.lines().any(|line| line.contains(&short(build)) && line.contains("  older build"));
    desk.wait("a mark on each", 30, |text| (52..=58).all(|build| is_marked(text, build))).await;
}
