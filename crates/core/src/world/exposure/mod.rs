//! The *exposure* of a service: what is at risk when one of its tasks stops or starts.
//!
//! Four things can be at risk: data that is lost with the task, data that stays behind on the task's node, the majority
//! of a cluster, and a primary. Only this module decides on those risks. Plans, `pinnace check` and hints put the
//! result into words, and never decide it again.
//!
//! The planner turns the steps of every command into one list of interruptions (`planner/interruptions.rs`). From that
//! list and the exposure of each service, it derives the warnings and the gates for clusters.
//!
//! Start at [`Exposure`]. `data_directory` decides whether a mount protects the data, and `majority` counts the voters
//! of a cluster.

mod data_directory;
mod majority;

use std::collections::BTreeSet;

pub(crate) use data_directory::DataLoss;
pub(crate) use majority::{Ballot, Voters};

use super::World;
use crate::image::registry::ImageConfig;
use crate::swarm::members::cluster_members;
use crate::swarm::safety_labels::{READY_LABEL, STEP_DOWN_LABEL};
use crate::swarm::{
    Database, GroupKey, MOUNTS, MemberRole, Node, Service, ServiceMode, admits, is_postgres, member_of, tasks_by_slot,
};
use crate::timeline::limits::SETTLED;
use crate::timeline::{Run, RunState};

/// Environment variables with which images make a Redis or Valkey part of a cluster.
const REPLICATION_VARIABLES: [&str; 4] =
    ["REDIS_REPLICATION_MODE", "REDIS_NODES", "VALKEY_REPLICATION_MODE", "VALKEY_NODES"];

/// A task's move from one node to another, by host name.
pub(crate) struct Move<'a> {
    pub from: &'a str,
    pub to: &'a str,
}

