//! Tests of how a change interprets the logs of its new tasks, and of services that it does not restart.

use super::*;

const SERVED: &str = "env = ['SIM_LOGS=GET /products 200']";
const TIMEOUT: &str = "ERROR upstream timed out while connecting to http://store:8080/";
const NO_TICK: &str = "✓ shop_store";

/// Returns a swarm with a proxy in another stack. The proxy's task has been logging these lines for 300 s.
async fn with_proxy(lines: &[&str]) -> Swarm {
    let proxy = format!(
        "[[image]]\nref = '{HUB}/nginx:1'\n[[service]]\nname = 'edge_proxy'\nstack = 'edge'\nimage = '{HUB}/nginx:1'\n\
         pinned = true\nnetworks = ['shop_default']\n"
    );
    let swarm = Swarm::of(&scenario("", "", &proxy));
    let lines: Vec<String> =
        lines.iter().enumerate().map(|(nth, line)| format!("SIM_LOGS_EVERY_{nth}={line}")).collect();
    set_variables(&swarm, "edge_proxy", &lines.iter().map(String::as_str).collect::<Vec<_>>());
    pass(302).await;
    swarm
}

#[tokio::test(start_paused = true)]
async fn a_version_that_refuses_all_requests_is_no_success() {
    let refusing = || shop(SERVED, "env = ['SIM_LOGS=GET /products 404']");
    let swarm = refusing();
    insta::assert_snapshot!(all_output(&swarm.at("node-1").run(&REFRESH).await.exit(1)));
    assert_eq!(tag(&swarm, STORE), "1.0.0");

    let said =
        refusing().at("node-1").run(&[&UPDATE[..], &["--json", "--on-errors=fail"]].concat()).await.exit(5).json();
    assert_eq!((&said["outcome"], &said["broken"][0]["kind"]), (&json!("needs-attention"), &json!("refusals")));
}

#[tokio::test(start_paused = true)]
async fn a_proxy_may_refuse_requests_until_it_has_found_its_routes() {
    let swarm = shop(SERVED, "env = ['SIM_LOGS=GET /products 404', 'SIM_LOGS_LATER=18 GET /products 200']");
    swarm.at("node-1").run(&REFRESH).await.exit(0);
    assert_eq!(tag(&swarm, STORE), "1.0.1");
}

