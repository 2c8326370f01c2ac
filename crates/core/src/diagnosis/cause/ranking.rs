//! Compares the services in trouble with each other: which nodes their failures share, and which services are their roots.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;
use std::sync::Arc;

use super::chain::{Chain, blames_deploy};
use super::suspect::{Cause, Event, Link, Suspect, decide};
use super::trouble::Trouble;
use crate::history::{TargetSearch, has_own_trouble, whole_way_back, widen_to_last_deploy};
use crate::image::registry::Facts;
use crate::swarm::postmortem::Topic;
use crate::swarm::reason::Fault;
use crate::swarm::{GroupKey, GroupKind, NodeId, Service, ServiceId, Task};
use crate::world::{Causes, Root, RootRemedy, World};

/// The most services that are compared.
const COMPARED: usize = 100;

pub fn causes(world: &World) -> &Arc<Causes> {
    world.causes_or(|| {
        let troubles = world.afflicted().take(COMPARED).filter_map(|service| Trouble::of(world, service));
        let all: Vec<_> = troubles.map(|trouble| (Chain::default().suspects(&trouble), trouble)).collect();
        let mut causes = Causes { nodes: shared_nodes(&all), roots: BTreeMap::new() };
        for (suspects, trouble) in all {
            let suspects = decided(suspects, &trouble, &causes);
            if trouble.health.state.is_trouble()
                && let Some((root, remedy)) = root_among(&suspects)
            {
                let root = causes.roots.entry(root.id.clone()).or_insert(Root { victims: Vec::new(), remedy });
                root.victims.push(trouble.service.id.clone());
                root.remedy = root.remedy.or(remedy);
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
            !trouble.is_replaced && rank(&trouble).iter().any(|one| matches!(one.cause, Cause::Memory))
        })
}

/// Returns whether others likely fail for the last deploy of a service.
pub(crate) fn breaks_others(world: &World, service: &Service) -> bool {
    causes(world).roots.get(&service.id).is_some_and(|root| root.remedy == Some(RootRemedy::RollBack))
}

/// Returns all suspects, those that hold first.
pub(super) fn rank<'a>(trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
    decided(Chain::default().suspects(trouble), trouble, causes(trouble.world))
}

fn root_among<'a>(suspects: &[Suspect<'a>]) -> Option<(&'a Service, Option<RootRemedy>)> {
    let Cause::Service(used) = &suspects.first().filter(|first| first.holds())?.cause else { return None };
    (!matches!(used.event, Event::Returned)).then_some((used.service?, used.remedy))
}

/// Returns the service that is likely why one is in trouble, if pinnace has a way back for it.
pub fn root_to_mend<'a>(world: &'a World, victim: &'a Service) -> Option<(&'a Service, RootRemedy)> {
    if !world.state(&victim.id).is_trouble() {
        return None;
    }
    let (root, remedy) = root_among(&rank(&Trouble::of(world, victim)?))?;
    Some((root, remedy?))
}

/// Finds the default rollback target of a service.
pub fn way_back(world: &World, facts: &Facts, group: &GroupKey, service: &Service) -> TargetSearch {
    whole_way_back(world, facts, group, service, breaks_others(world, service))
}

/// Finds the target that the console offers: for a healthy service, all that its last deploy replaced.
pub fn way_before_last_deploy(world: &World, facts: &Facts, group: &GroupKey, service: &Service) -> TargetSearch {
    let search = way_back(world, facts, group, service);
    if may_undo_last_deploy(world, service) { widen_to_last_deploy(world, group, service, search) } else { search }
}

/// A failing service goes to what worked, whatever changed last. The other parts of a pgEdge database belong to its control plane.
pub(crate) fn may_undo_last_deploy(world: &World, service: &Service) -> bool {
    !has_own_trouble(world, service)
        && !breaks_others(world, service)
        && GroupKey::of(service).kind != GroupKind::Database
}

/// Returns whether the cause of a service's trouble is elsewhere, and not in its revision too.
pub(crate) fn is_innocent(world: &World, service: &Service) -> bool {
    let Some(trouble) = Trouble::of(world, service).filter(|_| world.is_unsettled(service)) else { return false };
    let suspects = rank(&trouble);
    let is_elsewhere = |first: &Suspect<'_>| matches!(first.cause, Cause::Service(_) | Cause::Node(_) | Cause::Disk);
    suspects.first().is_some_and(|first| first.holds() && is_elsewhere(first)) && !blames_deploy(&suspects)
}

