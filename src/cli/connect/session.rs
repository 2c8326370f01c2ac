//! The session in which a command runs: the connection to one cluster, its journal and registries, and the user's
//! configuration. Start at [`Session::open`].

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pinnace_core::admission::Guard;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::Detail;
use pinnace_core::settings::{JournalStore, VersionManifestSettings, VersionManifestSource, WriteProtection};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::invocation::Invocation;
use pinnace_core::world::World;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::credentials::CredentialStore;
use pinnace_engine::docker::DockerError;
use pinnace_engine::docker::{Endpoint, EndpointInputs};
use pinnace_engine::journal::LOCAL_JOURNAL;
use pinnace_engine::observe::hint;
use pinnace_engine::registry::{RegistryTls, RegistryTransport};
use pinnace_engine::version_manifest::{CacheFolder, VersionManifestLoader};
use pinnace_pages::Input;

use super::clusters::{
    self, ClusterChoice, ClusterEndpoint, ClusterReach, TestContext, guard_of, matching_cluster_settings,
};
use super::config_files::{Configuration, config_file, named_settings, settings};
use crate::cli::args::{CommonArgs, JournalStoreArg, OnErrors, Safeguards};
use crate::cli::{Failure, usage};
use crate::out::Printer;

#[derive(Clone)]
pub struct CliContext {
    pub common: CommonArgs,
    pub out: Printer,
    /// Named, ready-made swarms from a test or the demo. If empty, the clusters come from the flags, the environment
    /// and the configuration.
    pub given: Vec<(String, TestContext)>,
    /// The cluster for this run, when a command runs on several clusters. `None` if the command line selects the
    /// cluster.
    pub choice: Option<ClusterChoice>,
}

impl CliContext {
    /// Reads the user's configuration and prints its warnings. With ready-made swarms from a test or the demo, reads
    /// only the `--config` file, and the keymaps, themes and contracts next to that file.
    ///
    /// # Errors
    /// If the `--config` file does not exist, or is standard input.
    pub fn configuration(&self) -> Result<Configuration, Failure> {
        let config = if self.given.is_empty() { settings(&self.common) } else { named_settings(&self.common) }?.into();
        self.warn_of_mistakes(&config);
        Ok(config)
    }

    pub fn warn_of_mistakes(&self, config: &Configuration) {
        self.warn_of_lock(config);
        if self.choice.is_none() {
            for warning in config.warnings.iter().filter(|warning| Some(*warning) != config.settings.locked_by.as_ref())
            {
                self.out.warn(&warning.to_string().replace('\n', "; "), "");
            }
        }
    }

    /// Warns if a mistake in the configuration makes pinnace read-only.
    pub fn warn_of_lock(&self, config: &Configuration) {
        // If `choice` is set, this is one of several clusters, and the warning was already printed when they were
        // selected.
        if self.choice.is_none()
            && let Some(mistake) = &config.settings.locked_by
        {
            self.out.warn(&format!("read-only because of {mistake}").replace('\n', "; "), "");
        }
    }
}

/// A command's connection to one cluster, together with the configuration, the common options and the output.
pub struct Session {
    /// The cluster's name in the configuration, or else the name of its Docker context, or else its address.
    pub name: String,
    pub guard: WriteProtection,
    pub out: Printer,
    pub is_verbose: bool,
    /// The time on the boot clock at which `--timeout` expires. `None` without a timeout.
    pub deadline: Option<std::time::Duration>,
    pub on_errors: Option<OnErrors>,
    /// True if the command has the options `--timeout` and `--on-errors`.
    pub has_safeguards: bool,
    /// True if this session runs a rollback on behalf of `pinnace wait`, which prints the final verdict itself.
    pub is_nested: bool,
    pub cluster: Cluster,
    /// The folder for pinnace's local state, usually `$XDG_STATE_HOME/pinnace`. `None` if it cannot be determined.
    pub state: Option<PathBuf>,
    pub versions: VersionManifestLoader,
    pub config: Configuration,
}

impl Session {
    pub fn detail(&self) -> Detail {
        if self.is_verbose { Detail::Full } else { Detail::Brief }
    }

