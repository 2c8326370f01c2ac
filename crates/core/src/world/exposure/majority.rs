//! Counts the voters in clusters that work only while a majority of their members is running, such as etcd.

use crate::swarm::members::cluster_members;
use crate::swarm::{Clustering, Database, GroupKey, GroupKind, Service};
use crate::world::World;

/// The kind of majority-based cluster in which a service votes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ballot {
    Etcd,
    Sentinel,
    /// The MongoDB replica set with this name.
    ReplicaSet(String),
}

impl Ballot {
    pub(crate) fn of(service: &Service) -> Option<Self> {
        let command = &service.names.command;
        let is_etcd = || Database::of(service).is_some_and(|database| database.is("etcd") && database.serves_data());
        match &command.clustering {
            _ if service.mode.is_job() => None,
            Some(Clustering::Sentinel) => Some(Self::Sentinel),
            Some(Clustering::ReplicaSet(name)) => Some(Self::ReplicaSet(name.clone())),
            _ => (command.program == "etcd" || is_etcd()).then_some(Self::Etcd),
        }
    }
}

/// The services that form one majority-based cluster. They are either all in the same stack, or all outside any stack.
pub(crate) struct Voters<'a> {
    pub ballot: Ballot,
    pub services: Vec<&'a Service>,
    /// The number of voting members. A service with 0 replicas counts as one member, because the other members still
    /// expect its vote.
    pub members: u64,
    pub running: u64,
}

impl<'a> Voters<'a> {
    pub(crate) fn of(world: &'a World, service: &Service) -> Option<Self> {
        let ballot = Ballot::of(service)?;
        let stack = |service: &Service| Some(GroupKey::of(service)).filter(|group| group.kind != GroupKind::Service);
        let own = stack(service);
        let votes = |other: &&Service| Ballot::of(other).as_ref() == Some(&ballot) && stack(other) == own;
        let services = cluster_members(service, world.services.values().filter(votes));
        let healths = || services.iter().filter_map(|service| world.health(&service.id));
        let (members, running) =
            (healths().map(|health| health.desired.max(1)).sum(), healths().map(|health| health.running).sum());
        Some(Self { ballot, services, members, running })
    }

    pub(crate) fn has_majority(&self, running: u64) -> bool {
        running > self.members / 2
    }

    pub(crate) fn includes(&self, service: &Service) -> bool {
        self.services.iter().any(|member| member.id == service.id)
    }
}