fn decided<'a>(mut suspects: Vec<Suspect<'a>>, trouble: &Trouble<'a>, causes: &Causes) -> Vec<Suspect<'a>> {
    let link = if suspects.iter().any(|suspect| matches!(suspect.cause, Cause::Disk)) {
        Link::ExplainsEngineError
    } else if trouble.survivors().is_empty() {
        Link::OthersFailThere
    } else {
        Link::WorksElsewhere
    };
    let shared = causes.nodes.iter().filter(|(_, victims)| victims.contains(&trouble.service.id));
    suspects.extend(shared.filter_map(|(id, _)| Some(Suspect::new(Cause::Node(trouble.world.nodes.get(id)?), link))));
    decide(&mut suspects);
    suspects
}

/// Finds the nodes on which a revision fails that works elsewhere, or on which alone unrelated services fail in one way.
fn shared_nodes(all: &[(Vec<Suspect<'_>>, Trouble<'_>)]) -> BTreeMap<NodeId, Vec<ServiceId>> {
    let mut confined: BTreeMap<&NodeId, Vec<&Trouble<'_>>> = BTreeMap::new();
    for (suspects, trouble) in all.iter().filter(|(_, trouble)| !trouble.is_replaced && !trouble.failures.is_empty()) {
        let is_explained = suspects.iter().filter(|suspect| suspect.holds()).any(|suspect| match &suspect.cause {
            Cause::Service(used) => !used.event.is_change(),
            Cause::Disk | Cause::RestartsUsedUp(_) => false,
            Cause::Deploy(_) | Cause::FirstDeploy if suspect.link == Some(Link::FailedFromFirstTask) => {
                !is_about_machine(trouble)
            }
            _ => true,
        });
        // Tasks that one outage ended together have no node in common.
        let repeats = trouble.failures.iter().filter(|task| task.series() == trouble.failures[0].series()).count() > 1;
        let (bad, good) = (trouble.failing_nodes(), trouble.working_nodes());
        if repeats && !is_explained && bad.is_disjoint(&good) && bad.len() <= good.len().max(1) {
            for node in bad {
                confined.entry(node).or_default().push(trouble);
            }
        }
    }
    let mut found = BTreeMap::<NodeId, Vec<ServiceId>>::new();
    for (node, troubles) in confined {
        for trouble in &troubles {
            if works_elsewhere(trouble) || troubles.iter().any(|other| fail_alike(trouble, other, node)) {
                found.entry(node.clone()).or_default().push(trouble.service.id.clone());
            }
        }
    }
    found
}

fn works_elsewhere(trouble: &Trouble<'_>) -> bool {
    trouble.survivors().iter().any(|task| task.since < trouble.failures[0].since)
}

fn is_about_machine(trouble: &Trouble<'_>) -> bool {
    matches!(trouble.topic(), Topic::Disk | Topic::Machine) || trouble.failures[0].reason().fault() == Fault::Node
}

/// In a small swarm, two services that are broken in their own ways often share a node by chance, and so do two clients of one host.
fn fail_alike(one: &Trouble<'_>, other: &Trouble<'_>, node: &NodeId) -> bool {
    if one.service.id == other.service.id || one.world.nodes.len() < 2 {
        return false;
    }
    if is_about_machine(one) && is_about_machine(other) {
        return true;
    }
    let mut reached = [one, other].into_iter().map(|trouble| is_reached_elsewhere(trouble, node));
    // Timeouts are about the node's routes, wherever they lead. Any other error is an answer, and says nothing about another host.
    if one.topic() == Topic::Timeout && other.topic() == Topic::Timeout {
        reached.any(identity)
    } else {
        reached.all(identity)
    }
}

/// Returns whether a task on another node works with the host that a service cannot connect to.
fn is_reached_elsewhere(trouble: &Trouble<'_>, node: &NodeId) -> bool {
    let world = trouble.world;
    let works = |client: &Service| {
        let is_elsewhere = |task: &Task| task.node.as_ref() != Some(node);
        // After its first crash, a client looks healthy until the second.
        world.is_serving(&client.id) && world.timeline(client).survivors().any(is_elsewhere)
    };
    let named = trouble.named_services().into_iter().flat_map(|server| world.clients_of(server));
    let hosts: BTreeSet<_> =
        trouble.last_words().iter().flat_map(|words| &words.addresses).map(|(host, _)| *host).collect();
    let naming = hosts.iter().flat_map(|host| world.naming(*host));

    trouble.topic().is_about_peer() && (works_elsewhere(trouble) || named.chain(naming).any(works))
}
