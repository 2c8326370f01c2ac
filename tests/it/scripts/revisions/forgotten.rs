//! Rollbacks after a crash loop has pushed the last task of the working revision out of Docker's history.

use super::*;
use crate::scripts::keys::Desk;

/// Returns a swarm after a bad deploy and a harmless deploy, together with the spec from before both.
async fn two_deploys() -> (Swarm, Value) {
    let swarm = swarm_of(&["web"], 1, "");
    let good = spec(&swarm, "web").await;
    meddle(&swarm, "web", crash);
    pass(4).await;
    meddle(&swarm, "web", |spec| set_variable(spec, "A", "2"));
    pass(4).await;
    (swarm, good)
}

#[tokio::test(start_paused = true)]
async fn a_console_restores_the_revision_that_it_offered() {
    for (before, after) in [("R", ""), ("", "R")] {
        let (swarm, good) = two_deploys().await;
        let operator = swarm.at("node-1");
        let mut desk = Desk::open(&operator, (120, 40));
        desk.wait("the offer", 10, |text| text.contains("R roll back A")).await;
        desk.press(before);
        desk.pass(90_000, |_| ()).await;
        desk.press(after);
        desk.wait("the plan", 10, |text| text.contains("SIM_BEHAVIOUR") && text.contains("a apply")).await;
        desk.press("a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(spec(&swarm, "web").await, good);
        assert_no_marker(&swarm, &operator).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_hint_leads_past_a_deploy_that_came_after_the_failures_began() {
    let second_deploys: [fn(&Swarm); 2] = [
        |swarm| meddle(swarm, "web", |spec| set_variable(spec, "A", "2")),
        |swarm| deploy(swarm, "web", "late", crash),
    ];
    for second_deploy in second_deploys {
        let swarm = swarm_of(&["web"], 1, "");
        deploy(&swarm, "web", "crash", |_| ());
        pass(12).await;
        second_deploy(&swarm);
        pass(8).await;
        let why = swarm.at("node-1").run(&["why", "web"]).await.exit(1);
        says(&why, "already failing before the last deploy");
        says(&why, "choose a revision from before both changes");
    }
}

#[tokio::test(start_paused = true)]
async fn a_previous_spec_whose_update_was_paused_is_passed_over() {
    let swarm = swarm_of(&["web"], 1, "");
    deploy(&swarm, "web", "crash", |_| ());
    pass(120).await;
    deploy(&swarm, "web", "late", |_| ());
    pass(300).await;
    let operator = swarm.at("node-1");
    says(&roll_back(&operator, &["web"]).await.exit(3), "1.0.0 is not known to have worked");
    assert_eq!(tag(&swarm, "web"), "late");
    operator.run(&["rollback", "web", "--ack"]).await.exit(0);
    assert_eq!(tag(&swarm, "web"), "1.0.0");
}

#[tokio::test(start_paused = true)]
async fn a_plan_says_that_it_overwrites_the_last_copy() {
    let cases: [(&[&str], bool); 5] = [
        (&["set", "web", "--env-add", "A=2"], true),
        (&["apply", "web", "--pin", "1.2.0"], true),
        (&["restart", "web"], true),
        (&["apply", "web", "--pin", "1.0.0"], false),
        (&["rollback", "web"], false),
    ];
    for keeps_releases in [false, true] {
        let swarm = swarm_of(&["web"], 1, "");
        let operator = swarm.at("node-1");
        if keeps_releases {
            operator.run(&["releases", "enable"]).await.exit(0);
        }
        deploy(&swarm, "web", "crash", |_| ());
        pass(120).await;
        for (verb, overwrites) in cases {
            let said = operator.run(&[verb, &["--dry-run"]].concat()).await;
            assert_eq!(said.has("a rollback may no longer find 1.0.0"), overwrites && !keeps_releases, "{said:#?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_handover_has_each_deploy_once_also_after_its_rollback() {
    let swarm = swarm_of(&["web"], 1, "");
    let operator = swarm.at("node-1");
    deploy(&swarm, "web", "1.1.0", |spec| set_variable(spec, "A", "2"));
    pass(120).await;
    roll_back(&operator, &["web", "--last-deploy"]).await.exit(0);
    operator.run(&["node", "drain", "node-3", "--ack"]).await.exit(0);
    for _ in 0..2 {
        let handover = operator.run(&["report", "--json"]).await.exit(0).json();
        let changed = handover["changed"].as_array().unwrap();
        let deploys: Vec<_> =
            changed.iter().filter_map(Value::as_str).filter(|item| item.contains("(deployed)")).collect();
        assert!(matches!(deploys[..], [only] if only.contains("1.1.0 (was 1.0.0); environment (A)")), "{changed:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_image_that_worked_only_before_a_bad_variable_is_not_restored_unasked() {
    let swarm = swarm_of(&["web"], 1, "");
    let operator = swarm.at("node-1");
    operator.run(&["releases", "disable", "--ack"]).await.exit(0);
    operator.run(&["apply", "web", "--pin", "1.1.0"]).await.exit(0);
    meddle(&swarm, "web", crash);
    pass(120).await;
    deploy(&swarm, "web", "1.2.0", |_| ());
    pass(120).await;
    says(&roll_back(&operator, &["web"]).await.exit(3), "this revision failed here before");
}

#[tokio::test(start_paused = true)]
async fn an_image_that_only_this_machine_remembers_can_be_named() {
    let swarm = swarm_of(&["web"], 1, "");
    let operator = swarm.at("node-1");
    for tag in ["1.1.0", "crash", "1.2.0"] {
        deploy(&swarm, "web", tag, crash);
        pass(120).await;
        operator.run(&["history", "web"]).await.exit(0);
    }
    for replicas in (0..300).map(|count| 1 + count % 2) {
        meddle(&swarm, "web", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(replicas));
    }
    let image = swarm.image("app:1.0.0").1;
    let args = ["rollback", "web", "--dry-run", "--to", &image];
    says(&swarm.at("node-2").run(&args).await, "this matches no earlier image");
    says(&operator.run(&args).await, "Roll back web to app:1.0.0");
}