    /// Returns what a page is built from.
    pub fn input<'a>(&'a self, world: &'a World, facts: &'a Facts) -> Input<'a> {
        let (settings, now) = (&self.config.settings, self.cluster.docker.clock().now());
        Input { world, facts, settings, now, offset: offset(), naming: self.out.naming(), detail: self.detail() }
    }

    /// Starts the time of `--timeout`, and remembers `--on-errors`.
    pub fn apply_safeguards(&mut self, Safeguards { timeout, on_errors }: Safeguards) {
        let now = self.cluster.docker.clock().boottime();
        self.deadline = timeout.map(|seconds| now.saturating_add(std::time::Duration::from_secs(seconds)));
        self.on_errors = on_errors;
        self.has_safeguards = true;
    }

    /// Returns the guard for the session's own address. The same swarm may have a stricter guard under another address.
    pub fn own_guard(&self) -> Guard<'_> {
        Guard { settings: &self.config.settings, cluster: &self.name, protection: self.guard }
    }

    /// Resolves the endpoint and reads the user's configuration, without sending a request to the engine.
    ///
    /// # Errors
    /// If no endpoint can be determined, its certificates cannot be used, or the command line names several clusters.
    pub fn open(cli: &CliContext) -> Result<Self, Failure> {
        if cli.choice.is_none() && cli.common.names_several() {
            return Err(usage(
                "this command works on one cluster at a time",
                "run it once for each cluster, with --context NAME",
            ));
        }
        Self::configured(cli, cli.configuration()?)
    }

    /// Opens a session with a configuration that has already been read. If the command line names several clusters, the
    /// first one is used.
    pub fn configured(cli: &CliContext, config: Configuration) -> Result<Self, Failure> {
        let choice = match cli.choice.clone().or_else(|| clusters::given(&cli.common, &cli.given).into_iter().next()) {
            Some(choice) => choice,
            None => clusters::one(&cli.common, &config.settings)?,
        };
        let mut session = match choice.reach? {
            ClusterReach::Endpoint(endpoint) => Self::at(choice.name, &endpoint, cli, config)?,
            ClusterReach::Given(given) => {
                let TestContext { cluster, state } = *given;
                let cluster = cluster
                    .with_state(Some(state.clone()))
                    .with_control_plane(config.settings.control_plane(&choice.name));
                let cluster = if on_disk(&cli.common, &config) { cluster.with_local_journal() } else { cluster };
                let manifest = &config.settings.manifest;
                let (cluster, versions) = if matches!(manifest.source, VersionManifestSource::File(_)) {
                    let versions = versions(manifest, cli.common.config.as_deref(), CacheFolder::default());
                    (cluster.with_versions(versions.clone()), versions)
                } else {
                    (cluster, VersionManifestLoader::default())
                };
                let read_only = cli.common.read_only || config.settings.read_only || cluster.docker.is_read_only();
                let guard = guard_of(&config.settings, &choice.name, &[], read_only);
                Self { state: Some(state), versions, ..Self::new(choice.name, guard, cluster, cli, config) }
            }
        };
        if session.cluster.journal.is_local() {
            session.out.invocation_mut().use_local_journal();
        }
        Ok(session)
    }

    /// Opens a session for a command that works without an engine. If no endpoint can be determined, the session uses
    /// the default socket, which may not exist.
    ///
    /// # Errors
    /// If the command line names an endpoint, and [`Session::open`] fails for that endpoint.
    pub fn open_anyway(cli: &CliContext) -> Result<Self, Failure> {
        if cli.common.names_one() || cli.common.names_several() {
            return Self::open(cli);
        }
        let config = cli.configuration()?;
        Self::configured(cli, config.clone()).or_else(|_| {
            let usual = ClusterEndpoint::from(Endpoint::usual());
            Self::at(usual.first.name.clone(), &usual, cli, config)
        })
    }

    fn at(name: String, endpoint: &ClusterEndpoint, cli: &CliContext, config: Configuration) -> Result<Self, Failure> {
        let (common, mut out) = (&cli.common, cli.out.clone());
        // Suggested `docker` commands must name the endpoint, because Docker does not know the clusters in pinnace's
        // configuration.
        if out.invocation.docker_option.is_some() {
            out.invocation_mut().docker_option = Invocation::of_cluster(&endpoint.first.name).docker_option;
        }
        let read_only = common.read_only || config.settings.read_only;
        let addresses = endpoint.addresses();
        let guard = guard_of(&config.settings, &name, &addresses, read_only);
        let table = matching_cluster_settings(&config.settings, &name, &addresses).first().copied();
        let name = table.map_or(name, |own| own.name.clone());
        let read_only = guard == WriteProtection::ReadOnly;
        // Prompt for a login now, before the console takes over the terminal. Skip this for several clusters, whose
        // prompts would overlap.
        if cli.choice.is_none() && io::stdin().is_terminal() && io::stderr().is_terminal() {
            endpoint.log_in_at_terminal()?;
        }
        let docker = endpoint.connect(read_only)?;
        docker.expect_swarm(table.and_then(|own| own.swarm.as_deref()).unwrap_or_default());
        if let Some(node_host) = &config.settings.node_host {
            docker.reach_nodes_at(node_host);
        }
        let credentials = operator_credentials();
        let state = state_folder();
        let keep = CacheFolder { folder: state.clone(), read_only };
        let versions = versions(&config.settings.manifest, config_file(common).as_deref(), keep);
        let cluster = Cluster::new(docker, credentials).with_versions(versions.clone()).with_state(state.clone());
        let cluster = cluster.with_control_plane(config.settings.control_plane(&name));
        let cluster = if on_disk(common, &config) { cluster.with_local_journal() } else { cluster };
        Ok(Self { out, state, versions, ..Self::new(name, guard, cluster, cli, config) })
    }

    fn new(name: String, guard: WriteProtection, cluster: Cluster, cli: &CliContext, config: Configuration) -> Self {
        Self {
            name,
            guard,
            out: cli.out.clone(),
            is_verbose: cli.common.verbose,
            deadline: None,
            on_errors: None,
            has_safeguards: false,
            is_nested: false,
            cluster,
            state: None,
            versions: VersionManifestLoader::default(),
            config,
        }
    }

    /// Reads the current state of the whole swarm once.
    ///
    /// # Errors
    /// If the engine does not answer, or is not a working manager. The hint then lists the managers that the engine
    /// knows.
    pub async fn world(&self) -> Result<World, Failure> {
        self.explained(Box::pin(self.cluster.world()).await).await
    }

    /// Reads the swarm for one update in a series. See [`Cluster::around`].
    pub async fn world_around(&self, group: &GroupKey) -> Result<World, Failure> {
        self.explained(Box::pin(self.cluster.around(group).world()).await).await
    }

    /// Reads only the group or the service with exactly this name, or the whole swarm if there is none.
    pub async fn world_for(&self, name: &str) -> Result<World, Failure> {
        match self.explained(Box::pin(self.cluster.only_named(name)).await).await? {
            Some(world) => Ok(world),
            None => self.world().await,
        }
    }

    async fn explained<T>(&self, read: Result<T, DockerError>) -> Result<T, Failure> {
        match read {
            Ok(read) => Ok(read),
            Err(fault) => {
                Err(Failure::from(fault.clone()).with_hint(Box::pin(hint(&self.cluster.docker, &fault)).await))
            }
        }
    }

    /// Returns the facts that the configuration provides before any lookup, such as contracts, base images and trust
    /// rules.
    pub fn facts(&self) -> Facts {
        let settings = &self.config.settings;
        let facts = Facts::default().with_contracts(&self.config.contracts).with_bases(&settings.bases);
        facts.with_rules(&settings.trust, &settings.tag_patterns).with_control_plane(settings.control_plane(&self.name))
    }

    /// Prints a warning if the journal is stored only on this machine.
    pub fn warn_of_the_journal(&self) {
        if self.cluster.journal.is_local() {
            self.out.warn(LOCAL_JOURNAL, "");
        }
    }

    /// Reads the journal, if it could not be read with the rest of the swarm.
    ///
    /// # Errors
    /// If the journal still cannot be read. Unknown changes and pins must not be treated as absent.
    pub async fn need_journal(&self, world: &mut World) -> Result<(), Failure> {
        if !world.knows_journal() {
            self.cluster.read(world, [FactQuery::Journal]).await?;
        }
        Ok(())
    }

    /// Returns the text of the group's current pin document, which is empty if the group has no pins.
    pub async fn pins_in_force(&self, world: &mut World, group: &GroupKey) -> Result<String, Failure> {
        self.need_journal(world).await?;
        let want = world.pins(group).err().map(|change| FactQuery::Record(change.to_owned()));
        if let Some(want) = want {
            self.cluster.read(world, [want]).await?;
        }
        Ok(world.pins(group).ok().flatten().unwrap_or_default().to_owned())
    }
}

