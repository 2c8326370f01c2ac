//! Compares a network in a stack file with the network that exists.

use serde_json::Value;

/// Lists the stack file's keys in which the request `wanted` differs from the network `found`. Docker adds options,
/// labels and subnets of its own, so only those in the request are compared.
pub(super) fn differences(wanted: &Value, found: &Value) -> Vec<&'static str> {
    let flag_differs = |key: &str| (wanted[key] == true) != (found[key] == true);
    let lacks_entry =
        |key: &str| wanted[key].as_object().into_iter().flatten().any(|(name, value)| found[key][name] != *value);
    let names_other =
        |path: &str| wanted.pointer(path).is_some_and(|name| name != "" && found.pointer(path) != Some(name));
    let is_encrypted = |network: &Value| network["Options"].get("encrypted").is_some();
    let subnets = |network: &Value| -> Vec<Value> {
        network["IPAM"]["Config"].as_array().into_iter().flatten().map(|range| range["Subnet"].clone()).collect()
    };
    let all = [
        ("driver", names_other("/Driver")),
        ("driver_opts", lacks_entry("Options") || is_encrypted(wanted) != is_encrypted(found)),
        ("internal", flag_differs("Internal")),
        ("attachable", flag_differs("Attachable")),
        ("ipam", names_other("/IPAM/Driver") || subnets(wanted).iter().any(|subnet| !subnets(found).contains(subnet))),
        ("labels", lacks_entry("Labels")),
    ];
    all.into_iter().filter_map(|(key, differs)| differs.then_some(key)).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_what_the_file_states_is_compared() {
        let found = json!({
            "Driver": "overlay",
            "Internal": false,
            "Options": { "com.docker.network.driver.overlay.vxlanid_list": "4097" },
            "IPAM": { "Config": [{ "Subnet": "10.0.1.0/24", "Gateway": "10.0.1.1" }] },
        });
        for (wanted, keys) in [
            (json!({ "Driver": "overlay", "Options": null, "IPAM": null }), &[][..]),
            (json!({ "IPAM": { "Config": [{ "Subnet": "10.0.1.0/24" }] } }), &[]),
            (json!({ "IPAM": { "Config": [{ "Subnet": "10.9.0.0/16" }] } }), &["ipam"]),
            (json!({ "IPAM": { "Driver": "" } }), &[]),
            (json!({ "IPAM": { "Driver": "infoblox" } }), &["ipam"]),
            (json!({ "Internal": true, "Options": { "encrypted": "" } }), &["driver_opts", "internal"]),
            (json!({ "Attachable": true, "Labels": { "team": "a" } }), &["attachable", "labels"]),
        ] {
            assert_eq!(differences(&wanted, &found), keys, "{wanted}");
        }
    }
}
