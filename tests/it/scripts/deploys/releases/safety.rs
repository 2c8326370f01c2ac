//! Tests of releases with kills, racing operators, forgeries and a lost key.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;
use crate::support::sample;

/// Runs `story` repeatedly, moving the kill to before and after each write in turn. Stops when `story` returns true,
/// meaning that its command ended without being killed. The command must make at least `least` writes. A sampled run
/// tries only every `stride`th kill.
fn with_each_kill(least: usize, stride: usize, story: &impl AsyncFn(&dyn Fn(&Swarm) -> Operator) -> bool) {
    for moment in (0..).step_by(sample::amount(stride, 1)) {
        println!("killed at moment {moment}");
        let doomed = |swarm: &Swarm| {
            let moments = AtomicUsize::new(0);
            swarm.behind("node-1", move |call, _| {
                let is_write = call.nth.is_some() || call.is_for_releases() || call.method == "DELETE";
                if is_write && moments.fetch_add(1, Ordering::SeqCst) == moment { Act::Kill } else { Act::Pass }
            })
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        if runtime.block_on(story(&doomed)) {
            return assert!(moment >= 2 * least, "only {moment} moments");
        }
    }
}

#[test]
fn a_killed_enable_is_finished_by_the_next() {
    with_each_kill(2, 1, &async |doomed| {
        let swarm = swarm(&["api"], "");
        pass(60).await;
        let first = run(&doomed(&swarm), &["releases", "enable"]).await;
        run(&swarm.at("node-2"), &["releases", "enable"]).await.exit(0);
        assert_eq!((numbers(&swarm).await, &listed(&swarm).await["skipped"]), (vec![1], &json!([])));
        first.code.is_some()
    });
}

#[test]
fn no_release_goes_before_its_successor_is_stored() {
    with_each_kill(2, 1, &async |doomed| {
        let (swarm, operator) = enabled().await;
        run(&operator, &["releases", "enable", "--keep=1"]).await.exit(0);
        set_variables(&swarm, "shop_api", &["A=1"]);
        pass(60).await;
        let first = run(&doomed(&swarm), &["record"]).await;
        assert!(!numbers(&swarm).await.is_empty());
        run(&operator, &["record"]).await.exit(0);
        assert_eq!(numbers(&swarm).await, [2]);
        first.code.is_some()
    });
}

/// Finishes the work of a killed command from another manager.
async fn finish(swarm: &Swarm, args: &[&str]) {
    let operator = swarm.at("node-2");
    match newest_change(&operator, "shop").await {
        Some(change) if change["outcome"] == "done" => {}
        Some(change) => drop(run(&operator, &["resume", change["id"].as_str().unwrap(), "--continue"]).await.exit(0)),
        None => drop(run(&operator, args).await.exit(0)),
    }
}

#[test]
fn any_manager_resumes_a_rollback_to_a_release() {
    with_each_kill(5, 5, &async |doomed| {
        let (swarm, _) = enabled().await;
        let good = specs(&swarm).await;
        lose_every_copy(&swarm).await;
        let args = ["rollback", "shop_api"];
        let first = run(&doomed(&swarm), &args).await;
        finish(&swarm, &args).await;
        assert_eq!((specs(&swarm).await, numbers(&swarm).await), (good, vec![1]));
        first.code.is_some()
    });
}

#[test]
fn any_manager_resumes_the_restore_of_the_oldest_release() {
    with_each_kill(8, 7, &async |doomed| {
        let (swarm, operator) = enabled().await;
        run(&operator, &["releases", "enable", "--keep=1"]).await.exit(0);
        let good = specs(&swarm).await;
        set_variables(&swarm, "shop_api", &["A=1"]);
        remove(&swarm, "/services/shop_web").await;
        pass(60).await;
        let args = ["rollback", "shop", "--release=1"];
        let first = run(&doomed(&swarm), &args).await;
        finish(&swarm, &args).await;
        assert_eq!(specs(&swarm).await, good);
        assert!(numbers(&swarm).await.contains(&1));
        first.code.is_some()
    });
}

#[tokio::test(start_paused = true)]
async fn two_operators_end_with_one_key_and_one_release() {
    let swarm = swarm(&["api"], "");
    pass(60).await;
    let operators = [swarm.at("node-1"), swarm.at("node-2")];
    for (args, expected) in [(&["releases", "enable"][..], &[1][..]), (&["record"], &[2, 1])] {
        let (first, second) = tokio::join!(run(&operators[0], args), run(&operators[1], args));
        assert_eq!(first.exit(0).err + &second.exit(0).err, "");
        assert_eq!((&numbers(&swarm).await[..], &listed(&swarm).await["skipped"]), (expected, &json!([])));
        set_variables(&swarm, "shop_api", &["A=1"]);
        pass(60).await;
    }
    let conflicts = operators.iter().flat_map(Operator::calls).filter(|call| call.status == 409);
    assert_eq!(
        conflicts.map(|call| call.path).collect::<std::collections::BTreeSet<_>>().len(),
        2,
        "they did not race"
    );
}

#[tokio::test(start_paused = true)]
async fn a_forged_release_is_named_and_blocks_nothing() {
    let (_, operator) = enabled().await;
    let docker = &operator.given.cluster.docker;
    let genuine = docker.config(&docker.release_configs().await.unwrap()[0]).await.unwrap();
    for (number, data) in [(2, &genuine.data[..]), (u64::MAX, b"{}")] {
        let name = format!("{}{number}", genuine.name.strip_suffix('1').unwrap());
        docker.create_config(&name, &genuine.labels, data).await.unwrap();
    }
    says(&hotfix(&operator, 1).await.exit(0), &["stored as release 3"]);
    says(&run(&operator, &["rollback", "shop", "--release=2"]).await.exit(1), &["damaged or forged"]);
    for args in [&["releases", "shop"][..], &["rollback", "shop"]] {
        says(&run(&operator, args).await.exit(0), &["release 2 is skipped: it is damaged or forged"]);
    }
    run(&operator, &["journal", "check"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_release_that_the_swarm_refuses_blocks_no_change() {
    let (swarm, _) = enabled().await;
    let operator = swarm
        .filtered("node-1", |call| call.body.contains("pinnace.release.").then_some((400, r#"{"message":"no room"}"#)));
    says(&hotfix(&operator, 1).await.exit(0), &["the release was not stored", "no room"]);
}

#[tokio::test(start_paused = true)]
async fn the_key_is_in_no_output_and_its_loss_is_reported() {
    let (swarm, operator) = enabled().await;
    let holder: Value = serde_json::from_str(&swarm.spec("pinnace-releases").await).unwrap();
    let key = holder["Labels"]["pinnace.releases.key"].as_str().unwrap().to_owned();
    for verb in ["status", "releases", "history", "events", "report", "outdated", "keep", "pins"] {
        let said = format!("{:?}", run(&operator, &[verb]).await);
        assert!(!said.contains(&key) && !said.contains("pinnace-releases"), "{said}");
    }
    let mut desk = Desk::open(&operator, (80, 24));
    desk.idle(100).await;
    let state = format!("{:?}", desk.state());
    assert!(state.contains("shop_api") && !state.contains(&key));
    desk.hang_up().await;
    remove(&swarm, "/services/pinnace-releases").await;
    says(&run(&operator, &["status"]).await.exit(0), &["the key for releases is lost", "pinnace-releases"]);
    hotfix(&operator, 1).await.exit(0);
    pass(20).await;
    says(&run(&operator, &["releases", "enable"]).await.exit(1), &["`pinnace releases disable --ack`"]);
    assert_eq!(listed(&swarm).await["skipped"], json!([{ "group": "stack/shop", "number": 1, "fault": "key-lost" }]));
    run(&operator, &["releases", "disable", "--ack"]).await.exit(0);
    run(&operator, &["releases", "enable"]).await.exit(0);
    assert_eq!(numbers(&swarm).await, [1]);
}
