//! The pooled HTTP client for engines: calls with limits on time and size, and streams.
//!
//! Over SSH, requests that take long take turns: a login has few channels, and streams would leave none to the calls.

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

/// The time for which an idle connection is kept.
const IDLE: Duration = Duration::from_secs(60);
/// How often a request is sent again that was never sent.
const UNSENT: usize = 3;
/// The calls at the same time over SSH, where each connection is one of four channels.
const SSH_CALLS: usize = 2;
/// The streams without an end at the same time over SSH: the events, and the log of one service.
const SSH_FOLLOWING: usize = 2;
/// The other requests at the same time over SSH that may take many seconds. With those without an end, they leave one channel.
const SSH_SLOW: usize = 1;

/// The time limit of one call, and the size limit of its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EngineCallLimits {
    /// The time from the first byte sent to the last byte received.
    pub time: Duration,
    /// The maximum size of the answer, in bytes.
    pub bytes: usize,
}

impl EngineCallLimits {
    /// Returns a limit of this many seconds, and of 64 MB for the answer: 10,000 tasks are 14 MB.
    pub const fn seconds(seconds: u64) -> Self {
        Self { time: Duration::from_secs(seconds), bytes: 64 << 20 }
    }
}

#[derive(Clone, Debug)]
pub struct HttpClient {
    client: PooledClient,
    /// The name of the other side in faults; `None` means the request's own authority.
    address: Option<String>,
    /// The requests that may be on their way at the same time; `None` for any number.
    turns: Option<Arc<RequestTurns>>,
    /// Headers for each request that does not have them itself.
    headers: http::HeaderMap,
}

/// The requests of each kind that may still be sent.
#[derive(Debug)]
struct RequestTurns {
    calls: Semaphore,
    following: Arc<Semaphore>,
    slow: Arc<Semaphore>,
}

/// A request that may hold its connection for many seconds. Without a turn, many of them would leave no channel of an SSH login
/// to the calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LongRequest {
    /// A stream without an end.
    Following,
    /// A request that ends without other requests.
    Slow,
}

/// The turn of a long request, held until its answer is read; `None` where any number may be sent.
pub(crate) type LongTurn = Option<OwnedSemaphorePermit>;

impl HttpClient {
    /// Creates a client over a connector. `address` names the other side in faults, where it is always the same
    /// host.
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

    /// Waits until a long request may be sent.
    pub(super) async fn long_turn(&self, request: LongRequest) -> LongTurn {
        let turns = self.turns.as_ref()?;
        let kind = match request {
            LongRequest::Following => &turns.following,
            LongRequest::Slow => &turns.slow,
        };
        // The semaphores are never closed.
        Arc::clone(kind).acquire_owned().await.ok()
    }

    /// Sends a request and reads the whole answer; an error status is an answer too.
    ///
    /// # Errors
    /// A fault if the connection fails or breaks, or if the complete answer does not arrive within the limit.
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

    /// Sends a request and reads the head of the answer within `time`; the body is a stream without a limit.
    ///
    /// # Errors
    /// A fault if the connection fails or breaks, or if the head does not arrive in time.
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

    /// Sends a request and waits for the head of the answer. The caller limits the time.
    ///
    /// An engine may close a connection right after it was made: with TLS 1.3 it refuses a client's certificate only then. If that
    /// is noticed before the request is sent, the reason is lost, so it is sent again.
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
        self.address.clone().unwrap_or_else(|| request.uri().authority().map(ToString::to_string).unwrap_or_default())
    }
}

/// Reads a body of up to `most` bytes.
///
/// # Errors
/// A fault if the connection breaks, or if the body is longer.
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
        return DockerError::Unreachable { what, address, kind, why };
    }
    DockerError::Broken { what, address, why }
}

/// Returns whether the connection ended before the request began: hyper calls it canceled then.
fn was_never_sent(error: &hyper_util::client::legacy::Error) -> bool {
    !error.is_connect() && find::<hyper::Error>(error).is_some_and(hyper::Error::is_canceled)
}

/// Returns the innermost cause of an error, cleaned.
fn innermost(error: &(dyn std::error::Error + 'static)) -> String {
    clean(&deepest(error).to_string())
}
