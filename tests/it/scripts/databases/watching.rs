//! Tests of what `status` and the console show about a Patroni cluster, and of the requests that they make.

use super::*;

/// Returns each service's state, role, whether it is streaming, and the source of this information.
async fn status(operator: &Operator, options: &[&str]) -> Value {
    let all = operator.run(&[&["status", "db", "--json"], options].concat()).await.json();
    let row = |one: &Value| {
        let member = &one["database"];
        (
            one["member"].as_str().unwrap().to_owned(),
            json!([one["state"], member["role"], member["streams"], member["source"]]),
        )
    };
    all["services"].as_array().unwrap().iter().map(row).collect()
}

#[tokio::test(start_paused = true)]
async fn watching_writes_nothing_and_asking_leaves_nothing() {
    for (reach, source) in [(Reach::Port, "port"), (Reach::Exec, "exec"), (Reach::Job, "job")] {
        let swarm = stack(reach).led_by(2);
        deploy(&swarm, 3, "no-stream").await;
        let operator = swarm.at("node-1");
        let known = json!({ "pg-1": ["ok", "replica", true, source], "pg-2": ["ok", "primary", null, source],
            "pg-3": ["degraded", "replica", false, source], "web": ["ok", null, null, null] });
        let logged = json!({ "pg-1": ["ok", "replica", null, "log"], "pg-2": ["ok", "primary", null, "log"],
            "pg-3": ["ok", "replica", null, "log"], "web": ["ok", null, null, null] });
        assert_eq!(&status(&operator, &[]).await, if reach == Reach::Port { &known } else { &logged });
        assert!(operator.writes().is_empty());
        assert_eq!((status(&operator, &["--ask"]).await, jobs(&swarm).await), (known, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn read_only_mode_makes_neither_exec_nor_job() {
    for reach in [Reach::Exec, Reach::Job] {
        let mut operator = stack(reach).led_by(1).at("node-1");
        let wire = std::sync::Arc::clone(&operator.wire);
        let host =
            pinnace_engine::docker::EngineAddress::Memory(std::sync::Arc::new(move |_: &http::Uri| wire.connect()));
        operator.given.cluster = crate::scripts::cluster_at(&operator.wire.swarm.sim, host, true);
        says(
            &operator.run(&["status", "--ask", "--read-only"]).await,
            "read-only mode does not allow `docker exec` or a helper service",
        );
        pin(&operator, "plan", "2", &["--read-only"]).await;
        assert!(operator.writes().is_empty(), "{:?}", operator.writes());
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_without_a_primary_needs_attention() {
    for reach in [Reach::Port, Reach::Exec] {
        let swarm =
            Stack { reach, variables: ["", "SIM_NOFAILOVER=1", "SIM_NOFAILOVER=1"], ..Stack::default() }.led_by(1);
        meddle(&swarm, "db_pg-1", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
        pass(30).await;
        let operator = swarm.at("node-1");
        assert_eq!(status(&operator, &[]).await["pg-2"][0], "degraded");
        says(&operator.run(&["status", "db"]).await, "the cluster has no primary");
    }
}

#[tokio::test(start_paused = true)]
async fn a_label_turns_a_member_off() {
    let operator = Stack { fewer: 2, label: Some("off"), ..Stack::default() }.led_by(1).at("node-1");
    assert_eq!(status(&operator, &["--ask"]).await["pg-1"], json!(["ok", null, null, null]));
    assert!(!pin(&operator, "plan", "2", &[]).await.out.contains("Patroni") && operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn one_key_asks_once() {
    let swarm = stack(Reach::Job).led_by(1);
    swarm.sim.with(|world| world.patroni("db").diverged.insert("db_pg-3".to_owned()));
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (80, 24));
    let made = || operator.writes().iter().filter(|call| !call.path.contains("/configs")).count();
    desk.wait("the roles", 30, |text| {
        text.contains("replica, streaming state unknown · log") && text.contains("r ask Patroni")
    })
    .await;
    assert_eq!(made(), 0);
    desk.press("r");
    desk.wait("the answer", 30, |text| text.contains("has diverged") && text.contains("streams, lag 0 B · job")).await;
    let once = made();
    desk.idle(120).await;
    assert_eq!((made(), jobs(&swarm).await, desk.text().contains("has diverged")), (once, 0, true));
}

#[tokio::test(start_paused = true)]
async fn an_image_picked_for_the_stack_goes_to_its_members_alone() {
    let swarm = stack(Reach::Port).led_by(1);
    let mut desk = crate::scripts::keys::Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the fleet", 10, |text| text.contains("db stack")).await;
    desk.press("g g right");
    desk.wait("the roles", 30, |text| text.contains("primary")).await;
    desk.press("g g I");
    desk.wait("the tags", 10, |text| text.contains(" tags")).await;
    desk.type_in("2");
    desk.press("enter");
    desk.wait("the plan", 30, |text| text.contains("Update 3 services of db to patroni:2") && text.contains("a apply"))
        .await;
    assert!(!desk.text().contains("down until") && !desk.text().contains("more line"), "{}", desk.text());
    println!("{}", desk.text());
}
