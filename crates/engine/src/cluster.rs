//! The handle of a cluster: its Docker Engine, the registries of its images, its journal, and the local log on
//! this machine. Clones share connections and cached answers.

use std::path::PathBuf;
use std::sync::Arc;

use pinnace_core::image::registry::LookupError;
use pinnace_core::journal::local_log::{LocalEvent, external_events};
use pinnace_core::journal::{ExternalEvent, unknown_events};
use pinnace_core::swarm::ControlPlaneSettings;
use tokio::sync::OnceCell;

use crate::credentials::{CredentialStore, Redacted, RegistryCredential};
use crate::docker::{Docker, Sampler};
use crate::journal::{Journal, LocalLog, LocalLogError};
use crate::private_files::safe_name;
use crate::registry::{ConnectionPolicy, EngineFallbackResolver, RegistryClient, RegistrySettings};
use crate::version_manifest::VersionManifestLoader;

/// The networks that every engine declares insecure, used when the engine does not answer (moby,
/// `registry/config.go`).
const LOCAL: [&str; 2] = ["127.0.0.0/8", "::1/128"];

/// The handle of a cluster, cheap to clone.
#[derive(Clone)]
pub struct Cluster {
    /// The engine of one of its managers.
    pub docker: Docker,
    pub journal: Journal,
    /// The resolver of image references into facts.
    pub(crate) resolver: Arc<EngineFallbackResolver>,
    pub(crate) versions: VersionManifestLoader,
    /// How the control plane of its databases is reached, if that is configured.
    pub(crate) control_plane: Option<ControlPlaneSettings>,
    /// The sampler of usage that this process has started.
    pub(crate) sampler: Arc<tokio::sync::Mutex<Option<Sampler>>>,
    /// The images of helper jobs as the settings name them, and as they are run.
    pub(crate) helper_images: Arc<tokio::sync::Mutex<std::collections::HashMap<String, String>>>,
    registries: Arc<LazyRegistry>,
    state: Option<PathBuf>,
}

/// The registries. Their client is made once the engine was asked which of them it declares insecure.
struct LazyRegistry {
    credentials: CredentialStore,
    settings: RegistrySettings,
    client: OnceCell<RegistryClient>,
}

impl Cluster {
    /// Makes the handle of the cluster behind an engine, with the operator's credentials for registries.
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
            registries: Arc::new(registries),
            state: None,
        }
    }

    /// Makes the handle of the cluster behind an engine, with a registry client that the caller has made.
    pub fn over(docker: Docker, registry: RegistryClient) -> Self {
        let cluster = Self::new(docker, registry.credentials().clone());
        let _ = cluster.registries.client.set(registry);
        cluster
    }

    /// Sets the folder for files on this machine (`$XDG_STATE_HOME/pinnace`).
    #[must_use]
    pub fn with_state(self, state: Option<PathBuf>) -> Self {
        Self { state, ..self }
    }

    /// Keeps the journal on this machine instead of in the swarm, if there is a folder for it.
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

    /// Sets how registries are reached, as the user configured it; has no effect once a registry client exists.
    #[must_use]
    pub fn with_registries(self, settings: RegistrySettings) -> Self {
        if self.registries.client.initialized() {
            return self;
        }
        let registries =
            LazyRegistry { credentials: self.registries.credentials.clone(), settings, client: OnceCell::new() };
        Self { registries: Arc::new(registries), ..self }
    }

    /// Returns the local log of the swarm with this id; `None` if there is no folder for it, or the id is
    /// empty.
    pub fn local_log(&self, swarm: &str) -> Option<LocalLog> {
        let folder = self.state.as_ref().filter(|_| !swarm.is_empty())?;
        Some(LocalLog::new(folder, swarm, self.docker.is_read_only()).used_by(self.docker.process()))
    }

    pub fn credentials(&self) -> &CredentialStore {
        &self.registries.credentials
    }

    /// Uses these credentials for a registry from now on, in memory and for this process only.
    pub async fn login(&self, host: &str, user: String, password: Redacted) {
        self.registry().await.login(host, RegistryCredential::Basic { user, password });
    }

    /// Asks a registry, by its host, whether it answers; without credentials.
    pub async fn ping(&self, host: &str) -> Result<(), LookupError> {
        self.registry().await.ping(host).await
    }

    /// Returns the registry client; the first call asks the engine which registries it declares insecure.
    pub(crate) async fn registry(&self) -> &RegistryClient {
        let make = || async {
            // If the engine does not answer, only the loopback networks count as insecure. TLS is then used for
            // everything outside of this machine, which is the safe side.
            let (swarm, mut insecure, mirrors, proxies) = match self.docker.info().await {
                Ok(info) => (info.engine.swarm, info.engine.insecure, info.mirrors, Some(info.proxies)),
                Err(_) => (String::new(), LOCAL.map(str::to_owned).to_vec(), Vec::new(), None),
            };
            insecure.extend(self.registries.settings.plain_http.iter().cloned());
            // The same private address can be another registry in another swarm.
            let folder = if swarm.is_empty() { None } else { self.state.as_ref() };
            let with_tls = folder.map(|folder| folder.join(format!("{}.https-registries", safe_name(&swarm))));
            let cache = self.state.as_ref().map(|folder| folder.join("image-cache"));
            let mut policy =
                ConnectionPolicy { insecure, with_tls, cache, ..ConnectionPolicy::from_env() }.with_mirrors(&mirrors);
            // Another machine's proxy may be out of reach from here.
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

    /// Returns the events of the cluster that this machine saw; none if there is no folder for its log.
    pub async fn logged_events(&self, swarm: &str) -> Result<Vec<ExternalEvent>, LocalLogError> {
        match self.local_log(swarm) {
            Some(log) => Ok(external_events(&log.load().await?.events)),
            None => Ok(Vec::new()),
        }
    }

    /// Logs the events that no other process of this machine has logged yet; does nothing without a folder.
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
