//! Tests of what `pinnace deploy` shows, sends and rolls back.

use super::*;

/// Returns a stack file that changes the image and several settings of `api`, scales `worker`, and adds `mailer`.
fn release() -> Value {
    let mut file = shop();
    file["api"] = service("2");
    file["api"]["environment"] = json!({ "DB_URL": format!("{MARKER}2"), "FEATURE_X": "on" });
    file["api"]["stop_signal"] = json!("SIGINT");
    file["api"]["deploy"] = json!({
        "replicas": 3, "resources": { "limits": { "memory": "512M" } }, "labels": { "auth": MARKER },
        "update_config": { "parallelism": 2 }, "rollback_config": { "parallelism": 2 },
    });
    file["worker"]["deploy"]["replicas"] = json!(4);
    file["mailer"] = service("1");
    file
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_difference_comes_first_and_only_that_is_posted() {
    let (swarm, operator) = deployed(&shop()).await;
    says(
        &deploy(&operator, &shop(), &["--with-registry-auth", "--verbose"]).await.exit(0),
        &["nothing to do", "info login-sent"],
    );
    says(
        &deploy(&operator, &release(), &["--dry-run", "--prune"]).await.exit(0),
        &[
            "Deploy stack.yml to shop: 2 changed, 1 new, 1 unchanged",
            "shop_api · 2 tasks restart, 1 starts image app 1 → 2",
            "environment DB_URL changed, FEATURE_X added",
            "memory none → 512 MiB",
            "StopSignal added",
            "labels auth added",
            "shop_worker · 2 tasks start replicas 2 → 4",
            "shop_mailer · 2 tasks start new service app:1",
        ],
    );
    assert!(operator.writes().is_empty());
    deploy(&operator, &release(), &["--reason", "release 2", "--verbose"]).await.exit(0);
    assert_eq!(operator.writes().iter().filter_map(Call::service).count(), 2);
    says(&run(&operator, &["history", "shop"]).await, &["deploy stack.yml: api, mailer, worker", "release 2"]);
    assert_no_marker(&swarm, &operator).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_later_rollback_restores_parts_and_settings() {
    let (swarm, operator) = deployed(&shop()).await;
    let (before, mut file) = (specs(&swarm).await, release());
    file["web"]["deploy"]["labels"] = json!({ "rule": "new" });
    deploy(&operator, &file, &[]).await.exit(0);
    pass(3000).await;
    says(
        &run(&swarm.at("node-2"), &["rollback", "shop"]).await.exit(0),
        &["that deploy created the service, and the rollback does not remove it"],
    );
    let mut after = specs(&swarm).await;
    after.remove("shop_mailer").unwrap();
    assert_eq!(after, before);
    says(&deploy(&operator, &file, &[]).await.exit(3), &["warning brings-back", "FEATURE_X"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_failure_takes_the_rest_back_and_removes_nothing() {
    for (name, key, value) in [
        ("api", "image", json!(format!("{HUB}/app:late"))),
        ("mailer", "environment", json!({ "SIM_BEHAVIOUR": "exit:1" })),
    ] {
        let (swarm, operator) = deployed(&shop()).await;
        let (before, mut file) = (specs(&swarm).await, release());
        file.as_object_mut().unwrap().remove("web");
        file[name][key] = value;
        let said = deploy(&operator, &file, &["--prune", "--ack"]).await.exit(1);
        says(&said, &[&format!("✖ shop_{name}: "), "shop_mailer: stopping"]);
        assert!(name != "api" || said.has("resources (memory none → 512 MiB)"), "{said:?}");
        let mut after = specs(&swarm).await;
        assert_eq!(after.remove("shop_mailer").unwrap()["Mode"]["Replicated"]["Replicas"], 0);
        assert_eq!(after, before);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn no_policy_removes_a_service_after_a_failure() {
    for (policy, api) in [("continue", "app:crash"), ("stop", "app:crash"), ("roll-back-unit", "app:1")] {
        let (swarm, operator) = deployed(&shop()).await;
        let file = json!({ "api": service("crash"), "web": service("2") });
        deploy(&operator, &file, &["--prune", "--ack", "--on-failure", policy]).await.exit(5);
        let now = specs(&swarm).await;
        assert!(
            now.len() == 3
                && now["shop_web"].to_string().contains("app:2")
                && now["shop_api"].to_string().contains(api),
            "{policy}"
        );
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn only_the_build_that_failed_is_held_against_the_next_file() {
    let (_swarm, operator) = deployed(&shop()).await;
    deploy(&operator, &json!({ "api": service("crash"), "web": service("2") }), &[]).await.exit(1);
    says(&deploy(&operator, &json!({ "api": service("crash") }), &[]).await.exit(3), &["warning brings-back"]);
    let mut file = json!({ "api": service("2"), "web": service("2") });
    file["api"]["environment"]["SIM_BEHAVIOUR"] = json!("exit:1");
    deploy(&operator, &file, &[]).await.exit(1);
    deploy(&operator, &json!({ "api": service("2"), "web": service("2") }), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_an_operator_decided_needs_an_acknowledgement() {
    let (swarm, operator) = deployed(&shop()).await;
    run(&operator, &["apply", "shop", &format!("--pin=api={HUB}/app:3"), "--ack"]).await.exit(0);
    run(&operator, &["set", "shop_api", "--limit-memory", "1G"]).await.exit(0);
    let mut file = json!({ "api": service("2"), "web": service("1") });
    file["web"]["deploy"] = json!({});
    let said = deploy(&operator, &file, &["--prune"]).await.exit(3);
    says(&said, &["warning undoes-pin", "warning undoes-hotfix", "warning replicas-reset", "warning service-removal"]);
    deploy(&operator, &file, &["--prune", "--ack"]).await.exit(0);
    assert_eq!(specs(&swarm).await.len(), 2);
    let pins = run(&operator, &["pins", "shop"]).await.exit(0);
    assert!(pins.has("app:2") && !pins.has("app:3"), "{pins:?}");
    deploy(&operator, &json!({ "api": service("1") }), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_the_engine_would_refuse_touches_no_service() {
    let mut file = shop();
    (file["secrets"], file["configs"]) = (json!({ "pw": MARKER }), json!({ "conf": 1 }));
    (file["api"]["secrets"], file["api"]["configs"]) = (json!(["pw"]), json!(["conf"]));
    let (swarm, operator) = deployed(&file).await;
    says(&deploy(&operator, &file, &[]).await.exit(0), &["nothing to do", "compares shop_pw"]);
    file["web"] = service("2");
    for (path, value, code, text) in [
        ("/secrets/pw", json!(2), 1, "the secret shop_pw already exists with different content"),
        ("/configs/conf", json!(2), 1, "the config shop_conf already exists with different content"),
        ("/api/deploy", json!({ "mode": "global" }), 1, "cannot change the mode"),
        ("/api/image", json!(format!("{HUB}/app:typo")), 3, "errors block 1 step"),
        ("/api/environment/DB_URL", json!(format!("{MARKER}$")), 2, "DB_URL"),
    ] {
        let mut file = file.clone();
        *file.pointer_mut(path).unwrap() = value;
        says(&deploy(&operator, &file, &["--ack"]).await.exit(code), &[text]);
    }
    assert!(operator.writes().iter().all(|call| call.path.contains("/secrets/")));
    assert_no_marker(&swarm, &operator).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn probes_of_the_file_hold_each_service_after_one_task() {
    let (swarm, operator) = deployed(&shop()).await;
    let probed = |tags: [&str; 2]| {
        let mut file = json!({ "api": service(tags[0]), "web": service(tags[1]) });
        for name in ["api", "web"] {
            file[name]["deploy"]["labels"] = json!({ "pinnace.probe": "http://:8080/" });
        }
        file
    };
    let (before, tasks) = (specs(&swarm).await, swarm.tasks(&["shop_web"]).await);
    says(&deploy(&operator, &probed(["2", "500"]), &[]).await.exit(1), &["status 500"]);
    assert_eq!(specs(&swarm).await, before);
    assert_eq!(swarm.tasks(&["shop_web"]).await.iter().filter(|task| tasks.contains(task)).count(), 1);
    deploy(&operator, &probed(["2", "2"]), &[]).await.exit(0);
    says(&deploy(&operator, &probed(["2", "2"]), &[]).await.exit(0), &["nothing to do"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn only_a_resume_releases_a_canary() {
    let (swarm, operator) = deployed(&shop()).await;
    let (file, canary) = (json!({ "api": service("2"), "web": service("2") }), ["--canary", "1"]);
    for _ in 0..2 {
        says(&deploy(&swarm.at("node-1"), &file, &canary).await.exit(5), &["shop_api: held"]);
    }
    let change = newest_change(&operator, "shop").await.unwrap();
    let release = ["resume", change["id"].as_str().unwrap(), "--continue"];
    says(&run(&operator, &release).await.exit(5), &["shop_api: stayed up", "run the same deploy again"]);
    says(&deploy(&swarm.at("node-1"), &file, &canary).await.exit(5), &["shop_web: held"]);
    run(&operator, &release).await.exit(0);
    says(&deploy(&operator, &file, &[]).await.exit(0), &["nothing to do"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_service_may_crash_once_while_it_starts() {
    let swarm = swarm(&[], "");
    let (operator, file) = (swarm.at("node-1"), shop());
    let crash = async {
        while !specs(&swarm).await.contains_key("shop_api") || swarm.tasks(&["shop_api"]).await.is_empty() {
            pass(1).await;
        }
        swarm.sim.with(|world| world.crash_tasks("shop_api"));
    };
    tokio::join!(deploy(&operator, &file, &[]), crash).0.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_failed_first_deploy_does_not_pass_by_being_repeated() {
    let (operator, file) = (swarm(&[], "").at("node-1"), json!({ "api": service("crash") }));
    deploy(&operator, &file, &[]).await.exit(1);
    for _ in 0..8 {
        says(&deploy(&operator, &file, &[]).await.exit(1), &["still failing since an earlier deploy: shop_api"]);
        pass(1).await;
    }
    deploy(&operator, &json!({ "api": service("1") }), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_port_is_given_up_before_it_is_taken() {
    let with_ports = |ports: [(&str, u16); 2]| -> Value {
        ports
            .into_iter()
            .map(|(name, port)| (name, json!({ "image": format!("{HUB}/app:1"), "ports": [format!("{port}:80")] })))
            .collect()
    };
    let (swarm, operator) = deployed(&with_ports([("a", 81), ("b", 82)])).await;
    let before = specs(&swarm).await;
    for ports in [[("a", 82), ("b", 81)], [("a", 83), ("b", 83)]] {
        says(&deploy(&operator, &with_ports(ports), &["--prune", "--ack"]).await.exit(1), &["error engine-refuses"]);
    }
    says(&deploy(&operator, &with_ports([("a", 81), ("renamed", 82)]), &[]).await.exit(1), &["error engine-refuses"]);
    for (ports, giver, taker) in [([("a", 82), ("b", 83)], "b", "a"), ([("a", 83), ("b", 81)], "a", "b")] {
        let is_first = |said: Said, one, other| {
            said.out.find(&format!("shop_{one}: stayed up")) < said.out.find(&format!("shop_{other}: updating"))
        };
        assert!(is_first(deploy(&operator, &with_ports(ports), &["--ack"]).await.exit(0), giver, taker));
        assert!(is_first(run(&operator, &["rollback", "shop", "--ack"]).await.exit(0), taker, giver));
        assert_eq!(specs(&swarm).await, before);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_second_rollback_does_what_the_first_could_not() {
    let (swarm, operator) = deployed(&shop()).await;
    let before = specs(&swarm).await;
    deploy(&operator, &json!({ "api": service("2"), "web": service("2") }), &[]).await.exit(0);
    let refused = swarm
        .filtered("node-1", |call| (call.service().is_some() && call.body.contains("shop_web")).then_some((400, "no")));
    run(&refused, &["rollback", "shop"]).await.exit(5);
    run(&operator, &["rollback", "shop"]).await.exit(0);
    assert_eq!(specs(&swarm).await, before);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn read_only_mode_does_not_even_compare_a_secret() {
    let mut file = shop();
    file["secrets"] = json!({ "pw": MARKER });
    let (_swarm, operator) = deployed(&file).await;
    for file in [file, release()] {
        says(&deploy(&operator, &file, &["--read-only"]).await.exit(3), &["read-only"]);
    }
    assert!(operator.writes().is_empty());
}
