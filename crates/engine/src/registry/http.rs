//! The pooled HTTP client for registries. A response is either read completely, with a size limit, or streamed.
//!
//! HTTP/2 is used if a registry offers it, so that many lookups share one connection.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use http::{HeaderMap, Request, StatusCode, Uri, Version};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::client::legacy::connect::Connected;
use tokio::time::Instant;

use super::error::{RegistryConnectError, RegistryHttpError, root};
use super::tls::RegistryTls;
pub(super) use crate::http::HttpResponse;
use crate::http::{Connection, MemoryOpener, PooledClient, find, pool, send};
use crate::lock;

/// How long requests to an unreachable host fail immediately. Otherwise two hundred image lookups could time out one
/// after another.
const AGAIN: Duration = Duration::from_secs(5);
/// How long an idle connection is kept. Registries and load balancers close theirs after 60 s or more.
const IDLE: Duration = Duration::from_secs(30);

/// A function that connects to a registry that is served within this process.
pub type RegistryMemoryOpener = MemoryOpener<RegistryConnectError>;

#[derive(Clone)]
pub enum RegistryTransport {
    /// TCP, with TLS if the scheme is `https`.
    Net(Arc<RegistryTls>),
    /// An in-process pipe, used for every host and both schemes.
    Memory(RegistryMemoryOpener),
}

/// A response whose body has not been read yet.
#[derive(Debug)]
pub(super) struct StreamedResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    body: Incoming,
    host: String,
}

/// The HTTP client for registries. Clones share the connection pool.
#[derive(Clone)]
pub(super) struct RegistryHttpClient {
    client: PooledClient,
    connector: RegistryConnector,
    /// The HTTP version of each server's last response.
    versions: Arc<Mutex<HashMap<String, Version>>>,
}

impl RegistryHttpClient {
    /// Creates a client. `connect` is the timeout for DNS lookup and connecting together, and applies again to the TLS
    /// handshake.
    pub fn new(dial: RegistryTransport, connect: Duration) -> Self {
        let connector = RegistryConnector { dial, connect, down: Arc::default() };
        let shared = connector.clone();
        let connect = move |uri| {
            let connector = shared.clone();
            async move { Ok(connector.reach(&uri).await?) }.boxed()
        };
        Self { client: pool(connect, IDLE), connector, versions: Arc::default() }
    }

    /// Tests whether a server accepts a TLS connection. Returns `None` if its name does not resolve.
    ///
    /// A refused handshake counts as no TLS, because an unrelated server may be listening on port 443. Docker falls
    /// back to plain HTTP in that case too (moby, `distribution/pull.go`).
    pub(super) async fn accepts_tls(&self, authority: &str) -> Option<bool> {
        let uri = format!("https://{authority}/").parse().ok()?;
        match self.connector.dial(&uri).await {
            Ok(_) => {
                self.connector.note(authority, None);
                Some(true)
            }
            Err(error) if error.is_name() => {
                self.connector.note(authority, Some(error));
                None
            }
            Err(_) => Some(false),
        }
    }

    /// True if the server's last response came over HTTP/2.
    pub(super) fn is_multiplexed(&self, authority: &str) -> bool {
        lock(&self.versions).get(authority) == Some(&Version::HTTP_2)
    }

    /// True if the last attempt to connect to the server failed.
    pub(super) fn is_down(&self, authority: &str) -> bool {
        lock(&self.connector.down).contains_key(authority)
    }

    /// True if the DNS lookup for the server failed at the last attempt.
    pub(crate) fn is_unresolved(&self, authority: &str) -> bool {
        lock(&self.connector.down).get(authority).is_some_and(|(_, error)| error.is_name())
    }

    /// Sends a request and reads the whole response. Fails if the body exceeds `most` bytes. The caller must apply a
    /// timeout.
    pub async fn send(&self, request: &Request<Bytes>, most: usize) -> Result<HttpResponse, RegistryHttpError> {
        self.open(request).await?.whole(most).await
    }

    /// Sends a request and waits for the response headers. The caller must apply a timeout.
    ///
    /// The request is retried once if the server was just closing a reused connection. That is safe because no registry
    /// request changes anything.
    pub async fn open(&self, request: &Request<Bytes>) -> Result<StreamedResponse, RegistryHttpError> {
        match self.open_once(request).await {
            Err((_, true)) => self.open_once(request).await,
            other => other,
        }
        .map_err(|(fault, _)| fault)
    }

