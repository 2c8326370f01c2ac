//! Tests of the canary hold, and of each way to end a hold.

use super::*;

pub(super) async fn held(policy: &str) -> (Swarm, [Value; 2]) {
    let swarm = shop(policy);
    let before = policies(&swarm).await;
    let said = apply(&swarm.at("node-1"), "2", &["--canary", "1"]).await.exit(5);
    for text in ["canary: 1 of 6 tasks first", "log lines/min", "canary's log: line ", "Held: the canary is running"] {
        says(&said, text);
    }
    (swarm, before)
}

pub(super) async fn state(swarm: &Swarm) -> (Option<i32>, Value) {
    let said = swarm.at("node-3").run(&["status", "shop", "--json"]).await;
    let all = said.json();
    let web = all["services"].as_array().unwrap().iter().find(|one| one["member"] == "web").unwrap();
    (said.code, json!([web["state"], web["error"]]))
}

#[tokio::test(start_paused = true)]
async fn a_hold_is_released_or_taken_back_from_any_manager() {
    for policy in POLICIES {
        let (swarm, before) = held(policy).await;
        assert_eq!(state(&swarm).await, (Some(0), json!(["held", "held, 1 of 6 tasks updated"])));
        let (canary, operator) = (running(&swarm, "2").await, swarm.at("node-2"));
        says(&resume(&operator, "shop", &[]).await.exit(3), "tasks running             1             5");
        says(&resume(&operator, "shop", &["--keep"]).await.exit(5), "held");
        says(&resume(&operator, "shop", &["--continue"]).await.exit(0), "shop_web: stayed up for 10 s");
        assert!(running(&swarm, "2").await.contains(&canary[0]) && running(&swarm, "1").await.is_empty());
        assert_eq!(policies(&swarm).await, before);

        let (swarm, before) = held(policy).await;
        let others = running(&swarm, "1").await;
        resume(&swarm.at("node-2"), "shop", &["--roll-back"]).await.exit(0);
        let now = running(&swarm, "1").await;
        assert!(now.len() == 6 && others.iter().all(|task| now.contains(task)));
        assert_eq!(policies(&swarm).await, before);
    }
}