/// Reads the operator's registry credentials from Docker's configuration folder and from `DOCKER_AUTH_CONFIG`.
pub fn operator_credentials() -> CredentialStore {
    let variable = std::env::var("DOCKER_AUTH_CONFIG").ok();
    CredentialStore::new(EndpointInputs::from_env(None, None).config_dir.as_deref(), variable.as_deref())
}

/// True if `--journal` or the configuration puts the journal on this machine instead of in the swarm.
fn on_disk(common: &CommonArgs, config: &Configuration) -> bool {
    common.journal.map_or(config.settings.journal == JournalStore::Disk, |kept| kept == JournalStoreArg::Disk)
}

/// Returns the state folder for drafts and the local journal: `$XDG_STATE_HOME/pinnace`.
pub fn state_folder() -> Option<PathBuf> {
    let folders = directories::ProjectDirs::from("", "", "pinnace")?;
    Some(folders.state_dir().unwrap_or_else(|| folders.data_local_dir()).to_owned())
}

/// Returns the loader for the version manifest. A relative path is resolved against the folder of the configuration
/// file.
pub fn versions(manifest: &VersionManifestSettings, config: Option<&Path>, keep: CacheFolder) -> VersionManifestLoader {
    let host = &manifest.image_repository_host;
    match &manifest.source {
        VersionManifestSource::BuiltIn => VersionManifestLoader::built_in(host),
        VersionManifestSource::File(file) => {
            let folder = config.and_then(Path::parent).unwrap_or(Path::new(""));
            VersionManifestLoader::file(folder.join(file), host)
        }
        VersionManifestSource::Url(url) => {
            let trust = RegistryTls::of_machine();
            VersionManifestLoader::url(url, host, keep, RegistryTransport::Net(Arc::new(trust)))
        }
    }
}

