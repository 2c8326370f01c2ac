//! The pooled HTTP client for engines. It supports streams, and calls with limits on time and size.
//!
//! An SSH connection has only a few channels, and streams could use them all. Over SSH, each kind of request therefore
//! has a limited number of permits, called *turns*.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::error::DockerError;
use crate::http::{Connector, HttpResponse, PooledClient, deepest, find, pool, send};
use pinnace_core::text::sanitize::clean;

const IDLE: Duration = Duration::from_secs(60);
/// How many times a request is retried if the connection closed before the request was sent.
const UNSENT: usize = 3;
/// The maximum number of concurrent ordinary calls over SSH, where each connection uses one of four channels.
const SSH_CALLS: usize = 2;
/// The maximum number of concurrent endless streams over SSH: one for events, and one for a service's log.
const SSH_FOLLOWING: usize = 2;
/// The maximum number of concurrent slow requests over SSH. Together with the endless streams, they leave one channel
/// free for ordinary calls.
const SSH_SLOW: usize = 1;

/// The time limit of one call, and the size limit of its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EngineCallLimits {
    /// The time allowed from the first byte sent to the last byte received.
    pub time: Duration,
    pub bytes: usize,
}

impl EngineCallLimits {
    /// Creates limits with a timeout of `seconds` and a response size of 64 MB. For comparison, a list of 10,000 tasks
    /// is 14 MB.
    pub const fn seconds(seconds: u64) -> Self {
        Self { time: Duration::from_secs(seconds), bytes: 64 << 20 }
    }
}

#[derive(Clone, Debug)]
pub struct HttpClient {
    client: PooledClient,
    /// The server's address for error messages. `None` uses the host and port of each request.
    address: Option<String>,
    /// Limits the number of concurrent requests over SSH. `None` means no limit.
    turns: Option<Arc<RequestTurns>>,
    /// Default headers, added to every request that does not set them itself.
    headers: http::HeaderMap,
}

/// The permits for concurrent requests over SSH, with one semaphore for each kind of request.
#[derive(Debug)]
struct RequestTurns {
    calls: Semaphore,
    following: Arc<Semaphore>,
    slow: Arc<Semaphore>,
}

/// A request that may hold its connection for many seconds. Such requests need a permit, so that they cannot use up all
/// SSH channels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LongRequest {
    /// A stream that never ends by itself, such as events or a followed log.
    Following,
    /// A request that is slow but ends by itself, without waiting for other requests.
    Slow,
}

/// The permit for a long request. Hold it until the response has been read. `None` if the connection has no limit.
pub(crate) type LongTurn = Option<OwnedSemaphorePermit>;

impl HttpClient {
    /// Creates a client. If all requests go to one server, pass its `address` for use in error messages.
    pub fn new(connector: Connector, address: Option<String>, headers: http::HeaderMap) -> Self {
        let turns = matches!(connector, Connector::Ssh(_)).then(|| {
            Arc::new(RequestTurns {
                calls: Semaphore::new(SSH_CALLS),
                following: Arc::new(Semaphore::new(SSH_FOLLOWING)),
                slow: Arc::new(Semaphore::new(SSH_SLOW)),
            })
        });
        let connect = move |uri| {
            let connector = connector.clone();
            async move { Ok(connector.connect(&uri).await?) }.boxed()
        };
        Self { client: pool(connect, IDLE), address, turns, headers }
    }

    /// Waits for a permit to send a long request. Returns at once unless the connection uses SSH.
    pub(super) async fn long_turn(&self, request: LongRequest) -> LongTurn {
        let turns = self.turns.as_ref()?;
        let kind = match request {
            LongRequest::Following => &turns.following,
            LongRequest::Slow => &turns.slow,
        };
        // The semaphores are never closed.
        Arc::clone(kind).acquire_owned().await.ok()
    }

