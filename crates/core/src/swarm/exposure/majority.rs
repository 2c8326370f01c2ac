//! The warning about a plan that takes the majority of an etcd whose members are services.

use std::collections::BTreeMap;

use crate::plan::finding::{Code, Finding, Severity};
use crate::swarm::world::World;
use crate::swarm::{Database, GroupKey, GroupKind, Service, Task, TaskState};
use crate::text::name_list::join_names;

/// The most services that a finding names.
const NAMED: usize = 5;

pub(crate) fn findings(world: &World, leaving: &dyn Fn(&Task) -> bool) -> Vec<Finding> {
    let is_etcd = |service: &&Service| {
        let runs_it =
            service.names.command.program == "etcd" || Database::of(service).is_some_and(|one| one.is("etcd"));
        runs_it && !service.mode.is_job()
    };
    // The members are those of one stack, or those without any.
    let mut clusters: BTreeMap<Option<GroupKey>, Vec<&Service>> = BTreeMap::new();
    for service in world.services.values().filter(is_etcd) {
        let stack = Some(GroupKey::of(service)).filter(|group| group.kind != GroupKind::Service);
        clusters.entry(stack).or_default().push(service);
    }
    clusters.values().filter_map(|services| lost_majority(world, services, leaving)).collect()
}

fn lost_majority(world: &World, services: &[&Service], leaving: &dyn Fn(&Task) -> bool) -> Option<Finding> {
    let healths = || services.iter().filter_map(|service| world.health(&service.id));
    let members: u64 = healths().map(|one| one.desired).sum();
    let running: u64 = healths().map(|one| one.running).sum();
    let stops = |task: &&Task| task.state == TaskState::Running && task.desired == TaskState::Running && leaving(task);
    let stopped = services.iter().flat_map(|service| world.tasks(&service.id)).filter(stops).count() as u64;
    let left = running.saturating_sub(stopped);
    if running <= members / 2 || left > members / 2 {
        return None;
    }
    let mut names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
    names.sort_unstable();
    let message = format!(
        "{left} of {members} members of this etcd would run: no majority, and Patroni demotes a primary without it"
    );
    let hint = "bring its other members back first, or stop fewer of them";
    Some(Finding::new(Severity::Warning, Code::EtcdMajority, join_names(&names, NAMED), message).hint(hint))
}
