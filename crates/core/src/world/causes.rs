//! What the search for causes needs beyond one service: who answers to which name, what tasks left behind, and its last result.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use super::World;
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::{LastWords, Postmortem};
use crate::swarm::{HealthState, NodeId, Service, ServiceId, Task};
use crate::text::join_names;
use crate::time::Time;
use crate::timeline::Workload;

/// The number of services in trouble from which the causes are kept for [`KEPT`], whatever is observed: no key waits for them.
const MANY: usize = 50;
const KEPT: Duration = Duration::from_secs(3);

/// The services and nodes that others fail for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Causes {
    pub roots: BTreeMap<ServiceId, Root>,
    /// The nodes that failures have in common, with the services that fail there.
    pub nodes: BTreeMap<NodeId, Vec<ServiceId>>,
}

impl Causes {
    /// Iterates over all roots and victims.
    pub fn services(&self) -> impl Iterator<Item = &ServiceId> {
        let of_roots = self.roots.iter().flat_map(|(id, root)| root.victims.iter().chain(&root.erring).chain([id]));
        of_roots.chain(self.nodes.values().flatten())
    }
}

/// A service at the end of a chain of services that use each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Root {
    /// The services that are in trouble because of it.
    pub victims: Vec<ServiceId>,
    /// Those that keep running, and log errors because of it.
    pub erring: Vec<ServiceId>,
    pub undo: Option<Undo>,
}

/// What can be undone about a service that others fail for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undo {
    Deploy,
    /// The service was scaled to 0, from this many replicas.
    Stop(u64),
}

#[derive(Clone, Debug, Default)]
pub(super) struct CauseTable {
    /// The services by network and name.
    directory: OnceLock<HashMap<(HostName, HostName), Vec<ServiceId>>>,
    /// The services by the names in their specs.
    clients: OnceLock<HashMap<HostName, Vec<ServiceId>>>,
    /// The newest of each service, with the time at which it was read.
    pub postmortems: HashMap<ServiceId, (Box<Postmortem>, Time)>,

    causes: OnceLock<Arc<Causes>>,
    outdated: Time,
}

impl CauseTable {
    pub(super) fn forget_names(&mut self) {
        self.directory.take();
        self.clients.take();
    }
}

pub(crate) enum UnknownHost<'a> {
    Outside(&'a str),
    /// A name without a domain is meant to be that of a service.
    Missing(&'a str),
}

impl World {
    pub(super) fn outdate_causes(&mut self, is_answer: bool, now: Time) {
        if is_answer || self.troubled() < MANY || now.since(self.causes.outdated) >= KEPT {
            (self.causes.causes, self.causes.outdated) = (OnceLock::new(), now);
        }
    }

    pub(crate) fn causes_or(&self, search: impl FnOnce() -> Causes) -> &Arc<Causes> {
        self.causes.causes.get_or_init(|| Arc::new(search()))
    }

    pub(crate) fn postmortem(&self, service: &ServiceId) -> Option<(&Postmortem, Time)> {
        self.causes.postmortems.get(service).map(|(found, read)| (&**found, *read))
    }

    /// Returns whether a server is up, and has outlived any crashes.
    pub fn is_serving(&self, service: &ServiceId) -> bool {
        self.health(service).is_some_and(|health| {
            health.state == HealthState::Ok && health.workload == Workload::Server && !health.is_up_again()
        })
    }

    /// Names the nodes of some tasks.
    pub(crate) fn host_names(&self, tasks: &[&Task]) -> String {
        let nodes = tasks.iter().filter_map(|task| self.nodes.get(task.node.as_ref()?));
        let names: BTreeSet<&str> = nodes.map(|node| node.hostname.as_str()).collect();
        if names.is_empty() { "the node".to_owned() } else { join_names(&Vec::from_iter(names), 3) }
    }

    /// Iterates over the services whose specs have a name.
    pub(crate) fn naming(&self, name: HostName) -> impl Iterator<Item = &Service> {
        let clients = self.causes.clients.get_or_init(|| {
            let mut all: HashMap<_, Vec<ServiceId>> = HashMap::new();
            for service in self.services.values() {
                for name in service.names.hosts.iter().collect::<BTreeSet<_>>() {
                    all.entry(name).or_default().push(service.id.clone());
                }
            }
            all
        });
        clients.get(&name).into_iter().flatten().filter_map(|id| self.services.get(id))
    }

    /// Iterates over the services whose specs name this one.
    pub(crate) fn clients_of<'a>(&'a self, server: &'a Service) -> impl Iterator<Item = &'a Service> {
        let naming = server.names.aliases.iter().flat_map(|name| self.naming(name));
        naming.filter(|client| self.used_by(client).any(|used| used.id == server.id))
    }

    /// Iterates over the services that answer to a name in the networks of a client.
    pub(crate) fn answering<'a>(&'a self, client: &'a Service, name: HostName) -> impl Iterator<Item = &'a Service> {
        let found = client
            .names
            .networks
            .iter()
            .filter_map(move |network| self.directory().get(&(HostName::of(network), name)));
        found.flatten().filter_map(|id| self.services.get(id))
    }

    /// Lists the services that have a network in common with one.
    pub(crate) fn in_networks_of(&self, service: &Service) -> Vec<&Service> {
        let is_shared = |network: &str| service.names.networks.iter().any(|own| own == network);
        self.services.values().filter(|other| other.names.networks.iter().any(is_shared)).collect()
    }

    /// Lists the hosts in the error of a client that no service answers to.
    pub(crate) fn unknown_hosts<'a>(&self, client: &Service, words: &'a LastWords) -> Vec<UnknownHost<'a>> {
        let unknown = words.addresses.iter().filter(|(host, _)| self.answering(client, *host).next().is_none());
        unknown
            .map(|(_, name)| if name.contains('.') { UnknownHost::Outside(name) } else { UnknownHost::Missing(name) })
            .collect()
    }

    /// Returns the services that the error of a client names. Unless that is about a peer, `worker` may be just a word.
    pub(crate) fn named_in<'a>(&'a self, client: &'a Service, words: &LastWords) -> Vec<&'a Service> {
        let names = words.hosts.iter().chain(words.addresses.iter().map(|(host, _)| *host));
        let mut found: Vec<&Service> = names.flat_map(|name| self.answering(client, name)).collect();
        found.extend(words.owners.values().flatten().filter_map(|id| self.services.get(id)));
        found.retain(|other| other.id != client.id && words.topic.is_about_peer());
        found.sort_by_key(|other| &other.name);
        found.dedup_by_key(|other| other.id.clone());
        found
    }

    /// Iterates over the services that the spec of a client names.
    pub(crate) fn used_by<'a>(&'a self, client: &'a Service) -> impl Iterator<Item = &'a Service> {
        client.names.hosts.iter().flat_map(|name| self.answering(client, name)).filter(|other| other.id != client.id)
    }

    fn directory(&self) -> &HashMap<(HostName, HostName), Vec<ServiceId>> {
        self.causes.directory.get_or_init(|| {
            let mut all: HashMap<_, Vec<ServiceId>> = HashMap::new();
            for service in self.services.values() {
                for network in service.names.networks.iter().map(HostName::of) {
                    for name in service.names.aliases.iter() {
                        all.entry((network, name)).or_default().push(service.id.clone());
                    }
                }
            }
            all
        })
    }
}
