//! Tests of the old primary in the time between the switchover and its own update.

use super::*;

fn with_rewind(seconds: u64) -> Swarm {
    let swarm = stack(Reach::Port).led_by(1);
    swarm.sim.with(|world| world.patroni("db").rewind_seconds = seconds);
    swarm
}

#[tokio::test(start_paused = true)]
async fn no_verb_stops_it_before_it_has_rejoined() {
    let update = format!("--pin=db_pg-1={HUB}/patroni:2");
    let commands: [&[&str]; 4] =
        [&["apply", "db", &update], &["restart", "db_pg-1"], &["scale", "db_pg-1=0"], &["node", "drain", "node-1"]];
    for command in commands {
        let swarm = with_rewind(50);
        let said = swarm.at("node-2").run(&[command, &["--ack"]].concat()).await;
        assert!(swarm.sim.with(|world| world.patroni("db").diverged.is_empty()), "{said:?}");
        says(&said.exit(0), "the member has not rejoined as a replica yet");
        assert_eq!(harm(&swarm), (1, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn one_that_never_rejoins_holds_a_change_up_only_for_the_stuck_time() {
    let said = with_rewind(9999).at("node-2").run(&["scale", "db_pg-1=0", "--ack", "--stuck=20"]).await.exit(0);
    says(&said, "the member did not rejoin as a replica in time");
}