#[tokio::test(start_paused = true)]
async fn an_update_that_fails_its_requests_is_rolled_back_unless_it_is_to_stay() {
    let erring = || shop(SERVED, "env = ['SIM_LOGS=GET /products 500']");
    let swarm = erring();
    says(&swarm.at("node-1").run(&UPDATE).await.exit(1), &["the update failed and was rolled back"]);
    assert_eq!(tag(&swarm, STORE), "1.0.0");

    let swarm = erring();
    let said = swarm.at("node-1").run(&[&UPDATE[..], &["--on-errors=fail"]].concat()).await.exit(5);
    says(&said, &["✖ shop_store: the new tasks failed", "undoes the change"]);
    assert!(tag(&swarm, STORE) == "1.0.1" && !said.has(NO_TICK), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_proxy_in_another_stack_counts_if_it_keeps_failing_after_the_update() {
    for (failures, exit) in [("1000@305.. GET / 502", 1), ("1000@305..330 GET / 502", 0)] {
        let good = if exit == 0 { "1000@330.. GET / 200" } else { "1000@1..2 GET / 200" };
        let swarm = with_proxy(&["1000@1..305 GET / 200", failures, good]).await;
        let said = swarm.at("node-1").run(&UPDATE).await.exit(exit);
        assert_eq!(said.has("✖ edge_proxy: since this change, the service has failed"), exit == 1, "{said:?}");
        assert_eq!(state(&swarm, "edge_proxy").await == "ok", exit == 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_reports_on_the_errors_of_another_service() {
    let (going_on, ending) = (format!("1000@100.. {TIMEOUT}"), format!("1000@100..305 {TIMEOUT}"));
    for (lines, exit, verdict, after) in [
        (&[going_on.as_str()][..], 5, "! edge_proxy: the errors continue, so this change did not fix them", "errors"),
        // No later log line shows that the error has stopped, so `status` learns this only from the change.
        (&[ending.as_str()], 0, "✓ edge_proxy: the errors have stopped: none in", "ok"),
        (&["1000@100..305 GET / 502", "1000@305.. GET / 200"], 0, "✓ edge_proxy: the errors have stopped: 0 of", "ok"),
        (&["1000@100..305 GET / 502"], 0, "! edge_proxy: too early to tell", "errors"),
    ] {
        let swarm = with_proxy(lines).await;
        says(&swarm.at("node-1").run(&["restart", STORE]).await.exit(exit), &[verdict]);
        assert_eq!(state(&swarm, "edge_proxy").await, after, "{lines:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_does_not_wait_for_errors_that_it_was_not_meant_to_end() {
    let swarm = with_proxy(&["1000@100.. GET / 502"]).await;
    let said = swarm.at("node-1").run(&UPDATE).await.exit(0);
    says(&said, &["! edge_proxy: still failing, as before this change"]);
    assert!(said.took.as_secs() < 20, "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn errors_that_had_stopped_before_a_change_hide_nothing_and_alarm_nobody() {
    let bursts = [format!("1000@200..210 {TIMEOUT}"), format!("1000@255..280 {TIMEOUT}")];
    let swarm = with_proxy(&[&bursts[0], &bursts[1]]).await;
    let said = swarm.at("node-1").run(&["restart", STORE]).await.exit(0);
    assert!(!said.has("edge_proxy") && said.took.as_secs() < 20, "{said:?}");

    let swarm = with_proxy(&[&bursts[0], &bursts[1], &format!("1000@305.. {TIMEOUT}")]).await;
    says(
        &swarm.at("node-1").run(&UPDATE).await.exit(5),
        &["✖ edge_proxy: since this change, the service has logged this error"],
    );
}

#[tokio::test(start_paused = true)]
async fn status_agrees_that_errors_have_stopped_although_they_came_in_bursts() {
    let swarm = with_proxy(&[&format!("1000@200..210 {TIMEOUT}"), &format!("1000@255..305 {TIMEOUT}")]).await;
    says(&swarm.at("node-1").run(&["restart", STORE]).await.exit(0), &["✓ edge_proxy: the errors have stopped"]);
    assert_eq!(state(&swarm, "edge_proxy").await, "ok");
}

#[tokio::test(start_paused = true)]
async fn a_drain_compares_the_logs_of_the_tasks_that_it_moves() {
    // The store fails either for the first five minutes of each task, or always.
    for (variables, exit) in
        [(["SIM_LOGS=GET / 500", "SIM_LOGS_LATER=300 GET / 200"], 5), (["SIM_LOGS=GET / 500", "A=1"], 0)]
    {
        let swarm = shop("", "");
        set_variables(&swarm, STORE, &variables);
        pass(4000).await;
        let said = swarm.at("node-1").run(&["node", "drain", &store_node(&swarm), "--ack"]).await.exit(exit);
        assert_eq!(said.has("✖ shop_store: the new tasks failed"), exit == 5, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn old_failures_of_a_path_excuse_only_the_same_error() {
    const SLOW: &str = "TimeoutError: the operation was aborted";
    const DEFECT: &str = "TypeError: Cannot read properties of undefined";
    let failing = |seconds: &str, errors: &[&str]| {
        let lines = errors.iter().chain(&["GET /orders 500"]).map(|line| format!("1000@{seconds} {line}"));
        let lines = lines.chain(["500 GET /orders 200".to_owned()]).enumerate();
        lines.map(|(nth, line)| format!("SIM_LOGS_EVERY_{nth}={line}")).collect::<Vec<_>>()
    };
    let noise = "SIM_LOGS=ERROR no rates".to_owned();
    for (case, old, new, exit) in [
        ("after a short outage", failing("200..215", &[SLOW]), &[DEFECT][..], 5),
        ("among other noise", [failing("200..215", &[SLOW]), vec![noise]].concat(), &[DEFECT], 5),
        ("instead of a steady error", failing("0..", &[SLOW]), &[DEFECT], 5),
        ("the same error", failing("0..", &[DEFECT]), &[DEFECT], 0),
        ("the error is only now logged", failing("0..", &[]), &[DEFECT], 0),
        (
            "the same error among other noise",
            failing("0..", &[DEFECT, "ERROR no rates"]),
            &[DEFECT, "ERROR no news"],
            0,
        ),
    ] {
        let swarm = shop("", "");
        set_variables(&swarm, STORE, &old.iter().map(String::as_str).collect::<Vec<_>>());
        // A deploy of the last hour would still be blamed for the old error.
        pass(if exit == 0 { 4000 } else { 280 }).await;
        let new = [failing("0..", new), vec!["BUILD=2".to_owned()]].concat();
        let over = json!({ "TaskTemplate": { "ContainerSpec": { "Env": new } } });
        swarm.sim.with(|world| merge_spec(world, STORE, &over)).unwrap();
        let said = swarm.at("node-1").run(&["wait", STORE]).await;
        assert_eq!(said.code, Some(exit), "{case}: {said:?}");
        let why = swarm.at("node-1").run(&["why", STORE]).await;
        assert_eq!(why.has("different error"), exit == 5, "{case}: {why:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn old_failures_of_a_proxy_excuse_only_the_same_error() {
    let old = ["1000@100.. GET / 502", "1000@100..295 ERROR no live upstreams for the search"];
    for (line, exit) in [(TIMEOUT, 1), ("ERROR no live upstreams for the search", 0)] {
        let swarm = with_proxy(&[old[0], old[1], &format!("1000@305.. {line}")]).await;
        swarm.at("node-1").run(&UPDATE).await.exit(exit);
    }
}

/// Returns an operator for whom the first `failures` requests for a log of the store's old task, or of any other task,
/// end in an error.
async fn with_failing_logs(swarm: &Swarm, of_old_task: bool, failures: usize) -> Operator {
    let old = swarm.tasks(&[STORE]).await.remove(0).1;
    let (seen, failed) = (swarm.clone(), Mutex::new(0));
    swarm.filtered("node-1", move |call| {
        let is_meant = call.path.ends_with("/logs") && call.path.contains(&old) == of_old_task;
        (is_meant && tag(&seen, STORE) == "1.0.1").then_some(())?;
        let mut failed = failed.lock().unwrap();
        *failed += 1;
        (*failed <= failures).then_some((500, "the node is busy"))
    })
}

#[tokio::test(start_paused = true)]
async fn a_log_that_cannot_be_read_excuses_no_error() {
    const WORKS: &str = "env = ['SIM_LOGS=INFO job done']";
    const FAILS: &str = "env = ['SIM_LOGS=KeyError: tax']";
    for (old, new, of_old_task, failures, version, words) in [
        (WORKS, FAILS, true, 2, "1.0.0", "the old ones did not"),
        (WORKS, FAILS, false, 12, "1.0.0", "the old ones did not"),
        (WORKS, FAILS, true, usize::MAX, "1.0.0", "the new tasks logged this error"),
        ("", FAILS, true, 0, "1.0.0", "the new tasks logged this error"),
        (FAILS, FAILS, true, 2, "1.0.1", "still failing, as before"),
        (WORKS, WORKS, true, usize::MAX, "1.0.1", "✓ shop_store"),
    ] {
        let swarm = shop(old, new);
        let said = with_failing_logs(&swarm, of_old_task, failures).await.run(&REFRESH).await;
        assert_eq!(tag(&swarm, STORE), version, "{old} {of_old_task} {failures}: {said:?}");
        says(&said.exit(i32::from(version == "1.0.0")), &[words]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_old_log_that_is_too_short_excuses_no_error() {
    const TOO_SHORT: &str = "the error counts as new, because the old log is missing or too short";
    for (old, new, age, exit, words) in [
        ("1000 INFO job done", "1000 KeyError: tax", 5, 5, TOO_SHORT),
        ("1000 INFO job done", "3000 KeyError: tax", 15, 5, TOO_SHORT),
        ("1000 GET /products 200", "1000 GET /products 500", 5, 5, TOO_SHORT),
        ("1000 KeyError: tax", "900 KeyError: tax", 5, 0, "still failing, as before"),
        ("1000 INFO job done", "900 INFO job done", 5, 0, "Done in 14 s"),
    ] {
        let swarm = shop("", "");
        let [old, new] = [old, new].map(|line| format!("SIM_LOGS_EVERY_0={line}"));
        set_variables(&swarm, STORE, &[&old]);
        pass(age).await;
        let said = swarm.at("node-1").run(&["set", STORE, "--env-add", &new, "--on-errors=fail", "--ack"]).await;
        says(&said, &[words]);
        assert!(said.code == Some(exit) && !said.has("the old ones did not"), "{old} {new}: {said:?}");
    }
}
