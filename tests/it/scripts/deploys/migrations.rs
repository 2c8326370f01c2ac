//! Tests of jobs and periodic services in a deploy.

use super::*;
use crate::support::sample;

fn release(tag: &str, migrate: &Value) -> Value {
    json!({ "migrate": migrate, "api": server(tag, &[]) })
}

/// Returns two builders for the same job: one uses a job mode, and the other uses a label.
fn both_kinds() -> [fn(&str, u64, u8) -> Value; 2] {
    [job, |tag, seconds, exit| {
        let mut job = job(tag, seconds, exit);
        job["deploy"]["mode"] = json!("replicated");
        job["deploy"]["labels"] = json!({ "pinnace.workload": "job" });
        job
    }]
}

fn cron(tag: &str) -> Value {
    let deploy = json!({ "replicas": 0, "restart_policy": { "condition": "none" }, "labels": { "swarm.cronjob.enable": "true" } });
    app(tag, &["SIM_BEHAVIOUR=exit-after:300:0"], &deploy)
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_log_of_a_release_has_the_order_the_waits_and_what_runs() {
    let stack = |tag: &str| {
        let mut file = json!({
            "db": database(tag, 0), "migrate": job(tag, 40, 0), "api": server(tag, &["DB=db:1"]), "smoke": job(tag, 1, 0),
            "proxy": server("1", &["UPSTREAM=api:80"]), "nightly": cron(tag),
        });
        file["migrate"]["environment"].as_array_mut().unwrap().extend([json!("DB=db:1"), json!("SITE=api:80")]);
        file["smoke"]["depends_on"] = json!(["api"]);
        file
    };
    let (_swarm, operator) = deployed(&stack("1")).await;
    let said = deploy(&operator, &stack("2"), &["--stuck=30"]).await.exit(0);
    let mut timed = Vec::new();
    let mut lines = Vec::new();
    for line in said.out.lines().filter(|line| !line.contains(" started by ")) {
        let time = line
            .get(..8)
            .and_then(|clock| clock.split(':').try_fold(0, |sum, part| Some(60 * sum + part.parse::<u32>().ok()?)));
        timed.extend(time.map(|time| (time, line)));
        lines.push(if time.is_some() { &line[10..] } else { line });
    }
    // Each wait is printed only once, so any gap of more than 15 s must follow a line that announces a wait.
    let names_wait = |line: &str| line.contains("waiting") || line.contains("watching");
    let is_explained = |pair: &[(u32, &str)]| pair[1].0 - pair[0].0 <= 15 || names_wait(pair[0].1);
    assert!(timed.len() > 10 && timed.windows(2).all(is_explained), "{}", said.out);
    insta::assert_snapshot!(lines.join("\n"));
    assert_eq!(said.err, "");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_failed_job_touches_no_server_and_is_tried_again() {
    for job in both_kinds() {
        let (swarm, operator) = deployed(&release("1", &job("1", 1, 0))).await;
        for policy in ["roll-back-all", "continue"] {
            let said = deploy(&operator, &release("2", &job("2", 30, 1)), &["--on-failure", policy]).await.exit(1);
            let has_job_mode = job("1", 1, 0)["deploy"]["mode"] == "replicated-job";
            says(&said, &[if has_job_mode { "again after each leader election" } else { "Docker does not retry it" }]);
        }
        assert_eq!(runs(&swarm, "migrate").await, "1 complete, 2 failed, 2 failed");
        assert_eq!(runs(&swarm, "api").await, "1 running");
        // A job may run for much longer than the stuck timeout.
        deploy(&operator, &release("2", &job("2", 75, 0)), &["--stuck=10"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn retries_get_the_stuck_time_and_a_fix_replaces_them() {
    for job in both_kinds() {
        let retried = |tag, exit| {
            let mut job = job(tag, 3, exit);
            job["deploy"]["restart_policy"]["condition"] = json!("on-failure");
            release(tag, &job)
        };
        let (swarm, operator) = deployed(&retried("1", 0)).await;
        for _ in 0..2 {
            let said = deploy(&operator, &retried("2", 1), &["--stuck", "40"]).await.exit(1);
            assert!(
                (40..65).contains(&said.took.as_secs()) && said.out.ends_with("Docker keeps retrying it\n"),
                "{said:?}"
            );
        }
        assert_eq!(tag(&swarm, "api").await, "1");
        deploy(&operator, &retried("3", 0), &[]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn no_rollback_runs_the_old_job_unless_it_is_named() {
    for job in both_kinds() {
        let (swarm, operator) = deployed(&release("1", &job("1", 1, 0))).await;
        says(
            &deploy(&operator, &release("late", &job("2", 1, 0)), &[]).await.exit(1),
            &["shop_api runs app:1", "its effects are not rolled back"],
        );
        deploy(&operator, &release("3", &job("3", 1, 0)), &[]).await.exit(0);
        run(&operator, &["rollback", "shop", "--to", "shop#3"]).await.exit(0);
        let pins = [format!("--pin=migrate={HUB}/app:500"), format!("--pin=api={HUB}/app:crash")];
        run(&operator, &["apply", "shop", &pins[0], &pins[1], "--order", "migrate", "--ack"]).await.exit(1);
        assert_eq!(tag(&swarm, "api").await, "1");
        assert_eq!(runs(&swarm, "migrate").await, "1 complete, 2 complete, 3 complete, 500 complete");
        run(&operator, &["rollback", "shop_migrate", "--ack"]).await.exit(0);
        assert_eq!(tag(&swarm, "migrate").await, "3");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_reverted_commit_deploys_without_its_job() {
    for job in both_kinds() {
        let (swarm, operator) = deployed(&release("1", &job("1", 1, 0))).await;
        // Run the job often enough for Docker to forget the first run.
        for seconds in 1..7 {
            deploy(&operator, &release("2", &job("2", seconds, 0)), &[]).await.exit(0);
        }
        says(&deploy(&operator, &release("1", &job("1", 1, 0)), &[]).await.exit(0), &["migrate: left out"]);
        assert_eq!([tag(&swarm, "api").await, tag(&swarm, "migrate").await], ["1", "2"]);
        says(
            &deploy(&operator, &release("3", &job("3", 1, 1)), &["--skip", "migrat"]).await.exit(2),
            &["did you mean `migrate`"],
        );
        let said = deploy(&operator, &release("3", &job("3", 1, 1)), &["--skip", "migrate"]).await.exit(0);
        says(&said, &["shop_migrate has app:2"]);
        assert_eq!([tag(&swarm, "api").await, tag(&swarm, "migrate").await], ["3", "2"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_running_job_outlasts_a_timeout_and_whatever_is_deployed_next() {
    let next_files = [
        ("2", "2", 100, "1 complete, 2 complete"),
        ("3", "2", 100, "1 complete, 2 complete"),
        ("3", "3", 1, "1 complete, 2 complete, 3 complete"),
        ("1", "1", 1, "1 complete, 2 complete"),
    ];
    for ((server_tag, job_tag, seconds, expected), job) in sample::in_turns(next_files, &both_kinds()) {
        let next = release(server_tag, &job(job_tag, seconds, 0));
        let (swarm, operator) = deployed(&release("1", &job("1", 1, 0))).await;
        let said =
            deploy(&operator, &release("2", &job("2", 100, 0)), &["--timeout", "30", "--stuck", "2"]).await.exit(5);
        assert!(said.out.ends_with("is still running\n") && said.took.as_secs() >= 30, "{said:?}");
        deploy(&swarm.at("node-2"), &next, &["--timeout", "30"]).await.exit(5);
        assert_eq!(tag(&swarm, "api").await, "1");
        deploy(&swarm.at("node-2"), &next, &[]).await.exit(0);
        assert_eq!(runs(&swarm, "migrate").await, expected);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_database_does_not_go_back_under_a_running_job() {
    let stack = |tag, exit| {
        let mut file = json!({ "db": database(tag, 0), "long": job(tag, 90, 0), "short": job(tag, 1, exit) });
        file["long"]["depends_on"] = json!(["db"]);
        file["short"]["depends_on"] = json!(["db"]);
        file
    };
    let (_swarm, operator) = deployed(&stack("1", 0)).await;
    let said = deploy(&operator, &stack("2", 1), &[]).await.exit(1);
    assert!(said.out.find("shop_long: completed").unwrap() < said.out.find("shop_db: rolling").unwrap());
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_periodic_service_comes_last_and_its_ticks_change_nothing() {
    let stack = |api, tag| json!({ "api": server(api, &[]), "nightly": cron(tag) });
    let (swarm, operator) = deployed(&stack("1", "1")).await;
    let tick = |count: u64| {
        meddle(&swarm, "shop_nightly", |spec| {
            spec["Mode"]["Replicated"]["Replicas"] = json!(1);
            spec["TaskTemplate"]["ForceUpdate"] = json!(count);
        });
    };
    deploy(&operator, &stack("crash", "2"), &[]).await.exit(1);
    assert_eq!(tag(&swarm, "nightly").await, "1");
    let file = stack("2", "2");
    let during = async {
        while tag(&swarm, "api").await != "2" {
            pass(1).await;
        }
        tick(1);
    };
    tokio::join!(deploy(&operator, &file, &[]), during).0.exit(0);
    pass(20).await;
    assert_eq!([tag(&swarm, "nightly").await, runs(&swarm, "nightly").await], ["2", ""]);
    tick(2);
    pass(20).await;
    says(&deploy(&operator, &file, &[]).await.exit(0), &["nothing to do"]);
    says(&deploy(&operator, &stack("2", "3"), &[]).await.exit(0), &["stops the current run"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_job_with_one_attempt_does_not_meet_a_database_that_is_still_starting() {
    let stack = |tag, start| {
        let mut migrate = job(tag, 5, 0);
        migrate["environment"].as_array_mut().unwrap().push(json!("SIM_USES=db:1"));
        json!({ "db": database(tag, start), "migrate": migrate })
    };
    let (swarm, operator) = deployed(&stack("1", 0)).await;
    deploy(&operator, &stack("2", 60), &[]).await.exit(0);
    assert_eq!(runs(&swarm, "migrate").await, "1 complete, 2 complete");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_service_with_a_long_restart_delay_is_not_waited_for() {
    let file = json!({ "report": app("crash", &[], &json!({ "restart_policy": { "delay": "1h" } })) });
    says(&deploy(&swarm(&[], "").at("node-1"), &file, &[]).await.exit(0), &["periodic", "this starts a run"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_periodic_service_that_has_not_run_does_not_stop_a_revert() {
    let file = |tag: &str| {
        let mut nightly = cron("1");
        nightly["image"] = json!(format!("{HUB}/tool:{tag}"));
        json!({ "nightly": nightly })
    };
    let tags = ["1.0.0", "1.1.0", "1.2.0", "1.3.0"];
    let images: Vec<String> = tags.iter().map(|tag| format!("[[image]]\nref = '{HUB}/tool:{tag}'\n")).collect();
    let operator = Swarm::of(&format!("network = ['net']\n{}{}", nodes_and_registry(3), images.concat())).at("node-1");
    for tag in &tags[1..] {
        deploy(&operator, &file(tag), &[]).await.exit(0);
    }
    says(&deploy(&operator, &file("1.0.0"), &[]).await.exit(3), &["--ack=downgrade:nightly"]);
    deploy(&operator, &file("1.1.0"), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_leader_reruns_only_a_failed_job_with_a_job_mode() {
    for (job, expected) in both_kinds().into_iter().zip(["1 failed, 1 failed", "1 failed"]) {
        let swarm = swarm(&[], "");
        deploy(&swarm.at("node-1"), &json!({ "migrate": job("1", 1, 1) }), &[]).await.exit(1);
        swarm.sim.with(|world| world.elect("node-2")).unwrap();
        pass(60).await;
        assert_eq!(runs(&swarm, "migrate").await, expected);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_job_that_docker_keeps_repeating_needs_attention_until_it_has_no_job_mode() {
    let [with_mode, without] = both_kinds();
    let (swarm, operator) = deployed(&release("1", &with_mode("1", 4, 0))).await;
    for node in ["node-2", "node-1"] {
        swarm.sim.with(|world| world.elect(node)).unwrap();
    }
    // The second deploy repeats the first. The third shows that the repeated job does not block a new release.
    for tag in ["2", "2", "3"] {
        let said = deploy(&operator, &release(tag, &with_mode(tag, 4, 0)), &[]).await.exit(5);
        says(&said, &["times instead of 1", "becomes the leader a second time", "`docker service rm shop_migrate`"]);
        assert_eq!(super::tag(&swarm, "api").await, tag);
    }
    says(&run(&operator, &["status", "shop"]).await.exit(1), &["keeps starting it"]);
    says(
        &run(&operator, &["why", "shop_migrate"]).await.exit(1),
        &["becomes the leader a second time", "docker service rm"],
    );
    says(&run(&operator, &["wait", "shop", "--rollback"]).await.exit(5), &["keeps repeating"]);

    swarm.sim.with(|world| world.remove_service("shop_migrate")).unwrap();
    deploy(&operator, &release("3", &without("3", 4, 0)), &[]).await.exit(0);
    pass(60).await;
    assert_eq!(runs(&swarm, "migrate").await, "3 complete");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_global_job_that_ran_twice_is_waited_for_and_named() {
    let swarm = swarm(&[], "");
    for node in ["node-2", "node-1"] {
        swarm.sim.with(|world| world.elect(node)).unwrap();
    }
    let mut everywhere = job("1", 4, 0);
    everywhere["deploy"]["mode"] = json!("global-job");
    says(&deploy(&swarm.at("node-1"), &json!({ "tune": everywhere }), &[]).await.exit(0), &["6 times instead of 3"]);
    assert_eq!(runs(&swarm, "tune").await, ["1 complete"; 6].join(", "));
}
