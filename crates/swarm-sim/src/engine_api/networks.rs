//! The endpoint `/networks`.

use serde_json::{Value, json};

use super::filters::Filters;
use super::{EngineCall, HandlerResult, array};
use crate::world::model::Network;
use crate::world::time::rfc3339;
use crate::world::{ApiError, World};

/// The engine lists the predefined networks as its own, although services can use them.
fn scope_of(network: &Network) -> &'static str {
    if ["bridge", "host"].contains(&network.name.as_str()) { "local" } else { "swarm" }
}

fn render(network: &Network, scope: &str) -> Value {
    let mut value = json!({ "Name": network.name, "Id": network.id.as_ref(), "Created": rfc3339(network.created), "Scope": scope,
        "Driver": network.driver, "EnableIPv6": false, "IPAM": { "Driver": "default", "Options": null, "Config": [] },
        "Internal": false, "Attachable": false, "Ingress": network.name == "ingress", "ConfigFrom": { "Network": "" },
        "ConfigOnly": false, "Containers": null, "Options": null, "Labels": {} });
    for (key, setting) in &network.settings {
        value[key] = setting.clone();
    }
    value
}

pub(super) fn list(world: &World, call: &EngineCall) -> HandlerResult {
    let filters = Filters::read(call, &["driver", "id", "label", "name", "scope"])?;
    let found = world.networks().filter(|network| {
        filters.any("driver", |driver| network.driver == driver)
            && filters.any("id", |id| network.id.starts_with(id))
            && filters.any("name", |name| network.name.contains(name))
            && filters.any("scope", |scope| scope == scope_of(network))
            && filters.labels("label", |key: &str| network.settings.get("Labels")?[key].as_str())
    });
    Ok((200, array(found.map(|network| render(network, scope_of(network)).to_string()))))
}

pub(super) fn one(world: &World, name: &str) -> HandlerResult {
    let network = world.find_network(name).ok_or_else(|| ApiError::new(404, format!("network {name} not found")))?;
    Ok((200, render(network, "swarm").to_string()))
}

pub(super) fn create(world: &mut World, call: &EngineCall) -> HandlerResult {
    let id = world.create_network(&call.json()?)?;
    Ok((201, json!({ "Id": id.as_ref(), "Warning": "" }).to_string()))
}
