//! [`Docker`], the client for one swarm, and the basic requests that the other files build on.
//!
//! Requests use the engine's own API version, and have a time limit. In read-only mode, writes are refused before they
//! are sent.

mod node_engines;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http::{Method, Request};
use http_body_util::Full;
use jiff::fmt::rfc2822::DateTimeParser;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use pinnace_core::reference::Platform;
use pinnace_core::swarm::Node;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{ClockOffset, SwarmTime};
use pinnace_core::world::CallHealth;
use serde::de::DeserializeOwned;
use tokio::sync::OnceCell;
use tokio::sync::watch;

use self::node_engines::NodeEngines;
use super::call_monitor::CallMonitor;
use super::clock_offset::LeaderClock;
use super::endpoint::{Endpoint, EngineAddress};
use super::error::{DockerError, OLDEST_API};
use super::held_specs::HeldSpecs;
use super::http_client::{EngineCallLimits, HttpClient};
use super::managers::{Manager, Managers};
use super::node_clocks::NodeClocks;
use crate::clock::Clock;
use crate::http::HttpResponse;
use crate::lock;
use crate::process::Process;

/// The time and size limits for a read. The timeout is shorter than the 20 s after which the engine itself gives up if
/// the managers cannot reach consensus.
pub(crate) const READ: EngineCallLimits = EngineCallLimits::seconds(10);
/// The time and size limits for a write. The timeout is longer than the engine's own 20 s, so that the engine's error
/// still arrives.
pub(crate) const WRITE: EngineCallLimits = EngineCallLimits::seconds(30);
/// The limits of a registry lookup through the engine, which takes up to 40 s if the host name does not resolve.
pub(crate) const LOOKUP: EngineCallLimits = EngineCallLimits::seconds(45);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ping {
    pub api: String,
    /// The engine's time from the `Date` header, in whole seconds. `None` if the header is missing or malformed.
    pub date: Option<SwarmTime>,
}

/// A client for one Docker Engine. Clones share the connections and the cached API version.
#[derive(Clone)]
pub struct Docker {
    inner: Arc<DockerInner>,
    process: Arc<Process>,
    /// The answers so far, by path. Only [`Docker::remembering`] has them.
    answers: Option<Arc<Mutex<Answers>>>,
}

/// The body of a response, and the API version of the engine that gave it.
type Read = Result<(Bytes, String), DockerError>;
type Answers = BTreeMap<String, Arc<OnceCell<Read>>>;

struct DockerInner {
    endpoint: Endpoint,
    managers: Managers,
    read_only: bool,
    /// How far the swarm leader's clock is ahead of this machine's.
    offset: LeaderClock,
    node_clocks: Mutex<NodeClocks>,
    calls: CallMonitor,
    api: Mutex<Option<String>>,
    held: Mutex<HeldSpecs>,
    keeps_releases: AtomicBool,
    node_engines: NodeEngines,
    /// The distinct platforms in the most recent list of nodes.
    platforms: Mutex<Vec<Platform>>,
}

impl std::fmt::Debug for Docker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Docker({:?})", self.inner.endpoint)
    }
}

impl Docker {
    /// Creates a client without connecting. If `read_only` is true, every request other than a GET is refused.
    ///
    /// # Errors
    /// [`DockerError::Endpoint`] if the endpoint's certificates cannot be used.
    pub fn new(endpoint: Endpoint, read_only: bool) -> Result<Self, DockerError> {
        Self::with_other_managers(endpoint, &[], &http::HeaderMap::new(), read_only)
    }

    /// Creates a client that fails over to `others` when the endpoint does not respond or is no longer a manager.
    /// `headers` are sent with every request.
    ///
    /// # Errors
    /// [`DockerError::Endpoint`] if the certificates of any of the managers cannot be used.
    pub fn with_other_managers(
        endpoint: Endpoint,
        others: &[EngineAddress],
        headers: &http::HeaderMap,
        read_only: bool,
    ) -> Result<Self, DockerError> {
        let addresses: Vec<&EngineAddress> = std::iter::once(&endpoint.host).chain(others).collect();
        let managers = Managers::new(&addresses, headers)?;
        let (offset, calls, api) = (LeaderClock::default(), CallMonitor::default(), Mutex::new(None));
        let inner = Arc::new(DockerInner {
            endpoint,
            managers,
            read_only,
            offset,
            node_clocks: Mutex::default(),
            calls,
            api,
            held: Mutex::default(),
            keeps_releases: AtomicBool::default(),
            node_engines: NodeEngines::default(),
            platforms: Mutex::default(),
        });
        Ok(Self { inner, process: Arc::new(Process::real(Clock::Machine)), answers: None })
    }

