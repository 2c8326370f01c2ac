//! Predicts which networks the engine would refuse to create, and which networks a service cannot join.

use ipnet::IpNet;
use pinnace_core::text::problem::Problem;
use serde_json::{Value, json};

use super::{SERVICE_NAME, values_at};
use crate::docker::client::is_older;
use crate::docker::{Docker, DockerError};

/// The network drivers that create a network on only one node when a stack file uses them.
const LOCAL_DRIVERS: [&str; 5] = ["bridge", "macvlan", "ipvlan", "host", "null"];
/// The local networks that a service can still join, because the swarm has a predefined counterpart of each.
const PREDEFINED: [&str; 2] = ["host", "bridge"];
/// The first API version that rejects a subnet with host bits set, such as `10.0.0.1/24`.
const EXACT_SUBNETS: &str = "1.44";

/// The engine's list of networks, plus the networks that the deploy will create.
#[derive(Default)]
pub(in crate::docker::proposed) struct Networks(pub(super) Vec<Value>);

impl Networks {
    pub async fn of(docker: &Docker) -> Result<Self, DockerError> {
        Ok(Self(docker.get("reading the networks", "/networks").await?))
    }

    /// Records a network that the deploy will create, and returns the reasons why the engine would reject it.
    pub fn create(&mut self, spec: &Value, api: &str) -> Vec<Problem> {
        let name = spec["Name"].as_str().unwrap_or_default();
        let mut found = Vec::from_iter(SERVICE_NAME.refusal(spec));
        let is_local = LOCAL_DRIVERS.iter().any(|driver| spec["Driver"] == *driver);
        let has_name = |other: &Value| match other["Name"].as_str() {
            Some(other_name) if other["Scope"] == "swarm" => other_name.eq_ignore_ascii_case(name),
            other_name => other_name == Some(name),
        };
        if name == "default" || self.0.iter().any(has_name) {
            let hint = "rename the network, or add `external: true` to use the existing one";
            found.push(Problem::new("a network outside the stack already has this name", hint));
        }
        let subnets =
            values_at(spec, "/IPAM/Config").into_iter().map(|pool| pool["Subnet"].as_str().unwrap_or_default());
        found.extend(subnets.filter_map(|subnet| of_subnet(subnet, api)));
        self.0.push(json!({ "Name": name, "Scope": if is_local { "local" } else { "swarm" } }));
        found
    }

    pub(super) fn has_ingress(&self) -> bool {
        self.0.iter().any(|network| network["Ingress"] == true)
    }

    /// Returns the reason why a service cannot join the network `target`, if any. `target` is an id if the swarm has
    /// the network, and otherwise a name.
    pub(super) fn refusal_to_join(&self, target: &str) -> Option<Problem> {
        let network = self.0.iter().rfind(|network| network["Id"] == target || network["Name"] == target)?;
        let name = network["Name"].as_str()?;
        if network["Ingress"] == true {
            let why = format!("`networks` lists the ingress network {name}, which a service cannot join");
            return Some(Problem::new(why, "remove the network; a port under `ports` uses it automatically"));
        }
        (network["Scope"] == "local" && !PREDEFINED.contains(&name)).then(|| {
            let why = format!("`networks` lists {name}, which is local to one node");
            Problem::new(why, "use a network with `driver: overlay`; if a local one has the same name, remove it first")
        })
    }
}

fn of_subnet(text: &str, api: &str) -> Option<Problem> {
    let hint = match text.parse::<IpNet>() {
        Ok(IpNet::V4(subnet)) if subnet != subnet.trunc() && !is_older(api, EXACT_SUBNETS) => {
            format!("write `{}`", subnet.trunc())
        }
        Ok(_) => return None,
        Err(_) => "write a subnet such as `10.20.0.0/24`".to_owned(),
    };
    Some(Problem::new(format!("Docker does not accept `ipam.config.subnet: {text}`"), hint))
}