/// The kind of program in a service that may keep data.
enum DataKeeper<'a> {
    Database(Database<'a>),
    /// A program that is not a known database. Only the volumes that its image declares can show whether it keeps data.
    OtherProgram,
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

    /// Returns why the service loses its data when a task ends; `None` if no loss is known. Pass `None` for `image` if
    /// the image could not be looked up.
    pub(crate) fn data_loss(self, image: Option<&ImageConfig>) -> Option<DataLoss> {
        match self.data_keeper()? {
            DataKeeper::Database(database) => data_directory::of_database(self.service, database, image),
            DataKeeper::OtherProgram => data_directory::of_other_program(self.service, image?),
        }
    }

    /// True if [`Self::data_loss`] may depend on the image's configuration, so that the image is worth looking up.
    pub(crate) fn data_loss_depends_on_image(self) -> bool {
        match self.data_keeper() {
            Some(DataKeeper::Database(_)) => data_directory::data_mounts(self.service).next().is_some(),
            Some(DataKeeper::OtherProgram) => true,
            None => false,
        }
    }

    /// Returns the kind of program whose data could be lost when a task ends. Returns `None` if no data is at risk, as
    /// for a job, a standalone cache, or a pgEdge instance, which always gets a mount from the control plane.
    fn data_keeper(self) -> Option<DataKeeper<'a>> {
        let service = self.service;
        if service.mode.is_job() || service.is_disposable() {
            return None;
        }
        let Some(database) = Database::of(service).filter(|database| !database.is_known_by_mount_only()) else {
            return data_directory::may_rely_on_volumes(service).then_some(DataKeeper::OtherProgram);
        };
        let is_cache = data_directory::data_mounts(service).next().is_none() && self.is_lone_cache(database);
        (database.serves_data() && !database.is_certain() && !is_cache).then_some(DataKeeper::Database(database))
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

    /// True if the service is a cache that replicates with no other service. A stack may have several independent
    /// caches. Two caches are assumed to replicate if either uses a Docker config, or if their names differ only by a
    /// number.
    fn is_lone_cache(self, database: Database<'_>) -> bool {
        let is_clustered = |service: &Service| {
            service.names.command.clustering.is_some()
                || service.names.environment.iter().any(|name| REPLICATION_VARIABLES.contains(&name))
                || MemberRole::of(service) != MemberRole::Unknown
                || [READY_LABEL, STEP_DOWN_LABEL].iter().any(|label| service.safety_label(label).is_some())
        };
        let stem = |service: &Service| member_of(service).trim_end_matches(|c: char| !c.is_alphabetic()).to_owned();
        let has_config = |service: &Service| !service.names.configs.is_empty();
        let is_tied = |peer: &Service| {
            is_clustered(peer) || has_config(peer) || has_config(self.service) || stem(peer) == stem(self.service)
        };
        database.may_be_cache() && !is_clustered(self.service) && !self.peers().any(is_tied)
    }

    /// Returns the bind mounts and local volumes whose data stays behind when a task moves to another node.
    pub(crate) fn local_data(self) -> &'a [String] {
        if self.service.is_disposable() || self.service.has_shared_data() {
            &[]
        } else {
            &self.service.needs.local_data
        }
    }

    /// True if the nodes may share the service's data, so a task that moves to another node may still find the data.
    ///
    /// This applies to a service that is not a database, and that either runs on several `hosts` already or writes only
    /// to mounts that may be on a file server.
    pub(crate) fn may_share_data(self, hosts: usize) -> bool {
        Database::server(self.service).is_none() && (hosts > 1 || !self.service.needs.has_stack_volume)
    }

    /// Returns the host names of the nodes on which the service's tasks run, or last ran. Docker forgets them when the
    /// service is scaled to 0.
    pub(crate) fn hosts(self) -> BTreeSet<&'a str> {
        let slots = tasks_by_slot(self.service, self.world.tasks(&self.service.id));
        let nodes = slots.into_iter().filter_map(|tasks| tasks.into_iter().find_map(|task| task.node.as_ref()));
        nodes.filter_map(|id| Some(self.world.nodes.get(id)?.hostname.as_str())).collect()
    }

    /// Detects that a task runs on a different node than its local data. The data is assumed to be on the node of the
    /// slot's oldest known task that could have written data.
    pub(crate) fn move_from_data(self) -> Option<Move<'a>> {
        if self.local_data().is_empty() || !matches!(self.service.mode, ServiceMode::Replicated(_)) {
            return None;
        }
        let host = |run: &Run<'_>| Some(self.world.nodes.get(run.task.node.as_ref()?)?.hostname.as_str());
        let has_written = |run: &&Run<'_>| {
            run.task.container.is_some() && (run.uptime.at_most >= SETTLED || run.state == RunState::Lost)
        };
        let had_mount = |run: &&Run<'_>| {
            run.task.parts.as_ref().is_none_or(|all| all.parts.iter().any(|part| part.key.path == MOUNTS))
        };
        self.world.timeline(self.service).slots().find_map(|slot| {
            let to = slot.iter().find_map(host)?;
            let from = slot.iter().rev().filter(had_mount).filter(has_written).find_map(host)?;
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
        service.storage.is_empty()
            && service.needs.local_data.is_empty()
            && service.needs.cluster_volumes.is_empty()
            && Database::of(service).is_none()
            && Ballot::of(service).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::Clustering;
    use crate::world::Observation;

    #[test]
    fn nothing_with_a_stake_is_spread() {
        let is_free = |image: &str, edit: fn(&mut Service)| {
            let mut service = sample::service("it", image);
            edit(&mut service);
            Exposure::of(&World::default(), &service).is_free_to_move()
        };
        assert!(is_free("r/app:1", |_| ()));
        assert!(!is_free("r/postgres:1", |_| ()));
        assert!(!is_free("r/app:1", |service| service.needs.local_data = vec!["data".to_owned()]));
        assert!(!is_free("r/app:1", |service| service.names.command.clustering = Some(Clustering::Sentinel)));
    }

    #[test]
    fn caches_of_one_stack_are_lone_unless_their_names_tie_them() {
        for (names, ends) in [(["cache", "sessions"], false), (["redis-1", "redis-2"], true)] {
            let services = names.map(|name| {
                let mut service = sample::service(&format!("x_{name}"), "redis:7");
                service.labels.insert(crate::swarm::STACK.into(), "x".into());
                service
            });
            let mut world = World::default();
            world.apply(Observation::Services(services.to_vec()), sample::NOW);
            assert_eq!(Exposure::of(&world, &services[0]).data_loss(None).is_some(), ends, "{names:?}");
        }
    }
}