    /// Replaces the real process, which supplies the clock and ids, with another one. Tests and the demo use this with
    /// a simulated swarm.
    #[must_use]
    pub fn used_by(self, process: Process) -> Self {
        Self { process: Arc::new(process), ..self }
    }

    /// Returns a client that reads each path only once. It serves one comparison with the swarm, and must not write.
    pub(super) fn remembering(&self) -> Self {
        Self { answers: Some(Arc::default()), ..self.clone() }
    }

    pub fn process(&self) -> &Process {
        &self.process
    }

    /// Returns the distinct platforms in the most recent list of nodes, without making a request.
    pub(crate) fn node_platforms(&self) -> Vec<Platform> {
        crate::lock(&self.inner.platforms).clone()
    }

    pub(super) fn note_platforms(&self, nodes: &[Node]) {
        let mut platforms = Vec::new();
        for node in nodes {
            if !platforms.contains(&node.platform) {
                platforms.push(node.platform.clone());
            }
        }
        *crate::lock(&self.inner.platforms) = platforms;
    }

    pub fn endpoint(&self) -> &Endpoint {
        &self.inner.endpoint
    }

    pub fn is_read_only(&self) -> bool {
        self.inner.read_only
    }

    /// Returns the address of the manager in use, as error messages show it.
    pub fn address(&self) -> String {
        self.inner.managers.current().address.clone()
    }

    pub fn clock(&self) -> Clock {
        self.process.clock()
    }

    /// Returns the current estimate of how far the swarm leader's clock is ahead of this machine's.
    pub(crate) fn clock_offset(&self) -> ClockOffset {
        self.inner.offset.get()
    }

    /// Returns how far a node's clock is ahead of the leader's. The result is zero unless the node's tasks have shown a
    /// difference.
    pub fn clock_lead(&self, node: &NodeId) -> ClockOffset {
        ClockOffset(self.node_clocks().lead(node))
    }

    /// Returns how far a node's clock is ahead of this machine's.
    pub(crate) fn clock_offset_of(&self, node: &NodeId) -> ClockOffset {
        ClockOffset(self.clock_offset().0 + self.clock_lead(node).0)
    }

