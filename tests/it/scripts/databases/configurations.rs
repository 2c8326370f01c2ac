//! Tests of Patroni configurations that are used in practice.

use super::*;

fn with(variable: &'static str) -> Swarm {
    Stack { variables: ["", variable, ""], ..Stack::default() }.led_by(1)
}

#[tokio::test(start_paused = true)]
async fn no_member_stops_in_failsafe_mode() {
    let swarm = stack(Reach::Exec).led_by(1);
    swarm.sim.with(|world| world.patroni("db").is_failsafe = true);
    let operator = swarm.at("node-1");
    for verb in [&["restart", "db_pg-2"][..], &["scale", "db_pg-3=0"], &["node", "drain", "node-2"]] {
        says(
            &operator.run(&[verb, &["--ack", "--allow", "cluster-not-whole"]].concat()).await.exit(1),
            "error dcs-down",
        );
    }
    operator.run(&["scale", "db_pg-1=0", "db_pg-2=0", "db_pg-3=0", "--ack", "--partial"]).await.exit(1);
    assert!(updated(&operator).is_empty());
    says(&operator.run(&["status", "--ask"]).await.exit(1), "failsafe mode");
    operator.run(&["scale", "db_pg-3=0", "--ack", "--allow", "dcs-down"]).await.exit(0);

    // If only a helper job can reach Patroni, the plan cannot detect failsafe mode, so the running change must detect
    // it.
    let swarm = stack(Reach::Job).led_by(1);
    swarm.sim.with(|world| world.patroni("db").is_failsafe = true);
    let operator = swarm.at("node-1");
    says(&pin(&operator, "apply", "2", &[]).await.exit(1), "--allow dcs-down");
    assert!(updated(&operator).is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_is_not_meant_to_keep_up_is_updated_and_never_promoted() {
    for (variable, proof) in [("SIM_NOSTREAM=1", "replays from the archive"), ("SIM_DELAYED=1", "delayed replica")] {
        let swarm = with(variable);
        let operator = swarm.at("node-1");
        operator.run(&["status", "--ask"]).await.exit(0);
        says(&pin(&operator, "apply", "2", &[]).await.exit(0), proof);
        assert_eq!(
            (tags(&swarm), primary(&swarm).as_str(), harm(&swarm)),
            (vec!["2".to_owned(); 3], "db_pg-3", (1, 0))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_priority_chooses_the_candidate() {
    for (variables, next) in
        [(["", "", "SIM_PRIORITY=2"], "db_pg-3"), (["", "SIM_PRIORITY=-1", ""], "db_pg-3"), (["", "", ""], "db_pg-2")]
    {
        let swarm = Stack { variables, ..Stack::default() }.led_by(1);
        swarm.at("node-1").run(&["restart", "db_pg-1"]).await.exit(0);
        assert_eq!(primary(&swarm), next, "{variables:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_falls_further_behind_fails_its_gate() {
    let swarm = stack(Reach::Exec).led_by(1);
    swarm.sim.with(|world| world.patroni("db").lagging.insert("db_pg-2".to_owned()));
    let said = pin(&swarm.at("node-1"), "apply", "2", &["--stuck", "30"]).await;
    says(&said, "behind the primary");
    assert!(said.code != Some(0) && said.took < Duration::from_secs(200), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn only_a_member_that_has_diverged_is_told_to_discard_its_data() {
    let said = pin(&stack(Reach::Exec).led_by(1).at("node-1"), "apply", "no-stream", &["--stuck", "10"]).await.exit(1);
    assert!(said.has("the replica is not streaming") && !said.has("reinit"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn citus_is_named_as_unsupported() {
    let swarm = Stack { variables: ["PATRONI_CITUS_GROUP=0"; 3], ..Stack::default() }.led_by(1);
    let said = pin(&swarm.at("node-1"), "apply", "2", &[]).await.exit(3);
    assert!(said.has("Citus cluster, which is not supported") && !said.has("switch over from"), "{said:?}");
}
