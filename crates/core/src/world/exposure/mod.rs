//! The *exposure* of a service: what is at risk when one of its tasks stops or starts.
//!
//! Four things can be at risk: data that is lost with the task, data that stays behind on the task's node, the majority
//! of a cluster, and a primary. Only this module decides on those risks. Plans, `pinnace check` and hints put the
//! result into words, and never decide it again.
//!
//! The planner turns the steps of every command into one list of interruptions (`planner/interruptions.rs`). From that
//! list and the exposure of each service, it derives the warnings and the gates for clusters.
//!
//! Start at [`Exposure`]. `data` decides whether a service has data and where that is, with the help of
//! `data_directory`. `home` finds the node that has the data, and `majority` counts the voters of a cluster.

mod data;
mod data_directory;
pub(crate) mod home;
mod majority;

use std::collections::BTreeSet;

pub(crate) use data::{Data, DataPlace};
pub(crate) use data_directory::DataLoss;
pub(crate) use majority::{Ballot, Voters};

use super::World;
use crate::swarm::members::cluster_members;
use crate::swarm::{
    Database, GroupKey, MOUNTS, MemberRole, Node, Service, ServiceMode, admits, is_postgres, member_of, tasks_by_slot,
};
use crate::timeline::Run;

/// A task's move from one node to another, by host name.
pub(crate) struct Move<'a> {
    pub from: &'a str,
    pub to: &'a str,
}

#[derive(Clone, Copy)]
pub(crate) struct Exposure<'a> {
    world: &'a World,
    service: &'a Service,
}

impl<'a> Exposure<'a> {
    pub(crate) fn of(world: &'a World, service: &'a Service) -> Self {
        Self { world, service }
    }

    /// True if the service has a running task, or its health is unknown. A service whose only replica is in a crash
    /// loop does not count, because stopping that task puts nothing more at risk.
    pub(crate) fn runs(self) -> bool {
        self.world
            .health(&self.service.id)
            .is_none_or(|health| health.running > 0 && !(health.desired == 1 && health.state.is_loop()))
    }

    /// Returns the other services in the group that may be members of the same database cluster or db node.
    pub(crate) fn peers(self) -> impl Iterator<Item = &'a Service> {
        let Some(own) = Database::server(self.service) else { return Vec::new().into_iter() };
        let is_peer = move |other: &&Service| {
            other.id != self.service.id
                && (!is_postgres(other) || member_of(other) == member_of(self.service))
                && Database::server(other).is_some_and(|other| own.is_same_product(&other))
        };
        cluster_members(self.service, self.world.members(&GroupKey::of(self.service)).filter(is_peer)).into_iter()
    }

    /// Returns the host names of the nodes on which the service's tasks run, or last ran. Docker forgets them when the
    /// service is scaled to 0.
    pub(crate) fn hosts(self) -> BTreeSet<&'a str> {
        let slots = tasks_by_slot(self.service, self.world.tasks(&self.service.id));
        let nodes = slots.into_iter().filter_map(|tasks| tasks.into_iter().find_map(|task| task.node.as_ref()));
        nodes.filter_map(|id| Some(self.world.nodes.get(id)?.hostname.as_str())).collect()
    }

    /// Detects that a task runs on a different node than its local data. The data is assumed to be on the node of the
    /// slot's oldest known task that has worked.
    pub(crate) fn move_from_data(self) -> Option<Move<'a>> {
        if !Data::of(self.service).is_local() || !matches!(self.service.mode, ServiceMode::Replicated(_)) {
            return None;
        }
        let host = |run: &Run<'_>| Some(self.world.nodes.get(run.task.node.as_ref()?)?.hostname.as_str());
        let had_mount = |run: &&Run<'_>| {
            run.task.parts.as_ref().is_none_or(|all| all.parts.iter().any(|part| part.key.path == MOUNTS))
        };
        self.world.timeline(self.service).slots().find_map(|slot| {
            let to = slot.iter().find_map(host)?;
            let from = slot.iter().rev().filter(had_mount).filter(|run| home::has_worked(run)).find_map(host)?;
            (from != to).then_some(Move { from, to })
        })
    }

    /// Returns the host names of the nodes that the scheduler may choose for a new task. Empty unless the service is
    /// replicated, because a global task has no choice.
    pub(crate) fn choices(self) -> BTreeSet<&'a str> {
        if !matches!(self.service.mode, ServiceMode::Replicated(_)) {
            return BTreeSet::new();
        }
        let takes_it = |node: &&Node| node.takes_tasks() && admits(&self.service.editable_fields, node);
        self.world.candidates(self.service).into_iter().filter(takes_it).map(|node| node.hostname.as_str()).collect()
    }

    /// True if more than one node satisfies the service's constraints, whatever the current state of those nodes.
    pub(crate) fn may_roam(self) -> bool {
        self.world.candidates(self.service).len() > 1
    }

    /// If the service is labelled as a database primary, returns the services that replicate from it. Otherwise the
    /// list is empty. That includes Patroni members without the label, because their roles are read when each step
    /// runs.
    pub(crate) fn followers(self) -> Vec<&'a Service> {
        let is_primary = |service: &Service| MemberRole::of(service) == MemberRole::Primary;
        if !is_primary(self.service) {
            return Vec::new();
        }
        self.peers().filter(|peer| !is_primary(peer)).collect()
    }

    /// True if the service's tasks can be moved without asking: it is not a database, does not vote in a cluster, and
    /// has no mount that could hold data.
    pub(crate) fn is_free_to_move(self) -> bool {
        let service = self.service;
        !Data::of(service).is_mounted() && Database::of(service).is_none() && Ballot::of(service).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::Clustering;

    #[test]
    fn nothing_with_a_stake_is_spread() {
        let is_free = |image: &str, edit: fn(&mut Service)| {
            let mut service = sample::service("it", image);
            edit(&mut service);
            Exposure::of(&World::default(), &service).is_free_to_move()
        };
        assert!(is_free("r/app:1", |_| ()));
        assert!(!is_free("r/postgres:1", |_| ()));
        assert!(!is_free("r/app:1", |service| service.mounts = vec![sample::mount("data", "/data")]));
        assert!(!is_free("r/app:1", |service| service.names.command.clustering = Some(Clustering::Sentinel)));
    }
}
