//! Records a network's settings for a release, and compares them with the swarm's current networks.

use ipnet::IpNet;
use serde_json::{Value, json};

use crate::docker::spec_parts::set;

const KEPT: [&str; 8] = ["Name", "Driver", "Internal", "Attachable", "EnableIPv6", "IPAM", "Options", "Labels"];
/// The JSON pointer of a network's VXLAN ids. A snapshot of the network omits the ids, because the managers assign them
/// and may reuse them for another network.
const VXLAN_IDS: &str = "/Options/com.docker.network.driver.overlay.vxlanid_list";

pub(super) fn creation_request(network: &Value) -> Value {
    let mut request = json!({ "Scope": "swarm" });
    for member in KEPT {
        request[member] = network[member].clone();
    }
    set(&mut request, VXLAN_IDS, None);
    request
}

fn subnets(network: &Value) -> impl Iterator<Item = IpNet> {
    network["IPAM"]["Config"].as_array().into_iter().flatten().filter_map(|pool| pool["Subnet"].as_str()?.parse().ok())
}

/// True if the requested subnet overlaps that of another swarm network. The engine would accept such a network, but
/// never start its tasks.
pub(in crate::docker) fn is_subnet_taken(request: &Value, networks: &[Value]) -> bool {
    let mut taken = networks.iter().filter(|network| network["Scope"] == "swarm").flat_map(subnets);
    taken.any(|other| subnets(request).any(|own| own.contains(&other) || other.contains(&own)))
}

/// Lists the security options, `internal` and `encrypted`, that a network had in a stored snapshot and that its
/// replacement lacks.
pub(in crate::docker) fn lost_protection(stored: &Value, successor: &Value) -> Vec<&'static str> {
    let mut lost = Vec::new();
    if stored["Internal"] == true && successor["Internal"] != true {
        lost.push("internal");
    }
    if stored["Options"].get("encrypted").is_some() && successor["Options"].get("encrypted").is_none() {
        lost.push("encrypted");
    }
    lost
}
