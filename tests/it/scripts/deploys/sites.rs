//! Tests of `--verify`, and of errors that new tasks log.

use super::*;

const SITE: &str = "http://10.77.0.11:8080/up";

fn verify() -> String {
    format!("--verify={}?token={MARKER}", SITE.replace("//", &format!("//ci:{MARKER}@")))
}

fn site(tag: &str, variables: &[&str]) -> Value {
    let mut web = app(tag, variables, &json!({ "placement": { "constraints": ["node.hostname==node-1"] } }));
    web["ports"] = json!(["8080:80"]);
    json!({ "web": web, "worker": server(tag, &[]) })
}

fn answering(tag: &str, status: u16) -> Value {
    site(tag, &[&format!("SIM_BEHAVIOUR=answers:{status}")])
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_site_decides_whether_a_deploy_stays() {
    for (before, after, exit, kept, seconds) in [
        (200, 200, 0, "2", 10..25),
        (200, 302, 0, "2", 10..25),
        (200, 500, 1, "1", 10..45),
        (200, 404, 1, "1", 40..75),
        (200, 502, 1, "1", 70..110),
        (200, 0, 1, "1", 70..110),
        (500, 200, 0, "2", 10..25),
        (500, 500, 5, "2", 10..25),
    ] {
        let (swarm, operator) = deployed(&answering("1", before)).await;
        let said = deploy(&operator, &answering("2", after), &[&verify(), "--stuck=60"]).await.exit(exit);
        assert!(seconds.contains(&said.took.as_secs()) && said.has(SITE), "{before} {after} {said:?}");
        assert_eq!([tag(&swarm, "web").await, tag(&swarm, "worker").await], [kept; 2]);
        assert_no_marker(&swarm, &operator).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_outage_is_not_waited_out_once_the_servers_have_passed_their_health_checks() {
    let checked = |tag, status| {
        let mut web = answering(tag, status)["web"].clone();
        web["healthcheck"] = json!({ "test": "true", "interval": "1s" });
        json!({ "web": web })
    };
    let (swarm, operator) = deployed(&checked("1", 200)).await;
    let said = deploy(&operator, &checked("2", 503), &[&verify()]).await.exit(1);
    says(&said, &["status 503, after 30 s"]);
    assert_eq!(tag(&swarm, "web").await, "1");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_site_is_asked_also_if_nothing_changes_or_all_is_new() {
    let operator = swarm(&[], "").at("node-1");
    for _ in 0..2 {
        let said = deploy(&operator, &answering("1", 403), &[&verify(), "--json"]).await.exit(5);
        assert_eq!(
            (&said.json()["outcome"], &said.json()["failures"][0]["service"]),
            (&json!("needs-attention"), &json!(SITE))
        );
    }
    deploy(&operator, &answering("1", 403), &[&verify(), "--dry-run", "--exit-code"]).await.exit(0);
    deploy(&operator, &answering("1", 200), &[&verify()]).await.exit(0);
    says(&deploy(&operator, &answering("1", 200), &[&verify()]).await.exit(0), &["nothing to do"]);
    says(&deploy(&operator, &answering("1", 200), &[&format!("--verify={MARKER}")]).await.exit(2), &["`https://`"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_redirect_is_followed_on_its_host_and_is_no_proof_otherwise() {
    let away = "https://login.example/start";
    for (location, status, exit, words) in [
        ("/home", 200, 0, "status 200 at http://10.77.0.11:8080/home"),
        ("/home", 500, 1, "status 500 at http://10.77.0.11:8080/home"),
        ("/up", 200, 1, "a redirect loop"),
        (&format!("{away}?state=secret"), 500, 0, &format!("not verified: a redirect to {away}")),
    ] {
        let file = site("2", &[&format!("SIM_BEHAVIOUR=answers:{status}"), &format!("SIM_REDIRECT=/up {location}")]);
        let (_swarm, operator) = deployed(&answering("1", 200)).await;
        let said = deploy(&operator, &file, &[&verify()]).await.exit(exit);
        assert!(said.has(words) && !said.has("state=secret"), "{said:?}");

        let (swarm, operator) = deployed(&answering("1", 200)).await;
        docker_deploy(&swarm, &file).await;
        let verified =
            run(&operator, &["wait", "shop", &verify(), "--json"]).await.exit(exit).json()["verified"].take();
        assert_eq!(verified[0]["passed"], words.starts_with("status 200"), "{verified}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_timeout_also_ends_the_wait_for_old_tasks() {
    let file = |tag, behaviour: &str| {
        let mut file = site(tag, &[&format!("SIM_BEHAVIOUR={behaviour}")]);
        file["web"]["stop_grace_period"] = json!("110s");
        file["web"]["deploy"]["update_config"] = json!({ "order": "start-first" });
        file
    };
    let (swarm, operator) = deployed(&file("1", "stubborn")).await;
    docker_deploy(&swarm, &file("2", "run")).await;
    let said = run(&operator, &["wait", "shop", &verify(), "--timeout=40"]).await.exit(1);
    assert!(said.took.as_secs() < 45 && said.has("timed out"), "{said:?}");

    let (_swarm, operator) = deployed(&file("1", "stubborn")).await;
    says(&deploy(&operator, &file("2", "run"), &[&verify(), "--timeout=40"]).await.exit(1), &["timed out"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_site_is_asked_only_once_the_old_tasks_are_gone() {
    let file = |tag, behaviour: &str| {
        let mut file = site(tag, &[&format!("SIM_BEHAVIOUR={behaviour}")]);
        file["web"]["stop_grace_period"] = json!("50s");
        file["web"]["deploy"]["update_config"] = json!({ "order": "start-first" });
        file
    };
    let (_swarm, operator) = deployed(&file("1", "stubborn")).await;
    let said = deploy(&operator, &file("2", "answers:500"), &[&verify()]).await.exit(1);
    assert!(said.took.as_secs() > 50, "{said:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_takeover_verifies_only_with_the_flag() {
    for (options, exit) in [(&[verify()][..], 1), (&[], 0)] {
        let (swarm, _) = deployed(&answering("1", 200)).await;
        let file = answering("2", 500);
        assert_eq!(deploy(&killed_at(&swarm, "web"), &file, &[&verify()]).await.code, None);
        let options: Vec<&str> = options.iter().map(String::as_str).collect();
        let said = deploy(&swarm.at("node-2"), &file, &options).await.exit(exit);
        assert_eq!(said.has("not verified"), exit == 0, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn wait_asks_afterwards_and_goes_back_only_if_told_to() {
    for (status, option, exit, kept) in
        [(200, "--rollback", 0, "2"), (500, "--json", 1, "2"), (500, "--rollback", 1, "1")]
    {
        let (swarm, operator) = deployed(&answering("1", 200)).await;
        pass(700).await;
        docker_deploy(&swarm, &answering("2", status)).await;
        says(&run(&operator, &["wait", "shop", &verify(), option]).await.exit(exit), &[SITE]);
        assert_eq!([tag(&swarm, "web").await, tag(&swarm, "worker").await], [kept; 2]);
    }
    // The last deploy ended long ago, so `wait` has nothing to roll back.
    let (swarm, operator) = deployed(&answering("1", 200)).await;
    deploy(&operator, &answering("2", 500), &[]).await.exit(0);
    pass(700).await;
    run(&operator, &["wait", "shop", &verify(), "--rollback"]).await.exit(1);
    assert_eq!(tag(&swarm, "web").await, "2");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_summary_has_an_error_that_only_the_new_tasks_log() {
    let logging = |tag, line: &str| site(tag, &[&format!("SIM_LOGS={line}"), &format!("DB_PASSWORD={MARKER}")]);
    let (_swarm, operator) = deployed(&logging("1", "ERROR mail 17 bounced")).await;
    assert!(!deploy(&operator, &logging("2", "ERROR mail 18 bounced"), &[]).await.exit(0).has("logged this error"));
    let said = deploy(&operator, &logging("3", &format!("ERROR no column total for {MARKER}")), &[]).await.exit(5);
    says(&said, &["shop_web: the new tasks logged this error", "the old ones did not: no column total"]);

    let said = deploy(&operator, &logging("500", "ERROR no template"), &[&verify(), "--json"]).await.exit(1);
    assert_eq!(said.json()["new_errors"][0]["text"], "no template");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_deploy_is_not_green_over_errors_that_came_with_it() {
    let (good, bad) = ("SIM_LOGS=GET / 200", "SIM_LOGS=GET / 500");
    for (variables, flags, exit, kept) in [
        (&[bad][..], &[][..], 1, "1"),
        (&[bad], &["--on-errors=fail"], 5, "2"),
        (&[bad], &["--on-errors=report"], 0, "2"),
        (&[bad], &["--on-errors=roll-back"], 1, "1"),
        (&[bad, "SIM_LOGS_LATER=4 GET / 200"], &[], 0, "2"),
        (&[bad, "SIM_LOGS_LATER=12 GET / 200"], &["--on-errors=roll-back"], 0, "2"),
    ] {
        let (swarm, operator) = deployed(&site("1", &[good])).await;
        let said = deploy(&operator, &site("2", variables), flags).await.exit(exit);
        assert_eq!(said.has("GET / 500"), variables.len() == 1, "{said:?}");
        assert_eq!([tag(&swarm, "web").await, tag(&swarm, "worker").await], [kept; 2]);
        if exit == 5 {
            says(&said, &["has been logging errors since", "`pinnace rollback shop#2"]);
            says(
                &deploy(&operator, &site("2", variables), flags).await.exit(5),
                &["has been failing since an earlier deploy"],
            );
            operator.run(&["rollback", "shop#2"]).await.exit(0);
            assert_eq!(tag(&swarm, "web").await, "1");
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_deploy_waits_for_more_if_its_watch_ends_with_an_error() {
    let (_swarm, operator) = deployed(&site("1", &["SIM_LOGS=job 1 done"])).await;
    tokio::time::sleep(std::time::Duration::from_secs(600)).await;
    let said = deploy(&operator, &site("2", &["SIM_LOGS_LATER=9 KeyError: 'tax'"]), &[]).await.exit(5);
    says(&said, &["KeyError: 'tax'"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_probe_sends_the_host_that_it_names() {
    let file = |tag, host: &str| {
        let labels = json!({ "labels": { "pinnace.probe": format!("http://{host}:8000/up") } });
        json!({ "web": app(tag, &["SIM_HOST=shop.example"], &labels) })
    };
    let (_swarm, operator) = deployed(&file("1", "shop.example")).await;
    says(&deploy(&operator, &file("2", ""), &[]).await.exit(1), &["status 400"]);
    says(
        &deploy(&operator, &file("2", "shop.example"), &[]).await.exit(0),
        &["probe http://shop.example:8000/up passed"],
    );

    // The probe jobs use a digest, because a node skips the pull if it already has the digest.
    let jobs: Vec<Call> = operator
        .writes()
        .into_iter()
        .filter(|call| call.path.ends_with("/services/create") && call.body.contains("pinnace.job"))
        .collect();
    assert!(!jobs.is_empty() && jobs.iter().all(|job| job.body.contains("/app:1@sha256:")), "{jobs:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_rollback_after_two_deploys_with_errors_reaches_what_worked() {
    let (swarm, operator) = deployed(&site("1", &["SIM_LOGS=job 1 done"])).await;
    for (tag, error) in [("2", "KeyError: 'tax'"), ("3", "TypeError: no number")] {
        deploy(&operator, &site(tag, &[&format!("SIM_LOGS={error}")]), &[]).await.exit(5);
        pass(30).await;
    }
    let view = run(&operator, &["why", "shop_web", "--json"]).await.json();
    let advice = view["services"][0]["next"]["command"].as_str().unwrap();
    let words: Vec<&str> = advice.split(' ').skip(1).take_while(|word| *word != "--context").collect();
    let said = run(&operator, &words).await.exit(0);
    assert_eq!(tag(&swarm, "web").await, "1", "{said:#?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_empty_page_is_no_proof_where_there_was_one_with_content() {
    let (swarm, operator) = deployed(&answering("1", 200)).await;
    let said = deploy(&operator, &site("2", &["SIM_EMPTY=1"]), &[&verify()]).await.exit(1);
    says(&said, &["an empty page"]);
    assert_eq!(tag(&swarm, "web").await, "1");

    deploy(&operator, &site("2", &["SIM_EMPTY=1"]), &[]).await.exit(0);
    deploy(&operator, &site("3", &["SIM_EMPTY=1"]), &[&verify()]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_site_is_asked_once_a_proxy_can_have_read_new_labels() {
    let routed = |rule: &str| {
        let mut file = answering("1", 200);
        file["web"]["deploy"]["labels"] = json!({ "traefik.http.routers.web.rule": rule });
        file
    };
    let (swarm, operator) = deployed(&routed("a")).await;
    let said = deploy(&operator, &routed("b"), &[&verify()]).await.exit(0);
    assert!((22..30).contains(&said.took.as_secs()), "{said:?}");

    docker_deploy(&swarm, &routed("c")).await;
    let said = run(&operator, &["wait", "shop", &verify()]).await.exit(0);
    assert!((20..30).contains(&said.took.as_secs()), "{said:?}");
}
