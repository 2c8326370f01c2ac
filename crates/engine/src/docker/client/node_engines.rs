//! Connects to the engines of other nodes, through the address pattern in the `node_host` setting. These connections
//! never prompt for a password.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use pinnace_core::swarm::id::NodeId;
use serde_json::Value;

use super::{Docker, encoded};
use crate::docker::endpoint::EndpointInputs;
use crate::lock;

/// The time limit for logging in to a node and receiving the first response.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Default)]
pub(super) struct NodeEngines {
    node_host: OnceLock<String>,
    /// The connection state of each node. The inner lock lets only one caller connect at a time, so that a refused
    /// login is not repeated.
    known: Mutex<BTreeMap<NodeId, Arc<tokio::sync::Mutex<Reach>>>>,
}

#[derive(Default)]
enum Reach {
    #[default]
    Untried,
    Open(Docker),
    /// The SSH connection failed for this reason. It is not retried, because repeated failures can lock the user out of
    /// that machine.
    Refused(String),
}

/// Replaces `{hostname}` and `{address}` in `node_host`. A node reports these values itself, so anything other than a
/// plain host name or IP address is rejected.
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
    /// Sets the address pattern, such as `ssh://{hostname}`, through which the client reaches containers on other
    /// nodes. Only the first call has an effect.
    pub fn reach_nodes_at(&self, node_host: &str) {
        let _ = self.inner.node_engines.node_host.set(node_host.to_owned());
    }

    /// Connects to the engine of another node in read-only mode. Returns `None` if `node_host` is not set.
    pub(in crate::docker) async fn engine_of(&self, node: &NodeId) -> Option<Result<Self, String>> {
        let node_host = self.inner.node_engines.node_host.get()?;
        let reach = Arc::clone(lock(&self.inner.node_engines.known).entry(node.clone()).or_default());
        let mut reach = reach.lock().await;
        Some(Box::pin(self.connect(node_host, node, &mut reach)).await)
    }

    /// Connects to the engine of another node with write access, for a backup or a prune. Returns `None` if `node_host`
    /// is not set, and an error if it leads to the wrong node.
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
