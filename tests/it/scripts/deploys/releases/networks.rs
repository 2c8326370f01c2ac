//! Tests of restoring the networks of a removed stack.

use super::*;

fn create(swarm: &Swarm, request: &Value) {
    swarm.sim.with(|world| world.create_network(request)).unwrap();
}

async fn back_network(swarm: &Swarm) -> Value {
    serde_json::from_str(&swarm.ask("node-1", http::Method::GET, "/networks/shop_back", &[]).await.1).unwrap()
}

/// Returns a swarm whose stack was removed, and the network that release 2 of the stack uses.
async fn removed_stack() -> (Swarm, Value) {
    let (swarm, operator) = enabled().await;
    let network = json!({
        "Name": "shop_back", "Internal": true, "Attachable": true, "Options": { "encrypted": "" },
        "Labels": { "com.docker.stack.namespace": "shop" }, "IPAM": { "Config": [{ "Subnet": "10.0.7.0/24" }] },
    });
    create(&swarm, &network);
    for name in ["shop_api", "shop_web"] {
        meddle(&swarm, name, |spec| spec["TaskTemplate"]["Networks"] = json!([{ "Target": "shop_back" }]));
    }
    run(&operator, &["wait", "shop"]).await.exit(0);
    for path in ["/services/shop_api", "/services/shop_web", "/networks/shop_back"] {
        remove(&swarm, path).await;
    }
    (swarm, network)
}

#[tokio::test(start_paused = true)]
async fn one_command_brings_a_stack_back_with_its_networks() {
    let (swarm, network) = removed_stack().await;
    run(&swarm.at("node-2"), &["rollback", "shop", "--release=2"]).await.exit(0);
    let restored = back_network(&swarm).await;
    for (key, value) in network.as_object().unwrap() {
        assert_eq!(restored[key], *value);
    }
    assert_eq!(specs(&swarm).await["shop_web"]["TaskTemplate"]["Networks"][0]["Target"], restored["Id"]);
}

#[tokio::test(start_paused = true)]
async fn a_subnet_that_is_taken_is_left_to_docker() {
    let (swarm, _) = removed_stack().await;
    create(&swarm, &json!({ "Name": "other", "IPAM": { "Config": [{ "Subnet": "10.0.0.0/20" }] } }));
    says(&run(&swarm.at("node-2"), &["rollback", "shop", "--release=2"]).await.exit(0), &["a new subnet"]);
    assert_eq!(back_network(&swarm).await["IPAM"]["Config"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn a_network_that_came_back_without_its_protection_needs_an_acknowledgement() {
    let (swarm, mut network) = removed_stack().await;
    network["Internal"] = json!(false);
    create(&swarm, &network);
    says(&run(&swarm.at("node-2"), &["rollback", "shop", "--release=2"]).await.exit(3), &["no longer internal"]);
}
