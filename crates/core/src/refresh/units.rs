//! Groups services into *units*, each of which a refresh updates in one change.
//!
//! A unit consists of the services in one group that run the same image, or of the members of one database cluster.

use std::collections::BTreeMap;

use crate::plan::Goal;
use crate::reference::without_digest;
use crate::swarm::{Database, GroupKey, Service, ServiceId, is_postgres};
use crate::time::Time;
use crate::world::World;
use crate::world::exposure::Exposure;

/// Splits `services` into sets that must be updated together. The services must be sorted by group.
pub(super) fn units<'a>(world: &World, services: &[&'a Service]) -> Vec<Vec<&'a Service>> {
    let mut all = Vec::new();
    for members in services.chunk_by(|one, next| GroupKey::of(one) == GroupKey::of(next)) {
        let mut units: Vec<Vec<&Service>> = Vec::new();
        for service in members {
            let peers = Database::server(service).map(|_| Exposure::of(world, service).peers().collect::<Vec<_>>());
            let moves_with = |other: &&Service| {
                without_digest(other.image()) == without_digest(service.image())
                    || (is_postgres(other) && is_postgres(service))
                    || peers.iter().flatten().any(|peer| peer.id == other.id)
            };
            let place = units.iter().position(|unit| unit.iter().any(moves_with)).unwrap_or(units.len());
            let joined: Vec<_> =
                units.extract_if(place.., |unit| unit.iter().any(moves_with)).flatten().chain([*service]).collect();
            units.insert(place, joined);
        }
        all.extend(units);
    }
    all
}

/// Returns one goal for each set of services that is updated together. Databases come first, and each service comes
/// before its clients. `began` identifies the refresh, and comes from [`super::next_began`].
pub fn goals(world: &World, images: &BTreeMap<ServiceId, String>, began: Time) -> Vec<Goal> {
    let all = world.groups().flat_map(|(group, _)| world.members(group));
    let services: Vec<&Service> = all.filter(|service| images.contains_key(&service.id)).collect();
    let goal = |unit: Vec<&Service>| Goal::Refresh {
        group: GroupKey::of(unit[0]),
        images: unit.iter().map(|service| (service.name.clone(), images[&service.id].clone())).collect(),
        began: Some(began),
    };
    let (mut units, mut depths) = (units(world, &services), BTreeMap::new());
    units.sort_by_cached_key(|unit| {
        let is_database = unit.iter().any(|service| Database::server(service).is_some());
        (!is_database, unit.iter().map(|service| depth(world, service, &mut depths)).max())
    });
    units.into_iter().map(goal).collect()
}

/// Returns the length of the longest dependency chain that starts at `service`. A cycle ends the chain.
fn depth<'a>(world: &'a World, service: &'a Service, known: &mut BTreeMap<&'a ServiceId, usize>) -> usize {
    if let Some(depth) = known.get(&service.id) {
        return *depth;
    }
    known.insert(&service.id, 0);
    let found = world.used_by(service).map(|server| depth(world, server, known) + 1).max().unwrap_or(0);
    known.insert(&service.id, found);
    found
}
