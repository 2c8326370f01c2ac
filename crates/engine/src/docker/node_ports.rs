//! Requests to servers on the nodes of a swarm, past its engine.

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

/// The longest answer, in bytes.
const LONGEST: usize = 8 << 20;

/// A client for such servers.
pub(crate) struct PortClient(HttpClient);

impl Docker {
    /// Returns whether the addresses of the nodes mean the same here. Behind SSH they may be those of other machines.
    pub(crate) fn shares_network(&self) -> bool {
        !self.address().starts_with("ssh://")
    }

    /// Returns whether a server accepts a connection in time. Those in this process speak HTTP.
    pub(crate) async fn connects(&self, host: &str, port: u16, time: Duration) -> bool {
        if let (EngineAddress::Memory(_), Ok(client)) = (&self.endpoint().host, self.port_client(None)) {
            return client.call(&base_url(false, host, port), None, time).await.is_ok();
        }
        matches!(tokio::time::timeout(time, tokio::net::TcpStream::connect((host, port))).await, Ok(Ok(_)))
    }

    /// Returns a client, with TLS if there are settings for it. The nodes of a swarm in this process are in it too.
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
    /// Returns the status of a GET that names this `host`, if there is an answer.
    pub(crate) async fn status(&self, url: &str, host: Option<&str>, time: Duration) -> Option<u16> {
        let headers = Vec::from_iter(host.map(|host| ("host", host.to_owned())));
        let request = build("asking", Method::GET, url, Bytes::new(), &headers).ok()?;
        Some(self.0.call("asking", request, EngineCallLimits { time, bytes: LONGEST }).await.ok()?.status.as_u16())
    }

    /// Sends a GET, or a POST of this body, once. Returns the status and the body, which is null unless it is JSON.
    ///
    /// # Errors
    /// Why there is no answer.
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

/// Returns the address of a server, without a path.
pub(crate) fn base_url(tls: bool, host: &str, port: u16) -> String {
    let scheme = if tls { "https" } else { "http" };
    if host.contains(':') { format!("{scheme}://[{host}]:{port}") } else { format!("{scheme}://{host}:{port}") }
}
