//! Tests of scaling a Patroni cluster to 0 and starting it again.

use swarm_sim::AfterCrash;

use super::*;
use crate::support::sample;

const STOP: [&str; 5] = ["scale", "db_pg-1=0", "db_pg-2=0", "db_pg-3=0", "--ack"];
const START: [&str; 4] = ["scale", "db_pg-1=start", "db_pg-2=start", "db_pg-3=start"];

async fn stopped(kind: Kind, reach: Reach, first: usize) -> Swarm {
    let swarm = kind.stack(reach).led_by(first);
    swarm.at("node-1").run(&STOP).await.exit(0);
    swarm
}

#[tokio::test(start_paused = true)]
async fn the_member_that_led_last_starts_first() {
    for kind in KINDS {
        for (reach, first) in sample::pairs([Reach::Port, Reach::Exec, Reach::Job], [2, 3, 1], 3) {
            let swarm = stopped(kind, reach, first).await;
            let operator = swarm.at("node-2");
            says(
                &operator.run(&[&START[..], &["--ack"]].concat()).await.exit(0),
                "this member was the last primary, so it starts first",
            );
            assert_eq!(
                (updated(&operator)[0].as_str(), harm(&swarm), jobs(&swarm).await),
                (MEMBERS[first - 1], (0, 0), 0)
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn so_it_does_after_an_update_while_stopped_and_when_the_stop_is_undone() {
    let swarm = stopped(Kind::Stack, Reach::Exec, 3).await;
    pin(&swarm.at("node-1"), "apply", "2", &["--ack"]).await.exit(0);
    swarm.at("node-1").run(&START).await.exit(0);
    assert_eq!((primary(&swarm).as_str(), harm(&swarm)), ("db_pg-3", (0, 0)));

    let operator = swarm.at("node-1");
    operator.run(&STOP).await.exit(0);
    let stop = newest_change(&operator, "db").await.unwrap();
    operator.run(&["rollback", "db", "--to", stop["id"].as_str().unwrap()]).await.exit(0);
    assert_eq!((primary(&swarm).as_str(), harm(&swarm)), ("db_pg-3", (0, 0)));
}

#[tokio::test(start_paused = true)]
async fn another_member_alone_needs_an_acknowledgement() {
    let swarm = stopped(Kind::Stack, Reach::Exec, 2).await;
    let operator = swarm.at("node-1");
    let said = operator.run(&["scale", "db_pg-1=start"]).await.exit(3);
    assert!(said.has("warning stale-start") && said.has("db_pg-2=start"), "{said:?}");
    for member in ["db_pg-2=start", "db_pg-1=start"] {
        operator.run(&["scale", member]).await.exit(0);
    }
    assert_eq!(harm(&swarm), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn what_another_client_stopped_or_started_is_not_taken_for_known() {
    let scale = async |swarm: &Swarm, count: u64| {
        for name in MEMBERS {
            meddle(swarm, name, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(count));
            pass(10).await;
        }
    };
    let swarm = stack(Reach::Exec).led_by(2);
    scale(&swarm, 0).await;
    says(&swarm.at("node-1").run(&START).await.exit(3), "the last primary is unknown");

    let swarm = stopped(Kind::Stack, Reach::Exec, 2).await;
    scale(&swarm, 1).await;
    scale(&swarm, 0).await;
    says(&swarm.at("node-1").run(&START).await.exit(3), "pg-2 was likely the last primary, but another tool");
}

#[tokio::test(start_paused = true)]
async fn the_others_wait_until_it_leads() {
    let swarm = stopped(Kind::Stack, Reach::Exec, 2).await;
    swarm.sim.with(|world| world.patroni("db").after_crash = AfterCrash::StaysDown);
    let image = format!("--pin=pg-2={HUB}/patroni:dies");
    swarm.at("node-1").run(&["apply", "db", &image, "--ack"]).await.exit(0);
    let operator = swarm.at("node-1");
    says(
        &operator.run(&[&START[..], &["--stuck", "20"]].concat()).await.exit(5),
        "pg-2 was the last primary, and is not the primary again yet",
    );
    assert_eq!(updated(&operator), ["db_pg-2"]);
}

#[tokio::test(start_paused = true)]
async fn a_role_that_moves_during_the_stop_is_given_to_the_member_that_stops_last() {
    let swarm = stack(Reach::Exec).led_by(1);
    let moved = swarm.clone();
    let is_first = std::sync::atomic::AtomicBool::new(true);
    let operator = swarm.behind("node-1", move |call, when| {
        if call.service().is_some() && when == When::After && is_first.swap(false, std::sync::atomic::Ordering::SeqCst)
        {
            moved.sim.with(|world| world.appoint_primary("db_pg-3"));
        }
        Act::Pass
    });
    operator.run(&STOP).await.exit(0);
    swarm.at("node-1").run(&START).await.exit(0);
    assert_eq!((primary(&swarm).as_str(), harm(&swarm)), ("db_pg-1", (1, 0)));
}

#[tokio::test(start_paused = true)]
async fn its_etcd_stops_last_and_starts_first() {
    let more = "[[image]]\nref = 'r.example:5000/etcd:3.5'\n[[service]]\nname = 'db_etcd'\nstack = 'db'\nimage = 'r.example:5000/etcd:3.5'\n";
    let swarm = Stack { more, ..Stack::default() }.led_by(1);
    let operator = swarm.at("node-1");
    operator.run(&[&STOP[..], &["db_etcd=0", "--ack=data-ends:etcd"]].concat()).await.exit(0);
    operator.run(&[&START[..], &["db_etcd=start"]].concat()).await.exit(0);
    assert_eq!(updated(&operator)[2..6], ["db_pg-1", "db_etcd", "db_etcd", "db_pg-1"]);
}

#[tokio::test(start_paused = true)]
async fn members_may_be_stopped_one_by_one_and_long_ago() {
    let swarm = stack(Reach::Exec).led_by(1);
    let operator = swarm.at("node-1");
    for member in ["db_pg-1=0", "db_pg-2=0"] {
        operator.run(&["scale", member]).await.exit(0);
    }
    says(&operator.run(&["scale", "db_pg-3=0", "--ack"]).await.exit(0), "this is the last running member");
    for count in 2..17 {
        operator.run(&["scale", &format!("db_web={count}"), "--settle", "0"]).await.exit(0);
    }
    swarm.at("node-2").run(&START).await.exit(0);
    assert_eq!((primary(&swarm).as_str(), harm(&swarm).1), ("db_pg-3", 0));
}
