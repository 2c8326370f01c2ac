//! The clusters that a command line or the configuration names, how each is reached, and its protection.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::cli::args::CommonArgs;
use crate::cli::{Failure, usage};
use pinnace_core::settings::{ClusterSettings, EndpointSetting, Settings, WriteProtection};
use pinnace_engine::cluster::Cluster;
use pinnace_engine::docker::{Docker, DockerError, Endpoint, EndpointInputs, EngineAddress};

/// The name of Docker's own context: `DOCKER_HOST`, else the socket of this machine.
const DEFAULT: &str = "default";

/// The managers of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterEndpoint {
    /// The manager to use first.
    pub first: Endpoint,
    /// The managers to use when the first one does not answer.
    others: Vec<EngineAddress>,
}

impl ClusterEndpoint {
    /// Creates the client; nothing is sent yet.
    pub fn connect(&self, read_only: bool) -> Result<Docker, DockerError> {
        let headers = EndpointInputs::from_env(None, None).headers()?;
        Docker::with_other_managers(self.first.clone(), &self.others, &headers, read_only)
    }

    /// Logs in to the first manager that lets the operator in; the error is that of the first one.
    pub fn log_in_at_terminal(&self) -> Result<(), DockerError> {
        match self.first.host.log_in_at_terminal() {
            Err(_) if self.others.iter().any(|host| host.log_in_at_terminal().is_ok()) => Ok(()),
            first => first,
        }
    }

    /// Returns the addresses of all managers.
    pub fn addresses(&self) -> Vec<String> {
        std::iter::once(&self.first.host).chain(&self.others).map(|host| canonical(&host.address())).collect()
    }

    fn has_any(&self, addresses: &[String]) -> bool {
        self.addresses().iter().any(|own| addresses.contains(own))
    }

    /// Returns the endpoint that flags and environment select for a command without a choice of its own.
    fn current(host: Option<String>) -> Result<Self, DockerError> {
        EndpointInputs::from_env(host, None).endpoint().map(Self::from)
    }

    fn of_context(name: &str) -> Result<Self, DockerError> {
        EndpointInputs::from_env(None, Some(name.to_owned())).endpoint().map(Self::from)
    }

    /// Returns the endpoint of a cluster of the configuration.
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

/// Returns an address in the one form that all ways to write it share: a socket without links and `..`.
pub fn canonical(address: &str) -> String {
    let path = address.strip_prefix("unix://").and_then(|path| Path::new(path).canonicalize().ok());
    path.map_or_else(|| address.to_owned(), |path| EngineAddress::Unix(path).address())
}

impl From<Endpoint> for ClusterEndpoint {
    fn from(first: Endpoint) -> Self {
        Self { first, others: Vec::new() }
    }
}

/// A cluster that a command works on.
#[derive(Clone)]
pub struct ClusterChoice {
    /// The name of the cluster: that of the configuration, its Docker context, or its address.
    pub name: String,
    /// The way to reach it, or the reason why there is none.
    pub reach: Result<ClusterReach, DockerError>,
    /// Set for a Docker context that neither the command line nor the configuration names. Its engine may be in no swarm.
    pub is_unnamed: bool,
}

#[derive(Clone)]
pub enum ClusterReach {
    Endpoint(ClusterEndpoint),
    /// A swarm that the caller provides.
    Given(TestContext),
}

/// A swarm that the caller provides, with a state folder.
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

    /// Returns the addresses of its managers; none if it cannot be reached.
    pub fn addresses(&self) -> Vec<String> {
        match &self.reach {
            Ok(ClusterReach::Endpoint(endpoint)) => endpoint.addresses(),
            _ => Vec::new(),
        }
    }
}

/// Returns the one cluster that a command line selects.
///
/// # Errors
/// If no endpoint can be determined, or the name means two clusters.
pub fn one(common: &CommonArgs, settings: &Settings) -> Result<ClusterChoice, Failure> {
    let Some(name) = common.context.first() else {
        let endpoint = ClusterEndpoint::current(common.host.clone()).map_err(|fault| unusable(&fault))?;
        return Ok(ClusterChoice::new(&endpoint.first.name.clone(), Ok(endpoint)));
    };
    let choice = named(name, settings)?;
    choice.reach.as_ref().map_err(unusable)?;
    Ok(choice)
}

