//! The scheme of the registries that the engine declares insecure: HTTPS without a check of the certificate, else plain
//! HTTP (moby, `registry/service_v2.go`).
//!
//! The engine also sends credentials over plain HTTP when HTTPS fails for a moment, so whoever can cut a connection can
//! read them. pinnace remembers, also on disk, which of these hosts ever accepted TLS, and sends them credentials over
//! HTTPS only. Nobody can cut a connection within this machine, and what listens there changes: it is not remembered.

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

/// The time for which the scheme of a host is not determined again.
const AGAIN: Duration = Duration::from_secs(60);
/// The same time for a host that could not be reached: what it accepts is not known.
const SOON: Duration = Duration::from_secs(5);
/// The largest file of remembered hosts that is read, in bytes.
const MOST: u64 = 1 << 20;

/// The lock for the file of remembered hosts, which all clusters of this process share.
static FILE: Mutex<()> = Mutex::new(());

/// The schemes of insecure hosts as last determined, and the hosts that ever accepted TLS.
#[derive(Default)]
pub(super) struct HostSchemes {
    schemes: Mutex<HashMap<String, SchemeCell>>,
    with_tls: Mutex<BTreeSet<String>>,
    /// The file that holds `with_tls`, a host in each line; `None` if nothing is stored.
    file: Option<PathBuf>,
    is_read_only: AtomicBool,
}

type SchemeCell = Arc<tokio::sync::Mutex<Option<(&'static str, Instant)>>>;

impl HostSchemes {
    /// Reads the remembered hosts.
    pub fn read(file: Option<PathBuf>) -> Self {
        let with_tls = file.as_deref().map(stored).unwrap_or_default();
        Self { with_tls: Mutex::new(with_tls), file, ..Self::default() }
    }

    /// Leaves the file unchanged from now on.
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
            // The clients of other clusters have added theirs since it was read.
            let mut hosts = stored(&file);
            hosts.insert(host);
            replace(&file, &hosts.iter().flat_map(|host| [host.as_str(), "\n"]).collect::<String>())
        };
        // Without the file, the host is remembered for the life of this process.
        if let Ok(Err(error)) = spawn_blocking(write).await {
            tracing::warn!(%error, "the registries with HTTPS could not be stored");
        }
    }
}

/// Reads the hosts in a file. A file that cannot be read counts as empty.
fn stored(file: &Path) -> BTreeSet<String> {
    let is_small = file.metadata().is_ok_and(|data| data.is_file() && data.len() <= MOST);
    let text = if is_small { std::fs::read_to_string(file).unwrap_or_default() } else { String::new() };
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

impl RegistryClientInner {
    /// Returns the scheme for a server: `https`, except for an insecure host that does not accept TLS now.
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

    /// Maps the error status of an answer from this URL to its reason.
    ///
    /// Most TLS servers answer plain HTTP with 400. So the scheme is determined again for the next request, and the
    /// engine, which tries both, may reach the registry now.
    pub(super) async fn refusal_from(&self, uri: &Uri, status: StatusCode, body: &[u8]) -> LookupError {
        if status != StatusCode::BAD_REQUEST || uri.scheme_str() != Some("http") {
            return refusal(status, body);
        }
        let authority = uri.authority().map_or("", |it| it.as_str());
        let cell = lock(&self.insecure.schemes).get(authority).cloned();
        if let Some(cell) = cell {
            *cell.lock().await = None;
        }
        LookupError::Unreachable(format!("{authority} answers plain http with 400: it may accept TLS only"))
    }

    /// Checks that credentials may go to a server with this scheme: over plain HTTP only to an insecure host that never
    /// accepted TLS.
    pub(super) async fn check_secrecy(&self, uri: &Uri) -> Result<(), LookupError> {
        let authority = uri.authority().map_or("", |it| it.as_str());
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
                .map_or("the list of known https registries".to_owned(), |it| it.display().to_string());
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
