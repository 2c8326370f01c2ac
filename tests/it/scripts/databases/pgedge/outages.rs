//! Tests that an outage caused by a bad image is short, and that pinnace reports the cause.

use super::*;

const FATAL: &str = "FATAL: could not load library";

fn deploy_directly(operator: &Operator, instance: &str, tag: &str) {
    meddle(&operator.wire.swarm, instance, |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image(tag)));
}

#[tokio::test(start_paused = true)]
async fn a_server_that_cannot_start_is_rolled_back_at_its_second_attempt() {
    // The control plane takes 13 s to begin its task, and 3 s to cancel the task.
    for (way, seconds) in [("direct", 60), ("control-plane", 80)] {
        let operator = operator("v0.10.0", "");
        let pin = format!("--pin=n2={}", image(NO_SERVER));
        let said = operator.run(&["apply", "shop", &pin, "--via", way, "--ack"]).await.exit(1);
        assert!(said.took.as_secs() < seconds && runs(&operator) == [OLD; 3], "{said:?}");
        assert!(!said.has("levelname") && !said.has("Retry got exception"), "{said:?}");
        insta::assert_snapshot!(format!("cannot_start_{way}"), format!("{}{}", said.out, said.err));
        assert!(last_lines(&said).iter().any(|line| line.contains(FATAL)), "{said:?}");
        pass(60).await;
        says(&operator.run(&["why", INSTANCES[2]]).await.exit(0), FATAL);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_image_is_blamed_for_a_server_that_has_not_started_or_replicated() {
    for (tag, reason) in
        [(NO_SERVER, "PostgreSQL has not started since"), (NO_REPLICATION, "Replication has not been seen")]
    {
        let operator = operator("v0.10.0", "");
        pass(4000).await;
        deploy_directly(&operator, INSTANCES[2], tag);
        pass(400).await;
        let why = operator.run(&["why", INSTANCES[2]]).await.exit(1);
        assert!(why.has(reason) && why.has(FATAL) == (tag == NO_SERVER), "{why:?}");
        assert!(!why.has("cause unknown") && !why.has("not known"), "{why:?}");
        if tag == NO_SERVER {
            let mut desk = Desk::open(&operator, (120, 40));
            desk.wait("the error", 60, |text| text.contains("could not load library")).await;
        }
        let said = operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
        assert!(!said.has("ran healthy"), "{said:?}");
        pass(60).await;
        says(&operator.run(&["plan", "shop", &format!("--pin=n2={}", image(tag))]).await, "warning");
    }
}

#[tokio::test(start_paused = true)]
async fn an_image_is_not_blamed_if_it_may_have_worked_in_between() {
    // A five-hour log is too long to read from the beginning.
    for (tag, seconds) in [(NO_SERVER, 5 * 3600), (NO_REPLICATION, 4000)] {
        let operator = operator("v0.10.0", "");
        deploy_directly(&operator, INSTANCES[2], tag);
        pass(seconds).await;
        let why = operator.run(&["why", INSTANCES[2]]).await.exit(1);
        assert!(!why.has("likely: the deploy") && why.has(FATAL) == (tag == NO_SERVER), "{why:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_db_node_gets_its_primary_back_before_any_replica() {
    let operator = operator("v0.10.0", "");
    pass(4000).await;
    for instance in INSTANCES.into_iter().rev() {
        deploy_directly(&operator, instance, NO_SERVER);
        pass(40).await;
    }
    let said = operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    assert_eq!(updated(&operator), [INSTANCES[0], INSTANCES[2], INSTANCES[1]], "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn the_other_db_nodes_report_on_one_whose_server_is_silent() {
    let operator = operator("v0.10.0", "");
    silence(&operator, Some("host-2"));
    let said = operator.run(&["apply", "shop", &format!("--pin=n2={}", image(OWN)), "--ack"]).await.exit(0);
    assert!(said.has("n2-a: replication to n2 is not checked") && !said.has("between the db nodes works"), "{said:?}");
    assert!(last_lines(&said).iter().any(|line| line.contains("replication to n2 is not checked")), "{said:?}");
    says(&operator.run(&["status", "shop"]).await, "has lost contact with the host");
    edit_spec(&operator, |spec| spec["orchestrator_opts"] = json!({ "swarm": { "image": image(OWN) } }));
    says(&operator.run(&["rollback", "shop", "--dry-run"]).await, "once the control plane on host-2 is back");

    edit_spec(&operator, |spec| spec["orchestrator_opts"] = json!({ "swarm": { "image": image(OLD) } }));
    deploy_directly(&operator, INSTANCES[2], NO_REPLICATION);
    pass(120).await;
    let status = operator.run(&["status", "shop"]).await.exit(1);
    says(&status, "replication to n1 is down");
    assert!(!operator.run(&["status", "shop", "--json"]).await.has("--via control-plane"), "{status:?}");

    deploy_directly(&operator, INSTANCES[2], NO_SERVER);
    pass(120).await;
    says(&operator.run(&["why", INSTANCES[2]]).await.exit(1), FATAL);
}

#[tokio::test(start_paused = true)]
async fn the_spec_can_be_corrected_after_a_cancelled_task_has_ended_as_failed() {
    let operator = operator("v0.10.0", "");
    operator.wire.swarm.sim.with(|world| world.control_plane.as_mut().unwrap().cancelling_fails = true);
    apply(&operator, &[&format!("--pin=n2={}", image(BAD))]).await.exit(1);
    pass(60).await;
    let said = apply(&operator, &[]).await.exit(0);
    assert!(runs(&operator) == [OLD; 3] && state(&operator) == "available", "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn without_a_control_plane_the_log_shows_that_a_server_cannot_start() {
    let swarm = Swarm::of(&scenario("v0.10.0", ""));
    swarm.sim.with(|world| {
        world.appoint_primary(INSTANCES[0]);
        world.control_plane = None;
    });
    let operator = swarm.at("node-2");
    pass(4000).await;
    for instance in [INSTANCES[1], INSTANCES[0]] {
        deploy_directly(&operator, instance, NO_SERVER);
        pass(70).await;
        let why = operator.run(&["why", instance]).await.exit(1);
        assert!(why.has(FATAL) && why.has("PostgreSQL has not started since") && !why.has("Retry got"), "{why:?}");
    }
    let status = operator.run(&["status", "shop"]).await.exit(1);
    assert_eq!(status.out.matches("pinnace rollback").count(), 1, "{status:?}");
    let said = operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    assert!(runs(&operator) == [OLD; 3] && !said.has("not help") && !said.has("unlikely to help"), "{said:?}");
}
