//! The engines of other nodes, through a `node_host` that the user has set. Nobody is asked for a password.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use pinnace_core::swarm::id::NodeId;
use serde_json::Value;

use super::{Docker, encoded};
use crate::docker::endpoint::EndpointInputs;
use crate::lock;

/// The longest wait for a login and the first answer.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Default)]
pub(super) struct NodeEngines {
    node_host: OnceLock<String>,
    /// One caller at a time connects to a node, so that a refusal is met once.
    known: Mutex<BTreeMap<NodeId, Arc<tokio::sync::Mutex<Reach>>>>,
}

#[derive(Default)]
enum Reach {
    #[default]
    Untried,
    Open(Docker),
    /// SSH is not tried again: repeated refusals can lock the user out of that machine.
    Refused(String),
}

/// Fills in `node_host`. A node reports its own name, which must not lead anywhere but to a host.
fn address(node_host: &str, node: &Value) -> Result<String, String> {
    let mut address = node_host.to_owned();
    for (place, value) in [("{hostname}", &node["Description"]["Hostname"]), ("{address}", &node["Status"]["Addr"])] {
        let value = value.as_str().unwrap_or_default();
        let is_plain = value.starts_with(|c: char| c.is_ascii_alphanumeric())
            && value.chars().all(|c| c.is_ascii_alphanumeric() || ".-_".contains(c));
        let is_host = value.parse::<std::net::IpAddr>().map_or(is_plain, |ip| !ip.is_unspecified());
        if address.contains(place) && !is_host {
            return Err(format!("the node has no usable {place} for `node_host`"));
        }
        address = address.replace(place, value);
    }
    Ok(address)
}

impl Docker {
    /// Lets it read containers on other nodes.
    pub fn reach_nodes_at(&self, node_host: &str) {
        let _ = self.inner.node_engines.node_host.set(node_host.to_owned());
    }

    /// Returns a read-only client for the engine of a node; `None` without a `node_host`.
    pub(in crate::docker) async fn engine_of(&self, node: &NodeId) -> Option<Result<Self, String>> {
        let node_host = self.inner.node_engines.node_host.get()?;
        let reach = Arc::clone(lock(&self.inner.node_engines.known).entry(node.clone()).or_default());
        let mut reach = reach.lock().await;
        Some(Box::pin(self.connect(node_host, node, &mut reach)).await)
    }

    /// Returns a client that may also write, for a backup or a prune. A `node_host` that leads to another node is refused.
    pub async fn writing_engine_of(&self, node: &NodeId) -> Option<Result<Self, String>> {
        let reader = self.engine_of(node).await?;
        let checked = async {
            let reader = reader?;
            if reader.info().await.map_err(|fault| fault.why())?.engine.node != *node {
                return Err("`node_host` points to the Docker daemon of another node".to_owned());
            }
            Self::new(reader.endpoint().clone(), self.is_read_only()).map_err(|fault| fault.why())
        };
        Some(Box::pin(checked).await)
    }

    async fn connect(&self, node_host: &str, node: &NodeId, reach: &mut Reach) -> Result<Self, String> {
        let engine = match reach {
            Reach::Refused(why) => return Err(why.clone()),
            Reach::Open(engine) => engine.clone(),
            Reach::Untried => {
                let node = self
                    .get("reading a node", &format!("/nodes/{}", encoded(node)))
                    .await
                    .map_err(|fault| fault.why())?;
                let endpoint = EndpointInputs::from_env(Some(address(node_host, &node)?), None).endpoint();
                endpoint.and_then(|endpoint| Self::new(endpoint, true)).map_err(|fault| fault.why())?
            }
        };
        let why = match tokio::time::timeout(CONNECT_TIMEOUT, engine.ping()).await {
            Ok(Ok(_)) => {
                *reach = Reach::Open(engine.clone());
                return Ok(engine);
            }
            Ok(Err(fault)) => format!("`node_host` failed: {}", fault.why()),
            Err(_) => format!("`node_host` did not answer within {} s", CONNECT_TIMEOUT.as_secs()),
        };
        if engine.endpoint().host.is_ssh() {
            *reach = Reach::Refused(why.clone());
        }
        Err(why)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_node_fills_in_only_a_host() {
        for (node_host, hostname, ip, expected) in [
            ("ssh://ops@{hostname}", "wrk-1.example", "0.0.0.0", Some("ssh://ops@wrk-1.example")),
            ("ssh://{address}", "a b", "10.0.0.2", Some("ssh://10.0.0.2")),
            ("ssh://{address}", "wrk-1", "0.0.0.0", None),
            ("ssh://{hostname}", "root@other:22", "10.0.0.2", None),
            ("unix:///run/{hostname}/docker.sock", "..", "10.0.0.2", None),
        ] {
            let node = json!({ "Description": { "Hostname": hostname }, "Status": { "Addr": ip } });
            assert_eq!(address(node_host, &node).ok().as_deref(), expected);
        }
    }
}
