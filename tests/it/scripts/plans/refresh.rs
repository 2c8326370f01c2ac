//! `pinnace refresh`, and its plan in the console. `tests/it/changes/refresh.rs` tests the command on real engines.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::fleet::{CRASHES, Fleet, outcomes, remarks, three_with_a_bad_one};
use super::registry_requests::RegistryRequests;
use crate::scripts::databases::{pass, says};
use crate::scripts::keys::Desk;
use crate::scripts::{HUB, Operator, Swarm, down};
use crate::support::proxy::Act;

async fn assert_next_run_changes_nothing(swarm: &Swarm) {
    pass(600).await;
    let operator = swarm.at("node-2");
    let again = operator.run(&["refresh", "--json"]).await.exit(0).json();
    assert!(outcomes(&again).is_empty() && operator.writes().is_empty(), "{again}");
}

#[tokio::test(start_paused = true)]
async fn an_update_that_fails_goes_back_alone_and_is_not_taken_again() {
    for behaviour in ["exit:1", "exit-after:4:1", "erring", "unhealthy", "no-program"] {
        println!("{behaviour}");
        let health = if behaviour == "unhealthy" { "\nhealth = ['CMD', 'true']" } else { "" };
        let fleet = three_with_a_bad_one(&format!("behaviour = '{behaviour}'{health}"));
        let swarm = Swarm::of(&fleet.text);
        let said = swarm.at("node-1").run(&["refresh"]).await.exit(1);
        says(&said, "s_b: rolled back to 1.0.0");
        says(&said, "future refreshes will skip this build");
        assert!(said.out.ends_with("2 updated, 1 rolled back\n"), "{said:?}");
        assert_eq!(fleet.patches(&swarm).await, "101");
        assert_next_run_changes_nothing(&swarm).await;
        swarm.at("node-1").run(&["why", "s_b"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_build_that_went_back_is_not_taken_by_a_service_on_another_version() {
    let fleet = Fleet::new().app("app", "").image("app:1.0.2", "5d", CRASHES);
    let fleet = fleet.service("s_a", "app", "").service("t_a", "app", "");
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    operator.run(&["apply", "t_a", "--pin", "1.0.1"]).await.exit(0);
    operator.run(&["refresh", "s"]).await.exit(1);
    says(&operator.run(&["refresh", "t"]).await.exit(0), "in s_a, 1.0.2 was rolled back");
    assert_eq!(fleet.patches(&swarm).await, "01");
}

#[tokio::test(start_paused = true)]
async fn a_repaired_tag_is_offered_again_whatever_its_build_time() {
    let change =
        |at, tag| format!("[[change]]\nat = '{at} ago'\nservice = 's_a'\nimage = '{HUB}/app:{tag}'\npinned = true\n");
    let fleet = Fleet::new().app("app", CRASHES).service("s_a", "app", "");
    let fleet = fleet.with(&change("6m", "1.0.1")).with(&change("5m", "1.0.0"));
    let unrepaired = Swarm::of(&fleet.text);
    says(&unrepaired.at("node-1").run(&["outdated"]).await, "0 of 1 service can be updated; 1 has no usable update");

    let fleet = fleet.image("app:1.0.1", "9d", "at = '2m ago'");
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    says(&operator.run(&["outdated"]).await, "1 of 1 service can be updated");
    operator.run(&["refresh"]).await.exit(0);
    assert_eq!(fleet.patches(&swarm).await, "1");
}

#[tokio::test(start_paused = true)]
async fn the_same_image_moves_together_and_fails_once() {
    let fleet = Fleet::new().app("good", "").app("bad", CRASHES).image("bad:1.0.2", "5d", CRASHES);
    let fleet = fleet.service("s_web", "good", "").service("s_a", "bad", "").service("s_cron", "good", "");
    let fleet = fleet.service("s_b", "bad", "").service("t_a", "bad", "").service("t_web", "good", "");
    let swarm = Swarm::of(&fleet.text);
    let output = swarm.at("node-1").run(&["refresh", "--json"]).await.exit(1).json();
    assert_eq!(outcomes(&output), ["rolled-back", "updated", "not-started", "updated"], "{output}");
    assert_eq!(output["updates"][1]["services"].as_array().unwrap().len(), 2);
    assert_eq!(fleet.patches(&swarm).await, "101001");
    assert_next_run_changes_nothing(&swarm).await;
}

#[tokio::test(start_paused = true)]
async fn labels_hold_limit_and_delay() {
    for (labels, patches, remark) in [
        ("", "33", ""),
        ("'pinnace.update' = 'hold'", "00", "held s_a s_b: in s_b, the label `pinnace.update=hold` blocks updates"),
        (
            "'pinnace.update' = 'hodl'",
            "00",
            "held s_a s_b: in s_b, the label `pinnace.update=hodl` has an invalid value",
        ),
        ("'pinnace.updte' = 'minor'", "00", "held s_a s_b: in s_b, the label `pinnace.updte` is not recognized"),
        ("'pinnace.hold' = 'true'", "00", "held s_a s_b: in s_b, the label `pinnace.hold` is not recognized"),
        ("'pinnace.min-age' = '1 week'", "11", "waits s_a s_b: 1.1.3 is 1d old, but `pinnace.min-age` requires 7d"),
        ("'pinnace.update' = 'patch'", "22", "held s_a s_b: 1.1.3 is not allowed by the label `pinnace.update=patch`"),
        ("'pinnace.min-age' = '3d'", "11", "waits s_a s_b: 1.1.3 is 1d old, but `pinnace.min-age` requires 3d"),
        ("'pinnace.min-age' = '20d'", "00", "waits s_a s_b: 1.1.3 is 1d old, but `pinnace.min-age` requires 20d"),
    ] {
        let fleet = Fleet::new().app("app", "").image("app:1.0.2", "2d", "").image("app:1.1.3", "1d", "");
        let fleet = fleet.service("s_a", "app", "").service("s_b", "app", &format!("labels = {{ {labels} }}"));
        let swarm = Swarm::of(&fleet.text);
        let output = swarm.at("node-1").run(&["refresh", "--level", "minor", "--json"]).await.exit(0).json();
        assert_eq!(fleet.patches(&swarm).await, patches, "{labels}: {output}");
        assert_eq!(remarks(&output).last().map_or("", String::as_str), remark, "{labels}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_label_also_holds_in_apply_and_its_slip_is_in_check() {
    let fleet = Fleet::new().app("app", "").service("s_a", "app", "labels = { 'pinnace.min-age' = '3' }");
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    says(&operator.run(&["apply", "s", "--update", "patch"]).await.exit(0), "`pinnace.min-age=3` has an invalid value");
    says(&operator.run(&["check", "s"]).await, "so a refresh skips the service");
    assert_eq!(fleet.patches(&swarm).await, "0");
    operator.run(&["apply", "s_a", "--pin", "1.0.1"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn an_unknown_label_holds_despite_any_consent_and_every_report_names_it() {
    let on_container = "spec.TaskTemplate.ContainerSpec.Labels = { Pinnace_Refresh = 'off' }";
    let fleet = Fleet::new().app("a", "").app("b", "").app("c", "").service("s_a", "a", on_container);
    let fleet = fleet.service("t_b", "b", "labels = { 'pinnace.probes' = 'x' }").service("u_c", "c", "");
    let lone = format!(
        "[[service]]\nname = 'lone'\nimage = '{HUB}/c:1.0.1'\npinned = true\nlabels = {{ 'pinnace.x' = '' }}\n"
    );
    let swarm = Swarm::of(&fleet.clone().with(&lone).text);
    let operator = swarm.at("node-1");
    for verb in [&["outdated"][..], &["check"], &["refresh", "--ack"]] {
        let said = operator.run(verb).await.exit(0);
        for label in ["`Pinnace_Refresh`", "`pinnace.probes`", "`pinnace.x`", "did you mean `pinnace.update`?"] {
            says(&said, label);
        }
    }
    assert_eq!(fleet.patches(&swarm).await, "001");
    insta::assert_snapshot!(operator.run(&["check"]).await.out);
}

#[tokio::test(start_paused = true)]
async fn a_bare_check_has_the_findings_of_every_group_and_the_worst_exit_code() {
    let fleet = Fleet::new().app("a", "").app("b", "").service("s_a", "a", "").service("t_b", "b", "");
    let operator = Swarm::of(&fleet.text).at("node-1");
    operator.run(&["apply", "s_a", "--pin", "1.0.1"]).await.exit(0);
    // Require a signature that the pinned image lacks, so that the check of `s` fails.
    let config = operator.home().join("trust.toml");
    std::fs::write(&config, format!("[[trust]]\nrepositories = ['{HUB}/a']\nkey = 'k'\n")).unwrap();
    let config = format!("--config={}", config.display());
    let check = async |group: &[&str]| operator.run(&[&["check", "--json", &config], group].concat()).await;
    let (each, whole) = ([check(&["s"]).await, check(&["t"]).await], check(&[]).await);
    assert_eq!([each[0].code, each[1].code, whole.code], [Some(1), Some(0), Some(1)], "{each:?}");
    for (at, one) in each.iter().enumerate() {
        for member in ["group", "findings"] {
            assert_eq!(whole.json()["groups"][at][member], one.json()[member]);
        }
    }
    for edit in [["--pin", "a=1.0.1"], ["--unpin", "a"], ["--pins", "p.toml"], ["--stack-file", "s.yml"]] {
        says(&operator.run(&[&["check"], &edit[..]].concat()).await.exit(2), "GROUP");
    }
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_judged_or_pulled_is_listed_and_blocks_nothing() {
    let hollow = format!(
        "[[tag]]\nref = '{HUB}/hollow:part'\nof = '{HUB}/hollow:1.0.1'\nplatform = 'linux/amd64'\n[[gone]]\nref = '{HUB}/hollow:part'\n"
    );
    let fleet = Fleet::new().app("hollow", "platforms = ['linux/amd64', 'linux/arm64']").with(&hollow);
    let fleet = fleet.image("stray:1.0.0", "30d", "").image("stray:1.0.9", "900d", "");
    let fleet =
        fleet.image("sick:1.0.0", "30d", CRASHES).image("sick:1.0.1", "9d", "").app("parked", "").app("good", "");
    let fleet = fleet.service("s_hollow", "hollow", "").service("s_stray", "stray", "").service("s_sick", "sick", "");
    let fleet = fleet.service("s_parked", "parked", "replicas = 0").service("s_zed", "good", "");
    let swarm = Swarm::of(&fleet.text);
    let output = swarm.at("node-1").run(&["refresh", "--json"]).await.exit(0).json();
    assert_eq!(fleet.patches(&swarm).await, "00--1");
    insta::assert_snapshot!(remarks(&output).join("\n"));
}

#[tokio::test(start_paused = true)]
async fn an_update_with_a_warning_waits_for_the_consent_that_its_remark_names() {
    let fleet = Fleet::new().app("a", "").app("b", "");
    let fleet = fleet.service("s_a", "a", "labels = { 'pinnace.data' = 'x' }").service("s_b", "b", "");
    let swarm = Swarm::of(&fleet.text);
    let operator = swarm.at("node-1");
    says(&operator.run(&["refresh"]).await.exit(0), "`--ack=label-ignored:s_a` accepts the risk");
    assert_eq!(fleet.patches(&swarm).await, "01");
    operator.run(&["refresh", "--ack=label-ignored:s_a"]).await.exit(0);
    assert_eq!(fleet.patches(&swarm).await, "11");
}

#[tokio::test(start_paused = true)]
async fn no_option_lets_it_end_the_data_of_a_database() {
    let fleet = Fleet::new().app("mysql", "").service("s_db", "mysql", "");
    let swarm = Swarm::of(&fleet.text);
    says(&swarm.at("node-1").run(&["refresh", "--ack"]).await.exit(0), "the data is lost when the task is replaced");
    assert_eq!(fleet.patches(&swarm).await, "0");
}

#[tokio::test(start_paused = true)]
async fn targets_and_skips_narrow_it_and_a_dry_run_writes_nothing() {
    let fleet = three_with_a_bad_one("").app("d", "").service("t_d", "d", "");
    for (words, patches) in [
        ("--dry-run", "0000"),
        ("s_a t", "1001"),
        ("--skip s_b,t", "1010"),
        ("s --skip b", "1010"),
        ("--level digest", "0000"),
    ] {
        let swarm = Swarm::of(&fleet.text);
        let operator = swarm.at("node-1");
        operator.run(&[&["refresh"], &words.split(' ').collect::<Vec<_>>()[..]].concat()).await.exit(0);
        assert_eq!(fleet.patches(&swarm).await, patches, "{words}");
        assert_eq!(operator.writes().is_empty(), patches == "0000", "{words}");
    }
    says(&Swarm::of(&fleet.text).at("node-1").run(&["refresh", "--skip", "s_x"]).await.exit(2), "s_x");
}

#[tokio::test(start_paused = true)]
async fn a_registry_that_is_down_stops_no_other_update_and_is_no_success() {
    let other = "[[registry]]\nname = 'odd.example'\ninsecure = true\n[[image]]\nref = 'odd.example/x:1.0.0'\n\
                 [[service]]\nname = 'a-lone'\nimage = 'odd.example/x:1.0.0'\npinned = true\n";
    let fleet = three_with_a_bad_one("").with(other);
    let swarm = Swarm::of(&fleet.text);
    down(&swarm, "odd.example");
    let said = swarm.at("node-1").run(&["refresh"]).await.exit(1);
    says(&said, "3 updated; 1 service not checked");
    assert_eq!(fleet.patches(&swarm).await, "111");
}

#[tokio::test(start_paused = true)]
async fn what_somebody_has_set_back_stays_back() {
    let back = |tag: &str, at: &str| {
        format!("[[change]]\nat = '{at} ago'\nservice = 's_a'\nimage = '{HUB}/a:{tag}'\npinned = true\n")
    };
    let fleet = three_with_a_bad_one("").with(&back("1.0.1", "5m")).with(&back("1.0.0", "3m"));
    let swarm = Swarm::of(&fleet.text);
    says(
        &swarm.at("node-1").run(&["refresh"]).await.exit(0),
        "the service ran 1.0.1 before, and someone replaced it with the current image",
    );
    assert_eq!(fleet.patches(&swarm).await, "011");
}

#[tokio::test(start_paused = true)]
async fn an_update_is_not_started_if_its_service_has_changed_since_the_plan() {
    let fleet = three_with_a_bad_one("");
    let held = "[[fault]]\nafter = 5\nkind = 'meddle'\nservice = 's_b'\nlabel = 'pinnace.update=hold'\n";
    let swarm = Swarm::of(&(fleet.text.clone() + held));
    says(&swarm.at("node-1").run(&["refresh"]).await.exit(1), "s_b: not started: another tool edited s_b");
    assert_eq!(fleet.patches(&swarm).await, "101");
}

#[test]
fn a_run_that_is_killed_at_any_write_is_finished_by_the_next() {
    let fleet = Fleet::new().app("a", "").app("b", CRASHES).app("c", "");
    let fleet = fleet.service("s_a", "a", "").service("s_a2", "a", "").service("s_b", "b", "").service("s_c", "c", "");
    for moment in (0..).step_by(crate::support::sample::amount(7, 1)) {
        println!("killed at moment {moment}");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let has_ended = runtime.block_on(async {
            let (swarm, moments) = (Swarm::of(&fleet.text), AtomicUsize::new(0));
            let doomed: Operator = swarm.behind("node-1", move |call, _| {
                if call.nth.is_some() && moments.fetch_add(1, Ordering::SeqCst) == moment {
                    Act::Kill
                } else {
                    Act::Pass
                }
            });
            if doomed.run(&["refresh", "--settle=2"]).await.code.is_some() {
                return true;
            }
            let said = swarm.at("node-2").run(&["refresh", "--settle=2"]).await;
            assert!(matches!(said.code, Some(0 | 1)), "{said:?}");
            assert_eq!(fleet.patches(&swarm).await, "1101", "{said:?}");
            assert_next_run_changes_nothing(&swarm).await;
            false
        });
        if has_ended {
            return assert!(moment > 40, "only {moment} moments");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_image_on_an_old_base_is_a_row() {
    let fleet = Fleet::new().image("node:22", "40d", "");
    let fleet = fleet.image("api:1.0.0", "30d", &format!("base = '{HUB}/node:22'\nannotate_base = true\noci = true"));
    let newer = format!("[[image]]\nref = '{HUB}/node:22'\ncreated = '1d ago'\nsalt = 'new'\nlater = true\n");
    let swarm = Swarm::of(&fleet.service("s_api", "api", "").with(&newer).text);
    let said = swarm.at("node-1").run(&["refresh"]).await.exit(0);
    says(&said, "node:22 has a newer build; rebuild the image with `docker build --pull`");
}

#[tokio::test(start_paused = true)]
async fn a_quarter_of_the_pulls_is_left_to_the_nodes() {
    let mut fleet = Fleet::new();
    fleet.text = fleet.text.replace("insecure = true", "insecure = true\nallowance = '40;w=21600'");
    for at in 0..20 {
        fleet = fleet.app(&format!("app{at}"), "").service(&format!("s_{at}"), &format!("app{at}"), "");
    }
    let (operator, requests) = RegistryRequests::of(&Swarm::of(&fleet.text));
    let output = operator.run(&["refresh", "--dry-run", "--json"]).await.exit(0).json();
    let pulls = requests.take_pulls();
    assert!(pulls <= 30 && (5..20).contains(&outcomes(&output).len()), "{pulls} pulls: {:?}", remarks(&output));
    assert!(remarks(&output)[0].contains("is close to its rate limit"), "{output}");
}

#[tokio::test(start_paused = true)]
async fn the_console_takes_the_same_updates_through_the_same_queue() {
    let fleet = three_with_a_bad_one(CRASHES).app("d", "").app("e", "").service("t_d", "d", "");
    let fleet = fleet.service("t_e", "e", "labels = { 'pinnace.update' = 'hold' }");
    let swarm = Swarm::of(&fleet.text);
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the list", 10, |text| text.contains("╭")).await;
    desk.press(":");
    desk.type_in("refresh");
    desk.press("enter");
    desk.wait("the rows", 30, |text| text.contains("5 of 5 services can be updated") && text.contains("held")).await;
    desk.idle(3).await;
    desk.press("enter");
    desk.wait("the plan", 30, |text| text.contains("Refresh: 4 updates in 2 stacks") && text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the end", 300, |text| text.contains("Refresh: 3 updated, 1 rolled back.")).await;
    assert!(
        desk.text().contains("s_b: rolled back to 1.0.0") && !desk.text().contains("not started"),
        "{}",
        desk.text()
    );
    assert_eq!(fleet.patches(&swarm).await, "10110");

    desk.wait("the key", 10, |text| text.contains("R roll back all updates")).await;
    desk.press("R");
    desk.wait("the undo", 30, |text| text.contains("a apply")).await;
    desk.press("a");
    desk.wait("its end", 300, |text| text.contains("Refresh: 3 undone.")).await;
    assert_eq!(fleet.patches(&swarm).await, "00000");
}
