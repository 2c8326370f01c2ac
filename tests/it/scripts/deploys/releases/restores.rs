//! Tests of rollbacks that take their values from a release.

use super::*;

#[tokio::test(start_paused = true)]
async fn a_fresh_console_restores_the_whole_revision_after_any_number_of_bad_deploys() {
    let (swarm, _) = enabled().await;
    let good = specs(&swarm).await;
    lose_every_copy(&swarm).await;
    let operator = swarm.at("node-3");
    says(&run(&operator, &["status"]).await.exit(1), &["PASSWORD"]);
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(5).await;
    desk.press("R");
    desk.wait("the plan", 20, |text| text.contains("a apply")).await;
    desk.idle(2).await;
    desk.press("a");
    desk.wait("its end", 120, |text| text.contains("Done.")).await;
    assert_eq!(specs(&swarm).await, good);
    assert_eq!(numbers(&swarm).await, [1]);
    assert_no_marker(&swarm, &operator).await;
}

#[tokio::test(start_paused = true)]
async fn a_rollback_without_a_copy_names_the_command() {
    let (swarm, operator) = enabled().await;
    run(&operator, &["releases", "disable", "--ack"]).await.exit(0);
    lose_every_copy(&swarm).await;
    says(&run(&operator, &["rollback", "shop_api", "--dry-run"]).await, &["pinnace releases enable"]);
}

#[tokio::test(start_paused = true)]
async fn the_last_good_release_is_the_one_that_was_reached_last() {
    let (swarm, operator) = enabled().await;
    let first = specs(&swarm).await;
    hotfix(&operator, 1).await.exit(0);
    run(&operator, &["rollback", "shop", "--release=1"]).await.exit(0);
    assert_eq!(numbers(&swarm).await, [2, 1]);
    lose_every_copy(&swarm).await;
    run(&swarm.at("node-2"), &["rollback", "shop"]).await.exit(0);
    assert_eq!(specs(&swarm).await, first);
}

#[tokio::test(start_paused = true)]
async fn the_console_lists_the_releases_of_a_stack_and_restores_one() {
    let (swarm, operator) = enabled().await;
    let first = specs(&swarm).await;
    remove(&swarm, "/services/shop_web").await;
    hotfix(&operator, 1).await.exit(0);
    let mut desk = Desk::open(&operator, (80, 24));
    desk.idle(2).await;
    desk.press("g g B");
    desk.wait("the list", 10, |text| text.contains("runs now")).await;
    insta::assert_snapshot!(desk.text());
    desk.press("G enter");
    desk.wait("the plan", 20, |text| text.contains("a apply")).await;
    desk.idle(2).await;
    insta::assert_snapshot!(desk.text());
    desk.press("a");
    desk.wait("its end", 120, |text| text.contains("Done.")).await;
    assert_eq!(specs(&swarm).await, first);
}

