//! What an unattended refresh needs: versions behind moving tags, backups, quiet output and an undo.

use serde_json::json;

use super::fleet::{CRASHES, Fleet, outcomes, remarks, three_with_a_bad_one};
use super::registry_requests::RegistryRequests;
use crate::scripts::databases::{pass, says};
use crate::scripts::keys::Desk;
use crate::scripts::rollouts::meddle;
use crate::scripts::{HUB, Swarm};

/// Returns a fleet with one service on `latest`, a tag that has moved from version `old` to `new`. With `is_stated`,
/// the versions are in image labels instead of tags.
fn moved(old: &str, new: &str, labels: &str, is_stated: bool) -> Fleet {
    let push = |fleet: Fleet, version: &str, age, later| {
        let (tag, label) = if is_stated {
            (format!("x{age}"), "org.opencontainers.image.version")
        } else {
            (version.to_owned(), "other")
        };
        let more = format!("also = ['latest']\nlater = {later}\nlabels = {{ '{label}' = '{version}' }}");
        fleet.image(&format!("app:{tag}"), age, &more)
    };
    let fleet = push(push(Fleet::new(), old, "30d", false), new, "10d", true);
    fleet.with(&format!(
        "[[service]]\nname = 's_a'\nstack = 's'\nimage = '{HUB}/app:latest'\npinned = true\nlabels = {{ {labels} }}\n"
    ))
}

