//! The client for image registries: whether an image exists, its digest and its platforms (OCI distribution-spec).
//!
//! The types for references, manifests, tokens and errors come from the OCI crate. The requests are our own: the
//! crate's client requests `/v2/` before each call, keeps the first credentials forever, and does not exchange
//! refresh tokens.

mod auth;
mod connection_policy;
mod content;
mod decompress;
mod disk_cache;
mod engine_fallback_resolver;
mod error;
mod host_schemes;
mod http;
mod image_config;
mod image_info;
mod image_requests;
mod layers;
mod manifest_parser;
mod packages;
mod ping;
mod rate_limit_headers;
mod redirects;
mod rootfs;
mod single_flight;
mod tags;
mod tls;
mod url_downloader;

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{OnceCell, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

pub use self::connection_policy::{ConnectionPolicy, RegistryLimits, RegistrySettings};
pub(crate) use self::engine_fallback_resolver::EngineFallbackResolver;
pub use self::error::RegistryConnectError;
pub use self::http::{RegistryMemoryOpener, RegistryTransport};
use self::image_config::ParsedImageConfig;
pub use self::layers::LayerLimits;
use self::manifest_parser::Manifest;
use self::single_flight::SingleFlight;
pub use self::tls::{DOCKER_CERTS, RegistryTls};
pub use self::url_downloader::UrlDownloader;
use crate::credentials::{CredentialStore, RegistryCredential};
use pinnace_core::image::{Digest, ImageRef};
use pinnace_core::registry::{
    FileEntry, ImageInfo, LayerReadProgress, LookupError, PackageList, RateLimit, ResolvedImage, Tags,
};

/// The longest wait for a list of packages, which can be large.
const PACKAGES: Duration = Duration::from_secs(60);
/// The number of lookups that share one turn over HTTP/2, where they need no connections of their own.
const STREAMS: u32 = 4;

/// A client for all registries, with its caches: connections, tokens, manifests by digest. Clones share them.
#[derive(Clone)]
pub struct RegistryClient(Arc<RegistryClientInner>);

struct RegistryClientInner {
    policy: ConnectionPolicy,
    insecure: host_schemes::HostSchemes,
    credentials: CredentialStore,
    http: http::RegistryHttpClient,
    /// The lookups in flight, by host, repository, and tag or digest.
    looks: SingleFlight<ResolvedImage>,
    abouts: SingleFlight<Arc<ImageInfo>>,
    lists: SingleFlight<Arc<Tags>>,
    /// The semaphores that limit concurrent requests, by host.
    turns: Mutex<HashMap<String, Arc<Semaphore>>>,
    manifests: DigestCache<Manifest>,
    configs: DigestCache<ParsedImageConfig>,
    disk: disk_cache::DiskCache,
    /// The last rate limit that each host reported.
    allowances: Mutex<HashMap<String, RateLimit>>,
    /// The authorization headers in use, by host and repository.
    grants: Mutex<image_requests::AuthCache>,
    /// The hosts that refused our credentials, with the time of the refusal.
    refused: Mutex<HashMap<String, Instant>>,
}

/// A cache of parsed objects by digest. They never change, so each is read once.
struct DigestCache<T>(Mutex<HashMap<Digest, CacheCell<T>>>);
type CacheCell<T> = Arc<OnceCell<Arc<T>>>;

impl<T> Default for DigestCache<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> DigestCache<T> {
    fn cell(&self, digest: &Digest) -> CacheCell<T> {
        lock(&self.0).entry(digest.clone()).or_default().clone()
    }
}

impl RegistryClient {
    /// Creates a client that uses the network, and trusts the system's root certificates and Docker's own per
    /// registry.
    pub fn new(policy: ConnectionPolicy, credentials: CredentialStore) -> Self {
        let tls = RegistryTls::new(Some(PathBuf::from(DOCKER_CERTS)));
        Self::over(RegistryTransport::Net(Arc::new(tls.with_policy(policy.clone()))), policy, credentials)
    }

    /// Creates a client over `dial`.
    pub fn over(dial: RegistryTransport, policy: ConnectionPolicy, credentials: CredentialStore) -> Self {
        let http = http::RegistryHttpClient::new(dial, policy.limits.connect);
        let insecure = host_schemes::HostSchemes::read(policy.with_tls.clone());
        Self(Arc::new(RegistryClientInner {
            insecure,
            disk: disk_cache::DiskCache::new(policy.cache.clone()),
            policy,
            credentials,
            http,
            looks: SingleFlight::default(),
            abouts: SingleFlight::default(),
            lists: SingleFlight::default(),
            turns: Mutex::default(),
            manifests: DigestCache::default(),
            configs: DigestCache::default(),
            allowances: Mutex::default(),
            grants: Mutex::default(),
            refused: Mutex::default(),
        }))
    }

    /// Resolves a reference: a request by tag or digest, and the manifest if its digest is not cached.
    ///
    /// Concurrent lookups of the same reference share one request. Platforms are `None` only if the manifest names
    /// none; a failed request is an error, and can be retried.
    pub async fn look(&self, image: &ImageRef) -> Result<ResolvedImage, LookupError> {
        let (inner, image) = (self.0.clone(), image.clone());
        let key = format!("{}/{}@{}", image.host, image.path, image.wanted());
        self.0.looks.join(key, || async move { inner.take_turn(&image.host, inner.learn(&image)).await }).await
    }

    /// Describes an image: its index, its manifest and its configuration. Cached parts are not requested again.
    ///
    /// For an index, layers and configuration are those of its image for linux/amd64, else of its first image. A
    /// reference without a digest is resolved first.
    ///
    /// # Errors
    /// The reason why the image could not be read.
    pub async fn image_info(&self, image: &ImageRef) -> Result<ImageInfo, LookupError> {
        let (inner, image) = (self.0.clone(), image.clone());
        let key = format!("{}/{}@{}", image.host, image.path, image.wanted());
        let ask =
            || async move { inner.take_turn(&image.host, async { inner.describe(&image).await.map(Arc::new) }).await };
        self.0.abouts.join(key, ask).await.map(Arc::unwrap_or_clone)
    }

    /// Lists the packages of an image, as its builder attached them.
    ///
    /// # Errors
    /// The reason why the list could not be read.
    pub async fn packages(&self, image: &ImageRef) -> Result<PackageList, LookupError> {
        let _turn = self.0.turn(&image.host).await;
        let late = || LookupError::Unreachable(format!("no complete answer within {} s", PACKAGES.as_secs()));
        timeout(PACKAGES, self.0.list_packages(image)).await.unwrap_or_else(|_| Err(late()))
    }

    /// Lists the tags of a repository, over all pages up to a limit. Tag and digest of the reference are ignored.
    ///
    /// # Errors
    /// The reason why the tags could not be read.
    pub async fn tags(&self, image: &ImageRef) -> Result<Tags, LookupError> {
        let (inner, image) = (self.0.clone(), image.clone());
        let key = format!("{}/{}", image.host, image.path);
        let ask = || async move { inner.list(&image).await.map(Arc::new) };
        self.0.lists.join(key, ask).await.map(Arc::unwrap_or_clone)
    }

    /// Lists the paths of an image's file system, with all layers applied, sorted. Nothing is stored: layers are
    /// read as streams, one after another, and each must match its digest.
    ///
    /// `about` describes the image, with the layers to read; `progress` is called from time to time with the bytes
    /// read so far.
    ///
    /// # Errors
    /// The reason: a layer that cannot be fetched or read, or a limit that was exceeded.
    pub async fn files(
        &self,
        image: &ImageRef,
        about: &ImageInfo,
        bounds: &LayerLimits,
        progress: impl Fn(LayerReadProgress) + Send + Sync,
    ) -> Result<Vec<FileEntry>, LookupError> {
        self.0.unpack(image, about, bounds, progress).await
    }

    /// Asks a registry, by its host, whether it answers; without credentials.
    ///
    /// # Errors
    /// The reason why it counts as down.
    pub async fn ping(&self, host: &str) -> Result<(), LookupError> {
        self.0.ping(host).await
    }

    /// Stores credentials for a host in memory, for the life of this process, and discards its grants and refusals.
    pub fn login(&self, host: &str, secret: RegistryCredential) {
        self.0.credentials.login(host, secret);
        lock(&self.0.grants).retain(|(at, _), _| at != host);
        lock(&self.0.refused).remove(host);
    }

    /// Writes no files from now on.
    pub(crate) fn write_nothing(&self) {
        self.0.insecure.write_nothing();
        self.0.disk.write_nothing();
    }

    /// Returns whether the name of this reference's host did not resolve here at the last attempt.
    pub fn is_unresolved(&self, image: &ImageRef) -> bool {
        self.0.http.is_unresolved(connection_policy::server_of(&image.host))
    }

    /// Returns the credentials in use.
    pub fn credentials(&self) -> &CredentialStore {
        &self.0.credentials
    }
}

impl RegistryClientInner {
    /// Runs requests to a host when a slot is free, within the time limit of a call.
    async fn take_turn<T>(
        &self,
        host: &str,
        asking: impl Future<Output = Result<T, LookupError>>,
    ) -> Result<T, LookupError> {
        let limits = &self.policy.limits;
        let mut turn = self.turn(host).await;
        if self.http.is_multiplexed(connection_policy::server_of(host)) {
            turn = turn.and_then(|mut whole| whole.split(1));
        }
        let _turn = turn;
        timeout(limits.call, asking).await.unwrap_or_else(|_| {
            let seconds = limits.call.as_secs();
            Err(LookupError::Unreachable(format!("{host} did not answer in full within {seconds} s")))
        })
    }

    /// Waits for one of the turns that limit concurrent requests to a host; it has [`STREAMS`] permits.
    async fn turn(&self, host: &str) -> Option<OwnedSemaphorePermit> {
        let all = || Arc::new(Semaphore::new(self.policy.limits.at_once.max(1) * STREAMS as usize));
        let turns = lock(&self.turns).entry(host.to_owned()).or_insert_with(all).clone();
        // The semaphore is never closed.
        turns.acquire_many_owned(STREAMS).await.ok()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