    /// Sends a request without retrying. The flag in the error is true if the request may be sent again.
    async fn open_once(&self, request: &Request<Bytes>) -> Result<StreamedResponse, (RegistryHttpError, bool)> {
        let host = request.uri().authority().map_or_else(String::new, ToString::to_string);
        let mut request = request.clone().map(Full::new);
        // Add the proxy's credentials for plain HTTP only. Inside a TLS tunnel, the header would reach the registry.
        let proxy = match (&self.connector.dial, request.uri().scheme_str()) {
            (RegistryTransport::Net(trust), Some("http")) => trust.policy.proxies.to(request.uri()).ok().flatten(),
            _ => None,
        };
        let login = proxy.as_ref().and_then(|proxy| proxy.login.clone());
        request.headers_mut().extend(login.map(|login| (http::header::PROXY_AUTHORIZATION, login)));
        let response = send(&self.client, None, request).await.map_err(|error| {
            if let Some(dial) = find::<RegistryConnectError>(&error) {
                return (RegistryHttpError::Dial(dial.clone()), false);
            }
            // When an HTTP/2 connection closes, cleanly or not, all its open requests fail.
            let is_shared = error.connect_info().is_some_and(Connected::is_negotiated_h2);
            let again = is_shared || find::<hyper::Error>(&error).is_some_and(hyper::Error::is_incomplete_message);
            let has_asked = matches!(&self.connector.dial, RegistryTransport::Net(tls) if tls.was_asked_by(&host));
            if has_asked && !lock(&self.versions).contains_key(&host) {
                return (RegistryConnectError::Tls(host.clone(), super::error::wants_certificate(&host)).into(), again);
            }
            (RegistryHttpError::Broken(host.clone(), root(&error)), again)
        })?;
        let (head, body) = response.into_parts();
        // Some proxies answer a wrong password with 401, as a registry would.
        let realm =
            head.headers.get(http::header::WWW_AUTHENTICATE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let is_its_refusal = head.status == StatusCode::UNAUTHORIZED
            && realm.to_lowercase().contains("proxy")
            && !head.headers.contains_key("docker-distribution-api-version");
        if is_its_refusal && let Some(proxy) = proxy {
            let why = format!("the proxy {} rejected the proxy credentials", proxy.name);
            return Err((RegistryConnectError::Proxy(why).into(), false));
        }
        lock(&self.versions).insert(host.clone(), head.version);
        Ok(StreamedResponse { status: head.status, headers: head.headers, body, host })
    }
}

impl StreamedResponse {
    /// Returns the host that sent the response. After a redirect, this may not be the registry.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the next bytes of the body, or `None` at the end of the body.
    pub(crate) async fn chunk(&mut self) -> Result<Option<Bytes>, RegistryHttpError> {
        while let Some(frame) = self.body.frame().await {
            let frame = frame.map_err(|error| RegistryHttpError::Broken(self.host.clone(), root(&error)))?;
            if let Ok(data) = frame.into_data() {
                return Ok(Some(data));
            }
        }
        Ok(None)
    }

    /// Reads the rest of the response. Fails if the body exceeds `most` bytes.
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

#[derive(Clone)]
struct RegistryConnector {
    dial: RegistryTransport,
    connect: Duration,
    /// The hosts whose last connection attempt failed, with the time and the error.
    down: Arc<Mutex<HashMap<String, (Instant, RegistryConnectError)>>>,
}

impl RegistryConnector {
    /// Marks a host as down with the given error, or as up if `error` is `None`.
    fn note(&self, authority: &str, error: Option<RegistryConnectError>) {
        match error {
            None => lock(&self.down).remove(authority),
            Some(error) => lock(&self.down).insert(authority.to_owned(), (Instant::now(), error)),
        };
    }

    async fn reach(&self, uri: &Uri) -> Result<Connection, RegistryConnectError> {
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let lately = lock(&self.down).get(authority).cloned();
        if let Some((_, error)) = lately.filter(|(at, _)| at.elapsed() < AGAIN) {
            return Err(error);
        }
        let reached = self.dial(uri).await;
        self.note(authority, reached.as_ref().err().cloned());
        reached
    }

