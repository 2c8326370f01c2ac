//! The connection pool, and complete responses.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Request, StatusCode, Uri};
use http_body_util::Full;
use hyper_util::client::legacy::{Client, ResponseFuture};
use hyper_util::rt::{TokioExecutor, TokioTimer};

use super::Connection;

/// The silence after which an HTTP/2 connection with open requests is pinged, and the wait for the answer. All requests to a
/// host share it, so a dead one has to be noticed within the time limit of a lookup.
const PING: Duration = Duration::from_secs(3);

/// The most connections to a host that are kept without a request.
const IDLE_CONNECTIONS: usize = 16;
/// The most bytes that a connection reads at a time, and so the longest head of an answer. It keeps a buffer of that size.
const BUFFER: usize = 64 << 10;

/// A pooled client: HTTP/1.1, or HTTP/2 where the TLS handshake chose it. Clones share its connections.
///
/// The closure hides hyper's types, which the compiler would otherwise walk for each proof that a future is `Send`.
#[derive(Clone)]
pub(crate) struct PooledClient(Arc<dyn Fn(Request<Full<Bytes>>) -> ResponseFuture + Send + Sync>);

impl PooledClient {
    pub(crate) fn request(&self, request: Request<Full<Bytes>>) -> ResponseFuture {
        (self.0)(request)
    }
}

impl std::fmt::Debug for PooledClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PooledClient")
    }
}

type ConnectFailure = Box<dyn std::error::Error + Send + Sync>;
type Connecting = BoxFuture<'static, Result<Connection, ConnectFailure>>;

/// The function that makes the connections of a pool.
#[derive(Clone)]
struct BoxedConnector(Arc<dyn Fn(Uri) -> Connecting + Send + Sync>);

impl tower_service::Service<Uri> for BoxedConnector {
    type Response = Connection;
    type Error = ConnectFailure;
    type Future = Connecting;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectFailure>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Connecting {
        (self.0)(uri)
    }
}

/// Makes a pool that keeps a connection without requests for `idle`.
pub(crate) fn pool(connect: impl Fn(Uri) -> Connecting + Send + Sync + 'static, idle: Duration) -> PooledClient {
    let client = Client::builder(TokioExecutor::new())
        .timer(TokioTimer::new())
        .pool_timer(TokioTimer::new())
        .pool_idle_timeout(idle)
        .pool_max_idle_per_host(IDLE_CONNECTIONS)
        .http1_max_buf_size(BUFFER)
        .http2_keep_alive_interval(PING)
        .http2_keep_alive_timeout(PING)
        .build(BoxedConnector(Arc::new(connect)));
    PooledClient(Arc::new(move |request| client.request(request)))
}

/// A complete response, with whatever status.
#[derive(Clone, Debug)]
pub(crate) struct HttpResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Bytes,
}