#[tokio::test(start_paused = true)]
async fn the_versions_behind_a_moving_tag_decide_and_are_named() {
    let (patch, digest) = ("'pinnace.update' = 'patch'", "'pinnace.update' = 'digest'");
    for (new, labels, remark) in [
        ("2.11.3", "", ""),
        ("2.12.0", "", ""),
        ("2.11.3", patch, ""),
        ("2.12.0", patch, "held s_a: latest (2.12.0) is not allowed by the label `pinnace.update=patch`"),
        ("2.11.3", digest, "held s_a: latest (2.11.3) is not allowed by the label `pinnace.update=digest`"),
        ("3.6.12", "", "held s_a: `latest` moved from 2.11.2 to 3.6.12, a new major version"),
        ("1.9.9", "", "left-out s_a: the current build of `latest` is an older version"),
    ] {
        for is_stated in [false, true] {
            let operator = Swarm::of(&moved("2.11.2", new, labels, is_stated).text).at("node-1");
            says(&operator.run(&["outdated"]).await, &format!("`latest` moves from 2.11.2 to {new}"));
            let output = operator.run(&["refresh", "--level=minor", "--json"]).await.exit(0).json();
            assert_eq!(remarks(&output).join("\n"), remark, "{new} {labels} {is_stated}");
            assert_eq!(outcomes(&output).len(), usize::from(remark.is_empty()), "{output}");
            if remark.is_empty() {
                assert_eq!(output["updates"][0]["services"][0]["versions"], json!({ "from": "2.11.2", "to": new }));
                says(&operator.run(&["history"]).await, &format!("latest (2.11.2 → {new})"));
                says(&operator.run(&["refresh", "--undo"]).await.exit(0), &format!("latest: {new} → 2.11.2"));
            } else {
                assert!(operator.run(&["apply", "s", "--update=minor"]).await.exit(0).has("nothing to do"));
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_major_version_stays_held_behind_many_newer_tags_and_can_be_taken_by_hand() {
    let mut fleet = moved("2.11.2", "3.99.0", "", false);
    for minor in 0..60 {
        fleet = fleet.image(&format!("app:3.{minor}.0"), "20d", "");
    }
    let operator = Swarm::of(&fleet.text).at("node-1");
    says(
        &operator.run(&["refresh"]).await.exit(0),
        "a new major version; `pinnace update s_a --image latest` updates it",
    );
    operator.run(&["apply", "s", "--update=patch"]).await.exit(0);
    assert!(operator.writes().is_empty());
    operator.run(&["apply", "s_a", "--pin", "latest"]).await.exit(0);
    assert!(remarks(&operator.run(&["refresh", "--json"]).await.json()).is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_console_marks_nothing_that_the_command_leaves_out() {
    let fleet = moved("2.11.2", "3.6.12", "", true).app("mysql", "").service("s_db", "mysql", "");
    let operator = Swarm::of(&fleet.text).at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the list", 10, |text| text.contains("╭")).await;
    desk.press(":");
    desk.type_in("refresh");
    desk.press("enter");
    desk.wait("the rows", 30, |text| text.contains("held") && text.contains("left out")).await;
    desk.press("enter");
    desk.wait("the refusal", 5, |text| text.contains("a refresh would update nothing")).await;
}

#[tokio::test(start_paused = true)]
async fn a_long_list_of_updates_is_not_planned_again_for_each_event_but_is_right_when_it_is_used() {
    let fleet = (0..200).fold(Fleet::new().app("a", ""), |fleet, nth| fleet.service(&format!("t{nth}_a"), "a", ""));
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the list", 10, |text| text.contains("200 services")).await;
    desk.press("u");
    desk.wait("the marks", 60, |text| text.contains("plan (200)")).await;
    desk.press("ctrl-r");
    desk.idle(2).await;
    meddle(&swarm, "t7_a", |spec| spec["Labels"]["pinnace.update"] = json!("digest"));
    desk.idle(2).await;
    assert!(desk.text().contains("200 marked"), "{}", desk.text());
    desk.press("enter");
    desk.wait("the notice", 5, |text| text.contains("199 marked") && text.contains("the list has just changed")).await;
    desk.idle(2).await;
    desk.press("enter");
    desk.wait("the plans", 30, |text| text.contains("199") && text.contains("apply")).await;
    // Only the rows near the cursor are built, so no page of the series may have a blank row.
    let mut seen = std::collections::BTreeSet::new();
    for _ in 0..199 {
        seen.extend(desk.text().split_whitespace().filter(|word| word.starts_with('t')).map(str::to_owned));
        desk.press("down");
    }
    assert_eq!((0..200).filter(|nth| !seen.contains(&format!("t{nth}"))).collect::<Vec<_>>(), [7]);
}

#[tokio::test(start_paused = true)]
async fn databases_and_other_servers_go_before_their_clients() {
    let uses =
        |host: &str| format!("networks = ['s_net']\nspec.TaskTemplate.ContainerSpec.Env = ['URL=http://{host}:80']");
    let fleet = Fleet::new().app("a", "").app("b", "").app("c", "").app("redis", "");
    let fleet =
        fleet.service("s_a", "a", &uses("s_b")).service("s_b", "b", &uses("s_c")).service("s_c", "c", &uses("x"));
    let fleet = fleet.service("t_z", "redis", "labels = { 'pinnace.data' = 'disposable' }");
    let output = Swarm::of(&fleet.text).at("node-1").run(&["refresh", "--dry-run", "--json"]).await.json();
    let names: Vec<_> =
        output["updates"].as_array().unwrap().iter().map(|update| &update["services"][0]["name"]).collect();
    assert_eq!(names, ["t_z", "s_c", "s_b", "s_a"]);
}

#[tokio::test(start_paused = true)]
async fn an_undo_takes_back_the_last_refresh_alone_and_for_good() {
    let fleet = three_with_a_bad_one(CRASHES).app("d", "").app("e", "").app("f", "").image("f:2.0.0", "1d", "");
    let fleet = fleet.service("t_d", "d", "").service("t_e", "e", "").service("t_f", "f", "");
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    says(&operator.run(&["refresh", "--undo"]).await.exit(0), "the journal has no refresh");
    operator.run(&["refresh", "t_d"]).await.exit(0);
    pass(86_400).await;
    assert!(operator.run(&["refresh"]).await.exit(1).err.contains("`pinnace refresh --undo`"));
    operator.run(&["apply", "t_f", "--pin", "2.0.0"]).await.exit(0);
    assert_eq!(fleet.patches(&swarm).await, "101110");

    let other = swarm.at("node-2");
    insta::assert_snapshot!(other.run(&["refresh", "--undo", "--dry-run"]).await.exit(0).out);
    assert!(other.writes().is_empty());
    assert_eq!(outcomes(&other.run(&["refresh", "--undo", "--json"]).await.exit(0).json()), ["undone"; 2]);
    assert_eq!(fleet.patches(&swarm).await, "000100");
    says(&other.run(&["refresh", "--undo"]).await.exit(0), "Nothing to undo");
    assert!(outcomes(&other.run(&["refresh", "--json"]).await.exit(0).json()).is_empty());
}

#[tokio::test(start_paused = true)]
async fn only_a_choice_against_a_build_holds_it_back_however_often_the_stack_is_deployed() {
    // The service returns to 1.0.0. If the stack file has that image, this was an ordinary deploy, and the refresh
    // offers the update again. Otherwise someone chose 1.0.0 by hand, and the refresh respects the choice.
    for (in_file, is_taken_again) in [("1.0.0", true), ("0.9.0", false)] {
        let swarm = Swarm::of(&Fleet::new().app("a", "").service("s_a", "a", "").text);
        let operator = swarm.at("node-1");
        operator.run(&["refresh"]).await.exit(0);
        for _ in 0..3 {
            meddle(&swarm, "s_a", |spec| {
                spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(format!("{HUB}/a:1.0.0"));
                spec["Labels"]["com.docker.stack.image"] = json!(format!("{HUB}/a:{in_file}"));
            });
            pass(120).await;
            let output = operator.run(&["refresh", "--dry-run", "--json"]).await.json();
            assert_eq!(outcomes(&output).len(), usize::from(is_taken_again), "{in_file}: {:?}", remarks(&output));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn filters_and_the_labels_of_other_updaters_choose_the_services() {
    let excluded = "'gantry.services.excluded' = 'true'";
    let watchtower = "spec.TaskTemplate.ContainerSpec.Labels = { 'com.centurylinklabs.watchtower.enable' = 'false' }";
    let fleet = Fleet::new().app("a", "").app("b", "").app("c", "").app("d", "");
    let fleet = fleet.service("s_a", "a", "labels = { auto = 'yes' }").service("s_b", "b", watchtower);
    let fleet = fleet.service("s_c", "c", &format!("labels = {{ {excluded} }}"));
    let fleet = fleet.service("t_d", "d", &format!("labels = {{ {excluded}, 'pinnace.update' = 'patch' }}"));
    for (filter, patches) in
        [("name=s", "1000"), ("mode=replicated", "1001"), ("label=auto", "1000"), ("label=auto=no", "0000")]
    {
        let swarm = Swarm::of(&fleet.text);
        let said = swarm.at("node-1").run(&["refresh", "--filter", filter]).await.exit(0);
        assert_eq!(fleet.patches(&swarm).await, patches, "{filter}");
        assert_eq!(said.err.contains("no service matches"), patches == "0000");
    }
    Swarm::of(&fleet.text).at("node-1").run(&["refresh", "--filter", "auto"]).await.exit(2);
}

#[tokio::test(start_paused = true)]
async fn an_update_waits_for_its_backup_on_any_node() {
    for (node, code) in [("node-1", 0), ("node-2", 0), ("node-1", 3), ("node-2", 3)] {
        let settings = format!("on_node = '{node}'\nlabels = {{ 'pinnace.backup' = 'exit {code} # hunter2' }}");
        let fleet = Fleet::new().app("a", "").app("b", "").service("s_a", "a", &settings).service("s_b", "b", "");
        let swarm = Swarm::of(&fleet.text);
        let operator = swarm.at("node-1");
        let said = operator.run(&["refresh"]).await.exit(i32::from(code != 0));
        says(&said, "1.0.0 → 1.0.1, after its backup command");
        assert!(!format!("{said:?}").contains("hunter2"));
        assert!(!operator.run(&["history", "s", "--json"]).await.has("hunter2"));
        if code == 0 {
            says(&said, "s_a: backed up in");
            assert_eq!(fleet.patches(&swarm).await, "11");
            assert!(!operator.run(&["rollback", "s_a"]).await.exit(0).has("back up"));
            continue;
        }
        says(&said, "s_a: not started: the `pinnace.backup` command exits with 3");
        assert_eq!(fleet.patches(&swarm).await, "01");
        assert_eq!(outcomes(&operator.run(&["refresh", "--json"]).await.exit(1).json()), ["not-started"]);
        let refused = operator.run(&["apply", "s_a", "--pin", "1.0.1"]).await.exit(1).err;
        assert!(refused.contains("`--allow no-backup`") && !refused.contains("pinnace why"), "{refused}");
        says(&operator.run(&["refresh", "--undo", "--dry-run"]).await, "Roll back s_b");
        says(
            &operator.run(&["apply", "s_a", "--pin", "1.0.1", "--allow", "no-backup"]).await.exit(0),
            "command is skipped",
        );
        says(&operator.run(&["history", "s"]).await, "allowed no-backup");
        assert_eq!(fleet.patches(&swarm).await, "11");
    }
}

#[tokio::test(start_paused = true)]
async fn a_quiet_run_prints_only_news() {
    let fleet = moved("2.11.2", "3.6.12", "", false)
        .app("b", CRASHES)
        .app("c", "")
        .app("d", "")
        .app("late", "behaviour = 'exit-after:300:1'");
    let fleet = fleet.service("s_b", "b", "").service("s_c", "c", "labels = { 'pinnace.backup' = 'exit 0' }");
    let fleet = fleet.service("s_d", "d", "labels = { 'pinnace.update' = 'hold' }");
    let fleet = fleet.service("t_late", "late", "").image("e:1.0.0", "9d", "");
    let swarm = Swarm::of(&fleet.service("s_e", "e", "labels = { 'pinnace.update' = 'hold' }").text);
    let operator = swarm.at("node-1");
    let night = async |target: &str| {
        let said = operator.run(&["refresh", "--quiet", target]).await;
        said.out + &said.err
    };
    insta::assert_snapshot!(night("s").await);
    assert!(night("t").await.contains("✓ t_late"));
    assert_eq!(night("s").await, "");
    pass(3600).await;
    for _ in 0..2 {
        says_once(&night("t").await, "its last change was the refresh t#1");
    }
}

#[tokio::test(start_paused = true)]
async fn a_quiet_run_names_a_refreshed_service_that_runs_and_fails() {
    for (later, state) in [("GET / 500", Some("errors")), ("GET / 404", Some("refusing")), ("GET / 200", None)] {
        let fleet = Fleet::new().app("a", &format!("env = ['SIM_LOGS=GET / 200', 'SIM_LOGS_LATER=300 {later}']"));
        let operator = Swarm::of(&fleet.service("s_a", "a", "").text).at("node-1");
        operator.run(&["refresh", "--quiet"]).await.exit(0);
        pass(400).await;
        let said = operator.run(&["refresh", "--quiet"]).await;
        match state {
            Some(state) => says_once(&said.out, &format!("the service has the state `{state}`")),
            None => assert_eq!(said.out + &said.err, ""),
        }
    }
}

fn says_once(output: &str, words: &str) {
    assert_eq!(output.matches(words).count(), 1, "{output}");
}

#[tokio::test(start_paused = true)]
async fn an_inherited_date_is_no_age() {
    let label = "labels = { 'org.opencontainers.image.created' = '2020-01-01T00:00:00Z' }";
    let own_label = label.replace("2020", "2021");
    for (created, more, is_taken) in [
        ("2020-01-01", "annotate_base = true\noci = true", false),
        ("1970-01-01", label, false),
        ("2020-02-01", "annotate_base = true\noci = true", true),
        ("1970-01-01", &own_label, true),
    ] {
        let push = |name: &str, created: &str, more: &str| {
            format!("[[image]]\nref = '{HUB}/{name}'\ncreated = '{created}T00:00:00Z'\nsalt = '{name}'\n{more}\n")
        };
        let fleet = Fleet::new().with(&push("base:1", "2020-01-01", label)).with(&push("app:1.0.0", "2019-01-01", ""));
        let fleet = fleet.with(&push("app:1.0.1", created, &format!("base = '{HUB}/base:1'\n{more}")));
        let swarm = Swarm::of(&fleet.service("s_a", "app", "labels = { 'pinnace.min-age' = '3d' }").text);
        let said = swarm.at("node-1").run(&["refresh", "--dry-run"]).await;
        assert_eq!(said.has("the age of 1.0.1 is unknown"), !is_taken, "{created} {more}: {said:?}");
        assert_eq!(said.has("1 update"), is_taken);
    }
}

#[tokio::test(start_paused = true)]
async fn ages_are_read_only_for_versions_that_could_be_taken() {
    let mut pulls = Vec::new();
    for minors in [0, 20] {
        let mut fleet = Fleet::new().app("app", "");
        for minor in 1..=minors {
            fleet = fleet.image(&format!("app:1.{minor}.0"), "5d", "");
        }
        let fleet = fleet.service("s_a", "app", "labels = { 'pinnace.min-age' = '3d' }");
        let (operator, requests) = RegistryRequests::of(&Swarm::of(&fleet.text));
        says(&operator.run(&["refresh", "--dry-run"]).await, "1.0.0 → 1.0.1");
        pulls.push(requests.take_pulls());
    }
    assert_eq!(pulls[0], pulls[1]);
}
