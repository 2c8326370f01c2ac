//! [`Cluster`], the handle through which the front ends reach a swarm. It bundles a manager's Docker Engine, the image
//! registries, the journal, and the local log on this machine.
//!
//! Other modules add methods to `Cluster`. For example, `fact_lookup.rs` adds those that answer the planner's queries.

use std::path::PathBuf;
use std::sync::Arc;

use pinnace_core::image::registry::LookupError;
use pinnace_core::journal::local_log::{LocalEvent, external_events};
use pinnace_core::journal::{ExternalEvent, unknown_events};
use pinnace_core::swarm::{ControlPlaneSettings, GroupKey};
use tokio::sync::OnceCell;

use crate::credentials::{CredentialStore, Redacted, RegistryCredential};
use crate::docker::{Docker, KeptLists, Sampler};
use crate::journal::{Journal, LocalLog, LocalLogError};
use crate::private_files::safe_name;
use crate::registry::{ConnectionPolicy, EngineFallbackResolver, RegistryClient, RegistrySettings};
use crate::version_manifest::VersionManifestLoader;

/// The networks that every Docker Engine treats as insecure registries (moby, `registry/config.go`). Used when the
/// engine's own list cannot be read.
const LOCAL: [&str; 2] = ["127.0.0.0/8", "::1/128"];

/// The handle of a swarm. Clones are cheap, and share connections and cached answers.
#[derive(Clone)]
pub struct Cluster {
    /// The connection to one of the swarm's managers.
    pub docker: Docker,
    pub journal: Journal,
    pub(crate) resolver: Arc<EngineFallbackResolver>,
    pub(crate) versions: VersionManifestLoader,
    /// How to reach pgEdge's control plane. `None` if no control plane is configured.
    pub(crate) control_plane: Option<ControlPlaneSettings>,
    /// The helper service that measures resource usage on the nodes, if this process has started it.
    pub(crate) sampler: Arc<tokio::sync::Mutex<Option<Sampler>>>,
    /// Maps each configured helper image to the reference that is run, which includes the digest if the tag could be
    /// resolved.
    pub(crate) helper_images: Arc<tokio::sync::Mutex<std::collections::HashMap<String, String>>>,
    /// The group that is being updated, as one of many. Only its surroundings are then read anew.
    pub(crate) focus: Option<GroupKey>,
    pub(crate) kept_lists: Arc<KeptLists>,
    registries: Arc<LazyRegistry>,
    state: Option<PathBuf>,
}

/// A registry client that is created on first use, because the engine must first be asked for its insecure registries.
struct LazyRegistry {
    credentials: CredentialStore,
    settings: RegistrySettings,
    client: OnceCell<RegistryClient>,
}

impl Cluster {
    /// Creates a handle for the swarm that `docker` manages. `credentials` are the operator's registry credentials.
    pub fn new(docker: Docker, credentials: CredentialStore) -> Self {
        let journal = Journal::new(docker.clone());
        let registries = LazyRegistry { credentials, settings: RegistrySettings::default(), client: OnceCell::new() };
        let (resolver, versions) = (Arc::default(), VersionManifestLoader::default());
        Self {
            docker,
            journal,
            resolver,
            versions,
            control_plane: None,
            sampler: Arc::default(),
            helper_images: Arc::default(),
            focus: None,
            kept_lists: Arc::default(),
            registries: Arc::new(registries),
            state: None,
        }
    }

    /// Creates a handle that uses the given registry client, instead of configuring a client from the engine's
    /// settings.
    pub fn over(docker: Docker, registry: RegistryClient) -> Self {
        let cluster = Self::new(docker, registry.credentials().clone());
        let _ = cluster.registries.client.set(registry);
        cluster
    }

    /// Returns a handle for one update in a series. Its reads of the swarm reuse what earlier updates have read about
    /// services that are unrelated to `group`, and have not changed.
    #[must_use]
    pub fn around(&self, group: &GroupKey) -> Self {
        Self { focus: Some(group.clone()), ..self.clone() }
    }

    /// Sets the folder for local state, normally `$XDG_STATE_HOME/pinnace`.
    #[must_use]
    pub fn with_state(self, state: Option<PathBuf>) -> Self {
        Self { state, ..self }
    }

    /// Keeps the journal on this machine instead of in the swarm. Has no effect unless a state folder has been set.
    #[must_use]
    pub fn with_local_journal(self) -> Self {
        let Some(state) = self.state.clone() else { return self };
        Self { journal: Journal::on_disk(self.docker.clone(), state), ..self }
    }

