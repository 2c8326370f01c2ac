//! The connection pool, and complete responses.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use http_body_util::Full;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::Connect;
use hyper_util::rt::{TokioExecutor, TokioTimer};

/// The silence after which an HTTP/2 connection with open requests is pinged, and the wait for the answer. All requests to a
/// host share it, so a dead one has to be noticed within the time limit of a lookup.
const PING: Duration = Duration::from_secs(3);

/// A pooled client: HTTP/1.1, or HTTP/2 where the TLS handshake chose it. Clones share its connections.
pub(crate) type PooledClient<C> = Client<C, Full<Bytes>>;

/// Makes a pool that keeps a connection without requests for `idle`.
pub(crate) fn pool<C: Connect + Clone>(connector: C, idle: Duration) -> PooledClient<C> {
    Client::builder(TokioExecutor::new())
        .timer(TokioTimer::new())
        .pool_timer(TokioTimer::new())
        .pool_idle_timeout(idle)
        .http2_keep_alive_interval(PING)
        .http2_keep_alive_timeout(PING)
        .build(connector)
}

/// A complete response, with whatever status.
#[derive(Clone, Debug)]
pub(crate) struct HttpResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    /// The complete body.
    pub body: Bytes,
}
