//! The pooled HTTP client for registries: answers read whole with limits, or as a stream.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use http::{HeaderMap, Request, StatusCode, Uri, Version};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::client::legacy::Error as ClientError;
use hyper_util::client::legacy::connect::Connected;
use tokio::time::Instant;

use super::error::{RegistryConnectError, RegistryHttpError, root};
use super::tls::RegistryTls;
pub(super) use crate::http::HttpResponse;
use crate::http::{Connection, MemoryOpener, PooledClient, find, pool, send};

/// The time for which a host that could not be reached is not tried again: two hundred references must not time out
/// one after another.
const AGAIN: Duration = Duration::from_secs(5);
/// The time for which an idle connection is kept; registries and load balancers close theirs at 60 s or later.
const IDLE: Duration = Duration::from_secs(30);

/// An opener that returns one end of an in-process pipe instead of a connection; the other end is served in this
/// process.
pub type RegistryMemoryOpener = MemoryOpener<RegistryConnectError>;

/// The transport to registries.
#[derive(Clone)]
pub enum RegistryTransport {
    /// TCP, with TLS over it where the scheme is `https`.
    Net(Arc<RegistryTls>),
    /// An in-process pipe, for every host and both schemes.
    Memory(RegistryMemoryOpener),
}

/// An answer whose body has not been read yet.
#[derive(Debug)]
pub(super) struct StreamedResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    body: Incoming,
    host: String,
}

/// The HTTP client for registries. Clones share its connections.
#[derive(Clone)]
pub(super) struct RegistryHttpClient {
    client: PooledClient,
    connector: RegistryConnector,
    /// The protocol of each server's last answer.
    versions: Arc<Mutex<HashMap<String, Version>>>,
}

/// The hosts whose last connection attempt failed, with the time and the error.
#[derive(Clone, Default)]
struct UnreachableHosts(Arc<Mutex<HashMap<String, (Instant, RegistryConnectError)>>>);

