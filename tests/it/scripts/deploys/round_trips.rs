//! Tests that count a command's requests, and how many of them have to wait for one another.

use std::time::Duration;

use pinnace_core::swarm::GroupKey;

use super::*;

const TRIP: Duration = Duration::from_millis(80);

async fn stack_of(count: usize) -> Swarm {
    let names: Vec<_> = (0..count).map(|nth| format!("s{nth}")).collect();
    let swarm = swarm(&names.iter().map(String::as_str).collect::<Vec<_>>(), "");
    pass(400).await;
    swarm
}

/// Returns the number of round trips in a row that a command takes.
async fn trips(swarm: &Swarm, args: &[&str]) -> u128 {
    let (operator, began) = (swarm.at("node-1"), tokio::time::Instant::now());
    *operator.wire.delay.lock().unwrap() = TRIP;
    run(&operator, args).await.exit(0);
    began.elapsed().as_millis() / TRIP.as_millis()
}

#[tokio::test(start_paused = true)]
async fn a_plan_or_a_diagnosis_of_thirty_services_takes_at_most_ten_round_trips() {
    let (swarm, mut all) = (stack_of(30).await, Vec::new());
    for args in [
        &["restart", "shop", "--dry-run"][..],
        &["plan", "shop", "--pin", &format!("s1={HUB}/app:2")],
        &["update", "shop_s1", "--image", "2", "--dry-run"],
        &["show", "config"],
        &["history"],
        &["prune", "--dry-run"],
        &["status"],
        &["set", "shop_s1", "--env-add", "A=1", "--dry-run"],
        &["remove", "stack", "shop", "--dry-run"],
        &["why", "shop"],
    ] {
        all.push((args.join(" "), trips(&swarm, args).await));
    }
    assert!(all.iter().all(|(_, count)| *count <= 10), "{all:#?}");
}

/// Docker's own commands take three round trips.
#[tokio::test(start_paused = true)]
async fn the_nodes_and_one_spec_take_no_more_round_trips_than_with_docker() {
    let swarm = stack_of(30).await;
    assert_eq!((trips(&swarm, &["node", "ls"]).await, trips(&swarm, &["show", "service", "shop_s1"]).await), (2, 3));
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_plan_of_a_rotation_takes_at_most_ten_round_trips() {
    let mut file = json!({ "configs": { "site": "b" } });
    for nth in 0..30 {
        file[format!("s{nth}")] = service("1");
        file[format!("s{nth}")]["configs"] = json!(["site"]);
    }
    let (swarm, operator) = deployed(&file).await;
    let content = operator.home().join("new-site");
    std::fs::write(&content, "c").unwrap();
    let rotation = trips(&swarm, &["rotate", "config", "shop_site", content.to_str().unwrap(), "--dry-run"]).await;
    assert!(rotation <= 10, "{rotation}");
}

/// Returns a swarm of twenty standalone services, each of which has an update.
async fn with_updates() -> Swarm {
    let mut text = nodes_and_registry(3);
    text.extend(["1.0.0", "1.0.1"].map(|tag| format!("[[image]]\nref = '{HUB}/app:{tag}'\nsalt = '{tag}'\n")));
    text.extend(
        (0..20).map(|nth| format!("[[service]]\nname = 's{nth:02}'\nimage = '{HUB}/app:1.0.0'\npinned = true\n")),
    );
    let swarm = Swarm::of(&text);
    pass(400).await;
    swarm
}

/// Counts the lists of services that had the first and the last service.
fn whole_lists(operator: &Operator) -> usize {
    let has = |call: &Call, name: &str| call.reply.contains(&format!("\"Name\":\"{name}\""));
    operator
        .calls()
        .iter()
        .filter(|call| call.path.ends_with("/services") && has(call, "s00") && has(call, "s19"))
        .count()
}

#[tokio::test(start_paused = true)]
async fn many_updates_read_the_whole_swarm_only_once_a_minute() {
    let (operator, began) = (with_updates().await.at("node-1"), tokio::time::Instant::now());
    run(&operator, &["refresh"]).await.exit(0);
    let (reads, minutes) = (whole_lists(&operator), began.elapsed().as_secs() / 60);
    assert!(reads as u64 <= minutes + 3, "{reads} reads in {minutes} minutes");
}

#[tokio::test(start_paused = true)]
async fn an_update_in_a_series_sees_what_others_have_done_to_any_service() {
    let swarm = with_updates().await;
    let operator = swarm.at("node-1");
    let (whole, focused) =
        (&operator.given.cluster, operator.given.cluster.around(&GroupKey::parse("service/s00").unwrap()));
    let scale = |name, count: u64| meddle(&swarm, name, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(count));
    let assert_same = async |reads: usize| {
        pass(5).await;
        let before = whole_lists(&operator);
        let world = focused.world().await.unwrap();
        assert_eq!(whole_lists(&operator) - before, reads);
        let truth = whole.world().await.unwrap();
        assert_eq!(world.services, truth.services);
        assert!(world.services.keys().all(|id| world.running_tasks(id).eq(truth.running_tasks(id))));
    };
    scale("s00", 2);
    assert_same(1).await;
    scale("s01", 3);
    assert_same(0).await;
    swarm.ask("node-2", http::Method::DELETE, "/services/s02", &[]).await;
    assert_same(0).await;
    // These push the event of the first edit out of the engine's memory.
    scale("s01", 1);
    (0..300).for_each(|nth| meddle(&swarm, "s00", |spec| spec["Labels"]["nth"] = json!(nth.to_string())));
    assert_same(1).await;
}

#[tokio::test(start_paused = true)]
async fn a_long_history_is_not_read_one_change_after_another() {
    let swarm = stack_of(2).await;
    let operator = swarm.at("node-1");
    run(&operator, &["update", "shop_s0", "--image", "2", "--settle", "0"]).await.exit(0);
    let before = trips(&swarm, &["rollback", "shop_s0", "--dry-run"]).await;
    for tag in ["2", "3"].repeat(20) {
        run(&operator, &["update", "shop_s1", "--image", tag, "--settle", "0", "--ack"]).await.exit(0);
    }
    let after = trips(&swarm, &["rollback", "shop_s0", "--dry-run"]).await;
    assert!(after <= before + 4, "{before}, then {after}");
}

#[tokio::test(start_paused = true)]
async fn the_logs_of_one_service_are_read_without_the_other_services() {
    let operator = stack_of(30).await.at("node-1");
    run(&operator, &["logs", "shop_s1"]).await.exit(0);
    let others: Vec<_> =
        operator.calls().into_iter().filter(|call| call.reply.contains("shop_s2")).map(|call| call.path).collect();
    assert_eq!(others, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_unchanged_stack_takes_the_same_requests_however_many_services_it_has() {
    let requests = async |count: usize| {
        let mut file = json!({ "secrets": { "pw": "a" }, "configs": { "site": "b" } });
        for nth in 0..count {
            let own = &mut file[format!("s{nth}")];
            *own = service("1");
            (own["secrets"], own["configs"]) = (json!(["pw"]), json!(["site"]));
        }
        let operator = deployed(&file).await.0.at("node-2");
        deploy(&operator, &file, &["--dry-run"]).await.exit(0);
        operator.calls().into_iter().map(|call| call.path).collect::<Vec<_>>()
    };
    let (few, many) = (requests(3).await, requests(30).await);
    assert_eq!(few.len(), many.len(), "{many:#?}");
}
