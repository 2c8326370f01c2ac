//! An HTTP client with a connection pool, built on hyper.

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

/// How long an HTTP/2 connection with open requests may be silent before it is pinged, and the timeout for the reply.
/// All requests to a host share the connection, so a dead connection must be noticed before a lookup times out.
const PING: Duration = Duration::from_secs(3);

/// The maximum number of idle connections that are kept for each host.
const IDLE_CONNECTIONS: usize = 16;
/// The maximum size of an HTTP/1 connection's read buffer, in bytes. This also limits the size of a response's headers.
const BUFFER: usize = 64 << 10;

/// An HTTP client that uses HTTP/1.1, or HTTP/2 if the TLS handshake negotiates it. Clones share the connection pool.
///
/// The closure hides hyper's types, which the compiler would otherwise walk each time it proves that a future is
/// `Send`.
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

/// Adapts a function that opens connections to the `Service` trait, which hyper's pool requires.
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

/// Creates a client that opens connections with `connect`, and closes them once they have been unused for `idle`.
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

/// A response whose body has been read completely. The status may be an error.
#[derive(Clone, Debug)]
pub(crate) struct HttpResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Bytes,
}
