//! Chooses between HTTPS and plain HTTP for insecure registries. Like Docker, pinnace tries HTTPS without verifying the
//! certificate, and falls back to plain HTTP (moby, `registry/service_v2.go`).
//!
//! Docker also sends credentials over plain HTTP when HTTPS fails briefly, so anyone who can interrupt a connection can
//! read them. pinnace instead remembers on disk which of these hosts have ever accepted TLS, and sends them credentials
//! over HTTPS only.
//!
//! Loopback hosts are not remembered. Nobody can interrupt a connection within this machine, and a different registry
//! may listen on the same port later.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ::http::{StatusCode, Uri};
use tokio::time::Instant;

use super::RegistryClientInner;
use super::connection_policy::is_loopback;
use super::error::refusal;
use crate::lock;
use crate::private_files::{private_folder, replace};
use pinnace_core::image::registry::LookupError;
use tokio::task::spawn_blocking;

/// How long the choice between HTTPS and plain HTTP is cached for a host.
const AGAIN: Duration = Duration::from_secs(60);
/// How long the choice between HTTPS and plain HTTP is cached for an unreachable host, whose support for TLS is still
/// unknown.
const SOON: Duration = Duration::from_secs(5);
/// The maximum size of the file that lists the HTTPS registries, in bytes. A larger file is ignored.
const MOST: u64 = 1 << 20;

/// Serializes updates to the file of HTTPS registries among all clusters of this process.
static FILE: Mutex<()> = Mutex::new(());

/// The current scheme of each insecure registry, and the set of those registries that have ever accepted TLS.
#[derive(Default)]
pub(super) struct HostSchemes {
    schemes: Mutex<HashMap<String, SchemeCell>>,
    with_tls: Mutex<BTreeSet<String>>,
    /// The file that stores `with_tls`, one host per line. `None` keeps the set in memory only.
    file: Option<PathBuf>,
    is_read_only: AtomicBool,
}

type SchemeCell = Arc<tokio::sync::Mutex<Option<(&'static str, Instant)>>>;

impl HostSchemes {
    /// Loads the registries that have ever accepted TLS from `file`.
    pub fn read(file: Option<PathBuf>) -> Self {
        let with_tls = file.as_deref().map_or_default(stored);
        Self { with_tls: Mutex::new(with_tls), file, ..Self::default() }
    }

    /// Stops saving the list of HTTPS registries to disk, for read-only mode. Further hosts that accept TLS are
    /// remembered in memory only.
    pub(super) fn write_nothing(&self) {
        self.is_read_only.store(true, Ordering::Relaxed);
    }

    fn has_had_tls(&self, authority: &str) -> bool {
        lock(&self.with_tls).contains(authority)
    }

    async fn remember(&self, authority: &str) {
        if is_loopback(authority) {
            return;
        }
        let is_new = lock(&self.with_tls).insert(authority.to_owned());
        if !is_new || self.is_read_only.load(Ordering::Relaxed) {
            return;
        }
        let (Some(file), host) = (self.file.clone(), authority.to_owned()) else { return };
        let write = move || {
            let _one_at_a_time = lock(&FILE);
            file.parent().map_or(Ok(()), private_folder)?;
            // Read the file again, because the clients of other clusters may have added hosts.
            let mut hosts = stored(&file);
            hosts.insert(host);
            replace(&file, &hosts.iter().flat_map(|host| [host.as_str(), "\n"]).collect::<String>())
        };
        // If the write fails, the host is still remembered for the life of this process.
        if let Ok(Err(error)) = spawn_blocking(write).await {
            tracing::warn!(%error, "the registries with HTTPS could not be stored");
        }
    }
}

/// Reads a file with one host per line. An unreadable file counts as empty.
fn stored(file: &Path) -> BTreeSet<String> {
    let is_small = file.metadata().is_ok_and(|data| data.is_file() && data.len() <= MOST);
    let text = if is_small { std::fs::read_to_string(file).unwrap_or_default() } else { String::new() };
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

impl RegistryClientInner {
    /// Returns `https`, or `http` for an insecure registry that does not currently accept TLS.
    pub(super) async fn scheme_of(&self, authority: &str) -> &'static str {
        if !self.policy.is_insecure(authority) {
            return "https";
        }
        let cell = lock(&self.insecure.schemes).entry(authority.to_owned()).or_default().clone();
        let mut known = cell.lock().await;
        let lasts = if self.http.is_down(authority) { SOON } else { AGAIN };
        if let Some((scheme, _)) = known.filter(|(_, at)| at.elapsed() < lasts) {
            return scheme;
        }
        let has_tls = self.http.accepts_tls(authority).await;
        if has_tls == Some(true) {
            self.insecure.remember(authority).await;
        }
        let scheme = if has_tls == Some(false) { "http" } else { "https" };
        *known = Some((scheme, Instant::now()));
        scheme
    }

    /// Converts an error response from `uri` into a `LookupError`.
    ///
    /// Most TLS servers answer plain HTTP with 400. In that case the scheme is detected again for the next request, and
    /// the registry is reported as unreachable, so that the lookup falls back to the engine, which tries both schemes.
    pub(super) async fn refusal_from(&self, uri: &Uri, status: StatusCode, body: &[u8]) -> LookupError {
        if status != StatusCode::BAD_REQUEST || uri.scheme_str() != Some("http") {
            return refusal(status, body);
        }
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let cell = lock(&self.insecure.schemes).get(authority).cloned();
        if let Some(cell) = cell {
            *cell.lock().await = None;
        }
        LookupError::Unreachable(format!("{authority} answers plain http with 400: it may accept TLS only"))
    }

    /// Checks that it is safe to send credentials to `uri`. Plain HTTP is allowed only for an insecure registry that
    /// has never accepted TLS.
    pub(super) async fn check_safe_for_credentials(&self, uri: &Uri) -> Result<(), LookupError> {
        let authority = uri.authority().map_or("", |value| value.as_str());
        if uri.scheme_str() == Some("https") {
            return Ok(());
        }
        let refused = |cause: String, hint: String| Err(LookupError::Credentials { cause, hint });
        if !self.policy.is_insecure(authority) {
            let cause = format!("{authority} asks for credentials over plain http; they were not sent");
            return refused(cause, format!("configure {authority} to ask for credentials over https"));
        }
        if self.scheme_of(authority).await == "https" {
            let cause = format!(
                "{authority} asks for credentials over plain http, although it supports https; they were not sent"
            );
            return refused(cause, format!("configure {authority} to ask for credentials over https"));
        }
        if self.insecure.has_had_tls(authority) {
            let cause =
                format!("{authority} used https before, but now offers only plain http; no credentials were sent");
            let file = self
                .insecure
                .file
                .as_ref()
                .map_or("the list of known https registries".to_owned(), |value| value.display().to_string());
            return refused(
                cause,
                format!(
                    "check the registry and the network; if this is intended, remove the registry's line from {file}"
                ),
            );
        }
        Ok(())
    }
}
