//! The pace of rollbacks: the rollback policy, all at once, and temporary policies.

use super::*;

const SLOW: &str =
    "UpdateConfig = { Parallelism = 1, FailureAction = 'pause', Delay = 20000000000, Monitor = 2000000000 }\n";

/// Returns a swarm in which the six tasks of `web` run `app:1.1.0`, and the spec that a rollback should produce.
///
/// With `has_later_label`, a label edit follows the deploy, so Docker's previous spec also has the new image.
pub(super) async fn deployed(policies: &str, has_later_label: bool) -> (Swarm, Value) {
    let swarm = swarm_of(&["web"], 6, &format!("{SLOW}{policies}"));
    let mut good = spec(&swarm, "web").await;
    deploy(&swarm, "web", "1.1.0", |_| ());
    pass(400).await;
    if has_later_label {
        good["Labels"]["com.docker.at"] = json!("1");
        meddle(&swarm, "web", |spec| spec["Labels"] = good["Labels"].clone());
    }
    (swarm, good)
}

async fn is_by_engine(swarm: &Swarm, name: &str) -> bool {
    service(swarm, name).await["UpdateStatus"]["State"] == "rollback_completed"
}

#[tokio::test(start_paused = true)]
async fn a_rollback_never_waits_for_the_update_delay() {
    let mut took = Vec::new();
    for (has_label, options, by_engine) in
        [(false, &[][..], true), (true, &[], false), (false, &["--all-at-once"], false)]
    {
        let (swarm, good) = deployed("", has_label).await;
        let operator = swarm.at("node-1");
        let said = roll_back(&operator, &[&["web"], options].concat()).await.exit(0);
        assert!(said.out.contains("without the update delay of 20 s") && said.out.contains("about "), "{}", said.out);
        assert_eq!(said.out.contains("the service will be down until"), !options.is_empty(), "{}", said.out);
        let now = service(&swarm, "web").await;
        assert_eq!((&now["Spec"], &now["PreviousSpec"]["UpdateConfig"]), (&good, &good["UpdateConfig"]));
        assert_eq!(is_by_engine(&swarm, "web").await, by_engine);
        let events = operator.run(&["events"]).await.exit(0).out;
        assert!(!events.contains("update policy") && !events.contains("docker service rollback"), "{events}");
        took.push(said.took.as_secs());
    }
    assert!(took[0] < 50 && took[1] < 50 && took[2] * 2 < took[0], "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn it_goes_by_the_rollback_policy() {
    for has_label in [false, true] {
        let (swarm, good) = deployed("RollbackConfig = { Parallelism = 3, Delay = 60000000000 }\n", has_label).await;
        let said = roll_back(&swarm.at("node-1"), &["web"]).await.exit(0);
        assert!((60..100).contains(&said.took.as_secs()) && said.out.contains("rollback delay of 60 s"), "{said:?}");
        assert_eq!(spec(&swarm, "web").await, good);
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_that_rolls_itself_back_does_not_wait_either() {
    for has_label in [false, true] {
        let swarm = swarm_of(&["web"], 6, SLOW);
        let mut good = spec(&swarm, "web").await;
        let killed =
            swarm.behind(
                "node-1",
                |call, when| if call.service().is_some() && when == When::After { Act::Kill } else { Act::Pass },
            );
        killed.run(&["apply", "web", "--pin", &format!("{HUB}/app:1.1.0"), "--ack"]).await;
        pass(400).await;
        if has_label {
            good["Labels"]["team"] = json!("a");
            meddle(&swarm, "web", |spec| spec["Labels"] = good["Labels"].clone());
        }
        let operator = swarm.at("node-2");
        let change = newest_change(&operator, "web").await.unwrap();
        let said =
            operator.run(&["resume", change["id"].as_str().unwrap(), "--roll-back", "--settle", "1"]).await.exit(0);
        // The limit includes half a minute of waiting for a heartbeat.
        assert!(said.took.as_secs() < 80, "{said:?}");
        assert_eq!((spec(&swarm, "web").await, is_by_engine(&swarm, "web").await), (good, !has_label));
        let mut tickets = operator.writes().into_iter().filter(|call| call.what().starts_with("ticket"));
        assert_eq!(tickets.any(|call| call.body.contains("pinnace.policies")), has_label);
    }
}

#[tokio::test(start_paused = true)]
async fn a_database_goes_one_at_a_time_and_stop_first() {
    let swarm = swarm_of(&["db"], 2, "RollbackConfig = { Parallelism = 0, Order = 'start-first' }\n");
    meddle(&swarm, "db", |spec| set_variable(spec, "PGDATA", "/data"));
    pass(400).await;
    deploy(&swarm, "db", "1.1.0", |_| ());
    pass(400).await;
    let operator = swarm.at("node-1");
    let told = roll_back(&operator, &["db", "--all-at-once", "--ack=data-ends:db", "--json"]).await.exit(0).json();
    let step = &told["plan"]["units"][0];
    assert_eq!((&step["pace"]["parallelism"], &step["pace"]["start_first"]), (&json!(1), &json!(false)));
    assert!(
        step["notes"].to_string().contains("a database's tasks are never replaced all at once")
            && !is_by_engine(&swarm, "db").await,
        "{step:#}"
    );
}

#[tokio::test(start_paused = true)]
async fn the_policy_of_a_failed_rollback_is_not_restored_at_the_cost_of_a_task() {
    let (swarm, _) = deployed("RollbackConfig = { Parallelism = 1, Delay = 3000000000 }\n", true).await;
    deploy(&swarm, "web", "crash", |_| ());
    pass(30).await;
    deploy(&swarm, "web", "1.2.0", |_| ());
    pass(400).await;
    meddle(&swarm, "web", |spec| spec["Labels"]["com.docker.at"] = json!("2"));
    let (operator, before) = (swarm.at("node-1"), spec(&swarm, "web").await);
    let said = roll_back(&operator, &["web", "--to", "crash", "--ack", "--on-failure", "stop"]).await.exit(5);
    assert!(said.out.contains("still has a temporary update policy"), "{}", said.out);
    pass(60).await;
    assert_eq!(healthy(&swarm, "web").await.len(), 5);
    let change = newest_change(&operator, "web").await.unwrap();
    operator.run(&["resume", change["id"].as_str().unwrap(), "--roll-back", "--settle", "1"]).await.exit(0);
    assert_eq!((spec(&swarm, "web").await, healthy(&swarm, "web").await.len()), (before, 6));
}
