//! Tests of node maintenance in the console. A user drains a node and quits. Later, another console shows who drained
//! the node, and whether the machine can be stopped.

use crate::scripts::keys::Desk;
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn the_maintenance_of_a_node_survives_a_closed_console() {
    let swarm = Swarm::start();
    let first = swarm.at("node-1");
    let mut desk = Desk::open(&first, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("tab j j enter");
    desk.wait("what the node carries alone", 10, |text| {
        text.contains("Node node-3") && text.contains("can't move") && text.contains("postgres-n")
    })
    .await;
    desk.press("o enter");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.press("e");
    desk.type_in("replace disk");
    desk.press("enter w a");
    desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
    desk.hang_up().await;

    // Later, on another manager.
    tokio::time::sleep(Duration::from_secs(3600)).await;
    let second = swarm.at("node-2");
    let mut desk = Desk::open(&second, (160, 40));
    desk.wait("the drained node in the list", 10, |text| text.contains("drained")).await;
    desk.press("tab G enter");
    desk.wait("that the machine can be stopped", 10, |text| {
        ["safe: no swarm tasks are left", "drained 1h ago by ", "replace disk", "o  Let the node accept tasks"]
            .iter()
            .all(|part| text.contains(part))
    })
    .await;
    let status = second.run(&["status"]).await;
    assert!(status.out.contains("node-3: drained 1h ago by "), "{}", status.out);
    let status = second.run(&["status", "--json"]).await.json();
    let condition = &status["nodes"][2]["conditions"][0];
    assert_eq!((&condition["condition"], &condition["reason"]), (&"drained".into(), &"replace disk".into()));
    assert!(condition["since"].is_string() && condition["by"].is_string(), "{condition}");
    let why = second.run(&["why", "node-3"]).await;
    assert!(why.out.contains("  moved  ") && why.out.contains("now on node-"), "{}", why.out);
    desk.press("R");
    desk.wait("the way back", 10, |text| text.contains("preview")).await;
    desk.press("a");
    desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
    let status = second.run(&["status"]).await;
    assert!(!status.out.contains("node-3: "), "{}", status.out);

    // A drain by another tool has no known author.
    swarm.fault(Fault::Node { name: "node-2".into(), to: "drain".into() });
    tokio::time::sleep(Duration::from_secs(2)).await;
    let status = second.run(&["status"]).await;
    assert!(status.out.contains("node-2: drained since an unknown time"), "{}", status.out);
}
