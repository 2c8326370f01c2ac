//! Sends requests directly to ports on the swarm's nodes, without going through Docker.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::Method;
use serde_json::Value;

use super::client::build;
use super::http_client::{EngineCallLimits, HttpClient};
use super::tls::CertificatePaths;
use super::{Docker, DockerError, EngineAddress};
use crate::http::Connector;

/// The maximum size of a response, in bytes.
const LONGEST: usize = 8 << 20;

pub(crate) struct PortClient(HttpClient);

impl Docker {
    /// True if the nodes' addresses are assumed to be valid from this machine. Over SSH, the same addresses may belong
    /// to unrelated machines.
    pub(crate) fn shares_network(&self) -> bool {
        !self.address().starts_with("ssh://")
    }

    /// True if `host` accepts a TCP connection on `port` within `time`. A simulated swarm is checked with an HTTP
    /// request instead.
    pub(crate) async fn connects(&self, host: &str, port: u16, time: Duration) -> bool {
        if let (EngineAddress::Memory(_), Ok(client)) = (&self.endpoint().host, self.port_client(None)) {
            return client.call(&base_url(false, host, port), None, time).await.is_ok();
        }
        matches!(tokio::time::timeout(time, tokio::net::TcpStream::connect((host, port))).await, Ok(Ok(_)))
    }

    /// Creates a client for servers on the nodes, with TLS if `tls` is given. For a simulated swarm, the client
    /// connects in memory.
    pub(crate) fn port_client(&self, tls: Option<&CertificatePaths>) -> Result<PortClient, DockerError> {
        let connector = match (&self.endpoint().host, tls) {
            (EngineAddress::Memory(open), _) => Connector::Memory(Arc::clone(open)),
            (_, Some(tls)) => Connector::Net { tls: Some(Arc::new(tls.load()?)), limit: None },
            (_, None) => Connector::Net { tls: None, limit: None },
        };
        Ok(PortClient(HttpClient::new(connector, None, http::HeaderMap::new())))
    }
}

impl PortClient {
    /// Sends a GET with an optional `Host` header, and returns the response's status. Returns `None` if the request
    /// fails.
    pub(crate) async fn status(&self, url: &str, host: Option<&str>, time: Duration) -> Option<u16> {
        let headers = Vec::from_iter(host.map(|host| ("host", host.to_owned())));
        let request = build("asking", Method::GET, url, Bytes::new(), &headers).ok()?;
        Some(self.0.call("asking", request, EngineCallLimits { time, bytes: LONGEST }).await.ok()?.status.as_u16())
    }

    /// Sends a GET, or a POST if `body` is given. Returns the status and the JSON response, which is null if the
    /// response is not JSON.
    ///
    /// # Errors
    /// A message that explains why there was no response.
    pub(crate) async fn call(&self, url: &str, body: Option<&Value>, time: Duration) -> Result<(u16, Value), String> {
        let (method, body) = body.map_or((Method::GET, Bytes::new()), |body| (Method::POST, body.to_string().into()));
        let request = build("asking", method, url, body, &[]).map_err(|_| "the address is not valid".to_owned())?;
        match self.0.call("asking", request, EngineCallLimits { time, bytes: LONGEST }).await {
            Ok(answer) => Ok((answer.status.as_u16(), serde_json::from_slice(&answer.body).unwrap_or_default())),
            Err(DockerError::Unreachable { why, .. } | DockerError::Broken { why, .. }) => Err(why),
            Err(DockerError::Timeout { .. }) => Err(format!("no answer in {} s", time.as_secs())),
            Err(other) => Err(other.to_string()),
        }
    }
}

/// Formats a URL without a path, such as `http://10.0.0.1:8008`. An IPv6 address is put in brackets.
pub(crate) fn base_url(tls: bool, host: &str, port: u16) -> String {
    let scheme = if tls { "https" } else { "http" };
    if host.contains(':') { format!("{scheme}://[{host}]:{port}") } else { format!("{scheme}://{host}:{port}") }
}
