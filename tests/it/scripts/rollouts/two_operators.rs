//! One operator changes services while another changes nodes. Whichever change notices the other must stop and ask.

use super::*;

/// Returns a swarm in which `s_a` and `s_b` run on every node.
fn swarm() -> Swarm {
    Swarm::of(&world("sleep", &(part("a", "", "replicas = 3\n") + &part("b", "", "replicas = 3\n"))))
}

fn pins() -> [String; 2] {
    ["a", "b"].map(|member| format!("{member}={HUB}/app:new"))
}

/// Waits until the spec of a service has the new image.
async fn until_updated(swarm: &Swarm, service: &str) {
    for _ in 0..600 {
        if swarm.spec(service).await.contains("app:new") {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("{service} is not updated");
}

async fn availability(swarm: &Swarm, node: &str) -> String {
    let (_, body) = swarm.ask("node-1", Method::GET, &format!("/nodes/{node}"), &[]).await;
    let node: Value = serde_json::from_str(&body).unwrap();
    node["Spec"]["Availability"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn an_update_stops_before_its_next_unit_when_a_node_is_drained() {
    let swarm = swarm();
    let (first, second) = (swarm.at("node-1"), swarm.at("node-2"));
    let pins = pins();
    let applied = ["apply", "s", "--pin", &pins[0], "--pin", &pins[1], "--ack", "--settle", "60", "--json"];
    let (stopped, ()) = tokio::join!(first.run(&applied), async {
        until_updated(&swarm, "s_a").await;
        let drain = ["node", "drain", "node-3", "--settle", "0"];
        let refused = second.run(&drain).await.exit(3);
        assert!(refused.out.contains("concurrent-change") && refused.out.contains("change s#1"), "{}", refused.out);
        assert!(second.writes().is_empty());
        second.run(&[&drain[..], &["--ack"]].concat()).await.exit(0);
    });
    let stopped = stopped.exit(5);
    let told = stopped.json();
    assert_eq!((&told["outcome"], &told["units"]), (&json!("detached"), &json!(["done", "untouched"])), "{told:#}");
    let note = told["notes"].to_string();
    assert!(note.contains("node-3 no longer runs tasks of s_b: the node was drained"), "{note}");
    assert!(stopped.err.contains("` lists the choices"), "{}", stopped.err);
    assert!(!swarm.spec("s_b").await.contains("app:new"), "nothing was posted");
    let history = second.run(&["history", "s", "--json"]).await.json();
    let change = history["changes"][0]["id"].as_str().unwrap().to_owned();
    let offered = second.run(&["resume", &change]).await.exit(3);
    assert!(offered.out.contains("the change stopped: node-3 no longer runs tasks of s_b"), "{}", offered.out);
    second.run(&["resume", &change, "--continue", "--settle", "0"]).await.exit(0);
    assert!(swarm.spec("s_b").await.contains("app:new"), "the order to continue was the answer");
}

#[tokio::test(start_paused = true)]
async fn a_drain_stops_before_its_next_node_when_an_update_begins() {
    let swarm = swarm();
    let (first, second) = (swarm.at("node-1"), swarm.at("node-2"));
    let pins = pins();
    let drained = ["node", "drain", "node-2", "node-3", "--ack", "--settle", "60", "--json"];
    let (stopped, updated) = tokio::join!(first.run(&drained), async {
        while availability(&swarm, "node-2").await != "drain" {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        second.run(&["apply", "s", "--pin", &pins[0], "--ack", "--settle", "300"]).await
    });
    updated.exit(0);
    let told = stopped.exit(5).json();
    let wanted = json!(["done", "done", "done", "untouched"]);
    assert_eq!((&told["outcome"], &told["units"]), (&json!("detached"), &wanted), "{told:#}");
    assert!(told["notes"].to_string().contains("change s#1 by"), "{told:#}");
    assert_eq!(availability(&swarm, "node-3").await, "pause", "its tasks were not stopped");
}