/// Returns the current offset of the local time zone, in seconds east of UTC.
pub fn offset() -> i32 {
    jiff::tz::TimeZone::system().to_offset(jiff::Timestamp::now()).seconds()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_relative_manifest_is_found_from_the_configuration_file() {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join("v")).unwrap();
        let text = r#"{"schema_version":1,"images":{"postgres":[{"postgres_version":"17.9","spock_version":"5","image":"pg:1"}]}}"#;
        std::fs::write(home.path().join("v/m.json"), text).unwrap();
        let config = home.path().join("config.toml");
        let manifest = |source| VersionManifestSettings { source, image_repository_host: "reg.example/x".to_owned() };
        let image = async |source| {
            let found = versions(&manifest(source), Some(&config), CacheFolder::default()).get().await;
            found.map(|found| found.postgres("17.9", "5").unwrap().image.clone())
        };
        let file = VersionManifestSource::File("v/m.json".to_owned());
        assert_eq!(image(file).await.as_deref(), Ok("reg.example/x/pg:1"));
        let built_in = image(VersionManifestSource::BuiltIn).await.unwrap();
        assert_eq!(built_in, "reg.example/x/pgedge-postgres:17.9-spock5.0.6-standard-2");
        let none = image(VersionManifestSource::File("/nowhere/m.json".to_owned())).await.unwrap_err();
        assert!(none.starts_with("/nowhere/m.json: cannot be read: "), "{none}");
    }
}
