//! Collects the console's clusters: the initial cluster, the configured clusters, and the Docker contexts.
//!
//! A context that the configuration does not name is connected only when the user opens it, or with `--all`. Logging in
//! to every host that a laptop knows could lock accounts or prompt for a second factor.

use pinnace_core::settings::WriteProtection;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::docker::EndpointInputs;
use pinnace_tui::config::Config;

use super::clusters::{self, ClusterChoice, ClusterReach, canonical, guard_of};
use super::config_files::{Configuration, settings};
use super::guarded_swarms::{GuardedCluster, UNKNOWN_SWARM_HINT, describe_unknown_swarm};
use super::session::{CliContext, Session, offset, operator_credentials};
use crate::cli::Failure;
use crate::cli::args::CommonArgs;
use crate::console::{ConsoleCluster, ConsoleSetup};

/// Builds the console's setup. The cluster that the command line selects comes first.
pub async fn console_setup(cli: &CliContext) -> Result<ConsoleSetup, Failure> {
    let (config, warnings) = settings(&cli.common)?;
    let of_verbs = Configuration::from((config.clone(), warnings));
    cli.warn_of_lock(&of_verbs);
    let session = Session::configured(cli, of_verbs)?;
    let inputs = EndpointInputs::from_env(None, None);
    let is_named = cli.common.names_one() || inputs.names_endpoint();
    // A guard matters only to clusters that have a weaker one.
    let others = clusters::of_console(&cli.common, &config.settings);
    let guards = others.iter().map(|other| guard_of(&config.settings, &other.name, &other.addresses(), false));
    let guarded = GuardedCluster::stricter_than(guards.fold(session.guard, Ord::min), &config.settings);
    let guarded = GuardedCluster::identify(guarded, &session, |_| true).await;
    let mut setup = ConsoleSetup { is_named, ..session.into_parts(&cli.common, config) };
    let unknown = guarded.iter().filter(|guarded| guarded.id.is_none());
    setup.unusable.extend(unknown.map(|guarded| (describe_unknown_swarm(&guarded.cluster), UNKNOWN_SWARM_HINT.into())));
    setup.config.settings.guarded_swarms = guarded;
    if !is_named {
        drop_absent(&mut setup.clusters);
    }
    Ok(setup)
}

/// Removes the first cluster if its Unix socket does not exist and other clusters are configured. This is the case on a
/// machine without a Docker engine.
fn drop_absent(clusters: &mut Vec<ConsoleCluster>) {
    let has_others = clusters.iter().skip(1).any(|other| other.is_open);
    let address = clusters.first().map_or_default(|first| first.cluster.docker.address());
    if has_others && address.strip_prefix("unix://").is_some_and(|path| !std::path::Path::new(path).exists()) {
        clusters.remove(0);
    }
}

impl Session {
    /// Converts the session to the console's setup. The session's cluster comes first, then the configured clusters,
    /// then the other Docker contexts. Those contexts connect when they are opened, or immediately with `--all`.
    fn into_parts(self, common: &CommonArgs, config: Config) -> ConsoleSetup {
        let read_only = common.read_only || self.config.settings.read_only;
        let is_local = self.cluster.journal.is_local();
        let first = ConsoleCluster { name: self.name, cluster: self.cluster, guard: self.guard, is_open: true };
        let (mut clusters, mut unusable) = (vec![first], Vec::new());
        for choice in clusters::of_console(common, &self.config.settings) {
            let addresses = choice.addresses();
            let ClusterChoice { name, reach, is_unnamed } = choice;
            let settings = self.config.settings.clusters.iter().find(|cluster| !is_unnamed && cluster.name == name);
            let guard = guard_of(&self.config.settings, &name, &addresses, read_only);
            let docker = match reach {
                Ok(ClusterReach::Endpoint(endpoint)) => endpoint.connect(guard == WriteProtection::ReadOnly),
                Ok(ClusterReach::Given(_)) => continue,
                Err(fault) => Err(fault),
            };
            let docker = match docker {
                Ok(docker) => docker,
                Err(fault) => {
                    unusable.push((format!("skipped cluster {name}: {fault}"), fault.hint()));
                    continue;
                }
            };
            // If the initial cluster is also in the configuration, the configured name and guard apply to it.
            let known =
                clusters.iter_mut().find(|cluster| addresses.contains(&canonical(&cluster.cluster.docker.address())));
            if let Some(known) = known {
                if settings.is_some() {
                    (known.name, known.guard) = (name, guard.max(known.guard));
                }
                continue;
            }
            docker.expect_swarm(settings.and_then(|own| own.swarm.as_deref()).unwrap_or_default());
            let cluster = Cluster::new(docker, operator_credentials()).with_versions(self.versions.clone());
            let cluster = cluster.with_state(self.state.clone());
            let cluster = if is_local { cluster.with_local_journal() } else { cluster };
            // Connect to a guarded context right away, because it may be the same swarm as the first cluster.
            let is_open = common.all || !is_unnamed || guard > self.guard;
            clusters.push(ConsoleCluster { name, cluster, guard, is_open });
        }
        for searched in &mut clusters {
            searched.cluster =
                searched.cluster.clone().with_control_plane(self.config.settings.control_plane(&searched.name));
        }
        let (state, warnings) = (self.state, self.config.warnings);
        ConsoleSetup { clusters, unusable, is_named: true, state, config, warnings, offset: offset(), record: None }
    }
}

