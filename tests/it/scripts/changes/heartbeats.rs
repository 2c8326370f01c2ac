//! Tests that heartbeats prove that a change's owner is alive, but a delayed heartbeat from a dead owner does not.

use swarm_sim::HttpRequest;

use crate::scripts::*;

async fn apply(operator: &Operator, settle: &str) -> Said {
    operator.run(&["apply", "shop", &format!("--pin=a={HUB}/app:2"), "--settle", settle]).await
}

async fn resume(operator: &Operator) -> Said {
    let history = operator.run(&["history", "shop", "--json"]).await.json();
    operator.run(&["resume", history["changes"][0]["id"].as_str().unwrap(), "--continue", "--settle", "0"]).await
}

/// Kills the owner while a ticket write is in flight. The write arrives while the next operator is waiting for a
/// heartbeat.
async fn resume_across_late_write(is_late: fn(&Call) -> bool) -> Said {
    let swarm = Swarm::start();
    let late = Arc::new(Mutex::new(None));
    let kept = Arc::clone(&late);
    let owner = swarm.behind("node-1", move |call, when| {
        if when == When::Before && call.what().starts_with("ticket") && is_late(call) {
            *kept.lock().unwrap() = Some(call.clone());
            return Act::Kill;
        }
        Act::Pass
    });
    assert_eq!(apply(&owner, "10").await.code, None);
    let write: Call = late.lock().unwrap().take().unwrap();
    let arrives = async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        let config = write.path.split('/').nth_back(1).unwrap();
        let (_, stored) = swarm.ask("node-2", Method::GET, &format!("/configs/{config}"), &[]).await;
        let version = serde_json::from_str::<Value>(&stored).unwrap()["Version"]["Index"].to_string();
        let request = HttpRequest {
            method: Method::POST,
            path: format!("/configs/{config}/update"),
            parts: ["configs", config, "update"].map(str::to_owned).into(),
            query: [("version".to_owned(), version)].into(),
            headers: HeaderMap::new(),
            body: write.body.into(),
        };
        assert_eq!(answer_as_engine(Arc::clone(&swarm.sim), Some("node-2"), request).await.unwrap().status(), 200);
    };
    let next = swarm.at("node-2");
    let (said, ()) = tokio::join!(resume(&next), arrives);
    assert_eq!(
        (swarm.tasks(&["shop_a"]).await[0].2.clone(), next.calls().iter().any(Call::landed)),
        (swarm.image("app:2").1, false)
    );
    said
}

#[tokio::test(start_paused = true)]
async fn one_late_heartbeat_is_no_sign_of_life() {
    resume_across_late_write(|call| call.nth.is_none()).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_takeover_goes_on_from_the_write_that_came_late() {
    resume_across_late_write(|call| call.what().starts_with("ticket running d")).await.exit(0);
    let said = resume_across_late_write(|call| call.what().starts_with("ticket done")).await.exit(3);
    assert!(said.err.contains("the change has ended: done"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn an_owner_that_keeps_writing_is_not_displaced() {
    let swarm = Swarm::start();
    let (owner, next) = (swarm.at("node-1"), swarm.at("node-2"));
    let tries = async {
        tokio::time::sleep(Duration::from_secs(20)).await;
        resume(&next).await.exit(3)
    };
    let (applied, refused) = tokio::join!(apply(&owner, "60"), tries);
    assert!(refused.err.contains("is still running") && next.writes().is_empty(), "{refused:?}");
    applied.exit(0);
}