    #[must_use]
    pub fn with_control_plane(self, settings: Option<&ControlPlaneSettings>) -> Self {
        Self { control_plane: settings.cloned(), ..self }
    }

    #[must_use]
    pub fn with_versions(self, versions: VersionManifestLoader) -> Self {
        Self { versions, ..self }
    }

    /// Applies the user's registry settings. Has no effect once the registry client has been created.
    #[must_use]
    pub fn with_registries(self, settings: RegistrySettings) -> Self {
        if self.registries.client.initialized() {
            return self;
        }
        let registries =
            LazyRegistry { credentials: self.registries.credentials.clone(), settings, client: OnceCell::new() };
        Self { registries: Arc::new(registries), ..self }
    }

    /// Returns this machine's event log for the swarm with the given id. `None` if there is no state folder, or the id
    /// is empty.
    pub fn local_log(&self, swarm: &str) -> Option<LocalLog> {
        let folder = self.state.as_ref().filter(|_| !swarm.is_empty())?;
        Some(LocalLog::new(folder, swarm, self.docker.is_read_only()).used_by(self.docker.process()))
    }

    pub fn credentials(&self) -> &CredentialStore {
        &self.registries.credentials
    }

    /// Uses the given credentials for a registry until this process ends. They are kept in memory only.
    pub async fn login(&self, host: &str, user: String, password: Redacted) {
        self.registry().await.login(host, RegistryCredential::Basic { user, password });
    }

    /// Checks that the registry at `host` is reachable. No credentials are sent.
    pub async fn ping(&self, host: &str) -> Result<(), LookupError> {
        self.registry().await.ping(host).await
    }

    /// Returns the registry client. The first call creates it, with the engine's insecure registries, mirrors and
    /// proxies.
    pub(crate) async fn registry(&self) -> &RegistryClient {
        let make = || async {
            // If the engine does not answer, only the loopback networks count as insecure. That is the safe default,
            // since TLS is then required for every other machine.
            let (swarm, mut insecure, mirrors, proxies) = match self.docker.info().await {
                Ok(info) => (info.engine.swarm, info.engine.insecure, info.mirrors, Some(info.proxies)),
                Err(_) => (String::new(), LOCAL.map(str::to_owned).to_vec(), Vec::new(), None),
            };
            insecure.extend(self.registries.settings.plain_http.iter().cloned());
            // The file is per swarm, because the same private address can be a different registry in another swarm.
            let folder = if swarm.is_empty() { None } else { self.state.as_ref() };
            let with_tls = folder.map(|folder| folder.join(format!("{}.https-registries", safe_name(&swarm))));
            let cache = self.state.as_ref().map(|folder| folder.join("image-cache"));
            let mut policy =
                ConnectionPolicy { insecure, with_tls, cache, ..ConnectionPolicy::from_env() }.with_mirrors(&mirrors);
            // Use the engine's proxies only if the engine is local. A remote engine's proxy may be unreachable from
            // here.
            if let (Some(proxies), crate::docker::EngineAddress::Unix(_)) = (proxies, &self.docker.endpoint().host) {
                policy.proxies = policy.proxies.or(proxies);
            }
            let client = RegistryClient::new(policy, self.registries.credentials.clone());
            if self.docker.is_read_only() {
                client.write_nothing();
            }
            client
        };
        self.registries.client.get_or_init(make).await
    }

    /// Returns the swarm's events from this machine's local log. The list is empty if there is no state folder.
    pub async fn logged_events(&self, swarm: &str) -> Result<Vec<ExternalEvent>, LocalLogError> {
        match self.local_log(swarm) {
            Some(log) => Ok(external_events(&log.load().await?.events)),
            None => Ok(Vec::new()),
        }
    }

    /// Appends events to the local log, skipping any that another process on this machine has already logged. Does
    /// nothing if there is no state folder.
    pub async fn log_events(&self, swarm: &str, events: Vec<ExternalEvent>) -> Result<(), LocalLogError> {
        let Some(log) = self.local_log(swarm).filter(|_| !events.is_empty()) else { return Ok(()) };
        let now = self.docker.clock().now();
        let make = move |logged: &[LocalEvent]| {
            let fresh = unknown_events(events, &external_events(logged));
            fresh.into_iter().map(|event| LocalEvent::of_cluster(now, event)).collect()
        };
        log.extend(make).await
    }
}
