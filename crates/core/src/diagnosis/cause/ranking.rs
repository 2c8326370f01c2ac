//! Compares the services in trouble with each other: which nodes their failures share, and which services are their roots.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::chain::{Chain, blames_deploy};
use super::suspect::{Cause, Event, Link, Suspect, UsedService, Weight};
use super::trouble::Trouble;
use crate::history::{TargetSearch, whole_way_back};
use crate::image::registry::Facts;
use crate::swarm::postmortem::Topic;
use crate::swarm::{GroupKey, NodeId, Service, ServiceId};
use crate::world::{Causes, Root, RootRemedy, World};

/// The most services that are compared.
const COMPARED: usize = 100;
/// The time within which one fault of a node shows in its services.
const TOGETHER: Duration = Duration::from_secs(120);

pub fn causes(world: &World) -> &Arc<Causes> {
    world.causes_or(|| {
        let troubles = world.afflicted().take(COMPARED).filter_map(|service| Trouble::of(world, service));
        let ranked: Vec<_> = troubles.map(|trouble| (Chain::default().suspects(&trouble), trouble)).collect();
        let mut causes = Causes { nodes: shared_nodes(world, &ranked), roots: BTreeMap::new() };
        for (mut suspects, trouble) in ranked {
            add_nodes(&mut suspects, &trouble, &causes);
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
            !trouble.is_replaced && rank(&trouble).iter().any(|one| matches!(one.cause, Cause::Memory { .. }))
        })
}

/// Returns whether others likely fail for the last deploy of a service.
pub(crate) fn breaks_others(world: &World, service: &Service) -> bool {
    causes(world).roots.get(&service.id).is_some_and(|root| root.remedy == Some(RootRemedy::RollBack))
}

/// Returns all suspects, the best first.
pub(super) fn rank<'a>(trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
    let mut suspects = Chain::default().suspects(trouble);
    add_nodes(&mut suspects, trouble, causes(trouble.world));
    suspects
}

fn root_among<'a>(suspects: &[Suspect<'a>]) -> Option<(&'a Service, Option<RootRemedy>)> {
    let Suspect { cause: Cause::Service(used), weight } = suspects.first()? else { return None };
    (*weight > Weight::Faint && !matches!(used.event, Event::Returned)).then_some((used.service?, used.remedy))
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

/// Returns whether a service fails for a better suspect than its revision, with which the trouble did not begin.
pub(crate) fn is_innocent(world: &World, service: &Service) -> bool {
    if !world.is_unsettled(service) {
        return false;
    }
    let Some(trouble) = Trouble::of(world, service) else { return false };
    let suspects = rank(&trouble);
    let is_elsewhere = |first: &Suspect<'_>| {
        first.weight > Weight::LastDeploy
            && matches!(first.cause, Cause::Service(_) | Cause::Node(_) | Cause::Disk { .. })
    };
    suspects.first().is_some_and(is_elsewhere) && !blames_deploy(&suspects)
}

fn add_nodes<'a>(suspects: &mut Vec<Suspect<'a>>, trouble: &Trouble<'a>, causes: &Causes) {
    for (id, victims) in &causes.nodes {
        if victims.contains(&trouble.service.id)
            && let Some(node) = trouble.world.nodes.get(id)
        {
            let weight = if suspects.iter().any(|one| matches!(one.cause, Cause::Disk { .. })) {
                Weight::BehindTheProof
            } else if trouble.survivors().is_empty() {
                Weight::Coincides
            } else {
                Weight::WorksElsewhere
            };
            suspects.push(Suspect { weight, cause: Cause::Node(node) });
        }
    }
    suspects.sort_by_key(|suspect| Reverse(suspect.weight));
}

/// Finds the nodes on which a revision fails that works elsewhere, or on which alone unrelated services fail.
fn shared_nodes(world: &World, ranked: &[(Vec<Suspect<'_>>, Trouble<'_>)]) -> BTreeMap<NodeId, Vec<ServiceId>> {
    let mut confined: BTreeMap<&NodeId, Vec<&Trouble<'_>>> = BTreeMap::new();
    let (mut proven, mut unexplained) = (BTreeSet::new(), 0);
    for (suspects, trouble) in ranked.iter().filter(|(_, trouble)| !trouble.is_replaced) {
        let survivors = trouble.survivors();
        let bad: BTreeSet<&NodeId> = trouble.failures.iter().filter_map(|task| task.node.as_ref()).collect();
        let good: BTreeSet<&NodeId> = survivors.iter().filter_map(|task| task.node.as_ref()).collect();
        // Tasks that one outage ended together have no node in common.
        let Some(newest) = trouble.failures.first() else { continue };
        let repeats = trouble.failures.iter().filter(|task| task.series() == newest.series()).count() > 1;
        let works_elsewhere = good.len() >= bad.len() && survivors.iter().any(|task| task.since < newest.since);
        let is_explained = suspects.iter().any(|one| match one.cause {
            Cause::Disk { .. } | Cause::RestartsUsedUp(_) | Cause::Service(UsedService { link: Link::Network, .. }) => {
                false
            }
            Cause::FirstDeploy { is_known: true } => good.is_empty() && newest.exited_with_error(),
            Cause::Deploy(..) if !good.is_empty() => one.weight > Weight::WorksElsewhere,
            _ => one.weight > if works_elsewhere { Weight::WorksElsewhere } else { Weight::LastDeploy },
        });
        if is_explained || !repeats || !bad.is_disjoint(&good) {
            continue;
        }
        unexplained += 1;
        if works_elsewhere {
            proven.extend(bad.iter().copied());
        }
        if works_elsewhere || bad.len() == 1 {
            for node in bad {
                confined.entry(node).or_default().push(trouble);
            }
        }
    }
    confined.retain(|id, troubles| {
        let has_unrelated =
            troubles.iter().any(|other| are_unrelated(troubles[0], other) && fail_alike(troubles[0], other));
        let stands_out = world.nodes.len() > 1 && has_unrelated && 2 * troubles.len() > unexplained;
        (proven.contains(id) || stands_out) && world.nodes.contains_key(*id)
    });
    confined
        .into_iter()
        .map(|(node, troubles)| (node.clone(), troubles.iter().map(|one| one.service.id.clone()).collect()))
        .collect()
}

fn are_unrelated(one: &Trouble<'_>, other: &Trouble<'_>) -> bool {
    let uses = |client: &Service, used: &Service| one.world.used_by(client).any(|named| named.id == used.id);
    let new_image = |trouble: &Trouble<'_>| trouble.deploy.as_ref().is_some_and(|deploy| deploy.images.is_some());
    let shares_release = new_image(one) && new_image(other) && one.service.image() == other.service.image();
    one.service.id != other.service.id
        && !shares_release
        && !uses(one.service, other.service)
        && !uses(other.service, one.service)
}

/// In a small swarm, two services that are broken in their own ways often share a node by chance.
fn fail_alike(one: &Trouble<'_>, other: &Trouble<'_>) -> bool {
    let (own, its) = (one.failures[0], other.failures[0]);
    let is_of_surroundings = |trouble: &Trouble<'_>| {
        matches!(trouble.topic(), Topic::Peer | Topic::Disk) || !trouble.failures[0].exited_with_error()
    };
    let apart = one.began.apart(other.began);
    let began_together = !one.is_start_forgotten && !other.is_start_forgotten && apart <= TOGETHER;
    began_together || own.error == its.error || (is_of_surroundings(one) && is_of_surroundings(other))
}
