//! Tests with logs from a node whose clock differs from the leader's clock.

use super::*;

/// A service that runs on node-3. The leader is node-1.
const FILES: &str = "shop_files";
const SHIFTS: [i64; 7] = [0, -600, -60, -8, 8, 60, 600];

impl Incident {
    fn set_clock(&self, seconds: i64) {
        self.swarm.sim.with(|world| world.set_clock("node-3", seconds)).unwrap();
    }

    /// Sets node-3's clock `ahead` seconds ahead. A good revision then runs there for four minutes, and a revision that
    /// logs `lines` runs for `seconds`.
    async fn with_clock(ahead: i64, lines: &str, seconds: u64) -> Self {
        let mut incident = Self::of(SHOP);
        incident.set_clock(ahead);
        incident.edit_container("shop_docs", &json!({ "Env": ["SIM_LOGS=GET /docs 200"] }));
        incident.edit_container(FILES, &json!({ "Env": ["SIM_LOGS_EVERY=1000 POST /orders 201"] }));
        pass(240).await;
        incident.edit_container(FILES, &json!({ "Env": [format!("SIM_LOGS_EVERY={lines}")] }));
        pass(seconds).await;
        incident
    }

    /// Returns three values from `status`: the service's state, the suggested command, and node-3's clock offset.
    async fn verdict(&self, manager: &str) -> [Value; 3] {
        let status = ask(&self.swarm.at(manager), &["status", "--json"]).await.json();
        let row = status["services"].as_array().unwrap().iter().find(|row| row["name"] == FILES).unwrap();
        [&row["summary"]["state"], &row["next"]["command"], &status["nodes"][2]["clock_ahead_seconds"]]
            .map(Value::clone)
    }
}

#[tokio::test(start_paused = true)]
async fn errors_are_as_old_as_they_are_through_any_manager() {
    for ahead in SHIFTS {
        let clock = json!((ahead.abs() >= 30).then_some(ahead));
        let failing = Incident::with_clock(ahead, "1000 POST /orders 500", 30).await;
        let recovered = Incident::with_clock(ahead, "1000@..20 POST /orders 500", 120).await;
        for manager in ["node-1", "node-3"] {
            let rollback = json!("pinnace rollback shop_files");
            assert_eq!(
                failing.verdict(manager).await,
                [json!("errors"), rollback, clock.clone()],
                "{ahead} s, {manager}"
            );
            assert_eq!(
                recovered.verdict(manager).await,
                [json!("ok"), Value::Null, clock.clone()],
                "{ahead} s, {manager}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_is_judged_alike() {
    for ahead in SHIFTS {
        for (command, exit, words) in
            [("restart", 5, "the errors continue"), ("rollback", 0, "the errors have stopped")]
        {
            let incident = Incident::with_clock(ahead, "1000 POST /orders 500", 30).await;
            let said = incident.swarm.at("node-1").run(&[command, FILES]).await.exit(exit);
            assert!(said.has(words), "{ahead} s: {said:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_through_a_manager_without_tasks_is_judged_alike() {
    for ahead in [-600, 600] {
        let mut incident = Incident::of(SHOP);
        for service in [FILES, "shop_agent", "blog_site"] {
            incident.swarm.sim.with(|world| world.remove_service(service)).unwrap();
        }
        incident.set_clock(ahead);
        incident.edit_container("shop_docs", &json!({ "Env": ["SIM_LOGS=POST /orders 500"] }));
        pass(60).await;
        let said = incident.swarm.at("node-3").run(&["restart", "shop_docs"]).await.exit(5);
        assert!(said.has("the errors continue"), "{ahead} s: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn logs_since_a_time_are_those_of_that_time() {
    for ahead in SHIFTS {
        let incident = Incident::with_clock(ahead, "1000 POST /orders 500", 60).await;
        let said = incident.swarm.at("node-1").run(&["logs", FILES, "--since", "30s"]).await.exit(0);
        assert_eq!(said.out.matches("POST /orders").count(), 30, "{ahead} s");
    }
}

#[tokio::test(start_paused = true)]
async fn status_mentions_a_large_difference_until_the_clock_is_corrected() {
    for (ahead, words) in
        [(-600, "node-3: its clock was 10 min behind the leader's"), (45, "45 s ahead of the leader's")]
    {
        let incident = Incident::with_clock(ahead, "1000 POST /orders 500", 30).await;
        let said = ask(&incident.swarm.at("node-1"), &["status"]).await;
        assert!(said.has(words), "{said:?}");

        incident.set_clock(0);
        pass(240).await;
        for manager in ["node-1", "node-3"] {
            let [state, _, clock] = incident.verdict(manager).await;
            assert_eq!((state, clock), (json!("errors"), Value::Null), "{ahead} s, {manager}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_election_is_no_difference_between_clocks() {
    let incident = Incident::with_clock(0, "1000 POST /orders 500", 90).await;
    incident.swarm.fault(Fault::Elect { node: "node-2".into() });
    pass(10).await;
    assert_eq!(incident.verdict("node-1").await, [json!("errors"), json!("pinnace rollback shop_files"), Value::Null]);
}