    pub(super) fn node_clocks(&self) -> std::sync::MutexGuard<'_, NodeClocks> {
        lock(&self.inner.node_clocks)
    }

    pub(super) fn update_node_clocks(&self, update: impl FnOnce(&mut NodeClocks)) {
        let mut clocks = self.node_clocks();
        update(&mut clocks);
        self.inner.offset.set_manager_lead(clocks.lead_of_connected_node());
    }

    /// Checks the estimated offset of a node's clock against `stamp`, the timestamp of the newest line in a log from
    /// that node.
    pub(super) fn check_node_clock(&self, node: &NodeId, stamp: SwarmTime) {
        let (now, lead) = (self.manager_time(), self.inner.offset.assumed_manager_lead());
        self.update_node_clocks(|clocks| clocks.check_against_log(node, stamp, now, lead));
    }

    /// Returns the current time by the connected manager's clock. Once events have revealed the leader's clock, that
    /// clock is used instead.
    pub(super) fn manager_time(&self) -> SwarmTime {
        ClockOffset(self.clock_offset().0 + self.inner.offset.assumed_manager_lead()).to_swarm(self.clock().now())
    }

    /// Refines the estimate of the leader's clock. `written` is the leader's timestamp on an event that has just
    /// arrived.
    pub(super) fn hear_leader(&self, written: SwarmTime) {
        self.inner.offset.hear(written, self.clock().now());
    }

    pub(crate) fn call_health(&self) -> watch::Receiver<CallHealth> {
        self.inner.calls.follow()
    }

    /// Clears the record of a failed write. Call this when an event or a new leader proves that writes work, or when
    /// the operator wants to retry.
    pub(crate) fn forget_failed_write(&self) {
        self.inner.calls.accepted();
    }

    /// True if the swarm stores releases (encrypted snapshots of specs): the last list of services included the service
    /// that holds their encryption key. If false, requests for releases can be skipped.
    pub fn keeps_releases(&self) -> bool {
        self.inner.keeps_releases.load(Ordering::Relaxed)
    }

    pub(super) fn note_release_key(&self, is_listed: bool) {
        self.inner.keeps_releases.store(is_listed, Ordering::Relaxed);
    }

    pub(super) fn held(&self) -> MutexGuard<'_, HeldSpecs> {
        lock(&self.inner.held)
    }

    pub(super) fn managers(&self) -> &Managers {
        &self.inner.managers
    }

    pub(super) fn http(&self) -> &HttpClient {
        &self.inner.managers.current().http
    }

    pub(super) fn base(&self) -> &str {
        &self.inner.managers.current().base
    }

    /// Pings the engine, and refreshes the cached API version. If there are several managers, selects the first one
    /// that responds.
    ///
    /// # Errors
    /// Fails if no engine responds, or if the server is not a Docker Engine.
    pub async fn ping(&self) -> Result<Ping, DockerError> {
        let ping = self.inner.managers.choose(|manager| self.admit(manager)).await?;
        *lock(&self.inner.api) = Some(ping.api.clone());
        if let Some(theirs) = ping.date {
            self.inner.offset.learn(theirs, self.clock().now());
        }
        Ok(ping)
    }

    /// Like [`Docker::ping`], but saves the round trip if the current manager has just answered a read.
    pub(crate) async fn ping_unless_answering(&self) -> Result<(), DockerError> {
        if !self.inner.calls.has_just_answered() {
            self.ping().boxed().await?;
        }
        Ok(())
    }

    /// Pings a manager, and checks that it is a supported Docker Engine and belongs to the expected swarm.
    async fn admit(&self, manager: &Manager) -> Result<Ping, DockerError> {
        let what = "reading the Docker version";
        let url = format!("{}/_ping", manager.base);
        let ping = || async { manager.http.call(what, build(what, Method::GET, &url, Bytes::new(), &[])?, READ).await };
        let answer = match ping().await {
            // The next connection looks for the Docker CLI in its usual folders.
            Err(fault) if crate::http::reports_missing_docker(&fault.to_string()) => ping().boxed().await?,
            answer => answer?,
        };
        let header = |name: &str| {
            answer.headers.get(name).and_then(|value| value.to_str().ok()).map(clean).filter(|text| !text.is_empty())
        };
        let api = header("api-version").filter(|api| is_version(api));
        let status = answer.status.as_u16();
        // A proxy that refuses the call, or cannot reach its engine, sends no version header. Report its status instead
        // of `NotAnEngine`.
        if !answer.status.is_success() && (api.is_some() || matches!(status, 401 | 403 | 407 | 429 | 500..)) {
            return Err(DockerError::http(what, status, &answer.body).of_call(&Method::GET, "/_ping"));
        }
        let api = api.ok_or_else(|| DockerError::NotAnEngine { address: manager.address.clone() })?;
        if is_older(&api, OLDEST_API) {
            return Err(DockerError::TooOld { address: manager.address.clone(), api });
        }
        if self.inner.managers.need_check() {
            let what = "reading Docker's system information";
            let request = build(what, Method::GET, &format!("{}/v{api}/info", manager.base), Bytes::new(), &[])?;
            let body = self.good(what, manager.http.call(what, request, READ).await?)?;
            let info = serde_json::from_slice(&body).map_err(|error| DockerError::bad(what, error))?;
            self.inner.managers.check(manager, &info)?;
        }
        let date = header("date").and_then(|date| DateTimeParser::new().parse_timestamp(date).ok());
        Ok(Ping { api, date: date.map(|at| SwarmTime::from_millis(at.as_millisecond())) })
    }

    /// Switches to the next manager if the error may be specific to manager `used`, and returns true if so. The next
    /// request then starts with a ping.
    fn leave_manager(&self, used: usize, fault: &DockerError) -> bool {
        let has_others = self.inner.managers.leave(used, fault);
        if has_others {
            *lock(&self.inner.api) = None;
        }
        has_others
    }

    /// Returns the engine's own API version, and pings the engine if the version is not cached.
    pub async fn api(&self) -> Result<String, DockerError> {
        let known = lock(&self.inner.api).clone();
        match known {
            Some(api) => Ok(api),
            None => Ok(self.ping().boxed().await?.api),
        }
    }

    /// Runs `call` with the engine's own API version.
    ///
    /// If the version is refused, a different engine has taken over the address, for example after an upgrade, a
    /// downgrade or behind a load balancer. The call is then retried once with the new engine's version.
    pub(super) async fn at_own_api<T, F>(&self, call: impl Fn(String) -> F) -> Result<T, DockerError>
    where
        F: Future<Output = Result<T, DockerError>>,
    {
        let used = self.api().await?;
        let done = call(used.clone()).await;
        if !done.as_ref().is_err_and(DockerError::is_unsupported_api) {
            return done;
        }
        let now = self.ping().boxed().await?.api;
        if now == used { done } else { call(now).await }
    }

    /// Drops the cached API version if a response header reports a different one, so that the next call pings. A write
    /// with an older version than the engine's would silently lose newer fields.
    pub(super) fn notice_api(&self, headers: &http::HeaderMap) {
        let Some(version) = headers.get("api-version").and_then(|api| api.to_str().ok()) else { return };
        lock(&self.inner.api).take_if(|known| known != version);
    }

    /// Sends a GET, and parses the response as JSON. An HTTP error status becomes an error.
    pub(super) async fn get<T: DeserializeOwned>(&self, what: &str, path: &str) -> Result<T, DockerError> {
        let body = self.get_bytes(what, path).await?;
        serde_json::from_slice(&body).map_err(|error| DockerError::bad(what, error))
    }

    /// Sends a GET whose JSON response may take a second. The delay does not mark the cluster as slow, and does not
    /// block other calls.
    pub(super) async fn get_slowly<T: DeserializeOwned>(&self, what: &str, path: &str) -> Result<T, DockerError> {
        let _turn = self.http().long_turn(super::http_client::LongRequest::Slow).await;
        let request =
            build(what, Method::GET, &format!("{}/v{}{path}", self.base(), self.api().await?), Bytes::new(), &[])?;
        let body = self.good(what, self.http().call(what, request, READ).await?)?;
        serde_json::from_slice(&body).map_err(|error| DockerError::bad(what, error))
    }

    /// Sends a GET, and returns the whole body. An HTTP error status becomes an error.
    pub(super) async fn get_bytes(&self, what: &str, path: &str) -> Result<Bytes, DockerError> {
        Ok(self.get_with_api(what, path).await?.0)
    }

    /// Sends a GET, and returns the body and the API version of the engine that responded. If the current manager does
    /// not respond, retries once on another manager.
    pub(super) async fn get_with_api(&self, what: &str, path: &str) -> Read {
        let Some(answers) = &self.answers else { return self.get_from_any(what, path).await };
        let answer = Arc::clone(lock(answers).entry(path.to_owned()).or_default());
        answer.get_or_init(|| self.get_from_any(what, path).boxed()).await.clone()
    }

    async fn get_from_any(&self, what: &str, path: &str) -> Read {
        let used = self.inner.managers.in_use();
        match self.get_from_current(what, path).await {
            Err(fault) if self.leave_manager(used, &fault) => self.get_from_current(what, path).await,
            done => done,
        }
    }

    async fn get_from_current(&self, what: &str, path: &str) -> Result<(Bytes, String), DockerError> {
        self.at_own_api(|api| async move {
            let manager = self.inner.managers.current();
            let request = build(what, Method::GET, &format!("{}/v{api}{path}", manager.base), Bytes::new(), &[])?;
            let sent = self.clock().now();
            let answer = manager.http.call(what, request, READ).await?;
            self.inner.calls.answered(sent, self.clock().now());
            let version = answer.headers.get("api-version").and_then(|version| version.to_str().ok());
            let own = version.filter(|version| is_version(version)).map_or(api, str::to_owned);
            let body = self.good(what, answer).map_err(|fault| fault.of_call(&Method::GET, path))?;
            Ok((body, own))
        })
        .boxed()
        .await
    }

    /// Sends a GET, and returns the body as a stream. An HTTP error status becomes an error.
    pub(super) async fn get_stream(&self, what: &str, path: &str) -> Result<hyper::body::Incoming, DockerError> {
        self.at_own_api(|api| async move {
            let manager = self.inner.managers.current();
            let request = build(what, Method::GET, &format!("{}/v{api}{path}", manager.base), Bytes::new(), &[])?;
            let answer = manager.http.open(what, request, Duration::from_secs(30)).await?;
            if answer.status().is_success() {
                self.notice_api(answer.headers());
                return Ok(answer.into_body());
            }
            let status = answer.status().as_u16();
            let address = self.address();
            let read = super::http_client::read_body(what, &address, answer.into_body(), 1 << 20);
            let body = tokio::time::timeout(READ.time, read).await.unwrap_or_else(|_| Ok(Bytes::new()))?;
            Err(DockerError::http(what, status, &body).of_call(&Method::GET, path))
        })
        .boxed()
        .await
    }

    /// Sends a write. A started write is never cancelled: it continues even if the caller stops waiting.
    pub(super) async fn write(
        &self,
        what: &str,
        method: Method,
        path: &str,
        body: Bytes,
        headers: &[(&'static str, String)],
    ) -> Result<Bytes, DockerError> {
        self.may_write(what)?;
        let (method, body, used) = (&method, &body, self.inner.managers.in_use());
        let done = self.at_own_api(|api| async move { self.write_at(&api, what, method, path, body, headers).await });
        // Never retry, because the write may have been applied. The caller reads the object again, from another manager
        // if necessary.
        done.boxed().await.inspect_err(|fault| {
            let _ = self.leave_manager(used, fault);
        })
    }

    /// Sends a write with exactly the API version `api`, without retrying. The request continues even if the caller
    /// stops waiting.
    pub(super) async fn write_at(
        &self,
        api: &str,
        what: &str,
        method: &Method,
        path: &str,
        body: &Bytes,
        headers: &[(&'static str, String)],
    ) -> Result<Bytes, DockerError> {
        self.may_write(what)?;
        let manager = self.inner.managers.current();
        let request = build(what, method.clone(), &format!("{}/v{api}{path}", manager.base), body.clone(), headers)?;
        let (http, named, sent) = (manager.http.clone(), what.to_owned(), self.clock().now());
        let started = tokio::spawn(async move { http.call(&named, request, WRITE).await });
        let answer = started.await.map_err(|error| DockerError::bad(what, error))?;
        let done = answer.and_then(|answer| self.good(what, answer)).map_err(|fault| fault.of_call(method, path));
        self.inner.calls.wrote(sent, &done);
        done
    }

    /// Sends a POST that does not change the swarm's state, such as an exec. A failure therefore does not count against
    /// the managers' health.
    pub(super) async fn post_to_engine(
        &self,
        what: &str,
        path: &str,
        body: &serde_json::Value,
        limits: EngineCallLimits,
    ) -> Result<Bytes, DockerError> {
        self.may_write(what)?;
        let url = format!("{}/v{}{path}", self.base(), self.api().await?);
        let request = build(what, Method::POST, &url, body.to_string().into(), &[])?;
        self.good(what, self.http().call(what, request, limits).await?)
    }

    pub(super) fn may_write(&self, what: &str) -> Result<(), DockerError> {
        if self.inner.read_only { Err(DockerError::ReadOnly { what: what.to_owned() }) } else { Ok(()) }
    }

    fn good(&self, what: &str, answer: HttpResponse) -> Result<Bytes, DockerError> {
        if answer.status.is_success() {
            self.notice_api(&answer.headers);
            return Ok(answer.body);
        }
        Err(DockerError::http(what, answer.status.as_u16(), &answer.body))
    }
}

fn is_version(api: &str) -> bool {
    !api.is_empty() && api.chars().all(|c| c.is_ascii_digit() || c == '.')
}

pub(super) fn is_older(api: &str, than: &str) -> bool {
    let numbers = |text: &str| text.split('.').map(|part| part.parse().unwrap_or(0)).collect::<Vec<u32>>();
    numbers(api) < numbers(than)
}

pub(super) fn build(
    what: &str,
    method: Method,
    url: &str,
    body: Bytes,
    headers: &[(&'static str, String)],
) -> Result<Request<Full<Bytes>>, DockerError> {
    let mut builder = Request::builder().method(method).uri(url);
    if !body.is_empty() {
        builder = builder.header("content-type", "application/json");
    }
    for (name, value) in headers {
        builder = builder.header(*name, value);
    }
    builder.body(Full::new(body)).map_err(|error| DockerError::bad(what, error))
}

const KEEP: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Percent-encodes text for use as one path segment or one query value.
pub(super) fn encoded(text: &str) -> String {
    utf8_percent_encode(text, KEEP).to_string()
}

pub(super) fn strs(ids: &[ServiceId]) -> Vec<&str> {
    ids.iter().map(ServiceId::as_str).collect()
}

/// Formats the `filters` parameter of a list request. An object must match every key, with any one of that key's
/// values.
pub(super) fn filters(pairs: &[(&str, &[&str])]) -> String {
    let map: std::collections::BTreeMap<_, _> = pairs.iter().copied().collect();
    format!("filters={}", encoded(&serde_json::to_string(&map).unwrap_or_default()))
}
