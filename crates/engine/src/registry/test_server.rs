//! A small in-process registry for testing the registry client.

pub(super) use std::collections::BTreeMap;
pub(super) use std::convert::Infallible;
pub(super) use std::path::PathBuf;
pub(super) use std::sync::atomic::{AtomicBool, Ordering};
pub(super) use std::time::Duration;

pub(super) use ::http::{Method, Request, Response, StatusCode, Uri};
pub(super) use bytes::Bytes;
pub(super) use futures_util::{StreamExt as _, stream};
pub(super) use http_body_util::{BodyExt as _, StreamBody};
pub(super) use hyper::body::{Frame, Incoming};
pub(super) use hyper_util::rt::TokioIo;
pub(super) use pinnace_core::reference::Platform;
pub(super) use pinnace_core::text::hash::hex;
pub(super) use sha2::{Digest as _, Sha256};
pub(super) use tokio::io::{AsyncRead, AsyncWrite};

use super::*;
pub(super) use crate::credentials::Redacted;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReceivedRequest {
    pub method: Method,
    pub host: String,
    pub path: String,
    pub headers: BTreeMap<String, String>,
    pub body: String,
}

impl ReceivedRequest {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }

    /// Formats the request as `HEAD scheme://host/path`.
    pub fn line(&self) -> String {
        format!("{} {}{}", self.method, self.host, self.path)
    }
}

#[derive(Clone, Default)]
pub(super) struct ScriptedReply {
    pub status: u16,
    pub headers: Vec<(&'static str, String)>,
    pub body: Vec<u8>,
    /// If true, the body never ends and the connection stays open.
    pub stalls: bool,
    /// The delay before the response headers are sent.
    pub after: Duration,
}

pub(super) fn status(status: u16) -> ScriptedReply {
    ScriptedReply { status, ..ScriptedReply::default() }
}

impl ScriptedReply {
    pub fn with(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    pub fn body(mut self, body: impl Into<Vec<u8>>) -> Self {
        self.body = body.into();
        self
    }
}

pub(super) fn sha(body: &[u8]) -> String {
    format!("sha256:{}", hex(&Sha256::digest(body)))
}

/// Returns a reply with a manifest and its digest header, suitable for both HEAD and GET.
pub(super) fn manifest(body: &str) -> ScriptedReply {
    status(200).with("docker-content-digest", sha(body.as_bytes())).body(body)
}

pub(super) fn index() -> String {
    let entry = |arch: &str| {
        serde_json::json!({"mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": sha(arch.as_bytes()),
            "size": 2, "platform": {"os": "linux", "architecture": arch}})
    };
    serde_json::json!({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
        "manifests": [entry("amd64"), entry("arm64")]})
    .to_string()
}

pub(super) type Answerer = Arc<dyn Fn(&ReceivedRequest) -> ScriptedReply + Send + Sync>;

/// A test registry that replies from a closure and records every request.
#[derive(Clone)]
pub(super) struct Fake {
    pub(super) answer: Answerer,
    pub(super) came: Arc<Mutex<Vec<ReceivedRequest>>>,
    /// True if loopback hosts and hosts in 10.0.0.0/8 accept TLS.
    pub(super) has_tls: Arc<AtomicBool>,
}

impl Fake {
    pub fn new(answer: impl Fn(&ReceivedRequest) -> ScriptedReply + Send + Sync + 'static) -> Self {
        Self { answer: Arc::new(answer), came: Arc::default(), has_tls: Arc::default() }
    }

    pub fn with_tls(self, has_tls: bool) -> Self {
        self.has_tls.store(has_tls, Ordering::SeqCst);
        self
    }

    /// Returns a client that reaches this registry under every host name. Loopback hosts and hosts in 10.0.0.0/8 are
    /// insecure, and by default have no TLS.
    pub fn registry(&self, credentials: CredentialStore) -> RegistryClient {
        self.client(credentials, ConnectionPolicy::default())
    }

