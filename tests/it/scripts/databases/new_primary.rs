//! Tests of images that work as a replica, but fail once they are promoted to primary.

use swarm_sim::AfterCrash;

use super::*;
use crate::support::sample;

#[tokio::test(start_paused = true)]
async fn the_old_primary_keeps_its_build_and_leads_again() {
    for kind in KINDS {
        let options: [&[&str]; 3] = [&[], &["--on-failure", "continue"], &["--settle", "0"]];
        let ways = [
            (Reach::Exec, AfterCrash::Reads),
            (Reach::Port, AfterCrash::StaysDown),
            (Reach::Exec, AfterCrash::Flaps),
            (Reach::Job, AfterCrash::Reads),
        ];
        for (options, (reach, after)) in sample::pairs(options, ways, 3) {
            let swarm = kind.stack(reach).led_by(1);
            swarm.sim.with(|world| world.patroni("db").after_crash = after);
            let operator = swarm.at("node-1");
            let said = pin(&operator, "apply", "dies", options).await.exit(1);
            let causes = ["stopped", "restarted"].map(|what| format!("pg-2 failed as the primary: PostgreSQL {what}"));
            assert!(causes.iter().any(|cause| said.has(cause) || said.err.contains(cause)), "{said:?}");
            assert_eq!(updated(&operator), ["db_pg-2", "db_pg-3", "db_pg-2", "db_pg-3"], "{said:?}");
            assert_eq!(
                (tags(&swarm), primary(&swarm).as_str(), harm(&swarm).1),
                (vec!["1".to_owned(); 3], "db_pg-1", 0)
            );
            assert_eq!(said.has("this member is the primary again"), after == AfterCrash::Reads, "{said:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn replicas_of_an_earlier_change_are_watched_too() {
    let swarm = stack(Reach::Exec).led_by(1);
    let [first, second, third] = MEMBERS.map(|name| format!("--pin={name}={HUB}/patroni:dies"));
    swarm.at("node-1").run(&["apply", "db", &second, &third]).await.exit(0);
    let operator = swarm.at("node-1");
    says(&operator.run(&["apply", "db", &first]).await.exit(1), "not started: pg-2 failed as the primary");
    assert_eq!((updated(&operator).len(), primary(&swarm).as_str()), (0, "db_pg-1"));
}

#[tokio::test(start_paused = true)]
async fn a_later_failure_is_blamed_on_the_new_primary() {
    for kind in KINDS {
        let swarm = kind.stack(Reach::Exec).led_by(1);
        let said = pin(&swarm.at("node-1"), "apply", "dies-late", &[]).await.exit(1);
        says(&said, "cannot replicate: pg-2 failed as the primary");
        assert_eq!(tags(&swarm), ["1"; 3], "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_takes_a_failing_primary_first() {
    for kind in KINDS {
        for after in [AfterCrash::Reads, AfterCrash::StaysDown, AfterCrash::Flaps] {
            let swarm = kind.stack(Reach::Exec).led_by(1);
            swarm.sim.with(|world| world.patroni("db").after_crash = after);
            for member in [3, 2, 1] {
                deploy(&swarm, member, "dies").await;
            }
            let (operator, failing) = (swarm.at("node-1"), primary(&swarm));
            let said = operator.run(&["rollback", "db", "--ack", "--whole-deploy"]).await.exit(0);
            assert_eq!((&updated(&operator)[0], tags(&swarm)), (&failing, vec!["1".to_owned(); 3]), "{said:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let operator = stack(Reach::Exec).led_by(1).at("node-1");
    pin(&operator, "apply", "dies", &[]).await.exit(1);
    for (nth, at) in sample::moments(operator.writes().len(), 53) {
        let swarm = stack(Reach::Exec).led_by(1);
        let first = super::kills::killed_at(&swarm, nth, at);
        pin(&first, "apply", "dies", &[]).await;
        let second = swarm.at("node-1");
        if newest_change(&second, "db").await.is_some() {
            let said = resume(&second, "db", &["--continue"]).await;
            assert!(!updated(&second).contains(&MEMBERS[0].to_owned()), "killed {at:?} write {nth}: {said:?}");
        }
        assert_eq!((tags(&swarm)[0].as_str(), harm(&swarm).1), ("1", 0), "killed {at:?} write {nth}");
    }
}
