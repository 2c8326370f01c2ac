//! The ports that a service publishes.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::Value;

/// The ports with a fixed number that a service occupies.
pub(crate) type PortClaims = BTreeMap<Port, PublishMode>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PublishMode {
    /// Published on every node, through the routing mesh.
    Ingress,
    /// Published only on the nodes that run the service's tasks.
    Host,
}

impl PublishMode {
    /// True if Docker refuses to let two services publish the same port in these modes. Docker accepts two services in
    /// host mode, and leaves the conflict to the scheduler.
    pub(crate) fn excludes(self, other: Self) -> bool {
        self == Self::Ingress || other == Self::Ingress
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublishedPort {
    /// The port number outside the container; `None` if Docker assigns the number.
    pub published: Option<u16>,
    pub target: u16,
    pub protocol: String,
    pub mode: PublishMode,
}

impl PublishedPort {
    /// Reads the ports of an `EndpointSpec`.
    pub fn of_endpoint(endpoint: &Value) -> Vec<Self> {
        endpoint["Ports"].as_array().into_iter().flatten().map(Self::read).collect()
    }

    pub(crate) fn claims(ports: &[Self]) -> PortClaims {
        ports.iter().filter_map(|port| Some((port.claim(port.mode)?, port.mode))).collect()
    }

    fn read(entry: &Value) -> Self {
        let number = |key: &str| entry[key].as_u64().and_then(|number| u16::try_from(number).ok());
        Self {
            published: number("PublishedPort").filter(|number| *number > 0),
            target: number("TargetPort").unwrap_or(0),
            protocol: entry["Protocol"].as_str().filter(|name| !name.is_empty()).unwrap_or("tcp").to_owned(),
            mode: if entry["PublishMode"] == "host" { PublishMode::Host } else { PublishMode::Ingress },
        }
    }

    pub(crate) fn leads_to_tcp(&self, target: u16) -> bool {
        self.target == target && self.protocol == "tcp"
    }

    /// Returns the port that this entry occupies; `None` if the entry has another mode or no fixed number.
    pub fn claim(&self, mode: PublishMode) -> Option<Port> {
        let number = self.published.filter(|_| self.mode == mode)?;
        Some(Port { number: number.into(), protocol: self.protocol.clone() })
    }
}

/// Formats as `8080:80/tcp`. The alternate form (`{:#}`) omits the protocol for TCP: `8080:80`.
impl fmt::Display for PublishedPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let published = self.published.map_or_else(|| "auto".to_owned(), |number| number.to_string());
        let mode = if self.mode == PublishMode::Host { " (host)" } else { "" };
        if f.alternate() && self.protocol == "tcp" {
            return write!(f, "{published}:{}{mode}", self.target);
        }
        write!(f, "{published}:{}/{}{mode}", self.target, self.protocol)
    }
}

/// A port number with its protocol, which only one service can publish on a node or in the routing mesh.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("{number}/{protocol}")]
pub struct Port {
    pub number: u64,
    pub protocol: String,
}
