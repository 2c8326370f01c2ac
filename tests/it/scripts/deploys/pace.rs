//! Tests that a change does not wait unnecessarily. All durations are in simulated time.

use super::*;

async fn apply(swarm: &Swarm, tags: &[(&str, &str)], options: &[&str]) -> Said {
    let pins: Vec<String> = tags.iter().map(|(name, tag)| format!("--pin={name}={HUB}/app:{tag}")).collect();
    let pins: Vec<&str> = pins.iter().map(String::as_str).collect();
    run(&swarm.at("node-1"), &[&["apply", "shop", "--ack"], &pins[..], options].concat()).await
}

#[tokio::test(start_paused = true)]
async fn independent_services_go_together_and_go_back_together() {
    let swarm = swarm(&["a", "b", "c"], "");
    let in_turn = apply(&swarm, &[("a", "2"), ("b", "2"), ("c", "2")], &[]).await.exit(0).took;
    let before = specs(&swarm).await;
    assert!(apply(&swarm, &[("a", "3"), ("b", "crash"), ("c", "3")], &["--parallel"]).await.exit(1).took < in_turn / 2);
    assert_eq!(specs(&swarm).await, before);
    assert!(apply(&swarm, &[("a", "3"), ("b", "3"), ("c", "3")], &["--parallel"]).await.exit(0).took < in_turn / 2);
}

#[tokio::test(start_paused = true)]
async fn a_service_waits_for_one_that_it_uses() {
    let swarm = swarm(&["api", "cache", "web"], "");
    meddle(&swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(["URL=tcp://cache:1"]));
    pass(60).await;
    let said = apply(&swarm, &[("api", "2"), ("cache", "2"), ("web", "2")], &["--parallel"]).await.exit(0);
    says(&said, &["in this order: shop_cache, shop_web together, then shop_api"]);
    assert!(said.out.find("shop_cache: stayed up").unwrap() < said.out.find("shop_api: updating").unwrap());
}

const MONITORED: &str = "spec.UpdateConfig = { Parallelism = 0, Monitor = 60_000_000_000, Order = 'start-first' }\n";

#[tokio::test(start_paused = true)]
async fn tasks_settle_during_the_monitor_period() {
    for (settle, least) in [("50", 60), ("90", 90)] {
        let took =
            apply(&swarm(&["api"], MONITORED), &[("api", "2")], &["--settle", settle]).await.exit(0).took.as_secs();
        assert!((least..least + 15).contains(&took), "{took}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_wrong_status_fails_early_and_the_way_back_leaves_no_gap() {
    let swarm = swarm(&["api"], MONITORED);
    meddle(&swarm, "shop_api", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(1));
    pass(60).await;
    let always_runs = async {
        while !swarm.tasks(&["shop_api"]).await.is_empty() {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    };
    tokio::select! {
        () = always_runs => panic!("no task ran"),
        said = apply(&swarm, &[("api", "500")], &["--probe", "http://:8080/"]) => {
            // The rollback has a monitor period too.
            assert!(said.took.as_secs() < 90, "{said:?}");
            says(&said.exit(1), &["status 500"]);
        }
    }
}
