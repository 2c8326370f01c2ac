//! Kills pinnace before and after each write of a rollback that restores revisions under temporary update policies.

use super::stacks::{SERVICES, deployed};
use super::*;
use crate::support::sample;

const OPTIONS: [&str; 2] = ["shop", "--all-at-once"];

fn killed_at(swarm: &Swarm, is_it: impl Fn(&Call, When) -> bool + Send + Sync + 'static) -> Operator {
    swarm.behind("node-1", move |call, when| if is_it(call, when) { Act::Kill } else { Act::Pass })
}

async fn resume(operator: &Operator, group: &str, options: &[&str]) -> Said {
    let change = newest_change(operator, group).await.unwrap();
    operator.run(&[&["resume", change["id"].as_str().unwrap(), "--settle", "1"], options].concat()).await
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let (swarm, _) = deployed(&SERVICES[..2]).await;
    let operator = swarm.at("node-1");
    roll_back(&operator, &OPTIONS).await.exit(0);
    let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
    assert!(writes.len() >= 14, "{writes:?}");
    for (nth, at) in sample::moments(writes.len(), 5) {
        let context = format!("killed {at:?} write {nth} ({})", writes[nth - 1]);
        let (swarm, good) = deployed(&SERVICES[..2]).await;
        let left = [healthy(&swarm, "shop_a").await, healthy(&swarm, "shop_b").await];
        let first = killed_at(&swarm, move |call, when| call.nth == Some(nth) && when == at);
        assert_eq!(roll_back(&first, &OPTIONS).await.code, None, "{context}");
        let second = swarm.at("node-2");
        let said = match newest_change(&second, "shop").await {
            Some(_) => resume(&second, "shop", &["--continue"]).await,
            None => roll_back(&second, &OPTIONS).await,
        };
        assert_eq!((said.code, &swarm.specs(&SERVICES[..2]).await[..]), (Some(0), &good[..2]), "{context}: {said:?}");
        for (name, left) in SERVICES.iter().zip(left) {
            let (now, tasks) = (service(&swarm, name).await, healthy(&swarm, name).await);
            assert_eq!(now["PreviousSpec"]["UpdateConfig"], now["Spec"]["UpdateConfig"], "{context}");
            assert!(tasks.len() == 2 && tasks.is_superset(&left), "{context}");
        }
        assert_no_marker(&swarm, &first).await;
    }
}

#[tokio::test(start_paused = true)]
async fn every_choice_after_a_kill_restores_the_policy() {
    for (choice, image) in [("--keep", "app:1.0.0"), ("--roll-back", "app:1.1.0")] {
        let (swarm, good) = super::pace::deployed("", true).await;
        let first = killed_at(&swarm, |call, when| call.service().is_some() && when == When::After);
        roll_back(&first, &["web", "--all-at-once"]).await;
        assert_eq!(spec(&swarm, "web").await["UpdateConfig"]["Parallelism"], 0);
        resume(&swarm.at("node-2"), "web", &[choice]).await;
        let now = spec(&swarm, "web").await;
        assert!(now["UpdateConfig"] == good["UpdateConfig"] && now.to_string().contains(image), "{choice}: {now}");
    }
}

/// Returns a swarm in which the good revision exists only in the previous spec, and a rollback was killed just before
/// its update.
async fn announced() -> (Swarm, Value) {
    let swarm = swarm_of(&["web"], 1, "UpdateConfig = { Parallelism = 1, FailureAction = 'continue' }\n");
    let good = spec(&swarm, "web").await;
    meddle(&swarm, "web", crash);
    pass(120).await;
    roll_back(&killed_at(&swarm, |call, _| call.service().is_some()), &["web"]).await;
    (swarm, good)
}

#[tokio::test(start_paused = true)]
async fn a_fence_does_not_drop_the_last_copy_without_an_acknowledgement() {
    for (options, is_restored) in [(&["--continue"][..], true), (&["--keep", "--ack"], false)] {
        let (swarm, good) = announced().await;
        let operator = swarm.at("node-2");
        let said = resume(&operator, "web", &["--keep"]).await;
        assert!(said.out.contains("last copy of the working revision"), "{said:?}");
        assert_eq!(service(&swarm, "web").await["PreviousSpec"], good);
        resume(&operator, "web", options).await;
        assert_ne!(newest_change(&operator, "web").await.unwrap()["outcome"], "running");
        assert_eq!(spec(&swarm, "web").await == good, is_restored);
    }
}

#[tokio::test(start_paused = true)]
async fn a_resume_stops_if_the_copy_is_gone() {
    let (swarm, _) = announced().await;
    meddle(&swarm, "web", |_| ());
    let before = spec(&swarm, "web").await;
    let said = resume(&swarm.at("node-2"), "web", &["--continue"]).await.exit(1);
    assert!(said.out.contains("Docker no longer has a copy of the revision"), "{said:?}");
    assert!(!said.out.contains("rolled-back"), "{said:?}");
    let report = swarm.at("node-3").run(&["report"]).await.out;
    assert!(report.contains("web") && !report.contains("; rolled back:"), "{report}");
    assert_eq!(spec(&swarm, "web").await, before);
}
