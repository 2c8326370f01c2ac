//! Tests of `pinnace set`.

use super::*;

const VARIABLES: &str = "spec.TaskTemplate.ContainerSpec.Env = ['A=1', 'OLD=1']\n";

#[tokio::test(start_paused = true)]
async fn a_hotfix_is_set_told_and_undone() {
    for target in ["shop_api", "shop"] {
        let swarm = swarm(&["api", "web"], VARIABLES);
        let (operator, before) = (swarm.at("node-1"), specs(&swarm).await);
        let set = [
            "set",
            "shop/api",
            "--env-add",
            &format!("B={MARKER}"),
            "--env-rm",
            "OLD",
            "--limit-memory",
            "1.25g",
            "--limit-cpu",
            ".5",
        ];
        says(
            &run(&operator, &set).await.exit(0),
            &["environment B added, OLD removed", "memory none → 1280 MiB", "CPUs none → 0.5"],
        );
        let template = &specs(&swarm).await["shop_api"]["TaskTemplate"];
        assert_eq!(template["ContainerSpec"]["Env"], json!(["A=1", format!("B={MARKER}")]));
        assert_eq!(template["Resources"]["Limits"], json!({ "MemoryBytes": 1280 << 20, "NanoCPUs": 500_000_000 }));
        says(&run(&operator, &set).await.exit(0), &["nothing to do", "has no environment variable OLD"]);
        let lines = r#"services: api: environment: B: ${B?} # remove OLD deploy: resources: limits: memory: "1280MiB" cpus: "0.5""#;
        says(&run(&operator, &["pins", "shop", "--permanent"]).await, &[lines]);
        run(&swarm.at("node-2"), &["rollback", target]).await.exit(0);
        assert_eq!(specs(&swarm).await, before);
        assert_no_marker(&swarm, &operator).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_bad_hotfix_goes_back_and_keeps_what_others_edited_meanwhile() {
    let swarm = swarm(&["api"], VARIABLES);
    let (operator, mut before) = (swarm.at("node-1"), specs(&swarm).await);
    let label = async {
        pass(3).await;
        meddle(&swarm, "shop_api", |spec| spec["Labels"]["theirs"] = json!("1"));
    };
    tokio::join!(run(&operator, &["set", "shop_api", "--env-add", "SIM_BEHAVIOUR=exit-after:6:1"]), label).0.exit(1);
    before.get_mut("shop_api").unwrap()["Labels"]["theirs"] = json!("1");
    assert_eq!(specs(&swarm).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_hotfix_mends_a_paused_rollout_without_a_warning() {
    let swarm = swarm(&["api"], VARIABLES);
    meddle(&swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(["SIM_BEHAVIOUR=exit:1"]));
    pass(120).await;
    run(&swarm.at("node-1"), &["set", "shop_api", "--env-rm", "SIM_BEHAVIOUR"]).await.exit(0);
    assert_eq!(swarm.tasks(&["shop_api"]).await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn bad_input_and_read_only_mode_write_nothing() {
    let operator = swarm(&["api", "web"], "").at("node-1");
    for args in [
        &["shop_api"][..],
        &["shop_api", "--env-add", MARKER],
        &["shop_api", "--env-add", "A=1", MARKER],
        &["shop_api", "--env-rm", &format!("A={MARKER}")],
        &["shop", "--env-add", "A=1"],
    ] {
        run(&operator, &[&["set"], args].concat()).await.exit(2);
    }
    run(&operator, &["set", "shop_api", "--env-add", "A=1", "--read-only"]).await.exit(3);
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_canary_of_a_variable_is_told_from_the_old_tasks() {
    let swarm = swarm(&["api"], VARIABLES);
    let (operator, before) = (swarm.at("node-1"), specs(&swarm).await);
    let held = run(&operator, &["set", "shop_api", "--env-add", "A=2", "--canary", "1", "--json"]).await.exit(5).json();
    assert_eq!((&held["outcome"], &held["notes"]), (&json!("held"), &json!([])));
    run(&operator, &["status", "shop"]).await.exit(0);
    says(&run(&operator, &["wait", "shop"]).await.exit(1), &["held after a canary"]);
    run(&swarm.at("node-2"), &["rollback", "shop_api"]).await.exit(0);
    assert_eq!(specs(&swarm).await, before);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_deploy_says_once_that_it_replaces_a_pin_that_was_set_by_hand() {
    let (_swarm, operator) = deployed(&json!({ "web": service("1") })).await;
    run(&operator, &["apply", "shop_web", "--pin", "2"]).await.exit(0);
    let said = deploy(&operator, &json!({ "web": service("3") }), &["--ack"]).await.exit(0);
    says(&said, &["replaces the pin to 2", "set in shop#2"]);
    let said = deploy(&operator, &json!({ "web": service("1") }), &["--ack"]).await.exit(0);
    assert!(!said.has("replaces the pin"), "{said:#?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_rollback_is_no_longer_open_once_the_file_has_been_deployed() {
    let (swarm, operator) = deployed(&shop()).await;
    set_tag(&swarm, "shop_api", "crash");
    pass(30).await;
    run(&operator, &["rollback", "shop_api", "--ack"]).await.exit(0);
    let open = async || run(&swarm.at("node-2"), &["report", "--json"]).await.exit(0).json()["open"].to_string();
    assert!(open().await.contains("shop_api: 1 will be overwritten"));

    let mut file = shop();
    file["web"] = service("2");
    deploy(&operator, &file, &[]).await.exit(0);
    assert_eq!(open().await, "[]");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn another_tools_edit_ends_only_the_part_of_a_hotfix_that_it_replaces() {
    let (swarm, operator) = deployed(&shop()).await;
    run(&operator, &["set", "shop_api", "--env-add", "A=2", "--env-add", "B=2", "--limit-memory", "1G"]).await.exit(0);
    let url = format!("DB_URL={MARKER}");
    for (path, value, kept) in [
        ("/ContainerSpec/Env", json!([url, "A=2", "B=2", "THEIRS=1"]), "environment A, B · memory"),
        ("/ContainerSpec/Env", json!([url, "A=2", "B=3"]), "environment A · memory"),
        ("/Resources/Limits", json!({ "MemoryBytes": 1 << 30, "NanoCPUs": 500_000_000 }), "environment A · memory"),
        ("/Resources/Limits", json!({ "MemoryBytes": 1 << 29 }), "environment A"),
    ] {
        meddle(&swarm, "shop_api", |spec| *spec["TaskTemplate"].pointer_mut(path).unwrap() = value);
        pass(60).await;
        let plan = deploy(&swarm.at("node-2"), &shop(), &["--dry-run", "--json"]).await.exit(0).json();
        let warning = plan["findings"].as_array().unwrap().iter().find(|found| found["code"] == "undoes-hotfix");
        let message = warning.map(|found| &found["message"]);
        assert_eq!(message, Some(&json!(format!("the file overwrites the hotfix for {kept}"))));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_hotfix_that_was_deployed_from_the_file_is_an_ordinary_setting() {
    let (_swarm, operator) = deployed(&shop()).await;
    run(&operator, &["set", "shop_api", "--env-add", "A=2"]).await.exit(0);
    let mut file = json!({ "api": service("2") });
    for value in [2, 3] {
        file["api"]["environment"]["A"] = json!(value);
        deploy(&operator, &file, &[]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_hotfix_that_docker_has_no_copy_of_may_still_be_in_effect() {
    let (swarm, operator) = deployed(&shop()).await;
    run(&operator, &["set", "shop_api", "--env-add", "A=2"]).await.exit(0);
    for edit in 0..6 {
        let variables = json!([format!("DB_URL={MARKER}"), "A=2", format!("THEIRS={edit}")]);
        meddle(&swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = variables);
        pass(60).await;
    }
    let mut file = shop();
    says(&deploy(&swarm.at("node-2"), &file, &[]).await.exit(3), &["may overwrite the hotfix for environment A"]);
    file["api"]["environment"]["A"] = json!(2);
    deploy(&swarm.at("node-2"), &file, &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_hotfix_that_was_rolled_back_stays_ended_without_a_copy() {
    let (swarm, operator) = deployed(&shop()).await;
    run(&operator, &["set", "shop_api", "--env-add", "A=2"]).await.exit(0);
    run(&operator, &["rollback", "shop_api"]).await.exit(0);
    for _ in 0..6 {
        run(&operator, &["restart", "shop_api"]).await.exit(0);
    }
    let mut file = shop();
    file["api"]["environment"]["A"] = json!(3);
    deploy(&swarm.at("node-2"), &file, &[]).await.exit(0);
}
