//! Finds the services that again have an image or a setting that was rolled back earlier.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::returned::{self, Returned};
use pinnace_core::image::registry::Facts;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::World;

use crate::cli::Failure;
use crate::cli::connect::session::Session;

/// Returns the services that again have an image or a setting that was rolled back earlier. `only` limits the search to
/// one group.
///
/// # Errors
/// If the cluster stops answering.
pub async fn read(
    session: &Session,
    world: &mut World,
    only: Option<&GroupKey>,
) -> Result<BTreeMap<ServiceId, Returned>, Failure> {
    let mut services = BTreeMap::new();
    let wants = |world: &World, _: &Facts| {
        let mut wants = BTreeSet::new();
        services.clear();
        for (group, _) in world.groups().filter(|(group, _)| only.is_none_or(|only| only == *group)) {
            let found = returned::in_group(world, group);
            services.extend(found.services);
            wants.extend(found.wants);
        }
        wants
    };
    session.cluster.learn(world, &mut Facts::default(), wants).await?;
    Ok(services)
}
