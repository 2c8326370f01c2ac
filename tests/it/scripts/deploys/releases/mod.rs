//! Tests of storing and restoring releases, including kills, concurrent operators and forged releases.

mod defaults;
mod guards;
mod losses;
mod networks;
mod restores;
mod safety;
mod storing;
mod targets;

use super::*;
use crate::scripts::keys::Desk;

/// Returns a swarm with releases enabled. Release 1 contains `shop_api` and `shop_web`.
async fn enabled() -> (Swarm, Operator) {
    let swarm = swarm(&["api", "web"], &format!("spec.TaskTemplate.ContainerSpec.Env = ['PASSWORD={MARKER}']\n"));
    // Use one replica. With two, a paused update would leave a good task in the second slot.
    meddle(&swarm, "shop_api", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(1));
    pass(60).await;
    let operator = swarm.at("node-1");
    run(&operator, &["releases", "enable"]).await.exit(0);
    (swarm, operator)
}

async fn listed(swarm: &Swarm) -> Value {
    run(&swarm.at("node-3"), &["releases", "shop", "--json"]).await.exit(0).json()
}

async fn numbers(swarm: &Swarm) -> Vec<u64> {
    listed(swarm).await["releases"].as_array().unwrap().iter().map(|entry| entry["number"].as_u64().unwrap()).collect()
}

/// Replaces all of a service's environment variables, as another tool would.
fn set_variables(swarm: &Swarm, name: &str, variables: &[&str]) {
    meddle(swarm, name, |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(variables));
}

async fn hotfix(operator: &Operator, value: u8) -> Said {
    run(operator, &["set", "shop_api", "--env-add", &format!("MODE={value}")]).await
}

/// Deploys bad specs of `shop_api` until Docker has no copy of a good spec. Only the first deploy changes the port and
/// the label.
async fn lose_every_copy(swarm: &Swarm) {
    meddle(swarm, "shop_api", |spec| {
        spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(["SIM_BEHAVIOUR=exit:1"]);
        spec["EndpointSpec"] = json!({ "Ports": [{ "TargetPort": 80, "PublishedPort": 8099 }] });
        spec["Labels"]["route"] = json!("wrong");
    });
    for tag in ["app:2", "app:3"] {
        pass(90).await;
        let image = swarm.image(tag).1;
        meddle(swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image));
    }
    pass(90).await;
    assert!(!json!(tasks(swarm, "api").await).to_string().contains(MARKER));
}

async fn remove(swarm: &Swarm, path: &str) {
    assert!(swarm.ask("node-1", http::Method::DELETE, path, &[]).await.0 < 300, "{path}");
}