impl UnreachableHosts {
    fn with<T>(&self, work: impl FnOnce(&mut HashMap<String, (Instant, RegistryConnectError)>) -> T) -> T {
        work(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Records the result of an attempt to connect: its error, if it failed.
    fn note(&self, authority: &str, error: Option<RegistryConnectError>) {
        self.with(|down| match error {
            None => down.remove(authority),
            Some(error) => down.insert(authority.to_owned(), (Instant::now(), error)),
        });
    }
}

impl RegistryHttpClient {
    /// Creates a client; `connect` limits name resolution and connecting together, and again the TLS handshake.
    pub fn new(dial: RegistryTransport, connect: Duration) -> Self {
        let connector = RegistryConnector { dial, connect, down: UnreachableHosts::default() };
        let shared = connector.clone();
        let connect = move |uri| {
            let connector = shared.clone();
            async move { Ok(connector.reach(&uri).await?) }.boxed()
        };
        Self { client: pool(connect, IDLE), connector, versions: Arc::default() }
    }

    /// Returns whether a server accepts a TLS connection; `None` if its name does not resolve.
    ///
    /// A refused handshake counts as no TLS: the engine uses plain HTTP then too (moby, `distribution/pull.go`), as
    /// another server may refuse it on port 443.
    pub(super) async fn accepts_tls(&self, authority: &str) -> Option<bool> {
        let uri = format!("https://{authority}/").parse().ok()?;
        match self.connector.dial(&uri).await {
            Ok(_) => {
                self.connector.down.note(authority, None);
                Some(true)
            }
            Err(error) if error.is_name() => {
                self.connector.down.note(authority, Some(error));
                None
            }
            Err(_) => Some(false),
        }
    }

    /// Returns whether a server's last answer came over HTTP/2.
    pub(super) fn is_multiplexed(&self, authority: &str) -> bool {
        super::lock(&self.versions).get(authority) == Some(&Version::HTTP_2)
    }

    /// Returns whether the last attempt to connect to a server failed.
    pub(super) fn is_down(&self, authority: &str) -> bool {
        self.connector.down.with(|down| down.contains_key(authority))
    }

    /// Returns whether this host's name did not resolve at the last attempt.
    pub(crate) fn is_unresolved(&self, authority: &str) -> bool {
        self.connector.down.with(|down| down.get(authority).is_some_and(|(_, error)| error.is_name()))
    }

    /// Sends a request and reads the whole answer; more than `most` bytes is a fault. The caller limits the time.
    pub async fn send(&self, request: &Request<Bytes>, most: usize) -> Result<HttpResponse, RegistryHttpError> {
        self.open(request).await?.whole(most).await
    }

    /// Sends a request and waits for the head of the answer. The caller limits the time.
    ///
    /// If the other side was just closing a reused connection, the request is sent once more: none of our requests
    /// changes anything.
    pub async fn open(&self, request: &Request<Bytes>) -> Result<StreamedResponse, RegistryHttpError> {
        match self.open_once(request).await {
            Err((_, true)) => self.open_once(request).await,
            other => other,
        }
        .map_err(|(fault, _)| fault)
    }

    async fn open_once(&self, request: &Request<Bytes>) -> Result<StreamedResponse, (RegistryHttpError, bool)> {
        let host = request.uri().authority().map_or_else(String::new, ToString::to_string);
        let request = request.clone().map(Full::new);
        let response = send(&self.client, None, request).await.map_err(|error| broken(&host, &error))?;
        let (head, body) = response.into_parts();
        super::lock(&self.versions).insert(host.clone(), head.version);
        Ok(StreamedResponse { status: head.status, headers: head.headers, body, host })
    }
}

impl StreamedResponse {
    /// Returns the host that answered; after redirects it may differ from the registry.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the next bytes of the body; `None` at its end.
    pub(crate) async fn chunk(&mut self) -> Result<Option<Bytes>, RegistryHttpError> {
        while let Some(frame) = self.body.frame().await {
            let frame = frame.map_err(|error| RegistryHttpError::Broken(self.host.clone(), root(&error)))?;
            if let Ok(data) = frame.into_data() {
                return Ok(Some(data));
            }
        }
        Ok(None)
    }

    /// Reads the whole answer; more than `most` bytes is a fault.
    pub async fn whole(mut self, most: usize) -> Result<HttpResponse, RegistryHttpError> {
        let mut whole = BytesMut::new();
        while let Some(data) = self.chunk().await? {
            if whole.len() + data.len() > most {
                return Err(RegistryHttpError::TooLarge(self.host, most));
            }
            whole.extend_from_slice(&data);
        }
        Ok(HttpResponse { status: self.status, headers: self.headers, body: whole.freeze() })
    }
}

/// Returns the fault, and whether the same request may be sent again.
fn broken(host: &str, error: &ClientError) -> (RegistryHttpError, bool) {
    if let Some(dial) = find::<RegistryConnectError>(error) {
        return (RegistryHttpError::Dial(dial.clone()), false);
    }
    // An HTTP/2 connection takes all its requests with it when it ends, in order or not.
    let is_shared = error.connect_info().is_some_and(Connected::is_negotiated_h2);
    let again = is_shared || find::<hyper::Error>(error).is_some_and(hyper::Error::is_incomplete_message);
    (RegistryHttpError::Broken(host.to_owned(), root(error)), again)
}

#[derive(Clone)]
struct RegistryConnector {
    dial: RegistryTransport,
    connect: Duration,
    down: UnreachableHosts,
}

impl RegistryConnector {
    async fn reach(&self, uri: &Uri) -> Result<Connection, RegistryConnectError> {
        let authority = uri.authority().map_or("", |it| it.as_str());
        let lately = self.down.with(|down| down.get(authority).cloned());
        if let Some((_, error)) = lately.filter(|(at, _)| at.elapsed() < AGAIN) {
            return Err(error);
        }
        let reached = self.dial(uri).await;
        self.down.note(authority, reached.as_ref().err().cloned());
        reached
    }

    async fn dial(&self, uri: &Uri) -> Result<Connection, RegistryConnectError> {
        match &self.dial {
            RegistryTransport::Memory(memory) => memory(uri).map(Connection::new),
            RegistryTransport::Net(trust) => {
                let net = crate::http::Connector::Net { tls: Some(trust.clone()), limit: Some(self.connect) };
                net.connect(uri).await.map_err(RegistryConnectError::from)
            }
        }
    }
}
