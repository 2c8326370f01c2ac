//! The output for services that fail while running, for resource usage, and for advice about nodes.

use std::time::Duration;

use serde_json::{Value, json};
use swarm_sim::merge_spec;

use super::*;

async fn edit(terminal: &Terminal, service: &str, over: Value) {
    terminal.swarm.sim.with(|world| merge_spec(world, &format!("{STACK}_{service}"), &over)).unwrap();
    tokio::time::sleep(Duration::from_secs(300)).await;
}

/// Returns a terminal on a swarm whose `scheduler` service runs on the current node, is throttled, and logs timeouts.
async fn throttled() -> Terminal {
    let terminal = Terminal::on(&format!(
        "{}[[registry]]\nname = 'docker.io'\n[[image]]\nref = 'docker.io/library/busybox:1.37'\n",
        scenario()
    ));
    let task = json!({
        "ContainerSpec": { "Env": ["SIM_CPU=900", "SIM_LOGS=TimeoutError: request took over 5 s"] },
        "Resources": { "Limits": { "NanoCPUs": 250_000_000, "MemoryBytes": 512 << 20 } },
        "Placement": { "Constraints": ["node.hostname==prod-swarm-manager-01"] },
    });
    edit(&terminal, "scheduler", json!({ "TaskTemplate": task })).await;
    terminal
}

#[tokio::test(start_paused = true)]
async fn errors_at_a_limit() {
    let mut terminal = throttled().await;
    terminal.run("status", 1).await;
    terminal.run("why commerce-prod", 1).await;
    terminal.pipe("report --logs", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn top() {
    let mut terminal = throttled().await;
    terminal.run("top", 0).await;
    terminal.run("top --all-nodes --read-only", 3).await;
    terminal.prepare("node label prod-swarm-worker-01 sim.disk=99").await;
    terminal.prepare("node pause prod-swarm-worker-02").await;
    terminal.run("top --all-nodes --sort disk", 0).await;
    terminal.run("top storefront-web", 0).await;
    terminal.run("why prod-swarm-worker-01 --all-nodes", 0).await;
    terminal.run("journal check", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn top_without_its_image() {
    let mut terminal = Terminal::calm();
    terminal.run("top docs --all-nodes", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_database_that_left_its_data() {
    let mut terminal = Terminal::calm();
    let mounts = json!([{ "Type": "volume", "Source": "pgdata", "Target": "/var/lib/postgresql/data" }]);
    let placement = json!({ "Constraints": ["node.role == worker"] });
    terminal.prepare("node pause prod-swarm-worker-02").await;
    edit(
        &terminal,
        "postgres",
        json!({ "TaskTemplate": { "ContainerSpec": { "Mounts": mounts }, "Placement": placement } }),
    )
    .await;
    for step in ["activate prod-swarm-worker-02", "drain prod-swarm-worker-01", "activate prod-swarm-worker-01"] {
        terminal.prepare(&format!("node {step} --ack=data-stays:commerce-prod_postgres")).await;
    }
    terminal.run("status postgres", 1).await;
    terminal.pipe("report postgres", 0).await;
    terminal.run("set postgres --constraint-add node.hostname==prod-swarm-worker-01", 3).await;
    terminal
        .run(
            "set postgres --constraint-add node.hostname==prod-swarm-worker-01 --constraint-rm node.role==worker --ack=data-stays:postgres",
            0,
        )
        .await;
    terminal.run("status postgres", 0).await;
    terminal.pipe("pins commerce-prod --permanent", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

/// Returns a terminal on a swarm with a stalled update: the update is start-first, but each worker has room for only
/// one task.
async fn stalled() -> Terminal {
    let terminal = Terminal::calm();
    let placement = json!({ "Constraints": ["node.role==worker"], "MaxReplicas": 1 });
    edit(&terminal, "checkout-api", json!({ "TaskTemplate": { "Placement": placement } })).await;
    let first = json!({ "Order": "start-first", "Parallelism": 1 });
    edit(
        &terminal,
        "checkout-api",
        json!({ "UpdateConfig": first, "TaskTemplate": { "ContainerSpec": { "Image": backend(4) } } }),
    )
    .await;
    terminal
}

#[tokio::test(start_paused = true)]
async fn a_stalled_update_is_scaled_down() {
    let mut terminal = stalled().await;
    terminal.run("status checkout-api", 1).await;
    terminal.run("scale checkout-api=1 --ack", 0).await;
    tokio::time::sleep(Duration::from_secs(120)).await;
    terminal.run("status checkout-api", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_stalled_update_is_rolled_back() {
    let mut terminal = stalled().await;
    terminal.run("rollback checkout-api", 0).await;
    terminal.run("status checkout-api", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

/// Deploys each of `builds` to the `scheduler` service, whose only node has no room for a second task. The last deploy
/// is start-first, so it stalls.
async fn stalled_single(builds: &[u32]) -> Terminal {
    let terminal = Terminal::calm();
    let placement = json!({ "Constraints": ["node.hostname==prod-swarm-worker-01"], "MaxReplicas": 1 });
    edit(&terminal, "scheduler", json!({ "TaskTemplate": { "Placement": placement, "ForceUpdate": 1 } })).await;
    for (at, build) in builds.iter().enumerate() {
        let order = if at + 1 == builds.len() { "start-first" } else { "stop-first" };
        let task = json!({ "ContainerSpec": { "Image": backend(*build) } });
        edit(&terminal, "scheduler", json!({ "UpdateConfig": { "Order": order }, "TaskTemplate": task })).await;
    }
    terminal
}

#[tokio::test(start_paused = true)]
async fn a_stalled_update_of_one_replica_is_rolled_back() {
    let mut terminal = stalled_single(&[4]).await;
    terminal.run("rollback scheduler", 0).await;
    terminal.run("status scheduler", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_rollback_without_room_stops_the_only_task_on_request() {
    let mut terminal = stalled_single(&[4, 5]).await;
    let rollback = format!("rollback scheduler --to {}", short_commit(3));
    terminal.run(&rollback, 1).await;
    terminal.run(&format!("{rollback} --stop-first --ack"), 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_hotfix_without_room_is_not_offered_a_flag_that_it_lacks() {
    let mut terminal = stalled_single(&[]).await;
    let mounts = json!([{ "Type": "volume", "Source": "spool", "Target": "/spool" }]);
    edit(&terminal, "scheduler", json!({ "TaskTemplate": { "ContainerSpec": { "Mounts": mounts } } })).await;
    edit(&terminal, "scheduler", json!({ "UpdateConfig": { "Order": "start-first" } })).await;
    terminal.run("set scheduler --env-add A=1 --dry-run", 1).await;
    edit(&terminal, "scheduler", json!({ "UpdateConfig": { "Order": "stop-first" } })).await;
    terminal.run("set scheduler --env-add A=1", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_second_manager() {
    let mut terminal = Terminal::calm();
    terminal.prepare("node demote prod-swarm-manager-02 prod-swarm-manager-03 --ack").await;
    terminal.run("node promote prod-swarm-manager-02 --dry-run", 0).await;
    terminal.run("node promote prod-swarm-manager-02 prod-swarm-manager-03 --dry-run", 0).await;
    insta::assert_snapshot!(terminal.shown);
}
