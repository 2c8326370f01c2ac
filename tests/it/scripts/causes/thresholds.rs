//! Tests both sides of each threshold for logged errors (see `crates/core/src/timeline/limits.rs`), from the tasks' log
//! lines to the output of `status`, `why` and a fix.

use super::*;

const DOCS: &str = "shop_docs";

/// Returns the environment variables that make a task log these lines. For example, `5000@20..50 LINE` logs every 5 s
/// while the task is between 20 and 50 seconds old.
fn logging(lines: &[&str]) -> Vec<String> {
    lines.iter().enumerate().map(|(nth, line)| format!("SIM_LOGS_EVERY_{nth}={line}")).collect()
}

impl Incident {
    /// Deploys a revision that logs these lines, and waits until its task is `seconds` old.
    async fn run_revision(&mut self, lines: &[&str], seconds: u64) {
        let deployed = self.swarm.sim.with(|world| world.now());
        let variables = [logging(lines), vec![format!("DEPLOYED={deployed}")]].concat();
        self.edit_container(DOCS, &json!({ "Env": variables }));
        loop {
            let age = self.swarm.sim.with(|world| {
                let started =
                    world.tasks_of(&world.find_service(DOCS).unwrap().id).filter_map(|task| task.started).max();
                started.filter(|started| *started > deployed).map(|started| Duration::from_nanos(world.now() - started))
            });
            match age {
                Some(age) => {
                    return tokio::time::sleep(Duration::from_millis(seconds * 1000 + 500).saturating_sub(age)).await;
                }
                None => pass(1).await,
            }
        }
    }

    /// Runs these revisions in turn. Each revision is given as its log lines and its duration in seconds.
    async fn of_revisions(revisions: &[(&[&str], u64)]) -> Self {
        let mut incident = Self::of(SHOP);
        for (lines, seconds) in revisions {
            incident.run_revision(lines, *seconds).await;
        }
        incident
    }

    async fn row(&self) -> Value {
        ask(&self.swarm.at("node-1"), &["status", DOCS, "--json"]).await.json()["services"][0].clone()
    }

    async fn why(&self) -> Said {
        ask(&self.swarm.at("node-1"), &["why", DOCS]).await
    }
}

/// Returns the state in `status` after these revisions.
async fn state(revisions: &[(&[&str], u64)]) -> String {
    Incident::of_revisions(revisions).await.row().await["summary"]["state"].as_str().unwrap().to_owned()
}

/// Checks what `status` says about the origin of the errors after these revisions.
async fn has_origin(revisions: &[(&[&str], u64)], origin: &str) {
    let row = Incident::of_revisions(revisions).await.row().await;
    assert!(row["concerns"][0]["text"].as_str().is_some_and(|text| text.ends_with(origin)), "{revisions:?}: {row}");
}

const ORDERS: &str = "1000 POST /orders 201";
const FAILED_ORDERS: &str = "1000 POST /orders 500";

