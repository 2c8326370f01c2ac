//! Tests of releases that keep running but log errors, and of harmless deploys that precede the same errors.

use super::*;
use crate::scripts::keys::Desk;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;

pub(super) const DOCS: &str = "shop_docs";
pub(super) const JOB: &str = "INFO job 17 done";
pub(super) const DEFECT: &str = "TypeError: Cannot read properties of undefined";
/// The line starts with a timestamp, so that the message alone differs from the value of the environment variable that
/// makes the simulator log the line.
const REFUSED: &str = "2026-01-01 10:00:00 ERROR redis refused the connection";
const SERVED: &str = r#"10.0.1.4 - - "POST /checkout?id=7 HTTP/1.1" 200 30"#;
const FAILED: &str = r#"10.0.1.4 - - "POST /checkout?id=7 HTTP/1.1" 500 30"#;

impl Incident {
    /// Deploys a revision that logs `line` every second. With `later`, each task switches to another line after that
    /// many seconds.
    pub(super) fn release(&mut self, tag: &str, line: &str, later: Option<(u64, &str)>) {
        let later = later.map(|(second, line)| format!("SIM_LOGS_LATER={second} {line}"));
        let variables: Vec<String> = [format!("SIM_LOGS={line}")].into_iter().chain(later).collect();
        let (_, image) = self.swarm.image(&format!("app:{tag}"));
        self.edit_container(DOCS, &json!({ "Image": image, "Env": variables }));
    }

    pub(super) async fn after_release(line: &str, seconds: u64) -> Self {
        let mut incident = Self::of(SHOP);
        incident.release(GOOD, line, None);
        pass(seconds).await;
        incident
    }

    /// Returns the cause that `why` names, and the command that it advises.
    pub(super) async fn advice(&self) -> [String; 2] {
        let view = ask(&self.swarm.at("node-1"), &["why", DOCS, "--json"]).await.json();
        let service = &view["services"][0];
        [&service["circumstances"]["error_cause"], &service["next"]["command"]]
            .map(|text| text.as_str().unwrap_or_default().to_owned())
    }

    pub(super) async fn follow_advice(&self) -> Said {
        let [_, command] = self.advice().await;
        let words: Vec<&str> = command.split(' ').skip(1).take_while(|word| *word != "-H").collect();
        self.swarm.at("node-1").run(&words).await
    }
}

