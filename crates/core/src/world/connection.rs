//! The engine through which a cluster is observed, and the state of the connection to that engine.

#[cfg(doc)]
use super::World;
use crate::swarm::NodeId;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EngineInfo {
    /// The swarm's id, as `/info` reports it.
    pub swarm: String,
    pub node: NodeId,
    pub host: String,
    /// The Docker API version in use, which is the version that the engine reports.
    pub api: String,
    /// The engine's version (`20.10.24`).
    pub version: String,
    /// Insecure registries, which the engine contacts over plain HTTP: a host,
    /// host:port, or a network in CIDR notation.
    pub insecure: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ConnectionState {
    #[default]
    Connecting,
    /// Nobody has opened the cluster yet, so it is not connected.
    Closed,
    /// The cluster responds, and its event stream is connected.
    Live,
    /// The cluster does not respond, or not as a swarm manager. [`World::heard`] says how old the known data is.
    Lost {
        /// Why the connection is lost, as a message for the user.
        why: String,
        /// What the operator can do to restore the connection.
        hint: String,
    },
}
