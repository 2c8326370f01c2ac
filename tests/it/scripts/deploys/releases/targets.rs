//! Tests of the reasons not to roll back to a release.

use super::*;

async fn fail_twice(swarm: &Swarm) {
    for attempt in ["TRY=1", "TRY=2"] {
        meddle(swarm, "shop_api", |spec| {
            let variables = spec["TaskTemplate"]["ContainerSpec"]["Env"].as_array_mut().unwrap();
            variables.truncate(1);
            variables.extend([json!("SIM_BEHAVIOUR=exit:1"), json!(attempt)]);
        });
        pass(90).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_release_that_crashes_later_is_marked_and_passed_over() {
    for witness in [&["record"][..], &["wait", "shop"], &[]] {
        let (swarm, operator) = enabled().await;
        let good = specs(&swarm).await;
        run(&operator, &["set", "shop_api", "--env-add=SIM_BEHAVIOUR=exit-after:25:1"]).await.exit(0);
        pass(100).await;
        if witness.is_empty() {
            Desk::open(&operator, (80, 24)).idle(130).await;
        } else {
            run(&operator, witness).await;
        }
        assert_eq!(listed(&swarm).await["releases"][0]["services"][0]["crashed_later"], true, "{witness:?}");
        fail_twice(&swarm).await;
        let operator = swarm.at("node-2");
        assert_eq!(warnings(&operator, &["rollback", "shop", "--release=2"]).await, ["failed-here"]);
        if witness == ["record"] {
            let list = run(&operator, &["releases", "shop"]).await.out;
            insta::assert_snapshot!(list + &run(&operator, &["rollback", "shop", "--dry-run"]).await.out);
        }
        run(&operator, &["rollback", "shop"]).await.exit(0);
        assert_eq!(specs(&swarm).await, good);
    }
}

#[tokio::test(start_paused = true)]
async fn a_verb_that_reads_marks_nothing() {
    let (swarm, operator) = enabled().await;
    run(&operator, &["set", "shop_api", "--env-add=SIM_BEHAVIOUR=exit-after:25:1"]).await.exit(0);
    pass(100).await;
    let witness = swarm.at("node-2");
    says(&run(&witness, &["status"]).await, &["crashes in"]);
    assert!(witness.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_crash_loop_for_want_of_another_service_marks_nothing() {
    let (swarm, operator) = enabled().await;
    run(&operator, &["set", "shop_api", "--env-add=SIM_USES=web:1"]).await.exit(0);
    meddle(&swarm, "shop_web", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
    pass(120).await;
    says(&run(&operator, &["status"]).await, &["crashes in"]);
    run(&operator, &["record"]).await.exit(0);
    assert_eq!(listed(&swarm).await["releases"][0]["services"][0]["crashed_later"], false);
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_may_have_worked_is_not_skipped_unasked() {
    type Deploy = fn(&Swarm);
    let deploys: [(Deploy, &[&str]); 2] = [
        (|swarm| set_tag(swarm, "shop_api", "2"), &[]),
        (|swarm| set_variables(swarm, "shop_api", &["PASSWORD=new"]), &["old-password"]),
    ];
    for (unseen_deploy, passwords) in deploys {
        let expected = [passwords, &["skips-deploy"]].concat();
        let (swarm, operator) = enabled().await;
        pass(60).await;
        unseen_deploy(&swarm);
        pass(60).await;
        set_tag(&swarm, "shop_api", "crash");
        pass(90).await;
        assert_eq!(warnings(&operator, &["rollback", "shop"]).await, expected);
        fail_twice(&swarm).await;
        assert_eq!(warnings(&operator, &["rollback", "shop"]).await, expected);
        assert_eq!(warnings(&operator, &["rollback", "shop", "--release=1"]).await, passwords);
    }
}

#[tokio::test(start_paused = true)]
async fn an_image_that_only_events_know_can_be_chosen() {
    let (swarm, operator) = enabled().await;
    for tag in ["2", "crash", "late"] {
        set_tag(&swarm, "shop_api", tag);
        pass(120).await;
    }
    let said = run(&operator, &["rollback", "shop"]).await.exit(3);
    run(&operator, &["rollback", "shop", "--to=2", "--dry-run"]).await.exit(0);
    let hint = said.out.split('`').find_map(|text| text.strip_prefix("pinnace ")).unwrap();
    let words: Vec<&str> = hint.split_whitespace().chain(["--ack=not-known-to-run"]).collect();
    run(&operator, &words).await.exit(0);
    assert_eq!(tag(&swarm, "api").await, "2");
}

#[tokio::test(start_paused = true)]
async fn a_replaced_password_returns_only_with_an_acknowledgement() {
    let (swarm, operator) = enabled().await;
    run(&operator, &["set", "shop_api", "--env-add=PASSWORD=current", "--env-add=MODE=1"]).await.exit(0);
    assert_eq!(warnings(&operator, &["rollback", "shop_api"]).await, ["old-password"]);
    let restore = ["rollback", "shop", "--release=1"];
    insta::assert_snapshot!(run(&operator, &restore).await.exit(3).out);
    says(
        &run(&operator, &[&restore[..], &["--without=PASWORD", "--ack"]].concat()).await.exit(1),
        &["restores no setting with that name"],
    );

    for is_removed in [false, true] {
        if is_removed {
            remove(&swarm, "/services/shop_api").await;
            assert_eq!(warnings(&operator, &restore).await, ["old-password"]);
        }
        run(&operator, &[&restore[..], &["--without=api:PASSWORD"]].concat()).await.exit(0);
        assert_eq!(
            specs(&swarm).await["shop_api"]["TaskTemplate"]["ContainerSpec"]["Env"],
            json!(["PASSWORD=current"])
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_replaced_secret_counts_as_a_password() {
    let (swarm, operator) = enabled().await;
    for name in ["key_v1", "key_v2"] {
        let secrets = crate::scripts::revisions::secret(&swarm, name);
        meddle(&swarm, "shop_web", |spec| spec["TaskTemplate"]["ContainerSpec"]["Secrets"] = secrets);
        run(&operator, &["wait", "shop"]).await.exit(0);
    }
    assert_eq!(warnings(&operator, &["rollback", "shop", "--release=2"]).await, ["old-password"]);
    assert_eq!(warnings(&operator, &["rollback", "shop", "--release=2", "--without=secrets"]).await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn another_manager_resumes_a_restore_without_a_part() {
    let (swarm, operator) = enabled().await;
    for name in ["shop_api", "shop_web"] {
        run(&operator, &["set", name, "--env-add=PASSWORD=current", "--env-add=MODE=1"]).await.exit(0);
    }
    run(&killed_at(&swarm, "api"), &["rollback", "shop", "--release=1", "--without=environment.PASSWORD"]).await;
    pass(60).await;
    run(&swarm.at("node-2"), &["resume", "shop#3", "--continue"]).await.exit(0);
    assert_eq!(specs(&swarm).await["shop_web"]["TaskTemplate"]["ContainerSpec"]["Env"], json!(["PASSWORD=current"]));
}

#[tokio::test(start_paused = true)]
async fn a_replaced_password_counts_wherever_it_stands() {
    let arguments = |text: &str| json!(["serve", "--requirepass", text]);
    let label =
        |text: &str| json!({ "com.docker.stack.namespace": "shop", "backup.url": format!("s3://app:{text}@store") });
    let places = [
        (&["TaskTemplate", "ContainerSpec", "Args"][..], arguments as fn(&str) -> Value),
        (&["TaskTemplate", "ContainerSpec", "Labels"], label),
        (&["Labels"], label),
    ];
    for (path, value) in places {
        let (swarm, operator) = enabled().await;
        for password in ["winter", "summer"] {
            meddle(&swarm, "shop_web", |spec| *path.iter().fold(spec, |part, key| &mut part[key]) = value(password));
            run(&operator, &["wait", "shop"]).await.exit(0);
        }
        for rollback in [&["rollback", "shop", "--release=2"][..], &["rollback", "shop_web", "--last-deploy"]] {
            assert_eq!(warnings(&operator, rollback).await, ["old-password"], "{path:?} {rollback:?}");
            let said = run(&operator, rollback).await.exit(3);
            let without = said.out.split(['`', ' ', '\n']).skip_while(|word| !word.starts_with("--without"));
            let without: Vec<&str> = without.take(2).filter(|word| !word.is_empty()).collect();
            assert_eq!(warnings(&operator, &[rollback, &without].concat()).await, [""; 0], "{said:?}");
        }
    }
}