#[tokio::test(start_paused = true)]
async fn the_previous_revision_and_the_first_requests_decide() {
    for (before, seconds, first, later, cause, command) in [
        (JOB, 600, DEFECT, None, "likely: the deploy", "pinnace rollback shop_docs"),
        (SERVED, 600, FAILED, None, "likely: the deploy", "pinnace rollback shop_docs"),
        (JOB, 600, JOB, Some((150, DEFECT)), "unknown. After the last deploy, the tasks ran", "pinnace logs"),
        (SERVED, 600, SERVED, Some((150, FAILED)), "unknown. After the last deploy, the tasks ran", "pinnace logs"),
        (DEFECT, 600, DEFECT, None, "likely: the deploy from 1.0.0 to 1.0.1", "pinnace rollback shop_docs"),
        (DEFECT, 4000, DEFECT, None, "not the last deploy: the previous revision", "pinnace logs"),
        (JOB, 7, DEFECT, None, "", "pinnace logs"),
        (
            JOB,
            600,
            "2026-01-01 10:00:00 ERROR the payment provider timed out",
            None,
            "unknown. The errors began with the last deploy, but",
            "pinnace logs",
        ),
    ] {
        // After two hours, the first errors are older than the log lines that pinnace searches.
        for late in [180, 7200] {
            let mut incident = Incident::after_release(before, seconds).await;
            incident.release(ALSO_GOOD, first, later);
            pass(late).await;
            let advice = incident.advice().await;
            assert!(advice[0].starts_with(cause) && advice[1].starts_with(command), "{advice:?}\n{}", incident.story);
            assert_eq!(advice[0].starts_with("likely"), command.contains("rollback"), "{advice:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_advised_rollback_ends_the_errors() {
    let mut incident = Incident::after_release(SERVED, 600).await;
    incident.release(ALSO_GOOD, FAILED, None);
    pass(120).await;
    let operator = incident.swarm.at("node-1");
    insta::assert_snapshot!(operator.run(&["why", DOCS]).await.out);

    incident.follow_advice().await.exit(0);
    assert_eq!(incident.advice().await, ["", ""]);
}

#[tokio::test(start_paused = true)]
async fn the_log_of_a_short_revision_proves_it_for_the_advised_rollback() {
    for (good, bad) in [(SERVED, FAILED), (JOB, DEFECT)] {
        let mut incident = Incident::after_release(good, 90).await;
        incident.release(ALSO_GOOD, bad, None);
        pass(60).await;
        incident.follow_advice().await.exit(0);
        assert_eq!(incident.advice().await, ["", ""]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_passes_over_a_release_that_logged_errors_too() {
    for (second_error, keeps_releases) in [("KeyError: 'tax'", false), ("KeyError: 'tax'", true), (DEFECT, false)] {
        let mut incident = Incident::after_release(JOB, 600).await;
        let operator = incident.swarm.at("node-1");
        if keeps_releases {
            operator.run(&["releases", "enable"]).await.exit(0);
        }
        incident.release(ALSO_GOOD, DEFECT, None);
        pass(400).await;
        operator.run(&["record"]).await;
        incident.release(DEAF, second_error, None);
        pass(60).await;

        let said = operator.run(&["rollback", DOCS, "--last-deploy"]).await.exit(0);
        assert!(incident.swarm.spec(DOCS).await.contains(GOOD), "{said:#?}");
        assert_eq!(incident.advice().await, ["", ""], "{said:#?}");
        assert!(!operator.run(&["releases", "shop"]).await.has(ALSO_GOOD));
    }
}

#[tokio::test(start_paused = true)]
async fn nobody_is_blamed_if_a_client_changed_together_with_the_server_that_its_error_names() {
    let mut incident = Incident::after_release(JOB, 600).await;
    incident.deploy(REDIS, DEAF);
    incident.release(ALSO_GOOD, REFUSED, None);
    pass(120).await;
    let [cause, command] = incident.advice().await;
    assert!(cause.starts_with("unknown") && command.starts_with("pinnace logs shop_redis"), "{cause} {command}");
}

#[tokio::test(start_paused = true)]
async fn a_server_is_blamed_if_it_stops_but_not_for_the_timing_of_its_deploy() {
    for (stops, line, command) in [
        (false, "JsonException: no decimal at $.amount", "pinnace logs shop_docs"),
        (true, REFUSED, "pinnace scale shop_redis=1"),
    ] {
        let mut incident = Incident::after_release(JOB, 600).await;
        let variables = [format!("SIM_LOGS={JOB}"), format!("SIM_LOGS_LATER=20 {line}"), "CACHE=redis:6379".to_owned()];
        incident.edit_container(DOCS, &json!({ "Env": variables }));
        pass(18).await;
        if stops {
            incident.scale(REDIS, 0);
        } else {
            incident.deploy(REDIS, GOOD);
        }
        pass(120).await;
        let advice = incident.advice().await;
        assert!(advice[1].starts_with(command), "{advice:?}");
        // The simulated error continues regardless of what happens to Redis.
        incident.follow_advice().await.exit(if stops { 5 } else { 0 });
    }
}

#[tokio::test(start_paused = true)]
async fn a_deploy_is_not_blamed_once_the_error_has_outlasted_its_rollback() {
    // Every new task fails regardless of its image, as it would after a password change.
    let mut incident = Incident::after_release(SERVED, 0).await;
    let variables = [format!("SIM_LOGS={FAILED}"), format!("SIM_LOGS_LATER=400 {SERVED}")];
    incident.edit_container(DOCS, &json!({ "Env": variables }));
    pass(900).await;
    incident.deploy(DOCS, ALSO_GOOD);
    pass(120).await;
    assert!(incident.advice().await[1].starts_with("pinnace rollback"));
    incident.follow_advice().await.exit(5);
    let [cause, command] = incident.advice().await;
    assert!(cause.contains("continued after the rollback") && command.starts_with("pinnace logs"), "{cause} {command}");
}

#[tokio::test(start_paused = true)]
async fn errors_that_ended_before_the_rollout_did_get_no_rollback() {
    for (until, is_advised) in [("4", false), ("", true)] {
        let mut incident = Incident::after_release(SERVED, 600).await;
        let variables = ["SIM_LOGS=GET /products 200".to_owned(), format!("SIM_LOGS_EVERY=500@..{until} {FAILED}")];
        incident.edit(DOCS, &json!({ "UpdateConfig": { "Monitor": 15_000_000_000_u64 }, "TaskTemplate": { "ContainerSpec": { "Env": variables } } }));
        pass(45).await;
        let said = incident.swarm.at("node-1").run(&["why", DOCS]).await;
        assert!(said.has("POST /checkout 500") && said.has("pinnace rollback") == is_advised, "{said:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn one_key_rolls_the_release_back_and_the_row_says_that_it_helped() {
    let mut incident = Incident::after_release(SERVED, 600).await;
    incident.release(ALSO_GOOD, FAILED, None);
    pass(120).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
    desk.wait("the blame", 5, |text| text.contains("POST /checkout 500, since the last deploy")).await;
    desk.wait("the key", 5, |text| text.contains("R  Roll back to") && text.contains("\n R roll back")).await;
    desk.press("R");
    desk.wait("the plan", 10, |text| text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the end", 60, |text| text.contains("Done.")).await;
    desk.press("esc");
    desk.wait("the recovery", 10, |text| text.contains("recovered: no error for")).await;
}

#[tokio::test(start_paused = true)]
async fn errors_that_stop_are_over_within_seconds() {
    let mut incident = Incident::after_release(JOB, 600).await;
    incident.release(ALSO_GOOD, DEFECT, Some((40, JOB)));
    pass(30).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
    desk.wait("the errors", 5, |text| text.contains(DEFECT)).await;
    desk.wait("the recovery", 30, |text| text.contains("recovered: no error for")).await;
    assert!(!incident.swarm.at("node-1").run(&["report"]).await.has("keeps logging"));
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_a_deploy_that_is_not_blamed_is_not_the_first_key() {
    let mut incident = Incident::after_release(JOB, 600).await;
    incident.release(ALSO_GOOD, JOB, Some((150, DEFECT)));
    pass(180).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
    desk.wait("the verdict", 5, |text| text.contains("tasks ran for 3 min")).await;
    assert!(desk.lines()[23].starts_with(" l logs  "), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_is_silent_since_its_deploy_is_a_fact() {
    let mut incident = Incident::after_release(JOB, 600).await;
    incident.edit_container(DOCS, &json!({ "Env": [] }));
    pass(120).await;
    let said = ask(&incident.swarm.at("node-1"), &["why", DOCS]).await;
    assert!(said.has("logged nothing since it started") && !said.has("rollback"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_console_reads_every_log_and_calls_none_healthy_before() {
    for (services, title) in [(50, "59 services healthy"), (100, "109 services up · 49 logs not checked yet")] {
        let mut world = SHOP.to_owned();
        for nth in 0..services {
            writeln!(world, "[[service]]\nlike = 'shop'\nstack = 's{}'\nname = 's{}_{nth}'", nth / 10, nth / 10)
                .unwrap();
        }
        let incident = Incident::of(&world);
        let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
        desk.wait("the first round", 5, |text| text.contains(title)).await;
        assert_eq!(desk.text().contains("stack     up  "), services > 60, "{}", desk.text());
        desk.wait("the others", 150, |text| text.contains("services healthy")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn wait_is_not_green_over_errors_that_came_with_the_deploy() {
    for (flag, exit, is_kept) in [("fail", 5, true), ("report", 0, true), ("roll-back", 1, false)] {
        let mut incident = Incident::after_release(SERVED, 600).await;
        incident.release(ALSO_GOOD, FAILED, None);
        let operator = incident.swarm.at("node-1");
        let said = operator.run(&["wait", "shop", "--on-errors", flag]).await.exit(exit);
        assert!(said.has("POST /checkout 500"), "{said:?}");
        assert_eq!(incident.advice().await[1].contains("rollback"), is_kept, "{said:?}");
        if exit == 5 {
            assert!(said.err.contains("`pinnace rollback shop --last-deploy"), "{said:?}");
            operator.run(&["rollback", "shop", "--last-deploy"]).await.exit(0);
            assert_eq!(incident.advice().await, ["", ""]);
        }
    }
}

/// Set `PINNACE_SEQUENCES=1000` to run more seeds.
#[tokio::test(start_paused = true)]
async fn no_innocent_deploy_is_blamed_and_a_guilty_one_is() {
    for seed in 0..number("PINNACE_SEQUENCES").unwrap_or(24) {
        let mut dice = Dice(seed);
        let (good, bad) = dice.one(&[(JOB, DEFECT), (SERVED, FAILED), ("ERROR mail 7 bounced", DEFECT)]);
        let mut incident = Incident::after_release(good, dice.one(&[60, 600, 7200])).await;
        let onset = dice.one(&[Some(0), Some(0), Some(20), Some(45), Some(150), Some(900), None]);
        incident.release(ALSO_GOOD, good, onset.map(|second| (second, bad)));
        pass(onset.unwrap_or(0) + dice.one(&[30, 120, 600])).await;
        let advice = incident.advice().await;
        let story = format!("seed {seed}: {advice:?}\n{}", incident.story);
        // The first release may be blamed only for the bounced mails, which began with that release and continue in the
        // second.
        let blames_first = advice[0].contains(&format!("deploy from 1.0.0 to {GOOD}"));
        assert!(!blames_first || good.starts_with("ERROR"), "{story}");
        assert_eq!(advice[1].contains("rollback") && !blames_first, onset == Some(0), "{story}");
    }
}
