//! Which parts of a spec a rollback restores, and where the rollback finds their old values.

use super::*;

type Edit = fn(&Swarm, &mut Value);

/// Deploys that break a service, each with the words that a plan uses for the edited part.
const BAD: [(&str, Edit); 8] = [
    ("SIM_BEHAVIOUR", |_, spec| crash(spec)),
    ("PASSWORD", |_, spec| {
        set_variable(spec, "PASSWORD", &format!("new-{MARKER}"));
        crash(spec);
    }),
    ("1.1.0 → 1.0.0", |swarm, spec| {
        container(spec)["Image"] = json!(swarm.image("app:1.1.0").1);
        crash(spec);
    }),
    ("db_pw", |swarm, spec| {
        container(spec)["Secrets"] = secret(swarm, "db_pw");
        crash(spec);
    }),
    ("placement constraints", |_, spec| {
        spec["TaskTemplate"]["Placement"]["Constraints"] = json!(["node.labels.disk==ssd"]);
    }),
    ("restoring placement constraints", |swarm, spec| {
        container(spec)["Image"] = json!(swarm.image("app:1.1.0").1);
        spec["TaskTemplate"]["Placement"]["Constraints"] = json!(["node.labels.disk==ssd"]);
    }),
    ("resources", |_, spec| spec["TaskTemplate"]["Resources"] = json!({"Reservations": {"MemoryBytes": 1_u64 << 44}})),
    ("ports", |_, spec| {
        spec["EndpointSpec"] = json!({"Mode": "vip", "Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 80, "PublishMode": "host"}]});
    }),
];

#[tokio::test(start_paused = true)]
async fn a_failing_service_gets_its_whole_revision_back_and_keeps_its_healthy_tasks() {
    for (words, edit) in BAD {
        // Use more replicas than nodes, so that publishing a host port leaves some tasks unscheduled.
        let swarm = swarm_of(&["web"], 5, ONE_BY_ONE);
        let (good, tasks) = (spec(&swarm, "web").await, healthy(&swarm, "web").await);
        let mut bad = good.clone();
        edit(&swarm, &mut bad);
        meddle(&swarm, "web", |spec| *spec = bad);
        pass(120).await;
        let left = &healthy(&swarm, "web").await & &tasks;
        let operator = swarm.at("node-1");
        let said = roll_back(&operator, &["web"]).await.exit(0);
        assert!(said.out.contains(words) && !said.out.contains(MARKER), "{}", said.out);
        // Docker's own rollback would wait a minute for an unscheduled task.
        let has_no_node = ["placement constraints", "resources", "ports"].contains(&words);
        assert!(!(has_no_node && said.out.contains("Docker's own rollback")), "{}", said.out);
        let mut good = good;
        if words == "placement constraints" {
            // Docker's leader may panic if only the `Placement` goes.
            good["TaskTemplate"]["Placement"] = json!({});
        }
        assert_eq!(spec(&swarm, "web").await, good, "{words}");
        let now = healthy(&swarm, "web").await;
        assert!(now.len() == 5 && now.is_superset(&left) && !left.is_empty(), "{words}: {left:?} {now:?}");
        assert_no_marker(&swarm, &operator).await;
        let again = roll_back(&operator, &["web"]).await.exit(0);
        assert!(again.out.contains("was already a rollback"), "{}", again.out);
        let events = operator.run(&["events"]).await.exit(0).out;
        assert!(!events.contains("docker service rollback"), "{events}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_whose_task_finds_no_node_goes_back_without_the_minute_of_dockers_rollback() {
    let swarm = swarm_of(&["web"], 2, ONE_BY_ONE);
    meddle(&swarm, "web", |spec| BAD[4].1(&swarm, spec));
    pass(60).await;
    let began = tokio::time::Instant::now();
    roll_back(&swarm.at("node-1"), &["web"]).await.exit(0);
    assert!(began.elapsed().as_secs() < 30, "{:?} on the simulated clock", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_task_keeps_the_good_revision_after_a_second_deploy_and_the_replicas_stay() {
    let swarm = swarm_of(&["web"], 4, ONE_BY_ONE);
    let mut good = spec(&swarm, "web").await;
    meddle(&swarm, "web", crash);
    pass(30).await;
    deploy(&swarm, "web", "1.1.0", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(5));
    pass(30).await;
    let left = healthy(&swarm, "web").await;
    let told = roll_back(&swarm.at("node-1"), &["web", "--json"]).await.exit(0).json();
    let step = &told["plan"]["units"][0];
    assert_eq!((&step["kind"], &step["parts"]["found_in"]), (&json!("revision"), &json!("task")));
    good["Mode"]["Replicated"]["Replicas"] = json!(5);
    assert_eq!(spec(&swarm, "web").await, good);
    assert!(!left.is_empty() && healthy(&swarm, "web").await.is_superset(&left));
}

#[tokio::test(start_paused = true)]
async fn without_a_good_task_it_goes_to_the_previous_spec_unless_that_failed() {
    for second in [None, Some("exit:2")] {
        let swarm = swarm_of(&["web"], 1, "");
        let good = spec(&swarm, "web").await;
        deploy(&swarm, "web", "1.1.0", crash);
        pass(120).await;
        if let Some(behaviour) = second {
            meddle(&swarm, "web", |spec| set_variable(spec, "SIM_BEHAVIOUR", behaviour));
            pass(12).await;
        }
        let operator = swarm.at("node-1");
        let said = roll_back(&operator, &["web"]).await.exit(i32::from(second.is_some()));
        if second.is_some() {
            assert!(
                said.out.contains("Docker no longer has the revision that worked") && operator.writes().is_empty(),
                "{}",
                said.out
            );
        } else {
            assert!(said.out.contains("has no record of whether 1.0.0 worked"), "{}", said.out);
            assert_eq!(spec(&swarm, "web").await, good);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_record_proves_the_previous_spec_after_its_tasks_are_gone() {
    let swarm = swarm_of(&["web"], 1, ONE_BY_ONE);
    for value in ["2", "3"] {
        meddle(&swarm, "web", |spec| set_variable(spec, "A", value));
        pass(60).await;
        swarm.at("node-3").run(&["record", "web"]).await.exit(0);
    }
    meddle(&swarm, "web", crash);
    pass(120).await;
    let said = roll_back(&swarm.at("node-1"), &["web", "--verbose"]).await.exit(0);
    assert!(said.out.contains("ran here") && !said.out.contains("not-known-to-run"), "{}", said.out);
    assert_eq!(service(&swarm, "web").await["UpdateStatus"]["State"], "rollback_completed");
    let listed = swarm.at("node-2").run(&["history", "web"]).await.exit(0).out;
    assert_eq!(listed.matches("settings no longer known").count(), 1, "{listed}");
}

#[tokio::test(start_paused = true)]
async fn a_rollout_whose_tasks_run_is_not_undone_by_default() {
    let swarm = swarm_of(&["web"], 3, "UpdateConfig = { Parallelism = 1, Delay = 25000000000 }\n");
    meddle(&swarm, "web", |spec| set_variable(spec, "PASSWORD", "rotated"));
    pass(9).await;
    let operator = swarm.at("node-1");
    let said = roll_back(&operator, &["web"]).await.exit(3);
    assert!(operator.writes().is_empty() && said.out.contains("--last-deploy"), "{}", said.out);
    let said = roll_back(&operator, &["web", "--with", "all"]).await.exit(0);
    assert!(
        !said.out.contains("nothing to do") && spec(&swarm, "web").await.to_string().contains(MARKER),
        "{}",
        said.out
    );
}

#[tokio::test(start_paused = true)]
async fn a_task_that_only_waited_for_its_restart_proves_nothing() {
    let swarm = swarm_of(&["web"], 1, "TaskTemplate.RestartPolicy = { Condition = 'any', Delay = 20000000000 }\n");
    meddle(&swarm, "web", crash);
    pass(130).await;
    meddle(&swarm, "web", |spec| set_variable(spec, "SIM_BEHAVIOUR", "exit:2"));
    for _ in 0..20 {
        pass(5).await;
        let told = swarm.at("node-1").run(&["history", "web", "--json"]).await.exit(0).json();
        assert!(told["revisions"].as_array().unwrap().iter().all(|one| one["result"] != "ran"), "{told:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn tasks_with_other_ports_are_counted_as_restarted() {
    for (is_bad, options, restarts) in
        [(false, ["--with", "ports"], 2), (true, ["--without", "ports"], 2), (true, ["--with", "ports"], 1)]
    {
        let swarm = swarm_of(&["web"], 2, ONE_BY_ONE);
        meddle(&swarm, "web", |spec| {
            spec["EndpointSpec"] =
                json!({"Mode": "vip", "Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 80}]});
            if is_bad {
                crash(spec);
            }
        });
        pass(60).await;
        let before = healthy(&swarm, "web").await;
        let told =
            roll_back(&swarm.at("node-1"), &[&["web", "--ack", "--json"][..], &options].concat()).await.exit(0).json();
        let stayed = (&healthy(&swarm, "web").await & &before).len();
        assert_eq!(
            (&told["plan"]["units"][0]["effect"]["restarts"], stayed),
            (&json!(restarts), 2 - restarts),
            "{options:?}"
        );
        assert_eq!(told["plan"]["findings"].to_string().contains("new-combination"), options[0] == "--without");
    }
}

#[tokio::test(start_paused = true)]
async fn a_crashing_global_service_has_a_task_to_start_on_each_node() {
    let swarm = swarm_of(&["web"], 1, "");
    let global = json!({"Name": "agent", "Mode": {"Global": {}}, "TaskTemplate": spec(&swarm, "web").await["TaskTemplate"],
        "UpdateConfig": {"Parallelism": 0}});
    swarm.sim.with(|world| world.create_service(&global, None).unwrap());
    pass(60).await;
    meddle(&swarm, "agent", crash);
    for _ in 0..6 {
        pass(7).await;
        let plan = swarm.at("node-1").run(&["rollback", "agent", "--dry-run", "--json"]).await.exit(0).json();
        assert_eq!(plan["units"][0]["effect"]["restarts"], 3, "{plan:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_healthy_service_gets_its_image_back_and_keeps_its_new_password() {
    let swarm = swarm_of(&["web"], 2, "");
    deploy(&swarm, "web", "1.1.0", |_| ());
    pass(400).await;
    meddle(&swarm, "web", |spec| set_variable(spec, "PASSWORD", "rotated"));
    pass(60).await;
    let told = roll_back(&swarm.at("node-1"), &["web", "--json"]).await.exit(0).json();
    let parts = &told["plan"]["units"][0]["parts"]["list"];
    assert_eq!((&parts[1]["name"], &parts[1]["taken"]), (&json!("PASSWORD"), &json!(false)));
    let now = container(&mut spec(&swarm, "web").await).to_string();
    assert!(now.contains("app:1.0.0") && now.contains("PASSWORD=rotated"), "{now}");
}

#[tokio::test(start_paused = true)]
async fn parts_of_a_healthy_service_are_offered_and_taken_only_when_named() {
    let swarm = swarm_of(&["web"], 2, "");
    let good = spec(&swarm, "web").await;
    meddle(&swarm, "web", |spec| set_variable(spec, "A", "2"));
    pass(60).await;
    let (operator, edited) = (swarm.at("node-1"), spec(&swarm, "web").await);
    let said = roll_back(&operator, &["web"]).await.exit(3);
    assert!(said.out.contains("`--last-deploy`") && operator.writes().is_empty(), "{}", said.out);
    let said = roll_back(&operator, &["web", "--with", "B"]).await;
    assert!(said.out.contains("choose from: environment.A") && said.code != Some(0), "{said:?}");
    roll_back(&operator, &["web", "--with", "all"]).await.exit(0);
    assert_eq!(spec(&swarm, "web").await, good);
    pass(60).await;
    let change = newest_change(&operator, "web").await.unwrap();
    roll_back(&operator, &["web", "--to", change["id"].as_str().unwrap()]).await.exit(0);
    assert_eq!(spec(&swarm, "web").await, edited);
}

#[tokio::test(start_paused = true)]
async fn a_combination_that_never_ran_needs_an_acknowledgement() {
    let cases: [(&[&str], &str, &[&str]); 3] = [
        (&["--without", "image"], "new-combination", &["app:1.1.0", "A=1"]),
        (&["--without", "A"], "new-combination", &["app:1.0.0", "A=2"]),
        (&["--image-only"], "not rolled back: environment A, SIM_BEHAVIOUR", &["app:1.0.0", "A=2", "SIM_BEHAVIOUR"]),
    ];
    for (options, says, has) in cases {
        let swarm = swarm_of(&["web"], 3, ONE_BY_ONE);
        deploy(&swarm, "web", "1.1.0", |spec| {
            set_variable(spec, "A", "2");
            crash(spec);
        });
        pass(30).await;
        let operator = swarm.at("node-1");
        let said = roll_back(&operator, &[&["web", "--verbose"], options].concat()).await.exit(3);
        assert!(said.out.contains(says), "{}", said.out);
        let said = roll_back(&operator, &[&["web", "--ack"], options].concat()).await;
        let now = container(&mut spec(&swarm, "web").await).to_string();
        assert!(has.iter().all(|part| now.contains(part)) && now.contains(MARKER), "{now}");
        assert_eq!(
            (said.code == Some(0), !now.contains("SIM_BEHAVIOUR")),
            (has.len() == 2, has.len() == 2),
            "{said:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_removed_secret_is_named_and_the_rest_is_offered() {
    let swarm = swarm_of(&["web"], 1, "");
    let (old, new) = (secret(&swarm, "db_pw_v2"), secret(&swarm, "db_pw_v3"));
    meddle(&swarm, "web", |spec| container(spec)["Secrets"] = old);
    pass(400).await;
    meddle(&swarm, "web", |spec| {
        container(spec)["Secrets"] = new;
        crash(spec);
    });
    pass(15).await;
    let operator = swarm.at("node-1");
    let said = roll_back(&operator, &["web", "--dry-run"]).await.exit(0);
    assert!(said.out.contains("db_pw_v3 → v2"), "{}", said.out);
    swarm.sim.with(|world| world.remove_config(ConfigOrSecret::Secrets, "db_pw_v2").unwrap());
    let said = roll_back(&operator, &["web"]).await.exit(3);
    assert!(
        said.out.contains("warning part-missing") && said.out.contains("the secret db_pw_v2 was removed"),
        "{}",
        said.out
    );
    roll_back(&operator, &["web", "--ack"]).await.exit(0);
    let now = container(&mut spec(&swarm, "web").await).to_string();
    assert!(now.contains("db_pw_v3") && !now.contains("SIM_BEHAVIOUR"), "{now}");
}

#[tokio::test(start_paused = true)]
async fn a_return_to_the_mounts_that_worked_goes_ahead_on_the_same_day() {
    let mount = |volume: &str| json!([{"Type": "volume", "Source": volume, "Target": "/var/lib/postgresql/data"}]);
    for (seconds, code) in [(400, 0), (90_000, 3)] {
        let swarm = swarm_of(&["db"], 1, "");
        meddle(&swarm, "db", |spec| container(spec)["Mounts"] = mount("old"));
        pass(400).await;
        meddle(&swarm, "db", |spec| container(spec)["Mounts"] = mount("new"));
        pass(seconds).await;
        let said = roll_back(&swarm.at("node-1"), &["db", "--ack"]).await.exit(code);
        assert_eq!(said.has("warning database-mounts"), code == 3, "{}", said.out);
        assert!(said.has("(new → old)"), "{}", said.out);
    }
}

#[tokio::test(start_paused = true)]
async fn a_revision_that_no_node_accepts_any_more_is_refused() {
    let swarm = swarm_of(&["web"], 1, "TaskTemplate.Placement.Constraints = ['node.hostname==node-3']\n");
    meddle(&swarm, "web", |spec| {
        spec["TaskTemplate"]["Placement"]["Constraints"] = json!(["node.hostname==node-2"]);
        crash(spec);
    });
    pass(15).await;
    crate::scripts::rollouts::node(&swarm, "node-3", "drain");
    pass(1).await;
    let operator = swarm.at("node-1");
    let said = roll_back(&operator, &["web"]).await;
    assert!(said.out.contains("error node-not-ready") && operator.writes().is_empty(), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn every_write_that_drops_the_last_copy_has_a_warning() {
    let swarm = swarm_of(&["web"], 1, "UpdateConfig = { Parallelism = 1, FailureAction = 'continue' }\n");
    meddle(&swarm, "web", crash);
    pass(120).await;
    let (operator, newer) = (swarm.at("node-1"), format!("{HUB}/app:1.2.0"));
    for verb in [&["scale", "web=0"][..], &["scale", "web=2"], &["restart", "web"], &["apply", "web", "--pin", &newer]]
    {
        let said = operator.run(verb).await.exit(3);
        assert!(
            said.out.contains("warning other-edit") && said.out.contains("may no longer have the revision that worked"),
            "{}",
            said.out
        );
    }
    roll_back(&operator, &["web"]).await.exit(0);
}