#[tokio::test(start_paused = true)]
async fn a_restore_without_room_stops_first_on_request_and_keeps_the_policies_of_the_release() {
    let crowded = "spec.TaskTemplate.Placement = { Constraints = ['node.hostname==node-1'], MaxReplicas = 1 }\n\
        spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'media', Target = '/media' }]\n\
        spec.RollbackConfig = { Parallelism = 1, Order = 'start-first' }\n";
    for (order, by_keys) in [("start-first", false), ("stop-first", false), ("start-first", true)] {
        let swarm = swarm(&["api"], crowded);
        let set_order = |order: &str| {
            meddle(&swarm, "shop_api", |spec| {
                spec["Mode"]["Replicated"]["Replicas"] = json!(1);
                spec["UpdateConfig"] = json!({ "Parallelism": 1, "Order": order });
            });
        };
        set_order(order);
        pass(60).await;
        let operator = swarm.at("node-1");
        run(&operator, &["releases", "enable"]).await.exit(0);
        let first = specs(&swarm).await;
        set_order("stop-first");
        hotfix(&operator, 1).await.exit(0);

        if by_keys {
            let mut desk = Desk::open(&operator, (120, 40));
            desk.idle(2).await;
            desk.press("g g B");
            desk.wait("the list", 10, |text| text.contains("runs now")).await;
            desk.press("G enter");
            desk.wait("the hint", 20, |text| {
                text.contains("stops the old task first") && text.contains("U set stop-first")
            })
            .await;
            desk.idle(2).await;
            desk.press("U");
            desk.wait("the plan", 20, |text| text.contains("a apply")).await;
            desk.idle(2).await;
            desk.press("f");
            desk.wait("the refusal of a canary", 5, |text| text.contains("the update pace that you chose")).await;
            desk.press("a");
            desk.wait("its end", 120, |text| text.contains("Done.")).await;
        } else {
            says(&run(&operator, &["rollback", "shop", "--release=1"]).await, &["no-room", "`--stop-first`"]);
            run(&operator, &["rollback", "shop", "--release=1", "--stop-first", "--canary=1"]).await.exit(2);
            run(&operator, &["rollback", "shop", "--release=1", "--stop-first"]).await.exit(0);
        }
        assert_eq!(specs(&swarm).await, first, "{order} {by_keys}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_replaces_all_tasks_at_once_on_request() {
    let swarm = swarm(&["api"], "spec.RollbackConfig = { Parallelism = 1, Delay = 600000000000 }\n");
    pass(60).await;
    let operator = swarm.at("node-1");
    run(&operator, &["releases", "enable"]).await.exit(0);
    let first = specs(&swarm).await;
    hotfix(&operator, 1).await.exit(0);

    run(&operator, &["rollback", "shop", "--release=1", "--all-at-once", "--canary=1"]).await.exit(2);
    run(&operator, &["rollback", "shop", "--release=1", "--canary=1", "--dry-run"]).await.exit(0);
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(2).await;
    desk.press("g g B");
    desk.wait("the list", 10, |text| text.contains("runs now")).await;
    desk.press("G enter");
    desk.wait("the plan", 20, |text| text.contains("a apply")).await;
    desk.press("f F");
    desk.wait("the refusal", 5, |text| text.contains("this plan has a canary")).await;
    drop(desk);

    let begun = tokio::time::Instant::now();
    run(&operator, &["rollback", "shop", "--release=1", "--all-at-once"]).await.exit(0);
    assert!(begun.elapsed().as_secs() < 600, "it waited for the delay of the rollback policy");
    assert_eq!(specs(&swarm).await, first);
}

#[tokio::test(start_paused = true)]
async fn a_removed_stack_comes_back_and_keeps_its_images() {
    let (swarm, operator) = enabled().await;
    let first = specs(&swarm).await;
    remove(&swarm, "/services/shop_web").await;
    remove(&swarm, "/services/shop_api").await;
    says(&run(&operator, &["keep"]).await.exit(0), &[swarm.image("app:1").1.split_once('@').unwrap().1]);
    run(&operator, &["rollback", "shop/web", "--release=1"]).await.exit(0);
    assert_eq!(specs(&swarm).await.len(), first.len() - 1);
    run(&operator, &["rollback", "shop", "--release=1"]).await.exit(0);
    assert_eq!(specs(&swarm).await, first);
}

#[tokio::test(start_paused = true)]
async fn a_missing_secret_is_found_before_anything_changes() {
    let (swarm, operator) = enabled().await;
    for secrets in [crate::scripts::revisions::secret(&swarm, "pw"), json!([])] {
        meddle(&swarm, "shop_web", |spec| spec["TaskTemplate"]["ContainerSpec"]["Secrets"] = secrets);
        run(&operator, &["wait", "shop"]).await.exit(0);
    }
    hotfix(&operator, 1).await.exit(0);
    remove(&swarm, "/secrets/pw").await;
    let operator = swarm.at("node-2");
    says(
        &run(&operator, &["rollback", "shop", "--release=2", "--ack"]).await.exit(3),
        &["docker secret create pw FILE"],
    );
    let again = crate::scripts::revisions::secret(&swarm, "pw");
    says(&run(&operator, &["rollback", "shop", "--release=2"]).await.exit(3), &["has been recreated since"]);
    assert!(operator.writes().is_empty());
    run(&operator, &["rollback", "shop", "--release=2", "--ack"]).await.exit(0);
    assert_eq!(
        specs(&swarm).await["shop_web"]["TaskTemplate"]["ContainerSpec"]["Secrets"][0]["SecretID"],
        again[0]["SecretID"]
    );
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_restore_leaves_replicas_jobs_and_newer_services() {
    let (swarm, operator) = deployed(
        &json!({ "api": service("1"), "mailer": service("1"), "migrate": job("1", 2, 0), "seed": job("1", 2, 0) }),
    )
    .await;
    run(&operator, &["releases", "enable"]).await.exit(0);
    let mut expected = specs(&swarm).await;
    for tag in ["2", "3"] {
        let file = json!({ "api": service(tag), "search": service("1"), "migrate": job(tag, 2, 0) });
        deploy(&operator, &file, &["--prune", "--ack"]).await.exit(0);
    }
    run(&operator, &["scale", "shop_api=3"]).await.exit(0);
    let migrations = runs(&swarm, "migrate").await;
    insta::assert_snapshot!(run(&operator, &["rollback", "shop", "--release=1", "--dry-run"]).await.exit(0).out);
    assert_eq!(
        listed(&swarm).await["releases"][1]["changes"],
        json!(["api, migrate 2", "migrate SIM_MIGRATES changed", "search added", "mailer, seed removed"])
    );
    run(&operator, &["rollback", "shop", "--release=1"]).await.exit(0);
    assert!(specs(&swarm).await.contains_key("shop_search"));
    run(&operator, &["rollback", "shop", "--release=1", "--prune", "--ack=service-removal"]).await.exit(0);
    let now = specs(&swarm).await;
    expected.get_mut("shop_api").unwrap()["Mode"]["Replicated"]["Replicas"] = json!(3);
    expected.insert("shop_migrate".to_owned(), now["shop_migrate"].clone());
    expected.remove("shop_seed");
    assert_eq!(now, expected);
    assert_eq!(runs(&swarm, "migrate").await, migrations);
}

#[tokio::test(start_paused = true)]
async fn an_older_major_version_of_a_database_stops_a_restore() {
    let mut text = nodes_and_registry(3);
    text.extend(["16.4", "17.2"].map(|tag| format!("[[image]]\nref = '{HUB}/postgres:{tag}'\n")));
    let swarm = Swarm::of(&format!(
        "{text}[[service]]\nname = 'shop_db'\nstack = 'shop'\nimage = '{HUB}/postgres:16.4'\npinned = true\nconstraints = ['node.hostname==node-1']\n\
         spec.TaskTemplate.ContainerSpec.Mounts = [{{ Type = 'volume', Source = 'data', Target = '/var/lib/postgresql/data' }}]\n"
    ));
    pass(60).await;
    let operator = swarm.at("node-1");
    run(&operator, &["releases", "enable"]).await.exit(0);
    let image = swarm.image("postgres:17.2").1;
    meddle(&swarm, "shop_db", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image));
    run(&operator, &["wait", "shop"]).await.exit(0);
    says(&run(&operator, &["rollback", "shop", "--release=1"]).await.exit(3), &["major-jump"]);
    // The warning remains after the service is removed, because the volume outlives the service.
    remove(&swarm, "/services/shop_db").await;
    says(&run(&operator, &["rollback", "shop", "--release=1"]).await.exit(3), &["major-jump"]);
    run(&operator, &["rollback", "shop", "--release=2"]).await.exit(0);
}
#[tokio::test(start_paused = true)]
async fn a_rollback_past_several_bad_deploys_is_not_doubted() {
    let (swarm, _) = enabled().await;
    for attempt in ["TRY=1", "TRY=2", "TRY=3"] {
        set_variables(&swarm, "shop_api", &["SIM_BEHAVIOUR=exit:1", attempt]);
        pass(12).await;
    }
    let operator = swarm.at("node-2");
    says(&run(&operator, &["why", "shop_api"]).await, &["already failing before the last deploy"]);
    let said = run(&operator, &["rollback", "shop"]).await.exit(0);
    assert!(!said.has("may not help"), "{said:?}");
}
