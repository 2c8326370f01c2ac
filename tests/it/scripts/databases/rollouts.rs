//! Tests of updating, restarting, rolling back and draining the members of a Patroni cluster.

use super::*;
use crate::support::sample;

const ALL: [Reach; 3] = [Reach::Port, Reach::Exec, Reach::Job];

#[tokio::test(start_paused = true)]
async fn a_good_build_reaches_the_primary_last_with_one_switchover() {
    for kind in KINDS {
        for (reach, first) in sample::pairs(ALL, [1, 2, 3], 4) {
            let swarm = kind.stack(reach).led_by(first);
            let operator = swarm.at("node-1");
            let said = pin(&operator, "apply", "2", &["--settle", "600"]).await.exit(0);
            says(&said, "each member must catch up before the next restarts (the primary last)");
            assert_eq!(
                (tags(&swarm), harm(&swarm), jobs(&swarm).await),
                (vec!["2".to_owned(); 3], (1, 0), 0),
                "{said:?}"
            );
            assert_eq!(updated(&operator)[2], MEMBERS[first - 1], "{reach:?}");
            assert!(said.took < Duration::from_secs(600), "a passed gate replaces the settle time");

            let (operator, last) = (swarm.at("node-1"), primary(&swarm));
            operator.run(&["restart", "db", "--ack"]).await.exit(0);
            assert_eq!(
                (updated(&operator).iter().rfind(|name| *name != "db_web"), harm(&swarm)),
                (Some(&last), (2, 0))
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_bad_build_touches_one_replica_whatever_the_options() {
    for kind in KINDS {
        let options: [&[&str]; 6] = [
            &[],
            &["--on-failure", "continue"],
            &["--on-failure", "roll-back-unit"],
            &["--order", "db_pg-1,db_pg-2"],
            &["--partial", "--settle", "0"],
            &["--allow", "cluster-not-whole"],
        ];
        for ((nth, options), tag) in
            sample::pairs(options.into_iter().enumerate(), ["no-stream", "no-start", "no-server"], 3)
        {
            let swarm = kind.stack(ALL[nth % 3]).led_by(1);
            let operator = swarm.at("node-1");
            let said = pin(&operator, "apply", tag, &[options, &["--ack"]].concat()).await.exit(1);
            assert_eq!(updated(&operator), ["db_pg-2", "db_pg-2"], "{said:?}");
            assert_eq!(
                (tags(&swarm), harm(&swarm), jobs(&swarm).await),
                (vec!["1".to_owned(); 3], (0, 0), 0),
                "{said:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn going_on_after_a_failed_gate_never_reaches_the_primary() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Exec).led_by(1);
        let operator = swarm.at("node-1");
        let file = operator.home().join("db.plan").display().to_string();
        pin(&swarm.at("node-1"), "plan", "no-stream", &["--out", &file]).await;
        let killed = swarm.behind("node-1", |call, when| {
            if call.what().contains(" f-- ") && when == When::After { Act::Kill } else { Act::Pass }
        });
        assert_eq!(killed.run(&["apply", &file]).await.code, None);
        let said = resume(&operator, "db", &["--continue", "--ack", "--on-failure", "continue"]).await.exit(1);
        says(&said, "failed before the interruption");
        assert!(tags(&swarm).iter().all(|tag| tag == "1") && harm(&swarm) == (0, 0), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn roles_are_read_again_before_each_step() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Exec).led_by(1);
        let moved = swarm.clone();
        // The plan updates pg-3 second, but pg-3 becomes the primary while pg-2 is being updated.
        let is_first = std::sync::atomic::AtomicBool::new(true);
        let operator = swarm.behind("node-1", move |call, when| {
            if call.service().is_some()
                && when == When::After
                && is_first.swap(false, std::sync::atomic::Ordering::SeqCst)
            {
                moved.sim.with(|world| world.appoint_primary("db_pg-3"));
            }
            Act::Pass
        });
        pin(&operator, "apply", "2", &[]).await.exit(0);
        assert_eq!(
            (updated(&operator), harm(&swarm)),
            (["db_pg-2", "db_pg-1", "db_pg-3"].map(String::from).to_vec(), (1, 0))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_code_of_the_finding_restarts_a_primary_without_replicas() {
    for kind in KINDS {
        for reach in ALL.into_iter().take(sample::amount(1, ALL.len())) {
            let swarm = kind.stack(reach).led_by(1);
            deploy(&swarm, 2, "no-stream").await;
            let operator = swarm.at("node-1");
            let only = format!("--pin=db_pg-1={HUB}/patroni:2");
            says(&operator.run(&["apply", "db", &only, "--ack"]).await.exit(1), "the cluster is degraded");

            deploy(&swarm, 3, "no-stream").await;
            for more in [&[][..], &["--partial", "--on-failure", "continue"], &["--allow", "cluster-not-whole"]] {
                says(
                    &operator.run(&[&["apply", "db", &only, "--ack"], more].concat()).await.exit(1),
                    "no replica is streaming",
                );
            }
            says(&operator.run(&["restart", "db_pg-1", "--ack"]).await.exit(1), "no replica is streaming");
            assert!(updated(&operator).is_empty(), "{reach:?}");

            operator.run(&["apply", "db", &only, "--ack", "--allow", "no-replica-streams"]).await;
            assert_eq!((updated(&operator)[0].as_str(), harm(&swarm)), ("db_pg-1", (1, 1)), "as the finding said");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_mends_the_broken_members_first() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Exec).led_by(1);
        pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
        swarm.sim.with(|world| world.appoint_primary("db_pg-1"));
        // The replica pg-3 breaks after the change, and recovers as soon as a member is updated.
        swarm.sim.with(|world| world.patroni("db").diverged.extend(["db_pg-3".to_owned()]));
        let mending = swarm.clone();
        let operator = swarm.behind("node-1", move |call, _| {
            call.service().into_iter().for_each(|_| mending.sim.with(|world| world.patroni("db").diverged.clear()));
            Act::Pass
        });
        operator.run(&["rollback", "db", "--ack", "--all-at-once"]).await.exit(0);
        assert_eq!(updated(&operator), ["db_pg-3", "db_pg-2", "db_pg-1"]);
        assert_eq!((tags(&swarm), harm(&swarm)), (vec!["1".to_owned(); 3], (2, 0)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_stops_at_a_member_that_has_diverged() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Exec).led_by(1);
        pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
        swarm.sim.with(|world| world.patroni("db").diverged.insert("db_pg-1".to_owned()));
        let operator = swarm.at("node-1");
        let said = operator.run(&["rollback", "db", "--ack"]).await;
        says(&said, "the replica has diverged");
        says(&said, "patronictl reinit db db_pg-1");
        assert_eq!((said.code != Some(0), updated(&operator)), (true, vec!["db_pg-1".to_owned()]), "{said:?}");

        swarm.sim.with(|world| world.patroni("db").diverged.clear());
        resume(&operator, "db", &["--continue"]).await;
        assert_eq!((tags(&swarm), harm(&swarm)), (vec!["1".to_owned(); 3], (2, 0)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_another_client_broke_is_rolled_back() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Port).led_by(1);
        deploy(&swarm, 2, "no-stream").await;
        let operator = swarm.at("node-1");
        operator.run(&["rollback", "db", "--ack"]).await.exit(0);
        assert_eq!((updated(&operator), tags(&swarm)), (vec!["db_pg-2".to_owned()], vec!["1".to_owned(); 3]));
    }
}

/// Gives all members an image whose database server does not start. The primary `db_pg-2` goes last, and accepts writes
/// until then.
async fn without_any_server(kind: Kind, reach: Reach) -> Swarm {
    let swarm = kind.stack(reach).led_by(2);
    for member in [1, 3, 2] {
        deploy(&swarm, member, "no-server").await;
    }
    swarm
}

#[tokio::test(start_paused = true)]
async fn the_former_primary_comes_back_first() {
    for (kind, reach) in sample::pairs(KINDS, ALL, 4) {
        let swarm = without_any_server(kind, reach).await;
        let operator = swarm.at("node-1");
        let status = operator.run(&["status", "db", "--json"]).await.exit(1).json();
        let next = status["services"][0]["next"]["command"].as_str().unwrap().to_owned();
        assert!(next.starts_with("pinnace rollback ") && next.ends_with("/db"), "{next}");
        let said = operator.run(&["rollback", "db", "--ack"]).await.exit(0);
        assert_eq!((updated(&operator)[0].as_str(), harm(&swarm)), ("db_pg-2", (0, 0)), "{said:?}");
        assert_eq!(tags(&swarm), ["1"; 3]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_replica_does_not_come_back_before_the_former_primary() {
    for kind in KINDS {
        let swarm = without_any_server(kind, Reach::Exec).await;
        let operator = swarm.at("node-1");
        let alone = operator.run(&["apply", "db", &format!("--pin=db_pg-1={HUB}/patroni:2")]).await.exit(3);
        says(&alone, "pg-2 was the last primary, and is not in this plan");
        operator.run(&["rollback", "db_pg-1", "--ack"]).await.exit(0);
        assert_eq!((updated(&operator), harm(&swarm)), (["db_pg-2", "db_pg-1"].map(String::from).to_vec(), (0, 0)));
    }
}

#[tokio::test(start_paused = true)]
async fn one_pin_serves_all_members() {
    for (kind, name) in sample::pairs(KINDS, ["", ".="], 1) {
        let pin = format!("{name}{HUB}/patroni:2");
        let swarm = kind.stack(Reach::Exec).led_by(1);
        let operator = swarm.at("node-1");
        operator.run(&["apply", "db", "--pin", &pin]).await.exit(0);
        assert_eq!((tags(&swarm), updated(&operator).len()), (vec!["2".to_owned(); 3], 3));
    }
    let operator = stack(Reach::Exec).led_by(1).at("node-1");
    says(
        &operator.run(&["plan", "db", "--pin", &format!("{HUB}/app:2")]).await.exit(2),
        "has its own image, so name a service",
    );
}

#[tokio::test(start_paused = true)]
async fn a_paused_cluster_is_not_touched() {
    for kind in KINDS {
        for reach in ALL {
            let swarm = kind.stack(reach).led_by(1);
            swarm.sim.with(|world| world.patroni("db").is_paused = true);
            let operator = swarm.at("node-1");
            let said = pin(&operator, "apply", "2", &["--ack"]).await.exit(1);
            says(&said, "error patroni-paused");
            assert!(updated(&operator).is_empty());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_candidate_may_lead() {
    for kind in KINDS {
        let swarm = Stack { variables: ["", "SIM_NOFAILOVER=1", ""], kind, ..Stack::default() }.led_by(1);
        pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
        assert_eq!((primary(&swarm).as_str(), harm(&swarm)), ("db_pg-3", (1, 0)));

        let swarm = kind.stack(Reach::Exec).led_by(2);
        swarm.sim.with(|world| world.patroni("db").is_synchronous = true);
        let said = pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
        says(&said, "sync replica");
        assert_eq!(harm(&swarm), (1, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_primary_without_a_successor_warns_that_writes_stop() {
    let nofailover = Stack { variables: ["", "SIM_NOFAILOVER=1", "SIM_NOFAILOVER=1"], ..Stack::default() };
    for stack in [Stack { fewer: 2, ..Stack::default() }, nofailover] {
        let swarm = stack.led_by(1);
        let operator = swarm.at("node-1");
        let said = pin(&operator, "apply", "2", &[]).await;
        says(&said, "warning writes-stop");
        assert!(updated(&operator).is_empty() && !said.out.contains("switch over from"));
        pin(&operator, "apply", "2", &["--ack"]).await.exit(0);
        assert_eq!((primary(&swarm).as_str(), harm(&swarm)), ("db_pg-1", (0, 0)));
    }
}

#[tokio::test(start_paused = true)]
async fn without_patroni_the_change_pauses_after_each_member() {
    let moved = Stack { variables: ["SIM_PORT=8443"; 3], ..Stack::default() };
    let swarm = moved.led_by(1);
    let operator = swarm.at("node-1");
    let said = pin(&operator, "apply", "2", &["--ack"]).await;
    says(&said, "warning patroni-unreachable");
    for count in 1..=2 {
        assert_eq!(updated(&operator).len(), count);
        resume(&operator, "db", &["--continue", "--ack"]).await;
    }
    assert_eq!((updated(&operator)[2].as_str(), tags(&swarm)), ("db_pg-1", vec!["2".to_owned(); 3]));

    // Following the hint of the `patroni-unreachable` warning solves the problem.
    let swarm = Stack { label: Some("port=8443"), ..moved }.led_by(1);
    pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
    let swarm = Stack { label: Some("prot=8443"), ..Stack::default() }.led_by(1);
    says(&pin(&swarm.at("node-1"), "plan", "2", &[]).await, "warning patroni-label");
}

#[tokio::test(start_paused = true)]
async fn a_switchover_takes_the_password_from_the_secret() {
    let guarded = Stack { variables: ["SIM_PASSWORD=1"; 3], ..Stack::default() };
    let swarm = guarded.led_by(1);
    says(&pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(5), "secret=NAME");
    assert_eq!((tags(&swarm)[0].as_str(), harm(&swarm)), ("1", (0, 0)));

    let swarm = Stack { label: Some("secret=rest"), ..guarded }.led_by(1);
    crate::scripts::revisions::secret(&swarm, "rest");
    pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
    assert_eq!((harm(&swarm), jobs(&swarm).await), ((1, 0), 0));
}

#[tokio::test(start_paused = true)]
async fn a_job_has_no_volume_and_shows_nowhere() {
    let swarm = stack(Reach::Job).led_by(1);
    let mut desk = Desk::open(&swarm.at("node-2"), (120, 40));
    let operator = swarm.at("node-1");
    let is_hidden = |desk: &Desk| assert!(!desk.text().contains("pinnace-"), "{}", desk.text());
    tokio::join!(async { pin(&operator, "apply", "2", &[]).await.exit(0) }, desk.pass(90_000, is_hidden));
    desk.press("v");
    desk.pass(2000, is_hidden).await;
    assert!(!operator.run(&["events"]).await.out.contains("pinnace-"));

    let change = newest_change(&operator, "db").await.unwrap();
    let made: Vec<Value> = operator
        .writes()
        .iter()
        .filter(|call| call.creates_service())
        .map(|call| serde_json::from_str(&call.body).unwrap())
        .collect();
    assert!(made.len() > 3);
    for job in made {
        let container = &job["TaskTemplate"]["ContainerSpec"];
        assert!(job["Name"].as_str().unwrap().contains(change["id"].as_str().unwrap()), "{job}");
        assert!(container["Command"][0].is_string() && container["Mounts"].is_null(), "{job}");
        assert!(
            container["Image"].as_str().unwrap().contains("/patroni:") && job["TaskTemplate"]["Placement"].is_object()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_drain_switches_over_first_or_drains_nothing() {
    for kind in KINDS {
        for reach in [Reach::Port, Reach::Exec] {
            let swarm = kind.stack(reach).led_by(2);
            let said = swarm.at("node-1").run(&["node", "drain", "node-2", "--ack"]).await.exit(0);
            says(&said, "switch over from pg-2");
            says(&said, &format!("{} is now the primary", primary(&swarm).strip_prefix("db_").unwrap()));
            assert_eq!(harm(&swarm), (1, 0));
        }
        let swarm = kind.stack(Reach::Exec).led_by(2);
        swarm.sim.with(|world| world.patroni("db").diverged.extend(["db_pg-1", "db_pg-3"].map(String::from)));
        let operator = swarm.at("node-1");
        says(&operator.run(&["node", "drain", "node-2", "--ack"]).await.exit(1), "error no-replica-streams");
        assert_eq!(primary(&swarm), "db_pg-2");
        operator.run(&["node", "drain", "node-2", "--ack", "--allow", "no-replica-streams"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn scaling_to_none_keeps_the_same_rules() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Exec).led_by(2);
        swarm.at("node-1").run(&["scale", "db_pg-2=0", "--ack"]).await.exit(0);
        assert_eq!(harm(&swarm), (1, 0));

        let swarm = kind.stack(Reach::Exec).led_by(2);
        swarm.sim.with(|world| world.patroni("db").diverged.extend(["db_pg-1", "db_pg-3"].map(String::from)));
        let operator = swarm.at("node-1");
        says(&operator.run(&["scale", "db_pg-2=0", "--ack"]).await.exit(1), "error no-replica-streams");
        says(
            &operator.run(&["scale", "db_pg-1=0", "db_pg-2=0", "db_pg-3=0", "--ack"]).await.exit(0),
            "warning writes-stop",
        );
        assert_eq!((updated(&operator)[2].as_str(), harm(&swarm)), ("db_pg-2", (0, 0)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_that_meets_a_pause_can_be_continued() {
    let swarm = stack(Reach::Exec).led_by(1);
    pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
    let pausing = swarm.clone();
    let first = swarm.behind("node-1", move |call, _| {
        call.service().into_iter().for_each(|_| pausing.sim.with(|world| world.patroni("db").is_paused = true));
        Act::Pass
    });
    says(&first.run(&["rollback", "db", "--ack"]).await.exit(5), "Patroni is paused");
    swarm.sim.with(|world| world.patroni("db").is_paused = false);
    resume(&swarm.at("node-1"), "db", &["--continue"]).await.exit(0);
    assert_eq!(tags(&swarm), ["1"; 3]);
}

#[tokio::test(start_paused = true)]
async fn a_change_of_pinnace_is_no_part_of_a_later_deploy() {
    let swarm = stack(Reach::Exec).led_by(1);
    pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
    deploy(&swarm, 3, "no-stream").await;
    let operator = swarm.at("node-1");
    operator.run(&["rollback", "db", "--whole-deploy"]).await.exit(0);
    assert_eq!((updated(&operator), tags(&swarm)), (vec!["db_pg-3".to_owned()], vec!["2".to_owned(); 3]));
}

#[tokio::test(start_paused = true)]
async fn a_drain_says_when_it_takes_the_majority_of_etcd() {
    let more = "[[image]]\nref = 'r.example:5000/etcd:3.5'\n[[service]]\nstack = 'db'\nimage = 'r.example:5000/etcd:3.5'\n\
        each = [{ name = 'db_a', on_node = 'node-3' }, { name = 'db_b', on_node = 'node-4' }, { name = 'db_c', on_node = 'node-4' }]\n";
    let operator = Stack { more, ..Stack::default() }.led_by(1).at("node-1");
    says(
        &operator.run(&["node", "drain", "node-4", "--dry-run"]).await,
        "warning etcd-majority: db_a, db_b, db_c: 1 of 3",
    );
    says(&operator.run(&["scale", "db_a=0", "db_b=0", "--dry-run"]).await, "warning etcd-majority");
    assert!(!operator.run(&["node", "drain", "node-3", "--dry-run"]).await.out.contains("etcd-majority"));
}

#[tokio::test(start_paused = true)]
async fn there_and_back_in_the_console() {
    let swarm = stack(Reach::Exec).led_by(1);
    pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(0);
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the roles", 30, |text| text.contains("primary")).await;
    desk.press("g g R");
    desk.wait("the plan", 30, |text| text.contains("preview")).await;
    desk.press("j j");
    desk.wait("its gate", 30, |text| text.contains("switch over from pg-2") && text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the end", 300, |text| text.contains("done") && tags(&swarm) == ["1"; 3]).await;
    assert_eq!(harm(&swarm), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn the_engines_monitor_period_is_not_held_against_a_member() {
    let swarm = stack(Reach::Exec).led_by(1);
    for member in MEMBERS {
        meddle(&swarm, member, |spec| {
            spec["UpdateConfig"] = json!({ "Parallelism": 1, "Monitor": 20_000_000_000_u64 });
        });
    }
    let options = ["--ack", "--stuck", "10"];
    pin(&swarm.at("node-1"), "apply", "2", &options).await.exit(0);
    assert_eq!((tags(&swarm), harm(&swarm)), (vec!["2".to_owned(); 3], (1, 0)));

    let said = pin(&swarm.at("node-1"), "apply", "no-stream", &options).await.exit(1);
    says(&said, "the replica is not streaming");
    assert!(said.has("was rolled back, and works again") && !said.has("has caught up"), "{said:?}");
    assert_eq!((tags(&swarm), harm(&swarm)), (vec!["2".to_owned(); 3], (1, 0)));
}

#[tokio::test(start_paused = true)]
async fn a_slow_start_fails_an_update_but_no_way_back() {
    let (swarm, options) = (stack(Reach::Exec).led_by(1), ["--ack", "--stuck", "10"]);
    says(&pin(&swarm.at("node-1"), "apply", "slow", &options).await.exit(1), "not ready after 10 s");
    // Starting takes nearly the whole time limit. The member then gets the same time again to catch up.
    pin(&swarm.at("node-1"), "apply", "slow", &["--ack", "--stuck", "17"]).await.exit(0);

    pin(&swarm.at("node-1"), "apply", "no-stream", &options).await.exit(1);
    assert_eq!((tags(&swarm), harm(&swarm)), (vec!["slow".to_owned(); 3], (1, 0)));

    pin(&swarm.at("node-1"), "apply", "2", &options).await.exit(0);
    swarm.at("node-1").run(&[&["rollback", "db"][..], &options].concat()).await.exit(0);
    assert_eq!((tags(&swarm), harm(&swarm)), (vec!["slow".to_owned(); 3], (3, 0)));
}

#[tokio::test(start_paused = true)]
async fn each_order_to_continue_takes_one_member_however_long_the_reason_is() {
    for (length, is_of_earlier_release) in [(1, false), (100, false), (1, true), (100, true)] {
        let swarm = stack(Reach::Exec).led_by(3);
        let denial: &'static str = json!({ "message": "denied by policy; ".repeat(length) }).to_string().leak();
        let operator = swarm.filtered("node-1", move |call| {
            (call.path.contains("/exec") || call.path.contains("/services/create")).then_some((403, denial))
        });
        pin(&operator, "apply", "2", &["--ack", "--settle", "0"]).await.exit(5);
        let journal = &operator.given.cluster.journal;
        let done = updated(&operator).len();
        for members in done + 1..=3 {
            let mut ticket = journal.tickets().await.unwrap().remove(0);
            says(&operator.run(&["resume", &ticket.change]).await.exit(3), "may stop");
            if is_of_earlier_release {
                ticket.labels.extra.remove("pinnace.question").unwrap();
                journal.swap(&ticket, &ticket.labels).await.unwrap();
            }
            operator.run(&["resume", &ticket.change, "--continue"]).await.exit(if members == 3 { 0 } else { 5 });
            assert_eq!(updated(&operator).len(), members);
        }
        assert!(done < 3 && tags(&swarm) == ["2"; 3]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_bad_variable_is_rolled_back_in_the_primary_too() {
    let swarm = Stack { fewer: 1, ..stack(Reach::Port) }.led_by(1);
    let before = swarm.specs(&MEMBERS[..2]).await;
    for name in [MEMBERS[1], MEMBERS[0]] {
        meddle(&swarm, name, |spec| {
            spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!([
                "PATRONI_SCOPE=db",
                "A=b",
                "SIM_BEHAVIOUR=no-stream",
                if name == MEMBERS[1] { "SIM_NOFAILOVER=1" } else { "B=1" }
            ]);
        });
        pass(60).await;
    }
    assert_eq!(primary(&swarm), MEMBERS[0]);
    swarm.at("node-1").run(&["rollback", "db", "--ack"]).await.exit(0);
    assert_eq!(swarm.specs(&MEMBERS[..2]).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_member_that_fails_without_a_crash_is_quoted() {
    for tag in ["hangs", "no-stream", "dies"] {
        let said = pin(&stack(Reach::Port).led_by(1).at("node-1"), "apply", tag, &["--stuck=10"]).await.exit(1);
        assert!(said.has("log: starting r.example") && !said.has("no action"), "{said:?}");
    }
    let swarm = stack(Reach::Port).led_by(1);
    let result = pin(&swarm.at("node-1"), "apply", "no-stream", &["--stuck=10", "--json"]).await.exit(1).json();
    assert!(result["failures"][0]["output"].to_string().contains("starting r.example"), "{result}");
}
