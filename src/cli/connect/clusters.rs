//! Resolves the clusters that the command line or the configuration names, with their addresses and their write
//! protection.
//!
//! Start at [`one`] for a command on a single cluster, or at [`several`].

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::cli::args::CommonArgs;
use crate::cli::{Failure, usage};
use pinnace_core::settings::{ClusterSettings, EndpointSetting, Settings, WriteProtection};
use pinnace_engine::cluster::Cluster;
use pinnace_engine::docker::{Docker, DockerError, Endpoint, EndpointInputs, EngineAddress};

/// The name of Docker's built-in context, which uses `DOCKER_HOST` or else the local socket.
const DEFAULT: &str = "default";

/// The addresses of a cluster's managers, in the order in which they are tried.
#[derive(Clone, Debug)]
pub struct ClusterEndpoint {
    pub first: Endpoint,
    /// The fallback managers, used when the preferred manager does not answer.
    others: Vec<EngineAddress>,
}

impl ClusterEndpoint {
    /// Creates a Docker client for the cluster, without sending a request yet.
    pub fn connect(&self, read_only: bool) -> Result<Docker, DockerError> {
        let headers = EndpointInputs::from_env(None, None).headers()?;
        Docker::with_other_managers(self.first.clone(), &self.others, &headers, read_only)
    }

    /// Logs in interactively, trying each manager until one accepts the operator. If all fail, returns the first
    /// manager's error.
    pub fn log_in_at_terminal(&self) -> Result<(), DockerError> {
        match self.first.host.log_in_at_terminal() {
            Err(_) if self.others.iter().any(|host| host.log_in_at_terminal().is_ok()) => Ok(()),
            first => first,
        }
    }

    /// Returns the address of every manager in canonical form, so that addresses can be compared.
    pub fn addresses(&self) -> Vec<String> {
        std::iter::once(&self.first.host).chain(&self.others).map(|host| canonical(&host.address())).collect()
    }

    fn has_any(&self, addresses: &[String]) -> bool {
        self.addresses().iter().any(|own| addresses.contains(own))
    }

    /// Returns the endpoint that `--host` or Docker's environment selects, for a command that names no cluster.
    fn current(host: Option<String>) -> Result<Self, DockerError> {
        EndpointInputs::from_env(host, None).endpoint().map(Self::from)
    }

    fn of_context(name: &str) -> Result<Self, DockerError> {
        EndpointInputs::from_env(None, Some(name.to_owned())).endpoint().map(Self::from)
    }

    /// Returns the endpoint of a cluster that is defined in the configuration file.
    pub fn configured(settings: &ClusterSettings) -> Result<Self, DockerError> {
        let hosts = match &settings.reach {
            EndpointSetting::Context(context) => return Self::of_context(context),
            EndpointSetting::Hosts(hosts) => hosts,
        };
        let all = hosts.iter().map(|host| EndpointInputs::from_env(Some(host.clone()), None).endpoint());
        let mut all = all.collect::<Result<Vec<_>, _>>()?.into_iter();
        let nothing = || DockerError::Endpoint {
            why: format!("cluster {} has no host", settings.name),
            hint: "list its managers under `host` in the configuration".to_owned(),
        };
        Ok(Self { first: all.next().ok_or_else(nothing)?, others: all.map(|endpoint| endpoint.host).collect() })
    }
}

/// Normalizes an engine address for comparison, by resolving symbolic links and `..` in the path of a Unix socket.
pub fn canonical(address: &str) -> String {
    let path = address.strip_prefix("unix://").and_then(|path| Path::new(path).canonicalize().ok());
    path.map_or_else(|| address.to_owned(), |path| EngineAddress::Unix(path).address())
}

impl From<Endpoint> for ClusterEndpoint {
    fn from(first: Endpoint) -> Self {
        Self { first, others: Vec::new() }
    }
}

/// A cluster that was selected for a command, but is not connected yet.
#[derive(Clone)]
pub struct ClusterChoice {
    /// The cluster's name in the configuration, or else the name of its Docker context, or else its address.
    pub name: String,
    /// How to connect to the cluster, or the error that makes a connection impossible.
    pub reach: Result<ClusterReach, DockerError>,
    /// True for a Docker context that neither the command line nor the configuration names. Its engine may not be part
    /// of a swarm.
    pub is_unnamed: bool,
}

#[derive(Clone)]
pub enum ClusterReach {
    Endpoint(ClusterEndpoint),
    /// A ready-made swarm from a test or from the demo.
    Given(Box<TestContext>),
}