    async fn dial(&self, uri: &Uri) -> Result<Connection, RegistryConnectError> {
        match &self.dial {
            RegistryTransport::Memory(memory) => memory(uri).map(Connection::new),
            RegistryTransport::Net(trust) => {
                if let Some(proxy) = trust.policy.proxies.to(uri)? {
                    return Ok(proxy.connect(uri, &**trust, self.connect).await?);
                }
                let net = crate::http::Connector::Net { tls: Some(trust.clone()), limit: Some(self.connect) };
                net.connect(uri).await.map_err(RegistryConnectError::from)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use crate::registry::test_server::*;
    use crate::registry::*;

    #[tokio::test(start_paused = true)]
    async fn a_stall_in_the_head_or_in_the_body_has_an_end() {
        let late = Fake::new(|_| ScriptedReply { after: Duration::from_secs(3600), ..manifest(&index()) });
        let stalled = Fake::new(|came| ScriptedReply { stalls: came.method == Method::GET, ..manifest(&index()) });
        for fake in [late, stalled] {
            let since = Instant::now();
            let why = fake.registry(CredentialStore::default()).look(&image("reg.example/pg:1")).await;
            assert_eq!(why, Err(LookupError::Unreachable("reg.example did not answer in full within 10 s".into())));
            assert_eq!(since.elapsed().as_secs(), 10);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn eight_at_a_time_and_each_once() {
        let now = Arc::new(AtomicUsize::new(0));
        let most = Arc::new(AtomicUsize::new(0));
        let (counts, peak) = (now.clone(), most.clone());
        let fake = Fake::new(move |_| {
            let at_once = counts.fetch_add(1, Ordering::SeqCst) + 1;
            peak.fetch_max(at_once, Ordering::SeqCst);
            let counts = counts.clone();
            tokio::spawn(async move {
                tokio::time::sleep(Duration::from_millis(100)).await;
                counts.fetch_sub(1, Ordering::SeqCst);
            });
            ScriptedReply { after: Duration::from_millis(100), ..status(404) }
        });
        let registry = fake.registry(CredentialStore::default());
        let images: Vec<ImageRef> = (0..40).map(|nth| image(&format!("reg.example/pg:{}", nth / 2))).collect();
        let facts = futures_util::future::join_all(images.iter().map(|image| registry.look(image))).await;
        assert!(facts.iter().all(|fact| *fact == Err(LookupError::NotFound)));
        assert_eq!((most.load(Ordering::SeqCst), fake.lines().len()), (8, 40), "a HEAD and the GET that decides");
        registry.look(&images[0]).await.unwrap_err();
        assert_eq!(fake.lines().len(), 42, "an answer is not kept by tag");
    }

    #[tokio::test]
    async fn an_answer_without_end_is_not_read() {
        let fake = Fake::new(|came| match came.method {
            Method::HEAD => manifest(&index()),
            _ => status(200).body(vec![b' '; 5 << 20]),
        });
        let why = fake.registry(CredentialStore::default()).look(&image("reg.example/pg:1")).await;
        assert_eq!(why, Err(LookupError::Other("the response from reg.example is larger than 4194304 bytes".into())));
    }

    #[tokio::test]
    async fn nobody_there() {
        let policy = ConnectionPolicy { insecure: vec!["127.0.0.0/8".into()], ..ConnectionPolicy::default() };
        let registry = RegistryClient::new(policy, CredentialStore::default());
        let refused = registry.look(&image("127.0.0.1:1/pg:1")).await;
        assert_eq!(refused, Err(LookupError::Unreachable("cannot connect to 127.0.0.1:1: connection refused".into())));
        assert!(!registry.is_unresolved(&image("127.0.0.1:1/pg:1")));

        let registry = Fake::new(|_| status(200)).registry(CredentialStore::default());
        let nowhere = image("nowhere.example/pg:1");
        let why = registry.look(&nowhere).await;
        assert_eq!(
            why,
            Err(LookupError::Unreachable("the name nowhere.example does not resolve on this machine".into()))
        );
        assert!(registry.is_unresolved(&nowhere));
    }

    #[tokio::test]
    async fn a_connection_that_was_being_closed_is_no_failure() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let fake = Fake::new(|_| manifest(&index()));
        let served = fake.clone();
        tokio::spawn(async move {
            for nth in 0..u32::MAX {
                let (mut stream, _) = listener.accept().await.unwrap();
                // The first connection is the attempt with TLS.
                if nth < 2 {
                    // Accepts the request and closes the connection, like a server whose idle timeout expires at that
                    // moment.
                    let _ = tokio::io::AsyncReadExt::read(&mut stream, &mut [0; 1024]).await;
                } else {
                    tokio::spawn(served.clone().serve("http://x".parse().unwrap(), stream));
                }
            }
        });
        let policy = ConnectionPolicy { insecure: vec![host.clone()], ..ConnectionPolicy::default() };
        let registry = RegistryClient::new(policy, CredentialStore::default());
        assert!(registry.look(&image(&format!("{host}/pg:1"))).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn an_insecure_registry_whose_name_did_not_resolve_is_used_over_plain_http_later() {
        let (fake, tries) = (Fake::new(|_| status(404)), AtomicUsize::new(0));
        let memory: RegistryMemoryOpener = Arc::new(move |uri| {
            let host = uri.to_string();
            if tries.fetch_add(1, Ordering::SeqCst) == 0 {
                return Err(RegistryConnectError::NoName(host));
            }
            if uri.scheme_str() == Some("https") {
                // On that host, port 443 belongs to another server, which has no certificate for this name.
                return Err(RegistryConnectError::Tls(host, "received fatal alert: UnrecognisedName".to_owned()));
            }
            let (ours, theirs) = tokio::io::duplex(64 * 1024);
            tokio::spawn(fake.clone().serve(uri.clone(), theirs));
            Ok(ours)
        });
        let policy = ConnectionPolicy { insecure: vec!["plain.example".into()], ..ConnectionPolicy::default() };
        let registry = RegistryClient::over(RegistryTransport::Memory(memory), policy, CredentialStore::default());
        let wanted = image("plain.example/pg:1");
        assert!(matches!(registry.look(&wanted).await, Err(LookupError::Unreachable(_))));
        tokio::time::advance(Duration::from_secs(6)).await;
        assert_eq!(registry.look(&wanted).await, Err(LookupError::NotFound));
    }
}
