//! Tests of single sentences around a stack's chart. `truth` checks the chart's data on random histories.

use swarm_sim::ServiceUpdate;

use super::*;
use crate::scripts::keys::Desk;

const SERVED: &str = "SIM_LOGS=GET /cart 200";

/// Returns a stack that has run for an hour. Each service is given by its name and further lines of its table.
fn stack(services: &[(&str, String)]) -> Incident {
    let mut world = format!("settled = '1h'\nregistry = [{{ name = '{HUB}', insecure = true }}]\n");
    world += "node = [{ name = 'node-1', manager = true }, { name = 'node-2', manager = true }]\n";
    for (tag, lines) in [
        ("1.0.0", "env = ['SIM_DATA_FORMAT=1']"),
        (GOOD, "env = ['SIM_DATA_FORMAT=1']"),
        ("2.0.0", "env = ['SIM_DATA_FORMAT=2']"),
        (CRASHING, "behaviour = 'exit:3'"),
    ] {
        writeln!(world, "[[image]]\nref = '{HUB}/app:{tag}'\nsalt = '{tag}'\n{lines}").unwrap();
    }
    for (name, lines) in services {
        let image = format!("image = '{HUB}/app:1.0.0'\npinned = true");
        writeln!(world, "[[service]]\nname = 'shop_{name}'\nstack = 'shop'\n{image}\n{lines}").unwrap();
    }
    Incident::of(&world)
}

fn logging(variables: &[&str]) -> String {
    format!("env = {variables:?}")
}

/// Returns a variable that logs `line` at an interval in milliseconds, between two times in seconds from now.
fn every(name: &str, interval: u64, [from, to]: [i64; 2], line: &str) -> String {
    format!("SIM_LOGS_EVERY_{name}={interval}@{}..{} {line}", 3600 + from, 3600 + to)
}

async fn why(incident: &Incident, target: &str) -> Said {
    incident.swarm.at("node-1").run(&["why", target]).await
}

fn roll_back_with_docker(incident: &Incident) {
    incident.swarm.sim.with(|world| {
        let found = world.find_service(API).unwrap();
        let (version, spec) = (found.index, found.spec.value.clone());
        world.update_service(API, ServiceUpdate { version, spec, rollback: true, ..Default::default() }).unwrap();
    });
}

/// Runs the first `pinnace` command that an output suggests.
async fn follow_hint(incident: &Incident, said: &Said) -> Said {
    let command = said.out.split('`').find_map(|part| part.strip_prefix("pinnace ")).unwrap();
    incident.swarm.at("node-1").run(&command.split_whitespace().collect::<Vec<_>>()).await
}

#[tokio::test(start_paused = true)]
async fn the_headline_counts_the_services_without_a_row() {
    let names: Vec<String> = (10..30).map(|nth| format!("w{nth}")).collect();
    let mut incident = stack(&names.iter().map(|name| (name.as_str(), String::new())).collect::<Vec<_>>());
    for name in &names {
        incident.deploy(&format!("shop_{name}"), CRASHING);
    }
    pass(60).await;
    let said = why(&incident, "shop").await;
    assert!(said.has("shop: 20 services are failing") && said.has("(4 failing)"), "{}", said.out);
    assert!(said.has("and at least 12 more: deployed"), "{}", said.out);
}