impl ClusterReach {
    /// Returns the managers' addresses without resolving links, so that they are the same whether or not a socket
    /// exists.
    pub fn written_addresses(&self) -> Vec<String> {
        let Self::Endpoint(endpoint) = self else { return Vec::new() };
        std::iter::once(&endpoint.first.host).chain(&endpoint.others).map(EngineAddress::address).collect()
    }
}

/// A ready-made swarm with its own state folder, which tests and the demo use in place of a real cluster.
#[derive(Clone)]
pub struct TestContext {
    pub cluster: Cluster,
    /// The folder that is used instead of `$XDG_STATE_HOME/pinnace`.
    pub state: PathBuf,
}

impl ClusterChoice {
    fn new(name: &str, reach: Result<ClusterEndpoint, DockerError>) -> Self {
        Self { name: name.to_owned(), reach: reach.map(ClusterReach::Endpoint), is_unnamed: false }
    }

    pub fn configured(settings: &ClusterSettings) -> Self {
        Self::new(&settings.name, ClusterEndpoint::configured(settings))
    }

    /// Returns the addresses of the cluster's managers. Empty if the cluster has no usable endpoint.
    pub fn addresses(&self) -> Vec<String> {
        match &self.reach {
            Ok(ClusterReach::Endpoint(endpoint)) => endpoint.addresses(),
            _ => Vec::new(),
        }
    }
}

/// Returns the single cluster that the command line selects.
///
/// # Errors
/// If no endpoint can be determined, or the name matches two different clusters.
pub fn one(common: &CommonArgs, settings: &Settings) -> Result<ClusterChoice, Failure> {
    let Some(name) = common.context.first() else {
        let endpoint = ClusterEndpoint::current(common.host.clone()).map_err(|fault| unusable(&fault))?;
        return Ok(ClusterChoice::new(&endpoint.first.name.clone(), Ok(endpoint)));
    };
    let choice = named(name, settings)?;
    choice.reach.as_ref().map_err(unusable)?;
    Ok(choice)
}

/// Converts an endpoint error to a usage error, for an endpoint that the command line selected.
fn unusable(fault: &DockerError) -> Failure {
    usage(fault.to_string(), fault.hint())
}

/// Looks up a cluster name in the configuration and among the Docker contexts.
fn named(name: &str, settings: &Settings) -> Result<ClusterChoice, Failure> {
    let context = ClusterEndpoint::of_context(name);
    let Some(table) = settings.clusters.iter().find(|cluster| cluster.name == name) else {
        return Ok(ClusterChoice::new(name, context));
    };
    let configured = ClusterChoice::configured(table);
    // Refuse an ambiguous name, so that a command never reaches the wrong cluster.
    if context.is_ok_and(|context| !configured.addresses().contains(&canonical(&context.first.host.address()))) {
        return Err(usage(
            format!("`{name}` is both a Docker context and a configured cluster, and their addresses differ"),
            "rename the cluster in the configuration, or specify the address with --host",
        ));
    }
    Ok(configured)
}

/// Returns the clusters that the command line names. Without names, returns the configured clusters and the current
/// endpoint, and with `--all` also every Docker context.
///
/// # Errors
/// If a name matches two different clusters, or no cluster is known.
pub fn several(common: &CommonArgs, settings: &Settings) -> Result<Vec<ClusterChoice>, Failure> {
    if common.host.is_some() {
        return one(common, settings).map(|cluster| vec![cluster]);
    }
    if !common.context.is_empty() {
        let all = common.context.iter().map(|name| named(name, settings)).collect::<Result<Vec<_>, _>>()?;
        return Ok(without_doubles(all));
    }
    let mut all = configured(settings);
    let current = ClusterEndpoint::current(None);
    // On a machine without an engine, the default socket does not count as a cluster.
    let is_absent = matches!(&current, Ok(ClusterEndpoint { first: Endpoint { host: EngineAddress::Unix(path), .. }, .. })
        if !path.exists());
    let is_named = EndpointInputs::from_env(None, None).names_endpoint();
    if is_named || !is_absent {
        let name = current.as_ref().map_or_else(|_| DEFAULT.to_owned(), |endpoint| endpoint.first.name.clone());
        all.push(ClusterChoice { is_unnamed: !is_named, ..ClusterChoice::new(&name, current) });
    }
    if common.all {
        all.extend(contexts());
    }
    if all.is_empty() {
        return Err(usage(
            "no clusters found",
            "specify a cluster with --context or --host, or add one to the configuration",
        ));
    }
    Ok(without_doubles(all))
}

