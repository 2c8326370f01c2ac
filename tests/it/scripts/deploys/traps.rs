//! Tests of warnings about mistakes that Docker accepts silently. An ordinary release must not trigger these warnings.

use super::*;

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_unset_variable_does_not_empty_a_value_unasked() {
    let swarm = swarm(&[], "");
    let operator = swarm.at("node-1");
    let env_file = operator.home().join(".env");
    std::fs::write(&env_file, format!("SHOP_PASSWORD='{MARKER}'\nPATH=/nowhere")).unwrap();
    let with_file = ["--env-file", env_file.to_str().unwrap()];
    let file = |tag| json!({ "api": server(tag, &["URL=db://shop:${SHOP_PASSWORD}@db", "FLAGS=$SHOP_FLAGS"]) });
    deploy(&operator, &file("1"), &with_file).await.exit(0);
    deploy(&operator, &file("2"), &with_file).await.exit(0);
    assert!(swarm.spec("shop_api").await.contains(MARKER));

    let path = stack_file(operator.home(), &file("3"));
    let said = run(&operator, &["deploy", "shop", "-f", path.to_str().unwrap()]).await.exit(3);
    says(&said, &["warning unset-variable", "SHOP_PASSWORD is not set", &with_file.join(" ")]);
    std::fs::write(&env_file, "SHOP_PASSWORD=pa$sword").unwrap();
    says(&deploy(&operator, &file("3"), &with_file).await.exit(3), &["single quotes"]);
    says(&deploy(&operator, &file("$SHOP_TAG-3"), &[]).await.exit(2), &["stack.yml: line 1"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_empty_variable_stops_a_deploy_only_if_it_empties_a_live_value() {
    let operator = swarm(&[], "").at("node-1");
    let env_file = operator.home().join("prod.env");
    let with_file = ["--env-file", env_file.to_str().unwrap()];
    std::fs::write(&env_file, "SHOP_PASSWORD=one").unwrap();
    deploy(&operator, &json!({ "api": server("1", &["PW=$SHOP_PASSWORD"]) }), &with_file).await.exit(0);
    for (variables, values, exit, told) in [
        ("SHOP_PASSWORD=", &["PW=$SHOP_PASSWORD"][..], 3, "SHOP_PASSWORD is empty"),
        ("SHOP_PASSWORD=", &["PW=${SHOP_PASSWORD:-}"], 7, ""),
        ("", &["PW=one", "KEY=$SHOP_KEY"], 7, "SHOP_KEY is not set"),
        ("SHOP_KEY=", &["PW=one", "KEY=$SHOP_KEY"], 7, "SHOP_KEY is empty"),
    ] {
        std::fs::write(&env_file, variables).unwrap();
        let options = [&with_file[..], &["--dry-run", "--exit-code"]].concat();
        let said = deploy(&operator, &json!({ "api": server("1", values) }), &options).await.exit(exit);
        assert!(said.has(told) && said.has("would be missing") != told.is_empty() && !said.has("cdefgh"), "{said:?}");
    }

    for (variables, exit, told) in
        [("SHOP_KEY=ab$cdefgh", 3, "SHOP_KEY is cut short"), ("SHOP_KEY=ab${cdefgh}", 7, "SHOP_KEY is incomplete")]
    {
        std::fs::write(&env_file, variables).unwrap();
        let options = [&with_file[..], if exit == 7 { &["--dry-run", "--exit-code"] } else { &[] }].concat();
        let file = json!({ "api": server("1", &["PW=one", "KEY=$SHOP_KEY"]) });
        let said = deploy(&operator, &file, &options).await.exit(exit);
        assert!(said.has(told) && !said.has("no value") && !said.has("cdefgh"), "{said:?}");
    }

    std::fs::write(&env_file, "SHOP_TAG=2").unwrap();
    let file = stack_file(operator.home(), &json!({ "api": server("${SHOP_TAG}", &[]) }));
    let check = ["check", "shop", "-f", file.to_str().unwrap()];
    run(&operator, &check).await.exit(2);
    run(&operator, &[&check[..], &with_file].concat()).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_unchanged_line_keeps_its_digest_when_the_registry_fails() {
    let (swarm, _) = deployed(&shop()).await;
    let before = specs(&swarm).await;
    for (status, note) in [(429, "failed when Docker looked up"), (404, "does not have"), (401, "docker login")] {
        let operator =
            swarm.filtered("node-1", move |call| call.path.contains("/distribution/").then_some((status, "no")));
        says(&deploy(&operator, &shop(), &[]).await.exit(0), &[note, "keeps its digest"]);
        assert_eq!(specs(&swarm).await, before);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_build_that_docker_cannot_look_up_fails_the_deploy() {
    let (swarm, operator) = deployed(&json!({ "api": server("1", &[]) })).await;
    swarm.retag("1", "app:2");
    let denied = swarm.filtered("node-1", |call| call.path.contains("/distribution/").then_some((401, "no")));
    let said = deploy(&denied, &json!({ "api": server("1", &[]) }), &["--ack"]).await.exit(1);
    says(&said, &["the tag has a new build", "docker login"]);
    says(&deploy(&operator, &json!({ "api": server("1", &[]) }), &[]).await.exit(0), &["1 task restarts"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_service_gets_no_empty_password_unasked() {
    for (variable, exit) in
        [("A=$SHOP_PASSWORD", 3), ("SECRET_KEY=$SHOP_X", 3), ("A=${SHOP_PASSWORD:-}", 7), ("A=$SHOP_X", 7)]
    {
        let file = json!({ "api": server("1", &[variable]) });
        deploy(&swarm(&[], "").at("node-1"), &file, &["--dry-run", "--exit-code"]).await.exit(exit);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_service_that_the_file_lacks_is_a_difference() {
    let (_swarm, operator) = deployed(&json!({ "api": server("1", &[]), "old": server("1", &[]) })).await;
    let file = json!({ "api": server("1", &[]) });
    says(
        &deploy(&operator, &file, &["--dry-run", "--exit-code"]).await.exit(7),
        &["not in the file keep running: shop_old"],
    );
    deploy(&operator, &file, &[]).await.exit(0);
    deploy(&operator, &file, &["--prune", "--ack"]).await.exit(0);
    deploy(&operator, &file, &["--dry-run", "--exit-code"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_network_that_differs_from_the_file_is_no_match() {
    let operator = swarm(&[], "").at("node-1");
    let deploy = async |name: &str, is_internal: bool, options: &[&str]| {
        let api = json!({ "image": format!("{HUB}/app:1"), "networks": [name] });
        let file =
            json!({ "version": "3.8", "services": { "api": api }, "networks": { name: { "internal": is_internal } } });
        let path = operator.home().join("stack.yml");
        std::fs::write(&path, file.to_string()).unwrap();
        run(&operator, &[&["deploy", "shop", "-c", path.to_str().unwrap()], options].concat()).await
    };
    deploy("back", false, &[]).await.exit(0);
    deploy("back", false, &["--dry-run", "--exit-code"]).await.exit(0);
    says(&deploy("back", true, &[]).await.exit(3), &["differs from the file in internal", "--ack=network-differs"]);
    deploy("back", true, &["--ack=network-differs"]).await.exit(0);
    deploy("back", true, &["--ack", "--dry-run", "--exit-code"]).await.exit(7);
    deploy("closed", true, &[]).await.exit(0);
    deploy("closed", true, &["--dry-run", "--exit-code"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_content_of_a_secret_file_is_masked_in_a_quoted_log() {
    const KEY: &str = "3f9a1c0b7e5d4f2a8c6b1d0e9f7a5c3b";
    let file = |variables: &[&str]| {
        let mut api = server("1", variables);
        api["secrets"] = json!(["key"]);
        json!({ "api": api, "secrets": { "key": KEY } })
    };
    let (_swarm, operator) = deployed(&file(&[])).await;
    let logs = format!("SIM_LOGS=ValueError: bad header value {KEY} in use");
    let said = deploy(&operator, &file(&[&logs]), &[]).await;
    assert!(said.has("ValueError: bad header value") && !format!("{said:?}").contains(KEY), "{said:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_port_opens_although_the_task_has_another_placement() {
    let placed = app("1", &[], &json!({ "placement": { "constraints": ["node.platform.os==linux"] } }));
    let mut published = placed.clone();
    published["ports"] = json!(["81:80"]);
    for earlier in [server("1", &[]), placed] {
        let (swarm, operator) = deployed(&json!({ "api": server("1", &[]) })).await;
        deploy(&operator, &json!({ "api": earlier }), &[]).await.exit(0);
        says(
            &deploy(&operator, &json!({ "api": published }), &[]).await.exit(0),
            &["forced restart", "1 task restarts"],
        );
        assert_eq!(runs(&swarm, "api").await, "1 shutdown, 1 running");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn only_two_ports_in_host_mode_can_have_one_number() {
    let with_port =
        |mode| json!({ "image": format!("{HUB}/app:1"), "ports": [{ "target": 80, "published": 80, "mode": mode }] });
    for (held, wanted, exit) in [("host", "ingress", 1), ("ingress", "host", 1), ("host", "host", 0)] {
        let (_swarm, operator) = deployed(&json!({ "api": with_port(held) })).await;
        deploy(&operator, &json!({ "web": with_port(wanted) }), &["--dry-run"]).await.exit(exit);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn shared_storage_and_the_fix_of_a_rolled_back_release_need_no_acknowledgement() {
    let release = |tag, variables: &[&str], labels: &[&str]| {
        let mut api = app(tag, variables, &json!({ "labels": labels }));
        api["volumes"] = json!(["uploads:/uploads"]);
        json!({ "api": api })
    };
    let shared = ["pinnace.data=shared"];
    let (_swarm, operator) = deployed(&release("1", &[], &shared)).await;
    says(&deploy(&operator, &release("2", &["POOL=9"], &[]), &["--dry-run"]).await, &["stays with its data"]);
    assert!(!deploy(&operator, &release("2", &["POOL=9"], &shared), &[]).await.exit(0).has("stays with its data"));
    run(&operator, &["rollback", "shop"]).await.exit(0);
    says(&deploy(&operator, &release("1", &["POOL=9"], &shared), &[]).await.exit(3), &["warning brings-back"]);
    deploy(&operator, &release("3", &["POOL=9"], &shared), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_unsigned_image_that_already_runs_stops_a_deploy_as_it_stops_the_gate() {
    let (_swarm, operator) = deployed(&json!({ "db": database("1", 0), "api": server("1", &[]) })).await;
    let config = operator.home().join("trust.toml");
    let rule = format!(
        "[[trust]]\nrepositories = ['{HUB}/redis']\nidentity = 'ci@example.org'\nissuer = 'https://example.org'\n"
    );
    std::fs::write(&config, rule).unwrap();
    let file = stack_file(operator.home(), &json!({ "db": database("1", 0), "api": server("2", &[]) }));
    for verb in ["check", "deploy"] {
        let said = operator
            .run(&[verb, "shop", "--stack-file", file.to_str().unwrap(), "--config", config.to_str().unwrap()])
            .await;
        says(&said.exit(1), &["error not-signed"]);
    }
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_database_without_a_safe_volume_is_named_and_stops_if_it_would_lose_data() {
    let pinned = json!({ "placement": { "constraints": ["node.hostname==node-1"] } });
    let disposable = json!({ "labels": { "pinnace.data": "disposable" } });
    for (volumes, section, expected) in [
        (&[][..], json!({}), Some("data-ends")),
        (&[], disposable, None),
        (&["uploads:/var/lib/postgresql/data"], json!({}), Some("data-stays")),
        (&["uploads:/var/lib/postgresql/data"], pinned, None),
    ] {
        let operator = swarm(&[], "").at("node-1");
        let mut file = json!({ "db": app("1", &["PGDATA=/var/lib/postgresql/data"], &section) });
        file["db"]["volumes"] = json!(volumes);
        let folder = tempfile::tempdir().unwrap();
        let path = stack_file(folder.path(), &file);
        let checked = run(&operator, &["check", "shop", "-f", path.to_str().unwrap(), "--json"]).await.exit(0);
        assert_eq!(checked.json()["findings"][0]["code"].as_str(), expected, "{checked:?}");

        let said = deploy(&operator, &file, &["--json"]).await.exit(if expected == Some("data-ends") { 3 } else { 0 });
        let findings = said.json()["plan"]["findings"].as_array().unwrap().clone();
        let code =
            findings.iter().filter_map(|finding| finding["code"].as_str()).find(|code| code.starts_with("data-"));
        assert_eq!(code, expected, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_service_that_was_stopped_with_pinnace_does_not_start_again_unasked() {
    let (swarm, operator) = deployed(&shop()).await;
    run(&operator, &["scale", "shop_worker=0", "--ack"]).await.exit(0);
    let mut next = shop();
    next["worker"] = service("2");
    for file in [&shop(), &next] {
        says(&deploy(&operator, file, &[]).await.exit(3), &["warning replicas-reset", "stopped by shop#2"]);
    }
    deploy(&operator, &shop(), &["--skip", "worker"]).await.exit(0);
    assert!(swarm.tasks(&["shop_worker"]).await.is_empty());
    deploy(&operator, &shop(), &["--ack=replicas-reset"]).await.exit(0);

    // The file may start what the file has stopped.
    next["worker"]["deploy"]["replicas"] = json!(0);
    deploy(&operator, &next, &["--ack"]).await.exit(0);
    deploy(&operator, &shop(), &[]).await.exit(0);
}