#[tokio::test(start_paused = true)]
async fn errors_count_for_three_minutes() {
    // Three separate seconds have two errors each. The earliest errors are either 170 or 190 s old.
    for (first, expected) in [("500@130..131 ERROR no table", "errors"), ("500@110..111 ERROR no table", "ok")] {
        let lines = [first, "500@250..251 ERROR no table", "500@299..300 ERROR no table"];
        assert_eq!(state(&[(&lines, 300)]).await, expected, "{first}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_has_to_come_in_three_different_seconds() {
    for (seconds, expected) in [(12, "errors"), (11, "ok")] {
        assert_eq!(state(&[(&["100@10.. ERROR no table"], seconds)]).await, expected, "after {seconds} s");
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_has_to_come_once_a_minute() {
    // Check the state just after an error, when the last three minutes contain the most errors.
    for (interval, expected) in [(58, "errors"), (62, "ok")] {
        let line = format!("{interval}000 ERROR no table");
        assert_eq!(state(&[(&[&line], 5 * interval + 1)]).await, expected, "{line}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_5xx_is_an_error_except_501_and_505() {
    for (status, expected) in
        [(499, "ok"), (500, "errors"), (501, "ok"), (502, "errors"), (504, "errors"), (505, "ok"), (506, "errors")]
    {
        assert_eq!(state(&[(&[&format!("1000 GET /orders {status}")], 20)]).await, expected, "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_path_is_refused_if_it_had_2xx_or_3xx_and_gets_only_4xx() {
    for (before, after, expected) in
        [(200, 400, "refusing"), (399, 499, "refusing"), (400, 404, "ok"), (200, 399, "ok")]
    {
        let [before, after] = [before, after].map(|status| format!("1000 GET /orders {status}"));
        assert_eq!(state(&[(&[&before], 60), (&[&after], 20)]).await, expected, "{before}, then {after}");
    }
}

#[tokio::test(start_paused = true)]
async fn five_refusals_in_a_row_mark_a_service() {
    for (line, expected) in [("1000@60..65 GET /orders 403", "refusing"), ("1000@60..64 GET /orders 403", "ok")] {
        assert_eq!(state(&[(&["1000@..60 GET /orders 200", line], 70)]).await, expected, "{line}");
    }
}

#[tokio::test(start_paused = true)]
async fn requests_decide_unless_errors_are_ten_times_as_many() {
    let one_kind = ["100 ERROR no table"];
    let two_kinds = ["200 ERROR no table", "200 ERROR no disk"];
    for errors in [&one_kind[..], &two_kinds] {
        for (requests, expected) in [("1100 GET /jobs 200", "errors"), ("900 GET /jobs 200", "ok")] {
            assert_eq!(
                state(&[(&[errors, &[requests]].concat(), 200)]).await,
                expected,
                "{errors:?} beside {requests}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_old_error_passes_below_one_in_twenty_requests() {
    for (good, expected) in [("280 POST /orders 201", "errors"), ("250 POST /orders 201", "ok")] {
        let lines = [good, "5000 POST /orders 500"];
        assert_eq!(state(&[(&lines, 240), (&lines, 240)]).await, expected, "{good}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_old_error_passes_unless_it_has_grown_tenfold() {
    let good = "50 POST /orders 201";
    for (now, expected) in [("1600 POST /orders 500", "errors"), ("2500 POST /orders 500", "ok")] {
        assert_eq!(state(&[(&[good, "20000 POST /orders 500"], 240), (&[good, now], 120)]).await, expected, "{now}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_path_that_mostly_worked_and_now_always_fails_has_a_new_error() {
    for (before, origin) in
        [("4000 POST /orders 500", ", since the last deploy"), ("500 POST /orders 500", "since before the last deploy")]
    {
        has_origin(&[(&[ORDERS, before], 4000), (&[FAILED_ORDERS], 30)], origin).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_log_is_not_checked_if_its_three_minutes_have_over_100_000_lines() {
    // The two cases produce 90,000 and 108,000 lines.
    for (lines, expected) in [(&["2 ."][..], Value::Null), (&["2 .", "10 ."], json!([DOCS]))] {
        let incident = Incident::of_revisions(&[(lines, 190)]).await;
        let status = ask(&incident.swarm.at("node-1"), &["status", DOCS, "--json"]).await.json();
        assert_eq!(status["unread_logs"], expected, "{lines:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_old_tasks_last_three_minutes_are_compared() {
    for (errors, origin) in [
        ("1000@100..230 ERROR no table", "since before the last deploy"),
        ("1000@100..210 ERROR no table", ", since the last deploy"),
    ] {
        has_origin(&[(&[errors, "1000 INFO job done"], 400), (&["1000 ERROR no table"], 30)], origin).await;
    }
}

#[tokio::test(start_paused = true)]
async fn five_good_requests_of_the_old_tasks_count_however_shortly_before_the_deploy_they_came() {
    for milliseconds in [0, 250, 500, 750] {
        for (requests, is_blamed) in [(4, false), (5, true)] {
            let mut incident = Incident::of(SHOP);
            tokio::time::sleep(Duration::from_millis(milliseconds)).await;
            incident.run_revision(&[ORDERS], requests).await;
            incident.run_revision(&[FAILED_ORDERS], 30).await;
            let said = incident.why().await;
            assert_eq!(said.has("pinnace rollback"), is_blamed, "{milliseconds} ms: {said:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_earlier_deploy_is_blamed_if_it_was_replaced_within_an_hour() {
    for (seconds, origin) in [(3500, "since an earlier deploy"), (3700, "since before the last deploy")] {
        has_origin(&[(&[ORDERS], 200), (&[FAILED_ORDERS], seconds), (&[FAILED_ORDERS], 30)], origin).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_is_advised_once_an_unused_address_has_been_called_for_half_a_minute() {
    for (seconds, is_advised) in [(27, false), (33, true)] {
        let mut incident = Incident::of(SHOP);
        let (_, tasks) = incident.swarm.ask("node-1", http::Method::GET, "/tasks", &[]).await;
        let docs = incident.swarm.sim.with(|world| world.find_service(DOCS).unwrap().id.to_string());
        let tasks: Vec<Value> = serde_json::from_str(&tasks).unwrap();
        let own =
            &tasks.iter().find(|task| task["ServiceID"] == docs).unwrap()["NetworksAttachments"][0]["Addresses"][0];
        let (subnet, _) = own.as_str().unwrap().rsplit_once('.').unwrap();
        let error = format!("1000@200.. 2026-01-01 10:00:00 ERROR connect EHOSTUNREACH {subnet}.199:8080");
        // Once a proxy has given up on its upstream addresses, most of its log lines say only that.
        let gave_up = "250@200.. 2026-01-01 10:00:00 ERROR no live upstreams while connecting to upstream";
        incident.run_revision(&["1000@..200 INFO job done", &error, gave_up], 200 + seconds).await;
        let said = incident.why().await;
        assert!(said.has("has the address") && said.has("pinnace restart shop_docs") == is_advised, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_has_helped_once_the_error_could_have_come_five_times() {
    let (helped, too_early) = ("the errors have stopped", "too early to tell");
    for (error, fixed, verdict) in [
        (FAILED_ORDERS, "1000@1..6 POST /orders 201", helped),
        (FAILED_ORDERS, "1000@1..5 POST /orders 201", too_early),
        // The watch lasts at most 90 s.
        ("14000 ERROR no table", "1000 INFO job done", helped),
        ("16000 ERROR no table", "1000 INFO job done", too_early),
    ] {
        let incident = Incident::of_revisions(&[(&[error], 200)]).await;
        let said = incident.swarm.at("node-1").run(&["set", DOCS, "--env-add", &logging(&[fixed])[0]]).await.exit(0);
        assert!(
            said.has(&format!("{verdict}:")) || said.has(&format!("{verdict} whether")),
            "{error}, then {fixed}: {said:?}"
        );
        assert_eq!(said.has(too_early), verdict == too_early, "{error}, then {fixed}: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_logs_of_eight_tasks_are_read() {
    for (replicas, words) in
        [(8, "288 requests answered in the last 3 min"), (9, "288 requests answered by 8 of 9 tasks")]
    {
        let mut incident = Incident::of(SHOP);
        incident.scale(DOCS, replicas);
        incident.run_revision(&["5000 POST /orders 201"], 400).await;
        let said = incident.why().await;
        assert!(said.has(words), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_is_silent_from_30_seconds_to_an_hour_after_its_deploy() {
    for (seconds, expected) in [(28, "ok"), (32, "silent"), (3590, "silent"), (3610, "ok")] {
        assert_eq!(state(&[(&["1000 INFO job done"], 200), (&[], seconds)]).await, expected, "after {seconds} s");
    }
}

#[tokio::test(start_paused = true)]
async fn warnings_push_no_error_out() {
    let warnings: Vec<String> = ('a'..='z').map(|kind| format!("500 WARN TypeError: {kind} is null")).collect();
    let lines: Vec<&str> = warnings.iter().map(String::as_str).chain(["5000 ERROR no table"]).collect();
    let row = Incident::of_revisions(&[(&lines, 60)]).await.row().await;
    assert!(row["concerns"][0]["text"].as_str().is_some_and(|text| text.contains("no table")), "{row}");
}

#[tokio::test(start_paused = true)]
async fn failed_requests_that_mark_no_service_come_with_the_reason() {
    for (failures, reason) in [
        ("1000@20..22 POST /orders 500", "2 with a 5xx (too few to count as an error)"),
        ("1000@20..30 POST /orders 500", "10 with a 5xx (these failures have stopped)"),
    ] {
        let said = Incident::of_revisions(&[(&[ORDERS, failures], 60)]).await.why().await;
        assert!(said.has(reason), "{said:?}");
    }
}