/// Returns the failure of a command line that names an unusable endpoint.
fn unusable(fault: &DockerError) -> Failure {
    usage(fault.to_string(), fault.hint())
}

/// Finds a cluster by its name: a Docker context, or a cluster of the configuration.
fn named(name: &str, settings: &Settings) -> Result<ClusterChoice, Failure> {
    let context = ClusterEndpoint::of_context(name);
    let Some(table) = settings.clusters.iter().find(|cluster| cluster.name == name) else {
        return Ok(ClusterChoice::new(name, context));
    };
    let configured = ClusterChoice::configured(table);
    // A command must not go to the other cluster of the same name.
    if context.is_ok_and(|context| !configured.addresses().contains(&canonical(&context.first.host.address()))) {
        return Err(usage(
            format!("`{name}` is both a Docker context and a configured cluster, and their addresses differ"),
            "rename the cluster in the configuration, or specify the address with --host",
        ));
    }
    Ok(configured)
}

/// Returns the clusters that a command line selects: those that it names, else those of the configuration and the present one.
/// `--all` adds all Docker contexts.
///
/// # Errors
/// If a name means two clusters, or no cluster is known.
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
    // The socket of a machine without an engine is no cluster.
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

/// Returns the clusters that a console lists beside the one that it opens on.
pub fn of_console(common: &CommonArgs, settings: &Settings) -> Vec<ClusterChoice> {
    if common.context.len() > 1 {
        return common.context.iter().skip(1).filter_map(|name| named(name, settings).ok()).collect();
    }
    without_doubles(configured(settings).into_iter().chain(contexts()).collect())
}

fn configured(settings: &Settings) -> Vec<ClusterChoice> {
    settings.clusters.iter().map(ClusterChoice::configured).collect()
}

/// Returns Docker's contexts, and those that cannot be read with the reason.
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

/// Removes clusters whose addresses all belong to an earlier one, and distinguishes Docker contexts from other clusters with
/// their name.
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

/// Returns every name that a guard can match here: those of the configuration's clusters, of Docker's contexts, and of the
/// engine that flags and environment select.
pub fn known_names(common: &CommonArgs, settings: &Settings) -> Vec<String> {
    let configured = settings.clusters.iter().map(|cluster| cluster.name.clone());
    let contexts = EndpointInputs::from_env(None, None).contexts().names;
    let selected = one(common, settings).ok().map(|choice| choice.name);
    configured.chain(contexts).chain(selected).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Returns the given swarms that a command line selects: those that it names, else all.
pub fn given(common: &CommonArgs, given: &[(String, TestContext)]) -> Vec<ClusterChoice> {
    let choice = |(name, context): &(String, TestContext)| ClusterChoice {
        name: name.clone(),
        reach: Ok(ClusterReach::Given(context.clone())),
        is_unnamed: false,
    };
    if common.context.is_empty() {
        return given.iter().map(choice).collect();
    }
    common.context.iter().filter_map(|wanted| given.iter().find(|(name, _)| name == wanted)).map(choice).collect()
}

/// Returns the strictest protection of a cluster: by its name, by the tables of the configuration with its name or one of its
/// addresses, and by the names of Docker's contexts with one of them.
pub fn guard_of(settings: &Settings, name: &str, addresses: &[String], read_only: bool) -> WriteProtection {
    let tables = tables(settings, name, addresses);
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

/// Returns the tables of the configuration for a cluster, that of its name first.
pub fn tables<'s>(settings: &'s Settings, name: &str, addresses: &[String]) -> Vec<&'s ClusterSettings> {
    let has_address =
        |cluster: &&ClusterSettings| ClusterEndpoint::configured(cluster).is_ok_and(|known| known.has_any(addresses));
    let named = settings.clusters.iter().filter(|cluster| cluster.name == name);
    named.chain(settings.clusters.iter().filter(|cluster| cluster.name != name).filter(has_address)).collect()
}