#[cfg(test)]
mod tests {
    use pinnace_engine::credentials::CredentialStore;
    use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
    use pinnace_engine::version_manifest::VersionManifestLoader;
    use pinnace_tui::config::{ConfigTexts, SourceText};

    use super::*;
    use crate::out::Printer;

    /// Returns a session for `endpoint`, with `text` as the content of the configuration file.
    fn session(endpoint: Endpoint, text: &str) -> Session {
        let texts = ConfigTexts { settings: Some(SourceText::new("config.toml", text)), ..ConfigTexts::default() };
        let (config, warnings) = pinnace_tui::config::load(&texts);
        assert_eq!((config.settings.clusters.len(), warnings.len()), (1, 0), "{warnings:?}");
        let docker = Docker::new(endpoint, true).unwrap();
        Session {
            deadline: None,
            on_errors: None,
            has_safeguards: false,
            is_verbose: false,
            name: "here".to_owned(),
            guard: WriteProtection::ReadOnly,
            out: Printer::default(),
            is_nested: false,
            cluster: Cluster::new(docker, CredentialStore::default()),
            state: None,
            versions: VersionManifestLoader::default(),
            config: (config, warnings).into(),
        }
    }

    #[test]
    fn a_socket_behind_a_link_is_one_cluster() {
        let folder = tempfile::tempdir().unwrap();
        let [socket, link] = ["socket", "link"].map(|name| folder.path().join(name));
        std::fs::write(&socket, "").unwrap();
        std::os::unix::fs::symlink(&socket, &link).unwrap();
        let text = format!("[[cluster]]\nname = 'prod'\nhost = 'unix://{}'\n", socket.display());
        let endpoint = Endpoint { name: "default".to_owned(), host: EngineAddress::Unix(link) };
        let parts = session(endpoint, &text).into_parts(&CommonArgs::default(), Config::default());
        let names: Vec<&str> = parts.clusters.iter().map(|one| one.name.as_str()).collect();
        assert_eq!(names, ["prod"]);
    }

    #[test]
    fn a_console_without_a_local_engine_opens_on_a_configured_cluster() {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("socket");
        let text = "[[cluster]]\nname = 'prod'\nhost = 'tcp://manager:2375'\n";
        let names = || {
            let endpoint = Endpoint { name: "default".to_owned(), host: EngineAddress::Unix(socket.clone()) };
            let mut clusters = session(endpoint, text).into_parts(&CommonArgs::default(), Config::default()).clusters;
            drop_absent(&mut clusters);
            clusters.into_iter().map(|one| one.name).collect::<Vec<_>>()
        };
        assert_eq!(names(), ["prod"]);
        std::fs::write(&socket, "").unwrap();
        assert_eq!(names(), ["here", "prod"]);
    }

    #[test]
    fn a_cluster_that_cannot_be_used_is_told() {
        let text = "[[cluster]]\nname = 'old'\ncontext = 'deleted-long-ago'\n";
        let session = session(Endpoint::usual(), text);
        let parts = session.into_parts(&CommonArgs::default(), Config::default());
        assert_eq!((parts.clusters.len(), parts.unusable.len()), (1, 1));
        assert!(parts.unusable[0].0.starts_with("skipped cluster old: "), "{:?}", parts.unusable);
    }
}
