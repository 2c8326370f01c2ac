//! Tests of which crashes fail a deploy, in both changed and unchanged services.

use super::*;

const USES_DB: &str = "SIM_USES=db:1";

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_crash_gets_time_only_while_what_it_uses_may_not_be_ready() {
    let mut checked = database("2", 0);
    checked["healthcheck"] = json!({ "test": "true", "interval": "1s" });
    for (db, behaviour, exit, seconds) in [
        (database("2", 60), "run", 0, 60..130),
        (database("2", 0), "exit:1", 1, 120..190),
        (database("2", 0), "exit:127", 1, 0..70),
        (database("1", 0), "exit:1", 1, 0..40),
        (checked, "exit:1", 1, 0..70),
    ] {
        let api =
            |tag, behaviour| app(tag, &[USES_DB, &format!("SIM_BEHAVIOUR={behaviour}")], &json!({ "replicas": 2 }));
        let (swarm, operator) = deployed(&json!({ "db": database("1", 0), "web": api("1", "run") })).await;
        let said = deploy(&operator, &json!({ "db": db, "web": api("2", behaviour) }), &[]).await.exit(exit);
        assert!(seconds.contains(&said.took.as_secs()), "{said:?}");
        assert_eq!(tag(&swarm, "web").await, if exit == 0 { "2" } else { "1" });
        run(&operator, &["status", "shop"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_unchanged_client_has_to_recover() {
    for (start, exit, db) in [(50, 0, "7.2.2"), (500, 1, "7.2.1")] {
        let stack = |db| json!({ "db": db, "web": server("1", &[USES_DB]), "edge": server("1", &["SIM_USES=web:1"]) });
        let (swarm, operator) = deployed(&stack(database("1", 0))).await;
        let said = deploy(&operator, &stack(database("2", start)), &[]).await.exit(exit);
        assert!(said.took.as_secs() > 50 && said.has("must still work afterwards: shop_edge, shop_web"), "{said:?}");
        assert_eq!(tag(&swarm, "db").await, db);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_failed_before_takes_nothing_back() {
    let stack = |web, feed| json!({ "web": server(web, &[]), "feed": server(feed, &["SIM_USES=outside:1"]) });
    let mut first = stack("1", "1");
    first["outside"] = server("1", &[]);
    let (swarm, operator) = deployed(&first).await;
    meddle(&swarm, "shop_outside", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
    pass(100).await;
    says(&deploy(&operator, &stack("1", "1"), &[]).await.exit(0), &["feed: already failing"]);
    deploy(&operator, &stack("2", "2"), &[]).await.exit(5);
    assert_eq!([tag(&swarm, "web").await, tag(&swarm, "feed").await], ["2", "2"]);
    deploy(&operator, &stack("2", "2"), &[]).await.exit(1);
    says(&deploy(&operator, &stack("3", "2"), &[]).await.exit(0), &["feed: the service has not worked"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_service_lets_the_job_begin_that_it_needs_without_saying_so() {
    let mut file = json!({ "db": database("1", 0), "migrate": job("1", 200, 0), "web": server("1", &["SIM_SCHEMA=shop_migrate:1"]) });
    file["migrate"]["environment"].as_array_mut().unwrap().push(json!("SITE=http://web"));
    says(
        &deploy(&swarm(&[], "").at("node-1"), &file, &[]).await.exit(0),
        &["shop_db, shop_web together, then shop_migrate", "may need shop_migrate"],
    );
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_task_that_could_not_join_its_network_gets_three_tries() {
    for (is_job, is_repaired) in [(true, true), (true, false), (false, true)] {
        let file = |tag| {
            let mut service = if is_job { job(tag, 1, 0) } else { server(tag, &[]) };
            service["deploy"]["placement"] = json!({ "constraints": ["node.hostname==node-3"] });
            json!({ "it": service })
        };
        let (swarm, operator) = deployed(&file("1")).await;
        let set_node = |to: &str| swarm.fault(swarm_sim::Fault::Node { name: "node-3".into(), to: to.into() });
        set_node("no-network");
        let repair = async {
            while !runs(&swarm, "it").await.contains("rejected") {
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
            set_node(if is_repaired { "repaired" } else { "no-network" });
        };
        let file = file("2");
        tokio::join!(deploy(&operator, &file, &[]), repair).0.exit(i32::from(!is_repaired));
        assert_eq!(runs(&swarm, "it").await.matches("rejected").count(), if is_repaired { 1 } else { 3 });
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_image_of_a_first_deploy_is_known_to_have_worked() {
    let swarm = swarm(&[], "");
    let operator = swarm.at("node-1");
    deploy(&operator, &json!({ "api": service("1") }), &[]).await.exit(0);
    let image = json!({ "TaskTemplate": { "ContainerSpec": { "Image": swarm.image("app:2").1 } } });
    swarm.sim.with(|world| swarm_sim::merge_spec(world, "shop_api", &image)).unwrap();
    pass(30).await;
    run(&operator, &["rollback", "shop"]).await.exit(0);
    assert_eq!(tag(&swarm, "api").await, "1");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_crash_after_its_own_step_still_fails_the_deploy() {
    for (life, exit) in [(20, 1), (2000, 0)] {
        let file = |tag: &str, life: u64| {
            let mut edge = app(tag, &[], &json!({ "replicas": 3, "update_config": { "delay": "15s" } }));
            edge["depends_on"] = json!(["api"]);
            json!({ "api": server(tag, &[&format!("SIM_BEHAVIOUR=exit-after:{life}:1")]), "edge": edge })
        };
        let (swarm, operator) = deployed(&file("1", 100_000)).await;
        let said = deploy(&operator, &file("2", life), &[]).await.exit(exit);
        assert_eq!(said.has("watching the service again"), exit == 1, "{said:?}");
        let expected = if exit == 0 { "2" } else { "1" };
        assert_eq!([tag(&swarm, "api").await, tag(&swarm, "edge").await], [expected; 2]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_server_that_now_exits_with_0_has_not_become_a_job() {
    let file = |tag: &str, behaviour: &str| {
        let policy = json!({ "restart_policy": { "condition": "on-failure" } });
        json!({ "consumer": app(tag, &[&format!("SIM_BEHAVIOUR={behaviour}")], &policy) })
    };
    let (swarm, operator) = deployed(&file("1", "run")).await;
    deploy(&operator, &file("2", "exit:0"), &[]).await.exit(1);
    assert_eq!(tag(&swarm, "consumer").await, "1");
}