    /// Sends a request, and reads the whole response. An HTTP error status is returned as a normal response.
    ///
    /// # Errors
    /// Fails if the connection cannot be opened or breaks, or if the response exceeds `limit`.
    pub(crate) async fn call(
        &self,
        what: &str,
        request: Request<Full<Bytes>>,
        limit: EngineCallLimits,
    ) -> Result<HttpResponse, DockerError> {
        let address = self.address(&request);
        let _turn = match &self.turns {
            Some(turns) => turns.calls.acquire().await.ok(),
            None => None,
        };
        let whole = async {
            let answer = self.send(request).await.map_err(|error| failed(what, &address, &error))?;
            let (head, body) = answer.into_parts();
            let body = read_body(what, &address, body, limit.bytes).await?;
            Ok(HttpResponse { status: head.status, headers: head.headers, body })
        };
        timeout(limit.time, whole).boxed().await.unwrap_or_else(|_| Err(DockerError::timeout(what, limit.time)))
    }

    /// Sends a request, and waits up to `time` for the response headers. The body is a stream without limits.
    ///
    /// # Errors
    /// Fails if the connection cannot be opened or breaks, or if the headers do not arrive in time.
    pub async fn open(
        &self,
        what: &str,
        request: Request<Full<Bytes>>,
        time: Duration,
    ) -> Result<Response<Incoming>, DockerError> {
        let address = self.address(&request);
        match timeout(time, self.send(request)).await {
            Ok(answer) => answer.map_err(|error| failed(what, &address, &error)),
            Err(_) => Err(DockerError::timeout(what, time)),
        }
    }

    /// Sends a request, and waits for the response headers. The caller has to apply a timeout.
    ///
    /// An engine may close a connection right after the handshake: with TLS 1.3, that is how it refuses a client
    /// certificate. If the close is noticed before the request is sent, the reason is lost, so the request is retried.
    pub(super) async fn send(
        &self,
        mut request: Request<Full<Bytes>>,
    ) -> Result<Response<Incoming>, hyper_util::client::legacy::Error> {
        for (name, value) in &self.headers {
            request.headers_mut().entry(name).or_insert_with(|| value.clone());
        }
        let mut left = UNSENT;
        loop {
            let answer = send(&self.client, self.address.as_deref(), request.clone()).boxed().await;
            match &answer {
                Err(error) if left > 0 && was_never_sent(error) => left -= 1,
                _ => return answer,
            }
        }
    }

    fn address(&self, request: &Request<Full<Bytes>>) -> String {
        self.address.clone().unwrap_or_else(|| request.uri().authority().map_or_default(ToString::to_string))
    }
}

/// Reads a whole response body of up to `most` bytes.
///
/// # Errors
/// Fails if the connection breaks, or if the body is longer.
pub(crate) async fn read_body(
    what: &str,
    address: &str,
    mut body: Incoming,
    most: usize,
) -> Result<Bytes, DockerError> {
    let mut all = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| DockerError::Broken {
            what: what.to_owned(),
            address: address.to_owned(),
            why: innermost(&error),
        })?;
        if let Ok(data) = frame.into_data() {
            if all.len() + data.len() > most {
                return Err(DockerError::bad(what, format!("it is longer than {} MB", most >> 20)));
            }
            all.extend_from_slice(&data);
        }
    }
    Ok(all.freeze())
}

/// Converts a client error: `Unreachable` if the connection could not be made, `Broken` if it ended later.
pub(super) fn failed(what: &str, address: &str, error: &hyper_util::client::legacy::Error) -> DockerError {
    let (what, address, why) = (what.to_owned(), address.to_owned(), innermost(error));
    if error.is_connect() {
        let kind = find::<io::Error>(error).map_or(io::ErrorKind::Other, io::Error::kind);
        return DockerError::Unreachable { what, address, kind, why, other_managers: None };
    }
    DockerError::Broken { what, address, why }
}

/// True if the connection closed before the request was sent. hyper reports such a request as canceled.
fn was_never_sent(error: &hyper_util::client::legacy::Error) -> bool {
    !error.is_connect() && find::<hyper::Error>(error).is_some_and(hyper::Error::is_canceled)
}

/// Returns the sanitized message of an error's root cause.
fn innermost(error: &(dyn std::error::Error + 'static)) -> String {
    clean(&deepest(error).to_string())
}
