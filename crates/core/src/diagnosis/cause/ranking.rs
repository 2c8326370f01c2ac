//! Compares the services in trouble with each other: which nodes their failures share, and which services are their roots.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Attribution;
use super::chain::Chain;
use super::prepare;
use super::rules::node;
use super::suspect::{Cause, Suspect, decide};
use super::trouble::Trouble;
use crate::history::{Past, TargetSearch, default_target, has_own_trouble, widen_to_last_deploy};
use crate::image::registry::Facts;
use crate::swarm::{GroupKey, GroupKind, NodeId, Service, ServiceId};
use crate::world::{Causes, Undo, World};

/// The most services that are compared.
const COMPARED: usize = 100;

pub fn causes(world: &World) -> &Arc<Causes> {
    world.causes_or(|| {
        let troubles = world.failing().take(COMPARED).filter_map(|service| Trouble::of(world, service));
        let all: Vec<_> = troubles.map(|trouble| (Chain::default().suspects(&trouble), trouble)).collect();
        let mut causes = Causes { nodes: shared_nodes(&all), roots: BTreeMap::new() };
        for (suspects, trouble) in all {
            let blamed = decided(suspects, &trouble, &causes);
            if trouble.health.state.is_trouble()
                && let Some((root, undo)) = blamed.root()
            {
                let root = causes.roots.entry(root.id.clone()).or_default();
                root.victims.push(trouble.service.id.clone());
                root.undo = root.undo.or(undo);
            }
        }
        let running = world.erring().into_iter().filter(|service| !world.state(&service.id).is_trouble());
        for client in running.take(COMPARED) {
            if let Some((root, undo)) = Attribution::of_errors(world, client).and_then(|blamed| blamed.root()) {
                let root = causes.roots.entry(root.id.clone()).or_default();
                root.erring.push(client.id.clone());
                root.undo = root.undo.or(undo);
            }
        }
        causes
    })
}

pub fn is_suspect_node(world: &World, node: &NodeId) -> bool {
    causes(world).nodes.contains_key(node)
}

/// Returns whether a service has a memory limit, and a lack of memory is among its suspects.
pub fn outgrows_memory_limit(world: &World, service: &Service) -> bool {
    service.memory_limit.is_some()
        && Trouble::of(world, service).is_some_and(|trouble| {
            !trouble.is_replaced && rank(&trouble).suspects.iter().any(|suspect| matches!(suspect.cause, Cause::Memory))
        })
}

/// Returns whether others likely crash for the last deploy of a service.
pub(crate) fn breaks_others(world: &World, service: &Service) -> bool {
    let root = causes(world).roots.get(&service.id).filter(|root| !root.victims.is_empty());
    root.is_some_and(|root| root.undo == Some(Undo::Deploy))
}

/// Returns whether a service has to go back to what worked although its tasks may look healthy: its deploy is blamed for the crashes
/// or errors of others, or for its own errors.
pub(crate) fn fails_although_running(world: &World, service: &Service) -> bool {
    match causes(world).roots.get(&service.id).and_then(|root| root.undo) {
        Some(undo) => undo == Undo::Deploy,
        None => Attribution::of_errors(world, service)
            .and_then(|blamed| blamed.remedy)
            .is_some_and(|remedy| remedy.rolls_back(service)),
    }
}

/// Ranks the suspects of failed tasks. The result has no remedy yet, because that may depend on what a registry says.
pub(super) fn rank<'a>(trouble: &Trouble<'a>) -> Attribution<'a> {
    decided(Chain::default().suspects(trouble), trouble, causes(trouble.world))
}

/// Returns the other service that is likely why this one crashes or logs errors, and what can be undone about it.
pub fn root_cause<'a>(world: &'a World, victim: &'a Service) -> Option<(&'a Service, Option<Undo>)> {
    if causes(world).roots.is_empty() {
        return None;
    }
    if world.state(&victim.id).is_trouble() {
        return rank(&Trouble::of(world, victim)?).root();
    }
    Attribution::of_errors(world, victim)?.root()
}

/// Finds the default rollback target of a service.
pub fn way_back(world: &World, facts: &Facts, service: &Service) -> TargetSearch {
    default_target(&Past::of(world, service), facts, fails_although_running(world, service))
}

/// Finds the target that the console offers: for a healthy service, all that its last deploy replaced.
pub fn way_before_last_deploy(world: &World, facts: &Facts, service: &Service) -> TargetSearch {
    let search = way_back(world, facts, service);
    if may_undo_last_deploy(world, service) { widen_to_last_deploy(&Past::of(world, service), search) } else { search }
}

/// A failing service goes to what worked, whatever changed last. The other parts of a pgEdge database belong to its control plane.
pub(crate) fn may_undo_last_deploy(world: &World, service: &Service) -> bool {
    !has_own_trouble(world, service)
        && !fails_although_running(world, service)
        && GroupKey::of(service).kind != GroupKind::Database
}

/// Returns whether the cause of a service's trouble is elsewhere, and not in its revision too.
pub(crate) fn is_innocent(world: &World, service: &Service) -> bool {
    world.is_unsettled(service) && Trouble::of(world, service).is_some_and(|trouble| rank(&trouble).is_elsewhere())
}

fn decided<'a>(mut suspects: Vec<Suspect<'a>>, trouble: &Trouble<'a>, causes: &Causes) -> Attribution<'a> {
    let link = node::link(&suspects, !trouble.survivors().is_empty());
    let shared = causes.nodes.iter().filter(|(_, victims)| victims.contains(&trouble.service.id));
    suspects.extend(shared.filter_map(|(id, _)| Some(Suspect::new(Cause::Node(trouble.world.nodes.get(id)?), link))));
    decide(&mut suspects);
    Attribution::blaming(suspects)
}

fn shared_nodes(all: &[(Vec<Suspect<'_>>, Trouble<'_>)]) -> BTreeMap<NodeId, Vec<ServiceId>> {
    let unexplained =
        all.iter().filter(|(suspects, trouble)| !node::is_explained(suspects, prepare::is_about_machine(trouble)));
    node::shared(&unexplained.filter_map(|(_, trouble)| prepare::nodes(trouble)).collect::<Vec<_>>())
}