#[tokio::test(start_paused = true)]
async fn failing_since_is_true_of_each_service() {
    let error = |from| logging(&[&every("A", 1000, [from, 999], "ERROR KeyError: tax")]);
    for (later, headline) in [(20, "2 services have been failing since 12:00"), (200, "1 of them since 12:00")] {
        let incident = stack(&[("api", error(10)), ("web", error(later))]);
        pass(300).await;
        let said = why(&incident, "shop").await;
        assert!(said.has(headline), "{}", said.out);
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_is_not_dated_at_an_earlier_blip() {
    // The requests either work in between, or pause.
    for resumes in [6, 70] {
        let lines = [
            every("A", 2000, [0, 6], "GET /cart 502"),
            every("B", 2000, [0, 6], "ERROR api could not be resolved"),
            every("C", 5000, [resumes, 70], "GET /cart 200"),
            every("D", 9000, [70, 999], "GET /cart 504"),
            every("E", 9000, [70, 999], "ERROR upstream timed out"),
        ];
        let incident = stack(&[("proxy", logging(&lines.each_ref().map(String::as_str)))]);
        pass(200).await;
        let said = why(&incident, "shop").await;
        assert!(said.has("12:01:12 × proxy upstream timed out"), "{}", said.out);
    }
}

#[tokio::test(start_paused = true)]
async fn refusals_of_a_path_that_was_served_are_a_fact_and_a_scanner_is_not() {
    for (path, is_shown) in [("/checkout", true), ("/wp-login.php", false)] {
        let (before, after) =
            (every("A", 1000, [-900, 0], "POST /checkout 200"), every("B", 3000, [0, 999], "POST /checkout 200"));
        let steady = every("B", 1000, [0, 999], "POST /checkout 200");
        let refused = every("C", 1500, [0, 999], &format!("POST {path} 401"));
        let incident =
            stack(&[("web", logging(&[SERVED, &before, if is_shown { &after } else { &steady }, &refused]))]);
        pass(180).await;
        let said = why(&incident, "shop").await.exit(0);
        let facts = ["web has been refusing requests since 12:00", "POST /checkout 401", "get a 4xx"];
        assert_eq!(facts.map(|fact| said.has(fact)), [is_shown; 3], "{}", said.out);
    }
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_refuses_some_requests_says_so_and_passes() {
    let incident = stack(&[("web", logging(&[SERVED]))]);
    let refusing = "SIM_LOGS_EVERY=500 GET /cart 401";
    let said = incident.swarm.at("node-1").run(&["set", "shop_web", "--env-add", refusing]).await.exit(0);
    assert!(said.has("with a 4xx, none with a 5xx; the old tasks refused fewer"), "{}", said.out);
}

#[tokio::test(start_paused = true)]
async fn quiet_services_share_a_line_and_the_hint_fits_on_a_screen() {
    let mut services = vec![("db", String::new()), ("cache", String::new())];
    services.extend(["a", "b", "c", "d", "e", "f", "g", "h", "i", "api"].map(|name| (name, logging(&[SERVED]))));
    let mut incident = stack(&services);
    incident.deploy(API, CRASHING);
    pass(60).await;
    let said = why(&incident, "shop").await;
    assert!(said.has("quiet: cache, db") && said.has("hint: roll back"), "{}", said.out);
    assert!(said.out.lines().count() <= 22 && said.out.contains("\n  api "), "{}", said.out);
}

#[tokio::test(start_paused = true)]
async fn an_open_chart_follows_the_clock_without_a_key() {
    let incident = stack(&[("api", logging(&[SERVED]))]);
    for keys in ["g g", "g g W"] {
        let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
        desk.wait("the list", 10, |text| text.contains("healthy")).await;
        desk.press(keys);
        desk.idle(1000).await;
        let axis = |desk: &Desk| desk.lines().into_iter().find(|line| line.contains("LAST MINUTE")).unwrap();
        let before = axis(&desk);
        desk.idle(130).await;
        assert_ne!(axis(&desk), before);
    }
}

#[tokio::test(start_paused = true)]
async fn a_log_filter_matches_the_text_that_is_shown() {
    let line = r#"SIM_LOGS={"level": "info", "msg": "invoice sent", "order": 306}"#;
    let incident = stack(&[("api", logging(&[line]))]);
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
    desk.wait("the list", 10, |text| text.contains("healthy")).await;
    desk.press("G l");
    desk.wait("the log", 10, |text| text.contains("following") && text.contains("order=306")).await;
    desk.press("&");
    desk.type_in("order=306");
    desk.press("enter");
    assert!(desk.text().contains("invoice sent"), "{}", desk.text());
    desk.press("J");
    assert!(desk.text().contains("lines matches"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn the_pane_shows_the_log_of_the_selected_task() {
    let incident = stack(&[("api", "replicas = 3".to_owned())]);
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (160, 40));
    desk.wait("the list", 10, |text| text.contains("healthy")).await;
    desk.press("G");
    desk.wait("the sample", 10, |text| text.contains("The log of 2 of 3 tasks")).await;
    desk.press("enter");
    for slot in 1..=3 {
        let is_alone = |text: &str| text.contains(&format!("(slot {slot})")) && text.matches("(slot ").count() == 1;
        desk.wait("the task's log", 10, is_alone).await;
        desk.press("j");
    }
}

#[tokio::test(start_paused = true)]
async fn a_plan_says_that_it_fixes_an_error_only_if_something_links_the_two() {
    for is_by_deploy in [true, false] {
        let mut incident = stack(&[("api", String::new())]);
        incident.deploy(API, if is_by_deploy { CRASHING } else { GOOD });
        pass(if is_by_deploy { 20 } else { 900 }).await;
        if !is_by_deploy {
            incident.swarm.sim.with(|world| world.keep_crashing(API, "FATAL the licence has expired")).unwrap();
            pass(12).await;
        }
        let mut desk = Desk::open(&incident.swarm.at("node-1"), (160, 40));
        desk.wait("the cause", 20, |text| text.contains("roll back to")).await;
        desk.press("R");
        desk.wait("the plan", 20, |text| text.contains("api is failing")).await;
        assert_eq!(desk.text().contains("not known; api is failing"), !is_by_deploy, "{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn after_a_rollback_over_a_migration_the_hint_goes_forward() {
    let volume = "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'data', Target = '/data' }]";
    for (lines, is_by_docker, seconds) in [("", true, 12), ("", false, 12), (volume, true, 12), ("", true, 600)] {
        let mut incident = stack(&[("api", format!("constraints = ['node.hostname==node-1']\n{lines}"))]);
        incident.deploy(API, "2.0.0");
        pass(75).await;
        if is_by_docker {
            roll_back_with_docker(&incident);
        } else {
            incident.swarm.at("node-1").run(&["rollback", API, "--ack", "--on-failure", "stop"]).await.exit(5);
        }
        pass(seconds).await;

        let said = why(&incident, "shop").await.exit(1);
        assert!(said.has("go forward to 2.0.0 again"), "{}", said.out);
        assert_eq!(said.has("may have converted the data"), !lines.is_empty(), "{}", said.out);
        follow_hint(&incident, &said).await.exit(0);
        assert!(incident.swarm.spec(API).await.contains("app:2.0.0"));
        incident.swarm.at("node-1").run(&["status"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn converted_data_is_not_suspected_if_the_older_version_was_already_crashing() {
    let volume = "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'data', Target = '/data' }]";
    for was_crashing in [true, false] {
        let incident = stack(&[("api", volume.to_owned())]);
        let spoil = || incident.swarm.sim.with(|world| world.keep_crashing(API, "FATAL bad page")).unwrap();
        if was_crashing {
            spoil();
            pass(20).await;
        }
        let operator = incident.swarm.at("node-1");
        let update = ["update", API, "--image", "r.example:5000/app:1.0.8", "--ack"];
        let (ending, ()) = tokio::join!(operator.run(&update), async {
            pass(2).await;
            spoil();
        });
        pass(12).await;
        let said = why(&incident, API).await;
        assert_eq!([&ending, &said].map(|said| said.has("converted")), [!was_crashing; 2], "{ending:?}\n{}", said.out);
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_keeps_ending_with_0_gets_the_label_that_says_so() {
    for life in [4, 50] {
        let mut incident = stack(&[("worker", logging(&[&format!("SIM_BEHAVIOUR=exit-after:{life}:0")]))]);
        let said = why(&incident, "shop").await.exit(1);
        assert!(said.has("exited with code 0") && said.has("--label-add pinnace.workload=periodic"), "{}", said.out);
        incident.edit(WORKER, &json!({ "Labels": { "pinnace.workload": "periodic" } }));
        for _ in 0..12 {
            pass(5).await;
            incident.swarm.at("node-1").run(&["status"]).await.exit(0);
        }
    }
}

fn answering(status: u16) -> String {
    format!("SIM_LOGS_EVERY=1000 GET /cart {status}")
}

#[tokio::test(start_paused = true)]
async fn a_service_that_refuses_everything_is_not_repaired_by_refusing_in_another_way() {
    let mut incident = stack(&[("api", logging(&[&answering(200)]))]);
    let operator = incident.swarm.at("node-1");
    incident.edit_task(API, &json!({ "ContainerSpec": { "Env": [answering(404)] } }));
    pass(60).await;
    let said = operator.run(&["set", API, "--env-add", &answering(401)]).await.exit(5);
    assert!(said.has("still refuses requests") && !said.has("stored as release"), "{said:?}");
    pass(120).await;
    operator.run(&["status"]).await.exit(1);

    let said = why(&incident, "shop").await.exit(1);
    let refusals: Vec<&str> = said.out.lines().filter(|line| line.contains("! api")).collect();
    assert!(matches!(refusals[..], [first, second] if first.ends_with("404") && second.ends_with("401")), "{said:?}");
    operator.run(&["set", API, "--env-add", &answering(200)]).await.exit(0);
    pass(30).await;
    assert!(why(&incident, "shop").await.exit(0).has("the refusals stopped"));
}

#[tokio::test(start_paused = true)]
async fn a_change_from_some_refusals_to_all_fails() {
    let incident =
        stack(&[("api", logging(&["SIM_LOGS_EVERY=3000 GET /cart 200", "SIM_LOGS_EVERY_B=1500 GET /cart 429"]))]);
    let refusing = ["set", API, "--env-add", "SIM_LOGS_EVERY=3000 GET /cart 403"];
    let said = incident.swarm.at("node-1").run(&refusing).await;
    assert!(said.code != Some(0) && said.has("refuses requests that it used to serve"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_service_that_fails_its_requests_is_not_stored_as_working_when_it_is_scaled() {
    let mut incident = stack(&[("api", logging(&[&answering(200)]))]);
    incident.edit_task(API, &json!({ "ContainerSpec": { "Env": [answering(500)] } }));
    pass(60).await;
    let said = incident.swarm.at("node-1").run(&["scale", "shop_api=2"]).await;
    assert!(said.has("still failing") && !said.has("stored as release"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_rollback_is_not_blamed_if_the_update_failed_too() {
    let mount = "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'bind', Source = '/nosuch', Target = '/data' }]";
    let mut incident = stack(&[("api", mount.to_owned())]);
    incident.deploy(API, GOOD);
    pass(40).await;
    roll_back_with_docker(&incident);
    pass(40).await;
    let said = why(&incident, "shop").await.exit(1);
    assert!(!said.has("likely: the rollback") && !said.has("go forward"), "{}", said.out);
}

#[tokio::test(start_paused = true)]
async fn a_chart_keeps_a_recorded_deploy_that_docker_has_forgotten() {
    let mut incident = stack(&[("api", String::new())]);
    incident.deploy(API, GOOD);
    pass(20).await;
    let operator = incident.swarm.at("node-1");
    operator.run(&["report"]).await.exit(0);
    incident.deploy(API, CRASHING);
    pass(60).await;
    incident.forget_events();
    let said = operator.run(&["why", "shop"]).await;
    assert!(said.has(&format!("deployed 1.0.0 → {GOOD}")), "{}", said.out);
}