/// Returns the clusters that the console lists in addition to its initial cluster.
pub fn of_console(common: &CommonArgs, settings: &Settings) -> Vec<ClusterChoice> {
    if common.context.len() > 1 {
        return common.context.iter().skip(1).filter_map(|name| named(name, settings).ok()).collect();
    }
    without_doubles(configured(settings).into_iter().chain(contexts()).collect())
}

fn configured(settings: &Settings) -> Vec<ClusterChoice> {
    settings.clusters.iter().map(ClusterChoice::configured).collect()
}

/// Returns a choice for each Docker context. A context that cannot be read is included, with its error.
pub fn contexts() -> Vec<ClusterChoice> {
    let list = EndpointInputs::from_env(None, None).contexts();
    let context = |name: &String| ClusterChoice::new(name, ClusterEndpoint::of_context(name));
    let broken = |why: &String| {
        let hint = "repair or remove the context: docker context rm".to_owned();
        ClusterChoice::new("of a Docker context", Err(DockerError::Endpoint { why: why.clone(), hint }))
    };
    let all = list.names.iter().map(context).chain(list.unreadable.iter().map(broken));
    all.map(|choice| ClusterChoice { is_unnamed: true, ..choice }).collect()
}

/// Removes each cluster whose addresses all belong to an earlier cluster. If a Docker context has the same name as
/// another cluster, ` (context)` is appended to its name.
fn without_doubles(all: Vec<ClusterChoice>) -> Vec<ClusterChoice> {
    let mut left: Vec<ClusterChoice> = Vec::new();
    for mut choice in all {
        let addresses = choice.addresses();
        let is_known = |known: &ClusterChoice| {
            let known = known.addresses();
            !addresses.is_empty() && addresses.iter().all(|address| known.contains(address))
        };
        if left.iter().any(is_known) {
            continue;
        }
        if choice.is_unnamed && left.iter().any(|known| known.name == choice.name) {
            choice.name.push_str(" (context)");
        }
        left.push(choice);
    }
    left
}

/// Returns every cluster name that a guard could match on this machine: the configured clusters, the Docker contexts,
/// and the currently selected engine.
pub fn known_names(common: &CommonArgs, settings: &Settings) -> Vec<String> {
    let configured = settings.clusters.iter().map(|cluster| cluster.name.clone());
    let contexts = EndpointInputs::from_env(None, None).contexts().names;
    let selected = one(common, settings).ok().map(|choice| choice.name);
    configured.chain(contexts).chain(selected).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Selects among the ready-made swarms of a test or the demo: those that `--context` names, or else all of them.
pub fn given(common: &CommonArgs, given: &[(String, TestContext)]) -> Vec<ClusterChoice> {
    let choice = |(name, context): &(String, TestContext)| ClusterChoice {
        name: name.clone(),
        reach: Ok(ClusterReach::Given(Box::new(context.clone()))),
        is_unnamed: false,
    };
    if common.context.is_empty() {
        return given.iter().map(choice).collect();
    }
    common.context.iter().filter_map(|wanted| given.iter().find(|(name, _)| name == wanted)).map(choice).collect()
}

/// Returns the strictest protection that applies to a cluster. This considers the cluster's name, the configured
/// clusters with the same name or a shared address, and the Docker contexts with a shared address.
pub fn guard_of(settings: &Settings, name: &str, addresses: &[String], read_only: bool) -> WriteProtection {
    let tables = matching_cluster_settings(settings, name, addresses);
    let mut names: Vec<String> = tables.iter().map(|table| table.name.clone()).collect();
    names.push(name.to_owned());
    if !settings.guards.is_empty() {
        for context in EndpointInputs::from_env(None, None).contexts().names {
            if ClusterEndpoint::of_context(&context).is_ok_and(|known| known.has_any(addresses)) {
                names.push(context);
            }
        }
    }
    if read_only { WriteProtection::ReadOnly } else { WriteProtection::of(settings, &tables, &names) }
}

/// Returns the configuration's entries for a cluster: first the entry with its name, then the entries that share one of
/// its addresses.
pub fn matching_cluster_settings<'s>(
    settings: &'s Settings,
    name: &str,
    addresses: &[String],
) -> Vec<&'s ClusterSettings> {
    let has_address =
        |cluster: &&ClusterSettings| ClusterEndpoint::configured(cluster).is_ok_and(|known| known.has_any(addresses));
    let named = settings.clusters.iter().filter(|cluster| cluster.name == name);
    named.chain(settings.clusters.iter().filter(|cluster| cluster.name != name).filter(has_address)).collect()
}