    /// Returns a client that records the hosts that accept TLS in the file `with_tls`.
    pub fn remembering(&self, with_tls: Option<PathBuf>) -> RegistryClient {
        self.client(CredentialStore::default(), ConnectionPolicy { with_tls, ..ConnectionPolicy::default() })
    }

    /// Returns a client that keeps manifests and configurations in a folder.
    pub fn caching(&self, folder: &std::path::Path) -> RegistryClient {
        let cache = Some(folder.to_owned());
        self.client(CredentialStore::default(), ConnectionPolicy { cache, ..ConnectionPolicy::default() })
    }

    pub(super) fn client(&self, credentials: CredentialStore, policy: ConnectionPolicy) -> RegistryClient {
        let fake = self.clone();
        let memory: RegistryMemoryOpener = Arc::new(move |uri| {
            if uri.host() == Some("nowhere.example") {
                return Err(RegistryConnectError::NoName("nowhere.example".to_owned()));
            }
            let is_plain =
                uri.host().is_some_and(|host| ["10.", "127.", "localhost"].iter().any(|start| host.starts_with(start)));
            if is_plain && !fake.has_tls.load(Ordering::SeqCst) && uri.scheme_str() == Some("https") {
                return Err(RegistryConnectError::PlainHttp(uri.to_string()));
            }
            let (ours, theirs) = tokio::io::duplex(64 * 1024);
            tokio::spawn(fake.clone().serve(uri.clone(), theirs));
            Ok(ours)
        });
        let insecure = ["10.0.0.0/8", "127.0.0.0/8"].map(str::to_owned).to_vec();
        let policy = ConnectionPolicy { insecure, ..policy };
        RegistryClient::over(RegistryTransport::Memory(memory), policy, credentials)
    }

    pub async fn serve(self, uri: Uri, stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) {
        let scheme = uri.scheme_str().unwrap_or_default().to_owned();
        let service = hyper::service::service_fn(move |request: Request<Incoming>| {
            let (fake, scheme) = (self.clone(), scheme.clone());
            async move { Ok::<_, Infallible>(fake.answer(&scheme, request).await) }
        });
        let _ = hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
    }

    pub(super) async fn answer(
        &self,
        scheme: &str,
        request: Request<Incoming>,
    ) -> Response<impl hyper::body::Body<Data = Bytes, Error = Infallible> + use<>> {
        let (head, body) = request.into_parts();
        let text = |value: &::http::HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
        let headers: BTreeMap<_, _> = head.headers.iter().map(|(key, value)| (key.to_string(), text(value))).collect();
        let came = ReceivedRequest {
            method: head.method,
            host: format!("{scheme}://{}", headers.get("host").cloned().unwrap_or_default()),
            path: head.uri.to_string(),
            headers,
            body: String::from_utf8(body.collect().await.unwrap().to_bytes().to_vec()).unwrap(),
        };
        lock(&self.came).push(came.clone());
        let reply = (self.answer)(&came);
        tokio::time::sleep(reply.after).await;
        let first = stream::iter([Ok(Frame::data(Bytes::from(reply.body)))]);
        let rest = if reply.stalls { stream::pending().boxed() } else { stream::empty().boxed() };
        let mut response = Response::new(StreamBody::new(first.chain(rest)));
        *response.status_mut() = StatusCode::from_u16(reply.status).unwrap();
        for (name, value) in reply.headers {
            response.headers_mut().append(name, value.parse().unwrap());
        }
        response
    }

    /// Returns the requests received so far, each formatted as `METHOD scheme://host/path`.
    pub fn lines(&self) -> Vec<String> {
        lock(&self.came).iter().map(ReceivedRequest::line).collect()
    }

    pub fn came(&self) -> Vec<ReceivedRequest> {
        lock(&self.came).clone()
    }
}

pub(super) fn answered(code: u16, reason: &str) -> LookupError {
    LookupError::Status { code, reason: reason.to_owned() }
}

pub(super) fn image(text: &str) -> ImageRef {
    ImageRef::parse(text).unwrap()
}

pub(super) fn linux(architectures: &[&str]) -> Vec<Platform> {
    architectures.iter().map(|architecture| Platform::new("linux", architecture)).collect()
}