#[tokio::test(start_paused = true)]
async fn a_hold_needs_attention_after_an_hour_and_counts_what_an_election_moved() {
    let (swarm, before) = held(POLICIES[2]).await;
    fault(&swarm, Fault::Elect { node: "node-2".into() });
    pass(3600).await;
    assert_eq!(state(&swarm).await, (Some(1), json!(["held", "held, 2 of 6 tasks updated"])));
    says(&resume(&swarm.at("node-3"), "shop", &["--continue"]).await.exit(0), "2 tasks were updated instead of 1");
    assert_eq!(policies(&swarm).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_timed_hold_releases_only_if_nothing_failed() {
    for options in [&[][..], &["--on-failure", "stop"], &["--on-failure", "continue"]] {
        let swarm = shop(POLICIES[2]);
        let (before, others) = (policies(&swarm).await, running(&swarm, "1").await);
        apply(&swarm.at("node-1"), "crashes", &[&["--canary-for", "5m"], options].concat()).await.exit(1);
        let now = running(&swarm, "1").await;
        assert_eq!(
            (now.len(), others.iter().filter(|task| now.contains(task)).count(), policies(&swarm).await),
            (6, 5, before)
        );
    }
    let swarm = shop("");
    let said = apply(&swarm.at("node-1"), "2", &["--canary", "2", "--canary-for", "2m"]).await.exit(0);
    assert!(said.took.as_secs() > 120 && running(&swarm, "2").await.len() == 6);
}

#[tokio::test(start_paused = true)]
async fn a_failure_after_the_release_is_rolled_back_by_pinnace() {
    let swarm = shop(POLICIES[2]);
    let before = policies(&swarm).await;
    apply(&swarm.at("node-1"), "crashes", &["--canary-for", "0", "--settle", "20"]).await.exit(1);
    assert_eq!((running(&swarm, "1").await.len(), &policies(&swarm).await[0]), (6, &before[0]));
}

#[tokio::test(start_paused = true)]
async fn another_deploy_supersedes_a_hold() {
    // The cases are a stack deploy with the old image, a stack deploy with the new image, and an update that keeps the
    // hold's policy.
    for (tag, keeps_policy) in [("1", false), ("2", false), ("500", true)] {
        for way in ["resume", "apply"] {
            let (swarm, before) = held(POLICIES[1]).await;
            let image = swarm.image(&format!("app:{tag}")).1;
            meddle(&swarm, "shop_web", |spec| {
                spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image);
                spec["UpdateConfig"] = if keeps_policy { spec["UpdateConfig"].take() } else { before[0].clone() };
            });
            let operator = swarm.at("node-2");
            if way == "resume" || keeps_policy {
                let offered = resume(&operator, "shop", &[]).await.exit(3);
                says(&offered, "is superseded");
                assert_eq!(offered.out.contains("stall"), keeps_policy, "{offered:?}");
                let order = if way == "resume" { "--keep" } else { "--continue" };
                says(&resume(&operator, "shop", &[order]).await.exit(1), "and ended the canary hold");
            } else {
                says(&operator.run(&["restart", "shop_api", "--ack"]).await.exit(0), "which another tool superseded");
            }
            pass(120).await;
            assert_eq!((running(&swarm, tag).await.len(), &policies(&swarm).await[0]), (6, &before[0]), "{tag}, {way}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_hold_does_not_stand_in_the_way_of_a_rollback() {
    for target in ["shop_api", "shop", "shop_web"] {
        let (swarm, before) = held(POLICIES[2]).await;
        let (good, bad) = (swarm.image("app:1").1, swarm.image("app:crashes").1);
        meddle(&swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(bad));
        pass(120).await;
        says(&swarm.at("node-2").run(&["rollback", target, "--dry-run"]).await, "back the canary of shop_web");
        let said = swarm.at("node-2").run(&["rollback", target, "--ack"]).await.exit(0);
        assert!(!said.out.contains("problem:"), "{said:?}");
        says(&said, "back the canary of shop_web");
        assert_eq!((running(&swarm, "1").await.len(), policies(&swarm).await), (6, before));
        let spec: serde_json::Value = serde_json::from_str(&swarm.spec("shop_api").await).unwrap();
        assert_eq!(spec["TaskTemplate"]["ContainerSpec"]["Image"] == good, target != "shop_web", "{target}: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_canary_is_refused_with_the_reason() {
    let volume = "spec.TaskTemplate.ContainerSpec.Env = ['PGDATA=/data']\n";
    for (more, count, why) in [
        ("", "6", "the update replaces only 6 tasks, so a canary would be the whole update"),
        (volume, "1", "two versions of a database must not run side by side"),
    ] {
        let operator = shop(more).at("node-1");
        let said = apply(&operator, "2", &["--canary", count]).await.exit(1);
        says(&said, &format!("error no-canary: shop_web: {why}"));
        assert!(operator.writes().is_empty());
    }
    let operator = shop("").at("node-1");
    says(
        &apply(&operator, "2", &["--canary", "1", &format!("--pin=api={HUB}/app:2")]).await.exit(5),
        "warning no-canary: shop_api",
    );
}

#[tokio::test(start_paused = true)]
async fn killed_at_each_write_of_hold_and_release() {
    let options = ["--canary-for", "5s", "--pull-first", "--settle", "1"];
    let whole = shop(POLICIES[2]).at("node-1");
    apply(&whole, "2", &options).await.exit(0);
    for (turn, (nth, at)) in kills(whole.writes().len()).enumerate() {
        let swarm = shop(POLICIES[2]);
        let (before, second) = (policies(&swarm).await, swarm.at("node-2"));
        assert_eq!(apply(&killed_at(&swarm, nth, at), "2", &options).await.code, None);
        let Some(change) = newest_change(&second, "shop").await else { continue };
        let (order, tag) =
            if turn % 4 < 2 || change["outcome"] == "done" { ("--continue", "2") } else { ("--roll-back", "1") };
        let said = resume(&second, "shop", &[order, "--settle", "1"]).await;
        let ended =
            (said.code, running(&swarm, tag).await.len(), jobs(&swarm).await, policies(&swarm).await[0].clone());
        assert_eq!(ended, (Some(0), 6, 0, before[0].clone()), "{at:?} write {nth}: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_canary_that_was_taken_back_is_no_way_back_however_long_it_ran() {
    for by_resume in [true, false] {
        let (swarm, _) = held(POLICIES[1]).await;
        pass(600).await;
        let operator = swarm.at("node-2");
        if by_resume {
            resume(&operator, "shop", &["--roll-back"]).await.exit(0);
        } else {
            operator.run(&["rollback", "shop_web"]).await.exit(0);
        }
        says(&operator.run(&["rollback", "shop_web"]).await.exit(0), "nothing to do");
        assert_eq!(running(&swarm, "1").await.len(), 6);
    }
}
